//! Creates the SQLite or PostgreSQL databases for the randomized tests.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value;
use telemetry_testkit::Postgres;

use crate::store::database::Location;
use crate::store::tests::support::TestStore;

static NEXT_DATABASE: AtomicU32 = AtomicU32::new(0);

#[derive(Clone)]
pub(super) enum Databases {
    Sqlite,
    Postgres(Arc<Postgres>),
}

impl Databases {
    /// Creates an empty store whose catalogue contains `version` and `fields`.
    pub(super) async fn create(&self, fields: Vec<Value>) -> TestStore {
        let Self::Postgres(server) = self else { return TestStore::with_fields(&fields.into()).await };
        let name = format!("history_{}", NEXT_DATABASE.fetch_add(1, Ordering::Relaxed));
        server.sql("postgres", &format!("CREATE DATABASE {name}"));

        // Without a port, the driver would use this process's `PGPORT`.
        let url = format!("{}&port=5432", server.url(&name));
        let location = Location::read(Path::new(&url)).unwrap();
        TestStore::at(Some(location), &fields.into()).await
    }
}
