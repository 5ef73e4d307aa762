//! Tells a flag that was turned off from one that is no longer reported, for "Stopped using" and `_left`.
//!
//! Some products send a flag only while it is true, so its absence means "off". Others send `false` explicitly. If one
//! of their versions omits the flag, its value is unknown, and an installation that upgrades hasn't stopped using it.

use std::collections::BTreeSet;

use croaring::Bitmap;

use crate::catalogue::Catalogue;
use crate::catalogue::field::Kind;
use crate::catalogue::filter::Condition;
use crate::store::sets::{ACTIVE, Sets};

/// The flags that at least one installation reported as `false` during the period.
#[derive(Default)]
pub(in crate::dashboard::query) struct ExplicitFlags(BTreeSet<String>);

impl ExplicitFlags {
    /// Adds the flags among `fields` that are `false` somewhere in a day's sets or deltas.
    pub(in crate::dashboard::query) fn add_day(&mut self, sets: &Sets, fields: &[&str], catalogue: &Catalogue) {
        for &path in fields {
            let Some(disabled) = sets.get(path, "false") else { continue };
            let is_flag = catalogue.field(path).is_some_and(|field| field.kind == Kind::Flag);

            // Deltas have only installations with a persistent identifier, and both inputs must give the same result.
            if is_flag && !self.0.contains(path) && disabled.intersect(&sets.persistent(ACTIVE)) {
                self.0.insert(path.to_owned());
            }
        }
    }

    /// Removes the installations for which a condition is unknown, because they don't report its flag in `sets`.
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
