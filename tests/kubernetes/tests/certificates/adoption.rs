//! The operator adopts a tiered cluster whose certificates cert-manager issues, up to the stored confirmation.
//!
//! The test plays Strimzi and cert-manager, and one of Ottla's nodes with Strimzi's labels plays Kafka. Kafka's own
//! segments are tested in `tests/cluster`, and the steps after the confirmation in `tests/end-to-end`.

use std::path::Path;

use ottla_crds::raw::Kafka;
use ottla_harness::http;
use ottla_model::{Object, names};
use ottla_plan::adoption::{ADOPT, ADOPT_TIERED, CONFIRMED, PROGRESS, STAGE, preview};
use ottla_plan::{Settings, World};
use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::pods::Pods;
use serde_json::{Value, json};

use crate::{ENVIRONMENT, Issuer, allow_certificates, define, now, signed_by_company};

const NODE: &str = "c-kafka-0";
const POD: &str = "pod/c-kafka-0";
const POD_SET: &str = "strimzipodsets.core.strimzi.io/c-kafka";
const PLUGIN: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";

struct Cluster {
    namespace: String,
    pods: Pods,
    nodes_issuer: Issuer,
    users_issuer: Issuer,
}

impl Cluster {
    fn find(&self, object: &str) -> Value {
        api_server().find(&self.namespace, object)
    }

    fn kubectl(&self, line: &str) {
        api_server().run(&Vec::from_iter(["--namespace", self.namespace.as_str()].into_iter().chain(line.split(' '))));
    }

    fn annotation(&self, key: &str) -> String {
        self.find("kafka/c")["metadata"]["annotations"][key].as_str().unwrap_or_default().to_owned()
    }

    /// Applies an object of the cluster, and returns it.
    fn apply(&self, version: &str, kind: &str, name: &str, mut object: Value) -> Value {
        object["apiVersion"] = json!(version);
        object["kind"] = json!(kind);
        object["metadata"]["name"] = json!(name);
        object["metadata"]["namespace"] = json!(self.namespace);
        api_server().apply(&object);
        object
    }

    /// Merges fields into the status of an object, unless it has changed or gone since it was read.
    fn set_status(&self, target: &[&str], seen: &Value, status: &Value) {
        let patch =
            json!({"metadata": {"resourceVersion": seen["metadata"]["resourceVersion"]}, "status": status}).to_string();
        let arguments = ["--namespace", &self.namespace, "patch", "--type=merge", "--patch", &patch];
        if let Err(error) = api_server().try_run(&[&arguments[..], target].concat(), "") {
            assert!(error.contains("Conflict") || error.contains("NotFound"), "{error}");
        }
    }

    fn create(&self, store: &Path) {
        let config = json!({"storage.backend.class": "FileSystemStorage", "storage.root": store});
        let kafka = json!({
            "replicas": 1,
            "listeners": [{"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}}],
            "storage": {"type": "persistent-claim", "size": "256Mi"},
            "tieredStorage": {"type": "custom", "remoteStorageManager": {"className": PLUGIN, "config": config}},
        });
        let mut clients_ca = signed_by_company();
        clients_ca["certManager"]["issuerRef"]["name"] = json!("users");
        clients_ca["certManager"]["caCert"]["secretName"] = json!("users");
        let spec = json!({
            "kafka": kafka, "clusterCa": signed_by_company(), "clientsCa": clients_ca, "entityOperator": {"userOperator": {}},
        });
        self.apply("kafka.strimzi.io/v1beta2", "Kafka", "c", json!({"spec": spec}));
    }

    /// Plays all other controllers until a condition holds.
    fn until(&mut self, what: &str, holds: impl Fn(&Cluster) -> bool) {
        eventually(what, || {
            self.issue_missing();
            self.act_as_strimzi();
            self.pods.sync();
            self.probe_startup();
            holds(self)
        });
    }

    fn issue_missing(&self) {
        for request in api_server().list(&self.namespace, "certificates.cert-manager.io", names::CLUSTER) {
            let spec = &request["spec"];
            let issuer = if spec["issuerRef"]["name"] == "users" { &self.users_issuer } else { &self.nodes_issuer };
            if self.find(&format!("secret/{}", spec["secretName"].as_str().expect("a name"))).is_null() {
                issuer.issue(&request);
            }
        }
    }

    /// Acknowledges the pause and the entries, and creates the pod.
    fn act_as_strimzi(&self) {
        let set = self.find(POD_SET);
        let Some(generation) = set["metadata"]["generation"].as_i64() else { return };
        if set["status"]["observedGeneration"] != generation {
            // This definition has no subresource for the status, so the write itself raises the generation.
            self.set_status(&[POD_SET], &set, &json!({"observedGeneration": generation + 1}));
        }
        if self.find(POD).is_null() {
            self.apply("v1", "Pod", NODE, set["spec"]["pods"][0].clone());
        }
        let kafka = self.find("kafka/c");
        let paused = json!([{"type": "ReconciliationPaused", "status": "True"}]);
        if kafka["metadata"]["annotations"][names::PAUSE] == "true" && kafka["status"]["conditions"] != paused {
            self.set_status(&["kafka/c", "--subresource=status"], &kafka, &json!({"conditions": paused}));
        }
    }

    /// Reports a placeholder as started once it answers its probe, as the kubelet does.
    fn probe_startup(&self) {
        let Some(pod) = self.pods.all().get(NODE).filter(|pod| role(&pod.object) == "placeholder") else { return };
        let path = pod.object["spec"]["containers"][0]["startupProbe"]["httpGet"]["path"].as_str().expect("a probe");
        let response = http::get(&pod.port(names::METRICS_PORT_NAME).expect("a port"), path);
        if response.is_ok_and(|response| response.starts_with("HTTP/1.1 200")) {
            let container = json!({"name": names::CONTAINER, "started": true, "state": {"running": {}}});
            self.set_status(&[POD, "--subresource=status"], &pod.object, &json!({"containerStatuses": [container]}));
        }
    }

    /// Gives the running node to Strimzi, and returns the consent to its adoption.
    fn disguise(&self) -> String {
        // No garbage collector runs, so the pod stays.
        self.kubectl("delete statefulset/c-kafka certificates.cert-manager.io/c-kafka-0 secret/c-kafka-0-cm");
        self.kubectl(&format!("delete secrets --selector={}", names::POOL_NAME));
        self.kubectl(&format!("label --overwrite {POD} {}={}", names::MANAGED_BY, names::STRIMZI_OPERATOR));
        self.apply("cert-manager.io/v1", "Certificate", NODE, json!({"spec": {"secretName": "c-kafka-0-cm"}}));
        let mut entry = self.find(POD);
        let labels = entry["metadata"]["labels"].take();
        entry["metadata"] =
            json!({"name": NODE, "labels": labels, "annotations": {"strimzi.io/kafka-version": "4.3.1"}});
        entry["spec"]["containers"][0]["image"] = json!("example.com/kafka");
        let files = self.find(&format!("configmap/{}", names::pool_config("c", "kafka")));
        let properties = files["data"][names::pod_config(NODE, &[])].as_str().expect("the node has a file");
        let properties = format!("{properties}\nremote.log.storage.manager.class.name={PLUGIN}\n");
        let config = json!({"metadata": {"labels": labels}, "data": {"server.config": properties}});
        let set = json!({"metadata": {"labels": labels}, "spec": {"pods": [entry]}});
        let mut world = World::partial();
        for body in [
            self.apply("v1", "ConfigMap", NODE, config),
            self.apply("core.strimzi.io/v1", "StrimziPodSet", "c-kafka", set),
        ] {
            world.insert(Object::observed(body).expect("the kind is known"));
        }
        let kafka = self.find("kafka/c");
        let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        self.set_status(&["kafka/c", "--subresource=status"], &kafka, &ready);
        let kafka: Kafka = serde_json::from_value(kafka).expect("it is a Kafka");
        let preview = preview(&kafka, &[], &world, &Settings::default(), now()).expect("Strimzi runs it");
        preview.store.expect("it is tiered").consent
    }
}

impl Drop for Cluster {
    /// Removes Strimzi's definition, which other tests install in other versions.
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the cluster: {:#}", self.find("kafka/c"));
        }
        let release = ["patch", POD_SET, "--type=merge", r#"--patch={"metadata":{"finalizers":null}}"#];
        for arguments in [&release[..], &["delete", "--timeout=60s", "kafka/c", "crd/strimzipodsets.core.strimzi.io"]] {
            // After a failure, the objects may not exist.
            let _ = api_server().try_run(&[&["--namespace", self.namespace.as_str()][..], arguments].concat(), "");
        }
    }
}

fn role(pod: &Value) -> &str {
    pod["metadata"]["annotations"]["ottla.io/adoption-tiered"].as_str().unwrap_or_default()
}

#[test]
fn a_tiered_cluster_with_issued_certificates_is_adopted_although_its_pause_is_removed() {
    let server = api_server();
    let namespace = server.namespace("adopted");
    define(server, "cert-manager.io", "Certificate");
    define(server, "core.strimzi.io", "StrimziPodSet");
    let kubeconfig = service_account(server, &namespace, Some(&[namespace.as_str()]));
    allow_certificates(server, &namespace);
    let store = tempfile::tempdir().expect("there is room");
    std::fs::write(store.path().join("ottla-store"), "").expect("there is room");
    let mut cluster = Cluster {
        namespace: namespace.clone(),
        pods: Pods::new(server, &namespace),
        nodes_issuer: Issuer::new(&namespace, "company"),
        users_issuer: Issuer::new(&namespace, "users"),
    };
    let environment = [&ENVIRONMENT[..], &[("STRIMZI_NAMESPACE", namespace.as_str())]].concat();
    let operator = Operator::start_seeing(&kubeconfig, &namespace, &environment, &cluster.pods.hosts());
    cluster.create(store.path());
    cluster.until("the cluster is ready", |cluster| cluster.find("kafka/c")["status"]["phase"] == "Ready");
    let user = json!({"metadata": {"labels": {names::CLUSTER: "c"}}, "spec": {"authentication": {"type": "tls"}}});
    cluster.apply("kafka.strimzi.io/v1", "KafkaUser", "alice", user);
    cluster.until("the user has a Secret", |cluster| !cluster.find("secret/alice").is_null());
    assert_eq!(cluster.find("secret/alice")["data"]["user.crt"], cluster.find("secret/alice-cm")["data"]["tls.crt"]);
    drop(operator);

    let consent = cluster.disguise();
    cluster.kubectl(&format!("annotate kafka/c {ADOPT}=confirm"));
    let _operator = Operator::start_seeing(&kubeconfig, &namespace, &environment, &cluster.pods.hosts());
    cluster.until("it asks for the consent", |cluster| cluster.annotation(PROGRESS).starts_with("Adopted 0 of 1"));
    assert!(!cluster.find("secret/c-kafka-0-cm").is_null(), "Strimzi's Certificate was taken over");
    cluster.kubectl(&format!("annotate kafka/c {ADOPT_TIERED}={consent}"));
    cluster.until("a placeholder exists", |cluster| role(&cluster.find(POD)) == "placeholder");
    cluster.until("it has used the store", |cluster| role(&cluster.find(POD_SET)["spec"]["pods"][0]) == "broker");

    cluster.kubectl(&format!("annotate kafka/c {}-", names::PAUSE));
    cluster.until("the adoption is confirmed", |cluster| cluster.annotation(STAGE) == CONFIRMED);
    assert_eq!(cluster.annotation(names::PAUSE), "true");
    assert_eq!(role(&cluster.find(POD)), "broker");
}
