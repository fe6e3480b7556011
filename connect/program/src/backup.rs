//! The operator's Jobs that back up and restore a cluster. People use `ottla backup` and `ottla restore` instead.

use std::cell::Cell;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use ottla_backup::expiry::Refusal;
use ottla_backup::store::Store;
use ottla_backup::{Cluster, create, restore};
use ottla_client::{Settings, Tls};

/// The interval between the log lines about progress.
const REPORT: Duration = Duration::from_secs(10);
/// Allows for a whole chunk on a busy network.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// The store's settings
    #[arg(long)]
    store: PathBuf,
    /// The address of the replication listener
    #[arg(long)]
    bootstrap: String,
    /// A directory with ca.crt, tls.crt and tls.key
    #[arg(long)]
    certificates: PathBuf,
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, clap::Subcommand)]
enum Task {
    /// Take a backup
    Create {
        #[arg(long)]
        keep_ms: u64,
        #[arg(long)]
        full: bool,
    },
    /// Start or continue a restore
    Restore {
        #[arg(long)]
        to_ms: Option<i64>,
        #[arg(long)]
        source: Option<String>,
        #[arg(long, num_args = 2, value_names = ["KEY", "VALUE"], allow_hyphen_values = true)]
        topic_config: Vec<String>,
        #[arg(long, value_delimiter = ',')]
        own_keys: Vec<String>,
        #[arg(long)]
        accept_expired_records: bool,
    },
}

/// Returns the message for the status of the Kafka resource.
pub(crate) fn run(Arguments { store, bootstrap, certificates, task }: Arguments) -> Result<String> {
    let read = |name: &str| std::fs::read(certificates.join(name)).with_context(|| format!("cannot read {name}"));
    let tls = Tls::new(&read("ca.crt")?, Some(&[read("tls.crt")?, read("tls.key")?].concat()))?;
    let settings =
        Settings { client_id: "ottla-backup".to_owned(), timeout: TIMEOUT, tls: Some(tls), ..Settings::default() };
    let (cluster, store) = (Cluster { bootstrap: vec![bootstrap], settings }, Store::open(&store)?);
    let reported = Cell::new(Instant::now());
    let progress = |done: u64, total: u64| {
        if REPORT <= reported.get().elapsed() {
            reported.set(Instant::now());
            eprintln!("{:.1} % copied", 100.0 * done as f64 / total.max(1) as f64);
        }
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let outcome = match task {
        Task::Create { keep_ms, full } => {
            let options = create::Options {
                keep: Duration::from_millis(keep_ms),
                is_full: full,
                transaction_wait: create::TRANSACTION_WAIT,
                allows_hidden_topics: false,
            };
            runtime.block_on(create::create(&cluster, &store, options, &progress))?
        }
        Task::Restore { to_ms, source, topic_config, own_keys, accept_expired_records } => {
            let topic_config = topic_config.as_chunks().0.iter().cloned().map(|[key, value]| (key, value)).collect();
            let options = restore::Options {
                source,
                time: to_ms,
                topic_config,
                own_keys,
                is_annotated: true,
                accepts_expired_records: accept_expired_records,
            };
            runtime.block_on(restore::restore(&cluster, &store, &options, &progress)).map_err(with_remedy)?
        }
    };
    Ok([vec![outcome.summary], outcome.warnings, store.warnings].concat().join("; "))
}

/// Adds the annotations that end a refusal to restore expired records.
fn with_remedy(error: anyhow::Error) -> anyhow::Error {
    let Some(refusal) = error.downcast_ref::<Refusal>() else { return error };
    anyhow!(
        "{refusal}; to keep the records, add {} to the annotation ottla.io/restore-topic-config, or else set \
         ottla.io/restore-accept-loss to expired-records",
        refusal.settings.join(" ")
    )
}
