//! Acquires records for one ShareFetch, and waits for them if there are none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_commit_log::{ReadLimits, Span};
use ottla_config::broker::delivery::DeliveryRules;
use ottla_delivery::sessions::{Member, Place, Turn};
use ottla_delivery::{Acquired, Batch, Demand};
use ottla_replicas::counts::TopicCount;
use ottla_replicas::partition::{Isolation, Outline};
use ottla_vocabulary::{Duration, Instant, Offset, Principal};
use ottla_waiting::{Disk, Inbox, MaybeReady, Priority, Ticket, before};
use ottla_wire::ErrorCode;

use crate::queue::{Queue, State};
use crate::queues::Queues;

/// How long a fetch waits for disks after its own wait time.
const READ_MAX: Duration = Duration::from_secs(5);

/// A read finds nothing if another member was faster, or if the batches were aborted. After this many such reads in a
/// row, the fetch pauses to let other requests use its thread.
const FRUITLESS_MAX: u32 = 8;
const PAUSE: Duration = Duration::from_millis(1);

/// The parameters of a ShareFetch.
#[derive(Clone, Debug)]
pub struct Fetch {
    /// The member.
    pub member: Member,
    /// The principal that new queues are charged to.
    pub user: Principal,
    /// The partitions that it may read.
    pub turn: Turn,
    /// How many records it wants.
    pub demand: Demand,
    /// The number of bytes that are worth responding with before the deadline.
    pub bytes_min: u32,
    /// The byte limit, which only the first batch may exceed.
    pub bytes_max: u32,
    /// When to stop waiting for records.
    pub deadline: Instant,
}

/// The records that a member has acquired from one partition.
#[derive(Debug)]
pub struct Delivered {
    /// Their offsets.
    pub acquired: Vec<Acquired>,
    /// The batches that contain them, and possibly others in between.
    pub span: (Disk, Span),
}

/// The partitions that have records or an error.
pub type Fetched = BTreeMap<Place, Result<Delivered, ErrorCode>>;

/// A queue that a fetch reads. Dropping it cancels its watches.
struct Source {
    queue: Arc<Queue>,
    /// The watches on the queue and on its log.
    tickets: Option<(Ticket, Ticket)>,
    /// When the fetch first found the queue loaded, and with room for more records in flight.
    ready_at: Option<Instant>,
}

/// A fetch in progress.
struct Fetching<'a> {
    queues: &'a Queues,
    /// Its limits shrink as records are acquired.
    fetch: Fetch,
    rules: DeliveryRules,
    read_deadline: Instant,
    sources: Vec<Source>,
    /// Receives the positions of the sources that may have changed.
    inbox: Arc<Inbox>,
    fetched: Fetched,
}

impl Queues {
    /// Acquires records. `is_allowed` is asked before each attempt, because rights can end while the fetch waits.
    pub async fn fetch(self: &Arc<Self>, fetch: Fetch, is_allowed: impl Fn() -> bool) -> Fetched {
        let (mut sources, mut fetched) = (Vec::new(), Fetched::new());
        self.verify(&fetch.member.group, &fetch.turn.added).await;
        for place in &fetch.turn.places {
            match self.open(&fetch.member.group, *place, &fetch.user) {
                Ok(queue) => sources.push(Source { queue, tickets: None, ready_at: None }),
                Err(code) => drop(fetched.insert(*place, Err(code))),
            }
        }
        if fetch.demand.records_max <= 0 || fetch.bytes_max == 0 {
            return fetched;
        }
        let _waiting = Arc::clone(&self.fetches);
        let rules = self.rules(&fetch.member.group);
        let read_deadline = fetch.deadline.max(self.now()) + READ_MAX;
        let inbox = Arc::default();
        Fetching { queues: self, fetch, rules, read_deadline, sources, inbox, fetched }.run(is_allowed).await
    }

    /// Returns how many records a queue has memory for. The lowest priority leaves its user room to open further queues.
    fn affordable(&self, state: &State) -> i64 {
        // Records in flight become saved state, which outlives its queue and cannot be refused.
        let room = if self.pool.is_part_exceeded() { 0 } else { self.pool.room(&state.lease, Priority::Creation) };
        state.window.affordable(room)
    }
}

impl Fetching<'_> {
    async fn run(mut self, is_allowed: impl Fn() -> bool) -> Fetched {
        let (queues, mut fruitless) = (self.queues, 0);
        let began = queues.now();
        let mut changed: BTreeSet<usize> = (0..self.sources.len()).collect();
        // The sources with records, and their bytes, while these are too few.
        let mut waiting = BTreeMap::new();
        while is_allowed()
            && queues.sessions.with(|sessions| sessions.is_latest(&self.fetch.member, self.fetch.turn.number))
        {
            let is_late = self.fetch.deadline <= queues.now();
            for index in std::mem::take(&mut changed) {
                let bytes = if self.fetch.bytes_min <= 1 { 1 } else { self.available_bytes(index).await };
                waiting.insert(index, u64::from(bytes));
            }
            if is_late || u64::from(self.fetch.bytes_min) <= waiting.values().sum() {
                for index in std::mem::take(&mut waiting).into_keys() {
                    if self.acquire(index).await {
                        changed.insert(index);
                    }
                }
            }
            let has_moved = self.fetched.values().any(|one| matches!(one, Err(ErrorCode::NotLeaderOrFollower)));
            if self.fetch.demand.has_records || has_moved || self.fetched.len() == self.fetch.turn.places.len() {
                break;
            }
            fruitless += 1;
            if changed.is_empty() || FRUITLESS_MAX <= fruitless {
                if is_late {
                    break;
                } else if changed.is_empty() {
                    before(queues.disks.runtime().sleep_until(self.fetch.deadline), self.inbox.changed()).await;
                } else {
                    queues.disks.sleep(PAUSE).await;
                }
                fruitless = 0;
            }
            changed.extend(self.inbox.take().into_iter().map(|key| key as usize));
        }
        self.measure(began);
        self.fetched
    }

    /// Counts the fetch when it ends.
    fn measure(&self, began: Instant) {
        let Queues { replicas, counts, .. } = self.queues;
        let now = self.queues.now();
        replicas.count_topics(TopicCount::ShareFetches, self.fetch.turn.places.iter().copied());
        let failed = self.fetched.iter().filter(|(_, result)| result.is_err());
        replicas.count_topics(TopicCount::FailedShareFetches, failed.map(|(place, _)| *place));
        if self.fetch.deadline <= now && (began < self.fetch.deadline || !self.fetch.demand.has_records) {
            counts.with(|counts| counts.expired_fetches += 1);
        }
        let Some(meters) = self.sources.iter().find_map(|source| source.queue.meters.as_ref()) else { return };
        let ready = || self.sources.iter().filter_map(|source| source.ready_at);
        meters.group.ready_percent.record_value((100 * ready().count() / self.fetch.turn.places.len()) as u64, now);
        meters.group.until_ready.record(began, ready().min().unwrap_or(now));
    }

    /// Returns roughly how many bytes a source could deliver.
    async fn available_bytes(&mut self, index: usize) -> u32 {
        let Some((_, Outline { span, .. })) = self.read(index, 1).await else { return 0 };
        if span.has_more { u32::MAX } else { span.length }
    }

    /// Acquires records from a source. Returns whether it had batches, but no records to deliver in them.
    async fn acquire(&mut self, index: usize) -> bool {
        let began = self.queues.now();
        let Some((from, outline)) = self.read(index, self.fetch.demand.records_max).await else { return false };
        let batches =
            outline.batches.iter().map(|batch| Batch { offsets: batch.offsets.clone(), is_visible: batch.is_visible });
        let (batches, queue, now) = (batches.collect::<Vec<_>>(), &self.sources[index].queue, self.queues.now());
        let mut demand = self.fetch.demand.clone();
        if self.queues.pool.is_limited() {
            let affordable = queue.state.read(|state| self.queues.affordable(state));
            demand.records_max = demand.records_max.min(affordable);
            demand.is_strict |= batches.last().is_some_and(|last| affordable < last.offsets.end - from.0);
        }
        let acquired = queue.change(&self.rules, |window| window.acquire(from, &batches, &demand, &self.rules, now));
        if let Some(meters) = &queue.meters {
            meters.on_acquired(&acquired, began, self.queues.now());
        }
        let (Some(first), Some(last)) = (acquired.first(), acquired.last()) else { return true };
        let span = outline.into_span(&(first.offsets.start..last.offsets.end));
        queue.partition.on_delivered(span.length);
        self.fetch.demand.records_max -= acquired.iter().map(|one| one.offsets.end - one.offsets.start).sum::<i64>();
        if first.is_suspect(&self.rules) {
            self.fetch.demand.records_max = 0;
        }
        self.fetch.bytes_max = self.fetch.bytes_max.saturating_sub(span.length);
        self.fetched.insert(queue.place, Ok(Delivered { acquired, span: (queue.partition.disk(), span) }));
        self.fetch.demand.has_records = true;
        false
    }

    /// Outlines the batches with the next available records of a source, and returns the offset of the first.
    async fn read(&mut self, index: usize, records: i64) -> Option<(Offset, Outline)> {
        if records <= 0 || self.fetch.bytes_max == 0 {
            return None;
        }
        match self.try_read(index, records).await {
            Ok(found) => found,
            // The start of the log has just moved, or its end was lost in an unclean election.
            Err(ErrorCode::OffsetOutOfRange) => None,
            // The records have just been offloaded. The next attempt finds them.
            Err(ErrorCode::OffsetMovedToTieredStorage) => None,
            Err(code) => {
                self.fetched.insert(self.sources[index].queue.place, Err(code));
                None
            }
        }
    }

    async fn try_read(&mut self, index: usize, records: i64) -> Result<Option<(Offset, Outline)>, ErrorCode> {
        let (source, rules, disks) = (&mut self.sources[index], &self.rules, &self.queues.disks);
        source.unwatch();
        let queue = &source.queue;
        let isolation = if rules.reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
        // Taken first, so that no later change is missed.
        let (start, seen) = queue.state.read_and_mark(|state, _| state.is_loaded.then(|| state.window.start()));
        let readable = queue.readable(isolation)?;
        let (inbox, key) = (&self.inbox, index as u32);
        source.tickets =
            Some((queue.state.watch(seen, inbox, key), queue.partition.watch_readable(readable.seen, inbox, key)));
        let Some(start) = start else { return Ok(None) };
        if start < readable.offsets.start {
            queue.change(rules, |window| window.on_log_start(readable.offsets.start));
        }
        let wanted = queue.state.read(|state| state.window.wanted(records.min(self.queues.affordable(state)), rules));
        if wanted.is_some() && source.ready_at.is_none() {
            source.ready_at = Some(disks.runtime().now().instant);
        }
        let Some(wanted) = wanted.filter(|wanted| wanted.start < readable.offsets.end.0) else { return Ok(None) };
        let from = Offset(wanted.start);
        let limits = ReadLimits {
            upper_bound: readable.offsets.end,
            bytes_max: self.fetch.bytes_max,
            at_least_one: !self.fetch.demand.has_records,
        };
        if queue.partition.is_offloaded(from) {
            let outline = queue.partition.outline_offloaded(wanted, isolation, limits, (inbox, key))?;
            return Ok(outline.map(|outline| (from, outline)));
        }
        let outline = match queue.partition.soon(disks, move |partition| partition.outline(wanted, isolation, limits)) {
            MaybeReady::Now(outline) => outline?,
            // The locks of acquired records are running, so these do not wait for another disk.
            MaybeReady::Later(_) if self.fetch.demand.has_records => None,
            MaybeReady::Later(later) => {
                before(disks.runtime().sleep_until(self.read_deadline), later).await.unwrap_or(Ok(None))?
            }
        };
        Ok(outline.map(|outline| (from, outline)))
    }
}

impl Source {
    fn unwatch(&mut self) {
        if let Some((of_queue, of_log)) = self.tickets.take() {
            self.queue.state.unwatch(of_queue);
            self.queue.partition.unwatch_readable(of_log);
        }
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        self.unwatch();
    }
}
