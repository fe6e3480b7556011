//! Replication scenarios as scripts. Each file in `scenarios/` has commands to a cluster (`> …`), each followed by its
//! outcome. The scripts explain the protocol by example and run as tests.
//! `OTTLA_ACCEPT=1 cargo test -p ottla-simulation --test cluster scenarios` rewrites the outcomes; review the diff.
//!
//! All invariants of the simulation are checked while they run.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_metadata::image::Partition;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::cluster::{Cluster, Death, Layout, Voting};
use ottla_vocabulary::{Duration, NodeId, PartitionIndex, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    AlterPartitionReassignmentsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode,
    ProduceRequest, ProduceResponse, Records,
};

const TOPIC: &str = "flights";
const PARTITION: &str = "flights-0";

#[test]
fn scenarios_come_out_as_written() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/scenarios");
    let mut files: Vec<PathBuf> = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(!files.is_empty());
    for file in files {
        let written = std::fs::read_to_string(&file).unwrap();
        let happened = run(&written);
        if std::env::var_os("OTTLA_ACCEPT").is_some() {
            std::fs::write(&file, &happened).unwrap();
        } else {
            assert!(happened == written, "{} comes out as\n{happened}", file.display());
        }
    }
}

/// Runs the commands of a script and returns the script with the actual outcomes.
fn run(script: &str) -> String {
    let mut stage = Stage::new();
    let mut text = String::new();
    for line in script.lines() {
        if line.starts_with('#') || line.is_empty() {
            writeln!(text, "{line}").unwrap();
        } else if let Some(command) = line.strip_prefix("> ") {
            writeln!(text, "{line}").unwrap();
            stage.execute(command);
            for happened in stage.happened.drain(..) {
                writeln!(text, "  {happened}").unwrap();
            }
        }
    }
    text
}

/// A cluster of three controllers and four brokers, with the state last reported.
struct Stage {
    cluster: Cluster,
    controller: Option<(i32, usize)>,
    partition: Option<Arc<Partition>>,
    log_ends: BTreeMap<usize, i64>,
    happened: Vec<String>,
}

impl Stage {
    fn new() -> Stage {
        let layout = Layout { controllers: 3, brokers: 4, is_combined: true, voting: Voting::Named };
        let mut cluster = Cluster::new(layout, 1);
        cluster.start_all();
        let are_ready = |cluster: &Cluster| {
            let brokers = cluster.newest_image().map_or(0, |image| image.cluster.brokers.len());
            brokers == 4 && (0..4).all(|place| cluster.serves(place))
        };
        assert!(cluster.until(30_000, are_ready).unwrap());
        let mut stage =
            Stage { cluster, controller: None, partition: None, log_ends: BTreeMap::new(), happened: Vec::new() };
        stage.observe();
        stage.happened.clear();
        stage
    }

    fn execute(&mut self, command: &str) {
        let words: Vec<&str> = command.split_whitespace().collect();
        match words[..] {
            ["create", replicas] => self.create(&nodes(replicas)),
            ["produce", value] => self.produce(value, None, -1, BatchOptions::default()),
            ["produce", value, "to", node] => self.produce(value, Some(place(node)), -1, BatchOptions::default()),
            ["produce", value, "to", node, "acks=1"] => {
                self.produce(value, Some(place(node)), 1, BatchOptions::default());
            }
            ["produce", value, "to", node, "idempotently"] => {
                self.produce(value, Some(place(node)), -1, first_batch_of_producer(value));
            }
            ["delete", "records", "on", node] => self.delete_records(place(node)),
            ["reassign", replicas] => self.reassign(&nodes(replicas)),
            ["kill", "controller"] => {
                let place = self.controller.expect("one leads the controllers").1;
                self.happened.push(format!("node {} is killed", place + 1));
                self.cluster.end(place, Death::Kill);
            }
            ["kill", node] => self.cluster.end(place(node), Death::Kill),
            ["start", "all"] => self.cluster.start_all(),
            ["start", node] => self.cluster.start(place(node)),
            ["isolate", node] => self.isolate(place(node)),
            ["heal"] => self.cluster.heal(),
            ["wait", seconds, "s"] => self.wait(seconds.parse::<u64>().unwrap() * 1000),
            ["show", "logs"] => self.show_logs(),
            ["show", "quorum"] => self.show_quorum(),
            _ => panic!("there is no command {command:?}"),
        }
    }

    /// Advances time and reports the changes.
    fn wait(&mut self, millis: u64) {
        let end = self.cluster.now().instant + Duration::from_millis(millis);
        while self.cluster.now().instant < end {
            self.cluster.pass(1).unwrap(); // a log is cut and filled again within a few
            self.observe();
        }
    }

    fn observe(&mut self) {
        let quorum = |place: usize| Some(self.cluster.node(place)?.controller.metrics());
        let active = (0..4).filter_map(|place| Some((quorum(place).filter(|quorum| quorum.is_active)?.epoch, place)));
        let active = active.max();
        if let Some((epoch, place)) = active.filter(|_| active > self.controller) {
            self.controller = active;
            self.happened.push(format!("node {} leads the controllers in epoch {epoch}", place + 1));
        }
        for place in 0..4 {
            let topic = self.cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC));
            let Some(topic) = topic.map(|topic| topic.id) else { break };
            let measures =
                self.cluster.node(place).and_then(|node| node.replicas.partition_metrics(topic, PartitionIndex(0)));
            let Some(end) = measures.map(|measures| measures.log_end.0) else { continue };
            let before = self.log_ends.insert(place, end).unwrap_or(0);
            if end < before {
                self.happened.push(format!("node {} cuts its log back from {before} to {end}", place + 1));
            }
        }
        let image = self.cluster.newest_image();
        let topic = image.and_then(|image| image.topics.by_text(TOPIC));
        let partition = topic.and_then(|topic| topic.partition(PartitionIndex(0))).cloned();
        let tell = |partition: &Option<Arc<Partition>>| partition.as_ref().map(|partition| describe(partition));
        // The script omits some fields, such as the directories, so changes to those are not reported.
        self.happened.extend(tell(&partition).filter(|now| Some(now) != tell(&self.partition).as_ref()));
        self.partition = partition;
    }

    fn create(&mut self, replicas: &[i32]) {
        let assignment =
            CreatableReplicaAssignment { partition_index: 0, broker_ids: replicas.iter().copied().collect() };
        let in_sync_min = CreatableTopicConfig { name: "min.insync.replicas".into(), value: Some("2".into()) };
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![assignment].into(),
            configs: vec![in_sync_min].into(),
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        self.cluster.ask(0, &request, 7, 10_000).unwrap().expect("the topic is created");
        self.wait(1000);
    }

    fn produce(&mut self, value: &str, to: Option<usize>, acks: i16, options: BatchOptions) {
        let leader = self.partition.as_ref().and_then(|partition| partition.leader);
        let Some(place) = to.or(leader.map(|leader| leader.0 as usize - 1)) else {
            self.happened.push("nobody leads the partition".to_owned());
            return;
        };
        let topic = self.cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC)).unwrap().id.0;
        let mut builder = BatchBuilder::new(options);
        builder.push(self.cluster.now().wall, None, Some(value.as_bytes()), &[]);
        let batch = builder.finish().unwrap();
        let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { topic_id: topic, partition_data: vec![data].into(), ..Default::default() };
        let request =
            ProduceRequest { acks, timeout_ms: 1500, topic_data: vec![topic].into(), ..ProduceRequest::default() };
        let Some(bytes) = self.cluster.ask(place, &request, 13, 3000).unwrap() else {
            self.happened.push(format!("node {} does not answer", place + 1));
            return;
        };
        let response: ProduceResponse<'_> = self.cluster.read(&bytes, 13).unwrap();
        let reported = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap();
        self.happened.push(match ErrorCode::from_code(reported.error_code) {
            ErrorCode::None => format!("node {} acknowledges {value} at offset {}", place + 1, reported.base_offset),
            code => format!("node {} answers {}", place + 1, code.name()),
        });
        self.observe();
    }

    /// Deletes all committed records.
    fn delete_records(&mut self, place: usize) {
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: -1 }].into();
        let topics = vec![DeleteRecordsTopic { name: TOPIC.into(), partitions }].into();
        let request = DeleteRecordsRequest { topics, timeout_ms: 1500 };
        let bytes = self.cluster.ask(place, &request, 2, 3000).unwrap().expect("the node answers");
        let response: DeleteRecordsResponse<'_> = self.cluster.read(&bytes, 2).unwrap();
        let reported = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        assert_eq!(reported.error_code, 0);
        self.happened.push(format!("the log starts at offset {}", reported.low_watermark));
    }

    fn reassign(&mut self, replicas: &[i32]) {
        let replicas = Some(replicas.iter().copied().collect());
        let partition = ReassignablePartition { partition_index: 0, replicas };
        let topic = ReassignableTopic { name: TOPIC.into(), partitions: vec![partition].into() };
        let request = AlterPartitionReassignmentsRequest { topics: vec![topic].into(), ..Default::default() };
        self.cluster.ask(0, &request, 1, 5000).unwrap().expect("the reassignment begins");
        self.observe();
    }

    fn isolate(&mut self, place: usize) {
        for other in (0..4).filter(|other| *other != place) {
            self.cluster.cut(place, other, true);
            self.cluster.cut(other, place, true);
        }
    }

    /// Shows each replica's records with their leader epochs. The bar marks the replica's high watermark.
    fn show_logs(&mut self) {
        for place in 0..4 {
            let stored = self.cluster.stored(place, PARTITION);
            let topic = self.cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC)).unwrap().id;
            let node = self.cluster.node(place);
            let Some(measures) = node.and_then(|node| node.replicas.partition_metrics(topic, PartitionIndex(0))) else {
                continue;
            };
            let committed = measures.high_watermark.0;
            let mut line = format!("node {}:", place + 1);
            for record in &stored {
                let bar = if record.offset == committed { " |" } else { "" };
                write!(line, "{bar} {}@{}", String::from_utf8_lossy(&record.value), record.epoch).unwrap();
            }
            if stored.len() as i64 == committed {
                line.push_str(" |");
            }
            self.happened.push(line);
        }
    }

    fn show_quorum(&mut self) {
        for place in 0..3 {
            let quorum = self.cluster.node(place).map(|node| node.controller.metrics());
            self.happened.push(match quorum {
                Some(quorum) => {
                    let leader = quorum.leader.map_or("nobody".to_owned(), |leader| format!("node {leader}"));
                    format!("node {} is {} in epoch {} of {leader}", place + 1, quorum.state, quorum.epoch)
                }
                None => format!("node {} is down", place + 1),
            });
        }
    }
}

/// Each value has a producer of its own, so that the same value is a retry.
fn first_batch_of_producer(value: &str) -> BatchOptions {
    BatchOptions {
        producer_id: ProducerId(value.as_bytes()[0].into()),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        ..BatchOptions::default()
    }
}

fn place(node: &str) -> usize {
    node.parse::<usize>().unwrap() - 1
}

fn nodes(text: &str) -> Vec<i32> {
    text.split('+').map(|node| node.parse().unwrap()).collect()
}

fn describe(partition: &Partition) -> String {
    let list = |nodes: &[NodeId]| nodes.iter().map(|node| node.0.to_string()).collect::<Vec<_>>().join(" ");
    let leader = partition.leader.map_or("nobody leads".to_owned(), |leader| format!("node {leader} leads"));
    let mut text = format!(
        "{PARTITION}: {leader} in epoch {}, in sync {}, replicas {}",
        partition.leader_epoch,
        list(&partition.isr),
        list(&partition.replicas)
    );
    for (what, nodes) in
        [("eligible", &partition.elr), ("adding", &partition.adding), ("removing", &partition.removing)]
    {
        if !nodes.is_empty() {
            write!(text, ", {what} {}", list(nodes)).unwrap();
        }
    }
    text
}
