//! The source connector's work: creates mirrored topics and partitions, and syncs their configurations and ACLs.
//!
//! The three activities run side by side, so a slow comparison of configurations does not delay a new topic.
//! A migration has its own rules for topics, in `held`, and for ACLs, in `rights` and `grants`.

mod grants;
mod held;
mod rights;

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::configs;
use ottla_client::{
    Admin, ClientError, ConfigChange, ConfigEntry, ConfigSource, Edge, ErrorCode, NewTopic, OffsetQuery,
};
use ottla_mirroring::IDENTICAL_OFFSETS;
use ottla_mirroring::client::Role;
use ottla_mirroring::failback::is_reordered;
use ottla_mirroring::identical::IMPORT;
use ottla_mirroring::kind::source_tasks;
use ottla_mirroring::migration::RIGHTS;
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::topics::{Origin, find_shortfall, plan_config, withhold_compaction};
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::TopicId;
use tokio::sync::{Mutex, watch};

use self::rights::RightsSync;
use super::acls::AclSync;
use super::cut_over::imports;
use super::{Tasks, impatient, publish, within_timeout};
use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, RETRY_PAUSE};
use crate::report::Failure;
use crate::{Context, SettingError, replication_factor};

/// The number of topics in one round of requests. A round that times out loses no more work than this.
const ROUND_TOPICS_MAX: usize = 50;

/// A source topic that is mirrored.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Mirrored {
    source: String,
    source_id: TopicId,
    target: String,
    partitions: i32,
}

/// The admin clients of one activity.
struct Clusters<'a> {
    context: &'a Context,
    source: LazyAdmin,
    target: LazyAdmin,
    /// Only read if the original of a source topic is missing, or compaction is turned on.
    pages: &'a Follower<Pages>,
    /// The same for the opposite mirror.
    opposite: &'a Follower<Pages>,
    /// The copies from which the current sync withholds compaction.
    reordered: Vec<String>,
    /// The source topics that are known to have had an original in the target.
    returned: BTreeSet<TopicId>,
    /// The notes of the current sync on the settings that a migration does not copy, by key.
    left: BTreeMap<String, String>,
}

/// Runs the three activities until the future is dropped, or all of them are disabled.
pub(super) async fn run(context: &Context, tasks: &Tasks) -> Result<(), SettingError> {
    let (source, target) = (context.endpoint(Role::SourceAdmin)?, context.endpoint(Role::TargetAdmin)?);
    let pages =
        &Follower::new(context.settings.policy.runs_topic(), context.endpoint(Role::TargetConsumer)?, Pages::replay);
    let opposite = &Follower::new(
        context.settings.policy.opposite_runs_topic(),
        context.endpoint(Role::SourceConsumer)?,
        Pages::replay,
    );
    let acls = if context.settings.migrates { None } else { Some(AclSync::new(context)?) };
    let rights = context.settings.migrates.then(|| RightsSync::new(context).map(Mutex::new)).transpose()?;
    let clusters = || Clusters {
        context,
        source: LazyAdmin::new(source.clone()),
        target: LazyAdmin::new(target.clone()),
        pages,
        opposite,
        reordered: Vec::new(),
        returned: BTreeSet::new(),
        left: BTreeMap::new(),
    };
    let (known, topics) = watch::channel(Vec::new());
    tokio::join!(
        clusters().refresh(tasks, &known, rights.as_ref()),
        clusters().sync_configs(topics.clone()),
        Box::pin(async {
            if let Some(rights) = &rights {
                Box::pin(sync_rights(context, rights)).await;
            } else if let Some(acls) = acls {
                Box::pin(sync_acls(context, acls, topics.clone())).await;
            }
        })
    );
    Ok(())
}

impl Clusters<'_> {
    async fn refresh(
        mut self,
        tasks: &Tasks,
        known: &watch::Sender<Vec<Mirrored>>,
        rights: Option<&Mutex<RightsSync<'_>>>,
    ) {
        let context = self.context;
        loop {
            let refreshed = self.refresh_once(tasks, known, rights).await.map_err(|failure| impatient(tasks, failure));
            match (context.report.outcome("mirrored topics", refreshed), context.settings.refresh_topics) {
                (Some(()), Some(interval)) => tokio::time::sleep(interval).await,
                (Some(()), None) => return,
                (None, _) => tokio::time::sleep(RETRY_PAUSE).await,
            }
        }
    }

    /// Lists the source's topics, creates what the target lacks, and assigns the partitions. A topic that cannot be
    /// created does not hold up the others.
    async fn refresh_once(
        &mut self,
        tasks: &Tasks,
        known: &watch::Sender<Vec<Mirrored>>,
        rights: Option<&Mutex<RightsSync<'_>>>,
    ) -> Result<(), Failure> {
        let context = self.context;
        let topics = within_timeout(context, self.list()).await?;
        // The rights are read after the topics, so they include every denial that is older than a topic.
        let is_due = tasks.borrow().is_none() || *known.borrow() != topics || context.report.is_problem(RIGHTS);
        if let Some(rights) = rights.filter(|_| is_due)
            && !Box::pin(rights.lock().await.round()).await
        {
            return Err(
                Failure::transient("no new topic is copied until the source's ACLs protect it".to_owned()).logged()
            );
        }
        let mut rejections = Vec::new();
        for chunk in topics.chunks(ROUND_TOPICS_MAX) {
            rejections.extend(within_timeout(context, self.create_missing(chunk)).await?);
        }
        let partitions =
            topics.iter().flat_map(|topic| (0..topic.partitions).map(|number| (topic.source.clone(), number)));
        publish(tasks, source_tasks(&partitions.collect::<Vec<_>>(), context.settings.tasks_max));
        known.send_if_modified(|known| std::mem::replace(known, topics) != *known);
        rejections.into_iter().next().map_or(Ok(()), Err)
    }

    async fn list(&mut self) -> Result<Vec<Mirrored>, Failure> {
        let context = self.context;
        let topics = async { self.source.get().await?.topics().await }.await;
        let topics =
            topics.map_err(|error| Failure::of(format_args!("list the topics of {}", context.source()), &error))?;
        let mirrored = topics.into_iter().filter_map(|topic| {
            let target = context.settings.mirrored_name(&topic.name)?;
            Some(Mirrored {
                source: topic.name,
                source_id: topic.id,
                target,
                partitions: topic.partitions.len() as i32,
            })
        });
        Ok(mirrored.collect())
    }

    /// Creates missing topics and partitions. Returns the failures of single topics.
    async fn create_missing(&mut self, topics: &[Mirrored]) -> Result<Vec<Failure>, Failure> {
        let context = self.context;
        let on_target = |error| Failure::of(format_args!("create topics in {}", context.target()), &error);
        let of_topic =
            |name: &str, error| Failure::of(format_args!("create topic {name} in {}", context.target()), &error);
        let target = self.target.get().await.map_err(on_target)?;
        let names: Vec<&str> = topics.iter().map(|topic| topic.target.as_str()).collect();
        let mut existing = target.topics_named(&names).await.map_err(on_target)?;
        let mut missing = Vec::new();
        let mut grown = Vec::new();
        let mut failures = Vec::new();
        let is_missing = |one: &&Mirrored| !matches!(existing.get(&one.target), Some(Ok(_)));
        self.find_returned(topics.iter().filter(is_missing).collect()).await.map_err(on_target)?;
        for topic in topics {
            match existing.remove(&topic.target) {
                Some(Ok(found)) if topic.partitions as usize <= found.partitions.len() => {}
                Some(Ok(_)) => grown.push((topic.target.as_str(), topic.partitions)),
                Some(Err(error)) if !error.is_unknown_topic() => failures.push(of_topic(&topic.target, error)),
                _ if self.returned.contains(&topic.source_id) => failures.push(deleted(context, topic)),
                _ => missing.push(topic),
            }
        }
        let mut new = Vec::new();
        for topic in Box::pin(self.new_topics(&missing)).await {
            match topic {
                Ok(topic) => new.push(topic),
                Err(failure) => failures.push(failure),
            }
        }
        if context.settings.migrates && !grown.is_empty() {
            self.retain_held(&mut grown).await.map_err(on_target)?;
        }
        let target = self.target.get().await.map_err(on_target)?;
        let mut results = BTreeMap::new();
        if !new.is_empty() {
            let replicas = replication_factor(target, context.settings.replication_factor).await.map_err(on_target)?;
            new.iter_mut().for_each(|topic| topic.replication_factor = replicas);
            results.extend(target.create_topics(&new).await.map_err(on_target)?);
        }
        let created =
            Vec::from_iter(topics.iter().filter(|one| matches!(results.get(&one.target), Some(Ok(())))).cloned());
        if !grown.is_empty() {
            results.extend(target.create_partitions_of(&grown).await.map_err(on_target)?);
        }
        for (topic, result) in results {
            match result {
                Ok(()) => tracing::info!(topic, "created the partitions of a mirrored topic"),
                // The broker that described the topic was behind.
                Err(error)
                    if matches!(error.code(), Some(ErrorCode::TopicAlreadyExists | ErrorCode::InvalidPartitions)) => {}
                Err(error) if error.code() == Some(ErrorCode::InvalidConfig) && error.to_string().contains(IMPORT) => {
                    failures.push(Failure::lasting(format!(
                        "{IDENTICAL_OFFSETS}: needs an Ottla cluster as the target, but {} does not know the topic \
                         configuration {IMPORT}; remove the setting to have offsets translated instead",
                        context.target()
                    )));
                }
                Err(error) => failures.push(of_topic(&topic, error)),
            }
        }
        self.configure_new(&created).await;
        Ok(failures)
    }

    async fn new_topics(&mut self, missing: &[&Mirrored]) -> Vec<Result<NewTopic, Failure>> {
        if self.context.settings.migrates && !missing.is_empty() {
            return self.held_topics(missing).await;
        }
        let mut new = Vec::new();
        for topic in missing {
            new.push(new_topic(self.context, &mut self.source, topic).await);
        }
        new
    }

    /// Finds those missing topics that a failback has written to before. A cluster that was set up again has no such runs.
    async fn find_returned(&mut self, mut missing: Vec<&Mirrored>) -> Result<(), ClientError> {
        let policy = &self.context.settings.policy;
        missing.retain(|topic| policy.original(&topic.source).is_some() && !self.returned.contains(&topic.source_id));
        if !missing.is_empty() {
            let pages = Box::pin(self.pages.read_once()).await?;
            missing.retain(|topic| pages.has_source(&(topic.target.clone(), 0), topic.source_id));
            self.returned.extend(missing.iter().map(|topic| topic.source_id));
        }
        Ok(())
    }

    /// Overrides the target's default retention, before tasks fill these topics.
    async fn configure_new(&mut self, created: &[Mirrored]) {
        if created.is_empty() {
            return;
        }
        let result = loop {
            match self.sync_configs_of(created).await {
                // The broker may not know the topics yet. The round has a time limit.
                Err(error) if error.is_retriable() => tokio::time::sleep(RETRY_PAUSE / 10).await,
                result => break result,
            }
        };
        let failure = |error| Failure::of("make new topics keep their records as long as the source", &error).logged();
        self.context.report.outcome("defaults", result.map_err(failure));
    }

    async fn sync_configs(mut self, mut known: watch::Receiver<Vec<Mirrored>>) {
        let context = self.context;
        let Some(interval) = context.settings.sync_configs else { return };
        if known.changed().await.is_err() {
            return;
        }
        loop {
            let mut topics = known.borrow().clone();
            // Two mirrors that both copied a configuration would undo a user's change at random.
            topics.retain(|topic| context.settings.policy.original(&topic.source).is_none());
            let mut result = Ok(());
            for chunk in topics.chunks(ROUND_TOPICS_MAX) {
                let failure = |error| Failure::of("sync the configurations of topics", &error);
                let synced = within_timeout(context, async { self.sync_configs_of(chunk).await.map_err(failure) });
                result = result.and(synced.await);
            }
            match std::mem::take(&mut self.reordered).first() {
                Some(topic) => context.report.fail("compaction", reordered(context, topic)),
                None => context.report.resolve("compaction"),
            }
            context.report.note("configurations", std::mem::take(&mut self.left).into_values().collect());
            let result = if context.settings.migrates { result } else { result.map_err(Failure::logged) };
            context.report.outcome("configurations", result);
            tokio::time::sleep(interval).await;
        }
    }

    async fn sync_configs_of(&mut self, topics: &[Mirrored]) -> Result<(), ClientError> {
        let settings = &self.context.settings;
        if settings.migrates {
            return Box::pin(self.carry_configs(topics)).await;
        }
        // A copy's overrides hide the target's defaults. The mirror's own topics show them, without a right on the cluster.
        let runs = settings.policy.runs_topic();
        let internal = Vec::from_iter(settings.storage_topics.iter().chain([&runs]).map(String::as_str));
        let names = Vec::from_iter(topics.iter().map(|topic| topic.target.as_str()).chain(internal.iter().copied()));
        let mut configs = self.target.get().await?.topic_configs(&names).await?;
        let readable = internal.iter().filter_map(|name| configs.remove(*name)?.ok());
        let defaults = readable.flat_map(|config| values(&config, ConfigSource::Inherited)).collect();
        let mut result = Ok(());
        for topic in topics {
            result = result.and(match configs.remove(&topic.target) {
                Some(Ok(current)) => self.sync_config(topic, &current, &defaults).await,
                Some(Err(error)) => Err(error),
                None => Ok(()),
            });
        }
        result
    }

    async fn sync_config(
        &mut self,
        topic: &Mirrored,
        current: &BTreeMap<String, ConfigEntry>,
        defaults: &BTreeMap<String, String>,
    ) -> Result<(), ClientError> {
        let settings = &self.context.settings;
        if settings.keeps_offsets && !imports(current) {
            return Ok(()); // the topic was cut over, and has records that the source lacks
        }
        let overrides = values(current, ConfigSource::Topic);
        let mut defaults = defaults.clone();
        defaults.extend(values(current, ConfigSource::Inherited));
        let mut source = source_config(self.source.get().await?, topic).await?;
        let mut changes = plan_config(settings, &source, &overrides, &defaults);
        let compacts = |policy: &Option<String>| policy.as_ref().is_some_and(|policy| policy.contains("compact"));
        let starts_compaction = changes.get("cleanup.policy").is_some_and(compacts)
            && !current.get("cleanup.policy").is_some_and(|entry| compacts(&entry.value));
        if starts_compaction && Box::pin(self.is_reordered(topic)).await? {
            self.reordered.push(topic.target.clone());
            withhold_compaction(&mut source);
            changes = plan_config(settings, &source, &overrides, &defaults);
        }
        let (report, subject) = (&self.context.report, format!("retention of {}", topic.target));
        if changes.is_empty() {
            report.resolve(&subject);
            return Ok(());
        }
        defaults.extend(overrides);
        let shortfall = find_shortfall(&source, &defaults, &changes);
        tracing::info!(topic = topic.target, ?changes, "changing the configuration of a mirrored topic");
        let change =
            |(key, value): (String, Option<String>)| (key, value.map_or(ConfigChange::Delete, ConfigChange::Set));
        let changes = changes.into_iter().map(change).collect();
        let altered = self.target.get().await?.alter_topic_config(&topic.target, &changes).await;
        match (&altered, shortfall) {
            (Err(error), Some(key)) => {
                let attempt =
                    format!("set {key} of topic {}, which deletes records that its source keeps", topic.target);
                report.fail(&subject, Failure::of(attempt, error));
            }
            _ => report.resolve(&subject),
        }
        altered
    }

    /// Returns whether a failback may have left the records of a copy in another order than those of its source.
    async fn is_reordered(&mut self, topic: &Mirrored) -> Result<bool, ClientError> {
        if !self.context.settings.policy.fails_back() || self.context.settings.keeps_offsets {
            return Ok(false);
        }
        let target = self.target.get().await?;
        let Some(copy) = target.topic(&topic.target).await? else { return Ok(false) };
        let ids = TopicIds { source: topic.source_id, target: copy.id };
        let partitions = Vec::from_iter((0..copy.partitions.len() as i32).map(|number| (topic.target.clone(), number)));
        let starts = target.offsets(&partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
        let own = self.pages.read_once().await?;
        let opposite = self.opposite.read_once().await?;
        Ok(starts
            .iter()
            .any(|(name, start)| is_reordered((&(topic.source.clone(), name.1), name), ids, (&own, &opposite), *start)))
    }
}

async fn sync_rights(context: &Context, rights: &Mutex<RightsSync<'_>>) {
    // The settings of groups are copied even if ACLs are not.
    let Some(interval) = context.settings.sync_acls.or(context.settings.sync_configs) else { return };
    loop {
        rights.lock().await.round().await;
        tokio::time::sleep(interval).await;
    }
}

async fn sync_acls(context: &Context, mut acls: AclSync<'_>, mut known: watch::Receiver<Vec<Mirrored>>) {
    let Some(interval) = context.settings.sync_acls else { return };
    loop {
        let synced = async {
            match acls.sync().await {
                Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Ok(()),
                synced => synced.map_err(|error| Failure::of("sync ACLs (sync.topic.acls.enabled)", &error)),
            }
        };
        let result = within_timeout(context, synced).await;
        let saved = acls.save().await.map_err(|error| Failure::of("note which ACLs the mirror may revoke", &error));
        context.report.outcome("ACLs", result.and(saved).map_err(Failure::logged));
        // A new topic does not wait for its rules. The sender outlives this activity.
        let _ = tokio::time::timeout(interval, known.changed()).await;
    }
}

fn values(config: &BTreeMap<String, ConfigEntry>, source: ConfigSource) -> BTreeMap<String, String> {
    let entries = config.iter().filter(|(_, entry)| entry.source == source);
    entries.filter_map(|(key, entry)| Some((key.clone(), entry.value.clone()?))).collect()
}

fn reordered(context: &Context, topic: &str) -> Failure {
    Failure::lasting(format!(
        "cleanup.policy: topic {topic} in {} is not compacted like its source, because a failback may have left its records \
         in another order, with an older value of a key last; once applications have left it and the opposite mirror has \
         caught up, delete it to have it copied again, or if the order does not matter, set its cleanup.policy yourself",
        context.target()
    ))
}

fn deleted(context: &Context, topic: &Mirrored) -> Failure {
    Failure::lasting(format!(
        "topic {} was deleted in {}; create it with its configuration to have it copied back, or to give up its records, \
         delete its copy {} in {} too",
        topic.target,
        context.target(),
        topic.source,
        context.source()
    ))
}

async fn new_topic(context: &Context, source: &mut LazyAdmin, topic: &Mirrored) -> Result<NewTopic, Failure> {
    let config = async { source_config(source.get().await?, topic).await }.await.map_err(|error| {
        Failure::of(format_args!("read the configuration of topic {} in {}", topic.source, context.source()), &error)
    })?;
    let mut changes = plan_config(&context.settings, &config, &BTreeMap::new(), &BTreeMap::new());
    if context.settings.keeps_offsets {
        changes.insert(IMPORT.to_owned(), Some("true".to_owned()));
    }
    Ok(NewTopic {
        name: topic.target.clone(),
        partitions: Some(topic.partitions),
        replication_factor: None,
        config: changes.into_iter().filter_map(|(key, value)| Some((key, value?))).collect(),
    })
}

/// Returns the keys of a source topic that can be set on another.
async fn source_config(
    source: &mut Admin,
    topic: &Mirrored,
) -> Result<BTreeMap<String, (String, Origin)>, ClientError> {
    let entries = source.config(configs::ResourceType::Topic, &topic.source).await?.into_iter();
    let entries = entries.filter(|(_, entry)| !entry.is_read_only && !entry.is_sensitive).filter_map(|(key, entry)| {
        let origin = match entry.origin {
            configs::Origin::Static => Origin::Static,
            configs::Origin::Default => Origin::Default,
            _ => Origin::Dynamic,
        };
        Some((key, (entry.value?, origin)))
    });
    Ok(entries.collect())
}
