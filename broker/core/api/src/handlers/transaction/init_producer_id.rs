//! InitProducerId: assigns an id and an epoch to an idempotent or transactional producer.
//!
//! Needs Write on the transactional id. Without one it needs IdempotentWrite on the cluster, or Write on any topic.

use std::sync::Arc;

use ottla_transactions::{Producer, Reply, Request};
use ottla_vocabulary::ProducerId;
use ottla_waiting::MaybeReady;
use ottla_wire::{ErrorCode, InitProducerIdRequest, InitProducerIdResponse};

use super::{code_for, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, millis, now};

/// The first version that knows PRODUCER_FENCED.
const PRODUCER_FENCED: i16 = 4;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &InitProducerIdRequest<'_>) -> Answered {
    if let Some(id) = request.transactional_id.as_deref() {
        let request = may(context, Operation::Write, id).and_then(|()| transactional(context, id, request));
        return apis.call_transaction(context, id, request, answer);
    }
    // An idempotent producer always gets a new id, even if it already has one.
    let checked = if may_write(context) { resumes(request) } else { Err(ErrorCode::ClusterAuthorizationFailed) };
    let respond =
        |context: &Context<'_>, id: Result<ProducerId, _>| answer(context, id.map(|id| Producer::new(id.0, 0)));
    match checked.map_or_else(|code| MaybeReady::Now(Err(code)), |_| apis.node.producer_ids.next()) {
        MaybeReady::Now(id) => respond(context, id).map(now),
        MaybeReady::Later(id) => Ok(apis.answer_later(context, id, respond)),
    }
}

fn transactional(context: &Context<'_>, id: &str, request: &InitProducerIdRequest<'_>) -> Result<Request, ErrorCode> {
    let (resumes, timeout_ms) = (resumes(request)?, request.transaction_timeout_ms);
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    if timeout_ms <= 0 || context.view.config.transactions.timeout_max < millis(timeout_ms) {
        return Err(ErrorCode::InvalidTransactionTimeout);
    }
    Ok(Request::Init { timeout_ms, resumes })
}

/// Returns the producer's previous id and epoch. The request must contain both or neither.
fn resumes(request: &InitProducerIdRequest<'_>) -> Result<Option<Producer>, ErrorCode> {
    match (request.producer_id, request.producer_epoch) {
        (-1, -1) => Ok(None),
        (-1, _) | (_, -1) => Err(ErrorCode::InvalidRequest),
        (id, epoch) => Ok(Some(Producer::new(id, epoch))),
    }
}

fn may_write(context: &Context<'_>) -> bool {
    context.allows_quietly(Operation::IdempotentWrite, Resource::Cluster)
        || context.allows_on_any_topic(Operation::Write)
}

fn answer(context: &Context<'_>, reply: Reply) -> Result<Encoded, Failure> {
    let producer = reply.unwrap_or(Producer::NONE);
    context.head.encode(&InitProducerIdResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: code_for(context, reply.err().unwrap_or(ErrorCode::None), PRODUCER_FENCED),
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
        ..InitProducerIdResponse::default()
    })
}
