//! The checkpoint task: translates the committed offsets of its groups, writes them as checkpoints, and commits them for
//! groups that have no members on the target.
//!
//! Reading the source is separate from the rest. After the source has failed, the offsets that were read last are
//! therefore still translated with the last runs that the source tasks save.

mod origins;
mod others;
mod resets;
mod stored;
mod walks;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use ottla_client::admin::groups::Commits;
use ottla_client::{Admin, ClientError, Edge, ErrorCode, OffsetQuery, Offsets};
use ottla_mirroring::client::Role;
use ottla_mirroring::failback::Walk;
use ottla_mirroring::formats::Checkpoint;
use ottla_mirroring::kind::assigned_groups;
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::sharing::first_retained;
use ottla_mirroring::translation::{Pages, Syncs, Translation, supersedes, translate};
use ottla_mirroring::{PartitionName, SKIP_FOREIGN};
use ottla_vocabulary::{Offset, TopicId};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, InternalTopic, Writer};
use crate::report::{Failure, MeterId, is_denied};
use crate::{Context, SettingError};
use origins::{Origin, Origins};
use others::Others;
use resets::{Receipts, Resets, Rewound};
use stored::{Checkpoints, replay};
use walks::{Pending, Walker};

/// How often unchanged offsets are compared with the target again, where their group may have been deleted.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The target partitions with records of other writers: their topic ids, and the offsets that may have those records.
type Shared = BTreeMap<PartitionName, (TopicIds, Vec<Range<Offset>>)>;

/// The last successful reading of the source.
#[derive(Debug, Default)]
struct Observed {
    /// The ids of the topics, read before the offsets: offsets of a deleted topic must not meet the id of a new one.
    ids: BTreeMap<String, TopicId>,
    groups: BTreeMap<String, Commits>,
    /// In a failback, the partitions that the opposite mirror writes.
    origins: BTreeMap<PartitionName, Origin>,
    rewound: Rewound,
}

/// A checkpoint that is before the previous one.
struct Retreat<'a> {
    to: &'a Checkpoint,
    /// The offsets from which the group is moved. Any other was committed on the target itself.
    from: RangeInclusive<Offset>,
}

/// The internal topics that the task reads.
struct Followers {
    pages: Follower<Pages>,
    syncs: Follower<Syncs>,
    checkpoints: Follower<Checkpoints>,
    others: Others,
    receipts: Option<Receipts>,
}

/// The half of the task that writes to the target.
struct Translator<'a> {
    context: &'a Context,
    followers: &'a Followers,
    /// Only asked about groups that the target has lost.
    source: LazyAdmin,
    target: LazyAdmin,
    target_ids: BTreeMap<String, TopicId>,
    writer: Writer,
    walker: Walker,
    latencies: BTreeMap<(String, PartitionName), MeterId>,
    /// The translated offsets of each group that the target has already reached, and since when they are remembered.
    synced: (BTreeMap<String, Commits>, Instant),
    resets: Resets,
}

/// Runs the task until the future is dropped.
pub(crate) async fn run(context: &Context) -> Result<(), SettingError> {
    let Some(interval) = context.settings.emit_checkpoints else { return std::future::pending().await };
    let (settings, report) = (&context.settings, &context.report);
    let target = context.endpoint(Role::TargetConsumer)?;
    let syncs = context.syncs_endpoint(Role::SourceConsumer, Role::TargetConsumer)?;
    let followers = Followers {
        pages: Follower::new(settings.policy.runs_topic(), target.clone(), Pages::replay),
        syncs: Follower::new(settings.syncs_topic(), syncs, Syncs::replay),
        checkpoints: Follower::of_records(settings.policy.checkpoints_topic(), target.clone(), replay),
        receipts: Receipts::new(context)?,
        others: Others::default(),
    };
    let translator = Translator {
        context,
        followers: &followers,
        source: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
        target: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
        target_ids: BTreeMap::new(),
        writer: Writer::new(InternalTopic::checkpoints(context)?, context.endpoint(Role::Writer)?),
        walker: Walker::new(context)?,
        latencies: BTreeMap::new(),
        synced: (BTreeMap::new(), Instant::now()),
        resets: Resets::default(),
    };
    let source = LazyAdmin::new(context.endpoint(Role::SourceAdmin)?);
    let target_admin = LazyAdmin::new(context.endpoint(Role::TargetAdmin)?);
    let origins = Origins::new(context)?;
    let (sender, observed) = watch::channel(Observed::default());
    tokio::join!(
        followers.pages.run(report),
        followers.syncs.run(report),
        followers.checkpoints.run(report),
        Box::pin(followers.others.run(context, target_admin, &target)),
        Box::pin(async {
            if let Some(receipts) = &followers.receipts {
                receipts.0.run(report).await;
            }
        }),
        observe(context, source, (origins, followers.receipts.as_ref()), &sender, interval),
        translator.run(observed, interval),
    );
    Ok(())
}

/// Reads the offsets of the task's groups at every interval.
async fn observe(
    context: &Context,
    mut source: LazyAdmin,
    (mut origins, receipts): (Option<Origins<'_>>, Option<&Receipts>),
    latest: &watch::Sender<Observed>,
    interval: Duration,
) -> Infallible {
    let groups = assigned_groups(&context.config);
    let mut topics = BTreeSet::new();
    loop {
        let reached = if let Some(receipts) = receipts { receipts.reached().await } else { BTreeMap::new() };
        let read = async {
            let source = source.get().await?;
            let known = topics.clone();
            let observed = read_groups(context, source, &groups, &mut topics).await?;
            if topics.is_subset(&known) {
                Ok(observed)
            } else {
                read_groups(context, source, &groups, &mut topics).await
            }
        };
        let failure = |error| Failure::of(format_args!("read the offsets of groups in {}", context.source()), &error);
        let mut observed = read.await.map_err(failure);
        if let (Ok(reading), Some(origins)) = (&mut observed, &mut origins) {
            observed = Box::pin(origins.add_to(reading)).await.and(observed);
        }
        if let (Ok(reading), Some(receipts)) = (&mut observed, receipts) {
            reading.rewound = receipts.rewound(&context.settings.policy, &reached, reading).await;
        }
        if let Some(observed) = context.report.outcome("group offsets", observed) {
            latest.send_replace(observed);
        }
        tokio::time::sleep(interval).await;
    }
}

/// Reads the ids of `topics` and the offsets of the groups, and replaces `topics` with those that the groups read.
async fn read_groups(
    context: &Context,
    source: &mut Admin,
    groups: &[String],
    topics: &mut BTreeSet<String>,
) -> Result<Observed, ClientError> {
    let mut observed = Observed { ids: topic_ids(source, topics.iter()).await?, ..Observed::default() };
    for (group, commits) in source.commits_of_groups(groups).await? {
        let attempt = format!("read the offsets of group {group} in {}", context.source());
        let commits = match commits {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(Commits::new()),
            // The other groups are translated regardless.
            Err(error) if is_denied(&error) => Err(Failure::of(&attempt, &error)),
            commits => Ok(commits?),
        };
        let Some(mut commits) = context.report.outcome(&attempt, commits) else { continue };
        commits.retain(|(topic, _), _| context.settings.selects(topic));
        observed.groups.insert(group, commits);
    }
    *topics = observed.groups.values().flat_map(Commits::keys).map(|(topic, _)| topic.clone()).collect();
    Ok(observed)
}

/// Returns the ids of those topics that exist.
async fn topic_ids(
    admin: &mut Admin,
    names: impl Iterator<Item = &String>,
) -> Result<BTreeMap<String, TopicId>, ClientError> {
    let topics = admin.topics_named(&names.map(String::as_str).collect::<Vec<_>>()).await?;
    Ok(topics.into_iter().filter_map(|(name, topic)| Some((name, topic.ok()?.id))).collect())
}

fn identity(checkpoint: &Checkpoint) -> (String, PartitionName) {
    (checkpoint.group.clone(), checkpoint.partition.clone())
}

impl Translator<'_> {
    async fn run(mut self, mut observed: watch::Receiver<Observed>, interval: Duration) -> Infallible {
        let context = self.context;
        let mut next_sync = Instant::now();
        loop {
            // Without new offsets there may still be new runs.
            let _ = tokio::time::timeout(interval, observed.changed()).await;
            let translated = self.emit(&observed).await;
            let failure = |error| Failure::of(format_args!("write checkpoints to {}", context.target()), &error);
            let translated = context.report.outcome("checkpoints", translated.map_err(failure));
            if let (Some(translated), Some(sync_interval)) = (translated, context.settings.sync_groups)
                && (sync_interval <= interval || next_sync <= Instant::now())
            {
                next_sync = Instant::now() + sync_interval;
                self.sync_groups(translated).await;
            }
        }
    }

    /// Translates all offsets, and writes the checkpoints that have changed. Returns all translations.
    async fn emit(&mut self, observed: &watch::Receiver<Observed>) -> Result<Vec<Checkpoint>, ClientError> {
        let started = Instant::now();
        let policy = &self.context.settings.policy;
        let names: Vec<String> = observed.borrow().ids.keys().map(|topic| policy.remote_topic(topic)).collect();
        self.target_ids = topic_ids(self.target.get().await?, names.iter()).await?;
        let (mut translated, shared, pending) = self.translate_all(&observed.borrow(), &self.target_ids);
        let rewound = observed.borrow().rewound.clone();
        self.hold_back(&mut translated, shared).await?;
        translated.extend(Box::pin(self.walker.complete(self.context, &self.followers.pages, pending)).await);
        let (mut changed, mut retreats) = (Vec::new(), BTreeMap::<&str, Vec<Retreat<'_>>>::new());
        {
            let latest = self.followers.checkpoints.contents.lock();
            let Some(latest) = latest.as_ref() else { return Ok(Vec::new()) };
            for (new, found) in &translated {
                match latest.get(&identity(new)).map(|old| &old.checkpoint) {
                    Some(old) if !supersedes(new, *found, old) => {}
                    Some(old) if new.target < old.target && self.context.settings.sync_groups.is_some() => {
                        // In a failback, a lower offset may be the very reset that this checkpoint echoes.
                        let lowest = if policy.fails_back() { old.target } else { new.target.next() };
                        retreats.entry(&new.group).or_default().push(Retreat { to: new, from: lowest..=old.target });
                    }
                    // `deliver` writes it after the commit.
                    _ if self.followers.receipts.is_some() => {}
                    _ => changed.push(new),
                }
            }
        }
        if self.followers.receipts.is_some() {
            Box::pin(self.follow_resets(&translated, &rewound)).await?;
        }
        // Only the old checkpoint shows that the group must go back, so it stays until that is done.
        for (group, retreats) in retreats {
            let moved = move_group_back(self.target.get().await?, group, &retreats).await;
            self.synced.0.remove(group);
            if self.is_settled(group, moved) {
                changed.extend(retreats.iter().map(|retreat| retreat.to));
            }
        }
        self.write(&changed, started).await?;
        Ok(translated.into_iter().map(|(checkpoint, _)| checkpoint).collect())
    }

    fn translate_all(
        &self,
        observed: &Observed,
        target_ids: &BTreeMap<String, TopicId>,
    ) -> (Vec<(Checkpoint, Translation)>, Shared, Vec<Pending>) {
        let (pages, syncs) = (self.followers.pages.contents.lock(), self.followers.syncs.contents.lock());
        let (others, settings) = (&self.followers.others, &self.context.settings);
        let Some(pages) = pages.as_ref().filter(|_| others.are_read()) else { return Default::default() };
        let (no_syncs, mut shared, mut pending) = (Syncs::default(), Shared::new(), Vec::new());
        let history = (pages, syncs.as_ref().unwrap_or(&no_syncs));
        let commits = observed.groups.iter().flat_map(|(group, commits)| commits.iter().map(move |one| (group, one)));
        let translated = commits.filter_map(|(group, (source, (offset, metadata)))| {
            let partition = (settings.policy.remote_topic(&source.0), source.1);
            let ids = TopicIds { source: *observed.ids.get(&source.0)?, target: *target_ids.get(&partition.0)? };
            // An offset sync can arrive before the first page, and so before the note about the target's own records.
            let forward = translate(history, source, (&partition.0, ids), *offset)
                .filter(|_| !settings.policy.fails_back() || pages.extent(&partition, ids).is_some());
            let of_other_sources = others.foreign_end(&partition, ids).max(pages.foreign_end(&partition, ids));
            let mut foreign = match settings.policy.fails_back() {
                true => pages.mixed(&partition, ids),
                false => pages.foreign(&partition, ids).collect(),
            };
            foreign.extend(of_other_sources.map(|end| Offset::ZERO..end));
            let (group, metadata) = (group.clone(), metadata.clone());
            let checkpoint = Checkpoint { group, partition, source: *offset, target: Offset::NONE, metadata };
            if let Some(Origin { twins, log_start, back }) = observed.origins.get(source) {
                let walk = Walk::new(*log_start, back.get(offset).copied(), forward.map(|one| one.target), foreign);
                pending.extend((twins.ids() == ids).then(|| Pending {
                    checkpoint,
                    twins: twins.clone(),
                    forward,
                    walk,
                }));
                return None;
            }
            let found = forward?;
            if !settings.skips_foreign(&source.0) && !foreign.is_empty() {
                shared.insert(checkpoint.partition.clone(), (ids, foreign));
            }
            Some((Checkpoint { target: found.target, ..checkpoint }, found))
        });
        let translated = translated.collect();
        (translated, shared, pending)
    }

    /// Limits the translations in partitions that still have another writer's records.
    async fn hold_back(
        &mut self,
        translated: &mut [(Checkpoint, Translation)],
        shared: Shared,
    ) -> Result<(), ClientError> {
        let (names, mut starts) = (Vec::from_iter(shared.keys().cloned()), Offsets::new());
        if !names.is_empty() {
            starts = self.target.get().await?.offsets(&names, OffsetQuery::Edge(Edge::Beginning)).await?;
        }
        let limits = self.limits(shared, &starts);
        let mut held = None;
        for (checkpoint, found) in translated {
            let partition = &checkpoint.partition;
            if let Some(limit) = limits.get(partition).copied().filter(|limit| *limit < checkpoint.target) {
                held.get_or_insert_with(|| partition.0.clone());
                (checkpoint.target, *found) = (limit, Translation { source: checkpoint.source, target: limit });
            }
        }
        let failure = held.map(|topic| {
            let remedy = match self.context.settings.policy.fails_back() {
                true => "Start the opposite mirror, which returns those records".to_owned(),
                false => format!(
                    "If the groups do not need those records, add the source topic to {SKIP_FOREIGN} of the checkpoint \
                     connector"
                ),
            };
            let failure = Failure::lasting(format!(
                "cannot translate offsets in topic {topic} of {}, which also has the records of another source or of a \
                 producer; groups stay before them, so that they skip none. {remedy}",
                self.context.target()
            ));
            if self.context.settings.sync_groups.is_some() { failure } else { failure.logged() }
        });
        self.context.report.outcome("shared topics", failure.map_or(Ok(()), Err));
        Ok(())
    }

    /// Returns the offset at which groups stop, for each partition that still has a record of another writer.
    fn limits(&self, shared: Shared, starts: &Offsets) -> Offsets {
        let pages = self.followers.pages.contents.lock();
        let limit = |(partition, (ids, foreign)): (PartitionName, (TopicIds, Vec<Range<Offset>>))| {
            let start = starts.get(&partition).copied().unwrap_or(Offset::ZERO);
            let first = first_retained(&foreign, start)?;
            let uncovered = pages.as_ref().map_or(start, |pages| pages.first_uncovered(&partition, ids, start));
            Some((partition, first.min(uncovered)))
        };
        shared.into_iter().filter_map(limit).collect()
    }

    /// Commits translated offsets on the target.
    async fn sync_groups(&mut self, translated: Vec<Checkpoint>) {
        if RECHECK_INTERVAL < self.synced.1.elapsed() {
            self.synced = (BTreeMap::new(), Instant::now());
        }
        if self.followers.receipts.is_some() {
            return Box::pin(self.deliver(&translated)).await;
        }
        let started = Instant::now();
        let mut groups: BTreeMap<String, Commits> = BTreeMap::new();
        for Checkpoint { group, partition, target, metadata, .. } in translated.clone() {
            groups.entry(group).or_default().insert(partition, (target, metadata));
        }
        for (group, commits) in groups {
            if self.synced.0.get(&group) == Some(&commits) {
                continue;
            }
            let advanced = async { advance_group(self.target.get().await?, &group, &commits).await }.await;
            let is_synced = advanced.is_ok();
            if self.is_settled(&group, advanced) && is_synced {
                self.synced.0.insert(group, commits);
            } else {
                self.synced.0.remove(&group);
            }
        }
        // A failback may not be planned, so every mirror confirms its checkpoints.
        let reached = Vec::from_iter(translated.iter().filter(|one| self.synced.0.contains_key(&one.group)));
        Box::pin(self.confirm(&reached, started)).await;
    }

    /// Reports the outcome of a commit on the target. Returns whether it has succeeded, or the group is in use there.
    fn is_settled(&self, group: &str, outcome: Result<(), ClientError>) -> bool {
        let subject = format!("group {group}");
        match outcome {
            // The coordinator rejects the commit while the group has members.
            Err(error) if error.code() != Some(ErrorCode::UnknownMemberId) => {
                let attempt = format!("commit the offsets of group {group} in {}", self.context.target());
                self.context.report.fail(&subject, Failure::of(attempt, &error));
                false
            }
            _ => {
                self.context.report.resolve(&subject);
                true
            }
        }
    }
}

/// Follows a group that was moved back on the source, or whose records the target has lost. An offset beyond the last
/// checkpoint stays, because the group's consumers on the target have committed it.
async fn move_group_back(target: &mut Admin, group: &str, retreats: &[Retreat<'_>]) -> Result<(), ClientError> {
    let current = group_offsets(target, group).await?;
    let is_ours =
        |Retreat { to, from }: &&Retreat<'_>| current.get(&to.partition).is_some_and(|current| from.contains(current));
    let commit = |Retreat { to, .. }: &Retreat<'_>| (to.partition.clone(), (to.target, to.metadata.clone()));
    let back: Commits = retreats.iter().filter(is_ours).map(commit).collect();
    if back.is_empty() { Ok(()) } else { target.set_group_commits(group, &back).await }
}

async fn group_offsets(target: &mut Admin, group: &str) -> Result<Offsets, ClientError> {
    match target.group_offsets(group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(Offsets::new()),
        current => current,
    }
}

/// Commits those offsets that are ahead of the group's. Its consumers may have read on since they switched clusters.
async fn advance_group(target: &mut Admin, group: &str, translated: &Commits) -> Result<(), ClientError> {
    let current = group_offsets(target, group).await?;
    let mut ahead = translated.clone();
    ahead.retain(|partition, (offset, _)| current.get(partition).is_none_or(|current| *current < *offset));
    if ahead.is_empty() { Ok(()) } else { target.set_group_commits(group, &ahead).await }
}
