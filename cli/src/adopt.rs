//! `ottla adopt --check`: lists what would change if Ottla replaced the nodes of a running Apache Kafka cluster.

mod plain;

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;

use crate::clusters::Target;
use crate::help::Examples;
use crate::output::Output;

pub(crate) const EXAMPLES: Examples = &[
    ("Check the file of one node of Apache Kafka", "ottla adopt --check --config server.properties"),
    ("Check its running cluster too", "ottla adopt --check --config server.properties --bootstrap-server kafka:9092"),
];

/// The options of `ottla adopt`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// List the changes and obstacles, and fail if there is an obstacle. Nothing is changed.
    #[arg(long, required = true)]
    check: bool,
    /// The server.properties of a node outside Kubernetes.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Runs the check.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    plain::run(state, &arguments.config, &arguments.target, arguments.output)
}
