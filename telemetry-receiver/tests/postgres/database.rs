//! The database of these tests: one for each directory, on a server that all share.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use telemetry_testkit::{Postgres, skip_unless};

use crate::support::query_file;

/// Without it, the tests of SQLite run once more.
static SERVER: LazyLock<Option<Postgres>> = LazyLock::new(|| Postgres::is_installed().then(Postgres::start));

pub(crate) fn create(directory: &Path) {
    skip_unless!(Postgres);
    let Some(server) = &*SERVER else { return };
    fs::write(directory.join("telemetry.key"), "0123456789abcdef".repeat(4)).unwrap();
    server.sql("postgres", &format!("CREATE DATABASE \"{}\"", name(directory)));
}

/// Creates the database from `telemetry.postgres.sql` in this directory.
pub(crate) fn restore(directory: &Path) {
    let key = fs::read(directory.join("telemetry.key")).unwrap();
    create(directory);
    fs::write(directory.join("telemetry.key"), key).unwrap();
    let Some(server) = &*SERVER else { return };
    let file = directory.join("telemetry.postgres.sql");
    server.run("psql", &["--quiet", "--file", file.to_str().unwrap(), name(directory)]);
}

/// How the receiver finds it.
pub(crate) fn variables(directory: &Path) -> Vec<(&'static str, String)> {
    let Some(_) = &*SERVER else { return Vec::new() };
    let key_file = directory.join("telemetry.key").to_str().unwrap().to_owned();
    vec![("TELEMETRY_RECEIVER_DATABASE", location(directory)), ("TELEMETRY_RECEIVER_KEY_FILE", key_file)]
}

/// As an option names it.
pub(crate) fn location(directory: &Path) -> String {
    let file = || directory.join("telemetry.sqlite").to_str().unwrap().to_owned();
    SERVER.as_ref().map_or_else(file, |server| server.url(name(directory)))
}

/// Returns its URL for another role. All tests share the server's roles, so each test needs its own.
pub(crate) fn location_as(directory: &Path, role: &str) -> String {
    location(directory).replace("user=test", &format!("user={role}"))
}

/// The first column of what a query finds.
pub(crate) fn query(directory: &Path, query: &'static str) -> Vec<String> {
    let Some(server) = &*SERVER else { return query_file(&directory.join("telemetry.sqlite"), query) };
    server.sql(name(directory), query).lines().map(str::to_owned).collect()
}

pub(crate) fn dump(directory: &Path) -> Option<Vec<u8>> {
    SERVER.as_ref().map(|server| server.run("pg_dump", &[name(directory)]).into_bytes())
}

fn name(directory: &Path) -> &str {
    directory.file_name().unwrap().to_str().unwrap().trim_start_matches('.')
}
