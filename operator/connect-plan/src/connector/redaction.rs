//! Withholds the free text of plugins, which may quote a secret, because more people can read a status than a Secret.
//!
//! Searching the text for the value would not do. Only the workers know a variable or a file, a task may still use the
//! value from before a rotation, and a plugin may quote a part of it, or read a secret on its own.
//!
//! The native worker has no plugins, and quotes no secret. Text that it has marked as its own stays whole. The operator and
//! the console both use this rule.

use std::collections::BTreeSet;

use ottla_mirroring::worker::{ORIGIN, REPLICAS_VARIABLE};
use serde_json::Value;

use super::deferred::LOGIN_PHRASES;
use super::diagnosis::UNREACHABLE;
use super::{Call, RestError};
use crate::{credentials, names};

/// Kafka's text in place of a password.
const HIDDEN: &str = "[hidden]";
const WHY: &str = "because it may quote a secret";
const CAUSED_BY: &str = "Caused by: ";
const NOT_FOUND: &str = "could not be found";
/// The phrases by which a pass or a user recognizes the cause of a worker's error.
const CAUSES: &[&str] = &[
    "cannot resolve",
    "Connector configuration is invalid",
    "Failed to find any class that implements Connector",
    "Failed to retrieve",
    "Could not read",
    "VersionedPluginLoadingException",
    "already exists",
    "does not exist",
    "Missing required configuration",
    "A value is required",
    "Invalid value",
    "Connection refused",
    "permission denied",
    "Not authorized",
    "Tolerance exceeded",
    "Unknown magic byte",
    "Must configure one of topics or topics.regex",
    NOT_FOUND,
    "Request timed out",
    "Worker is still starting up",
    "Cannot complete request",
    "rebalance",
    "Connectors must be in the STOPPED state before their offsets can be modified",
    "are still stopping",
    "Partitions / offsets need to be provided",
    "the partition and the offset must be objects",
    "doesn't support external modification of offsets",
    "Failed to alter consumer group offsets",
    "Failed to reset consumer group offsets",
    "haven't stopped completely",
    "must contain the keys 'kafka_topic' and 'kafka_partition'",
    "contain the key 'kafka_offset'",
    "Failed to parse",
    "Unrecognized field",
    "has deleted records before they were copied",
];
/// The fields in which a mirror's offsets name clusters, topics and groups.
const MIRROR_FIELDS: [&str; 5] = ["cluster", "topic", "group", "sourceClusterAlias", "targetClusterAlias"];
const MIRROR_CLASSES: [&str; 3] = ["MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector"];
/// The packages of the classes that the operator gives a mirror.
const KNOWN_PACKAGES: [&str; 3] = ["org.apache.kafka.", "io.strimzi.", "io.opentelemetry."];

/// The filter for the errors and offsets of a connector.
#[derive(Debug)]
pub struct Redaction {
    keys: BTreeSet<String>,
    values: BTreeSet<String>,
    /// The classes that the configuration names, such as those of converters.
    classes: BTreeSet<String>,
    phrases: Vec<String>,
    is_mirror: bool,
}

impl Redaction {
    /// Returns the filter for readers who can see this configuration. A value that is hidden from them must be null.
    pub fn of(config: &Value) -> Redaction {
        let class = class_of(config);
        let of_version = ["", "Connector"].map(|end| format!("{class}{end} not found that matches the version range"));
        let fixed = CAUSES.iter().copied().chain(LOGIN_PHRASES).chain(UNREACHABLE);
        let classes = settings_of(config).filter(|(key, value)| is_loaded(key) && is_name(value, "._$"));
        Redaction {
            classes: classes.map(|(_, class)| class.to_owned()).collect(),
            keys: config.as_object().into_iter().flatten().map(|(key, _)| key.clone()).collect(),
            values: settings_of(config).map(|(_, value)| value.to_owned()).collect(),
            phrases: fixed.map(str::to_owned).chain(of_version).collect(),
            is_mirror: MIRROR_CLASSES.contains(&class.trim_start_matches("org.apache.kafka.connect.mirror.")),
        }
    }

    /// Redacts the errors in the reply to a call.
    pub fn reply(&self, call: &Call, reply: &mut Result<Value, RestError>) {
        // A worker refuses the other calls in its own words.
        let reaches_plugin = matches!(
            call,
            Call::Create(_) | Call::Update(_) | Call::ListOffsets | Call::AlterOffsets(_) | Call::ResetOffsets
        );
        match reply {
            Ok(status) if *call == Call::Status => self.status(status),
            Err(RestError::Refused { message, is_native: false, .. }) if reaches_plugin => {
                // Workers do not log every refusal.
                *message = format!("{}, {WHY}; the same request with ottla connectors shows it", self.causes(message));
            }
            _ => {}
        }
    }

    /// Redacts the traces in the status of a connector.
    pub fn status(&self, status: &mut Value) {
        let instances = status.as_object_mut().into_iter().flatten().flat_map(|(_, field)| match field {
            Value::Array(tasks) => tasks.as_mut_slice(),
            connector => std::slice::from_mut(connector),
        });
        for instance in instances.filter(|instance| !is_native(instance)) {
            if let Some(Value::String(trace)) = instance.get_mut("trace") {
                *trace = self.trace(trace);
            }
        }
    }

    /// Hides all text in offsets, except names in Kafka and the values that the configuration shows.
    pub fn offsets(&self, listed: &Value) -> Value {
        let field = |(key, value): (&String, &Value)| {
            let is_in_kafka = key == "kafka_topic" || (self.is_mirror && MIRROR_FIELDS.contains(&key.as_str()));
            // A plugin may use a path or a URL as a key.
            let name = if is_name(key, "._-") { key.as_str() } else { HIDDEN };
            (name.to_owned(), if is_in_kafka { value.clone() } else { self.offsets(value) })
        };
        match listed {
            Value::Object(fields) => Value::Object(fields.iter().map(field).collect()),
            Value::Array(items) => Value::Array(items.iter().map(|item| self.offsets(item)).collect()),
            Value::String(text) if !self.values.contains(text) => Value::from(HIDDEN),
            other => other.clone(),
        }
    }

    /// Reduces a stack trace to its classes, its frames and the known causes in its messages.
    pub fn trace(&self, trace: &str) -> String {
        let mut lines = Vec::new();
        for exception in trace.split("\nCaused by: ") {
            let class = exception.split([':', '\n']).next().filter(|word| is_exception(word));
            let class = class.map(|class| format!("{class}: ")).unwrap_or_default();
            let (frames, message): (Vec<&str>, Vec<&str>) = exception.lines().partition(|line| is_frame(line));
            let causes = self.causes(&message.join("\n"));
            let heading = match lines.is_empty() {
                true => format!("{class}{causes}, {WHY}; see the worker's log"),
                false => format!("{CAUSED_BY}{class}{causes}"),
            };
            lines.push(heading);
            lines.extend(frames.into_iter().map(str::to_owned));
        }
        lines.join("\n")
    }

    /// Reduces a message to the keys that it blames and its known phrases. Without the phrases, a refused login would be
    /// repeated until the account is locked.
    fn causes(&self, message: &str) -> String {
        let starts = message.lines().chain(message.split(" for configuration ").skip(1));
        let blamed: BTreeSet<&String> = starts.filter_map(|text| self.keys.get(text.split_once(": ")?.0)).collect();
        let lower = message.to_lowercase();
        let phrases = self.phrases.iter().filter(|phrase| lower.contains(&phrase.to_lowercase()));
        let missing = message.split("Missing required configuration \"").skip(1);
        let missing = missing.filter_map(|rest| Some(rest.split_once("\" which has no default value")?.0));
        let known = blamed.into_iter().chain(phrases).map(String::as_str);
        let mut kept: Vec<&str> = missing.filter(|key| is_name(key, "._-")).chain(known).collect();
        // The class of a converter or a transformation is no secret if the configuration shows it.
        let is_absent = |class: &&String| {
            let forms = [
                format!("Class {class} {NOT_FOUND}"),
                format!("which name matches {class},"),
                format!("ClassNotFoundException: {class}\n"),
            ];
            forms.iter().any(|form| format!("{message}\n").contains(form))
        };
        let end = match self.classes.iter().find(is_absent) {
            Some(class) => {
                kept.retain(|phrase| *phrase != NOT_FOUND);
                format!(
                    "Class {class} {NOT_FOUND}; correct its name, or give the workers its plugin. The rest is {HIDDEN}"
                )
            }
            None => HIDDEN.to_owned(),
        };
        [kept, vec![end.as_str()]].concat().join(": ")
    }
}

/// Returns true if the native worker has marked an error, or the state of a connector or a task, as its own.
pub fn is_native(object: &Value) -> bool {
    object[ORIGIN.0] == ORIGIN.1
}

/// Returns whether a configuration refers to a provider, spells a secret out, or gives a mirror foreign code.
pub fn has_secrets(config: &Value, is_mirror: bool) -> bool {
    settings_of(config).any(|(key, value)| {
        // As in Kafka, a placeholder reaches from the first opening to the next brace, and has a colon.
        let mut placeholders = value.split_inclusive('}').filter_map(|part| part.get(part.find("${")?..));
        placeholders.any(|one| one.contains(':') && !(is_mirror && is_of_connection(key, one)))
            || is_spelled_out(key, value)
            || (is_mirror && is_plugin(key, value))
    })
}

fn is_plugin(key: &str, value: &str) -> bool {
    let names_class = is_loaded(key) || [".class", ".classes", ".reporters"].iter().any(|end| key.ends_with(*end));
    let is_known = |class: &str| KNOWN_PACKAGES.iter().any(|start| class.starts_with(*start));
    names_class && !value.split_terminator(',').map(str::trim).all(is_known)
}

/// Returns true if a key names the class of a connector, a converter, a transformation or a predicate.
fn is_loaded(key: &str) -> bool {
    let is_step = (key.starts_with("transforms.") || key.starts_with("predicates.")) && key.ends_with(".type");
    is_step || key == "connector.class" || key.ends_with(".converter")
}

fn is_spelled_out(key: &str, value: &str) -> bool {
    let setting = format!("{key}={value}").to_lowercase();
    !value.contains("${") && (has_login(&setting) || key.contains("secret") || setting.contains("token="))
}

/// Returns whether a text has a password in the way of URLs and connection strings, by which sources name their partitions.
pub(super) fn has_login(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut authorities = text.split("://").skip(1).filter_map(|rest| rest.split(['/', '"']).next());
    authorities.any(|authority| authority.rsplit_once('@').is_some_and(|(user, _)| user.contains(':')))
        || ["password=", "pwd=", "secret=", "apikey=", "api_key=", "access_token="]
            .iter()
            .any(|word| text.contains(word))
}

/// Returns whether the operator wrote a placeholder for a mirror's connection. Only Kafka's clients read these settings,
/// and they do not quote credentials.
fn is_of_connection(key: &str, placeholder: &str) -> bool {
    let directories = [names::CREDENTIALS_PATH, credentials::LOCAL_DIRECTORY];
    let is_copied = directories.iter().any(|directory| placeholder.starts_with(&format!("${{strimzidir:{directory}:")));
    let is_of_replicas = key.ends_with("replication.factor") && placeholder.contains(REPLICAS_VARIABLE);
    key.ends_with("client.rack") || is_of_replicas || (is_copied && (key.contains("ssl.") || key.contains("sasl.")))
}

fn class_of(config: &Value) -> &str {
    config["connector.class"].as_str().unwrap_or_default()
}

fn settings_of(config: &Value) -> impl Iterator<Item = (&str, &str)> {
    config.as_object().into_iter().flatten().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
}

fn is_exception(word: &str) -> bool {
    (word.ends_with("Exception") || word.ends_with("Error")) && is_name(word, "._$")
}

fn is_frame(line: &str) -> bool {
    let parts = line.strip_prefix("\tat ").and_then(|frame| frame.strip_suffix(')')?.split_once('('));
    parts.is_some_and(|(method, file)| is_name(method, "._$/<>") && is_name(file, "._: "))
}

fn is_name(text: &str, punctuation: &str) -> bool {
    text.chars().all(|character| character.is_ascii_alphanumeric() || punctuation.contains(character))
}
