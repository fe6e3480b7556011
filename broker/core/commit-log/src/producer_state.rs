//! The state of a partition's idempotent and transactional producers: for each, its last five batches, its epoch and
//! the start of its open transaction. Corresponds to Kafka's ProducerStateManager and ProducerAppendInfo.
//!
//! [`ProducerState::decide`] checks a batch before it is appended and changes nothing. [`ProducerState::replay`]
//! applies a batch that is already in the log and never fails, so leaders, followers and recovery all use it. The
//! `.snapshot` files are in [`crate::producer_snapshot`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_records::BatchHeader;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::transaction_index::AbortedTransaction;

/// The number of batches remembered per producer: as many as a client may have in flight (KIP-98).
pub const BATCHES_REMEMBERED: usize = 5;

/// The source of an append, which determines the checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A producer: epoch, sequence and transaction are checked, and duplicates are detected.
    Client,
    /// A coordinator or the controller: its records have no sequences, so only epochs are checked.
    Coordinator,
    /// A mirror or a restore: the batch has no producer, and keeps its offsets.
    Import {
        /// The offset that the log must have reached.
        follows: Offset,
    },
}

/// A batch that a producer wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RememberedBatch {
    /// The sequence of its last record.
    pub last_sequence: Sequence,
    /// The offset of its last record.
    pub last_offset: Offset,
    /// The last offset minus the first.
    pub offset_delta: i32,
    /// Its greatest timestamp.
    pub timestamp: Timestamp,
}

impl RememberedBatch {
    /// Returns the offset of the first record.
    pub fn first_offset(&self) -> Offset {
        Offset(self.last_offset.0 - i64::from(self.offset_delta))
    }

    /// Returns the sequence of the first record, accounting for the wraparound from 2³¹−1 to 0.
    pub fn first_sequence(&self) -> Sequence {
        let first = i64::from(self.last_sequence.0) - i64::from(self.offset_delta);
        let turned = if first < 0 && self.last_sequence != Sequence::NONE { first + (1 << 31) } else { first };
        Sequence(turned as i32)
    }
}

/// One producer's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerEntry {
    /// The highest epoch seen.
    pub epoch: ProducerEpoch,
    /// The epoch of the transaction coordinator that wrote the last marker, or −1.
    pub coordinator_epoch: i32,
    /// The timestamp of its last batch or marker.
    pub last_timestamp: Timestamp,
    /// The latest time at which its last batch can have arrived, by this broker's clock. No file stores it.
    pub(crate) arrived: Option<Timestamp>,
    /// The first offset of its open transaction.
    pub transaction_start: Option<Offset>,
    /// Its last batches in this epoch, the oldest first; at most [`BATCHES_REMEMBERED`].
    pub(crate) batches: Vec<RememberedBatch>,
}

/// A marker that ends a transaction, as found in a control batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marker {
    /// Whether the marker aborts the transaction rather than commits it.
    pub aborts: bool,
    /// The epoch of the coordinator that wrote it.
    pub coordinator_epoch: i32,
}

/// The decision about an acceptable batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Append the batch.
    Append,
    /// The batch is already in the log; the producer missed the acknowledgement.
    Duplicate(RememberedBatch),
}

/// Why the producer state rejects a batch. The messages are Kafka's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProducerRefusal {
    /// OUT_OF_ORDER_SEQUENCE_NUMBER: an earlier batch is missing.
    #[error(
        "Out of order sequence number for producer {}: {} (incoming seq. number), {} (current end sequence number)",
        producer.0, first_sequence.0, last_sequence.0
    )]
    OutOfOrderSequence {
        /// The producer.
        producer: ProducerId,
        /// The first sequence of the batch.
        first_sequence: Sequence,
        /// The last sequence that is in the log.
        last_sequence: Sequence,
    },
    /// INVALID_PRODUCER_EPOCH: the producer has already written with a newer epoch.
    #[error("Epoch of producer {} is {}, which is smaller than the last seen epoch {}", producer.0, epoch.0, last.0)]
    InvalidProducerEpoch {
        /// The producer.
        producer: ProducerId,
        /// The epoch of the batch.
        epoch: ProducerEpoch,
        /// The epoch that fences it.
        last: ProducerEpoch,
    },
    /// INVALID_TXN_STATE: a non-transactional batch from a producer with an open transaction.
    #[error("Expected transactional write from producer {}", producer.0)]
    InvalidTransactionState {
        /// The producer.
        producer: ProducerId,
    },
    /// TRANSACTION_COORDINATOR_FENCED: a marker from a coordinator that has been replaced.
    #[error("Invalid coordinator epoch for producer {}: {epoch} (zombie), {last} (current)", producer.0)]
    CoordinatorFenced {
        /// The producer of the transaction.
        producer: ProducerId,
        /// The epoch of the marker's writer.
        epoch: i32,
        /// The epoch that fences it.
        last: i32,
    },
}

/// All producers of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProducerState {
    /// Clients choose the keys, so an ordered map avoids hash flooding. Its nodes are half empty, and a resume point
    /// copies it, so it holds only pointers.
    producers: BTreeMap<ProducerId, Arc<ProducerEntry>>,
    /// Open transactions by their first offset.
    open: BTreeMap<Offset, ProducerId>,
    /// Ended transactions whose markers are not yet below the high watermark: maps the first offset to the marker's
    /// offset.
    pub(crate) unreplicated: BTreeMap<Offset, Offset>,
    /// The offset after the last replayed batch.
    end: Offset,
}

impl ProducerEntry {
    /// Returns the state of an unknown producer.
    pub(crate) fn unseen() -> ProducerEntry {
        ProducerEntry {
            epoch: ProducerEpoch::NONE,
            coordinator_epoch: -1,
            last_timestamp: Timestamp::NONE,
            arrived: None,
            transaction_start: None,
            batches: Vec::new(),
        }
    }

    /// Returns the last batch in the current epoch.
    pub fn last_batch(&self) -> Option<&RememberedBatch> {
        self.batches.last()
    }

    /// Returns the batches before the last one that the producer may still resend, the oldest first.
    pub(crate) fn earlier_batches(&self) -> &[RememberedBatch] {
        self.batches.split_last().map_or(&[], |(_, earlier)| earlier)
    }

    /// Returns the sequence of the last record in the current epoch.
    pub fn last_sequence(&self) -> Sequence {
        self.last_batch().map_or(Sequence::NONE, |batch| batch.last_sequence)
    }

    /// Returns the latest time at which the producer can have written.
    pub(crate) fn last_active(&self) -> Timestamp {
        self.last_timestamp.max(self.arrived.unwrap_or(Timestamp::NONE))
    }

    fn remember(&mut self, batch: RememberedBatch) {
        if self.batches.len() == BATCHES_REMEMBERED {
            self.batches.remove(0);
        }
        self.batches.reserve_exact(1);
        self.batches.push(batch);
    }

    fn enter_epoch(&mut self, epoch: ProducerEpoch) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    fn duplicate_of(&self, header: &BatchHeader) -> Option<RememberedBatch> {
        let same = |batch: &&RememberedBatch| {
            batch.first_sequence() == header.base_sequence && batch.last_sequence == header.last_sequence()
        };
        if header.producer_epoch == self.epoch { self.batches.iter().find(same).copied() } else { None }
    }
}

impl ProducerState {
    /// Creates the state of a partition that has no producers and continues at this offset.
    pub fn starting_at(end: Offset) -> ProducerState {
        ProducerState { end, ..ProducerState::default() }
    }

    /// Creates the state from the entries of a snapshot of the log up to `end`.
    pub fn from_entries(end: Offset, entries: impl IntoIterator<Item = (ProducerId, ProducerEntry)>) -> ProducerState {
        let mut state = ProducerState::starting_at(end);
        for (producer, entry) in entries {
            if let Some(start) = entry.transaction_start {
                state.open.insert(start, producer);
            }
            state.producers.insert(producer, Arc::new(entry));
        }
        state
    }

    /// Returns the state for a copy of the log that starts at an offset: the remembered batches and the open
    /// transactions that it cannot replay.
    #[must_use]
    pub fn before(&self, start: Offset) -> ProducerState {
        let entries = self.producers().filter_map(|(producer, entry)| {
            let mut entry = entry.clone();
            entry.batches.retain(|batch| batch.last_offset < start);
            entry.transaction_start = entry.transaction_start.filter(|first| *first < start);
            (!entry.batches.is_empty() || entry.transaction_start.is_some()).then_some((producer, entry))
        });
        ProducerState::from_entries(start, entries)
    }

    /// Returns the offset after the last replayed batch.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Returns the producers, ordered by id.
    pub fn producers(&self) -> impl ExactSizeIterator<Item = (ProducerId, &ProducerEntry)> {
        self.producers.iter().map(|(producer, entry)| (*producer, &**entry))
    }

    /// Returns the state of a producer.
    pub fn get(&self, producer: ProducerId) -> Option<&ProducerEntry> {
        self.producers.get(&producer).map(Arc::as_ref)
    }

    /// Returns the producer of the oldest open transaction.
    pub fn oldest_open(&self) -> Option<&ProducerEntry> {
        self.open.values().next().and_then(|producer| self.get(*producer))
    }

    /// Checks a batch before it is appended. `marker` is the marker of a control batch.
    ///
    /// # Errors
    /// If the batch has a wrong epoch or sequence, or conflicts with an open transaction.
    pub fn decide(
        &self,
        header: &BatchHeader,
        marker: Option<Marker>,
        origin: Origin,
    ) -> Result<Verdict, ProducerRefusal> {
        if !header.has_producer_id() {
            return Ok(Verdict::Append);
        }
        let unseen = ProducerEntry::unseen();
        let entry = self.get(header.producer_id).unwrap_or(&unseen);
        if origin == Origin::Client
            && let Some(duplicate) = entry.duplicate_of(header)
        {
            return Ok(Verdict::Duplicate(duplicate));
        }
        check_epoch(header, entry)?;
        if let Some(marker) = marker {
            check_coordinator_epoch(header, marker, entry)?;
        } else if !header.attributes.is_control() {
            if origin == Origin::Client {
                check_sequence(header, entry)?;
            }
            if entry.transaction_start.is_some() && !header.attributes.is_transactional() {
                return Err(ProducerRefusal::InvalidTransactionState { producer: header.producer_id });
            }
        }
        Ok(Verdict::Append)
    }

    /// Applies a batch that is in the log, and returns the transaction that it aborted, if any. `marker` is the marker
    /// of a control batch, unless compaction has emptied the batch.
    pub fn replay(&mut self, header: &BatchHeader, marker: Option<Marker>) -> Option<AbortedTransaction> {
        self.end = header.next_offset();
        if !header.has_producer_id() {
            return None;
        }
        if header.attributes.is_control() {
            return marker.and_then(|marker| self.replay_marker(header, marker));
        }
        let entry =
            Arc::make_mut(self.producers.entry(header.producer_id).or_insert_with(|| ProducerEntry::unseen().into()));
        entry.enter_epoch(header.producer_epoch);
        entry.remember(RememberedBatch {
            last_sequence: header.last_sequence(),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        });
        (entry.last_timestamp, entry.arrived) = (header.max_timestamp, None);
        if header.attributes.is_transactional() && entry.transaction_start.is_none() {
            entry.transaction_start = Some(header.base_offset);
            self.open.insert(header.base_offset, header.producer_id);
        }
        None
    }

    /// Returns the transactions that replaying these batches will abort, and changes nothing.
    pub(crate) fn aborted_by(&self, batches: &[(BatchHeader, Option<Marker>)]) -> Vec<AbortedTransaction> {
        if !batches.iter().any(|(_, marker)| marker.is_some_and(|marker| marker.aborts)) {
            return Vec::new();
        }
        let mut producers: BTreeSet<ProducerId> = batches.iter().map(|(header, _)| header.producer_id).collect();
        // Of all other transactions, only the oldest can determine the last stable offset.
        let oldest_other = self.open.values().copied().find(|producer| !producers.contains(producer));
        producers.extend(oldest_other);
        let entries = producers.into_iter().filter_map(|producer| Some((producer, self.get(producer)?.clone())));
        let mut draft = ProducerState::from_entries(self.end, entries);
        batches.iter().filter_map(|(header, marker)| draft.replay(header, *marker)).collect()
    }

    fn replay_marker(&mut self, header: &BatchHeader, marker: Marker) -> Option<AbortedTransaction> {
        let entry =
            Arc::make_mut(self.producers.entry(header.producer_id).or_insert_with(|| ProducerEntry::unseen().into()));
        entry.enter_epoch(header.producer_epoch);
        entry.coordinator_epoch = marker.coordinator_epoch;
        entry.last_timestamp = header.max_timestamp;
        // A marker for a transaction without records in this partition has no visible effect.
        let start = entry.transaction_start.take()?;
        let last_offset = header.base_offset;
        self.open.remove(&start);
        let last_stable_offset = self.open.keys().next().copied().unwrap_or(header.next_offset());
        self.unreplicated.insert(start, last_offset);
        let producer = header.producer_id;
        marker.aborts.then_some(AbortedTransaction { producer, first_offset: start, last_offset, last_stable_offset })
    }

    /// Advances the end offset across a gap after the last batch.
    pub fn skip_to(&mut self, end: Offset) {
        self.end = self.end.max(end);
    }

    /// Returns the first offset of the oldest transaction that is open or whose marker is not replicated yet.
    pub fn first_unstable(&self) -> Option<Offset> {
        let open = self.open.keys().next().copied();
        let unreplicated = self.unreplicated.keys().next().copied();
        open.into_iter().chain(unreplicated).min()
    }

    /// Forgets the ended transactions whose markers are below the high watermark.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        if !self.unreplicated.is_empty() {
            self.unreplicated.retain(|_, marker| *marker >= high_watermark);
        }
    }

    /// Records when a producer's last batch was appended.
    pub(crate) fn on_arrived(&mut self, producer: ProducerId, now: Timestamp) {
        if let Some(entry) = self.producers.get_mut(&producer) {
            Arc::make_mut(entry).arrived = Some(now);
        }
    }

    /// Removes idle producers that have no open transaction, and returns how many. For a batch from before the state was
    /// loaded, `arrival_of` returns the latest time at which its offset can have been written.
    ///
    /// Kafka goes by the records' timestamps alone. It thus forgets an active producer that sends old records, such as
    /// a mirror, and appends its retries a second time.
    pub fn expire(&mut self, now: Timestamp, expiration_ms: i64, arrival_of: impl Fn(Offset) -> Timestamp) -> usize {
        self.forget(|_, entry| {
            entry.arrived = entry.arrived.or_else(|| entry.last_batch().map(|batch| arrival_of(batch.last_offset)));
            expiration_ms <= now.0.saturating_sub(entry.last_active().0)
        })
    }

    /// Removes the selected producers unless they have an open transaction, and returns how many.
    pub(crate) fn forget(&mut self, mut select: impl FnMut(ProducerId, &mut ProducerEntry) -> bool) -> usize {
        let before = self.producers.len();
        self.producers.retain(|id, entry| !select(*id, Arc::make_mut(entry)) || entry.transaction_start.is_some());
        before - self.producers.len()
    }
}

fn check_epoch(header: &BatchHeader, entry: &ProducerEntry) -> Result<(), ProducerRefusal> {
    let (producer, epoch, last) = (header.producer_id, header.producer_epoch, entry.epoch);
    if epoch < last { Err(ProducerRefusal::InvalidProducerEpoch { producer, epoch, last }) } else { Ok(()) }
}

fn check_coordinator_epoch(header: &BatchHeader, marker: Marker, entry: &ProducerEntry) -> Result<(), ProducerRefusal> {
    let (producer, epoch, last) = (header.producer_id, marker.coordinator_epoch, entry.coordinator_epoch);
    if epoch < last { Err(ProducerRefusal::CoordinatorFenced { producer, epoch, last }) } else { Ok(()) }
}

fn check_sequence(header: &BatchHeader, entry: &ProducerEntry) -> Result<(), ProducerRefusal> {
    // An unknown producer, whose records may have been deleted, can start at any sequence (KIP-360).
    if entry.epoch == ProducerEpoch::NONE {
        return Ok(());
    }
    let first_sequence = header.base_sequence;
    let last_sequence = entry.last_sequence();
    let in_order = if header.producer_epoch == entry.epoch {
        // "No sequence" is −1, so a producer without remembered batches must start at 0.
        first_sequence == last_sequence.plus(1)
    } else {
        first_sequence == Sequence(0)
    };
    if in_order {
        return Ok(());
    }
    Err(ProducerRefusal::OutOfOrderSequence { producer: header.producer_id, first_sequence, last_sequence })
}

#[cfg(test)]
#[path = "producer_state/tests.rs"]
mod tests;
