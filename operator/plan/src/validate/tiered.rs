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

pub(super) fn read(place: &Place<'_>, config: &mut BTreeMap<String, String>, findings: &mut Findings) {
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

#[cfg(test)]
mod tests {
    use ottla_model::document::Document;
    use serde_json::json;

    use super::*;
    use crate::rules::reconfigure::is_without_restart;

    #[test]
    fn the_settings_of_the_plug_in_reach_the_brokers_by_a_restart() {
        let translate = |more: &str| {
            let settings = json!({"storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage", "storage.s3.bucket.name": "old", more: true});
            let spec = json!({"type": "custom", "remoteStorageManager": {"className": PLUGIN, "config": settings}});
            let (mut config, mut findings) = (BTreeMap::new(), Findings::default());
            read(&Document::new("tieredStorage", &spec).place(), &mut config, &mut findings);
            (config, format!("{findings:?}"))
        };
        let (config, findings) = translate("compression.enabled");
        assert_eq!(config["rsm.config.storage.s3.bucket.name"], "old");
        assert_eq!(config["remote.log.storage.system.enable"], "true");
        assert!(!config.keys().any(|key| is_without_restart(key)));
        assert!(findings.contains("compression.enabled") && !findings.contains("refused"), "{findings}");
        assert!(translate("storage.aws.secret.access.key").1.contains("is copied into a ConfigMap"));
        let (config, findings) = translate("parcels.bucket.name");
        assert!(config.contains_key(PARCELS_BUCKET) && !findings.contains("parcels"), "{findings}");
        let (_, findings) = translate("encryption.enabled");
        assert!(findings.contains("is refused by brokers: rsm.config.encryption.enabled"), "{findings}");
    }
}
