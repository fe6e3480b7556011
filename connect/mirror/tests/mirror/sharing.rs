//! A mirror meets the records and the state of others on its target.

use std::collections::BTreeMap;

use ottla_client::{NewRecord, Offset, Producer, ProducerSettings};
use ottla_mirror::Kind;
use ottla_mirroring::SKIP_FOREIGN;
use ottla_mirroring::runs::{Page, Run, TopicIds};
use ottla_vocabulary::{TopicId, Uuid};

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

pub(crate) const IDENTITY: &str = "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

#[tokio::test]
async fn a_group_skips_no_record_of_another_source() {
    for alias in ["c", "a"] {
        let mut pair = Pair::start(&format!("{IDENTITY}\nsync.group.offsets.enabled=true")).await;
        let mut other = Cluster::ottla().await;
        pair.source.create("orders", 1, &[FOREVER]).await;
        other.create("orders", 1, &[FOREVER]).await;
        let copy = async |source: &Cluster, target: &Cluster, total: usize| {
            let mut producer = Producer::connect(&source.bootstrap, Default::default()).await.unwrap();
            producer.send("orders", &records(0, 0..10, 10)).await.unwrap();
            until("the copy", async || (target.read("orders", 1).await?[0].len() == total).then_some(())).await;
        };
        let at = |offset| BTreeMap::from([(("orders".to_owned(), 0), Offset(offset))]);
        let reach = async |target: &mut Cluster, offset| {
            let admin = &mut target.admin;
            until("the group", async || admin.group_offsets("readers").await.ok().filter(|all| *all == at(offset)))
                .await;
        };
        let mut keys = pair.connector(Kind::Source).first_task().await;
        let _task = pair.task(Kind::Source, keys.clone());
        copy(&pair.source, &pair.target, 10).await;
        pair.source.admin.set_group_offsets("readers", &at(5)).await.unwrap();
        let translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
        reach(&mut pair.target, 5).await;

        keys.insert("source.cluster.alias".to_owned(), alias.to_owned());
        keys.insert("source.cluster.bootstrap.servers".to_owned(), other.bootstrap[0].clone());
        pair.store = Default::default();
        let _other_task = pair.task(Kind::Source, keys);
        copy(&other, &pair.target, 20).await;
        copy(&pair.source, &pair.target, 30).await;
        pair.source.admin.set_group_offsets("readers", &at(15)).await.unwrap();
        reach(&mut pair.target, 0).await;
        translator.wait_for_problem("which also has the records of another source").await;

        pair.target.admin.delete_records(&at(20)).await.unwrap();
        reach(&mut pair.target, 25).await;
        until("the end of the problem", async || translator.report.problem().borrow().is_none().then_some(())).await;
    }
}

async fn write(cluster: &Cluster, topic: &str, records: &[NewRecord]) {
    let mut producer = Producer::connect(&cluster.bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send(topic, records).await.unwrap();
}

/// Writes ten records to the source, and waits until the target has this many.
async fn copy(pair: &Pair, total: usize) {
    write(&pair.source, "orders", &records(0, 0..10, 10)).await;
    until("the copy", async || (pair.target.read("a.orders", 1).await?[0].len() == total).then_some(())).await;
}

pub(crate) fn at(topic: &str, offset: i64) -> BTreeMap<(String, i32), Offset> {
    BTreeMap::from([((topic.to_owned(), 0), Offset(offset))])
}

/// Waits until the group has this offset on the target.
async fn reach(pair: &mut Pair, offset: i64) {
    let (admin, wanted) = (&mut pair.target.admin, at("a.orders", offset));
    until("the group", async || admin.group_offsets("readers").await.ok().filter(|all| *all == wanted)).await;
}

#[tokio::test]
async fn a_group_skips_no_record_that_a_producer_wrote_before_or_between_the_copies() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.target.create("a.orders", 1, &[FOREVER]).await;
    write(&pair.target, "a.orders", &records(0, 0..3, 10)).await;
    pair.target.admin.delete_records(&at("a.orders", 1)).await.unwrap();
    let keys = pair.connector(Kind::Source).first_task().await;
    let task = pair.task(Kind::Source, keys.clone());
    copy(&pair, 12).await;
    task.stop().await;
    write(&pair.target, "a.orders", &records(0, 0..2, 10)).await;
    let _task = pair.task(Kind::Source, keys);
    copy(&pair, 24).await;

    pair.source.admin.set_group_offsets("readers", &at("orders", 15)).await.unwrap();
    let mut keys = pair.connector(Kind::Checkpoint).first_task().await;
    let translator = pair.task(Kind::Checkpoint, keys.clone());
    let first =
        until("a translation", async || pair.target.admin.group_offsets("readers").await.ok()?.pop_first()).await;
    assert_eq!(first.1, Offset(1));
    translator.wait_for_problem(SKIP_FOREIGN).await;
    pair.target.admin.delete_records(&at("a.orders", 3)).await.unwrap();
    reach(&mut pair, 13).await;

    drop(translator);
    keys.insert(SKIP_FOREIGN.to_owned(), "ord.*".to_owned());
    let _translator = pair.task(Kind::Checkpoint, keys);
    reach(&mut pair, 20).await;
}

#[tokio::test]
async fn inherited_records_count_as_copies_until_the_task_finds_another_writer() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.target.create("a.orders", 1, &[FOREVER]).await;
    write(&pair.source, "orders", &records(0, 0..2, 10)).await;
    write(&pair.target, "a.orders", &records(0, 0..5, 10)).await;
    pair.target.admin.delete_records(&at("a.orders", 1)).await.unwrap();
    pair.store.set_offset("orders", 0, 1);
    let _task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    copy(&pair, 14).await;
    pair.source.admin.set_group_offsets("readers", &at("orders", 7)).await.unwrap();
    let translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
    reach(&mut pair, 10).await;

    write(&pair.target, "a.orders", &records(0, 0..2, 10)).await;
    copy(&pair, 26).await;
    reach(&mut pair, 1).await;
    translator.wait_for_problem(SKIP_FOREIGN).await;
}

#[tokio::test]
async fn foreign_records_hold_groups_back_after_a_restore_of_either_topic() {
    for is_source in [true, false] {
        let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
        pair.source.create("orders", 1, &[FOREVER]).await;
        pair.target.create("a.orders", 1, &[FOREVER]).await;
        let (foreign, copied) = (records(0, 20..23, 10), records(0, 0..10, 10));
        if !is_source {
            write(&pair.target, "a.orders", &foreign).await;
        }
        let keys = pair.connector(Kind::Source).first_task().await;
        let task = pair.task(Kind::Source, keys.clone());
        copy(&pair, if is_source { 10 } else { 13 }).await;
        task.stop().await;

        // A restore gives a topic a new id.
        let (cluster, topic) = if is_source { (&mut pair.source, "orders") } else { (&mut pair.target, "a.orders") };
        cluster.admin.delete_topic(topic).await.unwrap();
        cluster.create(topic, 1, &[FOREVER]).await;
        write(&pair.target, "a.orders", &foreign).await;
        write(if is_source { &pair.source } else { &pair.target }, topic, &copied).await;
        let _task = pair.task(Kind::Source, keys);
        copy(&pair, 23).await;

        pair.source.admin.set_group_offsets("readers", &at("orders", 15)).await.unwrap();
        let translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
        let first = if is_source { 10 } else { 0 };
        translator.wait_for_problem(SKIP_FOREIGN).await;
        reach(&mut pair, first).await;
        pair.target.admin.delete_records(&at("a.orders", first + 3)).await.unwrap();
        reach(&mut pair, 18).await;
    }
}

#[tokio::test]
async fn neither_an_earlier_copy_nor_the_runs_of_others_hold_back_a_mirror_with_a_prefix() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let task = pair.task(Kind::Source, keys.clone());
    copy(&pair, 10).await;
    task.stop().await;
    pair.store = Default::default();
    let _task = pair.task(Kind::Source, keys);
    copy(&pair, 30).await;

    // A mirror that read this topic would take the whole partition for another source's.
    let ids = TopicIds { source: TopicId(Uuid::ONE), ..TopicIds::default() };
    let runs = vec![Run { source: Offset::ZERO, target: Offset::ZERO, count: 30 }];
    let (key, value) = Page { ids, number: 0, runs }.encode(&("a.orders".to_owned(), 0));
    pair.target.create("mm2-offset-runs.c.internal", 1, &[]).await;
    let page = NewRecord { key: Some(key), value: Some(value), ..NewRecord::default() };
    write(&pair.target, "mm2-offset-runs.c.internal", &[page]).await;

    pair.source.admin.set_group_offsets("readers", &at("orders", 15)).await.unwrap();
    let _translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
    reach(&mut pair, 25).await;
}

#[tokio::test]
async fn records_of_the_mirror_that_no_run_covers_hold_no_group_back() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let mut stores = Vec::new();
    for total in [10, 20] {
        let task = pair.task(Kind::Source, keys.clone());
        copy(&pair, total).await;
        task.stop().await;
        stores.push(pair.store.snapshot());
    }
    // The next task finds ten records after its cursor, and cannot compare them with the source.
    pair.store = stores.remove(0);
    pair.source.admin.delete_records(&at("orders", 20)).await.unwrap();
    let _task = pair.task(Kind::Source, keys);
    copy(&pair, 30).await;
    pair.source.admin.set_group_offsets("readers", &at("orders", 25)).await.unwrap();
    let _translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
    reach(&mut pair, 25).await;
}

#[tokio::test]
async fn the_storage_topics_of_the_workers_are_not_overwritten() {
    let mut pair = Pair::start(IDENTITY).await;
    pair.worker.insert("offset.storage.topic".to_owned(), "connect-offsets".to_owned());
    for topic in ["connect-offsets", "orders"] {
        pair.source.create(topic, 1, &[FOREVER]).await;
    }
    assert_eq!(pair.connector(Kind::Source).first_task().await["task.assigned.partitions"], "orders-0");
}
