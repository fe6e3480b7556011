//! A broker's tiered storage on a real S3 server behind a faulty network, and on a directory. The same store carries the
//! records of [`diskless`] topics.

#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "tests fail by panicking and print their figures")]

mod clouds;
mod diskless;
mod plugin;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;
use ottla_client::{Admin, NewRecord, Settings, TransactionalProducer};
use ottla_config::Properties;
use ottla_config::broker::tiered::{PREFIX, STORE_FAILURES, StoreConfig};
use ottla_harness::s3::{BUCKET, KEY_ID, S3Server, SECRET};
use ottla_harness::{OttlaBroker, http};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_test_clients::Peer;
use ottla_test_cluster::link::{Condition, Link};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::until;
use ottla_test_provider::LockedBucket;
use ottla_vocabulary::{NodeId, Offset, Timestamp};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::{CreateTopicsRequest, ErrorCode};

const TOPIC: &str = "archive";
const RECORD_BYTES: usize = 100_000;

fn settings(lines: &str) -> Vec<String> {
    let own = ["remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=100"].map(str::to_owned);
    lines.lines().map(|line| format!("{PREFIX}{line}")).chain(own).collect()
}

fn on_s3(port: u16, more: &str) -> Vec<String> {
    settings(&format!(
        "storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage\nstorage.s3.bucket.name={BUCKET}\n\
         storage.s3.region=us-east-1\nstorage.s3.endpoint.url=http://127.0.0.1:{port}\nkey.prefix=tiered/\n\
         storage.aws.access.key.id={KEY_ID}\nstorage.aws.secret.access.key={SECRET}\n{more}"
    ))
}

fn create_topic(peer: &mut Peer, configs: &str) -> Result<()> {
    let common = [("remote.storage.enable", "true"), ("retention.ms", "-1")];
    let configs = configs
        .split(' ')
        .filter_map(|pair| pair.split_once('='))
        .chain(common)
        .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: TOPIC.into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: configs.collect(),
        ..Default::default()
    };
    peer.ask(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 15_000, validate_only: false }, 5)?;
    Ok(())
}

/// A broker with a topic that keeps nothing on the disk.
struct Archive {
    broker: OttlaBroker,
    peer: Peer,
}

impl Archive {
    fn start(folder: &Path, properties: &[String]) -> Result<Archive> {
        let broker = OttlaBroker::start_configured(folder, properties)?;
        let mut peer = until("the broker serves", || Ok(Some(Peer::connect(&broker.bootstrap)?)))?;
        create_topic(&mut peer, "local.retention.bytes=0")?;
        until("the topic exists", || questions::fetch(&mut peer, TOPIC, 0, 0).map(Some))?;
        Ok(Archive { broker, peer })
    }

    fn write(&mut self, offset: i64) -> Result<()> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(offset), None, Some(&vec![offset as u8; RECORD_BYTES]), &[]);
        assert_eq!(
            questions::produce(&mut self.peer, TOPIC, 0, Acks::Leader, &builder.finish()?)?,
            (ErrorCode::None, offset)
        );
        Ok(())
    }

    fn read(&mut self, mut next: i64, end: i64) -> Result<()> {
        while next < end {
            let fetch =
                || Ok(Some(questions::fetch(&mut self.peer, TOPIC, 0, next)?.bytes).filter(|bytes| !bytes.is_empty()));
            for batch in batches(&until("records arrive", fetch)?).map(Result::unwrap) {
                batch.check_crc()?;
                assert_eq!((batch.header().base_offset.0, batch.header().max_timestamp.0), (next, next));
                next += 1;
            }
        }
        Ok(())
    }

    fn metric(&self, name: &str) -> Result<f64> {
        let page = http::get(&self.broker.http, "/metrics")?;
        Ok(page
            .lines()
            .find(|line| line.starts_with(name))
            .and_then(|line| line.rsplit(' ').next())
            .unwrap_or_default()
            .parse()?)
    }

    #[tokio::main(flavor = "current_thread")]
    async fn delete_before(&self, offset: i64) -> Result<()> {
        let mut admin = Admin::connect(std::slice::from_ref(&self.broker.bootstrap), Settings::default()).await?;
        admin.delete_records(&[((TOPIC.to_owned(), 0), Offset(offset))].into()).await?;
        Ok(())
    }

    fn is_offloaded(&self) -> Result<bool> {
        Ok(self.metric(&format!("kafka_log_log_size{{topic=\"{TOPIC}\""))? == 0.0)
    }

    fn wait_until_offloaded(&self) -> Result<()> {
        until("the disk is empty", || Ok(self.is_offloaded()?.then_some(())))
    }
}

/// Checks the promises of the trait `ObjectStore`.
#[tokio::main(flavor = "current_thread")]
async fn check_contract(properties: &[String]) -> Result<()> {
    let config = StoreConfig::read(&Properties::parse(&properties.join("\n"))?, PREFIX, &mut Vec::new()).unwrap();
    let store = ottla_objects::open(&config)?;
    for (key, bytes) in [("t/1/a/b", "old"), ("t/1/a/b", "new"), ("t/10/c", "c"), ("t/d", "")] {
        store.put(key, bytes.into()).await?;
        assert_eq!(store.get(key).await?, Some(bytes.into()));
    }
    assert_eq!([store.get_range("t/1/a/b", 1..2).await?, store.get_range("u", 1..2).await?], [Some("e".into()), None]);
    let mut names = store.list("t").await?;
    names.sort();
    assert_eq!(names, ["1", "10", "d"]);
    for _ in 0..2 {
        store.delete_folder("t/1").await?;
        store.delete("t/d").await?;
    }
    assert_eq!(
        [store.get("t/1/a/b").await?, store.get("t/d").await?, store.get("t/10/c").await?],
        [None, None, Some("c".into())]
    );
    assert!(store.list("u").await?.is_empty());
    Ok(())
}

/// Checks the contract, and that a broker reads the records that it has offloaded.
fn check_store(folder: &Path, properties: &[String]) -> Result<()> {
    check_contract(properties)?;
    let mut archive = Archive::start(folder, properties)?;
    (0..10).try_for_each(|offset| archive.write(offset))?;
    archive.wait_until_offloaded()?;
    archive.read(0, 10)
}

#[test]
fn a_directory_is_a_store_once_it_is_marked() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path().join("shared");
    let properties = settings(&format!("storage.backend.class=FileSystemStorage\nstorage.root={}", root.display()));
    std::fs::create_dir(&root)?;
    assert!(check_contract(&properties).unwrap_err().to_string().contains("ottla-store does not exist"));
    std::fs::write(root.join("ottla-store"), "")?;
    check_store(folder.path(), &properties)
}

#[tokio::test]
async fn an_offloaded_marker_keeps_no_group_waiting() -> Result<()> {
    let (folder, store) = (tempfile::tempdir()?, tempfile::tempdir()?);
    std::fs::write(store.path().join("ottla-store"), "")?;
    let mut properties =
        settings(&format!("storage.backend.class=FileSystemStorage\nstorage.root={}", store.path().display()));
    properties.extend(["ottla.lag.enable=true", "ottla.lag.interval.ms=100"].map(str::to_owned));
    let archive = Archive::start(folder.path(), &properties)?;
    let brokers = std::slice::from_ref(&archive.broker.bootstrap);
    let mut producer = TransactionalProducer::connect(brokers, Default::default(), "writer").await?;
    producer.send(TOPIC, &[NewRecord::default()]).await?;
    producer.commit().await?;
    let await_metric =
        |name: &str, value: i64| until(name, || Ok((archive.metric(name)? as i64 == value).then_some(())));
    await_metric(&format!("kafka_log_log_logendoffset{{topic=\"{TOPIC}\""), 2)?;
    archive.wait_until_offloaded()?;
    let mut admin = Admin::connect(brokers, Settings::default()).await?;
    admin.set_group_offsets("done", &[((TOPIC.to_owned(), 0), Offset(1))].into()).await?;
    await_metric("kafka_consumergroup_lag_sum", 1)?;
    until("the marker is skipped", || Ok((archive.metric("kafka_consumergroup_lag_seconds")? == 0.0).then_some(())))
}

#[test]
fn kafkas_metrics_follow_a_segment_through_the_store() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let store = tempfile::tempdir()?;
    let lines = format!("storage.backend.class=FileSystemStorage\nstorage.root={}", store.path().display());
    let mut archive = Archive::start(folder.path(), &settings(&lines))?;
    let read = |archive: &Archive, name: &str| {
        archive.metric(&format!("kafka_server_brokertopicmetrics_{name}{{topic=\"{TOPIC}\"")).map(|value| value as u64)
    };
    let expect = |archive: &Archive, values: &[(&str, u64)]| {
        values.iter().try_for_each(|(name, value)| until(name, || Ok((read(archive, name)? == *value).then_some(()))))
    };
    // Without its mark, the folder is refused as a store.
    archive.write(0)?;
    let bytes = read(&archive, "bytesin_total")?;
    expect(&archive, &[("remotecopylagsegments", 1), ("remotecopylagbytes", bytes), ("remotelogsizebytes", 0)])?;
    until("a copy fails", || Ok((0 < read(&archive, "remotecopyerrors_total")?).then_some(())))?;

    std::fs::write(store.path().join("ottla-store"), "")?;
    archive.wait_until_offloaded()?;
    let copies = 1 + read(&archive, "remotecopyerrors_total")?;
    expect(&archive, &[("remotecopyrequests_total", copies), ("remotecopybytes_total", bytes)])?;
    expect(&archive, &[("remotecopylagbytes", 0), ("remotelogsizebytes", bytes), ("remotelogmetadatacount", 1)])?;
    archive.read(0, 1)?;
    expect(&archive, &[("remotefetchrequests_total", 1), ("remotefetchbytes_total", bytes)])?;
    archive.delete_before(1)?;
    expect(&archive, &[("remotedeleterequests_total", 1), ("remotedeletelagbytes", 0), ("remotelogsizebytes", 0)])
}

#[test]
fn a_broker_serves_although_its_credentials_are_missing() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let lines = "storage.backend.class=GcsStorage\nstorage.gcs.bucket.name=old\nstorage.gcs.credentials.path=/no/such/file\n\
                 fetch.chunk.cache.size=-1";
    let mut archive = Archive::start(folder.path(), &settings(lines))?;
    archive.write(0)?;
    until("the store fails", || Ok((0.0 < archive.metric("ottla_tiered_failures_total")?).then_some(())))?;
    assert!(archive.broker.process.output().contains("cannot be set up") && !archive.is_offloaded()?);
    archive.read(0, 1)
}

#[tokio::test]
async fn a_store_that_cannot_be_set_up_is_counted_and_reported_before_any_topic_uses_it() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let lines =
        "storage.backend.class=GcsStorage\nstorage.gcs.bucket.name=old\nstorage.gcs.credentials.path=/no/such/file";
    let broker = OttlaBroker::start_configured(folder.path(), &settings(lines))?;
    let is_counted = |line: &str| line.starts_with("ottla_tiered_failures_total") && !line.ends_with(" 0");
    until("the store fails", || Ok(http::get(&broker.http, "/metrics")?.lines().any(is_counted).then_some(())))?;
    let mut admin = Admin::connect(std::slice::from_ref(&broker.bootstrap), Settings::default()).await?;
    let id: NodeId = admin.cluster().await?.brokers[0];
    let reported = admin.broker_config(id, [STORE_FAILURES]).await?.remove(STORE_FAILURES).unwrap().value.unwrap();
    assert!(reported.contains("cannot be set up") && reported.contains("/no/such/file"), "{reported}");
    Ok(())
}

#[test]
fn an_immutable_bucket_is_a_store_and_loses_its_segments_after_their_lock() -> Result<()> {
    let (folder, bucket) = (tempfile::tempdir()?, LockedBucket::start(None));
    let mut archive = Archive::start(folder.path(), &settings(&bucket.settings()))?;
    for offset in 0..3 {
        archive.write(offset)?;
        archive.wait_until_offloaded()?;
    }
    archive.delete_before(1)?;
    until("the lock is logged", || Ok(archive.broker.process.output().contains("The object is locked").then_some(())))?;
    // The notices of the deletions stay locked.
    ["/chunks/", "/segments/0"].into_iter().for_each(|part| bucket.unlock(part));
    for (start, segments) in [(1, 2), (2, 1)] {
        archive.delete_before(start)?;
        let count = |part: &str| bucket.keys().iter().filter(|key| key.contains(part)).count();
        until("a segment is gone", || Ok(([count("/chunks/"), count("/segments/0")] == [segments; 2]).then_some(())))?;
    }
    archive.read(2, 3)
}

#[test]
fn records_outlive_every_fault_of_s3() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let server = S3Server::start(&folder.path().join("s3"))?;
    check_contract(&on_s3(server.port, ""))?;
    assert!(
        check_contract(&on_s3(server.port, "storage.aws.secret.access.key=wrong"))
            .unwrap_err()
            .to_string()
            .contains("403")
    );
    let link = Link::to(([127, 0, 0, 1], server.port).into()).unwrap();
    let properties = on_s3(link.port, "storage.s3.api.call.timeout=2000");
    let mut archive = Archive::start(folder.path(), &properties)?;
    archive.write(0)?;
    let faults = [
        Condition::Unreachable,
        Condition::Rejecting(503),
        Condition::Rejecting(403),
        Condition::Interrupting,
        Condition::Silent,
    ];
    for (offset, fault) in (1..).zip(faults) {
        archive.wait_until_offloaded()?;
        link.set(fault);
        let failed_copies =
            |archive: &Archive| archive.broker.process.output().matches("copy to tiered storage:").count();
        let before = failed_copies(&archive);
        archive.write(offset)?;
        let refused = until("a fetch fails", || Ok(questions::fetch(&mut archive.peer, TOPIC, 0, offset - 1).err()))?;
        assert!(refused.to_string().contains(&ErrorCode::KafkaStorageError.to_string()), "{fault:?}: {refused}");
        until("a copy fails", || Ok((before < failed_copies(&archive)).then_some(())))?;
        assert!(!archive.is_offloaded()?, "{fault:?}");
        archive.read(offset, offset + 1)?;
        link.set(Condition::Healthy);
    }
    assert!(10.0 <= archive.metric("ottla_tiered_failures_total")?);
    archive.broker.process.kill()?;
    link.set(Condition::Slow(Duration::from_millis(50), 1_000_000));
    let mut archive = Archive::start(folder.path(), &on_s3(link.port, ""))?;
    archive.wait_until_offloaded()?;
    archive.read(0, 6)
}

#[test]
#[ignore = "a measurement: `cargo xtask bench --tiered`"]
fn measure_the_rate_of_a_consumer() -> Result<()> {
    const RATE: u32 = 125_000_000;
    const RECORDS: i64 = 6000;
    let folder = tempfile::tempdir()?;
    let server = S3Server::start(&folder.path().join("s3"))?;
    let link = Link::to(([127, 0, 0, 1], server.port).into()).unwrap();
    let mut archive = Archive::start(folder.path(), &on_s3(link.port, ""))?;
    (0..RECORDS).try_for_each(|offset| archive.write(offset))?;
    archive.wait_until_offloaded()?;
    link.set(Condition::Slow(Duration::from_millis(30), RATE));
    let began = Instant::now();
    archive.read(0, RECORDS)?;
    let rate = RECORDS as f64 * RECORD_BYTES as f64 / began.elapsed().as_secs_f64();
    println!("{:.0} MB/s, {:.0} % of the network's rate", rate / 1e6, 100.0 * rate / f64::from(RATE));
    assert!(0.8 * f64::from(RATE) <= rate);
    Ok(())
}
