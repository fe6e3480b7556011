//! Carries the history of a partition's load to the replicas that have missed it.
//!
//! Followers ask their leader for it in their fetches, so a new replica, a restarted one and a new leader continue it. A
//! broker that stops also leaves it in a file, because a partition may have no other replica that keeps running.

use std::collections::BTreeMap;

use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_vocabulary::{PartitionIndex, TopicId, Uuid};
use ottla_waiting::Lock;
use ottla_wire::fetch_response::PartitionLoad;
use ottla_wire::{FetchRequest, FetchResponse};

use super::{Average, Averages};
use crate::partition::Partition;
use crate::replicas::Replicas;

/// The most partitions whose load one fetch carries. Producers wait for that fetch, and these take about 0.05 ms.
pub(crate) const LOADS_MAX: usize = 128;

/// The file in a log directory. Kafka ignores it.
const FILE: &str = ".ottla_loads";
/// The longest file that is read. It has room for 160,000 replicas.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// A shorter history is not worth a file.
const SAVED_SECONDS_MIN: f64 = 60.0;

/// The size of encoded averages. Another format needs another size, by which older brokers know to skip it.
const AVERAGES_BYTES: usize = 80;
/// The size of a replica in the file: its topic id, its index and its averages.
const ENTRY_BYTES: usize = 16 + 4 + AVERAGES_BYTES;

/// The averages that were read at startup, until their replicas exist.
pub(crate) type SavedLoads = Lock<BTreeMap<(TopicId, PartitionIndex), Averages>>;

impl Replicas {
    /// Returns the loads that a follower's fetch asks for.
    pub fn hand_over_loads(&self, request: &FetchRequest<'_>) -> Vec<PartitionLoad<'static>> {
        let asked = request.loads_of.iter().take(LOADS_MAX);
        let loads = asked.filter_map(|asked| {
            let partition = self.get(TopicId(asked.topic_id), PartitionIndex(asked.partition)).ok()?;
            let history = self.averages_of(&partition).encode().into();
            Some(PartitionLoad { topic_id: asked.topic_id, partition: asked.partition, history })
        });
        loads.collect()
    }

    /// Takes over the loads in a leader's response.
    pub(crate) fn inherit_loads(&self, response: &FetchResponse<'_>) {
        for load in &response.loads {
            let partition = self.get(TopicId(load.topic_id), PartitionIndex(load.partition));
            if let (Ok(partition), Some(averages)) = (partition, Averages::decode(&load.history)) {
                // The sample keeps the time before now from being counted twice.
                partition.sample_load(self.env.now().instant);
                partition.load.inherit(&averages);
            }
        }
    }

    /// Writes the loads of a directory's replicas. A failure costs only that history, so it does not fail the shutdown.
    pub(crate) fn save_loads(&self, place: usize) {
        let mut bytes = Vec::new();
        for (topic, partition) in self.table.by_topic().iter().filter(|(_, one)| one.directory().place == place) {
            let averages = self.averages_of(partition);
            if SAVED_SECONDS_MIN <= averages.0[1][0].seconds {
                bytes.extend([&topic.0.0[..], &partition.index().0.to_be_bytes(), &averages.encode()].concat());
            }
        }
        let path = self.directories[place].path.join(FILE);
        if !bytes.is_empty()
            && self.directories[place].failure().is_none()
            && let Err(error) = replace_whole(&*self.env.files, &path, &bytes, Durability::Unsynced)
        {
            tracing::warn!("cannot save the load of replicas: {error}");
        }
    }

    /// Reads the saved loads of a directory, and removes the file, which would be outdated after a crash.
    pub(crate) fn read_loads(&self, place: usize) {
        let path = self.directories[place].path.join(FILE);
        let Ok(Some(bytes)) = read_whole(&*self.env.files, &path, FILE_BYTES_MAX) else { return };
        if let Err(error) = self.env.files.remove(&path) {
            tracing::warn!("cannot remove the saved load of replicas: {error}");
        }
        self.saved_loads.with(|saved| saved.extend(bytes.chunks_exact(ENTRY_BYTES).filter_map(decode_entry)));
    }

    /// Gives a replica the load that it had before startup, if that was saved.
    pub(crate) fn restore_load(&self, topic: TopicId, partition: &Partition) {
        if let Some(averages) = self.saved_loads.with(|saved| saved.remove(&(topic, partition.index()))) {
            partition.load.restore(averages);
        }
    }

    fn averages_of(&self, partition: &Partition) -> Averages {
        partition.load.averages(partition.duty(), self.env.now().instant)
    }
}

impl Averages {
    fn encode(&self) -> Vec<u8> {
        let numbers = self.0.iter().flatten().flat_map(|average| [average.sum, average.seconds]);
        numbers.flat_map(|number| (number as f32).to_be_bytes()).collect()
    }

    /// Returns `None` for another format, and for numbers that no meter can have counted.
    fn decode(bytes: &[u8]) -> Option<Averages> {
        let bytes: &[u8; AVERAGES_BYTES] = bytes.try_into().ok()?;
        let mut numbers = bytes.as_chunks::<4>().0.iter().map(|number| f64::from(f32::from_be_bytes(*number)));
        let mut next = || numbers.next().filter(|number| number.is_finite() && 0.0 <= *number);
        let mut averages = Averages::default();
        for average in averages.0.iter_mut().flatten() {
            *average = Average { sum: next()?, seconds: next()? };
        }
        Some(averages)
    }
}

fn decode_entry(entry: &[u8]) -> Option<((TopicId, PartitionIndex), Averages)> {
    let (topic, rest) = entry.split_first_chunk::<16>()?;
    let (index, averages) = rest.split_first_chunk::<4>()?;
    Some(((TopicId(Uuid(*topic)), PartitionIndex(i32::from_be_bytes(*index))), Averages::decode(averages)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn averages_survive_their_encoding_and_damaged_ones_are_skipped() {
        let with = |sum| Averages([[Average { sum, seconds: 2.0 }; 5]; 2]);
        assert_eq!(Averages::decode(&with(7.0).encode()), Some(with(7.0)));
        assert_eq!(Averages::decode(&with(7.0).encode()[4..]), None);
        assert_eq!([f64::NAN, -1.0].map(|sum| Averages::decode(&with(sum).encode())), [None; 2]);
    }
}
