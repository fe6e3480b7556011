//! Keeps the topic in agreement with what this replica knows, so that a replica which starts later knows the same.
//!
//! Any eligible replica restores lost records, because the leader may have restarted since and know nothing of them. It
//! fences the leader to do so, which costs the leader's next change a retry.

use std::sync::atomic::Ordering;

use anyhow::{Result, anyhow, ensure};
use ottla_client::backoff::Backoff;
use ottla_schema_log::{Entry, Restoration};
use tokio::time::timeout;

use crate::config::Config;
use crate::log::{self, READ_TIME_MAX};
use crate::replica::{Replica, refusal};
use crate::writer::{WriteError, Writer};

/// The most conflicts that an error names.
const CONFLICTS_SHOWN_MAX: usize = 10;

/// Mends the topic whenever it has lost records, or this replica leads and has skipped a second schema for an id.
/// Returns once the replica has a [conflict](Replica::conflict).
pub(crate) async fn run(replica: &Replica, config: &Config) {
    let (mut positions, mut leaders) = (replica.log.watch(), replica.leader.subscribe());
    let mended_losses = &replica.log.mended_losses;
    let mut backoff = Backoff::new();
    loop {
        let leads = leaders.borrow_and_update().as_ref().is_some_and(|leader| leader.is_self);
        let (losses, has_overruled) = {
            let snapshot = replica.log.borrow();
            (snapshot.losses, snapshot.state.has_overruled())
        };
        if losses == mended_losses.load(Ordering::Relaxed) && !(leads && has_overruled) {
            // Both senders live as long as the replica.
            tokio::select! {
                _ = positions.changed() => {}
                _ = leaders.changed() => {}
            }
            continue;
        }
        match Box::pin(mend(replica, config, leads)).await {
            Ok(()) if replica.conflict.get().is_some() => return,
            Ok(()) => {
                mended_losses.store(losses, Ordering::Relaxed);
                backoff = Backoff::new();
            }
            Err(error) => {
                tracing::warn!(topic = config.topic.name, "cannot mend the topic: {error}");
                backoff.wait().await;
            }
        }
    }
}

async fn mend(replica: &Replica, config: &Config, leads: bool) -> Result<()> {
    let mut writer = replica.writer.lock().await;
    // Looking first spares the others a fence if one of them has been quicker.
    let mut restoration = compare(replica, config, leads).await?;
    if !config.identity.eligible {
        let is_done = restoration.entries.is_empty() || !restoration.conflicts.is_empty();
        ensure!(is_done, "it lacks schemas, and this replica has leader.eligibility=false");
    } else if !restoration.entries.is_empty() {
        writer.reclaim().await.map_err(explain)?;
        restoration = compare(replica, config, leads).await?;
        write(&mut writer, restoration.entries).await?;
        timeout(config.timeout, replica.log.read_to_end()).await?.map_err(|why| anyhow!(why))?;
    }
    if !restoration.conflicts.is_empty() {
        let shown: Vec<String> =
            restoration.conflicts.iter().take(CONFLICTS_SHOWN_MAX).map(ToString::to_string).collect();
        let why = format!(
            "the topic {} has lost schemas, and has given {} of their ids to other schemas, such as {}; export the lost \
             schemas from this replica, which still serves them, and then restart it",
            config.topic.name,
            restoration.conflicts.len(),
            shown.join(", ")
        );
        tracing::error!("{why}");
        replica.conflict.get_or_init(|| why);
    }
    Ok(())
}

/// Rereads the whole topic, and returns the missing records and the conflicts.
async fn compare(replica: &Replica, config: &Config, leads: bool) -> Result<Restoration> {
    let (_, stored) = timeout(READ_TIME_MAX, Box::pin(log::read(&config.endpoint, &config.topic.name))).await??;
    timeout(config.timeout, replica.log.reach(stored.position)).await?;
    let known = replica.log.snapshot();
    ensure!(known.position == stored.position, "it has changed while it was read");
    let mut restoration = known.state.restore(&stored.state);
    // In a conflict, the record that this replica has skipped is the one that others serve.
    if leads && restoration.conflicts.is_empty() {
        restoration.entries.splice(..0, known.state.overrule());
    }
    Ok(restoration)
}

/// Writes entries one by one, because together they may exceed the size of a batch.
async fn write(writer: &mut Writer, entries: Vec<Entry>) -> Result<()> {
    let count = entries.len();
    for entry in entries {
        writer.append(vec![entry]).await.map_err(explain)?;
    }
    tracing::info!("wrote {count} records to mend the topic");
    Ok(())
}

fn explain(error: WriteError) -> anyhow::Error {
    anyhow!("{}", String::from_utf8_lossy(&refusal(error).body))
}
