//! BrokerRegistration, BrokerHeartbeat, AssignReplicasToDirs, AllocateProducerIds and ControllerRegistration: the
//! requests that other nodes send to the active controller. All need ClusterAction on the cluster. The controller's own
//! node calls it directly instead.

use ottla_controller::{Controller, Replied};
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::heartbeat::HeartbeatReply;
use ottla_metadata::decide::producer_ids::ProducerIdBlock;
use ottla_vocabulary::{BrokerEpoch, NodeId};
use ottla_wire::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode, Message,
};

use crate::call::{Context, CountErrors, Decided, Failure, error_fields};
use crate::handlers::quorum::Sender;

pub(crate) fn register(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &BrokerRegistrationRequest<'_>,
) -> Result<Decided, Failure> {
    reply(controller, context, Sender::Node(NodeId(request.broker_id)), registered, |controller| {
        let has_previous_epoch = 3 <= context.version();
        controller.register(context.view.config, request, has_previous_epoch, context.now)
    })
}

pub(crate) fn register_controller(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &ControllerRegistrationRequest<'_>,
) -> Result<Decided, Failure> {
    reply(controller, context, Sender::Node(NodeId(request.controller_id)), controller_registered, |controller| {
        controller.register_controller(context.view.config, request, context.now)
    })
}

pub(crate) fn heartbeat(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &BrokerHeartbeatRequest<'_>,
) -> Result<Decided, Failure> {
    reply(controller, context, Sender::Node(NodeId(request.broker_id)), heartbeat_result, |controller| {
        let heartbeat_result = controller.heartbeat(context.view.config, request, context.now);
        if heartbeat_result.0.is_ok() {
            let broker = NodeId(request.broker_id);
            controller.on_heartbeat_connection(context.view.config, context.peer.address, broker, context.now);
        }
        heartbeat_result
    })
}

pub(crate) fn assign_directories(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AssignReplicasToDirsRequest<'_>,
) -> Result<Decided, Failure> {
    reply(controller, context, Sender::Node(NodeId(request.broker_id)), directories_assigned, |controller| {
        controller.assign_directories(context.view.config, request, context.now)
    })
}

pub(crate) fn allocate(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AllocateProducerIdsRequest,
) -> Result<Decided, Failure> {
    reply(controller, context, Sender::Node(NodeId(request.broker_id)), allocated, |controller| {
        controller.allocate(context.view.config, request, context.now)
    })
}

/// Authorizes the sender and lets the controller decide. `response` builds the response from the result.
pub(super) fn reply<T: 'static, M: Message<'static> + CountErrors + 'static>(
    controller: &mut Controller,
    context: &Context<'_>,
    sender: Sender,
    response: impl Fn(Result<T, Refusal>) -> M + Send + 'static,
    call: impl FnOnce(&mut Controller) -> Replied<T>,
) -> Result<Decided, Failure> {
    let head = context.head;
    if !sender.is_allowed(context) {
        let refusal = Refusal::of(ErrorCode::ClusterAuthorizationFailed);
        return head.encode(&response(Err(refusal))).map(Decided::from);
    }
    if !controller.is_active() {
        return Err(Failure::NoController);
    }
    let (decided, commit_point) = call(controller);
    let reply = head.encode(&response(decided))?;
    let timeout = context.view.config.network.request_timeout;
    Ok(Decided::once(commit_point, timeout, reply, move |code| head.encode(&response(Err(Refusal::of(code))))))
}

/// Builds the BrokerRegistration response.
fn registered(decided: Result<BrokerEpoch, Refusal>) -> BrokerRegistrationResponse {
    let (error_code, _) = error_fields(decided.as_ref().err());
    BrokerRegistrationResponse { error_code, broker_epoch: decided.map_or(-1, |epoch| epoch.0), ..Default::default() }
}

/// Builds the ControllerRegistration response.
fn controller_registered(decided: Result<(), Refusal>) -> ControllerRegistrationResponse<'static> {
    let (error_code, error_message) = error_fields(decided.err().as_ref());
    ControllerRegistrationResponse { error_code, error_message, ..ControllerRegistrationResponse::default() }
}

/// Builds the BrokerHeartbeat response.
fn heartbeat_result(decided: Result<HeartbeatReply, Refusal>) -> BrokerHeartbeatResponse {
    match decided {
        Ok(reply) => BrokerHeartbeatResponse {
            is_caught_up: reply.is_caught_up,
            is_fenced: reply.is_fenced,
            should_shut_down: reply.should_shut_down,
            ..BrokerHeartbeatResponse::default()
        },
        Err(refusal) => {
            BrokerHeartbeatResponse { error_code: refusal.code.code(), ..BrokerHeartbeatResponse::default() }
        }
    }
}

/// Builds the AssignReplicasToDirs response.
fn directories_assigned(
    decided: Result<AssignReplicasToDirsResponse<'static>, Refusal>,
) -> AssignReplicasToDirsResponse<'static> {
    decided.unwrap_or_else(|refusal| AssignReplicasToDirsResponse {
        error_code: refusal.code.code(),
        ..AssignReplicasToDirsResponse::default()
    })
}

/// Builds the AllocateProducerIds response.
fn allocated(decided: Result<ProducerIdBlock, Refusal>) -> AllocateProducerIdsResponse {
    match decided {
        Ok(block) => AllocateProducerIdsResponse {
            producer_id_start: block.first.0,
            producer_id_len: block.count,
            ..AllocateProducerIdsResponse::default()
        },
        Err(refusal) => {
            AllocateProducerIdsResponse { error_code: refusal.code.code(), ..AllocateProducerIdsResponse::default() }
        }
    }
}
