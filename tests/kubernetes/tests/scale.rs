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

fn create(server: &Kubectl, resources: impl Iterator<Item = Value>) {
    for part in resources.collect::<Vec<_>>().chunks(LIST) {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": part});
        let arguments = ["create", "--validate=false", "--output=name", "-f", "-"];
        server.try_run(&arguments, &list.to_string()).expect("they are created");
    }
}

/// Returns a Kafka resource with a grant for each tenant.
fn granting(namespace: &str, name: &str, tenants: &[String]) -> Value {
    let mut kafka = kafka(namespace, name);
    kafka["metadata"]["labels"] = json!({"strimzi.io/cluster-namespace": namespace});
    let grant = |tenant| json!({"namespace": tenant, "maxPartitions": 25, "quotas": {"producerByteRate": 1 << 20}});
    kafka["spec"]["tenants"] = tenants.iter().map(grant).collect();
    kafka
}

/// Returns a user's spec. Half of the users have a certificate and half a password, each with two ACLs.
fn user(number: usize, name: &str) -> Value {
    let rule = json!({"resource": {"type": "topic", "name": name}, "operations": ["Read", "Write"]});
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

/// Returns the writes in the namespaces of a measurement.
fn writes(operator: &Operator, name: &str) -> Vec<(String, String)> {
    operator.requests().into_iter().filter(|(method, url)| method != "GET" && url.contains(name)).collect()
}

/// Settles new topics and users, restarts the operator, and checks that its full pass writes nothing. With `tenants`,
/// they are spread over that many other namespaces, and the operator watches all namespaces.
fn measure(name: &str, clusters: usize, tenants: usize, topics: usize, users: usize) -> Figures {
    let server = api_server();
    let namespace = server.namespace(name);
    let names: Vec<String> = (0..clusters).map(|number| format!("cluster-{number}")).collect();
    let mut brokers = Brokers::new(&namespace, &names);
    let tenants: Vec<String> = (0..tenants).map(|number| server.namespace(&format!("{name}-{number}"))).collect();
    let kubeconfig = service_account(server, &namespace, tenants.is_empty().then_some(&[&namespace]));
    // The label keeps the operator from the clusters that other tests have left.
    let (hosts, selector) = (brokers.hosts(), format!("strimzi.io/cluster-namespace={namespace}"));
    let watched = if tenants.is_empty() { namespace.as_str() } else { "*" };
    let scope = [("STRIMZI_NAMESPACE", watched), ("STRIMZI_CUSTOM_RESOURCE_SELECTOR", &selector)];
    let environment = [&ENVIRONMENT[..], &scope, &[("STRIMZI_OPERATOR_NAMESPACE", &namespace)]].concat();
    let start = || (Instant::now(), Operator::start_seeing(&kubeconfig, &namespace, &environment, &hosts));
    let list = |kinds: &str, path: &str| {
        server.run(&[
            "get",
            kinds,
            "--all-namespaces",
            "--selector",
            &selector,
            &format!("--output=jsonpath={{.items[*].{path}}}"),
        ])
    };
    let peak = |operator: Operator| peak_resident_bytes(operator.process_id()).expect("it runs").div_ceil(1 << 20);

    create(server, names.iter().map(|name| granting(&namespace, name, &tenants)));
    let (_, operator) = start();
    wait(|| server.list(&namespace, "statefulsets", "").len() == clusters);
    brokers.start(server);
    let of_creation = peak(operator);

    let resource = |kind: &str, number: usize, count: usize| {
        let home = tenants.get(number * tenants.len() / count).unwrap_or(&namespace);
        let name = if kind == "KafkaTopic" { format!("{home}.{number}") } else { format!("user-{number}") };
        let topic = json!({"partitions": 1, "replicas": 1, "config": {"retention.ms": 7_200_000}});
        let spec = if kind == "KafkaTopic" { topic } else { user(number, &format!("{home}.{number}")) };
        let labels =
            json!({"strimzi.io/cluster": names[number * clusters / count], "strimzi.io/cluster-namespace": namespace});
        let metadata = json!({"name": name, "namespace": home, "labels": labels});
        json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec})
    };
    create(server, (0..topics).map(|number| resource("KafkaTopic", number, topics)));
    create(server, (0..users).map(|number| resource("KafkaUser", number, users)));
    let (began, operator) = start();
    let ready =
        || list("kafkatopics,kafkausers", r#"status.conditions[?(@.type=="Ready")].status"#).matches("True").count();
    let settled = wait(|| topics + users <= served(&operator) && ready() == topics + users) - began;
    assert!(topics + users <= writes(&operator, name).len(), "the log shows writes");
    let of_settling = peak(operator);

    let (began, operator) = start();
    let full_pass = wait(|| topics + users <= served(&operator)) - began;
    let (written, has_changed_users) = (writes(&operator, name), operator.log().contains("change a user"));
    let figures = Figures { settled, full_pass, peak_mebibytes: peak(operator).max(of_settling).max(of_creation) };
    eprintln!(
        "{clusters} clusters, {topics} topics, {users} users: {figures:.1?}, {} writes in the full pass",
        written.len()
    );
    [&namespace].into_iter().chain(&tenants).for_each(|namespace| remove_resources(server, namespace));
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
    measure("scale-small", 2, 0, 20, 20);
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_topics_of_one_cluster() {
    let figures = measure("scale-topics", 1, 0, 5000, 0);
    assert!(figures.settled.max(figures.full_pass) <= DURATION_MAX && figures.peak_mebibytes <= 64, "{figures:?}");
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_users_of_one_cluster() {
    let figures = measure("scale-users", 1, 0, 0, 5000);
    assert!(figures.settled <= DURATION_MAX, "{figures:?}");
}

#[test]
#[ignore = "a measurement"]
fn five_thousand_topics_and_users_of_a_hundred_clusters() {
    let figures = measure("scale-many", 100, 0, 5000, 5000);
    assert!(figures.full_pass <= DURATION_MAX && figures.peak_mebibytes <= 128, "{figures:?}");
}

/// `OTTLA_TENANTS` chooses another number of namespaces.
#[test]
#[ignore = "a measurement"]
fn tenants_with_25_topics_and_25_users_each() {
    let tenants = std::env::var("OTTLA_TENANTS").map_or(200, |text| text.parse().expect("OTTLA_TENANTS is a number"));
    let figures = measure("scale-tenants", 1, tenants, 25 * tenants, 25 * tenants);
    assert!(figures.settled <= DURATION_MAX && figures.peak_mebibytes <= 64, "{figures:?}");
}
