//! A running Strimzi cluster is adopted in place and returned, while its clients keep working. Five JVMs keep two cores busy,
//! so this test has a binary of its own.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere
#![allow(clippy::print_stdout)] // the long run reads its figures from the output

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use ottla_harness::process;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, kubernetes, run};
use ottla_test_end_to_end::load::{await_names, kafka, pods};
use ottla_test_end_to_end::namespace::{CLUSTER, condition};
use ottla_test_end_to_end::pipeline::Pipeline;
use ottla_test_end_to_end::strimzi::{
    BRIDGE, CLUSTER_ID, CONNECT, CONNECTOR, IDS, KAFKA_3_9, KAFKA_4_4, MIRROR, PAUSE, POD_SET, PODS, Release, Strimzi,
    WORKERS, bootstrap, create_connector, is_ready,
};
use serde_json::{Value, json};

/// An adoption whose progress changes more often than this after one request is going in circles.
const STEPS_MAX: usize = 200;
/// The owners of the pods after the adoption. The last pod follows the gap.
const OWNERS: [&str; 3] = ["StatefulSet", "StatefulSet", "Kafka"];
/// The resources that follow the cluster.
const FOLLOWERS: [&str; 3] = [CONNECT, MIRROR, BRIDGE];
/// The topic that the connector writes.
const CONNECTOR_TOPIC: &str = "connect.my-topic";
/// A connector that works only on Strimzi's workers.
const OBSTACLE: &str = r#"
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: {name: history, labels: {strimzi.io/cluster: my}}
spec: {class: Source, config: {password: "${strimzidir:/opt/kafka/connect-password/my-user:password}"}}
"#;

#[test]
fn a_strimzi_cluster_is_adopted_in_part_returned_and_adopted_for_good() {
    Trial::new("adoption", false).run(KAFKA_4_4, &[("1", 1), ("false", 0), ("true", 3)]);
}

/// A trial mostly waits for pods, so two run at a time.
#[test]
#[ignore = "it takes long, and kills the shared operator: cargo xtask long strimzi"]
fn the_oldest_and_the_newest_release_change_hands_while_the_operator_is_killed() {
    let requests = [("true", 3), ("false", 0), ("true", 3)];
    std::thread::scope(|scope| {
        for release in [KAFKA_4_4, KAFKA_3_9] {
            let (name, requests) = (format!("adoption-{}", release.version.replace('.', "-")), &requests);
            scope.spawn(move || Trial::new(&name, true).run(release, requests));
        }
    });
}

struct Trial {
    namespace: Namespace,
    /// Whether the operator is killed whenever it reports a new step.
    is_killing: bool,
    kills: Cell<usize>,
}

impl Trial {
    fn new(name: &str, is_killing: bool) -> Trial {
        // The namespace of a failed run cannot be deleted until Strimzi's finalizer is removed from its topic.
        Trial { namespace: Namespace::new(&format!("{name}-{}", std::process::id())), is_killing, kills: Cell::new(0) }
    }

    /// Makes each request, expects that number of Ottla's nodes, and finally confirms.
    fn run(&self, release: Release, requests: &[(&str, usize)]) {
        let namespace = &self.namespace;
        let strimzi = Strimzi::start(namespace, release).unwrap();
        let pipeline = Pipeline::start(namespace, &strimzi.authority).unwrap();
        let (identity, entries) = (self.identity(), namespace.get(POD_SET).unwrap()["spec"].take());
        let connector = namespace.get(CONNECTOR).unwrap();
        let await_clients = || pipeline.await_progress().and_then(|()| pipeline.await_copy(CONNECTOR_TOPIC)).unwrap();
        await_clients();
        self.with_obstacle(|| self.check());

        for &(request, count) in requests {
            if count == 0 {
                self.ask(request, str::is_empty);
                assert_eq!(namespace.wait_ready(&kafka()).unwrap()["metadata"]["annotations"].get(PAUSE), None);
                assert_eq!(namespace.get(POD_SET).unwrap()["spec"], entries);
            } else {
                self.ask(request, |progress| progress.starts_with(&format!("Adopted {count} of 3 nodes")));
            }
            self.expect_pods(count, ["StrimziPodSet"; 3]);
            self.expect_followers((count == PODS.len()).then_some("Adopted"));
            await_clients();
        }

        namespace.ask(&["annotate", CONNECT, MIRROR, BRIDGE, "ottla.io/adopt=false"]).unwrap();
        self.expect_followers(None);
        await_clients();
        self.with_obstacle(|| {
            namespace.ask(&["annotate", CONNECT, MIRROR, BRIDGE, "ottla.io/adopt-"]).unwrap();
            let is_blocked = |found: &Value| progress(found).starts_with("Blocked: KafkaConnector history");
            namespace.wait(CONNECT, "blocked", is_blocked).unwrap();
        });

        self.ask("confirm", |progress| progress.starts_with("Confirmed"));
        self.expect_followers(Some("Confirmed"));
        self.expect_failure_in_progress();
        assert_eq!(namespace.get(CONNECTOR).unwrap(), connector, "Strimzi would answer any change");
        drop(strimzi);
        namespace
            .ask(&["annotate", &kafka(), CONNECT, MIRROR, BRIDGE, &format!("{PAUSE}-"), "ottla.io/adopt-"])
            .unwrap();
        namespace.wait(&kafka(), "adopted for good", |found| progress(found).is_empty()).unwrap();
        self.expect_ottla_in_charge();
        let has_version = |found: &Value| found["status"]["kafkaMetadataVersion"] == release.metadata_version;
        namespace.wait(&kafka(), "reporting its metadata version", has_version).unwrap();
        assert_eq!(self.identity(), identity);
        await_clients();
        self.expect_connector_managed();
        let (records, kills) = (pipeline.finish().unwrap(), self.kills.get());
        println!("Kafka {}: {records} records arrived once, with {kills} kills of the operator", release.version);
        self.expect_records("own.my-topic", records);
        namespace.ask(&["delete", CONNECT, MIRROR, BRIDGE]).unwrap();
        self.scale_and_hibernate();
        self.expect_records("my-topic", records);
        namespace.discard().unwrap();
    }

    /// Checks that the pool with its gap grows, shrinks, stops and starts. The confirmation has already rolled it.
    fn scale_and_hibernate(&self) {
        let (namespace, pool) = (&self.namespace, "kafkanodepool/dual-role");
        for ids in [&[0, 1, 5, 6][..], &IDS] {
            namespace.patch(pool, &json!({"spec": {"replicas": ids.len()}})).unwrap();
            assert_eq!(namespace.wait_ready(pool).unwrap()["status"]["nodeIds"], json!(ids));
            assert!(pods(namespace).into_keys().eq(ids.iter().map(|id| format!("{CLUSTER}-dual-role-{id}"))));
        }
        namespace.ask(&["annotate", &kafka(), "ottla.io/hibernate=true"]).unwrap();
        namespace.wait(&kafka(), "hibernated", |found| condition(found, "Hibernated").is_some()).unwrap();
        assert!(pods(namespace).is_empty());
        namespace.ask(&["annotate", &kafka(), "ottla.io/hibernate-"]).unwrap();
        namespace.wait_ready(&kafka()).unwrap();
        self.expect_pods(PODS.len(), OWNERS);
    }

    /// Checks that a topic begins with this many different records.
    fn expect_records(&self, topic: &str, count: usize) {
        await_names(&self.namespace);
        let read = self.namespace.consume(&bootstrap(&self.namespace, 9092), topic, &format!("last-{topic}"), count);
        assert_eq!(BTreeSet::from_iter(read.unwrap().into_iter().map(|record| record.value)).len(), count, "{topic}");
    }

    /// Waits until the progress of the followers begins with a word or, without one, until they are Strimzi's.
    fn expect_followers(&self, word: Option<&str>) {
        let is_done = |found: &Value| {
            self.expect_a_running_worker();
            word.map_or(progress(found).is_empty(), |word| progress(found).starts_with(word))
        };
        for follower in FOLLOWERS {
            self.namespace.wait(follower, word.unwrap_or("Strimzi's"), is_done).unwrap();
        }
        let other = if word.is_some() { "strimzi-cluster-operator" } else { "ottla-operator" };
        let selector = format!("--selector=strimzi.io/cluster=my,app.kubernetes.io/managed-by={other}");
        let kinds = "statefulsets,strimzipodsets,deployments,services,configmaps,secrets";
        assert_eq!(self.namespace.ask(&["get", kinds, &selector, "--output=name"]).unwrap(), "");
        for worker in WORKERS {
            let pod = self.namespace.wait(&format!("pod/{worker}"), "ready", is_ready).unwrap();
            assert_ne!(pod["metadata"]["labels"]["app.kubernetes.io/managed-by"], other, "{worker}");
        }
    }

    fn with_obstacle(&self, act: impl FnOnce()) {
        self.namespace.apply(OBSTACLE).unwrap();
        act();
        self.namespace.ask(&["delete", "kafkaconnector/history"]).unwrap();
    }

    fn expect_a_running_worker(&self) {
        let workers = self.namespace.list("pods", "strimzi.io/kind=KafkaConnect").unwrap();
        assert!(workers.iter().any(is_running), "all workers are replaced at once");
    }

    /// Checks that the progress names a connector whose task cannot write its file.
    fn expect_failure_in_progress(&self) {
        let config = json!({"connector.class": "FileStreamSink", "topics": "my-topic", "file": "/opt/kafka/spool"});
        create_connector(&self.namespace, "spool", &config).unwrap();
        let is_named = |found: &Value| progress(found).contains(r#"the connector "spool" has failed"#);
        self.namespace.wait(CONNECT, "naming the failed connector", is_named).unwrap();
    }

    /// Checks that Ottla's operator may call the workers, and carries out a change to the KafkaConnector.
    fn expect_connector_managed(&self) {
        let policy = self.namespace.get("networkpolicy/my-connect").unwrap();
        assert!(policy["spec"].to_string().contains("ottla-operator"), "{policy:#}");
        self.namespace.patch(CONNECTOR, &json!({"spec": {"state": "paused"}})).unwrap();
        let is_paused = |found: &Value| found["status"]["connectorStatus"]["connector"]["state"] == "PAUSED";
        self.namespace.wait(CONNECTOR, "paused", is_paused).unwrap();
    }

    fn check(&self) {
        let program = process::built("ottla").unwrap();
        let mut ottla = kubernetes().command(program.to_str().unwrap());
        let report = run(ottla.args(["adopt", CLUSTER, "-n", self.namespace.name(), "--check"])).unwrap();
        let mut parts = PODS.iter().chain(&[
            "KafkaConnect",
            "stay with Strimzi: KafkaConnector history",
            "KafkaBridge",
            "rbac.createPods",
            // The stand-in stores v1beta2, and the tests share the default definitions.
            "ottla adopt --rewrite",
        ]);
        assert!(parts.all(|part| report.contains(part)), "{report}");
    }

    /// Makes a request and follows its progress. Each step has its own timeout.
    fn ask(&self, request: &str, is_done: impl Fn(&str) -> bool) {
        let namespace = &self.namespace;
        let mut steps = vec![progress(&namespace.get(&kafka()).unwrap()).to_owned()];
        namespace.ask(&["annotate", "--overwrite", &kafka(), &format!("ottla.io/adopt={request}")]).unwrap();
        while let Some(last) = steps.last().filter(|last| !is_done(last)) {
            let has_moved = |found: &Value| {
                self.expect_a_running_worker();
                progress(found) != last
            };
            let step = progress(&namespace.wait(&kafka(), "at the next step", has_moved).unwrap()).to_owned();
            println!("adopt={request}: {step}");
            assert!(steps.len() < STEPS_MAX, "the adoption does not end");
            let pods = pods(namespace);
            let running = PODS.iter().filter(|name| pods.get(**name).is_some_and(is_running));
            assert!(running.count() >= PODS.len() - 1, "two pods are replaced at once");
            if self.is_killing && !steps.contains(&step) {
                self.kill_operator();
            }
            steps.push(step);
        }
    }

    fn kill_operator(&self) {
        let mut kubectl = kubernetes().command("kubectl");
        kubectl.args(["delete", "pods", "--namespace", OPERATOR_NAMESPACE, "--grace-period=1", "--ignore-not-found"]);
        let deleted = run(kubectl.args(["--selector=strimzi.io/kind=cluster-operator", "--output=name"])).unwrap();
        self.kills.set(self.kills.get() + deleted.lines().count());
        // The successor would otherwise wait until the lease expires.
        let leases = ["delete", "leases", "--all", "--ignore-not-found", "--namespace", OPERATOR_NAMESPACE];
        run(kubernetes().command("kubectl").args(leases)).unwrap();
    }

    /// Checks that the pods are ready and have owners of these kinds, and that `count` of them run Ottla's broker.
    fn expect_pods(&self, count: usize, owners: [&str; 3]) {
        let pods = PODS.map(|pod| self.namespace.wait(&format!("pod/{pod}"), "ready", is_ready).unwrap());
        let images = pods.each_ref().map(|pod| pod["spec"]["containers"][0]["image"].as_str().unwrap());
        assert_eq!(images.iter().filter(|image| image.contains("broker:")).count(), count, "{images:?}");
        assert_eq!(pods.each_ref().map(|pod| &pod["metadata"]["ownerReferences"][0]["kind"]), owners);
    }

    fn expect_ottla_in_charge(&self) {
        let namespace = &self.namespace;
        assert_eq!(namespace.wait_ready(&kafka()).unwrap()["status"]["clusterId"], CLUSTER_ID);
        self.expect_pods(PODS.len(), OWNERS);
        assert_eq!(
            namespace.ask(&["get", "strimzipodsets,deployments", "--output=name"]).unwrap().trim(),
            "deployment.apps/my-bridge"
        );
        for follower in FOLLOWERS {
            namespace.wait(follower, "adopted for good", |found| progress(found).is_empty()).unwrap();
            namespace.wait_ready(follower).unwrap();
        }
        // Strimzi left both ready, so only a change shows that they are still managed.
        for (resource, spec) in [
            ("kafkatopic/my-topic", json!({"config": {"retention.ms": 86_400_000}})),
            ("kafkauser/my-user", json!({"quotas": {"consumerByteRate": 1_000_000}})),
        ] {
            namespace.patch(resource, &json!({"spec": spec})).unwrap();
            namespace.wait_ready(resource).unwrap();
        }
    }

    /// Returns the values that an adoption must keep.
    fn identity(&self) -> BTreeMap<&'static str, String> {
        let fields = [
            ("secret/my-cluster-cluster-ca-cert", r".data.ca\.crt"),
            ("secret/my-cluster-clients-ca-cert", r".data.ca\.crt"),
            ("secret/my-user", ".data.password"),
            ("kafkatopic/my-topic", ".status.topicId"),
            ("service/my-cluster-kafka-bootstrap", ".spec.clusterIP"),
            ("service/my-connect-api", ".spec.clusterIP"),
            ("persistentvolumeclaims", ".items[*].metadata.uid"),
        ];
        let read = |(resource, path)| {
            let output = format!("--output=jsonpath={{{path}}}");
            (resource, self.namespace.ask(&["get", resource, &output, "--allow-missing-template-keys=false"]).unwrap())
        };
        fields.map(read).into()
    }
}

/// Returns whether a pod is not being replaced. Its readiness would not tell, because probes fail on a busy machine.
fn is_running(pod: &Value) -> bool {
    pod["metadata"]["deletionTimestamp"].is_null() && pod["status"]["phase"] == "Running"
}

fn progress(kafka: &Value) -> &str {
    kafka["metadata"]["annotations"]["ottla.io/adoption"].as_str().unwrap_or_default()
}
