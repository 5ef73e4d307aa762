//! The sections of KurrentDB's usage telemetry, one feature each.
//!
//! Name this crate in `telemetry_core::link!`, and all sections register themselves. To use only some sections, switch off
//! the default features and pick: each feature adds the crate of its name and nothing else.
//!
//! ```toml
//! telemetry-providers = { version = "0.1", default-features = false, features = ["release", "uptime", "environment"] }
//! ```
//!
//! Each section's crate has its struct and the provider that collects it. A provider takes the first of these sources
//! that the program has:
//!
//! 1. The values that a server supplies itself. The crates have functions that count and parse them as KurrentDB does.
//! 2. The node that `telemetry-kurrentdb` provides.
//! 3. For `uptime` and `environment` only, this process and this machine.
//!
//! The feature `installation` is off by default. It gives other products a random identifier for each installation.

#[cfg(feature = "cluster")]
#[cfg_attr(doctest, doc = include_str!("../cluster/README.md"))]
pub use telemetry_provider_cluster as cluster;
#[cfg(feature = "configuration")]
#[cfg_attr(doctest, doc = include_str!("../configuration/README.md"))]
pub use telemetry_provider_configuration as configuration;
#[cfg(feature = "database")]
#[cfg_attr(doctest, doc = include_str!("../database/README.md"))]
pub use telemetry_provider_database as database;
#[cfg(feature = "environment")]
#[cfg_attr(doctest, doc = include_str!("../environment/README.md"))]
pub use telemetry_provider_environment as environment;
#[cfg(feature = "gossip")]
#[cfg_attr(doctest, doc = include_str!("../gossip/README.md"))]
pub use telemetry_provider_gossip as gossip;
#[cfg(feature = "installation")]
pub use telemetry_provider_installation as installation;
#[cfg(feature = "persistent-subscriptions")]
#[cfg_attr(doctest, doc = include_str!("../persistent-subscriptions/README.md"))]
pub use telemetry_provider_persistent_subscriptions as persistent_subscriptions;
#[cfg(feature = "projections")]
#[cfg_attr(doctest, doc = include_str!("../projections/README.md"))]
pub use telemetry_provider_projections as projections;
#[cfg(feature = "release")]
#[cfg_attr(doctest, doc = include_str!("../release/README.md"))]
pub use telemetry_provider_release as release;
#[cfg(feature = "uptime")]
#[cfg_attr(doctest, doc = include_str!("../uptime/README.md"))]
pub use telemetry_provider_uptime as uptime;

/// Whether the crate with this name is one of the sections here. A third party's crate can have a similar name.
#[doc(hidden)]
#[must_use]
pub fn has_crate(name: &str) -> bool {
    CRATES.contains(&name)
}

/// The crates of all sections, whether or not their features are on.
const CRATES: &[&str] = &[
    "telemetry-provider-cluster",
    "telemetry-provider-configuration",
    "telemetry-provider-database",
    "telemetry-provider-environment",
    "telemetry-provider-gossip",
    "telemetry-provider-installation",
    "telemetry-provider-persistent-subscriptions",
    "telemetry-provider-projections",
    "telemetry-provider-release",
    "telemetry-provider-uptime",
];

/// Compiles the examples of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
