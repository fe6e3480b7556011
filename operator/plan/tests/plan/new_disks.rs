//! `strimzi.io/delete-pod-and-pvc`: a node gets new disks once other nodes have all of its data, and never earlier.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{Object, ObjectKind};
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{Namespace, built_of, crash_after_any_action, pool, state};

const POD: &str = "my-cluster-dual-0";

/// Returns three nodes and a partition with these replicas. The first node is annotated for new disks.
fn asked(replicas: &[i32]) -> (Namespace, Kafka, Vec<KafkaNodePool>) {
    let mut pools = vec![pool("dual", 3, &json!(["controller", "broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    let replicas: Vec<NodeId> = replicas.iter().copied().map(NodeId).collect();
    let name = "orders-0".to_owned();
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    let key = ObjectKind::Pod.named(POD);
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["metadata"]["annotations"]["strimzi.io/delete-pod-and-pvc"] = json!("true");
    namespace.world.insert(Object { key, body });
    (namespace, kafka, pools)
}

/// Returns the uids of the three nodes' claims.
fn claims(namespace: &Namespace) -> Vec<String> {
    let claim = |ordinal| {
        let claim =
            namespace.world.named(ObjectKind::PersistentVolumeClaim, &format!("data-my-cluster-dual-{ordinal}"));
        claim.unwrap()["metadata"]["uid"].to_string()
    };
    (0..3).map(claim).collect()
}

#[test]
fn a_node_gets_new_disks_once_others_have_all_that_it_has() {
    let (mut namespace, mut kafka, mut pools) = asked(&[0, 1]);
    let before = claims(&namespace);
    crash_after_any_action("new disks", &namespace, &kafka, &pools);
    namespace.converge(&mut kafka, &mut pools);
    let after = claims(&namespace);
    assert!(before[0] != after[0] && before[1..] == after[1..], "{before:?} {after:?}");
    assert_eq!(state(kafka.status.json()), "Ready");
    assert!(!namespace.world.named(ObjectKind::Pod, POD).unwrap().to_string().contains("delete-pod-and-pvc"));
}

#[test]
fn the_only_replica_and_a_vote_that_is_needed_keep_their_disks() {
    let expect = |namespace: &mut Namespace, kafka: &mut Kafka, pools: &mut [KafkaNodePool], expected: &str| {
        let before = claims(namespace);
        for _ in 0..3 {
            let plan = namespace.reconcile(kafka, pools);
            assert!(plan.to_string().contains(expected), "{expected}: {plan}");
        }
        assert_eq!(claims(namespace), before);
    };
    let (mut namespace, mut kafka, mut pools) = asked(&[0]);
    expect(
        &mut namespace,
        &mut kafka,
        &mut pools,
        "gets new disks once partition orders-0 is in sync on another broker",
    );
    namespace.partitions.clear();
    namespace.lagging.insert(NodeId(2));
    expect(&mut namespace, &mut kafka, &mut pools, "once controller 2 has the latest metadata");
    namespace.lagging.clear();
    let before = claims(&namespace);
    namespace.converge(&mut kafka, &mut pools);
    assert_ne!(claims(&namespace), before);

    // A claim that was deleted by hand disappears with its pod, whatever the reason for the restart.
    let (mut namespace, mut kafka, mut pools) = asked(&[0]);
    let key = ObjectKind::Pod.named(POD);
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["metadata"]["annotations"]["strimzi.io/delete-pod-and-pvc"] = json!("false");
    body["metadata"]["annotations"]["strimzi.io/manual-rolling-update"] = json!("true");
    namespace.world.insert(Object { key, body });
    let claim = ObjectKind::PersistentVolumeClaim.named(format!("data-{POD}"));
    let mut body = namespace.world.get(&claim).unwrap().clone();
    body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    namespace.world.insert(Object { key: claim, body });
    expect(
        &mut namespace,
        &mut kafka,
        &mut pools,
        "gets new disks once partition orders-0 is in sync on another broker",
    );
}
