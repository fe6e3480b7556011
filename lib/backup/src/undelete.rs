//! Lists, restores and erases the deleted topics in the brokers' trash. A restore copies, so its source stays until it expires.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_archive::expiry::Retention;
pub use ottla_archive::manifest::Group;
use ottla_archive::manifest::{Chunk, Config};
use ottla_archive::salvage::Salvage;
use ottla_archive::trash::Replica;
pub use ottla_archive::trash::{Deleted, Options, Plan, Trash};
pub use ottla_archive::verdict::{Loss, LossKind, Obstacle, Verdict};
use ottla_client::relay::{Relay, TrashRequest};
use ottla_client::{Admin, ClientError, ErrorCode, NodeId, Offset, Offsets, TopicId};
use tokio::time::{Instant, sleep};

use crate::cluster::{retry, retry_if};
use crate::expiry::broker_config;
use crate::target::Target;
use crate::{Cluster, Outcome, PARALLEL, Progress, consumer_offsets, import, now, some_of, trash};

/// The time for which a restore keeps its source from expiring. It lets a person continue after an interruption.
const PIN: Duration = Duration::from_secs(3600);
/// The time between two pins, which also reach the brokers that were down.
const PIN_INTERVAL: Duration = Duration::from_secs(60);
/// The time after a deletion in which replicas and offsets may still arrive in the trash.
const ARRIVAL: Duration = Duration::from_secs(10);
/// The time for which a name is looked for, in case no broker has learned of its deletion yet.
const FIRST_ARRIVAL: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the deleted topics of all brokers.
pub async fn list(cluster: &Cluster) -> Result<Trash> {
    Box::pin(trash::ask(cluster, TrashRequest::List)).await.context("cannot list the deleted topics")
}

/// Returns the deleted topics of one name, the oldest first. Fails if there is none.
pub async fn find(cluster: &Cluster, name: &str, id: Option<TopicId>) -> Result<Vec<Deleted>> {
    let began = Instant::now();
    loop {
        let Trash { mut topics, silent, .. } = list(cluster).await?;
        topics.retain(|topic| topic.name == name && id.is_none_or(|id| topic.id == id));
        if !topics.is_empty() {
            return Ok(topics);
        }
        if FIRST_ARRIVAL < began.elapsed() {
            let with_id = id.map(|id| format!(" with the id {id}")).unwrap_or_default();
            let usual = "brokers keep deleted topics for ottla.trash.retention.ms, while their disks have room";
            bail!("the trash has no topic {name}{with_id}; {}", silence(&silent).as_deref().unwrap_or(usual));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Plans to start or continue a restore. It changes nothing.
pub async fn plan(cluster: &Cluster, id: TopicId, options: &Options) -> Result<Plan> {
    let Trash { mut topics, silent, .. } = describe(cluster, id).await?;
    let mut plan = topics.pop().with_context(|| format!("the trash has no topic with the id {id}"))?.plan(options);
    let admin = &mut cluster.admin().await?;
    let target = Target::new(cluster, plan.wanted(), Some(&plan.deleted)).await?;
    let found = target.examine(admin, &plan.groups).await?;
    plan.verdict.obstacles.extend(found.obstacles);
    plan.verdict.losses.extend(found.losses);
    plan.verdict.warnings.extend(found.warnings.into_iter().chain(silence(&silent)));
    // An error proves nothing, so the loss stays.
    if plan.verdict.losses.contains(&Loss::Offsets)
        && Box::pin(consumer_offsets::lacks_no_offsets(cluster, admin, &plan.deleted)).await.unwrap_or(false)
    {
        plan.verdict.losses.retain(|loss| *loss != Loss::Offsets);
    }
    if !options.skips_groups {
        plan.verdict.losses.extend(Box::pin(share_groups(admin, &plan.deleted)).await);
    }
    let retention = Retention::new(&target.wanted.topic.config, &retry(async || broker_config(admin).await).await?);
    let expiring = Box::pin(expiry(cluster, &plan, retention, &options.config)).await?;
    plan.verdict.losses.extend(expiring);
    Ok(plan)
}

/// Carries out a plan whose losses the user has accepted. Fails without a change if there is an obstacle or a new loss.
pub async fn restore(cluster: &Cluster, plan: &Plan, progress: Progress<'_>) -> Result<Outcome> {
    let admin = &mut cluster.admin().await?;
    let target = Target::new(cluster, plan.wanted(), Some(&plan.deleted)).await?;
    let found = target.examine(admin, &plan.groups).await?;
    if let Some(obstacle) = plan.verdict.obstacles.first().or(found.obstacles.first()) {
        return Err(obstacle.clone().into());
    }
    if let Some(loss) = found.losses.iter().find(|loss| !plan.verdict.losses.contains(loss)) {
        bail!("the cluster has changed since the restore was planned: {loss}");
    }
    let pin = TrashRequest::Pin(plan.deleted.id, PIN);
    let pinned = retry(async || Box::pin(trash::ask(cluster, pin)).await).await?;
    ensure!(!pinned.topics.is_empty(), "topic {} has just left the trash", plan.deleted.name);
    let watcher = cluster.admin().await?;
    target.close(admin).await?;
    let ends = target.ends(admin).await.with_context(|| target.unfinished())?;
    let copied = tokio::select! {
        copied = Box::pin(copy(cluster, plan, &ends, progress)) => copied,
        error = Box::pin(target.room.watch(watcher)) => Err(error),
        error = Box::pin(renew(cluster, pin)) => Err(error),
    };
    let bytes = copied.with_context(|| target.unfinished())?;
    let mut warnings = plan.verdict.warnings.clone();
    warnings.extend(plan.verdict.losses.iter().map(Loss::to_string));
    warnings.extend(Box::pin(target.open(admin, &plan.groups)).await.with_context(|| target.unfinished())?);
    let summary = format!(
        "restored topic {} (partitions: {}, groups: {})",
        plan.name,
        plan.deleted.partitions,
        plan.groups.len()
    );
    Ok(Outcome { time: plan.deleted.deleted_at, bytes, summary, warnings })
}

/// Erases a deleted topic. Fails if a broker may still have a copy.
pub async fn purge(cluster: &Cluster, id: TopicId) -> Result<()> {
    // A replica that arrived after the purge would stay.
    describe(cluster, id).await?;
    let purged = Box::pin(trash::ask(cluster, TrashRequest::Purge(id))).await?;
    match silence(&purged.silent) {
        Some(message) => {
            bail!("{message}; the others have erased the topic, and pass the purge on when these are back")
        }
        None => Ok(()),
    }
}

/// Returns a message about the brokers that have not answered, if there are any.
pub fn silence(brokers: &[NodeId]) -> Option<String> {
    let ids = Vec::from_iter(brokers.iter().map(NodeId::to_string));
    (!ids.is_empty())
        .then(|| format!("these brokers or their disks do not answer, and may have more copies: {}", some_of(&ids)))
}

/// Describes one topic. Waits for its missing parts if it has only just been deleted.
async fn describe(cluster: &Cluster, id: TopicId) -> Result<Trash> {
    let began = Instant::now();
    let is_arriving =
        |topic: &Deleted| !topic.has_arrived() && now().saturating_sub(topic.deleted_at) < ARRIVAL.as_millis() as i64;
    loop {
        let described = Box::pin(trash::ask(cluster, TrashRequest::Describe(id))).await;
        let described = described.context("cannot read the trash, which needs Alter on the cluster")?;
        if !described.topics.iter().any(is_arriving) || ARRIVAL < began.elapsed() {
            return Ok(described);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns a loss if a share group may have read the topic.
async fn share_groups(admin: &mut Admin, deleted: &Deleted) -> Option<Loss> {
    let candidates = match retry(async || Ok(admin.groups().await?)).await {
        Ok(mut groups) => {
            groups.retain(|id, group| group.kind == "share" && !deleted.unrelated_share_groups.contains(id));
            if groups.is_empty() {
                return None;
            }
            some_of(&Vec::from_iter(groups.into_keys()))
        }
        Err(error) => format!("cannot list them: {error}"),
    };
    Some(Loss::ShareGroups(candidates))
}

/// Returns the losses that retention would cause. It removes a log from its start, so each partition's first record decides.
async fn expiry(cluster: &Cluster, plan: &Plan, retention: Retention, chosen: &Config) -> Result<Vec<Loss>> {
    let has_expired = Cell::new(false);
    let work = async |relay: &mut Relay, copy: (&i32, &Replica)| -> Result<()> {
        let mut salvage = Salvage::new(copy.1, Offset::ZERO);
        while let Some(offset) = salvage.position() {
            let (imports, _) = read(relay, plan, copy, offset, &mut salvage).await?;
            if let Some(time) = imports.first().and_then(|batch| Chunk::describe("", 0, batch).first_time) {
                has_expired.set(has_expired.get() || retention.has_expired(time, now()));
                break;
            }
        }
        Ok(())
    };
    let undecided = plan.chosen.iter().take_while(|_| retention.ms.is_some() && !has_expired.get());
    cluster.for_each(PARALLEL, undecided, work).await?;
    let bytes = plan.chosen.values().map(|copy| copy.bytes).max().unwrap_or(0);
    Ok(retention.losses(has_expired.get(), bytes, chosen))
}

/// Imports the records into partitions that have reached `ends`. Returns the bytes that it has read.
async fn copy(cluster: &Cluster, plan: &Plan, ends: &Offsets, progress: Progress<'_>) -> Result<u64> {
    let done = Cell::new(0_u64);
    let total = plan.deleted.bytes();
    let work = async |relay: &mut Relay, (number, replica): (&i32, &Replica)| -> Result<()> {
        let name = (plan.name.clone(), *number);
        let mut salvage = Salvage::new(replica, *ends.get(&name).context("a leader did not report its offsets")?);
        while let Some(offset) = salvage.position() {
            let (imports, bytes) = read(relay, plan, (number, replica), offset, &mut salvage).await?;
            import::send(relay, &name, &Vec::from_iter(imports.into_iter().map(Arc::new))).await?;
            done.set(done.get() + bytes);
            // The total lacks the segments in tiered storage.
            progress(done.get(), total.max(done.get()));
        }
        import::send(relay, &name, salvage.finish().map(Arc::new).as_slice()).await
    };
    cluster.for_each(PARALLEL, plan.chosen.iter(), work).await?;
    Ok(done.get())
}

/// Reads once from the copy of a partition, across a restart of its broker. Returns the imports, and the bytes that were read.
async fn read(
    relay: &mut Relay,
    plan: &Plan,
    (partition, replica): (&i32, &Replica),
    offset: Offset,
    salvage: &mut Salvage<'_>,
) -> Result<(Vec<Vec<u8>>, u64)> {
    let may_pass = |error: &ClientError| {
        error.is_retriable() && !matches!(error.code(), Some(ErrorCode::UnknownTopicId | ErrorCode::CorruptMessage))
    };
    let Replica { broker, directory, .. } = replica;
    let request = TrashRequest::Read { topic: plan.deleted.id, partition: *partition, directory, offset };
    let mut is_stale = relay.topic(&plan.name).is_err();
    retry_if(may_pass, async || {
        if std::mem::replace(&mut is_stale, true) {
            relay.refresh(&[&plan.name]).await?;
        }
        let mut link = relay.lend(*broker);
        let found =
            link.call_trash(request, |response| (salvage.on_response(response), response.trash_records.len())).await;
        relay.take_back(link);
        let (imports, bytes) = found?;
        Ok((imports?, bytes as u64))
    })
    .await
    .with_context(|| format!("cannot read the copy of partition {partition} on broker {broker}"))
}

/// Renews a pin. Returns an error once no broker has the topic.
async fn renew(cluster: &Cluster, pin: TrashRequest<'_>) -> anyhow::Error {
    loop {
        sleep(PIN_INTERVAL).await;
        // A pin outlasts many failed renewals.
        let pinned = Box::pin(trash::ask(cluster, pin)).await;
        if pinned.is_ok_and(|pinned| pinned.topics.is_empty() && pinned.silent.is_empty()) {
            return anyhow!("the deleted topic has been erased");
        }
    }
}
