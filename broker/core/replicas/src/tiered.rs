//! Tiered storage (KIP-405). The crate `tiering` describes the objects, and
//! docs/internals/design/storage.md#tiered-storage explains why this is safe.
//!
//! Partitions take `turns` at their `upkeep`: leaders `copy` closed segments and delete expired ones, and every replica
//! can `offload` what it has seen in the store. Consumers `read` and `search` through the `cache`, which falls back to
//! `memory`, and learn the `outcomes` of transactions. A new replica skips to the end of a remote segment (`follow`).
//! `sweep` deletes the objects of deleted topics, once their `expiries` in the trash have passed. Leaders `inherit` the
//! segments of Kafka's plug-in.

mod budget;
mod cache;
mod copy;
mod expiries;
mod follow;
mod inherit;
mod memory;
mod metrics;
mod offload;
mod outcomes;
mod read;
mod search;
mod sweep;
mod turns;
mod upkeep;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering};

use arc_swap::ArcSwap;
use ottla_commit_log::{FileError, Log, ReadError};
use ottla_config::broker::tiered::TieredConfig;
use ottla_peers::PeerError;
use ottla_store::{ObjectStore, StoreError};
use ottla_tiering::{Catalog, Folder, Index, Lineage, Segment};
use ottla_vocabulary::{Duration, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, TopicName};
use ottla_waiting::{Disk, Timer, Work, before};
use parking_lot::Mutex;

pub(crate) use self::budget::Budget;
use self::cache::Cache;
pub(crate) use self::cache::{Miss, Notify};
pub(crate) use self::expiries::Expiry;
pub(crate) use self::read::Batches;
pub(crate) use self::search::loaded;
use crate::env::Env;
use crate::partition::Partition;
use crate::table::Table;
use crate::throttle::Throttle;

/// The least time before a failed request is repeated for a consumer or a follower.
const RETRY: Duration = Duration::from_secs(1);

/// How long a disk may hold up a turn or a load before that counts as a failure.
const DISK_WAIT_MAX: Duration = Duration::from_secs(60);

type IsPurged = Box<dyn Fn(TopicId) -> bool + Send + Sync>;

/// A broker's access to the object store.
pub(crate) struct Tier {
    store: Arc<dyn ObjectStore>,
    /// The cluster's folder.
    root: String,
    env: Arc<Env>,
    budget: Budget,
    cache: Mutex<Cache>,
    /// The size of the chunks that are in memory because their disks were full.
    memory_bytes: Arc<AtomicU64>,
    /// The tiered topics of this process, each with a metadata offset at which it existed.
    topics: Mutex<BTreeMap<TopicId, (TopicName, Offset)>>,
    /// The expiries that are not in the store yet.
    expiries: Mutex<BTreeMap<TopicId, Expiry>>,
    is_storing_expiries: AtomicBool,
    copying: Throttle,
    fetching: Throttle,
    failures: AtomicU64,
    copy_throttles: Timer,
    fetch_throttles: Timer,
    reads: Timer,
    /// Each partition that is taking its turn holds a clone.
    turns: Arc<()>,
    /// One entry for each job that has exceeded [`DISK_WAIT_MAX`] and has not finished.
    overdue: Mutex<Vec<(Disk, Work)>>,
}

/// A replica's view of its partition in the object store.
#[derive(Debug)]
pub(crate) struct Remote {
    tier: Arc<Tier>,
    topic: TopicId,
    folder: Folder,
    /// The name of the replica's local folder, if that is in the trash.
    trashed_as: Option<String>,
    /// May lack segments. Those that it has exist, unless their records were deleted from the partition.
    catalog: ArcSwap<Catalog>,
    /// The leader epoch in which this replica last listed the store as the leader.
    listed_in: Mutex<Option<LeaderEpoch>>,
    /// The leader epoch in which this replica found that no segment of Kafka's plug-in needs an index.
    inherited_in: Mutex<Option<LeaderEpoch>>,
    /// A copy of the log's offloaded part, for readers that must not wait for the log.
    offloaded: ArcSwap<Lineage>,
    /// The leader epoch and the local start for which this replica has last stored its state.
    shared_at: Mutex<Option<(LeaderEpoch, Offset)>>,
    /// The leader epoch in which this replica last skipped the records that its leader has offloaded.
    pub(crate) skipped_in: AtomicI32,
    /// The offset before which this replica has deleted all objects.
    deleted_end: Mutex<Offset>,
    /// The start of the piece that has failed its check before an offload, or −1.
    failed_at: Mutex<Offset>,
    /// The log end with which copying has kept pace, whatever backlog there was before.
    paced_end: Mutex<Option<Offset>>,
    /// The number and the size of the closed segments that the store lacked at the last turn.
    copy_lag: Mutex<(u64, u64)>,
    /// The partition is queued for a turn, or is taking one.
    has_turn: AtomicBool,
    is_skipping: AtomicBool,
}

/// A partition that uses tiered storage, or did.
#[derive(Clone, Debug)]
pub(crate) struct Tiered {
    partition: Arc<Partition>,
    remote: Arc<Remote>,
    tier: Arc<Tier>,
}

/// Why work on tiered storage failed. It is always tried again.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("the partition's leader or log has changed")]
    Outdated,
    #[error("the partition's disk has not answered for {} s; check its log directory", DISK_WAIT_MAX.as_secs())]
    Hanging,
    #[error("{0} is missing or corrupt")]
    Damaged(String),
    #[error(
        "a local batch at or after offset {0} is missing or corrupt; let another replica lead, or delete the records"
    )]
    DamagedLog(Offset),
    #[error("{0} cannot be used: {1}")]
    Unreadable(String, &'static str),
    #[error(
        "offset {0} is in neither {1} nor {2}; check the bucket and key.prefix, restore the objects, or delete the records"
    )]
    Absent(Offset, String, String),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Disk(#[from] FileError),
    #[error(transparent)]
    Log(#[from] ReadError),
    #[error("ask the leader: {0}")]
    Leader(#[from] PeerError),
}

impl Failure {
    /// Returns false if the work has only become unnecessary.
    fn is_fault(&self) -> bool {
        !matches!(self, Failure::Outdated | Failure::Log(ReadError::OutOfRange { .. }))
    }
}

impl std::fmt::Debug for Tier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tier").field("root", &self.root).finish_non_exhaustive()
    }
}

impl Tier {
    pub(crate) fn new(env: &Arc<Env>, store: Arc<dyn ObjectStore>, root: String, config: &TieredConfig) -> Arc<Tier> {
        let budget = Budget::new(&env.view);
        Arc::new(Tier {
            store,
            root,
            env: Arc::clone(env),
            cache: Mutex::new(Cache::new(config.store.cache_bytes, &budget)),
            budget,
            memory_bytes: Arc::default(),
            topics: Mutex::default(),
            expiries: Mutex::default(),
            is_storing_expiries: AtomicBool::new(false),
            copying: Throttle::default(),
            fetching: Throttle::default(),
            failures: AtomicU64::new(0),
            copy_throttles: Timer::default(),
            fetch_throttles: Timer::default(),
            reads: Timer::default(),
            turns: Arc::default(),
            overdue: Mutex::default(),
        })
    }

    /// Starts the sweep and the turns of the partitions. `is_purged` returns whether a client has purged a topic.
    pub(crate) fn start(self: &Arc<Self>, table: Arc<Table>, is_purged: IsPurged) {
        let interval = self.config(|config| config.interval);
        self.env.spawn(Arc::clone(self).keep_sweeping(is_purged, interval));
        self.env.spawn(Arc::clone(self).keep_queueing(table, interval));
    }

    fn config<T>(&self, read: impl FnOnce(&TieredConfig) -> T) -> T {
        read(self.env.view.config().tiered.as_ref().expect("only a restart disables tiered storage"))
    }

    /// Returns how many chunks all turns together may have in memory.
    fn chunks_max(&self) -> usize {
        (self.budget.bytes / 2 / u64::from(self.config(|config| config.store.chunk_bytes))).max(1) as usize
    }

    /// Returns how many chunks of one partition are in memory and in flight at a time.
    fn chunks_at_once(&self) -> usize {
        self.chunks_max().min(2)
    }

    /// Runs a job on a thread of a disk. Stops waiting if it is overdue, and refuses more such work until it finishes.
    async fn on_disk<T: Send + 'static>(
        self: &Arc<Self>,
        disk: Disk,
        work: Work,
        act: impl FnOnce() -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        if self.overdue.lock().contains(&(disk, work)) {
            return Err(Failure::Hanging);
        }
        let mut job = self.env.disks.later(disk, work, act);
        if let Some(done) = before(self.env.disks.sleep(DISK_WAIT_MAX), &mut job).await {
            return done;
        }
        self.overdue.lock().push((disk, work));
        let this = Arc::clone(self);
        self.env.spawn(async move {
            drop(job.await);
            let mut overdue = this.overdue.lock();
            if let Some(place) = overdue.iter().position(|one| *one == (disk, work)) {
                overdue.swap_remove(place);
            }
        });
        Err(Failure::Hanging)
    }

    /// Waits until a throttle admits a transfer. The rate may change meanwhile.
    async fn pace(&self, throttle: &Throttle, waits: &Timer, rate: fn(&TieredConfig) -> u64, bytes: u32) {
        let began = self.env.now().instant;
        loop {
            throttle.set_rate(self.config(rate));
            match throttle.pause(self.env.now().instant) {
                Some(pause) => self.env.disks.sleep(pause.min(RETRY)).await,
                None => break,
            }
        }
        throttle.on_copied(bytes.into(), self.env.now().instant);
        waits.record(began, self.env.now().instant);
    }
}

impl Remote {
    pub(crate) fn new(
        tier: &Arc<Tier>,
        topic: TopicId,
        index: PartitionIndex,
        trashed_as: Option<String>,
    ) -> Arc<Remote> {
        Arc::new(Remote {
            tier: Arc::clone(tier),
            topic,
            folder: Folder(format!("{}/{topic}/{}", tier.root, index.0)),
            trashed_as,
            catalog: ArcSwap::default(),
            listed_in: Mutex::default(),
            inherited_in: Mutex::default(),
            offloaded: ArcSwap::default(),
            shared_at: Mutex::default(),
            skipped_in: AtomicI32::new(LeaderEpoch::NONE.0),
            deleted_end: Mutex::new(Offset::ZERO),
            failed_at: Mutex::new(Offset::NONE),
            paced_end: Mutex::default(),
            copy_lag: Mutex::default(),
            has_turn: AtomicBool::new(false),
            is_skipping: AtomicBool::new(false),
        })
    }

    pub(crate) fn catalog(&self) -> Arc<Catalog> {
        self.catalog.load_full()
    }

    pub(crate) fn offloaded(&self) -> Arc<Lineage> {
        self.offloaded.load_full()
    }

    /// Publishes the offloaded part of a log after one of its bounds has moved.
    pub(crate) fn on_trimmed(&self, log: &Log) {
        self.offloaded.store(Arc::new(Lineage::of(log, log.log_start())));
    }

    /// Returns whether all offloaded records are known to be older than a time.
    pub(crate) fn is_older_than(&self, time: Timestamp) -> bool {
        self.catalog().latest(&self.offloaded()).is_some_and(|latest| latest < time)
    }

    fn change_catalog(&self, change: impl Fn(&mut Catalog)) {
        self.catalog.rcu(|catalog| {
            let mut catalog = Catalog::clone(catalog);
            change(&mut catalog);
            catalog
        });
    }

    async fn list(&self) -> Result<Arc<Catalog>, Failure> {
        let catalog = Arc::new(Catalog::parse(&self.tier.store.list(&self.folder.segments()).await?));
        self.catalog.store(Arc::clone(&catalog));
        Ok(catalog)
    }

    async fn read_index(&self, segment: &Segment) -> Result<Index, Failure> {
        let key = self.folder.index(segment);
        let index = self.tier.store.get(&key).await?.and_then(|bytes| Index::parse(&bytes));
        index.filter(|index| index.state.end == segment.run.end).ok_or(Failure::Damaged(key))
    }

    async fn delete_index(&self, segment: Segment) -> Result<(), Failure> {
        for name in segment.alias().into_iter().chain([segment]) {
            self.tier.store.delete(&self.folder.index(&name)).await?;
        }
        Ok(())
    }
}

impl Tiered {
    pub(crate) fn of(partition: &Arc<Partition>) -> Option<Tiered> {
        let remote = Arc::clone(partition.remote.as_ref().filter(|_| partition.uses_tiering())?);
        Some(Tiered { partition: Arc::clone(partition), tier: Arc::clone(&remote.tier), remote })
    }

    /// Runs background work on a thread of the partition's disk.
    async fn on_disk<T: Send + 'static>(
        &self,
        act: impl FnOnce(&Tiered) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let this = self.clone();
        let job = move || {
            let done = act(&this);
            if let Err(Failure::Disk(error)) = &done {
                this.partition.directory().health.on_refusal(error);
            }
            done
        };
        self.tier.on_disk(self.partition.disk(), Work::Upkeep, job).await
    }

    /// Runs [`Tiered::with_log`] as background work.
    async fn on_log<T: Send + 'static>(
        &self,
        act: impl FnOnce(&Tiered, &mut Log) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.on_disk(|this| this.with_log(|log| act(this, log))).await
    }

    /// Runs a function on the log, which may move its start. Blocks on the disk.
    fn with_log<T>(&self, act: impl FnOnce(&mut Log) -> Result<T, Failure>) -> Result<T, Failure> {
        self.partition.trim(act).ok_or(Failure::Outdated)?
    }

    /// Checks that this replica still leads in an epoch, so that its log was not truncated since.
    fn check_leads(&self, epoch: LeaderEpoch) -> Result<(), Failure> {
        let role = self.partition.status().role;
        let leads = role.is_leader && role.epoch == epoch && !self.partition.is_closed();
        if leads { Ok(()) } else { Err(Failure::Outdated) }
    }

    fn report(&self, attempted: &str, failure: &Failure) {
        if failure.is_fault() {
            self.tier.failures.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(partition = %self.partition.name, "{attempted} tiered storage: {failure}");
        }
    }
}
