//! The first step of AlterConfigs and IncrementalAlterConfigs: the shell tests the settings that a request makes for
//! this node.
//!
//! The test reads files and binds sockets, so it must finish before the request reaches the controller thread. Its
//! result is passed on as the `veto` of the request's context, and `alter` then refuses the change.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_config::dynamic::Scope;
use ottla_metadata::image::Resource;
use ottla_waiting::MaybeReady;
use ottla_wire::{AlterConfigsRequest, ApiKey, IncrementalAlterConfigsRequest, Message};

use super::hand_over::hand_over;
use crate::call::{Answer, Answered, Apis, Body, Close, Context, Failure, Operation, OwnedContext, authorizer};
use crate::handlers::configs::alter::{changed, changes_of, check_broker, properties, settings_of};

pub(super) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, body: Body<'a>) -> Answered {
    let Some(preflight) = &apis.hooks.preflight else { return hand_over(apis, context, body) };
    let begin = body.begin();
    let Some(proposed) = proposed(context, Body::new(body.frame, begin))? else {
        return hand_over(apis, context, body);
    };
    let Some(frame) = apis.node.controller.backlog.copy_request(body.frame) else {
        return Ok(MaybeReady::Now(Answer::Close(Close::Crowded)));
    };
    let (this, late, checking) =
        (Arc::clone(apis), OwnedContext::of(context), preflight.check(apis.node.config(), proposed));
    Ok(MaybeReady::Later(Box::pin(async move {
        let veto = checking.await.err();
        let answered = this.resume(&late, |context| {
            let answered = hand_over(&this, &Context { veto: veto.as_deref(), ..*context }, Body::new(&frame, begin));
            answered.unwrap_or_else(|failure| MaybeReady::Now(Answer::Close(failure.close(late.head))))
        });
        drop(frame);
        answered.get().await
    })))
}

/// Returns the configuration that a request would give this node; `None` if it sets nothing for it, or will be refused
/// anyway.
fn proposed(context: &Context<'_>, mut body: Body<'_>) -> Result<Option<BrokerConfig>, Failure> {
    let own = Resource::broker(context.view.node_id);
    let is_own = |kind: i8, name: &str| kind == own.kind.0 && name == own.name;
    let after = if context.head.api == ApiKey::AlterConfigs {
        let request = AlterConfigsRequest::read(&mut body.reader, context.version())?;
        let found = request.resources.iter().find(|one| is_own(one.resource_type, &one.resource_name));
        found.map(|resource| settings_of(&resource.configs).map(|settings| properties(&settings)))
    } else {
        let request = IncrementalAlterConfigsRequest::read(&mut body.reader, context.version())?;
        let found = request.resources.iter().find(|one| is_own(one.resource_type, &one.resource_name));
        found.map(|resource| changes_of(&resource.configs).and_then(|changes| changed(context, &own, &changes)))
    };
    let Some(after) = after else { return Ok(None) };
    if !context.allows_quietly(Operation::AlterConfigs, authorizer::Resource::Cluster) {
        return Ok(None);
    }
    Ok(after.and_then(|after| check_broker(context, &own, Scope::Broker, after)).ok())
}
