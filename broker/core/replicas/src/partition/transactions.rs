//! A partition's part in transactions: which transactional batches it admits, and the markers that end them.
//!
//! The first batch of a transaction is appended only after the coordinator has confirmed that the partition is part of
//! it (KIP-890). The transaction may end while that confirmation is in flight, and the batch would then open a hanging
//! transaction. So the partition issues a [`Guard`] before the coordinator is asked, and a marker revokes it.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_commit_log::NewBatch;
use ottla_commit_log::producer_state::{ProducerEntry, ProducerState};
use ottla_records::control::control_batch;
use ottla_records::{BatchHeader, BatchOptions, BatchView, ControlRecordType, EndTransactionMarker, TimestampType};
use ottla_transactions::{Outcome, Producer, TransactionVersion};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Now, ProducerEpoch, ProducerId, Sequence};
use ottla_waiting::Disks;
use ottla_wire::ErrorCode;

use super::{Appended, Partition};
use crate::admission::{NotWritten, Reason};

/// The maximum number of guards per partition. Beyond it the oldest guard is revoked, and its producer retries.
const GUARDS_MAX: usize = 1024;
/// The same while producers exceed their budget.
const GUARDS_MAX_WHEN_SHORT: usize = 16;
/// The memory of a guard in its map.
const GUARD_BYTES: u64 = 100;
/// How long an unused guard is kept: longer than a producer retries a batch by default.
const GUARD_LIFETIME: Duration = Duration::from_secs(600);

/// The end of a transaction, as it is written to a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marker {
    /// The producer whose transaction ends.
    pub producer: Producer,
    /// The transaction's outcome: commit or abort.
    pub outcome: Outcome,
    /// Fences the markers of earlier coordinators.
    pub coordinator_epoch: i32,
    /// The transaction protocol version.
    pub version: TransactionVersion,
}

/// The condition under which a batch is appended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Verification {
    /// None: the batch is not transactional, or verification is turned off.
    #[default]
    Unchecked,
    /// The producer's transaction is open in this partition.
    Open,
    /// The transaction is open, or the guard was not revoked. The coordinator must have been asked after the guard was issued.
    Guarded(Guard),
    /// The batch is a marker of KIP-890, which must have a higher epoch than the transaction that it ends.
    BumpedMarker,
}

/// Permission to begin one transaction in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guard {
    /// A follower does not revoke guards, so they are valid for one leadership only.
    led_since: LeaderEpoch,
    number: u64,
}

/// The guards that a partition has issued.
#[derive(Debug, Default)]
pub(super) struct Guards {
    by_producer: BTreeMap<ProducerId, Issued>,
    issued: u64,
}

#[derive(Debug)]
struct Issued {
    guard: Guard,
    at: Instant,
    epoch: ProducerEpoch,
    /// The sequence number that an unknown producer must start with. Otherwise its second batch could overtake a first
    /// one whose verification has to be retried.
    first_sequence: Sequence,
    version: TransactionVersion,
}

impl Guards {
    fn issue(&mut self, first: FirstBatch, led_since: LeaderEpoch, now: Instant) -> Guard {
        let FirstBatch { producer, sequence, version } = first;
        let first_sequence = if version.bumps_epoch() { Sequence(0) } else { sequence };
        if let Some(known) = self.by_producer.get_mut(&producer.id).filter(|known| known.guard.led_since == led_since) {
            if known.epoch < producer.epoch
                || (known.epoch == producer.epoch && first_sequence.0 < known.first_sequence.0)
            {
                (known.epoch, known.first_sequence, known.version) = (producer.epoch, first_sequence, version);
            }
            known.at = now;
            return known.guard;
        }
        self.make_room(GUARDS_MAX);
        self.issued += 1;
        let guard = Guard { led_since, number: self.issued };
        self.by_producer.insert(producer.id, Issued { guard, at: now, epoch: producer.epoch, first_sequence, version });
        guard
    }

    /// Revokes the oldest guard if there are this many.
    fn make_room(&mut self, count_max: usize) {
        if count_max <= self.by_producer.len()
            && let Some((&oldest, _)) = self.by_producer.iter().min_by_key(|(_, issued)| issued.at)
        {
            self.by_producer.remove(&oldest);
        }
    }

    /// Returns the memory of the guards.
    pub(super) fn bytes(&self) -> u64 {
        self.by_producer.len() as u64 * GUARD_BYTES
    }

    /// Checks a batch that is about to be appended.
    pub(super) fn check(
        &self,
        verification: Verification,
        header: &BatchHeader,
        producers: &ProducerState,
        led_since: LeaderEpoch,
    ) -> Result<(), NotWritten> {
        if verification == Verification::Unchecked {
            return Ok(());
        }
        let (entry, epoch) = (producers.get(header.producer_id), header.producer_epoch);
        let guard = match verification {
            // A transaction cannot be bumped beyond the highest epoch.
            Verification::BumpedMarker if is_open(entry, epoch) && epoch != ProducerEpoch(i16::MAX) => {
                return Err(Reason::Fenced.with("The marker belongs to an earlier transaction"));
            }
            Verification::Unchecked | Verification::BumpedMarker => return Ok(()),
            // The log itself rejects a fenced producer.
            _ if is_open(entry, epoch) || is_fenced(entry, epoch) => return Ok(()),
            Verification::Open => {
                return Err(Reason::NotInTransaction.with("Record was not part of an ongoing transaction"));
            }
            Verification::Guarded(guard) => guard,
        };
        let issued = self.by_producer.get(&header.producer_id);
        match issued.filter(|issued| issued.guard == guard && guard.led_since == led_since) {
            // If the transaction has ended, the next verification says so.
            None => Err(Reason::Unverified.with("The transaction must be verified again")),
            Some(issued) if entry.is_none() && issued.first_sequence.0 < header.base_sequence.0 => {
                let (id, got, expected) = (header.producer_id.0, header.base_sequence.0, issued.first_sequence.0);
                let why = format!("The first batch of producer {id} must have sequence {expected}; got {got}");
                Err(Reason::OutOfOrder.with(why))
            }
            Some(_) => Ok(()),
        }
    }

    /// Revokes the guard of a producer whose transaction has begun or ended.
    pub(super) fn on_appended(&mut self, header: &BatchHeader, verification: Verification) {
        if !header.attributes.is_transactional() {
            return;
        }
        // With KIP-890 a marker has the epoch of the next transaction, whose first batch may be waiting for this very marker.
        let is_for_next = |issued: &Issued| {
            verification == Verification::BumpedMarker
                && issued.version.bumps_epoch()
                && issued.epoch == header.producer_epoch
        };
        if !self.by_producer.get(&header.producer_id).is_some_and(is_for_next) {
            self.by_producer.remove(&header.producer_id);
        }
    }
}

fn is_open(entry: Option<&ProducerEntry>, epoch: ProducerEpoch) -> bool {
    entry.is_some_and(|entry| entry.epoch == epoch && entry.transaction_start.is_some())
}

fn is_fenced(entry: Option<&ProducerEntry>, epoch: ProducerEpoch) -> bool {
    entry.is_some_and(|entry| epoch < entry.epoch)
}

/// A transactional batch that may be the first of its transaction in a partition.
#[derive(Clone, Copy, Debug)]
pub struct FirstBatch {
    /// Its producer.
    pub producer: Producer,
    /// Its first sequence number.
    pub sequence: Sequence,
    /// The transaction protocol version.
    pub version: TransactionVersion,
}

impl Partition {
    /// Returns the condition for appending a transactional batch. With a guard, the coordinator must be asked first.
    ///
    /// # Errors
    /// When the partition is not led here, or its log is not open.
    pub fn verification(&self, first: FirstBatch, now: Instant) -> Result<Verification, NotWritten> {
        self.log.with(|slot| {
            let status = self.status();
            status.role.check_leads()?;
            let state = slot.as_mut().ok_or_else(|| status.absence())?;
            let (entry, epoch) = (state.log.producers().get(first.producer.id), first.producer.epoch);
            if is_open(entry, epoch) || is_fenced(entry, epoch) {
                return Ok(Verification::Open);
            }
            let is_new = entry.is_none() && !state.guards.by_producer.contains_key(&first.producer.id);
            if is_new && state.producers.budget.is_exceeded() {
                state.guards.make_room(GUARDS_MAX_WHEN_SHORT);
            }
            let guard = state.guards.issue(first, status.role.led_since, now);
            state.count_producers();
            Ok(Verification::Guarded(guard))
        })
    }

    /// Appends a marker. With `led_since`, it does so only if this node has led without interruption since that epoch.
    ///
    /// # Errors
    /// Kafka's error code if the marker is refused or cannot be written.
    pub fn append_marker(
        self: &Arc<Self>,
        disks: &Disks,
        marker: Marker,
        led_since: Option<LeaderEpoch>,
        now: Now,
    ) -> Result<Appended, ErrorCode> {
        let has_append_time = self.settings.load().rules.timestamp_type == TimestampType::LogAppendTime;
        let options = BatchOptions {
            producer_id: marker.producer.id,
            producer_epoch: marker.producer.epoch,
            is_transactional: true,
            append_time: has_append_time.then_some(now.wall),
            ..BatchOptions::default()
        };
        let kind = match marker.outcome {
            Outcome::Commit => ControlRecordType::Commit,
            Outcome::Abort => ControlRecordType::Abort,
        };
        let value = EndTransactionMarker { coordinator_epoch: marker.coordinator_epoch }.to_bytes();
        let bytes = control_batch(options, kind, now.wall, &value).expect("a marker is small and not compressed");
        let batch = BatchView::parse(&bytes).expect("a batch that was just built can be read");
        let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        let verification =
            if marker.version.bumps_epoch() { Verification::BumpedMarker } else { Verification::Unchecked };
        let appended = self.append_own(disks, batch, led_since, verification, now)?;
        self.offer_marker(appended.last_offset);
        Ok(appended)
    }

    /// Expires unused guards, and producers that have been idle for `producer.id.expiration.ms` or for `early`. Returns
    /// the number of remaining producers.
    pub(crate) fn expire_producers(&self, now: Now, early: Option<Duration>) -> usize {
        let _woken = self.log.with(|slot| {
            let state = slot.as_mut()?;
            state.guards.by_producer.retain(|_, issued| now.instant.since(issued.at) < GUARD_LIFETIME);
            let expired = match early {
                Some(silence) => state.log.expire_producers_early(now.wall, silence.as_millis() as i64),
                None => state.log.expire_producers(now.wall),
            };
            state.release_grants(state.producers.budget.is_limited() && self.is_leader());
            (0 < expired).then(|| self.show(state).1)
        });
        self.status().producers
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::BatchBuilder;
    use ottla_vocabulary::Timestamp;

    use super::*;

    const LED: LeaderEpoch = LeaderEpoch(3);
    const ORIGINAL: TransactionVersion = TransactionVersion::ORIGINAL;
    const EPOCH_BUMP: TransactionVersion = TransactionVersion::EPOCH_BUMP;
    const REVOKED: Result<(), ErrorCode> = Err(ErrorCode::NotEnoughReplicas);

    fn header(epoch: i16, sequence: i32, is_control: bool) -> BatchHeader {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(0),
            producer_epoch: ProducerEpoch(epoch),
            base_sequence: Sequence(sequence),
            is_transactional: true,
            is_control,
            ..BatchOptions::default()
        });
        builder.push(Timestamp(1), None, None, &[]);
        *BatchView::parse(&builder.finish().unwrap()).unwrap().header()
    }

    fn issue(guards: &mut Guards, producer: i64, sequence: i32, version: TransactionVersion) -> Guard {
        let first = FirstBatch { producer: Producer::new(producer, 5), sequence: Sequence(sequence), version };
        guards.issue(first, LED, Instant::from_millis(producer as u64))
    }

    fn admit(guards: &Guards, guard: Guard, sequence: i32, led_since: LeaderEpoch) -> Result<(), ErrorCode> {
        let (header, producers) = (header(5, sequence, false), ProducerState::default());
        guards.check(Verification::Guarded(guard), &header, &producers, led_since).map_err(|refused| refused.code)
    }

    #[test]
    fn a_guard_does_not_outlive_its_transaction_or_its_leadership() {
        let mut guards = Guards::default();
        let guard = issue(&mut guards, 0, 0, ORIGINAL);
        assert_eq!((admit(&guards, guard, 0, LED), admit(&guards, guard, 0, LeaderEpoch(5))), (Ok(()), REVOKED));
        guards.on_appended(&header(5, -1, true), Verification::Unchecked);
        let next = issue(&mut guards, 0, 0, ORIGINAL);
        assert_eq!((admit(&guards, guard, 0, LED), admit(&guards, next, 0, LED)), (REVOKED, Ok(())));
    }

    #[test]
    fn with_epoch_bumps_the_marker_of_the_previous_transaction_leaves_the_guard() {
        let mut guards = Guards::default();
        let guard = issue(&mut guards, 0, 0, EPOCH_BUMP);
        guards.on_appended(&header(5, -1, true), Verification::BumpedMarker);
        assert_eq!(admit(&guards, guard, 0, LED), Ok(()));
        guards.on_appended(&header(6, -1, true), Verification::BumpedMarker);
        assert_eq!(admit(&guards, guard, 0, LED), REVOKED);
    }

    #[test]
    fn a_marker_without_an_epoch_bump_revokes_every_guard() {
        let mut guards = Guards::default();
        let guard = issue(&mut guards, 0, 0, EPOCH_BUMP);
        guards.on_appended(&header(5, -1, true), Verification::Unchecked);
        assert_eq!(admit(&guards, guard, 0, LED), REVOKED);
    }

    #[test]
    fn a_second_batch_does_not_overtake_the_first() {
        for (version, first) in [(ORIGINAL, 7), (EPOCH_BUMP, 0)] {
            let mut guards = Guards::default();
            issue(&mut guards, 0, first, version);
            let guard = issue(&mut guards, 0, first + 1, version);
            assert_eq!(admit(&guards, guard, first + 1, LED), Err(ErrorCode::OutOfOrderSequenceNumber));
            assert_eq!(admit(&guards, guard, first, LED), Ok(()));
        }
    }

    #[test]
    fn unverified_producers_take_bounded_memory() {
        let mut guards = Guards::default();
        let issued: Vec<Guard> =
            (0..=GUARDS_MAX as i64).map(|producer| issue(&mut guards, producer, 0, ORIGINAL)).collect();
        assert_eq!((guards.by_producer.len(), admit(&guards, issued[0], 0, LED)), (GUARDS_MAX, REVOKED));
    }
}
