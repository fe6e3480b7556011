//! A stand-in's Fetch that reads nothing: it announces a parcel, delivers produces, or waits for their receipts.
//! Any broker sends its audit events in the same way.
//!
//! Needs ClusterAction on the cluster. The stand-in has authorized the producers, and charged their quotas.

use std::sync::Arc;

use ottla_vocabulary::NodeId;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse};

use crate::call::zones::{Cause, Path};
use crate::call::{Answered, Apis, Context, now};

/// Returns whether a Fetch belongs here.
pub(crate) fn is_delivery(request: &FetchRequest<'_>) -> bool {
    request.delivery.stream != 0 || !request.announced.is_empty() || !request.audit_events.is_empty()
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &FetchRequest<'_>) -> Answered {
    let refuse = |code: ErrorCode| {
        context.head.encode(&FetchResponse { error_code: code.code(), ..FetchResponse::default() }).map(now)
    };
    let sender = NodeId(request.replica_state.replica_id);
    if !context.is_between_nodes() || !context.allows_as_node(sender) {
        return refuse(ErrorCode::ClusterAuthorizationFailed);
    }
    // Each sender gets state of its own, so their number must have a bound.
    if context.view.image.cluster.broker(sender).is_none() {
        return refuse(ErrorCode::BrokerIdNotRegistered);
    }
    if !request.audit_events.is_empty() {
        let Some(events) = apis.undecided.copy_request(&request.audit_events) else {
            return refuse(ErrorCode::RequestTimedOut);
        };
        let node = Arc::clone(&apis.node);
        let response = async move { node.on_audit_events(sender, &events).await };
        return Ok(apis.answer_later(context, response, |context, response| context.head.encode(&response)));
    }
    let Some(stand_ins) = &apis.node.stand_ins else { return refuse(ErrorCode::InvalidRequest) };
    let lengths =
        request.delivery.produces.iter().map(|one| one.batches.iter().map(|batch| batch.bytes.len()).sum::<usize>());
    apis.zone_traffic.add(Cause::Producers, Path::to_broker(context, sender), lengths.sum::<usize>() as u64);
    Ok(apis.answer_later(context, stand_ins.handle(request), |context, response| context.head.encode(&response)))
}
