//! The brokers of a rack restart together, unless a partition or the quorum needs one of them.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_plan::question::ObservedPartition;
use ottla_plan::rules::roll::RESTART_BY;
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{Namespace, annotate, pool, pooled, reasons, restarted, state, with};

/// Returns a cluster that needs a roll. The rack of a node is its id modulo 3.
fn changed(pools: &mut [KafkaNodePool]) -> (Namespace, Kafka) {
    let mut namespace = Namespace::default();
    namespace.machines = (0..3).map(|number| (format!("machine-{number}"), format!("zone-{number}"))).collect();
    let mut kafka = with(&pooled(), "/kafka/rack", json!({"topologyKey": "rack"}));
    annotate(&mut kafka, RESTART_BY, "rack");
    namespace.converge(&mut kafka, pools);
    (namespace, with(&kafka, "/kafka/config", json!({"num.partitions": 4})))
}

/// Returns the ids of the nodes in the order of their restarts, with `+` between those that restart together.
fn groups((mut namespace, mut kafka): (Namespace, Kafka), pools: &[KafkaNodePool]) -> String {
    let plans = namespace.converge(&mut kafka, &mut pools.to_vec());
    let groups = plans.chunks(1).map(restarted).filter(|pods| !pods.is_empty());
    let ids = |pods: Vec<&str>| Vec::from_iter(pods.iter().filter_map(|pod| pod.rsplit('-').next())).join("+");
    Vec::from_iter(groups.map(ids)).join(" ")
}

fn nine_brokers() -> [KafkaNodePool; 2] {
    [pool("a", 9, &json!(["broker"])), pool("b", 1, &json!(["controller"]))]
}

#[test]
fn after_one_broker_each_rack_restarts_as_far_as_its_partitions_allow() {
    let mut pools = nine_brokers();
    let cluster = changed(&mut pools);
    for (replicas, in_sync, in_sync_min, expected) in [
        (&[0, 1, 2][..], 3, 2, "9 0 1+4+7 2+5+8 3+6"),
        (&[4], 1, 1, "9 0 1+4+7 2+5+8 3+6"),
        (&[1, 4, 2], 3, 1, "9 0 1+4+7 2+5+8 3+6"),
        (&[1, 4, 2], 3, 2, "9 0 1+7 2+5+8 3+6 4"),
        (&[4, 7, 2], 2, 1, "9 0 1+4 2+5+8 3+6 7"),
    ] {
        let (mut cluster, replicas) = (cluster.clone(), Vec::from_iter(replicas.iter().copied().map(NodeId)));
        let (name, in_sync) = ("orders-0".to_owned(), replicas[..in_sync].to_vec());
        cluster.0.partitions = vec![ObservedPartition { name, replicas, in_sync, in_sync_min }];
        assert_eq!(groups(cluster, &pools), expected);
    }
}

#[test]
fn each_pool_tries_its_template_on_one_broker() {
    let mut pools = [pool("a", 1, &json!(["controller", "broker"])), pool("b", 6, &json!(["broker"]))];
    assert_eq!(groups(changed(&mut pools), &pools), "0 1 2+5 3+6 4");
}

#[test]
fn a_majority_of_the_controllers_stays_and_the_active_one_goes_last() {
    let mut pools = [pool("a", 7, &json!(["controller", "broker"]))];
    let mut cluster = changed(&mut pools);
    assert_eq!(groups(cluster.clone(), &pools), "1 2+5 3+6 4 0");
    cluster.0.lagging = [1, 4].map(NodeId).into();
    assert_eq!(groups(cluster, &pools), "1 2 3 4 5 6 0");
}

#[test]
fn a_cluster_stays_ready_while_a_rack_restarts_and_the_next_rack_waits() {
    let mut pools = nine_brokers();
    let (mut namespace, mut kafka) = changed(&mut pools);
    assert!((0..9).any(|_| restarted(&[namespace.reconcile(&mut kafka, &mut pools)]).len() == 3));
    namespace.unsettle("my-cluster-a-4");
    namespace.unsettle("my-cluster-a-7");
    annotate(&mut kafka, RESTART_BY, "zone");
    let plan = namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(plan.upkeep.as_ref().unwrap().restarting, [1, 4, 7].map(NodeId).into());
    assert_eq!((state(kafka.status.json()).as_str(), restarted(&[plan]).len()), ("Ready", 0));
    assert!(reasons(kafka.status.json(), "Warning").concat().contains("must be node or rack (got \"zone\")"));
}
