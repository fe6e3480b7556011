//! Compares the numbers in panels with a known cluster: three controllers, three brokers, and a topic of six partitions.
//! The roles are separate, as in Strimzi's examples, so that a metric from the wrong role changes a sum.

use anyhow::{Context, Result, ensure};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, leader, until, writers};
use serde_json::json;

use crate::chart;
use crate::prometheus::{Prometheus, Target};

/// An expression or the place of one of our queries, with its values before and after a broker has stopped.
type Case = (&'static str, [&'static [f64]; 2]);

const PANELS: [Case; 11] = [
    ("ottla-cluster: Active brokers: brokers", [&[3.0], &[2.0]]),
    ("ottla-cluster: Fenced brokers: brokers", [&[0.0], &[1.0]]),
    ("ottla-cluster: Offline partitions: partitions", [&[0.0], &[0.0]]),
    ("ottla-cluster: Under min ISR: partitions", [&[0.0], &[0.0]]),
    ("ottla-cluster: Under-replicated: partitions", [&[0.0], &[6.0]]),
    ("ottla-cluster: Failed disks: disks", [&[0.0], &[0.0]]),
    ("ottla-cluster: Replicas: {{pod}}", [&[6.0; 3], &[6.0; 2]]),
    ("ottla-kraft: Active controllers: controllers", [&[1.0], &[1.0]]),
    ("ottla-kraft: Topics: topics", [&[1.0], &[1.0]]),
    ("ottla-kraft: Partitions: partitions", [&[6.0], &[6.0]]),
    ("ottla-kraft: Roles in the quorum: {{pod}} {{current_state}}", [&[1.0; 6], &[1.0; 5]]),
];

/// The first row of Strimzi's Kafka dashboard, which begins with Brokers Online.
const STRIMZI: [Case; 7] = [
    ("count(kafka_server_replicamanager_leadercount)", [&[3.0], &[2.0]]),
    ("sum(kafka_controller_kafkacontroller_activecontrollercount)", [&[1.0], &[1.0]]),
    ("sum(kafka_server_replicamanager_partitioncount)", [&[18.0], &[12.0]]),
    ("sum(kafka_server_replicamanager_underreplicatedpartitions)", [&[0.0], &[6.0]]),
    ("sum(kafka_cluster_partition_atminisr)", [&[0.0], &[6.0]]),
    ("sum(kafka_cluster_partition_underminisr)", [&[0.0], &[0.0]]),
    ("sum(kafka_controller_kafkacontroller_offlinepartitionscount)", [&[0.0], &[0.0]]),
];

#[test]
fn panels_show_the_numbers_of_a_known_cluster() {
    let shape = Shape::Separate { controllers: 3, brokers: 3 };
    let mut cluster = Cluster::start_with(shape, |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    let prometheus = scrape(&cluster);
    cluster.create("orders", 6, 3, 2).unwrap();
    cluster.wait_until_in_sync("orders").unwrap();
    await_cases(&prometheus, 0);
    a_frozen_follower_shows_as_remote_time(&mut cluster, &prometheus);
    cluster.end_node(6).unwrap();
    await_cases(&prometheus, 1);
}

fn a_frozen_follower_shows_as_remote_time(cluster: &mut Cluster, prometheus: &Prometheus) {
    let partition = cluster.partitions("orders").unwrap().remove(0);
    let follower = *partition.replicas.iter().find(|id| **id != partition.leader).unwrap();
    let mut peer = leader::connect_patiently(&cluster.brokers()[&partition.leader]).unwrap();
    // The controller answers this, and the broker that forwards it counts the error.
    until("a controller refuses the topic", || {
        let error = questions::create(&mut peer, "wide", 1, 9, 1).unwrap_err();
        ensure!(error.to_string().contains("replication factor"), "{error}");
        Ok(Some(()))
    })
    .unwrap();
    until("the log is open", || questions::fetch(&mut peer, "orders", 0, 0).map(Some)).unwrap();
    cluster.pause_node(follower).unwrap();
    let (code, _) = questions::produce(&mut peer, "orders", 0, Acks::All, &writers::stray().unwrap()).unwrap();
    assert_eq!(code.name(), "REQUEST_TIMED_OUT");
    cluster.resume_node(follower).unwrap();
    until("the panels show the produce", || {
        let phase = |name: &str| {
            let values = values(prometheus, &panel(&format!("ottla-cluster: Produce by phase: {name}")))?;
            values.first().copied().context("no data")
        };
        for other in ["request queue", "local", "response queue", "response send"] {
            ensure!(phase(other)? < phase("remote")?, "{other} is the longest phase");
        }
        ensure!(1000.0 < phase("remote")? && phase("throttle")? <= 0.0, "the request's timeout is two seconds");
        let errors = r#"kafka_network_requestmetrics_errors_total{request="Produce"}"#;
        let forwarded =
            r#"kafka_network_requestmetrics_errors_total{request="CreateTopics",error="INVALID_REPLICATION_FACTOR"}"#;
        ensure!(
            values(prometheus, errors)? == [1.0] && !values(prometheus, forwarded)?.is_empty(),
            "errors are missing"
        );
        Ok(Some(()))
    })
    .unwrap();
}

/// Starts a Prometheus that sees the nodes as the pods of a cluster.
fn scrape(cluster: &Cluster) -> Prometheus {
    let labels = json!({
        "app.kubernetes.io/managed-by": "ottla-operator",
        "strimzi.io/kind": "Kafka",
        "strimzi.io/cluster": "shop",
    });
    let pod = |id: i32| {
        let metadata = json!({"name": format!("shop-{id}"), "namespace": "kafka", "labels": labels});
        (id, json!({"metadata": metadata, "spec": {"containers": [{"name": "kafka"}]}}))
    };
    let pods: Vec<_> = cluster.ids().into_iter().map(pod).collect();
    let targets = pods.iter().map(|(id, pod)| Target {
        pod,
        port: "tcp-prometheus",
        address: cluster.metrics_address(*id).to_owned(),
    });
    let prometheus = Prometheus::start();
    prometheus.discover(&targets.collect::<Vec<_>>());
    prometheus
}

fn await_cases(prometheus: &Prometheus, stopped_brokers: usize) {
    let ours = PANELS.map(|(place, expected)| (panel(place), expected));
    let theirs = STRIMZI.map(|(expression, expected)| (expression.to_owned(), expected));
    until("the panels show the cluster", || {
        let mut wrong = Vec::new();
        for (expression, expected) in ours.iter().chain(&theirs) {
            let shown = values(prometheus, expression)?;
            if shown != expected[stopped_brokers] {
                wrong.push(format!("{expression} is {shown:?}, not {:?}", expected[stopped_brokers]));
            }
        }
        ensure!(wrong.is_empty(), "{wrong:#?}");
        Ok(Some(()))
    })
    .unwrap();
}

/// Returns the expression of one of our queries, for all nodes of the cluster.
fn panel(place: &str) -> String {
    let mut queries = chart::dashboards().into_iter().flat_map(|dashboard| dashboard.queries);
    let query = queries.find(|query| query.place == place).unwrap_or_else(|| panic!("there is no query {place}"));
    query.expression.replace("$namespace", "kafka").replace("$cluster", "shop").replace("$pod", ".+")
}

fn values(prometheus: &Prometheus, expression: &str) -> Result<Vec<f64>> {
    Ok(prometheus.samples(expression)?.into_iter().map(|(_, value)| value).collect())
}
