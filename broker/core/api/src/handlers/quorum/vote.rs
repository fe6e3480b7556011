//! Vote: a candidate requests a vote or a pre-vote (KIP-996).

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_quorum::{Answer, Event, LogEnd, ReplicaKey, VoteRequest as Asked};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_wire::vote_response::{NodeEndpoint, PartitionData, TopicData};
use ottla_wire::{ErrorCode, VoteRequest, VoteResponse};

use super::{Sender, addressee, code_of, leader_and_epoch, leader_endpoint, only, refusal};
use crate::call::{Context, Decided, Failure};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &VoteRequest<'_>,
) -> Result<Decided, Failure> {
    let refuse = |code: ErrorCode| VoteResponse { error_code: code.code(), ..VoteResponse::default() };
    let topic = only(request.topics.iter()).filter(|topic| topic.topic_name == METADATA_TOPIC);
    let asked = topic.and_then(|topic| only(topic.partitions.iter()).filter(|one| one.partition_index == 0));
    let sender = asked.as_ref().map_or(Sender::Unnamed, |asked| Sender::Node(NodeId(asked.replica_id)));
    if let Some(code) = refusal(context, sender, request.cluster_id.as_deref()) {
        return context.head.encode(&refuse(code)).map(Decided::from);
    }
    let Some(asked) = asked else {
        return context.head.encode(&refuse(ErrorCode::InvalidRequest)).map(Decided::from);
    };
    let event = Event::VoteRequest(Asked {
        candidate: ReplicaKey::new(NodeId(asked.replica_id), asked.replica_directory_id),
        voter: addressee(request.voter_id, asked.voter_directory_id),
        epoch: LeaderEpoch(asked.replica_epoch),
        last: LogEnd::new(LeaderEpoch(asked.last_offset_epoch), Offset(asked.last_offset)),
        pre_vote: asked.pre_vote,
    });
    let Some(Answer::Vote(answer)) = controller.on_event(context.view.config, event, context.now) else {
        return Err(Failure::NoController); // it can no longer persist its vote
    };
    let (leader_id, leader_epoch) = leader_and_epoch(answer.epoch_state);
    let partition = PartitionData {
        partition_index: 0,
        error_code: code_of(answer.refusal),
        leader_id,
        leader_epoch,
        vote_granted: answer.granted,
    };
    let topic = TopicData { topic_name: METADATA_TOPIC.into(), partitions: vec![partition].into() };
    let endpoint = leader_endpoint(controller, context);
    let endpoint =
        endpoint.map(|(node, address)| NodeEndpoint { node_id: node.0, host: address.host.into(), port: address.port });
    let (topics, node_endpoints) = (vec![topic].into(), endpoint.into_iter().collect());
    context.head.encode(&VoteResponse { error_code: ErrorCode::None.code(), topics, node_endpoints }).map(Decided::from)
}
