//! The transactional ids of one partition. The table changes by replay only.

use std::collections::{BTreeMap, BTreeSet};

use ottla_replicated::Machine;
use ottla_vocabulary::{Offset, Timestamp};

use crate::record::Record;
use crate::transaction::{State, Transaction, TransactionalId};

/// The memory of an id besides its name: entries in two trees that are about half full.
const ID_BYTES: usize = 320;
/// The memory of a transaction's partition. Its topic's name is shared with the metadata.
const PARTITION_BYTES: usize = 48;
/// The memory of the first node of a transaction's set of partitions.
const PARTITION_SET_BYTES: usize = 256;

/// The state of all transactional ids of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Table {
    by_id: BTreeMap<TransactionalId, Transaction>,
    /// Ids with an open transaction, by the time at which it times out.
    ongoing: BTreeSet<(Timestamp, TransactionalId)>,
    /// Ids without a transaction, by the time of their last change.
    idle: BTreeSet<(Timestamp, TransactionalId)>,
    /// The memory of the ids, and that of the partitions of their transactions.
    id_bytes: usize,
    partition_bytes: usize,
}

/// The size of a table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Transactional ids.
    pub ids: usize,
    /// Open transactions.
    pub ongoing: usize,
    /// Transactions whose markers are being written.
    pub prepared: usize,
    /// An estimate of the memory.
    pub bytes: usize,
}

impl Table {
    /// Returns the state of an id.
    pub fn get(&self, id: &TransactionalId) -> Option<&Transaction> {
        self.by_id.get(id)
    }

    /// Returns all ids with their states.
    pub fn iter(&self) -> impl Iterator<Item = (&TransactionalId, &Transaction)> {
        self.by_id.iter()
    }

    /// Returns the size.
    pub fn counts(&self) -> Counts {
        let (ids, ongoing) = (self.by_id.len(), self.ongoing.len());
        Counts { ids, ongoing, prepared: ids - ongoing - self.idle.len(), bytes: self.id_bytes + self.partition_bytes }
    }

    /// Returns the memory of the ids.
    pub(crate) fn id_bytes(&self) -> usize {
        self.id_bytes
    }

    /// Returns the memory of the partitions of all transactions.
    pub(crate) fn partition_bytes(&self) -> usize {
        self.partition_bytes
    }

    /// Returns the ids whose transactions have been open for too long. One that began far in the future, by another broker's
    /// clock, counts too: it would hold up consumers until this clock has caught up.
    pub(crate) fn timed_out(&self, now: Timestamp) -> impl Iterator<Item = &TransactionalId> {
        let is_late = move |(deadline, id): &&(Timestamp, TransactionalId)| {
            *deadline < now || 2 * i64::from(self.by_id[id].timeout_ms) < deadline.0.saturating_sub(now.0)
        };
        self.ongoing.iter().filter(is_late).map(|(_, id)| id)
    }

    /// Returns the ids that have had no transaction since a time, the oldest first.
    pub(crate) fn idle_since(&self, time: Timestamp) -> impl Iterator<Item = &TransactionalId> {
        self.idle.iter().take_while(move |(updated, _)| *updated <= time).map(|(_, id)| id)
    }

    /// Returns the index that lists a transaction, and its time there.
    fn index_of(
        &mut self,
        transaction: &Transaction,
    ) -> Option<(&mut BTreeSet<(Timestamp, TransactionalId)>, Timestamp)> {
        let deadline = Timestamp(transaction.started.0.saturating_add(transaction.timeout_ms.into()));
        match transaction.state {
            State::Ongoing => Some((&mut self.ongoing, deadline)),
            State::Empty | State::Complete(_) => Some((&mut self.idle, transaction.updated)),
            State::Prepare(_) => None,
        }
    }
}

/// Estimates the memory of an id without a transaction.
pub(crate) fn bytes_of_id(id: &TransactionalId) -> usize {
    ID_BYTES + id.as_str().len()
}

/// Estimates the memory of the partitions of a transaction.
pub(crate) fn bytes_of_partitions(transaction: &Transaction) -> usize {
    let count = transaction.partitions.len();
    count.min(1) * PARTITION_SET_BYTES + count * PARTITION_BYTES
}

impl Machine for Table {
    type Record<'a> = Record;
    type Refusal = core::convert::Infallible;

    fn replay(&mut self, _offset: Offset, record: &Record) -> Result<(), Self::Refusal> {
        let id = &record.id;
        if let Some(former) = self.by_id.remove(id) {
            self.id_bytes -= bytes_of_id(id);
            self.partition_bytes -= bytes_of_partitions(&former);
            if let Some((index, time)) = self.index_of(&former) {
                index.remove(&(time, id.clone()));
            }
        }
        if let Some(transaction) = &record.transaction {
            self.id_bytes += bytes_of_id(id);
            self.partition_bytes += bytes_of_partitions(transaction);
            if let Some((index, time)) = self.index_of(transaction) {
                index.insert((time, id.clone()));
            }
            self.by_id.insert(id.clone(), transaction.clone());
        }
        Ok(())
    }
}
