//! ShareAcknowledge: ends or renews locks on records, and can close the session.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_delivery::sessions::CLOSE;
use ottla_metadata::decide::Refusal;
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_wire::share_acknowledge_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeTopicResponse,
};
use ottla_wire::{Budget, ShareAcknowledgeRequest, ShareAcknowledgeResponse};

use super::{Acknowledged, Leaders, Named, Rights, lock_millis, member};
use crate::call::{Answered, Apis, Context, Encoded, Failure, error_fields, now};

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &ShareAcknowledgeRequest<'_>,
    budget: &mut Budget,
) -> Answered {
    let member = match member(context, request.group_id.as_deref(), request.member_id.as_deref()) {
        Ok(member) => member,
        Err(refusal) => return refuse(context, &refusal).map(now),
    };
    let mut named = Named::default();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let place = (TopicId(topic.topic_id), PartitionIndex(partition.partition_index));
            let batches = partition.acknowledgement_batches.iter();
            let batches = batches.map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types));
            named.add(place, batches, request.is_renew_ack, budget)?;
        }
    }
    let (rights, queues) = (Rights::check(context, named.topics())?, &apis.node.queues);
    if let Err(code) = queues.sessions.with(|sessions| sessions.advance(&member, request.share_session_epoch)) {
        return refuse(context, &Refusal::silent(code)).map(now);
    }
    let (saved, lock_millis) = (named.apply(apis, context, &member, &rights), lock_millis(apis, &member));
    if request.share_session_epoch == CLOSE {
        queues.close(&member);
    }
    Ok(apis.answer_later(context, saved, move |context, acknowledged| answer(context, acknowledged, lock_millis)))
}

fn refuse(context: &Context<'_>, refusal: &Refusal) -> Result<Encoded, Failure> {
    let ((error_code, error_message), throttle_time_ms) = (error_fields(Some(refusal)), context.head.throttle());
    context.head.encode(&ShareAcknowledgeResponse { throttle_time_ms, error_code, error_message, ..Default::default() })
}

fn answer(context: &Context<'_>, acknowledged: Acknowledged, lock_millis: i32) -> Result<Encoded, Failure> {
    let (mut topics, mut leaders) = (BTreeMap::<TopicId, Vec<_>>::new(), Leaders::default());
    for (place, result) in acknowledged {
        let (error_code, error_message) = error_fields(result.as_ref().err());
        let (leader_id, leader_epoch) = leaders.redirect(context, place, &[error_code]);
        let current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
        let partition = PartitionData { partition_index: place.1.0, error_code, error_message, current_leader };
        topics.entry(place.0).or_default().push(partition);
    }
    let topics = topics
        .into_iter()
        .map(|(id, partitions)| ShareAcknowledgeTopicResponse { topic_id: id.0, partitions: partitions.into() });
    let endpoints = leaders.0.values().map(|at| NodeEndpoint {
        node_id: at.node.0,
        host: at.host.into(),
        port: at.port,
        rack: at.rack.map(Into::into),
    });
    context.head.encode(&ShareAcknowledgeResponse {
        throttle_time_ms: context.head.throttle(),
        acquisition_lock_timeout_ms: lock_millis,
        responses: topics.collect(),
        node_endpoints: endpoints.collect(),
        ..Default::default()
    })
}
