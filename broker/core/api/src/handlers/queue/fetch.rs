//! ShareFetch: saves a member's acknowledgements, and then acquires records from the partitions of its session.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_delivery::Demand;
use ottla_delivery::sessions::{CLOSE, Member, OPEN, Place, Turn};
use ottla_metadata::decide::Refusal;
use ottla_queues::{Delivered, Fetch, Fetched};
use ottla_quotas::Kind;
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_waiting::MaybeReady;
use ottla_wire::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchableTopicResponse,
};
use ottla_wire::{Budget, ErrorCode, Records, ShareFetchRequest, ShareFetchResponse};

use super::{Acknowledged, Leaders, Named, Rights, lock_millis, member};
use crate::call::zones::{Cause, Path};
use crate::call::{
    Answer, Answered, Apis, Context, Encoded, Failure, Operation, OwnedContext, Reply, Resource, error_fields, millis,
    now, topics,
};

/// The acquire mode in which `max_records` is strict (KIP-1206). The only other one is 0.
const RECORD_LIMIT: i8 = 1;

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &ShareFetchRequest<'_>,
    budget: &mut Budget,
) -> Answered {
    let ((mut named, forgotten), queues) = (partitions(request, budget)?, &apis.node.queues);
    let member = member(context, request.group_id.as_deref(), request.member_id.as_deref());
    let member = match member.and_then(|member| validate(request, &named).map(|()| member)) {
        Ok(member) => member,
        Err(refusal) => return refuse(context, &refusal).map(now),
    };
    apis.on_share_client(context);
    let rights =
        Rights::check(context, named.topics().chain(queues.sessions.with(|sessions| sessions.topics(&member))))?;
    let places: Vec<Place> = named.0.keys().copied().collect();
    let (peer, sessions_max) = (context.peer, context.view.config.delivery.sessions_max);
    let begun = queues.sessions.with(|sessions| {
        match request.share_session_epoch {
            OPEN => sessions.open(&member, &peer.principal, peer.connection(), sessions_max)?,
            CLOSE => return sessions.advance(&member, CLOSE).map(|()| Turn::default()),
            epoch => sessions.advance(&member, epoch)?,
        }
        sessions.update(&member, &places, &forgotten)
    });
    queues.release_evicted();
    let mut turn = match begun {
        Ok(turn) => turn,
        // Clients would try again without a pause.
        Err(code @ ErrorCode::ShareSessionLimitReached) => {
            let pause = apis.node.runtime().sleep_until(context.now.instant + millis(request.max_wait_ms));
            return Ok(apis.answer_later(context, pause, move |context, ()| refuse(context, &Refusal::silent(code))));
        }
        Err(code) => return refuse(context, &Refusal::silent(code)).map(now),
    };
    if !named.has_acknowledgements() {
        named = Named::default();
    }
    let saved = named.apply(apis, context, &member, &rights);
    if request.share_session_epoch == CLOSE {
        queues.close(&member);
    }
    let mut fetched = Fetched::new();
    turn.places
        .retain(|place| rights.resolve(context, *place).map_err(|code| fetched.insert(*place, Err(code))).is_ok());
    let (added, lock_millis) = (turn.added.clone(), lock_millis(apis, &member));
    let (ids, group): (BTreeSet<TopicId>, _) =
        (turn.places.iter().map(|place| place.0).collect(), Arc::clone(&member.group));
    let (fetch, checked_at) = (parameters(context, request, member, turn), context.view.image.end);
    let (apis, late) = (Arc::clone(apis), OwnedContext::of(context));
    Ok(MaybeReady::Later(Box::pin(async move {
        let mut acknowledged = saved.await;
        let is_allowed = |context: &Context<'_>| {
            context.view.image.end == checked_at
                || (context.allows(Operation::Read, Resource::Group(&group))
                    && ids.iter().all(|id| topics::of_id(context, Operation::Read, *id).is_ok()))
        };
        fetched.extend(apis.node.queues.fetch(fetch, || apis.resume(&late, is_allowed)).await);
        for place in added.iter().chain(fetched.keys()) {
            acknowledged.entry(*place).or_insert(Ok(()));
        }
        let reply = apis.resume(&late, |context| answer(&apis, context, acknowledged, fetched, lock_millis));
        reply.map_or_else(|failure| Answer::Close(failure.close(late.head)), Answer::Reply)
    })))
}

/// Returns the partitions that the request names, and those that it removes from the session.
fn partitions(request: &ShareFetchRequest<'_>, budget: &mut Budget) -> Result<(Named, Vec<Place>), Failure> {
    let (mut named, mut forgotten) = (Named::default(), Vec::new());
    for topic in &request.topics {
        for partition in &topic.partitions {
            let batches = partition.acknowledgement_batches.iter();
            let batches = batches.map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types));
            let place = (TopicId(topic.topic_id), PartitionIndex(partition.partition_index));
            named.add(place, batches, request.is_renew_ack, budget)?;
        }
    }
    for topic in &request.forgotten_topics_data {
        forgotten.extend(topic.partitions.iter().map(|index| (TopicId(topic.topic_id), PartitionIndex(index))));
    }
    Ok((named, forgotten))
}

fn validate(request: &ShareFetchRequest<'_>, named: &Named) -> Result<(), Refusal> {
    let limits = [request.max_wait_ms, request.min_bytes, request.max_bytes, request.max_records];
    let message = if request.is_renew_ack && limits != [0; 4] {
        format!("MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0 if IsRenewAck is set; got {limits:?}.")
    } else if !(0..=RECORD_LIMIT).contains(&request.share_acquire_mode) {
        format!("ShareAcquireMode must be 0 or 1; got {}.", request.share_acquire_mode)
    } else if request.share_session_epoch == OPEN && named.has_acknowledgements() {
        "A request that opens a share session must not have acknowledgements.".to_owned()
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

fn parameters(context: &Context<'_>, request: &ShareFetchRequest<'_>, member: Member, turn: Turn) -> Fetch {
    let bytes_max = u32::try_from(request.max_bytes).unwrap_or(0).min(context.view.config.network.fetch_bytes_max);
    let bytes_max = context.quota(Kind::Fetch).map_or(bytes_max, |quota| bytes_max.min((quota.burst() as u32).max(1)));
    let is_in_debt = context.quota(Kind::Fetch).is_some_and(|quota| 0 < quota.charge(0.0, context.now.instant));
    let demand = Demand {
        member: Arc::clone(&member.id),
        records_max: if is_in_debt { 0 } else { request.max_records.into() },
        is_strict: request.share_acquire_mode == RECORD_LIMIT,
        batch_size: request.batch_size.into(),
        has_records: false,
    };
    let bytes_min = u32::try_from(request.min_bytes).unwrap_or(0).min(bytes_max);
    Fetch {
        user: context.peer.principal.clone(),
        member,
        turn,
        demand,
        bytes_min,
        bytes_max,
        deadline: context.now.instant + millis(request.max_wait_ms),
    }
}

fn refuse(context: &Context<'_>, refusal: &Refusal) -> Result<Encoded, Failure> {
    let ((error_code, error_message), throttle_time_ms) = (error_fields(Some(refusal)), context.head.throttle());
    context.head.encode(&ShareFetchResponse { throttle_time_ms, error_code, error_message, ..Default::default() })
}

/// Builds the response for the partitions in `acknowledged`.
fn answer(
    apis: &Apis,
    context: &Context<'_>,
    acknowledged: Acknowledged,
    mut fetched: Fetched,
    lock_millis: i32,
) -> Result<Reply, Failure> {
    let (mut topics, mut leaders, mut spans) = (BTreeMap::<TopicId, Vec<_>>::new(), Leaders::default(), Vec::new());
    for (place, result) in acknowledged {
        let mut data =
            PartitionData { partition_index: place.1.0, records: Some(Records::Bytes(&[])), ..Default::default() };
        (data.acknowledge_error_code, data.acknowledge_error_message) = error_fields(result.as_ref().err());
        match fetched.remove(&place) {
            Some(Ok(Delivered { acquired, span })) => {
                data.records = Some(Records::Elsewhere { length: span.1.length, tag: spans.len() as u32 });
                spans.push(span);
                let acquired = acquired.into_iter().map(|one| AcquiredRecords {
                    first_offset: one.offsets.start,
                    last_offset: one.offsets.end - 1,
                    delivery_count: one.deliveries,
                });
                data.acquired_records = acquired.collect();
            }
            Some(Err(code)) => data.error_code = code.code(),
            None => {}
        }
        let (leader_id, leader_epoch) =
            leaders.redirect(context, place, &[data.error_code, data.acknowledge_error_code]);
        data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
        topics.entry(place.0).or_default().push(data);
    }
    let bytes = spans.iter().map(|(_, span)| u64::from(span.length)).sum();
    apis.zone_traffic.add(Cause::Consumers, Path::to_client(context), bytes);
    // A muted member cannot acknowledge, so the mute ends long before its locks do. It gets no more records while in debt.
    let throttle_ms = context.quota(Kind::Fetch).map_or(0, |quota| quota.charge(bytes as f64, context.now.instant));
    let head = context.head.throttled(throttle_ms.min(lock_millis as u32 / 10));
    let topics = topics
        .into_iter()
        .map(|(id, partitions)| ShareFetchableTopicResponse { topic_id: id.0, partitions: partitions.into() });
    let endpoints = leaders.0.values().map(|at| NodeEndpoint {
        node_id: at.node.0,
        host: at.host.into(),
        port: at.port,
        rack: at.rack.map(Into::into),
    });
    let encoded = head.encode(&ShareFetchResponse {
        throttle_time_ms: head.throttle(),
        acquisition_lock_timeout_ms: lock_millis,
        responses: topics.collect(),
        node_endpoints: endpoints.collect(),
        ..Default::default()
    })?;
    Ok(encoded.with_spans(spans))
}
