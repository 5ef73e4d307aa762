//! Simulated servers that telemetry connects to: collectors, proxies and misbehaving peers.

pub(crate) mod answer;
pub(crate) mod certificate;
pub(crate) mod collector;
pub mod hostile;
mod http2;
pub(crate) mod http_server;
pub(crate) mod listener;
pub(crate) mod proxy;
pub(crate) mod request;
pub(crate) mod reserved_port;
pub(crate) mod script;
pub(crate) mod server_thread;
pub(crate) mod silent_port;
pub(crate) mod steps;
mod watched;
