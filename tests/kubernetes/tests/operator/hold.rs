//! Held clusters under an operator that is upgraded.
//!
//! The earlier operator is the program in `OTTLA_EARLIER_OPERATOR`, or else this one with another image.

use std::path::{Path, PathBuf};
use std::process::Command;

use ottla_harness::process;
use ottla_test_kubernetes::operator::{Operator, binary, eventually, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{api_server, json_stream, use_ecdsa, with_hosts};
use serde_json::{Value, json};

use crate::{ALONE, shared};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const EARLIER_IMAGE: &str = "localhost/ottla/broker:earlier";

struct Fleet {
    namespace: String,
    kubeconfig: PathBuf,
    pods: Pods,
}

impl Fleet {
    fn new(name: &str) -> Fleet {
        let namespace = api_server().namespace(name);
        let kubeconfig = service_account(api_server(), &namespace, Some(&[&namespace]));
        Fleet { pods: Pods::new(api_server(), &namespace), namespace, kubeconfig }
    }

    fn start_earlier(&self) -> Operator {
        let program = std::env::var_os("OTTLA_EARLIER_OPERATOR").map_or_else(|| binary().to_owned(), PathBuf::from);
        self.start(&program, ("OTTLA_BROKER_IMAGE", EARLIER_IMAGE))
    }

    fn start_holding(&self) -> Operator {
        self.start(binary(), ("OTTLA_CLUSTER_RELEASE", "hold"))
    }

    fn start(&self, program: &Path, variable: (&str, &str)) -> Operator {
        let environment = [ALONE[0], ("STRIMZI_NAMESPACE", &self.namespace), variable];
        let command = with_hosts(&Command::new(program), &self.pods.hosts());
        Operator::run(command, &self.kubeconfig, &self.namespace, &environment)
    }

    fn kubectl(&self, command: &str, objects: &[Value]) {
        let arguments = Vec::from_iter(["--namespace", &self.namespace].into_iter().chain(command.split(' ')));
        api_server().try_run(&arguments, &json_stream(objects)).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Returns one field of all objects of a kind.
    fn list(&self, kind: &str, pointer: &str) -> Vec<Value> {
        let objects = api_server().list(&self.namespace, kind, "");
        objects.iter().map(|object| object.pointer(pointer).cloned().unwrap_or_default()).collect()
    }

    fn count_saying(&self, words: &str) -> usize {
        self.list("kafkas", "/status").iter().filter(|status| status.to_string().contains(words)).count()
    }

    /// Runs the pods until the only cluster has nothing left to do, and `is_done` holds.
    fn settle(&mut self, is_done: impl Fn(&Fleet) -> bool) {
        eventually("the cluster has settled", || {
            self.pods.sync();
            let is_done = is_done(self);
            let kafka = &self.list("kafkas", "")[0];
            let is_observed = kafka["status"]["observedGeneration"] == kafka["metadata"]["generation"];
            is_done && is_observed && kafka["status"]["phase"] == "Ready"
        });
    }

    /// Returns the rows of `ottla status`.
    fn status(&self) -> Vec<Value> {
        let mut ottla = Command::new(process::built("ottla").expect("it is built"));
        ottla.envs(api_server().program("kubectl").get_envs().filter_map(|(name, value)| Some((name, value?))));
        let output =
            ottla.args(["status", "--output=json", "--kubernetes", &self.namespace]).output().expect("it runs");
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    }
}

fn kafka(name: &str, replicas: usize) -> Value {
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let storage = json!({"type": "persistent-claim", "size": "128Mi"});
    let spec = json!({"kafka": {"replicas": replicas, "listeners": [listener], "storage": storage}});
    let mut kafka =
        json!({"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "Kafka", "metadata": {"name": name}, "spec": spec});
    use_ecdsa(&mut kafka);
    kafka
}

/// Creates the first pod of each StatefulSet, and marks all its generations as observed. The pods never run, and the
/// operator replaces such a pod as soon as it is outdated, without waiting for the cluster's turn.
fn create_idle_pods(fleet: &Fleet) {
    let (mut pods, mut statuses) = (Vec::new(), Vec::new());
    for set in fleet.list("statefulsets", "") {
        let (name, mut pod) = (set["metadata"]["name"].as_str().expect("it has one"), set["spec"]["template"].clone());
        (pod["apiVersion"], pod["kind"]) = (json!("v1"), json!("Pod"));
        pod["metadata"]["name"] = json!(format!("{name}-0"));
        let volume = json!({"name": "data", "persistentVolumeClaim": {"claimName": format!("data-{name}-0")}});
        pod["spec"]["volumes"].as_array_mut().expect("it has some").push(volume);
        pods.push(pod);
        let (metadata, status) = (json!({"name": name}), json!({"observedGeneration": 100}));
        statuses.push(json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "status": status}));
    }
    fleet.kubectl("create --validate=false -f -", &pods);
    fleet.kubectl("apply --server-side --subresource=status --validate=false -f -", &statuses);
}

fn hold(name: &str, count: usize) {
    let (_shared, fleet) = (shared(), Fleet::new(name));
    // The timeout applies to each cluster, and not to their sum.
    let await_all = |what: &str, found: &dyn Fn() -> usize| {
        while let done = found()
            && done < count
        {
            eventually(what, || done < found());
        }
    };
    let kafkas = Vec::from_iter((0..count).map(|number| kafka(&format!("c{number}"), 1)));
    fleet.kubectl("create --validate=false -f -", &kafkas);
    let earlier = fleet.start_earlier();
    await_all("the clusters are created", &|| fleet.list("statefulsets", "/kind").len());
    create_idle_pods(&fleet);
    await_all("the pods are seen", &|| fleet.count_saying("to become ready"));
    drop(earlier);

    let state = || (fleet.list("pods", "/metadata/uid"), fleet.list("statefulsets", "/spec/template"));
    let (before, _operator) = (state(), fleet.start_holding());
    await_all("the clusters are held", &|| fleet.count_saying("UpgradePending"));
    // The first plan writes objects, so only a later one could restart a pod. This warning proves that one has run.
    fleet.kubectl("annotate kafkas --all ottla.io/restart-by=again", &[]);
    await_all("the clusters are planned again", &|| fleet.count_saying("must be node or rack"));
    assert_eq!((before.0.len(), &state()), (count, &before));
    assert_eq!(fleet.status().iter().filter(|row| row["upgrade"] == "Held").count(), count);

    fleet.kubectl("annotate kafka c0 ottla.io/release=follow", &[]);
    eventually("only that cluster is upgraded", || fleet.list("pods", "/metadata/uid") == before.0[1..]);
    fleet.kubectl("delete kafkas --all --wait=false", &[]);
}

#[test]
fn an_upgrade_of_the_operator_restarts_no_pod_of_a_held_cluster() {
    hold("hold-few", 3);
}

#[test]
#[ignore = "a measurement"]
fn a_hundred_held_clusters() {
    hold("hold-many", 100);
}

#[test]
fn running_brokers_are_changed_and_scaled_while_held_and_then_upgraded() {
    let (_shared, mut fleet) = (shared(), Fleet::new("hold-brokers"));
    let images = |fleet: &Fleet| fleet.list("pods", "/spec/containers/0/image");
    fleet.kubectl("create -f -", &[kafka("c", 2)]);
    let earlier = fleet.start_earlier();
    fleet.settle(|_| true);
    drop(earlier);

    let (before, _operator) = (fleet.list("pods", "/metadata/uid"), fleet.start_holding());
    let patch = json!({"spec": {"kafka": {"replicas": 3, "config": {"log.retention.ms": 7_200_000}}}});
    fleet.kubectl(&format!("patch kafka c --type=merge --patch={patch}"), &[]);
    fleet.settle(|fleet| images(fleet) == [EARLIER_IMAGE; 3]);
    assert_eq!(fleet.list("pods", "/metadata/uid")[..2], before);

    fleet.kubectl("annotate kafka c ottla.io/release=follow", &[]);
    for left in [2, 1, 0] {
        eventually("another node is upgraded", || {
            fleet.pods.sync();
            images(&fleet).iter().filter(|image| *image == EARLIER_IMAGE).count() <= left
        });
    }
    fleet.settle(|fleet| fleet.count_saying("UpgradePending") == 0);
    let row = &fleet.status()[0];
    assert_eq!([&row["status"], &row["brokers"], &row["release"]], ["Ready", "3/3", VERSION]);
    fleet.kubectl("delete kafka c", &[]);
}
