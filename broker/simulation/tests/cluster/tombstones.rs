//! A tombstone expires on every replica of a compacted topic, and deletes its key on a replica that was down when it
//! was written, however long that replica was down.

mod outdated;
mod unclean;

use std::sync::atomic::Ordering;

use ottla_commit_log::{Files, Log};
use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, THREE};
use ottla_vocabulary::{Offset, PartitionIndex, TopicName, TopicPartition};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    CreateTopicsRequest, ElectLeadersRequest, ErrorCode, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse,
    Records,
};

use crate::configs;

const TOPIC: &str = "table";
const CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "500"), ("delete.retention.ms", "2000")];
/// Each fetch copies one batch.
const PROPERTIES: &str = "log.cleaner.backoff.ms=1000\nreplica.lag.time.max.ms=3000\nreplica.fetch.max.bytes=1\n\
    ottla.schema.topic=table\ntransaction.partition.verification.enable=false\n";
/// How long a leader keeps tombstones for a replica that makes no progress.
const GRACE_MS: u64 = 30_000;
/// The places of the first leader, of a follower, and of the replica that is down for a while.
const LEADER: usize = 1;
const OTHER: usize = 2;
const ABSENT: usize = 3;

/// Writes `key=value`, or a tombstone for `key`.
fn write(cluster: &mut Cluster, record: &str) {
    assert_eq!(produce(cluster, TOPIC, record, -1), ErrorCode::None);
}

fn produce(cluster: &mut Cluster, name: &str, record: &str, acks: i16) -> ErrorCode {
    produce_with(cluster, name, record, acks, BatchOptions::default())
}

fn leader(cluster: &Cluster, name: &str) -> usize {
    let image = cluster.newest_image().unwrap();
    image.topics.by_text(name).unwrap().partition(PartitionIndex(0)).unwrap().leader.unwrap().0 as usize - 1
}

fn produce_with(cluster: &mut Cluster, name: &str, record: &str, acks: i16, options: BatchOptions) -> ErrorCode {
    let (key, value) = record.split_once('=').map_or((record, None), |(key, value)| (key, Some(value.as_bytes())));
    let mut builder = BatchBuilder::new(options);
    builder.push(cluster.now().wall, Some(key.as_bytes()), value, &[]);
    let batch = builder.finish().unwrap();
    let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: name.into(), partition_data: vec![data].into(), ..Default::default() };
    let transactional_id = options.is_transactional.then(|| TOPIC.into());
    let request = ProduceRequest { transactional_id, acks, timeout_ms: 30_000, topic_data: vec![topic].into() };
    let bytes = cluster.ask(leader(cluster, name), &request, 11, 31_000).unwrap().unwrap();
    let response: ProduceResponse<'_> = cluster.read(&bytes, 11).unwrap();
    ErrorCode::from_code(
        response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code,
    )
}

/// Returns the records that a replica serves, in the notation of [`write`].
fn read(cluster: &mut Cluster, place: usize) -> String {
    let (mut found, mut fetch_offset) = (Vec::new(), 0);
    loop {
        let asked = FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..Default::default() };
        let request = FetchRequest { topics: vec![topic].into(), ..Default::default() };
        let bytes = cluster.ask(place, &request, 12, 6000).unwrap().unwrap();
        let response: FetchResponse<'_> = cluster.read(&bytes, 12).unwrap();
        let reported = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
        let Some(Records::Bytes(records @ [_, ..])) = reported.records else { return found.join(" ") };
        for batch in batches(records).flatten() {
            fetch_offset = batch.header().next_offset().0;
            for record in batch.records(&mut Decompressor::new(), 1 << 20).unwrap() {
                let record = record.unwrap();
                let parts: Vec<_> = record.key.into_iter().chain(record.value).map(String::from_utf8_lossy).collect();
                found.push(parts.join("="));
            }
        }
    }
}

fn wait_for(cluster: &mut Cluster, place: usize, expected: &str) {
    for _ in 0..60 {
        if read(cluster, place) == expected {
            return;
        }
        cluster.pass(1000).unwrap();
    }
    assert_eq!(read(cluster, place), expected, "place {place}");
}

/// Starts three brokers whose replicas hold `a=1 b=1`.
fn started() -> Cluster {
    let mut started = Cluster::new(Layout { controllers: 1, is_combined: false, ..THREE }, 3);
    let cluster = &mut started;
    (0..4).for_each(|place| cluster.configure(place, PROPERTIES));
    (0..4).for_each(|place| start(cluster, place));
    create(cluster, TOPIC, &[2, 3, 4], &CONFIGS);
    write(cluster, "a=1");
    write(cluster, "b=1");
    wait_for(cluster, ABSENT, "a=1 b=1");
    started
}

fn create(cluster: &mut Cluster, name: &str, brokers: &[i32], configs: &[(&str, &str)]) {
    let configs =
        configs.iter().map(|&(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: brokers.to_vec().into() }]
            .into(),
        configs: configs.collect(),
    };
    let create = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(LEADER, &create, 7, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
}

fn start(cluster: &mut Cluster, place: usize) {
    cluster.start(place);
    assert!(cluster.until(30_000, |cluster| cluster.serves(place)).unwrap());
}

fn kill(cluster: &mut Cluster, place: usize) {
    cluster.end(place, Death::Kill);
    cluster.pass(2000).unwrap();
}

/// Writes `z=1` again and again, so that passes run.
fn churn(cluster: &mut Cluster, millis: u64) {
    for _ in 0..millis / 2000 {
        write(cluster, "z=1");
        cluster.pass(2000).unwrap();
    }
}

fn set(cluster: &mut Cluster, config: (i8, &str, &str, &str)) {
    assert_eq!(configs::set(cluster, LEADER, &[config]), [ErrorCode::None]);
}

fn throttle(cluster: &mut Cluster, rate: &str) {
    set(cluster, (configs::TOPIC, TOPIC, "follower.replication.throttled.replicas", "*"));
    set(cluster, (configs::BROKER, "", "follower.replication.throttled.rate", rate));
}

fn with_log<T>(cluster: &Cluster, place: usize, act: impl FnOnce(&mut Log) -> T) -> T {
    let topic = cluster.newest_image().unwrap().topics.by_text(TOPIC).unwrap().id;
    cluster.node(place).unwrap().replicas.get(topic, PartitionIndex(0)).unwrap().with_log(act).unwrap()
}

fn discarded(cluster: &Cluster, place: usize) -> u64 {
    let directories = cluster.node(place).unwrap().replicas.directories();
    directories.iter().map(|directory| directory.discarded_committed.load(Ordering::Relaxed)).sum()
}

/// Deletes `a` while a replica is away, and waits until the tombstone is gone.
fn delete_for_good(cluster: &mut Cluster) {
    write(cluster, "a");
    churn(cluster, GRACE_MS + 10_000);
    wait_for(cluster, LEADER, "b=1 z=1");
}

/// Kills the other two replicas, and elects the absent one uncleanly.
fn elect_absent(cluster: &mut Cluster) {
    kill(cluster, OTHER);
    kill(cluster, LEADER);
    start(cluster, ABSENT);
    let elect = ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 5000 };
    cluster.ask(ABSENT, &elect, 2, 6000).unwrap().unwrap();
}

/// Loses `c=2` in an unclean election, after a follower has copied the gap of `c=1` and reached `end`.
fn lose_during_a_copy(end: Offset) -> Cluster {
    let mut started = started();
    let cluster = &mut started;
    set(cluster, (configs::TOPIC, TOPIC, "min.insync.replicas", "1"));
    kill(cluster, OTHER);
    ["c=1", "d=1", "e=1"].into_iter().for_each(|record| write(cluster, record));
    kill(cluster, ABSENT);
    write(cluster, "c=2");
    wait_for(cluster, LEADER, "a=1 b=1 d=1 e=1 c=2");
    throttle(cluster, "20");
    start(cluster, OTHER);
    assert!(cluster.until(60_000, |cluster| with_log(cluster, OTHER, |log| log.log_end() == end)).unwrap());
    elect_absent(cluster);
    cluster.pass(1000).unwrap();
    started
}

#[test]
fn a_copy_starts_afresh_if_the_winner_of_an_unclean_election_has_reused_its_offsets() {
    let cluster = &mut lose_during_a_copy(Offset(4));
    write(cluster, "f=1");
    start(cluster, OTHER);
    wait_for(cluster, OTHER, "a=1 b=1 c=1 d=1 e=1 f=1");
}

#[test]
fn an_eligible_replica_never_starts_afresh() {
    let cluster = &mut lose_during_a_copy(Offset(5));
    start(cluster, OTHER);
    wait_for(cluster, OTHER, "a=1 b=1 c=1 d=1 e=1");
    cluster.pass(10_000).unwrap();
    assert_eq!(
        configs::set(cluster, ABSENT, &[(configs::TOPIC, TOPIC, "min.insync.replicas", "2")]),
        [ErrorCode::None]
    );
    kill(cluster, OTHER); // it stays eligible
    assert_eq!(produce(cluster, TOPIC, "f=1", 1), ErrorCode::None);
    start(cluster, OTHER);
    let end = |cluster: &Cluster| with_log(cluster, OTHER, |log| log.log_end());
    assert!(cluster.until(60_000, |cluster| end(cluster) != Offset(5)).unwrap());
    assert_eq!(end(cluster), Offset(6));
}

#[test]
fn an_expired_tombstone_waits_for_a_paused_follower_as_long_as_a_new_one_would() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    write(cluster, "a");
    churn(cluster, 6000);
    set(cluster, (configs::TOPIC, TOPIC, "delete.retention.ms", &(2 * GRACE_MS).to_string()));
    for expected in ["b=1 a z=1", "b=1 z=1"] {
        churn(cluster, GRACE_MS);
        wait_for(cluster, LEADER, expected);
    }
}

#[test]
fn a_tombstone_waits_for_a_restart_and_then_expires_everywhere() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    write(cluster, "a");
    churn(cluster, GRACE_MS / 2);
    wait_for(cluster, OTHER, "b=1 z=1");
    wait_for(cluster, LEADER, "b=1 a z=1");
    start(cluster, ABSENT);
    wait_for(cluster, ABSENT, "b=1 a z=1");
    churn(cluster, 10_000);
    (1..4).for_each(|place| wait_for(cluster, place, "b=1 z=1"));
}

#[test]
fn a_replica_that_has_missed_a_tombstone_starts_afresh_and_reports_no_loss() {
    for (policy, fails_over) in [("compact", false), ("compact", true), ("delete", false)] {
        let cluster = &mut started();
        kill(cluster, ABSENT);
        delete_for_good(cluster);
        set(cluster, (configs::TOPIC, TOPIC, "cleanup.policy", policy));
        if fails_over {
            kill(cluster, LEADER);
        }
        start(cluster, ABSENT);
        wait_for(cluster, ABSENT, "b=1 z=1");
        assert_eq!(discarded(cluster, ABSENT), 0);
    }
}

#[test]
fn a_slow_copy_ends_although_tombstones_keep_expiring() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    (0..25).for_each(|key| write(cluster, &format!("{key}={}", "x".repeat(2000))));
    write(cluster, "a");
    churn(cluster, GRACE_MS + 10_000);
    throttle(cluster, "1000");
    start(cluster, ABSENT);
    let rounds = (0..60).position(|round| {
        write(cluster, &format!("gone-{round}"));
        cluster.pass(2000).unwrap();
        with_log(cluster, ABSENT, |log| log.log_end()) == with_log(cluster, LEADER, |log| log.log_end())
    });
    assert!(GRACE_MS < 2000 * rounds.unwrap() as u64, "{rounds:?}");
    assert!(!read(cluster, ABSENT).contains("a=1"));
}

#[test]
fn a_follower_of_apache_kafka_is_told_to_start_afresh_once() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    delete_for_good(cluster);
    let cuts = [2, 0, 2].map(|fetch_offset| {
        let asked = FetchPartition { fetch_offset, log_start_offset: 0, last_fetched_epoch: 0, ..Default::default() };
        let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..Default::default() };
        let request = FetchRequest { replica_id: 4, topics: vec![topic].into(), ..Default::default() };
        let bytes = cluster.ask(LEADER, &request, 12, 6000).unwrap().unwrap();
        let response: FetchResponse<'_> = cluster.read(&bytes, 12).unwrap();
        let reported = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
        assert_eq!((reported.error_code, reported.removed_before), (0, -1));
        reported.diverging_epoch.end_offset
    });
    assert_eq!(cuts, [0, -1, -1]);
}

#[test]
fn an_unclean_election_is_counted_and_brings_back_the_same_values_everywhere() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    write(cluster, "a=2");
    wait_for(cluster, LEADER, "b=1 a=2");
    cluster.pass(6000).unwrap(); // the high watermark is checkpointed
    elect_absent(cluster);
    start(cluster, LEADER);
    wait_for(cluster, LEADER, "a=1 b=1");
    assert_eq!(discarded(cluster, LEADER), 1);
}

#[test]
fn an_uncommitted_record_goes_although_the_next_epoch_began_in_a_gap() {
    let cluster = &mut started();
    kill(cluster, ABSENT);
    cluster.cut(LEADER, OTHER, true);
    cluster.cut(OTHER, LEADER, true);
    assert_eq!(produce(cluster, TOPIC, "lost=1", 1), ErrorCode::None);
    kill(cluster, LEADER);
    cluster.heal();
    churn(cluster, 8000);
    wait_for(cluster, OTHER, "a=1 b=1 z=1");
    start(cluster, ABSENT);
    cluster.pass(5000).unwrap();
    kill(cluster, OTHER);
    assert!(Offset(3) < with_log(cluster, ABSENT, |log| log.epochs().latest().unwrap().start));
    start(cluster, LEADER);
    wait_for(cluster, LEADER, "a=1 b=1 z=1");
    assert_eq!(discarded(cluster, LEADER), 0);
}

#[test]
fn a_copy_in_another_directory_starts_afresh_with_its_replica() {
    let cluster = &mut started();
    let rate = |rate| (configs::BROKER, "", "replica.alter.log.dirs.io.max.bytes.per.second", rate);
    set(cluster, rate("1"));
    write(cluster, &format!("z={}", "x".repeat(100_000)));
    let is_throttled = |cluster: &Cluster| cluster.node(ABSENT).unwrap().config().replication.relocation_rate_max == 1;
    assert!(cluster.until(10_000, is_throttled).unwrap());
    let is_in = |cluster: &Cluster, path: &str| with_log(cluster, ABSENT, |log| log.folder().starts_with(path));
    let target = DIRECTORIES[usize::from(is_in(cluster, DIRECTORIES[0]))];
    let name = TopicPartition::new(TopicName::new(TOPIC).unwrap(), PartitionIndex(0));
    cluster.node(ABSENT).unwrap().replicas.relocate(&name, target).unwrap();
    cluster.cut(ABSENT, LEADER, true);
    cluster.cut(LEADER, ABSENT, true);
    delete_for_good(cluster);
    cluster.heal();
    wait_for(cluster, ABSENT, "b=1 z=1");
    assert!(!is_in(cluster, target));
    set(cluster, rate("100000000"));
    assert!(cluster.until(10_000, |cluster| is_in(cluster, target)).unwrap());
    assert_eq!(read(cluster, ABSENT), "b=1 z=1");
    assert_eq!(with_log(cluster, ABSENT, |log| log.removals()), with_log(cluster, LEADER, |log| log.removals()));
}

#[test]
fn a_reader_of_the_whole_log_keeps_its_tombstones() {
    let cluster = &mut started();
    let topic = cluster.newest_image().unwrap().topics.by_text(TOPIC).unwrap().id;
    let kept = cluster.node(LEADER).unwrap().replicas.get(topic, PartitionIndex(0)).unwrap().keep_tombstones();
    write(cluster, "a");
    churn(cluster, 10_000);
    wait_for(cluster, LEADER, "b=1 a z=1");
    drop(kept);
    churn(cluster, 2000);
    wait_for(cluster, LEADER, "b=1 z=1");
}

#[test]
fn a_deleted_schema_stops_passing_although_its_tombstone_expired_between_two_reads() {
    for broker in [2, 3] {
        let cluster = &mut started();
        create(cluster, "orders", &[broker], &[("confluent.value.schema.validation", "true")]);
        let key = r#"{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}"#;
        let order = |cluster: &mut Cluster| produce(cluster, "orders", "k=\0\0\0\0\x07", -1);
        write(cluster, &format!(r#"{key}={{"id":7,"schema":"\"null\""}}"#));
        assert_eq!(order(cluster), ErrorCode::None);
        write(cluster, key);
        churn(cluster, 10_000);
        wait_for(cluster, LEADER, "a=1 b=1 z=1");
        order(cluster); // starts a round in the background
        cluster.pass(1000).unwrap();
        assert_eq!(order(cluster), ErrorCode::InvalidRecord);
    }
}

#[test]
fn the_only_replica_counts_what_its_disk_has_lost() {
    let cluster = &mut started();
    create(cluster, "alone", &[4], &[]);
    (0..3).for_each(|_| assert_eq!(produce(cluster, "alone", "a=1", -1), ErrorCode::None));
    cluster.pass(6000).unwrap(); // the high watermark is checkpointed
    kill(cluster, ABSENT);
    let files = DIRECTORIES.map(|path| cluster.disk(ABSENT).file(format!("{path}/alone-0/{:020}.log", 0).as_ref()));
    assert!(files.iter().any(|file| file.truncate(100).is_ok()));
    start(cluster, ABSENT);
    assert_eq!(discarded(cluster, ABSENT), 2);
}
