//! The rules that say which principals KafkaUsers stand for, and whether the operator manages their rights.

use ottla_crds::kafka::{AuthorizationType, ClusterSpec};

use crate::{names, tenancy};

/// The environment variable with the users that are left alone although they have no KafkaUser. A Kafka resource may
/// override it for its own users.
pub const IGNORED_USERS: &str = "STRIMZI_IGNORED_USERS_PATTERN";

/// Returns the KafkaUser name for a principal: `alice` for `User:alice`, `CN=alice` and `User:CN=alice`. Returns `None`
/// for principals that no KafkaUser can have, such as longer distinguished names and `svc_Orders`.
pub fn name_of(principal: &str) -> Option<&str> {
    let name = principal.strip_prefix("User:").unwrap_or(principal);
    let name = name.strip_prefix("CN=").unwrap_or(name);
    let (namespace, resource) = tenancy::split(name);
    (namespace.is_none_or(names::is_namespace) && names::is_valid(resource)).then_some(name)
}

/// Returns whether the ACLs of KafkaUsers are managed in a cluster.
pub fn manages_acls(cluster: &ClusterSpec) -> bool {
    cluster.authorization.as_ref().is_some_and(|authorization| match authorization.type_ {
        Some(AuthorizationType::Simple) => true,
        Some(AuthorizationType::Keycloak) => authorization.delegate_to_kafka_acls == Some(true),
        Some(AuthorizationType::Custom) => authorization.supports_admin_api == Some(true),
        Some(AuthorizationType::Opa) | None => false,
    })
}
