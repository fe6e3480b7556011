//! A follower that needs records which its leader has offloaded. It continues at the end of a remote segment instead,
//! with the leader epochs and the producers from that segment's index.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_peers::PeerError;
use ottla_tiering::{Lineage, Segment};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use super::{Failure, RETRY, Tiered};
use crate::partition::{Partition, Wanted};
use crate::replicas::Replicas;

/// Special timestamps of ListOffsets.
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;

impl Replicas {
    /// Handles OFFSET_MOVED_TO_TIERED_STORAGE in the background. `start` is the leader's log start offset.
    pub(crate) fn skip_offloaded(self: &Arc<Self>, partition: &Arc<Partition>, asked: Wanted, start: Offset) {
        // With metadata that lags behind the leader's, the next round would take the topic for disabled.
        let tiered = Tiered::of(partition).filter(|_| partition.settings.load().tiering.is_enabled);
        let Some(tiered) = tiered.filter(|one| !one.remote.is_skipping.swap(true, Ordering::AcqRel)) else { return };
        let this = Arc::clone(self);
        self.disks.runtime().spawn(Box::pin(async move {
            if let Err(failure) = this.try_skip(&tiered, asked, start).await {
                tiered.report("continue after the records in", &failure);
            }
            this.disks.sleep(RETRY).await;
            tiered.remote.is_skipping.store(false, Ordering::Release);
        }));
    }

    async fn try_skip(&self, tiered: &Tiered, asked: Wanted, start: Offset) -> Result<(), Failure> {
        let (remote, partition) = (&tiered.remote, &tiered.partition);
        let (local_start, _) = self.ask_leader(partition, asked.leader_epoch, EARLIEST_LOCAL).await?;
        let (last, epoch) = self.ask_leader(partition, asked.leader_epoch, LATEST_TIERED).await?;
        let catalog = remote.list().await?;
        let missing = || Failure::Damaged(format!("a segment up to offset {last} in {}", remote.folder.segments()));
        // Logs that share a record share all before it, so this segment has the leader's epochs.
        let has_last = |one: &&Segment| one.run.epoch == epoch && (one.run.base..one.run.end).contains(&last);
        let latest = catalog.segments().iter().find(has_last).ok_or_else(missing)?;
        let lineage = Lineage { epochs: remote.read_index(latest).await?.state.epochs, end: last.next() };
        let segment = match tiered.tier.config(|config| config.follows_from_last_tiered) {
            true => catalog.continuations(&lineage, local_start).next_back(),
            false => catalog.continuations(&lineage, local_start).next(),
        };
        let mut part = remote.read_index(segment.ok_or_else(missing)?).await?.state;
        if part.end <= start {
            return Err(Failure::Outdated);
        }
        part.epochs.truncate_from_start(start);
        tiered.on_disk(move |this| Ok(this.partition.continue_after(&asked, part, this.tier.now())?)).await
    }

    async fn ask_leader(
        &self,
        partition: &Partition,
        epoch: LeaderEpoch,
        timestamp: i64,
    ) -> Result<(Offset, LeaderEpoch), PeerError> {
        let address = partition.status().role.leader.and_then(|leader| self.view.address_of(leader));
        let address = address.ok_or(PeerError::Refused(ErrorCode::LeaderNotAvailable))?;
        let asked =
            ListOffsetsPartition { partition_index: partition.index().0, current_leader_epoch: epoch.0, timestamp };
        let topic = ListOffsetsTopic { name: partition.name.topic.as_str().into(), partitions: vec![asked].into() };
        let request = ListOffsetsRequest {
            replica_id: NodeId::NONE.0,
            topics: vec![topic].into(),
            ..ListOffsetsRequest::default()
        };
        let timeout = self.view.config().replication.socket_timeout;
        let answer = self.peers.send(&address, &request, timeout).await?;
        let response: ListOffsetsResponse<'_> = answer.read()?;
        match response.topics.iter().next().and_then(|topic| topic.partitions.iter().next()) {
            Some(listed) if listed.error_code == 0 => Ok((Offset(listed.offset), LeaderEpoch(listed.leader_epoch))),
            Some(listed) => Err(PeerError::Refused(ErrorCode::from_code(listed.error_code))),
            None => Err(PeerError::Refused(ErrorCode::UnknownTopicOrPartition)),
        }
    }
}
