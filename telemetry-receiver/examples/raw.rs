//! The baseline for `cargo xtask bench receiver`: stores raw request bodies with the same durability as the receiver.
//!
//! Run it as `raw DATABASE`. It prints the URL that it listens on.

use std::error::Error;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use sqlx::SqlitePool;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

/// The maximum number of bodies per transaction.
const MAX_BATCH: usize = 1_000;

struct Job {
    key: String,
    body: Bytes,
    stored: oneshot::Sender<()>,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let path = std::env::args_os().nth(1).ok_or("expected the path to a database")?;
    let options = SqliteConnectOptions::new()
        .filename(path)
        .create_if_missing(true)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full);
    let pool = SqlitePool::connect_with(options).await?;
    sqlx::query("CREATE TABLE body (key TEXT PRIMARY KEY, body BLOB NOT NULL)").execute(&pool).await?;
    let (jobs, queue) = mpsc::channel(MAX_BATCH);
    tokio::spawn(store(pool, queue));
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    #[expect(clippy::print_stdout, reason = "the caller reads it")]
    {
        println!("http://{}/v1/reports", listener.local_addr()?);
    }
    let router = Router::new().route("/v1/reports", post(accept_body)).with_state(Arc::new(jobs));
    Ok(axum::serve(listener, router).await?)
}

async fn accept_body(State(jobs): State<Arc<mpsc::Sender<Job>>>, headers: HeaderMap, body: Bytes) -> StatusCode {
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).unwrap_or_default().to_owned();
    let (stored, is_stored) = oneshot::channel();
    if jobs.send(Job { key, body, stored }).await.is_err() || is_stored.await.is_err() {
        return StatusCode::SERVICE_UNAVAILABLE;
    }
    StatusCode::ACCEPTED
}

/// Stores queued bodies in batches, stopping at the first error.
async fn store(pool: SqlitePool, mut queue: mpsc::Receiver<Job>) -> sqlx::Result<()> {
    let mut jobs = Vec::with_capacity(MAX_BATCH);
    while queue.recv_many(&mut jobs, MAX_BATCH).await > 0 {
        let mut transaction = pool.begin().await?;
        for job in &jobs {
            let insert = sqlx::query("INSERT INTO body (key, body) VALUES ($1, $2) ON CONFLICT DO NOTHING");
            insert.bind(&job.key).bind(job.body.as_ref()).execute(&mut *transaction).await?;
        }
        transaction.commit().await?;
        for job in jobs.drain(..) {
            let _ = job.stored.send(());
        }
    }
    Ok(())
}
