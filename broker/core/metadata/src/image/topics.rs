//! The topics by id and by name, and their partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_replicated::shards::Shards;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicId, TopicName};

use super::partition::Partition;

/// A topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: TopicName,
    /// Its id.
    pub id: TopicId,
    /// Its partitions, numbered from 0 without gaps unless the log is corrupt.
    pub partitions: BTreeMap<PartitionIndex, Arc<Partition>>,
}

impl Topic {
    /// Returns one partition.
    pub fn partition(&self, index: PartitionIndex) -> Option<&Arc<Partition>> {
        self.partitions.get(&index)
    }
}

/// All topics. A clone is a cheap snapshot.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topics {
    by_id: Shards<TopicId, Arc<Topic>>,
    by_name: Shards<TopicName, TopicId>,
    /// The names that contain `.` or `_`, grouped by the metric name that they would share.
    colliding: Shards<String, BTreeSet<TopicName>>,
    partition_count: usize,
    /// The brokers that have replicas. Keeping the counts here makes placing a topic independent of the cluster's size.
    holdings: BTreeMap<NodeId, Holdings>,
}

/// What a broker holds, counting reassignments in progress as finished.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holdings {
    /// The number of its replicas.
    pub replicas: usize,
    /// The number of partitions whose preferred leader it is.
    pub leaders: usize,
    /// The sum of the lengths of its replicas' topic names.
    pub name_bytes: usize,
}

impl Topics {
    /// Returns the number of topics.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether there are no topics.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the total number of partitions.
    pub fn partition_count(&self) -> usize {
        self.partition_count
    }

    /// Returns what a broker holds.
    pub fn holdings(&self, broker: NodeId) -> Holdings {
        self.holdings.get(&broker).copied().unwrap_or_default()
    }

    /// Returns the topic with this id.
    pub fn get(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.by_id.get(&id)
    }

    /// Returns the topic with this name.
    pub fn by_name(&self, name: &TopicName) -> Option<&Arc<Topic>> {
        self.get(self.id_of(name)?)
    }

    /// Returns the topic with this name, which need not be a valid one.
    pub fn by_text(&self, name: &str) -> Option<&Arc<Topic>> {
        self.by_name(&TopicName::new(name).ok()?)
    }

    /// Returns the id of the topic with this name.
    pub fn id_of(&self, name: &TopicName) -> Option<TopicId> {
        self.by_name.get(name).copied()
    }

    /// Returns one partition.
    pub fn partition(&self, id: TopicId, index: PartitionIndex) -> Option<&Arc<Partition>> {
        self.get(id)?.partition(index)
    }

    /// Iterates over all topics, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.by_id.iter().map(|(_, topic)| topic)
    }

    /// Returns all topics, sorted by name.
    pub fn sorted(&self) -> Vec<&Arc<Topic>> {
        let mut topics: Vec<_> = self.iter().collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics
    }

    /// Iterates over all partitions, in no particular order.
    pub fn partitions(&self) -> impl Iterator<Item = (&Arc<Topic>, PartitionIndex, &Arc<Partition>)> {
        self.iter().flat_map(|topic| topic.partitions.iter().map(move |(index, partition)| (topic, *index, partition)))
    }

    /// Returns whether a broker leads any partition.
    pub fn has_leaderships(&self, broker: NodeId) -> bool {
        self.partitions().any(|(_, _, partition)| partition.leader == Some(broker))
    }

    /// Returns an existing topic whose name differs from this one only in `.` and `_`. Metric names do not distinguish
    /// the two.
    pub fn collision(&self, name: &TopicName) -> Option<&TopicName> {
        can_collide(name).then(|| self.colliding.get(&name.collision_key())).flatten()?.first()
    }

    /// Returns the topics that may differ from `former`, each with its old and new state.
    pub(crate) fn differing<'a>(
        &'a self,
        former: &'a Topics,
    ) -> impl Iterator<Item = (&'a TopicId, Option<&'a Arc<Topic>>, Option<&'a Arc<Topic>>)> {
        self.by_id.differing(&former.by_id)
    }

    // Only replay uses the methods below.

    pub(crate) fn create(&mut self, name: TopicName, id: TopicId) {
        if can_collide(&name) {
            let key = name.collision_key();
            let mut names = self.colliding.remove(&key).unwrap_or_default();
            names.insert(name.clone());
            self.colliding.insert(key, names);
        }
        self.by_name.insert(name.clone(), id);
        self.by_id.insert(id, Arc::new(Topic { name, id, partitions: BTreeMap::new() }));
    }

    pub(crate) fn remove(&mut self, id: TopicId) -> Option<Arc<Topic>> {
        let topic = self.by_id.remove(&id)?;
        self.by_name.remove(&topic.name);
        self.partition_count -= topic.partitions.len();
        topic.partitions.values().for_each(|partition| self.count(partition, topic.name.as_str().len(), -1));
        let key = topic.name.collision_key();
        if let Some(mut names) = self.colliding.remove(&key) {
            names.remove(&topic.name);
            if !names.is_empty() {
                self.colliding.insert(key, names);
            }
        }
        Some(topic)
    }

    /// Inserts or replaces a partition. Returns `false` if the topic does not exist.
    pub(crate) fn set_partition(&mut self, id: TopicId, index: PartitionIndex, partition: Partition) -> bool {
        let Some(topic) = self.by_id.get_mut(&id) else { return false };
        let name_bytes = topic.name.as_str().len();
        let partition = Arc::new(partition);
        let former = Arc::make_mut(topic).partitions.insert(index, Arc::clone(&partition));
        self.partition_count += usize::from(former.is_none());
        if former.as_ref().is_none_or(|old| old.replicas != partition.replicas || old.removing != partition.removing) {
            self.count(&partition, name_bytes, 1);
            if let Some(former) = former {
                self.count(&former, name_bytes, -1);
            }
        }
        true
    }

    /// Adds a partition to the holdings of its brokers, or subtracts it.
    fn count(&mut self, partition: &Partition, name_bytes: usize, sign: isize) {
        let staying = partition.replicas.iter().filter(|replica| !partition.removing.contains(replica));
        for (position, broker) in staying.enumerate() {
            let held = self.holdings.entry(*broker).or_default();
            held.replicas = held.replicas.saturating_add_signed(sign);
            held.leaders = held.leaders.saturating_add_signed(if position == 0 { sign } else { 0 });
            held.name_bytes = held.name_bytes.saturating_add_signed(sign * name_bytes.cast_signed());
            // Equal topics must compare equal, whatever their history.
            if held.replicas == 0 {
                self.holdings.remove(broker);
            }
        }
    }
}

fn can_collide(name: &TopicName) -> bool {
    name.as_str().contains(['.', '_'])
}
