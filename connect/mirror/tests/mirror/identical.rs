//! Mirrors with identical offsets, between Apache Kafka and our broker.

use std::collections::BTreeMap;

use ottla_client::{
    Codec, Compression, ConfigChange, Edge, Offset, OffsetQuery, Producer, ProducerSettings, TransactionalProducer,
};
use ottla_mirror::Kind;

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

const SETTINGS: &str = "ottla.identical.offsets=true\nsync.group.offsets.enabled=true
    config.properties.exclude=max.message.bytes,segment.ms";

async fn end(cluster: &mut Cluster, topic: &str) -> Offset {
    let name = (topic.to_owned(), 0);
    cluster.admin.offsets([&name], OffsetQuery::Edge(Edge::End)).await.unwrap()[&name]
}

/// Waits until a topic and its copy have the same records and the same end, and checks the offsets.
async fn wait_until_identical(pair: &mut Pair, topic: &str) {
    let (source, target) = pair.wait_until_equal(topic, 1).await;
    let [source, target] = [source, target].map(|all| Vec::from_iter(all[0].iter().map(|record| record.offset)));
    assert_eq!(source, target, "{topic}");
    let (source, copy) = (end(&mut pair.source, topic).await, format!("a.{topic}"));
    until("equal ends", async || (end(&mut pair.target, &copy).await == source).then_some(())).await;
}

/// Fills source topics that are compacted, stamped by the broker, and partly or wholly deleted.
async fn fill(source: &mut Cluster) {
    let compact = [("cleanup.policy", "compact"), ("segment.ms", "500"), ("min.cleanable.dirty.ratio", "0")];
    source.create("compacted", 1, &compact).await;
    source.create("stamped", 1, &[FOREVER, ("message.timestamp.type", "LogAppendTime")]).await;
    source.create("emptied", 1, &[FOREVER]).await;
    let settings = ProducerSettings { compression: Compression::new(Codec::Lz4), ..Default::default() };
    let mut producer = Producer::connect(&source.bootstrap, settings).await.unwrap();
    for numbers in [0..400, 3..7, 0..50, 200..210, 390..400, 1001..1002] {
        for topic in ["compacted", "stamped", "emptied"] {
            producer.send(topic, &records(0, numbers.clone(), 50)).await.unwrap();
        }
    }
    let starts = [("stamped", 17), ("emptied", 475)].map(|(topic, start)| ((topic.to_owned(), 0), Offset(start)));
    source.admin.delete_records(&starts.into()).await.unwrap();
    until("compaction", async || (source.read("compacted", 1).await?[0].len() == 401).then_some(())).await;
}

#[tokio::test]
#[ignore = "needs java"]
async fn records_and_groups_keep_their_offsets_across_kills_and_producers_follow_after_the_cut_over() {
    let mut pair = Pair::of(Cluster::apache().await, Cluster::ottla().await, SETTINGS);
    fill(&mut pair.source).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    // Batches must be split for this topic.
    pair.target.create("a.orders", 1, &[FOREVER, ("ottla.import", "true"), ("max.message.bytes", "3000")]).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let mut writer =
        TransactionalProducer::connect(&pair.source.bootstrap, Default::default(), "writer").await.unwrap();
    for round in 0..3 {
        let _killed = pair.task(Kind::Source, keys.clone());
        for step in 0..6 {
            writer.send("orders", &records(0, round * 40..round * 40 + 40, 40 * step)).await.unwrap();
            if step % 3 == 2 { writer.abort().await } else { writer.commit().await }.unwrap();
            if step == 2 {
                wait_until_identical(&mut pair, "orders").await;
            }
        }
    }
    let task = pair.task(Kind::Source, keys);
    for topic in ["orders", "compacted", "stamped", "emptied"] {
        wait_until_identical(&mut pair, topic).await;
    }

    // Offsets within an aborted transaction, in a compacted gap, before the start, and at the end.
    let commits = |prefix: &str| {
        let offsets = [("orders", 100), ("compacted", 205), ("stamped", 3), ("emptied", 475)];
        BTreeMap::from(offsets.map(|(topic, at)| ((format!("{prefix}{topic}"), 0), (Offset(at), "note".to_owned()))))
    };
    pair.source.admin.set_group_commits("readers", &commits("")).await.unwrap();
    let mut checkpoints = pair.connector(Kind::Checkpoint);
    let _translator = pair.task(Kind::Checkpoint, checkpoints.first_task().await);
    let admin = &mut pair.target.admin;
    until("the group", async || admin.group_commits("readers").await.ok().filter(|found| *found == commits("a.")))
        .await;

    let (mut producer, record) =
        (Producer::connect(&pair.target.bootstrap, Default::default()).await.unwrap(), records(0, 1..2, 9));
    assert!(producer.send("a.orders", &record).await.is_err());
    let last = end(&mut pair.source, "orders").await;
    until("the last save", async || pair.store.offset("orders", 0).filter(|offset| offset + 1 == last.0)).await;
    task.stop().await;
    pair.config.insert("ottla.cutover.topics".to_owned(), "ord.*".to_owned());
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    let written = until("the cut-over", async || producer.send("a.orders", &record).await.ok()).await;
    assert_eq!(written[0].offset, Some(last));
    assert!(producer.send("a.stamped", &record).await.is_err(), "only the named topics are cut over");

    writer.send("orders", &records(0, 2..3, 9)).await.unwrap();
    writer.commit().await.unwrap();
    task.wait_for_problem(&format!("records from offset {last} on were not copied")).await;
    drop((task, connector));

    let back = Pair::of(pair.target, pair.source, &format!("{SETTINGS}\ntopics=a.orders"));
    back.connector(Kind::Source).running.wait_for_problem("needs an Ottla cluster as the target").await;
}

#[tokio::test]
async fn a_topic_that_is_cut_over_keeps_its_configuration_and_needs_no_last_save() {
    let settings = "ottla.identical.offsets=true\nsync.topic.configs.interval.seconds=1";
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, settings);
    for topic in ["orders", "other"] {
        pair.source.create(topic, 1, &[FOREVER]).await;
    }
    let mut connector = pair.connector(Kind::Source);
    let keys = connector.first_task().await;
    let task = pair.task(Kind::Source, keys.clone());
    let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
    producer.send("orders", &records(0, 0..5, 9)).await.unwrap();
    until("a save", async || pair.store.offset("orders", 0).filter(|offset| *offset == 4)).await;
    let stale = pair.store.snapshot();
    producer.send("orders", &records(0, 5..9, 9)).await.unwrap();
    wait_until_identical(&mut pair, "orders").await;
    task.stop().await;

    let change = |key: &str, change| BTreeMap::from([(key.to_owned(), change)]);
    pair.target.admin.alter_topic_config("a.orders", &change("ottla.import", ConfigChange::Delete)).await.unwrap();
    let mut producer = Producer::connect(&pair.target.bootstrap, Default::default()).await.unwrap();
    until("the cut-over", async || producer.send("a.orders", &records(0, 20..22, 9)).await.ok()).await;
    pair.config.insert("ottla.cutover.topics".to_owned(), "orders".to_owned());
    pair.store = stale;
    let _task = pair.task(Kind::Source, keys);
    until("the end of the copy", async || pair.store.offset("orders", 0).filter(|offset| *offset == 8)).await;

    // The first two changes outlast any round that began before the cut-over. The last two span a whole round.
    for (step, value) in ["7000000", "7000001", "7000002", "7000003", "7000004"].into_iter().enumerate() {
        let change = change("retention.bytes", ConfigChange::Set(value.to_owned()));
        for topic in ["orders", "other"].into_iter().skip(usize::from(step < 2)) {
            pair.source.admin.alter_topic_config(topic, &change).await.unwrap();
        }
        until("a sync", async || (retention_bytes(&mut pair.target, "a.other").await? == value).then_some(())).await;
    }
    assert_eq!(retention_bytes(&mut pair.target, "a.orders").await.unwrap(), "-1");
}

#[tokio::test]
async fn the_start_of_a_copy_follows_the_source() {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, "ottla.identical.offsets=true");
    pair.source.create("orders", 1, &[FOREVER]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
    producer.send("orders", &records(0, 0..20, 9)).await.unwrap();
    let at = |topic: &str, offset| BTreeMap::from([((topic.to_owned(), 0), Offset(offset))]);
    let (mut task, copy) = (None, [("a.orders".to_owned(), 0)]);
    for start in [5, 12] {
        pair.source.admin.delete_records(&at("orders", start)).await.unwrap();
        if task.is_none() {
            task = Some(pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await));
        }
        let (admin, query) = (&mut pair.target.admin, OffsetQuery::Edge(Edge::Beginning));
        until("the start", async || admin.offsets(&copy, query).await.ok().filter(|all| *all == at("a.orders", start)))
            .await;
        wait_until_identical(&mut pair, "orders").await;
    }
}

async fn retention_bytes(cluster: &mut Cluster, topic: &str) -> Option<String> {
    cluster.admin.topic_configs(&[topic]).await.ok()?.remove(topic)?.ok()?.remove("retention.bytes")?.value
}
