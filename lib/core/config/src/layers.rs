//! The sources of a node's configuration, in increasing precedence: its file, the cluster's dynamic defaults and its
//! own dynamic settings.
//!
//! As in Kafka, a dynamic value also hides the synonyms of its key in lower layers, so a dynamic `log.retention.ms`
//! wins over the file's `log.retention.hours`.

use crate::dynamic::{Scope, check_one};
use crate::error::{Warning, Warnings};
use crate::properties::Properties;

/// The three layers of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layers {
    /// `server.properties`.
    pub file: Properties,
    /// The dynamic default of all brokers: the configuration of the broker resource without a name.
    pub cluster: Properties,
    /// The dynamic configuration of this broker.
    pub broker: Properties,
}

impl Layers {
    /// Creates layers without dynamic settings.
    pub fn of_file(file: Properties) -> Layers {
        Layers { file, ..Layers::default() }
    }

    /// Returns the effective settings, and warnings about ignored dynamic entries: invalid values, and keys that are
    /// not dynamic. Another version may have written such records, and they must not stop a broker.
    pub fn merged(&self) -> (Properties, Warnings) {
        let mut merged = self.file.clone();
        let mut warnings = Warnings::new();
        for (layer, scope) in [(&self.cluster, Scope::Cluster), (&self.broker, Scope::Broker)] {
            for (name, text) in layer.iter() {
                if let Err(why) = check_one(name, text, scope) {
                    warnings.push(Warning::new(name, format!("the dynamic value is ignored: {why}")));
                    continue;
                }
                for other in synonyms(name, false) {
                    merged.remove(other);
                }
                merged.set(name, text);
            }
        }
        (merged, warnings)
    }
}

/// Returns the names under which a broker key may be set, including `name` itself, in order of precedence.
///
/// With `listener_overrides`, a key of one listener (`listener.name.internal.ssl.keystore.location`) or of one of its
/// SASL mechanisms also falls back to the key without the prefix.
pub fn synonyms(name: &str, listener_overrides: bool) -> Vec<&str> {
    if let Some(units) = UNITS.iter().find(|units| units.contains(&name)) {
        return units.to_vec();
    }
    if name == "log.flush.interval.ms" {
        // Not the other way round: the scheduler's interval is a setting of its own as well.
        return vec![name, "log.flush.scheduler.interval.ms"];
    }
    match listener_key(name) {
        Some(_) if listener_overrides => vec![name, bare_key(name)],
        _ => vec![name],
    }
}

/// Splits `listener.name.<name>.<key>` into the listener's name and the key.
pub fn listener_key(name: &str) -> Option<(&str, &str)> {
    let (listener, key) = name.strip_prefix("listener.name.")?.split_once('.')?;
    (!listener.is_empty() && !key.is_empty()).then_some((listener, key))
}

/// Splits `<mechanism>.<key>`, the second part of a [`listener_key`], into the SASL mechanism and the key.
pub fn mechanism_key(key: &str) -> Option<(&str, &str)> {
    let (mechanism, bare) = key.split_once('.')?;
    (MECHANISM_KEYS.contains(&bare) || bare.starts_with("sasl.oauthbearer.")).then_some((mechanism, bare))
}

/// Returns a key without its listener and SASL mechanism prefixes.
pub fn bare_key(name: &str) -> &str {
    let Some((_, key)) = listener_key(name) else { return name };
    mechanism_key(key).map_or(key, |(_, bare)| bare)
}

/// Synonyms in different units, from fine to coarse. The finest one that is set wins.
const UNITS: &[&[&str]] = &[
    &["log.roll.ms", "log.roll.hours"],
    &["log.roll.jitter.ms", "log.roll.jitter.hours"],
    &["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
];

/// Keys that may be set for one SASL mechanism of one listener.
const MECHANISM_KEYS: &[&str] = &[
    "sasl.jaas.config",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.server.callback.handler.class",
    "connections.max.reauth.ms",
];
