//! Changing a partition's log for clients: appending batches, and deleting records from its start.

use std::sync::Arc;

use ottla_commit_log::{AppendError, DeleteRecordsError, FileError, Log, NewBatch, Origin, ProducerRefusal};
use ottla_records::{BatchHeader, HEADER_BYTES, TimestampType};
use ottla_vocabulary::{Instant, LeaderEpoch, Now, Offset, Sequence, Timestamp};
use ottla_waiting::Disks;
use ottla_waiting::backlog::Waiting;
use ottla_wire::ErrorCode;

use super::{LogState, Partition, PartitionStatus, Phase, Role, Verification, import};
use crate::admission::{NotWritten, ProducerOrder, Reason};
use crate::produce::{ProduceOptions, Relayed};

/// When a batch is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// Never: the producer expects no response.
    None,
    /// When the leader has it.
    Leader,
    /// When all in-sync replicas have it.
    All,
}

impl Acks {
    /// Converts the field of a request. Returns `None` if it is invalid.
    pub fn of(code: i16) -> Option<Acks> {
        [Acks::All, Acks::Leader, Acks::None].into_iter().find(|acks| acks.code() == code)
    }

    /// Returns the value of that field.
    pub fn code(self) -> i16 {
        match self {
            Acks::None => 0,
            Acks::Leader => 1,
            Acks::All => -1,
        }
    }
}

/// Where a batch was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The offset of its first record.
    pub base_offset: Offset,
    /// The log append time, for topics that use it.
    pub append_time: Timestamp,
    /// The log start offset.
    pub log_start: Offset,
}

/// Where a batch comes from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Source<'a> {
    /// A client or an import. `is_unchanged` is false if the records were recompressed.
    Producer { options: &'a ProduceOptions, order: &'a ProducerOrder, origin: Origin, is_unchanged: bool },
    /// This broker, which must have led without interruption since `led_since`.
    Broker { acks: Acks, led_since: Option<LeaderEpoch>, verification: Verification },
}

/// An appended batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// Its position.
    pub written: Written,
    /// The offset that must be committed before the batch is acknowledged.
    pub last_offset: Offset,
    /// The epoch since which this node had led without interruption.
    pub led_since: LeaderEpoch,
}

impl Role {
    /// Fails with the leader that this replica knows, unless it is the leader itself.
    pub(crate) fn check_leads(&self) -> Result<(), NotWritten> {
        if self.is_leader { Ok(()) } else { Err(self.not_leader()) }
    }

    fn not_leader(&self) -> NotWritten {
        NotWritten { leader: self.leader.map(|leader| (leader, self.epoch)), ..Reason::NotLeader.into() }
    }
}

impl Partition {
    /// Copies a batch that must wait before it is appended. Returns `None` if too many bytes wait for the disk already.
    pub fn copy_to_backlog(&self, batch: &[u8], acks: Acks, now: Instant) -> Option<Waiting> {
        self.directory().health.backlog.copy_batch(batch, acks != Acks::None, now)
    }

    /// Appends a batch of a local coordinator, if this node has led without interruption since `led_since`.
    ///
    /// # Errors
    /// Kafka's error code if the batch is refused or cannot be written.
    pub fn append_own(
        self: &Arc<Self>,
        disks: &Disks,
        batch: NewBatch<'_>,
        led_since: impl Into<Option<LeaderEpoch>>,
        verification: Verification,
        now: Now,
    ) -> Result<Appended, ErrorCode> {
        let source = Source::Broker { acks: Acks::All, led_since: led_since.into(), verification };
        let appended = self.append(disks, batch, source, now).map_err(|refused| refused.code);
        // As in Kafka, the topic's counters include markers and the coordinators' records.
        let bytes = (HEADER_BYTES + batch.records.len()) as u64;
        match appended {
            Ok(_) => self.counts.produced(bytes, batch.header.records_count as u64),
            Err(code) => self.counts.produce_failed(bytes, code),
        }
        appended
    }

    /// Takes the log's lock, checks a valid batch against the state of the partition, and appends it.
    pub(crate) fn append(
        self: &Arc<Self>,
        disks: &Disks,
        batch: NewBatch<'_>,
        source: Source<'_>,
        now: Now,
    ) -> Result<Appended, NotWritten> {
        let (acks, led_since, verification) = match source {
            Source::Producer { options, .. } => (options.acks, None, options.verification),
            Source::Broker { acks, led_since, verification } => (acks, led_since, verification),
        };
        let settings = self.settings.load();
        let tried = self.log.with(|slot| {
            let status = self.status();
            let role = status.role;
            if !role.is_leader || led_since.is_some_and(|since| since != role.led_since) {
                return Err(role.not_leader());
            }
            if acks == Acks::All && role.in_sync < settings.in_sync_min.min(role.in_sync_cap) {
                return Err(Reason::TooFewInSync.into());
            }
            self.check_writable()?;
            let state = slot.as_mut().ok_or_else(|| status.absence())?;
            state.guards.check(verification, &batch.header, state.log.producers(), role.led_since)?;
            let origin = match source {
                Source::Producer { options, order, origin, .. } => {
                    if origin == Origin::Client {
                        // A restore may have closed the topic during validation. The batch would take its offsets.
                        self.check_origin(origin, &self.settings.load())?;
                        state.grant_memory(&batch.header, options.principal.as_ref(), role.replicas, now.instant)?;
                    }
                    self.check_order(state, &batch.header, options, order, role, now.instant)?;
                    origin
                }
                Source::Broker { .. } => Origin::Coordinator,
            };
            let log_start = state.log.partition_start();
            let appended = if settings.imports && import::ends_no_transaction(&state.log, &batch.header) {
                import::skipped_marker(&state.log)
            } else {
                self.write(state, batch, origin, role, now)?
            };
            state.guards.on_appended(&batch.header, verification);
            state.rolled |= appended.rolled;
            state.unsynced_since.get_or_insert(now.instant);
            // A duplicate batch is acknowledged like the original, which may not be committed yet.
            let is_new = appended.duplicate_of.is_none() && batch.header.records_count != 0;
            self.load.on_appended(if is_new { HEADER_BYTES + batch.records.len() } else { 0 });
            if is_new
                && let Source::Producer { options, is_unchanged: true, .. } = source
                && let Some(relayed) = self.relayed(options)
            {
                self.offer_relayed(&state.log, (batch, appended.base_offset, role.epoch), relayed, now.instant);
            }
            let append_time = match settings.rules.timestamp_type {
                TimestampType::LogAppendTime => appended.duplicate_of.unwrap_or(now.wall),
                TimestampType::CreateTime => Timestamp::NONE,
            };
            let written = Written { base_offset: appended.base_offset, append_time, log_start };
            let appended = Appended { written, last_offset: appended.last_offset, led_since: role.led_since };
            let (is_due, woken) = self.show(state);
            Ok((appended, is_due || state.log.needs_write_back(), woken))
        });
        let (appended, needs_sync, woken) = tried.map_err(|error| self.doubt_gap(error, &batch.header, source, now))?;
        drop(woken);
        if needs_sync {
            self.queue_sync(disks);
        }
        Ok(appended)
    }

    fn write(
        &self,
        state: &mut LogState,
        batch: NewBatch<'_>,
        origin: Origin,
        role: Role,
        now: Now,
    ) -> Result<ottla_commit_log::Appended, NotWritten> {
        let log_start = state.log.partition_start();
        state.log.append(batch, role.epoch, origin, now).map_err(|error| {
            drop(self.show(state)); // the error may have failed the log
            // A failed log refuses all records, and only a failed directory makes another replica the leader.
            if let Some(failure) = state.log.failure()
                && 1 < role.in_sync
                && !failure.may_be_transient()
            {
                self.directory().health.fail(failure);
            }
            self.not_appended(&error, log_start, now.instant)
        })
    }

    fn relayed<'a>(&self, options: &'a ProduceOptions) -> Option<&'a Relayed> {
        options.relayed.as_ref()?.get(&self.name)
    }

    /// Returns whether a producer's earlier batch may have gone to a stand-in. A client changes its stand-in at any time.
    fn may_have_used_stand_in(&self, options: &ProduceOptions) -> bool {
        options.is_routed || self.may_have_stand_ins()
    }

    /// Fails if the batch of an unknown producer overtakes a refused one, or [may do so](ProducerOrder).
    fn check_order(
        &self,
        LogState { log, producers, .. }: &mut LogState,
        header: &BatchHeader,
        options: &ProduceOptions,
        order: &ProducerOrder,
        role: Role,
        now: Instant,
    ) -> Result<(), NotWritten> {
        let (producer, first_sequence) = (header.producer_id, header.base_sequence);
        if !header.has_producer_id() || log.producers().get(producer).is_some() {
            return Ok(());
        }
        if let Some(doubt) = producers.doubt(producer) {
            doubt.demand_retry(header)?;
        }
        let is_refused_elsewhere = self.relayed(options).is_some_and(|relayed| relayed.follows_refusal);
        if is_refused_elsewhere || order.would_overtake(header, self.index(), now) {
            let gap = ProducerRefusal::OutOfOrderSequence { producer, first_sequence, last_sequence: Sequence::NONE };
            return Err(self.not_appended(&AppendError::Producer(gap), log.partition_start(), now));
        }
        if options.acks == Acks::None {
            return Ok(()); // nothing is retried
        }
        if self.may_have_used_stand_in(options) {
            return order.demand_retry(header, &self.name, now, now);
        }
        // A hold may have refused more first batches than are remembered, so its end counts as an election.
        let since = match self.settings.load().released_at {
            Some(released_at) if role.led_since == LeaderEpoch(0) => released_at,
            Some(released_at) => released_at.max(role.elected_at),
            None if role.led_since == LeaderEpoch(0) => return Ok(()),
            None => role.elected_at,
        };
        order.demand_retry(header, &self.name, since, now)
    }

    /// Turns the first refusal of a sequence into a retry, if a stand-in may still have the batch before it. Java's client
    /// aborts its transaction if it hears of the gap after that batch has succeeded.
    fn doubt_gap(&self, refusal: NotWritten, header: &BatchHeader, source: Source<'_>, now: Now) -> NotWritten {
        if refusal.reason == Reason::OutOfOrder
            && let Source::Producer { options, order, .. } = source
            && self.may_have_used_stand_in(options)
            && let Err(retry) = order.demand_retry(header, &self.name, now.instant, now.instant)
        {
            return retry;
        }
        refusal
    }

    /// Runs a function that may advance the log start, and publishes the new start before the log is unlocked.
    pub(crate) fn trim<T>(&self, act: impl FnOnce(&mut Log) -> T) -> Option<T> {
        let (result, woken) = self.log.with(|slot| {
            let state = slot.as_mut()?;
            let starts = |log: &Log| (log.partition_start(), log.log_start());
            let before = starts(&state.log);
            let result = act(&mut state.log);
            let shown = (before != starts(&state.log)).then(|| self.show(state).1);
            // The followers of a tiered partition have no other way to learn the new start while it is idle.
            let must_tell = before.0 != state.log.partition_start() && self.uses_tiering();
            Some((result, (shown, must_tell.then(|| self.status.update_and_wake(|_| ()).1))))
        })?;
        drop(woken);
        Some(result)
    }

    /// Advances the log start offset to `before`, or to the high watermark for −1, and returns it.
    ///
    /// # Errors
    /// When the partition is not led here, its topic is only compacted, or the offset is beyond the high watermark.
    pub fn delete_records(&self, before: Offset) -> Result<Offset, ErrorCode> {
        let (start, woken) = self.serve(LeaderEpoch::NONE, |state, _| {
            if !state.log.settings().cleanup_deletes && self.settings.load().rules.is_compacted {
                return Err(ErrorCode::PolicyViolation);
            }
            self.check_writable()?;
            let before = if before == Offset::NONE { state.log.high_watermark() } else { before };
            let start = state.log.delete_records(before).map_err(|error| match error {
                DeleteRecordsError::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
                DeleteRecordsError::Storage(error) => {
                    tracing::error!(partition = %self.name, "{error}");
                    self.refused(&error).code
                }
            })?;
            let _ = self.show(state);
            // Wakes waiting fetches whose offsets are now out of range.
            Ok((start, self.status.update_and_wake(|_| ()).1))
        })?;
        drop(woken);
        Ok(start)
    }

    /// Waits until no in-sync replica has records before an offset, so that no later leader can have them.
    pub(crate) async fn is_deleted(&self, before: Offset) -> Result<(), ErrorCode> {
        let is_decided = |status: &mut PartitionStatus, _| {
            if !status.role.is_leader || status.phase != Phase::Open {
                return Some(Err(ErrorCode::NotLeaderOrFollower));
            }
            (before <= status.start_in_sync).then_some(Ok(()))
        };
        self.status.until(Offset(i64::MAX), is_decided).await
    }
}

/// Disk errors.
impl Partition {
    /// Fails if the log directory is offline.
    fn check_writable(&self) -> Result<(), ErrorCode> {
        self.directory().health.failure().map_or(Ok(()), |_| Err(ErrorCode::KafkaStorageError))
    }

    fn refused(&self, error: &FileError) -> NotWritten {
        self.directory().health.on_refusal(error);
        Reason::StorageError.into()
    }

    fn not_appended(&self, error: &AppendError, log_start: Offset, now: Instant) -> NotWritten {
        let refusal = match error {
            AppendError::Storage(error) => {
                self.directory().health.refusals.write(now, |omitted_before| {
                    tracing::error!(partition = %self.name, omitted_before, "{error}");
                });
                return self.refused(error);
            }
            AppendError::Producer(ProducerRefusal::OutOfOrderSequence { .. })
            | AppendError::ImportOutOfOrder { .. } => Reason::OutOfOrder.with(error),
            AppendError::Producer(ProducerRefusal::InvalidProducerEpoch { .. }) => Reason::Fenced.with(error),
            AppendError::Producer(ProducerRefusal::InvalidTransactionState { .. }) => {
                Reason::NotInTransaction.with(error)
            }
            AppendError::Producer(ProducerRefusal::CoordinatorFenced { .. }) => {
                NotWritten { code: ErrorCode::TransactionCoordinatorFenced, ..Reason::Other.with(error) }
            }
            AppendError::LargerThanSegment { .. } => Reason::LargerThanSegment.with(error),
            AppendError::Batch(_) | AppendError::UnexpectedOffset { .. } => Reason::Corrupt.with(error),
        };
        NotWritten { log_start: Some(log_start), ..refusal }
    }
}
