//! Partition accessors for coordinators. They never block on disk I/O.

use std::sync::Arc;

use ottla_vocabulary::{LeaderEpoch, Offset};

use super::{Partition, Phase};
use crate::trash::Inventory;

impl Partition {
    /// Returns whether this node leads the partition.
    pub fn is_leader(&self) -> bool {
        self.status().role.is_leader
    }

    /// Returns whether this node has led since an epoch, and no other broker has a replica that could take over.
    pub fn leads_alone(&self, led_since: LeaderEpoch) -> bool {
        let role = self.status().role;
        role.is_leader && role.led_since == led_since && role.replicas == 1
    }

    /// Returns the leader epoch since which this node has led without interruption.
    pub fn led_since(&self) -> LeaderEpoch {
        self.status().role.led_since
    }

    /// Returns whether the partition was deleted, or the broker is stopping.
    pub fn is_closed(&self) -> bool {
        self.status().phase == Phase::Closed
    }

    /// Returns the contents of the trash in its log directory.
    pub fn trash(&self) -> Option<Arc<Inventory>> {
        self.directory().usable_trash().cloned()
    }

    /// Returns the log end offset.
    pub fn log_end(&self) -> Offset {
        self.status().log_end
    }

    /// Returns the topic's current `max.message.bytes`.
    pub fn message_bytes_max(&self) -> usize {
        usize::try_from(self.settings.load().rules.max_message_bytes).unwrap_or(0)
    }

    /// Returns the size of the largest batch that the topic allows and a segment can hold.
    pub fn batch_bytes_max(&self) -> usize {
        self.message_bytes_max().min(self.settings.load().log.segment_bytes as usize)
    }
}
