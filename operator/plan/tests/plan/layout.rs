//! Pools beside ZooKeeper, pools that are turned off, and the way from there to KRaft.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{ObjectKind, names};
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{Namespace, again, annotate, built, messages, pool, pooled, restarted, smallest, state, with};

fn with_zookeeper(kafka: &Kafka) -> Kafka {
    with(kafka, "/zookeeper", json!({"replicas": 3, "storage": {"type": "ephemeral"}}))
}

fn pods(namespace: &Namespace) -> Vec<&str> {
    namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name.trim_start_matches("my-cluster-")).collect()
}

fn brokers(name: &str, replicas: i64) -> KafkaNodePool {
    pool(name, replicas, &json!(["broker"]))
}

fn dual(name: &str, replicas: i64) -> KafkaNodePool {
    pool(name, replicas, &json!(["controller", "broker"]))
}

#[track_caller]
fn assert_says(status: &serde_json::Value, part: &str) {
    assert!(messages(status).iter().any(|message| message.contains(part)), "{part}: {status:#}");
}

#[test]
fn brokers_beside_zookeeper_are_controllers_and_survive_the_move_to_kraft() {
    let (mut namespace, mut kafka) = (Namespace::default(), with_zookeeper(&pooled()));
    annotate(&mut kafka, names::NODE_POOLS, "Enabled");
    let mut pools = vec![brokers("east", 2), brokers("scratch", 1), brokers("west", 1)];
    pools[1].spec.json_mut()["storage"] = json!({"type": "ephemeral"});
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    assert_eq!(Vec::from_iter(namespace.voters.keys().map(|id| id.0)), [0, 1, 3], "metadata needs a claim");
    assert_eq!(
        (&pools[0].status.json()["roles"], messages(pools[0].status.json())),
        (&json!(["controller", "broker"]), vec![])
    );

    // These are Strimzi's steps.
    pools.push(pool("quorum", 3, &json!(["controller"])));
    let mut plans = Vec::new();
    for stage in ["migration", "enabled"] {
        annotate(&mut kafka, names::KRAFT, stage);
        plans.extend(namespace.converge(&mut kafka, &mut pools));
    }
    kafka.spec.json_mut()["zookeeper"].take();
    plans.extend(namespace.converge(&mut kafka, &mut pools));
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len(), namespace.voters.len()), ("Ready", 7, 6));
    assert_eq!(restarted(&plans), [""; 0]);
    assert_says(pools[0].status.json(), "lacks controller, which its nodes keep");
}

#[test]
fn the_controllers_of_a_deleted_pool_beside_zookeeper_have_successors() {
    let (mut namespace, mut kafka) = (Namespace::default(), with_zookeeper(&pooled()));
    annotate(&mut kafka, names::NODE_POOLS, "enabled");
    namespace.converge(&mut kafka, &mut [brokers("old", 1)]);
    namespace.converge(&mut kafka, &mut [brokers("new", 1)]);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace)), ("Ready", vec!["new-1"]));
    assert_eq!(Vec::from_iter(namespace.voters.keys()), [&NodeId(1)]);
}

#[test]
fn a_pool_named_kafka_takes_the_nodes_over_once_it_is_enabled() {
    let (mut namespace, mut kafka) = built(&with_zookeeper(&with(&smallest(), "/kafka/replicas", json!(3))));
    let mut pools = [brokers("kafka", 4)];
    pools[0].spec.json_mut()["storage"] = kafka.spec.json()["kafka"]["storage"].clone();
    let mut plans = namespace.converge(&mut kafka, &mut pools);
    assert_eq!(
        (state(kafka.status.json()).as_str(), pods(&namespace).len()),
        ("Ready", 3),
        "{:#}",
        kafka.status.json()
    );
    annotate(&mut kafka, names::NODE_POOLS, "enabled");
    plans.extend(namespace.converge(&mut kafka, &mut pools));
    assert_eq!((state(kafka.status.json()).as_str(), namespace.voters.len()), ("Ready", 4));
    assert_eq!((restarted(&plans), messages(pools[0].status.json())), (vec![], vec![]));

    // The way back takes effect when the pool is deleted.
    annotate(&mut kafka, names::NODE_POOLS, "disabled");
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(pods(&namespace).len(), 4);
    pools[0].status.json_mut().take();
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(pods(&namespace).len(), 4, "a restore loses the status");
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(pods(&namespace), ["kafka-0", "kafka-1", "kafka-2"]);
}

#[test]
fn a_running_pool_is_replaced_by_another_although_pools_are_turned_off() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    namespace.converge(&mut kafka, &mut [dual("old", 1)]);
    annotate(&mut kafka, names::NODE_POOLS, "disabled");
    namespace.converge(&mut kafka, &mut [dual("new", 1)]);
    assert_eq!(pods(&namespace), ["new-1"]);
}

#[test]
fn brokers_of_a_kraft_cluster_never_become_controllers() {
    let leftover = with_zookeeper(&pooled());
    let mut enabled = leftover.clone();
    annotate(&mut enabled, names::NODE_POOLS, "enabled");
    let mut with_kraft = enabled.clone();
    annotate(&mut with_kraft, names::KRAFT, "enabled");
    let mut running = Namespace::default();
    running.converge(&mut enabled, &mut [pool("c", 1, &json!(["controller"])), brokers("a", 1), brokers("b", 1)]);
    for (namespace, kafka) in [(Namespace::default(), leftover), (Namespace::default(), with_kraft), (running, enabled)]
    {
        let plan = namespace.plan(&kafka, &[brokers("a", 1), brokers("b", 1)]);
        assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
        assert_says(&plan.status, "no KafkaNodePool has a node with the role controller");
        assert!(!plan.status.to_string().contains("spec.kafka.config[\"controller."), "{:#}", plan.status);
    }
}

#[test]
fn a_pool_that_is_turned_off_gets_no_nodes_and_says_why() {
    for value in ["disabled", "false"] {
        let mut kafka = smallest();
        annotate(&mut kafka, names::NODE_POOLS, value);
        let (running, reported) = built(&kafka);
        for (mut namespace, mut kafka) in [(Namespace::default(), kafka), (running, reported)] {
            let mut pools = [dual("spare", 2)];
            namespace.converge(&mut kafka, &mut pools);
            assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace)), ("Ready", vec!["kafka-0"]));
            assert_says(
                pools[0].status.json(),
                "KafkaNodePool spare has no nodes, because the annotation strimzi.io/node-pools",
            );
        }
    }
}

#[test]
fn pools_that_have_nodes_keep_them_whatever_the_annotation_says() {
    let (mut namespace, mut kafka, mut pools) = (Namespace::default(), smallest(), [dual("live", 2)]);
    namespace.converge(&mut kafka, &mut pools);
    let replicas = vec![NodeId(0)];
    namespace.partitions.push(ObservedPartition {
        name: "orders-0".to_owned(),
        in_sync: replicas.clone(),
        replicas,
        in_sync_min: 1,
    });
    annotate(&mut kafka, names::NODE_POOLS, "disabled");
    let plans = namespace.converge(&mut kafka, &mut pools);
    assert_eq!((pods(&namespace), restarted(&plans)), (vec!["live-0", "live-1"], vec![]));
    assert_says(kafka.status.json(), "has no effect: the pools have nodes with data");

    // So does a cluster that is recreated over its claims.
    let mut kept = namespace.clone();
    let others = namespace.world.iter().filter(|(key, _)| key.kind != ObjectKind::PersistentVolumeClaim);
    others.for_each(|(key, _)| drop(kept.world.remove(key)));
    kept.converge(&mut again(&kafka), &mut [dual("live", 2)]);
    assert_eq!(pods(&kept), ["live-0", "live-1"]);

    // The claims of a pool whose nodes have left do not bring it back.
    namespace.converge(&mut kafka, &mut []);
    namespace.converge(&mut kafka, &mut [dual("live", 2)]);
    assert_eq!(pods(&namespace), ["kafka-2"]);
}
