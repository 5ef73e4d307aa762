//! What the methods of [`Builder`](crate::Builder) and [`Telemetry`](crate::Telemetry) take and return.
//!
//! The *host* is the program that embeds telemetry. [Embed telemetry](crate#embed-telemetry) shows a complete one.
//!
//! - Before the start, [`ConfigErrors`] lists what is wrong with the configuration.
//! - While telemetry runs, the host can read its [`Status`], and ask for a [`Preview`] of the next report. Such a request
//!   returns a [`Reply`], which works with and without `async`.
//! - [`OptOut`] and [`Doubt`] say why [`Consent`](crate::Consent) is not granted.

pub use crate::engine::config_error::{ConfigError, ConfigErrors};
pub use crate::engine::consent::variables::EnvVars;
pub use crate::engine::consent::{Doubt, OptOut};
pub use crate::engine::handle::Stopped;
pub use crate::engine::reply::{NoReplyError, Reply};
pub use crate::engine::schedule::ScheduleError;
pub use crate::engine::status::{Preview, PreviewError, Status};
