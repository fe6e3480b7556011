//! The brokers' settings: their translation, their effect and their file.

use std::collections::BTreeMap;

use ottla_config::broker::tiered::PLUGIN;
use ottla_config::{Properties, catalogue};
use ottla_model::document::Document;
use ottla_model::finding::Findings;
use ottla_plan::effect::why_no_effect;
use ottla_plan::rules::is_without_restart;
use ottla_plan::validate::tiered;
use ottla_plan::write_properties;
use serde_json::json;

#[test]
fn the_settings_of_the_plug_in_reach_the_brokers_by_a_restart() {
    let translate = |more: &str| {
        let settings = json!({"storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage", "storage.s3.bucket.name": "old", more: true});
        let spec = json!({"type": "custom", "remoteStorageManager": {"className": PLUGIN, "config": settings}});
        let (mut config, mut findings) = (BTreeMap::new(), Findings::default());
        tiered::read(&Document::new("tieredStorage", &spec).place(), &mut config, &mut findings);
        (config, format!("{findings:?}"))
    };
    let (config, findings) = translate("compression.enabled");
    assert_eq!(config["rsm.config.storage.s3.bucket.name"], "old");
    assert_eq!(config["remote.log.storage.system.enable"], "true");
    assert!(!config.keys().any(|key| is_without_restart(key)));
    assert!(findings.contains("compression.enabled") && !findings.contains("refused"), "{findings}");
    assert!(translate("storage.aws.secret.access.key").1.contains("is copied into a ConfigMap"));
    let (config, findings) = translate("parcels.bucket.name");
    assert!(config.contains_key("rsm.config.parcels.bucket.name") && !findings.contains("parcels"), "{findings}");
    let (_, findings) = translate("encryption.enabled");
    assert!(findings.contains("is refused by brokers: rsm.config.encryption.enabled"), "{findings}");
}

#[test]
fn the_table_and_the_value_decide() {
    let of_topic = |name: &str, text: &str| {
        let key = catalogue::topic_key(name).unwrap();
        why_no_effect(key, &key.parse(text).unwrap())
    };
    assert_eq!(of_topic("retention.ms", "5"), None);
    assert_eq!(of_topic("preallocate", "FALSE"), None, "what holds anyway needs no word");
    let key = catalogue::broker_key("transaction.two.phase.commit.enable").unwrap();
    assert_eq!(
        why_no_effect(key, &key.parse("true").unwrap()).unwrap(),
        "has no effect yet: two-phase commit is not built"
    );
    let key = catalogue::broker_key("num.network.threads").unwrap();
    assert!(why_no_effect(key, &key.parse("9").unwrap()).unwrap().starts_with("has no effect: "));
}

#[test]
fn what_is_written_is_read_back() {
    let entries = BTreeMap::from(
        [("a.b", "1"), ("k:e=y #", " lead"), ("#c", "back\\slash\nline\ttab"), ("ü", "snow☃ and 🦀"), ("empty", "")]
            .map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
    let text = write_properties(&entries);
    assert!(text.is_ascii());
    let read = Properties::parse(&text).unwrap();
    let read: BTreeMap<String, String> = read.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    assert_eq!(read, entries);
}
