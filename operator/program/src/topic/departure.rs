//! Decides which topics to delete after their KafkaTopics are gone, and deletes them.
//!
//! Deleting a topic destroys its records, so every precondition is read fresh from the API server: the namespace, the
//! Kafka resource and the CRD must still exist as before, the topic must still belong to the namespace, and no other
//! KafkaTopic may claim it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use kube::Resource;
use kube::api::{Api, ListParams, WatchEvent, WatchParams};
use kube::runtime::events::EventType;
use ottla_administration::topics;
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_crds::raw::KafkaTopic;
use ottla_model::{names, tenancy};
use ottla_plan::tenancy::Tenants;
use ottla_plan::topics::{asks_for_protection, deletes_topic, topic_name};
use ottla_vocabulary::TopicId;
use serde_json::json;
use tokio::time::sleep;

use super::origin::{self, Origin, Tenant};
use super::record::{Entry, Record};
use crate::clusters::{Key, tenant_of};
use crate::compact::{CompactKafka, CompactTopic};
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::report;

/// The page size for listing resources, the same as that of watches.
const PAGE: u32 = 500;

/// The longest wait for past watch events. They arrive immediately unless the API server is busy.
const RECALL: Duration = Duration::from_secs(10);

/// A topic to be deleted.
pub(super) struct Orphan {
    /// The uid of the deleted resource.
    pub(super) uid: String,
    id: TopicId,
    /// The resource as it was last seen.
    last: KafkaTopic,
}

impl Orphan {
    /// Returns whether the resource has asked that its topic is not deleted.
    pub(super) fn is_protected(&self) -> bool {
        asks_for_protection(&self.last)
    }

    /// Returns the resource's name. The record has only the uid of one that was deleted while no operator ran.
    fn name(&self) -> &str {
        if self.last.metadata.generation.is_some() { self.last.name() } else { self.uid.as_str() }
    }

    /// Reports the outcome of the deletion. Returns false if it must be tried again.
    async fn conclude(&self, context: &Context, key: &Key, refusal: Option<ClientError>) -> bool {
        let topic = topic_name(&self.last);
        let resource = format!("KafkaTopic {}/{}", key.0, self.name());
        match refusal {
            None if self.is_protected() => {}
            Some(ClientError::Refused { code: ErrorCode::PolicyViolation, .. }) => {}
            Some(error) if !error.is_unknown_topic() => {
                tracing::warn!(namespace = key.0, cluster = key.1, %resource, %topic, %error, "a topic cannot be deleted");
                return false;
            }
            // An earlier attempt may have deleted the topic, and lost its answer.
            _ => {
                tracing::info!(namespace = key.0, cluster = key.1, %resource, %topic, "deleted a topic with its KafkaTopic");
                return true;
            }
        }
        // A retry would delete the topic as soon as somebody lifts its protection.
        tracing::warn!(namespace = key.0, cluster = key.1, %resource, %topic, "a protected topic outlives its KafkaTopic");
        let note = format!(
            "the topic {topic} stays, because it has {DELETION_PROTECTION_KEY}=true; create the KafkaTopic again to manage it"
        );
        report::event(context, (&self.last).into(), EventType::Warning, "TopicProtected", "Delete", note, None).await;
        true
    }
}

/// Deletes the topics that are not protected. Returns the uids of the resources for which that must be tried again.
pub(super) async fn delete(
    context: &Context,
    key: &Key,
    admin: &mut Admin,
    orphans: &[Orphan],
) -> Result<BTreeSet<String>, ClientError> {
    let unprotected: Vec<(TopicId, &str)> =
        orphans.iter().filter(|orphan| !orphan.is_protected()).map(|orphan| (orphan.id, orphan.name())).collect();
    let mut refusals = topics::delete(admin, &key.0, &unprotected).await?;
    let mut left = BTreeSet::new();
    for orphan in orphans {
        if !orphan.conclude(context, key, refusals.remove(&orphan.id)).await {
            left.insert(orphan.uid.clone());
        }
    }
    Ok(left)
}

/// Reconstructs a minimal KafkaTopic from an entry of the record.
pub(super) fn recorded(key: &Key, uid: &str, entry: &Entry) -> Arc<CompactTopic> {
    let (home, cluster) = tenancy::split(&key.1);
    let labels = json!({names::CLUSTER: cluster, names::CLUSTER_NAMESPACE: home.unwrap_or(&key.0)});
    let topic = json!({
        "metadata": {"name": entry.topic, "namespace": key.0, "uid": uid, "labels": labels},
        "spec": {"topicName": entry.topic},
    });
    Arc::new(serde_json::from_value(topic).expect("it is a resource"))
}

/// Replaces resources that were deleted while no operator ran with their final state, if the API server still has it
/// (for about a minute). A user may have marked them as unmanaged before deleting them.
pub(super) async fn recall(context: &Context, namespace: &str, missed: &mut [Arc<CompactTopic>]) {
    let Some(version) = context.predecessor.as_deref().filter(|_| !missed.is_empty()) else { return };
    let api: Api<CompactTopic> = Api::namespaced(context.client.clone(), namespace);
    // Only past events matter here. The regular watch delivers new ones.
    let events = match api.watch(&WatchParams::default().timeout(1).disable_bookmarks(), version).await {
        Ok(events) => events,
        Err(error) => return tracing::debug!(%error, "the final state of deleted KafkaTopics is no longer available"),
    };
    let mut events = std::pin::pin!(events.take_until(sleep(RECALL)));
    let mut unknown = missed.len();
    while 0 < unknown
        && let Some(Ok(event)) = events.next().await
    {
        if let WatchEvent::Deleted(last) = event
            && let Some(seen) = missed.iter_mut().find(|seen| seen.meta().uid == last.meta().uid)
        {
            *seen = Arc::new(last);
            unknown -= 1;
        }
    }
}

/// Returns the topics to delete for resources that have left a cluster.
pub(super) async fn topics_to_delete(
    context: &Context,
    key: &Key,
    record: &Record,
    gone: &[Arc<CompactTopic>],
) -> Result<Vec<Orphan>, Error> {
    let gone: Vec<(KafkaTopic, &Entry)> = gone.iter().filter_map(|seen| controlled(seen, record)).collect();
    if gone.is_empty() {
        return Ok(Vec::new());
    }
    if !origin::is_staying(context, &key.0).await? {
        tracing::info!(
            namespace = key.0,
            cluster = key.1,
            "topics stay: the namespace of their KafkaTopics is being deleted"
        );
        return Ok(Vec::new());
    }
    let tenant = Tenant::read(context, key).await?;
    if Origin::read(context, record.cluster(), &key.0, tenant).await?.as_ref() != Some(record.origin()) {
        let why = "their Kafka resource, their namespace, or the definition of KafkaTopics, was deleted";
        tracing::warn!(namespace = key.0, cluster = key.1, "topics stay: {why}");
        return Ok(Vec::new());
    }
    let gone = still_owned(context, key, record.cluster(), gone).await?;
    let (uids, others) = rivals(context, &key.0, &gone).await?;
    let orphans = gone.into_iter().filter_map(|(last, id)| {
        let uid = last.metadata.uid.clone().filter(|uid| !uids.contains(uid))?;
        deletes_topic(&last, &others).then_some(Orphan { uid, id, last })
    });
    Ok(orphans.collect())
}

/// Returns the final state of a resource and its entry, if the record has its topic. The id in the status is
/// not enough: it does not say under which Kafka resource or CRD the topic was managed.
fn controlled<'a>(seen: &CompactTopic, record: &'a Record) -> Option<(KafkaTopic, &'a Entry)> {
    let last = seen.resource();
    let entry = record.entry(last.metadata.uid.as_deref()?)?;
    Some((last, entry))
}

/// Keeps the topics that belong to their resource's namespace, both under the grants in force and under those that the
/// Kafka resource asks for now. One commit may change a grant and remove KafkaTopics, and the grant may take effect last.
async fn still_owned(
    context: &Context,
    key: &Key,
    (home, cluster): &Key,
    gone: Vec<(KafkaTopic, &Entry)>,
) -> Result<Vec<(KafkaTopic, TopicId)>, Error> {
    let kafkas: Api<CompactKafka> = Api::namespaced(context.client.clone(), home);
    let kafka = kafkas.get(cluster).await.attempt(|| format!("read the grants of Kafka {home}/{cluster}"))?;
    let Some(wanted) = Tenants::of(&kafka.resource()) else {
        tracing::warn!(namespace = key.0, cluster = key.1, "topics stay: the grants of their cluster are invalid");
        return Ok(Vec::new());
    };
    let grants = [wanted, context.clusters.tenants(home, cluster).unwrap_or_default()];
    let owned =
        gone.into_iter().filter(|(_, entry)| grants.iter().all(|all| all.owner_of(&entry.topic) == tenant_of(key)));
    Ok(owned.map(|(last, entry)| (last, TopicId(entry.id))).collect())
}

/// Returns the uids of all KafkaTopics in a namespace, and the KafkaTopics that claim one of the topics in `gone`.
async fn rivals(
    context: &Context,
    namespace: &str,
    gone: &[(KafkaTopic, TopicId)],
) -> Result<(BTreeSet<String>, Vec<KafkaTopic>), Error> {
    let topics: BTreeSet<&str> = gone.iter().map(|(last, _)| topic_name(last)).collect();
    let api: Api<CompactTopic> = Api::namespaced(context.client.clone(), namespace);
    let (mut uids, mut rivals) = (BTreeSet::new(), Vec::new());
    let mut page = ListParams::default().limit(PAGE);
    loop {
        let list = api.list(&page).await.attempt(|| format!("list the KafkaTopics of {namespace}"))?;
        for topic in &list.items {
            let topic = topic.resource();
            uids.extend(topic.metadata.uid.clone());
            if topics.contains(topic_name(&topic)) {
                rivals.push(topic);
            }
        }
        match list.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => page = ListParams::default().limit(PAGE).continue_token(&token),
            None => return Ok((uids, rivals)),
        }
    }
}
