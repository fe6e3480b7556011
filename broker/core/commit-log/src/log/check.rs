//! The invariants of a log. Offsets from peers and disks are rejected or clamped where they enter, so only a bug breaks one.

use super::Log;

impl Log {
    /// Checks the invariants after a change. It takes constant time, except that debug builds also walk the segments.
    ///
    /// # Panics
    /// If one is broken. A log that has failed in the middle of a change is exempt, because it is never written again.
    pub fn check(&self) {
        if self.failure().is_some() {
            return;
        }
        let folder = self.folder.display();
        let epochs = self.epochs.entries();
        for (rule, low, high) in [
            ("log start <= high watermark", self.log_start, self.high_watermark),
            ("high watermark <= log end", self.high_watermark, self.log_end),
            ("recovery point <= log end", self.recovery_point, self.log_end),
            ("recovery point <= trusted offset", self.recovery_point, self.trusted),
            ("journaled offset <= log end", self.journaled_end, self.log_end),
            ("cleaned offset <= log end", self.cleaned, self.log_end),
            ("start of the last epoch <= log end", epochs.last().map_or(self.log_end, |last| last.start), self.log_end),
        ] {
            assert!(low <= high, "{folder} breaks the invariant {rule}: {low} > {high}");
        }
        if let [.., before, last] = epochs {
            let is_ordered = before.epoch < last.epoch && before.start < last.start;
            assert!(is_ordered, "{folder} has epochs out of order: {before:?}, {last:?}");
        }
        debug_assert!(self.segments.is_sorted_by_key(|one| one.base()), "{folder} has segments out of order");
        debug_assert_eq!(self.sealed_bytes, self.count_sealed(), "{folder} miscounts its sealed bytes");
    }
}

#[cfg(test)]
mod tests;
