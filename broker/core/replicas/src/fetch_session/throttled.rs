//! The leader's side of replication throttles: how much a fetch may read, and what its response is charged.
//!
//! Kafka's configured throttle and the broker's own throttle for [moves](crate::moves) both apply.

use ottla_vocabulary::{Duration, Offset};

use crate::counts::BrokerCount;
use crate::partition::{Follower, Partition};
use crate::replicas::Replicas;

/// How much of a partition a fetch may read now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowance {
    pub(super) bytes: u64,
    /// How long a throttle stays closed. Until then, not even the first batch may exceed `bytes`.
    pub(super) pause: Option<Duration>,
}

impl Replicas {
    /// Returns how much a reader may get from `offset` on, when its response already has `response_bytes`.
    pub(super) fn allowance(
        &self,
        partition: &Partition,
        follower: Option<Follower>,
        offset: Offset,
        response_bytes: u64,
    ) -> Allowance {
        const UNLIMITED: Allowance = Allowance { bytes: u64::MAX, pause: None };
        let Some(Follower { node, .. }) = follower else { return UNLIMITED };
        let now = || self.env.now().instant;
        if self.throttles.leader.rate().is_some()
            && partition.settings.load().throttled_to_followers.contains(partition.index())
            && !partition.has_in_sync(node)
            && let Some(pause) = self.throttles.leader.pause(now())
        {
            return Allowance { bytes: 0, pause: Some(pause) };
        }
        let Some(credit) = partition.credit_of(node, offset) else { return UNLIMITED };
        let throttle = &self.moves.sending.throttle;
        let now = now();
        let pause = throttle.pause(now);
        let step = if pause.is_some() { 0 } else { throttle.step_bytes(now).saturating_sub(response_bytes) };
        Allowance { bytes: credit.saturating_add(step), pause }
    }

    /// Counts the bytes of a partition in a fetch response.
    pub(super) fn on_sent(&self, partition: &Partition, follower: Option<Follower>, bytes: u64) {
        // Replication does not count as bytes out.
        let bytes_out = if follower.is_some() { 0 } else { bytes };
        partition.counts.fetched(bytes_out);
        if bytes == 0 {
            return;
        }
        partition.on_fetched(bytes_out);
        let Some(Follower { node, .. }) = follower else { return };
        self.counts.add(BrokerCount::ReplicatedOut, bytes);
        let now = || self.env.now().instant;
        if partition.settings.load().throttled_to_followers.contains(partition.index()) {
            self.throttles.leader.on_copied(bytes, now());
        }
        if let Some(charged) = partition.charge_sent(node, bytes) {
            self.moves.sending.on_copied(bytes, charged, now());
        }
    }
}
