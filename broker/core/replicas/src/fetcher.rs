//! Replicates partitions from their leaders. There is one task per leading broker and [`Lane`], with one fetch in flight for all its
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

use crate::partition::{Copied, Lane, Partition, Wanted};
use crate::replicas::Replicas;

/// The fetchers, by leader and lane.
#[derive(Debug)]
pub(crate) struct Fetchers(Lock<BTreeMap<(NodeId, Lane), Fetcher>>);

#[derive(Clone, Copy, Debug)]
enum Fetcher {
    Running,
    /// The next task replaces this session, so that the leader does not collect one for each move.
    Ended {
        session_id: i32,
    },
}

impl Fetchers {
    pub(crate) const fn new() -> Fetchers {
        Fetchers(Lock::new(ranks::TABLE, BTreeMap::new()))
    }
}

type Key = (TopicId, PartitionIndex);

/// The partitions of one lane that one broker leads.
#[derive(Debug)]
struct Followed<F: Files> {
    leader: NodeId,
    lane: Lane,
    /// Those that are fetched, with their positions. Only a response of the leader moves the end of a log.
    wanted: BTreeMap<Key, (Arc<Partition<F>>, Wanted)>,
    /// Those that are checked before the next fetch: they were in the last response, or cannot be fetched now.
    unsettled: BTreeMap<Key, Arc<Partition<F>>>,
    /// The end of the image at the last scan of all local partitions, and its time.
    scanned: (Offset, Instant),
    /// How soon an unsettled partition must be checked again, because it waits for a throttle or the other lane.
    due: Option<Duration>,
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
    /// Starts a task for each leader and lane that has a replica here, unless one is already running.
    pub fn start_fetchers(self: &Arc<Self>) {
        let own = self.view.identity.node_id;
        let mut needed = BTreeSet::new();
        for partition in self.all() {
            let Some(leader) = partition.status().role.leader.filter(|leader| *leader != own) else { continue };
            let lanes = [Lane::Main, Lane::Moves].into_iter().filter(|lane| partition.belongs_to(leader, *lane));
            needed.extend(lanes.map(|lane| (leader, lane)));
        }
        for (leader, lane) in needed {
            let id = match self.fetchers.0.with(|fetchers| fetchers.insert((leader, lane), Fetcher::Running)) {
                Some(Fetcher::Running) => continue,
                Some(Fetcher::Ended { session_id }) => session_id,
                None => 0,
            };
            let session = Session { id, ..Session::default() };
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).replicate_from(leader, lane, session)));
        }
    }

    /// Replicates from one broker until it leads no partition of the lane.
    async fn replicate_from(self: Arc<Self>, leader: NodeId, lane: Lane, mut session: Session) {
        let (scanned, wanted, unsettled) = ((Offset::NONE, Instant::default()), BTreeMap::new(), BTreeMap::new());
        let mut followed = Followed { leader, lane, wanted, unsettled, scanned, due: None };
        loop {
            self.scan_if_due(&mut followed, &mut session);
            self.check_unsettled(&mut followed, &mut session);
            if followed.wanted.is_empty() && followed.due.is_none() && session.paused_until.is_empty() {
                let is_over = self.fetchers.0.with(|fetchers| {
                    let is_over = !self.all().iter().any(|one| one.belongs_to(leader, lane));
                    if is_over {
                        fetchers.insert((leader, lane), Fetcher::Ended { session_id: session.id });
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
                    self.disks.sleep(followed.due.map_or(IDLE, |due| due.min(IDLE))).await;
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
    fn scan_if_due(&self, followed: &mut Followed<F>, session: &mut Session) {
        // The partitions reflect an image before it is published, so reading it first misses no change.
        let (image_end, now) = (self.view.image().end, self.disks.runtime().now().instant);
        let (scanned_end, scanned_at) = followed.scanned;
        if !session.told.is_empty() && scanned_end == image_end && now < scanned_at + SCAN_INTERVAL {
            return;
        }
        session.checked.extend(std::mem::take(&mut followed.wanted).into_keys());
        let led = self.by_topic().into_iter().filter(|(_, one)| one.belongs_to(followed.leader, followed.lane));
        followed.unsettled = led.map(|(topic, one)| ((topic, one.index()), one)).collect();
        followed.scanned = (image_end, now);
    }

    /// Updates what to fetch for the unsettled partitions. Those that cannot be fetched now stay unsettled.
    fn check_unsettled(&self, followed: &mut Followed<F>, session: &mut Session) {
        let (now, leader, lane) = (self.disks.runtime().now().instant, followed.leader, followed.lane);
        session.paused_until.retain(|_, until| now < *until);
        followed.due = None;
        followed.unsettled.retain(|key, partition| {
            let is_claimed = partition.claim(leader, lane);
            let wanted = partition.wanted(leader).filter(|_| !session.paused_until.contains_key(key));
            let delay = match is_claimed {
                true => wanted.and_then(|_| self.throttle_pause(partition, now)),
                false => (lane == Lane::Main && partition.belongs_to(leader, lane)).then_some(HANDOVER_WAIT),
            };
            followed.due = followed.due.into_iter().chain(delay).min();
            let wanted = wanted.filter(|_| is_claimed && delay.is_none());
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

    /// Returns how long a throttle delays the next fetch of a partition. In-sync replicas are never throttled, because
    /// producers would wait for them.
    fn throttle_pause(&self, partition: &Partition<F>, now: Instant) -> Option<Duration> {
        let is_configured = self.throttles.follower.rate().is_some()
            && partition.settings.load().throttled_from_leader.contains(partition.index())
            && !partition.has_in_sync(self.view.identity.node_id);
        let configured = is_configured.then(|| self.throttles.follower.pause(now)).flatten();
        configured.max(partition.is_throttled_move().then(|| self.moves.receiving.throttle.pause(now)).flatten())
    }

    /// Sends one fetch, and appends what arrives.
    async fn fetch_once(
        self: &Arc<Self>,
        from: &Address,
        epoch: BrokerEpoch,
        session: &mut Session,
        Followed { wanted, unsettled, due, .. }: &mut Followed<F>,
    ) -> Result<(), PeerError> {
        let config = self.view.config();
        let replication = &config.replication;
        let bytes = |bytes: u32| i32::try_from(bytes).unwrap_or(i32::MAX);
        let wait_max = due.map_or(replication.fetch_wait_max, |due| due.min(replication.fetch_wait_max));
        let request = FetchRequest {
            cluster_id: Some(self.view.identity.cluster_id.clone().into()),
            replica_state: ReplicaState { replica_id: self.view.identity.node_id.0, replica_epoch: epoch.0 },
            max_wait_ms: i32::try_from(wait_max.as_millis()).unwrap_or(i32::MAX),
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
    fn take(
        self: &Arc<Self>,
        partition: &Arc<Partition<F>>,
        asked: Wanted,
        received: &PartitionData<'_>,
    ) -> MaybeReady<bool> {
        let is_out_of_range =
            received.error_code == ErrorCode::OffsetOutOfRange.code() && 0 <= received.log_start_offset;
        if received.error_code == ErrorCode::OffsetMovedToTieredStorage.code() {
            self.skip_offloaded(partition, asked, Offset(received.log_start_offset));
        }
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
        if let Some(charged) = partition.charge_fetched(asked.offset, &copied) {
            self.moves.receiving.on_copied(records.len() as u64, charged, now.instant);
        }
        match partition.now(&self.disks, |one| one.take_copies(&asked, copied, now)) {
            Some(is_healthy) => MaybeReady::Now(is_healthy),
            None => MaybeReady::Later(partition.take_copies_later(&self.disks, asked, copied, now)),
        }
    }
}

/// The polling interval while there is nothing to fetch.
const IDLE: Duration = Duration::from_millis(50);

/// The longest wait of the main lane's fetches while it takes over a replica. Producers wait that long at most, once
/// for each move.
const HANDOVER_WAIT: Duration = Duration::from_millis(5);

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
