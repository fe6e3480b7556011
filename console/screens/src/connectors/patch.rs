//! A change of some settings of a connector, and the list of the changes that are allowed.
//!
//! Any setting of an unknown plugin may name a host, a file or a class, and so reveal or redirect a secret. Even a number
//! may be a port, or switch off TLS. No rule compares a typed value with a stored one, which would confirm a guess.

use std::collections::BTreeMap;

use ottla_console_cluster::Problem;
use ottla_http::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use ts_rs::TS;

/// The keys that set the pace of a connector or its tolerance of errors. They may follow one of [`CLIENTS`].
const TUNING: &str = "tasks.max errors.tolerance errors.retry.timeout errors.retry.delay.max.ms \
    batch.size batch.max.rows max.batch.size max.queue.size flush.size buffer.memory max.request.size \
    max.poll.records fetch.min.bytes fetch.max.bytes max.partition.fetch.bytes offset.lag.max \
    linger.ms fetch.max.wait.ms poll.interval.ms max.poll.interval.ms heartbeat.interval.ms \
    rotate.interval.ms rotate.schedule.interval.ms request.timeout.ms delivery.timeout.ms session.timeout.ms \
    refresh.topics.interval.seconds refresh.groups.interval.seconds sync.group.offsets.interval.seconds \
    emit.checkpoints.interval.seconds emit.heartbeats.interval.seconds retries max.retries retry.backoff.ms";
const CLIENTS: [&str; 3] = ["producer.override.", "consumer.override.", "admin.override."];
/// The last words of keys that hold only a password. Plugins also declare URLs and JAAS lines as passwords.
const PASSWORDS: [&str; 4] = [".password", ".client.secret", ".secret.access.key", ".api.key"];
/// The punctuation of a typed password. It cannot form a placeholder, end a quotation, or add a parameter to a URL.
const PUNCTUATION: &str = "-_.+/!*~";
const ELSEWHERE: &str = "Make this change with ottla connectors alter, or in the KafkaConnector.";

/// The settings to change; `null` removes one.
#[derive(Deserialize, TS)]
#[ts(rename = "ConnectorPatch")]
pub(super) struct Patch {
    #[ts(type = "Record<string, string | null>")]
    pub(super) values: BTreeMap<String, Option<String>>,
    #[ts(type = "{ revision: number, values: Record<string, string | null> } | null")]
    pub(super) seen: Option<Seen>,
}

/// The page from which a patch was made. A patch without it is unconditional.
#[derive(Deserialize)]
pub(super) struct Seen {
    pub(super) revision: u32,
    pub(super) values: BTreeMap<String, Option<String>>,
}

impl Patch {
    /// Refuses every change of a configuration that is not listed. An error quotes no value, which may be a password.
    pub(super) fn validate(&self, config: &Value) -> Result<(), Problem> {
        if self.values.is_empty() {
            return Err(Problem::invalid("values", "must have a setting", "{}", "Correct the form."));
        }
        for (key, value) in &self.values {
            if let Some(rule) = broken_rule(key, value.as_deref(), config) {
                let answer = format!("{key:.200} {rule}.");
                let problem = Problem::new(StatusCode::BAD_REQUEST, "use the input", answer, ELSEWHERE);
                return Err(Problem { field: Some("values".into()), ..problem });
            }
        }
        Ok(())
    }

    /// Returns a configuration after the change.
    pub(super) fn applied(&self, config: &Value) -> Value {
        let mut after = config.as_object().cloned().unwrap_or_default();
        after.retain(|key, _| !self.values.contains_key(key));
        after.extend(self.values.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?.into()))));
        Value::Object(after)
    }
}

fn broken_rule(key: &str, value: Option<&str>, config: &Value) -> Option<String> {
    let (is_valid, rule) = if key == "errors.tolerance" {
        (matches!(value, None | Some("all" | "none")), "must be all or none".to_owned())
    } else if is_tuning(key) {
        (value.is_none_or(|value| value.parse::<i64>().is_ok()), "must be a whole number".to_owned())
    } else if is_password(key, config) {
        // Without a password, a client may fall back to the workers' own credentials.
        let is_allowed = |one: char| one.is_ascii_alphanumeric() || PUNCTUATION.contains(one);
        let is_literal = value.is_some_and(|value| !value.is_empty() && value.chars().all(is_allowed));
        (is_literal, format!("must be replaced by ASCII letters, digits and the characters \"{PUNCTUATION}\""))
    } else {
        (false, "cannot be changed in the console, which only tunes connectors and replaces passwords".to_owned())
    };
    (!is_valid).then_some(rule)
}

pub(super) fn is_tuning(key: &str) -> bool {
    let key = CLIENTS.iter().find_map(|prefix| key.strip_prefix(*prefix)).unwrap_or(key);
    TUNING.split(' ').any(|listed| listed == key)
}

/// Returns whether a configuration has a password under a key, rather than a placeholder or a switch.
pub(super) fn is_password(key: &str, config: &Value) -> bool {
    let stored = config[key].as_str().unwrap_or_default().trim().to_ascii_lowercase();
    let is_literal = !["", "true", "false"].contains(&stored.as_str()) && !stored.contains("${");
    is_literal && PASSWORDS.iter().any(|ending| format!(".{key}").ends_with(*ending))
}
