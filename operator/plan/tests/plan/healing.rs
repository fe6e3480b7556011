//! Lost volumes are replaced without a person, but never too early, during an outage, or at the cost of the only copy.

mod evidence;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::names::MANUAL_ROLLING_UPDATE;
use ottla_model::{Object, ObjectKind};
use ottla_plan::question::ObservedPartition;
use ottla_plan::upkeep::{self, Healing, Mode};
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
        Cluster::of(vec![pool("a", 5, &json!(["controller", "broker"]))], in_sync)
    }

    fn of(mut pools: Vec<KafkaNodePool>, in_sync: &[i32]) -> Cluster {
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
        body["metadata"]["creationTimestamp"] = json!(ottla_model::time::text_of(self.namespace.now()));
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

    /// Changes the metadata of a pod.
    fn change_pod(&mut self, pod: &str, change: impl FnOnce(&mut serde_json::Value)) {
        let key = ObjectKind::Pod.named(pod);
        let mut body = self.namespace.world.remove(&key).unwrap();
        change(&mut body["metadata"]);
        self.namespace.world.insert(Object { key, body });
    }

    /// Stores what the balancer does once a broker is down and has no replicas.
    fn report_emptied(&mut self, id: i32) {
        let labels = json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "ottla-operator"});
        let metadata = json!({"uid": "u", "labels": labels, "ownerReferences": [{"uid": UID}]});
        let body = json!({"metadata": metadata, "data": {upkeep::EMPTIED_KEY: format!("[{id}]")}});
        self.namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("my-cluster-healing"), body });
        self.namespace.partitions.retain(|partition| !partition.replicas.contains(&NodeId(id)));
    }

    /// Asks for the restart of the first node, and returns whether it happens.
    fn is_restarted(&mut self) -> bool {
        let uid = |namespace: &Namespace| {
            namespace.world.named(ObjectKind::Pod, "my-cluster-a-0").unwrap()["metadata"]["uid"].clone()
        };
        let before = uid(&self.namespace);
        self.change_pod("my-cluster-a-0", |metadata| metadata["annotations"][MANUAL_ROLLING_UPDATE] = json!("true"));
        self.is_replaced_after(0);
        uid(&self.namespace) != before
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
            messages(self.kafka.status.json()).iter().any(|text| text.contains(words)),
            "{words}: {:#}",
            self.kafka.status.json()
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
    assert_eq!(state(cluster.kafka.status.json()), "Ready");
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
    assert!(cluster.is_replaced_after(GRACE_MS), "{:#}", cluster.kafka.status.json());
}

#[test]
fn an_emptied_broker_holds_up_neither_readiness_nor_restarts_nor_evictions() {
    let pools = vec![pool("a", 5, &json!(["broker"])), pool("b", 1, &json!(["controller"]))];
    let mut cluster = Cluster::of(pools, &[0, 1, 3]);
    let budget = |cluster: &Cluster| {
        let (_, budget) = cluster.namespace.world.of_kind(ObjectKind::PodDisruptionBudget).next().unwrap();
        json!([budget["spec"]["minAvailable"], budget["spec"]["selector"]["matchExpressions"][0]["values"]])
    };
    cluster.unschedule(4);
    assert!(!cluster.is_restarted());
    cluster.report_emptied(4);
    assert!(cluster.is_restarted());
    assert_eq!(
        (state(cluster.kafka.status.json()), budget(&cluster)),
        ("Ready".to_owned(), json!([4, ["my-cluster-a-4"]]))
    );
    cluster.assert_says("pod my-cluster-a-4 is down, and its broker has no replicas");

    let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    cluster.namespace.set_status(ObjectKind::Pod.named("my-cluster-a-4"), ready);
    cluster.is_replaced_after(0);
    assert_eq!(budget(&cluster), json!([5, null]));
}

#[test]
fn an_emptied_broker_that_votes_allows_only_the_restarts_that_the_quorum_can_spare() {
    for (lagging, is_restarted) in [(&[4][..], true), (&[2, 4], false)] {
        let mut cluster = Cluster::new(&[0, 1, 3]);
        cluster.unschedule(4);
        cluster.report_emptied(4);
        cluster.namespace.lagging.extend(lagging.iter().copied().map(NodeId));
        assert_eq!(cluster.is_restarted(), is_restarted);
        assert_eq!(state(cluster.kafka.status.json()), "NotReady PodStuck");
    }
}

#[test]
fn a_controller_that_stays_down_and_a_pod_that_does_not_stop_keep_their_volumes_and_ask_for_a_person() {
    let mut cluster = Cluster::new(&[1]);
    cluster.unschedule(0);
    assert!(!cluster.is_replaced_after(12 * GRACE_MS));
    cluster.assert_says("the quorum misses its controller. Repair it, or give it new disks");

    let mut cluster = Cluster::new(&[1]);
    let deadline = ottla_model::time::text_of(cluster.namespace.now());
    cluster.change_pod("my-cluster-a-0", |metadata| metadata["deletionTimestamp"] = json!(deadline));
    assert!(!cluster.is_replaced_after(GRACE_MS));
    cluster.assert_says("pod my-cluster-a-0 does not stop, so node machine-0 is most likely unreachable");
}

#[test]
fn a_refused_cluster_is_healed_by_its_last_accepted_spec_and_a_paused_one_is_not() {
    for (annotation, is_replaced) in [
        ((upkeep::HEALING, "automatic"), true),
        ((upkeep::HEALING, "off"), false),
        ((ottla_model::names::PAUSE, "true"), false),
    ] {
        let mut cluster = Cluster::new(&[1]);
        cluster.pools[0].spec.json_mut()["replicas"] = json!("many");
        cluster.annotate(annotation.0, annotation.1);
        cluster.lose_claim(0);
        assert_eq!(cluster.is_replaced_after(GRACE_MS), is_replaced, "{annotation:?}");
        let brokers = cluster.namespace.plan(&cluster.kafka, &cluster.pools).upkeep.map(|upkeep| upkeep.brokers.len());
        let expected = if annotation.1 == "true" { ("Paused", None) } else { ("Rejected", Some(5)) };
        assert_eq!((cluster.kafka.status.json()["phase"].as_str().unwrap(), brokers), expected);
    }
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
    kafka.spec.json_mut()["cruiseControl"] =
        json!({"autoRebalance": [{"mode": "imbalance", "template": {"name": "slow"}}]});
    let upkeep = namespace.reconcile(&mut kafka, &mut pools).upkeep.unwrap();
    assert_eq!(upkeep.modes, [(Mode::Imbalance, Some("slow".to_owned()))].into());
    assert_eq!(kafka.status.json()["autoRebalance"]["state"], "Idle");
    assert!(!kafka.status.json().to_string().contains("UnsupportedFields"), "{:#}", kafka.status.json());

    let labels = json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "ottla-operator"});
    let data =
        json!({upkeep::STATUS_KEY: r#"{"state": "RebalanceOnImbalance"}"#, upkeep::WARNINGS_KEY: r#"["it waits"]"#});
    let body = json!({"metadata": {"uid": "u", "labels": labels, "ownerReferences": [{"uid": UID}]}, "data": data});
    namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("my-cluster-healing"), body });
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(kafka.status.json()["autoRebalance"]["state"], "RebalanceOnImbalance");
    assert!(messages(kafka.status.json()).contains(&"it waits".to_owned()));

    kafka.spec.json_mut()["cruiseControl"] = json!({});
    namespace.converge(&mut kafka, &mut pools);
    assert!(kafka.status.json().get("autoRebalance").is_none());
}

#[test]
fn the_balancer_learns_which_partition_a_restart_waits_for() {
    let Cluster { mut namespace, kafka, pools } = Cluster::new(&[0]);
    assert_eq!(namespace.plan(&kafka, &pools).upkeep.unwrap().awaited_partition, None);
    let key = ObjectKind::Pod.named("my-cluster-a-0");
    let mut body = namespace.world.remove(&key).unwrap();
    body["metadata"]["annotations"][MANUAL_ROLLING_UPDATE] = json!("true");
    namespace.world.insert(Object { key, body });
    let upkeep = namespace.plan(&kafka, &pools).upkeep.unwrap();
    assert_eq!((upkeep.awaited_partition.as_deref(), upkeep.is_rolling), (Some("orders-0"), false));
}
