//! Reads levels and the choice of JSON from the properties of Log4j 1 or 2, and translates Java's loggers into ours.
//!
//! Users bring these properties from Strimzi. Patterns, filters and further appenders have no counterpart.

use std::collections::BTreeMap;

use crate::log_levels::{AUDIT, Level, LogLevels, REQUESTS, ROOT};
use crate::properties::Properties;

/// Our loggers, each with the Java loggers that report on the same work.
pub type Counterparts = [(&'static str, &'static [&'static str])];

/// The counterparts in a broker or controller. The first stands for all of our own code.
pub const OF_NODE: &Counterparts = &[
    ("ottla", &["kafka", "org.apache.kafka"]),
    ("ottla_api", &["kafka.server.KafkaApis", "kafka.server.ControllerApis"]),
    ("ottla_controller", &["kafka.controller", "org.apache.kafka.controller", "kafka.raft", "org.apache.kafka.raft"]),
    ("ottla_coordinators", &["kafka.coordinator", "org.apache.kafka.coordinator"]),
    ("ottla_external", &["io.strimzi", "io.strimzi.kafka.oauth", "org.openpolicyagent"]),
    ("ottla_node", &["kafka.server", "org.apache.kafka.server"]),
    ("ottla_replicas", &["state.change.logger", "kafka.cluster", "kafka.log", "org.apache.kafka.storage"]),
    ("ottla_replicas::cleaner", &["kafka.log.LogCleaner", "org.apache.kafka.storage.internals.log.LogCleaner"]),
    ("ottla_replicas::fetcher", &["kafka.server.ReplicaFetcherThread"]),
    ("ottla_server", &["kafka.network", "org.apache.kafka.common.network", "org.apache.kafka.common.security"]),
    (AUDIT, &[AUDIT]),
    (REQUESTS, &[REQUESTS]),
];

/// The counterparts in the operator.
pub const OF_OPERATOR: &Counterparts = &[
    ("ottla", &["io.strimzi", "io.strimzi.operator", "io.strimzi.operator.cluster"]),
    ("ottla_client", &["org.apache.kafka", "org.apache.kafka.clients"]),
    ("kube", &["io.fabric8", "io.fabric8.kubernetes.client"]),
];

/// The loggers of Strimzi's own file for brokers. Inline settings refer to them by these ids.
const STRIMZIS: [(&str, &str); 8] = [
    ("authorizer", AUDIT),
    ("controller", "org.apache.kafka.controller"),
    ("kafka", "kafka"),
    ("logcleaner", "kafka.log.LogCleaner"),
    ("orgapachekafka", "org.apache.kafka"),
    ("requestchannel", "kafka.network.RequestChannel$"),
    ("requestlogger", REQUESTS),
    ("statechange", "state.change.logger"),
];

/// What a Log4j configuration asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log4j {
    /// The levels, by the name of the Java logger.
    pub levels: LogLevels,
    /// Whether an appender has a JSON layout.
    pub is_json: bool,
    /// The keys whose level cannot be used, each with the end of a sentence that says why.
    pub invalid: Vec<(String, String)>,
    /// The keys that ask for another destination than the console, for a filter, or for something unknown.
    pub unsupported: Vec<String>,
}

impl Log4j {
    /// Reads a configuration. `variable` looks up `${env:NAME}`.
    pub fn read(file: &Properties, variable: &dyn Fn(&str) -> Option<String>) -> Log4j {
        let mut read = Log4j::default();
        for (key, value) in file.iter() {
            match logger_of(key, file) {
                Some(Some(logger)) => {
                    let value = substitute(value, file, variable);
                    // Appenders may follow the level, and a logger may have only appenders.
                    let word = value.split(',').next().unwrap_or_default().trim();
                    match Level::parse(word) {
                        Some(level) => drop(read.levels.0.insert(logger.trim().to_owned(), level)),
                        None if word.is_empty() => {}
                        None => {
                            read.invalid.push((key.to_owned(), format!("must be {} (got {word:?})", Level::ALLOWED)));
                        }
                    }
                }
                Some(None) => {
                    let id = key.strip_suffix(".level").unwrap_or(key);
                    read.invalid.push((key.to_owned(), format!("belongs to no logger: add {id}.name")));
                }
                None if is_layout(key) => {
                    let layout = value.to_lowercase();
                    read.is_json |= ["json", "ecs", "logstash", "gelf"].iter().any(|name| layout.contains(name));
                }
                None if is_unsupported(key, value, file) => read.unsupported.push(key.to_owned()),
                None => {}
            }
        }
        read
    }

    /// Returns the levels of our loggers, and the Java loggers that have no counterpart. If several Java loggers stand
    /// for one of ours, the one that asks for most wins. Names that begin with `ottla` are ours already.
    pub fn translate(&self, counterparts: &Counterparts) -> (LogLevels, LogLevels) {
        let (mut ours, mut others) = (BTreeMap::new(), BTreeMap::new());
        for (logger, &level) in &self.levels.0 {
            let counterpart = counterparts.iter().find(|(_, names)| names.contains(&logger.as_str()));
            let is_ours = logger == ROOT || (logger.starts_with("ottla") && !logger.contains([',', '=', '$']));
            match counterpart.map(|(own, _)| *own).or(is_ours.then_some(logger.as_str())) {
                Some(own) => {
                    let most = ours.entry(own.to_owned()).or_insert(level);
                    *most = level.max(*most);
                }
                None => drop(others.insert(logger.clone(), level)),
            }
        }
        (LogLevels(ours), LogLevels(others))
    }
}

/// Returns the logger whose level a key sets: `None` if it sets no level, and `Some(None)` if the logger has no name.
#[expect(clippy::option_option, reason = "the three cases have one caller")]
fn logger_of<'a>(key: &'a str, file: &'a Properties) -> Option<Option<&'a str>> {
    if ["rootLogger", "rootLogger.level", "log4j.rootLogger", "kafka.root.logger.level"].contains(&key) {
        // In a file, the last of these is only a variable.
        return (key != "kafka.root.logger.level" || !file.contains("log4j.rootLogger")).then_some(Some(ROOT));
    }
    if let Some(logger) = key.strip_prefix("log4j.logger.") {
        return Some(Some(logger));
    }
    let rest = key.strip_prefix("logger.")?;
    let id = rest.strip_suffix(".level").or((!rest.contains('.')).then_some(rest))?;
    let known = || STRIMZIS.iter().find(|(known, _)| *known == id).map(|(_, name)| *name);
    Some(file.get(&format!("logger.{id}.name")).or_else(known))
}

/// Replaces the first `${name}` or `${env:NAME:-default}`. A level has no room for a second one.
fn substitute(value: &str, file: &Properties, variable: &dyn Fn(&str) -> Option<String>) -> String {
    let Some((inner, rest)) = value.trim().strip_prefix("${").and_then(|rest| rest.split_once('}')) else {
        return value.to_owned();
    };
    let (name, default) = inner.split_once(":-").map_or((inner, None), |(name, default)| (name, Some(default)));
    let found = match name.strip_prefix("env:") {
        Some(name) => variable(name),
        None => file.get(name).or_else(|| file.get(&format!("property.{name}"))).map(str::to_owned),
    };
    found.as_deref().or(default).map_or_else(|| value.to_owned(), |text| format!("{text}{rest}"))
}

fn is_layout(key: &str) -> bool {
    (key.starts_with("appender.") && key.ends_with(".layout.type"))
        || (key.starts_with("log4j.appender.") && key.ends_with(".layout"))
}

/// Returns whether a key that is no level and no layout asks for something. The others only connect loggers with the
/// console, or are used as variables.
fn is_unsupported(key: &str, value: &str, file: &Properties) -> bool {
    let parts: Vec<&str> = key.split('.').collect();
    match parts[..] {
        ["appender", _, "type"] | ["log4j", "appender", _] => !value.contains("Console"),
        _ if parts.iter().any(|part| ["filter", "filters"].contains(part)) => key.ends_with(".type"),
        ["appender" | "appenders" | "logger" | "loggers" | "rootLogger" | "log4j" | "property", ..] => false,
        ["name" | "status" | "monitorInterval" | "packages" | "dest" | "shutdownHook"] => false,
        _ => !file.iter().any(|(_, other)| other.contains(&format!("${{{key}}}"))),
    }
}
