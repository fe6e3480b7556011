//! The durable part of a window. Locks are not saved, so a new leader delivers locked records again.

use std::ops::Range;

use ottla_config::broker::delivery::DeliveryRules;
use ottla_vocabulary::Offset;

use crate::window::{Cause, Revision, State, Window, length};

/// Kafka's numbers for the states.
const AVAILABLE: i8 = 0;
const ACKNOWLEDGED: i8 = 2;
const ARCHIVING: i8 = 3;
const ARCHIVED: i8 = 4;

/// Offsets with equal state, as the share coordinator stores them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedRun {
    /// The offsets.
    pub offsets: Range<i64>,
    /// Kafka's number for their state.
    pub state: i8,
    /// The number of their deliveries.
    pub deliveries: i16,
}

/// The changes of a window since it was last saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changes {
    /// The revision that they lead to.
    pub revision: Revision,
    /// The window's start.
    pub start: Offset,
    /// The number of complete deliveries after the start, which do not count as lag.
    pub complete: i32,
    /// The changed runs after the start.
    pub runs: Vec<SavedRun>,
}

/// Records that wait to be written to the dead letter topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetters {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// The number of their deliveries.
    pub deliveries: i16,
    /// Why they failed.
    pub cause: Cause,
}

impl Window {
    /// Replaces the state with the saved one, whose runs ascend. The revision keeps rising.
    pub fn restore(&mut self, start: Offset, runs: &[SavedRun], rules: &DeliveryRules) {
        self.runs = Window::starting_at(start).runs;
        let ranges: Vec<_> = runs.iter().map(|run| (run.offsets.clone(), run)).collect();
        self.change(&ranges, |delivery, run| {
            (delivery.count, delivery.cohort) = (run.deliveries.max(0), length(&run.offsets));
            delivery.state = match run.state {
                ACKNOWLEDGED => State::Acknowledged,
                ARCHIVED => State::Archived,
                // Kafka's format has no field for the cause.
                ARCHIVING if run.deliveries < rules.deliveries_max => State::Archiving(Cause::Rejected),
                ARCHIVING => State::Archiving(Cause::Exhausted),
                _ => State::Available,
            };
        });
        self.on_saved(self.revision);
    }

    /// Starts a revision without changes. Saving it shows whether the saved state still belongs to this window.
    pub fn touch(&mut self) -> Revision {
        self.revision.0 += 1;
        self.revision
    }

    /// Returns the changes that are not saved yet.
    pub fn changes(&self) -> Option<Changes> {
        let runs = self.runs.iter().filter(|run| run.delivery.unsaved.is_some()).map(|run| {
            let count = run.delivery.count;
            let (state, deliveries) = match run.delivery.state {
                State::Available => (AVAILABLE, count),
                State::Acquired { .. } => (AVAILABLE, count - 1),
                State::Acknowledged => (ACKNOWLEDGED, count),
                State::Archiving(_) => (ARCHIVING, count),
                State::Archived => (ARCHIVED, count),
            };
            SavedRun { offsets: run.offsets.clone(), state, deliveries }
        });
        (self.saved < self.revision).then(|| Changes {
            revision: self.revision,
            start: self.start(),
            complete: i32::try_from(self.count(State::is_complete)).unwrap_or(i32::MAX),
            runs: runs.collect(),
        })
    }

    /// Records that the changes up to a revision are durable.
    pub fn on_saved(&mut self, revision: Revision) {
        self.saved = self.saved.max(revision);
        self.change_all(|delivery| delivery.unsaved = delivery.unsaved.filter(|changed| revision < *changed));
    }

    /// Returns the dead letters whose failure is saved. Any other could still be delivered again and accepted.
    pub fn dead_letters(&self) -> Vec<DeadLetters> {
        let saved = self.runs.iter().filter(|run| run.delivery.unsaved.is_none());
        let letters = saved.filter_map(|run| {
            let State::Archiving(cause) = run.delivery.state else { return None };
            Some(DeadLetters { offsets: run.offsets.clone(), deliveries: run.delivery.count, cause })
        });
        letters.collect()
    }

    /// Archives those of these dead letters that lie before `end`.
    pub fn archive(&mut self, letters: &[DeadLetters], end: Offset) {
        let ranges: Vec<_> = letters.iter().map(|one| (one.offsets.start..one.offsets.end.min(end.0), ())).collect();
        self.change(&ranges, |delivery, ()| {
            if matches!(delivery.state, State::Archiving(_)) {
                delivery.state = State::Archived;
            }
        });
    }
}
