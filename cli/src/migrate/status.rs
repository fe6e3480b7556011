//! `ottla migrate status`: prints the status that the mirror publishes. The other commands find their migration here.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_advice::list;
use ottla_client::Admin;
use ottla_observer::migration::{Migration, alias_of, inspect};
use ottla_observer::now;
use serde_json::json;

use crate::clusters::{self, Target};
use crate::output::Output;
use crate::print::print_line;

/// The error for a cluster without a status topic.
pub(super) const NO_MIGRATION: &str = "this cluster has no migration that this user may see\n\
    hint: apply the manifests of `ottla migrate plan`, and wait until their mirror runs";

/// Options of `ottla migrate status`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    which: Which,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// The option that chooses a migration.
#[derive(Debug, Args)]
pub(super) struct Which {
    /// The alias of the old cluster, if several are moving in.
    #[arg(long, value_name = "ALIAS")]
    pub(super) source: Option<String>,
}

impl Which {
    /// Returns the chosen migration, if the cluster has any, and all others.
    ///
    /// # Errors
    /// If the choice is ambiguous or unknown, or a status cannot be read.
    pub(super) async fn one(&self, admin: &mut Admin) -> Result<(Option<Migration>, Vec<Migration>)> {
        let (mut chosen, others) = Box::pin(self.split(admin)).await?;
        let aliases = list(chosen.iter().map(|one| &one.alias));
        ensure!(chosen.len() <= 1, "--source must choose among the migrations from {aliases}");
        Ok((chosen.pop(), others))
    }

    /// Returns the chosen migrations with their statuses, and the others unread.
    async fn split(&self, admin: &mut Admin) -> Result<(Vec<Migration>, Vec<Migration>)> {
        let topics = admin.topics().await.context("cannot list the topics")?;
        let all = topics.iter().filter_map(|topic| alias_of(&topic.name)).map(Migration::new);
        let (mut chosen, others): (Vec<_>, Vec<_>) =
            all.partition(|one| self.source.as_ref().is_none_or(|alias| *alias == one.alias));
        ensure!(
            !chosen.is_empty() || others.is_empty(),
            "--source must name a migration (got {}); the cluster has {}",
            self.source.as_deref().unwrap_or_default(),
            list(others.iter().map(|one| &one.alias))
        );
        for migration in &mut chosen {
            migration.catch_up(admin).await.context("cannot read the status of the migration")?;
        }
        Ok((chosen, others))
    }
}

/// Prints the status of each chosen migration.
///
/// # Errors
/// If there is none, or it cannot be read.
pub(super) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let (migrations, _) = clusters::runtime()?.block_on(Box::pin(async {
        let mut admin = connect(state, &arguments.target).await?;
        arguments.which.split(&mut admin).await
    }))?;
    ensure!(!migrations.is_empty(), NO_MIGRATION);
    if arguments.output.is_json() {
        let statuses: BTreeMap<_, _> = migrations.iter().map(|one| (&one.alias, &one.status)).collect();
        print_line(&format!("{:#}", json!(statuses)));
    } else {
        let reports: Vec<_> = migrations.iter().map(|one| inspect(one, now(), usize::MAX).to_string()).collect();
        print_line(&reports.join("\n\n"));
    }
    Ok(())
}

/// Connects to the new cluster, with a client that outlives its first broker.
///
/// # Errors
/// If no broker answers.
pub(super) async fn connect(state: &Path, target: &Target) -> Result<Admin> {
    let (addresses, settings) = target.connection(state, "")?;
    let mut admin = Box::pin(Admin::connect(&addresses, settings)).await?;
    Box::pin(admin.discover_brokers()).await?;
    Ok(admin)
}
