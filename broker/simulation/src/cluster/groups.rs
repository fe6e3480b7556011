//! Checks committed offsets across coordinator changes. A fetch must return the last acknowledged offset, or a later
//! one whose commit has an unknown outcome.

use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_wire::{
    FindCoordinatorRequest, FindCoordinatorResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse,
};

use super::Cluster;
use super::records::TOPIC;
use crate::broken;
use crate::model::Kept;

/// The topic in which coordinators store groups.
pub(super) const OFFSETS: &str = "__consumer_offsets";

const GROUP: &str = "readers";

/// The kinds of coordinators in `FindCoordinator`.
pub(super) const OF_GROUP: i8 = 0;
pub(super) const OF_TRANSACTION: i8 = 1;

/// The offsets that the group commits. Each is higher than the one before.
#[derive(Debug, Default)]
pub struct Commits {
    tried: i64,
    /// The highest offset that was acknowledged or fetched.
    reported: i64,
}

impl Commits {
    /// Returns whether a broker knows the latest leader epochs of the offsets topic.
    pub(super) fn knows_latest(cluster: &Cluster, broker: usize) -> bool {
        let (Some(node), Some(newest)) = (cluster.node(broker), cluster.newest_image()) else { return false };
        let Some(topic) = newest.topics.by_text(OFFSETS) else { return false };
        topic.partitions.iter().all(|(index, partition)| {
            let known = node.replicas.partition_metrics(topic.id, *index);
            known.is_none_or(|known| known.leader_epoch == partition.leader_epoch)
        })
    }

    /// Sets `min.insync.replicas=2` on the offsets topic. Returns whether that succeeded.
    ///
    /// # Errors
    /// If a guarantee is violated.
    pub fn begin(cluster: &mut Cluster, asked: usize) -> Kept<bool> {
        if coordinator(cluster, asked, OF_GROUP, GROUP, 1000)?.is_none() {
            return Ok(false);
        }
        let config =
            AlterableConfig { name: "min.insync.replicas".into(), config_operation: 0, value: Some("2".into()) };
        let resource =
            AlterConfigsResource { resource_type: 2, resource_name: OFFSETS.into(), configs: vec![config].into() };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
        let Some(bytes) = cluster.ask(asked, &request, 1, 5000)? else { return Ok(false) };
        let response: IncrementalAlterConfigsResponse<'_> = cluster.read(&bytes, 1)?;
        Ok(response.responses.iter().all(|one| one.error_code == 0))
    }

    /// Commits the next offset. Returns whether that was acknowledged.
    ///
    /// # Errors
    /// If a guarantee is violated.
    pub fn commit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept<bool> {
        let Some(coordinator) = coordinator(cluster, asked, OF_GROUP, GROUP, 1000)? else { return Ok(false) };
        self.tried += 1;
        let offset = self.tried;
        let partition = OffsetCommitRequestPartition {
            committed_offset: offset,
            committed_metadata: Some("".into()),
            ..OffsetCommitRequestPartition::default()
        };
        let topic = OffsetCommitRequestTopic {
            name: TOPIC.into(),
            partitions: vec![partition].into(),
            ..OffsetCommitRequestTopic::default()
        };
        let request = OffsetCommitRequest {
            group_id: GROUP.into(),
            generation_id_or_member_epoch: -1,
            topics: vec![topic].into(),
            ..OffsetCommitRequest::default()
        };
        let Some(bytes) = cluster.ask(coordinator, &request, 9, 2000)? else { return Ok(false) };
        let response: OffsetCommitResponse<'_> = cluster.read(&bytes, 9)?;
        let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let is_committed = reported.is_some_and(|reported| reported.error_code == 0);
        if is_committed {
            self.reported = self.reported.max(offset);
        }
        Ok(is_committed)
    }

    /// Fetches and checks the group's offset. Returns whether the coordinator returned it.
    ///
    /// # Errors
    /// If the offset is outside the possible range.
    pub fn check(&mut self, cluster: &mut Cluster, asked: usize) -> Kept<bool> {
        let Some(coordinator) = coordinator(cluster, asked, OF_GROUP, GROUP, 1000)? else { return Ok(false) };
        let topic = OffsetFetchRequestTopics {
            name: TOPIC.into(),
            partition_indexes: vec![0].into(),
            ..OffsetFetchRequestTopics::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            topics: Some(vec![topic].into()),
            ..OffsetFetchRequestGroup::default()
        };
        let request = OffsetFetchRequest { groups: vec![group].into(), ..OffsetFetchRequest::default() };
        let Some(bytes) = cluster.ask(coordinator, &request, 9, 2000)? else { return Ok(false) };
        let response: OffsetFetchResponse<'_> = cluster.read(&bytes, 9)?;
        let Some(group) = response.groups.iter().next().filter(|group| group.error_code == 0) else { return Ok(false) };
        let reported = group.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(false) };
        let offset = reported.committed_offset.max(0);
        // A deposed coordinator that does not know it yet returns stale offsets, as in Kafka.
        if offset < self.reported && !Commits::knows_latest(cluster, coordinator) {
            return Ok(false);
        }
        if !(self.reported..=self.tried).contains(&offset) {
            let node = coordinator + 1;
            broken!(
                "node {node} returns offset {offset}, and the group committed {} up to {}",
                self.reported,
                self.tried
            );
        }
        self.reported = offset;
        Ok(true)
    }
}

/// Asks a broker for the coordinator of a group or a transactional id.
pub(super) fn coordinator(
    cluster: &mut Cluster,
    asked: usize,
    key_type: i8,
    key: &str,
    wait_ms: u64,
) -> Kept<Option<usize>> {
    let request = FindCoordinatorRequest { key_type, coordinator_keys: vec![key.into()].into(), ..Default::default() };
    let Some(bytes) = cluster.ask(asked, &request, 6, wait_ms)? else { return Ok(None) };
    let response: FindCoordinatorResponse<'_> = cluster.read(&bytes, 6)?;
    let found = response.coordinators.iter().next().filter(|found| found.error_code == 0);
    Ok(found.and_then(|found| usize::try_from(found.node_id - 1).ok()))
}
