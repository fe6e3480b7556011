//! Moves the topics and groups of a migration, and writes its status topic.
//!
//! Five loops share the status, each with its own connections, so that a slow one does not keep clients waiting. `survey`
//! and `census` watch the topics and groups. `topics` and `groups` move them, with a `fence` and the groups' `commits` and
//! `stores`. The fifth writes the status, with the failures of the tasks. Only timers are lost in a kill.

mod census;
mod commits;
mod fence;
mod groups;
mod stores;
mod survey;
mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_client::{Answers, ClientError, ConfigChange, Offset};
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirroring::client::Role;
use ottla_mirroring::formats::KeyValue;
use ottla_mirroring::migration::failures::Failures;
use ottla_mirroring::migration::{GroupStatus, Hold, RIGHTS, Stage, Status, Summary, TopicStatus, Workers};
use ottla_mirroring::settings::PUBLISHED;
use ottla_mirroring::{Config, PartitionName};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Tasks;
use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, InternalTopic, RETRY_PAUSE, Writer};
use crate::report::{Failure, SUMMARY_LINES_MAX, now};
use crate::{Context, OFFSET_TOPIC, SettingError};

/// How often the target is asked for requests and waiting members. It adds to the pause of clients.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How often groups are listed, their commits copied, and changes of the status stored.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// How often an unchanged summary is written, to show that the mirror runs.
const SUMMARY_INTERVAL_MS: u64 = 5000;
/// The timeout in loops for which clients wait. A broker that is down would otherwise stop them for half a minute.
const URGENT_TIMEOUT: Duration = Duration::from_secs(5);
/// The most topics or groups in one request, well below a controller's limit of records in one change.
const CHUNK_ITEMS_MAX: usize = 1000;
const RIGHTS_DELAY: &str = "waiting until the source's rights have arrived; see the mirror's problems";
const SCHEMAS_DELAY: &str = "waiting until the schemas have been copied; see the mirror's notes and problems";

/// The ends of each existing topic's partitions; `None` unless all of them were read.
type Ends = BTreeMap<String, Option<Vec<Offset>>>;
type Changes = BTreeMap<String, ConfigChange>;

/// The state that the loops share.
struct Migration<'a> {
    context: &'a Context,
    tasks: &'a Tasks,
    follower: Follower<Status>,
    failures: Follower<Failures>,
    /// True if the schemas were copied before a restart. Moves then need not wait minutes for another reading.
    had_schemas: bool,
    state: Mutex<State>,
    store: tokio::sync::Mutex<Store>,
}

#[derive(Default)]
struct State {
    status: Status,
    source_seen_ms: i64,
    /// Whether every selected topic is held or has moved.
    are_topics_ready: bool,
    /// The source's selected groups, and whether each is a share group; `None` until they have been listed.
    listed: Option<BTreeMap<String, bool>>,
    /// When each topic was last about to be opened, or was opened.
    opened: BTreeMap<String, Instant>,
}

struct Store {
    writer: Writer,
    /// The contents of the topic once `unsent` is written.
    stored: Status,
    unsent: Vec<KeyValue>,
}

/// The admin clients of one loop.
struct Clusters {
    source: LazyAdmin,
    target: LazyAdmin,
}

/// Runs a migration until the future is dropped. Returns at once for other mirrors.
pub(super) async fn run(context: &Context, tasks: &Tasks) -> Result<(), SettingError> {
    if !context.settings.migrates {
        return Ok(());
    }
    let topic = InternalTopic::migration(context)?;
    let follower = Follower::new(topic.name.clone(), context.endpoint(Role::TargetConsumer)?, Status::replay);
    let mut status = loop {
        let read = Box::pin(async {
            topic.ensure().await?;
            follower.read_existing().await
        });
        let read = read.await.map_err(|error| Failure::of(format_args!("read topic {}", topic.name), &error));
        match context.report.outcome("migration status", read) {
            Some(status) => break status,
            None => tokio::time::sleep(RETRY_PAUSE).await,
        }
    };
    status.grants.clear(); // the sync of rights writes them, and each save would clone them
    let failures = Follower::new(topic.name.clone(), context.endpoint(Role::TargetConsumer)?, Failures::replay);
    let writer = Writer::new(topic, context.endpoint(Role::TargetProducer)?);
    let store = tokio::sync::Mutex::new(Store { writer, stored: status.clone(), unsent: Vec::new() });
    // Any topic may have been confirmed meanwhile. The first reading of the marks clears the others.
    status.topics.values_mut().for_each(TopicStatus::backdate_confirmation);
    let had_schemas = crate::schemas::were_copied(&status.summary.notes);
    let state = Mutex::new(State { source_seen_ms: status.summary.source_seen_ms, status, ..State::default() });
    let migration = Migration { context, tasks, follower, failures, had_schemas, state, store };
    let surveying = Box::pin(survey::run(&migration, Clusters::new(context, Duration::MAX)?));
    let counting = Box::pin(census::run(&migration, LazyAdmin::new(context.endpoint(Role::SourceAdmin)?)));
    let cutting_over = Box::pin(topics::run(&migration, Clusters::new(context, URGENT_TIMEOUT)?));
    let handing_over = Box::pin(groups::run(&migration, Clusters::new(context, URGENT_TIMEOUT)?));
    let following = Box::pin(async { match migration.failures.run(&context.report).await {} });
    let ((), ..) =
        tokio::join!(following, surveying, counting, cutting_over, handing_over, Box::pin(migration.publish()));
    Ok(())
}

impl Migration<'_> {
    async fn publish(&self) {
        loop {
            self.summarize();
            let saved = self.save().await;
            self.report("write the status of the migration", saved);
            tokio::time::sleep(REFRESH_INTERVAL).await;
        }
    }

    fn summarize(&self) {
        let context = self.context;
        let tasks = self.tasks.borrow().as_ref().map(Vec::len);
        let mut state = self.state.lock();
        // Until both are known, the failures that the last connector has stored still apply.
        let failures = (self.failures.contents.lock().as_ref().zip(tasks))
            .map(|(failures, tasks)| failures.apply(tasks, &mut state.status.topics));
        let is_copying = failures.is_some() && state.status.topics.values().all(|topic| topic.failure.is_none());
        let worker = |key: &str| Some(context.worker.get(key)?.trim().to_owned());
        let storage = [OFFSET_TOPIC, "status.storage.topic", "config.storage.topic"].into_iter().filter_map(worker);
        let is_known = |id: &String| state.status.groups.get(id).is_some_and(|group| group.stage != Stage::Conflict);
        let are_groups_ready = state.listed.as_ref().is_some_and(|listed| listed.keys().all(is_known));
        let published = PUBLISHED.iter().filter_map(|&key| Some((key.to_owned(), context.config.get(key)?.clone())));
        let summary = Summary {
            at_ms: state.status.summary.at_ms,
            source_seen_ms: state.status.summary.source_seen_ms,
            is_ready: state.are_topics_ready
                && are_groups_ready
                && is_copying
                && self.has_rights()
                && !crate::schemas::are_pending(&context.report),
            may_fence: context.settings.may_fence,
            config: published.collect(),
            own_topics: vec![context.settings.policy.runs_topic(), context.settings.syncs_topic()],
            workers: Workers { group: worker("group.id").unwrap_or_default(), topics: storage.collect() },
            problems: (context.report.problems().into_iter())
                .chain(failures.into_iter().flatten().take(SUMMARY_LINES_MAX))
                .collect(),
            notes: context.report.notes(),
        };
        let at_ms = now().0;
        if summary != state.status.summary || SUMMARY_INTERVAL_MS <= at_ms.abs_diff(summary.at_ms) {
            state.status.summary = Summary { at_ms, source_seen_ms: state.source_seen_ms, ..summary };
        }
    }

    /// Returns once the target has acknowledged the current status.
    async fn save(&self) -> Result<(), ClientError> {
        let mut store = self.store.lock().await;
        store.flush().await?;
        let status = self.state.lock().status.clone();
        store.unsent = status.changes_since(&store.stored);
        store.stored = status;
        store.flush().await
    }

    /// Returns whether the source's denials are in force. No task is published before their first check.
    fn has_rights(&self) -> bool {
        self.tasks.borrow().is_some() && !self.context.report.is_problem(RIGHTS)
    }

    /// Returns why nothing may move yet. Without their schemas, moved applications could use neither cluster.
    fn common_delay(&self) -> Option<&'static str> {
        if !self.has_rights() {
            return Some(RIGHTS_DELAY);
        }
        (!self.had_schemas && crate::schemas::are_unread(&self.context.report)).then_some(SCHEMAS_DELAY)
    }

    /// Returns whether a group takes part. Holding the workers' own group would stop the mirror.
    fn selects_group(&self, id: &str) -> bool {
        let is_own = self.context.worker.get("group.id").is_some_and(|own| own.trim() == id);
        !id.is_empty() && !is_own && self.context.settings.groups.selects(id)
    }

    fn is_confirmed(&self, id: &str) -> bool {
        self.state.lock().status.groups.get(id).is_some_and(GroupStatus::is_confirmed)
    }

    fn change_topic(&self, name: &str, change: impl FnOnce(&mut TopicStatus)) {
        if let Some(topic) = self.state.lock().status.topics.get_mut(name) {
            change(topic);
        }
    }

    fn change_group(&self, id: &str, change: impl FnOnce(&mut GroupStatus)) {
        if let Some(group) = self.state.lock().status.groups.get_mut(id) {
            change(group);
        }
    }

    /// Records the result of an attempt, and returns its value.
    fn report<T>(&self, attempt: &str, result: Result<T, ClientError>) -> Option<T> {
        self.context.report.outcome(attempt, result.map_err(|error| Failure::of(attempt, &error)))
    }

    /// Reports a lasting problem while it concerns any topics or groups.
    fn report_names(&self, subject: &str, names: &[&str], remedy: &str) {
        let Some((first, others)) = names.split_first() else { return self.context.report.resolve(subject) };
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        self.context.report.fail(subject, Failure::lasting(format!("{subject}: {first}{more}; {remedy}")));
    }
}

impl Store {
    async fn flush(&mut self) -> Result<(), ClientError> {
        Box::pin(self.writer.write(self.unsent.clone())).await?;
        self.unsent.clear();
        Ok(())
    }
}

impl Clusters {
    fn new(context: &Context, timeout_max: Duration) -> Result<Clusters, SettingError> {
        let admin = |role| -> Result<LazyAdmin, SettingError> {
            let mut endpoint = context.endpoint(role)?;
            endpoint.settings.timeout = endpoint.settings.timeout.min(timeout_max);
            Ok(LazyAdmin::new(endpoint))
        };
        Ok(Clusters { source: admin(Role::SourceAdmin)?, target: admin(Role::TargetAdmin)? })
    }

    /// Returns some keys of those topics that the target has.
    async fn topic_settings(
        &mut self,
        names: &[String],
        keys: &[&str],
    ) -> Result<BTreeMap<String, Config>, ClientError> {
        let mut found = BTreeMap::new();
        for chunk in names.chunks(CHUNK_ITEMS_MAX) {
            found.extend(self.target.get().await?.topic_settings(&borrowed(chunk), keys).await?);
        }
        Ok(found)
    }

    /// Makes the same changes to several topics of the target.
    async fn alter_topics(&mut self, names: &[String], changes: &Changes) -> Result<Answers<()>, ClientError> {
        let mut answers = Answers::new();
        for chunk in names.chunks(CHUNK_ITEMS_MAX) {
            let all = Vec::from_iter(chunk.iter().map(|name| (name.as_str(), changes)));
            answers.extend(self.target.get().await?.alter_topic_configs(&all).await?);
        }
        Ok(answers)
    }

    /// Makes the same changes to several groups of the target.
    async fn alter_groups(&mut self, ids: &[String], changes: &Changes) -> Result<Answers<()>, ClientError> {
        let mut answers = Answers::new();
        for chunk in ids.chunks(CHUNK_ITEMS_MAX) {
            let all = Vec::from_iter(chunk.iter().map(|id| (id.as_str(), changes)));
            answers.extend(self.target.get().await?.alter_group_configs(&all).await?);
        }
        Ok(answers)
    }
}

/// Reads the current partitions of topics, and then their ends.
async fn read_ends(admin: &mut LazyAdmin, names: &[String]) -> Result<Ends, ClientError> {
    let mut ends = Ends::new();
    for chunk in names.chunks(CHUNK_ITEMS_MAX) {
        let admin = admin.get().await?;
        let mut topics = admin.topics_named(&borrowed(chunk)).await?;
        topics.retain(|_, topic| !topic.as_ref().is_err_and(ClientError::is_unknown_topic));
        let all: BTreeSet<PartitionName> =
            topics.values().flatten().flat_map(|topic| partitions(&topic.name, topic.partitions.len())).collect();
        let found = Box::pin(admin.log_ends(&all)).await?;
        for (name, topic) in topics {
            let own = topic.ok().map(|topic| partitions(&name, topic.partitions.len()));
            ends.insert(name, own.and_then(|own| own.iter().map(|one| found.get(one).copied()).collect()));
        }
    }
    Ok(ends)
}

fn ends_of<'a>(ends: &'a Ends, topic: &str) -> Option<&'a [Offset]> {
    ends.get(topic)?.as_deref()
}

fn partitions(topic: &str, count: usize) -> Vec<PartitionName> {
    (0..count as i32).map(|number| (topic.to_owned(), number)).collect()
}

fn borrowed(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}

/// Returns the change that sets or deletes a mark.
fn marking(hold: Option<Hold>) -> Changes {
    let change = hold.map_or(ConfigChange::Delete, |hold| ConfigChange::Set(hold.name().to_owned()));
    Changes::from([(HOLD_KEY.to_owned(), change)])
}
