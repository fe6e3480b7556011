//! Reconciles topics with the KafkaTopics in the manifests, after each change and periodically.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_administration::topics::{Task, Verdict, reconcile};
use ottla_balancing::Cluster;
use ottla_client::ClientError;
use ottla_crds::resource::Marker;
use ottla_crds::{CustomResource, Kafka, KafkaTopic};
use ottla_plan::model::TopicController;
use ottla_plan::topics::{topic_name, topic_unserved};
use ottla_plan::{Access, names};
use tokio::time::Instant;

use crate::now;
use crate::state::State;

/// The retry delay after a broker failed to respond or rejected a change.
const RETRY: Duration = Duration::from_secs(2);

/// When the topics of each cluster are due, by its namespace and name.
#[derive(Debug, Default)]
pub(crate) struct Topics(BTreeMap<(String, String), Instant>);

impl Topics {
    /// Makes all topics due in the next pass.
    pub(crate) fn make_due(&mut self) {
        self.0.clear();
    }

    /// Reconciles the topics of a cluster if they are due. Returns the time until they are due again.
    pub(crate) async fn pass(
        &mut self,
        cluster: &Cluster,
        access: &Access,
        controller: &TopicController,
        topics: &mut [KafkaTopic],
        state: &mut State,
    ) -> Duration {
        let key = (cluster.namespace.clone(), cluster.name.clone());
        if let Some(rest) = self.0.get(&key).and_then(|due| due.checked_duration_since(Instant::now())) {
            return rest;
        }
        let is_of = |topic: &&KafkaTopic| {
            topic.namespace() == controller.namespace && topic.label(names::CLUSTER) == Some(&cluster.name)
        };
        let own: Vec<Arc<KafkaTopic>> = topics.iter().filter(is_of).cloned().map(Arc::new).collect();
        let interval = Duration::from_millis(u64::try_from(controller.interval_ms).unwrap_or(u64::MAX));
        let (mut next, mut verdicts) = (interval, Vec::new());
        if let Err(error) = work(access, cluster, controller, &own, &mut verdicts).await {
            tracing::debug!("topics of {} have to wait: {error}", cluster.name);
            next = RETRY;
        }
        for Verdict { resource, status, next: again, .. } in verdicts {
            next = next.min(again.unwrap_or(Some(RETRY)).unwrap_or(interval));
            let topic = topics.iter_mut().find(|topic| topic.metadata.uid == resource.metadata.uid);
            if let Some((topic, status)) = topic.zip(status) {
                if topic.status != status {
                    // The plan may have waited for this change.
                    next = next.min(RETRY);
                }
                state.report(topic, status);
            }
        }
        self.0.insert(key, Instant::now() + next);
        next
    }
}

async fn work(
    access: &Access,
    cluster: &Cluster,
    controller: &TopicController,
    topics: &[Arc<KafkaTopic>],
    verdicts: &mut Vec<Verdict<KafkaTopic>>,
) -> Result<(), ClientError> {
    let mut open = Vec::new();
    for topic in topics {
        let rivals = topics.iter().filter(|other| !Arc::ptr_eq(other, topic) && topic_name(other) == topic_name(topic));
        let task = Task { resource: Arc::clone(topic), siblings: rivals.cloned().collect() };
        match task.early_verdict(now()) {
            Some(verdict) => verdicts.push(verdict),
            None => open.push(task),
        }
    }
    if open.is_empty() {
        return Ok(());
    }
    let mut admin = ottla_administration::connect(access).await?;
    reconcile(&mut admin, Some(cluster), controller, &mut open, verdicts, now).await
}

/// Writes the reason into the status of each KafkaTopic that no cluster serves.
pub(crate) fn report_unserved(topics: &mut [KafkaTopic], kafkas: &[Kafka], state: &mut State) {
    for topic in topics {
        if let Some(why) = why_unserved(topic, kafkas, ("topics", "topicOperator")) {
            let status = topic_unserved(topic, &why, now());
            state.report(topic, status);
        }
    }
}

/// Returns why no cluster serves a topic or user, if none does. `served` is the plural noun for messages, and
/// `controller` is the field of `entityOperator` that enables the controller.
pub(crate) fn why_unserved<K: Marker>(
    resource: &CustomResource<K>,
    kafkas: &[Kafka],
    (served, controller): (&str, &str),
) -> Option<String> {
    let Some(cluster) = resource.label(names::CLUSTER) else {
        return Some(format!("the label {} is missing: it must name a Kafka resource", names::CLUSTER));
    };
    let is_named = |kafka: &&Kafka| kafka.name() == cluster && kafka.namespace() == resource.namespace();
    let Some(kafka) = kafkas.iter().find(is_named) else {
        return Some(format!(
            "there is no Kafka {cluster} in the namespace {} of these files: add it, or correct the label {}",
            resource.namespace(),
            names::CLUSTER
        ));
    };
    let sections = [&kafka.spec["entityOperator"][controller], &kafka.spec[controller]];
    sections.iter().all(|section| section.is_null()).then(|| {
        format!("Kafka {cluster} manages no {served}: add `entityOperator: {{{controller}: {{}}}}` to its spec")
    })
}
