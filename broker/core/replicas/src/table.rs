//! The table of local partitions. Every request looks partitions up, so it is split into shards that share no lock.

use std::sync::Arc;

use ottla_vocabulary::{Map, PartitionIndex, TopicId};
use parking_lot::RwLock;

use crate::directory::Directory;
use crate::partition::Partition;

/// Enough that 64 threads seldom meet in one shard.
const SHARDS: usize = 256;

type Key = (TopicId, PartitionIndex);

/// The partitions by topic id and index.
pub(crate) struct Table(Vec<Shard>);

/// Aligned, so that two shards never share a cache line.
#[repr(align(128))]
struct Shard(RwLock<Map<Key, Arc<Partition>>>);

impl Table {
    pub(crate) fn new() -> Table {
        Table((0..SHARDS).map(|_| Shard(RwLock::default())).collect())
    }

    pub(crate) fn get(&self, key: Key) -> Option<Arc<Partition>> {
        self.shard(key).read().get(&key).cloned()
    }

    pub(crate) fn insert(&self, key: Key, partition: Arc<Partition>) {
        self.shard(key).write().insert(key, partition);
    }

    pub(crate) fn remove(&self, key: Key) -> Option<Arc<Partition>> {
        self.shard(key).write().remove(&key)
    }

    /// Returns all partitions.
    pub(crate) fn all(&self) -> Vec<Arc<Partition>> {
        self.select(|_, partition| Some(Arc::clone(partition)))
    }

    /// Returns all partitions with their topic ids.
    pub(crate) fn by_topic(&self) -> Vec<(TopicId, Arc<Partition>)> {
        self.select(|topic, partition| Some((topic, Arc::clone(partition))))
    }

    /// Returns the partitions in one directory.
    pub(crate) fn of_directory(&self, place: usize) -> Vec<Arc<Partition>> {
        self.select(|_, partition| (partition.directory().place == place).then(|| Arc::clone(partition)))
    }

    /// Returns the partitions of a directory, or none if it has failed. The failure was already logged.
    pub(crate) fn writable(&self, directory: &Directory) -> Vec<Arc<Partition>> {
        if directory.failure().is_some() { Vec::new() } else { self.of_directory(directory.place) }
    }

    /// Maps and filters the partitions. `select` must not use the table.
    fn select<T>(&self, mut select: impl FnMut(TopicId, &Arc<Partition>) -> Option<T>) -> Vec<T> {
        let mut selected = Vec::new();
        for shard in &self.0 {
            selected.extend(shard.0.read().iter().filter_map(|((topic, _), partition)| select(*topic, partition)));
        }
        selected
    }

    /// Topic ids are random, and the partitions of one topic take consecutive shards.
    fn shard(&self, (topic, index): Key) -> &RwLock<Map<Key, Arc<Partition>>> {
        &self.0[usize::from(topic.0.0[15]).wrapping_add(index.0 as usize) % SHARDS].0
    }
}
