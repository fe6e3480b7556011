//! The security settings in a node's configuration: protocols, certificates, passwords and super users.
//!
//! Nodes and the operator always authenticate with certificates from the cluster CA. Brokers identify them by the
//! subject.

use std::collections::BTreeMap;

use ottla_config::broker::authorization::{CLASS, STANDARD};
use ottla_model::names;

use crate::model::{Authentication, Authorization, CopiedFile, Listener};
use crate::platform::Platform;

/// Returns the mutual TLS settings of an inter-node listener. Outgoing connections to that listener use the same files.
pub(super) fn among_nodes(platform: &Platform, listener: &str, pod: &str) -> BTreeMap<String, String> {
    let mut entries = shown(platform, pod, &names::keystore(pod));
    entries.extend(demanded(platform, pod, names::TRUSTSTORE));
    prefixed(&names::listener_prefix(listener), entries)
}

/// Returns the principal of nodes whose certificates have no node id, such as Strimzi's. No other certificate can act as
/// a node without an id, not even the operator's.
pub(super) fn unbound_nodes(cluster: &str) -> String {
    format!("User:CN={},O={}", names::component(cluster), ottla_pki::ORGANIZATION)
}

/// Returns the security settings of a client listener.
pub(super) fn for_clients(platform: &Platform, listener: &Listener, pod: &str) -> BTreeMap<String, String> {
    let mut entries = BTreeMap::new();
    if listener.has_tls {
        let keystore = match listener.own_certificate {
            None => names::keystore(pod),
            Some(_) => names::listener_keystore(&listener.name, listener.port),
        };
        entries.extend(shown(platform, pod, &keystore));
        if listener.own_certificate.is_some() {
            // The next certificate may have another subject or issuer.
            entries.insert("ssl.allow.dn.changes".to_owned(), "true".to_owned());
        }
    }
    match &listener.authentication {
        Authentication::None => {}
        Authentication::Tls => entries.extend(demanded(platform, pod, names::CLIENTS_TRUSTSTORE)),
        Authentication::ScramSha512 => entries.extend(
            [
                ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
                ("scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"),
            ]
            .map(|(key, value)| (key.to_owned(), value.to_owned())),
        ),
        Authentication::OAuth { settings, .. } => entries.extend(with_folder(platform, pod, settings)),
        Authentication::Custom { settings, .. } => entries.extend(settings.clone()),
    }
    prefixed(&listener.prefix(), entries)
}

/// Returns the authorizer settings. Nodes and the operator are super users, identified by their certificate subjects.
pub(super) fn authorization(
    platform: &Platform,
    cluster: &str,
    authorization: &Authorization,
    pod: &str,
) -> BTreeMap<String, String> {
    let users = authorization.super_users.iter().map(|name| format!("User:{name}"));
    let users = own_principals(cluster).into_iter().chain(users);
    let mut entries = with_folder(platform, pod, &authorization.settings);
    entries.entry(CLASS.to_owned()).or_insert_with(|| STANDARD.to_owned());
    entries.insert("super.users".to_owned(), users.collect::<Vec<_>>().join(";"));
    entries
}

/// Returns the principals of the nodes and of the operator.
pub(super) fn own_principals(cluster: &str) -> [String; 2] {
    [names::component(cluster).as_str(), names::OPERATOR_IDENTITY]
        .map(|name| format!("User:CN={name},O={}", ottla_pki::ORGANIZATION))
}

/// Fills in the directory of the files that the settings refer to.
fn with_folder(platform: &Platform, pod: &str, settings: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let folder = platform.certificates(pod);
    settings.iter().map(|(key, value)| (key.clone(), value.replace(CopiedFile::FOLDER, &folder))).collect()
}

/// Returns the keystore settings of a listener.
fn shown(platform: &Platform, pod: &str, keystore: &str) -> BTreeMap<String, String> {
    let entries = [
        ("ssl.keystore.type", "PEM".to_owned()),
        ("ssl.keystore.location", format!("{}/{keystore}", platform.certificates(pod))),
        // The operator decides which names a node has.
        ("ssl.allow.san.changes", "true".to_owned()),
    ];
    entries.map(|(key, value)| (key.to_owned(), value)).into()
}

/// Returns the settings that require a client certificate signed by a CA in `truststore`.
fn demanded(platform: &Platform, pod: &str, truststore: &str) -> [(String, String); 3] {
    [
        ("ssl.truststore.type", "PEM".to_owned()),
        ("ssl.truststore.location", format!("{}/{truststore}", platform.certificates(pod))),
        ("ssl.client.auth", "required".to_owned()),
    ]
    .map(|(key, value)| (key.to_owned(), value))
}

fn prefixed(prefix: &str, entries: BTreeMap<String, String>) -> BTreeMap<String, String> {
    entries.into_iter().map(|(key, value)| (format!("{prefix}{key}"), value)).collect()
}
