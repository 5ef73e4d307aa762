//! Seeded random numbers for simulations and property tests.

/// A `SplitMix64` generator. Tests depend on the sequence of each seed, so it must never change.
#[derive(Clone, Copy, Debug)]
pub struct Random(pub u64);

impl Random {
    /// Returns a number in `0..end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.next_u64() % end
    }

    /// Returns an index in `0..length`.
    pub fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    /// Returns `true` with a probability of `percent`.
    pub fn chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    /// Returns one of `values`.
    pub fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.index(values.len())]
    }

    /// Shuffles `values` in place.
    pub fn shuffle<T>(&mut self, values: &mut [T]) {
        for index in 1..values.len() {
            values.swap(index, self.index(index + 1));
        }
    }

    /// Returns a number of days in `0..end`, or 0 if that range is empty.
    pub(crate) fn day_below(&mut self, end: i64) -> i64 {
        self.below(end.max(1).unsigned_abs()) as i64
    }

    /// Returns an independent generator for each `stream`, without advancing this one.
    pub(crate) fn derive(self, stream: u64) -> Self {
        let mut derived = Self(self.0 ^ stream.wrapping_mul(0xD134_2543_DE82_EF95));
        Self(derived.next_u64())
    }

    /// Returns a version 4 UUID that depends only on this generator's state and `stream`.
    pub(crate) fn identifier(self, stream: u64) -> String {
        let mut random = self.derive(stream);
        let high = random.next_u64();
        let low = random.next_u64();

        format!(
            "{:08x}-{:04x}-4{:03x}-a{:03x}-{:012x}",
            high >> 32,
            high >> 16 & 0xffff,
            high & 0xfff,
            low >> 52,
            low & 0xffff_ffff_ffff
        )
    }

    fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }
}
