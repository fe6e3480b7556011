//! UnregisterBroker and UnregisterController: remove a node from the cluster permanently. Both need Alter on the
//! cluster.

use ottla_controller::{Controller, Replied};
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::unregister::decide_unregister_controller;
use ottla_vocabulary::NodeId;
use ottla_wire::{
    ErrorCode, UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterControllerRequest,
    UnregisterControllerResponse,
};

use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields};

type Encode = fn(Head, Option<Refusal>) -> Result<Encoded, Failure>;

pub(crate) fn broker(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UnregisterBrokerRequest,
) -> Result<Decided, Failure> {
    let encode: Encode = |head, refusal| {
        let (error_code, error_message) = error_fields(refusal.as_ref());
        head.encode(&UnregisterBrokerResponse { throttle_time_ms: head.throttle(), error_code, error_message })
    };
    decide(controller, context, encode, |controller| {
        controller.unregister(context.view.config, NodeId(request.broker_id), context.now)
    })
}

pub(crate) fn controller(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UnregisterControllerRequest,
) -> Result<Decided, Failure> {
    let encode: Encode = |head, refusal| {
        let (error_code, error_message) = error_fields(refusal.as_ref());
        head.encode(&UnregisterControllerResponse { throttle_time_ms: head.throttle(), error_code, error_message })
    };
    let id = NodeId(request.controller_id);
    decide(controller, context, encode, |controller| {
        let decision = controller.decide(context.view.config, |cluster, _| decide_unregister_controller(cluster, id));
        let decision = decision.expect("the controller was asked whether it decides");
        (decision.reply, controller.append(&decision.records, context.now))
    })
}

fn decide(
    controller: &mut Controller,
    context: &Context<'_>,
    encode: Encode,
    call: impl FnOnce(&mut Controller) -> Replied<()>,
) -> Result<Decided, Failure> {
    let head = context.head;
    if !context.allows(Operation::Alter, Resource::Cluster) {
        return encode(head, Some(Refusal::of(ErrorCode::ClusterAuthorizationFailed))).map(Decided::from);
    }
    if !controller.is_active() {
        return Err(Failure::NoController);
    }
    let (decided, commit_point) = call(controller);
    let reply = encode(head, decided.err())?;
    let timeout = context.view.config.network.request_timeout;
    Ok(Decided::once(commit_point, timeout, reply, move |code| encode(head, Some(Refusal::of(code)))))
}
