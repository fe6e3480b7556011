//! The status of a group on one partition, from how its offset and its lag have moved. It needs no threshold for the lag.

use ottla_vocabulary::{Duration, Instant, Offset};

use crate::report::Status;

/// What one round has measured for a group on a partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub(crate) committed: Offset,
    /// `None` for a share group, which does not commit.
    pub(crate) commit_age: Option<Duration>,
    /// The lag in records.
    pub(crate) records: i64,
    /// How long the oldest uncommitted record has waited, if that is known.
    pub(crate) age: Option<Duration>,
    pub(crate) has_members: bool,
}

/// The memory of earlier rounds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Trend {
    committed: Offset,
    /// The lag when the offset last moved. In between, the lag of every consumer grows.
    records_at_move: i64,
    /// When the offset last moved or had no lag.
    moved: Instant,
    /// Since when each move has left more lag than the one before.
    growing_since: Instant,
    rewound: Option<Instant>,
}

impl Trend {
    /// Returns the trend after a reading.
    pub(crate) fn after(earlier: Option<Trend>, reading: &Reading, now: Instant) -> Trend {
        let Reading { committed, records, .. } = *reading;
        let fresh = Trend { committed, records_at_move: records, moved: now, growing_since: now, rewound: None };
        match earlier {
            None => fresh,
            Some(earlier) if committed < earlier.committed => Trend { rewound: Some(now), ..fresh },
            Some(earlier) if committed == earlier.committed && 0 < records => earlier,
            Some(earlier) => {
                let has_grown = 0 < earlier.records_at_move && earlier.records_at_move < records;
                let growing_since = if has_grown { earlier.growing_since } else { now };
                Trend { growing_since, rewound: earlier.rewound, ..fresh }
            }
        }
    }

    /// Returns the status over the last `window`.
    pub(crate) fn status(&self, reading: &Reading, now: Instant, window: Duration) -> Status {
        // The age of the commit covers the time before this coordinator took over.
        let has_stood = window <= now.since(self.moved).max(reading.commit_age.unwrap_or_default());
        if 0 < reading.records && has_stood && reading.age.is_some_and(|age| window <= age) {
            let is_alive = reading.has_members || reading.commit_age.is_some_and(|age| age < window);
            return if is_alive { Status::Stalled } else { Status::Stopped };
        }
        if window <= self.moved.since(self.growing_since) {
            return Status::FallingBehind;
        }
        if self.rewound.is_some_and(|at| now.since(at) < window) { Status::Rewound } else { Status::Ok }
    }
}
