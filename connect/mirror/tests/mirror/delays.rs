//! A request hangs or a cluster is gone, and the rest of a task goes on.

use std::collections::BTreeMap;

use ottla_client::wire::ApiKey;
use ottla_client::{Offset, Producer};
use ottla_mirror::Kind;

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

/// No request times out during a test.
const PATIENT: &str = "source.admin.request.timeout.ms=600000\nproducer.override.request.timeout.ms=600000";

#[tokio::test]
async fn after_a_kill_a_partition_does_not_wait_for_the_check_of_another() {
    let (target, gate) = Cluster::gated().await;
    let mut pair = Pair::of(Cluster::ottla().await, target, PATIENT);
    pair.source.create("orders", 2, &[FOREVER]).await;
    let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
    let both = |first: usize| [records(0, first..first + 10, 10), records(1, first..first + 10, 10)].concat();
    let keys = pair.connector(Kind::Source).first_task().await;
    let killed = pair.task(Kind::Source, keys.clone());
    for first in [0, 10] {
        producer.send("orders", &both(first)).await.unwrap();
        pair.wait_until_equal("orders", 2).await;
        pair.store.freeze(true);
    }
    drop(killed);
    pair.store = pair.store.snapshot();

    gate.swallow(ApiKey::Fetch, b"ottla-mirror", 1);
    let _task = pair.task(Kind::Source, keys);
    gate.wait_until_swallowed().await;
    producer.send("orders", &both(20)).await.unwrap();
    let count = async || Some(pair.target.read("a.orders", 2).await?.iter().map(Vec::len).sum::<usize>());
    until("the other partition", async || count().await.filter(|count| *count == 50)).await;
}

#[tokio::test]
async fn a_checkpoint_task_asks_for_all_groups_at_once() {
    let (source, gate) = Cluster::gated().await;
    let mut pair = Pair::of(source, Cluster::ottla().await, PATIENT);
    pair.source.create("orders", 1, &[FOREVER]).await;
    let _task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    for group in ["group-1", "group-2", "group-3"] {
        let offsets = BTreeMap::from([(("orders".to_owned(), 0), Offset::ZERO)]);
        pair.source.admin.set_group_offsets(group, &offsets).await.unwrap();
    }
    let _translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
    until("the checkpoints", async || pair.target.read("a.checkpoints.internal", 1).await?[0].pop()).await;
    gate.swallow(ApiKey::OffsetFetch, b"group-1", 3);
    gate.wait_until_swallowed().await;
}

#[tokio::test]
async fn the_lag_grows_without_the_target_and_is_absent_without_the_source() {
    let mut pair = Pair::start("").await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    let task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
    let lag = || task.report.samples().into_iter().find(|one| one.name.ends_with("records_lag")).map(|one| one.value);
    until("the first fetch", async || lag()).await;
    drop(pair.target);
    let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
    until("a lag", async || {
        producer.send("orders", &records(0, 0..1, 10)).await.unwrap();
        lag().filter(|lag| 10.0 < *lag)
    })
    .await;
    drop(pair.source);
    until("no lag", async || lag().is_none().then_some(())).await;
}
