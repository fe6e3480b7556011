//! Reconciles topics with the KafkaTopics in the manifests, after each change and periodically.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_administration::topics::{Task, Verdict, reconcile};
use ottla_balancing::Cluster;
use ottla_client::ClientError;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, KafkaTopic, RawResource};
use ottla_crds::{Marker, Status};
use ottla_model::document::Document;
use ottla_model::names;
use ottla_model::tenancy::{cluster_of, home_of};
use ottla_plan::Access;
use ottla_plan::model::TopicController;
use ottla_plan::topics::{claimed_topic, topic_unserved};
use ottla_plan::validate::entity_section;
use tokio::time::Instant;

use crate::folder::Folder;
use crate::now;
use crate::state::State;

/// The retry delay after a broker failed to respond or rejected a change.
const RETRY: Duration = Duration::from_secs(2);
/// The most topics that are reconciled together. The brokers must describe all their settings within one timeout.
const BATCH_MAX: usize = 500;

/// The schedule of the topics of each cluster, by its namespace and name.
#[derive(Debug, Default)]
pub(crate) struct Topics(BTreeMap<(String, String), Schedule>);

#[derive(Debug, Default)]
struct Schedule {
    /// The time at which each resource is due, by its place in the manifests. One that is absent is due now. A refused
    /// topic is retried alone, because describing thousands of others takes seconds.
    due: BTreeMap<usize, Instant>,
    /// The earliest time at which any is due.
    next: Option<Instant>,
    /// True if the brokers did not answer, so that the statuses may be those of an earlier run.
    is_behind: bool,
    /// The changes that are under way, by the place of their resource in the manifests.
    changing: BTreeMap<usize, String>,
}

/// The namespace of a KafkaTopic, its cluster and its topic.
type Claim<'a> = (&'a str, Option<(&'a str, &'a str)>, &'a str);

/// The KafkaTopics by the topic that they claim.
pub(crate) struct Claims<'a>(BTreeMap<Claim<'a>, Vec<&'a KafkaTopic>>);

impl Topics {
    /// Makes all topics due in the next pass. It must be called when the manifests change.
    pub(crate) fn make_due(&mut self) {
        self.0.clear();
    }

    /// Makes the topics that are not known to be ready due in the next pass.
    pub(crate) fn retry_unready(&mut self, topics: &[KafkaTopic]) {
        let is_ready = |place: usize| {
            topics.get(place).is_some_and(|topic| topic.status.holds("Ready") && topic.status.replicas_change.is_none())
        };
        for schedule in self.0.values_mut() {
            let is_behind = schedule.is_behind;
            schedule.due.retain(|place, _| !is_behind && is_ready(*place));
            schedule.next = None;
        }
    }

    /// Returns a step for each topic whose change is under way.
    pub(crate) fn pending(&self) -> Vec<String> {
        self.0.values().flat_map(|schedule| schedule.changing.values()).cloned().collect()
    }

    /// Returns whether the topics of a cluster wait for its brokers to answer.
    pub(crate) fn are_behind(&self) -> bool {
        self.0.values().any(|schedule| schedule.is_behind)
    }

    /// Reconciles the topics of a cluster that are due. Returns the time until the next pass.
    pub(crate) async fn pass(
        &mut self,
        cluster: &Cluster,
        (access, controller): (&Access, &TopicController),
        topics: &mut [KafkaTopic],
        state: &mut State,
        folder: &Folder,
    ) -> Duration {
        let (schedule, began) =
            (self.0.entry((cluster.namespace.clone(), cluster.name.clone())).or_default(), Instant::now());
        if let Some(rest) = schedule.next.and_then(|next| next.checked_duration_since(began)) {
            return rest;
        }
        let due = (0..topics.len()).filter(|place| {
            let topic = &topics[*place];
            let is_own = cluster_of(topic) == Some((&controller.namespace, &cluster.name));
            is_own && schedule.due.get(place).is_none_or(|due| *due <= began)
        });
        let due: Vec<usize> = due.collect();
        let (claims, mut verdicts) = (Claims::of(topics), Vec::new());
        schedule.is_behind = false;
        for batch in due.chunks(BATCH_MAX) {
            let tasks = batch.iter().map(|place| claims.task(&topics[*place])).collect();
            if let Err(error) = work(access, cluster, controller, tasks, &mut verdicts).await {
                tracing::debug!("topics of {} have to wait: {error}", cluster.name);
                schedule.is_behind = true;
                break;
            }
            if BATCH_MAX < due.len() {
                folder.show_progress(Some(&format!("{}: {} of {} topics", cluster.name, verdicts.len(), due.len())));
            }
        }
        let interval = Duration::from_millis(u64::try_from(controller.interval_ms).unwrap_or(u64::MAX));
        let key = |topic: &KafkaTopic| (topic.namespace().to_owned(), topic.name().to_owned());
        let places: BTreeMap<_, usize> = due.iter().map(|place| (key(&topics[*place]), *place)).collect();
        let (ended, mut has_changed) = (Instant::now(), false);
        schedule.due.extend(due.iter().map(|place| (*place, ended + RETRY)));
        for Verdict { resource, status, next, .. } in verdicts {
            let place = places[&key(&resource)];
            let is_unfinished = status.is_none() && matches!(next, Ok(Some(_)));
            schedule.due.insert(place, ended + next.unwrap_or(Some(RETRY)).unwrap_or(interval).min(interval));
            if let Some(status) = status.filter(|status| status != topics[place].status.json()) {
                has_changed = true;
                state.report(&mut topics[place], status);
            }
            schedule.changing.remove(&place);
            schedule.changing.extend(pending_step(&topics[place], is_unfinished).map(|step| (place, step)));
        }
        let next = schedule.due.values().min().copied().unwrap_or(ended + interval);
        schedule.next = Some(next);
        // The plan may have waited for a change.
        if has_changed { RETRY.min(next - ended) } else { next - ended }
    }
}

impl<'a> Claims<'a> {
    pub(crate) fn of(topics: &'a [KafkaTopic]) -> Claims<'a> {
        let mut claims: BTreeMap<_, Vec<_>> = BTreeMap::new();
        topics.iter().for_each(|topic| claims.entry(claim(topic)).or_default().push(topic));
        Claims(claims)
    }

    /// Returns the other resources that claim the topic of this one.
    pub(crate) fn rivals<'s>(&'s self, topic: &'s KafkaTopic) -> impl Iterator<Item = &'s KafkaTopic> {
        let claims: &BTreeMap<Claim<'_>, Vec<&KafkaTopic>> = &self.0;
        claims.get(&claim(topic)).into_iter().flatten().copied().filter(move |other| other.name() != topic.name())
    }

    fn task(&self, topic: &KafkaTopic) -> Task<KafkaTopic> {
        Task { resource: Arc::new(topic.clone()), siblings: self.rivals(topic).cloned().map(Arc::new).collect() }
    }
}

/// Describes the change of a topic that is under way. An unfinished topic still has the status from before its change.
fn pending_step(topic: &KafkaTopic, is_unfinished: bool) -> Option<String> {
    let step = match &topic.status.replicas_change {
        _ if is_unfinished => "the brokers do not show its change yet",
        Some(change) if topic.status.holds("Ready") => change.message.as_deref().unwrap_or("its replicas are changing"),
        _ => return None,
    };
    Some(format!("KafkaTopic {}: {step}", topic.name()))
}

fn claim(topic: &KafkaTopic) -> Claim<'_> {
    (topic.namespace(), cluster_of(topic), claimed_topic(topic))
}

async fn work(
    access: &Access,
    cluster: &Cluster,
    controller: &TopicController,
    tasks: Vec<Task<KafkaTopic>>,
    verdicts: &mut Vec<Verdict<KafkaTopic>>,
) -> Result<(), ClientError> {
    let mut open = Vec::new();
    for task in tasks {
        match task.early_verdict(controller, now()) {
            Some(verdict) => verdicts.push(verdict),
            None => open.push(task),
        }
    }
    if open.is_empty() {
        return Ok(());
    }
    let mut admin = ottla_administration::connect(access).await?;
    reconcile(&mut admin, &mut None, Some(cluster), controller, &mut open, verdicts, now).await
}

/// Writes the reason into the status of each KafkaTopic that no cluster serves.
pub(crate) fn report_unserved(topics: &mut [KafkaTopic], kafkas: &[Kafka], state: &mut State) {
    for topic in topics {
        if let Some(why) = why_unserved(topic, kafkas, Entities::Topics) {
            let status = topic_unserved(topic, &why, now());
            state.report(topic, status);
        }
    }
}

/// Returns the namespace whose topics or users a local cluster serves, besides those of its tenants. It is the cluster's
/// own: local plans leave [`ottla_plan::Settings::watched_namespaces`] off, so `watchedNamespace` has no effect.
pub fn served_namespace(kafka: &Kafka, entities: Entities) -> Option<&str> {
    kafka.spec.watched_namespace(entities, kafka.namespace()).and(Some(kafka.namespace()))
}

/// Returns why no cluster serves a topic or user, if none does.
pub(crate) fn why_unserved<K: Marker>(
    resource: &RawResource<K>,
    kafkas: &[Kafka],
    entities: Entities,
) -> Option<String> {
    let Some(cluster) = resource.label(names::CLUSTER) else {
        return Some(format!("the label {} is missing: it must name a Kafka resource", names::CLUSTER));
    };
    let is_named = |kafka: &&Kafka| kafka.name() == cluster && kafka.namespace() == home_of(resource);
    let Some(kafka) = kafkas.iter().find(is_named) else {
        return Some(format!(
            "there is no Kafka {cluster} in the namespace {} of these files: add it, or correct the label {}",
            home_of(resource),
            names::CLUSTER
        ));
    };
    // A malformed section is an error of the Kafka, and not of each of its topics.
    let is_malformed = || entity_section(&Document::new("spec", kafka.spec.json()).place(), entities).is_present();
    (served_namespace(kafka, entities).is_none() && !is_malformed()).then(|| {
        let served = entities.noun();
        let controller = entities.section();
        format!("Kafka {cluster} manages no {served}: add `entityOperator: {{{controller}: {{}}}}` to its spec")
    })
}
