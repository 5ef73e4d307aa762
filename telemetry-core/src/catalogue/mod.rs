//! The catalogue lists every field that a program can send, with its type, its meaning and the reason for collecting
//! it.
//!
//! - `#[derive(Section)]` generates a section's [`Declaration`] from its struct and doc comments.
//! - A [`Catalogue`] renders a program's declarations as a table, Markdown, JSON or a JSON Schema. Operators read it
//!   when deciding whether to allow telemetry, and receivers use it to validate reports.
//! - A [`PublishedCatalogue`] is parsed from another version's JSON. Comparing the two shows what an upgrade changes.

#[cfg(feature = "engine")]
mod fields;
#[cfg(feature = "engine")]
pub(crate) mod fields_file;
#[cfg(feature = "engine")]
mod json;
#[cfg(feature = "engine")]
mod markdown;
#[cfg(feature = "engine")]
mod published;
#[cfg(feature = "engine")]
mod schema;
#[cfg(feature = "engine")]
mod table;

#[cfg(feature = "engine")]
pub use self::fields::{Catalogue, CatalogueField};
#[cfg(feature = "engine")]
pub use self::published::{CatalogueAspect, CatalogueChange, ParseCatalogueError, PublishedCatalogue};
pub use crate::section::{Declaration, Field, Origin, Placement, Shape};
