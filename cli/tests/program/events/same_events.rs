//! Causes the same events in Apache Kafka and in our node, and compares their logs.

use std::path::Path;

use ottla_harness::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use ottla_harness::java::{self, Jars};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_harness::ports;
use ottla_test_cluster::until;

const SETTINGS: [&str; 9] = [
    "ottla.log.levels=info",
    "offsets.topic.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    "group.min.session.timeout.ms=100",
    "broker.session.timeout.ms=600000",
    "replica.lag.time.max.ms=1000",
    "auto.leader.rebalance.enable=false",
];

#[test]
#[ignore = "needs java"]
fn the_log_has_the_events_that_apache_kafka_logs() {
    let folder = tempfile::tempdir().unwrap();
    let setup = Setup { properties: SETTINGS.map(str::to_owned).into(), ..Setup::default() };
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/program/events");
    let mut driver = java::compiled(Jars::Kafka, &[files.join("SameEvents.java")], "SameEvents").unwrap();
    let node = OttlaBroker::start_configured(&folder.path().join("ours"), &setup.properties).unwrap();
    let [port, controller] = ports::free().unwrap();
    let properties = folder.path().join("server.properties");
    std::fs::write(&properties, render_properties(port, controller, &folder.path().join("theirs"), &setup)).unwrap();
    driver.arg(properties).arg(CLUSTER_ID).args([port, controller].map(|port| format!("127.0.0.1:{port}")));
    let output = driver.arg(&node.bootstrap).arg(&node.controller).output().unwrap();
    let kafka_log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{kafka_log}\n{}", String::from_utf8_lossy(&output.stdout));

    for row in include_str!("lines.txt").lines().filter(|row| !row.is_empty() && !row.starts_with('#')) {
        let (theirs, ours) = row.split_once("=>").unwrap();
        assert!(has_line(&kafka_log, theirs), "no line of Kafka has {theirs}:\n{kafka_log}");
        let found = until("the line is logged", || Ok(has_line(&node.logs(), ours).then_some(())));
        assert!(found.is_ok(), "no line has {ours}:\n{}", node.logs());
    }
}

fn has_line(log: &str, parts: &str) -> bool {
    log.lines().any(|line| parts.split('…').all(|part| line.contains(part.trim())))
}
