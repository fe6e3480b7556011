//! `ottla compare-replicas`: checks that all replicas of a partition give a `read_committed` consumer the same records.
//!
//! This file chooses the partitions and prints the findings. [`partition`] compares one of them with `ottla-agreement`,
//! and [`brokers`] fetches from a chosen broker.

pub(crate) mod brokers;
pub(crate) mod partition;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, ErrorCode, Partition, Topic};
use ottla_vocabulary::{Timestamp, TopicId};
use serde_json::{Value, json};

use self::brokers::Brokers;
use self::partition::{Cleanup, Finding};
use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{self, Output, Table, Unit, count, nodes, progress};
use crate::{hints, topics, values};

pub(crate) const EXAMPLES: Examples = &[
    ("Compare the replicas of all topics", "ottla compare-replicas"),
    ("Compare one partition, and read faster", "ottla compare-replicas orders --partition 0 --throttle 200MiB"),
    ("Compare the compacted topics, and the last day of the others", "ottla compare-replicas --since 1d"),
];

/// The most comparisons of one partition whose leader, replicas or settings keep changing.
const ATTEMPTS_MAX: usize = 3;

/// Options of `ottla compare-replicas`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The topics; all if none is named, including the internal ones. `--topic TOPIC` works too.
    #[arg(value_name = "TOPIC")]
    names: Vec<String>,
    #[arg(long, short, hide = true)]
    topic: Vec<String>,
    /// Only this partition of each topic.
    #[arg(long, short, value_name = "NUMBER")]
    partition: Option<i32>,
    /// Skip the records before this time, such as 2026-03-01 or 1d. Compacted topics are always read in full.
    #[arg(long, value_name = "TIME", value_parser = values::time_or_ago)]
    since: Option<Timestamp>,
    /// Topics that are no longer compacted, but were. Only the last value of each key is compared.
    #[arg(long, value_name = "TOPIC,…", value_delimiter = ',')]
    once_compacted: Vec<String>,
    /// The bytes per second to read from all brokers together.
    #[arg(long, value_name = "RATE", default_value = "20MiB", value_parser = values::bytes_per_second)]
    throttle: u64,
    /// The most keys in memory, at about 32 bytes each. A compacted partition that needs more is read several times.
    #[arg(long, value_name = "COUNT", default_value_t = 8_000_000, value_parser = clap::value_parser!(u32).range(1..))]
    max_keys: u32,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Compares the replicas, and prints those that differ or were not compared.
///
/// # Errors
/// If there are any such replicas.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let (addresses, settings) = arguments.target.connection(state, "")?;
    clusters::runtime()?.block_on(Box::pin(async {
        let mut brokers = Brokers::connect(&addresses, settings, arguments.throttle).await?;
        Box::pin(compare_all(&mut brokers, arguments)).await
    }))
}

async fn compare_all(brokers: &mut Brokers, arguments: &Arguments) -> Result<()> {
    let names = [&arguments.names[..], &arguments.topic].concat();
    let found = topics::named(&mut brokers.admin, &names).await?;
    let is_chosen = |number| arguments.partition.is_none_or(|chosen| chosen == number);
    let chosen: Vec<_> = topics::partitions(&found).filter(|(name, _)| is_chosen(name.1)).collect();
    if let Some(number) = arguments.partition {
        ensure!(
            !chosen.is_empty(),
            "--partition must name a partition of the topics (got {number}); `ottla topics describe` lists them"
        );
    }
    let mut rows = if names.is_empty() { hidden_topics(&mut brokers.admin, &found).await? } else { Vec::new() };
    let hides_topics = !rows.is_empty();
    let (replicated, single): (Vec<_>, Vec<_>) = chosen.into_iter().partition(|(_, one)| 1 < one.replicas.len());
    let bar = progress(Some(replicated.len() as u64), Unit::Items("partitions"));
    let mut differing = 0;
    let mut incomplete = 0;
    for (name, _) in &replicated {
        let findings = compare_steadily(brokers, name, arguments).await;
        let findings = findings.unwrap_or_else(|error| vec![Finding::not_compared(Vec::new(), hints::message(&error))]);
        differing += usize::from(findings.iter().any(|finding| finding.differs));
        incomplete += usize::from(findings.iter().any(|finding| !finding.differs));
        rows.extend(findings.iter().map(|finding| row(Some(&name.0), Some(name.1), finding)));
        bar.inc(1);
    }
    drop(bar);
    if !single.is_empty() {
        arguments.output.remark(&format!("skipped {} with only one replica", count(single.len(), "partition")));
    }
    let all = count(replicated.len(), "partition");
    let table = Table::new("topic partition result brokers offset key detail", rows);
    arguments.output.table(&table, &format!("the replicas of {all} agree"));
    let reasons = [
        (0 < differing).then(|| format!("replicas differ in {differing} of {all}")),
        (0 < incomplete).then(|| format!("replicas were not compared in {incomplete} of {all}")),
        hides_topics.then(|| "this user may not see all topics".to_owned()),
    ];
    let hint = if 0 < differing { "\nhint: the manual's page \"Comparing replicas\" explains the repair" } else { "" };
    ensure!(table.is_empty(), "{}{hint}", reasons.into_iter().flatten().collect::<Vec<_>>().join("; "));
    Ok(())
}

/// Returns a row for each topic that the list omits for lack of rights, or one for all of them.
async fn hidden_topics(admin: &mut Admin, listed: &[Topic]) -> Result<Vec<Value>> {
    // Only a user with a right to all topics learns that this one does not exist.
    let probe = fastrand::u64(..).to_string();
    // Log directories also name the topics that a Deny rule hides.
    let running = admin.discover_brokers().await?;
    let directories = admin.log_directories_of(&running).await.into_values().flatten().flatten();
    let mut names: BTreeSet<String> = directories.flat_map(|one| one.replicas.into_keys()).map(|name| name.0).collect();
    listed.iter().for_each(|topic| _ = names.remove(&topic.name));
    let names: Vec<&str> = names.iter().chain([&probe]).map(String::as_str).collect();
    let described = admin.topics_named(&names).await?.into_iter();
    let denied = described.filter(|(_, topic)| {
        topic.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed))
    });
    let finding = Finding::not_compared(
        Vec::new(),
        "this user may not describe all topics; grant that, or name the topics".into(),
    );
    Ok(denied.map(|(name, _)| row((name != probe).then_some(name.as_str()), None, &finding)).collect())
}

/// Compares a partition, and does so again if a change to it may have caused the findings. A deleted one has none.
async fn compare_steadily(brokers: &mut Brokers, name: &PartitionName, arguments: &Arguments) -> Result<Vec<Finding>> {
    let mut known = observe(&mut brokers.admin, name, arguments).await?;
    for _ in 0..ATTEMPTS_MAX {
        let Some((_, partition, cleanup)) = &known else { return Ok(Vec::new()) };
        let findings = Box::pin(partition::compare(brokers, name, partition, *cleanup, arguments)).await;
        if findings.as_ref().is_ok_and(Vec::is_empty) {
            return findings;
        }
        let before = std::mem::replace(&mut known, observe(&mut brokers.admin, name, arguments).await?);
        if before == known {
            return findings;
        }
    }
    bail!("its leader, replicas or settings kept changing; try again")
}

/// Returns everything that the comparison of a partition depends on, or `None` if the partition is gone.
async fn observe(
    admin: &mut Admin,
    name: &PartitionName,
    arguments: &Arguments,
) -> Result<Option<(TopicId, Partition, Cleanup)>> {
    let Some(topic) = admin.topic(&name.0).await.context("cannot describe the topic")? else { return Ok(None) };
    let settings =
        admin.topic_settings(&[&name.0], &Cleanup::KEYS).await.context("cannot read the topic's settings")?;
    let cleanup =
        settings.get(&name.0).map(|settings| Cleanup::of(settings, arguments.once_compacted.contains(&name.0)));
    Ok(topic
        .partitions
        .into_iter()
        .nth(name.1 as usize)
        .zip(cleanup)
        .map(|(partition, cleanup)| (topic.id, partition, cleanup)))
}

fn row(topic: Option<&str>, partition: Option<i32>, finding: &Finding) -> Value {
    let Finding { differs, brokers, offset, key, detail } = finding;
    let result = if *differs { "Differs" } else { "NotCompared" };
    json!([
        topic,
        partition,
        result,
        nodes(brokers),
        offset.map(|offset| offset.0),
        output::bytes(key.as_deref()),
        detail
    ])
}
