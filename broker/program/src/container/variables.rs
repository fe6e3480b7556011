//! Turns the variables `KAFKA_*` and `KAFKA_CFG_*` into settings, and tells them apart from other variables with that prefix.

use anyhow::{Context, Result};
use ottla_config::layers::bare_key;
use ottla_config::log_levels::{Level, LogLevels, ROOT};
use ottla_config::log4j::{Log4j, OF_NODE};
use ottla_config::ottla::{self, LOG_LEVELS};
use ottla_config::{Properties, broker::authorization, catalogue};

use crate::environment::Environment;

/// The beginnings of names, after `KAFKA_`, that the images' scripts consume or set for themselves.
const OF_SCRIPTS: &[&str] = &[
    "BROKER_PASSWORD",
    "BROKER_USER",
    "CERTIFICATE_PASSWORD",
    "CLIENT_LISTENER",
    "CLIENT_PASSWORDS",
    "CLIENT_USERS",
    "CLUSTER_ID",
    "CONTROLLER_PASSWORD",
    "CONTROLLER_USER",
    "ENABLE_KRAFT",
    "HOME",
    "INITIAL_CONTROLLERS",
    "INTER_BROKER_PASSWORD",
    "INTER_BROKER_USER",
    "KRAFT_",
    "LOG4J_LOGGERS",
    "LOG4J_ROOT_LOGLEVEL",
    "MOUNTED_CONF_DIR",
    "OPTS",
    "SKIP_KRAFT_STORAGE_INIT",
    "SSL_KEY_CREDENTIALS",
    "SSL_KEYSTORE_CREDENTIALS",
    "SSL_KEYSTORE_FILENAME",
    "SSL_TRUSTSTORE_CREDENTIALS",
    "SSL_TRUSTSTORE_FILENAME",
    "TLS_",
    "TOOLS_LOG4J_LOGLEVEL",
    "VERSION",
];

/// The names that bitnami/kafka accepts for keys that are spelled differently.
const ALIASES: [(&str, &str); 3] =
    [("logs.dirs", "log.dirs"), ("max.message.bytes", "message.max.bytes"), ("segment.bytes", "log.segment.bytes")];

/// Sets the keys that variables stand for. As in bitnami/kafka, `KAFKA_X` wins over `KAFKA_CFG_X`.
///
/// # Errors
/// If a value has a malformed escape, or a log level is unknown.
pub(super) fn apply(environment: &Environment, properties: &mut Properties, warnings: &mut Vec<String>) -> Result<()> {
    let (first, last): (Vec<_>, Vec<_>) = environment.variables.iter().partition(|(name, _)| is_bitnamis(name));
    for (name, value) in first.into_iter().chain(last) {
        if let Some(key) = key(name, value) {
            properties.set(key, unescape(value).with_context(|| name.clone())?);
        }
    }
    let of_jvm = environment.variables.iter().filter(|(name, value)| is_for_jvm(name) && !is_link(name, value));
    let of_jvm: Vec<&str> = of_jvm.map(|(name, _)| name.as_str()).collect();
    if !of_jvm.is_empty() {
        warnings.push(format!("{}: no effect, because there is no JVM", of_jvm.join(", ")));
    }
    let levels = log_levels(environment)?;
    if !levels.0.is_empty() {
        super::set_default(properties, LOG_LEVELS, levels.to_string());
    }
    Ok(())
}

/// Returns the names of the variables that stand for a key of a broker.
pub(crate) fn of_settings(environment: &Environment) -> Vec<&str> {
    let is_known = |key: String| {
        catalogue::broker_key(bare_key(&key)).is_some()
            || ottla::is_known(&key)
            || authorization::is_known(&key)
            || key == "zookeeper.connect"
    };
    let known = environment.variables.iter().filter(|(name, value)| key(name, value).is_some_and(is_known));
    known.map(|(name, _)| name.as_str()).collect()
}

/// Returns whether the variables were written for bitnami/kafka, which has defaults of its own.
pub(super) fn are_bitnamis(environment: &Environment) -> bool {
    let is_sign =
        |name: &String| is_bitnamis(name) || ["ALLOW_PLAINTEXT_LISTENER", "KAFKA_ENABLE_KRAFT"].contains(&&**name);
    environment.variables.keys().any(is_sign)
}

fn is_bitnamis(name: &str) -> bool {
    name.starts_with("KAFKA_CFG_")
}

/// Returns the key that a variable stands for: `_` is a dot, `__` an underscore, and `___` a hyphen.
fn key(name: &str, value: &str) -> Option<String> {
    let rest = name.strip_prefix("KAFKA_")?;
    if is_link(name, value) || is_for_jvm(name) || OF_SCRIPTS.iter().any(|start| rest.starts_with(start)) {
        return None;
    }
    let words = rest.strip_prefix("CFG_").unwrap_or(rest);
    let key = words.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_");
    if is_bitnamis(name) {
        return Some(key.replace(".sasl.ssl.", ".sasl_ssl.").replace(".sasl.plaintext.", ".sasl_plaintext."));
    }
    Some(ALIASES.into_iter().find(|(alias, _)| *alias == key).map_or(key, |(_, key)| key.to_owned()))
}

/// Returns whether Kubernetes or Docker injected a variable for a Service or a link whose name begins with `kafka`.
fn is_link(name: &str, value: &str) -> bool {
    let has_port_number = name.split("_PORT_").skip(1).any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let is_address = ["tcp://", "udp://", "sctp://"].into_iter().any(|scheme| value.starts_with(scheme));
    name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || has_port_number
        || (name.ends_with("_PORT") && is_address)
}

fn is_for_jvm(name: &str) -> bool {
    name.strip_prefix("KAFKA_").is_some_and(|rest| rest.ends_with("_OPTS") || rest.starts_with("JMX_"))
}

/// Reads a value as a line of a properties file, into which the images write it. A value of several lines, which they
/// would cut short, is taken as it is.
fn unescape(value: &str) -> Result<String> {
    let mut parsed = Properties::parse(&format!("value={value}"))?;
    Ok(parsed.remove("value").filter(|_| parsed.is_empty()).unwrap_or_else(|| value.to_owned()))
}

/// Returns the levels of our loggers that correspond to those of Log4j's.
fn log_levels(environment: &Environment) -> Result<LogLevels> {
    let mut log4j = Log4j::default();
    for name in ["KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_ROOT_LOGLEVEL"] {
        let entries = environment.get(name).unwrap_or_default().split(',').filter(|entry| !entry.trim().is_empty());
        for entry in entries {
            let (logger, word) = entry.split_once('=').unwrap_or((ROOT, entry));
            let level = Level::parse(word);
            let level = level.with_context(|| format!("{name}: a level must be {} (got {word:?})", Level::ALLOWED))?;
            log4j.levels.0.insert(logger.trim().to_owned(), level);
        }
    }
    Ok(log4j.translate(OF_NODE).0)
}
