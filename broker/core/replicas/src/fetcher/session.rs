//! A follower's fetch session (KIP-227): what the leader was told, and so what the next request must name.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Offset, TopicId};
use ottla_wire::FetchRequest;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};

use super::Key;
use crate::partition::Wanted;

/// The client side of a fetch session.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) id: i32,
    epoch: i32,
    /// The fetch position of each partition in the last request.
    told: BTreeMap<Key, Wanted>,
    /// The partitions whose positions may differ from `told`.
    pub(super) checked: BTreeSet<Key>,
    /// The number of responses that came without a session.
    turn: u64,
    /// The last turn in which each partition got records. Without a session the leader fills each response in request
    /// order, so the partitions that have waited longest must come first.
    served: BTreeMap<Key, u64>,
}

impl Session {
    /// Begins a session. Its first request lets the leader close the one with this id.
    pub(super) fn replacing(id: i32) -> Session {
        Session { id, ..Session::default() }
    }

    /// Returns whether the next request must name all partitions.
    pub(super) fn is_new(&self) -> bool {
        self.told.is_empty()
    }

    /// Builds the next request from the checked partitions that have changed. For a new session, that is all of them.
    pub(super) fn request<P>(&mut self, wanted: &BTreeMap<Key, (P, Wanted)>, bytes_max: i32) -> FetchRequest<'static> {
        let (mut changed, mut forgotten) = (Vec::new(), BTreeMap::<TopicId, Vec<i32>>::new());
        for key in std::mem::take(&mut self.checked) {
            let Some((_, wanted)) = wanted.get(&key) else {
                self.served.remove(&key);
                if self.told.remove(&key).is_some() {
                    forgotten.entry(key.0).or_default().push(key.1.0);
                }
                continue;
            };
            if self.told.insert(key, *wanted) != Some(*wanted) {
                changed.push((key, wanted));
            }
        }
        changed.sort_by_key(|(key, _)| self.served.get(key).copied());
        let mut topics: Vec<(TopicId, Vec<FetchPartition>)> = Vec::new();
        for ((topic, index), wanted) in changed {
            let partition = FetchPartition {
                partition: index.0,
                current_leader_epoch: wanted.leader_epoch.0,
                fetch_offset: wanted.probed_epoch.map_or(wanted.offset.0, |_| i64::MAX),
                last_fetched_epoch: wanted.probed_epoch.unwrap_or(wanted.last_epoch).0,
                log_start_offset: wanted.log_start.0,
                partition_max_bytes: bytes_max,
                ..FetchPartition::default()
            };
            match topics.last_mut() {
                Some((last, partitions)) if *last == topic => partitions.push(partition),
                _ => topics.push((topic, vec![partition])),
            }
        }
        let topics = topics.into_iter().map(|(topic, partitions)| FetchTopic {
            topic_id: topic.0,
            partitions: partitions.into(),
            ..FetchTopic::default()
        });
        let forgotten = forgotten.into_iter().map(|(topic, partitions)| ForgottenTopic {
            topic_id: topic.0,
            partitions: partitions.into(),
            ..ForgottenTopic::default()
        });
        FetchRequest {
            session_id: self.id,
            session_epoch: self.epoch,
            topics: topics.collect(),
            forgotten_topics_data: forgotten.collect(),
            ..FetchRequest::default()
        }
    }

    /// Names a partition again even if its position stays the same. A leader reports a divergence only once.
    pub(super) fn repeat(&mut self, key: Key) {
        self.told.entry(key).and_modify(|told| told.offset = Offset::NONE);
    }

    /// Handles the session id of a response; 0 means that the leader keeps no session.
    pub(super) fn on_answer(&mut self, id: i32) {
        if id == 0 {
            (self.id, self.epoch) = (0, 0);
            self.told.clear();
            self.turn += 1;
            return;
        }
        self.id = id;
        self.epoch = if self.epoch == i32::MAX { 1 } else { self.epoch + 1 };
    }

    /// Notes that the last response had records for a partition. Within a session, the leader rotates the partitions
    /// itself.
    pub(super) fn on_records(&mut self, key: Key) {
        if self.id == 0 {
            self.served.insert(key, self.turn);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{LeaderEpoch, PartitionIndex, Uuid};

    use super::*;

    #[test]
    fn without_a_session_every_partition_comes_first_in_its_turn() {
        let keys = [(Uuid::ZERO, 0), (Uuid::ZERO, 1), (Uuid::ONE, 0)];
        let keys = keys.map(|(topic, index)| (TopicId(topic), PartitionIndex(index)));
        let (epoch, offset) = (LeaderEpoch(0), Offset(0));
        let start = Wanted { leader_epoch: epoch, offset, last_epoch: epoch, log_start: offset, probed_epoch: None };
        let wanted = BTreeMap::from(keys.map(|key| (key, ((), start))));
        let mut session = Session::default();
        for expected in keys.into_iter().cycle().take(7) {
            session.checked.extend(keys);
            let request = session.request(&wanted, 1000);
            assert_eq!(request.topics.iter().map(|topic| topic.partitions.len()).sum::<usize>(), keys.len());
            let topic = request.topics.iter().next().unwrap();
            let first = (TopicId(topic.topic_id), PartitionIndex(topic.partitions.iter().next().unwrap().partition));
            assert_eq!(first, expected);
            session.on_answer(0);
            session.on_records(first);
        }
    }

    #[test]
    fn a_session_names_only_the_checked_partitions_that_moved_or_left() {
        let keys = [0, 1, 2, 3].map(|index| (TopicId(Uuid::ONE), PartitionIndex(index)));
        let (epoch, offset) = (LeaderEpoch(0), Offset(0));
        let start = Wanted { leader_epoch: epoch, offset, last_epoch: epoch, log_start: offset, probed_epoch: None };
        let mut wanted = BTreeMap::from(keys.map(|key| (key, ((), start))));
        let mut session = Session { checked: keys.into(), ..Session::default() };
        session.request(&wanted, 1000);
        session.on_answer(7);
        wanted.insert(keys[1], ((), Wanted { offset: Offset(5), ..start }));
        wanted.remove(&keys[2]);
        session.checked.extend(&keys[..3]);
        let request = session.request(&wanted, 1000);
        let (named, forgotten) = (request.topics.iter().next(), request.forgotten_topics_data.iter().next());
        assert_eq!(named.unwrap().partitions.iter().map(|one| one.partition).collect::<Vec<_>>(), [1]);
        assert_eq!(forgotten.unwrap().partitions.iter().collect::<Vec<_>>(), [2]);
        assert_eq!(session.told.len(), 3);
    }
}
