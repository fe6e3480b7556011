//! Removes the values of Secrets from the workers' replies, because more people can read a status than a Secret.
//!
//! The context has only Secrets that the workers may read. Otherwise a connector's author could test guesses of any
//! Secret, by watching which words disappear from an error.

use std::cmp::Reverse;

use ottla_model::{ObjectKey, ObjectKind};
use serde_json::Value;

use super::deferred::LOGIN_PHRASES;
use super::{Call, Context, RestError};
use crate::references;

/// Kafka's text in place of a password.
const HIDDEN: &str = "[hidden]";
/// The phrases by which a pass or a user recognizes the cause of a worker's error.
const CAUSES: [&str; 5] = [
    "Connector configuration is invalid",
    "Failed to find any class that implements Connector",
    "Failed to retrieve",
    "VersionedPluginLoadingException",
    "already exists",
];

/// Redacts the reply to a call. `accepted` lists the configurations that the workers have had during the pass.
pub(super) fn redact(reply: &mut Result<Value, RestError>, call: &Call, accepted: &[&Value], context: &Context) {
    match reply {
        Ok(Value::Object(status)) if *call == Call::Status => {
            let instances = status.values_mut().flat_map(|field| match field {
                Value::Array(tasks) => tasks.as_mut_slice(),
                connector => std::slice::from_mut(connector),
            });
            for instance in instances {
                if let Some(Value::String(trace)) = instance.get_mut("trace") {
                    hide_in_trace(trace, accepted, context);
                }
            }
        }
        Err(RestError::Refused { message, .. }) => {
            let sent = match call {
                Call::Create(body) => body.get("config"),
                Call::Update(config) => Some(config),
                _ => None,
            };
            // A validation resolves only the configuration that was sent.
            let resolved = if sent.is_some() { sent.as_slice() } else { accepted };
            match unread_secret(resolved, context) {
                Some(secret) => *message = only_causes(message, &secret),
                None => hide(message, &[accepted, sent.as_slice()].concat(), context),
            }
        }
        _ => {}
    }
}

fn settings_of(config: &Value) -> impl Iterator<Item = &str> {
    config.as_object().into_iter().flatten().filter_map(|(_, value)| value.as_str())
}

/// Returns a Secret that the configurations name, and whose values the operator does not know.
fn unread_secret(configs: &[&Value], context: &Context) -> Option<ObjectKey> {
    let settings: Vec<String> = configs.iter().copied().flat_map(settings_of).map(str::to_owned).collect();
    let mut secrets = context.sources.secrets(settings.iter()).into_iter().map(|name| ObjectKind::Secret.named(name));
    secrets.find(|secret| context.objects.iter().all(|object| object.key != *secret))
}

/// Reduces an error to its known phrases. Without them, a refused login would be repeated until the account is locked.
fn only_causes(message: &str, secret: &ObjectKey) -> String {
    let message = message.to_lowercase();
    let phrases = CAUSES.into_iter().chain(LOGIN_PHRASES);
    let kept: Vec<&str> = phrases.filter(|phrase| message.contains(&phrase.to_lowercase())).chain([HIDDEN]).collect();
    format!("{}, because it may quote {secret}, which the operator has not read", kept.join(": "))
}

/// A trace outlives a Secret and its grant. If the values are no longer known, only the exception's class stays.
fn hide_in_trace(trace: &mut String, configs: &[&Value], context: &Context) {
    match unread_secret(configs, context) {
        Some(secret) => {
            let class = trace.split([':', ' ', '\n']).next().unwrap_or_default();
            *trace = format!("{class}: {HIDDEN}, because it may quote {secret}; see the worker's log");
        }
        None => hide(trace, configs, context),
    }
}

fn hide(text: &mut String, configs: &[&Value], context: &Context) {
    let settings: Vec<&str> = configs.iter().copied().flat_map(settings_of).collect();
    // As in Kafka, a placeholder reaches from the first opening to the next brace.
    let placeholders =
        settings.iter().flat_map(|value| value.split_inclusive('}')).filter_map(|part| part.get(part.find("${")?..));
    let mut values: Vec<String> = placeholders.filter_map(|placeholder| value_of(placeholder, context)).collect();
    // Hiding a word that the configuration spells out would tell its readers that the word is the value.
    values.retain(|value| !settings.iter().any(|setting| setting.contains(value.trim())));
    values.sort_by_key(|value| Reverse(value.len()));
    for value in values.iter().map(|value| value.trim()).filter(|value| !value.is_empty()) {
        *text = without(text, value);
    }
}

/// Returns the value of a placeholder for an entry of a Secret, or for a property in such an entry.
fn value_of(placeholder: &str, context: &Context) -> Option<String> {
    let inner = placeholder.strip_prefix("${")?.strip_suffix('}').filter(|inner| !inner.contains("${"))?;
    let key = inner.splitn(3, ':').nth(2)?;
    let mut source = None;
    // Without the object's directory, the path is empty or names one entry.
    let relocated = context.sources.relocate(placeholder, |object| {
        source.get_or_insert_with(|| object.clone());
        String::new()
    });
    let source = source.filter(|source| source.kind == ObjectKind::Secret)?;
    let secret = context.objects.iter().find(|object| object.key == source)?;
    let mut entries = references::entries(ObjectKind::Secret, &secret.body);
    entries.retain(|entry, _| context.sources.reaches(placeholder, &source, entry));
    let mut text = |entry: &str| String::from_utf8(entries.remove(entry)?).ok();
    match relocated.split(':').nth(1)?.trim_matches('/') {
        "" => text(key),
        file => ottla_config::Properties::parse(&text(file)?).ok()?.remove(key),
    }
}

/// Hides a value. A short one, such as a port, stays where it is only a part of a word.
fn without(text: &str, value: &str) -> String {
    const SHORT_BYTES_MAX: usize = 8;
    let mut redacted = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(value) {
        let end = start + value.len();
        let is_in_word =
            text[..start].ends_with(char::is_alphanumeric) || text[end..].starts_with(char::is_alphanumeric);
        if SHORT_BYTES_MAX < value.len() || !is_in_word {
            redacted.extend([&text[copied..start], HIDDEN]);
            copied = end;
        }
    }
    redacted + &text[copied..]
}
