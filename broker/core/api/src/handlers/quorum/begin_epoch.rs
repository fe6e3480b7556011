//! BeginQuorumEpoch: a newly elected leader announces its epoch.

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_quorum::{Answer, Event};
use ottla_vocabulary::{LeaderEpoch, NodeId};
use ottla_wire::begin_quorum_epoch_response::{NodeEndpoint, PartitionData, TopicData};
use ottla_wire::{BeginQuorumEpochRequest, BeginQuorumEpochResponse, ErrorCode};

use super::{Sender, addressee, code_of, leader_and_epoch, leader_endpoint, only, refusal};
use crate::call::{Context, Decided, Failure};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &BeginQuorumEpochRequest<'_>,
) -> Result<Decided, Failure> {
    let refuse =
        |code: ErrorCode| BeginQuorumEpochResponse { error_code: code.code(), ..BeginQuorumEpochResponse::default() };
    let topic = only(request.topics.iter()).filter(|topic| topic.topic_name == METADATA_TOPIC);
    let asked = topic.and_then(|topic| only(topic.partitions.iter()).filter(|one| one.partition_index == 0));
    let sender = asked.as_ref().map_or(Sender::Unnamed, |asked| Sender::Node(NodeId(asked.leader_id)));
    if let Some(code) = refusal(context, sender, request.cluster_id.as_deref()) {
        return context.head.encode(&refuse(code)).map(Decided::from);
    }
    let Some(asked) = asked else {
        return context.head.encode(&refuse(ErrorCode::InvalidRequest)).map(Decided::from);
    };
    let event = Event::BeginEpochRequest {
        leader: NodeId(asked.leader_id),
        epoch: LeaderEpoch(asked.leader_epoch),
        voter: addressee(request.voter_id, asked.voter_directory_id),
    };
    let Some(Answer::Epoch(epoch_state, refusal)) = controller.on_event(context.view.config, event, context.now) else {
        return Err(Failure::NoController);
    };
    for endpoint in request.leader_endpoints.iter().filter(|_| refusal.is_none()) {
        controller.on_leader_address(NodeId(asked.leader_id), &endpoint.name, &endpoint.host, endpoint.port);
    }
    let (leader_id, leader_epoch) = leader_and_epoch(epoch_state);
    let partition = PartitionData { partition_index: 0, error_code: code_of(refusal), leader_id, leader_epoch };
    let topic = TopicData { topic_name: METADATA_TOPIC.into(), partitions: vec![partition].into() };
    let endpoint = leader_endpoint(controller, context);
    let endpoint =
        endpoint.map(|(node, address)| NodeEndpoint { node_id: node.0, host: address.host.into(), port: address.port });
    let (topics, node_endpoints) = (vec![topic].into(), endpoint.into_iter().collect());
    context
        .head
        .encode(&BeginQuorumEpochResponse { error_code: ErrorCode::None.code(), topics, node_endpoints })
        .map(Decided::from)
}
