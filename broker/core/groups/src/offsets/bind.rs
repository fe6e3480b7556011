//! Adds the topic id to offsets that were stored without one, by Apache Kafka or an older release.
//!
//! Such an offset would apply to a new topic of the same name if no coordinator saw the old topic being deleted.

use crate::record::Record;
use crate::request::Committed;
use crate::shard::{Purpose, Shard};

impl<To> Shard<To> {
    /// Returns whether any offset has no topic id.
    pub(crate) fn has_unbound_offsets(&self) -> bool {
        self.offsets.values().flat_map(|offsets| offsets.values()).any(|one| one.topic_id.0.is_zero())
    }

    /// Stores each offset that has no topic id again, with the id of its topic. Removes it if the topic is gone.
    pub(crate) fn bind_offsets(&mut self) {
        let (topics, mut records) = (&self.cluster.image().topics, Vec::new());
        for (group, offsets) in &self.offsets {
            for (place @ (topic, _), committed) in offsets {
                // A record after a transaction's commit would take its place.
                if !committed.topic_id.0.is_zero() || self.pending.contains(group, place) {
                    continue;
                }
                let committed =
                    topics.id_of(topic).map(|topic_id| Committed { topic_id, ..Committed::clone(committed) });
                records.push(Record::offset(group, place, committed));
            }
        }
        let appends = self.background_batches(records, || Purpose::Keep);
        self.actions.extend(appends);
    }
}
