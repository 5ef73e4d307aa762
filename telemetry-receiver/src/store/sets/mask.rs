//! Intersects many sets with the same large one.
//!
//! In a fleet with many test systems, sets are sorted lists, and an intersection walks both. A field's 20 buckets would
//! each walk all senders. The complement of the senders is a plain array of bits, in which a bucket looks up only its
//! own members.

use croaring::Bitmap;

use super::{ONE_DAY, persistent};

pub(crate) struct Mask {
    /// The numbers below `end` that are not in the mask.
    outside: Bitmap,
    /// The first number after those of the mask's installations with a persistent identifier.
    end: u32,
    /// The mask's other installations. Their numbers are so high that they would make `outside` huge.
    unidentified: Bitmap,
}

impl Mask {
    pub(crate) fn new(installations: &Bitmap) -> Self {
        let mut unidentified = installations.clone();
        unidentified.remove_range(..ONE_DAY);

        let mut outside = persistent(installations);
        let end = outside.maximum().map_or(0, |last| last + 1);
        outside.flip_inplace(0..end);
        Self { outside, end, unidentified }
    }

    /// Returns the members of a set that are in the mask.
    pub(crate) fn apply(&self, set: &Bitmap) -> Bitmap {
        let mut inside = set - &self.outside;
        inside.remove_range(self.end..);
        inside | (set & &self.unidentified)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mask_gives_the_intersection() {
        let set = Bitmap::of(&[0, 3, 70_000, 70_001, 900_000, ONE_DAY, ONE_DAY + 1]);

        for mask in [&[][..], &[0], &[3, 4, 70_000], &[ONE_DAY + 1], &[900_000, ONE_DAY, ONE_DAY + 2]].map(Bitmap::of) {
            assert_eq!(Mask::new(&mask).apply(&set), &set & &mask);
        }
    }
}
