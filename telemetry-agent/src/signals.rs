//! Waits for a shutdown signal.

use std::future::pending;
use std::thread;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::log;
use crate::system::Signals;

/// The installed signal handlers.
pub(crate) struct StopSignals(Signals);

/// How often [`StopSignals::wait`] calls `on_wake`.
const WAKE_INTERVAL: Duration = Duration::from_mins(15);

impl StopSignals {
    pub(crate) fn catch() -> Result<Self, String> {
        Signals::catch(WAKE_INTERVAL).map(Self).map_err(|error| format!("can't install signal handlers: {error}"))
    }

    /// Blocks until a shutdown signal arrives, and logs it. Calls `on_wake` on any other signal and every 15 minutes.
    pub(crate) fn wait(mut self, on_wake: impl Fn()) {
        let signal = loop {
            match self.0.wait() {
                Some(signal) => break signal,
                None => on_wake(),
            }
        };

        log::log_with_timeout(move || tracing::info!(target: "telemetry", "Received {signal}, shutting down"));
    }

    /// Completes when a shutdown signal arrives. Never completes if the waiting thread can't be spawned.
    pub(crate) async fn received(self) {
        let (sender, receiver) = oneshot::channel();
        // The thread is detached, and may run until the process exits.
        let waiting = thread::Builder::new().name("signals".to_owned()).spawn(move || {
            self.wait(|| ());
            sender.send(())
        });
        if waiting.is_err() || receiver.await.is_err() {
            pending::<()>().await;
        }
    }
}
