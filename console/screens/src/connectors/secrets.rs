//! Hides the secrets in a connector's configuration, and where its errors quote them. Workers return both in clear.

use std::collections::BTreeSet;

use ottla_console_cluster::services::Redaction;
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;

use super::patch::is_tuning;

/// The last words of keys whose values are shown. Any other key may hold a secret, as the URL of a webhook does.
const PLAIN_WORDS: &str = "class name type version mode format converter transforms predicates predicate \
    topic topics groups regex pattern replacement prefix suffix include exclude list whitelist blacklist \
    table tables schema database dbname collection index field fields column columns bucket region dir file \
    host hostname port servers alias user username protocol mechanism rack acks reset level policy strategy \
    separator delimiter timezone locale codec compatibility \
    ms seconds timeout interval size bytes records rows count max min factor partitions retries";
/// Parts of keys whose values are secret.
const KEY_PARTS: [&str; 13] = [
    "pass",
    "pwd",
    "secret",
    "token",
    "credential",
    "jaas",
    "private",
    "apikey",
    "keyfile",
    "keytab",
    "user.info",
    "authorization",
    "headers",
];
/// Words that come before a secret within a value, such as a JDBC URL.
const ASSIGNMENTS: [&str; 6] = ["password=", "pwd=", "secret=", "token=", "key=", "sig="];
/// A shorter secret is not replaced in errors, where it would match all over the text.
const SECRET_BYTES_MIN: usize = 4;
/// The secrets of one kind that are looked for in a text. An error may quote a record, which its producer has chosen.
const MATCHES_MAX: usize = 32;
const HIDDEN: &str = "[hidden]";
/// The punctuation of a typed password. It cannot form a placeholder, end a quotation, or add a parameter to a URL.
pub(super) const PUNCTUATION: &str = "-_.+/!*~";

/// One key of a configuration.
#[derive(Debug, Serialize, TS)]
pub(super) struct Setting {
    key: String,
    /// The value; `null` if it is hidden.
    value: Option<String>,
}

/// A configuration without its secrets. It has no `Debug`, since it remembers them.
pub(super) struct Secrets {
    pub(super) settings: Vec<Setting>,
    /// The longest first.
    texts: Vec<String>,
    redaction: Option<Redaction>,
}

impl Secrets {
    /// Sorts out a configuration. `declared` are the keys that the connector's class declares as passwords.
    pub(super) fn of(config: &Value, declared: &BTreeSet<String>) -> Secrets {
        let mut secrets = Secrets { settings: Vec::new(), texts: Vec::new(), redaction: Redaction::of(&[config]) };
        for (key, value) in config.as_object().into_iter().flatten() {
            let value = value.as_str().map_or(value.to_string(), str::to_owned);
            let is_hidden = is_hidden(key, &value, declared);
            if is_hidden {
                secrets.texts.extend(embedded(&value).into_iter().chain([value.as_str()]).map(str::to_owned));
            }
            secrets.settings.push(Setting { key: key.clone(), value: (!is_hidden).then_some(value) });
        }
        secrets.settings.sort_by(|one, other| one.key.cmp(&other.key));
        secrets.texts.retain(|text| SECRET_BYTES_MIN <= text.len() && !["true", "false"].contains(&text.as_str()));
        secrets
    }

    /// Returns a trace without secrets. Its messages are withheld if they may quote the value of a config provider.
    pub(super) fn trace(&self, trace: &str) -> String {
        let redacted = self.redaction.as_ref().map(|redaction| redaction.trace(trace));
        self.scrubbed(redacted.as_deref().unwrap_or(trace))
    }

    /// Returns a text without the configuration's secrets, and without what looks like one that a placeholder stood for.
    pub(super) fn scrubbed(&self, text: &str) -> String {
        let assigned = embedded(text).into_iter().filter(|secret| SECRET_BYTES_MIN <= secret.len());
        let secrets = self.texts.iter().map(String::as_str).chain(assigned);
        // Producers choose part of the text. Replacing one secret after another could make it grow exponentially.
        let mut is_secret = vec![false; text.len()];
        for (start, found) in secrets.flat_map(|secret| text.match_indices(secret)) {
            is_secret[start..start + found.len()].fill(true);
        }
        // Whole words are hidden. Otherwise a typed password that overlaps another secret would confirm a guess at it.
        let mut start = 0;
        for word in text.as_bytes().split(|byte| !is_word_byte(*byte)) {
            let marks = &mut is_secret[start..start + word.len()];
            if marks.contains(&true) {
                marks.fill(true);
            }
            start += word.len() + 1;
        }
        let mut end = 0;
        let piece = |run: &[bool]| {
            end += run.len();
            if run[0] { HIDDEN } else { &text[end - run.len()..end] }
        };
        is_secret.chunk_by(bool::eq).map(piece).collect()
    }
}

/// Returns whether a typed password may contain a byte.
pub(super) fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || PUNCTUATION.as_bytes().contains(&byte)
}

/// Returns whether a setting may hold a secret itself, rather than a placeholder for one.
pub(super) fn is_hidden(key: &str, value: &str, declared: &BTreeSet<String>) -> bool {
    let is_secret =
        declared.contains(key) || is_secret_key(key) || !embedded(value).is_empty() || value.contains("PRIVATE KEY");
    (is_secret || !is_plain(key, value)) && !is_placeholder(value)
}

fn is_plain(key: &str, value: &str) -> bool {
    let last = key.rsplit(['.', '_', '-']).next().unwrap_or_default();
    is_tuning(key)
        || ["", "true", "false"].contains(&value)
        || PLAIN_WORDS.split(' ').any(|word| word.eq_ignore_ascii_case(last))
}

fn is_secret_key(key: &str) -> bool {
    let key = key.to_ascii_lowercase().replace(['_', '-'], ".");
    KEY_PARTS.iter().any(|part| key.contains(part)) || key.ends_with("key") || key.ends_with("key.id")
}

/// Returns whether a value only says where a config provider finds the secret.
fn is_placeholder(value: &str) -> bool {
    value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}')).is_some_and(|inner| !inner.contains('}'))
}

/// Returns the secrets within a text: the passwords of URLs, and the values of [`ASSIGNMENTS`].
fn embedded(text: &str) -> Vec<&str> {
    let lower = text.to_ascii_lowercase();
    let after =
        |word: &&'static str| lower.match_indices(*word).take(MATCHES_MAX).map(|(place, word)| place + word.len());
    let places = ASSIGNMENTS.iter().flat_map(after);
    let assigned = places.filter_map(|place| {
        let rest = &text[place..];
        match rest.chars().next()? {
            quote @ ('"' | '\'') => rest[1..].split(quote).next(),
            _ => rest.split(['&', ';', ' ', ',', '\n']).next(),
        }
    });
    let in_urls = text.split("://").skip(1).filter_map(|rest| {
        let (login, _) = rest.split([' ', '\n']).next()?.rsplit_once('@')?;
        Some(login.split_once(':').map_or(login, |(_, password)| password))
    });
    assigned.chain(in_urls.take(MATCHES_MAX)).filter(|secret| !secret.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_secret_is_shown_in_a_setting_or_in_a_trace() {
        let config = json!({
            "connection.password": "canary-1",
            "connection.url": "jdbc:postgresql://db/shop?user=ada&Password=canary-2",
            "mongodb.uri": "mongodb://ada:canary-3@db/shop",
            "source.cluster.sasl.jaas.config": "Module required username=\"ada\" password=\"canary 4\";",
            "aws.access_key": "canary-5",
            "pin": "canary-6",
            "ssl.key.password": "${file:/secrets/tls:password}",
            "key.converter": "StringConverter",
        });
        let secrets = Secrets::of(&config, &BTreeSet::from(["pin".to_owned()]));
        let shown: Vec<&str> = secrets.settings.iter().filter(|one| one.value.is_some()).map(|one| &*one.key).collect();
        assert_eq!(shown, ["key.converter", "ssl.key.password"]);
        let trace = "refused canary-1, canary-2, canary-3, canary 4, canary-6 at jdbc:mysql://db?password=resolved&ssl";
        let expected =
            "refused [hidden], [hidden], [hidden], [hidden], [hidden] at jdbc:mysql://db?password=[hidden]&ssl";
        assert_eq!(secrets.scrubbed(trace), expected);
        assert_eq!(secrets.scrubbed(&"pwd=[hid pwd=den] ".repeat(9)), "pwd=[hidden] ".repeat(18));
    }

    #[test]
    fn an_unknown_key_is_taken_for_a_secret() {
        let config = json!({"hook": "https://chat/canary", "pin": "4711", "ssl": "true", "topics": "orders"});
        let secrets = Secrets::of(&config, &BTreeSet::new());
        let shown: Vec<&str> = secrets.settings.iter().filter_map(|one| one.value.as_deref()).collect();
        assert_eq!(shown, ["true", "orders"]);
        assert_eq!(
            secrets.trace("https://chat/canary refused 4711 for orders"),
            "[hidden] refused [hidden] for orders"
        );
    }

    #[test]
    fn a_trace_does_not_show_the_value_of_a_provider() {
        let secrets = Secrets::of(&json!({"pin": "${env:PIN}"}), &BTreeSet::new());
        let trace = secrets.trace("a.BException: cannot use canary");
        assert!(trace.starts_with("a.BException: [hidden]") && !trace.contains("canary"), "{trace}");
    }

    #[test]
    fn a_typed_password_confirms_no_guess_at_another_secret() {
        for guess in ["ada/c", "ada/x"] {
            let secrets = Secrets::of(&json!({"token": "canary", "password": guess}), &BTreeSet::new());
            assert_eq!(secrets.scrubbed("refused «ada/canary»"), "refused «[hidden]»");
        }
    }
}
