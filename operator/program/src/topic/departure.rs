//! Decides which topics to delete after their KafkaTopics are gone, and deletes them.
//!
//! Deleting a topic destroys its records, so every precondition is read fresh from the API server: the namespace, the
//! Kafka resource and the CRD must still exist as before, the topic must still belong to the namespace, and no other
//! KafkaTopic may claim it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use kube::Resource;
use kube::api::{Api, ListParams, WatchEvent, WatchParams};
use ottla_administration::topics;
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_model::{names, tenancy};
use ottla_plan::tenancy::Tenants;
use ottla_plan::topics::{asks_for_protection, claimed_topic, deletes_topic, topic_name};
use ottla_vocabulary::{Timestamp, TopicId};
use serde_json::json;
use tokio::time::sleep;

use super::events;
use super::origin::{self, Origin, Tenant};
use super::record::{Entry, Record};
use crate::clusters::{Key, tenant_of};
use crate::compact::{CompactKafka, CompactTopic};
use crate::context::{Context, now};
use crate::error::{Attempt, Error};
use crate::members::GRACE;

/// The page size for listing resources, the same as that of watches.
const PAGE: u32 = 500;

/// The longest wait for past watch events. They arrive immediately unless the API server is busy.
const RECALL: Duration = Duration::from_secs(10);

/// The result of checking departed resources.
#[derive(Default)]
pub(super) struct Departure {
    /// The topics to delete.
    pub(super) orphans: Vec<Orphan>,
    /// The uids of the namespace's KafkaTopics. They are read only if there may be orphans.
    pub(super) existing: BTreeSet<String>,
    /// Whether a KafkaTopic for one of the departed topics was created within the grace period.
    pub(super) is_reverting: bool,
}

/// A topic to be deleted.
pub(super) struct Orphan {
    /// The uid of the deleted resource.
    pub(super) uid: String,
    pub(super) id: TopicId,
    pub(super) topic: String,
    /// Whether the KafkaTopic has turned on deletion protection.
    pub(super) is_protected: bool,
    /// The resource as it was last seen. It stays compact, because a prune may have thousands.
    pub(super) last: Arc<CompactTopic>,
}

impl Orphan {
    /// Returns the kind, namespace and name of the resource, for the log.
    pub(super) fn resource(&self) -> String {
        format!("KafkaTopic {}/{}", self.last.namespace(), self.name())
    }

    /// Returns when the resource was created, unless only the record knows it.
    pub(super) fn created_at(&self) -> Option<Timestamp> {
        self.last.meta().creation_timestamp.as_ref().map(|time| Timestamp(time.0.as_millisecond()))
    }

    /// Returns the resource's name. The record has only the uid of one that has waited, or was deleted while no operator ran.
    fn name(&self) -> &str {
        if self.last.meta().generation.is_some() { self.last.name() } else { self.uid.as_str() }
    }
}

/// Deletes topics, and reports it. Returns the uids of the resources for which that must be tried again.
pub(super) async fn delete(
    context: &Context,
    key: &Key,
    record: &Record,
    admin: &mut Admin,
    orphans: &[&Orphan],
) -> Result<BTreeSet<String>, ClientError> {
    let mut left = BTreeSet::new();
    if orphans.is_empty() {
        return Ok(left);
    }
    let names = Vec::from_iter(orphans.iter().map(|orphan| orphan.topic.as_str()));
    let retentions = topics::trash_retentions(admin, &names).await;
    let ids = Vec::from_iter(orphans.iter().map(|orphan| (orphan.id, orphan.name())));
    let refusals = topics::delete(admin, &key.0, &ids).await?;
    let (mut deleted, mut protected) = (Vec::new(), Vec::new());
    for (orphan, retention) in orphans.iter().copied().zip(retentions) {
        let (resource, topic) = (orphan.resource(), &orphan.topic);
        match refusals.get(&orphan.id) {
            // A retry would delete the topic as soon as somebody lifts its protection.
            Some(ClientError::Refused { code: ErrorCode::PolicyViolation, .. }) => protected.push(orphan),
            Some(error) if !error.is_unknown_topic() => {
                tracing::warn!(namespace = key.0, cluster = key.1, %resource, %topic, %error, "a topic cannot be deleted");
                left.insert(orphan.uid.clone());
            }
            // An earlier attempt may have deleted the topic, and lost its answer.
            refusal => {
                tracing::info!(namespace = key.0, cluster = key.1, %resource, %topic, "deleted a topic with its KafkaTopic");
                if refusal.is_none() {
                    deleted.push((orphan, retention));
                }
            }
        }
    }
    events::deleted(context, key, record, &deleted).await;
    events::protected(context, record, &protected).await;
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
) -> Result<Departure, Error> {
    let gone: Vec<Controlled<'_>> = gone.iter().filter_map(|seen| controlled(seen, record)).collect();
    if gone.is_empty() {
        return Ok(Departure::default());
    }
    if !origin::is_staying(context, &key.0).await? {
        tracing::info!(
            namespace = key.0,
            cluster = key.1,
            "topics stay: the namespace of their KafkaTopics is being deleted"
        );
        return Ok(Departure::default());
    }
    let tenant = Tenant::read(context, key).await?;
    if Origin::read(context, record.cluster(), &key.0, tenant).await?.as_ref() != Some(record.origin()) {
        let why = "their Kafka resource, their namespace, or the definition of KafkaTopics, was deleted";
        tracing::warn!(namespace = key.0, cluster = key.1, "topics stay: {why}");
        return Ok(Departure::default());
    }
    let gone = still_owned(context, key, record.cluster(), gone).await?;
    let (existing, rivals) = rivals(context, &key.0, &gone).await?;
    let mut created = rivals.values().flatten().filter_map(|rival| rival.meta().creation_timestamp.as_ref());
    let is_reverting = created.any(|time| now().0 - time.0.as_millisecond() < GRACE.as_millis() as i64);
    let orphans = gone.into_iter().filter_map(|(seen, entry)| {
        let last = seen.resource();
        let uid = last.metadata.uid.clone().filter(|uid| !existing.contains(uid))?;
        let others = Vec::from_iter(rivals.get(&entry.topic).into_iter().flatten().map(CompactTopic::resource));
        deletes_topic(&last, &others).then(|| Orphan {
            uid,
            id: TopicId(entry.id),
            topic: entry.topic.clone(),
            is_protected: asks_for_protection(&last),
            last: Arc::clone(seen),
        })
    });
    // A resource that was replaced and then deleted has left twice. Brokers refuse a request that repeats a topic.
    let (mut orphans, mut ids) = (Vec::from_iter(orphans), BTreeSet::new());
    orphans.sort_by_key(|orphan| !orphan.is_protected);
    orphans.retain(|orphan| ids.insert(orphan.id));
    Ok(Departure { orphans, existing, is_reverting })
}

/// The final state of a resource, and its entry in the record.
type Controlled<'a> = (&'a Arc<CompactTopic>, &'a Entry);

/// Returns a resource with its entry, if the record has its topic. The id in the status is not enough: it does not say
/// under which Kafka resource or CRD the topic was managed.
fn controlled<'a>(seen: &'a Arc<CompactTopic>, record: &'a Record) -> Option<Controlled<'a>> {
    Some((seen, record.entry(seen.meta().uid.as_deref()?)?))
}

/// Keeps the topics that belong to their resource's namespace, both under the grants in force and under those that the
/// Kafka resource asks for now. One commit may change a grant and remove KafkaTopics, and the grant may take effect last.
async fn still_owned<'a>(
    context: &Context,
    key: &Key,
    (home, cluster): &Key,
    gone: Vec<Controlled<'a>>,
) -> Result<Vec<Controlled<'a>>, Error> {
    let kafkas: Api<CompactKafka> = Api::namespaced(context.client.clone(), home);
    let kafka = kafkas.get(cluster).await.attempt(|| format!("read the grants of Kafka {home}/{cluster}"))?;
    let Some(wanted) = Tenants::of(&kafka.resource()) else {
        tracing::warn!(namespace = key.0, cluster = key.1, "topics stay: the grants of their cluster are invalid");
        return Ok(Vec::new());
    };
    let grants = [wanted, context.clusters.tenants(home, cluster).unwrap_or_default()];
    let owned =
        gone.into_iter().filter(|(_, entry)| grants.iter().all(|all| all.owner_of(&entry.topic) == tenant_of(key)));
    Ok(owned.collect())
}

/// Returns the uids of all KafkaTopics in a namespace, and for each topic in `gone` the KafkaTopics that name it.
async fn rivals(
    context: &Context,
    namespace: &str,
    gone: &[Controlled<'_>],
) -> Result<(BTreeSet<String>, BTreeMap<String, Vec<CompactTopic>>), Error> {
    let topics: BTreeSet<&str> = gone.iter().map(|(_, entry)| entry.topic.as_str()).collect();
    let api: Api<CompactTopic> = Api::namespaced(context.client.clone(), namespace);
    let (mut uids, mut rivals) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
    let mut page = ListParams::default().limit(PAGE);
    loop {
        let list = api.list(&page).await.attempt(|| format!("list the KafkaTopics of {namespace}"))?;
        for compact in &list.items {
            let resource = compact.resource();
            uids.extend(resource.metadata.uid.clone());
            for topic in BTreeSet::from([topic_name(&resource), claimed_topic(&resource)]).intersection(&topics) {
                rivals.entry((*topic).to_owned()).or_default().push(compact.clone());
            }
        }
        match list.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => page = ListParams::default().limit(PAGE).continue_token(&token),
            None => return Ok((uids, rivals)),
        }
    }
}
