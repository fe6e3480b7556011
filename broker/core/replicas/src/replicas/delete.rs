//! Takes deleted and reassigned replicas out of service. The [trash](crate::trash) gets the closed logs of the topics that
//! it keeps, and all other files are removed.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_metadata::{Image, Removal};
use ottla_vocabulary::{Offset, PartitionIndex, TopicId, TopicName};
use ottla_waiting::Work;

use super::Replicas;
use crate::partition::{Partition, Phase};
use crate::trash::ClosedReplica;

impl Replicas {
    /// Handles the topics that an image no longer has, before its new topics are applied. `removals` has those whose
    /// deletion was replayed, and lacks those that a snapshot has skipped.
    pub fn on_topics_deleted(
        self: &Arc<Self>,
        before: &Image,
        image: &Image,
        deleted: &[TopicId],
        removals: &BTreeMap<TopicId, Removal>,
    ) {
        self.trash.note_expiries(removals);
        for known in deleted.iter().filter_map(|id| Removal::of(before, *id)) {
            self.delete_topic(&known, removals.get(&known.topic.id));
        }
        if before.end == Offset::ZERO {
            for (id, folders) in self.folders.of_absent_topics(image) {
                self.trash.admit_found(id, &folders, removals.get(&id));
            }
        }
        if let Some(tier) = &self.tier {
            tier.store_expiries();
        }
    }

    /// Deletes a topic that was `known` from the previous image.
    fn delete_topic(self: &Arc<Self>, known: &Removal, removal: Option<&Removal>) {
        let id = known.topic.id;
        let indexes = known.topic.partitions.keys();
        if !self.trash.admit(id, &known.topic.name, removal.or(Some(known))) {
            self.trash.on_bypassed(id);
            return indexes.for_each(|index| self.delete(id, *index));
        }
        if let Some(offsets) = removal.and_then(|removal| removal.offsets_topic.as_ref()) {
            for (index, described) in &offsets.partitions {
                if described.leader == Some(self.env.node_id())
                    && let Some(inventory) = self.table.get((offsets.id, *index)).and_then(|one| one.trash())
                {
                    inventory.expect_offsets(&known.topic, *index, described.leader_epoch);
                }
            }
        }
        let mut by_place = BTreeMap::<usize, Vec<Arc<Partition>>>::new();
        for partition in indexes.filter_map(|index| self.withdraw(id, *index)) {
            let place = partition.directory().place;
            by_place.entry(place).or_default().push(partition);
        }
        for (place, partitions) in by_place {
            let (this, removal) = (Arc::clone(self), removal.cloned());
            let close = move || this.close_into_trash(id, removal.as_ref(), partitions);
            self.env.disks.queue(self.directories[place].disk, Work::Arrange, close);
        }
    }

    fn close_into_trash(&self, id: TopicId, removal: Option<&Removal>, partitions: Vec<Arc<Partition>>) {
        // A move between disks may have ended meanwhile. The directory is final once the partition is closed.
        let mut closed = BTreeMap::<usize, Vec<ClosedReplica>>::new();
        for partition in partitions {
            // The journal may reuse the pages of a closed partition at once.
            if partition.directory().group_commit.is_some() {
                let _reported = partition.sync_all();
            }
            let (name, log) = (partition.name.clone(), partition.close());
            let replica = ClosedReplica { name, log, has_twin: false, may_be_lost: false };
            closed.entry(partition.directory().place).or_default().push(replica);
        }
        for (place, mut replicas) in closed {
            // Asked last, because closing waits for a recovery that may find a loss.
            replicas.iter_mut().for_each(|one| one.may_be_lost = one.log.is_some() && self.folders.has_lost());
            self.trash.keep(place, id, removal, replicas);
        }
    }

    /// Removes a deleted or reassigned partition and wakes its waiters. Its files are deleted later.
    pub(super) fn delete(&self, topic: TopicId, index: PartitionIndex) {
        let Some(partition) = self.withdraw(topic, index) else { return };
        let folders = Arc::clone(&self.folders);
        self.env.disks.queue(partition.disk(), Work::Arrange, move || folders.delete(&partition, topic));
    }

    /// Like [`Replicas::delete`], but leaves the files to the caller.
    fn withdraw(&self, topic: TopicId, index: PartitionIndex) -> Option<Arc<Partition>> {
        let partition = self.table.remove((topic, index))?;
        partition.uncount();
        partition.enter(Phase::Closed);
        self.fetchers.assign(topic, &partition, None);
        self.moves.on_partition_changed();
        self.relocations.give_up((topic, index));
        Some(partition)
    }

    /// Moves the counters of a deleted topic to `other_counts`, so that the sum over all topics never decreases.
    pub fn absorb_counts(&self, topic: &TopicName) {
        let removed = self.topic_counts.write().remove(topic);
        if let Some(counts) = removed {
            self.other_counts.absorb(counts.read());
        }
    }
}
