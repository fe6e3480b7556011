//! This node's end of the audit trail: logs events, and queues those that the metadata log does not have.
//!
//! The crate `node` takes them from the queue to the audit topic.
//!
//! Users share the memory of the queue, and that of the counts of recurring events, by the
//! [rule of fairness](ottla_waiting::fairness). So one user's flood costs the others no event.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_audit::{Action, Event, Kind};
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_vocabulary::{Duration, Instant, NodeId, Now, Uuid};
use ottla_waiting::{Charge, Lock, LogLimit, Rank, Tally, Usage};

const LOGGER: &str = "ottla_audit";
/// The most memory of the queue, and of the counts. Under a limit, each has an eighth of the meters' budget.
const BYTES_MAX: usize = 8 << 20;
/// The memory of one count, and that of a queued event besides its text.
const ENTRY_BYTES: usize = 48;
/// Every produce may look up its count, so the threads must not all share one lock.
const SHARDS: usize = 16;
/// The time after which repeated events are recorded again.
const PERIOD: Duration = Duration::from_secs(3600);
/// The bytes that leave the queue at once. They must fit into the queue of the smallest broker.
const PORTION_BYTES: usize = 32 << 10;
/// Stands for the user of gaps, and of the events of other brokers.
const NO_USER: u64 = 0;
/// No other lock is taken while one of these is held.
const RANK: Rank = Rank(u8::MAX);

/// The audit events of one node.
#[derive(Debug)]
pub struct Trail {
    /// The counters for metrics.
    pub meters: TrailMeters,
    node: NodeId,
    /// Keeps clients from computing names whose hashes collide.
    salt: Uuid,
    is_queued: bool,
    bytes_max: usize,
    queue: Lock<Queue>,
    counts: [Lock<Counts>; SHARDS],
    /// The dropped events that no gap has reported yet.
    unreported: AtomicU64,
    lines: LogLimit<2000>,
    warnings: LogLimit<1>,
}

/// The counters of a [`Trail`].
#[derive(Debug, Default)]
pub struct TrailMeters {
    /// The events that this broker has committed to the topic.
    pub written: AtomicU64,
    /// The events that found no room.
    pub dropped: AtomicU64,
    /// The gaps that this node has reported.
    pub gaps: AtomicU64,
}

#[derive(Debug)]
struct Queue {
    /// Each with the hash of its user.
    events: VecDeque<(u64, String)>,
    bytes: Tally<u64>,
    memory: Charge,
}

#[derive(Debug)]
struct Counts {
    /// By the hashes of the user and of the event.
    by_hash: BTreeMap<(u64, u64), u8>,
    /// The counts of each user, and one more for its entry here.
    entries: Tally<u64>,
    period_end: Instant,
    memory: Charge,
}

impl Trail {
    /// Creates the trail of a node.
    pub fn new(config: &BrokerConfig, salt: Uuid, usage: &Arc<Usage>) -> Trail {
        let counts = || Counts {
            by_hash: BTreeMap::new(),
            entries: Tally::default(),
            period_end: Instant::default(),
            memory: usage.charge(0),
        };
        let queue = Queue { events: VecDeque::new(), bytes: Tally::default(), memory: usage.charge(0) };
        Trail {
            meters: TrailMeters::default(),
            node: config.node_id,
            salt,
            // A separate controller has no credentials for the brokers' listener.
            is_queued: config.ottla.audit.has_topic() && config.roles.broker,
            bytes_max: (config.memory_budget(Part::Meters) as usize / 8).min(BYTES_MAX),
            queue: Lock::new(RANK, queue),
            counts: std::array::from_fn(|_| Lock::new(RANK, counts())),
            unreported: AtomicU64::new(0),
            lines: LogLimit::default(),
            warnings: LogLimit::default(),
        }
    }

    /// Returns whether events get a log line.
    pub fn is_logged() -> bool {
        tracing::enabled!(target: LOGGER, tracing::Level::INFO)
    }

    /// Writes an event's line. Texts are fields, which both formats escape.
    pub fn log(event: &Event, omitted_before: Option<u64>) {
        let author = event.author.as_ref();
        tracing::info!(
            target: LOGGER,
            action = event.action.name(),
            kind = event.kind.name(),
            name = event.name.as_str(),
            principal = author.map(|author| author.principal.as_str()),
            host = author.map(|author| author.address.as_str()),
            client_id = author.map(|author| author.client_id.as_str()),
            api = author.map(|author| author.api.as_str()),
            changes = event.changes_json().as_str(),
            offset = event.metadata_offset,
            omitted_before,
            "audit"
        );
    }

    /// Logs and queues an event that is no change of metadata.
    pub fn record(&self, mut event: Event, now: Instant) {
        event.node = Some(self.node.0);
        // Logins, reads and writes must not displace changes. Each gets its line, or a flood could hide one.
        let bytes_max = if event.action.is_access() {
            Trail::log(&event, None);
            self.bytes_max / 2
        } else {
            self.lines.write(now, |omitted_before| Trail::log(&event, omitted_before));
            self.bytes_max
        };
        let user = event.author.as_ref().map_or(NO_USER, |author| self.hash(&author.principal));
        if self.is_queued && !self.push(user, &event.to_json(), bytes_max) {
            self.on_dropped(now);
        }
    }

    /// Counts a user's recurring event, and returns its number in this hour. A count for which there is no room starts
    /// again, so a flood repeats events and never hides one.
    pub fn count(&self, user: impl Hash, event: impl Hash, now: Instant) -> u8 {
        let user = self.hash(user);
        let event = self.hash((user, event));
        self.counts[event as usize % SHARDS].with(|counts| {
            if counts.period_end <= now {
                counts.by_hash.clear();
                counts.entries = Tally::default();
                counts.period_end = now + PERIOD;
            }
            if let Some(count) = counts.by_hash.get_mut(&(user, event)) {
                *count = count.saturating_add(1);
                return *count;
            }
            counts.begin((user, event), self.bytes_max / ENTRY_BYTES / SHARDS);
            1
        })
    }

    /// Counts an event for which there is no room.
    fn on_dropped(&self, now: Instant) {
        self.unreported.fetch_add(1, Ordering::Relaxed);
        let count = self.meters.dropped.fetch_add(1, Ordering::Relaxed) + 1;
        self.warnings
            .write(now, |_| tracing::warn!(target: LOGGER, count, "audit events are dropped for lack of memory"));
    }

    /// Queues a gap for the events that were dropped since the last one, if there is room again.
    pub fn report_dropped(&self, now: Now) {
        let count = self.unreported.load(Ordering::Relaxed);
        if count == 0 {
            return;
        }
        let gap = Event::new(now.wall.0, Action::Gap, Kind::Cluster, "").with("events", None, Some(&count.to_string()));
        if self.push(NO_USER, &Event { node: Some(self.node.0), ..gap }.to_json(), self.bytes_max) {
            self.unreported.fetch_sub(count, Ordering::Relaxed);
            self.meters.gaps.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Records a gap for the events that an earlier process may have left in its queue.
    pub fn report_lost(&self, now: Now) {
        let gap = Event::new(now.wall.0, Action::Gap, Kind::Cluster, "").with("events", None, Some("unknown"));
        self.record(gap, now.instant);
        self.meters.gaps.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns whether every event has left the queue, or was reported as dropped.
    pub fn is_drained(&self) -> bool {
        self.queued() == 0 && self.unreported.load(Ordering::Relaxed) == 0
    }

    /// Queues another broker's events, one in each line. Returns false if they must be offered again.
    pub fn accept(&self, lines: &str) -> bool {
        self.is_queued && self.push(NO_USER, lines, self.bytes_max / 2)
    }

    /// Returns whether these lines are the oldest queued events.
    pub fn starts_with(&self, lines: &str) -> bool {
        self.queue.with(|queue| {
            let mut events = queue.events.iter();
            lines.lines().all(|line| events.next().is_some_and(|(_, event)| event == line))
        })
    }

    /// Returns the number of queued events.
    pub fn queued(&self) -> usize {
        self.queue.with(|queue| queue.events.len())
    }

    /// Returns the oldest events as JSON. They stay queued until [`Trail::remove`].
    pub fn oldest(&self) -> Vec<String> {
        self.queue.with(|queue| {
            let mut bytes = 0;
            let fits = |event: &&String| {
                bytes += event.len();
                bytes == event.len() || bytes <= PORTION_BYTES
            };
            queue.events.iter().map(|(_, event)| event).take_while(fits).cloned().collect()
        })
    }

    /// Removes the events that [`Trail::oldest`] has returned.
    pub fn remove(&self, count: usize) {
        self.queue.with(|queue| {
            for (user, event) in queue.events.drain(..count) {
                queue.bytes.replace(user, event.len() + ENTRY_BYTES, 0);
            }
            queue.events.shrink_to(2 * queue.events.len());
            queue.memory.resize(queue.bytes.total() as u64);
        });
    }

    /// Queues all lines or none. An empty queue takes any, so that a large event cannot block its sender.
    fn push(&self, user: u64, lines: &str, bytes_max: usize) -> bool {
        let bytes = lines.lines().map(|line| line.len() + ENTRY_BYTES).sum();
        self.queue.with(|queue| {
            let fits = queue.events.is_empty() || queue.bytes.has_room(&user, bytes, bytes_max);
            if fits {
                queue.events.extend(lines.lines().map(|line| (user, line.to_owned())));
                queue.bytes.add(user, bytes);
                queue.memory.resize(queue.bytes.total() as u64);
            }
            fits
        })
    }

    fn hash(&self, key: impl Hash) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.salt, key).hash(&mut hasher);
        hasher.finish()
    }
}

impl Counts {
    /// Begins a count. A user without room gives up another of its counts, or else gets none.
    fn begin(&mut self, (user, event): (u64, u64), entries_max: usize) {
        let wanted = if self.entries.of(&user) == 0 { 2 } else { 1 };
        if self.entries.has_room(&user, wanted, entries_max) {
            self.entries.add(user, wanted);
        } else {
            // The next hash is a random choice.
            let mut own = self
                .by_hash
                .range((user, event)..=(user, u64::MAX))
                .chain(self.by_hash.range((user, 0)..(user, event)));
            let Some((&forgotten, _)) = own.next() else { return };
            self.by_hash.remove(&forgotten);
        }
        self.by_hash.insert((user, event), 1);
        self.memory.resize((self.entries.total() * ENTRY_BYTES) as u64);
    }
}
