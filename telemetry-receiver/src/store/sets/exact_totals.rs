//! The exact values of a lifetime total, because buckets and their digits are too coarse to subtract.
//!
//! There is one set for each bit of the total plus 1, so that 0 differs from no value. An installation with a total of 4
//! is stored as 101 in binary, and so is in the sets 0 and 2. A million installations take about 125 kB per bit.

use croaring::Bitmap;

use super::{EXACT, Sets};

/// One total for each installation.
#[derive(Default)]
pub(crate) struct ExactTotals {
    /// The installations that have each bit set, least significant first.
    bits: Vec<Bitmap>,
}

impl ExactTotals {
    /// Returns the name of the field that stores a total's bits.
    pub(crate) fn field(path: &str) -> String {
        format!("{EXACT}{path}")
    }

    pub(crate) fn from_sets(sets: &Sets, path: &str) -> Self {
        let mut totals = Self::default();
        for (bit, installations) in sets.values(&Self::field(path)) {
            if let Ok(bit @ ..64) = bit.parse() {
                totals.bit(bit).clone_from(installations);
            }
        }
        totals
    }

    pub(crate) fn add_to(self, sets: &mut Sets, path: &str) {
        for (bit, installations) in self.bits.into_iter().enumerate().filter(|(_, set)| !set.is_empty()) {
            sets.add(&Self::field(path), &bit.to_string(), installations);
        }
    }

    pub(crate) fn get(&self, installation: u32) -> Option<u64> {
        let stored = self.bits.iter().rev().fold(0, |stored, set| stored << 1 | u64::from(set.contains(installation)));
        stored.checked_sub(1)
    }

    /// Stores the total of an installation that has none yet.
    pub(crate) fn insert(&mut self, installation: u32, total: u64) {
        let stored = total.saturating_add(1);
        for bit in (0..=stored.ilog2() as usize).filter(|bit| stored >> bit & 1 == 1) {
            self.bit(bit).add(installation);
        }
    }

    /// Keeps the higher of each installation's two totals. The most significant bit in which they differ decides.
    pub(crate) fn keep_higher(&mut self, mut other: Self) {
        let mut decided = Bitmap::new();
        let mut higher_in_other = Bitmap::new();

        for bit in (0..self.bits.len().max(other.bits.len())).rev() {
            let differing = &*self.bit(bit) ^ &*other.bit(bit);
            higher_in_other |= (&differing - &decided) & &*other.bit(bit);
            *self.bit(bit) ^= &differing & &higher_in_other;
            decided |= differing;
        }
    }

    fn bit(&mut self, index: usize) -> &mut Bitmap {
        self.bits.resize_with(self.bits.len().max(index + 1), Bitmap::new);
        &mut self.bits[index]
    }
}
