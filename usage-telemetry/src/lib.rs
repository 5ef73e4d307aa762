//! Usage telemetry for a Rust server, with one dependency.
//!
//! Your server logs one small JSON report a day, and sends it to your endpoint unless its operator has opted out. A
//! *section* is a top-level object of the report, and a *provider* is the code that collects one. A *sink* is the code
//! for one output, such as the log or the endpoint.
//!
//! # Print a report
//!
//! [`Setup`] holds the basic settings that every server needs, and returns a [`Builder`] for everything else.
//!
//! ```
//! use usage_telemetry::{Product, Setup};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let product = Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry");
//!     let telemetry = Setup::new(product, env!("CARGO_PKG_VERSION"))
//!         .data_dir("data")
//!         .endpoint("https://telemetry.example.com/v1/reports")
//!         .builder();
//!
//!     // A preview sends nothing. A server calls `telemetry.start()` instead.
//!     println!("{}", telemetry.preview()?.report().text());
//!     Ok(())
//! }
//! ```
//!
//! # Start and stop
//!
//! [`Builder::start`] never fails or blocks. Keep the handle that it returns, because telemetry stops when you drop it.
//!
//! ```
//! # use std::time::Duration;
//! # fn run(telemetry: usage_telemetry::Builder) {
//! let telemetry = telemetry.start();
//! // … the server runs …
//! let _ = telemetry.stop(Duration::from_secs(2));
//! # }
//! ```
//!
//! # Count events
//!
//! Use a [`Counter`] to count events. Each report contains the count since the last delivered report.
//!
//! ```
//! use usage_telemetry::{Builder, Counter, Section};
//!
//! /// How imports are used.
//! #[derive(Section)]
//! #[section(reason = "Shows whether to improve imports first")]
//! struct Imports {
//!     /// Files imported.
//!     files: Counter,
//! }
//!
//! static IMPORTS: Imports = Imports::new();
//!
//! fn import() {
//!     IMPORTS.files.add(1);
//! }
//!
//! fn with_imports(telemetry: Builder) -> Builder {
//!     telemetry.counters(&IMPORTS)
//! }
//! ```
//!
//! # Add values
//!
//! [`Builder::values`] adds a section with values that a function returns for each report.
//!
//! ```
//! use std::collections::BTreeSet;
//! use usage_telemetry::{Builder, Label, Section};
//!
//! /// Plug-ins of the server.
//! #[derive(Section)]
//! #[section(reason = "Shows which plug-ins to maintain")]
//! struct Plugins {
//!     /// Enabled plug-ins.
//!     enabled: BTreeSet<Plugin>,
//! }
//!
//! #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
//! enum Plugin {
//!     Rss,
//!     Search,
//! }
//!
//! fn with_plugins(telemetry: Builder) -> Builder {
//!     telemetry.values(|| Ok(Plugins { enabled: BTreeSet::from([Plugin::Search]) }))
//! }
//! ```
//!
//! # Before you ship
//!
//! - **Operators opt out** with an [environment variable](Product::opt_out) that is named after your product, such as
//!   `ORBIT_TELEMETRY_OPTOUT=true`, or with `DO_NOT_TRACK=true`. Reports are then logged, but not sent.
//! - **Nothing is sent in the first hour.** The first report is due an hour after startup, then one every 24 hours. To
//!   test your endpoint without waiting, call [`Builder::report_once`] instead of `start`.
//! - **Add `telemetry=info` to your log filter** if it selects by crate. The startup notice and the reports are logged
//!   through `tracing` or `log`, with the target `telemetry`.
//!
//! # Receive reports
//!
//! The `telemetry-receiver` program stores reports and shows them on a dashboard. It drops the fields that it doesn't
//! know, so it needs a *fields file* that lists yours. Call [`testing::assert_fields_file`] in a test, with your builder
//! and the path `telemetry-fields.json`. Then write the file and start the receiver:
//!
//! ```sh
//! UPDATE_FIELDS=1 cargo test
//! telemetry-receiver serve --catalogue telemetry-fields.json
//! ```
//!
//! The endpoint is then `http://127.0.0.1:8480/v1/reports`, and the dashboard is at `http://127.0.0.1:8481`.
//!
//! # Cargo features
//!
//! Each section's feature adds one crate, which is re-exported as a module. The server's `version` is always reported,
//! and the three sinks [`log`], [`record`] and [`http`] are always included.
//!
//! | feature | default | what it adds |
//! |---|---|---|
//! | `environment` | on | the section with the machine's cores, memory, disk and operating system |
//! | `installation` | on | the section with a random identifier, which lets a receiver count each installation once |
//! | `ring` | on | HTTPS on every processor, such as a Raspberry Pi's or a virtual server's; needs a C compiler |
//! | `webpki-roots` | on | Mozilla's root certificates, for systems that have none, such as an image that is built `FROM scratch` |
//! | `uptime` | off | the field with the time since the server started |
//! | `cluster` | off | KurrentDB's section with the node's role in its cluster |
//! | `configuration` | off | KurrentDB's section with the node's options |
//! | `database` | off | KurrentDB's section with the age and size of the database |
//! | `gossip` | off | KurrentDB's section with the states of all nodes |
//! | `persistent-subscriptions` | off | KurrentDB's section with the number of subscription groups |
//! | `projections` | off | KurrentDB's section with the projection counts |
//! | `page` | off | the `page` module: a settings page where your users can view reports and turn them off |
//! | `reqwest` | off | a way to send reports with your own `reqwest` client |
//!
//! To report KurrentDB's sections from your server, pass their values to [`Builder::values`].
//!
//! # Write a provider or a sink
//!
//! This crate re-exports all of [`telemetry_core`], whose documentation shows how to write both. A crate that only
//! contributes a provider or a sink should depend on `telemetry-core` instead, and your server lists that crate in
//! [`link!`].

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(test), deny(unused_crate_dependencies))]

mod setup;

pub use setup::Setup;

// The glob keeps every name of the core available. It is hidden, because rustdoc would also list the core's hidden items.
#[doc(hidden)]
pub use telemetry_core::*;

// docs.rs would otherwise show badges for the core's `engine` feature, which this crate always enables.
#[cfg_attr(docsrs, doc(auto_cfg = false))]
#[doc(inline)]
pub use telemetry_core::{
    Builder, CollectError, Consent, Context, Counter, CounterBy, Product, Provider, Reading, Schedule, Sink, Telemetry,
    catalogue, event, host, link, ranges, register_counters, register_option, register_provider, register_sink,
    register_values, testing, value,
};

// `{self}` imports a trait without the core's derive macro of the same name.
#[doc(inline)]
pub use telemetry_core::{
    Label::{self},
    Section::{self},
};
/// Declares an enum as a fixed list of labels. See [the trait](trait@Label) for an example.
///
#[doc(inline)]
pub use telemetry_core_derive::FacadeLabel as Label;
/// Declares a report section. See [the trait](trait@Section) for an example and the list of attributes.
///
#[doc(inline)]
pub use telemetry_core_derive::FacadeSection as Section;

#[doc(inline)]
pub use telemetry_http_sink as http;
#[doc(inline)]
pub use telemetry_log_sink as log;
#[cfg(feature = "page")]
#[doc(inline)]
pub use telemetry_page as page;
#[cfg(feature = "cluster")]
#[doc(inline)]
pub use telemetry_provider_cluster as cluster;
#[cfg(feature = "configuration")]
#[doc(inline)]
pub use telemetry_provider_configuration as configuration;
#[cfg(feature = "database")]
#[doc(inline)]
pub use telemetry_provider_database as database;
#[cfg(feature = "environment")]
#[doc(inline)]
pub use telemetry_provider_environment as environment;
#[cfg(feature = "gossip")]
#[doc(inline)]
pub use telemetry_provider_gossip as gossip;
#[cfg(feature = "installation")]
#[doc(inline)]
pub use telemetry_provider_installation as installation;
#[cfg(feature = "persistent-subscriptions")]
#[doc(inline)]
pub use telemetry_provider_persistent_subscriptions as persistent_subscriptions;
#[cfg(feature = "projections")]
#[doc(inline)]
pub use telemetry_provider_projections as projections;
#[cfg(feature = "uptime")]
#[doc(inline)]
pub use telemetry_provider_uptime as uptime;
#[doc(inline)]
pub use telemetry_record_sink as record;

/// Compiles the README's examples as doctests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
