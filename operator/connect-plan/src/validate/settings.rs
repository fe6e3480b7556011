//! Reads maps of Kafka settings, and the group and topics of a cluster of workers.

use ottla_model::document::{Place, plain_text, setting_text};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_vocabulary::TopicName;

use super::WORKERS;
use crate::model::{Properties, StorageTopics};

/// The TLS settings that users may set, although the operator sets all others.
const TLS_OF_USERS: [&str; 4] =
    ["ssl.endpoint.identification.algorithm", "ssl.cipher.suites", "ssl.protocol", "ssl.enabled.protocols"];

/// The prefixes of the settings for TLS and authentication.
pub(super) const SECURITY: [&str; 3] = ["ssl.", "sasl.", "security."];

/// The prefixes of other worker settings that users may not set, each with the remedy. Strimzi has the same list,
/// except for the config providers, which it overrides silently.
const OF_OPERATOR: [(&str, &str); 10] = [
    ("listeners", "the operator configures the REST API"),
    ("rest.", "the operator configures the REST API"),
    ("plugin.path", "add plugins with spec.plugins, spec.build or an image"),
    ("consumer.interceptor.classes", "interceptors are reserved for spec.tracing"),
    ("producer.interceptor.classes", "interceptors are reserved for spec.tracing"),
    ("prometheus.metrics.reporter.", "use spec.metricsConfig"),
    ("config.providers.strimzienv.", "this provider is reserved; choose another name"),
    ("config.providers.strimzifile.", "this provider is reserved; choose another name"),
    ("config.providers.strimzidir.", "this provider is reserved; choose another name"),
    ("config.providers.strimzisecrets.", "this provider is reserved; choose another name"),
];

/// The fields for the group and the topics, each with the setting that older manifests use, and the suffix of its
/// default.
const STORAGE: [(&str, &str, &str); 4] = [
    ("groupId", "group.id", ""),
    ("configStorageTopic", "config.storage.topic", "-configs"),
    ("offsetStorageTopic", "offset.storage.topic", "-offsets"),
    ("statusStorageTopic", "status.storage.topic", "-status"),
];

/// Takes a map of settings. A key for which `forbidden` gives a reason is dropped with a warning, as in Strimzi.
pub fn read(
    place: &Place<'_>,
    forbidden: impl Fn(&str) -> Option<&'static str>,
    subject: &Subject,
    findings: &mut Findings,
) -> Properties {
    place.take();
    let mut properties = Properties::new();
    for (key, entry) in place.fields() {
        if let Some(why) = forbidden(key) {
            findings.warn(subject, Reason::ForbiddenConfiguration, format!("{} has no effect: {why}", entry.path()));
        } else if let Some(text) = entry.peek().and_then(setting_text) {
            properties.insert(key.to_owned(), text);
        } else {
            let rule = "must be a string, a number, a boolean or a list of these; put JSON in quotes, and write nested \
                        keys with dots";
            findings.refuse(subject, entry.path(), rule);
        }
    }
    properties
}

/// Returns why users may not set a key that the operator derives from a connection.
pub fn of_connection(key: &str) -> Option<&'static str> {
    if key == "bootstrap.servers" {
        return Some("use the field bootstrapServers");
    }
    let is_security = SECURITY.iter().any(|prefix| key.starts_with(prefix)) && !TLS_OF_USERS.contains(&key);
    is_security.then_some("use the fields tls and authentication")
}

/// Reads the group, the topics and the other worker settings from the section that has `config`. `default` is the name
/// of the group and the prefix of the topics if neither a field nor a setting gives them.
pub(super) fn of_workers(
    section: &Place<'_>,
    default: &str,
    findings: &mut Findings,
) -> (String, StorageTopics, Properties) {
    let place = section.field("config");
    let forbidden = |key: &str| {
        let key = key.to_lowercase();
        let of_operator = || OF_OPERATOR.iter().find(|(prefix, _)| key.starts_with(prefix)).map(|(_, why)| *why);
        of_connection(&key).or_else(of_operator)
    };
    let mut config = read(&place, forbidden, WORKERS, findings);
    let mut topics: Vec<String> = Vec::new();
    let [group, config_topic, offset, status] = STORAGE.map(|(field, key, suffix)| {
        config.remove(key);
        let given = chosen(section.field(field), place.field(key), findings);
        let name = given.peek().and_then(plain_text).unwrap_or_else(|| format!("{default}{suffix}"));
        if name.trim().is_empty() {
            findings.refuse(WORKERS, given.path(), "must not be empty");
        } else if !suffix.is_empty() {
            check_topic(&name, &given, &topics, findings);
            topics.push(name.clone());
        }
        name
    });
    (group, StorageTopics { config: config_topic, offset, status }, config)
}

/// Returns the field, unless only the setting is present.
fn chosen<'a>(field: Place<'a>, setting: Place<'a>, findings: &mut Findings) -> Place<'a> {
    match (field.take(), setting.peek()) {
        (None, Some(_)) => return setting,
        (Some(value), Some(other)) if value != other => {
            let message = format!("{} has no effect: {} takes precedence", setting.path(), field.path());
            findings.warn(WORKERS, Reason::ForbiddenConfiguration, message);
        }
        _ => {}
    }
    field
}

fn check_topic(name: &str, place: &Place<'_>, earlier: &[String], findings: &mut Findings) {
    // The worker resolves placeholders, so their result cannot be checked here.
    if !name.contains("${") && TopicName::new(name).is_err() {
        let rule = format!(
            "must be a topic name of at most 249 letters, digits, dots, hyphens and underscores (got {name:?})"
        );
        findings.refuse(WORKERS, place.path(), rule);
    } else if earlier.iter().any(|other| other == name) {
        let rule =
            format!("must differ from the other two storage topics, whose records have other formats (got {name:?})");
        findings.refuse(WORKERS, place.path(), rule);
    }
}
