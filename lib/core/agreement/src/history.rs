//! The model of a partition: derives the view that readers must get from the acknowledgements that producers got.

use std::collections::BTreeMap;

use ottla_records::owned::NewRecord;
use ottla_vocabulary::{Offset, ProducerId};

use crate::view::View;

/// Everything that was written to a partition.
#[derive(Clone, Debug, Default)]
pub struct History {
    committed: BTreeMap<Offset, NewRecord>,
    /// The records of each open transaction.
    open: BTreeMap<ProducerId, BTreeMap<Offset, NewRecord>>,
    /// The highest offset of a record, whatever its outcome.
    last: Option<Offset>,
}

impl History {
    /// Adds a record, with its producer if it is part of a transaction.
    pub fn on_written(&mut self, offset: Offset, record: NewRecord, transaction: Option<ProducerId>) {
        self.last = self.last.max(Some(offset));
        match transaction {
            Some(producer) => self.open.entry(producer).or_default().insert(offset, record),
            None => self.committed.insert(offset, record),
        };
    }

    /// Commits or aborts a producer's open transaction.
    pub fn on_ended(&mut self, producer: ProducerId, commits: bool) {
        self.committed.extend(self.open.remove(&producer).filter(|_| commits).unwrap_or_default());
    }

    /// Returns the view from `start` up to the first open transaction, or through the last record.
    pub fn view(&self, start: Offset) -> View {
        let unstable = self.open.values().filter_map(|records| records.keys().next().copied()).min();
        let end = unstable.or(self.last.map(Offset::next)).unwrap_or(start);
        View { range: start..end.max(start), records: self.committed.clone() }
    }
}
