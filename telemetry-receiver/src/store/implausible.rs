//! Finds the values of a counter that can't be true, such as 4,294,967,277 from a subtraction that wrapped around.
//!
//! One such value would make up nearly all of a total. The values of a day are *implausible* if a wide gap divides them
//! from the rest:
//!
//! | range | installations | |
//! |---|---|---|
//! | 2,147,483,649 to 4,294,967,296 | 1 | implausible, because the next range is far more than 1,000 times lower |
//! | 257 to 512 | 2 | large, but plausible |
//! | 9 to 16 | 97 | |
//!
//! In four simulated fleets, each wrapped counter was more than 10,000 times the next value, and no true one was 100 times.

use croaring::Bitmap;

use super::sets::{REPORTS, Sets, union};
use crate::values::ranges::{Range, Scale};

/// The least factor between the upper ends of the two ranges beside the gap. It is a little below 1,000, because the
/// ends of fractions are not exact.
const GAP: f64 = 999.0;

/// If more installations are above the gap, they are another kind of user.
const MAX_ABOVE: u64 = 10;

/// With fewer installations between 0 and the gap, nothing tells what is usual.
const MIN_BELOW: u64 = 10;

/// Those of the installations that `reported` on a day whose number is implausible. `sets` has the counter's ranges.
pub(crate) fn implausible(sets: &Sets, path: &str, scale: Scale, reported: &Bitmap) -> Bitmap {
    // The receiver counts the reports itself, and thousands from one identifier are what that figure is there to show.
    if path == REPORTS {
        return Bitmap::new();
    }

    let mut ranges: Vec<(i64, &Bitmap)> =
        sets.values(path).filter_map(|(index, holders)| Some((index.parse().ok()?, holders))).collect();
    ranges.retain(|(index, holders)| *index > 0 && holders.intersect(reported));
    ranges.sort_by_key(|(index, _)| *index);

    let upper_end = |index| Range::single(scale, index).high().unwrap_or(f64::INFINITY);
    let installations = |ranges: &[(i64, &Bitmap)]| -> u64 {
        ranges.iter().map(|(_, holders)| holders.and_cardinality(reported)).sum()
    };

    for gap in 1..ranges.len() {
        let (below, above) = ranges.split_at(gap);
        let is_wide = upper_end(above[0].0) >= GAP * upper_end(below[gap - 1].0);

        if is_wide && installations(above) <= MAX_ABOVE && installations(below) >= MIN_BELOW {
            return &*union(above.iter().map(|(_, holders)| *holders)) & reported;
        }
    }
    Bitmap::new()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::fields::Measured;

    /// How many are implausible on a day with this many installations for each number.
    fn count(numbers: &[(f64, u32)]) -> u64 {
        let mut sets = Sets::default();
        let mut all = 0;
        for (number, count) in numbers {
            sets.add("x", &Measured::new(Scale::Whole, *number).range.to_string(), (all..all + count).collect());
            all += count;
        }
        implausible(&sets, "x", Scale::Whole, &(0..all).collect()).cardinality()
    }

    #[test]
    fn implausible_values_are_about_a_thousand_times_the_next_one() {
        assert_eq!(count(&[(8.0, 10), (8_000.0, 1)]), 1);
        assert_eq!(count(&[(8.0, 10), (4_000.0, 1)]), 0);
        assert_eq!(count(&[(8.0, 10), (65_535.0, 2), (4e9, 1)]), 3);
    }

    #[test]
    fn at_most_ten_values_are_implausible() {
        assert_eq!(count(&[(8.0, 100), (4e9, 10)]), 10);
        assert_eq!(count(&[(8.0, 100), (4e9, 11)]), 0);
    }

    #[test]
    fn ten_others_have_to_be_above_0() {
        assert_eq!(count(&[(0.0, 100), (8.0, 9), (4e9, 1)]), 0);
    }
}
