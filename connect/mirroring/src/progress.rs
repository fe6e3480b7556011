//! How far one partition has been mirrored, and what of that must be saved.
//!
//! A save writes pages first and the cursor second. So the runs before a stored cursor are always stored, and those
//! after it can be [recovered](crate::recovery) from the two logs.

use std::ops::Range;

use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence};

use crate::missed::Missed;
use crate::offsets::Stored;
use crate::runs::{PAGE_RUNS_MAX, Page, Run, TopicIds};
use crate::sharing::Gap;

/// The state from which a partition continues after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cursor {
    /// The topics that the offsets belong to.
    pub ids: TopicIds,
    /// The source offset before which all records are mirrored.
    pub position: Offset,
    /// The source's leader epoch at the offset before `position`, if it is known. A fetch that names it learns whether
    /// the source has lost mirrored records.
    pub source_epoch: LeaderEpoch,
    /// The target offset before which all records of `producer` are accounted for.
    pub target_end: Offset,
    /// The producer id. It outlives the task, so that the target rejects late writes of an earlier task.
    pub producer: ProducerId,
    /// The epoch of the producer id.
    pub epoch: ProducerEpoch,
    /// The sequence number of the next record.
    pub sequence: Sequence,
    /// The number of the page to continue with.
    pub page: i64,
    /// The last run, with which that page begins.
    pub run: Run,
    /// Whether the mirror has passed holes since its last successful [audit](crate::audit).
    pub needs_audit: bool,
    /// The end of the transaction markers and aborted records that follow `position`, or zero. The source may delete those
    /// without a loss.
    pub examined: Offset,
    /// The missed records that the user has not accepted.
    pub missed: Option<Missed>,
}

/// A cursor, and the runs that have not been saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    pub(crate) cursor: Cursor,
    /// The pages that were closed since the last snapshot.
    closed: Vec<Page>,
    open: Page,
    /// Whether the open page has changed since the last snapshot.
    is_open_changed: bool,
    /// The target offsets from the first to the last that no run has covered, since the last snapshot.
    gap: Option<Range<Offset>>,
    /// The producer id before the cursor's, whose last records may be in a gap. It is not stored.
    former_producer: Option<ProducerId>,
    /// The records that the recovery has found to be missed, until [`Progress::settle_missed`].
    newly_missed: Option<Missed>,
}

impl Progress {
    /// Continues from a stored cursor.
    pub fn resume(cursor: Cursor) -> Progress {
        let open = Page { ids: cursor.ids, number: cursor.page, runs: vec![cursor.run] };
        Progress {
            cursor,
            closed: Vec::new(),
            open,
            is_open_changed: false,
            gap: None,
            former_producer: None,
            newly_missed: None,
        }
    }

    /// Starts from a new cursor, whose run has yet to be saved.
    pub(crate) fn begin(cursor: Cursor) -> Progress {
        Progress { is_open_changed: true, ..Progress::resume(cursor) }
    }

    /// Notes that no run covers the target from this offset up to the cursor.
    pub(crate) fn after_gap(self, start: Offset) -> Progress {
        Progress { gap: Some(start..self.cursor.target_end).filter(|gap| !gap.is_empty()), ..self }
    }

    /// Notes the producer id that the cursor's has replaced.
    pub(crate) fn after_producer(self, former: ProducerId) -> Progress {
        Progress { former_producer: Some(former), ..self }
    }

    /// Notes that both logs have the same records at the same offsets from the cursor up to `end`.
    pub fn advance_identically(&mut self, end: Offset) {
        let start = self.cursor.target_end;
        self.advance(Run { source: start, target: start, count: end.0 - start.0 }, LeaderEpoch::NONE);
    }

    /// Returns the current cursor.
    pub fn cursor(&self) -> Cursor {
        // A restarted task knows only the last run. It may rewrite the open page only if that loses no other run.
        let page = self.open.number + i64::from(1 < self.open.runs.len());
        Cursor { page, ..self.cursor }
    }

    /// Moves to another source offset, after the source has rejected the position.
    pub fn seek(&mut self, position: Offset) {
        (self.cursor.position, self.cursor.source_epoch) = (position, LeaderEpoch::NONE);
        self.cursor.examined = Offset::ZERO;
    }

    /// Notes that the records at these source offsets will never be copied.
    pub fn miss(&mut self, offsets: Range<Offset>) {
        let first = offsets.start.max(self.cursor.examined);
        if first < offsets.end {
            self.newly_missed = Some(Missed { first, last: Offset(offsets.end.0 - 1) });
        }
    }

    /// Ends a recovery from `stored`. The cursor gets the earlier and the new missed records, unless they are accepted.
    pub fn settle_missed(&mut self, stored: Stored, is_accepted: impl Fn(Missed) -> bool) {
        let earlier = if let Stored::Cursor(cursor) = stored { cursor.missed } else { None };
        let all = earlier.into_iter().chain(self.newly_missed.take());
        self.cursor.missed = all.filter(|missed| !is_accepted(*missed)).reduce(Missed::merged);
    }

    /// Continues with an unused producer id, after the target has rejected the current one.
    pub fn replace_producer(&mut self, producer: ProducerId) {
        if producer != self.cursor.producer {
            self.former_producer = Some(self.cursor.producer);
        }
        (self.cursor.producer, self.cursor.epoch, self.cursor.sequence) = (producer, ProducerEpoch(0), Sequence(0));
    }

    /// Starts a new epoch, or takes the `unused` producer id if there is none left.
    ///
    /// A broker recognizes a duplicate by its sequence numbers alone. Continuing an earlier task's epoch is therefore safe
    /// only if both tasks give each sequence number to the same record. That fails if the source may have removed
    /// records, or if the position has moved. In a new epoch, a late write of the earlier task can only repeat records.
    pub fn fence(&mut self, unused: ProducerId) {
        match self.cursor.epoch.0.checked_add(1) {
            Some(next) => (self.cursor.epoch, self.cursor.sequence) = (ProducerEpoch(next), Sequence(0)),
            None => self.replace_producer(unused),
        }
    }

    /// Records that a run is on the target. The source has its last record in `source_epoch`.
    pub(crate) fn advance(&mut self, run: Run, source_epoch: LeaderEpoch) {
        let last = self.open.runs.last_mut().expect("a page has a run");
        if last.target_end() < run.target {
            self.gap = Some(self.gap.take().map_or(last.target_end(), |gap| gap.start)..run.target);
        }
        if !last.absorb(run) {
            let ascends = last.source_end() <= run.source && last.target_end() <= run.target;
            if !ascends || PAGE_RUNS_MAX <= self.open.runs.len() {
                let next = Page { ids: self.open.ids, number: self.open.number + 1, runs: Vec::new() };
                let closed = std::mem::replace(&mut self.open, next);
                self.closed.extend(self.is_open_changed.then_some(closed));
            }
            self.open.runs.push(run);
        }
        self.is_open_changed = true;
        self.cursor.run = *self.open.runs.last().expect("a page has a run");
        (self.cursor.position, self.cursor.target_end) = (run.source_end(), run.target_end());
        self.cursor.source_epoch = source_epoch;
        self.cursor.examined = Offset::ZERO;
    }

    /// Returns the gap that the runs since the last call have left on the target.
    pub(crate) fn take_gap(&mut self) -> Option<Gap> {
        let (Cursor { ids, producer, .. }, former_producer) = (self.cursor, self.former_producer);
        self.gap.take().map(|offsets| Gap { ids, producer, former_producer, offsets })
    }

    /// Returns the pages that have changed since the last call, in the order in which they must be written.
    pub fn take_pages(&mut self) -> Vec<Page> {
        let mut pages = std::mem::take(&mut self.closed);
        if std::mem::take(&mut self.is_open_changed) {
            pages.push(self.open.clone());
        }
        pages
    }
}
