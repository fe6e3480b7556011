//! Tests the order of a plan's steps against the real StatefulSet controller and garbage collector. There is no node,
//! so the test marks the pods as ready itself.
//!
//! This is a separate test binary, because the controllers act on every namespace.

use std::cell::Cell;
use std::collections::BTreeMap;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::view::{Meta, Pod};
use ottla_model::{Object, ObjectKind};
use ottla_pki::PrivateKey;
use ottla_plan::question::{Answer, Assignments, Members, ObservedVoter};
use ottla_plan::{Action, Plan, Question, Settings, World, plan_kafka};
use ottla_test_kubernetes::controllers::Controllers;
use ottla_test_kubernetes::operator::eventually;
use ottla_test_kubernetes::{Kubectl, api_server};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use serde_json::{Value, json};

const KINDS: &str = "serviceaccounts,configmaps,secrets,services,networkpolicies,poddisruptionbudgets,persistentvolumeclaims,\
                     statefulsets,pods";

/// An arbitrary fixed time.
const NOW: Timestamp = Timestamp(1_800_000_000_000);

/// A multi-node cluster in its own namespace.
struct Cluster<'a> {
    server: &'a Kubectl,
    namespace: String,
    /// The node that has left the quorum.
    retired: Cell<Option<NodeId>>,
}

impl Cluster<'_> {
    fn kubectl(&self, arguments: &[&str], input: &str) -> String {
        let arguments = [&["--namespace", &self.namespace], arguments].concat();
        self.server.try_run(&arguments, input).unwrap_or_else(|error| panic!("kubectl {arguments:?}: {error}"))
    }

    /// Changes an observed object. The controller may have deleted a pod since, which the next reconciliation notices.
    fn change(&self, arguments: &[&str]) {
        let arguments = [&["--namespace", &self.namespace], arguments].concat();
        if let Err(error) = self.server.try_run(&arguments, "") {
            assert!(error.contains("(NotFound): pods"), "kubectl {arguments:?}: {error}");
        }
    }

    fn observe(&self) -> World {
        let objects = self.server.list(&self.namespace, KINDS, "strimzi.io/cluster=my-cluster");
        let mut world = World::default();
        objects.into_iter().filter_map(Object::observed).for_each(|object| world.insert(object));
        world
    }

    /// Marks every pod as ready, as a kubelet would.
    fn run_pods(&self) {
        let ready = json!({"status": {
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": "True"}],
        }});
        for (name, pod) in self.observe().of_kind(ObjectKind::Pod) {
            if !Pod::of(pod).is_ready() {
                let arguments =
                    ["patch", "pod", name, "--subresource=status", "--type=merge", "--patch", &ready.to_string()];
                // The pod may have been deleted in the meantime.
                let arguments = [&["--namespace", self.namespace.as_str()], &arguments[..]].concat();
                let _ = self.server.try_run(&arguments, "");
            }
        }
    }

    /// Runs one reconciliation, as the operator would.
    fn reconcile(&self) -> Plan {
        let read = |kind: &str, name: &str| self.server.get(&self.namespace, kind, name);
        let kafka: Kafka = serde_json::from_value(read("kafka", "my-cluster")).expect("any can be read");
        let pool: KafkaNodePool = serde_json::from_value(read("kafkanodepool", "a")).expect("any can be read");
        let settings = Settings::default();
        let mut world = self.observe();
        let planned = loop {
            let plan = plan_kafka(&kafka, std::slice::from_ref(&pool), &world, &settings, NOW);
            if plan.questions.is_empty() {
                break plan;
            }
            for question in plan.questions {
                let answer = match question {
                    Question::PrivateKey { .. } => Answer::PrivateKey(PrivateKey::sample().expect("random numbers")),
                    Question::Partitions(_) => Answer::Partitions(Ok(Vec::new())),
                    Question::Members(_) | Question::Quorum(_) => Answer::Members(Ok(members(self.retired.get()))),
                    Question::Assignments(_) => Answer::Assignments(Ok(Assignments::default())),
                    Question::Health(_) => Answer::Health(ottla_plan::question::Health::Unknown),
                    Question::MayCreate(_) => Answer::MayCreate(true),
                    Question::PodRefusals(_) => Answer::PodRefusals([].into()),
                    other => panic!("nobody can answer this: {other}"),
                };
                world.learn(question, answer);
            }
        };
        planned.actions.iter().for_each(|action| self.act(action));
        self.run_pods();
        planned
    }

    fn act(&self, action: &Action) {
        match action {
            Action::Apply(object) => {
                let apply =
                    ["apply", "--server-side", "--force-conflicts", "--field-manager=ottla-operator", "-f", "-"];
                self.kubectl(&apply, &object.body.to_string());
            }
            Action::Create(object) => drop(self.kubectl(&["create", "-f", "-"], &object.body.to_string())),
            Action::Patch { key, patch, .. } => {
                self.change(&["patch", key.kind.plural(), &key.name, "--type=merge", "--patch", &patch.to_string()]);
            }
            Action::Annotate { key, annotation, value: Some(value) } => {
                self.change(&[
                    "annotate",
                    "--overwrite",
                    key.kind.plural(),
                    &key.name,
                    &format!("{annotation}={value}"),
                ]);
            }
            Action::Resize { pod, resources } => {
                let patch = json!({"spec": {"containers": [{"name": "kafka", "resources": resources}]}}).to_string();
                self.change(&["patch", "pod", pod, "--subresource=resize", "--patch", &patch]);
            }
            Action::RemoveVoter { node, .. } => self.retired.set(Some(*node)),
            Action::Unregister { .. } => {}
            Action::Replace { key, .. } => {
                self.kubectl(&["delete", key.kind.plural(), &key.name, "--cascade=orphan", "--timeout=60s"], "");
            }
            Action::RestartPod { pod, .. } => self.change(&["delete", "pod", pod, "--timeout=60s"]),
            Action::Relabel { pod, labels, annotations } => {
                let patch = json!({"metadata": {"labels": labels, "annotations": annotations}}).to_string();
                self.change(&["patch", "pod", pod, "--type=merge", "--patch", &patch]);
            }
            other => panic!("nothing asks for this: {other}"),
        }
    }

    /// Returns each pod's number of claims and its uid.
    fn pods(&self) -> BTreeMap<String, (usize, String)> {
        let claims = |pod: &Value| {
            let volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
            volumes.filter(|volume| volume["persistentVolumeClaim"].is_object()).count()
        };
        let world = self.observe();
        let pods = world.of_kind(ObjectKind::Pod);
        pods.map(|(name, pod)| (name.to_owned(), (claims(pod), Meta::of(pod).uid().to_owned()))).collect()
    }
}

/// Returns a quorum of four caught-up voters, without the retired one.
fn members(retired: Option<NodeId>) -> Members {
    let voter = ObservedVoter { directory: Uuid::ONE, is_caught_up: true };
    let ids = (0..4).map(NodeId).filter(|id| Some(*id) != retired);
    Members { voters: ids.map(|id| (id, voter)).collect(), ..Members::default() }
}

fn pool(namespace: &str, volumes: &[i64]) -> Value {
    let volume = |id: &i64| json!({"id": id, "type": "persistent-claim", "size": "1Gi"});
    let volumes: Vec<Value> = volumes.iter().map(volume).collect();
    json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaNodePool",
        "metadata": {"name": "a", "namespace": namespace, "labels": {"strimzi.io/cluster": "my-cluster"}},
        "spec": {
            "replicas": 4,
            "resources": {"requests": {"cpu": "1"}},
            "roles": ["controller", "broker"],
            "storage": {"type": "jbod", "volumes": volumes},
        },
    })
}

#[test]
fn pods_survive_an_added_volume_an_eviction_and_changes_of_their_owner() {
    let server = api_server();
    let cluster = Cluster { server, namespace: server.namespace("widened"), retired: Cell::default() };
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    server.apply(&json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "Kafka",
        "metadata": {"name": "my-cluster", "namespace": cluster.namespace},
        "spec": {"kafka": {"listeners": [listener]}},
    }));
    server.apply(&pool(&cluster.namespace, &[0]));
    let _controllers = Controllers::start(server, "statefulset-controller,garbage-collector-controller");
    // Wait for one step of the controllers at a time, each with its own timeout, since all of them together take long
    // on a busy machine.
    let reconcile_until = |what: &str, is_so: &dyn Fn() -> bool| {
        eventually(what, || {
            cluster.reconcile();
            is_so()
        });
    };
    reconcile_until("the founder is there", &|| !cluster.pods().is_empty());
    reconcile_until("four pods are there", &|| cluster.pods().len() == 4);
    eventually("nothing is left to do", || cluster.reconcile().is_settled());

    server.apply(&pool(&cluster.namespace, &[0, 1]));
    let has_two = |name: &str| cluster.pods().get(name).is_some_and(|(claims, _)| *claims == 2);
    reconcile_until("the first pod has its second volume", &|| has_two("my-cluster-a-0"));
    // The controller cannot get past the second pod now, which still lacks the volume.
    let second = cluster.pods()["my-cluster-a-1"].clone();
    assert_eq!(second.0, 1);
    cluster.kubectl(&["delete", "pod", "my-cluster-a-3", "--timeout=60s"], "");
    reconcile_until("the evicted pod is back", &|| cluster.pods().contains_key("my-cluster-a-3"));
    assert_eq!(cluster.pods()["my-cluster-a-1"], second, "no other pod had to go for that");
    for number in 1..4 {
        let pod = format!("my-cluster-a-{number}");
        reconcile_until(&format!("{pod} has its second volume"), &|| has_two(&pod));
    }
    eventually("nothing is left to do", || cluster.reconcile().is_settled());
    change_owners(&cluster);
}

/// Moves pods between the StatefulSet and the operator, and resizes them. The controller must delete only the pod of
/// the named node.
fn change_owners(cluster: &Cluster<'_>) {
    let change = |pool: &Value, expected: &[&str]| {
        cluster.server.apply(pool);
        let is_done = || {
            let is_settled = cluster.reconcile().is_settled();
            let world = cluster.observe();
            let owners =
                world.pods().filter_map(|(_, pod)| pod.body()["metadata"]["ownerReferences"][0]["kind"].as_str());
            is_settled && owners.eq(expected.iter().copied())
        };
        // A change may replace every pod, so each replacement gets its own timeout.
        let before = cluster.pods();
        for count in 1..=expected.len() {
            let replaced = || cluster.pods().into_iter().filter(|(name, pod)| before.get(name) != Some(pod)).count();
            eventually("the next pod is replaced", || is_done() || count <= replaced());
        }
        eventually("the pods have their new owners", is_done);
    };
    let mut staying = cluster.pods();
    staying.remove("my-cluster-a-1");
    let mut smaller = pool(&cluster.namespace, &[0, 1]);
    smaller["metadata"]["annotations"] =
        json!({"strimzi.io/remove-node-ids": "[1]", "strimzi.io/in-place-resizing": "true"});
    smaller["spec"]["replicas"] = json!(3);
    change(&smaller, &["StatefulSet", "Kafka", "Kafka"]);
    smaller["spec"]["resources"]["requests"]["cpu"] = json!("2");
    change(&smaller, &["StatefulSet", "Kafka", "Kafka"]);
    let resized = cluster.server.get(&cluster.namespace, "pod", "my-cluster-a-0");
    assert_eq!(resized["spec"]["containers"][0]["resources"], smaller["spec"]["resources"]);
    assert_eq!(cluster.pods(), staying);

    let mut templated = smaller.clone();
    templated["spec"]["template"] = json!({
        "pod": {"templatedVolumes": [{"name": "own", "secret": {"secretName": "own-{nodeId}"}}]},
        "kafkaContainer": {"volumeMounts": [{"name": "own", "mountPath": "/mnt/own"}]},
    });
    change(&templated, &["Kafka"; 3]);
    assert!(cluster.server.get(&cluster.namespace, "pod", "my-cluster-a-2").to_string().contains("own-2"));
    change(&smaller, &["StatefulSet", "Kafka", "Kafka"]);
}
