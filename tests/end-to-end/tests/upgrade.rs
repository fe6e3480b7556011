//! `cargo xtask long upgrade`: upgrades chart, operator and brokers from a released version, goes back, and upgrades
//! again, while records are produced. A second cluster is held at its release while the operator is upgraded.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, Release, checkout, kubernetes};
use ottla_test_end_to_end::load::{TOPIC, await_names, check_all_there, kafka, pods, uids, writing};
use ottla_test_end_to_end::namespace::condition;
use serde_json::{Value, json};

/// A topic that needs a fourth broker, and a user.
const ADDITIONS: &str = "
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: wide, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 1, replicas: 4}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: my-user, labels: {strimzi.io/cluster: my-cluster}}
spec: {authentication: {type: scram-sha-512}}
";

const STATEFUL_SET: &str = "statefulset/my-cluster-dual-role";

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Three nodes that the earlier release has created.
struct Cluster {
    namespace: Namespace,
    bootstrap: String,
}

#[test]
#[ignore = "a long run, which compiles the earlier release"]
fn a_cluster_changes_its_release_and_back_under_load() {
    let (earlier, current) = releases();
    let cluster = Cluster::create("upgrade", &earlier);
    let mut records = cluster.under_load(|| cluster.await_records());
    for release in [&current, &earlier, &current] {
        records += cluster.under_load(|| {
            change_operator(&cluster.namespace, release);
            cluster.roll_to(release);
            cluster.await_nodes(3, release);
        });
    }
    use_newer_protocols(&cluster, records);
    println!("\nthree changes of the release: {records} records arrived once");
    cluster.namespace.remove().unwrap();
}

#[test]
#[ignore = "a long run, which compiles the earlier release"]
fn a_held_cluster_is_run_without_restarts_until_its_owner_upgrades_it() {
    let (earlier, current) = releases();
    let cluster = Cluster::create("held", &earlier);
    let namespace = &cluster.namespace;
    let choose = |release: &str| {
        namespace.ask(&["annotate", "--overwrite", &kafka(), &format!("ottla.io/release={release}")]).unwrap();
    };
    let template = || namespace.get(STATEFUL_SET).unwrap()["spec"]["template"].take();
    let containers = || {
        Vec::from_iter(
            pods(namespace).into_values().map(|mut pod| pod["status"]["containerStatuses"][0]["containerID"].take()),
        )
    };
    choose("hold");
    let (old_template, old_containers) = (template(), containers());
    assert!(old_template.is_object() && old_containers.iter().all(Value::is_string));

    let mut records = cluster.under_load(|| {
        change_operator(namespace, &current);
        let is_held = |found: &Value| {
            found["status"]["operatorLastSuccessfulVersion"] == VERSION
                && condition(found, "UpgradePending").is_some_and(|pending| pending["reason"] == "Held")
        };
        namespace.wait(&kafka(), "held by the new operator", is_held).unwrap();
        // A changed template would restart the pods later, at the cluster's turn.
        assert_eq!(template(), old_template);
        cluster.grow(&earlier);
    });
    assert_eq!(containers()[..3], old_containers, "a held node has restarted");
    let held = namespace.wait_ready(&kafka()).unwrap();
    assert_eq!(condition(&held, "RestartPending").or(condition(&held, "Restarting")), None);

    let held_version = held["status"]["release"].as_str().unwrap();
    let await_release = |version: &str, release: &Release| {
        cluster.await_nodes(4, release);
        namespace.wait(&kafka(), &format!("at {version}"), |found| found["status"]["release"] == version).unwrap();
    };
    records += cluster.under_load(|| {
        choose(VERSION);
        await_release(VERSION, &current);
    });
    records += cluster.under_load(|| {
        choose(held_version);
        await_release(held_version, &earlier);
    });
    println!("\na held cluster grew without a restart, was upgraded and went back: {records} records arrived once");
    namespace.remove().unwrap();
}

#[test]
#[ignore = "a long run, which compiles the earlier release"]
fn keys_that_the_earlier_release_has_isolated_are_taken_over() {
    let (earlier, current) = releases();
    let cluster = Cluster::create("isolated", &earlier);
    let namespace = &cluster.namespace;
    let before = uids(namespace);
    namespace.ask(&["annotate", &kafka(), "ottla.io/isolate-keys=true"]).unwrap();
    let has_restarted = |_: &Value| uids(namespace).is_disjoint(&before);
    namespace.wait(&kafka(), "restarted with isolated keys", has_restarted).unwrap();
    cluster.await_nodes(3, &earlier);
    await_names(namespace);
    let passwords = || namespace.get("secret/my-cluster-dual-role-node-passwords").unwrap()["data"].take();
    let old_passwords = passwords();

    let records = cluster.under_load(|| {
        change_operator(namespace, &current);
        cluster.roll_to(&current);
        cluster.await_nodes(3, &current);
    });
    assert_eq!(passwords(), old_passwords);
    let plain = namespace.get("secret/my-cluster-dual-role-node-certs").unwrap();
    assert_eq!(plain["metadata"]["ownerReferences"][0]["kind"], "Kafka");
    println!("\nisolated keys were taken over: {records} records arrived once");
    namespace.remove().unwrap();
}

/// Starts Kubernetes, and returns the earlier release and that of this checkout.
fn releases() -> (Release, Release) {
    kubernetes();
    let folder = |variable: &str| PathBuf::from(std::env::var(variable).expect("`cargo xtask long upgrade` sets it"));
    let earlier = Release::earlier(&folder("OTTLA_EARLIER_SOURCES"), &folder("OTTLA_EARLIER_PROGRAMS")).unwrap();
    let current = Release::current().unwrap();
    assert_ne!(earlier.broker_image(), current.broker_image(), "the tests tell the releases apart by their images");
    (earlier, current)
}

impl Cluster {
    fn create(name: &str, release: &Release) -> Cluster {
        let namespace = Namespace::new(name);
        change_operator(&namespace, release);
        // The current example may have fields that the release does not know.
        let example = release.checkout.join("deploy/examples/kafka-three-brokers.yaml");
        namespace.apply(&std::fs::read_to_string(example).unwrap()).unwrap();
        namespace.apply(TOPIC).unwrap();
        let ready = namespace.wait_ready(&kafka()).unwrap();
        namespace.wait_ready("kafkatopic/my-topic").unwrap();
        await_names(&namespace);
        let bootstrap = ready["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap().to_owned();
        let cluster = Cluster { namespace, bootstrap };
        cluster.await_nodes(3, release);
        cluster
    }

    /// Produces during `act`, and returns the number of records. A group must then read exactly these, so its offsets
    /// have survived too.
    fn under_load(&self, act: impl FnOnce()) -> usize {
        let Cluster { namespace, bootstrap } = self;
        let acknowledged = writing(namespace, bootstrap, act);
        check_all_there(namespace, bootstrap, &acknowledged);
        let surplus = namespace.consume(bootstrap, "my-topic", "checkers", 0).unwrap();
        assert!(surplus.is_empty(), "{} records were repeated", surplus.len());
        acknowledged.len()
    }

    /// Adds a node, which must run `release`, and a topic and a user.
    fn grow(&self, release: &Release) {
        let Cluster { namespace, bootstrap } = self;
        namespace.patch("kafkanodepool/dual-role", &json!({"spec": {"replicas": 4}})).unwrap();
        self.await_nodes(4, release);
        namespace.patch(&kafka(), &json!({"spec": {"entityOperator": {"userOperator": {}}}})).unwrap();
        namespace.apply(ADDITIONS).unwrap();
        namespace.wait_ready("kafkatopic/wide").unwrap();
        namespace.wait_ready("kafkauser/my-user").unwrap();
        await_names(namespace);
        let describe = ["--bootstrap-server", bootstrap, "--describe", "--user", "my-user"];
        let user = namespace.kafka_tool("kafka.admin.ConfigCommand", &describe).unwrap();
        assert!(user.contains("SCRAM-SHA-512"), "{user}");
    }

    /// Restarts the nodes once their template has `release`. Otherwise the operator staggers that over ten minutes.
    fn roll_to(&self, release: &Release) {
        let image = release.broker_image();
        let has_image = |found: &Value| found["spec"]["template"]["spec"]["containers"][0]["image"] == image;
        self.namespace.wait(STATEFUL_SET, &format!("updated to {image}"), has_image).unwrap();
        self.namespace.ask(&["annotate", STATEFUL_SET, "strimzi.io/manual-rolling-update=true"]).unwrap();
    }

    fn await_records(&self) {
        self.namespace.consume(&self.bootstrap, "my-topic", "first", 1).unwrap();
    }

    /// Waits until the cluster has `count` ready nodes, all of `release`.
    fn await_nodes(&self, count: usize, release: &Release) {
        let image = release.broker_image();
        let runs = |pod: &&Value| {
            pod["spec"]["containers"][0]["image"] == image && pod["status"]["containerStatuses"][0]["ready"] == true
        };
        // Each node gets the whole timeout.
        for wanted in 1..=count {
            let has_them = |_: &Value| wanted <= pods(&self.namespace).values().filter(runs).count();
            self.namespace.wait(&kafka(), &format!("running {wanted} nodes of {image}"), has_them).unwrap();
        }
        let all = format!("{count}/{count}");
        self.namespace.wait(&kafka(), "complete", |found| found["status"]["readyBrokers"] == all).unwrap();
        self.namespace.wait_ready(&kafka()).unwrap();
        eprintln!("{count} nodes run {image}");
    }
}

/// Installs a release, and waits until the previous operator has gone. Otherwise that one could answer the next request.
fn change_operator(namespace: &Namespace, release: &Release) {
    let changed =
        if release.checkout == checkout() { kubernetes().upgrade(release) } else { kubernetes().install(release) };
    changed.unwrap();
    let operators = || kubernetes().reader().list(OPERATOR_NAMESPACE, "pods", "strimzi.io/kind=cluster-operator");
    namespace.wait(&kafka(), "left to one operator", |_| operators().unwrap().len() == 1).unwrap();
}

/// Commits a transaction with protocol version 2, and reads it and the `earlier` records in a KIP-848 group. Kafka's
/// Java client uses that transaction protocol whenever the cluster supports it, and does not fall back to the classic
/// group protocol.
fn use_newer_protocols(Cluster { namespace, bootstrap }: &Cluster, earlier: usize) {
    let tool = |main: &str, arguments: &str| {
        let arguments: Vec<&str> = ["--bootstrap-server", bootstrap].into_iter().chain(arguments.split(' ')).collect();
        namespace.kafka_tool(&format!("org.apache.kafka.tools.{main}"), &arguments).unwrap()
    };
    let records = "--num-records 10 --record-size 8 --throughput -1";
    tool("ProducerPerformance", &format!("--topic my-topic {records} --transactional-id upgraded"));
    let total = earlier + 10;
    let member = "--command-property group.protocol=consumer --isolation-level read_committed";
    let all = format!("--from-beginning --max-messages {total} --timeout-ms 60000");
    let read = tool("consumer.ConsoleConsumer", &format!("--topic my-topic {member} {all}"));
    assert_eq!(read.lines().count(), total);
}
