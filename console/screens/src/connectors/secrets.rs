//! Hides the secrets in a connector's configuration, which workers return in clear.

use std::collections::BTreeSet;

use ottla_console_cluster::services::Redaction;
use serde::Serialize;
use serde_json::{Value, json};
use ts_rs::TS;

use super::patch::is_tuning;

/// The keys whose meaning is known, and whose values are shown. Any other may hold a secret, whatever it is called.
const PLAIN_KEYS: &str = "name connector.class connector.plugin.version key.converter value.converter header.converter \
    transforms predicates topic topics.regex topic.prefix errors.deadletterqueue.topic.name \
    database.hostname database.port database.dbname table.include.list table.exclude.list snapshot.mode insert.mode";

/// One key of a configuration.
#[derive(Debug, Serialize, TS)]
pub(super) struct Setting {
    key: String,
    /// The value; `null` if it is hidden.
    value: Option<String>,
}

/// A configuration without its secrets, and the filter for the connector's errors and offsets.
pub(super) struct Secrets {
    pub(super) settings: Vec<Setting>,
    pub(super) redaction: Redaction,
}

impl Secrets {
    /// Sorts out a configuration. `declared` are the keys that the connector's class declares as passwords.
    pub(super) fn of(config: &Value, declared: &BTreeSet<String>) -> Secrets {
        let mut settings = Vec::new();
        for (key, value) in config.as_object().into_iter().flatten() {
            let value = value.as_str().map_or(value.to_string(), str::to_owned);
            settings.push(Setting { key: key.clone(), value: (!is_hidden(key, &value, declared)).then_some(value) });
        }
        settings.sort_by(|one, other| one.key.cmp(&other.key));
        let shown = settings.iter().map(|one| (one.key.clone(), json!(one.value))).collect();
        Secrets { settings, redaction: Redaction::of(&Value::Object(shown)) }
    }

    /// Returns the value of a key, unless it is missing or hidden.
    pub(super) fn shown(&self, key: &str) -> Option<&str> {
        self.settings.iter().find(|one| one.key == key)?.value.as_deref()
    }
}

/// Returns whether a setting may hold a secret itself, rather than a placeholder for one.
pub(super) fn is_hidden(key: &str, value: &str, declared: &BTreeSet<String>) -> bool {
    // An address can have a login or parameters.
    let has_login = value.contains(['@', '=']) || (value.contains('/') && value.contains(['?', '#']));
    (declared.contains(key) || has_login || !is_plain(key, value)) && !is_placeholder(value)
}

fn is_plain(key: &str, value: &str) -> bool {
    let words: Vec<&str> = key.split('.').collect();
    is_tuning(key)
        || ottla_mirroring::settings::is_plain(key)
        || ["", "true", "false"].contains(&value)
        || matches!(words.as_slice(), ["transforms" | "predicates", _, "type"])
        || PLAIN_KEYS.split(' ').any(|plain| plain == key)
}

/// Returns whether a value only says where a config provider finds the secret.
fn is_placeholder(value: &str) -> bool {
    let inner = value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    inner.is_some_and(|inner| inner.contains(':') && !inner.contains('}'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_secret_is_shown_in_a_setting_a_trace_or_an_offset() {
        let config = json!({
            "connection.password": "${canary}",
            "connection.url": "jdbc:postgresql://db/shop?user=ada&Password=canary",
            "database.hostname": "ada:canary@db",
            "x.name": "canary",
            "x.port": "4711",
            "topic": "canary",
            "ottla.migration.source.registry.url": "https://registry/?canary",
            "ottla.migration.source.registry.user.info": "ada:canary",
            "source.cluster.sasl.mechanism": "PLAIN",
            "ssl": "true",
            "ssl.key.password": "${file:/secrets/tls:password}",
            "topic.prefix": "shop",
        });
        let secrets = Secrets::of(&config, &BTreeSet::from(["topic".to_owned()]));
        let shown: Vec<&str> = secrets.settings.iter().filter(|one| one.value.is_some()).map(|one| &*one.key).collect();
        assert_eq!(shown, ["source.cluster.sasl.mechanism", "ssl", "ssl.key.password", "topic.prefix"]);
        let trace = secrets.redaction.trace("a.BException: cannot use canary");
        assert!(trace.starts_with("a.BException: [hidden]") && !trace.contains("canary"), "{trace}");
        assert_eq!(
            secrets.redaction.offsets(&json!({"server": "shop", "login": "canary", "topic": "resolved", "line": 7})),
            json!({"server": "shop", "login": "[hidden]", "topic": "[hidden]", "line": 7})
        );
    }
}
