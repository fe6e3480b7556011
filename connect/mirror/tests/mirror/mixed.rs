//! Random histories that mix features. After each round, both clusters must show what the model says.
//!
//! A seed has one topic and its own mirrors, and shares the clusters with other seeds. `OTTLA_MIRROR_SEEDS=0..200` selects
//! a long run, and `7..8` a single seed.

#![allow(clippy::print_stdout, reason = "the output of a failed run names its seeds and their rounds")]

mod plan;
mod play;

use std::ops::Range;

use futures::StreamExt;

use crate::pair::Cluster;

/// The number of seeds that run at a time. They mostly wait.
const CONCURRENT_SEEDS: usize = 8;
/// The number of seeds in which all permitted pairs of features must meet.
const SWEEP_MIN: usize = 100;

const BROKERS: &str = "default.replication.factor=2\ntransaction.state.log.num.partitions=1
    log.initial.task.delay.ms=0\nlog.retention.check.interval.ms=200\nlog.cleaner.backoff.ms=200
    remote.log.manager.task.interval.ms=200\nottla.diskless.window.ms=10\nottla.diskless.parcel.min.bytes=0";

#[tokio::test]
async fn both_clusters_agree_with_the_model_whichever_features_meet() {
    let (a, _second) = Cluster::in_racks(&format!("{BROKERS}\nlog.retention.hours=-1")).await;
    let (b, _second) = Cluster::in_racks(&format!("{BROKERS}\nlog.retention.hours=1")).await;
    let play = |seed| Box::pin(play::play(seed, [&a, &b]));
    futures::stream::iter(seeds()).for_each_concurrent(CONCURRENT_SEEDS, play).await;
    let pairs = plan::count_pairs(seeds());
    let unmet: Vec<_> = pairs.iter().filter(|(_, count)| **count == 0).collect();
    println!("{} of {} permitted pairs met: {pairs:?}", pairs.len() - unmet.len(), pairs.len());
    assert!(unmet.is_empty() || seeds().count() < SWEEP_MIN, "{unmet:?}");
}

fn seeds() -> Range<u64> {
    let Ok(asked) = std::env::var("OTTLA_MIRROR_SEEDS") else { return 4..8 };
    let (start, end) = asked.split_once("..").expect("OTTLA_MIRROR_SEEDS is a range, such as 0..200");
    start.parse().unwrap()..end.parse().unwrap()
}
