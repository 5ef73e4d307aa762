//! The control group: the installations that had the same version on both days of a pair.

use super::highlight::Moves;
use super::outliers::Highest;
use super::pairing::PairedDays;
use super::pairs::{Pair, PairSums};

/// The group covers most of the fleet, so it is summed once for each version. A row then adds up the other versions.
pub(super) struct ControlGroup {
    /// The sums of the versions that anybody stayed on.
    parts: Vec<Part>,
}

/// The installations that stayed on one version.
#[derive(Default)]
struct Part {
    /// The version's index on the later day.
    version: usize,
    pairs: u64,
    sums: PairSums,
    moves: Moves,
}

impl ControlGroup {
    /// These installations didn't upgrade, so their outliers can't be due to a regression and are all excluded.
    pub(super) fn new(days: PairedDays<'_>) -> Self {
        let mut before = Highest::default();
        let mut after = Highest::default();
        let all = Self::sum(days, |pair| {
            before.add(pair.before);
            after.add(pair.after);
            true
        });

        // Most days have no outliers, and need no second pass.
        let [before, after] = [before, after].map(Highest::outliers);
        if before.is_empty() && after.is_empty() {
            return all;
        }
        Self::sum(days, |pair| !before.contains(&pair.before) && !after.contains(&pair.after))
    }

    /// Returns how many of the group's installations moved to another bucket.
    pub(super) fn moves(&self) -> Moves {
        let mut moves = Moves::default();
        for part in &self.parts {
            moves.add(part.moves);
        }
        moves
    }

    /// Adds all other versions to the control group of a `version`, with the same total weight as its `upgrades`.
    pub(super) fn add_others(&self, version: usize, upgrades: u64, sums: &mut PairSums, moves: &mut Moves) {
        let others = || self.parts.iter().filter(|part| part.version != version);

        let mut of_day = PairSums::default();
        for part in others() {
            of_day.add_weighted(&part.sums, 1.0);
            moves.add(part.moves);
        }

        let pairs: u64 = others().map(|part| part.pairs).sum();
        if pairs > 0 {
            sums.add_weighted(&of_day, upgrades as f64 / pairs as f64);
        }
    }

    /// Sums the pairs for which `include` returns `true`.
    fn sum(days: PairedDays<'_>, mut include: impl FnMut(&Pair) -> bool) -> Self {
        let mut parts = Vec::new();
        for (version, rows) in days.pairing.stayed.iter().enumerate().filter(|(_, rows)| !rows.is_empty()) {
            let mut part = Part { version, ..Part::default() };
            for &row in rows {
                if let Some(pair) = days.pair(row)
                    && include(&pair)
                {
                    part.pairs += 1;
                    part.sums.add(&pair.scaled(days.limit));
                    part.moves.count(&pair);
                }
            }
            parts.push(part);
        }
        Self { parts }
    }
}
