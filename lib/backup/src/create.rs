//! Takes a backup in two rounds. The first copies the bulk. Then the backup's time is fixed, and the second round copies
//! the rest. So even a long backup has recent offsets, and has the records that replaced those compacted meanwhile.
//! If compaction or a truncation overtakes the second round, the state of that time is gone, and both rounds are repeated.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_archive::cut::WINDOW_MS;
use ottla_archive::excerpt::Excerpt;
use ottla_archive::manifest::{Log, Manifest, Topics};
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::Relay;
use ottla_client::{Admin, Edge, Isolation, Offset, Offsets};
use tokio::time::{Instant, sleep};

use crate::cluster::{edges, logs, retry};
use crate::copy::{Copier, Round};
use crate::lease::Lease;
use crate::store::{Archive, Store};
use crate::{
    Cluster, Outcome, PARALLEL, Progress, consumer_offsets, contents, marker, metadata, now, parallelism, shown,
    some_of, tail,
};

/// Twice the default timeout of a transaction.
pub const TRANSACTION_WAIT: Duration = Duration::from_secs(120);
/// How often a time is chosen. A partition that is compacted without pause must not prevent the backup of all others.
const ATTEMPTS_MAX: usize = 3;

/// The options of a backup.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// How far back a restore must remain possible.
    pub keep: Duration,
    /// Whether to reuse no chunk.
    pub is_full: bool,
    /// How long to wait for open transactions.
    pub transaction_wait: Duration,
    /// Whether a backup succeeds although it lacks the topics that its user may not see.
    pub allows_hidden_topics: bool,
}

/// A backup whose time is chosen.
struct Draft {
    manifest: Manifest,
    /// The topics that the user may not see.
    hidden: Vec<String>,
    /// The offsets topic, if it can be read.
    offsets_topic: Topics,
    /// The offsets from which it is read.
    excerpt_starts: Offsets,
    /// See [`Excerpt::completed`].
    completed: BTreeSet<i64>,
    /// Set if the excerpts may end a transaction that has records outside the last round.
    may_lack_records: bool,
    settled: Offsets,
    decided: Offsets,
    /// The high watermarks of the partitions in which a transaction has stayed open.
    tail_ends: Offsets,
    round: Round,
}

/// Takes a backup, and then deletes those that have expired.
pub async fn create(cluster: &Cluster, store: &Store, options: Options, progress: Progress<'_>) -> Result<Outcome> {
    let mut admin = cluster.admin().await?;
    let doubt = retry(async || marker::check_finished(&mut admin).await).await?;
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
    let Draft { mut manifest, hidden, .. } = taken?;
    renewed?;
    let lack = format!("the backup lacks the topics that its user may not see: {}", some_of(&hidden));
    manifest.warnings.extend((!hidden.is_empty()).then(|| lack.clone()).into_iter().chain(doubt));
    archive.commit(&manifest).await?;
    let released = lease.release().await;
    ensure!(
        hidden.is_empty() || options.allows_hidden_topics,
        "{lack}. It was saved, but no older backup was deleted; connect as a super user, or pass --allow-hidden-topics"
    );

    let (time, bytes) = (manifest.time, copier.bytes.get());
    let summary = format!(
        "backed up cluster {} at {} ({}, new bytes: {bytes})",
        archive.cluster,
        shown(time),
        contents(&manifest)
    );
    let mut warnings = manifest.warnings;
    let oldest = time.saturating_sub(options.keep.as_millis().try_into().unwrap_or(i64::MAX));
    if let Err(error) = async { archive.prune(oldest, released?).await }.await {
        warnings.push(format!("expired backups were not deleted: {error:#}"));
    }
    Ok(Outcome { time, bytes, summary, warnings })
}

async fn take(admin: &mut Admin, lease: &Lease<'_>, copier: &Copier<'_>, options: Options) -> Result<Draft> {
    let (earlier, mut full_runs) = match earlier_copies(lease).await {
        Err(_) if options.is_full => Default::default(),
        found => found.context("cannot continue the last backup; --full starts anew")?,
    };
    lease.topics.replace(earlier);
    if options.is_full {
        full_runs.insert(lease.run.clone());
        lease.full_runs.replace(full_runs);
    }
    let mut attempts = 0;
    loop {
        attempts += 1;
        let (topics, round) = retry(async || {
            let topics = metadata::topics(admin).await?;
            let round = Round::observe(admin, &topics).await?;
            Ok((topics, round))
        })
        .await?;
        copier.copy(topics, &round).await?;
        let mut draft = retry(async || fix_time(admin, options.transaction_wait).await).await?;
        let overtaken = Box::pin(complete(&mut draft, lease, copier)).await?;
        if overtaken.is_empty() {
            return Ok(draft);
        }
        if attempts == ATTEMPTS_MAX {
            let names = Vec::from_iter(overtaken.iter().map(|(topic, number)| format!("{topic}-{number}")));
            draft.manifest.warnings.push(format!(
                "the brokers kept removing records from {} during the backup, so keys may be restored with an earlier \
                 state, even deleted ones; raise min.compaction.lag.ms and min.cleanable.dirty.ratio",
                some_of(&names)
            ));
            return Ok(draft);
        }
    }
}

/// Runs the last round. Returns the partitions that may no longer have had the state of the backup's time.
async fn complete(draft: &mut Draft, lease: &Lease<'_>, copier: &Copier<'_>) -> Result<Vec<PartitionName>> {
    let mut overtaken = read_excerpts(draft, copier).await?;
    let Draft { manifest, settled, decided, tail_ends, round, .. } = draft;
    let altered = copier.copy(std::mem::take(&mut manifest.topics), round).await?;
    manifest.topics = lease.topics.borrow().clone();
    for (name, topic) in &mut manifest.topics {
        for (number, log) in (0..).zip(&mut topic.logs) {
            let name = (name.clone(), number);
            log.settled = settled[&name].0.min(log.end);
            log.decided = decided[&name].0;
            overtaken.extend((log.may_lack_tombstones || log.truncated_at == Some(round.time)).then_some(name));
        }
    }
    tail_ends.retain(|name, _| !altered.contains(name));
    manifest.rewind(|commit| altered.contains(&(commit.topic.clone(), commit.partition)));
    manifest.warnings.extend(lease.warnings.borrow().iter().cloned());
    if draft.offsets_topic.is_empty() && !manifest.groups.is_empty() {
        manifest.warnings.push(format!(
            "the user may not read the topic {}, so exactly-once applications may repeat records after a restore",
            consumer_offsets::TOPIC
        ));
    }
    overtaken.extend(Box::pin(copy_tails(draft, lease, copier)).await?);
    Ok(overtaken)
}

/// Replaces the tails that the manifest has inherited. Returns the partitions whose tail is incomplete.
async fn copy_tails(draft: &mut Draft, lease: &Lease<'_>, copier: &Copier<'_>) -> Result<Vec<PartitionName>> {
    let topics = draft.manifest.topics.clone();
    let incomplete = RefCell::new(Vec::new());
    let work = async |relay: &mut Relay, (name, log): (PartitionName, &mut Log)| {
        if !lease.full_runs.borrow().is_empty() {
            log.tail.clear();
        }
        let end = draft.tail_ends.get(&name).map_or(log.end, |end| end.0);
        let is_whole = tail::copy(copier, copier.source(relay, &name, &topics[&name.0]), log, end).await;
        if !is_whole.with_context(|| format!("cannot back up {}-{}", name.0, name.1))? {
            incomplete.borrow_mut().push(name);
        }
        Ok(())
    };
    let logs = draft
        .manifest
        .topics
        .iter_mut()
        .flat_map(|(name, topic)| (0..).zip(&mut topic.logs).map(|(number, log)| ((name.clone(), number), log)));
    copier.cluster.for_each(parallelism(copier.chunk_bytes() as u64), logs, work).await?;
    Ok(incomplete.take())
}

/// Adds the excerpts to the manifest. Returns the partitions whose excerpt may be incomplete.
async fn read_excerpts(draft: &mut Draft, copier: &Copier<'_>) -> Result<Vec<PartitionName>> {
    let excerpts = RefCell::new(Vec::new());
    let incomplete = RefCell::new(Vec::new());
    let work = async |relay: &mut Relay, name: PartitionName| {
        let mut excerpt =
            Excerpt { settled: draft.settled[&name].0, decided: draft.decided[&name].0, ..Excerpt::default() };
        let mut source = copier.source(relay, &name, &draft.offsets_topic[&name.0]);
        let offsets = draft.excerpt_starts[&name].0..draft.round.ends[&name].0;
        let is_whole = consumer_offsets::read(&mut source, offsets, &draft.completed, &mut excerpt).await;
        if !is_whole.with_context(|| format!("cannot read {}-{}", name.0, name.1))? {
            incomplete.borrow_mut().push(name);
        }
        excerpts.borrow_mut().extend((!excerpt.entries.is_empty()).then_some(excerpt));
        Ok(())
    };
    copier.cluster.for_each(PARALLEL, logs(&draft.offsets_topic).map(|(name, _)| name), work).await?;
    if !draft.may_lack_records {
        draft.manifest.excerpts = excerpts.take();
    } else if !excerpts.take().is_empty() {
        draft.manifest.warnings.push(
            "partitions were created or transactions stayed open during the backup, so exactly-once applications may repeat \
             records after a restore"
                .to_owned(),
        );
    }
    Ok(incomplete.take())
}

async fn earlier_copies(lease: &Lease<'_>) -> Result<(Topics, BTreeSet<String>)> {
    let latest = lease.archive.times().await?.pop();
    Ok(match (lease.unfinished_after(latest.unwrap_or(0)).await?, latest) {
        (Some(unfinished), _) => unfinished,
        (None, Some(time)) => (lease.archive.manifest(time).await?.topics, BTreeSet::new()),
        (None, None) => Default::default(),
    })
}

/// Chooses the backup's time, and reads everything but records. The order matters.
async fn fix_time(admin: &mut Admin, wait: Duration) -> Result<Draft> {
    let mut warnings = Vec::new();
    let metadata = Box::pin(metadata::read(admin, &mut warnings)).await?;
    let hidden = Box::pin(metadata::hidden_topics(admin)).await?;
    let mut topics = metadata::topics(admin).await?;
    let offsets_topic = Box::pin(consumer_offsets::topic(admin)).await?;
    // Starts come before the offsets, because Kafka Streams deletes records as soon as it has committed them.
    let mut starts = edges(admin, &topics, Edge::Beginning, Isolation::ReadCommitted).await?;
    let excerpt_starts = edges(admin, &offsets_topic, Edge::End, Isolation::ReadCommitted).await?;
    // Offsets come before the ends, so the backup has all that a group had read, and all that it had written by then.
    let groups = Box::pin(metadata::groups(admin)).await?;
    let mut settled = edges(admin, &offsets_topic, Edge::End, Isolation::ReadUncommitted).await?;
    Box::pin(add_new_partitions(admin, &mut topics, &mut starts)).await?;
    settled.extend(edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await?);
    topics.extend(offsets_topic.clone());
    // Every transaction with a settled record ends before the backup's time.
    let mut open = await_transactions(admin, &topics, wait).await?;
    for (name, stable) in &open {
        settled.entry(name.clone()).and_modify(|end| *end = Offset::min(*end, *stable));
    }
    let excerpt_decided = edges(admin, &offsets_topic, Edge::End, Isolation::ReadUncommitted).await?;
    let completed = Box::pin(consumer_offsets::completed_producers(admin)).await;
    let mut decided = edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await?;
    decided.extend(excerpt_decided);
    let time = now();
    // Every transaction that ended in time becomes readable in all partitions, even behind another one.
    sleep(Duration::from_millis(WINDOW_MS.unsigned_abs())).await;
    let excerpt_ends = edges(admin, &offsets_topic, Edge::End, Isolation::ReadUncommitted).await?;
    let has_new_partitions = Box::pin(metadata::has_new_partitions(admin, &topics)).await?;
    open.extend(await_transactions(admin, &topics, wait).await?);
    let may_lack_records = has_new_partitions || !open.is_empty();
    let mut tail_ends = Offsets::new();
    if !open.is_empty() {
        tail_ends = edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await?;
        tail_ends.retain(|name, _| open.contains_key(name));
        let names = Vec::from_iter(open.keys().map(|(topic, number)| format!("{topic}-{number}")));
        warnings.push(format!(
            "a transaction stayed open for over {wait:?} in {}, so it is left out, and exactly-once applications may repeat \
             records after a restore; see `ottla transactions`",
            some_of(&names)
        ));
    }
    let mut round = Round { starts, is_last: true, ..Round::observe(admin, &topics).await? };
    for (name, end) in excerpt_ends {
        round.ends.entry(name).and_modify(|stable| *stable = end.min(*stable));
    }
    topics.remove(consumer_offsets::TOPIC);
    let manifest = Manifest { time, topics, groups, excerpts: Vec::new(), metadata, warnings };
    Ok(Draft {
        manifest,
        hidden,
        offsets_topic,
        excerpt_starts,
        completed,
        may_lack_records,
        settled,
        decided,
        tail_ends,
        round,
    })
}

/// Adds the partitions that were created while the groups were read, because they may hold the output for those offsets. A
/// recreated topic is left out, because the offsets may be its predecessor's.
async fn add_new_partitions(admin: &mut Admin, topics: &mut Topics, starts: &mut Offsets) -> Result<()> {
    if metadata::has_new_partitions(admin, topics).await? {
        let mut current = metadata::topics(admin).await?;
        current.retain(|name, topic| topics.get(name).is_none_or(|known| known.id == topic.id));
        for (name, _) in logs(&current) {
            starts.entry(name).or_insert(Offset::ZERO);
        }
        topics.extend(current);
    }
    Ok(())
}

/// Waits for the transactions that are open now. Returns the last stable offsets of the partitions in which one has not ended.
async fn await_transactions(admin: &mut Admin, topics: &Topics, wait: Duration) -> Result<Offsets> {
    let (mut open, began) = (edges(admin, topics, Edge::End, Isolation::ReadUncommitted).await?, Instant::now());
    loop {
        let stable = edges(admin, topics, Edge::End, Isolation::ReadCommitted).await?;
        open.retain(|name, end| stable[name] < *end);
        if open.is_empty() || wait <= began.elapsed() {
            return Ok(stable.into_iter().filter(|(name, _)| open.contains_key(name)).collect());
        }
        sleep(Duration::from_millis(250)).await;
    }
}
