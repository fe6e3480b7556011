//! The refusals that end a consumer. A deposed coordinator must not send one, because it does not know the groups and members of its
//! successor.

use ottla_groups::{Reply, Request, consumer, share};
use ottla_wire::ErrorCode;

/// Returns whether a request administers a share group. Its refusals have the same form as those of members, but end nobody.
pub(super) fn administers_share_group(request: &Request) -> bool {
    matches!(request, Request::Share { request, .. } if !matches!(**request, share::request::Request::Heartbeat(_)))
}

/// Returns whether a member that gets this reply gives up, and does not join again.
pub(super) fn ends_member(reply: &Reply) -> bool {
    match reply {
        Reply::Join(joined) => is_fatal(joined.error),
        Reply::Sync(synced) => is_fatal(synced.error),
        Reply::Heartbeat(code) => is_fatal(*code),
        Reply::ConsumerHeartbeat(consumer::request::Answer::Refused(refusal))
        | Reply::StreamsHeartbeat(Err(refusal))
        | Reply::Share(Err(refusal)) => is_fatal(refusal.code),
        Reply::OffsetCommit(partitions) => partitions.iter().any(|(_, code)| is_fatal(*code)),
        _ => false,
    }
}

/// Omits the codes for an unknown member, generation or epoch, after which a member joins again.
fn is_fatal(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::FencedInstanceId
            | ErrorCode::GroupIdNotFound
            | ErrorCode::GroupMaxSizeReached
            | ErrorCode::InconsistentGroupProtocol
            | ErrorCode::InvalidRequest // a topology that differs from the group's
            | ErrorCode::UnreleasedInstanceId
    )
}
