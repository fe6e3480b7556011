//! UnregisterBroker and UnregisterController: remove a node from the cluster permanently. Both need Alter on the
//! cluster.

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::unregister::decide_unregister_controller;
use ottla_vocabulary::NodeId;
use ottla_wire::{
    UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterControllerRequest, UnregisterControllerResponse,
};

use crate::call::{Context, Decided, Failure, error_fields};
use crate::handlers::quorum::Sender;
use crate::handlers::registration::reply;

pub(crate) fn broker(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UnregisterBrokerRequest,
) -> Result<Decided, Failure> {
    let throttle_time_ms = context.head.throttle();
    let response = move |decided: Result<(), Refusal>| {
        let (error_code, error_message) = error_fields(decided.as_ref().err());
        UnregisterBrokerResponse { throttle_time_ms, error_code, error_message }
    };
    reply(controller, context, Sender::Administrator, response, |controller| {
        controller.unregister(context.view.config, NodeId(request.broker_id), context.now)
    })
}

pub(crate) fn controller(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UnregisterControllerRequest,
) -> Result<Decided, Failure> {
    let throttle_time_ms = context.head.throttle();
    let response = move |decided: Result<(), Refusal>| {
        let (error_code, error_message) = error_fields(decided.as_ref().err());
        UnregisterControllerResponse { throttle_time_ms, error_code, error_message }
    };
    let id = NodeId(request.controller_id);
    reply(controller, context, Sender::Administrator, response, |controller| {
        let decision = controller.decide(context.view.config, |cluster, _| decide_unregister_controller(cluster, id));
        let decision = decision.expect("the controller was asked whether it decides");
        (decision.reply, controller.append(&decision.records, context.now))
    })
}
