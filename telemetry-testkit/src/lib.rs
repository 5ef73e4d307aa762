//! Servers for tests: a simulated node, a collector, a proxy and a scripted listener. It also starts the real programs.
//!
//! Each server has its own thread and a free loopback port, so synchronous tests can use it with child processes. Dropping a
//! server closes its connections and ends its thread.
//!
//! ```
//! use telemetry_testkit::{Answer, Authority, ClusterState, Collector, Flaw, Listener, Node, Release, Step, hostile};
//!
//! # fn main() -> anyhow::Result<()> {
//! let recorded = Node::recorded("23.10/single-loaded").hanging("/projections/continuous").start()?;
//! let newest = Node::release(Release::V26_2, ClusterState::Follower).canaries().start()?;
//!
//! let authority = Authority::new()?;
//! let collector = Collector::encrypted(authority.certificate(Flaw::Expired)?)?;
//! collector.answering_with(vec![Answer::status(503), Answer::status(200)]);
//! assert!(recorded.url().starts_with("http://127.0.0.1:") && collector.url().starts_with("https://127.0.0.1:"));
//! assert!(collector.received().is_empty());
//!
//! let refusing = Listener::scripted(hostile::status("403", ""))?;
//! let broken_off = Listener::scripted(vec![Step::Read, Step::Send(b"HTTP/1.1 200 OK".to_vec()), Step::Reset])?;
//! # drop((refusing, broken_off));
//! # Ok(())
//! # }
//! ```

pub mod bad_json;
#[cfg(feature = "dashboard-page")]
mod dashboard_page;
mod fleet;
pub mod http;
mod node;
mod open_files;
mod peers;
mod programs;
mod random;
mod skip;
pub mod system_errors;
mod wait;

#[cfg(feature = "dashboard-page")]
pub use dashboard_page::{DashboardPage, Figure, Link};
pub use fleet::Fleet;
pub use node::canaries::CANARIES;
pub use node::grpc::{GrpcCall, READ_STREAM};
pub use node::recording::{Recording, without_added_fields};
pub use node::release::{ClusterState, Release};
pub use node::users::{Rights, User};
pub use node::{Node, NodeBuilder};
pub use open_files::allow_many_open_files;
pub use peers::answer::{Answer, Interruption, wrong_answers};
pub use peers::certificate::{Authority, Certificate, Flaw};
pub use peers::collector::Collector;
pub use peers::hostile;
pub use peers::http_server::HttpServer;
pub use peers::listener::Listener;
pub use peers::proxy::Proxy;
pub use peers::request::Request;
pub use peers::reserved_port::ReservedPort;
pub use peers::script::Script;
pub use peers::silent_port::SilentPort;
pub use peers::steps::{ENDLESS, Step};
pub use programs::agent::{AGENT_TIMEOUT, Agent, RunningAgent, logged_report};
pub use programs::browser::{Browser, Key};
pub use programs::clock::stopped_clock;
pub use programs::isolation::{hiding_wrapper, isolating_variables, required_variables};
pub use programs::manual::{CodeBlock, Page, Place, check_manual};
pub use programs::packaged::write_manual_pages;
pub use programs::postgres::Postgres;
pub use programs::receiver::Receiver;
pub use programs::rerun::{Rerun, RerunOutput, RunningRerun};
pub use programs::running::{Running, succeed, unpack};
pub use random::Random;
pub use skip::{Requirement, skip};
pub use wait::wait_until;
