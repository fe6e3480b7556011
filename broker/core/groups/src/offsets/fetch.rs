//! OffsetFetch: returns a group's committed offsets. Partitions without a commit and unknown groups are not errors;
//! they have no offset.

use ottla_vocabulary::{GroupId, TopicName};
use ottla_wire::ErrorCode;

use crate::request::{Committed, Fetched, Partition};
use crate::shard::Shard;

impl<To> Shard<To> {
    pub(crate) fn fetch_offsets(
        &self,
        group: &GroupId,
        partitions: Option<Vec<Partition>>,
        require_stable: bool,
    ) -> Vec<(Partition, Fetched)> {
        let stable = |place, committed| match require_stable && self.pending.contains(group, &place) {
            true => Err(ErrorCode::UnstableOffsetCommit),
            false => Ok(committed),
        };
        let offsets = self.offsets.get(group);
        match partitions {
            Some(partitions) => partitions
                .into_iter()
                .map(|partition| {
                    let place = (partition.topic.clone(), partition.partition);
                    let committed = offsets.and_then(|offsets| offsets.get(&place)).map(Box::as_ref);
                    // An offset from before the topic was deleted and recreated belongs to another topic (KIP-848).
                    let same = |one: &&Committed| {
                        one.topic_id.0.is_zero() || partition.topic_id.0.is_zero() || one.topic_id == partition.topic_id
                    };
                    let committed = committed.filter(same).filter(|one| !self.is_of_former_topic(&place.0, one));
                    let committed = committed.cloned();
                    (partition, stable(place, committed))
                })
                .collect(),
            None => offsets
                .into_iter()
                .flatten()
                .filter(|((topic, _), committed)| !self.is_of_former_topic(topic, committed))
                .map(|((topic, partition), committed)| {
                    let (topic, partition) = (topic.clone(), *partition);
                    let fetched = stable((topic.clone(), partition), Some(Committed::clone(committed)));
                    (Partition { topic, topic_id: committed.topic_id, partition }, fetched)
                })
                .collect(),
        }
    }

    /// Returns whether an offset was committed for a deleted topic whose name has been reused. Such an offset remains
    /// if no coordinator was running when the topic was deleted, and would make consumers skip the new topic's records.
    pub(crate) fn is_of_former_topic(&self, topic: &TopicName, committed: &Committed) -> bool {
        let current = self.cluster.image().topics.id_of(topic);
        !committed.topic_id.0.is_zero() && current.is_some_and(|id| id != committed.topic_id)
    }
}
