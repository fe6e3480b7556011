//! The five APIs of the share coordinator: InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState,
//! DeleteShareGroupState and ReadShareGroupStateSummary. Only brokers send them, so they need ClusterAction.

use std::sync::Arc;

use ottla_share_state::{Reply, Request, ShareKey, ShareState};
use ottla_vocabulary::{GroupId, LeaderEpoch, Offset, PartitionIndex, TopicId};
use ottla_wire::{
    DeleteShareGroupStateRequest, ErrorCode, InitializeShareGroupStateRequest, ReadShareGroupStateRequest,
    ReadShareGroupStateSummaryRequest, WriteShareGroupStateRequest, delete_share_group_state_response,
    initialize_share_group_state_response, read_share_group_state_response, read_share_group_state_summary_response,
    write_share_group_state_response,
};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

/// Defines a handler from the translations of one partition. The messages have the same shape, but no types in common.
macro_rules! handler {
    (
        $name:ident($request:ident), $asked:ident => $translated:expr,
        $schema:ident::{$response:ident, $topic:ident}, $state:pat => {$($fields:tt)*}
    ) => {
        pub(crate) fn $name(
            apis: &Arc<Apis>,
            context: &Context<'_>,
            request: &$request<'_>,
        ) -> Answered {
            let (group, mut requests) = (GroupId::new(&request.group_id), Vec::new());
            for topic in &request.topics {
                for $asked in &topic.partitions {
                    let (topic_id, partition) = (TopicId(topic.topic_id), PartitionIndex($asked.partition));
                    requests.push((ShareKey { group: group.clone(), topic_id, partition }, $translated));
                }
            }
            let is_complete = !request.group_id.is_empty() && request.topics.iter().all(|one| !one.partitions.is_empty());
            serve(apis, context, requests, is_complete, |context, replies| {
                let refused = ShareState { start_offset: Offset::ZERO, ..ShareState::UNSET };
                let results = replies.chunk_by(|one, next| one.0.topic_id == next.0.topic_id).map(|of_topic| {
                    let partitions = of_topic.iter().map(|(key, reply)| {
                        let ($state, refusal) = (reply.as_ref().unwrap_or(&refused), reply.as_ref().err());
                        $schema::PartitionResult {
                            partition: key.partition.0,
                            error_code: refusal.map_or(ErrorCode::None, |refusal| refusal.code).code(),
                            error_message: refusal.map(|refusal| refusal.message.into()),
                            $($fields)*
                        }
                    });
                    $schema::$topic { topic_id: of_topic[0].0.topic_id.0, partitions: partitions.collect() }
                });
                context.head.encode(&$schema::$response { results: results.collect() })
            })
        }
    };
}

handler! {
    initialize(InitializeShareGroupStateRequest),
    asked => Request::Initialize { state_epoch: asked.state_epoch, start_offset: Offset(asked.start_offset) },
    initialize_share_group_state_response::{InitializeShareGroupStateResponse, InitializeStateResult}, _ => {}
}

handler! {
    read(ReadShareGroupStateRequest), asked => Request::Read(LeaderEpoch(asked.leader_epoch)),
    read_share_group_state_response::{ReadShareGroupStateResponse, ReadStateResult}, state => {
        state_epoch: state.state_epoch,
        start_offset: state.start_offset.0,
        state_batches: state.batches.iter().map(Into::into).collect(),
        log_epoch: state.log_epoch.0,
    }
}

handler! {
    write(WriteShareGroupStateRequest), asked => {
        let state = ShareState {
            state_epoch: asked.state_epoch,
            leader_epoch: LeaderEpoch(asked.leader_epoch),
            log_epoch: LeaderEpoch(asked.log_epoch),
            start_offset: Offset(asked.start_offset),
            delivery_complete_count: asked.delivery_complete_count,
            batches: asked.state_batches.iter().map(Into::into).collect(),
        };
        if asked.rewinds { Request::Rewind(state) } else { Request::Write(state) }
    },
    write_share_group_state_response::{WriteShareGroupStateResponse, WriteStateResult}, _ => {}
}

handler! {
    delete(DeleteShareGroupStateRequest), asked => Request::Delete,
    delete_share_group_state_response::{DeleteShareGroupStateResponse, DeleteStateResult}, _ => {}
}

handler! {
    summarize(ReadShareGroupStateSummaryRequest), asked => Request::Summarize,
    read_share_group_state_summary_response::{ReadShareGroupStateSummaryResponse, ReadStateSummaryResult}, state => {
        state_epoch: state.state_epoch,
        leader_epoch: state.leader_epoch.0,
        start_offset: state.start_offset.0,
        delivery_complete_count: state.delivery_complete_count,
    }
}

/// As in Kafka, a request without a group, or with a topic without partitions, gets an empty response.
fn serve(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    requests: Vec<(ShareKey, Request)>,
    is_complete: bool,
    answer: impl FnOnce(&Context<'_>, Vec<(ShareKey, Reply)>) -> Result<Encoded, Failure> + Send + 'static,
) -> Answered {
    if !context.allows(Operation::ClusterAction, Resource::Cluster) {
        let refused = requests.into_iter().map(|(key, _)| (key, Err(ErrorCode::ClusterAuthorizationFailed.into())));
        return answer(context, refused.collect()).map(now);
    }
    if !is_complete {
        return answer(context, Vec::new()).map(now);
    }
    let keys: Vec<ShareKey> = requests.iter().map(|(key, _)| key.clone()).collect();
    let states = apis.node.share_states.clone();
    let replies = async move { keys.into_iter().zip(states.handle_here(requests).await).collect() };
    Ok(apis.answer_later(context, replies, answer))
}
