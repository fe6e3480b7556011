//! `cargo xtask long upgrade`: upgrades chart, operator and brokers from a released version, goes back, and upgrades
//! again, while records are produced.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, Release, kubernetes};
use ottla_test_end_to_end::load::{TOPIC, await_names, check_all_there, kafka, pods, writing};
use serde_json::Value;

/// Helm's options in docs/run/upgrades.md. With them, the chart gets no defaults for the values that are new.
const UPGRADE: &[&str] = &["--reuse-values"];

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
    for (release, options) in [(&current, UPGRADE), (&earlier, &[]), (&current, UPGRADE)] {
        records += cluster.under_load(|| {
            change_operator(&cluster.namespace, release, options);
            // Otherwise the operator staggers the rollout of a new image over ten minutes.
            cluster
                .namespace
                .ask(&["annotate", "statefulset", "--all", "strimzi.io/manual-rolling-update=true"])
                .unwrap();
            cluster.await_nodes(3, release);
        });
    }
    use_newer_protocols(&cluster, records);
    println!("\nthree changes of the release: {records} records arrived once");
    cluster.namespace.remove().unwrap();
}

/// Starts Kubernetes, and returns the earlier release and that of this checkout.
fn releases() -> (Release, Release) {
    kubernetes();
    let folder = |variable: &str| PathBuf::from(std::env::var(variable).expect("`cargo xtask long upgrade` sets it"));
    let earlier = Release::earlier(&folder("OTTLA_EARLIER_SOURCES"), &folder("OTTLA_EARLIER_PROGRAMS")).unwrap();
    (earlier, Release::current().unwrap())
}

impl Cluster {
    fn create(name: &str, release: &Release) -> Cluster {
        let namespace = Namespace::new(name);
        change_operator(&namespace, release, &[]);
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
fn change_operator(namespace: &Namespace, release: &Release, options: &[&str]) {
    kubernetes().install(release, options).unwrap();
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
