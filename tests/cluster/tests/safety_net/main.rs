//! The trash and the audit trail, as other projects' programs see them. `cargo xtask long safety-net` runs the ignored tests.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod figures;

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use anyhow::Result;
use ottla_harness::process;
use ottla_test_clients::place::said;
use ottla_test_clients::{Client, tool};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::writers::{BATCH_RECORDS, value};
use ottla_test_cluster::{Cluster, Program, Shape, Writers, ledger, questions, until};

const TOPIC: &str = "orders";
const OFFSETS: &str = "__consumer_offsets";
const TRAIL: &str = "__ottla_audit";

const PROPERTIES: &[&str] = &[
    "ottla.audit.enable=true",
    "ottla.trash.retention.ms=86400000",
    "ottla.trash.disk.used.percent.max=100",
    "auto.create.topics.enable=false",
    "offsets.topic.num.partitions=1",
    "log.segment.delete.delay.ms=1000",
];
const ONE_REPLICA: &str = "offsets.topic.replication.factor=1";

#[test]
#[ignore = "cargo xtask long safety-net"]
fn a_topic_that_is_deleted_under_load_comes_back_after_a_restart_and_a_lost_disk() {
    let mut cluster = start(Shape::Separate { controllers: 1, brokers: 3 }, &[]);
    let address = bootstrap(&cluster);
    cluster.create(TOPIC, 3, 3, 2).unwrap();
    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0, 1, 2]);
    let mut consumed = Client::Java.consume(&address, TOPIC, "billing", 1000).unwrap();
    writers.get_on().unwrap();
    // The group's saved offsets have only one copy, so the disk that is lost is another leader's.
    let coordinator = cluster.partitions(OFFSETS).unwrap()[0].leader;
    let lost = cluster.partitions(TOPIC).unwrap().iter().map(|one| one.leader).find(|id| *id != coordinator).unwrap();
    delete(&cluster, TOPIC);
    let written = writers.end().unwrap();
    until("the topic can be restored", || ottla(&cluster, &["topics", "restore", TOPIC, "--dry-run"]).map(Some))
        .unwrap();

    cluster.ids().into_iter().for_each(|id| cluster.kill_node(id).unwrap());
    cluster.ids().into_iter().for_each(|id| cluster.start_node(id).unwrap());
    cluster.wait_until_in_sync(OFFSETS).unwrap();
    cluster.wait_until_in_sync(TRAIL).unwrap();
    cluster.kill_node(lost).unwrap();
    cluster.replace_disk(lost).unwrap();
    cluster.start_node(lost).unwrap();
    cluster.wait_until_in_sync(OFFSETS).unwrap();
    ottla(&cluster, &["topics", "restore", TOPIC]).unwrap();

    let dump =
        said(Command::new("kcat").args(["-C", "-e", "-q", "-b", &address, "-t", TOPIC, "-f", "%p %o %s\n"])).unwrap();
    let dumped: BTreeSet<String> = dump.lines().map(str::to_owned).collect();
    for (writer, one) in written.iter().enumerate() {
        for (number, offset) in one.batches.iter().flat_map(|base| (*base..).take(BATCH_RECORDS)).enumerate() {
            let line = format!("{} {offset} {}", one.partition, value(writer, number));
            assert!(dumped.contains(&line), "kcat lacks {line}");
        }
        ledger::check(&mut Leader::of(cluster.brokers(), TOPIC, one.partition), TOPIC, one.partition, &written)
            .unwrap();
    }
    let rest = dumped.len() - consumed.len();
    consumed.extend(Client::Java.consume(&address, TOPIC, "billing", rest).unwrap());
    assert_eq!(consumed.len(), dumped.len(), "the group has repeated records");
    let lines = consumed.into_iter().map(|one| format!("{} {} {}", one.partition, one.offset, one.value.unwrap()));
    assert!(BTreeSet::from_iter(lines) == dumped, "the group has not continued in place");

    await_event(&cluster, r#""action":"delete","kind":"topic""#);
    let trail = ottla(&cluster, &["audit", "--topic", TOPIC]).unwrap();
    assert_eq!(
        trail.lines().filter(|line| line.contains("Deleted") && line.contains("ANONYMOUS")).count(),
        1,
        "{trail}"
    );
    println!("safety-net: {} records were restored", dumped.len());
}

/// Apache Kafka serves a node's directory, and erases its trash.
#[test]
fn apache_kafka_starts_on_trash_and_authors() {
    let mut cluster = start(Shape::Combined(1), &[ONE_REPLICA]);
    let [deleted, kept] = [TOPIC, "kept"].map(|topic| {
        cluster.create(topic, 1, 1, 1).unwrap();
        Writers::start(&cluster.brokers(), topic, &[0])
    });
    Client::Java.consume(&bootstrap(&cluster), TOPIC, "billing", 10).unwrap();
    deleted.end().unwrap();
    delete(&cluster, TOPIC);
    await_event(&cluster, r#""action":"delete","kind":"topic""#);
    until("the topic can be restored", || ottla(&cluster, &["topics", "restore", TOPIC, "--dry-run"]).map(Some))
        .unwrap();
    cluster.end_node(1).unwrap();
    assert_eq!(trash_folders(&cluster), 2, "the topic and its replica have one each");

    let file = cluster.folder().join("node-1/server.properties");
    let properties = fs::read_to_string(&file).unwrap();
    fs::write(&file, Vec::from_iter(properties.lines().filter(|line| !line.starts_with("ottla."))).join("\n")).unwrap();
    cluster.start_as(1, Program::ApacheKafka).unwrap();
    cluster.wait_until_in_sync("kept").unwrap();
    until("the trash is erased", || Ok((trash_folders(&cluster) == 0).then_some(()))).unwrap();
    cluster.create(TOPIC, 1, 1, 1).unwrap();
    assert_eq!(ledger::check(&mut Leader::of(cluster.brokers(), TOPIC, 0), TOPIC, 0, &[]).unwrap(), 0);
    kept.get_on().unwrap();
    ledger::check(&mut Leader::of(cluster.brokers(), "kept", 0), "kept", 0, &kept.end().unwrap()).unwrap();
    await_event(&cluster, r#""action":"delete","kind":"topic""#);
    assert_eq!(cluster.complaints(), [""; 0]);
}

fn start(shape: Shape, more: &[&str]) -> Cluster {
    let properties = |_| PROPERTIES.iter().chain(more).map(|line| (*line).to_owned()).collect();
    let mut cluster = Cluster::start_with(shape, properties).unwrap();
    cluster.wait_until_in_sync(TRAIL).unwrap();
    cluster
}

fn bootstrap(cluster: &Cluster) -> String {
    Vec::from_iter(cluster.brokers().into_values()).join(",")
}

/// Deletes a topic with `kafka-topics.sh`.
fn delete(cluster: &Cluster, topic: &str) {
    let address = bootstrap(cluster);
    said(&mut tool::alone("topics", &["--bootstrap-server", &address, "--delete", "--topic", topic]).unwrap()).unwrap();
}

fn ottla(cluster: &Cluster, arguments: &[&str]) -> Result<String> {
    let program = process::built("ottla")?;
    said(Command::new(program).args(arguments).arg("--bootstrap-server").arg(bootstrap(cluster)))
}

/// Waits until a consumer finds a text in the audit topic.
fn await_event(cluster: &Cluster, text: &str) {
    let mut leader = Leader::of(cluster.brokers(), TRAIL, 0);
    let attempt = || {
        let fetched = leader.ask(|peer| questions::fetch(peer, TRAIL, 0, 0))?;
        Ok(String::from_utf8_lossy(&fetched.bytes).contains(text).then_some(()))
    };
    until(&format!("the trail has {text}"), attempt).unwrap();
}

/// Counts the deleted folders of the first node.
fn trash_folders(cluster: &Cluster) -> usize {
    let entries = fs::read_dir(cluster.folder().join("node-1/data")).unwrap();
    entries.filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().ends_with("-delete")).count()
}
