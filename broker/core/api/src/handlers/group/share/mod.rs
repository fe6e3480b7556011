//! The APIs of the members and administrators of share groups. All of them need `share.version` 1.

pub(crate) mod alter_offsets;
pub(crate) mod delete_offsets;
pub(crate) mod describe;
pub(crate) mod describe_offsets;
pub(crate) mod heartbeat;

use std::borrow::Cow;
use std::sync::Arc;

use ottla_coordinators::SHARE_STATE_TOPIC;
use ottla_groups::consumer::request::Refusal;
use ottla_groups::share::request::{Answer, Outcome, Request};
use ottla_metadata::image::features::SHARE_VERSION;
use ottla_vocabulary::{GroupId, TopicName};
use ottla_wire::ErrorCode;

use super::{may, shortened};
use crate::call::{Apis, Context, Operation};
use crate::handlers::auto_create;

impl Apis {
    /// Sends a request to a share group. The first one that needs `__share_group_state` creates it.
    fn call_share_group(
        &self,
        context: &Context<'_>,
        group: &str,
        request: Request,
    ) -> impl Future<Output = Result<Answer, Refusal>> + use<> {
        if matches!(request, Request::Heartbeat(_) | Request::AlterOffsets(_))
            && context.view.image.topics.by_text(SHARE_STATE_TOPIC).is_none()
            && let Ok(name) = TopicName::new(SHARE_STATE_TOPIC)
        {
            auto_create::create_in_background(self, vec![auto_create::topic(context.view.config, &name)]);
        }
        Arc::clone(&self.node.share_groups).handle(GroupId::new(group), request, Some(context.peer.principal.clone()))
    }
}

fn check_enabled(context: &Context<'_>) -> Result<(), ErrorCode> {
    if 1 <= context.view.image.features.level(SHARE_VERSION) { Ok(()) } else { Err(ErrorCode::UnsupportedVersion) }
}

/// Checks a request that changes a group's offsets.
fn check_change(context: &Context<'_>, operation: Operation, group: &str) -> Result<(), ErrorCode> {
    check_enabled(context)?;
    may(context, operation, group)?;
    if group.is_empty() { Err(ErrorCode::InvalidGroupId) } else { Ok(()) }
}

fn outcome(answer: Result<Answer, Refusal>) -> Result<Outcome, Refusal> {
    match answer? {
        Answer::Done(outcome) => Ok(outcome),
        _ => Err(ErrorCode::UnknownServerError.into()),
    }
}

/// Returns the error code and message of a response. The offset APIs send a message with every error.
fn error_fields(refusal: impl Into<Refusal>) -> (i16, Option<Cow<'static, str>>) {
    let Refusal { code, message } = refusal.into();
    (code.code(), message.map(shortened).or_else(|| (code != ErrorCode::None).then(|| code.message().into())))
}
