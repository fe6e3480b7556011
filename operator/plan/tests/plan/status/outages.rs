//! An outage and its cause are in the status as soon as Kubernetes or the brokers know them. An ordinary roll is none.

use ottla_crds::raw::Kafka;
use ottla_crds::{Condition, Status};
use ottla_model::ObjectKind;
use ottla_model::time::text_of;
use ottla_plan::question::ObservedPartition;
use ottla_plan::status::outage_events;
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, annotate, built, messages, reasons, smallest, state, with};

const POD: &str = "my-cluster-kafka-0";

#[derive(Clone)]
struct Rig {
    namespace: Namespace,
    kafka: Kafka,
    /// The reasons of the events so far.
    events: Vec<&'static str>,
}

impl Rig {
    fn new() -> Rig {
        let (namespace, kafka) = built(&smallest());
        Rig { namespace, kafka, events: Vec::new() }
    }

    /// Returns a cluster whose pod has just been replaced for a new image.
    fn rolling() -> Rig {
        let mut rig = Rig::new();
        rig.kafka = with(&rig.kafka, "/kafka/image", json!("localhost/broker:missing"));
        assert_eq!([rig.pass(), rig.pass()], ["Ready"; 2]);
        assert!(rig.kafka.status.holds("Restarting"));
        rig
    }

    /// Reconciles once, and returns the state.
    fn pass(&mut self) -> String {
        let before = self.kafka.clone();
        self.namespace.reconcile(&mut self.kafka, &mut []);
        self.events.extend(outage_events(&before.status, &self.kafka.status).iter().map(|event| event.reason));
        state(self.kafka.status.json())
    }

    fn set_pod(&mut self, status: Value) {
        self.namespace.set_status(ObjectKind::Pod.named(POD), status);
    }

    fn assert_says(&self, words: &str) {
        let said = messages(self.kafka.status.json());
        assert!(said.iter().any(|message| message.contains(words)), "{words}: {said:#?}");
    }

    fn figures(&self) -> [Option<i64>; 3] {
        let status = &self.kafka.status;
        [status.offline_partitions, status.under_replicated_partitions, status.quorum_leader]
    }
}

fn unready(container: &Value) -> Value {
    json!({"conditions": [{"type": "Ready", "status": "False"}], "containerStatuses": [container]})
}

fn waiting(reason: &str) -> Value {
    unready(&json!({"name": "kafka", "state": {"waiting": {"reason": reason}}}))
}

#[test]
fn a_roll_is_calm_until_kubernetes_gives_a_reason_why_its_pod_is_stuck() {
    let mut rolling = Rig::rolling();
    for status in [json!({"phase": "Pending"}), waiting("ContainerCreating"), waiting("PodInitializing")] {
        rolling.set_pod(status);
        assert_eq!(rolling.pass(), "Ready");
    }
    assert_eq!(rolling.events, [""; 0]);
    let exit =
        json!({"name": "kafka", "restartCount": 1, "state": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}});
    let stuck = ["ErrImagePull", "CreateContainerConfigError", "CrashLoopBackOff"].map(|why| (why, waiting(why)));
    for (why, status) in stuck.into_iter().chain([("OOMKilled", unready(&exit))]) {
        let mut rig = rolling.clone();
        rig.set_pod(status);
        assert_eq!(rig.pass(), "NotReady PodStuck");
        rig.assert_says(why);
        assert_eq!(rig.kafka.status.condition("Ready").map(Condition::status), Some("False"));
    }

    rolling.set_pod(waiting("CrashLoopBackOff"));
    rolling.pass();
    rolling.set_pod(unready(&json!({"name": "kafka", "state": {"running": {}}})));
    assert_eq!(rolling.pass(), "NotReady PodDown", "its next attempt ends no outage");
    rolling.namespace.make_ready(POD);
    assert_eq!(rolling.pass(), "Ready");
    assert_eq!(rolling.events, ["PodStuck", "Recovered"]);
}

#[test]
fn a_roll_is_calm_until_kubernetes_refuses_to_create_its_pod() {
    let mut rig = Rig::rolling();
    rig.namespace.world.remove(&ObjectKind::Pod.named(POD));
    assert_eq!(state(&rig.namespace.plan(&rig.kafka, &[]).status), "Ready");
    let refusal = |time| [(POD.to_owned(), (time, "exceeded quota: memory".to_owned()))].into();
    rig.namespace.pod_refusals = refusal(Timestamp(NOW.0 - 1_000));
    assert_eq!(rig.pass(), "Ready", "the cluster has become ready since that refusal");
    rig.namespace.pod_refusals = refusal(rig.namespace.now());
    assert_eq!(rig.pass(), "NotReady PodStuck");
    rig.assert_says("create pod my-cluster-kafka-0: exceeded quota: memory");

    rig.namespace.pod_refusals.clear();
    rig.namespace.settle();
    assert_eq!(rig.pass(), "Ready");
    assert_eq!(rig.events, ["PodStuck", "Recovered"]);
}

#[test]
fn a_pod_may_be_unschedulable_for_ten_seconds() {
    let mut rig = Rig::rolling();
    let since = rig.namespace.now();
    let unscheduled = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "lastTransitionTime": text_of(since)});
    rig.set_pod(json!({"conditions": [unscheduled]}));
    let plan = rig.namespace.plan(&rig.kafka, &[]);
    assert_eq!((state(&plan.status).as_str(), plan.again_at.map(|at| at.0 - since.0)), ("Ready", Some(10_000)));
    rig.namespace.clock += 10_000;
    assert_eq!(rig.pass(), "NotReady PodStuck");
    rig.assert_says("Unschedulable");
}

#[test]
fn a_lost_machine_is_named_with_a_remedy_once_kubernetes_has_marked_its_pod() {
    let marked = |reason: Option<&str>| {
        let ready = json!({"type": "Ready", "status": "False", "reason": reason});
        json!({"conditions": [ready, {"type": "ContainersReady", "status": "True"}]})
    };
    let mut rig = Rig::new();
    rig.set_pod(marked(Some("ReadinessGatesNotReady")));
    assert_eq!(rig.pass(), "NotReady PodDown", "its kubelet has reported that");
    rig.set_pod(marked(None));
    assert_eq!([rig.pass(), rig.pass()], ["NotReady MachineLost"; 2]);
    rig.assert_says("node machine-0 is unreachable");
    rig.assert_says("kubectl taint node machine-0 node.kubernetes.io/out-of-service");

    let mut rejected = rig.clone();
    rejected.kafka = with(&rig.kafka, "/kafka/replicas", json!(-1));
    assert_eq!(rejected.pass(), "NotReady InvalidResourceException");
    assert!(reasons(rejected.kafka.status.json(), "Warning").iter().any(|one| one.starts_with("MachineLost")));

    rig.namespace.make_ready(POD);
    assert_eq!(rig.pass(), "Ready");
    assert_eq!(rig.events, ["PodDown", "MachineLost", "Recovered"]);
}

#[test]
fn figures_are_current_or_absent_and_an_outage_of_the_brokers_is_never_ready() {
    let mut rig = Rig::new();
    assert_eq!(rig.figures(), [Some(0); 3]);
    let expiries = |rig: &Rig| [rig.kafka.status.cluster_ca_expiry.clone(), rig.kafka.status.clients_ca_expiry.clone()];
    assert!(expiries(&rig).iter().all(|time| time.as_ref().is_some_and(|time| time.as_str() > "2026-12")));
    assert_eq!(rig.namespace.plan(&rig.kafka, &[]).status, *rig.kafka.status.json(), "nothing is written at rest");

    let (replicas, in_sync) = (vec![NodeId(0), NodeId(1)], vec![NodeId(0)]);
    rig.namespace.partitions.push(ObservedPartition { name: "orders-0".to_owned(), replicas, in_sync, in_sync_min: 1 });
    assert_eq!((rig.pass().as_str(), rig.figures()), ("Ready", [Some(0), Some(1), Some(0)]));
    rig.namespace.silence = Some("they sleep".to_owned());
    assert_eq!((rig.pass().as_str(), rig.figures()), ("Ready", [None; 3]));

    rig.namespace.silence = None;
    rig.namespace.leaderless.insert("orders-0".to_owned());
    assert_eq!((rig.pass().as_str(), rig.figures()), ("NotReady PartitionsOffline", [Some(1), Some(1), Some(0)]));
    rig.assert_says("partition orders-0 has no leader");
    rig.namespace.silence = Some("they sleep".to_owned());
    assert_eq!((rig.pass().as_str(), rig.figures()), ("NotReady PartitionsOffline", [None; 3]));
    (rig.namespace.silence, rig.namespace.lacks_quorum_leader) = (None, true);
    assert_eq!((rig.pass().as_str(), rig.figures()), ("NotReady NoQuorumLeader", [None; 3]));
    rig.namespace.lacks_quorum_leader = false;
    rig.namespace.leaderless.clear();
    assert_eq!(rig.pass(), "Ready");
    assert_eq!(rig.events, ["PartitionsOffline", "NoQuorumLeader", "Recovered"]);

    annotate(&mut rig.kafka, "strimzi.io/pause-reconciliation", "true");
    rig.pass();
    assert_eq!((rig.figures(), expiries(&rig)), ([None; 3], [None, None]));
}

#[test]
fn a_roll_is_calm_while_its_own_restart_explains_what_the_brokers_report() {
    let (mut namespace, kafka) = built(&with(&smallest(), "/kafka/replicas", json!(3)));
    let mut kafka = with(&kafka, "/kafka/image", json!("localhost/broker:next"));
    while !kafka.status.holds("Restarting") {
        namespace.reconcile(&mut kafka, &mut []);
    }
    let message = kafka.status.condition("Restarting").and_then(Condition::message).unwrap();
    let pod = message.split(':').next().unwrap().to_owned();
    let restarting = NodeId(pod.rsplit('-').next().unwrap().parse().unwrap());
    namespace.set_status(ObjectKind::Pod.named(&pod), waiting("ContainerCreating"));
    let mut rig = Rig { namespace, kafka, events: Vec::new() };
    let take_offline = |rig: &mut Rig, name: &str, node: NodeId| {
        let (replicas, in_sync) = (vec![node], Vec::new());
        rig.namespace.partitions.push(ObservedPartition { name: name.to_owned(), replicas, in_sync, in_sync_min: 1 });
        rig.namespace.leaderless.insert(name.to_owned());
    };
    take_offline(&mut rig, "a-0", restarting);
    assert_eq!((rig.pass().as_str(), rig.kafka.status.offline_partitions), ("Ready", Some(1)));
    rig.namespace.lacks_quorum_leader = true;
    assert_eq!((rig.pass().as_str(), rig.kafka.status.quorum_leader), ("Ready", None));
    assert_eq!(rig.events, [""; 0]);

    rig.namespace.lacks_quorum_leader = false;
    take_offline(&mut rig, "b-0", NodeId((restarting.0 + 1) % 3));
    assert_eq!(rig.pass(), "NotReady PartitionsOffline");
    rig.assert_says("2 partitions have no leader, such as b-0");
}

#[test]
fn the_health_is_asked_of_two_brokers_that_are_up_and_not_of_their_service() {
    let (mut namespace, kafka) = built(&with(&smallest(), "/kafka/replicas", json!(4)));
    namespace.set_status(ObjectKind::Pod.named(POD), waiting("CrashLoopBackOff"));
    let (access, _) = namespace.plan(&kafka, &[]).health.unwrap();
    let pods = Vec::from_iter(access.address.split(',').filter_map(|address| address.split('.').next()));
    assert_eq!(pods, ["my-cluster-kafka-1", "my-cluster-kafka-3"]);
}
