//! A pool drops its broker role in place, once its nodes have no replicas.

use super::*;
use crate::support::{annotate, crash_after_any_action, restarted};

/// Returns a cluster whose nodes 0 and 1 are asked to leave their replicas to the brokers 2 and 3.
fn separating() -> (Namespace, Kafka, [KafkaNodePool; 2]) {
    let (mut namespace, mut kafka, [first]) = mixed(2);
    let mut pools = [first, pool("b", 2, &json!(["broker"]))];
    kafka.spec.json_mut()["kafka"]["listeners"][0] =
        json!({"name": "own", "port": 9093, "type": "cluster-ip", "tls": true});
    namespace.converge(&mut kafka, &mut pools);
    pools[0].spec.json_mut()["roles"] = json!(["controller"]);
    (namespace, kafka, pools)
}

fn is_broker(namespace: &Namespace, id: i32) -> bool {
    namespace.world.pod(&format!("my-cluster-a-{id}")).unwrap().is_broker()
}

fn has_replica(namespace: &Namespace, id: i32) -> bool {
    namespace.partitions.iter().any(|partition| partition.replicas.contains(&NodeId(id)))
}

#[track_caller]
fn assert_separated(namespace: &Namespace) {
    assert!((0..2).all(|id| !is_broker(namespace, id) && !has_replica(namespace, id)));
    assert!(namespace.brokers.keys().eq(&[2, 3].map(NodeId)) && namespace.voters.keys().eq(&[0, 1].map(NodeId)));
}

#[test]
fn brokers_are_emptied_restarted_once_and_unregistered() {
    let (mut namespace, mut kafka, mut pools) = separating();
    crash_after_any_action("the role is dropped", &namespace, &kafka, &pools);
    let has_service = |namespace: &Namespace, id| {
        namespace.world.named(ObjectKind::Service, &format!("my-cluster-a-own-{id}")).is_some()
    };
    let mut plans = Vec::new();
    for _ in 0..16 {
        plans.push(namespace.reconcile(&mut kafka, &mut pools));
        for id in 0..2 {
            assert!(if is_broker(&namespace, id) { has_service(&namespace, id) } else { !has_replica(&namespace, id) });
        }
    }
    assert_separated(&namespace);
    assert_eq!(restarted(&plans), ["my-cluster-a-1", "my-cluster-a-0"]);
    assert_eq!(pools[0].status.json()["roles"], json!(["controller"]));
    assert!(plans[15].is_settled() && !has_service(&namespace, 0));

    pools[0].spec.json_mut()["roles"] = json!(["controller", "broker"]);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((namespace.brokers.len(), namespace.cordoned()), (4, [].into()));
}

#[test]
fn the_role_stays_while_a_replica_has_nowhere_to_go_even_if_the_check_is_skipped() {
    let (mut namespace, mut kafka, mut pools) = separating();
    namespace.partitions.push(partition("orders-0", &[0, 2, 3]));
    annotate(&mut kafka, ottla_model::names::SKIP_SCALE_DOWN_CHECK, "true");
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut pools)), [""; 0]);
    let said = messages(kafka.status.json()).concat();
    assert!(said.contains("node my-cluster-a-0 keeps the broker role: partition orders-0 has more replicas"), "{said}");
}

#[test]
fn the_role_returns_for_a_replica_that_arrives_during_the_restarts() {
    let (mut namespace, mut kafka, mut pools) = separating();
    (0..16).find(|_| !restarted(&[namespace.reconcile(&mut kafka, &mut pools)]).is_empty()).unwrap();
    namespace.partitions.push(partition("late-0", &[0]));
    let plan = namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(plan.pool_statuses["a"]["roles"], json!(["controller", "broker"]));
    assert!(is_broker(&namespace, 0));
    namespace.converge(&mut kafka, &mut pools);
    assert_separated(&namespace);
}
