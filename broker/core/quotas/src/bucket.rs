//! The token bucket of the controller mutation quota (KIP-599). It can go into debt, so that a large topic can be created at all.
//! The fetch quota uses it in the same way for a large batch.

use crate::rate::Windows;

/// Tokens at a point in time.
#[derive(Debug)]
pub(crate) struct Bucket {
    tokens: f64,
    at_ms: u64,
}

impl Default for Bucket {
    /// Returns a full bucket: the first refill caps it at its capacity.
    fn default() -> Bucket {
        Bucket { tokens: f64::MAX, at_ms: 0 }
    }
}

impl Bucket {
    /// Adds the tokens that have accrued. The bucket holds as many as accrue during all windows.
    pub(crate) fn refill(&mut self, windows: Windows, rate: f64, now_ms: u64) {
        let seconds = |millis: u64| millis as f64 / 1000.0;
        let accrued = rate * seconds(now_ms.saturating_sub(self.at_ms));
        self.tokens = (self.tokens + accrued).min(seconds(windows.total_ms()) * rate);
        self.at_ms = self.at_ms.max(now_ms);
    }

    pub(crate) fn take(&mut self, tokens: f64) {
        self.tokens -= tokens;
    }

    pub(crate) fn tokens(&self) -> f64 {
        self.tokens
    }

    /// Returns how long it takes to pay the debt off, if there is one.
    pub(crate) fn debt_ms(&self, rate: f64) -> Option<u32> {
        (self.tokens < 0.0).then(|| (-self.tokens / rate * 1000.0).round() as u32)
    }
}
