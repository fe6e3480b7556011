//! `ottla backup` and `ottla restore`. The work is done by `ottla-backup`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Args, Subcommand};
use ottla_backup::expiry::Refusal;
use ottla_backup::store::Store;
use ottla_backup::undelete::{LossKind, Verdict};
use ottla_backup::{Cluster, Outcome, Progress, create, restore, single};
use ottla_client::Timestamp;
use serde_json::json;

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{self, Output, Table, Unit};
use crate::print::{one_line, print_error};
use crate::topics::trash;
use crate::values::{self, shown};

pub(crate) const EXAMPLES: Examples = &[
    ("Copy everything that is new since the last backup", "ottla backup create --store store.properties"),
    ("Show the backups", "ottla backup list --store store.properties"),
    ("Check that they are intact", "ottla backup verify --store store.properties"),
];

pub(crate) const RESTORE_EXAMPLES: Examples = &[
    ("Restore the newest backup", "ottla restore --store store.properties"),
    ("Restore the state before an accident", "ottla restore --store store.properties --to 2026-03-01T14:30:00Z"),
];

/// The options of `ottla backup`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    options: StoreOptions,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Back up records, offsets, settings, ACLs, quotas and users.
    Create {
        /// Delete the backups that no restore within this time needs, such as 7d [default: keep all].
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        keep: Option<Duration>,
        /// Copy all records again, as after `verify` has found damage.
        #[arg(long)]
        full: bool,
        /// How long to wait for open transactions [default: 2m].
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        transaction_wait: Option<Duration>,
        /// Succeed even if the backup lacks topics that the user may not see.
        #[arg(long)]
        allow_hidden_topics: bool,
        #[command(flatten)]
        target: Target,
    },
    /// List the backups of all clusters in the store.
    List,
    /// Read all backups and check their checksums.
    Verify,
}

/// The options of `ottla restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArguments {
    /// The point in time [default: that of the newest backup, or of the restore that is being continued].
    #[arg(long, value_name = "TIME", value_parser = values::time)]
    to: Option<Timestamp>,
    /// The cluster that was backed up, if the store has several.
    #[arg(long, value_name = "CLUSTER-ID", allow_hyphen_values = true)]
    source: Option<String>,
    /// A setting for all topics, such as retention.ms=-1 to keep records that have expired since.
    #[arg(long, value_name = "KEY=VALUE")]
    topic_config: Vec<String>,
    /// Restore only this topic and its groups' offsets, into a cluster that may be in use.
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Restore that topic under another name.
    #[arg(long = "as", value_name = "TOPIC", requires = "topic")]
    new_name: Option<String>,
    /// Do not restore the offsets of that topic's groups, which may then keep running.
    #[arg(long, requires = "topic")]
    skip_groups: bool,
    #[command(flatten)]
    consent: trash::Consent,
    #[command(flatten)]
    options: StoreOptions,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
struct StoreOptions {
    /// A directory, or a properties file that describes the store with the keys of tiered storage.
    #[arg(long, global = true, value_name = "PATH", env = "OTTLA_BACKUP_STORE")]
    store: Option<PathBuf>,
    #[command(flatten)]
    output: Output,
}

/// Runs `ottla backup`.
pub(crate) fn run(state: &Path, Arguments { action, options }: Arguments) -> Result<()> {
    match action {
        Action::Create { keep, full, transaction_wait, allow_hidden_topics, target } => {
            let transaction_wait = transaction_wait.unwrap_or(create::TRANSACTION_WAIT);
            let keep = keep.unwrap_or(Duration::MAX);
            let cluster = cluster(state, &target)?;
            let wanted =
                create::Options { keep, is_full: full, transaction_wait, allows_hidden_topics: allow_hidden_topics };
            options.prepare_directory()?;
            let outcome = options.with_store(Unit::Items("offsets"), async |store, progress| {
                create::create(&cluster, store, wanted, progress).await
            });
            options.report(&outcome?);
        }
        Action::List => {
            options.output.table(&options.with_store(Unit::Items("backups"), list)?, "the store has no backups");
        }
        Action::Verify => {
            let (table, damaged) = options.with_store(Unit::Bytes, verify)?;
            ensure!(!table.is_empty(), "the store has no backups");
            options.output.table(&table, "");
            ensure!(
                damaged == 0,
                "found damage in {}; `ottla backup create --full` takes an independent one",
                output::count(damaged, "backup")
            );
        }
    }
    Ok(())
}

/// Runs `ottla restore`.
pub(crate) fn run_restore(state: &Path, arguments: RestoreArguments) -> Result<()> {
    let RestoreArguments { to, source, topic_config, topic, new_name, skip_groups, consent, options, target } =
        arguments;
    let wanted = restore::Options {
        source,
        time: to.map(|time| time.0),
        topic_config: values::settings(&topic_config)?,
        own_keys: Vec::new(),
        is_annotated: false,
        accepts_expired_records: consent.accepts(LossKind::ExpiredRecords),
    };
    let cluster = cluster(state, &target)?;
    if let Some(topic) = topic {
        let wanted = single::Options {
            name: new_name.unwrap_or_else(|| topic.clone()),
            topic,
            source: wanted.source,
            time: wanted.time,
            config: wanted.topic_config,
            skips_groups: skip_groups,
        };
        let consent = |verdict: &Verdict| consent.check(verdict, "--topic-config");
        let outcome = options.with_store(Unit::Bytes, async |store, progress| {
            Box::pin(single::restore(&cluster, store, &wanted, &consent, progress)).await
        });
        options.report(&outcome?);
        return Ok(());
    }
    let outcome = options
        .with_store(Unit::Bytes, async |store, progress| restore::restore(&cluster, store, &wanted, progress).await);
    options.report(&outcome.map_err(with_remedy)?);
    options
        .output
        .remark("the empty topic __ottla_restore-… keeps this restore from being repeated; you may delete it");
    Ok(())
}

/// Adds the options that end a refusal to restore expired records.
fn with_remedy(error: anyhow::Error) -> anyhow::Error {
    let Some(refusal) = error.downcast_ref::<Refusal>() else { return error };
    anyhow!(
        "{refusal}\nhint: `--topic-config {}` keeps them, and `--accept-loss expired-records` lets them go",
        refusal.settings.join(" --topic-config ")
    )
}

impl StoreOptions {
    /// Returns the path of `--store`, and whether it names a directory.
    fn path(&self) -> Result<(&Path, bool)> {
        let path =
            self.store.as_deref().context("--store must name a directory, or a file with the store's settings")?;
        let text = path.to_string_lossy();
        ensure!(
            !text.contains("://"),
            "--store takes no URL; name a file with storage.backend.class and the bucket's keys"
        );
        ensure!(
            path.exists() || text.ends_with('/'),
            "--store {text} does not exist; name a file with the store's settings, or end a new directory with /"
        );
        Ok((path, path.is_dir() || text.ends_with('/')))
    }

    /// Makes the directory of `--store` a store, unless it is one. The note reveals a volume that is not mounted.
    fn prepare_directory(&self) -> Result<()> {
        if let (path, true) = self.path()?
            && Store::create_directory(path)?
        {
            print_error(&format!("note: {} is a new store", path.display()));
        }
        Ok(())
    }

    /// Opens the store, and works on it with a progress bar.
    fn with_store<T>(&self, unit: Unit, work: impl AsyncFnOnce(&Store, Progress<'_>) -> Result<T>) -> Result<T> {
        let store = match self.path()? {
            (directory, true) => Store::open_directory(directory)?,
            (file, false) => Store::open(file)?,
        };
        warn(&store.warnings);
        let bar = output::progress(Some(0), unit);
        let progress = |done, total| {
            bar.set_length(total);
            bar.set_position(done);
        };
        let result = clusters::runtime()?.block_on(work(&store, &progress));
        bar.finish_and_clear();
        result
    }

    fn report(&self, Outcome { time, bytes, summary, warnings }: &Outcome) {
        warn(warnings);
        self.output.done(summary, &json!({"time": shown(Timestamp(*time)), "bytes": bytes, "warnings": warnings}));
    }
}

pub(crate) fn warn(warnings: &[String]) {
    warnings.iter().for_each(|warning| print_error(&format!("warning: {}", one_line(warning))));
}

fn cluster(state: &Path, target: &Target) -> Result<Cluster> {
    target.connection(state, "").map(|(bootstrap, settings)| Cluster { bootstrap, settings })
}

async fn list(store: &Store, progress: Progress<'_>) -> Result<Table> {
    let mut rows = Vec::new();
    for archive in store.archives().await? {
        let times = archive.times().await?;
        for (done, time) in (0..).zip(&times) {
            progress(done, times.len() as u64);
            let (cluster, shown) = (&archive.cluster, shown(Timestamp(*time)));
            rows.push(match archive.manifest(*time).await {
                Ok(it) => json!([cluster, shown, it.topics.len(), it.groups.len(), it.bytes(), it.warnings]),
                Err(error) => json!([cluster, shown, null, null, null, [format!("{error:#}")]]),
            });
        }
    }
    Ok(Table::new("cluster time topics groups bytes warnings", rows))
}

/// Returns a row for each backup, and the number of damaged ones.
async fn verify(store: &Store, progress: Progress<'_>) -> Result<(Table, usize)> {
    let (mut rows, mut damaged) = (Vec::new(), 0);
    for archive in store.archives().await? {
        for (time, problems) in archive.verify(progress).await? {
            damaged += usize::from(!problems.is_empty());
            rows.push(json!([archive.cluster, shown(Timestamp(time)), problems.len(), problems.first()]));
        }
    }
    Ok((Table::new("cluster time damaged-objects first-problem", rows), damaged))
}
