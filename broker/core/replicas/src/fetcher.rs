//! Replicates partitions from their leaders. There is one task per leading broker, with one fetch in flight for all its
//! partitions. It uses a fetch session (KIP-227), so a fetch names only the partitions that changed.
//!
//! [`crate::partition`] decides what to fetch, and appends what arrives.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_peers::PeerError;
use ottla_peers::network::Address;
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};
use ottla_waiting::{Lock, MaybeReady, before, ranks};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic, ReplicaState};
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

use crate::partition::{Copied, Partition, Wanted};
use crate::replicas::Replicas;

/// The brokers from which partitions are being replicated.
#[derive(Debug)]
pub(crate) struct Fetchers(Lock<BTreeSet<NodeId>>);

impl Fetchers {
    pub(crate) const fn new() -> Fetchers {
        Fetchers(Lock::new(ranks::TABLE, BTreeSet::new()))
    }
}

type Key = (TopicId, PartitionIndex);

/// The client side of a fetch session.
#[derive(Debug, Default)]
struct Session {
    id: i32,
    epoch: i32,
    /// The fetch position of each partition in the last request.
    told: BTreeMap<Key, Wanted>,
    /// Partitions that are not fetched before this time, because of an error.
    paused_until: BTreeMap<Key, Instant>,
    /// The number of responses that came without a session.
    turn: u64,
    /// The last turn in which each partition got records. Without a session the leader fills each response in request
    /// order, so the partitions that have waited longest must come first.
    served: BTreeMap<Key, u64>,
}

impl<F: Files> Replicas<F> {
    /// Starts a task for each broker that leads a partition with a replica here, unless one is already running.
    pub fn start_fetchers(self: &Arc<Self>) {
        let own = self.view.identity.node_id;
        let partitions = self.all();
        let leaders: BTreeSet<NodeId> = partitions.iter().filter_map(|one| one.status().role.leader).collect();
        for leader in leaders.into_iter().filter(|leader| *leader != own) {
            if self.fetchers.0.with(|fetchers| fetchers.insert(leader)) {
                self.disks.runtime().spawn(Box::pin(Arc::clone(self).replicate_from(leader)));
            }
        }
    }

    /// Replicates from one broker until it leads no partition with a replica here.
    async fn replicate_from(self: Arc<Self>, leader: NodeId) {
        let mut session = Session::default();
        loop {
            let wanted = self.wanted_from(leader, &mut session);
            if wanted.is_empty() && session.paused_until.is_empty() {
                let is_over = self.fetchers.0.with(|fetchers| {
                    let follows = |one: &Arc<Partition<F>>| one.status().role.leader == Some(leader);
                    let is_over = !self.all().iter().any(follows);
                    if is_over {
                        fetchers.remove(&leader);
                    }
                    is_over
                });
                if is_over {
                    return;
                }
            }
            let epoch = self.view.broker_epoch();
            let copied = match (self.view.address_of(leader), epoch) {
                (Some(address), Some(epoch)) if !wanted.is_empty() => {
                    self.fetch_once(&address, epoch, &mut session, wanted).await
                }
                // Logs are still being opened, or one of the two brokers is not registered. The leader needs the
                // follower's broker epoch to detect that the follower restarted and may have lost records.
                _ => {
                    self.disks.sleep(IDLE).await;
                    continue;
                }
            };
            if let Err(error) = copied {
                tracing::debug!(leader = leader.0, "copy partitions: {error}");
                // Keeping the id lets the leader close the old session when the new one begins.
                session = Session { id: session.id, ..Session::default() };
                self.disks.sleep(self.fetch_backoff()).await;
            }
        }
    }

    /// Returns what to fetch from a leader now.
    fn wanted_from(&self, leader: NodeId, session: &mut Session) -> BTreeMap<Key, (Arc<Partition<F>>, Wanted)> {
        let now = self.disks.runtime().now().instant;
        session.paused_until.retain(|_, until| now < *until);
        let (all, own) = (self.by_topic().into_iter(), self.view.identity.node_id);
        let is_throttled = self.throttles.follower.is_exceeded(now);
        // In-sync replicas are never throttled, because producers would wait for them.
        let must_wait = |one: &Partition<F>| {
            is_throttled && one.settings.load().throttled_from_leader.contains(one.index()) && !one.has_in_sync(own)
        };
        let wanted = all.filter_map(|(topic, partition)| {
            let key = (topic, partition.index());
            let wanted = partition.wanted(leader).filter(|_| !session.paused_until.contains_key(&key))?;
            if must_wait(&partition) {
                return None;
            }
            Some((key, (partition, wanted)))
        });
        wanted.collect()
    }

    /// Sends one fetch, and appends what arrives.
    async fn fetch_once(
        self: &Arc<Self>,
        from: &Address,
        epoch: BrokerEpoch,
        session: &mut Session,
        wanted: BTreeMap<Key, (Arc<Partition<F>>, Wanted)>,
    ) -> Result<(), PeerError> {
        let config = self.view.config();
        let replication = &config.replication;
        let bytes = |bytes: u32| i32::try_from(bytes).unwrap_or(i32::MAX);
        let request = FetchRequest {
            cluster_id: Some(self.view.identity.cluster_id.clone().into()),
            replica_state: ReplicaState { replica_id: self.view.identity.node_id.0, replica_epoch: epoch.0 },
            max_wait_ms: i32::try_from(replication.fetch_wait_max.as_millis()).unwrap_or(i32::MAX),
            min_bytes: bytes(replication.fetch_bytes_min),
            max_bytes: bytes(replication.fetch_response_bytes_max),
            ..session.request(&wanted, bytes(replication.fetch_bytes_max))
        };
        let answer = self.peers.send(from, &request, replication.socket_timeout).await?;
        let response: FetchResponse<'_> = answer.read()?;
        if response.error_code != 0 {
            return Err(PeerError::Refused(ErrorCode::from_code(response.error_code)));
        }
        session.on_answer(response.session_id);
        let mut later = Vec::new();
        for topic in &response.responses {
            for received in &topic.partitions {
                let key = (TopicId(topic.topic_id), PartitionIndex(received.partition_index));
                let Some((partition, asked)) = wanted.get(&key) else { continue };
                if received.records.as_ref().is_some_and(|records| !records.is_empty()) {
                    session.on_records(key);
                }
                match self.take(partition, *asked, &received) {
                    MaybeReady::Now(is_healthy) => self.pause_unless(is_healthy, session, key),
                    MaybeReady::Later(taking) => later.push((key, taking)),
                }
            }
        }
        // A hanging disk must not stop the replication of partitions on other disks.
        let mut timeout = self.disks.sleep(DISK_WAIT_MAX);
        for (key, taking) in later {
            match before(&mut timeout, taking).await {
                Some(is_healthy) => self.pause_unless(is_healthy, session, key),
                None => break,
            }
        }
        Ok(())
    }

    /// Pauses the replication of a partition after an error.
    fn pause_unless(&self, is_healthy: bool, session: &mut Session, key: Key) {
        if !is_healthy {
            session.paused_until.insert(key, self.disks.runtime().now().instant + self.fetch_backoff());
        }
    }

    fn fetch_backoff(&self) -> Duration {
        self.view.config().replication.fetch_backoff.min(BACKOFF_MAX)
    }

    /// Passes the leader's response to a partition. Returns false if its replication must pause.
    fn take(&self, partition: &Arc<Partition<F>>, asked: Wanted, received: &PartitionData<'_>) -> MaybeReady<bool> {
        let is_out_of_range =
            received.error_code == ErrorCode::OffsetOutOfRange.code() && 0 <= received.log_start_offset;
        if received.error_code != 0 && !is_out_of_range {
            let code = ErrorCode::from_code(received.error_code);
            tracing::debug!(partition = %partition.name, "the leader returned an error: {}", code.name());
            return MaybeReady::Now(false);
        }
        let records: &[u8] = match &received.records {
            Some(Records::Bytes(records)) => records,
            _ => &[],
        };
        let diverging = (LeaderEpoch(received.diverging_epoch.epoch), Offset(received.diverging_epoch.end_offset));
        if partition.settings.load().throttled_from_leader.contains(partition.index()) {
            self.throttles.follower.on_copied(records.len() as u64, self.disks.runtime().now().instant);
        }
        let copied = Copied {
            high_watermark: Offset(received.high_watermark),
            log_start: Offset(received.log_start_offset),
            diverging: Some(diverging).filter(|(epoch, _)| LeaderEpoch(0) <= *epoch),
            is_out_of_range,
            records,
        };
        let now = self.disks.runtime().now();
        match partition.now(&self.disks, |one| one.take_copies(&asked, copied, now)) {
            Some(is_healthy) => MaybeReady::Now(is_healthy),
            None => MaybeReady::Later(partition.take_copies_later(&self.disks, asked, copied, now)),
        }
    }
}

/// The polling interval while there is nothing to fetch.
const IDLE: Duration = Duration::from_millis(50);

/// The longest time that one fetch waits for slow disks.
const DISK_WAIT_MAX: Duration = Duration::from_millis(100);

/// Upper limit for `replica.fetch.backoff.ms`. Its default of one second would delay followers of a restarted leader.
const BACKOFF_MAX: Duration = Duration::from_millis(200);

impl Session {
    /// Builds the next request: with all partitions for a new session, otherwise only with those that changed.
    fn request<P>(&mut self, wanted: &BTreeMap<Key, (P, Wanted)>, bytes_max: i32) -> FetchRequest<'static> {
        let is_new = |(key, (_, wanted)): &(&Key, &(P, Wanted))| self.told.get(*key) != Some(wanted);
        let mut changed: Vec<_> = wanted.iter().filter(is_new).collect();
        self.served.retain(|key, _| wanted.contains_key(key));
        changed.sort_by_key(|(key, _)| self.served.get(*key).copied());
        let mut topics: Vec<(TopicId, Vec<FetchPartition>)> = Vec::new();
        for ((topic, index), (_, wanted)) in changed {
            let partition = FetchPartition {
                partition: index.0,
                current_leader_epoch: wanted.leader_epoch.0,
                fetch_offset: wanted.offset.0,
                last_fetched_epoch: wanted.last_epoch.0,
                log_start_offset: wanted.log_start.0,
                partition_max_bytes: bytes_max,
                ..FetchPartition::default()
            };
            match topics.last_mut() {
                Some((last, partitions)) if last == topic => partitions.push(partition),
                _ => topics.push((*topic, vec![partition])),
            }
        }
        let mut forgotten: BTreeMap<TopicId, Vec<i32>> = BTreeMap::new();
        for (topic, index) in self.told.keys().filter(|key| !wanted.contains_key(*key)) {
            forgotten.entry(*topic).or_default().push(index.0);
        }
        self.told = wanted.iter().map(|(key, (_, wanted))| (*key, *wanted)).collect();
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

    /// Handles the session id of a response; 0 means that the leader keeps no session.
    fn on_answer(&mut self, id: i32) {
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
    fn on_records(&mut self, key: Key) {
        if self.id == 0 {
            self.served.insert(key, self.turn);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Uuid;

    use super::*;

    #[test]
    fn without_a_session_every_partition_comes_first_in_its_turn() {
        let keys = [(Uuid::ZERO, 0), (Uuid::ZERO, 1), (Uuid::ONE, 0)];
        let keys = keys.map(|(topic, index)| (TopicId(topic), PartitionIndex(index)));
        let (epoch, offset) = (LeaderEpoch(0), Offset(0));
        let start = Wanted { leader_epoch: epoch, offset, last_epoch: epoch, log_start: offset };
        let wanted = BTreeMap::from(keys.map(|key| (key, ((), start))));
        let mut session = Session::default();
        for expected in keys.into_iter().cycle().take(7) {
            let request = session.request(&wanted, 1000);
            assert_eq!(request.topics.iter().map(|topic| topic.partitions.len()).sum::<usize>(), keys.len());
            let topic = request.topics.iter().next().unwrap();
            let first = (TopicId(topic.topic_id), PartitionIndex(topic.partitions.iter().next().unwrap().partition));
            assert_eq!(first, expected);
            session.on_answer(0);
            session.on_records(first);
        }
    }
}
