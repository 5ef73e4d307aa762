//! Waits for the signal to stop.

use std::future::pending;
use std::thread;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::log;
use crate::system::Signals;

/// The signals, caught from now on.
pub(crate) struct StopSignals(Signals);

/// How often [`StopSignals::wait`] calls its function.
const WAKE_INTERVAL: Duration = Duration::from_secs(15 * 60);

impl StopSignals {
    pub(crate) fn catch() -> Result<Self, String> {
        Signals::catch(WAKE_INTERVAL).map(Self).map_err(|error| format!("can't install signal handlers: {error}"))
    }

    /// Waits for a signal to stop, and logs it. Calls `regularly` after every other signal and every 15 minutes.
    pub(crate) fn wait(mut self, regularly: impl Fn()) {
        let signal = loop {
            match self.0.wait() {
                Some(signal) => break signal,
                None => regularly(),
            }
        };

        log::log_with_timeout(move || tracing::info!(target: "telemetry", "Received {signal}, shutting down"));
    }

    /// Completes after a signal to stop. Never completes if there is no thread to wait for it.
    pub(crate) async fn received(self) {
        let (sender, receiver) = oneshot::channel();
        // This thread ends with the process.
        let waiting = thread::Builder::new().name("signals".to_owned()).spawn(move || {
            self.wait(|| ());
            sender.send(())
        });
        if waiting.is_err() || receiver.await.is_err() {
            pending::<()>().await;
        }
    }
}
