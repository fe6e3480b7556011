//! The trash, the audit trail, and the KafkaTopics of protected and restored topics.

mod brakes;

use ottla_config::catalogue::{DELETION_PROTECTION_KEY, HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};
use ottla_config::{audit, trash};
use ottla_crds::raw::KafkaTopic;
use ottla_model::ObjectKind;
use ottla_model::names::{self, Keys};
use ottla_plan::model::TopicController;
use ottla_plan::question::ObservedPartition;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::{Control, ObservedTopic, TopicCommand, TopicPlan, deletes_topic};
use ottla_vocabulary::{NodeId, Uuid};
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, built, restarted, smallest, state, with};

const CONFIG: &str = "my-cluster-kafka-config";

/// Returns the retention of the trash in the files of a pool.
fn retention<'a>(namespace: &'a Namespace, config: &str) -> Option<&'a str> {
    let files = namespace.world.named(ObjectKind::ConfigMap, config).unwrap()["data"].as_object().unwrap();
    let mut lines = files.values().flat_map(|text| text.as_str().unwrap().lines());
    lines.find_map(|line| line.strip_prefix("ottla.trash.retention.ms="))
}

#[test]
fn a_directory_with_a_size_limit_gets_no_trash_by_default() {
    for (storage, expected) in
        [(json!({"type": "ephemeral"}), None), (json!({"type": "ephemeral", "sizeLimit": "1Gi"}), Some("0"))]
    {
        let (namespace, _) = built(&with(&smallest(), "/kafka/storage", storage));
        assert_eq!(retention(&namespace, CONFIG), expected);
    }
}

#[test]
fn the_settings_of_the_trash_and_the_trail_take_effect_by_a_restart() {
    for (key, value, expected) in
        [(trash::RETENTION, "0", Some("0")), (trash::USED_PERCENT_MAX, "90", None), (audit::ENABLE, "true", None)]
    {
        let (mut namespace, kafka) = built(&smallest());
        let mut kafka = with(&kafka, "/kafka/config", json!({key: value}));
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), ["my-cluster-kafka-0"], "{key}");
        assert_eq!(retention(&namespace, CONFIG), expected);
    }
}

#[test]
fn the_replicas_of_the_trail_follow_the_size_of_the_cluster() {
    let (mut namespace, mut kafka) = built(&smallest());
    let name = format!("{}-0", ottla_audit::TOPIC);
    let replicas = vec![NodeId(0)];
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    for count in [3, 1] {
        kafka = with(&kafka, "/kafka/replicas", json!(count));
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(namespace.partitions[0].replicas.len(), count);
    }
}

/// Plans for a resource whose status has the id of an earlier topic.
fn plan(spec: Value, config: Keys) -> TopicPlan {
    let mut resource = KafkaTopic::new("streams", "orders", spec);
    resource.status = json!({"topicId": Uuid([7; 16]).to_string()}).into();
    let observed = ObservedTopic { id: Uuid::ONE, partitions: 1, replication_factors: [1].into(), config };
    plan_served_topic(&resource, &[], Some(&observed), &TopicController::default(), NOW)
}

#[test]
fn a_topic_is_left_alone_during_its_restore_and_adopted_afterwards() {
    let spec = json!({"partitions": 2, "replicas": 3, "config": {"retention.ms": 1}});
    let during = plan(spec.clone(), names::keys([(IMPORT_KEY, "true"), (IMPORT_SOURCE_KEY, "an id")]));
    assert!(during.awaits_restore && !during.has_changes(), "{during:?}");
    assert_eq!(state(&during.status.unwrap()), "Ready Restoring");
    // The copy of a mirror is imported for as long as the mirror runs.
    for config in [Keys::new(), names::keys([(IMPORT_KEY, "true")])] {
        let after = plan(spec.clone(), config);
        assert_eq!((after.commands.len(), after.control), (2, Control::Take(Uuid::ONE)));
    }
    let copied = plan(json!({"config": {IMPORT_SOURCE_KEY: "an id"}}), Keys::new());
    assert_eq!(state(&copied.status.unwrap()), "Ready InvalidResourceException");
}

#[test]
fn no_resource_changes_a_held_topic_or_its_hold() {
    let spec = json!({"partitions": 2, "config": {IMPORT_KEY: false}});
    let held = plan(spec, names::keys([(IMPORT_KEY, "true"), (HOLD_KEY, "wait")]));
    assert!(held.awaits_restore && !held.has_changes(), "{held:?}");
    assert_eq!(state(&held.status.unwrap()), "Ready Migrating");
    assert!(plan(json!({}), names::keys([(HOLD_KEY, "wait")])).commands.is_empty());
    let confirming = plan(json!({"config": {HOLD_KEY: "confirm"}}), Keys::new());
    assert_eq!(state(&confirming.status.unwrap()), "Ready InvalidResourceException");
}

#[test]
fn only_an_explicit_false_ends_the_protection_of_a_topic() {
    let protection = |value: &str| names::keys([(DELETION_PROTECTION_KEY, value)]);
    assert!(plan(json!({}), protection("true")).commands.is_empty());
    let lift = TopicCommand::Configure { set: protection("false"), remove: [].into() };
    assert_eq!(plan(json!({"config": {DELETION_PROTECTION_KEY: false}}), protection("true")).commands, [lift]);
    let remove = TopicCommand::Configure { set: Keys::new(), remove: [DELETION_PROTECTION_KEY.to_owned()].into() };
    assert_eq!(plan(json!({}), protection("false")).commands, [remove]);
}

#[test]
fn no_resource_changes_or_deletes_the_trail() {
    let spec = json!({"topicName": ottla_audit::TOPIC, "replicas": 2, "config": {"retention.ms": 1}});
    assert!(!deletes_topic(&KafkaTopic::new("streams", "trail", spec.clone()), &[]));
    let refused = plan(spec, Keys::new());
    assert!(!refused.has_changes() && refused.control == Control::Release, "{refused:?}");
    assert_eq!(state(&refused.status.unwrap()), "Ready NotSupported");
}
