//! The defaults are safe: a pod of another namespace reads no record, schema, secret or topic name, and a deleted disk loses
//! nothing. A pod of the cluster's own namespace makes the same requests, which shows that they work.
//!
//! Connections are blocked only in `cargo xtask long kubernetes-newest`. Other runs check the logins and the disk.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::process::Command;

use anyhow::Result;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_harness::process;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, enforces_policies, feed, kubernetes, run};
use ottla_test_end_to_end::load::{await_names, kafka};
use ottla_test_end_to_end::namespace::pod_address;
use serde_json::{Value, json};

use crate::disruptions::lose_volume;

/// A pod that has copied the operator's labels.
const SHELL: &str = "
apiVersion: v1
kind: Pod
metadata: {name: shell, labels: {app.kubernetes.io/name: ottla-operator}}
spec:
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, runAsUser: 1001, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: shell
    image: localhost/ottla/shell:1
    command: [sleep, '3600']
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
";
const TOPIC: &str = "merger";
const COPY: &str = "east.merger";
const SCHEMA: &str = "/subjects/merger-value/versions/1";
const RECORDS: usize = 30;

/// The reads that only the network prevents: the kind of resource, the port, the path, and a part of the response.
const READS: [(&str, u16, &str, &str); 5] = [
    ("Kafka", 9404, "/metrics", TOPIC),
    ("KafkaBridge", 8080, "/topics", TOPIC),
    ("KafkaBridge", 8081, "/metrics", "# TYPE"),
    ("KafkaConnect", 8083, "/connectors/vault/config", "hunter2"),
    ("SchemaRegistry", 8082, "/metrics", "ottla_registry"),
];

/// The cluster's namespace, with the password of its only application.
struct Owner {
    namespace: Namespace,
    password: String,
}

#[test]
fn another_namespace_reads_nothing_and_a_deleted_disk_loses_nothing() {
    let (owner, stranger) = (Owner::start(), with_shell("strangers"));
    let records: BTreeSet<String> = (0..RECORDS).map(|number| format!("offer {number}")).collect();
    feed(&mut owner.ottla(&["produce", TOPIC]), &Vec::from_iter(records.iter().cloned()).join("\n")).unwrap();
    owner.await_data(&records);

    check_logins(&owner, &stranger);
    for (kind, port, path, part) in READS {
        owner.await_read(&owner.namespace, owner.address(kind, port), path, part);
    }
    if enforces_policies() {
        check_network(&owner, &stranger);
    }

    // A topic with one replica may happen to be on another broker, so the replicas are counted too.
    let topics: Vec<Value> =
        serde_json::from_str(&run(owner.ottla(&["topics", "list", "--output=json"])).unwrap()).unwrap();
    for name in [TOPIC, COPY, "_schemas", "connect-configs", "connect-offsets", "mirror-configs", "mirror-offsets"] {
        assert!(topics.iter().any(|topic| topic["topic"] == name), "{name} is not among {topics:?}");
    }
    assert!(topics.iter().all(|topic| topic["replicationFactor"] == 3), "{topics:?}");
    lose_volume(&owner.namespace, "my-cluster-dual-role-0");
    // New servers and workers know only what the topics have.
    owner.namespace.ask(&["delete", "pods", "--selector=strimzi.io/cluster=my"]).unwrap();
    owner.await_data(&records);
    [owner.namespace, stranger].iter().for_each(|namespace| namespace.discard().unwrap());
}

/// The listener and the registry's API are open to all namespaces, and demand a login.
fn check_logins(owner: &Owner, stranger: &Namespace) {
    let registry = owner.address("SchemaRegistry", 8081);
    assert!(get(stranger, &owner.with_login(registry, SCHEMA)).unwrap().contains("ACME"));
    for path in [SCHEMA, "/subjects", "/schemas/ids/1"] {
        let refusal = get(stranger, &format!("http://{registry}{path}")).unwrap_err();
        assert!(format!("{refusal:#}").contains(" 401 "), "{refusal:#}");
    }
    assert!(connects(stranger, owner.address("Kafka", 9092)));
    assert!(run(owner.anonymous(&["topics", "list", "-X", "request.timeout.ms=3000"])).is_err());
}

fn check_network(owner: &Owner, stranger: &Namespace) {
    let operators = kubernetes().reader().list(OPERATOR_NAMESPACE, "pods", "strimzi.io/kind=cluster-operator").unwrap();
    let operator = pod_address(operators.iter().find(|pod| is_running(pod)).unwrap(), 8080).unwrap();
    assert!(ottla_harness::http::get(&operator.to_string(), "/metrics").unwrap().contains(TOPIC));
    let of_others = [("Kafka", 9090), ("Kafka", 9091), ("KafkaMirrorMaker2", 8083)];
    let ports = READS.into_iter().map(|(kind, port, ..)| (kind, port)).chain(of_others);
    for address in ports.map(|(kind, port)| owner.address(kind, port)).chain([operator]) {
        assert!(!connects(stranger, address), "another namespace reaches {address}");
    }
    // The same pod gets through once it is named.
    let annotation = format!("ottla.io/caller-namespaces={}", stranger.name());
    owner.namespace.ask(&["annotate", "kafkabridge/my", "kafkamirrormaker2/my", &annotation]).unwrap();
    owner.await_read(stranger, owner.address("KafkaBridge", 8080), "/topics", TOPIC);
    owner.await_read(stranger, owner.address("KafkaMirrorMaker2", 8083), "/connectors", "east");
}

impl Owner {
    /// Starts everything, and gives Connect a connector with a password in its configuration.
    fn start() -> Owner {
        let namespace = with_shell("safe-defaults");
        namespace.apply(include_str!("strangers.yaml")).unwrap();
        let resources =
            ["kafkauser/app", "kafkatopic/merger", "schema/merger-value", "kafkabridge/my", "kafkaconnect/my"];
        for resource in [kafka().as_str()].into_iter().chain(resources).chain(["kafkamirrormaker2/my"]) {
            namespace.wait_ready(resource).unwrap();
        }
        await_names(&namespace);
        let secret = namespace.get("secret/app").unwrap();
        let password =
            String::from_utf8(STANDARD.decode(secret["data"]["password"].as_str().unwrap()).unwrap()).unwrap();
        let owner = Owner { namespace, password };
        let config = json!({
            "connector.class": "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
            "source.cluster.alias": "a", "target.cluster.alias": "b", "vault.password": "hunter2",
        });
        let connector = json!({"name": "vault", "config": config, "initial_state": "STOPPED"}).to_string();
        let address = owner.address("KafkaConnect", 8083).to_string();
        let timeout = std::time::Duration::from_secs(120);
        let (status, body) = ottla_harness::http::call(&address, "POST", "/connectors", &connector, timeout).unwrap();
        assert_eq!(status, 201, "{body}");
        owner
    }

    /// Returns a port of a running pod of a resource, once there is one.
    fn address(&self, kind: &str, port: u16) -> SocketAddr {
        let find = |pods: &Value| {
            let mut pods = pods["items"].as_array()?.iter();
            let pod = pods.find(|pod| pod["metadata"]["labels"]["strimzi.io/kind"] == kind && is_running(pod))?;
            pod_address(pod, port).ok()
        };
        find(&self.namespace.wait("pods", &format!("running a {kind}"), |pods| find(pods).is_some()).unwrap()).unwrap()
    }

    fn with_login(&self, address: SocketAddr, path: &str) -> String {
        format!("http://app:{}@{address}{path}", self.password)
    }

    /// Returns a command of `ottla` for the cluster's listener, without a login.
    fn anonymous(&self, arguments: &[&str]) -> Command {
        let bootstrap = format!("my-cluster-kafka-bootstrap.{}.svc:9092", self.namespace.name());
        let mut ottla = Command::new(process::built("ottla").unwrap());
        kubernetes().within(ottla.args(arguments).args(["--bootstrap-server", &bootstrap]))
    }

    fn ottla(&self, arguments: &[&str]) -> Command {
        let password = format!("sasl.password={}", self.password);
        let login = ["-X", "sasl.mechanism=SCRAM-SHA-512", "-X", "sasl.username=app", "-X", &password];
        self.anonymous(&[arguments, &login].concat())
    }

    /// Waits until the shell of a namespace reads a text.
    fn await_read(&self, from: &Namespace, address: SocketAddr, path: &str, part: &str) {
        let url = self.with_login(address, path);
        let is_read = |_: &Value| connects(from, address) && get(from, &url).is_ok_and(|text| text.contains(part));
        from.wait("pod/shell", &format!("reading {part} at {address}{path}"), is_read).unwrap();
    }

    /// Waits until the records, their copies, the schema and the connector can be read.
    fn await_data(&self, records: &BTreeSet<String>) {
        for topic in [TOPIC, COPY] {
            let is_whole = |read: String| {
                read.lines().count() == records.len() && records.iter().all(|one| read.lines().any(|line| line == one))
            };
            let is_read = |_: &Value| run(self.ottla(&["consume", topic, "--end"])).is_ok_and(is_whole);
            self.namespace.wait(&kafka(), &format!("serving each record of {topic} once"), is_read).unwrap();
        }
        self.await_read(&self.namespace, self.address("SchemaRegistry", 8081), SCHEMA, "ACME");
        self.await_read(&self.namespace, self.address("KafkaConnect", 8083), "/connectors/vault/config", "hunter2");
    }
}

fn with_shell(name: &str) -> Namespace {
    let namespace = Namespace::new(name);
    namespace.apply(SHELL).unwrap();
    namespace.wait("pod/shell", "running", is_running).unwrap();
    namespace
}

fn is_running(pod: &Value) -> bool {
    pod["status"]["phase"] == "Running" && pod["metadata"]["deletionTimestamp"].is_null()
}

fn connects(from: &Namespace, address: SocketAddr) -> bool {
    let script = format!("nc -w 3 {} {} -e sleep 0 && echo open || echo closed", address.ip(), address.port());
    from.ask(&["exec", "shell", "--", "sh", "-c", &script]).unwrap().trim() == "open"
}

fn get(from: &Namespace, url: &str) -> Result<String> {
    from.ask(&["exec", "shell", "--", "wget", "-qO-", url])
}
