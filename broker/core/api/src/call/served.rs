//! The served APIs and versions, which drive both the ApiVersions response and dispatch.
//!
//! They are those of Kafka 4.4, as defined in `wire`. A test fails for an API of `wire` that has no handler.

use ottla_wire::ApiKey;

use super::peer::ListenerRole;

/// All served APIs, in ascending key order. Each is served on the same listeners as in Kafka.
pub const SERVED: &[ApiKey] = &ApiKey::ALL;

/// Returns whether a listener with this role serves the API in any version.
pub fn is_served(api: ApiKey, role: ListenerRole) -> bool {
    let info = api.facts();
    match role {
        ListenerRole::Broker => info.on_broker,
        ListenerRole::Controller => info.on_controller,
    }
}

/// Returns whether the version is served. These are the advertised versions, except for old Produce versions that can
/// no longer be decoded.
pub fn is_version_served(api: ApiKey, version: i16) -> bool {
    api.serves(version) && version <= api.advertised_max()
}
