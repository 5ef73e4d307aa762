//! The `release` section: the server's `version`, `tag` and `edition`, which appear at the top level of the report.

use telemetry_core::value::{Tag, Version};
use telemetry_core::{Label, Reading, Section, Supplied, register_provider};

/// The server's release.
#[derive(Clone, Debug, Default, PartialEq, Eq, Section)]
#[section(top_level, reason = "Shows which releases are in use, and so which still need support")]
pub struct Release {
    /// The server's version.
    pub version: Reading<Version>,
    /// The source tag of the release. Only up to 24.0, and only if the operator sets it.
    #[section(example = "oss-v23.10.0")]
    pub tag: Reading<Tag<TagPrefix>>,
    /// The server's edition. From 24.2 on, and only if the operator sets it.
    pub edition: Reading<Edition>,
}

/// A server edition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum Edition {
    /// Built from source.
    #[label("local")]
    Local,
    /// The vendor's open-source build.
    #[label("oss")]
    Oss,
    /// The vendor's free build.
    #[label("ce")]
    Community,
    /// The vendor's commercial build.
    #[label("ee")]
    Enterprise,
}

/// The optional prefix of a release tag, such as `oss` in `oss-v23.10.0`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum TagPrefix {
    /// An open-source build.
    #[label("oss")]
    Oss,
    /// A commercial build.
    #[label("ee")]
    Enterprise,
}

register_provider!(Supplied<Release>);
