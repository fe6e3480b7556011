//! The difference between two images. The node uses it to create and delete logs, change leaders and apply
//! configurations.
//!
//! It is computed by comparing images, not collected during replay. So an aborted transaction leaves no trace, several
//! commits that are published together give one delta, and an unchanged part costs one pointer comparison.

use std::sync::Arc;

use ottla_vocabulary::{NodeId, PartitionIndex};

use crate::image::{Image, Partition, Resource, Topic};

/// The difference between two images. Each list is sorted by name or id.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Delta {
    /// New topics, with all their partitions. A topic recreated under the same name appears here and in `deleted`.
    pub created: Vec<Arc<Topic>>,
    /// Deleted topics, in their last state.
    pub deleted: Vec<Arc<Topic>>,
    /// Changed or added partitions of existing topics.
    pub partitions: Vec<PartitionDelta>,
    /// Resources whose configuration changed, except for deleted topics.
    pub configs: Vec<Resource>,
    /// Brokers that registered, changed or left.
    pub brokers: Vec<NodeId>,
    /// Whether any feature's level changed.
    pub features: bool,
    /// Whether any client quota changed.
    pub quotas: bool,
}

/// One partition that changed.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionDelta {
    /// Its topic, as it is now.
    pub topic: Arc<Topic>,
    /// Its index.
    pub index: PartitionIndex,
    /// Its previous state; `None` if it was added.
    pub before: Option<Arc<Partition>>,
    /// Its new state.
    pub now: Arc<Partition>,
}

impl Delta {
    /// Returns the difference from one image to a later one.
    pub fn between(before: &Image, now: &Image) -> Delta {
        let mut delta = Delta {
            features: !same(&before.features, &now.features),
            quotas: !same(&before.quotas, &now.quotas),
            ..Delta::default()
        };
        for (_, then, topic) in now.topics.differing(&before.topics) {
            match (then, topic) {
                (None, Some(topic)) => delta.created.push(topic.clone()),
                (Some(then), None) => delta.deleted.push(then.clone()),
                (Some(then), Some(topic)) => delta.partitions_of(then, topic),
                (None, None) => {}
            }
        }
        for (resource, then, settings) in now.configs.differing(&before.configs) {
            let deleted = settings.is_none() && delta.is_deleted_topic(resource, now);
            if then != settings && !deleted {
                delta.configs.push(resource.clone());
            }
        }
        if !Arc::ptr_eq(&before.cluster, &now.cluster) {
            let (then, brokers) = (&before.cluster.brokers, &now.cluster.brokers);
            let gone = then.keys().filter(|id| !brokers.contains_key(id));
            let changed = brokers.iter().filter(|(id, broker)| then.get(id).is_none_or(|then| !same(then, broker)));
            delta.brokers = changed.map(|(id, _)| id).chain(gone).copied().collect();
        }
        delta.sort();
        delta
    }

    /// Returns whether nothing changed.
    pub fn is_empty(&self) -> bool {
        *self == Delta::default()
    }

    fn partitions_of(&mut self, then: &Arc<Topic>, topic: &Arc<Topic>) {
        if Arc::ptr_eq(then, topic) {
            return;
        }
        for (index, now) in &topic.partitions {
            let before = then.partition(*index);
            if before.is_none_or(|before| !same(before, now)) {
                let (topic, before, now) = (topic.clone(), before.cloned(), now.clone());
                self.partitions.push(PartitionDelta { topic, index: *index, before, now });
            }
        }
    }

    fn is_deleted_topic(&self, resource: &Resource, now: &Image) -> bool {
        resource.kind == crate::image::ResourceType::TOPIC && now.topics.by_text(&resource.name).is_none()
    }

    fn sort(&mut self) {
        let by_name = |a: &Arc<Topic>, b: &Arc<Topic>| (&a.name, a.id).cmp(&(&b.name, b.id));
        self.created.sort_by(by_name);
        self.deleted.sort_by(by_name);
        self.partitions.sort_by(|a, b| by_name(&a.topic, &b.topic).then(a.index.cmp(&b.index)));
        self.configs.sort();
        self.brokers.sort();
    }
}

fn same<T: PartialEq>(a: &Arc<T>, b: &Arc<T>) -> bool {
    Arc::ptr_eq(a, b) || a == b
}
