//! One coordinator: a shard with the partition that makes its state durable.
//!
//! The coordinator loads the shard, serializes access to it, and runs its timers. Each reply carries the offset up to
//! which the log must be committed, and its request waits for that.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Offset, TopicName};
use ottla_waiting::{Disk, Disks, Due, Lock, MaybeReady, Watched, Woken, Work, before, ranks};
use ottla_wire::ErrorCode;

use crate::host::Host;
use crate::load::{Entry, LoadError, Replayed, load};
use crate::metrics::CoordinatorTimers;
use crate::writer::{Answered, To, Writer, coordinator_code};

/// The delay before a failed load is retried. Clients look for another coordinator meanwhile.
const LOAD_RETRY: Duration = Duration::from_secs(10);

/// How long a request waits for the shard to be loaded, before its client is told to retry. A client retries after 100 ms, so
/// most are served sooner by waiting.
const LOAD_WAIT: Duration = Duration::from_secs(1);

/// The interface through which a coordinator drives its shard.
pub(crate) trait Hosted: Debug + Send + Sized + 'static {
    /// The state shared by all shards of this kind.
    type Context: Debug + Send + Sync + 'static;

    /// Returns an empty shard.
    fn empty(context: &Self::Context) -> Self;

    /// Applies an entry of the partition during loading.
    fn load(&mut self, entry: Entry<'_>) -> Replayed;

    /// Returns the shard's memory during loading, and frees what deleted state has left behind.
    fn measure(&mut self) -> usize;

    /// Starts the shard after the last entry.
    fn start(&mut self, writer: &Writer<'_, Self>);

    /// Returns when [`Hosted::tick`] must be called next.
    fn due(&self) -> Option<Instant>;

    /// Does the work that is due.
    fn tick(&mut self, writer: &Writer<'_, Self>);

    /// Removes the state that belongs to deleted topics.
    fn forget_topics(&mut self, _writer: &Writer<'_, Self>, _topics: &[TopicName]) {}
}

/// The limits of a coordinator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// How much of the partition is read at a time while loading.
    pub(crate) load_bytes: u32,
    /// How long a reply waits for its records to be committed.
    pub(crate) commit_timeout: Duration,
    /// The memory above which a load waits for its turn. Replay passes through every earlier state of a shard, and the
    /// peaks of several shards need not fit at once.
    large_bytes: usize,
}

/// The disks from which a large shard is being loaded. Each has its own turn, because a disk may hang.
pub(crate) type LargeLoads = Watched<BTreeSet<Disk>>;

impl Limits {
    /// Derives the limits from a part's budget, and from the key and value of the load buffer's size. A disk runs four
    /// loads at once, so their buffers take an eighth of the budget, and their small shards a quarter.
    pub(crate) fn new(
        config: &BrokerConfig,
        part: Part,
        (key, bytes): (&str, u32),
        commit_timeout: Duration,
    ) -> Limits {
        let budget = config.memory_budget(part);
        let load_bytes = if config.values.is_set(key) { bytes } else { (budget / 32).min(bytes.into()) as u32 };
        Limits { load_bytes, commit_timeout, large_bytes: (budget / 16) as usize }
    }
}

/// A coordinator of one partition.
#[derive(Debug)]
pub(crate) struct Coordinator<S: Hosted> {
    pub(crate) partition: Arc<Partition>,
    /// The leader epoch since which this node has led the partition without interruption.
    pub(crate) led_since: LeaderEpoch,
    pub(crate) disks: Disks,
    pub(crate) context: Arc<S::Context>,
    limits: Limits,
    slot: Lock<Slot<S>>,
    load_state: Watched<LoadState>,
    /// The shard's next deadline.
    due: Due,
    pub(crate) timers: Arc<CoordinatorTimers>,
}

#[derive(Debug)]
struct Slot<S> {
    /// `None` until the partition is loaded, and after the coordinator resigns.
    shard: Option<S>,
    /// Topics deleted while there was no shard. They are passed to the shard when it starts.
    deleted: BTreeSet<TopicName>,
}

/// The loading state of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoadState {
    Reading,
    Complete,
    /// The partition could not be read.
    Failed,
    /// The partition is led elsewhere.
    Resigned,
}

impl<S: Hosted> Coordinator<S> {
    pub(crate) fn new(host: &Host<S>, partition: Arc<Partition>, led_since: LeaderEpoch) -> Coordinator<S> {
        Coordinator {
            partition,
            led_since,
            disks: host.disks.clone(),
            context: Arc::clone(&host.context),
            limits: host.limits,
            slot: Lock::new(ranks::COORDINATOR, Slot { shard: None, deleted: BTreeSet::new() }),
            load_state: Watched::new(ranks::PUBLISHED_STATE, LoadState::Reading, Offset::ZERO),
            due: Due::new(None),
            timers: Arc::clone(&host.timers),
        }
    }

    /// Loads the shard and then runs its timers, until the coordinator resigns.
    pub(crate) async fn run(self: Arc<Self>, large_loads: Arc<LargeLoads>) {
        let elected = self.instant();
        loop {
            self.partition.opened().await;
            let disk = self.partition.disk();
            let read = |bytes_max| {
                let this = Arc::clone(&self);
                self.disks.later(disk, Work::Load, move || this.read(bytes_max))
            };
            if !read(self.limits.large_bytes).await {
                large_loads.until(Offset::ZERO, |busy: &mut BTreeSet<Disk>, _| busy.insert(disk).then_some(())).await;
                if !self.has_resigned() {
                    read(usize::MAX).await;
                }
                drop(large_loads.update_and_wake(|busy| busy.remove(&disk)));
            }
            match self.load_state() {
                LoadState::Complete => break,
                LoadState::Resigned => return,
                LoadState::Reading | LoadState::Failed => self.disks.sleep(LOAD_RETRY).await,
            }
        }
        self.timers.loading.record(elected, self.instant());
        while self.load_state() == LoadState::Complete {
            if self.due.has_come(&self.disks).await {
                self.step_soon(S::tick).get().await;
            }
        }
    }

    fn instant(&self) -> Instant {
        self.disks.runtime().now().instant
    }

    pub(crate) fn load_state(&self) -> LoadState {
        self.load_state.read(|load_state| *load_state)
    }

    pub(crate) fn has_resigned(&self) -> bool {
        self.load_state() == LoadState::Resigned
    }

    /// Loads the partition, or returns false once the shard exceeds `bytes_max`. May block on the disk, but holds no lock
    /// meanwhile.
    fn read(self: &Arc<Self>, bytes_max: usize) -> bool {
        let mut shard = S::empty(&self.context);
        let name = &self.partition.name;
        let mut bytes = 0;
        let mut unmeasured_bytes = 0;
        let loaded = load(&self.partition, self.limits.load_bytes, |entry| {
            if let Entry::Record { key, value, .. } = entry {
                unmeasured_bytes += key.len() + value.map_or(0, <[u8]>::len);
            }
            // State takes up to about 16 times the size of its records, so it at most doubles in between.
            if bytes.max(self.limits.large_bytes) / 16 < unmeasured_bytes {
                bytes = shard.measure();
                unmeasured_bytes = 0;
            }
            if bytes_max < bytes { Err("the shard is large".into()) } else { shard.load(entry) }
        });
        let load_state = match loaded {
            Err(_) if bytes_max < bytes => return false,
            Ok(loaded) => {
                tracing::info!(partition = %name, records = loaded.records, "loaded the coordinator");
                if 0 < loaded.unknown {
                    tracing::warn!(partition = %name, records = loaded.unknown, "skipped records of unknown kinds");
                }
                self.install(shard);
                LoadState::Complete
            }
            // Only a closed log is final. One that failed to open is opened later, and then loaded.
            Err(LoadError::NotOpen) if self.partition.is_closed() => LoadState::Resigned,
            Err(error) => {
                tracing::error!(partition = %name, "load the coordinator: {error}");
                LoadState::Failed
            }
        };
        let ((), woken) = self.load_state.update_and_wake(|known| {
            if *known != LoadState::Resigned {
                *known = load_state;
            }
        });
        drop(woken);
        true
    }

    /// Starts a shard that was loaded, unless the coordinator has resigned meanwhile.
    fn install(self: &Arc<Self>, shard: S) {
        let _woken = self.slot.with(|slot| {
            if self.has_resigned() {
                return Woken::default();
            }
            // Deadlines count from now: loading may have taken long.
            let (shard, writer) = (slot.shard.insert(shard), Writer::new(self));
            shard.start(&writer);
            let deleted: Vec<TopicName> = std::mem::take(&mut slot.deleted).into_iter().collect();
            if !deleted.is_empty() {
                shard.forget_topics(&writer, &deleted);
            }
            self.due.set(shard.due())
        });
    }

    /// Lets the shard handle a request, and returns its reply once that is committed.
    pub(crate) async fn submit<T: Send + 'static>(
        self: Arc<Self>,
        handle: impl FnOnce(&mut S, &Writer<'_, S>, To<T>) + Send + 'static,
    ) -> Result<T, ErrorCode> {
        self.wait_until_loaded().await?;
        let (to, answer) = oneshot::channel();
        self.step_soon(move |shard, writer| handle(shard, writer, to)).get().await;
        // A shard that is dropped drops the requests that it has not answered.
        let Answered { reply, until } = answer.await.map_err(|oneshot::Canceled| ErrorCode::NotCoordinator)?;
        let last_offset = Offset(until.0 - 1);
        if !self.partition.is_committed(last_offset, self.led_since) {
            let began = self.instant();
            let committed = self.partition.committed(last_offset, self.led_since);
            let committed = before(self.disks.sleep(self.limits.commit_timeout), committed).await;
            self.timers.committing.record(began, self.instant());
            committed.unwrap_or(Err(ErrorCode::CoordinatorNotAvailable)).map_err(coordinator_code)?;
        }
        Ok(reply)
    }

    /// Proves that no other broker has taken over, by committing a batch that was appended after this call. It first lets the
    /// earlier batches commit, so that concurrent calls share one barrier, and a coordinator that cannot commit writes only one.
    pub(crate) async fn confirm_leadership(self: &Arc<Self>) -> Result<(), ErrorCode> {
        if self.partition.leads_alone(self.led_since) {
            return Ok(());
        }
        let end = Arc::clone(self).submit(|_, writer, to| writer.reply(to, writer.end())).await?;
        let confirmed = Arc::clone(self).submit(move |_, writer, to| {
            writer.reply(to, if end < writer.end() { Ok(()) } else { writer.append_barrier() });
        });
        confirmed.await?
    }

    /// Waits briefly for the shard to be loaded.
    async fn wait_until_loaded(&self) -> Result<(), ErrorCode> {
        if self.load_state() == LoadState::Complete {
            return Ok(());
        }
        let is_decided = |load_state: &mut LoadState, _| match load_state {
            LoadState::Complete => Some(Ok(())),
            LoadState::Failed | LoadState::Resigned => Some(Err(ErrorCode::NotCoordinator)),
            LoadState::Reading => None,
        };
        let known = before(self.disks.sleep(LOAD_WAIT), self.load_state.until(Offset::ZERO, is_decided)).await;
        known.unwrap_or(Err(ErrorCode::CoordinatorLoadInProgress))
    }

    pub(crate) fn on_topics_deleted(self: &Arc<Self>, topics: &[TopicName]) {
        let (this, topics) = (Arc::clone(self), topics.to_vec());
        self.disks.queue(self.partition.disk(), Work::Serve, move || {
            let is_known = this.slot.with(|slot| {
                if slot.shard.is_none() {
                    slot.deleted.extend(topics.iter().cloned()); // a deletion is announced only once
                }
                slot.shard.is_some()
            });
            if is_known {
                this.step(|shard, writer| shard.forget_topics(writer, &topics));
            }
        });
    }

    /// Drops the shard, and with it the requests that wait in it.
    pub(crate) fn resign(self: &Arc<Self>) {
        drop(self.load_state.update_and_wake(|load_state| *load_state = LoadState::Resigned));
        drop(self.due.set(None));
        let this = Arc::clone(self);
        self.disks.queue(self.partition.disk(), Work::Serve, move || {
            drop(this.slot.with(|slot| slot.shard.take()));
            drop(this.due.set(None));
        });
    }

    /// Runs [`Coordinator::step`] on a thread that may block on the disk.
    pub(crate) fn step_soon<T: Send + 'static>(
        self: &Arc<Self>,
        act: impl FnOnce(&mut S, &Writer<'_, S>) -> T + Send + 'static,
    ) -> MaybeReady<Option<T>> {
        let this = Arc::clone(self);
        let queued = self.instant();
        let place = Arc::clone(&self.timers.queued);
        self.disks.soon(self.partition.disk(), move || {
            this.step(|shard, writer| {
                drop(place);
                let began = this.instant();
                this.timers.queueing.record(queued, began);
                let done = act(shard, writer);
                this.timers.processing.record(began, this.instant());
                done
            })
        })
    }

    /// Runs a function on the shard. Returns `None` if it is not loaded. May block on the disk.
    pub(crate) fn step<T>(self: &Arc<Self>, act: impl FnOnce(&mut S, &Writer<'_, S>) -> T) -> Option<T> {
        let (done, _woken) = self.slot.with(|slot| {
            let done = slot.shard.as_mut().map(|shard| act(shard, &Writer::new(self)));
            // Under the lock, so that an earlier step cannot overwrite the deadline of a later one.
            (done, self.due.set(slot.shard.as_ref().and_then(S::due)))
        });
        done
    }
}
