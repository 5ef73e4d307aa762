//! Usage telemetry that operators can trust.
//!
//! Once a day, a program composes one JSON report about itself, logs it, and sends it to its vendor. The report contains
//! only declared values, never free text. Nothing is sent before it is logged, if the operator has opted out, or if it
//! is unknown whether they have.
//!
//! - A [`Section`](trait@Section) is a top-level object of the report. A [`Provider`] is the code that collects it.
//! - A [`Sink`] is the code for one output: a log on this machine, or a receiver elsewhere.
//! - The *host* is the program that embeds telemetry. It configures a [`Builder`], and starts [`Telemetry`].
//!
//! Sections and sinks can live in crates of their own, which register them at compile time.
//!
//! | You want to | Read |
//! |---|---|
//! | report how something is set up, or how large it is | [Add a section](#add-a-section) |
//! | report how often something is used | [Add a counter](#add-a-counter) |
//! | write or send reports somewhere else | [Add a sink](#add-a-sink) |
//! | run telemetry in your server | [Embed telemetry](#embed-telemetry) |
//! | switch reports off | [Stop reports](#stop-reports) |
//!
//! # Add a section
//!
//! Declare a struct, and register a function that returns its values. Operators read the doc comments and the reason
//! before they agree, so both are required.
//!
//! ```
//! use telemetry_core::{CollectError, Section, register_values};
//!
//! /// Graphics processors.
//! #[derive(Section)]
//! #[section(reason = "Tells which drivers to test with")]
//! pub struct AcmeGpu {
//!     /// Processors that the driver lists.
//!     pub device_count: u64,
//! }
//!
//! register_values!(AcmeGpu, read);
//!
//! fn read() -> Result<AcmeGpu, CollectError> {
//!     let devices = std::fs::read_dir("/proc/driver/acme/gpus")?;
//!     Ok(AcmeGpu { device_count: devices.count() as u64 })
//! }
//! ```
//!
//! Each report then has `"acmeGpu": { "deviceCount": 2 }`. If `read` fails, the section is absent, and the log says why.
//! The module [`value`] lists the types that a field can have, and a [`Reading`] is a field that may be absent.
//! [`testing::collect`] runs a provider in a test.
//!
//! ## Choose a way to add it
//!
//! A crate of its own *registers* a section, and each host that [links](link!) the crate reports it. A host *adds* the
//! sections of its own code to its builder. The first row fits most sections.
//!
//! | The values come from | In a crate of its own | In the host |
//! |---|---|---|
//! | a function | [`register_values!`] | [`Builder::values`] |
//! | [counters](#add-a-counter) | [`register_counters!`] | [`Builder::counters`] |
//! | a [`Provider`], which can use `async` and the host's [settings](Setting) | [`register_provider!`] | [`Builder::provider`] |
//! | the host, although another crate declares the section | [`register_provider!`] with [`Supplied`] | [`Builder::values`], or [`Builder::supply`] for `async` |
//!
//! A section that reads the HTTP API of a KurrentDB node implements `FromNode` of the crate `telemetry-node-reader`, and
//! registers its `NodeProvider`.
//!
//! # Add a counter
//!
//! A section whose fields are all [`Counter`]s lives in a static, and any thread can count. A [`CounterBy`] counts by
//! [`Label`](trait@Label), which is one value from a fixed list.
//!
//! ```
//! use telemetry_core::{Counter, CounterBy, Label, Section, register_counters};
//!
//! /// How imports are used.
//! #[derive(Section)]
//! #[section(reason = "Shows which import formats to improve first")]
//! struct Imports {
//!     /// Files imported.
//!     files: Counter,
//!     /// Rows imported, by the format of their file.
//!     rows: CounterBy<Format>,
//! }
//!
//! #[derive(Clone, Copy, Label)]
//! enum Format {
//!     Csv,
//!     Parquet,
//! }
//!
//! static IMPORTS: Imports = Imports::new();
//! register_counters!(IMPORTS);
//!
//! // Wherever a file is imported:
//! IMPORTS.files.add(1);
//! IMPORTS.rows.add(Format::Csv, 250);
//! ```
//!
//! The next report has `"imports": { "files": 1, "rows": { "Csv": 250 } }`. The counts begin again when a receiver has
//! taken it.
//!
//! # Add a sink
//!
//! A sink implements [`Sink`], which opens it, and one of two traits that deliver:
//!
//! - A [`RemoteSink`] takes reports away from this machine. It gets a report only with consent, and only after the
//!   report was logged.
//! - A [`LocalSink`] is a log. It gets every [event](event::LogEvent), also without consent. If the log is just a
//!   function of the host, [`Builder::log_to`] is shorter.
//!
//! ```
//! use std::io::Write;
//! use std::net::TcpStream;
//!
//! use telemetry_core::{
//!     DeliverError, Delivery, Destination, OpenError, Receipt, Remote, RemoteSink, Sink, SinkContext, register_sink,
//! };
//!
//! /// Hands reports to the relay of the company's network.
//! struct Relay;
//!
//! impl Sink for Relay {
//!     type Channel = Remote;
//!
//!     fn open(_cx: &SinkContext) -> Result<Option<Self>, OpenError> {
//!         Ok(Some(Self))
//!     }
//! }
//!
//! impl RemoteSink for Relay {
//!     fn destination(_cx: &SinkContext) -> Option<Destination> {
//!         Some(Destination::new("tcp", "relay.acme.example", 7000))
//!     }
//!
//!     async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
//!         let mut relay = TcpStream::connect("relay.acme.example:7000")?;
//!         relay.write_all(delivery.body().as_bytes())?;
//!         Ok(Receipt::new("written"))
//!     }
//! }
//!
//! register_sink!(Relay);
//! ```
//!
//! A sink runs on its own thread, and telemetry takes care of deadlines and retries. [`RemoteSink`] shows how to get the
//! destination from a setting of the host, and [`testing::deliver`] hands a sample report to a sink in a test.
//!
//! # Embed telemetry
//!
//! Most servers depend on the crate `usage-telemetry`, which adds a log, a local record and HTTP to this one. Without it,
//! a host names each crate with a section or a sink in [`link!`]. One of them must be a log, or nothing is sent.
//!
//! ```
//! use std::time::Duration;
//! use telemetry_core::{Product, Telemetry};
//!
//! // telemetry_core::link!(acme_gpu, acme_relay, telemetry_log_sink);
//!
//! let product = Product::new("Acme Server", "Acme Ltd", "https://acme.example/telemetry");
//! let builder = Telemetry::builder(product).discover();
//! if let Err(errors) = builder.check() {
//!     eprintln!("{errors}");
//! }
//!
//! // This never fails or blocks. The first report follows after an hour, and then one every 24 hours.
//! let telemetry = builder.start();
//!
//! // … the server runs …
//!
//! let _ = telemetry.stop(Duration::from_secs(2));
//! ```
//!
//! # Stop reports
//!
//! A report is sent only if nothing in this table objects. Consent in one place never overrides an opt-out in another.
//!
//! | Case | Use | Decided | Can be taken back while running | Reports are still logged |
//! |---|---|---|---|---|
//! | the operator opts out | the [product's variable](Product::opt_out), or `DO_NOT_TRACK` | at the start | no | yes |
//! | the host's configuration opts out | [`Builder::opt_out`] | at the start | no | yes |
//! | users have a switch, such as on a settings page | [`Builder::initial_consent`], then [`Telemetry::set_consent`] | at once | yes | yes |
//! | the answer is elsewhere, such as in a licence or a database | [`Builder::consent`] | before each attempt to send | yes | yes |
//! | the host opts out for good while it runs | [`Telemetry::opt_out`] | at once | no | yes |
//! | a flag such as `--no-telemetry`, or tests | [`Builder::disable`] | at the start | no | no |
//!
//! # Features and versions
//!
//! Hosts need the feature `engine`, which is on by default. A crate that only contributes a section or a sink turns it
//! off with `default-features = false`: what remains changes rarely and has few dependencies.
//!
//! The minimum Rust version is in the manifest. Raising it is a minor release. Types that may grow are
//! `#[non_exhaustive]`.

#![cfg_attr(not(feature = "engine"), allow(dead_code, unused_imports, reason = "only the engine uses these parts"))]

pub mod catalogue;
pub mod event;
#[cfg(feature = "engine")]
pub mod host;
#[cfg(feature = "engine")]
pub mod testing;
pub mod value;

mod absence;
mod context;
mod counter;
#[cfg(feature = "engine")]
mod engine;
mod outcome;
mod panic_safe;
mod provider;
mod receipt;
mod registration;
mod section;
mod sink;
mod text;

// For the authors of sections.
pub use absence::CollectError;
pub use context::{Context, Providers, Setting};
pub use counter::{Counter, CounterBy};
pub use provider::{Provider, Supplied};
pub use section::Section;
pub use telemetry_core_derive::{Label, Section};
pub use value::label::Label;
pub use value::reading::Reading;

// For the authors of sinks.
pub use context::{SinkContext, Sinks};
pub use receipt::{DeliverError, Destination, OpenError, Receipt};
pub use sink::{Delivery, Local, LocalSink, Remote, RemoteSink, Sink};

// For hosts.
#[cfg(feature = "engine")]
pub use engine::{builder::Builder, consent::Consent, handle::Telemetry, product::Product, schedule::Schedule};

// The items of the modules can be imported from the root, too. The documentation shows each once, in its module.
#[cfg(feature = "engine")]
#[doc(hidden)]
pub use {
    catalogue::{Catalogue, CatalogueAspect, CatalogueChange, CatalogueField, ParseCatalogueError, PublishedCatalogue},
    host::{
        ConfigError, ConfigErrors, Doubt, EnvVars, NoReplyError, OptOut, Preview, PreviewError, Reply, ScheduleError,
        Status, Stopped,
    },
};
#[doc(hidden)]
pub use {
    catalogue::{Declaration, Field, Origin, Placement, Shape},
    event::{
        Absence, AbsenceCause, Attempt, Delay, DeliveryResult, DeliveryStatus, Disposition, Line, LocalReceipt,
        LogEvent, NotSent, Notice, Outcome, ReceiptComparison, Report, ReportEvent,
    },
    value::{
        Disclosable, DisclosableMap, Identifier, Kind, Pair, ParseIdentifierError, ParseTagError, ParseVersionError,
        Sensitivity, Tag, TimeSpan, Version, distribution,
    },
};

// Traits that only appear in bounds, where they improve the compiler's messages. Nobody implements them by hand.
#[doc(hidden)]
pub use {
    context::{ReadableBy, Reader},
    counter::CounterSection,
    provider::Registrable,
    sink::{Channel, Deliver},
};

// For the other crates of this project.
#[cfg(feature = "engine")]
#[doc(hidden)]
pub use engine::consent::variables::OptOutVariable;
#[doc(hidden)]
pub use text::hex;

/// For the code that macros and derives generate; not part of the API.
#[doc(hidden)]
pub mod __private {
    pub use inventory;
    pub use telemetry_core_derive::ranges;

    pub use crate::__origin as origin;
    pub use crate::counter::{CounterRegistration, Counts};
    pub use crate::provider::ProviderRegistration;
    pub use crate::registration::Registration;
    pub use crate::section::{Values, typed, typed_map};
    pub use crate::sink::SinkRegistration;
}

/// The examples of the README compile.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
