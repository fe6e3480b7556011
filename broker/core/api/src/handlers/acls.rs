//! The APIs that describe, create and delete access rules (ACLs). The `authorization` crate interprets the rules, and
//! `metadata` turns changes into records.

pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod describe;

use ottla_metadata::decide::Refusal;
use ottla_wire::ErrorCode;

use crate::call::{Context, Operation, Resource};

/// Returns why the whole request is refused: the peer lacks this right on the cluster, or no authorizer that uses ACLs
/// is configured.
fn refusal(context: &Context<'_>, right: Operation) -> Option<Refusal> {
    if !context.allows(right, Resource::Cluster) {
        return Some(Refusal::of(ErrorCode::ClusterAuthorizationFailed));
    }
    // Kafka uses two different messages.
    let message = match right {
        Operation::Describe => "No Authorizer is configured on the broker",
        _ => "No Authorizer is configured.",
    };
    let is_disabled = context.view.config.authorization.as_ref().is_none_or(|config| !config.uses_acls());
    is_disabled.then(|| Refusal::new(ErrorCode::SecurityDisabled, message))
}
