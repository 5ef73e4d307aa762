//! Runs the agent, the receiver, PostgreSQL, a browser, the manual's commands and tests that rerun themselves.

pub(crate) mod agent;
pub(crate) mod browser;
pub(crate) mod clock;
pub(crate) mod isolation;
pub(crate) mod manual;
pub(crate) mod packaged;
pub(crate) mod postgres;
pub(crate) mod receiver;
pub(crate) mod rerun;
pub(crate) mod running;
