//! Reads the listeners out of settings that are still incomplete, so that `container` and `jaas_file` can complete them.
//!
//! Malformed entries are skipped here. `ottla_config` reports them afterwards.

use std::collections::BTreeSet;

use ottla_config::{Endpoint, Properties, SecurityProtocol};
use ottla_vocabulary::SaslMechanism;

/// The key that maps listeners to their protocols.
pub(crate) const PROTOCOLS: &str = "listener.security.protocol.map";
/// The key that names the controller listeners.
pub(crate) const CONTROLLER_NAMES: &str = "controller.listener.names";

/// Returns the entries of a list.
pub(crate) fn list<'a>(properties: &'a Properties, key: &str) -> Vec<&'a str> {
    properties.get(key).unwrap_or_default().split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect()
}

/// Returns the entries of `listeners` or `advertised.listeners`.
pub(crate) fn endpoints(properties: &Properties, key: &str) -> Vec<Endpoint> {
    list(properties, key).into_iter().filter_map(|entry| Endpoint::parse(entry).ok()).collect()
}

/// Returns the protocol of a listener.
pub(crate) fn protocol(properties: &Properties, listener: &str) -> Option<SecurityProtocol> {
    let mut entries = list(properties, PROTOCOLS).into_iter().filter_map(|entry| entry.rsplit_once(':'));
    let mapped = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener));
    SecurityProtocol::named(mapped.map_or(listener, |(_, protocol)| protocol.trim()))
}

/// Returns the name of the listener between brokers.
pub(crate) fn inter_broker(properties: &Properties) -> String {
    let keys = ["inter.broker.listener.name", "security.inter.broker.protocol"];
    keys.into_iter().find_map(|key| properties.get(key)).unwrap_or("PLAINTEXT").trim().to_uppercase()
}

/// Returns the name of the listener through which nodes reach the controllers.
pub(crate) fn controller(properties: &Properties) -> Option<String> {
    list(properties, CONTROLLER_NAMES).first().map(|name| name.to_uppercase())
}

/// Returns the key of the login module for a mechanism of a listener.
pub(crate) fn jaas_key(listener: &str, mechanism: SaslMechanism) -> String {
    format!("listener.name.{listener}.{}.sasl.jaas.config", mechanism.name()).to_lowercase()
}

/// Returns the listeners and SASL mechanisms that the node serves or logs in with, and that have no login module yet.
pub(crate) fn without_login_module(properties: &Properties) -> BTreeSet<(String, SaslMechanism)> {
    let mut used = Vec::new();
    for Endpoint { name, .. } in endpoints(properties, "listeners") {
        let own = format!("listener.name.{}.sasl.enabled.mechanisms", name.to_lowercase());
        let key = if properties.contains(&own) { own.as_str() } else { "sasl.enabled.mechanisms" };
        let enabled = if properties.contains(key) { list(properties, key) } else { vec!["GSSAPI"] };
        used.extend(enabled.into_iter().map(|mechanism| (name.clone(), mechanism)));
    }
    used.extend(controller(properties).zip(properties.get("sasl.mechanism.controller.protocol")));
    let lacks_module = |(listener, mechanism): &(String, SaslMechanism)| {
        let key = jaas_key(listener, *mechanism);
        protocol(properties, listener).is_some_and(SecurityProtocol::uses_sasl)
            && !properties.iter().any(|(name, _)| name.eq_ignore_ascii_case(&key))
    };
    let known = used.into_iter().filter_map(|(listener, name)| Some((listener, SaslMechanism::named(name.trim())?)));
    known.filter(lacks_module).collect()
}
