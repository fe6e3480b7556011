//! The controllers of Connect, MirrorMaker, bridges and registries against a real API server, with exactly the chart's permissions.
//!
//! There are no nodes. A test creates the pods of workers and marks them ready, and a stand-in serves their REST API.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod connectors;
mod health;
mod manifests;
mod mirrors;
mod servers;
mod workers;

use std::path::PathBuf;

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::worker::Worker;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

const USE_RESOURCES: &str = "strimzi.io/use-connector-resources";

/// The namespace of one test.
struct Namespace {
    name: String,
    kubeconfig: PathBuf,
    hosts: NamedTempFile,
}

impl Namespace {
    fn new(name: &str) -> Namespace {
        let name = api_server().namespace(name);
        let kubeconfig = service_account(api_server(), &name, Some(&[&name]));
        Namespace { name, kubeconfig, hosts: NamedTempFile::new().unwrap() }
    }

    /// Starts the stand-in for the REST API of a StatefulSet such as `c-connect`.
    fn worker(&self, set: &str) -> Worker {
        let (worker, known) = (Worker::start(), std::fs::read_to_string(&self.hosts).unwrap());
        std::fs::write(&self.hosts, format!("{known}{} {set}-api.{}.svc\n", worker.address, self.name)).unwrap();
        worker
    }

    /// Starts an operator that makes no periodic passes, so that every change must be noticed in its own way.
    fn operator(&self, more: &[(&str, &str)]) -> Operator {
        let own =
            [("STRIMZI_LEADER_ELECTION_ENABLED", "false"), ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "3600000")];
        Operator::start_seeing(&self.kubeconfig, &self.name, &[&own, more].concat(), self.hosts.path())
    }

    fn apply(&self, documents: impl IntoIterator<Item = Value>) {
        let mut documents = Vec::from_iter(documents);
        documents.iter_mut().for_each(|document| document["metadata"]["namespace"] = json!(self.name));
        api_server().apply_all(&documents);
    }

    fn run(&self, arguments: &[&str]) -> String {
        api_server().run(&[&["--namespace", &self.name], arguments].concat())
    }

    fn patch(&self, target: &str, patch: &Value) {
        self.run(&["patch", target, "--type=merge", "--patch", &patch.to_string()]);
    }

    /// Returns an object such as `kafkaconnect/c`, or null.
    fn get(&self, target: &str) -> Value {
        api_server().find(&self.name, target)
    }

    /// Waits until an object satisfies a condition, and returns it.
    fn until(&self, target: &str, what: &str, is_so: impl Fn(&Value) -> bool) -> Value {
        let mut last = Value::Null;
        eventually(&format!("{target} {what}"), || {
            let object = self.get(target);
            if object["status"] != last["status"] {
                eprintln!("{target}: {}", object["status"]);
            }
            last = object;
            !last.is_null() && is_so(&last)
        });
        last
    }

    /// Waits until the current generation of a resource has a condition of this type whose message contains `words`.
    fn says(&self, target: &str, kind: &str, words: &str) -> Value {
        self.until(target, &format!("is {kind} {words}"), |resource| {
            let is_meant = |one: &Value| {
                one["type"] == kind && one["status"] != "False" && one["message"].as_str().unwrap_or("").contains(words)
            };
            resource["status"]["observedGeneration"] == resource["metadata"]["generation"]
                && resource["status"]["conditions"].as_array().into_iter().flatten().any(is_meant)
        })
    }

    /// Acts as the StatefulSet controller and the kubelet: creates the first pod of a StatefulSet, and marks it ready.
    fn start_pod(&self, set: &str) {
        let (target, name) = (format!("statefulset/{set}"), format!("{set}-0"));
        let set = self.until(&target, "exists", |_| true);
        let mut pod = pod_of(&set);
        pod["metadata"]["name"] = json!(name);
        self.apply([pod]);
        for (target, status) in [
            (target, json!({"observedGeneration": set["metadata"]["generation"]})),
            (format!("pod/{name}"), json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})),
        ] {
            let patch = json!({"status": status}).to_string();
            self.run(&["patch", &target, "--subresource=status", "--type=merge", "--patch", &patch]);
        }
    }
}

impl Drop for Namespace {
    /// Other tests serve all namespaces, and would keep reconciling these resources.
    fn drop(&mut self) {
        let kinds = "kafkas,kafkaconnects,kafkaconnects2is,kafkamirrormaker2s,kafkamirrormakers,kafkaconnectors,\
                     kafkabridges,schemaregistries,schemas";
        let _ = api_server().try_run(&["--namespace", &self.name, "delete", kinds, "--all", "--wait=false"], "");
    }
}

/// Returns a pod without a name from the template of a StatefulSet or a Job.
fn pod_of(controller: &Value) -> Value {
    let mut pod = controller["spec"]["template"].clone();
    (pod["apiVersion"], pod["kind"]) = (json!("v1"), json!("Pod"));
    pod
}

fn resource(kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

/// Returns a KafkaConnect with one worker that uses KafkaConnector resources.
fn kafka_connect(name: &str) -> Value {
    let mut connect =
        resource("KafkaConnect", name, &json!({"replicas": 1, "bootstrapServers": format!("{name}:9092")}));
    connect["metadata"]["annotations"] = json!({USE_RESOURCES: "true"});
    connect
}

fn connector(cluster: &str, name: &str, spec: &Value) -> Value {
    let mut connector = resource("KafkaConnector", name, spec);
    connector["metadata"]["labels"] = json!({"strimzi.io/cluster": cluster});
    connector
}

fn sink(cluster: &str, name: &str) -> Value {
    connector(cluster, name, &json!({"class": "Sink", "config": {"topics": "orders"}}))
}
