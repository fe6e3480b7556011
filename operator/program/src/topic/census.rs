//! Counts the managed topics of a whole cluster, so that a prune is measured across its owner and all its tenants.
//!
//! The records say which topics had a KafkaTopic, and the watches which still have one. So the size of a prune does not
//! depend on the batches in which it arrives, nor on whether an operator saw it happen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use ottla_model::tenancy::qualify;
use ottla_plan::model::TopicController;
use ottla_vocabulary::TopicId;

use super::Memory;
use super::record::{Entry, Record};
use crate::clusters::Key;
use crate::context::{Context, lock};
use crate::error::Error;
use crate::passes::Shared;

/// The KafkaTopics of each watched namespace. `None` stands for all namespaces.
#[derive(Default)]
pub(crate) struct TopicCaches(Mutex<BTreeMap<Option<String>, Shared<ottla_crds::KafkaTopic, Memory>>>);

/// The recorded topics of a cluster.
#[derive(Default)]
pub(super) struct Census {
    /// The topics whose KafkaTopics are gone or terminating, and that do not wait yet.
    pub(super) leaving: BTreeMap<TopicId, String>,
    /// The topics that have a KafkaTopic.
    pub(super) staying: BTreeMap<TopicId, String>,
    /// Whether any topic waits for an approval.
    pub(super) has_waiting: bool,
}

impl TopicCaches {
    /// Adds the cache of a namespace, and returns it.
    pub(super) fn add(&self, namespace: Option<String>) -> Shared<ottla_crds::KafkaTopic, Memory> {
        Arc::clone(lock(&self.0).entry(namespace).insert_entry(Shared::default()).get())
    }

    /// Returns the uids of the KafkaTopics that are not being deleted, or `None` if no watch has listed them.
    pub(super) fn live_uids(&self, key: &Key) -> Option<BTreeSet<String>> {
        let caches = lock(&self.0);
        lock(caches.get(&Some(key.0.clone())).or(caches.get(&None))?).live_uids(key)
    }
}

impl Census {
    /// Counts the topics in `record`, which belongs to `key`, and in the other records of its cluster.
    pub(super) async fn take(
        context: &Context,
        controller: &TopicController,
        key: &Key,
        record: &Record,
    ) -> Result<Census, Error> {
        let mut census = Census::default();
        census.count(context, key, record.entries());
        if controller.tenants.namespaces().next().is_some() {
            let (home, cluster) = record.cluster();
            for (tenant, entries) in record.read_others(context).await? {
                let key = match tenant {
                    Some(tenant) => (tenant, qualify(Some(home), cluster)),
                    None => (controller.namespace.clone(), cluster.clone()),
                };
                census.count(context, &key, entries.iter().map(|(uid, entry)| (uid.as_str(), entry)));
            }
        }
        // A KafkaTopic that was replaced has two entries for a moment.
        census.leaving.retain(|id, _| !census.staying.contains_key(id));
        Ok(census)
    }

    fn count<'a>(&mut self, context: &Context, key: &Key, entries: impl Iterator<Item = (&'a str, &'a Entry)>) {
        let live = context.topic_caches.live_uids(key);
        for (uid, entry) in entries {
            if entry.prune.is_some() {
                self.has_waiting = true;
                continue;
            }
            // The topics of a namespace that cannot be watched are not deleted.
            let is_staying = live.as_ref().is_none_or(|live| live.contains(uid));
            let side = if is_staying { &mut self.staying } else { &mut self.leaving };
            side.insert(TopicId(entry.id), entry.topic.clone());
        }
    }
}
