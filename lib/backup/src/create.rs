//! Takes a backup in two rounds. The first copies the bulk. Then the backup's time is fixed, and the second round copies
//! the rest. So even a long backup has recent offsets, and has the records that replaced those compacted meanwhile.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_archive::cut::WINDOW_MS;
use ottla_archive::manifest::{Manifest, Topics};
use ottla_client::{Admin, Edge, Isolation, Offsets};
use tokio::time::{Instant, sleep};

use crate::cluster::{edges, retry};
use crate::copy::{Copier, Round};
use crate::lease::Lease;
use crate::store::{Archive, Store};
use crate::{Cluster, Outcome, Progress, contents, metadata, now, restore, shown};

/// Twice the default timeout of a transaction.
pub const TRANSACTION_WAIT: Duration = Duration::from_secs(120);

/// The options of a backup.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// How far back a restore must remain possible.
    pub keep: Duration,
    /// Whether to reuse no chunk.
    pub is_full: bool,
    /// How long to wait for open transactions.
    pub transaction_wait: Duration,
}

/// Takes a backup, and then deletes those that have expired.
pub async fn create(cluster: &Cluster, store: &Store, options: Options, progress: Progress<'_>) -> Result<Outcome> {
    let mut admin = cluster.admin().await?;
    restore::check_finished(&mut admin).await?;
    let archive = Archive { store, cluster: admin.cluster().await?.id };
    let lease = Lease::take(&archive).await?;
    let copier = Copier::new(cluster, &lease, progress);
    let taken = tokio::select! {
        taken = Box::pin(take(&mut admin, &lease, &copier, options)) => taken,
        error = lease.hold() => Err(error),
    };
    // This saves the progress of a failed run, and proves that the chunks of a complete one still exist.
    let is_void = taken.is_err() && copier.bytes.get() == 0;
    let renewed = if is_void { lease.release().await.map(drop) } else { lease.renew().await };
    let manifest = taken?;
    renewed?;
    archive.commit(&manifest).await?;

    let (time, bytes) = (manifest.time, copier.bytes.get());
    let summary = format!(
        "backed up cluster {} at {} ({}, new bytes: {bytes})",
        archive.cluster,
        shown(time),
        contents(&manifest)
    );
    let mut warnings = manifest.warnings;
    let oldest = time.saturating_sub(options.keep.as_millis().try_into().unwrap_or(i64::MAX));
    if let Err(error) = async { archive.prune(oldest, lease.release().await?).await }.await {
        warnings.push(format!("expired backups were not deleted: {error:#}"));
    }
    Ok(Outcome { time, bytes, summary, warnings })
}

async fn take(admin: &mut Admin, lease: &Lease<'_>, copier: &Copier<'_>, options: Options) -> Result<Manifest> {
    let (earlier, mut full_runs) = match earlier_copies(lease).await {
        Err(_) if options.is_full => Default::default(),
        found => found.context("cannot continue the last backup; --full starts anew")?,
    };
    lease.topics.replace(earlier);
    if options.is_full {
        full_runs.insert(lease.run.clone());
        lease.full_runs.replace(full_runs);
    }
    let (topics, round) = retry(async || {
        let topics = metadata::topics(admin).await?;
        let round = Round::observe(admin, &topics).await?;
        Ok((topics, round))
    })
    .await?;
    copier.copy(topics, &round).await?;

    let (mut manifest, [settled, decided], round) =
        retry(async || fix_time(admin, options.transaction_wait).await).await?;
    let altered = copier.copy(std::mem::take(&mut manifest.topics), &round).await?;
    manifest.topics = lease.topics.borrow().clone();
    for (name, topic) in &mut manifest.topics {
        for (number, log) in (0..).zip(&mut topic.logs) {
            log.settled = settled[&(name.clone(), number)].0.min(log.end);
            log.decided = decided[&(name.clone(), number)].0;
        }
    }
    // These offsets may refer to other records than those that were copied.
    let commits = manifest.groups.values_mut().flat_map(|group| &mut group.commits);
    commits
        .filter(|commit| altered.contains(&(commit.topic.clone(), commit.partition)))
        .for_each(|commit| commit.offset = 0);
    manifest.warnings.extend(lease.warnings.borrow().iter().cloned());
    Ok(manifest)
}

async fn earlier_copies(lease: &Lease<'_>) -> Result<(Topics, BTreeSet<String>)> {
    let latest = lease.archive.times().await?.pop();
    Ok(match (lease.unfinished_after(latest.unwrap_or(0)).await?, latest) {
        (Some(unfinished), _) => unfinished,
        (None, Some(time)) => (lease.archive.manifest(time).await?.topics, BTreeSet::new()),
        (None, None) => Default::default(),
    })
}

/// Returns the manifest without records, the settled and decided offsets, and the last round. The order matters.
async fn fix_time(admin: &mut Admin, wait: Duration) -> Result<(Manifest, [Offsets; 2], Round)> {
    let mut warnings = Vec::new();
    let metadata = Box::pin(metadata::read(admin, &mut warnings)).await?;
    let topics = metadata::topics(admin).await?;
    // Starts come before the offsets, because Kafka Streams deletes records as soon as it has committed them.
    let starts = edges(admin, &topics, Edge::Beginning, Isolation::ReadCommitted).await?;
    // Offsets come before the ends, so the backup has all that a group had read, and all that it had written by then.
    let groups = Box::pin(metadata::groups(admin)).await?;
    let settled = edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await?;
    // Every transaction with a settled record ends before the backup's time.
    let mut open = await_transactions(admin, &topics, wait).await?;
    let decided = edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await?;
    let time = now();
    // Every transaction that ended in time becomes readable in all partitions, even behind another one.
    sleep(Duration::from_millis(WINDOW_MS.unsigned_abs())).await;
    open.extend(await_transactions(admin, &topics, wait).await?);
    warnings.extend(open.keys().map(|(topic, number)| {
        format!(
            "{topic}-{number} has a transaction that stayed open for over {wait:?}, so later records may be missing and \
             transactions incomplete; see `ottla transactions`"
        )
    }));
    let round = Round { starts, is_last: true, ..Round::observe(admin, &topics).await? };
    Ok((Manifest { time, topics, groups, metadata, warnings }, [settled, decided], round))
}

/// Waits for the transactions that are open now. Returns the partitions in which one has not ended.
async fn await_transactions(admin: &mut Admin, topics: &Topics, wait: Duration) -> Result<Offsets> {
    let (mut open, began) = (edges(admin, topics, Edge::End, Isolation::ReadUncommitted).await?, Instant::now());
    loop {
        let stable = edges(admin, topics, Edge::End, Isolation::ReadCommitted).await?;
        open.retain(|name, end| stable[name] < *end);
        if open.is_empty() || wait <= began.elapsed() {
            return Ok(open);
        }
        sleep(Duration::from_millis(250)).await;
    }
}
