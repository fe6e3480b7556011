//! Takes a request that the controller decides to the active controller, on this node or on another.

use std::sync::Arc;

use ottla_controller::ActiveController;
use ottla_waiting::MaybeReady;
use ottla_wire::ApiKey;

use super::controller::decide_here;
use super::forward::forward;
use super::{forward_configs, wide};
use crate::call::{Answer, Answered, Apis, Body, Close, Context, OwnedContext, read};
use crate::handlers::envelope::is_forwarded;

/// The largest request of a client that the controller decides. Decoding and authorizing it delays votes and heartbeats.
const CLIENT_BYTES_MAX: usize = 16 << 20;
/// The most entries of such a request, for the same reason.
const CLIENT_ENTRIES_MAX: usize = 250_000;

/// Hands a request to the active controller, forwarding it if that is another node. Requests on a controller
/// listener are never forwarded: an inactive controller rejects them.
pub(super) fn hand_over<'a>(apis: &Arc<Apis>, context: &Context<'a>, mut body: Body<'a>) -> Answered {
    if let Some(reason) = excess(context, &body) {
        return Ok(MaybeReady::Now(wide::refuse_request(apis, context, &body, reason)));
    }
    let is_here = apis.node.controller.active() == ActiveController::Here;
    if !is_here && !context.is_at_controller() && is_forwarded(context.head.api) {
        let reader = &mut body.reader;
        return match context.head.api {
            ApiKey::AlterConfigs => forward_configs::handle(apis, context, &read(context, reader)?),
            ApiKey::IncrementalAlterConfigs => {
                forward_configs::handle_incremental(apis, context, &read(context, reader)?)
            }
            _ => Ok(forward(apis, context, body.frame, body.begin())),
        };
    }
    let backlog = &apis.node.controller.backlog;
    let held = if context.is_at_controller() {
        backlog.copy_node_request(body.frame)
    } else {
        backlog.copy_request(body.frame)
    };
    let Some(frame) = held else {
        return Ok(MaybeReady::Now(Answer::Close(Close::Crowded)));
    };
    let deciding = decide_here(Arc::clone(apis), OwnedContext::of(context), frame, body.begin());
    Ok(MaybeReady::Later(Box::pin(deciding)))
}

/// Returns why a client's request is too large for the controller, if it is.
fn excess(context: &Context<'_>, body: &Body<'_>) -> Option<String> {
    if !is_forwarded(context.head.api) {
        return None;
    }
    let bytes = body.frame.len();
    if CLIENT_BYTES_MAX < bytes {
        return Some(format!("a request for the controller may have {CLIENT_BYTES_MAX} bytes (got {bytes})"));
    }
    let entries = wide::entries_beyond(CLIENT_ENTRIES_MAX, context, body)?;
    Some(format!("a request for the controller may have {CLIENT_ENTRIES_MAX} entries (got {entries})"))
}
