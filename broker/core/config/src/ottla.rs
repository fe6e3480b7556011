//! Our own keys, which Kafka does not have. They all begin with `ottla.`.

use std::num::NonZeroU32;

use ottla_vocabulary::Principal;

use crate::endpoint::HostPort;
use crate::error::ConfigError;
use crate::properties::Properties;

/// The settings that Kafka has no key for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OttlaConfig {
    /// `ottla.metrics.listener`: where health, readiness and Prometheus metrics are served, read-only.
    pub metrics_listener: Option<HostPort>,
    /// `ottla.log.format`: the format of the process's own log.
    pub log_format: LogFormat,
    /// `ottla.unbound.node.principals`: the principals that may act as a node without a node id in their certificate; `None` for all.
    pub unbound_nodes: Option<Vec<Principal>>,
    /// `ottla.reserved.principals`: the principals that are admitted only on the listeners between nodes.
    pub reserved_principals: Vec<Principal>,
    /// `ottla.max.connection.creation.rate.per.ip`: new connections per second from one address.
    pub connection_rate_per_ip_max: Option<NonZeroU32>,
}

/// The key of [`OttlaConfig::reserved_principals`].
pub const RESERVED_PRINCIPALS: &str = "ottla.reserved.principals";
/// The key of [`OttlaConfig::unbound_nodes`].
pub const UNBOUND_NODES: &str = "ottla.unbound.node.principals";

/// The format of the process's own log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

const RATE_PER_IP: &str = "ottla.max.connection.creation.rate.per.ip";

/// Our own keys: name, allowed values, default, documentation.
pub const KEYS: &[(&str, &str, &str, &str)] = &[
    (
        "ottla.log.format",
        "text, json",
        "text",
        "The format of the process's own log: human-readable text, or one JSON object per line.",
    ),
    (
        RATE_PER_IP,
        "1 or more",
        "no limit",
        "The maximum number of connections per second from one address to the client listeners. Further connections are closed.",
    ),
    (
        "ottla.metrics.listener",
        "host:port",
        "127.0.0.1:9404",
        "The address for health, readiness and Prometheus metrics, all read-only. The option --metrics overrides it.",
    ),
    (
        RESERVED_PRINCIPALS,
        "`User:name` entries, separated by semicolons",
        "empty",
        "The principals that are admitted only on the listeners between nodes. List the nodes' own here, so that no identity \
         provider or CA of clients can give a client their names. No client quota applies to them.",
    ),
    (
        UNBOUND_NODES,
        "`*`, or `User:name` entries, separated by semicolons",
        "*",
        "The principals that may act as any node when their certificate names no node id. If empty, every node needs its id in its \
         certificate.",
    ),
];

/// Returns whether this is one of our own keys.
pub fn is_known(name: &str) -> bool {
    KEYS.iter().any(|(key, ..)| *key == name)
}

/// Returns whether this is one of our own keys, and changing it needs a restart.
pub(crate) fn is_fixed(name: &str) -> bool {
    is_known(name) && name != RATE_PER_IP
}

impl OttlaConfig {
    pub(crate) fn read(properties: &Properties, file: &Properties, problems: &mut Vec<ConfigError>) -> OttlaConfig {
        let mut config = OttlaConfig::default();
        let mut refuse = |key: &str, value: &str| {
            let allowed = KEYS.iter().find(|(name, ..)| *name == key).map(|(_, allowed, ..)| (*allowed).to_owned());
            let message = format!("Invalid value {value} for configuration {key}");
            problems.push(ConfigError { allowed, ..ConfigError::new(key, message) });
        };
        if let Some(text) = properties.get("ottla.metrics.listener") {
            match HostPort::parse(text.trim()) {
                Some(address) => config.metrics_listener = Some(address),
                None => refuse("ottla.metrics.listener", text),
            }
        }
        if let Some(text) = properties.get(RATE_PER_IP) {
            match text.trim().parse() {
                Ok(rate) => config.connection_rate_per_ip_max = Some(rate),
                Err(_) => refuse(RATE_PER_IP, text),
            }
        }
        match properties.get("ottla.log.format").map(str::trim) {
            None | Some("text") => {}
            Some("json") => config.log_format = LogFormat::Json,
            Some(other) => refuse("ottla.log.format", other),
        }
        // Like super.users, these cannot be changed by a request.
        let mut principals = |key: &str, text: &str| {
            let entries = text.split(';').map(str::trim).filter(|entry| !entry.is_empty());
            let parsed: Option<Vec<_>> =
                entries.map(|entry| entry.split_once(':').map(|(kind, name)| Principal::new(kind, name))).collect();
            if parsed.is_none() {
                refuse(key, text);
            }
            parsed.unwrap_or_default()
        };
        config.unbound_nodes =
            file.get(UNBOUND_NODES).filter(|text| text.trim() != "*").map(|text| principals(UNBOUND_NODES, text));
        config.reserved_principals = principals(RESERVED_PRINCIPALS, file.get(RESERVED_PRINCIPALS).unwrap_or_default());
        config
    }
}
