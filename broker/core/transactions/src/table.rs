//! The transactional ids of one partition. The table changes by replay only.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_replicated::Machine;
use ottla_vocabulary::{Offset, Principal, Timestamp};
use ottla_waiting::Tally;

use crate::record::Record;
use crate::transaction::{State, Transaction, TransactionalId};

/// The memory of an id in addition to its name: entries in two trees that are about half full.
const ID_BYTES: usize = 320;
/// The memory of a transaction's partition. Its topic's name is shared with the metadata.
const PARTITION_BYTES: usize = 48;
/// The memory of the first node of a transaction's set of partitions.
const PARTITION_SET_BYTES: usize = 256;

/// The principal that an id's memory is charged to. `None` if its records name none.
pub(crate) type Owner = Option<Arc<Principal>>;

/// The state of all transactional ids of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Table {
    by_id: BTreeMap<TransactionalId, (Transaction, Owner)>,
    /// Ids with an open transaction, by the time at which it times out.
    ongoing: BTreeSet<(Timestamp, TransactionalId)>,
    /// Ids without a transaction, by owner and the time of their last change.
    idle: BTreeSet<(Owner, Timestamp, TransactionalId)>,
    /// The memory of each owner's ids.
    pub(crate) owners: Tally<Owner>,
    /// The memory of the partitions of all transactions.
    pub(crate) partition_bytes: usize,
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
        self.by_id.get(id).map(|(transaction, _)| transaction)
    }

    /// Returns all ids with their states.
    pub fn iter(&self) -> impl Iterator<Item = (&TransactionalId, &Transaction)> {
        self.by_id.iter().map(|(id, (transaction, _))| (id, transaction))
    }

    /// Returns the size.
    pub fn counts(&self) -> Counts {
        let (ids, ongoing) = (self.by_id.len(), self.ongoing.len());
        Counts {
            ids,
            ongoing,
            prepared: ids - ongoing - self.idle.len(),
            bytes: self.id_bytes() + self.partition_bytes,
        }
    }

    /// Returns the memory of the ids.
    pub fn id_bytes(&self) -> usize {
        self.owners.total()
    }

    /// Returns the ids whose transactions have timed out. This includes a transaction that began far in the future by
    /// another broker's clock, because it would block consumers until this clock catches up.
    pub(crate) fn timed_out(&self, now: Timestamp) -> impl Iterator<Item = &TransactionalId> {
        let is_late = move |(deadline, id): &&(Timestamp, TransactionalId)| {
            *deadline < now || 2 * i64::from(self.by_id[id].0.timeout_ms) < deadline.0.saturating_sub(now.0)
        };
        self.ongoing.iter().filter(is_late).map(|(_, id)| id)
    }

    /// Returns the ids that have had no transaction since a time.
    pub(crate) fn idle_since(&self, time: Timestamp) -> impl Iterator<Item = &TransactionalId> {
        self.idle.iter().filter(move |(_, updated, _)| *updated <= time).map(|(.., id)| id)
    }

    /// Returns one owner's ids that have had no transaction since a time, oldest first.
    pub(crate) fn idle_of(&self, owner: Owner, time: Timestamp) -> impl Iterator<Item = &TransactionalId> {
        let from = self.idle.range((owner.clone(), Timestamp(i64::MIN), TransactionalId::new(""))..);
        from.take_while(move |(other, updated, _)| *other == owner && *updated <= time).map(|(.., id)| id)
    }

    /// Returns the owner of an id.
    pub fn owner(&self, id: &TransactionalId) -> Option<&Principal> {
        self.by_id.get(id)?.1.as_deref()
    }

    /// Returns a principal as an owner. All ids of an owner share one copy of its name.
    fn intern(&self, principal: &Principal) -> Owner {
        let owner = Some(Arc::new(principal.clone()));
        self.owners.find(&owner).cloned().unwrap_or(owner)
    }

    fn insert(&mut self, id: TransactionalId, transaction: Transaction, owner: Owner) {
        self.partition_bytes += bytes_of_partitions(&transaction);
        self.owners.add(owner.clone(), bytes_of_id(&id));
        match transaction.state {
            State::Ongoing => self.ongoing.insert((deadline(&transaction), id.clone())),
            State::Empty | State::Complete(_) => self.idle.insert((owner.clone(), transaction.updated, id.clone())),
            State::Prepare(_) => false,
        };
        self.by_id.insert(id, (transaction, owner));
    }

    /// Removes an id, and returns its owner.
    fn remove(&mut self, id: &TransactionalId) -> Owner {
        let (id, (transaction, owner)) = self.by_id.remove_entry(id)?;
        self.partition_bytes -= bytes_of_partitions(&transaction);
        self.owners.replace(owner.clone(), bytes_of_id(&id), 0);
        match transaction.state {
            State::Ongoing => self.ongoing.remove(&(deadline(&transaction), id)),
            State::Empty | State::Complete(_) => self.idle.remove(&(owner.clone(), transaction.updated, id)),
            State::Prepare(_) => false,
        };
        owner
    }
}

fn deadline(transaction: &Transaction) -> Timestamp {
    Timestamp(transaction.started.0.saturating_add(transaction.timeout_ms.into()))
}

/// Estimates the memory of an id without a transaction.
pub(crate) fn bytes_of_id(id: &TransactionalId) -> usize {
    ID_BYTES + id.as_str().len()
}

/// Estimates the memory of the partitions of a transaction.
pub fn bytes_of_partitions(transaction: &Transaction) -> usize {
    let count = transaction.partitions.len();
    count.min(1) * PARTITION_SET_BYTES + count * PARTITION_BYTES
}

impl Machine for Table {
    type Record<'a> = Record;
    type Refusal = core::convert::Infallible;

    fn replay(&mut self, _offset: Offset, record: &Record) -> Result<(), Self::Refusal> {
        let previous = self.remove(&record.id);
        let owner = record.owner.as_ref().map_or(previous, |owner| self.intern(owner));
        if let Some(transaction) = &record.transaction {
            self.insert(record.id.clone(), transaction.clone(), owner);
        }
        Ok(())
    }
}
