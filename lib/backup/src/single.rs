//! Restores one topic from backups into a running cluster, with its groups' offsets. Nothing else in the cluster changes.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use ottla_archive::cut::Transactions;
use ottla_archive::manifest::{Config, Group, Manifest, Topic};
use ottla_archive::verdict::{Loss, Verdict, Wanted};
use ottla_client::{Admin, ErrorCode, Offset, Offsets};
use ottla_config::catalogue::IMPORT_SOURCE_KEY;

use crate::cluster::{logs, retry};
use crate::lease::Lease;
use crate::metadata::unless;
use crate::store::{Archive, Store};
use crate::target::{Target, own_config};
use crate::{Cluster, Outcome, Progress, defaults, import, now, shown};

/// The options for restoring one topic.
#[derive(Debug, Default)]
pub struct Options {
    /// The topic's name in the backup.
    pub topic: String,
    /// The name of the restored topic.
    pub name: String,
    /// The id of the cluster that was backed up, if the store has several.
    pub source: Option<String>,
    /// The point in time; by default that of the newest backup in which the topic has been written to.
    pub time: Option<i64>,
    /// Settings that replace those in the backup.
    pub config: Config,
    /// True if no group gets its offsets back.
    pub skips_groups: bool,
}

/// Receives the findings before the first change, and fails unless the user accepts them.
pub type Consent<'a> = &'a dyn Fn(&Verdict) -> Result<()>;

/// Starts or continues the restore of one topic.
pub async fn restore(
    cluster: &Cluster,
    store: &Store,
    options: &Options,
    consent: Consent<'_>,
    progress: Progress<'_>,
) -> Result<Outcome> {
    let archive = &store.select(options.source.as_deref()).await?;
    let work = Box::pin(run(cluster, archive, options, consent, progress));
    // Credentials that can only read are enough for a restore.
    let Ok(lease) = Lease::take(archive).await else { return work.await };
    let outcome = lease.hold_during(work).await;
    // A lease that stays only postpones deletions.
    lease.release().await.ok();
    outcome
}

async fn run(
    cluster: &Cluster,
    archive: &Archive<'_>,
    options: &Options,
    consent: Consent<'_>,
    progress: Progress<'_>,
) -> Result<Outcome> {
    let admin = &mut cluster.admin().await?;
    let time = Box::pin(choose_time(admin, archive, options)).await?;
    let plan = crate::restore::plan(archive, Some(time)).await?;
    let mut target = Target::new(cluster, wanted(&plan, options)?, None).await?;
    // The markers of other topics decide about this topic's transactions too.
    let transactions = import::read_transactions(archive, &plan).await?;
    let own = logs(&plan.topics).filter(|(name, _)| name.0 == options.topic);
    let expected = Offsets::from_iter(own.map(|(name, log)| (name, Offset(log.end))));
    let groups = groups_at(&plan, &transactions, options, &expected);
    let mut verdict = target.examine(admin, &groups).await?;
    if !options.skips_groups {
        let repeating = plan.repeating_groups(&transactions, Some(&options.topic));
        verdict.losses.extend(repeating.into_iter().cloned().map(Loss::PendingOffsets));
    }
    verdict.losses.extend(target.wanted.topic.expiry(&options.config, now()));
    verdict.warnings.extend_from_slice(&plan.warnings);
    consent(&verdict)?;
    if let Some(obstacle) = verdict.obstacles.pop() {
        return Err(obstacle.into());
    }
    let mut warnings = verdict.warnings;
    warnings.extend(verdict.losses.iter().map(Loss::to_string));
    let watcher = cluster.admin().await?;
    target.close(admin).await?;
    let unfinished = target.unfinished();
    let filling = async {
        let inherited = retry(async || defaults::inherited(admin, &options.name).await).await?;
        let overrides = target.wanted.topic.overrides(&inherited, now());
        warnings.extend(
            overrides
                .iter()
                .map(|(key, value)| format!("{key}={value} was set, because this cluster's default differs")),
        );
        target.add_settings(admin, overrides).await?;
        let ends = target.ends(admin).await?;
        let only = Some((options.topic.as_str(), options.name.as_str()));
        let bytes = tokio::select! {
            copied = Box::pin(import::records(cluster, archive, &plan, &transactions, &ends, only, progress)) => copied,
            error = Box::pin(target.room.watch(watcher)) => Err(error),
        }?;
        let groups = groups_at(&plan, &transactions, options, &target.ends(admin).await?);
        warnings.extend(Box::pin(target.open(admin, &groups)).await?);
        anyhow::Ok(bytes)
    };
    let bytes = Box::pin(filling).await.context(unfinished)?;
    let contents = format!("partitions: {}, groups: {}", expected.len(), groups.len());
    let summary = format!("restored topic {} as of {} ({contents})", options.name, shown(plan.time));
    Ok(Outcome { time: plan.time, bytes, summary, warnings })
}

/// Returns the time in the options, or else that of an unfinished restore, or else that of the best backup.
async fn choose_time(admin: &mut Admin, archive: &Archive<'_>, options: &Options) -> Result<i64> {
    let config = unless(ErrorCode::UnknownTopicOrPartition, own_config(admin, &options.name).await)?;
    let source = config.get(IMPORT_SOURCE_KEY).and_then(|source| source.strip_prefix("backup:")?.split_once(':'));
    let begun: Option<i64> = source.and_then(|(_, time)| time.parse().ok());
    if let Some(time) = options.time.or(begun) {
        return Ok(time);
    }
    // The backups after a deletion lack the topic, or have it recreated and empty, or partly restored.
    let is_whole = |topic: &Topic| !topic.config.contains_key(IMPORT_SOURCE_KEY);
    let mut fallback = None;
    for time in archive.times().await?.into_iter().rev() {
        match archive.manifest(time).await?.topics.get(&options.topic) {
            Some(topic) if is_whole(topic) && topic.logs.iter().any(|log| 0 < log.end) => return Ok(time),
            Some(_) => fallback = fallback.or(Some(time)),
            None => {}
        }
    }
    fallback.with_context(|| format!("no backup has a topic {}", options.topic))
}

fn wanted(plan: &Manifest, options: &Options) -> Result<Wanted> {
    let Some(mut topic) = plan.topics.get(&options.topic).cloned() else {
        bail!("the backup as of {} has no topic {}; choose another time", shown(plan.time), options.topic);
    };
    topic.config.extend(options.config.clone());
    Ok(Wanted {
        name: options.name.clone(),
        source: format!("backup:{}:{}", topic.id, plan.time),
        sizes: topic.logs.iter().map(import::size).collect(),
        topic,
    })
}

/// Returns the groups' offsets in the restored topic, whose partitions have these ends.
fn groups_at(
    plan: &Manifest,
    transactions: &Transactions,
    options: &Options,
    ends: &Offsets,
) -> BTreeMap<String, Group> {
    if options.skips_groups {
        return BTreeMap::new();
    }
    let ends = Offsets::from_iter(ends.iter().map(|((_, number), end)| ((options.topic.clone(), *number), *end)));
    let mut groups = plan.groups_after(transactions, &ends);
    for commit in groups.values_mut().flat_map(|group| &mut group.commits) {
        commit.topic.clone_from(&options.name);
    }
    groups
}
