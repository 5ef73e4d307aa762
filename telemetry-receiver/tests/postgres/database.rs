//! The PostgreSQL backend for the tests. Each test directory gets its own database on a shared server.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use telemetry_testkit::{Postgres, skip_unless};

use crate::support::query_file;

/// `None` if PostgreSQL isn't installed, in which case the shared tests fall back to SQLite.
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

/// Returns the environment variables that point the receiver at this directory's database.
pub(crate) fn variables(directory: &Path) -> Vec<(&'static str, String)> {
    let Some(_) = &*SERVER else { return Vec::new() };
    let key_file = directory.join("telemetry.key").to_str().unwrap().to_owned();
    vec![("TELEMETRY_RECEIVER_DATABASE", location(directory)), ("TELEMETRY_RECEIVER_KEY_FILE", key_file)]
}

/// Returns the value to pass to `--database`.
pub(crate) fn location(directory: &Path) -> String {
    let file = || directory.join("telemetry.sqlite").to_str().unwrap().to_owned();
    SERVER.as_ref().map_or_else(file, |server| server.url(name(directory)))
}

/// Returns the database URL for `role`. Roles are server-wide, so each test needs a unique role name.
pub(crate) fn location_as(directory: &Path, role: &str) -> String {
    location(directory).replace("user=test", &format!("user={role}"))
}

/// Runs a single-column query and returns its rows.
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
