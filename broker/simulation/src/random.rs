//! Seeded random numbers (SplitMix64), identical on every machine and in every version.

/// A stream of random numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Random {
    state: u64,
}

impl Random {
    /// Creates the stream for a seed.
    pub fn new(seed: u64) -> Random {
        Random { state: seed }
    }

    /// Creates an independent stream, so that the draws of one component do not affect another.
    #[must_use]
    pub fn fork(&mut self) -> Random {
        Random::new(self.number())
    }

    /// Returns a uniformly distributed number.
    pub fn number(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `bound`, which must be positive.
    pub fn below(&mut self, bound: u64) -> u64 {
        // The high half of the product is nearly uniform and needs no division.
        ((u128::from(self.number()) * u128::from(bound)) >> 64) as u64
    }

    /// Returns an index into a collection of `count` items.
    pub fn index(&mut self, count: usize) -> usize {
        self.below(count as u64) as usize
    }

    /// Returns true with a probability of `percent` in 100.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
}
