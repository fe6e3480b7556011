//! Reuses a session for the next request of a consumer that lists all its partitions each time.

use ottla_vocabulary::Offset;

use super::Session;
use crate::partition::{PartitionRequest, Place, Scope};

impl Session {
    /// Releases the files and the reads of the request that has ended. Only the watches stay.
    pub(crate) fn rest(&mut self) {
        self.withhold();
        for key in &self.to_read {
            if let Some(position) = self.positions.get_mut(key) {
                position.reading = None;
            }
        }
    }

    /// Returns whether the lookups and watches hold for a request, and enough keys are left for it.
    pub(crate) fn suits(&self, metadata_end: Offset, scope: Scope) -> bool {
        self.looked_up_at == Some(metadata_end) && self.scope == Some(scope) && self.next_key < u32::MAX / 2
    }

    /// Replaces the partitions by these distinct ones. They are read and answered in this order, because clients rotate
    /// it for fairness. An idle partition whose request is the same is not read.
    pub(crate) fn renew(&mut self, asked: Vec<PartitionRequest>) {
        self.queue_changed();
        self.order = Vec::with_capacity(asked.len());
        let mut to_read = Vec::new();
        let mut last = 0;
        for asked in asked {
            let unchanged = |key: u32| {
                let position = self.positions.get(&key)?;
                (position.asked == asked).then_some((key, position.is_queued))
            };
            let known = unchanged(last + 1).or_else(|| unchanged(*self.keys.get(&asked.place)?));
            let (key, is_queued) = known.unwrap_or_else(|| (self.put(asked), true));
            to_read.extend(is_queued.then_some(key));
            self.order.push(key);
            last = key;
        }
        self.to_read = to_read.into();
        if self.order.len() < self.positions.len() {
            let mut listed = self.order.clone();
            listed.sort_unstable();
            let others = self.keys.iter().filter(|(_, key)| listed.binary_search(key).is_err());
            let others: Vec<Place> = others.map(|(place, _)| place.clone()).collect();
            others.iter().for_each(|place| self.remove(place));
        }
    }
}
