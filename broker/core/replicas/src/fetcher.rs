//! Replicates partitions from their leaders. There is one task per leading broker, with one fetch in flight for all its
//! partitions. It uses a fetch session (KIP-227), so a fetch names only the partitions that changed. Between scans
//! of all local partitions, only those are checked that the leader has mentioned or that could not be fetched.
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

/// The partitions that one broker leads.
#[derive(Debug)]
struct Followed<F: Files> {
    /// Those that are fetched, with their positions. Only a response of the leader moves the end of a log.
    wanted: BTreeMap<Key, (Arc<Partition<F>>, Wanted)>,
    /// Those that are checked before the next fetch: they were in the last response, or cannot be fetched now.
    unsettled: BTreeMap<Key, Arc<Partition<F>>>,
    /// The end of the image at the last scan of all local partitions, and its time.
    scanned: (Offset, Instant),
}

/// The client side of a fetch session.
#[derive(Debug, Default)]
struct Session {
    id: i32,
    epoch: i32,
    /// The fetch position of each partition in the last request.
    told: BTreeMap<Key, Wanted>,
    /// The partitions whose positions may differ from `told`.
    checked: BTreeSet<Key>,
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
        let scanned = (Offset::NONE, Instant::default());
        let mut followed = Followed { wanted: BTreeMap::new(), unsettled: BTreeMap::new(), scanned };
        loop {
            self.scan_if_due(leader, &mut followed, &mut session);
            self.check_unsettled(leader, &mut followed, &mut session);
            if followed.wanted.is_empty() && session.paused_until.is_empty() {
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
                (Some(address), Some(epoch)) if !followed.wanted.is_empty() => {
                    self.fetch_once(&address, epoch, &mut session, &mut followed).await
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

    /// Marks all partitions of a leader as unsettled: for a full fetch, after new metadata, and periodically.
    fn scan_if_due(&self, leader: NodeId, followed: &mut Followed<F>, session: &mut Session) {
        // The partitions reflect an image before it is published, so reading it first misses no change.
        let (image_end, now) = (self.view.image().end, self.disks.runtime().now().instant);
        let (scanned_end, scanned_at) = followed.scanned;
        if !session.told.is_empty() && scanned_end == image_end && now < scanned_at + SCAN_INTERVAL {
            return;
        }
        session.checked.extend(std::mem::take(&mut followed.wanted).into_keys());
        let led = self.by_topic().into_iter().filter(|(_, one)| one.status().role.leader == Some(leader));
        followed.unsettled = led.map(|(topic, one)| ((topic, one.index()), one)).collect();
        followed.scanned = (image_end, now);
    }

    /// Updates what to fetch for the unsettled partitions. Those that cannot be fetched now stay unsettled.
    fn check_unsettled(&self, leader: NodeId, followed: &mut Followed<F>, session: &mut Session) {
        let (now, own) = (self.disks.runtime().now().instant, self.view.identity.node_id);
        session.paused_until.retain(|_, until| now < *until);
        let is_throttled = self.throttles.follower.is_exceeded(now);
        // In-sync replicas are never throttled, because producers would wait for them.
        let must_wait = |one: &Partition<F>| {
            is_throttled && one.settings.load().throttled_from_leader.contains(one.index()) && !one.has_in_sync(own)
        };
        followed.unsettled.retain(|key, partition| {
            let wanted = partition.wanted(leader);
            let wanted = wanted.filter(|_| !session.paused_until.contains_key(key) && !must_wait(partition));
            let former = match wanted {
                Some(wanted) => followed.wanted.insert(*key, (Arc::clone(partition), wanted)),
                None => followed.wanted.remove(key),
            };
            if wanted.is_some() || former.is_some() {
                session.checked.insert(*key);
            }
            wanted.is_none()
        });
    }

    /// Sends one fetch, and appends what arrives.
    async fn fetch_once(
        self: &Arc<Self>,
        from: &Address,
        epoch: BrokerEpoch,
        session: &mut Session,
        Followed { wanted, unsettled, .. }: &mut Followed<F>,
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
            ..session.request(wanted, bytes(replication.fetch_bytes_max))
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
                unsettled.insert(key, Arc::clone(partition));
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

/// How often all local partitions are scanned without new metadata. That finds the changes that the leader does not
/// cause: a failed directory, or a log start that retention has moved.
const SCAN_INTERVAL: Duration = Duration::from_millis(500);

/// The longest time that one fetch waits for slow disks.
const DISK_WAIT_MAX: Duration = Duration::from_millis(100);

/// Upper limit for `replica.fetch.backoff.ms`. Its default of one second would delay followers of a restarted leader.
const BACKOFF_MAX: Duration = Duration::from_millis(200);

impl Session {
    /// Builds the next request from the checked partitions that have changed. For a new session, that is all of them.
    fn request<P>(&mut self, wanted: &BTreeMap<Key, (P, Wanted)>, bytes_max: i32) -> FetchRequest<'static> {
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
                fetch_offset: wanted.offset.0,
                last_fetched_epoch: wanted.last_epoch.0,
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
        let start = Wanted { leader_epoch: epoch, offset, last_epoch: epoch, log_start: offset };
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
