//! The share sessions and the queues of a node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ottla_config::broker::delivery::DeliveryRules;
use ottla_config::memory::Part;
use ottla_controller::ControllerThread;
use ottla_coordinators::{Pool, ShareStates};
use ottla_delivery::Acknowledgements;
use ottla_delivery::sessions::{Connection, Member, Place, Sessions};
use ottla_metadata::decide::Refusal;
use ottla_metadata::image::features::SHARE_VERSION;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_replicas::partition::Isolation;
use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::{BoxFuture, Charge, Disks, Lock, Priority, Timer, all, before, ranks};
use ottla_wire::ErrorCode;

use crate::queue::Queue;

/// How long an acknowledgement waits to be saved. This covers an election, and ends before clients time out.
const SAVE_MAX: Duration = Duration::from_secs(20);

/// How long a member's first fetch waits to learn whether a queue is outdated.
const VERIFY_MAX: Duration = Duration::from_secs(3);

/// The memory of the queues that wait for their state. Until then, nothing shows that their groups exist.
const LOADING_BYTES_MAX: usize = 64 << 20;

/// The shares of queues and of sessions in their budget. The share coordinators use the rest.
const QUEUES_PERCENT: u64 = 50;
const SESSIONS_PERCENT: u64 = 20;

/// The level of `share.version` that brought dead letters (KIP-1191).
const DEAD_LETTERS: i16 = 2;

/// The queues of one group.
pub(crate) type Group = BTreeMap<Place, Arc<Queue>>;

/// The part of share groups that runs on the leaders of their partitions.
pub struct Queues {
    pub(crate) view: Arc<ClusterView>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) controller: Arc<ControllerThread>,
    pub(crate) states: ShareStates,
    pub(crate) peers: Peers,
    pub(crate) disks: Disks,
    /// The sessions of the members.
    pub sessions: Lock<Sessions>,
    sessions_charge: Lock<Charge>,
    pub(crate) pool: Pool,
    groups: Lock<BTreeMap<Arc<str>, Group>>,
    pub(crate) counts: Lock<QueueMetrics>,
    pub(crate) loading_bytes: AtomicUsize,
    /// The time that queues take to load their state.
    pub loads: Timer,
    /// Each queue with meters holds a clone.
    pub(crate) metered_places: Arc<()>,
    /// Each fetch in progress holds a clone.
    pub(crate) fetches: Arc<()>,
}

/// The figures of a node's queues.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueMetrics {
    /// The open sessions.
    pub sessions: usize,
    /// The partitions in these sessions.
    pub partitions: usize,
    /// The sessions that have ended with their connections, or have made room for others.
    pub evictions: u64,
    /// The fetches that are waiting.
    pub waiting_fetches: usize,
    /// The fetches that have waited until their deadline.
    pub expired_fetches: u64,
    /// The records that are locked now.
    pub locks: i64,
    /// The locks that have expired.
    pub expired: u64,
    /// The acknowledged records, by the protocol's acknowledge type.
    pub acknowledged: [u64; 5],
    /// The dead letters that were written.
    pub dead_letters: u64,
    /// The failed records that got no dead letter, because their group's topic cannot take them.
    pub dead_letters_dropped: u64,
    /// The attempts to write dead letters that failed and will be repeated.
    pub dead_letter_retries: u64,
}

impl core::fmt::Debug for Queues {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Queues").finish_non_exhaustive()
    }
}

impl Queues {
    /// Creates the queues of a node without sessions.
    pub fn new(
        view: Arc<ClusterView>,
        replicas: Arc<Replicas>,
        controller: Arc<ControllerThread>,
        states: ShareStates,
        peers: Peers,
        disks: Disks,
    ) -> Queues {
        let sessions_bytes = view.config().memory_budget(Part::Queues) / 100 * SESSIONS_PERCENT;
        let sessions = Lock::new(ranks::TABLE, Sessions::new(sessions_bytes as usize));
        let sessions_charge = Lock::new(ranks::PUBLISHED_STATE, view.usage(Part::Queues).charge(0));
        let pool = Pool::new(&view, Part::Queues, QUEUES_PERCENT);
        let groups = Lock::new(ranks::TABLE, BTreeMap::new());
        let counts = Lock::new(ranks::TABLE, QueueMetrics::default());
        Queues {
            view,
            replicas,
            controller,
            states,
            peers,
            disks,
            sessions,
            sessions_charge,
            pool,
            groups,
            counts,
            loading_bytes: AtomicUsize::new(0),
            loads: Timer::default(),
            metered_places: Arc::default(),
            fetches: Arc::default(),
        }
    }

    /// Returns the current settings of a group.
    pub fn rules(&self, group: &str) -> DeliveryRules {
        let image = self.view.image();
        let own = image.configs.get(&Resource::new(ResourceType::GROUP, group));
        let mut rules = self.view.config().delivery.rules(|name| own?.get(name).map(String::as_str));
        rules.dead_letter_topic.take_if(|_| image.features.level(SHARE_VERSION) < DEAD_LETTERS);
        rules
    }

    /// Applies acknowledgements at once. The returned future completes when they are durable.
    ///
    /// # Errors
    /// When the partition is not led here, or the member lacks one of the locks. Nothing is applied then.
    pub fn acknowledge(
        &self,
        member: &Member,
        place: Place,
        acknowledgements: &Acknowledgements,
    ) -> Result<BoxFuture<Result<(), Refusal>>, Refusal> {
        let Some(queue) = self.find(&member.group, place) else {
            let led = self.replicas.get(place.0, place.1).and_then(|found| found.readable(Isolation::ReadUncommitted));
            return Err(Refusal::of(led.err().unwrap_or(ErrorCode::UnknownTopicOrPartition)));
        };
        queue.check().map_err(Refusal::of)?;
        let (rules, now) = (self.rules(&member.group), self.now());
        let (counted, revision) = queue.change(&rules, |window| {
            (window.acknowledge(&member.id, acknowledgements, &rules, now), window.revision())
        });
        let counted = counted.map_err(|error| Refusal::new(error.code(), error.to_string()))?;
        self.counts.with(|counts| counts.acknowledged.iter_mut().zip(counted).for_each(|(total, more)| *total += more));
        let deadline = self.disks.sleep(SAVE_MAX);
        Ok(Box::pin(async move {
            let late = "The share coordinator did not save the acknowledgements in time. They may still take effect.";
            let saved = before(deadline, queue.has_saved(revision)).await;
            saved.ok_or(Refusal::new(ErrorCode::CoordinatorNotAvailable, late))?.map_err(Refusal::of)
        }))
    }

    /// Ends a member's session, and releases its locks.
    pub fn close(&self, member: &Member) {
        self.change_sessions(|sessions| sessions.close(member));
        self.release(member);
    }

    /// Ends the sessions of a closed connection, and releases their locks.
    pub fn on_closed(&self, connection: &Connection) {
        for member in self.change_sessions(|sessions| sessions.on_closed(connection)) {
            self.counts.with(|counts| counts.evictions += 1);
            self.release(&member);
        }
    }

    /// Releases the locks of the members whose sessions have made room for those of other users.
    pub fn release_evicted(&self) {
        for member in self.change_sessions(Sessions::take_evicted) {
            self.counts.with(|counts| counts.evictions += 1);
            self.release(&member);
        }
    }

    /// Changes the sessions, and counts their memory.
    fn change_sessions<T>(&self, change: impl FnOnce(&mut Sessions) -> T) -> T {
        self.sessions.with(|sessions| {
            let changed = change(sessions);
            self.sessions_charge.with(|charge| charge.resize(sessions.bytes() as u64));
            changed
        })
    }

    fn release(&self, member: &Member) {
        let rules = self.rules(&member.group);
        for queue in self.groups.with(|groups| groups.get(&member.group).cloned()).unwrap_or_default().values() {
            queue.change(&rules, |window| window.release(&member.id, &rules));
        }
    }

    /// Returns the current figures.
    pub fn metrics(&self) -> QueueMetrics {
        let (sessions, partitions) = self.sessions.with(|sessions| sessions.counts());
        let waiting_fetches = Arc::strong_count(&self.fetches) - 1;
        let locks = self.all().iter().map(|queue| queue.state.read(|state| state.window.locks())).sum();
        QueueMetrics { sessions, partitions, waiting_fetches, locks, ..self.counts.with(|counts| *counts) }
    }

    pub(crate) fn all(&self) -> Vec<Arc<Queue>> {
        self.groups.with(|groups| groups.values().flat_map(Group::values).cloned().collect())
    }

    pub(crate) fn now(&self) -> Instant {
        self.disks.runtime().now().instant
    }

    fn find(&self, group: &str, place: Place) -> Option<Arc<Queue>> {
        self.groups.with(|groups| groups.get(group)?.get(&place).cloned())
    }

    /// Saves the queues of partitions that are new to a session, which closes those that are outdated. Nobody tells a
    /// leader that an empty group was reset or deleted.
    pub(crate) async fn verify(&self, group: &str, places: &[Place]) {
        let touch = |queue: Arc<Queue>| {
            let revision = queue.state.update(|state| state.is_loaded.then(|| state.window.touch()))?;
            queue.work.put(0);
            Some(Box::pin(async move { queue.has_saved(revision).await }) as BoxFuture<_>)
        };
        let saves: Vec<_> = places.iter().filter_map(|place| touch(self.find(group, *place)?)).collect();
        if !saves.is_empty() {
            before(self.disks.sleep(VERIFY_MAX), all(saves)).await;
        }
    }

    /// Returns a queue, and starts loading it if there is no usable one.
    pub(crate) fn open(
        self: &Arc<Self>,
        group: &Arc<str>,
        place: Place,
        user: &Principal,
    ) -> Result<Arc<Queue>, ErrorCode> {
        let (partition, now) = (self.replicas.get(place.0, place.1)?, self.now());
        let (queue, is_new) = self.groups.with(|groups| {
            if let Some(known) = groups.get(group).and_then(|queues| queues.get(&place)) {
                match known.check() {
                    Ok(()) => return Ok((Arc::clone(known), false)),
                    Err(code) => known.close(code),
                }
            }
            let mut lease = self.pool.lease(Some(user));
            let fits = self.pool.grow(&mut lease, Queue::empty_bytes(group), Priority::Growth, now);
            let meters = self.new_meters(groups.get(group));
            let queue = Arc::new(Queue::new(Arc::clone(group), place, partition, lease, meters, now)?);
            if !fits || LOADING_BYTES_MAX <= self.loading_bytes.load(Ordering::Relaxed) {
                return Err(ErrorCode::UnknownTopicOrPartition); // clients retry it
            }
            self.loading_bytes.fetch_add(queue.bytes(), Ordering::Relaxed);
            groups.entry(Arc::clone(group)).or_default().insert(place, Arc::clone(&queue));
            Ok::<_, ErrorCode>((queue, true))
        })?;
        if is_new {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).keep(Arc::clone(&queue))));
        }
        queue.state.update(|state| state.used_at = now);
        Ok(queue)
    }

    /// Removes a queue from the table if a condition holds, during which no request can find it. Returns the condition.
    pub(crate) fn remove_if(&self, queue: &Arc<Queue>, condition: impl FnOnce() -> bool) -> bool {
        self.groups.with(|groups| {
            let holds = condition();
            if let Some(queues) = groups.get_mut(&queue.group)
                && holds
                && queues.get(&queue.place).is_some_and(|known| Arc::ptr_eq(known, queue))
            {
                queues.remove(&queue.place);
                if queues.is_empty() {
                    groups.remove(&queue.group);
                }
            }
            holds
        })
    }
}
