//! Turns sets into one value for each installation, for calculations that sums over sets can't express.
//!
//! The caller lists installations in ascending order, and gets a *column* with an entry, or *row*, for each.

use croaring::Bitmap;

use crate::values::fields::DIGITS;

/// Installations are marked in blocks of this many numbers, so that the marks stay in the processor's cache.
const BLOCK_BITS: u32 = 16;

/// A numeric field's value for each row.
#[derive(Default)]
pub(crate) struct Column {
    /// For each row, the bucket's place among those that occur, counted from 1, followed by the value's digits.
    pub(super) codes: Vec<u32>,
    /// The value of each code, beginning with the first bucket's.
    pub(super) values: Vec<StoredNumber>,
}

/// A number at its stored precision.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct StoredNumber {
    pub(crate) number: f64,
    /// The index of its bucket.
    pub(crate) bucket: i64,
}

impl Column {
    /// Returns `None` if the row's installation lacks the field.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> Option<StoredNumber> {
        let code = self.codes.get(row)?.checked_sub(1 << DIGITS)?;
        self.values.get(code as usize).copied()
    }
}

/// Returns, for each of these ascending `installations`, the bitwise OR of the marks of all sets that contain it.
pub(crate) fn mark<'s>(installations: &[u32], sets: impl IntoIterator<Item = (u32, &'s Bitmap)>) -> Vec<u32> {
    let sets: Vec<_> = sets.into_iter().map(|(mark, set)| (mark, set.to_vec())).collect();
    let mut remaining: Vec<_> = sets.iter().map(|(mark, members)| (*mark, members.as_slice())).collect();

    let place = |installation: u32| (installation % (1 << BLOCK_BITS)) as usize;
    let size = installations.last().map_or(0, |last| place((*last).min((1 << BLOCK_BITS) - 1)) + 1);
    let mut block_marks = vec![0; size];

    let mut marks = Vec::with_capacity(installations.len());
    for block in installations.chunk_by(|one, other| one >> BLOCK_BITS == other >> BLOCK_BITS) {
        let (first, last) = (block[0], block[block.len() - 1]);
        for &installation in block {
            block_marks[place(installation)] = 0;
        }

        for (mark, members) in &mut remaining {
            let start = members.iter().take_while(|member| **member < first).count();
            *members = &members[start..];

            while let [member, later @ ..] = *members
                && *member <= last
            {
                block_marks[place(*member)] |= *mark;
                *members = later;
            }
        }
        marks.extend(block.iter().map(|&installation| block_marks[place(installation)]));
    }
    marks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::sets::ONE_DAY;
    use crate::store::sets::numbers::Numbers;
    use crate::store::sets::numbers::tests::sets;
    use crate::values::ranges::Scale;

    #[test]
    fn marks_of_one_block_do_not_leak_into_the_next() {
        let ones = Bitmap::of(&[1, 5, 65_536 + 7, ONE_DAY + 5]);
        let twos = Bitmap::of(&[5, 7, 200_000]);

        let marks = mark(&[5, 9, 65_536 + 5, 65_536 + 7, ONE_DAY + 5], [(1, &ones), (2, &twos)]);

        assert_eq!(marks, [3, 0, 0, 1, 1]);
    }

    #[test]
    fn column_has_the_values_that_a_sum_over_sets_adds() {
        let reported = [0.0, 1.0, 3.0, 57.0, 100.0, 1_426.0, -9.0, -70_000.0, 4e15];
        let rows: Vec<u32> = (0..=9).collect();

        for scale in [Scale::Whole, Scale::Fractions] {
            let sets = sets(scale, &reported);
            let numbers = Numbers::new(&sets, "x", scale);
            let column = numbers.column(&rows);

            for row in 0..9 {
                let sum = numbers.sum(&[row].into());
                let number = column.get(row as usize).unwrap().number;
                assert!((number - sum).abs() <= 1e-12 * sum.abs(), "{number}, not {sum}, in {scale:?}");
            }
            assert_eq!(column.get(9), None);
        }
    }
}
