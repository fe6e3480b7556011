//! The errors that are fatal to a consumer. A deposed coordinator must not send them, because its view of the group may be stale.

use ottla_groups::{Reply, Request, consumer, share};
use ottla_wire::ErrorCode;

/// Returns whether this is an admin request for a share group. Admin requests use the same reply type as heartbeats.
pub(super) fn administers_share_group(request: &Request) -> bool {
    matches!(request, Request::Share { request, .. } if !matches!(**request, share::request::Request::Heartbeat(_)))
}

/// Returns whether the reply has an error that is fatal to the member.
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

/// Returns whether clients give up on this error. After an unknown member id, generation or epoch, they rejoin.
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
