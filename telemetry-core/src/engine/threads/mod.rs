//! The threads on which anything runs that can block or panic, and the runtime that they share with the engine.

pub(super) mod runtime;
pub(super) mod sink_thread;
pub(super) mod worker;
