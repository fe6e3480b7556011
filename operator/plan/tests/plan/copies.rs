//! Three brokers need two copies of a record by default, and no existing topic becomes unwritable through that.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::strimzi::Strimzi;
use crate::support::{Namespace, built, reasons, restarted, smallest, with};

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

    let is_warned = |kafka: &Kafka| reasons(kafka.status.json(), "Warning").concat().contains("topic orders has two");
    // The last topic is created after the minimum was raised, and must not lower it for all others.
    for (replicas, in_sync, expected, warned) in
        [(2, 2, "1", true), (3, 2, "1", false), (3, 3, "2", false), (2, 2, "2", false)]
    {
        namespace.partitions.retain(|one| one.name != "orders-0");
        namespace.partitions.push(partition(replicas, in_sync));
        assert_eq!(scale(&mut namespace, &mut kafka, 3), expected, "{in_sync} of {replicas}");
        assert_eq!(is_warned(&kafka), warned, "{in_sync} of {replicas}");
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
