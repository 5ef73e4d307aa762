//! Usage telemetry that operators can trust: sections, channels, and the engine that connects them.
//!
//! A host composes one JSON report from sections and hands it to channels, one hour after start and every
//! 24 hours. Sections and channels come from independent crates. Every report is logged before it is sent. Nothing is
//! sent if the operator opted out or consent is unknown. A report contains only declared values.
//!
//! # Add a section
//!
//! You need one file and one dependency, `telemetry-core` with `default-features = false`.
//!
//! ```
//! //! Graphics processors of this machine.
//! use telemetry_core::{CollectError, Reading, Section, Version, register_values};
//!
//! /// Graphics processors.
//! #[derive(Section)]
//! #[section(reason = "Tells which drivers to test with")]
//! pub struct AcmeGpu {
//!     /// Processors that the driver lists.
//!     pub device_count: u64,
//!     /// The driver's version.
//!     pub driver: Reading<Version>,
//! }
//!
//! register_values!(AcmeGpu, read);
//!
//! fn read() -> Result<AcmeGpu, CollectError> {
//!     let gpus = std::fs::read_dir("/proc/driver/acme/gpus").map_err(|_| CollectError::NotThere("no Acme driver is loaded"))?;
//!     Ok(AcmeGpu { device_count: gpus.count() as u64, driver: driver().into() })
//! }
//!
//! fn driver() -> Result<Version, CollectError> {
//!     Ok(std::fs::read_to_string("/proc/driver/acme/version")?.trim().parse()?)
//! }
//! ```
//!
//! Implement [`Provider`] if the section needs settings of the host, other sections or `async`.
//!
//! The report then has the section `acmeGpu` with `deviceCount` and `driver`. A section can contain only the types in
//! [`value`]; free text does not compile. Use [`Reading`] for a field that may be absent. [`testing::collect`] tests
//! a section alone and needs `telemetry-core` with its default features in `[dev-dependencies]`. If you rename the dependency, add
//! `#[section(crate = "that_name")]` and `#[label(crate = "that_name")]`.
//!
//! # Count use
//!
//! A [`Counter`] counts how often something was used since the last report that arrived. A section of counters is a
//! static and needs no provider.
//!
//! # Add a channel
//!
//! A channel is a [`Sink`]. A [`LocalSink`] gets every event and shows it to the operator. A [`RemoteSink`] gets a
//! report only with consent, and after the local channels have taken the notice and the report. Both traits have a
//! complete example.
//!
//! # Embed it
//!
//! The crate `usage-telemetry` does this in one call. Without it, a host links crates, describes its product, and supplies the values that only it knows. Link a log sink: without
//! one nothing is sent. [`Builder::check`] reports this and other configuration errors.
//!
//! ```
//! use std::time::Duration;
//! use telemetry_core::{Product, Telemetry};
//!
//! const PRODUCT: Product = Product {
//!     name: "Acme Server",
//!     company: "Acme Ltd",
//!     page: "https://acme.example/telemetry",
//!     opt_out: "ACME_TELEMETRY_OPTOUT",
//!     older_opt_outs: &[],
//! };
//!
//! // Each crate that brings a section or a channel: telemetry_core::link!(acme_log, acme_gpu);
//!
//! fn main() {
//!     let builder = Telemetry::builder(PRODUCT).discover();
//!     if let Err(errors) = builder.check() {
//!         eprintln!("{errors}");
//!     }
//!     let telemetry = builder.start(); // It can't fail, and returns at once; dropping it stops telemetry.
//!     // … the server serves; `telemetry` can be cloned, asked for a preview or a report, and opted out …
//!     let _ = telemetry.stop(Duration::from_secs(2));
//! }
//! ```
//!
//! See [`Builder`] for sources, settings, consent, observers, excluded fields and the schedule.
//!
//! # Features and versions
//!
//! Crates that contribute a section or a channel use `default-features = false`. That part changes rarely and has few
//! dependencies. Hosts need the feature `engine`, which is on by default.
//!
//! The minimum Rust version is in the manifest. Raising it is a minor release. Types that may grow are
//! `#[non_exhaustive]`.

#![cfg_attr(not(feature = "engine"), allow(dead_code, unused_imports, reason = "only the engine uses these parts"))]

mod absence;
#[cfg(feature = "engine")]
mod catalogue;
mod context;
mod counter;
#[cfg(feature = "engine")]
mod engine;
mod event;
mod outcome;
mod panic_safe;
mod provider;
mod receipt;
mod registration;
mod section;
mod sink;
#[cfg(feature = "engine")]
pub mod testing;
mod text;
pub mod value;

pub use telemetry_core_derive::{Label, Section};

pub use absence::{Absence, AbsenceCause, CollectError};
pub use context::{Context, Providers, ReadableBy, Reader, Setting, SinkContext, Sinks};
pub use counter::{Counter, CounterBy, CounterSection};
pub use event::{Attempt, Delay, Disposition, LogEvent, Notice, Report, ReportEvent};
pub use outcome::{DeliveryResult, DeliveryStatus, LocalReceipt, NotSent, Outcome};
pub use provider::{Provider, Registrable, Supplied};
pub use receipt::{DeliverError, Destination, OpenError, Receipt, ReceiptComparison};
pub use section::{Declaration, Field, Origin, Placement, Section, Shape};
pub use sink::{Channel, Deliver, Delivery, Local, LocalSink, Remote, RemoteSink, Sink};
pub use text::Line;
#[doc(hidden)]
pub use text::hex;
pub use value::label::{Label, Pair, distribution};
pub use value::{
    Disclosable, DisclosableMap, Identifier, Kind, ParseIdentifierError, ParseTagError, ParseVersionError, Reading,
    Sensitivity, Tag, TimeSpan, Version,
};

#[cfg(feature = "engine")]
pub use catalogue::{
    Catalogue, CatalogueField,
    published::{CatalogueAspect, CatalogueChange, ParseCatalogueError, PublishedCatalogue},
};
#[cfg(feature = "engine")]
pub use engine::{
    builder::Builder,
    config_error::{ConfigError, ConfigErrors},
    consent::variables::{EnvVars, OptOutVariable, Product},
    consent::{Consent, Doubt, OptOut},
    handle::{Stopped, Telemetry},
    requests::{NoReplyError, Reply},
    schedule::{Schedule, ScheduleError},
    status::{Preview, PreviewError, Status},
};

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
