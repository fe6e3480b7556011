//! Applies the records of the log to a shard.

use ottla_replicated::Machine;
use ottla_vocabulary::Offset;

use super::Shard;
use crate::group::Group;
use crate::record::Record;

impl<To> Machine for Shard<To> {
    type Record<'a> = Record;
    type Refusal = core::convert::Infallible;

    fn replay(&mut self, _offset: Offset, record: &Record) -> Result<(), Self::Refusal> {
        self.pending.on_record(record);
        match record {
            Record::Offset { group, topic, partition, committed: Some(committed) } => {
                let offsets = self.offsets.entry(group.clone()).or_default();
                offsets.insert((topic.clone(), *partition), Box::new(committed.clone()));
            }
            Record::Offset { group, topic, partition, committed: None } => {
                if let Some(offsets) = self.offsets.get_mut(group) {
                    offsets.remove(&(topic.clone(), *partition));
                    if offsets.is_empty() {
                        self.offsets.remove(group);
                    }
                }
            }
            Record::Group { group, generation } => {
                let former = match (generation, self.groups.get_mut(group)) {
                    // The record describes the live generation, so update it in place and keep its waiting requests.
                    (Some(stored), Some(live)) if live.is_generation(stored) => {
                        live.keep(stored);
                        None
                    }
                    (Some(stored), _) => {
                        // Kafka may replace an empty consumer or streams group without deleting its records.
                        self.consumers.remove(group);
                        self.streams.remove(group);
                        self.groups.insert(group.clone(), Group::kept(group.clone(), stored))
                    }
                    (None, _) => self.groups.remove(group),
                };
                former.into_iter().for_each(|former| former.stop_timers(&mut self.timers));
            }
            Record::Consumer { group, change } => self.replay_consumer(group, change),
            Record::Share { group, change } => self.replay_share(group, change),
            Record::Streams { group, change } => self.replay_streams(group, change),
            Record::Unknown { .. } => {}
        }
        Ok(())
    }
}
