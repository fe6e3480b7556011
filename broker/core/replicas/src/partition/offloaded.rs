//! The entry points of a partition for records that are only in tiered storage. `crate::tiered` does the work.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::compaction::Removals;
use ottla_commit_log::offload::Offloaded;
use ottla_commit_log::{FileError, Log, ReadLimits};
use ottla_tiering::{Lineage, Retention};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};
use ottla_waiting::Inbox;
use ottla_wire::ErrorCode;

use super::outline::BATCHES_MAX;
use super::{
    Fetched, Isolation, OffsetSpec, Outline, Partition, PartitionRequest, PartitionStatus, Phase, Read, Scope, Wanted,
    outline_batches,
};
use crate::counts::RemoteCount;
use crate::tiered::{Batches, Miss, Notify, Tiered};

impl Partition {
    /// Returns whether an offset is only in tiered storage.
    pub fn is_offloaded(&self, offset: Offset) -> bool {
        self.status.read(|status| (status.log_start..status.local_start).contains(&offset))
    }

    /// Like [`Partition::outline`], for an offloaded offset. Never blocks: while the records are loading, it returns
    /// `None` and later puts the key into the inbox.
    ///
    /// # Errors
    /// When the offset was deleted meanwhile, or the store cannot be read.
    pub fn outline_offloaded(
        self: &Arc<Self>,
        wanted: Range<i64>,
        isolation: Isolation,
        limits: ReadLimits,
        notify: (&Arc<Inbox>, u32),
    ) -> Result<Option<Outline>, ErrorCode> {
        let found = match self.read_offloaded(Offset(wanted.start), isolation, limits, notify) {
            Ok(Some(found)) => found,
            Ok(None) | Err(Miss::Loading) => return Ok(None),
            Err(Miss::Failed(code)) => return Err(code),
        };
        let aborted = if isolation == Isolation::ReadCommitted { found.aborted().collect() } else { Vec::new() };
        let count = found.headers().partition_point(|header| header.base_offset.0 < wanted.end).clamp(1, BATCHES_MAX);
        Ok(Some(Outline { batches: outline_batches(&found.headers()[..count], aborted), span: found.span }))
    }

    /// Returns whether a fetch is valid and needs tiered storage, without locking the log.
    pub(crate) fn reads_offloaded(&self, asked: &PartitionRequest, scope: Scope) -> bool {
        let Some(remote) = &self.remote else { return false };
        if scope.isolation == Isolation::Replicate || !self.is_offloaded(asked.offset) {
            return false;
        }
        let (status, offloaded, last) = (self.status(), remote.offloaded(), asked.last_fetched_epoch);
        let end_of_last = offloaded.epochs.end_of(last, offloaded.end);
        let agrees =
            last == LeaderEpoch::NONE || end_of_last.is_some_and(|(epoch, end)| epoch == last && asked.offset <= end);
        let is_ready = status.phase == Phase::Open && !status.awaits_refresh();
        agrees && is_ready && self.check_reader(&status, asked.current_epoch, scope).is_ok()
    }

    /// Serves a valid fetch from tiered storage, or returns `None` while the records are loading.
    pub(crate) fn fetch_offloaded(
        self: &Arc<Self>,
        asked: &PartitionRequest,
        isolation: Isolation,
        bytes_max: u32,
        at_least_one: bool,
        notify: Notify<'_>,
    ) -> Option<Fetched> {
        let (status, seen) = self.read_and_mark();
        let mut read = status.empty(seen.mark);
        let upper_bound = self.upper_bound(&read, isolation);
        let limits = ReadLimits { upper_bound, bytes_max: bytes_max.min(asked.bytes_max), at_least_one };
        let found = match self.read_offloaded(asked.offset, isolation, limits, notify) {
            Ok(found) => found,
            Err(Miss::Loading) => return None,
            Err(Miss::Failed(code)) => return Some(Fetched { read: Read::failed(code), span: None, seen }),
        };
        let aborted = found.iter().flat_map(Batches::aborted).map(|one| (one.producer.0, one.first_offset));
        read.aborted = (isolation == Isolation::ReadCommitted).then(|| aborted.collect());
        read.length = found.as_ref().map_or(0, |found| found.span.length);
        Some(Fetched { read, span: found.map(|found| found.span), seen })
    }

    fn read_offloaded(
        self: &Arc<Self>,
        offset: Offset,
        isolation: Isolation,
        limits: ReadLimits,
        notify: Notify<'_>,
    ) -> Result<Option<Batches>, Miss> {
        if offset < self.status().log_start {
            return Err(Miss::Failed(ErrorCode::OffsetOutOfRange));
        }
        let read = Tiered::of(self).ok_or(Miss::UNAVAILABLE)?.read(offset, isolation, limits, notify);
        match &read {
            Ok(None) | Err(Miss::Loading) => return read,
            Ok(Some(found)) => self.counts.add_remote(RemoteCount::FetchedBytes, found.span.length.into()),
            Err(Miss::Failed(_)) => self.counts.add_remote(RemoteCount::FailedFetches, 1),
        }
        self.counts.add_remote(RemoteCount::Fetches, 1);
        read
    }

    /// Returns whether the partition may have objects in tiered storage.
    pub(crate) fn uses_tiering(&self) -> bool {
        let (tiering, status) = (self.settings.load().tiering, self.status());
        tiering.is_enabled || tiering.deletes_on_disable || status.log_start < status.local_start
    }

    /// Publishes the offloaded part of the log, if one of its bounds has moved.
    pub(super) fn show_offloaded(&self, before: &PartitionStatus, log: &Log) {
        if let Some(remote) = &self.remote
            && (before.log_start, before.local_start) != (log.partition_start(), log.log_start())
        {
            remote.on_trimmed(log);
        }
    }

    /// Returns whether a lookup could find an offloaded record.
    pub(super) fn may_be_offloaded(&self, spec: OffsetSpec) -> bool {
        let has_offloaded = || self.status.read(|status| status.log_start < status.local_start);
        match spec {
            OffsetSpec::Time(time) => {
                has_offloaded() && !self.remote.as_ref().is_some_and(|remote| remote.is_older_than(time))
            }
            OffsetSpec::MaxTimestamp => has_offloaded(),
            _ => false,
        }
    }

    /// Returns the first offset that is not known to be in tiered storage, if the topic is tiered.
    pub(crate) fn first_unstored(&self, log: &Log) -> Option<Offset> {
        let remote = self.remote.as_ref().filter(|_| self.settings.load().tiering.is_enabled)?;
        Some(remote.catalog().stored_end(&Lineage::of(log, log.high_watermark()), log.log_start()))
    }

    /// Gives up a leader's offloaded records that are beyond the retention. It needs no store. `is_complete` says that
    /// the store lacks whatever the catalog lacks.
    pub(crate) fn retain_offloaded(
        &self,
        log: &mut Log,
        wall: Option<Timestamp>,
        is_complete: bool,
    ) -> Result<(), FileError> {
        let settings = self.settings.load();
        if !(log.has_offloaded() && self.is_leader() && settings.log.cleanup_deletes) {
            return Ok(());
        }
        let retention = Retention { ms: settings.log.retention_ms, bytes: settings.log.retention_bytes };
        let catalog = self.remote.as_ref().map(|remote| remote.catalog()).unwrap_or_default();
        let offloaded = Lineage::of(log, log.log_start());
        let latest = log.offloaded_latest().or_else(|| catalog.latest(&offloaded)).unwrap_or_else(|| {
            // The records arrived before the local ones. Those that may still be readable get the benefit of the doubt.
            let ahead_ms = if is_complete { 0 } else { settings.rules.timestamp_after_max_ms };
            let arrived = Timestamp(log.first_written().0.saturating_add(ahead_ms));
            catalog.all_pieces(&offloaded).fold(arrived, |latest, piece| latest.max(piece.segment.latest))
        });
        let local_bytes = log.bytes_from_start();
        log.advance_log_start(match retention.is_exceeded(latest, local_bytes, wall) {
            true => offloaded.end,
            false => catalog.decide_start(&offloaded, local_bytes, retention, wall, is_complete),
        })
    }

    /// Drops the offloaded part of a topic that is not tiered: its segments were removed by hand. The metadata must be
    /// current, and no store may have objects of the partition.
    pub(crate) fn drop_false_offloaded(&self, log: &mut Log) -> Result<(), FileError> {
        if !log.has_offloaded() || self.settings.load().tiering.is_enabled {
            return Ok(());
        }
        tracing::warn!(partition = %self.name, start = log.log_start().0, "the oldest segments are missing, and the topic is not tiered; starting at the first segment");
        log.advance_log_start(log.log_start())
    }

    /// Returns whether the leader of an epoch may have removed the tombstones of values that a follower has offloaded.
    /// A leader that has made it skip those records has offloaded all its removals, whatever it reports.
    pub(super) fn has_stale_offloaded(&self, log: &Log, removals: Option<Removals>, epoch: LeaderEpoch) -> bool {
        log.has_offloaded()
            && removals.is_some_and(|removals| removals.are_missed(log.log_end(), log.removals()))
            && self.remote.as_ref().is_some_and(|remote| remote.skipped_in.load(Ordering::Acquire) != epoch.0)
    }

    /// Continues a follower's log after the offloaded part of its leader's, unless the fetch is outdated.
    pub(crate) fn continue_after(&self, asked: &Wanted, part: Offloaded, now: Now) -> Result<(), FileError> {
        let continued = self.trim(|log| {
            let role = self.status().role;
            if role.is_leader || role.epoch != asked.leader_epoch || part.end <= log.log_end() {
                return Ok(());
            }
            tracing::info!(partition = %self.name, start = part.end.0, "continuing the log after the records in tiered storage");
            log.continue_after(part, now)
        });
        self.refresh();
        continued.unwrap_or(Ok(())).and_then(|()| self.sync_all())
    }
}
