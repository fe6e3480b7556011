//! A change of some settings of a connector, and the rules that keep it from revealing or redirecting a secret.
//!
//! Any setting of an unknown plugin may name a host, a proxy or a class. So the rules list the harmless changes, and any
//! other change must replace all secrets. No rule compares a typed value with a stored one, which would confirm a guess.

use std::collections::{BTreeMap, BTreeSet};

use ottla_console_cluster::Problem;
use ottla_http::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use ts_rs::TS;

use super::secrets::is_hidden;

/// The bounds of a patch. Its keys are listed in the journal.
const KEYS_MAX: usize = 100;
const KEY_BYTES_MAX: usize = 200;
/// Another class or version may declare other passwords, so that a hidden value would be shown.
const IDENTITY: [&str; 3] = ["name", "connector.class", "connector.plugin.version"];
/// These settings are merged with those of the workers' own clients, which hold the workers' credentials.
const OVERRIDES: [&str; 3] = ["producer.override.", "consumer.override.", "admin.override."];
/// The last words of keys whose numbers are amounts. A port or an account is a number too.
const AMOUNTS: [&str; 8] = ["ms", "seconds", "bytes", "size", "records", "rows", "retries", "max"];
/// The last words of keys that name a file of the workers.
const FILES: [&str; 11] =
    ["location", "file", "files", "filename", "keytab", "keystore", "path", "paths", "dir", "directory", "keyfile"];
/// Keys with these parts choose the topics that a connector reads or writes. One topic holds the secrets of all connectors.
const ROUTES: [&str; 6] = ["topic", "kcql", "bootstrap.servers", "replication.policy", "transforms", "predicates"];
/// Keys with these endings hold random text, in which a slash means nothing.
const PASSWORDS: [&str; 4] = ["password", "secret", "token", "access.key"];

pub(super) const ELSEWHERE: &str = "Make this change in the connector's resource, or through Connect's REST API.";

/// The settings to change; `null` removes one.
#[derive(Deserialize, TS)]
#[ts(rename = "ConnectorPatch")]
pub(super) struct Patch {
    #[ts(type = "Record<string, string | null>")]
    pub(super) values: BTreeMap<String, Option<String>>,
}

impl Patch {
    /// Refuses the settings that no visitor may change. An error never quotes a value, which may be a password.
    pub(super) fn validate(&self) -> Result<(), Problem> {
        if !(1..=KEYS_MAX).contains(&self.values.len()) {
            let rule = format!("must have 1 to {KEYS_MAX} settings");
            return Err(Problem::invalid("values", &rule, &self.values.len().to_string(), "Correct the form."));
        }
        for (key, value) in &self.values {
            let is_plain = key.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'=');
            if !is_plain || !(1..=KEY_BYTES_MAX).contains(&key.len()) {
                let rule = format!("must have 1 to {KEY_BYTES_MAX} ASCII characters, without spaces and =");
                return Err(Problem::invalid("key", &rule, key, "Correct the key."));
            }
            if let Some(rule) = broken_rule(key, value.as_deref()) {
                let problem =
                    Problem::new(StatusCode::BAD_REQUEST, "use the input", format!("{key} {rule}."), ELSEWHERE);
                return Err(Problem { field: Some(key.as_str().into()), ..problem });
            }
        }
        Ok(())
    }

    /// Returns the first key whose change could send a secret elsewhere.
    pub(super) fn risky_key(&self) -> Option<&str> {
        self.values.iter().find(|(key, value)| !is_tuning(key, value.as_deref())).map(|(key, _)| key.as_str())
    }

    /// Returns whether the visitor has typed a secret.
    pub(super) fn has_secret(&self, declared: &BTreeSet<String>) -> bool {
        self.values.iter().any(|(key, value)| value.as_ref().is_some_and(|value| is_hidden(key, value, declared)))
    }

    /// Returns the settings of a configuration that the patch leaves alone.
    pub(super) fn kept(&self, config: &Value) -> Value {
        let mut kept = config.as_object().cloned().unwrap_or_default();
        kept.retain(|key, _| !self.values.contains_key(key));
        Value::Object(kept)
    }

    /// Returns a configuration after the change.
    pub(super) fn applied(&self, config: &Value) -> Value {
        let mut after = self.kept(config);
        for (key, value) in &self.values {
            if let Some(value) = value {
                after[key.as_str()] = Value::from(value.as_str());
            }
        }
        after
    }
}

/// Returns the keys of a configuration that hold a secret, or make the workers read one.
pub(super) fn secret_keys(config: &Value, declared: &BTreeSet<String>) -> Vec<String> {
    let mut keys = Vec::new();
    for (key, value) in config.as_object().into_iter().flatten() {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if !value.is_empty() && (is_hidden(key, &value, declared) || is_reference(key, &value)) {
            keys.push(key.clone());
        }
    }
    keys
}

fn broken_rule(key: &str, value: Option<&str>) -> Option<&'static str> {
    if IDENTITY.contains(&key) {
        Some("cannot be changed in the console")
    } else if OVERRIDES.iter().any(|prefix| key.starts_with(prefix)) && !is_tuning(key, value) {
        Some("cannot be changed in the console, because that client has the workers' own credentials")
    } else if ROUTES.iter().any(|part| key.to_ascii_lowercase().contains(part)) && !is_tuning(key, value) {
        Some("cannot be changed in the console, because it could select the topic in which Connect stores secrets")
    } else if key.contains("config.providers")
        || value.is_some_and(|value| is_reference(key, value) || !possible_paths(key, value).is_empty())
    {
        Some("must not name a config provider or a file, because that could read any secret of the workers")
    } else {
        None
    }
}

/// Returns whether a change affects only the pace of a connector, or its tolerance of errors.
fn is_tuning(key: &str, value: Option<&str>) -> bool {
    let is_amount = AMOUNTS.contains(&last_word(key)) && value.is_none_or(|value| value.parse::<i64>().is_ok());
    is_amount || (key == "errors.tolerance" && matches!(value, None | Some("all" | "none")))
}

/// Returns whether a setting names a config provider or a file. A template such as `${topic}` has no colon.
fn is_reference(key: &str, value: &str) -> bool {
    let key = key.to_ascii_lowercase();
    let names_provider = value.split_once("${").is_some_and(|(_, rest)| rest.contains(':'));
    // A stored value such as `Europe/Berlin` is no secret, although a visitor cannot type one.
    let has_path = possible_paths(&key, value).iter().any(|path| path.starts_with(['/', '~']) || path.contains("./"));
    let names_file = (has_path || FILES.contains(&last_word(&key))) && !key.contains("truststore");
    names_provider || names_file || value.to_ascii_lowercase().contains("file:/")
}

/// Returns the words of a value that have a slash and are not the URL of a host. A URL's parameters are words of their own.
fn possible_paths(key: &str, value: &str) -> Vec<String> {
    if PASSWORDS.iter().any(|ending| key.ends_with(ending)) {
        return Vec::new();
    }
    let value = value.to_ascii_lowercase().replace("%2f", "/").replace('\\', "/");
    let is_path = |word: &&str| match word.split_once("://") {
        Some((scheme, rest)) => scheme.contains('/') || rest.starts_with('/') || rest.contains("../"),
        None => word.contains('/'),
    };
    let words = value.split(|one: char| one.is_whitespace() || "=,;&?'\"".contains(one));
    words.filter(is_path).map(str::to_owned).collect()
}

fn last_word(key: &str) -> &str {
    key.rsplit(['.', '_', '-']).next().unwrap_or(key)
}
