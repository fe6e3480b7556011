//! Changing a partition's log for clients: appending batches, and deleting records from its start.

use std::sync::Arc;

use ottla_commit_log::{AppendError, DeleteRecordsError, FileError, Log, NewBatch, Origin, ProducerRefusal};
use ottla_records::validate::Problem;
use ottla_records::{
    BatchError, BatchHeader, Decompressor, HEADER_BYTES, ProduceRules, Refusal, Rejection, validate_import,
    validate_inspected, validate_produce,
};
use ottla_schema_check::Check;
use ottla_vocabulary::{Instant, LeaderEpoch, NodeId, Now, Offset, Principal, Sequence, Timestamp, TopicPartition};
use ottla_waiting::Disks;
use ottla_waiting::backlog::Waiting;
use ottla_wire::ErrorCode;

use super::{Admission, Partition, PartitionStatus, Phase, Role, import};
use crate::openings::RefusedOpenings;
use crate::produce::{ProduceOptions, Relayed};
use crate::refusal_log::{RefusalLog, log_refusal};
use crate::replicas::Replicas;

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

/// Why a batch was not written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NotWritten {
    /// Kafka's error code.
    pub code: ErrorCode,
    /// A human-readable reason.
    pub message: Option<String>,
    /// The invalid records, each with its index in the batch and the reason.
    pub records: Vec<(i32, String)>,
    /// The log start offset, if it is known.
    pub log_start: Option<Offset>,
    /// The current leader, if the client has the wrong node or a stale epoch.
    pub leader: Option<(NodeId, LeaderEpoch)>,
}

impl From<ErrorCode> for NotWritten {
    fn from(code: ErrorCode) -> NotWritten {
        NotWritten { code, ..NotWritten::default() }
    }
}

impl NotWritten {
    /// Logs a refusal that has an explanation. The others, such as a change of the leader, are routine.
    fn log(&self, log: &RefusalLog, partition: &TopicPartition, now: Instant) {
        if let Some(message) = &self.message {
            log_refusal(log, partition, message, now);
        }
    }

    /// Returns the error of a batch that may have overtaken another one of its producer.
    pub(super) fn too_early(header: &BatchHeader) -> NotWritten {
        let message = format!(
            "A batch of producer {} before sequence {} may have gone to another broker. Send it again.",
            header.producer_id.0, header.base_sequence.0
        );
        // Every client retries this code. OUT_OF_ORDER_SEQUENCE_NUMBER is fatal in librdkafka if no batch is missing.
        NotWritten { message: Some(message), ..ErrorCode::NotEnoughReplicas.into() }
    }

    /// Returns the error of a replica that does not lead, with the leader that it knows.
    pub(super) fn not_leader(role: Role) -> NotWritten {
        NotWritten { leader: role.leader.map(|leader| (leader, role.epoch)), ..ErrorCode::NotLeaderOrFollower.into() }
    }
}

/// The origin of a batch and the conditions for appending it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Appender<'a> {
    pub(super) origin: Origin,
    pub(super) acks: Acks,
    /// The epoch since which this node must have led without interruption.
    pub(super) led_since: Option<LeaderEpoch>,
    pub(super) admission: Admission,
    /// Set for a client's batch.
    pub(super) client: Option<FromClient<'a>>,
}

/// How a client's batch has arrived.
#[derive(Clone, Copy, Debug)]
pub(super) struct FromClient<'a> {
    refused_openings: &'a RefusedOpenings,
    principal: Option<&'a Principal>,
    is_routed: bool,
    relayed: Option<&'a Relayed>,
    /// Its records were not recompressed.
    is_unchanged: bool,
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

impl Partition {
    /// Validates and appends a producer's batch. Returns `None` if it has an unknown schema id, unless the schemas were
    /// read for this batch, and if the decompressor was cut off.
    pub(crate) fn produce(
        self: &Arc<Self>,
        replicas: &Arc<Replicas>,
        bytes: &[u8],
        options: &ProduceOptions,
        has_read_schemas: bool,
        now: Now,
        decompressor: &mut Decompressor,
    ) -> Result<Option<Appended>, NotWritten> {
        let settings = self.settings.load();
        let rules = ProduceRules { produce_version: options.version, ..settings.rules };
        let follows = BatchHeader::parse(bytes).ok().and_then(|header| ottla_records::import::follows(&header));
        if follows.is_some() != settings.imports {
            self.counts.produce_failed(bytes.len() as u64, ErrorCode::InvalidRecord);
            let role = self.status().role;
            return Err(if role.is_leader {
                import::mismatch(&self.name.topic, &settings)
            } else {
                NotWritten::not_leader(role)
            });
        }
        let (valid, rejected) = match settings.schemas {
            _ if settings.imports => (validate_import(bytes, &rules, decompressor), None),
            None => (validate_produce(bytes, &rules, now.wall, decompressor), None),
            Some(schema_rules) => {
                let schemas = replicas.known_schemas(now.instant);
                let mut check = Check::new(&schemas, self.name.topic.as_str(), schema_rules);
                (validate_inspected(bytes, &rules, now.wall, decompressor, &mut check), check.finish())
            }
        };
        let appended = match (valid, rejected) {
            _ if decompressor.is_cut_off() => return Ok(None),
            (Ok(valid), None) => {
                let batch = NewBatch { header: valid.header, records: &valid.records };
                let ProduceOptions { acks, admission, .. } = *options;
                let origin = follows.map_or(Origin::Client, |follows| Origin::Import { follows });
                let client = FromClient {
                    refused_openings: &replicas.refused_openings,
                    principal: options.principal.as_ref(),
                    is_routed: options.is_routed,
                    relayed: options.relayed.as_ref().and_then(|relayed| relayed.get(&self.name)),
                    is_unchanged: valid.is_unchanged(),
                };
                let appender = Appender { origin, acks, led_since: None, admission, client: Some(client) };
                let appended = self.append(&replicas.disks, batch, appender, now);
                let appended = appended.inspect_err(|refused| refused.log(&replicas.refusals, &self.name, now.instant));
                appended.map_err(|refused| self.doubt_gap(refused, &batch.header, client, now))
            }
            (Ok(_), Some(_)) if !self.is_leader() => Err(NotWritten::not_leader(self.status().role)),
            (Ok(_), Some(rejected)) if rejected.may_be_stale && !has_read_schemas => return Ok(None),
            (Ok(_), Some(rejected)) => {
                let message = rejected.message(self.name.topic.as_str());
                log_refusal(&replicas.refusals, &self.name, &message, now.instant);
                let (message, log_start) = (Some(message), Some(self.status().log_start));
                Err(NotWritten { message, records: rejected.records, log_start, ..ErrorCode::InvalidRecord.into() })
            }
            (Err(refusal), _) => {
                replicas.counts.on_invalid(&refusal);
                let log_start = reports_log_start(&refusal).then(|| self.status().log_start);
                Err(NotWritten { log_start, ..refused(&refusal, &self.name, &replicas.refusals, now) })
            }
        };
        if appended.is_ok() {
            self.directory().health.backlog.on_progress();
        }
        self.count_append(bytes.len(), appended).map(Some)
    }

    /// Copies a batch that must wait before it is appended. Returns `None` if too many bytes wait for the disk already.
    pub fn hold(&self, batch: &[u8], acks: Acks, now: Instant) -> Option<Waiting> {
        self.directory().health.backlog.hold_batch(batch, acks != Acks::None, now)
    }

    /// Counts the outcome of an append. As in Kafka, that includes duplicates, markers and the coordinators' records.
    pub(super) fn count_append(
        &self,
        bytes: usize,
        outcome: Result<(Appended, u64), NotWritten>,
    ) -> Result<Appended, NotWritten> {
        let (appended, records) =
            outcome.inspect_err(|refused| self.counts.produce_failed(bytes as u64, refused.code))?;
        self.counts.produced(bytes as u64, records);
        Ok(appended)
    }

    /// Appends a batch of a local coordinator, if this node has led without interruption since `led_since`.
    ///
    /// # Errors
    /// Kafka's error code if the batch is refused or cannot be written.
    pub fn append_own(
        self: &Arc<Self>,
        disks: &Disks,
        batch: NewBatch<'_>,
        led_since: LeaderEpoch,
        admission: Admission,
        now: Now,
    ) -> Result<Appended, ErrorCode> {
        let appender = Appender {
            origin: Origin::Coordinator,
            acks: Acks::All,
            led_since: Some(led_since),
            admission,
            client: None,
        };
        self.count_append(HEADER_BYTES + batch.records.len(), self.append(disks, batch, appender, now))
            .map_err(|refused| refused.code)
    }

    /// Appends a batch. Returns its position and its number of records.
    pub(super) fn append(
        self: &Arc<Self>,
        disks: &Disks,
        batch: NewBatch<'_>,
        Appender { origin, acks, led_since, admission, client }: Appender<'_>,
        now: Now,
    ) -> Result<(Appended, u64), NotWritten> {
        let (settings, bytes) = (self.settings.load(), HEADER_BYTES + batch.records.len());
        let (appended, needs_sync, woken) = self.log.with(|slot| {
            let status = self.status();
            let role = status.role;
            if !role.is_leader || led_since.is_some_and(|since| since != role.led_since) {
                return Err(NotWritten::not_leader(role));
            }
            if acks == Acks::All && role.in_sync < settings.in_sync_min.min(role.in_sync_cap) {
                return Err(ErrorCode::NotEnoughReplicas.into());
            }
            self.check_writable()?;
            let state = slot.as_mut().ok_or_else(|| status.absence())?;
            state.guards.admit(admission, &batch.header, state.log.producers(), role.led_since)?;
            let log_start = state.log.partition_start();
            if let Some(client) = client {
                if origin == Origin::Client {
                    self.check_not_importing()?;
                    state.admit_producer(&batch.header, client.principal, role.replicas, now.instant)?;
                }
                self.check_opened(&state.log, &batch.header, client, (role, acks), now)?;
            }
            let skipped = if settings.imports { import::skip_marker(&state.log, &batch.header) } else { None };
            let appended = match skipped.map_or_else(|| state.log.append(batch, role.epoch, origin, now), Ok) {
                Ok(appended) => appended,
                Err(error) => {
                    drop(self.show(state)); // the error may have failed the log
                    // A failed log refuses all records, and only a failed directory makes another replica the leader.
                    if let Some(failure) =
                        state.log.failure().filter(|failure| 1 < role.in_sync && !failure.may_be_transient())
                    {
                        self.directory().health.fail(failure);
                    }
                    return Err(self.not_appended(&error, log_start, now.instant));
                }
            };
            state.guards.on_appended(&batch.header, admission);
            state.rolled |= appended.rolled;
            state.unsynced_since.get_or_insert(now.instant);
            let append_time = match settings.rules.timestamp_type {
                ottla_records::TimestampType::LogAppendTime => appended.duplicate_of.unwrap_or(now.wall),
                ottla_records::TimestampType::CreateTime => Timestamp::NONE,
            };
            let written = Written { base_offset: appended.base_offset, append_time, log_start };
            // A duplicate batch is acknowledged like the original, which may not be committed yet.
            let is_new = appended.duplicate_of.is_none() && batch.header.records_count != 0;
            let records = batch.header.records_count as u64;
            self.load.on_appended(if is_new { bytes } else { 0 });
            if let Some(FromClient { relayed: Some(relayed), is_unchanged: true, .. }) = client.filter(|_| is_new) {
                self.offer_relayed(&state.log, (batch, appended.base_offset, role.epoch), relayed, now.instant);
            }
            let (is_due, woken) = self.show(state);
            Ok((
                (Appended { written, last_offset: appended.last_offset, led_since: role.led_since }, records),
                is_due || state.log.needs_write_back(),
                woken,
            ))
        })?;
        drop(woken);
        if needs_sync {
            self.queue_sync(disks);
        }
        Ok(appended)
    }

    /// Checks again under the log's lock, because a restore may have closed the topic while a batch was validated. That
    /// batch would take the offsets of restored records.
    fn check_not_importing(&self) -> Result<(), NotWritten> {
        let settings = self.settings.load();
        if settings.imports { Err(import::mismatch(&self.name.topic, &settings)) } else { Ok(()) }
    }

    /// Fails if a batch would overtake the first one of its producer, or may overtake one that went to another broker.
    fn check_opened(
        &self,
        log: &Log,
        header: &BatchHeader,
        FromClient { refused_openings: refused, is_routed, relayed, .. }: FromClient<'_>,
        (role, acks): (Role, Acks),
        now: Now,
    ) -> Result<(), NotWritten> {
        let (producer, first_sequence) = (header.producer_id, header.base_sequence);
        if !header.has_producer_id() || log.producers().get(producer).is_some() {
            return Ok(());
        }
        if relayed.is_some_and(|relayed| relayed.follows_refusal)
            || refused.would_overtake(header, self.index(), now.instant)
        {
            let refusal =
                ProducerRefusal::OutOfOrderSequence { producer, first_sequence, last_sequence: Sequence::NONE };
            return Err(self.not_appended(&AppendError::Producer(refusal), log.partition_start(), now.instant));
        }
        // A client changes its broker after an election, but its stand-in at any time.
        let may_have_moved_at = if is_routed || self.may_have_stand_ins() {
            Some(now.instant)
        } else {
            // A hold may have refused more first batches than are remembered, so its end counts as an election.
            (LeaderEpoch(0) < role.led_since).then_some(role.elected_at).max(self.settings.load().released_at)
        };
        // With acks=0 nothing is retried.
        let demands_retry = |at| acks != Acks::None && refused.demands_retry(header, &self.name, at, now.instant);
        if may_have_moved_at.is_some_and(demands_retry) { Err(NotWritten::too_early(header)) } else { Ok(()) }
    }

    /// Turns the first refusal of a sequence into a retry, if a stand-in may still hold the batch before it. Java's client
    /// aborts its transaction if it hears of the gap after that batch has succeeded.
    fn doubt_gap(&self, error: NotWritten, header: &BatchHeader, client: FromClient<'_>, now: Now) -> NotWritten {
        let may_be_early = error.code == ErrorCode::OutOfOrderSequenceNumber
            && (client.is_routed || self.may_have_stand_ins())
            && client.refused_openings.demands_retry(header, &self.name, now.instant, now.instant);
        if may_be_early { NotWritten::too_early(header) } else { error }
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
        ErrorCode::KafkaStorageError.into()
    }

    fn not_appended(&self, error: &AppendError, log_start: Offset, now: Instant) -> NotWritten {
        let code = match error {
            AppendError::Storage(error) => {
                self.directory().health.refusals.write(now, |omitted_before| {
                    tracing::error!(partition = %self.name, omitted_before, "{error}");
                });
                return self.refused(error);
            }
            AppendError::Producer(refusal) => match refusal {
                ProducerRefusal::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
                ProducerRefusal::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
                ProducerRefusal::InvalidTransactionState { .. } => ErrorCode::InvalidTxnState,
                ProducerRefusal::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
            },
            AppendError::ImportOutOfOrder { .. } => ErrorCode::OutOfOrderSequenceNumber,
            AppendError::LargerThanSegment { .. } => ErrorCode::RecordListTooLarge,
            AppendError::Batch(_) | AppendError::UnexpectedOffset { .. } => ErrorCode::CorruptMessage,
        };
        NotWritten { message: Some(error.to_string()), log_start: Some(log_start), ..code.into() }
    }
}

fn refused(refusal: &Refusal, name: &TopicPartition, log: &RefusalLog, now: Now) -> NotWritten {
    let records = refusal.records.iter().map(|record| (record.index, record.message(name))).collect();
    let message = refusal.message(name);
    // Logged here because the administrator who must find the faulty client reads the broker's log, not the client's.
    log_refusal(log, name, &message, now.instant);
    NotWritten {
        code: ErrorCode::from_code(refusal.rejection().code()),
        message: Some(message),
        records,
        ..NotWritten::default()
    }
}

/// Returns whether Kafka's response includes the log start offset, as it does for a single batch with invalid records
/// or timestamps.
fn reports_log_start(refusal: &Refusal) -> bool {
    let is_one_batch = !matches!(
        refusal.problem,
        Problem::NoBatch { .. }
            | Problem::ManyBatches { .. }
            | Problem::Magic { .. }
            | Problem::Unreadable(BatchError::Partial { .. } | BatchError::Legacy { .. })
    );
    is_one_batch && matches!(refusal.rejection(), Rejection::InvalidRecord | Rejection::InvalidTimestamp)
}
