//! Withholds the text of errors that may quote a config provider's value, because more people can read a status than a
//! Secret.
//!
//! Searching the text for the value would not do. Only the workers know a variable or a file, a task may still use the
//! value from before a rotation, and a plugin may quote a part of it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::deferred::LOGIN_PHRASES;
use super::diagnosis::UNREACHABLE;
use super::{Call, RestError};
use crate::{credentials, names};

/// Kafka's text in place of a password.
const HIDDEN: &str = "[hidden]";
const WHY: &str = "because it may quote a config provider's value";
const CAUSED_BY: &str = "Caused by: ";
/// The phrases by which a pass or a user recognizes the cause of a worker's error.
const CAUSES: [&str; 16] = [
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
];

/// The filter for the errors of a connector whose configuration refers to a config provider.
#[derive(Debug)]
pub struct Redaction {
    keys: BTreeSet<String>,
    phrases: Vec<String>,
}

impl Redaction {
    /// Returns the filter, unless none of a connector's configurations refers to a provider.
    pub fn of(configs: &[&Value]) -> Option<Redaction> {
        let config = configs.iter().copied().find(|config| has_reference(config))?;
        let class = class_of(config);
        let of_version = ["", "Connector"].map(|end| format!("{class}{end} not found that matches the version range"));
        let fixed = CAUSES.into_iter().chain(LOGIN_PHRASES).chain(UNREACHABLE);
        Some(Redaction {
            keys: settings_of(config).map(|(key, _)| key.to_owned()).collect(),
            phrases: fixed.map(str::to_owned).chain(of_version).collect(),
        })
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
        let kept: Vec<&str> = blamed.into_iter().chain(phrases).map(String::as_str).chain([HIDDEN]).collect();
        kept.join(": ")
    }
}

/// Redacts the reply to a call. `accepted` lists the configurations that the workers have had during the pass.
pub(super) fn redact(reply: &mut Result<Value, RestError>, call: &Call, accepted: &[&Value]) {
    let sent = match call {
        Call::Create(body) => body.get("config"),
        Call::Update(config) => Some(config),
        _ => None,
    };
    // A validation resolves only the configuration that was sent.
    let resolved = if sent.is_some() { sent.as_slice() } else { accepted };
    let Some(redaction) = Redaction::of(resolved) else { return };
    match reply {
        Ok(Value::Object(status)) if *call == Call::Status => {
            let instances = status.values_mut().flat_map(|field| match field {
                Value::Array(tasks) => tasks.as_mut_slice(),
                connector => std::slice::from_mut(connector),
            });
            for instance in instances {
                if let Some(Value::String(trace)) = instance.get_mut("trace") {
                    *trace = redaction.trace(trace);
                }
            }
        }
        Err(RestError::Refused { message, .. }) => {
            // Workers do not log every refusal.
            *message = format!("{}, {WHY}; see the worker's log, or ask its REST API", redaction.causes(message));
        }
        _ => {}
    }
}

fn has_reference(config: &Value) -> bool {
    let class = class_of(config);
    let is_mirror = class.starts_with("org.apache.kafka.connect.mirror.");
    settings_of(config).any(|(key, value)| {
        // As in Kafka, a placeholder reaches from the first opening to the next brace, and has a colon.
        let mut placeholders = value.split_inclusive('}').filter_map(|part| part.get(part.find("${")?..));
        placeholders.any(|one| one.contains(':') && !(is_mirror && is_of_connection(key, one)))
    })
}

/// Returns whether the operator wrote a placeholder for a mirror's connection. Only Kafka's clients read these settings,
/// and they do not quote credentials.
fn is_of_connection(key: &str, placeholder: &str) -> bool {
    let directories = [names::CREDENTIALS_PATH, credentials::LOCAL_DIRECTORY];
    let is_copied = directories.iter().any(|directory| placeholder.starts_with(&format!("${{strimzidir:{directory}:")));
    key.ends_with("client.rack") || (is_copied && (key.contains("ssl.") || key.contains("sasl.")))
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
