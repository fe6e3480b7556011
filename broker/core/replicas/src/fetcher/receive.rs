//! Applies a leader's response to one partition, and accounts for it in the throttles.

use std::sync::Arc;

use ottla_commit_log::compaction::Removals;
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Now, Offset};
use ottla_waiting::MaybeReady;
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::{ErrorCode, Records};

use crate::counts::BrokerCount;
use crate::partition::{Copied, Partition, Wanted};
use crate::replicas::Replicas;
use crate::tiered::Tiered;

impl Replicas {
    /// Returns how long a throttle delays the next fetch of a partition. In-sync replicas are never throttled, because
    /// producers would wait for them.
    pub(super) fn throttle_pause(&self, partition: &Partition, now: Instant) -> Option<Duration> {
        let is_configured = self.throttles.follower.rate().is_some()
            && partition.settings.load().throttled_from_leader.contains(partition.index())
            && !partition.has_in_sync(self.env.node_id());
        let configured = is_configured.then(|| self.throttles.follower.pause(now)).flatten();
        configured.max(partition.is_throttled_move().then(|| self.moves.receiving.throttle.pause(now)).flatten())
    }

    /// Passes the leader's response to a partition. Returns false if its replication must pause.
    pub(super) fn take(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        asked: Wanted,
        received: &PartitionData<'_>,
        now: Now,
    ) -> MaybeReady<bool> {
        let log_start = Offset(received.log_start_offset);
        let is_out_of_range = received.error_code == ErrorCode::OffsetOutOfRange.code() && Offset(0) <= log_start;
        if received.error_code == ErrorCode::OffsetMovedToTieredStorage.code() {
            Tiered::skip_offloaded(partition, asked, log_start);
        }
        if received.error_code != 0 && !is_out_of_range {
            let code = ErrorCode::from_code(received.error_code);
            tracing::debug!(partition = %partition.name, "the leader returned an error: {}", code.name());
            return MaybeReady::Now(false);
        }
        let records: &[u8] = match &received.records {
            Some(Records::Bytes(records)) => records,
            _ => &[],
        };
        self.counts.add(BrokerCount::ReplicatedIn, records.len() as u64);
        partition.seat.on_response(Offset(received.high_watermark));
        let diverging = (LeaderEpoch(received.diverging_epoch.epoch), Offset(received.diverging_epoch.end_offset));
        if partition.settings.load().throttled_from_leader.contains(partition.index()) {
            self.throttles.follower.on_copied(records.len() as u64, now.instant);
        }
        let copied = Copied {
            high_watermark: Offset(received.high_watermark),
            log_start,
            diverging: Some(diverging).filter(|(epoch, _)| LeaderEpoch(0) <= *epoch),
            is_out_of_range: is_out_of_range || partition.is_unverifiable(&asked, log_start),
            removals: Removals::reported(received.removed_before, received.removal_stamp),
            records,
        };
        if let Some(charged) = partition.charge_fetched(asked.offset, &copied) {
            self.moves.receiving.on_copied(records.len() as u64, charged, now.instant);
        }
        let take = |_: &_| partition.take_copies(&self.env.disks, &asked, copied, now);
        match (!partition.may_sync(&asked, &copied)).then(|| partition.now(&self.env.disks, take)).flatten() {
            Some(is_healthy) => MaybeReady::Now(is_healthy),
            None => partition
                .take_copies_later(&self.env.disks, asked, copied, now)
                .map_or(MaybeReady::Now(false), MaybeReady::Later),
        }
    }
}
