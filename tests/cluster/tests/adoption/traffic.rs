//! Runs `Traffic.java`, and checks its topics.

use std::path::Path;
use std::time::Duration;

use ottla_harness::java::{self, Jars};
use ottla_harness::process::Process;
use ottla_test_cluster::committed::Position;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, TIMEOUT, questions, until};

pub(crate) const TOPICS: [&str; 3] = ["source", "middle", "sink"];
pub(crate) const PARTITIONS: usize = 3;

/// How much the clients demand.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clients {
    /// A delivery timeout of five minutes, which a busy machine does not exceed.
    Patient,
    /// A delivery timeout of 30 s, and also a share group if the cluster has that feature.
    Strict,
}

pub(crate) struct Traffic {
    clients: Process,
}

impl Traffic {
    pub(crate) fn start(cluster: &mut Cluster, clients: Clients) -> Traffic {
        for topic in TOPICS {
            cluster.create(topic, PARTITIONS as i32, 3, 2).unwrap();
        }
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/adoption/Traffic.java");
        let mut command = java::compiled(Jars::Kafka, &[source], "Traffic").unwrap();
        command.arg(cluster.brokers().into_values().collect::<Vec<_>>().join(","));
        let levels = crate::levels(cluster).remove(0);
        let is_strict = clients == Clients::Strict;
        command
            .arg(if is_strict { "30000" } else { "300000" })
            .arg(cluster.folder().join("stop"))
            .arg((is_strict && levels.contains_key("share.version")).to_string())
            .arg(if levels.contains_key("group.version") { "consumer" } else { "classic" });
        let clients = Process::start("the clients", &mut command, &cluster.folder().join("clients.log")).unwrap();
        let mut traffic = Traffic { clients };
        traffic.wait_for_progress(cluster);
        traffic
    }

    /// Waits until a record that is written from now on has passed through both groups, in every partition.
    pub(crate) fn wait_for_progress(&mut self, cluster: &Cluster) {
        let written = self.read(cluster, "source", 0, 0).committed;
        for partition in 0..PARTITIONS {
            self.read(cluster, "sink", partition, written + 1);
        }
    }

    /// Stops writing, and checks that every replica has every record once and in order. Returns a summary.
    pub(crate) fn end(mut self, cluster: &Cluster) -> String {
        std::fs::write(cluster.folder().join("stop"), "").unwrap();
        self.clients.wait_for_output(" ms at most", TIMEOUT).unwrap();
        let output = self.clients.output();
        let summary = output.lines().find_map(|line| line.strip_prefix("written ")).unwrap();
        let (count, slowest) = summary.split_once(' ').unwrap();
        let (count, mut aborted): (usize, usize) = (count.parse().unwrap(), 0);
        for topic in TOPICS {
            for partition in 0..PARTITIONS {
                let position = self.read(cluster, topic, partition, count);
                assert_eq!(position.committed, count, "{topic}-{partition}");
                aborted += position.aborted;
                until(&format!("the replicas of {topic}-{partition} are equal"), || {
                    let logs = cluster.brokers().into_keys().map(|id| cluster.files_of(id, topic, partition));
                    let logs = logs.collect::<Result<Vec<_>, _>>()?;
                    Ok(logs.iter().all(|log| *log == logs[0]).then_some(()))
                })
                .unwrap();
            }
        }
        assert!(0 < aborted, "no transaction was aborted");
        let committed = count * PARTITIONS * TOPICS.len();
        format!("{committed} records exactly once, {aborted} aborted, no client error, delivery took {slowest}")
    }

    /// Reads a partition from its start until it has `count` committed records and no more are available.
    fn read(&mut self, cluster: &Cluster, topic: &str, partition: usize, count: usize) -> Position {
        let (mut leader, mut position) = (Leader::of(cluster.brokers(), topic, partition), Position::default());
        until(&format!("{topic}-{partition} has {count} committed records"), || {
            assert!(self.clients.ended()?.is_none(), "a client saw an error:\n{}", self.clients.last_lines());
            let fetched = leader.ask(|peer| questions::fetch_stable(peer, topic, partition, position.offset))?;
            position.read(&fetched).unwrap_or_else(|error| panic!("{topic}-{partition}: {error}"));
            if position.committed < count {
                std::thread::sleep(Duration::from_millis(100));
            }
            Ok((count <= position.committed && fetched.bytes.is_empty()).then_some(position))
        })
        .unwrap()
    }
}
