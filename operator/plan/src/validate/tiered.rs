//! Translates `spec.kafka.tieredStorage` into the brokers' settings. They understand those of Aiven's plug-in.

use std::collections::BTreeMap;

use ottla_config::broker::tiered::{PLUGIN, PREFIX, StoreConfig};
use ottla_config::providers::Providers;
use ottla_config::{Properties, Warning, Warnings};
use ottla_model::document::{Place, plain_text};
use ottla_model::finding::{Findings, Reason, Subject};

const PARCELS_BUCKET: &str = "rsm.config.parcels.bucket.name";

/// The settings with credentials, after `storage.`.
const SECRETS: [&str; 6] = [
    "aws.secret.access.key",
    "aws.session.token",
    "gcs.credentials.json",
    "azure.account.key",
    "azure.sas.token",
    "azure.connection.string",
];

/// Adds the settings of the section to `config`, and reports those that brokers would refuse or ignore.
pub fn read(place: &Place<'_>, config: &mut BTreeMap<String, String>, findings: &mut Findings) {
    if !place.is_present() {
        return;
    }
    place.take();
    let manager = place.field("remoteStorageManager");
    let (class, class_path, settings) =
        (manager.field("className"), manager.field("classPath"), manager.field("config"));
    let why_unused = match class.text() {
        Some(name) if name != PLUGIN => Some(format!("className must be {PLUGIN} or unset (got {name})")),
        _ => (!settings.is_present()).then(|| "config must name a store".to_owned()),
    };
    if let Some(why) = why_unused {
        let message = format!("{} has no effect: remoteStorageManager.{why}", place.path());
        return findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
    if class_path.is_present() {
        findings.note(&Subject::Kafka, format!("{} is not needed: tiered storage is built in", class_path.path()));
    }
    for (key, value) in settings.fields() {
        match value.take().and_then(plain_text) {
            Some(text) => drop(config.insert(format!("{PREFIX}{key}"), text)),
            None => findings.refuse(&Subject::Kafka, value.path(), "must be a plain value"),
        }
    }
    let mut all: Properties = config.iter().collect();
    // Brokers read this key apart from those of the store.
    all.remove(PARCELS_BUCKET);
    let mut warnings = Warnings::new();
    let field = |key: &str| settings.field(key.trim_start_matches(PREFIX));
    // Only a node can resolve a placeholder.
    let has_placeholder = |text| Providers::read(&all).unwrap_or_default().is_used_in(text);
    if let Err(problem) = StoreConfig::read(&all, PREFIX, &mut warnings)
        && !all.get(&problem.key).is_some_and(has_placeholder)
    {
        return findings.refuse(
            &Subject::Kafka,
            field(&problem.key).path(),
            format!("is refused by brokers: {problem}"),
        );
    }
    for key in SECRETS.map(|name| format!("{PREFIX}storage.{name}")) {
        if all.get(&key).is_some_and(|text| !has_placeholder(text)) {
            warnings
                .push(Warning::new(key, "is copied into a ConfigMap; use a configuration provider to keep it secret"));
        }
    }
    for warning in warnings.iter().filter(|warning| field(&warning.key).is_present()) {
        findings.warn(
            &Subject::Kafka,
            Reason::Configuration,
            format!("{} {}", field(&warning.key).path(), warning.message),
        );
    }
    config.insert("remote.log.storage.system.enable".to_owned(), "true".to_owned());
}
