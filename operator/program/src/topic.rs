//! The controller of KafkaTopics: creates, changes and deletes topics to match them.
//!
//! A reconciliation is triggered by a change of the resource or its cluster, and periodically, which reverts changes
//! made by clients. All due topics of a cluster are reconciled together, over one connection.
//!
//! In the order of a pass: [`crate::unserved`] explains why no cluster serves a resource, [`topics`] reconciles topics,
//! [`departure`] finds the topics to delete, [`prune`] deletes them or makes them wait after a [`census`], [`events`]
//! reports that, and [`record`] stores which topics are deleted with their resources.

mod census;
mod departure;
mod events;
mod origin;
mod prune;
mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use kube::Resource;
use ottla_administration::topics::{self, TopicResource};
use ottla_crds::raw::KafkaTopic;
use ottla_crds::{Kind, Status};
use ottla_model::tenancy;
use ottla_plan::model::TopicController;
use ottla_plan::topics::{Control, topic_failed, topic_unserved};
use serde_json::Value;

pub(crate) use self::census::TopicCaches;
use self::origin::{Origin, Tenant};
use self::prune::Deletions;
use self::record::Record;
use crate::clusters::{Clusters, Key, Link, Part, tenant_of};
use crate::compact::CompactTopic;
use crate::connection::Unreachable;
use crate::context::{Context, WRITES_MAX, lock, now};
use crate::error::{Attempt, Error};
use crate::members::{Batch, Done, GRACE, Member};
use crate::passes::{self, Reconciler, Shared};
use crate::session::State;
use crate::unserved::{Served, claimed, is_abandoned, served};
use crate::{finalizer, report};

/// The lower bound of the periodic reconciliation interval.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The retry delay after a failure that affects all topics of a batch.
const RETRY: Duration = Duration::from_secs(30);

/// Reconciles the KafkaTopics of one namespace, or of all, until `stop` completes.
pub(crate) async fn run(context: Arc<Context>, namespace: Option<String>, stop: impl Future<Output = ()>) {
    let members = context.topic_caches.add(namespace.clone());
    passes::count(&context, &members);
    let topics = Topics { context: Arc::clone(&context), members: Arc::clone(&members) };
    passes::run(&context, namespace.as_deref(), &members, &topics, stop).await;
}

struct Topics {
    context: Arc<Context>,
    members: Shared<ottla_crds::KafkaTopic, Memory>,
}

type Task = topics::Task<CompactTopic>;
type Verdict = topics::Verdict<CompactTopic>;

/// The state of one cluster and namespace that is kept between passes.
#[derive(Default)]
struct Memory {
    record: Option<Record>,
    /// The cluster's link at the time when the record was read.
    link: Option<Arc<Link>>,
    /// Whether the next deletions may be the rest of a prune that waits: this process has not seen them happen, or has
    /// failed to mark them.
    may_be_rest: bool,
}

/// Departed resources that still need handling, and the delay until the retry.
type Gone = (Vec<Arc<CompactTopic>>, Option<Duration>);

impl Reconciler for Topics {
    type Kind = ottla_crds::KafkaTopic;
    type Memory = Memory;

    fn links(&self, clusters: &Clusters) -> BTreeMap<Key, Arc<Link>> {
        clusters.by(Part::Topics)
    }

    async fn pass(&self, batch: Batch<ottla_crds::KafkaTopic, Memory>) -> Done<ottla_crds::KafkaTopic, Memory> {
        let began = Instant::now();
        let Batch { key, link, mut memory, members, mut gone } = batch;
        let (tasks, mut verdicts) = read(members);
        if let Some(link) = &link
            && let Some(controller) = &link.topics
        {
            let (gone, again) = self.control(&key, link, &mut memory, tasks, &mut verdicts, gone).await;
            let interval = u64::try_from(controller.interval_ms).map_or(INTERVAL_MIN, Duration::from_millis);
            let next =
                self.conclude(verdicts, memory.record.as_mut(), interval.max(INTERVAL_MIN), began, |_| true).await;
            let again = again.into_iter().chain(self.sum_up(&key, &mut memory).await).min();
            return Done { key, memory, next, gone, again };
        }
        let again = match &link {
            Some(link) => self.abandon(&key, link, &mut memory, &gone).await,
            // The record is garbage-collected with its Kafka resource. That of a tenant ends with its grant.
            None => {
                if let Some(record) = std::mem::take(&mut memory).record.filter(|_| tenant_of(&key).is_some())
                    && let Err(error) = record.discard(&self.context).await
                {
                    tracing::warn!(namespace = key.0, cluster = key.1, %error, "the record of topics was not deleted");
                }
                // The cluster may return, and its record does not say which resources were unmanaged.
                gone.retain(|last| !ottla_plan::topics::deletes_topic(&last.resource(), &[]));
                let may_return = !gone.is_empty()
                    && !served(&self.context, Part::Topics, &key, None).await.is_ok_and(|it| it.is_unserved());
                may_return.then_some(RETRY)
            }
        };
        let is_free = self.explain_unserved(&key, link.as_deref(), tasks, &mut verdicts).await;
        let may_go = |topic: &CompactTopic| is_free && is_abandoned(&topic.resource(), now());
        let next = self.conclude(verdicts, None, self.context.settings.full_interval, began, may_go).await;
        let gone = if again.is_some() { gone } else { Vec::new() };
        Done { key, memory, next, gone, again }
    }
}

impl Topics {
    /// Reconciles the topics of a cluster, and deletes those whose resources are gone.
    async fn control(
        &self,
        key: &Key,
        link: &Arc<Link>,
        memory: &mut Memory,
        tasks: Vec<Task>,
        verdicts: &mut Vec<Verdict>,
        gone: Vec<Arc<CompactTopic>>,
    ) -> Gone {
        let (mut missed, later) = self.load(key, link, memory, &gone).await;
        if !missed.is_empty() {
            lock(&link.sessions.departures).postpone(tokio::time::Instant::now() + GRACE);
            memory.may_be_rest = true;
        }
        let (mut open, controller) = (Vec::new(), link.topics.clone().unwrap_or_default());
        for task in tasks {
            match task.early_verdict(&controller, now()) {
                Some(verdict) => verdicts.push(verdict),
                None => open.push(task),
            }
        }
        let is_answered = memory.record.as_ref().is_some_and(|record| prune::is_answered(record, &controller.prunes));
        let (left, again) = if open.is_empty() && gone.is_empty() && !is_answered {
            Gone::default()
        } else if link.is_dormant {
            // The topics are due again when the link changes.
            self.postpone_deletions(key, memory, gone).await
        } else {
            match self.ask(key, memory, link, &mut open, verdicts, &gone).await {
                Ok(left) => left,
                Err(Unreachable { wait, why, is_lasting }) => {
                    let why = Some(why.as_str()).filter(|_| is_lasting);
                    verdicts.extend(open.into_iter().map(|task| unserved(task, why, Some(wait))));
                    (gone, Some(wait))
                }
            }
        };
        missed.extend(left);
        (missed, later.into_iter().chain(again).min())
    }

    /// Leaves deletions to the record, which is read again when the cluster wakes. Topics that must stay are removed from
    /// it now, because a restart of the operator would forget that their resources were unmanaged.
    async fn postpone_deletions(&self, key: &Key, memory: &mut Memory, gone: Vec<Arc<CompactTopic>>) -> Gone {
        let Some(record) = &mut memory.record else { return (gone, Some(RETRY)) };
        let written = async {
            let orphans = departure::topics_to_delete(&self.context, key, record, &gone).await?.orphans;
            let leaving =
                BTreeSet::from_iter(orphans.iter().filter(|one| !one.is_protected).map(|one| one.uid.as_str()));
            let uids = gone.iter().filter_map(|seen| seen.meta().uid.as_deref());
            let staying = uids.filter(|uid| !leaving.contains(uid));
            let released: Vec<_> = staying.map(|uid| (uid, "", Control::Release)).collect();
            record.write(&self.context, released).await
        };
        let Err(error) = written.await else { return Gone::default() };
        tracing::warn!(namespace = key.0, cluster = key.1, %error, "the record of topics was not written");
        (gone, Some(RETRY))
    }

    /// Tells the Kafka resource how many topics wait. Returns the delay until the next pass, if one is needed.
    async fn sum_up(&self, key: &Key, memory: &mut Memory) -> Option<Duration> {
        let record = memory.record.as_mut()?;
        if let Err(error) = record.write_summary(&self.context).await {
            tracing::warn!(namespace = key.0, cluster = key.1, %error, "the summary of waiting topics was not written");
            return Some(RETRY);
        }
        // A tenant may have no KafkaTopic left, and only a pass notices that its namespace is deleted.
        record.waiting().next().map(|_| self.context.settings.full_interval)
    }

    /// Removes departed resources from the record of a cluster that does not manage topics, so that their topics stay
    /// even if management is enabled again. Returns the retry delay if that fails.
    async fn abandon(
        &self,
        key: &Key,
        link: &Arc<Link>,
        memory: &mut Memory,
        gone: &[Arc<CompactTopic>],
    ) -> Option<Duration> {
        let (missed, again) = self.load(key, link, memory, gone).await;
        let Some(record) = &mut memory.record else { return again };
        let uids: Vec<&str> = gone.iter().chain(&missed).filter_map(|seen| seen.meta().uid.as_deref()).collect();
        let waiting = Vec::from_iter(record.waiting().map(|(uid, _, _)| uid.to_owned()));
        let released =
            uids.into_iter().chain(waiting.iter().map(String::as_str)).map(|uid| (uid, "", Control::Release));
        match record.write(&self.context, released).await {
            Ok(()) => self.sum_up(key, memory).await,
            Err(error) => {
                tracing::warn!(namespace = key.0, cluster = key.1, %error, "the record of topics was not written");
                again.or(Some(RETRY))
            }
        }
    }

    /// Reads the record of a new or changed cluster. Returns the recorded resources that no longer exist, except those
    /// whose final state is already known: `gone`, and any others that are waiting to be handled or approved.
    async fn load(&self, key: &Key, link: &Arc<Link>, memory: &mut Memory, gone: &[Arc<CompactTopic>]) -> Gone {
        let tenant = match Tenant::read(&self.context, key).await {
            Ok(tenant) => tenant,
            Err(error) => {
                tracing::warn!(namespace = key.0, cluster = key.1, %error, "the namespace of a tenant cannot be read");
                return (Vec::new(), Some(RETRY));
            }
        };
        let is_outdated = memory.record.as_ref().is_some_and(|it| it.is_outdated() || it.origin().tenant != tenant);
        if !is_outdated && memory.link.as_ref().is_some_and(|known| Arc::ptr_eq(known, link)) {
            return Gone::default();
        }
        let cluster = (link.home().to_owned(), tenancy::split(&key.1).1.to_owned());
        let read = async {
            match Origin::read(&self.context, &cluster, &key.0, tenant).await? {
                Some(origin) => Record::load(&self.context, cluster, origin).await.map(Some),
                None => Ok(None),
            }
        };
        match read.await {
            Ok(record) => {
                let mut known = lock(&self.members).uids(key);
                known.extend(gone.iter().filter_map(|seen| seen.meta().uid.clone()));
                let entries = record.iter().flat_map(Record::entries);
                let entries = entries.filter(|(uid, entry)| !known.contains(*uid) && entry.prune.is_none());
                let mut missed: Vec<_> = entries.map(|(uid, entry)| departure::recorded(key, uid, entry)).collect();
                departure::recall(&self.context, &key.0, &mut missed).await;
                let again = (!missed.is_empty()).then_some(GRACE);
                (memory.record, memory.link) = (record, Some(Arc::clone(link)));
                (missed, again)
            }
            Err(error) => {
                tracing::warn!(namespace = key.0, cluster = key.1, %error, "the record of topics cannot be read");
                (Vec::new(), Some(GRACE))
            }
        }
    }

    /// Runs the part of a pass that needs the brokers.
    async fn ask(
        &self,
        key: &Key,
        memory: &mut Memory,
        link: &Link,
        open: &mut Vec<Task>,
        verdicts: &mut Vec<Verdict>,
        gone: &[Arc<CompactTopic>],
    ) -> Result<Gone, Unreachable> {
        let State { connection, known, .. } = &mut *link.sessions.topics.lock(link).await?;
        let admin = connection.open(&link.access).await?;
        let cluster = self.context.balancers.cluster(link.home(), tenancy::split(&key.1).1);
        let asked = async {
            let controller = link.topics.clone().unwrap_or_default();
            topics::reconcile(admin, known, cluster.as_deref(), &controller, open, verdicts, now).await?;
            let Memory { record: Some(record), may_be_rest, .. } = memory else {
                return Ok((gone.to_vec(), (!gone.is_empty()).then_some(GRACE)));
            };
            let (context, controller, departures) = (&*self.context, &controller, &link.sessions.departures);
            Deletions { context, key, controller, record, admin, departures, may_be_rest }.run(gone).await
        };
        let asked = asked.await;
        match asked {
            Ok(left) => {
                connection.answered();
                Ok(left)
            }
            Err(error) => Err(connection.failed(&error)),
        }
    }

    /// Adds verdicts that explain why no cluster serves these resources. Returns whether deleted ones may have their
    /// finalizer removed.
    async fn explain_unserved(
        &self,
        key: &Key,
        link: Option<&Link>,
        tasks: Vec<Task>,
        verdicts: &mut Vec<Verdict>,
    ) -> bool {
        if tasks.is_empty() {
            return false;
        }
        match served(&self.context, Part::Topics, key, link).await {
            Ok(served) => {
                verdicts.extend(tasks.into_iter().map(|task| judged(&served, task)));
                served.is_unserved()
            }
            Err(error) => {
                tracing::warn!(namespace = key.0, cluster = key.1, %error, "failed to determine who serves these KafkaTopics");
                verdicts.extend(tasks.into_iter().map(|task| unserved(task, None, Some(RETRY))));
                false
            }
        }
    }

    /// Writes the verdicts: first the record, then the statuses. Returns the delay until each resource is due again.
    async fn conclude(
        &self,
        mut verdicts: Vec<Verdict>,
        record: Option<&mut Record>,
        interval: Duration,
        began: Instant,
        is_free: impl Fn(&CompactTopic) -> bool,
    ) -> Vec<(String, Duration)> {
        let controls = verdicts.iter().filter_map(|verdict| {
            Some((verdict.resource.meta().uid.as_deref()?, verdict.resource.topic()?, verdict.control))
        });
        // A KafkaTopic that is applied again takes its topic out of a prune.
        let named = BTreeSet::from_iter(verdicts.iter().filter_map(|verdict| verdict.resource.topic()));
        let waiting = record.iter().flat_map(|record| record.waiting());
        let returned = waiting.filter(|(_, entry, _)| named.contains(entry.topic.as_str()));
        let returned = Vec::from_iter(returned.map(|(uid, _, _)| uid.to_owned()));
        let controls = returned.iter().map(|uid| (uid.as_str(), "", Control::Release)).chain(controls);
        if let Some(record) = record
            && let Err(error) = record.write(&self.context, controls).await
        {
            // Without its entry, a topic at worst outlives its resource. But a user who sees `Unmanaged` relies on the release.
            tracing::warn!(%error, "the record of topics was not written");
            for verdict in verdicts.iter_mut().filter(|verdict| matches!(verdict.control, Control::Release)) {
                (verdict.status, verdict.next) = (None, Ok(Some(RETRY)));
            }
        }
        let is_free = &is_free;
        let written = stream::iter(verdicts).map(|verdict| async move {
            let _permit = self.context.writes.acquire().await;
            let Verdict { resource, status, next, .. } = verdict;
            let written = self.write(&resource.resource(), status, is_free(&resource)).await;
            let next = next.attempt(|| format!("control the topic {}", resource.topic_name()));
            let done = next.and_then(|next| written.map(|()| next));
            let next =
                self.context.settled(Kind::KafkaTopic, resource.namespace(), resource.name(), began.elapsed(), done);
            (resource.name().to_owned(), next.unwrap_or_else(Some).unwrap_or(interval))
        });
        written.buffer_unordered(WRITES_MAX).collect().await
    }

    async fn write(&self, topic: &KafkaTopic, status: Option<Value>, is_free: bool) -> Result<(), Error> {
        if is_free {
            finalizer::remove(&self.context, topic.into(), ottla_model::names::TOPIC_FINALIZER).await?;
        }
        match status {
            Some(status) => report::status(&self.context.client, topic.into(), &claimed(topic, status, now())).await,
            None => Ok(()),
        }
    }
}

impl TopicResource for CompactTopic {
    fn topic_name(&self) -> &str {
        self.topic().unwrap_or_default()
    }

    fn to_kafka_topic(&self) -> KafkaTopic {
        self.resource()
    }
}

/// Converts a batch into tasks, and into verdicts for the resources that cannot be parsed.
fn read(members: Vec<Member<ottla_crds::KafkaTopic>>) -> (Vec<Task>, Vec<Verdict>) {
    let (mut tasks, mut verdicts) = (Vec::new(), Vec::new());
    for Member { compact, siblings } in members {
        let task = Task { resource: compact, siblings };
        if task.resource.is_within_depth_limit() {
            tasks.push(task);
            continue;
        }
        tracing::warn!(
            namespace = task.resource.namespace(),
            topic = task.resource.name(),
            "a KafkaTopic cannot be read"
        );
        verdicts.push(unserved(task, Some("spec is nested too deeply to be read"), None));
    }
    (tasks, verdicts)
}

/// Returns the verdict for a resource that this operator does not serve.
fn judged(served: &Served, task: Task) -> Verdict {
    let topic = task.resource.resource();
    let status = served.why_not(&topic).map(|why| {
        let wrong = task.early_verdict(&TopicController::default(), now()).and_then(|verdict| verdict.status);
        wrong.unwrap_or_else(|| topic_unserved(&topic, why, now()))
    });
    Verdict { resource: task.resource, control: Control::Keep, status, next: Ok(served.next()) }
}

/// Returns the verdict for a resource whose topic could not be checked. A ready topic stays ready until the retry.
fn unserved(task: Task, why: Option<&str>, next: Option<Duration>) -> Verdict {
    let topic = task.resource.resource();
    let is_ready = topic.status.holds("Ready");
    let status = why.filter(|_| !(is_ready && next.is_some())).map(|why| topic_failed(&topic, why, now()));
    Verdict { resource: task.resource, control: Control::Keep, status, next: Ok(next) }
}

#[cfg(test)]
mod tests;
