//! A group is moved back in `b` while no mirror runs. Both logs have the same offsets.

use ottla_client::{NewRecord, Offset, Producer};
use ottla_mirroring::formats::Checkpoint;
use ottla_vocabulary::Timestamp;

use super::{Mirror, SETTINGS, holds, mirror, reach, translate, write};
use crate::FOREVER;
use crate::pair::{Cluster, Pair, until};
use crate::sharing::{IDENTITY, at};

/// Mirrors 120 records, and the group at offset 100.
async fn mirrored() -> (Pair, Mirror) {
    let mut pair = Pair::start(&format!("{SETTINGS}\n{IDENTITY}")).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    write(&pair.source, "orders", 0..120).await;
    let there = mirror(&pair).await;
    holds(&pair.target, "orders", 0..120).await;
    until("the last save", async || pair.store.offset("orders", 0).filter(|offset| *offset == 119)).await;
    deliver(&mut pair, "readers", 100).await;
    (pair, there)
}

async fn commit(cluster: &mut Cluster, group: &str, offset: i64) {
    cluster.admin.set_group_offsets(group, &at("orders", offset)).await.unwrap();
}

/// Commits an offset on the source, and waits until the target has it and its checkpoint.
async fn deliver(pair: &mut Pair, group: &str, offset: i64) {
    commit(&mut pair.source, group, offset).await;
    reach(&mut pair.target, group, offset).await;
    checkpoint(pair, group, offset).await;
}

async fn checkpoint(pair: &Pair, group: &str, offset: i64) {
    let topic = format!("{}.checkpoints.internal", pair.config["source.cluster.alias"]);
    until("the checkpoint", async || {
        let records = pair.target.read(&topic, 1).await?.remove(0).into_iter();
        let mut all = records.filter_map(|record| Checkpoint::decode(&record.key?, &record.value?));
        all.rfind(|one| one.group == group).filter(|one| one.target == Offset(offset))
    })
    .await;
}

/// Checks the group's offset on the target, once a second group shows that the mirror has dealt with it.
async fn settles_at(pair: &mut Pair, offset: i64) {
    let witnessed = pair.target.admin.group_offsets("witness").await.unwrap_or_default();
    deliver(pair, "witness", witnessed.values().next().map_or(1, |last| last.0 + 1)).await;
    assert_eq!(pair.target.admin.group_offsets("readers").await.unwrap(), at("orders", offset));
}

#[tokio::test]
async fn a_replay_reaches_the_old_cluster_wherever_the_group_had_stopped_there() {
    let (mut pair, mut there) = mirrored().await;
    // After the first outage, the mirror back has a checkpoint at the very offset of the reset.
    for last in [100, 105, 95] {
        there.translating.stop().await;
        there.copying.stop().await;
        commit(&mut pair.source, "readers", last).await;
        commit(&mut pair.target, "readers", 10).await;
        pair.turn();
        let back = mirror(&pair).await;
        settles_at(&mut pair, 10).await;
        pair.turn();
        there = mirror(&pair).await;
        settles_at(&mut pair, 10).await;
        back.translating.stop().await;
        deliver(&mut pair, "readers", 100).await;
    }
}

#[tokio::test]
async fn a_resumed_mirror_leaves_a_replay_alone_until_the_group_reads_on_in_its_source() {
    let (mut pair, mut there) = mirrored().await;
    for last in [100, 105] {
        there.translating.stop().await;
        there.copying.stop().await;
        commit(&mut pair.source, "readers", last).await;
        commit(&mut pair.target, "readers", 10).await;
        there = mirror(&pair).await;
        settles_at(&mut pair, 10).await;
    }
    deliver(&mut pair, "readers", 110).await;
}

#[tokio::test]
async fn an_offset_that_was_not_synced_yet_is_no_replay() {
    let (mut pair, there) = mirrored().await;
    deliver(&mut pair, "witness", 5).await;
    drop(there);
    let interval = "sync.group.offsets.interval.seconds";
    pair.config.insert(interval.to_owned(), "3600".to_owned());
    let there = mirror(&pair).await;
    // A move back does not wait for the interval, so it shows that a round has passed.
    deliver(&mut pair, "witness", 4).await;
    commit(&mut pair.source, "readers", 110).await;
    deliver(&mut pair, "witness", 3).await;
    pair.config.remove(interval);
    pair.turn();
    let _back = mirror(&pair).await;
    settles_at(&mut pair, 110).await;
    drop(there);
    pair.turn();
    let _there = mirror(&pair).await;
    settles_at(&mut pair, 110).await;
}

#[tokio::test]
async fn a_checkpoint_that_was_never_committed_is_no_replay() {
    let (mut pair, there) = mirrored().await;
    there.translating.stop().await;
    commit(&mut pair.source, "readers", 110).await;
    let sync = pair.config.remove_entry("sync.group.offsets.enabled");
    let _translating = translate(&pair);
    checkpoint(&pair, "readers", 110).await;
    pair.config.extend(sync);
    pair.turn();
    let _back = mirror(&pair).await;
    settles_at(&mut pair, 110).await;
}

#[tokio::test]
async fn a_restart_does_not_repeat_a_replay() {
    let (mut pair, there) = mirrored().await;
    there.translating.stop().await;
    commit(&mut pair.target, "readers", 10).await;
    pair.turn();
    let back = mirror(&pair).await;
    settles_at(&mut pair, 10).await;
    back.translating.stop().await;
    commit(&mut pair.target, "readers", 50).await;
    let _translating = translate(&pair);
    settles_at(&mut pair, 50).await;
}

#[tokio::test]
async fn a_group_that_was_just_deleted_at_home_returns_only_if_it_reads_on() {
    let (mut pair, _there) = mirrored().await;
    pair.turn();
    let back = mirror(&pair).await;
    checkpoint(&pair, "readers", 100).await;
    back.translating.stop().await;
    pair.target.admin.delete_group("readers").await.unwrap();
    let _translating = translate(&pair);
    deliver(&mut pair, "witness", 1).await;
    assert_eq!(pair.target.admin.group_offsets("readers").await.unwrap_or_default(), [].into());
    deliver(&mut pair, "readers", 101).await;
}

#[tokio::test]
async fn a_group_whose_offsets_have_expired_at_home_gets_them_again() {
    const TOPIC: &str = "b.checkpoints.internal";
    let (mut pair, _there) = mirrored().await;
    pair.turn();
    let back = mirror(&pair).await;
    checkpoint(&pair, "readers", 100).await;
    back.translating.stop().await;
    let last = pair.target.read(TOPIC, 1).await.unwrap()[0].pop().unwrap();
    let timestamp = Some(Timestamp(last.timestamp.0 - 8 * 86_400_000));
    let aged = NewRecord { key: last.key, value: last.value, headers: last.headers, timestamp, partition: None };
    let mut producer = Producer::connect(&pair.target.bootstrap, Default::default()).await.unwrap();
    producer.send(TOPIC, &[aged]).await.unwrap();
    pair.target.admin.delete_group("readers").await.unwrap();
    let _translating = translate(&pair);
    settles_at(&mut pair, 100).await;
}

#[tokio::test]
async fn a_checkpoint_without_a_receipt_still_reveals_a_replay() {
    const TOPIC: &str = "a.checkpoints.internal";
    let (mut pair, there) = mirrored().await;
    there.translating.stop().await;
    let last = pair.target.read(TOPIC, 1).await.unwrap()[0].pop().unwrap();
    let mut producer = Producer::connect(&pair.target.bootstrap, Default::default()).await.unwrap();
    producer.send(TOPIC, &[NewRecord { key: last.key, value: last.value, ..NewRecord::default() }]).await.unwrap();
    commit(&mut pair.target, "readers", 10).await;
    pair.turn();
    let _back = mirror(&pair).await;
    settles_at(&mut pair, 10).await;
}
