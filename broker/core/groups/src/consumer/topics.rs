//! The cluster as consumer groups see it: topics, the racks of their partitions, and whether these have changed.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_metadata::image::{Partition, Topic};
use ottla_metadata::{Delta, Image};
use ottla_vocabulary::Offset;
use ottla_wire::ConsumerGroupPartitionMetadataValue;
use twox_hash::XxHash3_64;

use super::record::decode;

/// The latest metadata image.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    image: Arc<Image>,
    /// The end of the last image in which topics or access rules changed.
    names_changed: Offset,
    /// The end of the last image in which topics, partitions, replicas or brokers changed.
    partitions_changed: Offset,
}

impl Cluster {
    /// Switches to a newer image. Unless `is_watched`, the images are not compared, and everything counts as changed.
    pub(crate) fn update(&mut self, image: &Arc<Image>, is_watched: bool) {
        if Arc::ptr_eq(&self.image, image) {
            return;
        }
        let (mut has_new_names, mut has_new_partitions) = (true, true);
        if is_watched {
            let delta = Delta::between(&self.image, image);
            let has_new_topics = !delta.created.is_empty() || !delta.deleted.is_empty();
            let mut changed = delta.partitions.iter();
            let has_new_replicas =
                changed.any(|one| one.before.as_ref().is_none_or(|old| old.replicas != one.now.replicas));
            has_new_names = has_new_topics || !Arc::ptr_eq(&self.image.access_rules, &image.access_rules);
            has_new_partitions = has_new_topics || has_new_replicas || !delta.brokers.is_empty();
        }
        if has_new_names {
            self.names_changed = image.end;
        }
        if has_new_partitions {
            self.partitions_changed = image.end;
        }
        self.image = Arc::clone(image);
    }

    pub(crate) fn image(&self) -> &Image {
        &self.image
    }

    pub(crate) fn topic(&self, name: &str) -> Option<&Topic> {
        self.image.topics.by_text(name).map(|topic| &**topic)
    }

    /// Returns whether a regular expression may resolve to other topics than in the image that ended at `end`.
    pub(super) fn names_changed_since(&self, end: Offset) -> bool {
        end < self.names_changed
    }

    /// Returns whether [`Cluster::hash`] may differ from that of the image that ended at `end`.
    pub(crate) fn partitions_changed_since(&self, end: Offset) -> bool {
        end < self.partitions_changed
    }

    /// Returns the sorted racks of a partition's replicas.
    pub(super) fn racks(&self, partition: &Partition) -> Vec<&str> {
        let brokers = partition.replicas.iter().filter_map(|id| self.image.cluster.broker(*id));
        let mut racks: Vec<&str> = brokers.filter_map(|broker| broker.rack.as_deref()).collect();
        racks.sort_unstable();
        racks
    }

    /// Hashes the existing topics exactly as Kafka does (KIP-1101), so that a group does not rebalance when it moves
    /// between Kafka and Ottla.
    pub(crate) fn hash(&self, names: &BTreeSet<&str>) -> i64 {
        let topics = names.iter().filter_map(|name| self.topic(name));
        let hashes: Vec<u8> = topics.flat_map(|topic| self.hash_topic(topic).to_le_bytes()).collect();
        if hashes.is_empty() { 0 } else { XxHash3_64::oneshot(&hashes).cast_signed() }
    }

    /// Returns whether the record value in which Kafka 4.0 lists a group's topics still describes the existing ones.
    pub(super) fn matches_legacy(&self, value: &[u8], names: &BTreeSet<&str>) -> bool {
        let Ok(Some(list)) = decode::<ConsumerGroupPartitionMetadataValue<'_>>(Some(value)) else { return false };
        let listed: BTreeSet<_> = list.topics.iter().map(|topic| (topic.topic_id, topic.num_partitions)).collect();
        let topics = names.iter().filter_map(|name| self.topic(name));
        listed == topics.map(|topic| (topic.id.0, topic.partitions.len() as i32)).collect::<BTreeSet<_>>()
    }

    fn hash_topic(&self, topic: &Topic) -> u64 {
        const FORMAT: u8 = 0;
        let int = |number: usize| (number as i32).to_le_bytes();
        let length = |text: &str| int(text.encode_utf16().count());
        let string = |bytes: &mut Vec<u8>, text: &str| {
            bytes.extend(text.encode_utf16().flat_map(u16::to_le_bytes).chain(length(text)));
        };
        let mut bytes = vec![FORMAT];
        bytes.extend(topic.id.0.0.chunks(8).flat_map(|half| half.iter().rev()));
        string(&mut bytes, topic.name.as_str());
        bytes.extend(int(topic.partitions.len()));
        for (index, partition) in topic.partitions.values().enumerate() {
            bytes.extend(int(index));
            for rack in self.racks(partition) {
                bytes.extend(length(rack));
                string(&mut bytes, rack);
            }
        }
        XxHash3_64::oneshot(&bytes)
    }
}
