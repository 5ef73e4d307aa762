//! Keeps long computations off the runtime's worker threads, which must stay free to accept reports.
//!
//! Pages and rollups alternate between queries and computation, so their whole future is polled on a blocking thread.
//! It still uses the same runtime: a PostgreSQL connection is driven by the runtime that opened it, so a second, busy
//! runtime would stall the reports that share its connections.

use std::future;
use std::panic::resume_unwind;
use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::{self, JoinError};

/// Runs `work` on a blocking thread. Dropping the returned future cancels the work when it next waits.
pub(crate) async fn run<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    // A rollup's future is too large to be copied around on the stack.
    let work = Box::pin(work);
    let (_cancel_on_drop, cancelled) = oneshot::channel::<()>();
    let until_cancelled = async move {
        tokio::select! {
            biased;
            _ = cancelled => None,
            output = work => Some(output),
        }
    };

    let thread = task::spawn_blocking(|| Handle::current().block_on(until_cancelled));
    match thread.await.map_err(JoinError::try_into_panic) {
        Ok(Some(output)) => output,
        Err(Ok(panic)) => resume_unwind(panic),
        // The runtime is shutting down, and will drop this task.
        Ok(None) | Err(Err(_)) => future::pending().await,
    }
}

/// Like [`run`], but waits for a permit first, and holds it until the work ends.
///
/// Waiting on the thread instead would give each visitor a thread, and each thread keeps part of the memory that it used.
pub(crate) async fn run_with_permit<T: Send + 'static>(
    permits: &Arc<Semaphore>,
    work: impl Future<Output = T> + Send + 'static,
) -> T {
    let permit = Arc::clone(permits).acquire_owned().await;
    run(async move {
        let _permit = permit;
        work.await
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn aborting_the_task_cancels_the_work() {
        let (started, has_started) = oneshot::channel();
        let (mut input, awaited_input) = oneshot::channel::<()>();
        let task = tokio::spawn(run(async {
            started.send(()).unwrap();
            awaited_input.await
        }));
        has_started.await.unwrap();

        task.abort();

        input.closed().await;
    }
}
