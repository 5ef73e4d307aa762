//! The paths that no process may store, because they were ignored when `erase --field` deleted their values.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Catalogue;
use crate::values::field_path::is_inside;

/// The banned paths. Each covers all paths below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Bans(BTreeSet<String>);

impl Bans {
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a path is at or below a banned one.
    pub(crate) fn cover(&self, path: &str) -> bool {
        self.paths().any(|banned| is_inside(path, banned))
    }

    /// Bans a path. Only the outermost ban is kept, because the paths below it may themselves be names.
    pub(crate) fn insert(&mut self, path: &str) {
        if !self.cover(path) {
            self.0.retain(|banned| !is_inside(banned, path));
            self.0.insert(path.to_owned());
        }
    }

    pub(crate) fn remove(&mut self, path: &str) {
        self.0.remove(path);
    }

    /// Makes a catalogue ignore the banned paths, whatever its files say.
    pub(crate) fn apply_to(&self, mut catalogue: Catalogue) -> Result<Catalogue, String> {
        for path in self.paths() {
            catalogue.ignore_section(path)?;
        }
        Ok(catalogue)
    }
}
