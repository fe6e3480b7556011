//! `ottla topics list --deleted`, `restore` and `purge`. The work is done by `ottla-backup`.

use anyhow::{Result, bail};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use ottla_backup::Cluster;
use ottla_backup::undelete::{self, Deleted, Loss, LossKind, Obstacle, Verdict};
use ottla_vocabulary::{NodeId, Timestamp, TopicId, Uuid};
use serde_json::json;

use crate::backup::warn;
use crate::output::{self, Output, Table, Unit};
use crate::print::{confirm, one_line, print_error};
use crate::values::{self, OneTopic, shown};

/// A topic in the trash.
#[derive(Debug, Args)]
struct Selection {
    #[command(flatten)]
    topic: OneTopic,
    /// The topic's id, if several deleted topics have its name.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    id: Option<Uuid>,
}

/// Options of `ottla topics restore`.
#[derive(Debug, Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    selection: Selection,
    /// Restore it under another name.
    #[arg(long = "as", value_name = "TOPIC")]
    new_name: Option<String>,
    /// A setting to replace, such as retention.ms=-1 to keep records that have expired since; may be repeated.
    #[arg(long, short, value_name = "KEY=VALUE")]
    config: Vec<String>,
    /// Do not restore the offsets of groups, which may then keep running.
    #[arg(long)]
    skip_groups: bool,
    /// Leave out the records that are only in tiered storage, if the store has lost them.
    #[arg(long)]
    skip_tiered: bool,
    /// Restore the records of transactions that were open, as if they had been committed.
    #[arg(long)]
    include_open_transactions: bool,
    /// Do not use the copies of these brokers, separated by commas.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    exclude_brokers: Vec<i32>,
    #[command(flatten)]
    consent: Consent,
    /// Only check whether the topic can be restored.
    #[arg(long)]
    dry_run: bool,
}

/// The losses that the user accepts in a restore.
#[derive(Debug, Args)]
pub(crate) struct Consent {
    /// Restore despite these kinds of loss, separated by commas. A refusal names those that it has found.
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = loss_kind())]
    accept_loss: Vec<LossKind>,
}

/// Options of `ottla topics purge`.
#[derive(Debug, Args)]
pub(crate) struct Purge {
    #[command(flatten)]
    selection: Selection,
    /// Do not ask on a terminal.
    #[arg(long, short)]
    yes: bool,
}

pub(super) async fn list(cluster: &Cluster, output: Output) -> Result<()> {
    let trash = undelete::list(cluster).await?;
    warn(undelete::silence(&trash.silent).as_slice());
    warn(&Vec::from_iter(trash.topics.iter().filter_map(Deleted::eviction)));
    output.table(&table(&trash.topics), "the trash is empty; brokers keep deleted topics for ottla.trash.retention.ms");
    Ok(())
}

pub(super) async fn restore(cluster: &Cluster, arguments: Restore, output: Output) -> Result<()> {
    let options = undelete::Options {
        name: arguments.new_name,
        config: values::settings(&arguments.config)?,
        skips_groups: arguments.skip_groups,
        skips_tiered: arguments.skip_tiered,
        includes_open_transactions: arguments.include_open_transactions,
        excluded_brokers: arguments.exclude_brokers.into_iter().map(NodeId).collect(),
    };
    let mut found = arguments.selection.find(cluster).await?;
    // A KafkaTopic or a client may have recreated the topic between two deletions.
    if !found.iter().all(Deleted::was_unused) {
        found.retain(|topic| !topic.was_unused());
    }
    let [deleted] = found.as_slice() else {
        print_error(&table(&found).text());
        bail!("several deleted topics have this name; choose one with --id");
    };
    let plan = Box::pin(undelete::plan(cluster, deleted.id, &options)).await?;
    arguments.consent.check(&plan.verdict, "--config")?;
    // Some warnings need action before the topic is opened.
    warn(&plan.verdict.warnings);
    let (sentence, warnings) = if arguments.dry_run {
        let losses = plan.verdict.losses.iter().map(Loss::to_string);
        (
            format!("topic {} can be restored", plan.name),
            Vec::from_iter(plan.verdict.warnings.iter().cloned().chain(losses)),
        )
    } else {
        let bar = output::progress(Some(0), Unit::Bytes);
        let progress = |done, total| {
            bar.set_length(total);
            bar.set_position(done);
        };
        let outcome = Box::pin(undelete::restore(cluster, &plan, &progress)).await;
        bar.finish_and_clear();
        outcome.map(|outcome| (outcome.summary, outcome.warnings))?
    };
    warn(warnings.strip_prefix(plan.verdict.warnings.as_slice()).unwrap_or(&warnings));
    let details = json!({
        "topic": plan.name,
        "restored": !arguments.dry_run,
        "partitions": plan.deleted.partitions,
        "groups": Vec::from_iter(plan.groups.keys()),
        "warnings": warnings,
    });
    output.done(&sentence, &details);
    Ok(())
}

pub(super) async fn purge(cluster: &Cluster, arguments: Purge, output: Output) -> Result<()> {
    let name = arguments.selection.topic.name();
    let found = arguments.selection.find(cluster).await?;
    let subject = format!("{} named {name}", output::count(found.len(), "deleted topic"));
    if !arguments.yes && confirm(&format!("Erase {subject} for good?"))? == Some(false) {
        bail!("nothing was erased");
    }
    // A broker that is down must not keep the others from erasing all of them.
    let mut purged = Ok(());
    for topic in &found {
        purged = purged.and(Box::pin(undelete::purge(cluster, topic.id)).await);
    }
    purged?;
    output.done(&format!("erased {subject}"), &json!({"topic": name, "purged": found.len()}));
    Ok(())
}

impl Consent {
    pub(crate) fn accepts(&self, kind: LossKind) -> bool {
        self.accept_loss.contains(&kind)
    }

    /// Prints the findings and fails, unless the restore can run and its losses are accepted. `config_option` is the
    /// command's option for a topic's settings.
    pub(crate) fn check(&self, verdict: &Verdict, config_option: &str) -> Result<()> {
        if verdict.obstacles.is_empty() && verdict.is_covered_by(&self.accept_loss) {
            return Ok(());
        }
        warn(&verdict.warnings);
        for loss in &verdict.losses {
            let hint = match loss {
                Loss::OpenTransaction { .. } => "; --include-open-transactions restores it".to_owned(),
                Loss::Expired { key, .. } => format!("; `{config_option} {key}=-1` keeps them"),
                _ => String::new(),
            };
            print_error(&one_line(&format!("loss: {loss}{hint}")));
        }
        for obstacle in &verdict.obstacles {
            let hint = match obstacle {
                Obstacle::NameTaken(_) => "; choose another name with --as",
                Obstacle::RunningGroup(_) => ", or pass --skip-groups",
                Obstacle::OtherRestore(_) | Obstacle::NoRoom { .. } | Obstacle::Refused(_) => "",
            };
            print_error(&one_line(&format!("obstacle: {obstacle}{hint}")));
        }
        if verdict.obstacles.is_empty() {
            bail!(
                "the restore would be incomplete, so nothing was changed; `--accept-loss {}` restores the rest",
                verdict.loss_names()
            );
        }
        bail!("the topic cannot be restored yet; nothing was changed")
    }
}

fn loss_kind() -> impl TypedValueParser<Value = LossKind> {
    let find = |name: String| LossKind::ALL.into_iter().find(|kind| kind.name() == name).expect("the name is listed");
    PossibleValuesParser::new(LossKind::ALL.map(LossKind::name)).map(find)
}

impl Selection {
    async fn find(&self, cluster: &Cluster) -> Result<Vec<Deleted>> {
        undelete::find(cluster, self.topic.name(), self.id.map(TopicId)).await
    }
}

fn table(topics: &[Deleted]) -> Table {
    let rows = topics.iter().map(|topic| {
        let [deleted, expires] = [topic.deleted_at, topic.expires_at].map(|time| shown(Timestamp(time)));
        json!([topic.name, topic.id.to_string(), topic.partitions, topic.bytes(), deleted, expires])
    });
    Table::new("topic id partitions bytes deleted kept-until", rows)
}
