//! `ottla adopt --check`: lists what would change if Ottla replaced the nodes of a running cluster of Strimzi or Apache Kafka.

mod plain;
mod strimzi;

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;

use crate::clusters::Target;
use crate::help::Examples;
use crate::output::Output;

pub(crate) const EXAMPLES: Examples = &[
    ("Check a cluster that Strimzi runs", "ottla adopt my-cluster --namespace kafka --check"),
    ("Check the file of one node of Apache Kafka", "ottla adopt --check --config server.properties"),
    ("Check its running cluster too", "ottla adopt --check --config server.properties --bootstrap-server kafka:9092"),
];

/// The options of `ottla adopt`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The name of a Kafka resource that Strimzi runs.
    #[arg(requires = "namespace", required_unless_present = "config", conflicts_with = "config")]
    kafka: Option<String>,
    /// Its namespace.
    #[arg(long, short, requires = "kafka")]
    namespace: Option<String>,
    /// List the changes and obstacles, and fail if there is an obstacle. Nothing is changed.
    #[arg(long, required = true)]
    check: bool,
    /// The server.properties of a node outside Kubernetes.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Runs the check.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    match (&arguments.config, arguments.kafka.as_deref().zip(arguments.namespace.as_deref())) {
        (Some(config), _) => plain::run(state, config, &arguments.target, arguments.output),
        (None, Some((kafka, namespace))) => strimzi::run(kafka, namespace, arguments.output),
        (None, None) => unreachable!("the parser requires a file, or a resource with its namespace"),
    }
}
