//! `cargo xtask long cert-manager`: cert-manager's own controllers and CRDs issue the certificates of running nodes.
//!
//! Its webhook does not run. The tests write the status that `cmctl renew` and a failing issuer would write.

use std::process::{Command, Stdio};

use ottla_harness::process::Process;
use ottla_model::time::text_of;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{Kubectl, api_server};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{ENVIRONMENT, allow_certificates, check_requests, now, signed_by_company};

const NODES: [&str; 3] = ["c-kafka-0", "c-kafka-1", "c-kafka-2"];
const OPERATOR: &str = "c-cluster-operator-certs";
const HOUR_MS: i64 = 3_600_000;

/// cert-manager in one namespace, with a CA in the Secret `company`. Dropping this stops it.
struct CertManager {
    server: &'static Kubectl,
    namespace: String,
    process: Process,
    folder: TempDir,
}

/// A cluster of three nodes that run as processes.
struct Cluster<'a> {
    manager: &'a CertManager,
    pods: Pods,
    topics: usize,
    _operator: Operator,
}

impl CertManager {
    fn start(name: &str) -> CertManager {
        let variable = |name| std::env::var(name).expect("`cargo xtask long cert-manager` sets the variable");
        let (server, folder) = (api_server(), tempfile::tempdir().expect("there is room"));
        server.run(&["apply", "--server-side", "--force-conflicts", "-f", &variable("OTTLA_CERT_MANAGER_CRDS")]);
        eventually("the kinds are served", || {
            server.try_run(&["get", "issuers,certificates,certificaterequests"], "").is_ok()
        });
        let (namespace, kubeconfig) = (server.namespace(name), folder.path().join("kubeconfig"));
        std::fs::write(&kubeconfig, server.run(&["config", "view", "--raw"])).expect("there is room");
        let mut command = Command::new(variable("OTTLA_CERT_MANAGER"));
        command.arg("--kubeconfig").arg(kubeconfig).args(["--namespace", &namespace]);
        let process = Process::start("cert-manager", &mut command, &folder.path().join("log")).expect("it starts");
        let manager = CertManager { server, namespace, process, folder };
        manager.apply("Issuer", "root", &json!({"selfSigned": {}}));
        let authority = json!({
            "isCA": true, "commonName": "Company", "duration": "87600h", "secretName": "company", "issuerRef": {"name": "root"},
        });
        manager.apply("Certificate", "company", &authority);
        eventually("the CA exists", || manager.entry("company", "ca.crt").is_some());
        manager
    }

    fn apply(&self, kind: &str, name: &str, spec: &Value) {
        let metadata = json!({"name": name, "namespace": self.namespace});
        self.server
            .apply(&json!({"apiVersion": "cert-manager.io/v1", "kind": kind, "metadata": metadata, "spec": spec}));
    }

    fn create_issuer(&self) {
        self.apply("Issuer", "company", &json!({"ca": {"secretName": "company"}}));
    }

    fn find(&self, object: &str) -> Value {
        self.server.find(&self.namespace, object)
    }

    fn entry(&self, secret: &str, entry: &str) -> Option<String> {
        self.server.secret_entry(&self.namespace, secret, entry)
    }

    /// Changes the status of an object, and tries again if cert-manager writes at the same time.
    fn update_status(&self, object: &str, change: impl Fn(&mut Value)) {
        eventually(&format!("the status of {object} is written"), || {
            let mut found = self.find(object);
            change(&mut found["status"]);
            let arguments = ["replace", "--subresource=status", "--validate=false", "-f", "-"];
            self.server.try_run(&arguments, &found.to_string()).inspect_err(|error| eprintln!("{error}")).is_ok()
        });
    }

    /// Starts an issuance as `cmctl renew` does, or changes the start of one that is under way.
    fn set_issuing(&self, certificate: &str, since: Timestamp) {
        self.update_status(&format!("certificate/{certificate}"), |status| {
            set_condition(status, "Issuing", "True", "ManuallyTriggered", since);
        });
    }

    /// Has a Certificate issued again, and waits for that.
    fn renew(&self, certificate: &str) {
        let revision = || self.find(&format!("certificate/{certificate}"))["status"]["revision"].take();
        let before = revision();
        self.set_issuing(certificate, now());
        eventually(&format!("{certificate} is renewed"), || revision() != before);
    }

    fn renew_all(&self) {
        NODES.into_iter().chain([OPERATOR]).for_each(|holder| self.renew(holder));
    }
}

impl Drop for CertManager {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the end of cert-manager's log:\n{}", self.process.last_lines());
            eprintln!("the status of the cluster: {:#}", self.find("kafka/c")["status"]);
        }
    }
}

fn set_condition(status: &mut Value, kind: &str, value: &str, reason: &str, since: Timestamp) {
    let conditions = status["conditions"].as_array_mut().expect("cert-manager has written conditions");
    conditions.retain(|condition| condition["type"] != kind);
    let (message, since) = ("set by the test", text_of(since));
    conditions.push(
        json!({"type": kind, "status": value, "reason": reason, "message": message, "lastTransitionTime": since}),
    );
}

impl Cluster<'_> {
    fn new(manager: &CertManager) -> Cluster<'_> {
        let (server, namespace) = (manager.server, manager.namespace.as_str());
        let (kubeconfig, pods) = (service_account(server, namespace, Some(&[namespace])), Pods::new(server, namespace));
        allow_certificates(server, namespace);
        let environment = [&ENVIRONMENT[..], &[("STRIMZI_NAMESPACE", namespace)]].concat();
        let operator = Operator::start_seeing(&kubeconfig, namespace, &environment, &pods.hosts());
        Cluster { manager, pods, topics: 0, _operator: operator }
    }

    fn apply(&self, authority: &Value, algorithm: &str) {
        let listener = json!({"name": "tls", "port": 9093, "type": "internal", "tls": true});
        let kafka = json!({"replicas": 3, "listeners": [listener], "storage": {"type": "ephemeral"}});
        let annotations = json!({"ottla.io/key-algorithm": algorithm, "ottla.io/ca-trust-seconds": "0"});
        self.manager.server.apply(&json!({
            "apiVersion": "kafka.strimzi.io/v1beta2",
            "kind": "Kafka",
            "metadata": {"name": "c", "namespace": self.manager.namespace, "annotations": annotations},
            "spec": {"kafka": kafka, "clusterCa": authority, "entityOperator": {"topicOperator": {}}},
        }));
    }

    /// Runs the pods until a condition holds.
    fn until(&mut self, what: &str, holds: impl Fn(&Self) -> bool) {
        eprintln!("waiting until {what}");
        eventually(what, || {
            self.pods.sync();
            holds(self)
        });
    }

    fn says(&self, text: &str) -> bool {
        self.manager.find("kafka/c")["status"]["conditions"].to_string().contains(text)
    }

    fn await_saying(&mut self, text: &str) {
        self.until(&format!("the status says {text:?}"), |cluster| cluster.says(text));
    }

    /// Returns the certificate that a node presents, if a client that trusts the published CA accepts it.
    fn served(&self, pod: &str) -> Option<String> {
        let trusted = self.manager.folder.path().join("ca.crt");
        std::fs::write(&trusted, self.manager.entry("c-cluster-ca-cert", "ca.crt")?).expect("there is room");
        let (address, namespace) = (&self.pods.all().get(pod)?.address, &self.manager.namespace);
        let mut command = Command::new("openssl");
        command.args(["s_client", "-verify_return_error", "-connect", &format!("{address}:9093"), "-CAfile"]);
        command.arg(trusted).args(["-verify_hostname", &format!("{pod}.c-kafka-brokers.{namespace}.svc")]);
        let output = command.stdin(Stdio::null()).output().expect("openssl starts");
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Waits until the nodes serve what cert-manager has issued last, or else other certificates, and all is well.
    fn await_settled(&mut self, is_issued: bool) {
        self.until("the nodes serve their certificates", |cluster| {
            NODES.iter().all(|pod| {
                let pair = cluster.served(pod).zip(cluster.manager.entry(&format!("{pod}-cm"), "tls.crt"));
                pair.is_some_and(|(served, issued)| served.contains(&issued) == is_issued)
            })
        });
        self.until("the cluster is ready and trusts one CA", |cluster| {
            let trusted = cluster.manager.entry("c-kafka-node-certs", "ca.crt").unwrap_or_default();
            let is_calm =
                !["UpdatingCertificates", "cert-manager", "certManager"].iter().any(|text| cluster.says(text));
            let is_ready = cluster.manager.find("kafka/c")["status"]["phase"] == "Ready";
            is_ready && is_calm && trusted.matches("BEGIN CERTIFICATE").count() == 1
        });
        // The operator creates a topic with its own certificate.
        self.topics += 1;
        let name = format!("topic-{}", self.topics);
        let metadata =
            json!({"name": name, "namespace": self.manager.namespace, "labels": {"strimzi.io/cluster": "c"}});
        let (version, spec) = ("kafka.strimzi.io/v1", json!({"partitions": 1, "replicas": 3}));
        self.manager
            .server
            .apply(&json!({"apiVersion": version, "kind": "KafkaTopic", "metadata": metadata, "spec": spec}));
        self.until("a new topic exists", |cluster| {
            cluster.manager.find(&format!("kafkatopic/{name}"))["status"]["topicId"].is_string()
        });
    }

    fn pod_ids(&self) -> Vec<Value> {
        NODES.iter().map(|pod| self.manager.find(&format!("pod/{pod}"))["metadata"]["uid"].take()).collect()
    }

    /// Asks for RSA keys while the issuer is gone. The issuance is pending, then overdue, then failed, and then repeated.
    fn check_broken_issuer(&mut self) {
        let manager = self.manager;
        manager.server.run(&["--namespace", &manager.namespace, "delete", "issuer", "company"]);
        self.apply(&signed_by_company(), "RSA");
        let request = || {
            let all = manager.server.list(&manager.namespace, "certificaterequests", "");
            let is_pending = |one: &Value| one["status"].to_string().contains("Pending");
            let is_first = |one: &Value| one["metadata"]["ownerReferences"][0]["name"] == NODES[0];
            let found = all.into_iter().find(|one| is_first(one) && is_pending(one))?;
            Some(format!("certificaterequest/{}", found["metadata"]["name"].as_str()?))
        };
        self.until("a request is pending", |_| request().is_some());
        manager.set_issuing(NODES[0], Timestamp(now().0 - 2 * HOUR_MS));
        self.await_saying("its issuance has been due since");
        self.until("only the overdue issuance has a warning", |cluster| !cluster.says("cert-manager says"));

        let failed_at = Timestamp(now().0 - HOUR_MS);
        manager.update_status(&request().expect("it is still pending"), |status| {
            set_condition(status, "Ready", "False", "Failed", failed_at);
            status["failureTime"] = json!(text_of(failed_at));
        });
        self.await_saying("cert-manager says: The certificate request has failed");
        assert!(NODES.iter().all(|pod| self.served(pod).is_some()));
        manager.create_issuer();
        manager.renew(NODES[0]);
        self.until("the nodes have RSA keys", |cluster| {
            NODES.iter().all(|pod| cluster.served(pod).is_some_and(|text| text.contains("public key is 2048 bit")))
        });
    }
}

#[test]
#[ignore = "part of `cargo xtask long cert-manager`"]
fn the_real_controllers_issue_what_their_stand_in_does() {
    let manager = CertManager::start("real-issuer");
    check_requests(manager.server, &manager.namespace, || (), |_| manager.create_issuer());
    println!("result: requests are issued and deleted as with the stand-in");
}

#[test]
#[ignore = "part of `cargo xtask long cert-manager`"]
fn nodes_follow_renewals_and_changes_of_the_ca_without_a_restart() {
    let manager = CertManager::start("real-nodes");
    manager.create_issuer();
    let mut cluster = Cluster::new(&manager);
    cluster.apply(&signed_by_company(), "ECDSA");
    cluster.await_settled(true);
    let pods = cluster.pod_ids();

    manager.renew_all();
    cluster.await_settled(true);
    for holder in NODES.into_iter().chain([OPERATOR]) {
        assert_eq!(manager.find(&format!("certificate/{holder}"))["metadata"]["generation"], 1, "nobody rewrites it");
    }

    cluster.check_broken_issuer();
    cluster.await_settled(true);

    // cert-manager gives a renewed CA a new key under the same name, and does not reissue what the old key has signed.
    manager.renew("company");
    cluster.await_saying("it is not signed by a CA in caCert");
    manager.renew_all();
    cluster.await_settled(true);

    cluster.apply(&json!({"type": "strimzi"}), "ECDSA");
    cluster.await_settled(false);
    cluster.apply(&signed_by_company(), "ECDSA");
    cluster.await_settled(true);
    assert_eq!(cluster.pod_ids(), pods);
    println!(
        "result: three nodes follow a renewal, a broken issuer, RSA keys, a renewed CA, and a move to the operator's CA and back, without a restart"
    );
}
