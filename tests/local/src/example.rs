//! The smallest cluster with a topic, whose records are numbers.

// This is test code, so it may panic.
#![allow(clippy::unwrap_used, clippy::missing_panics_doc)]

use std::collections::BTreeSet;
use std::io::Write;
use std::process::Stdio;

use ottla_test_scenarios::{Driver, checkout};

use crate::Local;
use crate::local::wait;

/// The cluster.
pub const KAFKA: &str = "kafka/my-cluster";
/// Its topic.
pub const TOPIC: &str = "kafkatopic/my-topic";

/// Reads a manifest of the scenario scripts.
pub fn manifest(name: &str) -> String {
    std::fs::read_to_string(checkout().join("tests/scenarios/manifests").join(name)).unwrap()
}

/// Returns a folder with the manifests of a single-node cluster and its topic.
pub fn cluster() -> Local {
    let local = Local::new();
    write_cluster(&local);
    local
}

/// Writes the manifests of the cluster and its topic.
pub fn write_cluster(local: &Local) {
    local.write("kafka.yaml", &manifest("kafka.yaml")).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
}

/// Runs the cluster, and returns once it is ready.
pub fn start(local: &Local) {
    local.up().unwrap();
    // Until the first pass has finished, `ottla get` shows the previous run's statuses.
    let are_ready = || {
        let nodes = Driver::nodes(local)?;
        Ok((!nodes.is_empty() && nodes.values().all(|node| node.is_ready)).then_some(()))
    };
    wait("the nodes are ready", are_ready).unwrap();
    await_ready(local);
}

/// Waits until the cluster and the topic are ready.
pub fn await_ready(local: &Local) {
    local.await_condition(KAFKA, "Ready", "").unwrap();
    local.await_condition(TOPIC, "Ready", "").unwrap();
}

/// Writes numbers to the topic.
pub fn produce(local: &Local, arguments: &[&str], numbers: std::ops::Range<u32>) {
    let mut command = local.command(&[&["produce", "my-topic"], arguments].concat()).unwrap();
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let lines: String = numbers.map(|number| format!("{number}\n")).collect();
    child.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Reads the numbers in the topic, and checks that there are no duplicates.
pub fn consume(local: &Local, arguments: &[&str]) -> BTreeSet<u32> {
    let text = local.said(&[&["consume", "my-topic", "--end"], arguments].concat());
    let text = text.unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
    let numbers: BTreeSet<u32> = text.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(numbers.len(), text.lines().count(), "a record is there twice");
    numbers
}
