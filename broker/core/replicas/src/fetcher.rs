//! Replicates partitions from their leaders. [`lanes`] spreads them over several connections to each leader, and each
//! lane has one [`Fetcher`].
//!
//! The cost of a round depends on the partitions that changed: a fetcher checks those that the metadata or the last
//! response named, and its [`session`] sends only new positions. [`crate::partition`] decides what to fetch, and
//! appends what arrives.

mod lanes;
mod offsets;
mod pointers;
mod receive;
mod seat;
mod session;
mod size;
mod width;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};

use ottla_config::memory::Part;
use ottla_peers::network::Address;
use ottla_peers::{PeerError, Peers, accepted};
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, PartitionIndex, TopicId};
use ottla_waiting::{BoxFuture, Lock, MaybeReady, before, wake_together};
use ottla_wire::fetch_request::{LoadPartition, ReplicaState};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

pub(crate) use self::lanes::Fetchers;
use self::lanes::{Lane, Mailbox, Traffic};
pub(crate) use self::offsets::ask_leader;
use self::seat::Claim;
pub(crate) use self::seat::Seat;
use self::session::Session;
use self::size::FetchSize;
use self::width::{Payload, Width};
use crate::load::LOADS_MAX;
use crate::partition::{Partition, Phase, Wanted};
use crate::replicas::Replicas;

/// The polling interval while there is nothing to fetch.
const IDLE: Duration = Duration::from_millis(50);

/// The longest wait of a fetch while its lane takes over a partition. Producers wait that long at most, once.
const HANDOVER_WAIT: Duration = Duration::from_millis(5);

/// The longest wait of a fetch while a disk thread opens or works on a partition, which can only rejoin with the next one.
const TAKING_WAIT: Duration = Duration::from_millis(20);

/// How often idle partitions are checked, and how many at a time. That finds the changes that neither the leader nor the
/// metadata causes: a failed directory, or a log start that retention has moved.
const PATROL_INTERVAL: Duration = Duration::from_millis(500);
const PATROL_PARTITIONS: usize = 64;

/// The longest time that a lane waits for its records to be appended.
const DISK_WAIT_MAX: Duration = Duration::from_millis(100);

/// Upper limit for `replica.fetch.backoff.ms`. Its default of one second would delay followers of a restarted leader.
const BACKOFF_MAX: Duration = Duration::from_millis(200);

/// The first pause of a partition after an error, which then doubles. A new leader refuses fetches until it has
/// replayed the same metadata as its follower, and that usually takes a few milliseconds.
const BACKOFF_MIN: Duration = Duration::from_millis(10);

/// How long after the end of a pause the next error still doubles it.
const BACKOFF_MEMORY: Duration = Duration::from_secs(1);

/// The interval at which the leader is asked for each partition's load. A new leader has missed at most this much of it.
const LOADS_INTERVAL: Duration = Duration::from_secs(15);

type Key = (TopicId, PartitionIndex);

/// The task of one lane.
struct Fetcher {
    replicas: Arc<Replicas>,
    lane: Lane,
    mailbox: Arc<Lock<Mailbox>>,
    /// Holds the lane's own connection.
    peers: Peers,
    session: Session,
    size: FetchSize,
    /// Set if the lane is adaptive.
    width: Option<Width>,
    /// The partitions that are fetched, with their positions. Only a response of the leader moves the end of a log.
    wanted: BTreeMap<Key, (Arc<Partition>, Wanted)>,
    /// The partitions that are checked before the next fetch: they have changed, or cannot be fetched now.
    unsettled: BTreeMap<Key, Arc<Partition>>,
    /// The responses that disk threads are applying. Each results in whether its partition is healthy.
    taking: BTreeMap<Key, BoxFuture<bool>>,
    /// The partitions that the last response found out of range, without naming the leader's log start.
    out_of_range: Vec<Key>,
    /// The end and the length of each partition's recent pause after an error.
    pauses: BTreeMap<Key, (Instant, Duration)>,
    /// Where and when the next patrol starts.
    patrol: (Bound<Key>, Instant),
    /// The partitions whose load the next fetches ask for, and when all are due again.
    loads: (BTreeSet<Key>, Instant),
    /// Until when the lane accepts no pointers.
    bytes_until: Instant,
}

impl Fetcher {
    fn new(replicas: Arc<Replicas>, lane: Lane, mailbox: Arc<Lock<Mailbox>>, session_id: i32) -> Fetcher {
        Fetcher {
            peers: replicas.env.peers.another(),
            size: FetchSize::new(&replicas.fetchers.growth),
            width: lane
                .is_adaptive
                .then(|| Width::new(replicas.fetchers.wide_until(lane.leader, lane.traffic), replicas.lanes_max())),
            replicas,
            lane,
            mailbox,
            session: Session::replacing(session_id),
            wanted: BTreeMap::new(),
            unsettled: BTreeMap::new(),
            taking: BTreeMap::new(),
            out_of_range: Vec::new(),
            pauses: BTreeMap::new(),
            patrol: (Bound::Unbounded, Instant::default()),
            loads: (BTreeSet::new(), Instant::default()),
            bytes_until: Instant::default(),
        }
    }

    /// Replicates until the lane has no partitions.
    async fn run(mut self) {
        loop {
            self.collect_changes();
            self.follow_width();
            let due = self.check_unsettled();
            if self.wanted.is_empty() && self.unsettled.is_empty() && self.try_end() {
                return self.set_unanswered(false);
            }
            let view = &self.replicas.env.view;
            // The leader needs the broker epoch to detect that this follower restarted and may have lost records.
            let registered = view.address_of(self.lane.leader).zip(view.broker_epoch());
            let Some((address, epoch)) = registered.filter(|_| !self.wanted.is_empty()) else {
                self.replicas.env.disks.sleep(due.min(IDLE)).await;
                continue;
            };
            if let Err(error) = self.fetch_once(&address, epoch, due).await {
                tracing::debug!(leader = self.lane.leader.0, "copy partitions: {error}");
                self.session = Session::replacing(self.session.id);
                self.size.reset();
                self.replicas.env.disks.sleep(self.backoff()).await;
            }
        }
    }

    fn try_end(&self) -> bool {
        self.mailbox.with(|mailbox| {
            mailbox.ended_session = mailbox.changed.is_empty().then_some(self.session.id);
            mailbox.ended_session.is_some()
        })
    }

    /// Marks the partitions as unsettled whose position or lane may have changed, and collects finished disk work.
    fn collect_changes(&mut self) {
        let now = self.now();
        if self.session.is_new() {
            self.unsettled.extend(self.wanted.iter().map(|(key, (partition, _))| (*key, Arc::clone(partition))));
        } else if self.patrol.1 <= now {
            let mut idle = self.wanted.range((self.patrol.0, Bound::Unbounded));
            self.unsettled.extend(idle.by_ref().take(PATROL_PARTITIONS).map(|(key, (one, _))| (*key, Arc::clone(one))));
            self.patrol =
                (idle.next().map_or(Bound::Unbounded, |(key, _)| Bound::Included(*key)), now + PATROL_INTERVAL);
        }
        // These come last, because a key may have a new replica.
        let changed = self.mailbox.with(|mailbox| std::mem::take(&mut mailbox.changed));
        self.loads.0.extend(changed.keys());
        self.unsettled.extend(changed);
        self.pauses.retain(|_, (until, _)| now < *until + BACKOFF_MEMORY);
        for (key, mut taking) in std::mem::take(&mut self.taking) {
            match taking.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(is_healthy) => self.pause_unless(is_healthy, key),
                Poll::Pending => drop(self.taking.insert(key, taking)),
            }
        }
    }

    /// Updates what to fetch for the unsettled partitions. Returns how soon the remaining ones must be checked again.
    fn check_unsettled(&mut self) -> Duration {
        let (now, mut due) = (self.now(), Duration::MAX);
        self.unsettled.retain(|key, partition| {
            let claim = partition.seat.claim(self.lane);
            let paused = self.pauses.get(key).filter(|(until, _)| now < *until).map(|(until, _)| until.since(now));
            let (wanted, delay) = match claim {
                Claim::Denied => (None, None),
                Claim::Arriving => (None, Some(HANDOVER_WAIT)),
                _ if partition.is_taking() || partition.status().phase == Phase::Opening => (None, Some(TAKING_WAIT)),
                _ if paused.is_some() => (None, paused),
                Claim::Granted(epoch) | Claim::Leaving(epoch) => {
                    // A replica that is being deleted must not fetch in the new epoch, or its leader would count on its log.
                    let wanted = partition.wanted(self.lane.leader).filter(|wanted| wanted.leader_epoch == epoch);
                    let pause = wanted.and_then(|_| self.replicas.throttle_pause(partition, now));
                    if pause.is_some() {
                        self.size.reset(); // larger responses would only make the bursts larger
                    }
                    (wanted.filter(|_| pause.is_none()), pause)
                }
            };
            let is_storing = wanted.is_some_and(|wanted| self.replicas.store_start(partition, wanted.log_start));
            due = due.min(delay.or(is_storing.then_some(TAKING_WAIT)).unwrap_or(due));
            let former = match wanted {
                Some(wanted) => self.wanted.insert(*key, (Arc::clone(partition), wanted)),
                None => self.wanted.remove(key),
            };
            if wanted.is_some() || former.is_some() {
                self.session.checked.insert(*key);
            }
            is_storing || !matches!((claim, wanted), (Claim::Denied, _) | (Claim::Granted(_), Some(_)))
        });
        due
    }

    /// Sends one fetch, and appends what arrives.
    async fn fetch_once(&mut self, from: &Address, epoch: BrokerEpoch, wait_max: Duration) -> Result<(), PeerError> {
        let loads_of = self.due_loads().into();
        let (replication, identity) = (self.replicas.env.view.config().replication, &self.replicas.env.view.identity);
        let (partition_max, response_max) = self.size.limits(&replication);
        let budget = self.replicas.env.view.usage(Part::Replication).budget();
        let response_max = response_max.min(self.size.share(&self.replicas.env.view.config(), budget));
        let bytes = |bytes: u32| i32::try_from(bytes).unwrap_or(i32::MAX);
        let request = FetchRequest {
            cluster_id: Some(identity.cluster_id.clone().into()),
            replica_state: ReplicaState { replica_id: identity.node_id.0, replica_epoch: epoch.0 },
            max_wait_ms: i32::try_from(wait_max.min(replication.fetch_wait_max).as_millis()).unwrap_or(i32::MAX),
            min_bytes: bytes(replication.fetch_bytes_min),
            max_bytes: bytes(response_max.min(self.step_of_moves())),
            include_held: self.lane.traffic != Traffic::CatchUp,
            loads_of,
            include_removals: true,
            accepts_pointers: self.accepts_pointers(),
            wants_commits: self.lane.traffic == Traffic::Diskless
                || self.replicas.has_rack_consumers.load(Ordering::Relaxed),
            ..self.session.request(&self.wanted, bytes(partition_max))
        };
        let sent = self.now();
        self.set_unanswered(true);
        let answer = self.peers.send(from, &request, replication.socket_timeout).await?;
        let elapsed = self.now().since(sent);
        let _charge = self.replicas.env.view.usage(Part::Replication).charge(answer.bytes());
        let response: FetchResponse<'_> = answer.read()?;
        accepted(response.error_code).map_err(PeerError::Refused)?;
        self.set_unanswered(false);
        self.session.on_answer(response.session_id);
        self.replicas.inherit_loads(&response);
        let downloaded = self.download(&response).await;
        let (appending, payload) = wake_together(|| self.take_response(&response, &downloaded));
        // A response has only whole batches, so it can be full at just over half of a limit.
        let is_full =
            partition_max as usize <= 2 * payload.partition_bytes_max || response_max as usize <= 2 * payload.bytes;
        // Apache Kafka does not tell how long it has waited for records, so then only the appends count as the time of a copy.
        let held = u64::try_from(response.held_micros).ok().map(Duration::from_micros);
        self.size.on_round_trip(elapsed.saturating_sub(held.unwrap_or_default()), self.wanted.len());
        self.size.on_response(elapsed, is_full);
        if let Some(width) = &mut self.width {
            width.on_response(payload, is_full, sent + elapsed);
        }
        self.wait_for(appending).await;
        if 0 < payload.bytes && matches!(self.lane.traffic, Traffic::InSync | Traffic::Synced) {
            self.replicas.moves.copies.record(self.now().since(sent).saturating_sub(held.unwrap_or(elapsed)));
        }
        self.restart_out_of_range().await
    }

    /// Passes a response to its partitions. Returns those whose records a disk thread is appending.
    fn take_response(
        &mut self,
        response: &FetchResponse<'_>,
        downloaded: &BTreeMap<Key, Vec<u8>>,
    ) -> (Vec<Key>, Payload) {
        let now = self.replicas.env.now();
        let mut appending = Vec::new();
        let mut payload = Payload::default();
        for topic in &response.responses {
            for mut received in &topic.partitions {
                let key = (TopicId(topic.topic_id), PartitionIndex(received.partition_index));
                let Some((partition, asked)) = self.wanted.get(&key) else { continue };
                self.unsettled.insert(key, Arc::clone(partition));
                let length = received.records.as_ref().map_or(0, Records::len);
                payload.add_partition(length);
                if let Some(records) = downloaded.get(&key) {
                    received.records = Some(Records::Bytes(records));
                }
                if 0 < length || downloaded.contains_key(&key) {
                    self.session.on_records(key);
                }
                if received.error_code == ErrorCode::OffsetOutOfRange.code() && received.log_start_offset < 0 {
                    self.out_of_range.push(key);
                }
                match self.replicas.take(partition, *asked, &received, now) {
                    MaybeReady::Now(is_healthy) => self.pause_unless(is_healthy, key),
                    MaybeReady::Later(taking) => {
                        self.taking.insert(key, taking);
                        // The lane does not wait for a truncation.
                        appending
                            .extend((received.error_code == 0 && received.diverging_epoch.epoch < 0).then_some(key));
                    }
                }
            }
        }
        (appending, payload)
    }

    /// Takes the partitions whose load the next fetch asks for: those that have joined the lane, and regularly all.
    fn due_loads(&mut self) -> Vec<LoadPartition> {
        let now = self.now();
        if self.loads.0.is_empty() && self.loads.1 <= now {
            self.loads = (self.wanted.keys().copied().collect(), now + LOADS_INTERVAL);
        }
        let due = std::iter::from_fn(|| self.loads.0.pop_first()).take(LOADS_MAX);
        due.map(|(topic, index)| LoadPartition { topic_id: topic.0, partition: index.0 }).collect()
    }

    /// Returns the most to ask for, so that moves arrive evenly. A leader sends in small steps only if its own rate is used up.
    fn step_of_moves(&self) -> u32 {
        let throttle = &self.replicas.moves.receiving.throttle;
        let is_paced = self.lane.traffic == Traffic::CatchUp
            && throttle.is_ahead(self.now())
            && self.wanted.values().all(|(partition, _)| partition.is_throttled_move());
        if is_paced { u32::try_from(throttle.step_bytes(self.now())).unwrap_or(u32::MAX) } else { u32::MAX }
    }

    /// Waits for appends, so that the next fetch acknowledges them. A hanging disk must not stop the other disks.
    async fn wait_for(&mut self, appending: Vec<Key>) {
        let mut timeout = None;
        for key in appending {
            let Some(taking) = self.taking.get_mut(&key) else { continue };
            let timeout = timeout.get_or_insert_with(|| self.replicas.env.disks.sleep(DISK_WAIT_MAX));
            let Some(is_healthy) = before(timeout, taking).await else { return };
            self.taking.remove(&key);
            self.pause_unless(is_healthy, key);
        }
    }

    /// Pauses the replication of a partition after an error.
    fn pause_unless(&mut self, is_healthy: bool, key: Key) {
        if !is_healthy {
            let pause = self.pauses.get(&key).map_or(BACKOFF_MIN, |(_, last)| *last * 2).min(self.backoff());
            self.pauses.insert(key, (self.now() + pause, pause));
            self.session.repeat(key);
        }
    }

    fn backoff(&self) -> Duration {
        self.replicas.env.view.config().replication.fetch_backoff.min(BACKOFF_MAX)
    }

    fn now(&self) -> Instant {
        self.replicas.env.now().instant
    }
}
