//! DescribeQuorum: lists the replicas of the metadata log and their progress. Needs Describe on the cluster.

use std::borrow::Cow;

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_metadata::Image;
use ottla_quorum::{Description, ReplicaState as Replica};
use ottla_vocabulary::Uuid;
use ottla_wire::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData};
use ottla_wire::{DescribeQuorumRequest, DescribeQuorumResponse, ErrorCode};

use crate::call::{Context, Decided, Failure, Operation, Resource};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &DescribeQuorumRequest<'_>,
) -> Result<Decided, Failure> {
    let head = context.head;
    if !context.allows(Operation::Describe, Resource::Cluster) {
        let code = ErrorCode::ClusterAuthorizationFailed;
        let refused = DescribeQuorumResponse { error_code: code.code(), ..DescribeQuorumResponse::default() };
        return head.encode(&refused).map(Decided::from);
    }
    // Kafka answers only requests for exactly this one partition.
    let is_known = request.topics.len() == 1
        && request.topics.iter().all(|topic| {
            topic.topic_name == METADATA_TOPIC && topic.partitions.iter().map(|one| one.partition_index).eq([0])
        });
    let quorum = controller.describe_quorum(context.now);
    let failed = |index: i32, code: ErrorCode| PartitionData {
        partition_index: index,
        error_code: code.code(),
        error_message: (2 <= head.version).then(|| Cow::Borrowed(code.message())),
        ..PartitionData::default()
    };
    let mut topics = Vec::new();
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|one| match &quorum {
            Some(quorum) if is_known => describe(head.version, quorum),
            None if is_known => failed(one.partition_index, ErrorCode::NotLeaderOrFollower),
            _ => failed(one.partition_index, ErrorCode::UnknownTopicOrPartition),
        });
        topics.push(TopicData { topic_name: topic.topic_name.clone(), partitions: partitions.collect() });
    }
    let nodes = quorum.as_ref().filter(|_| 2 <= head.version && is_known);
    let nodes = nodes.map(|quorum| nodes_of(context.view.image, quorum)).unwrap_or_default();
    let answer = DescribeQuorumResponse {
        error_code: ErrorCode::None.code(),
        error_message: Some(Cow::Borrowed("")),
        topics: topics.into(),
        nodes: nodes.into(),
    };
    head.encode(&answer).map(Decided::from)
}

fn describe(version: i16, quorum: &Description) -> PartitionData<'static> {
    let state = |replica: &Replica| ReplicaState {
        replica_id: replica.key.id.0,
        replica_directory_id: if 2 <= version { replica.key.directory } else { Uuid::ZERO },
        log_end_offset: replica.log_end_offset.0,
        last_fetch_timestamp: if 1 <= version { replica.last_fetch.0 } else { -1 },
        last_caught_up_timestamp: if 1 <= version { replica.last_caught_up.0 } else { -1 },
    };
    PartitionData {
        partition_index: 0,
        error_code: ErrorCode::None.code(),
        error_message: Some(Cow::Borrowed("")),
        leader_id: quorum.leader.0,
        leader_epoch: quorum.epoch.0,
        high_watermark: quorum.high_watermark.0,
        current_voters: quorum.voters.iter().map(state).collect(),
        observers: quorum.observers.iter().map(state).collect(),
    }
}

/// Returns the endpoints of the voters.
fn nodes_of<'a>(image: &'a Image, quorum: &Description) -> Vec<Node<'a>> {
    let voters = quorum.voters.iter().filter_map(|voter| image.cluster.controllers.get(&voter.key.id));
    let described = voters.map(|controller| {
        let listeners = controller.endpoints.iter().map(|endpoint| Listener {
            name: Cow::Borrowed(&endpoint.listener),
            host: Cow::Borrowed(&endpoint.host),
            port: endpoint.port,
        });
        Node { node_id: controller.id.0, listeners: listeners.collect() }
    });
    described.collect()
}
