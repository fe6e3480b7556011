//! The state of each offset of one partition for one share group, stored as runs of offsets with equal state.

use std::ops::Range;
use std::sync::Arc;

use ottla_vocabulary::{Instant, Offset};

/// The offsets from the first one whose delivery is not complete. Kafka calls this a share partition.
#[derive(Clone, Debug)]
pub struct Window {
    /// Ascending and without gaps. The last run was never delivered, and has no end.
    pub(crate) runs: Vec<Run>,
    pub(crate) revision: Revision,
    pub(crate) saved: Revision,
}

/// Counts the changes of a window that must be saved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Revision(pub i64);

#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) offsets: Range<i64>,
    pub(crate) delivery: Delivery,
}

/// The state of one offset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Delivery {
    pub(crate) state: State,
    /// How often it has been acquired.
    pub(crate) count: i16,
    /// How many records were acquired with it the last time.
    pub(crate) cohort: i64,
    /// The revision of its last change, until that is saved.
    pub(crate) unsaved: Option<Revision>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum State {
    #[default]
    Available,
    Acquired {
        member: Arc<str>,
        until: Instant,
    },
    Acknowledged,
    /// It waits to be written to the dead letter topic.
    Archiving(Cause),
    Archived,
}

/// Why a record is a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A member rejected it.
    Rejected,
    /// It has reached the limit of deliveries.
    Exhausted,
}

/// The end of the last run.
pub(crate) const ENDLESS: i64 = i64::MAX;

impl State {
    pub(crate) fn is_complete(&self) -> bool {
        matches!(self, State::Acknowledged | State::Archived)
    }
}

impl Window {
    /// Creates a window in which nothing was delivered.
    pub fn starting_at(start: Offset) -> Window {
        let all = Run { offsets: start.0.clamp(0, ENDLESS - 1)..ENDLESS, delivery: Delivery::default() };
        Window { runs: vec![all], revision: Revision(0), saved: Revision(0) }
    }

    /// Returns the first offset whose delivery is not complete.
    pub fn start(&self) -> Offset {
        Offset(self.runs[0].offsets.start)
    }

    /// Returns the offset from which nothing has been delivered.
    pub fn end(&self) -> Offset {
        Offset(self.runs[self.runs.len() - 1].offsets.start)
    }

    /// Returns the number of runs between the start and the end.
    pub fn runs_in_flight(&self) -> usize {
        self.runs.len() - 1
    }

    /// Returns the revision that includes all changes so far.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Returns the number of offsets that members have locked.
    pub fn locks(&self) -> i64 {
        self.count(|state| matches!(state, State::Acquired { .. }))
    }

    /// Returns whether the window can be dropped and loaded again without a loss or a delay.
    pub fn is_idle(&self) -> bool {
        self.saved == self.revision
            && self.count(|state| matches!(state, State::Acquired { .. } | State::Archiving(_))) == 0
    }

    pub(crate) fn count(&self, is_counted: impl Fn(&State) -> bool) -> i64 {
        self.runs.iter().filter(|run| is_counted(&run.delivery.state)).map(|run| length(&run.offsets)).sum()
    }

    /// Returns the parts of the runs that lie in a range.
    pub(crate) fn within(&self, range: Range<i64>) -> impl Iterator<Item = (Range<i64>, &Delivery)> {
        let first = self.runs.partition_point(|run| run.offsets.end <= range.start);
        let parts = self.runs[first..].iter();
        let parts =
            parts.map(move |run| (run.offsets.start.max(range.start)..run.offsets.end.min(range.end), &run.delivery));
        parts.take_while(|(offsets, _)| !offsets.is_empty())
    }

    /// Calls `act` for the offsets in ascending ranges, and moves the start past complete deliveries. A new state must
    /// be saved, unless it is a lock.
    pub(crate) fn change<T>(&mut self, ranges: &[(Range<i64>, T)], mut act: impl FnMut(&mut Delivery, &T)) {
        let (next, mut ranges) = (Revision(self.revision.0 + 1), ranges.iter().peekable());
        for Run { mut offsets, delivery } in std::mem::take(&mut self.runs) {
            while let Some((range, argument)) = ranges.peek().filter(|(range, _)| range.start < offsets.end) {
                let part = offsets.start.max(range.start)..offsets.end.min(range.end).min(ENDLESS - 1);
                if !part.is_empty() {
                    let mut changed = delivery.clone();
                    act(&mut changed, argument);
                    if changed.state != delivery.state && !matches!(changed.state, State::Acquired { .. }) {
                        (changed.unsaved, self.revision) = (Some(next), next);
                    }
                    self.push(offsets.start..part.start, delivery.clone());
                    offsets.start = part.end;
                    self.push(part, changed);
                }
                if offsets.end < range.end {
                    break;
                }
                ranges.next();
            }
            self.push(offsets, delivery);
        }
        self.runs.shrink_to_fit();
    }

    /// Like [`Window::change`], for all offsets before the end.
    pub(crate) fn change_all(&mut self, mut act: impl FnMut(&mut Delivery)) {
        self.change(&[(0..self.end().0, ())], |delivery, ()| act(delivery));
    }

    fn push(&mut self, offsets: Range<i64>, mut delivery: Delivery) {
        let is_complete = delivery.state.is_complete();
        if is_complete {
            delivery.cohort = 0; // so that it can merge with its neighbors
        }
        match self.runs.last_mut() {
            _ if offsets.is_empty() => {}
            None if is_complete => {}
            Some(last) if last.delivery == delivery => last.offsets.end = offsets.end,
            _ => self.runs.push(Run { offsets, delivery }),
        }
    }
}

pub(crate) fn length(offsets: &Range<i64>) -> i64 {
    offsets.end - offsets.start
}
