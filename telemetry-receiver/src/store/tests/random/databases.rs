//! Creates the SQLite or PostgreSQL databases for the randomized tests.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use crate::store::database::Location;
use crate::store::tests::support::TestStore;

#[derive(Clone)]
pub(super) enum Databases {
    Sqlite,
    Postgres(Arc<TestServer>),
}

/// A server with a temporary directory. Dropping it removes both.
pub(super) struct TestServer {
    script: Child,
    /// With its socket.
    directory: String,
    databases: AtomicU32,
}

impl Databases {
    /// Starts a server. `None` if Debian's package `postgresql` is not installed.
    pub(super) fn postgres() -> Option<Self> {
        if !Path::new("/usr/lib/postgresql").exists() {
            return None;
        }

        let mut command = Command::new("/bin/sh");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/postgres/server.sh")).env("PGPORT", "5432");
        let mut script = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let directory = BufReader::new(script.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();

        Some(Self::Postgres(Arc::new(TestServer { script, directory, databases: AtomicU32::new(0) })))
    }

    /// Creates an empty store whose catalogue contains `version` and `fields`.
    pub(super) async fn create(&self, fields: Vec<Value>) -> TestStore {
        let Self::Postgres(server) = self else { return TestStore::with_fields(&fields.into()).await };
        let name = format!("history_{}", server.databases.fetch_add(1, Ordering::Relaxed));

        let mut connection = PgConnection::connect(&server.url("postgres")).await.unwrap();
        sqlx::query(AssertSqlSafe(format!("CREATE DATABASE {name}"))).execute(&mut connection).await.unwrap();

        let location = Location::read(Path::new(&server.url(&name))).unwrap();
        TestStore::at(Some(location), &fields.into()).await
    }
}

impl TestServer {
    fn url(&self, database: &str) -> String {
        format!("postgres:///{database}?host={}&port=5432&user=test", self.directory)
    }
}

impl Drop for TestServer {
    fn drop(&mut self) {
        // Waiting closes the input of the script, which then ends the server.
        let _ = self.script.wait();
    }
}
