//! A cluster loses records, or a group is moved back, while no task is running.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_client::{Offset, Producer, TransactionalProducer};
use ottla_mirror::Kind;
use ottla_mirroring::settings::ACCEPT_MISSED;

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

async fn send(cluster: &Cluster, numbers: Range<usize>) {
    let mut producer = Producer::connect(&cluster.bootstrap, Default::default()).await.unwrap();
    producer.send("orders", &records(0, numbers, 10)).await.unwrap();
}

/// Mirrors twenty records, of which the source then loses ten and gets twenty others.
async fn diverged(settings: &str) -> Pair {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, settings);
    pair.source.create("orders", 1, &[FOREVER]).await;
    send(&pair.source, 0..10).await;
    send(&pair.source, 10..20).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let task = pair.task(Kind::Source, keys);
    until("the cursor", async || pair.store.offset("orders", 0).filter(|last| *last == 19)).await;
    task.stop().await;
    let source = pair.source.lose_records("orders", 1).await;
    send(&source, 100..120).await;
    let mut restarted = Pair::of(source, pair.target, settings);
    restarted.store = pair.store;
    restarted
}

#[tokio::test]
async fn records_in_the_place_of_those_that_the_source_has_lost_are_copied() {
    let pair = diverged("").await;
    let _task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    let keys =
        async || Some(Vec::from_iter(pair.target.read("a.orders", 1).await?.remove(0).into_iter().map(|one| one.key)));
    let last = Some(b"119".to_vec());
    let copied = until("the last record", async || keys().await.filter(|keys| keys.contains(&last))).await;
    assert_eq!(
        copied,
        Vec::from_iter((0..20).chain(100..120).map(|number: i32| Some(number.to_string().into_bytes())))
    );
}

#[tokio::test]
async fn with_identical_offsets_a_loss_is_reported_after_every_restart() {
    let pair = diverged("ottla.identical.offsets=true").await;
    for _ in 0..2 {
        let task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
        task.wait_for_problem("the source has lost its records from offset 10 on").await;
        task.stop().await;
    }
}

#[tokio::test]
async fn a_target_that_has_lost_several_runs_is_filled_again() {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, "");
    pair.source.create("orders", 1, &[FOREVER]).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let task = pair.task(Kind::Source, keys.clone());
    let mut writer =
        TransactionalProducer::connect(&pair.source.bootstrap, Default::default(), "writer").await.unwrap();
    for first in [0, 10, 20, 30] {
        writer.send("orders", &records(0, first..first + 10, 10)).await.unwrap();
        writer.commit().await.unwrap();
        pair.wait_until_equal("orders", 1).await;
    }
    until("the cursor", async || pair.store.offset("orders", 0).filter(|last| *last == 42)).await;
    task.stop().await;
    let mut restarted = Pair::of(pair.source, pair.target.lose_records("a.orders", 1).await, "");
    restarted.store = pair.store;
    let _task = restarted.task(Kind::Source, keys);
    restarted.wait_until_equal("orders", 1).await;
}

/// Deletes all records of the source, and then writes some more.
async fn purge_and_send(pair: &mut Pair, end: i64, numbers: Range<usize>) {
    pair.source.admin.delete_records(&BTreeMap::from([(("orders".to_owned(), 0), Offset(end))])).await.unwrap();
    send(&pair.source, numbers).await;
}

/// Runs a task until it has saved this source offset, and returns its problem.
async fn copy_until(pair: &Pair, last: i64) -> Option<String> {
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    until("the cursor", async || pair.store.offset("orders", 0).filter(|offset| *offset == last)).await;
    let problem = task.report.problem().borrow().clone();
    task.stop().await;
    problem
}

#[tokio::test]
async fn missed_records_fail_every_task_until_exactly_their_loss_is_accepted() {
    for mode in ["", "ottla.identical.offsets=true"] {
        let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, mode);
        pair.source.create("orders", 1, &[FOREVER]).await;
        send(&pair.source, 0..10).await;
        assert_eq!(copy_until(&pair, 9).await, None);
        send(&pair.source, 10..20).await;
        purge_and_send(&mut pair, 20, 20..21).await;
        assert!(copy_until(&pair, 20).await.unwrap().ends_with(": orders:0:10-19"), "{mode}");

        for (last, accepted, is_failed) in
            [(21, "orders:0:10-18", true), (22, "orders:0:10-19", false), (23, "", false)]
        {
            pair.config.insert(ACCEPT_MISSED.to_owned(), accepted.to_owned());
            send(&pair.source, last..last + 1).await;
            assert_eq!(copy_until(&pair, last as i64).await.is_some(), is_failed, "{mode} {accepted}");
        }
    }
}

#[tokio::test]
async fn the_first_records_of_a_partition_can_be_missed_too() {
    let identical_failback = "ottla.failback.to=a\nottla.identical.offsets=true";
    for mode in ["", "ottla.identical.offsets=true", "ottla.failback.to=a", identical_failback] {
        let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, mode);
        pair.source.create("orders", 1, &[FOREVER]).await;
        assert_eq!(copy_until(&pair, -1).await, None);
        send(&pair.source, 0..10).await;
        purge_and_send(&mut pair, 10, 10..11).await;
        assert!(copy_until(&pair, 10).await.unwrap().ends_with(": orders:0:0-9"), "{mode}");
    }
}

#[tokio::test]
async fn a_deleted_transaction_marker_is_no_missed_record() {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, "");
    pair.source.create("orders", 1, &[FOREVER]).await;
    let mut writer =
        TransactionalProducer::connect(&pair.source.bootstrap, Default::default(), "writer").await.unwrap();
    writer.send("orders", &records(0, 0..10, 10)).await.unwrap();
    writer.commit().await.unwrap();
    assert_eq!(copy_until(&pair, 9).await, None);
    purge_and_send(&mut pair, 11, 10..11).await;
    assert_eq!(copy_until(&pair, 11).await, None);
}

#[tokio::test]
async fn a_partition_that_was_empty_skips_nothing_during_a_restart() {
    let mut pair = Pair::start("source.consumer.auto.offset.reset=latest").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    let keys = pair.connector(Kind::Source).first_task().await;
    let killed = pair.task(Kind::Source, keys.clone());
    until("the cursor", async || pair.store.offset("orders", 0)).await;
    drop(killed);
    send(&pair.source, 0..10).await;
    let _task = pair.task(Kind::Source, keys);
    pair.wait_until_equal("orders", 1).await;
}

#[tokio::test]
async fn a_group_that_is_moved_back_follows_on_the_target_unless_it_has_read_on_there() {
    let mut pair = Pair::start("sync.group.offsets.enabled=true").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    send(&pair.source, 0..100).await;
    let at = |topic: &str, offset| BTreeMap::from([((topic.to_owned(), 0), Offset(offset))]);
    let _task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    for group in ["moved", "reading"] {
        pair.source.admin.set_group_offsets(group, &at("orders", 50)).await.unwrap();
    }
    let _translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
    let reach = async |target: &mut Cluster, group: &str, offset| {
        let is_there = |found| found == at("a.orders", offset);
        until(group, async || target.admin.group_offsets(group).await.is_ok_and(is_there).then_some(())).await;
    };
    reach(&mut pair.target, "reading", 50).await;
    reach(&mut pair.target, "moved", 50).await;
    pair.target.admin.set_group_offsets("reading", &at("a.orders", 70)).await.unwrap();
    // The second move of the first group is followed only after the one move of the other group.
    for (group, offset) in [("reading", 20), ("moved", 20), ("moved", 10)] {
        pair.source.admin.set_group_offsets(group, &at("orders", offset)).await.unwrap();
        reach(&mut pair.target, group, if group == "moved" { offset } else { 70 }).await;
    }
    assert_eq!(pair.target.admin.group_offsets("reading").await.unwrap(), at("a.orders", 70));
}
