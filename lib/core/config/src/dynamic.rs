//! Validates dynamic broker configurations: before a change becomes a record, and again when a record is read, because
//! another version may have written it.

use crate::broker::authorization;
use crate::catalogue;
use crate::diskless;
use crate::error::ConfigError;
use crate::key::Update;
use crate::layers::{bare_key, listener_key};
use crate::ottla;
use crate::properties::Properties;

/// The scope of a dynamic broker configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All brokers: the broker resource without a name.
    Cluster,
    /// One broker.
    Broker,
}

/// Validates the complete dynamic configuration of one broker or of all brokers.
///
/// # Errors
/// The first violated rule, with the message that Kafka sends with INVALID_REQUEST.
pub fn validate_dynamic_configs(properties: &Properties, scope: Scope) -> Result<(), ConfigError> {
    let offenders = |breaks: fn(&str) -> bool| -> Vec<&str> {
        properties.iter().map(|(name, _)| name).filter(|name| breaks(name)).collect()
    };
    none(&offenders(is_fixed), "Cannot update these configs dynamically")?;
    none(
        &offenders(|name| BY_LISTENER.contains(&name)),
        "These security configs can be dynamically updated only per-listener using the listener prefix",
    )?;
    for (name, text) in properties.iter() {
        check_value(name, text)?;
    }
    if scope == Scope::Cluster {
        none(
            &offenders(needs_a_broker),
            "Cannot update these configs at default cluster level, broker id must be specified",
        )?;
    }
    Ok(())
}

/// Checks whether a dynamic value from the metadata log can be applied.
pub(crate) fn check_one(name: &str, text: &str, scope: Scope) -> Result<(), String> {
    if is_fixed(name) {
        return Err("it can be changed only by a restart".to_owned());
    }
    if scope == Scope::Cluster && needs_a_broker(name) {
        return Err("it can be set only for one broker".to_owned());
    }
    check_value(name, text).map_err(|problem| problem.to_string())
}

fn none(offenders: &[&str], rule: &str) -> Result<(), ConfigError> {
    match offenders {
        [] => Ok(()),
        [first, ..] => Err(ConfigError::new(*first, format!("{rule}: [{}]", offenders.join(", ")))),
    }
}

fn is_fixed(name: &str) -> bool {
    authorization::is_known(name)
        || ottla::is_fixed(name)
        || catalogue::broker_key(name).is_some_and(|key| key.update == Update::ReadOnly)
}

fn needs_a_broker(name: &str) -> bool {
    match listener_key(name) {
        Some((_, base)) => !LIMITS.contains(&base),
        None => catalogue::broker_key(name).is_some_and(|key| key.update == Update::PerBroker),
    }
}

/// Validates a value. Unknown keys are accepted unchanged, like those of plug-ins in Kafka.
fn check_value(name: &str, text: &str) -> Result<(), ConfigError> {
    let key = catalogue::broker_key(bare_key(name)).or_else(|| diskless::key(name));
    key.map_or(Ok(()), |key| key.parse(text).map(drop))
}

/// Listener-specific keys that may nevertheless be set for all brokers.
const LIMITS: &[&str] = &["max.connections", "max.connection.creation.rate", "num.network.threads"];

/// Keys that can be changed dynamically only per listener, so that a mistake does not break all listeners.
const BY_LISTENER: &[&str] = &[
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];
