//! The catalogue: every field that a program can send, with its type, its meaning and the reason to collect it.
//!
//! - `#[derive(Section)]` writes the [`Declaration`] of a section from its struct and its doc comments.
//! - A [`Catalogue`] lists the declarations of a program as a table, as Markdown, as JSON or as a JSON Schema. Operators
//!   read it before they agree, and receivers check reports with it.
//! - A [`PublishedCatalogue`] is the JSON of another release. Comparing the two shows what an upgrade changes.

#[cfg(feature = "engine")]
mod fields;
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
