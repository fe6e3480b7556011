//! Compares the verdicts on groups, and the previews of their actions, with the records that a consumer then reads.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod actions;
mod changes;
mod verdicts;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client::{Admin, Consumer, ConsumerSettings, Edge, NewRecord, OffsetQuery, Record, Settings, Start};
use ottla_test_cluster::TIMEOUT;
use ottla_vocabulary::Timestamp;

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64
}

fn record(partition: i32, written_ms: i64) -> NewRecord {
    let (value, timestamp) = (Some(b"x".to_vec()), Some(Timestamp(written_ms)));
    NewRecord { value, timestamp, partition: Some(partition), ..NewRecord::default() }
}

async fn connect(bootstrap: &[String]) -> Admin {
    Admin::connect(bootstrap, Settings { timeout: TIMEOUT, ..Settings::default() }).await.unwrap()
}

/// Returns the records that a consumer of the group gets from these topics, with `auto.offset.reset=earliest`.
async fn read_as(bootstrap: &[String], group: &str, topics: &[String]) -> Vec<Record> {
    let mut admin = connect(bootstrap).await;
    let (commits, mut starts) = (admin.group_offsets(group).await.unwrap(), BTreeMap::new());
    for topic in topics {
        for number in 0..admin.topic(topic).await.unwrap().unwrap().partitions.len() as i32 {
            let name = (topic.clone(), number);
            starts.insert(name.clone(), Start::resuming(commits.get(&name).copied(), Some(Edge::Beginning)));
        }
    }
    let ends = admin.offsets(starts.keys(), OffsetQuery::Edge(Edge::End)).await.unwrap();
    let mut consumer = Consumer::read(bootstrap, ConsumerSettings::default(), starts).await.unwrap();
    let mut records = Vec::new();
    // A position beyond the end is reset first.
    while ends.iter().any(|(name, end)| consumer.positions().get(name) != Some(end)) {
        if let Ok(read) = tokio::time::timeout(Duration::from_millis(100), consumer.next()).await {
            records.extend(read.unwrap());
        }
    }
    records
}
