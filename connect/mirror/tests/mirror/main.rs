//! Mirrors between two real brokers: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka's.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod delays;
mod endpoints;
mod failback;
mod followers;
mod gate;
mod iam;
mod identical;
mod losses;
mod memory;
mod migration;
mod mixed;
mod moving;
mod pair;
mod registries;
mod replica_choice;
mod schemas;
mod sharing;

use std::collections::BTreeMap;

use ottla_client::{
    Codec, Compression, ConfigChange, Header, NewRecord, Producer, ProducerSettings, TransactionSettings,
    TransactionalProducer,
};
use ottla_mirror::Kind;
use ottla_mirroring::formats::{Checkpoint, OffsetSync};
use ottla_mirroring::runs::Page;
use ottla_vocabulary::{Offset, Timestamp};
use pair::{Cluster, Pair, until};

fn records(partition: i32, numbers: std::ops::Range<usize>, bytes: usize) -> Vec<NewRecord> {
    let record = |number: usize| NewRecord {
        key: Some(number.to_string().into()),
        value: (!number.is_multiple_of(10)).then(|| vec![number as u8; bytes]),
        headers: vec![Header { name: b"trace".to_vec(), value: Some(vec![1, 2]) }],
        timestamp: Some(Timestamp(1_700_000_000_000 + number as i64)),
        partition: Some(partition),
    };
    numbers.map(record).collect()
}

const FOREVER: (&str, &str) = ("retention.ms", "-1");

#[tokio::test]
async fn committed_records_arrive_once_across_kills_and_groups_continue_exactly() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 2, &[FOREVER]).await;
    let mut connector = pair.connector(Kind::Source);
    let settings = TransactionSettings::default();
    let mut writer = TransactionalProducer::connect(&pair.source.bootstrap, settings, "writer").await.unwrap();
    for round in 0..4 {
        let task = pair.task(Kind::Source, connector.first_task().await);
        for step in 0..6 {
            let first = round * 1000 + step * 100;
            writer.send("orders", &records(step as i32 % 2, first..first + 40, 30 * step)).await.unwrap();
            if step % 3 == 2 {
                writer.abort().await.unwrap();
            } else {
                writer.commit().await.unwrap();
            }
            if step == 2 {
                // The rest of the round is written after the last stored cursor.
                pair.wait_until_equal("orders", 2).await;
                pair.store.freeze(round % 2 == 0);
            }
        }
        pair.wait_until_equal("orders", 2).await;
        if round % 2 == 0 {
            drop(task);
        } else {
            task.stop().await;
        }
        pair.store.freeze(false);
    }
    let task = pair.task(Kind::Source, connector.first_task().await);
    let (source, target) = pair.wait_until_equal("orders", 2).await;

    // Groups at the start, in the middle of a batch, before a marker, and after the last record.
    let places = [0, 17, 40, source[0].len() - 1, source[0].len()];
    let offset = |records: &[ottla_client::Record], place: usize| match place.checked_sub(1) {
        Some(last) => records[last].offset.next(),
        None => Offset::ZERO,
    };
    for place in places {
        let commits = BTreeMap::from([(("orders".to_owned(), 0), (offset(&source[0], place), "note".to_owned()))]);
        pair.source.admin.set_group_commits(&format!("at-{place}"), &commits).await.unwrap();
    }
    let copy = ("a.orders".to_owned(), 0);
    let ahead = BTreeMap::from([(copy.clone(), Offset(30))]);
    pair.target.admin.set_group_offsets("at-17", &ahead).await.unwrap();
    let mut checkpoints = pair.connector(Kind::Checkpoint);
    let _translator = pair.task(Kind::Checkpoint, checkpoints.first_task().await);
    for place in places.into_iter().filter(|place| *place != 17) {
        let expected = BTreeMap::from([(copy.clone(), (offset(&target[0], place), "note".to_owned()))]);
        let group = format!("at-{place}");
        until(&group, async || (pair.target.admin.group_commits(&group).await.unwrap() == expected).then_some(()))
            .await;
    }
    assert_eq!(pair.target.admin.group_offsets("at-17").await.unwrap(), ahead, "its consumers have read on");
    let written = pair.target.read("a.checkpoints.internal", 1).await.unwrap().remove(0).into_iter();
    let mut written = written.map(|record| Checkpoint::decode(&record.key.unwrap(), &record.value.unwrap()).unwrap());
    assert_eq!(written.rfind(|checkpoint| checkpoint.group == "at-17").unwrap().target, Offset(17));

    task.stop().await;
    assert_eq!(pair.store.offset("orders", 0), Some(source[0].last().unwrap().offset.0), "as Java would store it");
    for record in pair.source.read("mm2-offset-syncs.b.internal", 1).await.unwrap().remove(0) {
        let sync = OffsetSync::decode(&record.key.unwrap(), &record.value.unwrap()).unwrap();
        let partition = sync.partition.1 as usize;
        assert_eq!(source[partition][sync.target.0 as usize].offset, sync.source);
    }
}

#[tokio::test]
async fn a_record_that_is_too_large_stops_only_its_partition_until_the_limit_is_raised() {
    let mut pair = Pair::start("config.properties.exclude=max.message.bytes").await;
    pair.source.create("photos", 2, &[FOREVER, ("cleanup.policy", "compact")]).await;
    pair.target.create("a.photos", 1, &[FOREVER, ("max.message.bytes", "5000")]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, ProducerSettings::default()).await.unwrap();
    producer
        .send("photos", &[records(0, 1..30, 1000), records(0, 31..32, 9000), records(0, 32..40, 10)].concat())
        .await
        .unwrap();
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    let problem = task.problem().await;
    assert!(
        problem.contains("partition 0 of topic a.photos") && problem.contains("offset 29 is too large"),
        "{problem}"
    );

    producer.send("photos", &records(1, 0..100, 1000)).await.unwrap();
    let counts = async || Some(pair.target.read("a.photos", 2).await?.iter().map(Vec::len).collect::<Vec<_>>());
    until("the other partition", async || counts().await.filter(|counts| *counts == [29, 100])).await;

    let change = BTreeMap::from([("max.message.bytes".to_owned(), ConfigChange::Delete)]);
    pair.target.admin.alter_topic_config("a.photos", &change).await.unwrap();
    pair.wait_until_equal("photos", 2).await;
    until("the end of the problem", async || task.report.problem().borrow().is_none().then_some(())).await;
}

#[tokio::test]
async fn topics_follow_the_source_and_its_batches_keep_their_records() {
    let mut pair = Pair::start("refresh.topics.interval.seconds=0\nsync.topic.configs.interval.seconds=0").await;
    pair.source.create("logs", 1, &[FOREVER, ("message.timestamp.type", "LogAppendTime")]).await;
    pair.source.create("events", 2, &[FOREVER]).await;
    for (index, codec) in Codec::ALL.into_iter().enumerate() {
        let settings =
            ProducerSettings { compression: Compression::new(codec), batch_bytes_max: 20_000, ..Default::default() };
        let mut producer = Producer::connect(&pair.source.bootstrap, settings).await.unwrap();
        for (topic, partition) in [("logs", 0), ("events", 0), ("events", 1)] {
            producer.send(topic, &records(partition, index * 1000..index * 1000 + 500, 200)).await.unwrap();
        }
    }
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    pair.wait_until_equal("logs", 1).await;
    pair.wait_until_equal("events", 2).await;
    let is_count =
        |sample: &ottla_mirror::Sample| sample.name == "kafka_connect_mirror_mirrorsourceconnector_record_count";
    let counted = || task.report.samples().into_iter().filter(is_count).map(|sample| sample.value).sum::<f64>();
    until("the metrics", async || (counted() == 7500.0).then_some(())).await;

    let change = BTreeMap::from([("segment.ms".to_owned(), ConfigChange::Set("77777".to_owned()))]);
    pair.source.admin.alter_topic_config("events", &change).await.unwrap();
    pair.source.admin.create_partitions("events", 3).await.unwrap();
    until("the new partition and configuration", async || {
        let config = pair.target.admin.topic_config("a.events").await.unwrap();
        let assigned = connector.first_task().await["task.assigned.partitions"].clone();
        (config["segment.ms"].value.as_deref() == Some("77777") && assigned.contains("events-2")).then_some(())
    })
    .await;

    // The connector creates the copy again, and the running task fills it from the beginning.
    pair.target.admin.delete_topic("a.logs").await.unwrap();
    pair.wait_until_equal("logs", 1).await;
    // The records of a new source topic follow those of the old one, although their offsets are below the position.
    pair.source.admin.delete_topic("logs").await.unwrap();
    pair.source.create("logs", 1, &[FOREVER]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send("logs", &records(0, 0..3000, 10)).await.unwrap();
    until("the recreated topic", async || (pair.target.read("a.logs", 1).await?[0].len() == 5500).then_some(())).await;
}

#[tokio::test]
async fn new_topics_get_the_configured_replication_factor_instead_of_the_brokers_default() {
    // All replication factors of the pair are 1. A single broker refuses a topic that relies on this default.
    let target = Cluster::with_property("default.replication.factor=3").await;
    let mut pair = Pair::of(Cluster::ottla().await, target, "offset-syncs.topic.location=target");
    pair.source.create("orders", 1, &[]).await;
    let _connectors = [Kind::Source, Kind::Checkpoint, Kind::Heartbeat].map(|kind| pair.connector(kind));
    for name in ["a.orders", "mm2-offset-syncs.a.internal", "a.checkpoints.internal", "heartbeats"] {
        let topic = until(name, async || pair.target.admin.topic(name).await.unwrap()).await;
        assert_eq!(topic.partitions[0].replicas.len(), 1, "{name}");
    }
}

#[tokio::test]
async fn new_topics_get_more_replicas_than_a_default_of_one() {
    let (target, _second) = Cluster::in_racks("default.replication.factor=1").await;
    let mut pair = Pair::of(Cluster::ottla().await, target, "");
    pair.config.retain(|key, _| !key.ends_with("replication.factor"));
    pair.source.create("orders", 1, &[]).await;
    let _connectors = [Kind::Source, Kind::Checkpoint, Kind::Heartbeat].map(|kind| pair.connector(kind));
    for name in ["a.orders", "a.checkpoints.internal", "heartbeats"] {
        let topic = until(name, async || pair.target.admin.topic(name).await.unwrap()).await;
        assert_eq!(topic.partitions[0].replicas.len(), 2, "{name}");
    }
    let syncs = async || pair.source.admin.topic("mm2-offset-syncs.b.internal").await.unwrap();
    until("a topic on the single broker", syncs).await;
}

#[tokio::test]
async fn a_partition_starts_at_the_offset_of_java_or_of_a_group_or_at_the_first_record_left() {
    let mut pair = Pair::start("ottla.initial.offsets.group=old").await;
    pair.source.create("orders", 3, &[FOREVER]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, ProducerSettings::default()).await.unwrap();
    for partition in 0..3 {
        producer.send("orders", &records(partition, 0..100, 10)).await.unwrap();
    }
    let at = |partition, offset| (("orders".to_owned(), partition), Offset(offset));
    pair.source.admin.set_group_offsets("old", &BTreeMap::from([at(0, 5), at(1, 70), at(2, 10)])).await.unwrap();
    pair.source.admin.delete_records(&BTreeMap::from([at(2, 80)])).await.unwrap();
    pair.store.set_offset("orders", 0, 59);
    let mut connector = pair.connector(Kind::Source);
    let _task = pair.task(Kind::Source, connector.first_task().await);
    let counts = async || Some(pair.target.read("a.orders", 3).await?.iter().map(Vec::len).collect::<Vec<_>>());
    until("the records", async || counts().await.filter(|counts| *counts == [40, 30, 20])).await;

    let mut heartbeats = pair.connector(Kind::Heartbeat);
    let _beating = pair.task(Kind::Heartbeat, heartbeats.first_task().await);
    until("a heartbeat", async || pair.target.read("heartbeats", 1).await?[0].pop()).await;
}

#[tokio::test]
async fn the_runs_of_an_idle_partition_are_written_once_the_target_accepts_them() {
    const RUNS: &str = "mm2-offset-runs.a.internal";
    let mut pair = Pair::start("").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.target.create(RUNS, 1, &[("max.message.bytes", "70")]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send("orders", &records(0, 0..10, 10)).await.unwrap();
    let mut connector = pair.connector(Kind::Source);
    let _task = pair.task(Kind::Source, connector.first_task().await);
    until("the last save", async || pair.store.offset("orders", 0).filter(|offset| *offset == 9)).await;
    assert!(pair.target.read(RUNS, 1).await.unwrap()[0].is_empty());

    let change = BTreeMap::from([("max.message.bytes".to_owned(), ConfigChange::Delete)]);
    pair.target.admin.alter_topic_config(RUNS, &change).await.unwrap();
    let record = until("a page", async || pair.target.read(RUNS, 1).await?[0].pop()).await;
    assert_eq!(Page::decode(&record.value.unwrap()).unwrap().runs.last().unwrap().source_end(), Offset(10));
}

#[tokio::test]
async fn an_unreachable_source_is_named() {
    let pair = Pair::start("source.cluster.bootstrap.servers=127.0.0.1:1\noffset-syncs.topic.location=target").await;
    let problem = pair.connector(Kind::Source).running.problem().await;
    let expected = "cannot list the topics of source cluster a: cannot connect to 127.0.0.1:1";
    assert!(problem.starts_with(expected) && problem.contains("check its bootstrap servers"), "{problem}");
}

#[tokio::test]
async fn a_restored_topic_is_not_mirrored_again() {
    let mut pair = Pair::start("").await;
    let send = async |bootstrap: &[String], topic: &str, numbers| {
        let mut producer = Producer::connect(bootstrap, Default::default()).await.unwrap();
        producer.send(topic, &records(0, numbers, 10)).await.unwrap();
    };
    pair.source.create("logs", 1, &[FOREVER]).await;
    send(&pair.source.bootstrap, "logs", 0..20).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    // A restore gives a topic a new id, and may end before the stored cursor.
    for (is_source, topic, count) in [(true, "logs", 20), (false, "a.logs", 23)] {
        let task = pair.task(Kind::Source, keys.clone());
        let end = pair.wait_until_equal("logs", 1).await.0[0].len();
        until("the cursor", async || pair.store.offset("logs", 0).filter(|last| end as i64 - 1 <= *last)).await;
        task.stop().await;
        let cluster = if is_source { &mut pair.source } else { &mut pair.target };
        cluster.admin.delete_topic(topic).await.unwrap();
        cluster.create(topic, 1, &[FOREVER]).await;
        send(&cluster.bootstrap, topic, 0..count).await;
        send(&pair.source.bootstrap, "logs", end..end + 5).await;
    }
    let _task = pair.task(Kind::Source, keys);
    pair.wait_until_equal("logs", 1).await;
}

#[tokio::test]
async fn a_running_task_waits_for_the_records_of_a_recreated_source() {
    let mut pair = Pair::start("").await;
    let send = async |bootstrap: &[String], partition, numbers| {
        let mut producer = Producer::connect(bootstrap, Default::default()).await.unwrap();
        producer.send("logs", &records(partition, numbers, 10)).await.unwrap();
    };
    pair.source.create("logs", 2, &[FOREVER]).await;
    send(&pair.source.bootstrap, 0, 0..20).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let _task = pair.task(Kind::Source, keys);
    until("the cursor", async || pair.store.offset("logs", 0).filter(|last| *last == 19)).await;
    pair.source.admin.delete_topic("logs").await.unwrap();
    pair.source.create("logs", 2, &[FOREVER]).await;
    send(&pair.source.bootstrap, 1, 0..1).await;
    until("the task has seen the new topic", async || pair.target.read("a.logs", 2).await?[1].pop()).await;
    // One batch stands for the restore and five later records.
    send(&pair.source.bootstrap, 0, 0..25).await;
    pair.wait_until_equal("logs", 2).await;
}
