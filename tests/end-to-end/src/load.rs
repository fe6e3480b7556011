//! Produces records to a multi-node cluster during a disruption, and checks afterwards that no acknowledged record is
//! missing.

// This is test code, so it may panic.
#![allow(clippy::unwrap_used, clippy::missing_panics_doc)]

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ottla_test_clients::Record;
use serde_json::Value;

use crate::kubernetes::{kubernetes, run};
use crate::namespace::{CLUSTER, Namespace};

/// A topic with three partitions on three brokers, which survives the loss of any one.
pub const TOPIC: &str = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\n\
                     metadata: {name: my-topic, labels: {strimzi.io/cluster: my-cluster}}\n\
                     spec: {partitions: 3, replicas: 3, config: {min.insync.replicas: 2}}\n";

/// How many records are written at once.
const BATCH: usize = 100;

/// Returns the Kafka resource's name for kubectl.
pub fn kafka() -> String {
    format!("kafka/{CLUSTER}")
}

/// Returns the pods of the cluster by name.
pub fn pods(namespace: &Namespace) -> BTreeMap<String, Value> {
    let list = namespace.get("pods").unwrap();
    let items = list["items"].as_array().cloned().unwrap_or_default();
    let of_cluster = items.into_iter().filter(|pod| pod["metadata"]["labels"]["strimzi.io/cluster"] == CLUSTER);
    of_cluster.map(|pod| (pod["metadata"]["name"].as_str().unwrap().to_owned(), pod)).collect()
}

/// Returns the uids of the cluster's pods.
pub fn uids(namespace: &Namespace) -> BTreeSet<String> {
    pods(namespace).values().map(|pod| pod["metadata"]["uid"].to_string()).collect()
}

/// Produces continuously while `act` runs, and returns the acknowledged values.
pub fn writing(namespace: &Namespace, bootstrap: &str, act: impl FnOnce()) -> BTreeSet<String> {
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut acknowledged = BTreeSet::new();
            while !is_done.load(Ordering::Relaxed) {
                let first = acknowledged.len();
                let values: Vec<String> = (first..first + BATCH).map(|number| format!("record {number}")).collect();
                let record = |value: &String| Record { value: Some(value.clone()), ..Record::default() };
                let records: Vec<Record> = values.iter().map(record).collect();
                // Fails if any record is rejected.
                namespace.produce(bootstrap, "my-topic", &records).unwrap();
                acknowledged.extend(values);
            }
            acknowledged
        });
        let acted = std::panic::catch_unwind(std::panic::AssertUnwindSafe(act));
        is_done.store(true, Ordering::Relaxed);
        let acknowledged = writer.join().unwrap();
        acted.unwrap();
        acknowledged
    })
}

/// Waits until all nodes resolve. The cluster's DNS caches negative answers for up to 30 s.
pub fn await_names(namespace: &Namespace) {
    let deadline = Instant::now() + Duration::from_secs(60);
    for (pod, _) in pods(namespace).iter().filter(|(_, pod)| pod["spec"]["subdomain"].is_string()) {
        let name = format!("{pod}.{CLUSTER}-kafka-brokers.{}.svc", namespace.name());
        let mut lookup = Command::new("getent");
        lookup.args(["hosts", &name]);
        while let Err(error) = run(kubernetes().within(&lookup)) {
            assert!(Instant::now() < deadline, "{name} stays unknown: {error:#}");
        }
    }
}

/// Checks that every acknowledged record is read exactly once.
pub fn check_all_there(namespace: &Namespace, bootstrap: &str, acknowledged: &BTreeSet<String>) {
    await_names(namespace);
    let read = namespace.consume(bootstrap, "my-topic", "checkers", acknowledged.len()).unwrap();
    let values: BTreeSet<String> = read.into_iter().filter_map(|record| record.value).collect();
    assert_eq!(values, *acknowledged);
}
