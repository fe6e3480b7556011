//! Three brokers need two copies of a record by default, and no existing topic becomes unwritable through that.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::Action;
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::strimzi::Strimzi;
use crate::support::{Namespace, built, restarted, smallest, with};

const MINIMUM: &str = "min.insync.replicas";

fn sized(brokers: usize, config: Value) -> Kafka {
    with(&with(&smallest(), "/kafka/replicas", json!(brokers)), "/kafka/config", config)
}

/// Returns the minimum in the files of a ConfigMap.
fn written(config: &Value) -> &str {
    let mut lines = config["data"].as_object().unwrap().values().flat_map(|text| text.as_str().unwrap().lines());
    lines.find_map(|line| line.strip_prefix("min.insync.replicas=")).unwrap()
}

/// Scales a cluster without a restart, and returns the minimum of its first broker.
fn scale(namespace: &mut Namespace, kafka: &mut Kafka, brokers: usize) -> String {
    *kafka = with(kafka, "/kafka/replicas", json!(brokers));
    assert_eq!(restarted(&namespace.converge(kafka, &mut [])), [""; 0]);
    namespace.setting(NodeId(0), "my-cluster-kafka-0", MINIMUM).value.unwrap()
}

fn partition(replicas: i32, in_sync: i32) -> ObservedPartition {
    let [replicas, in_sync] = [replicas, in_sync].map(|count| (0..count).map(NodeId).collect());
    ObservedPartition { name: "orders-0".to_owned(), replicas, in_sync, in_sync_min: 1 }
}

#[test]
fn a_new_cluster_of_three_needs_two_copies_unless_its_owner_says_otherwise() {
    for (brokers, config, expected) in [
        (2, json!({}), "1"),
        (3, json!({}), "2"),
        (3, json!({"default.replication.factor": 3}), "2"),
        (3, json!({"default.replication.factor": 2}), "1"),
        (3, json!({"offsets.topic.replication.factor": 2}), "1"),
        (3, json!({MINIMUM: 1}), "1"),
    ] {
        let plan = Namespace::default().plan(&sized(brokers, config.clone()), &[]);
        let files = plan.objects.iter().find(|object| object.key.kind == ObjectKind::ConfigMap).unwrap();
        assert_eq!(written(&files.body), expected, "{brokers} {config}");
    }
}

#[test]
fn the_minimum_follows_scaling_and_waits_for_topics_without_a_replica_to_spare() {
    let (mut namespace, mut kafka) = built(&sized(1, json!({})));
    namespace.partitions.push(partition(1, 1));
    assert_eq!(scale(&mut namespace, &mut kafka, 3), "2");
    assert_eq!(scale(&mut namespace, &mut kafka, 2), "1");

    for (in_sync, expected) in [(2, "1"), (3, "2")] {
        namespace.partitions.retain(|one| one.name != "orders-0");
        namespace.partitions.push(partition(3, in_sync));
        assert_eq!(scale(&mut namespace, &mut kafka, 3), expected, "{in_sync} in sync");
    }
}

#[test]
fn a_topic_with_two_replicas_is_exempted_before_the_minimum_is_raised() {
    let (mut namespace, kafka) = built(&sized(2, json!({})));
    namespace.partitions.push(partition(2, 2));
    let plans = namespace.converge(&mut with(&kafka, "/kafka/replicas", json!(3)), &mut []);
    let first =
        |text: &str| plans.iter().position(|plan| plan.actions.iter().any(|one| one.to_string().contains(text)));
    assert!(first("min.insync.replicas=1 for orders").unwrap() < first("set      Pod").unwrap());
    assert_eq!(namespace.setting(NodeId(0), "my-cluster-kafka-0", MINIMUM).value.unwrap(), "2");
}

#[test]
fn a_new_topic_with_two_replicas_stays_writable_during_restarts_unless_somebody_chose_its_minimum() {
    for (config, has_own, expected) in [(json!({}), false, 1), (json!({}), true, 2), (json!({MINIMUM: 2}), false, 2)] {
        let (mut namespace, kafka) = built(&sized(3, config));
        namespace.settings.disruption_budgets = false;
        namespace.partitions.push(ObservedPartition { in_sync_min: 2, ..partition(2, 2) });
        namespace.topic_values.insert(MINIMUM, has_own.then(|| ("orders".into(), "2".into())).into_iter().collect());
        let mut kafka = with(&kafka, "/kafka/template", json!({"pod": {"priorityClassName": "high"}}));
        let plans = namespace.converge(&mut kafka, &mut []);
        let mut before =
            plans.iter().flat_map(|plan| &plan.actions).take_while(|one| !matches!(one, Action::RestartPod { .. }));
        assert_eq!(before.any(|one| matches!(one, Action::ConfigureTopics { .. })), expected == 1);
        assert_eq!(namespace.partitions.iter().find(|one| one.name == "orders-0").unwrap().in_sync_min, expected);
    }
}

#[test]
fn an_adopted_cluster_keeps_its_minimum_until_it_is_confirmed() {
    let minimum = |cluster: &Strimzi| {
        written(cluster.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-b-config").unwrap()).to_owned()
    };
    let mut cluster = Strimzi::combined();
    cluster.ask("true");
    assert_eq!(minimum(&cluster), "1");
    cluster.finish();
    assert_eq!(minimum(&cluster), "2");
}
