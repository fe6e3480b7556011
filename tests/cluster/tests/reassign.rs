//! Kafka's own tools move partitions between brokers under load. No acknowledged record is lost, and the old replicas
//! are deleted.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;

use anyhow::ensure;
use ottla_test_clients::tool::Tools;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Writers, ledger, until};

const TOPIC: &str = "ledger";
const PARTITIONS: usize = 3;
/// Its records are deleted up to the middle of a batch.
const PURGED: &str = "purged";

/// Kafka's tools, and the location of their input.
struct Administrator {
    tools: Tools,
    bootstrap: String,
    orders: PathBuf,
}

impl Administrator {
    fn run(&mut self, tool: &str, arguments: &[&str]) -> String {
        self.tools.said(tool, &[&["--bootstrap-server", &self.bootstrap], arguments].concat()).unwrap()
    }

    /// Moves each partition to its replicas, and waits until that is complete.
    fn reassign(&mut self, topic: &str, replicas: &[Vec<i32>]) {
        let partitions = replicas.iter().enumerate().map(|(partition, replicas)| {
            format!(r#"{{"topic": "{topic}", "partition": {partition}, "replicas": {replicas:?}}}"#)
        });
        let partitions: Vec<String> = partitions.collect();
        std::fs::write(&self.orders, format!(r#"{{"version": 1, "partitions": [{}]}}"#, partitions.join(", ")))
            .unwrap();
        let orders = self.orders.clone();
        let orders = ["--reassignment-json-file", orders.to_str().unwrap()];
        let said = self.run("reassign-partitions", &[&orders[..], &["--execute"]].concat());
        assert!(said.contains("Successfully started partition reassignment"), "{said}");
        until("the reassignment is complete", || {
            let said = self.run("reassign-partitions", &[&orders[..], &["--verify"]].concat());
            ensure!(said.matches("is completed").count() == replicas.len(), "{said}");
            Ok(Some(()))
        })
        .unwrap();
    }
}

#[test]
fn partitions_move_under_load_and_lose_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create(TOPIC, PARTITIONS as i32, 2, 2).unwrap();
    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0, 0, 1, 2]);
    writers.get_on().unwrap();
    let mut administrator = Administrator {
        tools: Tools::start().unwrap(),
        bootstrap: cluster.brokers()[&1].clone(),
        orders: folder.path().join("orders.json"),
    };

    // Each leader's replica moves to the broker that has none yet.
    let before = cluster.partitions(TOPIC).unwrap();
    let leaving: Vec<i32> = before.iter().map(|partition| partition.leader).collect();
    let moved = before.iter().map(|partition| {
        let new = cluster.ids().into_iter().find(|id| !partition.replicas.contains(id)).unwrap();
        let stays = partition.replicas.iter().find(|id| **id != partition.leader).unwrap();
        vec![new, *stays]
    });
    administrator.reassign(TOPIC, &moved.collect::<Vec<_>>());
    writers.get_on().unwrap();
    for (partition, id) in leaving.into_iter().enumerate() {
        let is_deleted = || Ok(cluster.files_of(id, TOPIC, partition).is_err().then_some(()));
        until(&format!("broker {id} has deleted partition {partition}"), is_deleted).unwrap();
    }

    // Grows from two replicas to three, with each broker the preferred leader of one partition.
    administrator.reassign(TOPIC, &[vec![1, 2, 3], vec![2, 3, 1], vec![3, 1, 2]]);
    writers.get_on().unwrap();
    cluster.wait_until_in_sync(TOPIC).unwrap();
    assert!(administrator.run("reassign-partitions", &["--list"]).contains("No partition reassignments found"));

    // While broker 3 was away another took its leadership.
    cluster.kill_node(3).unwrap();
    writers.get_on().unwrap();
    cluster.start_node(3).unwrap();
    cluster.wait_until_in_sync(TOPIC).unwrap();
    administrator.run("leader-election", &["--election-type", "preferred", "--all-topic-partitions"]);
    until("every broker leads the partition of which it is the first replica", || {
        let leaders: Vec<i32> = cluster.partitions(TOPIC)?.iter().map(|partition| partition.leader).collect();
        ensure!(leaders == [1, 2, 3], "{leaders:?} lead");
        Ok(Some(()))
    })
    .unwrap();
    writers.get_on().unwrap();

    // The first batch that a new replica copies begins before the start of its log.
    cluster.create(PURGED, 1, 1, 1).unwrap();
    let purged = Writers::start(&cluster.brokers(), PURGED, &[0]);
    purged.get_on().unwrap();
    purged.end().unwrap();
    let text = format!(r#"{{"version": 1, "partitions": [{{"topic": "{PURGED}", "partition": 0, "offset": 1}}]}}"#);
    std::fs::write(&administrator.orders, text).unwrap();
    let orders = administrator.orders.display().to_string();
    administrator.run("delete-records", &["--offset-json-file", &orders]);
    let leader = cluster.partitions(PURGED).unwrap()[0].leader;
    administrator.reassign(PURGED, &[vec![1 + leader % 3]]);
    assert_eq!(administrator.run("get-offsets", &["--topic", PURGED, "--time", "earliest"]).trim(), "purged:0:1");

    let written = writers.end().unwrap();
    for partition in 0..PARTITIONS {
        let mut leader = Leader::of(cluster.brokers(), TOPIC, partition);
        ledger::check(&mut leader, TOPIC, partition, &written).unwrap();
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}
