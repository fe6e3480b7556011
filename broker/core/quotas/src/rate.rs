//! A rate over the last few windows, computed as Kafka computes it, so that clients see the same throttle times.

use std::collections::VecDeque;

use ottla_vocabulary::Duration;

/// The windows over which usage is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    /// The number of windows.
    pub count: u32,
    /// The length of each window.
    pub length: Duration,
}

impl Windows {
    pub(crate) fn length_ms(self) -> u64 {
        (self.length.as_millis() as u64).max(1)
    }

    pub(crate) fn total_ms(self) -> u64 {
        self.length_ms().saturating_mul(u64::from(self.count))
    }

    /// Returns the shortest time over which a rate is averaged: all windows but the current one.
    pub(crate) fn full_ms(self) -> u64 {
        self.total_ms().saturating_sub(self.length_ms())
    }
}

/// Recent amounts. Holds at most one sample more than there are windows.
#[derive(Debug, Default)]
pub(crate) struct Rate {
    samples: VecDeque<Sample>,
}

/// The sum of one window, which begins with its first amount.
#[derive(Debug)]
struct Sample {
    first_ms: u64,
    last_ms: u64,
    sum: f64,
    count: u32,
}

impl Rate {
    pub(crate) fn add(&mut self, windows: Windows, amount: f64, now_ms: u64) {
        self.expire(windows, now_ms);
        match self.samples.back_mut() {
            Some(sample) if now_ms.saturating_sub(sample.first_ms) < windows.length_ms() => {
                // Threads read the clock before they take the lock, so times may arrive slightly out of order.
                sample.last_ms = sample.last_ms.max(now_ms);
                sample.sum += amount;
                sample.count = sample.count.saturating_add(1);
            }
            _ => self.samples.push_back(Sample { first_ms: now_ms, last_ms: now_ms, sum: amount, count: 1 }),
        }
    }

    /// Drops the samples that are older than all windows.
    pub(crate) fn expire(&mut self, windows: Windows, now_ms: u64) {
        while self.samples.front().is_some_and(|sample| windows.total_ms() <= now_ms.saturating_sub(sample.last_ms)) {
            self.samples.pop_front();
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    pub(crate) fn per_second(&self, windows: Windows, now_ms: u64) -> f64 {
        self.sum() / (self.span_ms(windows, now_ms) / 1000.0)
    }

    /// Returns the mean of the amounts, or 0.
    pub(crate) fn mean(&self) -> f64 {
        self.sum() / self.samples.iter().map(|sample| f64::from(sample.count)).sum::<f64>().max(1.0)
    }

    /// Returns how long the client must pause for its rate to fall to `limit`.
    pub(crate) fn excess_ms(&self, windows: Windows, limit: f64, now_ms: u64) -> u32 {
        let excess = (self.per_second(windows, now_ms) - limit) / limit;
        // The cast saturates: a rate below the limit gives 0.
        (excess * self.span_ms(windows, now_ms)).round() as u32
    }

    fn sum(&self) -> f64 {
        self.samples.iter().fold(0.0, |sum, sample| sum + sample.sum)
    }

    /// Returns the time that the sum is spread over. A new client is credited with empty windows, which allows it a burst.
    fn span_ms(&self, windows: Windows, now_ms: u64) -> f64 {
        let elapsed = self.samples.front().map_or(0, |oldest| now_ms.saturating_sub(oldest.first_ms));
        let span =
            if elapsed < windows.full_ms() { windows.full_ms() + elapsed % windows.length_ms() } else { elapsed };
        span.max(1) as f64
    }
}
