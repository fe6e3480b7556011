//! EndQuorumEpoch: a leader resigns and names its preferred successors.

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_quorum::{Answer, Event, ReplicaKey};
use ottla_vocabulary::{LeaderEpoch, NodeId, Uuid};
use ottla_wire::end_quorum_epoch_response::{NodeEndpoint, PartitionData, TopicData};
use ottla_wire::{EndQuorumEpochRequest, EndQuorumEpochResponse, ErrorCode};

use super::{Sender, code_of, leader_and_epoch, leader_endpoint, only, refusal};
use crate::call::{Context, Decided, Failure};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &EndQuorumEpochRequest<'_>,
) -> Result<Decided, Failure> {
    let refuse =
        |code: ErrorCode| EndQuorumEpochResponse { error_code: code.code(), ..EndQuorumEpochResponse::default() };
    let topic = only(request.topics.iter()).filter(|topic| topic.topic_name == METADATA_TOPIC);
    let asked = topic.and_then(|topic| only(topic.partitions.iter()).filter(|one| one.partition_index == 0));
    let sender = asked.as_ref().map_or(Sender::Unnamed, |asked| Sender::Node(NodeId(asked.leader_id)));
    if let Some(code) = refusal(context, sender, request.cluster_id.as_deref()) {
        return context.head.encode(&refuse(code)).map(Decided::from);
    }
    let Some(asked) = asked else {
        return context.head.encode(&refuse(ErrorCode::InvalidRequest)).map(Decided::from);
    };
    let candidates = asked.preferred_candidates.iter();
    let mut successors: Vec<ReplicaKey> =
        candidates.map(|one| ReplicaKey::new(NodeId(one.candidate_id), one.candidate_directory_id)).collect();
    // Version 0 lists them without directory ids.
    successors.extend(asked.preferred_successors.iter().map(|id| ReplicaKey::new(NodeId(id), Uuid::ZERO)));
    let (leader, epoch) = (NodeId(asked.leader_id), LeaderEpoch(asked.leader_epoch));
    let event = Event::EndEpochRequest { leader, epoch, successors };
    let Some(Answer::Epoch(epoch_state, refusal)) = controller.on_event(context.view.config, event, context.now) else {
        return Err(Failure::NoController);
    };
    let (leader_id, leader_epoch) = leader_and_epoch(epoch_state);
    let partition = PartitionData { partition_index: 0, error_code: code_of(refusal), leader_id, leader_epoch };
    let topic = TopicData { topic_name: METADATA_TOPIC.into(), partitions: vec![partition].into() };
    let endpoint = leader_endpoint(controller, context);
    let endpoint =
        endpoint.map(|(node, address)| NodeEndpoint { node_id: node.0, host: address.host.into(), port: address.port });
    let (topics, node_endpoints) = (vec![topic].into(), endpoint.into_iter().collect());
    context
        .head
        .encode(&EndQuorumEpochResponse { error_code: ErrorCode::None.code(), topics, node_endpoints })
        .map(Decided::from)
}
