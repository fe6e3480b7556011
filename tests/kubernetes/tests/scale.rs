//! Measurements: how long the operator takes for thousands of topics and users, and how much memory.
//! `cargo xtask bench --operator-at-scale` runs the full sizes, as root: the operator finds the broker by the name of a Service.
//!
//! Each cluster has a real broker but no pod, so it never becomes ready and is planned every ten seconds.

use std::time::{Duration, Instant};

use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_test_kubernetes::broker::{Brokers, kafka};
use ottla_test_kubernetes::operator::{Operator, service_account};
use ottla_test_kubernetes::{Kubectl, api_server};
use serde_json::{Value, json};

/// The goal for settling new resources, and for a full pass.
const DURATION_MAX: Duration = Duration::from_secs(60);
/// The timeout. A measurement that misses the goals should still produce a result, and the keys of 200 authorities take
/// minutes.
const TIMEOUT: Duration = Duration::from_secs(1200);
/// The number of objects that one call of kubectl creates.
const LIST: usize = 500;
/// Logs every request and every batch.
const ENVIRONMENT: [(&str, &str); 2] = [
    ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
    ("STRIMZI_LOG_LEVEL", "info,kube_client=debug,ottla_operator::passes=debug"),
];

#[derive(Debug)]
struct Figures {
    /// From the start of the operator until all new topics and users are ready.
    settled: Duration,
    /// From a restart until each was compared with its broker again.
    full_pass: Duration,
    peak_mebibytes: u64,
}

fn create(server: &Kubectl, namespace: &str, resources: impl Iterator<Item = Value>) {
    for part in resources.collect::<Vec<_>>().chunks(LIST) {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": part});
        let arguments = ["--namespace", namespace, "create", "--validate=false", "--output=name", "-f", "-"];
        server.try_run(&arguments, &list.to_string()).expect("they are created");
    }
}

/// Returns a user's spec. Half of the users have a certificate and half a password, each with two ACLs.
fn user(number: usize) -> Value {
    let rule =
        json!({"resource": {"type": "topic", "name": format!("resource-{number}")}, "operations": ["Read", "Write"]});
    let authentication = ["tls", "scram-sha-512"][number % 2];
    json!({"authentication": {"type": authentication}, "authorization": {"type": "simple", "acls": [rule]}})
}

/// Waits until a check succeeds. Returns when that check began, since listing thousands of resources takes seconds.
fn wait(mut is_so: impl FnMut() -> bool) -> Instant {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let began = Instant::now();
        if is_so() {
            return began;
        }
        assert!(began < deadline, "not within {TIMEOUT:?}");
        std::thread::sleep(Duration::from_secs(1));
    }
}

/// Returns the number of topics and users that the operator has reconciled while it knew their cluster.
fn served(operator: &Operator) -> usize {
    operator.log().lines().filter_map(|line| line.rsplit_once(" served=")?.1.parse::<usize>().ok()).sum()
}

fn writes(operator: &Operator) -> Vec<(String, String)> {
    operator.requests().into_iter().filter(|(method, _)| method != "GET").collect()
}

/// Settles new topics and users, restarts the operator, and checks that its full pass writes nothing.
fn measure(name: &str, clusters: usize, topics: usize, users: usize) -> Figures {
    let server = api_server();
    let namespace = server.namespace(name);
    let names: Vec<String> = (0..clusters).map(|number| format!("cluster-{number}")).collect();
    let mut brokers = Brokers::new(&namespace, &names);
    let (kubeconfig, hosts) = (service_account(server, &namespace, Some(&[&namespace])), brokers.hosts());
    let start = || (Instant::now(), Operator::start_seeing(&kubeconfig, &namespace, &ENVIRONMENT, &hosts));
    let list = |kinds: &str, path: &str| {
        server.run(&["--namespace", &namespace, "get", kinds, &format!("--output=jsonpath={{.items[*].{path}}}")])
    };
    let peak = |operator: Operator| peak_resident_bytes(operator.process_id()).expect("it runs").div_ceil(1 << 20);

    create(server, &namespace, names.iter().map(|name| kafka(&namespace, name)));
    let (_, operator) = start();
    wait(|| list("statefulsets", "metadata.name").split_whitespace().count() == clusters);
    brokers.start(server);
    let of_creation = peak(operator);

    let resource = |kind: &str, number: usize, count: usize, spec: Value| {
        let metadata = json!({"name": format!("resource-{number}"), "labels": {"strimzi.io/cluster": names[number * clusters / count]}});
        json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec})
    };
    let topic = json!({"partitions": 1, "replicas": 1, "config": {"retention.ms": 7_200_000}});
    create(server, &namespace, (0..topics).map(|number| resource("KafkaTopic", number, topics, topic.clone())));
    create(server, &namespace, (0..users).map(|number| resource("KafkaUser", number, users, user(number))));
    let (began, operator) = start();
    let ready =
        || list("kafkatopics,kafkausers", r#"status.conditions[?(@.type=="Ready")].status"#).matches("True").count();
    let settled = wait(|| topics + users <= served(&operator) && ready() == topics + users) - began;
    assert!(topics + users <= writes(&operator).len(), "the log shows writes");
    let of_settling = peak(operator);

    let (began, operator) = start();
    let full_pass = wait(|| topics + users <= served(&operator)) - began;
    let (written, has_changed_users) = (writes(&operator), operator.log().contains("change a user"));
    let figures = Figures { settled, full_pass, peak_mebibytes: peak(operator).max(of_settling).max(of_creation) };
    eprintln!(
        "{clusters} clusters, {topics} topics, {users} users: {figures:.1?}, {} writes in the full pass",
        written.len()
    );
    remove_resources(server, &namespace);
    assert_eq!((written.first(), has_changed_users), (None, false));
    figures
}

/// Deletes the resources, which the operators of other tests would otherwise have to serve.
fn remove_resources(server: &Kubectl, namespace: &str) {
    for kind in ["kafkas", "kafkatopics", "kafkausers"] {
        // Deleting all at once would exceed the API server's request timeout.
        let path = format!("/apis/kafka.strimzi.io/v1/namespaces/{namespace}/{kind}?limit={LIST}");
        while !server.run(&["delete", "--raw", &path]).contains("\"items\":[]") {}
    }
}

#[test]
fn a_full_pass_over_settled_topics_and_users_writes_nothing() {
    measure("scale-small", 2, 20, 20);
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_topics_of_one_cluster() {
    let figures = measure("scale-topics", 1, 5000, 0);
    assert!(figures.settled.max(figures.full_pass) <= DURATION_MAX && figures.peak_mebibytes <= 64, "{figures:?}");
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_users_of_one_cluster() {
    let figures = measure("scale-users", 1, 0, 5000);
    assert!(figures.settled <= DURATION_MAX, "{figures:?}");
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_topics_and_users_of_a_hundred_clusters() {
    let figures = measure("scale-many", 100, 5000, 5000);
    assert!(figures.full_pass <= DURATION_MAX && figures.peak_mebibytes <= 128, "{figures:?}");
}
