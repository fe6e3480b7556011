//! The topic `orders` is restored in `a`. Writing the same records into a new topic stands for the restore.

use ottla_mirror::{Config, Kind};
use ottla_mirroring::FAILBACK;
use ottla_mirroring::runs::Page;

use super::{SETTINGS, delete_orders, holds, mirror, set_import, write};
use crate::FOREVER;
use crate::pair::{Cluster, Pair, Running, until};
use crate::sharing::IDENTITY;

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
