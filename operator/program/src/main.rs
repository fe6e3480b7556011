//! The operator process: a thin shell around `ottla-plan` and `ottla-connect-plan`, which make all decisions.
//!
//! It watches the custom resources of clusters, topics, users, Kafka Connect and MirrorMaker, and reconciles them:
//! [`watched`] and [`observe`] read, the plan decides, [`apply`] writes objects, and [`report`] writes statuses.
//! `plan -f FILE` prints a plan without a cluster.
//!
//! Deliberately not here: the contents of objects and statuses, and when to restart a pod, which the plan decides; and
//! requests to brokers and workers, which `ottla-administration` sends.
//!
//! Reading order: the controllers [`kafka`], [`topic`], [`user`], [`binding`], [`balancer`] and [`connect`]; then [`observe`],
//! [`apply`] and [`report`]. [`run`] starts everything.

mod apply;
mod balancer;
mod binding;
mod clusters;
mod compact;
mod connect;
mod connection;
mod console;
mod context;
mod dependents;
mod discovery;
mod error;
#[cfg(test)]
mod fake_api;
#[cfg(test)]
mod fake_broker;
mod finalizer;
mod health;
mod http;
mod kafka;
mod keys;
mod kubernetes;
mod leader;
mod logging;
mod machine_networks;
mod members;
mod metrics;
mod metrics_rules;
mod observe;
mod owner;
mod passes;
mod plan_command;
mod pod_refusals;
mod queue;
mod recorders;
mod report;
mod resources;
mod run;
mod servers;
mod session;
mod settings;
mod topic;
mod unserved;
mod user;
mod wake;
mod watched;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::{Parser, Subcommand};

use settings::Settings;

/// Runs Kafka clusters on Kubernetes from Strimzi's custom resources. Configured by the same environment variables as
/// Strimzi.
#[derive(Debug, Parser)]
#[command(name = "ottla-operator", version)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs the operator until it is stopped. This is the default.
    Run,
    /// Prints the objects that the operator would create for resources. Needs no cluster.
    Plan {
        /// Files with Kafka resources and their pools, or with resources of Connect and MirrorMaker; `-` is standard input.
        #[arg(short, long = "file", required = true, num_args = 1..)]
        file: Vec<PathBuf>,
        /// The namespace of the resources that name none.
        #[arg(long, short, value_parser = ottla_local::manifests::parse_namespace)]
        namespace: Option<String>,
    },
}

fn main() -> Result<ExitCode> {
    ottla_glibc::avoid_nss_modules();
    let arguments = Arguments::parse();
    let settings = Settings::from_environment(&|name| std::env::var(name).ok()).context("read the environment")?;
    match arguments.command.unwrap_or(Command::Run) {
        Command::Plan { file, namespace } => plan_command::print(&file, namespace.as_deref(), &settings.plan),
        Command::Run => {
            let follow_log_file = logging::start(settings.log.clone())?;
            // One thread is enough: the operator is mostly idle, and each further thread costs memory.
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                // For DNS lookups and for computing the credentials of users.
                .max_blocking_threads(4)
                .build()
                .context("start the runtime")?;
            runtime.spawn(follow_log_file);
            runtime.block_on(run::run(settings))?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_lines_in_the_pages_parse() {
        let parse = |words: Vec<String>| Arguments::try_parse_from(words).map(drop);
        ottla_harness::pages::check_commands("ottla-operator", parse).unwrap();
    }
}
