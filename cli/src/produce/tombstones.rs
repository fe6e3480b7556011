//! Sends each tombstone of `ottla produce` to the partitions that hold its key.
//!
//! Clients hash keys in different ways, and added partitions change every hash's result, so only the topic's records show
//! where a key is. Sending a tombstone to all partitions would need no reading. But a consumer that merges partitions could
//! then see it after a later value, and delete that.

use std::collections::{BTreeSet, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use ottla_client::{
    ClientError, Consumer, ConsumerSettings, Edge, Isolation, NewRecord, Offsets, Partitioning, Settings, Start,
};

use crate::print::print_error;

/// The most keys that are remembered, in about 100 MiB. A topic with more is read again for each batch with a tombstone.
const KEYS_MAX: usize = 2 << 20;
/// The time after which the search is explained.
const SILENCE: Duration = Duration::from_secs(2);

/// The partitions in which a topic's keys have had a value.
pub(super) struct Holders {
    addresses: Vec<String>,
    settings: ConsumerSettings,
    partitioning: Partitioning,
    hashers: [RandomState; 2],
    /// Pairs of a key's hash and a partition.
    places: BTreeSet<(KeyHash, i32)>,
    places_max: usize,
    /// The offsets below which `places` has all keys.
    known: Offsets,
    has_explained_wait: bool,
    has_explained_move: bool,
    has_explained_absence: bool,
}

/// Two independent hashes, so that no two keys of a topic have the same.
type KeyHash = [u64; 2];

impl Holders {
    pub(super) fn new((addresses, connection): (Vec<String>, Settings), partitioning: Partitioning) -> Holders {
        Holders {
            addresses,
            // An open transaction may still commit its values, and must not hide the records behind it.
            settings: ConsumerSettings { connection, isolation: Isolation::ReadUncommitted, ..Default::default() },
            partitioning,
            hashers: [RandomState::new(), RandomState::new()],
            places: BTreeSet::new(),
            places_max: KEYS_MAX,
            known: Offsets::new(),
            has_explained_wait: false,
            has_explained_move: false,
            has_explained_absence: false,
        }
    }

    /// Reads the records that have arrived since the last call, so that the keys of these tombstones are known.
    pub(super) async fn read(&mut self, topic: &str, count: usize, records: &[NewRecord]) -> Result<(), ClientError> {
        let keys = records.iter().filter(|record| is_tombstone(record)).filter_map(|record| record.key.as_deref());
        let wanted: HashSet<KeyHash> = keys.map(|key| self.hash(key)).collect();
        if self.places_max <= self.places.len() {
            self.places.clear();
            self.known.clear();
        }
        let starts = (0..count as i32).map(|partition| {
            let name = (topic.to_owned(), partition);
            let start = self.known.get(&name).map_or(Start::Edge(Edge::Beginning), |offset| Start::At(*offset));
            (name, start)
        });
        let mut consumer = Consumer::read(&self.addresses, self.settings.clone(), starts.collect()).await?;
        let (ends, began) = (consumer.end_offsets().await?, Instant::now());
        while !consumer.has_reached(&ends) {
            for record in consumer.next().await?.iter().filter(|record| record.value.is_some()) {
                let Some(hash) = record.key.as_deref().map(|key| self.hash(key)) else { continue };
                if self.places.len() < self.places_max || wanted.contains(&hash) {
                    self.places.insert((hash, record.partition));
                }
            }
            if SILENCE <= began.elapsed() && !std::mem::replace(&mut self.has_explained_wait, true) {
                print_error(&format!(
                    "reading {topic} to find the deleted keys; --partitioner or --partition skips that"
                ));
            }
        }
        self.known = consumer.positions().clone();
        Ok(())
    }

    /// Returns the records with one tombstone for each partition that holds its key. The partitioner places the others.
    pub(super) fn direct(&mut self, count: usize, records: Vec<NewRecord>) -> Vec<NewRecord> {
        let mut directed = Vec::with_capacity(records.len());
        for record in records {
            let Some(key) = record.key.as_deref() else {
                directed.push(record);
                continue;
            };
            let (hash, usual) = (self.hash(key), self.partitioning.partition(Some(key), count));
            if record.value.is_some() {
                self.places.extend(usual.map(|partition| (hash, partition)));
                directed.push(record);
                continue;
            }
            let holders = Vec::from_iter(self.places.range((hash, 0)..=(hash, i32::MAX)).map(|(_, holder)| *holder));
            if let Some(other) = holders.iter().find(|holder| Some(**holder) != usual)
                && !std::mem::replace(&mut self.has_explained_move, true)
            {
                print_error(&format!(
                    "note: a tombstone follows its key to partition {other}, which this command's partitioner would not choose"
                ));
            }
            if holders.is_empty() && !std::mem::replace(&mut self.has_explained_absence, true) {
                print_error("note: a tombstone deletes nothing, because no partition has a key with the same bytes");
            }
            directed.extend(holders.iter().map(|holder| NewRecord { partition: Some(*holder), ..record.clone() }));
            directed.extend(holders.is_empty().then_some(record));
        }
        directed
    }

    fn hash(&self, key: &[u8]) -> KeyHash {
        self.hashers.each_ref().map(|hasher| hasher.hash_one(key))
    }
}

/// Returns whether a record deletes a key.
pub(super) fn is_tombstone(record: &NewRecord) -> bool {
    record.key.is_some() && record.value.is_none()
}

#[cfg(test)]
mod tests {
    use ottla_client::{Producer, ProducerSettings};
    use ottla_harness::OttlaBroker;

    use super::*;

    #[tokio::test]
    async fn keys_are_found_in_later_batches_and_beyond_the_bound() {
        let folder = tempfile::tempdir().unwrap();
        let broker = OttlaBroker::start_configured(folder.path(), &["num.partitions=5".to_owned()]).unwrap();
        let addresses = vec![broker.bootstrap.clone()];
        let mut producer = Box::pin(Producer::connect(&addresses, ProducerSettings::default())).await.unwrap();
        let tombstone = |number: i32| NewRecord { key: Some(number.to_string().into()), ..NewRecord::default() };
        let value = |number: i32| NewRecord { value: Some(vec![]), partition: Some(number % 5), ..tombstone(number) };
        for (topic, places_max) in [("roomy", KEYS_MAX), ("crowded", 3)] {
            let connection = (addresses.clone(), Settings::default());
            let mut holders = Holders { places_max, ..Holders::new(connection, Partitioning::default()) };
            for end in [10, 20] {
                Box::pin(producer.send(topic, &Vec::from_iter((end - 10..end).map(value)))).await.unwrap();
                for number in [end - 1, 8, 2] {
                    Box::pin(holders.read(topic, 5, &[tombstone(number)])).await.unwrap();
                    let expected = NewRecord { partition: Some(number % 5), ..tombstone(number) };
                    assert_eq!(holders.direct(5, vec![tombstone(number)]), [expected], "{topic}");
                }
            }
        }
    }
}
