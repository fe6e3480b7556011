//! KafkaTopics against in-memory topics: the commands sent to brokers, and the final status.

mod omitted;
mod replicas;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff;
use ottla_crds::raw::KafkaTopic;
use ottla_plan::model::TopicController;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::{
    Control, ObservedTopic, TopicCommand, TopicPlan, deletes_topic, plan_topic, topic_failed, topic_name,
    topic_unserved,
};
use ottla_vocabulary::Uuid;
use serde_json::{Value, json};

use crate::support::{NOW, messages};

/// In-memory topics that commands change as brokers would.
#[derive(Clone, Default)]
struct Brokers(BTreeMap<String, ObservedTopic>);

impl Brokers {
    fn with(name: &str, partitions: i32, copies: i16, config: &[(&str, &str)]) -> Brokers {
        let config = config.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let topic = ObservedTopic { id: Uuid::ONE, partitions, replication_factors: [copies].into(), config };
        Brokers(BTreeMap::from([(name.to_owned(), topic)]))
    }

    fn obey(&mut self, name: &str, command: &TopicCommand) {
        match command {
            TopicCommand::Create { partitions, replication_factor, config } => {
                let topic = ObservedTopic {
                    id: Uuid([7; 16]),
                    partitions: partitions.unwrap_or(1),
                    replication_factors: [replication_factor.unwrap_or(1)].into(),
                    config: config.clone(),
                };
                assert!(self.0.insert(name.to_owned(), topic).is_none(), "{name} is created twice");
            }
            TopicCommand::Grow { partitions } => {
                let topic = self.0.get_mut(name).expect("it is there");
                assert!(topic.partitions < *partitions, "brokers refuse to take partitions away");
                topic.partitions = *partitions;
            }
            TopicCommand::Configure { set, remove } => {
                let topic = self.0.get_mut(name).expect("it is there");
                topic.config.retain(|key, _| !remove.contains(key));
                topic.config.extend(set.clone());
            }
        }
    }
}

fn resource(name: &str, spec: Value) -> KafkaTopic {
    let mut topic = KafkaTopic::new("streams", name, spec);
    topic.metadata.generation = Some(3);
    topic.metadata.creation_timestamp = Some(Time(jiff::Timestamp::UNIX_EPOCH));
    topic.metadata.labels = Some([("strimzi.io/cluster".to_owned(), "my-cluster".to_owned())].into());
    topic
}

/// Plans and executes until nothing is left to do. Returns all commands as strings, and the final control.
fn run(resource: &mut KafkaTopic, siblings: &[KafkaTopic], brokers: &mut Brokers) -> (Vec<String>, Control) {
    run_under(&TopicController::default(), resource, siblings, brokers)
}

fn run_under(
    controller: &TopicController,
    resource: &mut KafkaTopic,
    siblings: &[KafkaTopic],
    brokers: &mut Brokers,
) -> (Vec<String>, Control) {
    let mut said = Vec::new();
    for _ in 0..10 {
        let name = topic_name(resource).to_owned();
        let plan = plan_served_topic(resource, siblings, brokers.0.get(&name), controller, NOW);
        for command in &plan.commands {
            said.push(format!("{command:?}"));
            brokers.obey(&name, command);
        }
        resource.status = plan.status.unwrap_or_else(|| resource.status.json().clone()).into();
        if plan.commands.is_empty() {
            return (said, plan.control);
        }
    }
    panic!("it never ends: {said:#?}");
}

fn condition(topic: &KafkaTopic) -> String {
    let condition = &topic.status.json()["conditions"][0];
    let text = |name: &str| condition[name].as_str().unwrap_or_default();
    [text("type"), text("status"), text("reason")].join(" ").trim_end().to_owned()
}

#[test]
fn a_topic_is_created_becomes_ready_and_is_under_control() {
    let mut topic = resource(
        "my-topic",
        json!({"partitions": 3, "replicas": 1, "config": {"retention.ms": 7_200_000, "cleanup.policy": ["compact", "delete"]}}),
    );
    let mut brokers = Brokers::default();
    let (said, control) = run(&mut topic, &[], &mut brokers);
    assert_eq!(control, Control::Take(Uuid([7; 16])));
    assert_eq!(
        said,
        [
            "Create { partitions: Some(3), replication_factor: Some(1), config: {\"cleanup.policy\": \"compact,delete\", \"retention.ms\": \"7200000\"} }"
        ]
    );
    assert_eq!(condition(&topic), "Ready True");
    assert_eq!(topic.status.json()["topicName"], "my-topic");
    assert_eq!(topic.status.json()["topicId"], json!(Uuid([7; 16]).to_string()));
    assert_eq!(topic.status.json()["observedGeneration"], 3);
}

#[test]
fn an_internal_topic_only_gains_settings() {
    let name = "__transaction_state";
    let mut present = Brokers::with(name, 50, 3, &[("cleanup.policy", "compact"), ("min.insync.replicas", "2")]);
    for (mut brokers, spec, words) in [
        (Brokers::default(), json!({}), "does not exist yet"),
        (present.clone(), json!({"replicas": 1}), "spec.replicas cannot be changed"),
        (present.clone(), json!({"partitions": 51}), "spec.partitions cannot be changed"),
        (present.clone(), json!({"config": {"cleanup.policy": "compact,delete"}}), "(got compact,delete)"),
    ] {
        let mut topic = resource(name, spec);
        assert_eq!(run(&mut topic, &[], &mut brokers).0, [""; 0], "{words}");
        assert_eq!(condition(&topic), "Ready False NotSupported");
        assert!(messages(topic.status.json())[0].contains(words), "{:#}", topic.status.json());
    }
    let mut topic = resource(name, json!({"partitions": 50, "replicas": 3, "config": {"segment.bytes": 2_000_000}}));
    let (said, _) = run(&mut topic, &[], &mut present);
    assert_eq!(said, ["Configure { set: {\"segment.bytes\": \"2000000\"}, remove: {} }"]);
    assert_eq!(condition(&topic), "Ready True");
}

#[test]
fn what_the_resource_leaves_open_is_the_brokers_choice_and_stays() {
    let mut topic = resource("open", Value::Null);
    let mut brokers = Brokers::with("open", 5, 1, &[]);
    assert_eq!(run(&mut topic, &[], &mut brokers), (vec![], Control::Take(Uuid::ONE)));
    assert_eq!(condition(&topic), "Ready True");
}

#[test]
fn an_existing_topic_is_adopted_grown_and_its_settings_made_to_match() {
    let mut topic =
        resource("my-topic", json!({"partitions": 6, "config": {"retention.ms": "5", "segment.bytes": 1_073_741_824}}));
    let mut brokers = Brokers::with(
        "my-topic",
        3,
        1,
        &[
            ("retention.ms", "9"),
            ("segment.bytes", "1073741824"),
            ("min.insync.replicas", "2"),
            ("leader.replication.throttled.replicas", "*"),
        ],
    );
    let (said, _) = run(&mut topic, &[], &mut brokers);
    assert_eq!(
        said,
        ["Grow { partitions: 6 }", "Configure { set: {\"retention.ms\": \"5\"}, remove: {\"min.insync.replicas\"} }"]
    );
    assert_eq!(condition(&topic), "Ready True");
}

#[test]
fn impossible_changes_are_reported_and_the_others_are_made() {
    let mut topic = resource("my-topic", json!({"partitions": 2, "replicas": 3, "config": {"retention.ms": 5}}));
    let mut brokers = Brokers::with("my-topic", 3, 1, &[]);
    let (said, _) = run(&mut topic, &[], &mut brokers);
    assert_eq!(topic.status.json()["replicasChange"], json!({"targetReplicas": 3, "state": "pending"}));
    assert_eq!(said[0], "Configure { set: {\"retention.ms\": \"5\"}, remove: {} }");
    assert_eq!(condition(&topic), "Ready False NotSupported");
    let all = messages(topic.status.json()).join("\n");
    assert!(all.contains("spec.partitions is 2 and the topic has 3: decreasing partitions is not supported"), "{all}");
}

#[test]
fn a_changed_name_is_refused_and_touches_neither_topic() {
    let mut topic = resource("my-topic", json!({"topicName": "before"}));
    let mut brokers = Brokers::default();
    run(&mut topic, &[], &mut brokers);
    topic.spec = json!({"topicName": "after"}).into();
    let before = brokers.0.clone();
    assert_eq!(run(&mut topic, &[], &mut brokers), (vec![], Control::Release));
    assert_eq!(condition(&topic), "Ready False NotSupported");
    assert_eq!(brokers.0, before);
    assert!(!deletes_topic(&topic, &[]), "which of the two topics would be meant is anybody's guess");
}

#[test]
fn the_older_of_two_resources_controls_the_topic() {
    let old = resource("old", json!({"topicName": "shared", "partitions": 2}));
    let mut young = resource("young", json!({"topicName": "shared", "partitions": 9}));
    young.metadata.creation_timestamp = Some(Time(jiff::Timestamp::from_second(60).unwrap()));
    let siblings = [old.clone(), young.clone()];
    let mut brokers = Brokers::with("shared", 2, 1, &[]);
    assert_eq!(run(&mut young, &siblings, &mut brokers), (vec![], Control::Release));
    assert_eq!(condition(&young), "Ready False ResourceConflict");
    assert!(messages(young.status.json())[0].contains("streams/old"), "{:#}", young.status.json());
    let mut winner = old;
    run(&mut winner, &siblings, &mut brokers);
    assert_eq!(condition(&winner), "Ready True");
    // Deleting the younger resource keeps the topic. Deleting the older one hands the topic to the younger.
    assert!(!deletes_topic(&young, std::slice::from_ref(&winner)));
    assert!(!deletes_topic(&winner, std::slice::from_ref(&young)));
    assert!(deletes_topic(&winner, &[]));
    // Older Strimzi releases created resources for internal topics.
    assert!(!deletes_topic(&resource("__consumer_offsets", Value::Null), &[]));
}

#[test]
fn a_resource_keeps_its_topic_whatever_the_age_and_the_past_of_a_rival() {
    let spec = |retention: i64| json!({"topicName": "shared", "config": {"retention.ms": retention}});
    let past = |condition: Value| json!({"topicName": "shared", "conditions": [condition]});
    let lost = past(json!({"type": "Ready", "status": "False", "reason": "ResourceConflict"}));
    for status in [Value::Null, lost, past(json!({"type": "Unmanaged", "status": "True"}))] {
        for second in [-1, 0, 1] {
            let mut brokers = Brokers::default();
            let mut owner = resource("orders", spec(-1));
            run(&mut owner, &[], &mut brokers);
            let mut rival = resource("clicks", spec(1));
            rival.metadata.creation_timestamp = Some(Time(jiff::Timestamp::from_second(second).unwrap()));
            rival.status = status.clone().into();
            run(&mut owner, &[rival.clone()], &mut brokers);
            assert_eq!(condition(&owner), "Ready True");
            let mut mistyped = owner.clone();
            mistyped.spec = json!({"topicName": "other"}).into();
            for keeper in [owner, mistyped, resource("orders-renamed", spec(-1))] {
                assert_eq!(run(&mut rival, &[keeper], &mut brokers), (vec![], Control::Release));
                assert_eq!(condition(&rival), "Ready False ResourceConflict");
            }
            assert_eq!(rival.status.topic_name, None, "it may name another topic");
            run(&mut rival, &[], &mut brokers);
            assert_eq!(condition(&rival), "Ready True");
        }
    }
}

#[test]
fn an_older_resource_whose_cluster_label_has_changed_does_not_take_a_topic() {
    let spec = |retention: i64| json!({"topicName": "shared", "config": {"retention.ms": retention}});
    let mut brokers = Brokers::with("shared", 1, 1, &[]);
    let mut owner = resource("orders", spec(-1));
    owner.metadata.creation_timestamp = Some(Time(jiff::Timestamp::from_second(60).unwrap()));
    let mut moved = resource("clicks", spec(1));
    let mut returned = moved.clone();
    run(&mut moved, &[], &mut Brokers::default());
    run(&mut returned, &[], &mut brokers);
    returned.status = topic_unserved(&returned, "its label is mistyped", NOW).into();
    run(&mut owner, &[], &mut brokers);
    for mut rival in [moved, returned] {
        let both = [owner.clone(), rival.clone()];
        assert!(plan_topic(&owner, &both, None, NOW).depends_on_topic, "it loses before the brokers are asked");
        assert_eq!(run(&mut owner, &both, &mut brokers), (vec![], Control::Take(Uuid::ONE)));
        assert_eq!(run(&mut rival, &both, &mut brokers), (vec![], Control::Release));
        assert_eq!(condition(&rival), "Ready False ResourceConflict");
    }
}

#[test]
fn a_resource_that_was_replaced_leaves_the_topic_to_its_successor() {
    let (mut old, mut new) = (resource("my-topic", Value::Null), resource("my-topic", Value::Null));
    old.metadata.uid = Some("old".to_owned());
    new.metadata.uid = Some("new".to_owned());
    assert!(!deletes_topic(&old, &[new.clone()]));
    new.metadata.annotations = Some([("strimzi.io/managed".to_owned(), "false".to_owned())].into());
    assert!(!deletes_topic(&old, &[new.clone()]), "the successor asks to leave the topic alone");
    new.metadata.labels = None;
    assert!(!deletes_topic(&old, &[new.clone()]), "the successor names no cluster");
    new.metadata.deletion_timestamp = Some(Time(jiff::Timestamp::UNIX_EPOCH));
    assert!(deletes_topic(&old, &[new]), "the successor goes too");
}

#[test]
fn a_resource_that_waits_for_somebodys_finalizer_is_left_alone() {
    let mut topic = resource("my-topic", json!({"partitions": 5}));
    topic.metadata.deletion_timestamp = Some(Time(jiff::Timestamp::UNIX_EPOCH));
    topic.status = json!({"topicId": Uuid::ONE.to_string()}).into();
    assert_eq!(run(&mut topic, &[], &mut Brokers::default()), (vec![], Control::Take(Uuid::ONE)));
}

#[test]
fn an_unmanaged_or_paused_topic_is_left_alone() {
    for (annotation, value, expected) in [
        ("strimzi.io/managed", "false", "Unmanaged True"),
        ("strimzi.io/pause-reconciliation", "true", "ReconciliationPaused True"),
    ] {
        let mut topic = resource("my-topic", json!({"partitions": 9}));
        topic.metadata.annotations = Some([(annotation.to_owned(), value.to_owned())].into());
        let mut brokers = Brokers::with("my-topic", 1, 1, &[]);
        assert_eq!(run(&mut topic, &[], &mut brokers), (vec![], Control::Release));
        assert_eq!(condition(&topic), expected);
        assert!(!deletes_topic(&topic, &[]), "{annotation}");
    }
}

#[test]
fn a_wrong_resource_names_the_field_and_asks_nothing() {
    for (name, spec, path) in [
        ("a", json!({"partitions": 0}), "spec.partitions must be a whole number of at least 1, and is 0"),
        ("a", json!({"config": {"retention.ms": {"a": 1}}}), "spec.config[\"retention.ms\"] must be a plain value"),
        ("a", json!({"topicName": "a b"}), "spec.topicName cannot name a topic"),
        (
            "a",
            json!({"partitions": 2_147_483_648_i64}),
            "spec.partitions must be at most 2147483647, and is 2147483648",
        ),
        (
            "a",
            json!({"config": {"retention.ms": "two days"}}),
            "spec.config[\"retention.ms\"] is refused by brokers: Invalid value two days for configuration retention.ms: \
             Not a number of type LONG (allowed: a whole number of 64 bits",
        ),
        (
            "a",
            json!({"config": {"cleanup.policy": "shrink"}}),
            "spec.config[\"cleanup.policy\"] is refused by brokers: Invalid value shrink for configuration cleanup.policy",
        ),
    ] {
        let plan = plan_topic(&resource(name, spec), &[], None, NOW);
        let TopicPlan { commands, status: Some(status), .. } = plan else { panic!("{path}") };
        assert!(commands.is_empty());
        assert_eq!(status["conditions"][0]["reason"], "InvalidResourceException");
        assert!(messages(&status).iter().any(|message| message.starts_with(path)), "{status:#}");
    }
}

#[test]
fn unknown_fields_and_throttles_are_warned_of() {
    let spec = json!({"retention": 5, "config": {"leader.replication.throttled.replicas": "*"}});
    let mut topic = resource("my-topic", spec);
    run(&mut topic, &[], &mut Brokers::default());
    assert_eq!(condition(&topic), "Ready True");
    let all = messages(topic.status.json()).join("\n");
    assert!(
        all.contains("spec.retention is not a field") && all.contains("spec.config sets leader.replication"),
        "{all}"
    );
}

#[test]
fn a_broker_that_refuses_is_quoted() {
    let topic = resource("my-topic", Value::Null);
    let status = topic_failed(&topic, "Topic deletion is disabled.", NOW);
    assert_eq!(status["conditions"][0]["reason"], "KafkaError");
    assert_eq!(status["conditions"][0]["message"], "Topic deletion is disabled.");
    assert_eq!(status["conditions"][0]["lastTransitionTime"], "2026-01-01T00:00:00Z");
}

/// Brokers return settings in Kafka's normalized form, which may differ from the user's.
#[test]
fn a_setting_is_the_same_however_it_is_written() {
    for (key, wanted, answered) in [
        ("min.cleanable.dirty.ratio", json!(1), "1.0"),
        ("min.cleanable.dirty.ratio", json!("0.50"), "0.5"),
        ("min.cleanable.dirty.ratio", json!(0.5), "0.5"),
        ("unclean.leader.election.enable", json!("False"), "false"),
        ("cleanup.policy", json!("delete, compact"), "delete,compact"),
        ("cleanup.policy", json!(["delete", "compact"]), "delete,compact"),
        ("retention.ms", json!(" 5 "), "5"),
    ] {
        let mut topic = resource("my-topic", json!({"config": {key: wanted}}));
        let mut brokers = Brokers::with("my-topic", 1, 1, &[(key, answered)]);
        assert_eq!(run(&mut topic, &[], &mut brokers).0, Vec::<String>::new(), "{key}: {wanted}");
        assert_eq!(condition(&topic), "Ready True", "{key}: {wanted}");
    }
    let mut topic = resource("my-topic", json!({"config": {"min.cleanable.dirty.ratio": "0.7"}}));
    let mut brokers = Brokers::with("my-topic", 1, 1, &[("min.cleanable.dirty.ratio", "0.5")]);
    assert!(run(&mut topic, &[], &mut brokers).0[0].starts_with("Configure"));
}

#[test]
fn a_setting_that_changes_nothing_is_warned_of() {
    let config = json!({"preallocate": true, "cleanup.policy": "compact", "remote.copy.lag.ms": 0});
    let mut topic = resource("my-topic", json!({"config": config}));
    run(&mut topic, &[], &mut Brokers::default());
    assert_eq!(condition(&topic), "Ready True");
    let said = messages(topic.status.json());
    let [copy] = said.as_slice() else { panic!("{said:#?}") };
    assert!(copy.starts_with("spec.config.preallocate has no effect"), "{copy}");
    assert_eq!(topic.status.json()["conditions"][1]["reason"], "KafkaConfiguration");
}

#[test]
fn the_settings_of_a_restore_or_a_mirror_stay() {
    let restored = [("retention.ms".to_owned(), "7".to_owned())].into();
    let default_keys = ["ottla.restored.max.message.bytes:9:always", "ottla.restored.retention.bytes:9"];
    let controller = TopicController {
        restored,
        default_keys: default_keys.map(str::to_owned).into(),
        ..TopicController::default()
    };
    for (present, config, expected) in [
        (("ottla.import", "true"), json!({}), "true"),
        (("ottla.import", "true"), json!({"ottla.import": false}), "false"),
        (("retention.ms", "7"), json!({"retention.ms": 5}), "7"),
        (("retention.ms", "7"), json!({"retention.ms": -1}), "-1"),
        (("max.message.bytes", "9"), json!({}), "9"),
        (("retention.ms", "9"), json!({"retention.ms": 5}), "5"),
        (("retention.bytes", "9"), json!({}), "9"),
        (("retention.bytes", "9"), json!({"retention.bytes": 5}), "5"),
    ] {
        let (mut topic, mut brokers) = (resource("t", json!({"config": config})), Brokers::with("t", 1, 1, &[present]));
        run_under(&controller, &mut topic, &[], &mut brokers);
        assert_eq!(brokers.0["t"].config[present.0], expected);
    }
}

#[test]
fn a_topic_is_made_diskless_and_ordinary_again() {
    let mut brokers = Brokers::with("t", 1, 1, &[]);
    for (config, expected) in [(json!({"diskless.enable": true}), Some("true")), (json!({}), None)] {
        let mut topic = resource("t", json!({"config": config}));
        run(&mut topic, &[], &mut brokers);
        assert_eq!(brokers.0["t"].config.get("diskless.enable").map(String::as_str), expected);
        assert_eq!((condition(&topic).as_str(), messages(topic.status.json())), ("Ready True", vec![]));
    }
    let mut topic = resource("t", json!({"config": {"diskless.enable": "yes"}}));
    run(&mut topic, &[], &mut brokers);
    assert_eq!(condition(&topic), "Ready False InvalidResourceException");
}

#[test]
fn a_topic_with_two_replicas_is_exempt_from_a_minimum_that_nobody_chose() {
    const MINIMUM: &str = "min.insync.replicas";
    for (has_derived_minimum, spec, present, expected) in [
        (true, json!({"replicas": 2}), None, Some("1")),
        (true, json!({}), Some(2), Some("1")),
        (true, json!({"replicas": 2, "config": {MINIMUM: 2}}), None, Some("2")),
        (true, json!({"replicas": 3}), Some(2), None),
        (false, json!({"replicas": 2}), Some(2), None),
    ] {
        let controller = TopicController { has_derived_minimum, ..TopicController::default() };
        let mut brokers = present.map(|copies| Brokers::with("t", 1, copies, &[(MINIMUM, "1")])).unwrap_or_default();
        run_under(&controller, &mut resource("t", spec.clone()), &[], &mut brokers);
        assert_eq!(brokers.0["t"].config.get(MINIMUM).map(String::as_str), expected, "{spec}");
    }
}
