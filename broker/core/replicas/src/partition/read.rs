//! Reading a partition's log for clients: records, offsets, epochs and producers.

mod published;
mod retention;
mod search;

use std::sync::Arc;

use ottla_commit_log::compaction::Removals;
use ottla_commit_log::producer_state::ProducerEntry;
use ottla_commit_log::times::Scans;
use ottla_commit_log::{Log, ReadError, ReadLimits, Span};
use ottla_parcels::Pointer;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, PartitionIndex, ProducerId, Timestamp, TopicPartition, Uuid};
use ottla_waiting::{Inbox, Seen, Ticket};
use ottla_wire::ErrorCode;

use super::{LogState, Partition, PartitionStatus, Phase};

/// Which records a reader may see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Everything below the high watermark.
    ReadUncommitted,
    /// Everything below the first open transaction.
    ReadCommitted,
    /// Everything up to the log end, for followers.
    Replicate,
}

impl Isolation {
    /// Converts an isolation level from a request. Unknown values mean `ReadUncommitted`, as in Kafka.
    pub fn of(level: i8) -> Isolation {
        if level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted }
    }
}

/// Which records a fetch reads, and from which replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scope {
    /// Which records.
    pub isolation: Isolation,
    /// Whether a follower may serve the fetch, and not only the leader (KIP-392).
    pub any_replica: bool,
}

/// A partition as a fetch names it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The topic.
    pub topic: TopicKey,
    /// The partition index.
    pub partition: PartitionIndex,
}

/// A topic as a fetch names it: by id from version 13 on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TopicKey {
    /// By its id.
    Id(Uuid),
    /// By its name.
    Name(Arc<str>),
}

/// The fetch request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionRequest {
    /// The partition.
    pub place: Place,
    /// The offset of the first record.
    pub offset: Offset,
    /// The follower's log start offset.
    pub log_start: Offset,
    /// The byte limit for this partition.
    pub bytes_max: u32,
    /// The client's current leader epoch; −1 if unknown.
    pub current_epoch: LeaderEpoch,
    /// The epoch of the client's last record; −1 if there is none.
    pub last_fetched_epoch: LeaderEpoch,
}

/// The result of reading one partition, without the records.
#[derive(Clone, Debug, Default)]
pub struct Read {
    /// The error, if the read failed.
    pub code: ErrorCode,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The last stable offset.
    pub last_stable: Offset,
    /// The log start offset.
    pub log_start: Offset,
    /// The epoch and offset at which the reader's log diverges.
    pub diverging: Option<(LeaderEpoch, Offset)>,
    /// A snapshot that the reader must fetch first.
    pub snapshot: Option<(LeaderEpoch, Offset)>,
    /// The current leader, if the client has the wrong node or a stale epoch.
    pub leader: Option<(NodeId, LeaderEpoch)>,
    /// The preferred read replica. If it is set, nothing was read.
    pub preferred: Option<NodeId>,
    /// For `read_committed` readers, the producer id and first offset of each aborted transaction among the records.
    pub aborted: Option<Vec<(i64, Offset)>>,
    /// The length of the records in bytes.
    pub length: u32,
    /// The runs of parcels that a follower downloads instead of receiving records.
    pub pointers: Vec<Pointer>,
    /// The tombstones and markers that the log had lost when it was read.
    pub removals: Option<Removals>,
}

impl Read {
    /// Returns a failed read.
    pub fn failed(code: ErrorCode) -> Read {
        let none = Offset::NONE;
        Read { code, high_watermark: none, last_stable: none, log_start: none, ..Read::default() }
    }
}

/// Which offset of a partition is looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The first record with this timestamp or a later one.
    Time(Timestamp),
    /// The end of the records that the reader may see.
    Latest,
    /// The start of the log.
    Earliest,
    /// The record with the highest timestamp.
    MaxTimestamp,
    /// The local log start, which is the log start without tiered storage.
    EarliestLocal,
    /// The last offset in tiered storage.
    LatestTiered,
    /// The first offset waiting for upload to tiered storage.
    EarliestPendingUpload,
}

/// An offset that was looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListedOffset {
    /// The offset.
    pub offset: Offset,
    /// The record's timestamp, for lookups by time.
    pub timestamp: Timestamp,
    /// The epoch in which that record was written.
    pub epoch: LeaderEpoch,
}

impl ListedOffset {
    /// No such offset, which is not an error.
    pub const NOTHING: ListedOffset =
        ListedOffset { offset: Offset::NONE, timestamp: Timestamp::NONE, epoch: LeaderEpoch::NONE };
}

/// A registered watch on a partition.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Watch {
    /// Waits for appended records.
    Appended(Ticket),
    /// Waits for a higher high watermark.
    Committed(Ticket),
}

/// The result of a fetch from one partition.
#[derive(Debug)]
pub(crate) struct Fetched {
    pub(crate) read: Read,
    pub(crate) span: Option<Span>,
    /// The state to watch from for further data.
    pub(crate) seen: Seen,
}

impl Partition {
    /// Returns the end of the records that the reader of `read` may see.
    pub(crate) fn upper_bound(&self, read: &Read, isolation: Isolation) -> Offset {
        match isolation {
            Isolation::ReadUncommitted => read.high_watermark,
            Isolation::ReadCommitted => read.last_stable,
            Isolation::Replicate => self.status().log_end,
        }
    }

    /// Checks whether a fetch with this leader epoch may be served here.
    ///
    /// A follower that is not replicating, because it has no leader or its disk has failed, rejects consumers. They
    /// would otherwise wait for records that never arrive.
    pub(super) fn check_reader(
        &self,
        status: &PartitionStatus,
        known: LeaderEpoch,
        scope: Scope,
    ) -> Result<(), ErrorCode> {
        let role = status.role;
        if role.is_leader || !scope.any_replica || role.leader.is_none() {
            return role.check(known);
        }
        role.check_epoch(known)?;
        let has_failed = status.has_failed || self.directory().health.failure().is_some();
        if has_failed { Err(ErrorCode::KafkaStorageError) } else { Ok(()) }
    }

    /// Notifies an inbox when there may be data beyond `seen`: appended records for a follower, committed ones for a
    /// consumer.
    pub(crate) fn watch(&self, isolation: Isolation, seen: Seen, inbox: &Arc<Inbox>, key: u32) -> Watch {
        match isolation {
            Isolation::Replicate => Watch::Appended(self.appended.watch(seen, inbox, key)),
            Isolation::ReadUncommitted | Isolation::ReadCommitted => self.watch_committed(seen, inbox, key),
        }
    }

    /// Notifies an inbox when the high watermark passes `seen`.
    pub(crate) fn watch_committed(&self, seen: Seen, inbox: &Arc<Inbox>, key: u32) -> Watch {
        Watch::Committed(self.status.watch(seen, inbox, key))
    }

    pub(crate) fn unwatch(&self, watch: Watch) {
        match watch {
            Watch::Appended(ticket) => self.appended.unwatch(ticket),
            Watch::Committed(ticket) => self.status.unwatch(ticket),
        }
    }

    /// Reads from the partition.
    pub(crate) fn fetch(&self, asked: &PartitionRequest, scope: Scope, bytes_max: u32, at_least_one: bool) -> Fetched {
        self.log.with(|slot| self.fetch_locked(slot.as_mut(), asked, scope, bytes_max, at_least_one))
    }

    /// Like [`Partition::fetch`], but returns `None` if the lookups are not in the page cache.
    pub(crate) fn fetch_cached(
        &self,
        asked: &PartitionRequest,
        scope: Scope,
        bytes_max: u32,
        at_least_one: bool,
    ) -> Option<Fetched> {
        let near_end = self.log.with(|slot| {
            let state = slot.as_mut().filter(|state| state.log.is_near_end(asked.offset))?;
            Some(self.fetch_locked(Some(state), asked, scope, bytes_max, at_least_one))
        });
        near_end.or_else(|| {
            let is_cached = self.uncached(asked, bytes_max, at_least_one).is_none();
            is_cached.then(|| self.fetch(asked, scope, bytes_max, at_least_one))
        })
    }

    fn fetch_locked(
        &self,
        mut slot: Option<&mut LogState>,
        asked: &PartitionRequest,
        scope: Scope,
        bytes_max: u32,
        at_least_one: bool,
    ) -> Fetched {
        let isolation = scope.isolation;
        let appended = (isolation == Isolation::Replicate).then(|| self.appended.seen());
        let (status, seen) = self.status_to_serve(slot.as_deref_mut());
        let seen = appended.unwrap_or(seen);
        let role = status.role;
        if let Err(code) = self.check_reader(&status, asked.current_epoch, scope) {
            let reports_leader = matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
            let leader = role.leader.filter(|_| reports_leader).map(|leader| (leader, role.epoch));
            return Fetched { read: Read { leader, ..Read::failed(code) }, span: None, seen };
        }
        let Some(state) = slot else { return Fetched { read: Read::failed(status.absence()), span: None, seen } };
        let upper_bound = match isolation {
            Isolation::ReadUncommitted => state.log.high_watermark(),
            Isolation::ReadCommitted => state.log.last_stable_offset(),
            Isolation::Replicate => self.end_for_follower(&state.log, role.epoch, asked.offset),
        };
        let limits = ReadLimits { upper_bound, bytes_max: bytes_max.min(asked.bytes_max), at_least_one };
        let (read, span) = read(self, &mut state.log, role.epoch, asked, isolation, limits).unwrap_or_else(|error| {
            // A follower whose log ends before our log start needs to know where to continue.
            let log_start = if isolation == Isolation::Replicate { state.log.partition_start() } else { Offset::NONE };
            (Read { log_start, ..Read::failed(read_code(&error, &self.name)) }, None)
        });
        Fetched { read, span, seen }
    }

    /// Answers like [`Partition::list_offset`] for the start or the end of a healthy log, without locking it. Returns
    /// `None` if the log must be asked.
    pub(crate) fn published_offset(
        &self,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> Option<ListedOffset> {
        let (status, Seen { mark: high_watermark, .. }) = self.read_and_mark();
        let role = status.role;
        if status.phase != Phase::Open || status.has_failed || role.check(known).is_err() {
            return None;
        }
        let (offset, epoch) = match spec {
            OffsetSpec::Latest if self.lists_log_end(isolation) => (status.log_end, role.epoch),
            OffsetSpec::Latest if !status.knows_end(status.found_end, high_watermark) => return None,
            OffsetSpec::Latest if isolation == Isolation::ReadCommitted => (status.last_stable, role.epoch),
            OffsetSpec::Latest => (high_watermark, role.epoch),
            OffsetSpec::EarliestLocal if status.log_start < status.local_start => return None,
            OffsetSpec::Earliest | OffsetSpec::EarliestLocal => {
                let of_empty_log = (status.log_start == status.log_end).then_some(role.epoch);
                (status.log_start, status.start_epoch.or(of_empty_log).unwrap_or(LeaderEpoch::NONE))
            }
            _ => return None,
        };
        Some(ListedOffset { offset, epoch, ..ListedOffset::NOTHING })
    }

    /// Looks up an offset for a client whose leader epoch is `known`.
    ///
    /// # Errors
    /// When the partition is not led here in that epoch, or its log cannot be read. OFFSET_MOVED_TO_TIERED_STORAGE if
    /// the record may be offloaded: [`crate::Replicas::list_offset`] searches there too.
    pub fn list_offset(
        &self,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> Result<ListedOffset, ErrorCode> {
        let found = self.list_local_offset(isolation, known, spec)?;
        if self.may_be_offloaded(spec) { Err(ErrorCode::OffsetMovedToTieredStorage) } else { Ok(found) }
    }

    /// Returns whether the latest offset includes unreplicated records. Imports never count, because a cut-over takes the
    /// copy's end as proof that its records survive an election.
    fn lists_log_end(&self, isolation: Isolation) -> bool {
        isolation == Isolation::Replicate && !self.settings.load().imports
    }

    /// Looks up an offset in the local log. Fails if it leaves a slow scan in `scans`.
    fn try_local_offset(
        &self,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
        scans: &mut Scans,
    ) -> Result<ListedOffset, ErrorCode> {
        self.serve(known, |state, role| {
            let found_end = state.found_end;
            let log = &mut state.log;
            let end = match isolation {
                Isolation::ReadUncommitted | Isolation::Replicate => log.high_watermark(),
                Isolation::ReadCommitted => log.last_stable_offset(),
            };
            let at = |offset: Offset, epoch: LeaderEpoch| ListedOffset { offset, epoch, ..ListedOffset::NOTHING };
            let knows_end = self.status().knows_end(found_end, log.high_watermark());
            let of_record = |log: &Log, found: Option<ottla_commit_log::TimestampOffset>| match found {
                Some(found) if found.offset < end => Ok(ListedOffset {
                    offset: found.offset,
                    timestamp: found.timestamp,
                    epoch: log.epoch_of(found.offset).unwrap_or(LeaderEpoch::NONE),
                }),
                _ if knows_end => Ok(ListedOffset::NOTHING),
                _ => Err(ErrorCode::OffsetNotAvailable),
            };
            match spec {
                OffsetSpec::Latest if self.lists_log_end(isolation) => Ok(at(log.log_end(), role.epoch)),
                OffsetSpec::Latest if !knows_end => Err(ErrorCode::OffsetNotAvailable),
                OffsetSpec::Latest => Ok(at(end, role.epoch)),
                OffsetSpec::Earliest | OffsetSpec::EarliestLocal => {
                    let start = if spec == OffsetSpec::Earliest { log.partition_start() } else { log.log_start() };
                    // The first record of an empty log will be written in the current epoch.
                    let of_empty_log = (start == log.log_end()).then_some(role.epoch);
                    Ok(at(start, log.epoch_of(start).or(of_empty_log).unwrap_or(LeaderEpoch::NONE)))
                }
                OffsetSpec::LatestTiered | OffsetSpec::EarliestPendingUpload => {
                    let offset = self
                        .first_unstored(log)
                        .map(|first| Offset(first.0 - i64::from(spec == OffsetSpec::LatestTiered)));
                    let offset = offset.filter(|offset| log.partition_start() <= *offset);
                    Ok(offset
                        .map_or(ListedOffset::NOTHING, |offset| at(offset, log.epoch_of(offset).unwrap_or(role.epoch))))
                }
                OffsetSpec::Time(time) => {
                    let found = log.search_time(time, scans).map_err(|error| read_code(&error, &self.name))?;
                    of_record(log, found)
                }
                OffsetSpec::MaxTimestamp => {
                    let found = log.search_max_timestamp(scans).map_err(|error| read_code(&error, &self.name))?;
                    of_record(log, found)
                }
            }
        })
    }

    /// Returns the largest epoch not above `epoch`, with its end offset. Returns `None` if there is no such epoch.
    ///
    /// # Errors
    /// When this node is not the leader in the client's epoch.
    pub fn epoch_end(
        &self,
        known: LeaderEpoch,
        epoch: LeaderEpoch,
    ) -> Result<Option<(LeaderEpoch, Offset)>, ErrorCode> {
        self.serve(known, |state, role| {
            if epoch == role.epoch {
                return Ok(Some((epoch, state.log.log_end())));
            }
            Ok(end_of_epoch(&state.log, epoch, role.epoch))
        })
    }

    /// Describes the idempotent and transactional producers of the partition.
    ///
    /// # Errors
    /// When the partition is not led here.
    pub fn producers<T>(&self, form: impl Fn(ProducerId, &ProducerEntry) -> T) -> Result<Vec<T>, ErrorCode> {
        self.serve(LeaderEpoch::NONE, |state, _| {
            Ok(state.log.producers().producers().map(|(id, entry)| form(id, entry)).collect())
        })
    }
}

impl PartitionStatus {
    /// Returns whether clients may be told the end. A new or restarted leader may have a lower high watermark than the
    /// one that they have already seen (KIP-207).
    pub(crate) fn knows_end(&self, found_end: Offset, high_watermark: Offset) -> bool {
        self.led_from().is_some_and(|led_from| 1 == self.role.replicas || led_from.max(found_end) <= high_watermark)
    }

    /// Returns a read without records.
    pub(super) fn empty(&self, high_watermark: Offset) -> Read {
        let removals = (self.phase == Phase::Open).then_some(self.removals);
        Read { high_watermark, last_stable: self.last_stable, log_start: self.log_start, removals, ..Read::default() }
    }
}

/// Returns the largest epoch not above `epoch` in the log of the leader of `current`, with its end offset. An epoch
/// that left no records here ended before this leader began.
pub(super) fn end_of_epoch(log: &Log, epoch: LeaderEpoch, current: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
    let is_known = LeaderEpoch(0) <= epoch && epoch <= current;
    let latest = || log.last_epoch().unwrap_or(epoch);
    log.epoch_end_offset(epoch).or_else(|| is_known.then(|| (latest(), log.log_end())))
}

fn read(
    partition: &Partition,
    log: &mut Log,
    current: LeaderEpoch,
    asked: &PartitionRequest,
    isolation: Isolation,
    limits: ReadLimits,
) -> Result<(Read, Option<Span>), ReadError> {
    let last_stable = log.last_stable_offset();
    let mut told =
        Read { high_watermark: log.high_watermark(), last_stable, log_start: log.partition_start(), ..Read::default() };
    told.removals = Some(log.removals());
    if asked.last_fetched_epoch != LeaderEpoch::NONE {
        let Some((epoch, end)) = end_of_epoch(log, asked.last_fetched_epoch, current) else {
            return Ok((Read::failed(ErrorCode::OffsetOutOfRange), None));
        };
        if epoch < asked.last_fetched_epoch || end < asked.offset {
            told.diverging = Some((epoch, end));
            return Ok((told, None));
        }
    }
    if (told.log_start..log.log_start()).contains(&asked.offset) {
        return Ok((Read { log_start: told.log_start, ..Read::failed(ErrorCode::OffsetMovedToTieredStorage) }, None));
    }
    let (span, after) = match log.read_tail(asked.offset, limits) {
        Some((span, after)) => (Some(span), Some(after)),
        None => (log.read(asked.offset, limits)?, None),
    };
    if after.is_none() && span.as_ref().is_some_and(|span| !span.has_more) {
        log.keep_tail(&partition.directory().tails);
    }
    if isolation == Isolation::ReadCommitted {
        let aborted = match (&span, after) {
            (_, Some(after)) => log.aborted_transactions(asked.offset, after)?,
            (Some(span), None) => log.aborted_transactions_in(span, asked.offset, limits.upper_bound)?,
            (None, None) => Vec::new(),
        };
        told.aborted = Some(aborted.iter().map(|aborted| (aborted.producer.0, aborted.first_offset)).collect());
    }
    told.length = span.as_ref().map_or(0, |span| span.length);
    Ok((told, span))
}

pub(crate) fn read_code(error: &ReadError, name: &TopicPartition) -> ErrorCode {
    match error {
        ReadError::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
        ReadError::Deferred => ErrorCode::OffsetNotAvailable,
        ReadError::RecordTooLarge { .. } => ErrorCode::InvalidRecord,
        ReadError::Storage(error) => {
            tracing::error!(partition = %name, "{error}");
            ErrorCode::KafkaStorageError
        }
        ReadError::Corrupt { .. } => {
            tracing::error!(partition = %name, "{error}");
            ErrorCode::CorruptMessage
        }
    }
}
