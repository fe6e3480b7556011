//! `ottla migrate`: moves in from any Kafka cluster. A mirror with `ottla.migration` does the work; these commands write
//! its manifest, watch it, ask it for cut-overs, and check its result.

mod losses;
mod plan;
mod release;
mod source;
mod status;
mod verify;

use std::path::Path;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::help::Examples;

pub(crate) const EXAMPLES: Examples = &[
    ("Write the manifests, and list what cannot move", "ottla migrate plan --from old.properties --fence > move.yaml"),
    ("Show what still uses the old cluster", "ottla migrate status"),
    ("Cut topics over, once their producers have the new address", "ottla migrate release --topic 'orders.*'"),
    ("Move a group without a fence, once it has stopped", "ottla migrate release --group billing --confirm"),
    ("Move all that is left", "ottla migrate release --all"),
    ("Compare both clusters", "ottla migrate verify --from old.properties"),
    ("Write KafkaTopics for the moved topics", "ottla migrate plan --from old.properties --kafka-topics > topics.yaml"),
    ("Clean up, after deleting the mirror", "ottla migrate release --finish"),
];

/// Options of `ottla migrate`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print the manifests of a migration, and list what cannot move. Changes neither cluster.
    Plan(Box<plan::Arguments>),
    /// Show the progress, and what still uses the old cluster.
    Status(Box<status::Arguments>),
    /// Open topics and groups on the new cluster, or end a migration.
    Release(Box<release::Arguments>),
    /// Compare the records, settings, groups, rights and schemas of both clusters.
    Verify(Box<verify::Arguments>),
}

/// Runs a subcommand.
///
/// # Errors
/// If a cluster cannot be read, or the subcommand finds an obstacle or a difference.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    match &arguments.action {
        Action::Plan(arguments) => plan::run(state, arguments),
        Action::Status(arguments) => status::run(state, arguments),
        Action::Release(arguments) => release::run(state, arguments),
        Action::Verify(arguments) => verify::run(state, arguments),
    }
}
