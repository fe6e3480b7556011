//! IncrementalAlterConfigs and AlterConfigs on a broker that is not the active controller.
//!
//! Only the broker knows its configuration file and log levels. It therefore validates its own settings, answers for
//! the refused resources, and forwards the rest to the controller.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_metadata::decide::Refusal;
use ottla_metadata::image::Resource;
use ottla_waiting::MaybeReady;
use ottla_wire::frame::request_frame;
use ottla_wire::{
    AlterConfigsRequest, AlterConfigsResponse, ApiKey, ErrorCode, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, Message, Reader, RequestHeader, ResponseHeader,
};

use super::forward::forward;
use crate::call::{Answer, Answered, Apis, Context, Encoded, Failure, Head, now};
use crate::handlers::configs::alter::{encode, named, sort, sort_incremental};

pub(super) fn handle_incremental(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &IncrementalAlterConfigsRequest<'_>,
) -> Answered {
    let (left, answered) = sort_incremental(context, request)?;
    let left: BTreeSet<Resource> = left.into_iter().map(|(resource, _)| resource).collect();
    let resources = request.resources.iter().filter(|one| left.contains(&named(one.resource_type, &one.resource_name)));
    let request =
        IncrementalAlterConfigsRequest { resources: resources.collect(), validate_only: request.validate_only };
    forward_rest(apis, context, &request, left.is_empty(), answered)
}

pub(super) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &AlterConfigsRequest<'_>) -> Answered {
    let (left, answered) = sort(context, request)?;
    let left: BTreeSet<Resource> = left.into_iter().map(|(resource, _)| resource).collect();
    let resources = request.resources.iter().filter(|one| left.contains(&named(one.resource_type, &one.resource_name)));
    let request = AlterConfigsRequest { resources: resources.collect(), validate_only: request.validate_only };
    forward_rest(apis, context, &request, left.is_empty(), answered)
}

/// Forwards the remaining resources. The response also includes those that this broker has already `answered`.
fn forward_rest<'m>(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &impl Message<'m>,
    is_empty: bool,
    answered: Vec<(Resource, Refusal)>,
) -> Answered {
    let head = context.head;
    if is_empty {
        return encode(head, &[], &answered).map(now);
    }
    let frame = request_frame(request, head.version, head.correlation_id, context.client_id);
    let frame = frame.map_err(Failure::Unwritable)?.into_bytes().split_off(4); // without its length
    let mut reader = Reader::new(&frame);
    RequestHeader::read_frame(&mut reader)?;
    let begin = reader.position();
    let forwarded = forward(apis, context, &frame, begin);
    Ok(MaybeReady::Later(Box::pin(async move {
        match forwarded.get().await {
            Answer::Reply(reply) => head.conclude(together(head.throttled(reply.mute_ms), &reply.bytes[4..], answered)),
            other => other,
        }
    })))
}

/// Merges this broker's results into the controller's response.
fn together(head: Head, frame: &[u8], mut answered: Vec<(Resource, Refusal)>) -> Result<Encoded, Failure> {
    let mut reader = Reader::new(frame);
    ResponseHeader::read_frame(&mut reader, head.api, head.version)?;
    let mut add = |resource: Resource, code: i16, message: Option<Cow<'_, str>>| {
        let message = message.map(|text| text.into_owned().into());
        answered.push((resource, Refusal { code: ErrorCode::from_code(code), message }));
    };
    if head.api == ApiKey::AlterConfigs {
        for one in &AlterConfigsResponse::read(&mut reader, head.version)?.responses {
            add(named(one.resource_type, &one.resource_name), one.error_code, one.error_message);
        }
    } else {
        for one in &IncrementalAlterConfigsResponse::read(&mut reader, head.version)?.responses {
            add(named(one.resource_type, &one.resource_name), one.error_code, one.error_message);
        }
    }
    encode(head, &[], &answered)
}
