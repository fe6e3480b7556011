//! How far a share group has read: the start offsets from the share coordinators, and the lag behind the high
//! watermarks of the partitions' leaders (KIP-1226).

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_groups::consumer::change::{PartitionId, Partitions, by_topic};
use ottla_groups::progress::GroupProgress;
use ottla_peers::accepted;
use ottla_replicas::partition::{Isolation, OffsetSpec};
use ottla_share_state::{Request, ShareKey, ShareState};
use ottla_vocabulary::{Duration, GroupId, Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, Timestamp};
use ottla_waiting::{BoxFuture, all};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use super::ShareGroups;
use crate::share_states::locate;

/// The timestamp with which ListOffsets asks for the high watermark.
const LATEST: i64 = -1;

/// The time that leaders get even if one share coordinator has used up the deadline.
const LEADER_TIMEOUT_MIN: Duration = Duration::from_secs(5);

/// The progress of a share group in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareProgress {
    /// The offset below which all records are finished, or [`Offset::NONE`].
    pub start_offset: Offset,
    /// The epoch of the leader that last read the state.
    pub leader_epoch: LeaderEpoch,
    /// The number of unfinished records, if it is known.
    pub lag: Option<i64>,
}

type Ends = Vec<(PartitionId, Result<Offset, ErrorCode>)>;

impl ShareGroups {
    /// Returns the progress of a group in each partition. The group need not be coordinated here.
    pub async fn progress(
        self: &Arc<Self>,
        group: &GroupId,
        partitions: Partitions,
        deadline: Instant,
    ) -> BTreeMap<PartitionId, Result<ShareProgress, ErrorCode>> {
        let requests = partitions.iter().map(|partition| (*partition, Request::Summarize)).collect();
        let states = self.call_each(group, requests, deadline).await;
        let has_lag = |state: &ShareState| state.start_offset != Offset::NONE && 0 <= state.delivery_complete_count;
        let (image, mut by_leader) = (self.view.image(), BTreeMap::<NodeId, Partitions>::new());
        for (&(topic, index), state) in partitions.iter().zip(&states) {
            let leader = image.topics.partition(topic, index).and_then(|partition| partition.leader);
            if let Some(leader) = leader.filter(|_| state.as_ref().is_ok_and(has_lag)) {
                by_leader.entry(leader).or_default().insert((topic, index));
            }
        }
        let ask = |(leader, led)| Box::pin(Arc::clone(self).ends(leader, led, deadline)) as BoxFuture<Option<Ends>>;
        let asked = by_leader.into_iter().map(ask).collect();
        let ends: BTreeMap<_, _> = all(asked).await.into_iter().flatten().flatten().collect();
        let progress = |partition, state: ShareState| {
            let end = has_lag(&state).then(|| *ends.get(&partition).unwrap_or(&Err(ErrorCode::LeaderNotAvailable)));
            let finished = state.start_offset.0.saturating_add(state.delivery_complete_count.into());
            let lag = end.transpose()?.map(|end| end.0.saturating_sub(finished).max(0));
            Ok(ShareProgress { start_offset: state.start_offset, leader_epoch: state.leader_epoch, lag })
        };
        partitions
            .into_iter()
            .zip(states)
            .map(|(one, state)| (one, state.and_then(|state| progress(one, state))))
            .collect()
    }

    /// Adds the start offsets and finished records to the progress of share groups. Leaves out the partitions that have
    /// no start offset yet, or whose coordinator does not answer. No coordinator waits for another.
    pub async fn complete(self: &Arc<Self>, groups: &mut [(PartitionIndex, GroupProgress)], deadline: Instant) {
        let (image, mut by_coordinator) = (self.view.image(), BTreeMap::<_, (Vec<_>, Vec<_>)>::new());
        for (group_place, (_, group)) in groups.iter().enumerate() {
            for (topic_place, topic) in group.topics.iter().enumerate() {
                for &partition in topic.finished.keys() {
                    let key = ShareKey { group: group.id.clone(), topic_id: topic.id, partition };
                    let Some((coordinator, Some(_))) = locate(&image, &key) else { continue };
                    let (places, requests) = by_coordinator.entry(coordinator).or_default();
                    places.push((group_place, topic_place, partition));
                    requests.push((key, Request::Summarize));
                }
            }
        }
        let (mut places, mut asked) = (Vec::new(), Vec::<BoxFuture<_>>::new());
        for (some, requests) in by_coordinator.into_values() {
            let this = Arc::clone(self);
            places.extend(some);
            asked.push(Box::pin(async move { this.call_keys(requests, deadline).await }));
        }
        let states = all(asked).await;
        for ((group, topic, index), state) in places.into_iter().zip(states.into_iter().flatten()) {
            if let Some(state) = state.ok().filter(|state| Offset::ZERO <= state.start_offset) {
                let topic = &mut groups[group].1.topics[topic];
                topic.finished.insert(index, state.delivery_complete_count.max(0).into());
                topic.commits.insert(index, (state.start_offset, Timestamp::NONE));
            }
        }
    }

    /// Returns the high watermarks of a leader's partitions, or `None` if it does not answer.
    async fn ends(self: Arc<Self>, leader: NodeId, partitions: Partitions, deadline: Instant) -> Option<Ends> {
        let mut ends = Ends::new();
        if leader == self.view.identity.node_id {
            for one in partitions {
                let end =
                    self.replicas.list_offset(one, Isolation::ReadUncommitted, LeaderEpoch::NONE, OffsetSpec::Latest);
                ends.push((one, end.get().await.map(|listed| listed.offset)));
            }
            return Some(ends);
        }
        let image = self.view.image();
        let latest =
            |partition_index| ListOffsetsPartition { partition_index, current_leader_epoch: -1, timestamp: LATEST };
        let topics = by_topic(partitions).into_iter().filter_map(|(id, indexes)| {
            let name = image.topics.get(id)?.name.to_string().into();
            Some(ListOffsetsTopic { name, partitions: indexes.into_iter().map(latest).collect() })
        });
        let request = ListOffsetsRequest { replica_id: -1, topics: topics.collect(), ..ListOffsetsRequest::default() };
        let timeout = deadline.since(self.disks.runtime().now().instant).max(LEADER_TIMEOUT_MIN);
        let answer = self.peers.send(&self.view.address_of(leader)?, &request, timeout).await.ok()?;
        for topic in &answer.read::<ListOffsetsResponse<'_>>().ok()?.topics {
            let id = image.topics.by_text(&topic.name)?.id;
            for one in &topic.partitions {
                ends.push((
                    (id, PartitionIndex(one.partition_index)),
                    accepted(one.error_code).map(|()| Offset(one.offset)),
                ));
            }
        }
        Some(ends)
    }
}
