//! A histogram of microseconds or bytes, from which quantiles are estimated.

/// The upper bounds of the buckets within one power of ten.
const STEPS: [u64; 6] = [10, 15, 25, 35, 50, 70];
/// From 10 to 70 million. Zero has a bucket of its own, so that a phase that does not occur has quantiles of 0.
const BOUNDS: [u64; 1 + 7 * STEPS.len()] = {
    let mut bounds = [0; 1 + 7 * STEPS.len()];
    let mut place = 0;
    while place + 1 < bounds.len() {
        bounds[place + 1] = STEPS[place % STEPS.len()] * 10_u64.pow((place / STEPS.len()) as u32);
        place += 1;
    }
    bounds
};

/// Counts values in buckets. The fields keep their order, so that the sum shares a cache line with the buckets of small values.
#[derive(Clone, Debug)]
#[repr(C)]
pub struct Histogram {
    /// The sum of all values, which wraps around.
    pub sum: u64,
    /// The last bucket has no upper bound.
    buckets: [u64; BOUNDS.len() + 1],
}

impl Default for Histogram {
    fn default() -> Histogram {
        Histogram { sum: 0, buckets: [0; _] }
    }
}

impl Histogram {
    /// Adds a value.
    pub fn record(&mut self, value: u64) {
        // Most values are small, so this is faster than a binary search.
        let place = BOUNDS.iter().position(|bound| value <= *bound).unwrap_or(BOUNDS.len());
        self.buckets[place] += 1;
        self.sum = self.sum.wrapping_add(value);
    }

    /// Adds zeros until it has `count` values.
    pub fn pad(&mut self, count: u64) {
        self.buckets[0] += count.saturating_sub(self.count());
    }

    /// Adds the values of another histogram.
    pub fn merge(&mut self, other: &Histogram) {
        self.buckets.iter_mut().zip(other.buckets).for_each(|(count, more)| *count += more);
        self.sum = self.sum.wrapping_add(other.sum);
    }

    /// Returns the histogram of the values that were recorded after `earlier`.
    pub fn since(&self, earlier: &Histogram) -> Histogram {
        let buckets = std::array::from_fn(|place| self.buckets[place].saturating_sub(earlier.buckets[place]));
        Histogram { sum: self.sum.wrapping_sub(earlier.sum), buckets }
    }

    /// Returns the number of values.
    pub fn count(&self) -> u64 {
        self.buckets.iter().sum()
    }

    /// Returns every second bound from 100 on, with the number of values up to that bound.
    pub fn cumulative(&self) -> impl Iterator<Item = (u64, u64)> {
        (1 + STEPS.len()..BOUNDS.len()).step_by(2).map(|place| (BOUNDS[place], self.buckets[..=place].iter().sum()))
    }

    /// Estimates a quantile by interpolating within its bucket. Returns NaN if the histogram is empty.
    pub fn quantile(&self, share: f64) -> f64 {
        let mut rank = share * self.count() as f64;
        let mut lower = 0.0;
        for (place, count) in self.buckets.iter().map(|count| *count as f64).enumerate() {
            let upper = BOUNDS.get(place).map_or(lower, |bound| *bound as f64);
            if 0.0 < count && rank <= count {
                return (lower + (upper - lower) * rank / count).round();
            }
            rank -= count;
            lower = upper;
        }
        f64::NAN
    }
}
