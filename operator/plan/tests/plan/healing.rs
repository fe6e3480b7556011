//! Lost volumes are replaced without a person, but never too early, during an outage, or at the cost of the only copy.

use ottla_crds::{Kafka, KafkaNodePool};
use ottla_plan::question::ObservedPartition;
use ottla_plan::upkeep::{self, Healing, Mode};
use ottla_plan::{Object, ObjectKind};
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{Namespace, UID, built_of, messages, pool, state};

const GRACE_MS: i64 = 300_000;

struct Cluster {
    namespace: Namespace,
    kafka: Kafka,
    pools: Vec<KafkaNodePool>,
}

impl Cluster {
    /// Returns five nodes, and a partition whose ISR is given.
    fn new(in_sync: &[i32]) -> Cluster {
        let mut pools = vec![pool("a", 5, &json!(["controller", "broker"]))];
        let (mut namespace, kafka) = built_of(&mut pools);
        let (replicas, in_sync) =
            (vec![NodeId(0), NodeId(1), NodeId(3)], in_sync.iter().copied().map(NodeId).collect());
        namespace.partitions.push(ObservedPartition { name: "orders-0".to_owned(), replicas, in_sync, in_sync_min: 1 });
        Cluster { namespace, kafka, pools }
    }

    /// Replaces a node's pod by one that cannot be scheduled.
    fn unschedule(&mut self, id: i32) {
        let key = ObjectKind::Pod.named(format!("my-cluster-a-{id}"));
        let mut body = self.namespace.world.remove(&key).unwrap();
        body["metadata"]["creationTimestamp"] = json!(ottla_plan::status::text_of(self.namespace.now()));
        body["spec"]["nodeName"] = json!(null);
        body["status"] =
            json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]});
        self.namespace.world.insert(Object { key, body });
    }

    fn lose_claim(&mut self, id: i32) {
        self.unschedule(id);
        let key = ObjectKind::PersistentVolumeClaim.named(format!("data-my-cluster-a-{id}"));
        self.namespace.set_status(key, json!({"phase": "Lost"}));
    }

    fn annotate(&mut self, key: &str, value: &str) {
        self.kafka.metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
    }

    /// Lets time pass and reconciles. Returns whether the first node has a new claim.
    fn is_replaced_after(&mut self, ms: i64) -> bool {
        let claim = |namespace: &Namespace| {
            let claim = namespace.world.named(ObjectKind::PersistentVolumeClaim, "data-my-cluster-a-0");
            claim.unwrap()["metadata"]["uid"].clone()
        };
        let before = claim(&self.namespace);
        self.namespace.clock += ms;
        (0..3).for_each(|_| drop(self.namespace.reconcile(&mut self.kafka, &mut self.pools)));
        claim(&self.namespace) != before
    }

    fn assert_says(&self, words: &str) {
        assert!(
            messages(&self.kafka.status).iter().any(|text| text.contains(words)),
            "{words}: {:#}",
            self.kafka.status
        );
    }
}

#[test]
fn a_lost_claim_is_replaced_after_its_grace_period() {
    let mut cluster = Cluster::new(&[1]);
    cluster.lose_claim(0);
    assert!(!cluster.is_replaced_after(GRACE_MS - 1000));
    cluster.assert_says("Kubernetes reports claim data-my-cluster-a-0 as Lost");
    cluster.namespace.clock += 1000;
    let upkeep = cluster.namespace.plan(&cluster.kafka, &cluster.pools).upkeep.unwrap();
    assert!(upkeep.brokers[&NodeId(0)].is_volume_lost && !upkeep.is_rolling);
    assert!(cluster.is_replaced_after(0));
    assert_eq!(state(&cluster.kafka.status), "Ready");
}

#[test]
fn a_pod_without_a_machine_loses_its_volume_only_if_that_is_tied_to_a_deleted_one() {
    let mut cluster = Cluster::new(&[1]);
    cluster.unschedule(0);
    assert!(!cluster.is_replaced_after(100 * GRACE_MS));
    cluster.namespace.missing_machine = Some("machine-0".to_owned());
    assert!(cluster.is_replaced_after(0));
}

#[test]
fn the_only_copy_an_outage_silent_brokers_and_the_annotation_each_keep_a_claim() {
    type Change = fn(&mut Cluster);
    let cases: [(&[i32], Change, &str); 5] = [
        (&[0], |_| {}, "once partition orders-0 is in sync on another broker"),
        (&[1], |cluster| cluster.unschedule(3), "once the outage is over: 2 of 5 brokers are down"),
        (&[1], |cluster| cluster.namespace.lagging.extend([NodeId(1), NodeId(2)]), "once most controllers have"),
        (&[1], |cluster| cluster.namespace.silence = Some("they sleep".to_owned()), "they sleep"),
        (&[1], |cluster| cluster.annotate(upkeep::HEALING, "propose"), "To approve, annotate the pod"),
    ];
    for (in_sync, change, words) in cases {
        let mut cluster = Cluster::new(in_sync);
        cluster.lose_claim(0);
        change(&mut cluster);
        assert!(!cluster.is_replaced_after(100 * GRACE_MS), "{words}");
        cluster.assert_says(words);
    }
}

#[test]
fn a_broker_that_is_down_and_has_no_replicas_makes_no_outage() {
    let mut cluster = Cluster::new(&[1]);
    cluster.namespace.partitions.retain(|partition| !partition.replicas.contains(&NodeId(4)));
    cluster.lose_claim(0);
    cluster.unschedule(4);
    assert!(cluster.is_replaced_after(GRACE_MS), "{:#}", cluster.kafka.status);
}

#[test]
fn wrong_annotations_are_named_and_the_rest_applies() {
    let mut cluster = Cluster::new(&[1]);
    cluster.annotate(upkeep::HEALING, "no");
    cluster.annotate(upkeep::HEALING_GRACES, "broker=2h, racks=soon, disk=1s, rest=4s");
    let upkeep = cluster.namespace.reconcile(&mut cluster.kafka, &mut cluster.pools).upkeep.unwrap();
    let graces = upkeep::Graces { broker_ms: 7_200_000, rest_ms: 4_000, ..upkeep::Graces::default() };
    assert_eq!((upkeep.healing, upkeep.graces, upkeep.interval_ms), (Healing::Propose, graces, 2_000));
    ["(got \"no\")", "(got \"racks=soon\")", "(got \"disk=1s\")"]
        .into_iter()
        .for_each(|words| cluster.assert_says(words));
}

#[test]
fn the_status_repeats_what_the_balancer_has_stored() {
    let Cluster { mut namespace, mut kafka, mut pools } = Cluster::new(&[1]);
    kafka.spec["cruiseControl"] = json!({"autoRebalance": [{"mode": "imbalance", "template": {"name": "slow"}}]});
    let upkeep = namespace.reconcile(&mut kafka, &mut pools).upkeep.unwrap();
    assert_eq!(upkeep.modes, [(Mode::Imbalance, Some("slow".to_owned()))].into());
    assert_eq!(kafka.status["autoRebalance"]["state"], "Idle");
    assert!(!kafka.status.to_string().contains("UnsupportedFields"), "{:#}", kafka.status);

    let labels = json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "ottla-operator"});
    let data =
        json!({upkeep::STATUS_KEY: r#"{"state": "RebalanceOnImbalance"}"#, upkeep::WARNINGS_KEY: r#"["it waits"]"#});
    let body = json!({"metadata": {"uid": "u", "labels": labels, "ownerReferences": [{"uid": UID}]}, "data": data});
    namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("my-cluster-healing"), body });
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(kafka.status["autoRebalance"]["state"], "RebalanceOnImbalance");
    assert!(messages(&kafka.status).contains(&"it waits".to_owned()));

    kafka.spec["cruiseControl"] = json!({});
    namespace.converge(&mut kafka, &mut pools);
    assert!(kafka.status.get("autoRebalance").is_none());
}

#[test]
fn the_balancer_learns_which_partition_a_restart_waits_for() {
    let Cluster { mut namespace, kafka, pools } = Cluster::new(&[0]);
    assert_eq!(namespace.plan(&kafka, &pools).upkeep.unwrap().awaited_partition, None);
    let key = ObjectKind::Pod.named("my-cluster-a-0");
    let mut body = namespace.world.remove(&key).unwrap();
    body["metadata"]["annotations"][ottla_plan::names::MANUAL_ROLLING_UPDATE] = json!("true");
    namespace.world.insert(Object { key, body });
    let upkeep = namespace.plan(&kafka, &pools).upkeep.unwrap();
    assert_eq!((upkeep.awaited_partition.as_deref(), upkeep.is_rolling), (Some("orders-0"), false));
}
