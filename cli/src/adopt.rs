//! `ottla adopt`: lists what would change if Ottla replaced the nodes of a running cluster of Strimzi or Apache Kafka, and
//! shares the definitions with Strimzi.

mod definitions;
mod differences;
mod plain;
mod segments;
mod strimzi;

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use clap::Args;

use crate::clusters::Target;
use crate::help::Examples;
use crate::output::Output;

pub(crate) const EXAMPLES: Examples = &[
    ("Check a cluster that Strimzi runs", "ottla adopt my-cluster --namespace kafka --check"),
    ("Check the file of one node of Apache Kafka", "ottla adopt --check --config server.properties"),
    ("Check its running cluster too", "ottla adopt --check --config server.properties --bootstrap-server kafka:9092"),
    ("Print the definitions for an installation or an upgrade", "ottla adopt --definitions"),
    ("Prepare the return to Strimzi's definitions", "ottla adopt --rewrite"),
];

/// The options of `ottla adopt`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The name of a Kafka resource that Strimzi runs.
    #[arg(requires = "namespace", required_unless_present_any = ["config", "definitions", "rewrite"], conflicts_with = "config")]
    #[arg(conflicts_with = "context")]
    kafka: Option<String>,
    /// Its namespace.
    #[arg(long, short, requires = "kafka")]
    namespace: Option<String>,
    /// List the changes and obstacles, and fail if there is an obstacle. Nothing is changed.
    #[arg(long, required_unless_present_any = ["definitions", "rewrite"])]
    check: bool,
    /// Print Ottla's CustomResourceDefinitions as YAML, with the stored version that this Kubernetes cluster needs. Nothing is changed.
    #[arg(long, conflicts_with_all = ["kafka", "namespace", "check", "config", "rewrite", "format"])]
    definitions: bool,
    /// Store the resources of all namespaces in Strimzi's API version, so that its definitions can be applied again. No spec is changed.
    #[arg(long, conflicts_with_all = ["kafka", "namespace", "check", "config", "format"])]
    rewrite: bool,
    /// The server.properties of a node outside Kubernetes.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    store: segments::Options,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Runs the command.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    match (&arguments.config, arguments.kafka.as_deref().zip(arguments.namespace.as_deref())) {
        (Some(config), _) => plain::run(state, config, &arguments.target, &arguments.store, arguments.output),
        (None, Some((kafka, namespace))) => strimzi::run(kafka, namespace, &arguments.store, arguments.output),
        (None, None) if arguments.target.is_named() || arguments.target.is_explicit() => bail!(
            "--definitions and --rewrite use kubectl's current context, and cannot be combined with --cluster, --bootstrap-server, \
             --context, --command-config or -X\nhint: OTTLA_BOOTSTRAP_SERVER and OTTLA_COMMAND_CONFIG set these options too"
        ),
        (None, None) if arguments.definitions => definitions::print(),
        (None, None) if arguments.rewrite => definitions::rewrite(),
        (None, None) => unreachable!("the parser requires a file, or a resource with its namespace"),
    }
}
