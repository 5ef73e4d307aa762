//! Exempts third-party functions that aren't `async` from `tokio`'s cooperative budget.
//!
//! Third-party code runs in a task, whose budget makes `tokio` return `Pending` after 128 operations until the task
//! yields. That lets the engine cancel a busy future. A plain function can't yield, so if it ran a future on another
//! executor, as `reqwest::blocking` does, it would spin forever once the budget ran out.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Calls a function that may block, with the budget disabled.
#[doc(hidden)]
pub fn call_blocking<T>(function: impl FnOnce() -> T) -> T {
    // `tokio` disables the budget only while it polls a future, so wrap the call in one.
    let call = async { function() };
    #[cfg(feature = "engine")]
    let call = tokio::task::unconstrained(call);

    match pin!(call).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => unreachable!("the future has no `await`"),
    }
}
