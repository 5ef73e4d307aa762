//! Keeps long computations off the runtime's worker threads, which must stay free to accept reports.
//!
//! Pages and rollups alternate between queries and computation, so their whole future is polled on a blocking thread.
//! It still uses the same runtime: a PostgreSQL connection is driven by the runtime that opened it, so a second, busy
//! runtime would stall the reports that share its connections.

use std::future;
use std::panic::resume_unwind;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use axum::{Router, middleware};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::{self, JoinError};

/// The thread limit per router, so that a crowd of waiting visitors can't exhaust the blocking pool.
const MAX_THREADS: usize = 16;

/// These files need no computation, and a page that has loaded must not wait for them behind slow pages.
const STATIC_PATHS: [&str; 2] = ["/style.css", "/icon.svg"];

/// Runs `work` on a blocking thread. Dropping the returned future cancels the work when it next waits.
pub(super) async fn run<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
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

/// Makes a router handle its requests on blocking threads, except those for static files.
pub(super) fn routes(router: Router) -> Router {
    router.layer(middleware::from_fn_with_state(Arc::new(Semaphore::new(MAX_THREADS)), respond))
}

async fn respond(State(threads): State<Arc<Semaphore>>, request: Request, next: Next) -> Response {
    if STATIC_PATHS.contains(&request.uri().path()) {
        return next.run(request).await;
    }

    let _permit = threads.acquire().await;
    run(next.run(request)).await
}

#[cfg(test)]
mod tests {
    use std::thread;

    use axum::body::Body;
    use axum::routing::get;
    use hyper::service::Service;
    use hyper_util::service::TowerToHyperService;

    use super::*;

    #[tokio::test]
    async fn requests_are_not_handled_on_the_worker_thread() {
        let worker = thread::current().id();
        let router = Router::new().route("/", get(async move || assert_ne!(thread::current().id(), worker)));

        let response = TowerToHyperService::new(routes(router)).call(Request::new(Body::empty())).await;

        assert_eq!(response.unwrap().status(), 200);
    }

    #[tokio::test]
    async fn static_files_need_no_blocking_thread() {
        let worker = thread::current().id();
        for path in ["/style.css", "/icon.svg"] {
            let router = Router::new().route(path, get(async move || assert_eq!(thread::current().id(), worker)));
            let request = Request::get(path).body(Body::empty()).unwrap();

            let response = TowerToHyperService::new(routes(router)).call(request).await;

            assert_eq!(response.unwrap().status(), 200);
        }
    }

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
