//! Drains: the disruption budget allows an eviction only when a rolling restart would allow a restart.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_model::view::{Meta, Pod};
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::{Namespace, built_of, pool, reasons, restarted, with};

/// Nodes with both roles, and the partition `orders-0` on all of them.
struct Cluster {
    namespace: Namespace,
    kafka: Kafka,
    pools: [KafkaNodePool; 1],
}

impl Cluster {
    fn new(nodes: i32, in_sync_min: usize) -> Cluster {
        let mut pools = [pool("a", nodes.into(), &json!(["controller", "broker"]))];
        let (mut namespace, kafka) = built_of(&mut pools);
        let replicas: Vec<NodeId> = (0..nodes).map(NodeId).collect();
        let orders =
            ObservedPartition { name: "orders-0".to_owned(), in_sync: replicas.clone(), replicas, in_sync_min };
        namespace.partitions = vec![orders];
        Cluster { namespace, kafka, pools }
    }

    /// Lets the operator do all that it can, and returns why it blocks evictions.
    fn operate(&mut self) -> String {
        for _ in 0..5 {
            self.namespace.reconcile(&mut self.kafka, &mut self.pools);
        }
        reasons(self.kafka.status.json(), "EvictionsBlocked").concat()
    }

    fn set_in_sync(&mut self, ids: &[i32]) {
        self.namespace.partitions[0].in_sync = ids.iter().copied().map(NodeId).collect();
    }

    /// Returns the ordinals of the pods that the Eviction API would delete now.
    fn evictable(&self) -> String {
        let world = &self.namespace.world;
        let budget = &world.named(ObjectKind::PodDisruptionBudget, "my-cluster-kafka").unwrap()["spec"];
        let is_covered = |name: &str, pod: &Value| {
            let mut requirements = budget["selector"]["matchExpressions"].as_array().into_iter().flatten();
            requirements.all(|requirement| match requirement["operator"].as_str().unwrap() {
                "Exists" => Meta::of(pod).label(requirement["key"].as_str().unwrap()).is_some(),
                _ => !requirement["values"].as_array().unwrap().contains(&json!(name)),
            })
        };
        let pods = || world.of_kind(ObjectKind::Pod);
        let healthy = pods().filter(|(name, pod)| is_covered(name, pod) && Pod::of(pod).is_ready()).count() as u64;
        let least = budget["minAvailable"].as_u64().unwrap();
        let evictable = pods()
            .filter(|(name, pod)| !is_covered(name, pod) || least + u64::from(Pod::of(pod).is_ready()) <= healthy);
        evictable.map(|(name, _)| name.chars().last().unwrap()).collect()
    }

    /// Evicts the first pod, whose successor is ready at once and has yet to catch up.
    fn evict_first(&mut self) {
        self.namespace.world.remove(&ObjectKind::Pod.named("my-cluster-a-0"));
        self.namespace.settle();
        self.namespace.make_ready("my-cluster-a-0");
        self.set_in_sync(&[1, 2]);
    }
}

#[test]
fn a_second_eviction_waits_until_the_first_node_is_in_sync_and_has_settled() {
    type Change = fn(&mut Kafka);
    let pause: Change =
        |kafka| kafka.metadata.annotations = Some([("strimzi.io/pause-reconciliation".into(), "true".into())].into());
    let spoil: Change = |kafka| *kafka = with(kafka, "/kafka/listeners", json!("none"));
    let keep: Change = |_| {};
    for change in [keep, pause, spoil] {
        let mut cluster = Cluster::new(3, 2);
        change(&mut cluster.kafka);
        assert_eq!((cluster.operate().as_str(), cluster.evictable().as_str()), ("", "012"));

        cluster.evict_first();
        assert_eq!(cluster.evictable(), "0", "the operator need not have seen the eviction");
        let settling =
            "Settling: DNS caches and load balancers have until 2026-01-01T00:00:35Z to find pod my-cluster-a-0";
        assert_eq!((cluster.operate().as_str(), cluster.evictable().as_str()), (settling, ""));

        cluster.namespace.clock = 35_000;
        let lagging = "ReplicasNeeded: partition orders-0 has 2 of 3 replicas in sync, and min.insync.replicas is 2";
        assert_eq!((cluster.operate().as_str(), cluster.evictable().as_str()), (lagging, "0"));

        cluster.set_in_sync(&[0, 1, 2]);
        assert_eq!((cluster.operate().as_str(), cluster.evictable().as_str()), ("", "012"));
    }
}

#[test]
fn only_the_node_that_is_in_trouble_may_be_evicted() {
    type Trouble = fn(&mut Cluster);
    let cases: [(Trouble, &str, &str); 7] = [
        (|it| it.set_in_sync(&[0, 2]), "ReplicasNeeded", "1"),
        (|it| it.namespace.lagging = [NodeId(2)].into(), "QuorumNeeded", "2"),
        (|it| it.namespace.unsettle("my-cluster-a-1"), "PodDown", "1"),
        (|it| ["my-cluster-a-1", "my-cluster-a-2"].iter().for_each(|pod| it.namespace.unsettle(pod)), "PodDown", ""),
        (|it| it.namespace.silence = Some("no route".to_owned()), "BrokersUnreachable", ""),
        // The pod that is not ready still replicates, and another broker lags.
        (
            |it| {
                it.set_in_sync(&[1, 2]);
                it.namespace.unsettle("my-cluster-a-1");
            },
            "PodDown",
            "",
        ),
        // The broker that lags is needed as a voter.
        (
            |it| {
                it.set_in_sync(&[0, 2]);
                it.namespace.lagging.insert(NodeId(2));
            },
            "ReplicasNeeded",
            "",
        ),
    ];
    for (trouble, reason, evictable) in cases {
        let mut cluster = Cluster::new(3, 2);
        trouble(&mut cluster);
        let said = cluster.operate();
        assert_eq!((said.split(':').next().unwrap(), cluster.evictable().as_str()), (reason, evictable), "{said}");
    }
}

#[test]
fn a_partition_with_replicas_to_spare_or_with_none_at_all_blocks_nothing() {
    let mut spare = Cluster::new(5, 3);
    spare.set_in_sync(&[0, 1, 2, 3]);
    assert_eq!((spare.operate().as_str(), spare.evictable().as_str()), ("", "01234"));
    let mut strict = Cluster::new(3, 3);
    assert_eq!((strict.operate().as_str(), strict.evictable().as_str()), ("", "012"));
}

#[test]
fn max_unavailable_applies_as_far_as_the_partitions_can_spare_replicas() {
    for (down_max, in_sync_min, least, warns) in [(2, 3, 3, false), (2, 4, 4, true), (2, 5, 4, true), (0, 3, 5, false)]
    {
        let mut cluster = Cluster::new(5, in_sync_min);
        cluster.kafka =
            with(&cluster.kafka, "/kafka/template", json!({"podDisruptionBudget": {"maxUnavailable": down_max}}));
        assert_eq!(cluster.operate(), "");
        let budget = cluster.namespace.world.named(ObjectKind::PodDisruptionBudget, "my-cluster-kafka").unwrap();
        assert_eq!(budget["spec"]["minAvailable"], least);
        let said = reasons(cluster.kafka.status.json(), "Warning").concat();
        assert_eq!(said.contains("maxUnavailable is 2, but partition orders-0 can spare only 1"), warns, "{said}");
    }
}

#[test]
fn the_budget_stays_closed_between_the_restarts_of_a_roll() {
    let mut cluster = Cluster::new(3, 2);
    cluster.kafka = with(&cluster.kafka, "/kafka/config", json!({"num.partitions": 4}));
    let mut restarts = 0;
    while restarts < 3 {
        restarts += restarted(&[cluster.namespace.reconcile(&mut cluster.kafka, &mut cluster.pools)]).len();
        assert!(restarts < 2 || cluster.evictable().is_empty(), "after {restarts} restarts");
    }
    assert_eq!((cluster.operate().as_str(), cluster.evictable().as_str()), ("", "012"));
}

#[test]
fn the_pods_of_a_waking_cluster_are_covered() {
    let mut cluster = Cluster::new(3, 2);
    for (state, is_without_image) in [("true", false), ("false", true)] {
        cluster.kafka.metadata.annotations = Some([(ottla_model::hibernation::HIBERNATE.into(), state.into())].into());
        cluster.namespace.is_without_image = is_without_image;
        assert!(cluster.operate().is_empty() || state == "false", "a hibernation blocks no drain");
    }
    cluster.namespace.make_ready("my-cluster-a-0");
    assert_eq!((cluster.namespace.world.of_kind(ObjectKind::Pod).count(), cluster.evictable().as_str()), (3, ""));
}
