//! The topic `orders` is restored. Writing the same records into a new topic stands for the restore.

use std::ops::Range;
use std::time::Duration;

use ottla_client::Isolation;
use ottla_client::relay::{FetchLimits, Found, Position, Relay};
use ottla_mirror::{Config, Kind};
use ottla_mirroring::FAILBACK;
use ottla_mirroring::runs::Page;
use ottla_records::{Decompressor, import};
use ottla_vocabulary::{LeaderEpoch, Offset};

use super::{SETTINGS, delete_orders, holds, mirror, set_import, write};
use crate::FOREVER;
use crate::pair::{Cluster, Pair, Running, until};
use crate::sharing::{IDENTITY, at};

const REPEATS: &str = "may already have the source's records";

/// Mirrors the records 0 to 4 from `a` to `b`.
async fn mirrored() -> Pair {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, &format!("{SETTINGS}\n{IDENTITY}"));
    for cluster in [&mut pair.source, &mut pair.target] {
        cluster.create("orders", 1, &[FOREVER]).await;
        cluster.create("probe", 1, &[FOREVER]).await;
    }
    write(&pair.source, "orders", 0..5).await;
    let there = mirror(&pair).await;
    until("the cursor", async || pair.store.offset("orders", 0).filter(|last| *last == 4)).await;
    there.copying.stop().await;
    pair
}

/// Writes the records 20 to 22 in `b`, and mirrors them to `a`.
async fn return_records(pair: &mut Pair) {
    pair.turn();
    write(&pair.source, "orders", 20..23).await;
    let back = mirror(pair).await;
    until("the run", async || {
        let records = pair.target.read("mm2-offset-runs.b.internal", 1).await?.remove(0);
        let pages = records.into_iter().filter_map(|record| Page::decode(&record.value?));
        pages.flat_map(|page| page.runs).find(|run| run.source_end().0 == 8)
    })
    .await;
    back.copying.stop().await;
    pair.turn();
}

/// Starts a task, and waits until a second topic shows that it has looked at both.
pub(super) async fn started(pair: &Pair) -> Running {
    let keys = Config::from([("task.assigned.partitions".to_owned(), "orders-0,probe-0".to_owned())]);
    write(&pair.source, "probe", 0..1).await;
    let task = pair.task(Kind::Source, keys);
    holds(&pair.target, "probe", 0..1).await;
    task
}

#[tokio::test]
async fn a_topic_that_had_the_name_in_between_causes_no_repeats() {
    let mut pair = mirrored().await;
    pair.config.remove(FAILBACK);
    // The second restore follows the first without a new record.
    for numbers in [20..23, 0..5, 0..7] {
        let end = numbers.len() as i64;
        delete_orders(&mut pair.source).await;
        pair.source.create("orders", 1, &[FOREVER]).await;
        write(&pair.source, "orders", numbers).await;
        let there = mirror(&pair).await;
        until("the cursor", async || pair.store.offset("orders", 0).filter(|last| last + 1 == end)).await;
        there.copying.stop().await;
    }
    holds(&pair.target, "orders", (0..5).chain(20..23).chain(5..7)).await;
}

#[tokio::test]
async fn an_empty_source_that_is_restored_repeats_neither_originals_nor_copies() {
    let mut pair = mirrored().await;
    return_records(&mut pair).await;
    delete_orders(&mut pair.source).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    started(&pair).await.stop().await;
    write(&pair.source, "orders", 0..5).await;
    write(&pair.source, "orders", 20..25).await;
    let _there = mirror(&pair).await;
    holds(&pair.target, "orders", (0..5).chain(20..25)).await;
}

#[tokio::test]
async fn both_mirrors_stop_if_a_restore_mixes_copies_with_records_that_were_not_mirrored() {
    let mut pair = mirrored().await;
    write(&pair.source, "orders", 5..7).await;
    return_records(&mut pair).await;
    delete_orders(&mut pair.source).await;
    pair.source.create("orders", 1, &[FOREVER, ("ottla.import", "true"), ("ottla.import.source", "pending")]).await;
    pair.turn();
    started(&pair).await.stop().await;
    set_import(&mut pair.target, false).await;
    write(&pair.target, "orders", 0..7).await;
    write(&pair.target, "orders", 20..23).await;
    for end in [7, 5] {
        mirror(&pair).await.copying.wait_for_problem("no runs of an opposite mirror").await;
        holds(&pair.target, "orders", (0..end).chain(20..23)).await;
        pair.turn();
    }
}

async fn replace(cluster: &mut Cluster, policy: &str, numbers: Range<usize>) {
    delete_orders(cluster).await;
    cluster.create("orders", 1, &[FOREVER, ("cleanup.policy", policy)]).await;
    write(cluster, "orders", numbers).await;
}

/// Imports the source's only batch into the target, as a restore does.
async fn import_orders(pair: &Pair) {
    let name = ("orders".to_owned(), 0);
    let mut source = Relay::new(&pair.source.bootstrap, Default::default());
    source.refresh(&["orders"]).await.unwrap();
    let route = source.route(&name).unwrap();
    let isolation = Isolation::ReadUncommitted;
    let limits = FetchLimits { isolation, wait: Duration::ZERO, bytes_max: 10_000, partition_bytes_max: 10_000 };
    let position = Position { offset: Offset::ZERO, last_epoch: LeaderEpoch::NONE };
    let mut link = source.lend(route.leader);
    let found = link.fetch(&[(route, position)], limits).await.unwrap().remove(0).unwrap();
    let Found::Batches(fetched) = found else { panic!("the source has no records") };
    let batch = fetched.visible(&mut Decompressor::new()).unwrap().batches.remove(0);
    let encoded = import::encode(batch.header(), batch.records_bytes(), Offset::ZERO);
    Relay::new(&pair.target.bootstrap, Default::default()).import(&name, encoded).await.unwrap();
}

/// Starts a task without a connector, which would change the target's topics.
fn copy(pair: &Pair) -> Running {
    pair.task(Kind::Source, Config::from([("task.assigned.partitions".to_owned(), "orders-0".to_owned())]))
}

/// Mirrors the records 20 to 22 of another topic, and then restores the first with two more records.
async fn restored_after_another(policy: &str) -> Pair {
    let mut pair = mirrored().await;
    pair.config.remove(FAILBACK);
    replace(&mut pair.source, policy, 20..23).await;
    let task = copy(&pair);
    until("the cursor", async || pair.store.offset("orders", 0).filter(|last| *last == 2)).await;
    task.stop().await;
    replace(&mut pair.source, policy, 0..7).await;
    pair
}

#[tokio::test]
async fn a_compacted_topic_that_is_restored_after_another_stops_until_its_copy_is_deleted() {
    let mut pair = restored_after_another("compact").await;
    let task = copy(&pair);
    task.wait_for_problem(REPEATS).await;
    holds(&pair.target, "orders", (0..5).chain(20..23)).await;
    delete_orders(&mut pair.target).await;
    let _connector = pair.connector(Kind::Source);
    holds(&pair.target, "orders", 0..7).await;
}

#[tokio::test]
async fn a_topic_that_is_restored_without_its_runs_stops_until_its_offset_is_set() {
    const RUNS: &str = "mm2-offset-runs.a.internal";
    let mut pair = restored_after_another("delete").await;
    pair.target.admin.delete_topic(RUNS).await.unwrap();
    until("the deletion", async || pair.target.admin.topic(RUNS).await.ok()?.is_none().then_some(())).await;
    pair.target.create(RUNS, 1, &[FOREVER]).await;
    copy(&pair).wait_for_problem(REPEATS).await;
    pair.store.set_offset("orders", 0, 4);
    let _task = copy(&pair);
    holds(&pair.target, "orders", (0..5).chain(20..23).chain(5..7)).await;
}

#[tokio::test]
async fn a_restored_topic_whose_copies_have_expired_stops() {
    let mut pair = restored_after_another("delete").await;
    pair.target.admin.delete_records(&at("orders", 5)).await.unwrap();
    copy(&pair).wait_for_problem(REPEATS).await;
    holds(&pair.target, "orders", 20..23).await;
}

#[tokio::test]
async fn a_restored_topic_stops_although_retention_has_emptied_its_copy() {
    let mut pair = mirrored().await;
    delete_orders(&mut pair.source).await;
    pair.source.create("orders", 1, &[FOREVER, ("ottla.import", "true")]).await;
    pair.turn();
    import_orders(&pair).await;
    pair.turn();
    pair.config.remove(FAILBACK);
    set_import(&mut pair.source, false).await;
    write(&pair.source, "orders", 5..7).await;
    pair.target.admin.delete_records(&at("orders", 5)).await.unwrap();
    copy(&pair).wait_for_problem(REPEATS).await;
    pair.store.set_offset("orders", 0, 4);
    let _task = copy(&pair);
    holds(&pair.target, "orders", 5..7).await;
}

#[tokio::test]
async fn a_restored_target_with_copies_after_the_cursor_stops() {
    let mut pair = mirrored().await;
    pair.config.remove(FAILBACK);
    write(&pair.source, "orders", 5..9).await;
    replace(&mut pair.target, "delete", 0..7).await;
    copy(&pair).wait_for_problem(REPEATS).await;
    holds(&pair.target, "orders", 0..7).await;
}

/// Restores the target into a topic that the mirror has seen empty, and gives the source two more records.
async fn restored_into_an_empty_target() -> Pair {
    let mut pair = mirrored().await;
    delete_orders(&mut pair.target).await;
    // The task saves a cursor for the new topic, which rejects its records.
    pair.target.create("orders", 1, &[FOREVER, ("ottla.import", "true")]).await;
    let task = copy(&pair);
    until("the cursor", async || pair.store.offset("orders", 0).filter(|last| *last == -1)).await;
    task.stop().await;
    import_orders(&pair).await;
    set_import(&mut pair.target, false).await;
    write(&pair.source, "orders", 5..7).await;
    pair
}

#[tokio::test]
async fn an_empty_target_that_is_restored_during_a_failback_continues_after_its_records() {
    let pair = restored_into_an_empty_target().await;
    let _task = copy(&pair);
    holds(&pair.target, "orders", 0..7).await;
}

#[tokio::test]
async fn an_empty_target_that_is_restored_stops_a_one_way_mirror_until_its_offset_is_set() {
    let mut pair = restored_into_an_empty_target().await;
    pair.config.remove(FAILBACK);
    copy(&pair).wait_for_problem(REPEATS).await;
    pair.store.set_offset("orders", 0, 4);
    let _task = copy(&pair);
    holds(&pair.target, "orders", 0..7).await;
}
