//! Lets the demo stop its child processes when its terminal is closed or it is terminated.
//!
//! A closed terminal sends SIGHUP, which the agent and the receiver both survive. If the signal killed the demo, they
//! would keep running. Ctrl-C needs no handler, because it ends all three programs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;

/// A flag that SIGHUP and SIGTERM set instead of killing the process. Long-running steps must check it.
pub(crate) struct StopFlag(Arc<AtomicBool>);

impl StopFlag {
    pub(crate) fn install() -> Result<Self> {
        let flag = Arc::default();

        // Windows ends every process of a console that is closed.
        #[cfg(unix)]
        for signal in [signal_hook::consts::SIGHUP, signal_hook::consts::SIGTERM] {
            signal_hook::flag::register(signal, Arc::clone(&flag))?;
        }
        Ok(Self(flag))
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
