//! The offsets after a commit that a `read_committed` consumer skips: transaction markers and aborted records.
//!
//! Most consumers commit the offset after their last record. Behind a transaction, they would seem to wait for its marker
//! until the next record arrives. Only a fetch tells a marker from a record, so its result is kept until the commit moves.

use std::collections::BTreeMap;

use ottla_vocabulary::{Instant, Offset};

/// The probe results for one partition, by committed offset.
#[derive(Debug, Default)]
pub(crate) struct Skips(BTreeMap<Offset, Skip>);

#[derive(Clone, Copy, Debug)]
struct Skip {
    /// All offsets from the commit up to this one are invisible.
    next: Offset,
    /// The earliest time for another probe; `None` once a visible record is found.
    due: Option<Instant>,
}

impl Skips {
    /// Returns the first offset from a commit on that may have a visible record.
    pub(crate) fn next(&self, committed: Offset) -> Offset {
        self.0.get(&committed).map_or(committed, |skip| skip.next)
    }

    /// Returns when that offset may be probed, unless it is known to be visible.
    pub(crate) fn due(&self, committed: Offset) -> Option<Instant> {
        self.0.get(&committed).map_or(Some(Instant::default()), |skip| skip.due)
    }

    pub(crate) fn record(&mut self, committed: Offset, next: Offset, due: Option<Instant>) {
        self.0.insert(committed, Skip { next, due });
    }

    /// Forgets the commits that have moved, and the offsets that a truncation has removed. `commits` must be sorted.
    pub(crate) fn retain(&mut self, commits: &[Offset], end: Offset) {
        self.0.retain(|committed, skip| skip.next <= end && commits.binary_search(committed).is_ok());
    }
}
