//! Saves the offsets of deleted topics in the trash, before tombstones remove them.

use std::collections::BTreeMap;

use ottla_vocabulary::TopicId;
use ottla_wire::describe_log_dirs_response::TrashedOffset;

use super::HostedShard;
use crate::writer::Writer;

impl HostedShard {
    /// Saves the offsets of all topics in the trash. A new coordinator may find some that its predecessor has left.
    pub(super) fn save_trashed_offsets(&self, writer: &Writer<'_, Self>) {
        let coordinator = writer.coordinator;
        let partition = &coordinator.partition;
        let Some(trash) = partition.trash().filter(|trash| !trash.is_empty()) else { return };
        // Groups can commit until the deletion is published, which announces it to this coordinator.
        let image = coordinator.context.view.image();
        let is_trashed = |id: &TopicId| image.topics.get(*id).is_none() && trash.contains(*id);
        let unsaved = trash.unsaved(partition.index(), coordinator.led_since);
        let mut by_topic: BTreeMap<TopicId, Vec<TrashedOffset<'_>>> =
            unsaved.iter().filter(|(id, _)| is_trashed(id)).map(|(id, _)| (*id, Vec::new())).collect();
        // The state of share groups is not saved. An entry without a partition tells a restore that a group had none.
        for (id, offsets) in &mut by_topic {
            offsets.extend(self.shard.share_groups_without(*id).map(|group| TrashedOffset {
                group_id: group.as_str().into(),
                partition_index: -1,
                ..TrashedOffset::default()
            }));
        }
        for (group, (topic, index), committed, is_pending) in self.shard.all_offsets() {
            let id = match committed.topic_id.0.is_zero() {
                true => unsaved.iter().find(|(_, name)| name == topic).map(|(id, _)| *id),
                false => Some(committed.topic_id),
            };
            let Some(id) = id.filter(is_trashed) else { continue };
            by_topic.entry(id).or_default().push(TrashedOffset {
                group_id: group.as_str().into(),
                partition_index: index.0,
                offset: committed.offset.0,
                metadata: committed.metadata.as_str().into(),
                committed_at_ms: committed.at.0,
                is_pending,
            });
        }
        for (id, offsets) in by_topic {
            if let Err(error) = trash.save_offsets(id, partition.index(), offsets) {
                tracing::error!(partition = %partition.name, "save the offsets of deleted topic {id} in the trash: {error}");
            }
        }
    }
}
