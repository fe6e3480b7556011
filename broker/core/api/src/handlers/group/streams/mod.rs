//! The APIs of streams groups (KIP-1071).

pub(crate) mod describe;
pub(crate) mod heartbeat;
mod internal_topics;
mod topology;

use ottla_metadata::image::features::STREAMS_VERSION;
use ottla_wire::{
    ErrorCode, StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};

use super::may;
use crate::call::{Context, Encoded, Failure, Operation};

/// Answers StreamsGroupTopologyDescriptionUpdate (KIP-1331) as Kafka does without a plug-in. Clients send it only when a
/// heartbeat response asks for it, which ours never do.
pub(crate) fn refuse_description(
    context: &Context<'_>,
    request: &StreamsGroupTopologyDescriptionUpdateRequest<'_>,
) -> Result<Encoded, Failure> {
    let refused = check_enabled(context).and_then(|()| may(context, Operation::Read, &request.group_id)).err();
    let message = "The broker has no streams group topology description plugin configured.";
    context.head.encode(&StreamsGroupTopologyDescriptionUpdateResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: refused.unwrap_or(ErrorCode::UnsupportedVersion).code(),
        error_message: refused.is_none().then(|| message.into()),
    })
}

/// Checks that `streams.version` and `group.coordinator.rebalance.protocols` enable streams groups.
fn check_enabled(context: &Context<'_>) -> Result<(), ErrorCode> {
    let is_enabled =
        context.view.config.streams_groups.is_enabled && 1 <= context.view.image.features.level(STREAMS_VERSION);
    if is_enabled { Ok(()) } else { Err(ErrorCode::UnsupportedVersion) }
}
