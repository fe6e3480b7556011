//! The JSON files of `kafka-reassign-partitions`: plans, and lists of topics.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use ottla_vocabulary::NodeId;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::Plan;
use crate::output::nodes;

#[derive(Deserialize)]
struct PlanFile {
    partitions: Vec<PlannedPartition>,
}

#[derive(Deserialize)]
struct PlannedPartition {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    #[serde(default)]
    log_dirs: Vec<String>,
}

#[derive(Deserialize)]
struct TopicsFile {
    topics: Vec<NamedTopic>,
}

#[derive(Deserialize)]
struct NamedTopic {
    topic: String,
}

/// Reads a plan, and validates it as far as possible without a cluster.
pub(super) fn read_plan(path: &Path) -> Result<Plan> {
    let file: PlanFile = read(path, "a plan, as `ottla reassign generate` prints it")?;
    let mut plan = Plan::new();
    for PlannedPartition { topic, partition, replicas, log_dirs } in file.partitions {
        let place = format!("{}: {topic}-{partition}", path.display());
        let distinct: BTreeSet<&i32> = replicas.iter().collect();
        ensure!(
            !replicas.is_empty() && distinct.len() == replicas.len(),
            "{place}: replicas must list each broker once (got {replicas:?})"
        );
        ensure!(
            log_dirs.iter().all(|one| one == "any"),
            "{place}: log_dirs must be \"any\"; kafka-reassign-partitions moves replicas between disks"
        );
        let earlier = plan.insert((topic, partition), replicas.into_iter().map(NodeId).collect());
        ensure!(earlier.is_none(), "{place} is listed twice");
    }
    ensure!(!plan.is_empty(), "{} lists no partitions", path.display());
    Ok(plan)
}

/// Reads a list of topics.
pub(super) fn read_topics(path: &Path) -> Result<Vec<String>> {
    let file: TopicsFile = read(path, r#"a list such as {"topics": [{"topic": "orders"}]}"#)?;
    ensure!(!file.topics.is_empty(), "{} lists no topics", path.display());
    Ok(file.topics.into_iter().map(|one| one.topic).collect())
}

/// Returns a plan with one partition on each line, so that it is easy to edit.
pub(super) fn render_plan(plan: &Plan) -> String {
    let lines = plan.iter().map(|((topic, partition), replicas)| {
        format!(r#"  {{"topic": {}, "partition": {partition}, "replicas": {}}}"#, json!(topic), nodes(replicas))
    });
    format!("{{\"version\": 1, \"partitions\": [\n{}\n]}}", lines.collect::<Vec<_>>().join(",\n"))
}

fn read<T: DeserializeOwned>(path: &Path, expected: &str) -> Result<T> {
    let text = ottla_local::input::read(path, ottla_text::FILE_BYTES_MAX)
        .with_context(|| format!("cannot read {}", path.display()))?;
    serde_json::from_str(&text).with_context(|| format!("{} is not {expected}", path.display()))
}
