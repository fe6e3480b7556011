//! The clients' model of a single node: which records were acknowledged at which offsets, and what they must survive.
//! Every rule that a broker can break is a function here that fails with [`Violation`].
//!
//! The guarantees are Kafka's for one replica, and stricter in places:
//! - A process that stops or is killed loses nothing that was acknowledged with acks=1 or acks=all, flushed or not.
//! - A power loss may lose unflushed records, but only from the end of a log. These count as flushed: everything before
//!   a clean stop; acknowledged batches, including duplicates, in a topic with `flush.messages=1`; group offsets if the
//!   broker has `log.flush.interval.messages=1`; and always topics, their configurations and producer ids.
//! - A failed sync is as bad for its log as a power loss, since the kernel drops the pages that it could not write. The
//!   log then rejects writes until the next start, and the records of that sync are never exposed.
//! - With acks=0, the only guarantee is that a batch in the log is intact, in order, and there once.
//!
//! A batch is acknowledged, definitely rejected, or unknown. An unknown batch may or may not be in the log, but once
//! seen it stays, and it never appears twice.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Uuid;

use crate::scenario::Scenario;

/// A violated guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation(pub String);

/// The result of a check.
pub type Kept<T = ()> = Result<T, Violation>;

/// Fails with a formatted violation.
#[macro_export]
macro_rules! broken {
    ($($what:tt)*) => { return Err($crate::model::Violation(format!($($what)*))) };
}

/// The outcome of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// There is no response yet, or it was inconclusive.
    Unknown,
    /// Acknowledged at this offset.
    Acknowledged(i64),
    /// It is not in the log and never will be.
    Refused,
}

/// A batch that was sent. Each value holds the batch's number and the record's index in it.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The number of records.
    pub count: i64,
    /// The producer id and the first sequence.
    pub written_by: Option<(i64, i32)>,
    /// Its outcome.
    pub fate: Fate,
    /// The number of the process that it was first sent to.
    pub life: u64,
}

/// A batch that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its first offset.
    pub base: i64,
    /// Its number.
    pub batch: usize,
}

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It closed all its files.
    Clean,
    /// It was killed, and the machine kept running.
    Kill,
    /// The machine lost power.
    Power,
}

/// A log with durability guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Log {
    /// A partition: the topic's index in the scenario, and the partition index.
    Partition(usize, i32),
    /// Any partition of the offsets topic.
    Offsets,
}

/// One partition as its clients know it.
#[derive(Clone, Debug)]
pub struct Partition {
    /// Its topic's index in the scenario.
    pub topic: usize,
    /// Its index.
    pub index: i32,
    /// Whether acknowledged batches must survive a power loss.
    pub is_flushed: bool,
    /// All batches that were sent.
    pub batches: Vec<Batch>,
    /// The batches known to be in the log, by base offset.
    pub log: BTreeMap<i64, usize>,
    /// The offset below which records survive a power loss.
    pub durable_end: i64,
    /// The lower bound of the log start offset in the current process.
    pub start_min: i64,
    /// The lower bound of the log start offset after any restart.
    durable_start_min: i64,
    /// The upper bound of the log start offset: the highest deletion requested.
    pub start_max: i64,
    /// Whether a sync of this log failed in the current process.
    pub is_failed: bool,
    /// Whether the current process has opened the log.
    pub is_open: bool,
    /// Whether unflushed records may be gone, because of a power loss or a failed sync since the log was last read.
    pub is_torn: bool,
}

impl Partition {
    fn new(topic: usize, index: i32, is_flushed: bool) -> Partition {
        Partition {
            topic,
            index,
            is_flushed,
            batches: Vec::new(),
            log: BTreeMap::new(),
            durable_end: 0,
            start_min: 0,
            durable_start_min: 0,
            start_max: 0,
            is_failed: false,
            is_open: false,
            is_torn: false,
        }
    }

    /// Returns the lower bound of the log end offset.
    pub fn end(&self) -> i64 {
        self.log.last_key_value().map_or(0, |(base, batch)| base + self.batches[*batch].count)
    }

    /// Registers a batch that is about to be sent, and returns its number.
    pub fn send(&mut self, count: i64, written_by: Option<(i64, i32)>, life: u64) -> usize {
        self.batches.push(Batch { count, written_by, fate: Fate::Unknown, life });
        self.batches.len() - 1
    }

    /// Records an acknowledgement.
    ///
    /// # Errors
    /// If another batch is at that offset, or this batch is elsewhere.
    pub fn acknowledged(&mut self, batch: usize, base: i64) -> Kept {
        self.place(Found { base, batch })?;
        self.batches[batch].fate = Fate::Acknowledged(base);
        if self.is_flushed {
            self.durable_end = self.durable_end.max(base + self.batches[batch].count);
        }
        Ok(())
    }

    /// Records that a batch was seen at an offset.
    ///
    /// # Errors
    /// If that contradicts what is known of the batch or the offset.
    pub fn place(&mut self, found: Found) -> Kept {
        let Found { base, batch } = found;
        let Some(known) = self.batches.get(batch) else { broken!("a batch that nobody sent is at offset {base}") };
        let end = base + known.count;
        match known.fate {
            Fate::Acknowledged(acknowledged) if acknowledged != base => {
                broken!("batch {batch} is at offset {base} and was acknowledged at {acknowledged}")
            }
            Fate::Refused => broken!("batch {batch} was refused and is at offset {base}"),
            _ => {}
        }
        if self.log.get(&base) == Some(&batch) {
            return Ok(());
        }
        if let Some((other, _)) = self.log.iter().find(|(_, known)| **known == batch) {
            broken!("batch {batch} is at offsets {other} and {base}");
        }
        let before = self.log.range(..end).next_back();
        if let Some((other_base, other)) = before
            && base < other_base + self.batches[*other].count
        {
            broken!("batch {batch} is at offset {base}, where batch {other} was (from {other_base})");
        }
        self.log.insert(base, batch);
        Ok(())
    }

    fn ended(&mut self, how: End, sync_failed: bool) {
        self.is_torn |= sync_failed || how == End::Power;
        // Even a clean stop does not sync a log that the process could not open.
        if how == End::Clean && self.is_open {
            self.durable_end = self.durable_end.max(self.end());
            self.durable_start_min = self.start_min;
        }
        self.start_min = self.durable_start_min;
        (self.is_failed, self.is_open) = (false, false);
    }

    /// Checks the whole log as read after a restart, and updates the model.
    ///
    /// # Errors
    /// If a durable batch is missing, or an impossible one is present.
    pub fn reopened(&mut self, start: i64, end: i64, found: &[Found]) -> Kept {
        self.check_start(start)?;
        self.is_open = true;
        let kept_end = if std::mem::take(&mut self.is_torn) { self.durable_end } else { self.end() };
        for (base, batch) in &self.log {
            let batch_end = base + self.batches[*batch].count;
            if batch_end <= start || found.contains(&Found { base: *base, batch: *batch }) {
                continue;
            }
            if batch_end <= kept_end {
                broken!("batch {batch} ({:?}) at offset {base} is lost", self.batches[*batch].fate);
            }
            // DeleteRecords can put the start into a batch that a loss of power then takes. The log is empty from that start on.
            if start.max(*base) < end {
                broken!("batch {batch} at offset {base} is lost out of the middle: the log ends at {end}");
            }
        }
        // A lost batch must not come back, although its offsets may be reused.
        let lost = self.log.iter().filter(|(base, batch)| end < **base + self.batches[**batch].count);
        let lost: Vec<i64> = lost.map(|(base, _)| *base).collect();
        for base in lost {
            if let Some(batch) = self.log.remove(&base) {
                self.batches[batch].fate = Fate::Refused;
            }
        }
        self.read(start, end, found)?;
        let there: BTreeSet<usize> = self.log.values().copied().collect();
        for (number, batch) in self.batches.iter_mut().enumerate() {
            // A failed log hides its unsynced batches, and the next process may find them.
            if batch.fate == Fate::Unknown && !there.contains(&number) && !self.is_failed {
                batch.fate = Fate::Refused; // unless its producer sends it again
            }
        }
        self.check_sequences()
    }

    /// Checks a read of the whole log.
    ///
    /// # Errors
    /// If there is a gap, or a batch is at the wrong offset.
    pub fn read(&mut self, start: i64, end: i64, found: &[Found]) -> Kept {
        let mut expected = None;
        for one in found {
            if expected.is_some_and(|expected| expected != one.base) || (expected.is_none() && one.base > start) {
                broken!("a gap before offset {}: the log begins at {start}", one.base);
            }
            self.place(*one)?;
            expected = Some(one.base + self.batches[one.batch].count);
        }
        if expected.unwrap_or(end) != end {
            broken!("the log ends at {end}, and its last batch at {expected:?}");
        }
        Ok(())
    }

    /// Checks the log start offset.
    ///
    /// # Errors
    /// If more or fewer records were deleted than requested.
    pub fn check_start(&self, start: i64) -> Kept {
        if start < self.start_min || self.start_max < start {
            broken!("the log begins at {start}, not within {}..={}", self.start_min, self.start_max);
        }
        Ok(())
    }

    /// Records an acknowledged deletion up to `low`.
    pub fn deleted(&mut self, low: i64) -> Kept {
        if self.start_max < low {
            broken!("records up to {low} are deleted, {} was asked for", self.start_max);
        }
        self.start_min = self.start_min.max(low);
        Ok(())
    }

    /// Checks that each producer's sequence numbers are contiguous in the log.
    fn check_sequences(&self) -> Kept {
        let mut next: BTreeMap<i64, i32> = BTreeMap::new();
        for batch in self.log.values() {
            let Some((producer, sequence)) = self.batches[*batch].written_by else { continue };
            let expected = next.insert(producer, sequence + self.batches[*batch].count as i32).unwrap_or(0);
            if expected != sequence {
                broken!("producer {producer} has sequence {sequence} where {expected} comes next");
            }
        }
        Ok(())
    }
}

/// A group's committed offset for one partition. It increases with every commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The lower bound of the committed offset.
    pub floor: i64,
    /// The lower bound after a power loss.
    pub durable: i64,
    /// The last offset sent.
    pub sent: i64,
}

impl Committed {
    const NOTHING: Committed = Committed { floor: -1, durable: -1, sent: -1 };
}

/// The known state of a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KnownTopic {
    /// Whether its creation was acknowledged or it was seen. It must then exist until its deletion is requested.
    pub exists: bool,
    /// Its id, once it was seen.
    pub id: Option<Uuid>,
    /// Whether its creation was requested since it was last known to be absent.
    pub may_exist: bool,
    /// Whether its deletion was requested and is not yet acknowledged.
    pub is_leaving: bool,
    /// The number of earlier topics with this name.
    pub incarnation: u32,
}

/// Everything that the clients know.
#[derive(Clone, Debug)]
pub struct Model {
    /// The topics, in the order of the scenario.
    pub topics: Vec<KnownTopic>,
    /// The ids of deleted topics.
    pub former_ids: BTreeSet<Uuid>,
    /// All partitions of all topics.
    pub partitions: Vec<Partition>,
    /// The group's offsets, in the order of `partitions`.
    pub committed: Vec<Committed>,
    /// The producer ids issued so far.
    pub producer_ids: BTreeSet<i64>,
    /// The number of processes that have ended.
    pub life: u64,
    /// Whether the coordinator in the current process has loaded its groups.
    pub is_coordinated: bool,
}

impl Model {
    /// Creates the model for the start of a scenario.
    pub fn new(scenario: &Scenario) -> Model {
        let partitions: Vec<Partition> = scenario
            .topics
            .iter()
            .enumerate()
            .flat_map(|(place, topic)| {
                (0..topic.partitions).map(move |index| Partition::new(place, index, topic.is_flushed))
            })
            .collect();
        Model {
            topics: vec![KnownTopic::default(); scenario.topics.len()],
            former_ids: BTreeSet::new(),
            committed: vec![Committed::NOTHING; partitions.len()],
            partitions,
            producer_ids: BTreeSet::new(),
            life: 0,
            is_coordinated: false,
        }
    }

    /// Drops all guarantees for a topic that is about to be deleted.
    pub fn begin_deletion(&mut self, topic: usize) {
        let known = &mut self.topics[topic];
        self.former_ids.extend(known.id.take());
        (known.exists, known.is_leaving) = (false, true);
        known.incarnation += 1;
        for (partition, committed) in self.partitions.iter_mut().zip(&mut self.committed) {
            if partition.topic == topic {
                *partition = Partition::new(topic, partition.index, partition.is_flushed);
                *committed = Committed { sent: committed.sent, ..Committed::NOTHING };
            }
        }
    }

    /// Records that a topic has been deleted.
    pub fn deleted(&mut self, topic: usize) {
        let known = &mut self.topics[topic];
        (known.is_leaving, known.may_exist) = (false, false);
    }

    /// Records that a topic exists with this id.
    ///
    /// # Errors
    /// If it had another id, or was not created again since its deletion.
    pub fn topic_seen(&mut self, topic: usize, id: Uuid) -> Kept {
        let known = &mut self.topics[topic];
        if known.id.is_some_and(|known| known != id) {
            broken!("topic {topic} has another id than before");
        }
        if !known.may_exist || self.former_ids.contains(&id) {
            broken!("topic {topic} is there again after its deletion");
        }
        (known.exists, known.id) = (true, Some(id));
        Ok(())
    }

    /// Checks a fetched offset. `floor` is the offset known to be committed when the request was sent.
    ///
    /// # Errors
    /// If a commit was lost, or the offset was never committed.
    pub fn offset_fetched(&mut self, partition: usize, offset: i64, floor: i64) -> Kept {
        let known = &mut self.committed[partition];
        // If the topic was deleted in the meantime, the new one has no committed offset.
        let floor = floor.min(known.floor);
        if offset < floor || known.sent < offset {
            broken!("the committed offset is {offset}, not within {floor}..={}", known.sent);
        }
        known.floor = known.floor.max(offset);
        Ok(())
    }

    /// Updates the guarantees after the process ended. `sync_failed` says for which logs a sync failed. The kernel
    /// drops the pages that it could not write, so for these logs a kill may lose as much as a power loss.
    pub fn ended(&mut self, how: End, sync_failed: impl Fn(&Log) -> bool) {
        self.life += 1;
        let is_open = std::mem::take(&mut self.is_coordinated);
        for partition in &mut self.partitions {
            partition.ended(how, sync_failed(&Log::Partition(partition.topic, partition.index)));
        }
        let is_torn = how == End::Power || sync_failed(&Log::Offsets);
        for known in &mut self.committed {
            match how {
                End::Clean if is_open => known.durable = known.floor,
                _ if is_torn => known.floor = known.durable,
                _ => {}
            }
        }
    }
}
