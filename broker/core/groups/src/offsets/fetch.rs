//! OffsetFetch: returns a group's committed offsets. Partitions without a commit and unknown groups are not errors;
//! they have no offset.

use ottla_vocabulary::GroupId;
use ottla_wire::ErrorCode;

use crate::request::{Committed, Fetched, Partition};
use crate::shard::Shard;

impl<To> Shard<To> {
    pub(crate) fn fetch_offsets(
        &self,
        group: &GroupId,
        partitions: Option<Vec<Partition>>,
        require_stable: bool,
    ) -> Result<Vec<(Partition, Fetched)>, ErrorCode> {
        let stable = |place, committed| match require_stable && self.pending.contains(group, &place) {
            true => Err(ErrorCode::UnstableOffsetCommit),
            false => Ok(committed),
        };
        let offsets = self.offsets.get(group);
        Ok(match partitions {
            Some(partitions) => partitions
                .into_iter()
                .map(|partition| {
                    let place = (partition.topic.clone(), partition.partition);
                    let committed = offsets.and_then(|offsets| offsets.get(&place));
                    // An offset from before the topic was deleted and recreated belongs to another topic (KIP-848).
                    let same = |one: &&Committed| {
                        one.topic_id.0.is_zero() || partition.topic_id.0.is_zero() || one.topic_id == partition.topic_id
                    };
                    let committed = committed.filter(same).cloned();
                    (partition, stable(place, committed))
                })
                .collect(),
            None => offsets
                .into_iter()
                .flatten()
                .map(|((topic, partition), committed)| {
                    let (topic, partition) = (topic.clone(), *partition);
                    let fetched = stable((topic.clone(), partition), Some(committed.clone()));
                    (Partition { topic, topic_id: committed.topic_id, partition }, fetched)
                })
                .collect(),
        })
    }
}
