//! Groups with generated commits, members and transactions, first with all leaders and then without one broker.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use ottla_client::{
    GroupConsumer, GroupProtocol, GroupSettings, NewRecord, Offset, Offsets, Producer, Record, TransactionSettings,
    TransactionalProducer,
};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_test_console::{Console, ottla, seeds};
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::{connect, now_ms, read_as, record};

/// The groups of one cluster. The console looks for transaction markers in at most 16.
const GROUPS: u64 = 14;

/// A generated group.
struct Situation {
    id: String,
    /// The topics in which it has a commit or an assignment.
    topics: Vec<String>,
    /// The offsets that hold no record.
    markers: usize,
    /// A member that never commits.
    _member: Option<GroupConsumer>,
}

#[test]
fn a_verdict_fits_the_records_that_a_consumer_reads() {
    for round in seeds(1) {
        let mut cluster = Cluster::start_with(Shape::Combined(3), |_| properties()).unwrap();
        let (bootstrap, runtime) = ([cluster.brokers()[&1].clone()], Runtime::new().unwrap());
        // This waits for all three brokers, so that each gets partitions.
        cluster.create("first", 1, 3, 2).unwrap();
        let seeds = round * GROUPS..(round + 1) * GROUPS;
        let groups = Vec::from_iter(seeds.map(|seed| runtime.block_on(Box::pin(generate(&mut cluster, seed)))));
        let console = Console::start(&bootstrap[0], &[]).unwrap();
        for group in &groups {
            let (before, page) = (now_ms(), console.get(&format!("groups/group?id={}", group.id)).unwrap());
            let summary = why(&bootstrap[0], &group.id).unwrap();
            let records = runtime.block_on(Box::pin(read_as(&bootstrap, &group.id, &group.topics)));
            for text in [summary.as_str(), page["advice"]["summary"].as_str().unwrap()] {
                assert_eq!(is_good(text), records.is_empty(), "{text} A consumer has read {}.", records.len());
            }
            group.check_page(&page, &records, before);
            until("the list agrees", || group.check_row(&row(&console, &group.id)?, records.len()).map(Some)).unwrap();
        }
        let mut has_replica = |topic: &String| cluster.partitions(topic).unwrap().iter().any(|one| one.replicas == [3]);
        let cut_off = Vec::from_iter(groups.iter().filter(|group| group.topics.iter().any(&mut has_replica)));
        assert!(!cut_off.is_empty());
        cluster.end_node(3).unwrap();
        for group in cut_off {
            until("the lag is unknown", || group.check_unknown(&console, &bootstrap[0]).map(Some)).unwrap();
        }
    }
}

fn properties() -> Vec<String> {
    let lines = [LONG_SESSIONS, "group.initial.rebalance.delay.ms=0", "transaction.state.log.num.partitions=1"];
    lines.map(str::to_owned).into()
}

async fn generate(cluster: &mut Cluster, seed: u64) -> Situation {
    let (mut random, id, bootstrap) = (Rng::with_seed(seed), format!("g{seed}"), [cluster.brokers()[&1].clone()]);
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    let (mut commits, mut markers, mut topics) = (Offsets::new(), 0, Vec::new());
    // Most partitions are read to their end, so that a single one decides the verdict.
    for topic in (0..random.u8(1..=2)).map(|number| format!("{id}-{number}")) {
        let (partitions, is_new) = (random.i32(1..=3), !topics.is_empty() && random.bool());
        cluster.create(&topic, partitions, 1, 1).unwrap();
        for partition in 0..partitions {
            // One batch has times that are a minute apart, as in a backfill.
            let (count, first) = (random.i64(0..60), now_ms() - random.i64(2..9) * 3_600_000);
            let records = Vec::from_iter((0..count).map(|place| record(partition, first + place * 60_000)));
            let mut end = count;
            if 0 < count && random.u8(..4) == 0 {
                markers +=
                    transact(&bootstrap, (&topic, &records), format!("{topic}-{partition}"), random.u8(..3)).await;
            } else if 0 < count {
                producer.send(&topic, &records).await.unwrap();
            }
            match random.u8(..10) {
                _ if is_new => continue,
                0 | 1 if !commits.is_empty() => continue,
                2 | 3 => end = random.i64(0..=count),
                4 => end += 100,
                _ => {}
            }
            commits.insert((topic.clone(), partition), Offset(end));
        }
        topics.push(topic);
    }
    connect(&bootstrap).await.set_group_offsets(&id, &commits).await.unwrap();
    let protocol = random.choice([None, Some(GroupProtocol::Classic), Some(GroupProtocol::Consumer)]).unwrap();
    let member = match protocol {
        Some(protocol) => Some(join(&bootstrap, &id, &topics, protocol).await),
        None => None,
    };
    topics.retain(|topic| member.is_some() || commits.keys().any(|name| name.0 == *topic));
    Situation { id, topics, markers, _member: member }
}

/// Writes a transaction, and commits it, aborts it or leaves it open. Returns the number of its markers.
async fn transact(bootstrap: &[String], (topic, records): (&str, &[NewRecord]), id: String, end: u8) -> usize {
    let settings = TransactionSettings { timeout: Duration::from_secs(900), ..TransactionSettings::default() };
    let mut producer = TransactionalProducer::connect(bootstrap, settings.clone(), &id).await.unwrap();
    producer.send(topic, records).await.unwrap();
    match end {
        0 => producer.commit().await.unwrap(),
        1 => producer.abort().await.unwrap(),
        _ => return 0,
    }
    // A new producer gets the id only after the marker is written.
    TransactionalProducer::connect(bootstrap, settings, &id).await.unwrap();
    1
}

async fn join(bootstrap: &[String], id: &str, topics: &[String], protocol: GroupProtocol) -> GroupConsumer {
    let long = Duration::from_secs(900);
    let settings =
        GroupSettings { protocol, session: long, rebalance_max: long, commit_interval: long, ..Default::default() };
    let mut member = GroupConsumer::join(bootstrap, settings, id, &Vec::from_iter(topics.iter().map(String::as_str)));
    while !topics.iter().all(|topic| member.assignment().iter().any(|name| name.0 == *topic)) {
        if let Ok(read) = tokio::time::timeout(Duration::from_millis(100), member.next()).await {
            read.unwrap();
        }
    }
    member
}

impl Situation {
    fn fits(&self, lag: &Value, records: usize) -> bool {
        let lag = lag.as_str().and_then(|lag| lag.parse::<usize>().ok());
        lag.is_some_and(|lag| (records..=records + self.markers).contains(&lag))
    }

    fn check_page(&self, page: &Value, records: &[Record], before: i64) {
        assert!(self.fits(&page["lag"], records.len()), "a consumer has read {}: {page:#}", records.len());
        let firsts =
            BTreeMap::from_iter(records.iter().rev().map(|one| ((&*one.topic, i64::from(one.partition)), one)));
        for row in page["partitions"]["rows"].as_array().unwrap() {
            let first = firsts.get(&(row["topic"].as_str().unwrap(), row["partition"].as_i64().unwrap()));
            assert_eq!(row["next"].as_str(), first.map(|one| one.offset.to_string()).as_deref(), "{page:#}");
        }
        if let Some(oldest) = firsts.values().map(|one| one.timestamp.0).min() {
            let shown = (page["secondsBehind"].as_f64().unwrap() * 1000.0).round() as i64;
            assert!((before - oldest..=now_ms() - oldest).contains(&shown), "it has waited since {oldest}: {page:#}");
        }
    }

    fn check_row(&self, row: &Value, records: usize) -> Result<()> {
        let is_true = self.fits(&row["lag"], records) && (row["direction"] == "keeps-up") == (records == 0);
        ensure!(is_true, "a consumer has read {records}: {row}");
        Ok(())
    }

    fn check_unknown(&self, console: &Console, bootstrap: &str) -> Result<()> {
        let (row, page) = (row(console, &self.id)?, console.get(&format!("groups/group?id={}", self.id))?);
        ensure!(row["lag"].is_null() && row["direction"] != "keeps-up", "{row}");
        ensure!(page["lag"].is_null() && page["secondsBehind"].is_null(), "{page}");
        let first = &page["partitions"]["rows"][0];
        ensure!(first["topic"].is_string() && first["lag"].is_null(), "the partition without a leader has no row");
        let described = ottla(bootstrap)?.args(["groups", "describe", &self.id]).output()?.stderr;
        ensure!(String::from_utf8_lossy(&described).contains("not known"), "`ottla groups describe` has a total");
        let summary = why(bootstrap, &self.id)?;
        ensure!(!is_good(&summary), "{summary}");
        Ok(())
    }
}

fn is_good(summary: &str) -> bool {
    ["has read everything", "keeps up", "has no lag"].iter().any(|words| summary.contains(words))
}

fn why(bootstrap: &str, id: &str) -> Result<String> {
    let output = ottla(bootstrap)?.args(["why", id, "--watch", "0s", "--output", "json"]).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice::<Value>(&output.stdout)?["summary"].to_string())
}

fn row(console: &Console, id: &str) -> Result<Value> {
    let list = console.get("groups")?;
    let mut rows = list["page"]["rows"].as_array().into_iter().flatten();
    rows.find(|row| row["id"] == id).cloned().with_context(|| format!("{id} is not in {list}"))
}
