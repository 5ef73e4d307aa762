//! Tells a feature that was turned off from one that is no longer reported, for "Stopped using" and `_left`.
//!
//! Some products send a flag only while it is true, so its absence means "off". Others send `false` explicitly. If one
//! of their versions omits the flag, its value is unknown, and an installation that upgrades hasn't stopped using it.
//! The same goes for the standard counts, whose senders never omit a 0.

use std::collections::BTreeSet;

use croaring::Bitmap;

use crate::catalogue::Catalogue;
use crate::catalogue::field::Kind;
use crate::catalogue::filter::Condition;
use crate::store::sets::{ACTIVE, Sets};

/// The flags and counts whose senders say "off" explicitly, as `false` or 0, so that a missing value is unknown.
#[derive(Default)]
pub(in crate::dashboard::query) struct ExplicitFields(BTreeSet<String>);

impl ExplicitFields {
    /// Adds the standard counts among `fields`, and the flags that are `false` somewhere in a day's sets or deltas.
    pub(in crate::dashboard::query) fn add_day(&mut self, sets: &Sets, fields: &[&str], catalogue: &Catalogue) {
        for &path in fields {
            if self.0.contains(path) {
                continue;
            }
            let Some(field) = catalogue.field(path) else { continue };

            let is_explicit = match field.kind {
                Kind::Count => field.is_standard,
                // Deltas have only installations with a persistent identifier, and both inputs must give the same result.
                Kind::Flag => {
                    sets.get(path, "false").is_some_and(|disabled| disabled.intersect(&sets.persistent(ACTIVE)))
                }
                _ => false,
            };
            if is_explicit {
                self.0.insert(path.to_owned());
            }
        }
    }

    /// Removes the installations for which a condition is unknown, because they don't report its field in `sets`.
    pub(in crate::dashboard::query) fn remove_unknown(
        &self,
        installations: &mut Bitmap,
        condition: &Condition,
        sets: &Sets,
    ) {
        for path in condition.fields() {
            if self.0.contains(path) {
                *installations &= &*sets.installations(path);
            }
        }
    }
}
