//! The argument and return types of the methods on [`Builder`](crate::Builder) and [`Telemetry`](crate::Telemetry).
//!
//! The *host* is the program that embeds telemetry. See [Embed telemetry](crate#embed-telemetry) for a complete
//! example.
//!
//! - Before startup, [`ConfigErrors`] lists any problems with the configuration.
//! - While telemetry is running, the host can read its [`Status`] and request a [`Preview`] of the next report.
//!   Requests return a [`Reply`], which works in both async and synchronous code.
//! - [`OptOut`] and [`Doubt`] explain why [`Consent`](crate::Consent) isn't granted.

pub use crate::engine::builder::config_error::{ConfigError, ConfigErrors};
pub use crate::engine::consent::variables::EnvVars;
pub use crate::engine::consent::{Doubt, OptOut};
pub use crate::engine::handle::Stopped;
pub use crate::engine::handle::reply::{NoReplyError, Reply};
pub use crate::engine::handle::status::{Preview, PreviewError, Status};
pub use crate::engine::schedule::ScheduleError;
