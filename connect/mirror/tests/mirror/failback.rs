//! Applications fail over from the cluster `a` to `b`, and back. A record is known by the number in its key.

mod resets;
mod restores;

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_client::{ConfigChange, Offset, Producer, TransactionalProducer};
use ottla_mirror::{Config, Kind};
use ottla_mirroring::settings::COPY_LATE;
use ottla_mirroring::{FAILBACK, IDENTICAL_OFFSETS};

use crate::pair::{Cluster, Connector, Pair, Running, until};
use crate::sharing::{IDENTITY, at};
use crate::{FOREVER, records};

const SETTINGS: &str = "ottla.failback.to=a\nsync.group.offsets.enabled=true\ntopics=orders";

/// The connectors of one direction.
struct Mirror {
    _connector: Connector,
    copying: Running,
    translating: Running,
}

/// Starts a mirror in the pair's current direction.
async fn mirror(pair: &Pair) -> Mirror {
    let mut connector = pair.connector(Kind::Source);
    let copying = pair.task(Kind::Source, connector.first_task().await);
    Mirror { _connector: connector, copying, translating: translate(pair) }
}

fn translate(pair: &Pair) -> Running {
    pair.task(Kind::Checkpoint, Config::from([("task.assigned.groups".to_owned(), "readers,witness".to_owned())]))
}

/// Mirrors the records 0 to 9 into the topic `copy`, by a mirror that was not set up for a failback.
async fn unprepared(settings: &str, copy: &str) -> Pair {
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::ottla().await, &format!("{SETTINGS}\n{settings}"));
    // Markers are years younger than the records, and would start a segment that `lose_records` does not cut.
    pair.source.create("orders", 1, &[FOREVER, ("segment.ms", "9000000000000")]).await;
    transact(&pair.source, "orders", 0..5).await;
    write(&pair.source, "orders", 5..10).await;
    let home = pair.config.remove(FAILBACK).unwrap();
    let there = mirror(&pair).await;
    holds(&pair.target, copy, 0..10).await;
    let last = offset_of(&pair.source, "orders", 9).await;
    until("the last save", async || pair.store.offset("orders", 0).filter(|offset| last <= *offset)).await;
    there.copying.stop().await;
    pair.config.insert(FAILBACK.to_owned(), home);
    pair
}

async fn write(cluster: &Cluster, topic: &str, numbers: Range<usize>) {
    let records = records(0, numbers, 9);
    let send = async || Producer::connect(&cluster.bootstrap, Default::default()).await?.send(topic, &records).await;
    until("an open topic", async || send().await.ok()).await;
}

/// Commits records, and then aborts others.
async fn transact(cluster: &Cluster, topic: &str, numbers: Range<usize>) {
    let mut writer = TransactionalProducer::connect(&cluster.bootstrap, Default::default(), "writer").await.unwrap();
    writer.send(topic, &records(0, numbers, 9)).await.unwrap();
    writer.commit().await.unwrap();
    writer.send(topic, &records(0, 900..903, 9)).await.unwrap();
    writer.abort().await.unwrap();
    cluster.read(topic, 1).await.unwrap(); // waits for the marker
}

/// Returns the number and the offset of each committed record.
async fn contents(cluster: &Cluster, topic: &str) -> Option<Vec<(usize, i64)>> {
    let records = cluster.read(topic, 1).await?.remove(0).into_iter();
    Some(records.map(|one| (String::from_utf8(one.key.unwrap()).unwrap().parse().unwrap(), one.offset.0)).collect())
}

/// Waits for as many records as there are numbers, and checks that the topic has just those, in this order.
async fn holds(cluster: &Cluster, topic: &str, numbers: impl Iterator<Item = usize>) {
    let numbers: Vec<usize> = numbers.collect();
    let found = until(topic, async || contents(cluster, topic).await.filter(|all| numbers.len() <= all.len())).await;
    assert_eq!(Vec::from_iter(found.iter().map(|record| record.0)), numbers);
}

async fn offset_of(cluster: &Cluster, topic: &str, number: usize) -> i64 {
    contents(cluster, topic).await.unwrap().into_iter().find(|record| record.0 == number).unwrap().1
}

/// Commits the group's offset at a record.
async fn stop_at(cluster: &mut Cluster, topic: &str, number: usize) {
    let offset = offset_of(cluster, topic, number).await;
    cluster.admin.set_group_offsets("readers", &at(topic, offset)).await.unwrap();
}

/// Waits until the group would read this record first, and checks that it does not pass it meanwhile.
async fn continues_at(cluster: &mut Cluster, topic: &str, number: usize) {
    let (all, limit) = (contents(cluster, topic).await.unwrap(), offset_of(cluster, topic, number).await);
    until("the group", async || {
        let Offset(offset) = cluster.admin.group_offsets("readers").await.ok()?.remove(&(topic.to_owned(), 0))?;
        assert!(offset <= limit, "the group skips record {number}");
        all.iter().find(|record| offset <= record.1).filter(|record| record.0 == number).copied()
    })
    .await;
}

async fn set_import(cluster: &mut Cluster, imports: bool) {
    let change = BTreeMap::from([("ottla.import".to_owned(), ConfigChange::Set(imports.to_string()))]);
    cluster.admin.alter_topic_config("orders", &change).await.unwrap();
}

async fn delete_orders(cluster: &mut Cluster) {
    cluster.admin.delete_topic("orders").await.unwrap();
    until("the deletion", async || cluster.admin.topic("orders").await.ok()?.is_none().then_some(())).await;
}

async fn survive_a_disaster(settings: &str, copy: &str) {
    let mut pair = unprepared(settings, copy).await;
    transact(&pair.source, "orders", 10..13).await;
    transact(&pair.target, copy, 20..25).await;
    stop_at(&mut pair.target, copy, 7).await;

    pair.turn();
    let back = mirror(&pair).await;
    holds(&pair.target, "orders", (0..13).chain(20..25)).await;
    continues_at(&mut pair.target, "orders", 7).await;
    stop_at(&mut pair.source, copy, 23).await;
    continues_at(&mut pair.target, "orders", 10).await;

    // The first mirror delivers what it had missed, while the other is killed before it can store its cursor.
    let stale = pair.store.snapshot();
    pair.turn();
    let there = mirror(&pair).await;
    let on_b = (0..10).chain(20..25).chain(10..13);
    holds(&pair.target, copy, on_b.clone()).await;
    pair.turn();
    transact(&pair.source, copy, 25..28).await;
    holds(&pair.target, "orders", (0..13).chain(20..28)).await;
    drop(back);
    pair.store = stale;
    let back = mirror(&pair).await;
    stop_at(&mut pair.source, copy, 26).await;
    continues_at(&mut pair.target, "orders", 26).await;

    // The applications are back, and then fail over again.
    pair.turn();
    transact(&pair.source, "orders", 28..35).await;
    holds(&pair.target, copy, on_b.chain(25..35)).await;
    stop_at(&mut pair.source, "orders", 32).await;
    continues_at(&mut pair.target, copy, 32).await;
    write(&pair.target, copy, 35..36).await;
    holds(&pair.source, "orders", (0..13).chain(20..36)).await;
    for task in [there.copying, back.copying] {
        assert_eq!(*task.report.problem().borrow(), None);
    }
}

#[tokio::test]
async fn after_a_disaster_both_clusters_have_every_record_once_and_groups_skip_none() {
    survive_a_disaster(IDENTITY, "orders").await;
}

#[tokio::test]
async fn a_renamed_copy_returns_its_records_and_offsets_to_the_original() {
    survive_a_disaster("", "a.orders").await;
}

#[tokio::test]
async fn mirrors_that_run_at_once_return_no_copy_and_a_reset_of_a_group_stays() {
    let mut pair = Pair::start(&format!("{SETTINGS}\n{IDENTITY}")).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.target.create("orders", 1, &[FOREVER]).await;
    let _there = mirror(&pair).await;
    pair.turn();
    let _back = mirror(&pair).await;
    for round in 0..8 {
        pair.turn();
        write(&pair.source, "orders", round * 5..round * 5 + 5).await;
        holds(&pair.target, "orders", 0..round * 5 + 5).await;
    }
    stop_at(&mut pair.source, "orders", 33).await;
    continues_at(&mut pair.target, "orders", 33).await;
    // A second group shows that the echo of the first has been dealt with.
    for offset in [2, 3] {
        pair.target.admin.set_group_offsets("witness", &at("orders", offset)).await.unwrap();
        reach(&mut pair.source, "witness", offset).await;
    }
    stop_at(&mut pair.source, "orders", 12).await;
    reach(&mut pair.target, "readers", 12).await;
    reach(&mut pair.source, "readers", 12).await;
}

async fn reach(cluster: &mut Cluster, group: &str, offset: i64) {
    until(group, async || cluster.admin.group_offsets(group).await.ok().filter(|all| *all == at("orders", offset)))
        .await;
}

#[tokio::test]
async fn offsets_stay_identical_through_planned_switches() {
    let mut pair = unprepared(&format!("{IDENTITY}\n{IDENTICAL_OFFSETS}=true"), "orders").await;
    for first in [10, 20] {
        pair.turn();
        set_import(&mut pair.source, false).await;
        write(&pair.source, "orders", first..first + 2).await;
        transact(&pair.source, "orders", first + 2..first + 8).await;
        write(&pair.source, "orders", first + 8..first + 10).await;
        let mirror = mirror(&pair).await;
        mirror.copying.wait_for_problem("stop its producers, and then set that").await;
        set_import(&mut pair.target, true).await;
        holds(&pair.target, "orders", 0..first + 10).await;
        assert_eq!(contents(&pair.source, "orders").await, contents(&pair.target, "orders").await);
        stop_at(&mut pair.source, "orders", first + 9).await;
        continues_at(&mut pair.target, "orders", first + 9).await;
        mirror.copying.stop().await;
    }
}

#[tokio::test]
async fn identical_logs_that_have_forked_fail_back_by_translation() {
    let mut pair = unprepared(&format!("{IDENTITY}\n{IDENTICAL_OFFSETS}=true"), "orders").await;
    // The task is killed, usually before it has saved these records.
    write(&pair.source, "orders", 10..12).await;
    let there = mirror(&pair).await;
    holds(&pair.target, "orders", 0..12).await;
    drop(there);
    write(&pair.source, "orders", 12..14).await;
    pair.turn();
    pair.config.remove(IDENTICAL_OFFSETS);
    mirror(&pair).await.copying.wait_for_problem("the source topic still has ottla.import=true").await;

    set_import(&mut pair.source, false).await;
    write(&pair.source, "orders", 20..25).await;
    set_import(&mut pair.target, true).await;
    pair.config.insert(IDENTICAL_OFFSETS.to_owned(), "true".to_owned());
    let fork = offset_of(&pair.target, "orders", 12).await;
    mirror(&pair).await.copying.wait_for_problem(&format!("differs from the source from offset {fork} on")).await;

    set_import(&mut pair.target, false).await;
    pair.config.remove(IDENTICAL_OFFSETS);
    let _back = mirror(&pair).await;
    holds(&pair.target, "orders", (0..14).chain(20..25)).await;
    pair.turn();
    let _there = mirror(&pair).await;
    holds(&pair.target, "orders", (0..12).chain(20..25).chain(12..14)).await;
    stop_at(&mut pair.target, "orders", 13).await;
    continues_at(&mut pair.source, "orders", 13).await;
}

#[tokio::test]
async fn a_cluster_that_has_lost_mirrored_records_is_refused_until_its_topic_is_copied_again() {
    let Pair { source, target, store, .. } = unprepared(IDENTITY, "orders").await;
    // The two transactions stay.
    let source = source.lose_records("orders", 4).await;
    let mut pair = Pair { store, ..Pair::of(source, target, &format!("{SETTINGS}\n{IDENTITY}")) };
    mirror(&pair).await.copying.wait_for_problem("has lost records").await;
    pair.turn();
    write(&pair.source, "orders", 10..15).await;
    stop_at(&mut pair.source, "orders", 7).await;
    // The second time, other records have taken the lost offsets.
    for _ in 0..2 {
        let back = mirror(&pair).await;
        back.copying.wait_for_problem("has lost records").await;
        back.translating.wait_for_problem("has lost records").await;
        write(&pair.target, "orders", 50..60).await;
    }
    assert!(pair.target.admin.group_offsets("readers").await.unwrap_or_default().is_empty());

    // The first mirror meets the empty topic before the other has filled it.
    delete_orders(&mut pair.target).await;
    pair.target.create("orders", 1, &[FOREVER]).await;
    pair.turn();
    for cluster in [&mut pair.source, &mut pair.target] {
        cluster.create("probe", 1, &[FOREVER]).await;
    }
    let _there = Mirror {
        _connector: pair.connector(Kind::Source),
        copying: restores::started(&pair).await,
        translating: translate(&pair),
    };
    pair.turn();
    let _back = mirror(&pair).await;
    holds(&pair.target, "orders", 0..15).await;
    continues_at(&mut pair.target, "orders", 7).await;
    write(&pair.target, "orders", 15..16).await;
    holds(&pair.source, "orders", 0..16).await;
}

/// Gives a compacted topic older records in `a` and newer ones in `b`, and starts the mirrors there and back.
async fn late_for_compaction() -> (Pair, [Mirror; 2]) {
    let mut pair = unprepared(IDENTITY, "orders").await;
    let compact = BTreeMap::from([("cleanup.policy".to_owned(), ConfigChange::Set("compact".to_owned()))]);
    for (cluster, numbers) in [(&mut pair.source, 10..13), (&mut pair.target, 13..18)] {
        cluster.admin.alter_topic_config("orders", &compact).await.unwrap();
        write(cluster, "orders", numbers).await;
    }
    pair.turn();
    let mut connector = pair.connector(Kind::Source);
    pair.task(Kind::Source, connector.first_task().await).wait_for_problem(COPY_LATE).await;
    let translating = translate(&pair);
    pair.config.insert(COPY_LATE.to_owned(), "orders".to_owned());
    let copying = pair.task(Kind::Source, connector.first_task().await);
    pair.config.remove(COPY_LATE);
    let back = Mirror { _connector: connector, copying, translating };
    holds(&pair.target, "orders", 0..18).await;
    pair.turn();
    let there = mirror(&pair).await;
    there.copying.wait_for_problem(COPY_LATE).await;
    holds(&pair.target, "orders", (0..10).chain(13..18)).await;
    (pair, [there, back])
}

#[tokio::test]
async fn late_records_enter_a_compacted_topic_only_on_request() {
    let (mut pair, [there, _back]) = late_for_compaction().await;
    drop(there);
    pair.config.insert(COPY_LATE.to_owned(), "ord.*".to_owned());
    let _task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    holds(&pair.target, "orders", (0..10).chain(13..18).chain(10..13)).await;
}

#[tokio::test]
async fn a_compacted_copy_that_is_deleted_gets_the_order_of_the_old_cluster() {
    let (mut pair, _mirrors) = late_for_compaction().await;
    pair.target.admin.delete_topic("orders").await.unwrap();
    holds(&pair.target, "orders", 0..18).await;
    stop_at(&mut pair.source, "orders", 16).await;
    continues_at(&mut pair.target, "orders", 16).await;
    write(&pair.target, "orders", 18..19).await;
    holds(&pair.source, "orders", 0..19).await;
}

#[tokio::test]
async fn a_copy_with_another_order_is_not_compacted_until_it_is_copied_again() {
    let mut pair = unprepared(&format!("{IDENTITY}\nsync.topic.configs.interval.seconds=1"), "orders").await;
    write(&pair.source, "orders", 10..13).await;
    write(&pair.target, "orders", 13..18).await;
    for order in [(0..18).chain(0..0).chain(0..0), (0..10).chain(13..18).chain(10..13)] {
        pair.turn();
        let mirror = mirror(&pair).await;
        holds(&pair.target, "orders", order).await;
        mirror.copying.stop().await;
    }
    let changes = [("cleanup.policy", "compact"), ("retention.ms", "999999999999")];
    let changes = changes.map(|(key, value)| (key.to_owned(), ConfigChange::Set(value.to_owned())));
    pair.source.admin.alter_topic_config("orders", &changes.into()).await.unwrap();
    let mut connector = pair.connector(Kind::Source);
    let _task = pair.task(Kind::Source, connector.first_task().await);
    let problem = connector.running.report.problem();
    until("the refusal", async || {
        let refusal = problem.borrow().clone().filter(|text| text.contains("in another order"));
        let config = pair.target.admin.topic_config("orders").await.unwrap();
        assert_eq!(
            ["cleanup.policy", "retention.ms"].map(|key| config[key].value.as_deref().unwrap()),
            ["delete", "-1"]
        );
        refusal
    })
    .await;

    pair.target.admin.delete_topic("orders").await.unwrap();
    let mut policy = async || pair.target.admin.topic_config("orders").await.ok()?.remove("cleanup.policy")?.value;
    until("compaction", async || policy().await.filter(|policy| policy == "compact")).await;
    holds(&pair.target, "orders", 0..18).await;
    until("the end of the problem", async || problem.borrow().is_none().then_some(())).await;
}

#[tokio::test]
async fn a_group_whose_records_the_old_cluster_has_deleted_is_named() {
    let mut pair = unprepared(IDENTITY, "orders").await;
    pair.turn();
    let start = offset_of(&pair.target, "orders", 6).await;
    pair.target.admin.delete_records(&at("orders", start)).await.unwrap();
    stop_at(&mut pair.source, "orders", 3).await;
    let back = mirror(&pair).await;
    back.translating.wait_for_problem("group readers has not read records that target cluster a has deleted").await;
    reach(&mut pair.target, "readers", start).await;
    stop_at(&mut pair.source, "orders", 6).await;
    until("the end of the problem", async || back.translating.report.problem().borrow().is_none().then_some(())).await;
}

#[tokio::test]
async fn a_first_failback_misses_the_deleted_originals_but_not_the_deleted_copies() {
    for (start, missed) in [(10, None), (13, Some("orders:0:10-12"))] {
        let mut pair = unprepared(IDENTITY, "orders").await;
        pair.turn();
        write(&pair.source, "orders", 10..15).await;
        pair.source.admin.delete_records(&at("orders", start)).await.unwrap();
        let back = mirror(&pair).await;
        holds(&pair.target, "orders", (0..10).chain(start as usize..15)).await;
        let problem = back.copying.report.problem().borrow().clone();
        assert_eq!(problem.as_deref().and_then(|text| text.rsplit(' ').next()), missed, "{problem:?}");
    }
}

#[tokio::test]
async fn a_mirror_that_cannot_find_the_opposite_runs_copies_nothing() {
    let mut pair = Pair::start(&format!("{SETTINGS}\n{IDENTITY}")).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.target.create("orders", 1, &[FOREVER]).await;
    let _there = mirror(&pair).await;
    pair.turn();
    pair.config.extend(["target.cluster.alias", FAILBACK].map(|key| (key.to_owned(), "misspelled".to_owned())));
    let back = mirror(&pair).await;
    until("a start", async || pair.target.read("mm2-offset-runs.b.internal", 1).await?[0].pop()).await;
    write(&pair.target, "orders", 0..5).await;
    back.copying.wait_for_problem("give both mirrors the same two aliases").await;
    holds(&pair.target, "orders", 0..5).await;
}

#[tokio::test]
async fn an_opposite_mirror_without_the_setting_is_named() {
    let mut pair = unprepared(IDENTITY, "orders").await;
    let home = pair.config.remove(FAILBACK).unwrap();
    let _there = mirror(&pair).await;
    pair.turn();
    pair.config.insert(FAILBACK.to_owned(), home);
    write(&pair.source, "orders", 10..12).await;
    mirror(&pair).await.copying.wait_for_problem("the opposite mirror copies these records back").await;
    holds(&pair.target, "orders", 0..12).await;
}

#[tokio::test]
async fn a_deleted_original_returns_only_on_request() {
    let mut pair = unprepared(&format!("{IDENTITY}\nrefresh.topics.interval.seconds=0"), "orders").await;
    pair.turn();
    let mut connector = pair.connector(Kind::Source);
    let _task = pair.task(Kind::Source, connector.first_task().await);
    until("a start", async || pair.target.read("mm2-offset-runs.b.internal", 1).await?[0].pop()).await;
    pair.target.admin.delete_topic("orders").await.unwrap();
    for connector in [connector, pair.connector(Kind::Source)] {
        connector.running.wait_for_problem("topic orders was deleted in target cluster a").await;
    }
    pair.target.create("orders", 1, &[FOREVER]).await;
    holds(&pair.target, "orders", 0..10).await;
}
