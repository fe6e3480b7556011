//! Apache Kafka tiers a topic with Aiven's plug-in. Then Ottla starts on the same directory and store.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_config::broker::tiered::PLUGIN;
use ottla_harness::OttlaBroker;
use ottla_harness::apache_kafka::{ApacheKafka, CLUSTER_ID, Setup};
use ottla_harness::java::Jars;
use ottla_harness::process::Process;
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::until;
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::*;

use crate::{TOPIC, create_topic, settings};

const PATIENCE: Duration = Duration::from_secs(120);
/// Special timestamps of ListOffsets.
const EARLIEST: i64 = -2;
const HIGHEST: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;

/// The test writes the markers of its transactions itself, so they need no coordinator.
const PROPERTIES: &str = "transaction.partition.verification.enable=false log.initial.task.delay.ms=1 \
    log.retention.check.interval.ms=100 remote.log.metadata.manager.listener.name=PLAINTEXT \
    rlmm.config.remote.log.metadata.topic.replication.factor=1 rlmm.config.remote.log.metadata.topic.min.isr=1 \
    rlmm.config.remote.log.metadata.topic.num.partitions=1 ottla.trash.retention.ms=0";

fn properties(root: &Path, compresses: bool) -> Vec<String> {
    let mut lines = settings(&format!(
        "storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage\n\
         storage.root={}\nkey.prefix=old-\nchunk.size=700\ncompression.enabled={compresses}",
        root.display()
    ));
    lines.push(format!("remote.log.storage.manager.class.name={PLUGIN}"));
    lines.extend(PROPERTIES.split(' ').map(str::to_owned));
    lines
}

fn connect(address: &str) -> Result<Peer> {
    until("the broker serves", || Ok(Some(Peer::connect_within(address, PATIENCE)?)))
}

fn offset_at(peer: &mut Peer, timestamp: i64) -> Result<i64> {
    let partitions = vec![ListOffsetsPartition { timestamp, ..Default::default() }].into();
    let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }].into();
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    until("an offset is listed", || {
        let answer = peer.ask(&request, 9)?;
        let response: ListOffsetsResponse<'_> = peer.read(&answer);
        let listed = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        ensure!(listed.error_code == 0, "{listed:?}");
        Ok(Some(listed.offset))
    })
}

fn delete_before(peer: &mut Peer, offset: i64) -> Result<()> {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }].into();
    let topics = vec![DeleteRecordsTopic { name: TOPIC.into(), partitions }].into();
    peer.ask(&DeleteRecordsRequest { topics, timeout_ms: 15_000 }, 2)?;
    assert_eq!(offset_at(peer, EARLIEST)?, offset);
    Ok(())
}

/// The producer, the offset of its only record, the offset of its marker, and whether it commits. A segment has about
/// 12 offsets. Kafka writes up to 150, so the last marker is in a local segment and its record is not.
const TRANSACTIONS: [(i64, i64, i64, bool); 5] =
    [(1, 5, 55, false), (2, 20, 22, false), (3, 30, 60, true), (4, 65, 100, false), (5, 105, 149, false)];

/// Returns the timestamp of a record. The timestamps rise, but not steadily.
fn time_of(offset: i64) -> i64 {
    1_700_000_000_000 + offset * 10 + offset * 37 % 101
}

fn write(peer: &mut Peer, offset: i64) -> Result<()> {
    if let Some((producer_id, .., transaction_result)) = TRANSACTIONS.into_iter().find(|one| one.2 == offset) {
        let topics = vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into();
        let marker = WritableTxnMarker { producer_id, transaction_result, topics, ..Default::default() };
        peer.ask(&WriteTxnMarkersRequest { markers: vec![marker].into() }, 1)?;
        return Ok(());
    }
    let producer = TRANSACTIONS.into_iter().find(|one| one.1 == offset).map(|one| ProducerId(one.0));
    let mut builder = BatchBuilder::new(producer.map_or_else(BatchOptions::default, |producer_id| BatchOptions {
        producer_id,
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        is_transactional: true,
        ..BatchOptions::default()
    }));
    builder.push(Timestamp(time_of(offset)), None, Some(&vec![offset as u8; 150 + offset as usize % 50]), &[]);
    let batch = builder.finish()?;
    let request = questions::produce_request(TOPIC, 0, Acks::Leader, &batch);
    let answer = peer.ask(&ProduceRequest { transactional_id: producer.map(|_| TOPIC.into()), ..request }, 9)?;
    let response: ProduceResponse<'_> = peer.read(&answer);
    let written = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap();
    assert_eq!((written.error_code, written.base_offset), (0, offset));
    Ok(())
}

/// Fetches from every offset, and looks up the time of every record.
fn check(peer: &mut Peer, start: i64, end: i64) -> Result<()> {
    assert_eq!(offset_at(peer, EARLIEST)?, start);
    let mut times = Vec::new();
    for offset in start..end {
        let fetch = || Ok(Some(questions::fetch_stable(peer, TOPIC, 0, offset)?).filter(|one| !one.bytes.is_empty()));
        let fetched = until("records arrive", fetch)?;
        let found: Vec<_> = batches(&fetched.bytes).collect::<Result<_, _>>()?;
        for (batch, offset) in found.iter().zip(offset..) {
            let header = batch.check_crc().map(|()| batch.header())?;
            assert_eq!((header.base_offset.0, header.records_count), (offset, 1));
            assert!(header.attributes.is_control() || header.max_timestamp.0 == time_of(offset));
        }
        times.push((offset, found[0].header().max_timestamp.0));
        let aborted =
            TRANSACTIONS.iter().filter(|one| !one.3 && one.1 < offset + found.len() as i64 && offset <= one.2);
        assert_eq!(BTreeSet::from_iter(fetched.aborted), aborted.map(|one| (one.0, one.1)).collect(), "at {offset}");
    }
    let first_from = |time| times.iter().find(|one| time <= one.1).map_or(-1, |one| one.0);
    for time in times.iter().flat_map(|one| [one.1, one.1 + 1]) {
        assert_eq!(offset_at(peer, time)?, first_from(time), "at time {time}");
    }
    assert_eq!(offset_at(peer, HIGHEST)?, first_from(times.iter().map(|one| one.1).max().unwrap()));
    Ok(())
}

fn wait_until_offloaded(peer: &mut Peer, offset: i64) -> Result<()> {
    until("segments are offloaded", || Ok((offset < offset_at(peer, EARLIEST_LOCAL)?).then_some(())))
}

/// Has Kafka write plain segments, and compressed ones after a restart, which also begins an epoch within a segment.
fn fill_with_kafka(folder: &Path, root: &Path) -> Result<()> {
    for (compresses, offsets) in [(false, 0..80), (true, 80..150)] {
        let setup = Setup { properties: properties(root, compresses), jars: Jars::TieredPlugin, ..Setup::default() };
        let kafka = ApacheKafka::start(folder, &setup)?;
        let (peer, end) = (&mut connect(&kafka.bootstrap)?, offsets.end);
        let configs =
            "local.retention.bytes=4000 internal.segment.bytes=3000 index.interval.bytes=300 segment.ms=9000000000000";
        create_topic(peer, configs)?;
        assert_eq!(offset_at(peer, -1)?, offsets.start);
        offsets.into_iter().try_for_each(|offset| write(peer, offset))?;
        wait_until_offloaded(peer, end - 40).with_context(|| kafka.process.last_lines())?;
        delete_before(peer, 3)?;
        kafka.stop()?;
    }
    Ok(())
}

/// Moves the partition to a new broker, which can get the old records only from the store.
fn move_to_new_broker(folder: &Path, first: &OttlaBroker, mut properties: Vec<String>) -> Result<(OttlaBroker, Peer)> {
    let [port] = ottla_harness::ports::free()?;
    let own = format!("node.id=2 process.roles=broker listeners=PLAINTEXT://127.0.0.1:{port}");
    properties.extend(own.split(' ').map(str::to_owned));
    properties.push(format!("controller.quorum.bootstrap.servers={}", first.controller));
    fs::create_dir_all(folder.join("data"))?;
    let meta = format!("version=1\nnode.id=2\ncluster.id={CLUSTER_ID}\ndirectory.id=AAAAAAAAAAIAAAAAAAAAAg");
    fs::write(folder.join("data/meta.properties"), meta)?;
    let second = OttlaBroker::start_configured(folder, &properties)?;
    let mut peer = connect(&format!("127.0.0.1:{port}"))?;
    let partitions = vec![ReassignablePartition { partition_index: 0, replicas: Some(vec![2].into()) }].into();
    let topics = vec![ReassignableTopic { name: TOPIC.into(), partitions }].into();
    let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
    until("the partition has moved", || {
        peer.ask(&request, 0)?;
        Ok(questions::partitions(&mut peer, TOPIC)?.iter().any(|one| one.leader == 2).then_some(()))
    })?;
    Ok((second, peer))
}

fn names_in(folder: &Path) -> Result<BTreeSet<String>> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

/// Checks that a broker without a store refuses Kafka's directory, and leaves it usable for Kafka.
fn check_refusal(folder: &Path) -> Result<()> {
    let file = folder.join("server.properties");
    fs::write(&file, fs::read_to_string(&file)? + "remote.log.storage.system.enable=false\n")?;
    let [port] = ottla_harness::ports::free()?;
    let mut command = Command::new(OttlaBroker::binary()?);
    command.arg("--config").arg(file).args(["--metrics", &format!("127.0.0.1:{port}")]);
    let mut process = Process::start("ottla-broker", &mut command, &folder.join("refused.log"))?;
    until("the broker ends", || process.ended())?;
    assert!(process.output().contains("because Kafka has moved records"), "{}", process.output());
    assert!(fs::read_to_string(folder.join("data/meta.properties"))?.contains("version=1\n"));
    Ok(())
}

#[test]
fn the_segments_of_the_plug_in_are_served_until_they_are_deleted() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let (folder, root) = (temporary.path(), &temporary.path().join("store"));
    fs::create_dir(root)?;
    fill_with_kafka(folder, root)?;
    let old = root.join(names_in(root)?.first().unwrap()).join("0");
    let manifests = names_in(&old)?.into_iter().filter(|name| name.ends_with("manifest"));
    let manifests: String = manifests.map(|name| fs::read_to_string(old.join(name)).unwrap()).collect();
    assert!(manifests.contains("\"compression\":true") && manifests.contains("\"compression\":false"));
    fs::write(root.join("ottla-store"), "")?;
    check_refusal(folder)?;

    fs::rename(&old, root.join("hidden"))?;
    // It copies nothing yet, so that it must later find the outcome of the last transaction in its local log.
    let throttled = [properties(root, true), settings("upload.rate.limit.bytes.per.second=1")].concat();
    let mut broker = OttlaBroker::start_configured(folder, &throttled)?;
    broker.process.wait_for_output("offset 3 is in neither", PATIENCE)?;
    let mut peer = connect(&broker.bootstrap)?;
    assert_eq!(offset_at(&mut peer, EARLIEST)?, 3);
    assert!(!questions::fetch(&mut peer, TOPIC, 0, 3).is_ok_and(|fetched| !fetched.bytes.is_empty()));
    broker.process.kill()?;
    fs::rename(root.join("hidden"), &old)?;
    let broker = OttlaBroker::start_configured(folder, &properties(root, true))?;
    check(&mut connect(&broker.bootstrap)?, 3, 150).with_context(|| broker.process.last_lines())?;

    let (_second, mut peer) = move_to_new_broker(&folder.join("second"), &broker, properties(root, true))?;
    assert_eq!(offset_at(&mut peer, -1)?, 150);
    (150..200).try_for_each(|offset| write(&mut peer, offset))?;
    wait_until_offloaded(&mut peer, 160)?;
    delete_before(&mut peer, 61)?;
    let first_kept = format!("{:020}", 45);
    until("old segments are deleted", || Ok(names_in(&old)?.iter().all(|name| first_kept < *name).then_some(())))?;
    check(&mut peer, 61, 200)?;
    let topic_names = vec![TOPIC.into()].into();
    peer.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 15_000, ..Default::default() }, 5)?;
    until("all segments are deleted", || Ok((!old.exists()).then_some(())))?;

    drop(broker);
    let refused = ApacheKafka::start(folder, &Setup::default()).unwrap_err();
    assert!(fs::read_to_string(folder.join("kafka.log"))?.contains("1-tiered"), "{refused:#}");
    Ok(())
}
