//! The reports of `kafka-features`, `kafka-log-dirs` and `kafka-reassign-partitions`, in the words that people grep for.
//! The other actions of these scripts run the commands of `ottla`.

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use ottla_config::features::MetadataVersion;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use super::joined;
use crate::features::METADATA_VERSION;
use crate::log_dirs::Describe;
use crate::print::print_line;
use crate::reassign::{self, PlanFile};
use crate::session::Session;

/// Shows the features of a cluster.
#[derive(Debug, Args)]
pub(super) struct FeatureOptions {
    #[command(subcommand)]
    _action: FeatureAction,
}

#[derive(Debug, Subcommand)]
enum FeatureAction {
    /// Show the level of each feature.
    Describe,
}

/// Checks the moves of a plan.
#[derive(Debug, Args)]
pub(super) struct VerifyOptions {
    #[command(flatten)]
    plan: PlanFile,
    /// Keep the throttle of a complete plan.
    #[arg(long)]
    preserve_throttles: bool,
}

/// Shows the partitions that are moving.
#[derive(Debug, Args)]
pub(super) struct ListOptions {}

/// Runs `kafka-features describe`.
pub(super) async fn features(session: &mut Session, _: FeatureOptions) -> Result<()> {
    for (name, feature) in session.admin.features().await? {
        let [min, max, level] = [*feature.supported.start(), *feature.supported.end(), feature.level].map(|level| {
            let release = MetadataVersion(level).name().filter(|_| name == METADATA_VERSION);
            release.map_or_else(|| level.to_string(), str::to_owned)
        });
        print_line(&format!(
            "Feature: {name}\tSupportedMinVersion: {min}\tSupportedMaxVersion: {max}\tFinalizedVersionLevel: {level}"
        ));
    }
    Ok(())
}

/// Runs `kafka-log-dirs --describe`.
pub(super) async fn log_dirs(session: &mut Session, options: Describe) -> Result<()> {
    let ids = options.brokers(&mut session.admin).await?;
    print_line("Querying brokers for log directories information");
    let mut brokers: Vec<Value> = Vec::new();
    for id in &ids {
        let mut directories: Vec<Value> = Vec::new();
        for directory in session.admin.at_broker(*id).await?.log_directories().await? {
            let mut partitions: Vec<Value> = Vec::new();
            for (replicas, is_future) in [(&directory.replicas, false), (&directory.arriving, true)] {
                for ((topic, number), size) in replicas {
                    if options.topic_list.is_empty() || options.topic_list.contains(topic) {
                        let name = format!("{topic}-{number}");
                        partitions.push(json!({"partition": name, "size": size, "isFuture": is_future}));
                    }
                }
            }
            let error = directory.is_offline.then_some("org.apache.kafka.common.errors.KafkaStorageException");
            directories.push(json!({"partitions": partitions, "error": error, "logDir": directory.path}));
        }
        brokers.push(json!({"broker": id.0, "logDirs": directories}));
    }
    print_line(&format!("Received log directory information from brokers {}", listed(&ids)));
    print_line(&json!({"brokers": brokers, "version": 1}).to_string());
    Ok(())
}

/// Runs `kafka-reassign-partitions --list`.
pub(super) async fn moves(session: &mut Session, _: ListOptions) -> Result<()> {
    let moving = session.admin.describe_reassignments().await?;
    print_line(if moving.is_empty() {
        "No partition reassignments found."
    } else {
        "Current partition reassignments:"
    });
    for ((topic, number), one) in moving {
        let parts = [("replicas", &one.replicas), ("adding", &one.adding), ("removing", &one.removing)];
        let parts = parts.into_iter().filter(|(_, ids)| !ids.is_empty());
        let text = joined(parts.map(|(label, ids)| format!("{label}: {}.", listed(ids))), " ");
        print_line(&format!("{topic}-{number}: {text}"));
    }
    Ok(())
}

/// Runs `kafka-reassign-partitions --verify`. Unlike Kafka's, it fails for an incomplete plan, which callers rely on.
pub(super) async fn verify(session: &mut Session, options: VerifyOptions) -> Result<()> {
    let plan = options.plan.read()?;
    let moving = session.admin.reassignments().await?;
    let current = reassign::replicas(&mut session.admin, &plan).await?;
    print_line("Status of partition reassignment:");
    for (name, planned) in &plan {
        let partition = format!("partition {}-{}", name.0, name.1);
        print_line(&match moving.contains(name) {
            true => format!("Reassignment of {partition} is still in progress."),
            false if current[name] == *planned => format!("Reassignment of {partition} is completed."),
            false => format!(
                "There is no active reassignment of {partition}, but replica set is {} rather than {}.",
                listed(&current[name]),
                listed(planned)
            ),
        });
    }
    ensure!(plan.keys().all(|name| !moving.contains(name)), "partitions are still moving; verify again later");
    if !options.preserve_throttles {
        reassign::remove_throttle(&mut session.admin).await?;
    }
    ensure!(current == plan, "some partitions have other replicas than planned; --execute moves them");
    Ok(())
}

fn listed(ids: &[NodeId]) -> String {
    joined(ids.iter().map(|id| id.0), ",")
}
