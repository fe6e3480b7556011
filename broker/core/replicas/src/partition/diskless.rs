//! A leader's partition of a diskless topic: how its records travel, and reading them for a parcel.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_commit_log::{Log, NewBatch, ReadLimits};
use ottla_parcels::{Ledger, PARCEL_BYTES_MAX, Pointer, Route, Run};
use ottla_records::{BatchHeader, HEADER_BYTES};
use ottla_vocabulary::{Instant, LeaderEpoch, NodeId, Offset};
use ottla_waiting::{Seen, Woken};
use ottla_wire::ErrorCode;

use super::{Partition, PartitionRequest, Phase, Read};
use crate::diskless::Courier;
use crate::produce::Relayed;
use crate::replicas::Replicas;
use crate::settings::TopicSettings;

impl Partition {
    /// Decides how the records that a follower asks for travel, and lists new ones for the next packing. Also returns
    /// a read without records, and the state to watch from. Returns `None` if the store has no part in this fetch.
    pub(crate) fn route(
        self: &Arc<Self>,
        replicas: &Replicas,
        asked: &PartitionRequest,
    ) -> Option<(Route, Read, Seen)> {
        if !self.settings.load().is_diskless {
            return None;
        }
        let appended = self.appended.seen(); // taken first, so that no later append or upload is missed
        let (status, Seen { mark: high_watermark, .. }) = self.read_and_mark();
        let epoch = status.role.epoch;
        let leads = status.phase == Phase::Open && !status.has_failed && status.role.is_leader;
        // Only the log can tell whether a follower with another last epoch has diverged.
        let agrees = asked.current_epoch == epoch && asked.last_fetched_epoch == status.last_epoch;
        let is_recent = (high_watermark.max(status.local_start)..status.log_end).contains(&asked.offset);
        if !(leads && agrees && is_recent) {
            return None;
        }
        let courier = replicas.courier.as_ref().filter(|courier| courier.admits())?;
        let now = replicas.env.now().instant;
        let (must_list, route) = self.with_ledger(|ledger| {
            (ledger.on_fetch(epoch, asked.offset..status.log_end), ledger.route(epoch, asked.offset, now))
        });
        if must_list {
            courier.list(self);
        }
        Some((route, status.empty(high_watermark), appended))
    }

    /// Returns whether followers may get new records late, and a commit can follow when they have them.
    pub fn delays_followers(&self) -> bool {
        let settings = self.settings.load();
        settings.is_diskless && {
            let role = self.status().role;
            settings.in_sync_min.min(role.in_sync_cap).max(2) <= role.in_sync
        }
    }

    /// Spares a marker the wait for a packing, because the producer's next transaction waits for its commit.
    pub(super) fn offer_marker(&self, offset: Offset) {
        if self.settings.load().is_diskless {
            let (status, seen) = self.read_and_mark();
            if self.with_ledger(|ledger| ledger.on_marker(status.role.epoch, offset, seen.mark)) {
                drop(self.wake_followers());
            }
        }
    }

    /// Spares a relayed batch, which has just been appended at an offset, a second window and a second upload.
    pub(super) fn offer_relayed(
        &self,
        log: &Log,
        (batch, base_offset, epoch): (NewBatch<'_>, Offset, LeaderEpoch),
        relayed: &Relayed,
        now: Instant,
    ) {
        let header = BatchHeader { base_offset, partition_leader_epoch: epoch, ..batch.header };
        // Bytes after the batch are in the parcel, but not in the log.
        let pointer = relayed.pointer.filter(|pointer| pointer.length as usize == HEADER_BYTES + batch.records.len());
        let pointer = pointer.map(|pointer| Pointer { header: Some(header.to_bytes()), ..pointer });
        let offsets = base_offset..header.next_offset();
        self.with_ledger(|ledger| ledger.on_relayed(epoch, offsets, pointer, log.high_watermark(), now));
    }

    /// Lets the records that wait for a packing travel at once, if the allowance covers them all. Blocks on the disk.
    pub(crate) fn offer_waiting(&self, courier: &Courier) {
        let offered = self.serve(LeaderEpoch::NONE, |state, role| {
            let log = &mut state.log;
            let from = self.with_ledger(|ledger| ledger.first_waiting(role.epoch, log.high_watermark()));
            let limits = ReadLimits { upper_bound: log.log_end(), bytes_max: PARCEL_BYTES_MAX, at_least_one: true };
            // The read of a follower's fetch reports an error.
            let span = log.read(from, limits).ok().flatten();
            let is_covered = span.is_some_and(|span| !span.has_more && courier.take_allowance(span.length));
            if is_covered {
                self.with_ledger(|ledger| ledger.end_packing(role.epoch, limits.upper_bound));
            }
            Ok::<_, ErrorCode>(is_covered)
        });
        if matches!(offered, Ok(true)) {
            drop(self.wake_followers());
        }
    }

    /// Returns the end of a follower's read. Records that travel as bytes must not take those of parcels along.
    pub(super) fn end_for_follower(&self, log: &Log, epoch: LeaderEpoch, offset: Offset) -> Offset {
        let is_recent = self.settings.load().is_diskless && log.high_watermark() <= offset;
        let end = is_recent.then(|| self.with_ledger(|ledger| ledger.end_of_bytes(epoch, offset)));
        end.flatten().unwrap_or(log.log_end())
    }

    /// Returns whether the topic is diskless, or has been since this broker started.
    pub fn may_have_stand_ins(&self) -> bool {
        self.settings.load().is_diskless || self.ledger.lock().is_some()
    }

    /// Replaces the settings. A topic that was diskless keeps a ledger, because stand-ins may still hold its batches.
    pub(super) fn replace_settings(&self, settings: TopicSettings) {
        if self.settings.load().is_diskless {
            self.with_ledger(|_| ());
        }
        self.settings.store(Arc::new(settings));
    }

    pub(crate) fn with_ledger<T>(&self, act: impl FnOnce(&mut Ledger) -> T) -> T {
        act(self.ledger.lock().get_or_insert_default())
    }

    /// Returns the nodes that have a replica, sorted.
    pub(crate) fn replica_set(&self) -> Vec<NodeId> {
        let mut nodes = self.followers.with(|followers| followers.replicas().to_vec());
        nodes.sort();
        nodes
    }

    /// Returns the fetches that wait for records.
    pub(crate) fn wake_followers(&self) -> Woken {
        self.appended.update_and_wake(|()| ()).1
    }

    /// Reads offsets as the leader of an epoch, and takes their bytes from `room`. Stops when that is used up, and at an
    /// error, which the read of the follower's fetch then reports. Blocks on the disk.
    pub(crate) fn read_runs(&self, epoch: LeaderEpoch, offsets: Range<Offset>, room: &AtomicU64) -> Vec<Run> {
        let read = |from: Offset| {
            let bytes_max = room.load(Ordering::Relaxed).min(PARCEL_BYTES_MAX.into()) as u32;
            let limits = ReadLimits { upper_bound: offsets.end, bytes_max, at_least_one: true };
            let span = self.serve(epoch, |state, _| Ok::<_, ErrorCode>(state.log.read(from, limits))).ok()?.ok()??;
            room.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(span.length.into()))
                .ok()?;
            Run::new(from, span.read().ok()?)
        };
        let (mut runs, mut from) = (Vec::new(), offsets.start);
        while let Some(run) = (from < offsets.end).then(|| read(from)).flatten() {
            from = run.end();
            runs.push(run);
        }
        runs
    }
}
