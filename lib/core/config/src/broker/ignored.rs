//! Warnings about network settings that are valid but ignored. Such a setting may have been meant to restrict access.

use std::net::IpAddr;

use super::keys::SUBJECTS;
use super::listeners::Listeners;
use super::sections::per_ip_overrides;
use crate::catalogue;
use crate::error::{Warning, Warnings};
use crate::key::Support;
use crate::layers::{listener_key, mechanism_key};
use crate::properties::Properties;

const OVERRIDES: &str = "max.connections.per.ip.overrides";
/// The keys that a listener can override, besides its security settings.
const OF_LISTENER: [&str; 3] = ["max.connections", "max.connection.creation.rate", "principal.builder.class"];

/// Returns warnings about keys of listeners that no listener reads, and about host names that match no client.
pub(super) fn warnings(merged: &Properties, listeners: &Listeners) -> Warnings {
    let of_listeners = merged.iter().filter_map(|(name, text)| {
        Some(Warning::new(name, format!("has no effect: {}", why_ignored(name, text, listeners)?)))
    });
    let overrides = per_ip_overrides(merged.get(OVERRIDES).unwrap_or_default()).unwrap_or_default();
    let names = overrides.iter().filter(|(host, _)| host != "localhost" && host.parse::<IpAddr>().is_err());
    let of_hosts = names.map(|(host, _)| {
        Warning::new(OVERRIDES, format!("has no effect for {host}: host names are not resolved; use its IP address"))
    });
    of_listeners.chain(of_hosts).collect()
}

fn why_ignored(name: &str, text: &str, listeners: &Listeners) -> Option<String> {
    // Keys of SASL mechanisms, unknown keys and unsupported keys have warnings of their own.
    let (listener, key) = listener_key(name).filter(|(_, key)| mechanism_key(key).is_none())?;
    catalogue::broker_key(key).filter(|row| matches!(row.support, Support::By(_)))?;
    let Some((_, protocol)) = listeners.protocols.iter().find(|(known, _)| known.eq_ignore_ascii_case(listener)) else {
        return Some(format!("listener.security.protocol.map has no listener {listener}"));
    };
    if key == "ssl.client.auth" && text.trim() != "none" && !protocol.uses_tls() {
        return Some(format!("listener {listener} does not use TLS, so clients need no certificate"));
    }
    let is_read = OF_LISTENER.contains(&key) || SUBJECTS.iter().any(|subject| key.starts_with(subject));
    (!is_read).then(|| format!("{key} cannot be set for one listener; remove the prefix"))
}
