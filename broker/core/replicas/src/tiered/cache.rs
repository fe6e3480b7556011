//! The cache of chunks and indexes, and the loads that fill it.
//!
//! A lookup never waits. It starts a load, and has the caller notified. So a load outlives an impatient fetch, and all
//! readers of an object share one. A chunk is an open file without a name: responses are sent from it like from a
//! segment, and a crash leaves nothing behind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use ottla_commit_log::Descriptor;
use ottla_records::BatchHeader;
use ottla_tiering::Index;
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Charge, Disk, Inbox, Work};
use ottla_wire::ErrorCode;

use super::{Budget, Failure, RETRY, Tier, Tiered};

/// Each chunk holds a file descriptor.
const ENTRIES_MAX: u64 = 512;
/// The most memory for indexes, the headers of chunks, and the chunks of full disks.
const MEMORY_MAX: u64 = 64 << 20;
/// How long an unused entry keeps its space.
const IDLE_MAX: Duration = Duration::from_secs(600);
/// How long after its last use an entry is protected from reading ahead.
const ACTIVE: Duration = Duration::from_secs(10);

/// An inbox, and the key to put into it when a lookup is worth repeating.
pub(crate) type Notify<'a> = (&'a Arc<Inbox>, u32);

/// Why a lookup has no result.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Miss {
    Loading,
    Failed(ErrorCode),
}

impl Miss {
    /// Clients retry after this error. OFFSET_OUT_OF_RANGE would make them skip records.
    pub(crate) const UNAVAILABLE: Miss = Miss::Failed(ErrorCode::KafkaStorageError);
}

/// The outcome of a load.
#[derive(Clone)]
pub(super) enum Loaded {
    Chunk(Arc<CachedChunk>),
    Index(Arc<Index>),
    /// It failed, or it was a listing. The entry delays the next attempt.
    Nothing,
}

pub(super) struct CachedChunk {
    pub(super) file: Arc<dyn Descriptor>,
    /// The disk with the file, unless that is in memory.
    pub(super) disk: Option<Disk>,
    pub(super) headers: Vec<BatchHeader>,
    /// The position of each batch, and then the file's length.
    pub(super) positions: Vec<u32>,
}

#[derive(Default)]
pub(super) struct Cache {
    bytes_max: u64,
    memory_max: u64,
    entries: BTreeMap<String, Entry>,
    /// The running loads, each with its disk and its expected share.
    loading: BTreeMap<String, (Disk, u64)>,
    waiters: Vec<(Weak<Inbox>, u32)>,
    /// The waiters by address, so that none is registered twice.
    waiting: BTreeSet<(usize, u32)>,
}

struct Entry {
    loaded: Loaded,
    share: u64,
    used: Instant,
    /// Its last reader has moved on, so it is evicted first.
    is_spent: bool,
    _charge: Charge,
}

/// The sum of the shares in a full cache.
const FULL: u64 = 1 << 20;

impl Cache {
    /// Returns the number of running loads, and that of the readers that wait beyond these.
    pub(super) fn loads(&self) -> (usize, usize) {
        // Readers that have given up stay listed until a load ends.
        let readers = self.waiters.iter().filter(|(inbox, _)| 0 < inbox.strong_count()).count();
        (self.loading.len(), readers.saturating_sub(self.loading.len()))
    }

    pub(super) fn new(bytes_max: u64, budget: &Budget) -> Cache {
        Cache { bytes_max, memory_max: MEMORY_MAX.min(budget.bytes / 4), ..Cache::default() }
    }

    /// Returns the limit for the chunks in memory when one of this length is added. It exceeds the cache, because responses
    /// to slow consumers keep evicted chunks.
    pub(super) fn memory_files_max(&self, length: u64) -> u64 {
        let cached = self.entries.values().map(|entry| match &entry.loaded {
            Loaded::Chunk(chunk) if chunk.disk.is_none() => u64::from(chunk.positions[chunk.headers.len()]),
            _ => 0,
        });
        (2 * self.memory_max).max(cached.sum::<u64>() + 2 * length)
    }

    pub(super) fn on_spent(&mut self, key: &str) {
        if let Some(entry) = self.entries.get_mut(key) {
            entry.is_spent = true;
        }
    }

    /// Returns an entry's share of the resource of which it takes most: disk, memory or descriptors. A chunk and its
    /// index must always fit together, or their reader would never get both.
    fn share(&self, disk_bytes: u32, memory_bytes: usize) -> u64 {
        let (disk, memory) =
            (u64::from(disk_bytes) * FULL / self.bytes_max, memory_bytes as u64 * FULL / self.memory_max);
        disk.max(memory).clamp(FULL / ENTRIES_MAX, FULL / 4)
    }

    fn get(&mut self, key: &str, now: Instant) -> Option<Loaded> {
        let entry = self.entries.get_mut(key)?;
        if matches!(entry.loaded, Loaded::Nothing) {
            return (now < entry.used + RETRY).then_some(Loaded::Nothing);
        }
        (entry.used, entry.is_spent) = (now, false);
        Some(entry.loaded.clone())
    }

    /// Returns whether reading ahead would evict nothing that is about to be read.
    fn has_room(&self, now: Instant) -> bool {
        let active = self.entries.values().filter(|entry| !entry.is_spent && now < entry.used + ACTIVE);
        active.map(|entry| &entry.share).chain(self.loading.values().map(|(_, share)| share)).sum::<u64>() < FULL / 2
    }

    /// Stores the outcome of a load, and returns the evicted entries.
    fn insert(&mut self, key: String, loaded: Loaded, mut charge: Charge, now: Instant) -> Vec<Entry> {
        let (file_bytes, is_on_disk, memory_bytes) = match &loaded {
            Loaded::Chunk(chunk) => {
                (chunk.positions[chunk.headers.len()], chunk.disk.is_some(), size_of_val(&*chunk.headers))
            }
            Loaded::Index(index) => (0, false, index.memory_bytes()),
            Loaded::Nothing => (0, false, 0),
        };
        charge.resize(memory_bytes as u64);
        let share = self.share(file_bytes, memory_bytes + if is_on_disk { 0 } else { file_bytes as usize });
        let mut evicted = Vec::new();
        while FULL < share + self.entries.values().map(|entry| entry.share).sum::<u64>() {
            let oldest = self.entries.iter().min_by_key(|(_, entry)| (!entry.is_spent, entry.used));
            evicted.extend(oldest.map(|(key, _)| key.clone()).and_then(|key| self.entries.remove(&key)));
        }
        self.loading.remove(&key);
        self.entries.insert(key, Entry { loaded, share, used: now, is_spent: false, _charge: charge });
        evicted
    }
}

impl Tier {
    pub(super) fn expire_cached(&self) {
        let now = self.env.now().instant;
        let is_idle = |_: &String, entry: &mut Entry| entry.used + IDLE_MAX <= now;
        let expired = self.cache.lock().entries.extract_if(.., is_idle).map(|(_, entry)| entry).collect();
        self.close(expired);
    }

    /// Closes files on the threads of their disks, because freeing their blocks can wait for the disk.
    fn close(&self, entries: Vec<Entry>) {
        for entry in entries {
            if let Loaded::Chunk(chunk) = entry.loaded
                && let Some(disk) = chunk.disk
            {
                self.env.disks.queue(disk, Work::Serve, move || drop(chunk));
            }
        }
    }
}

impl Tiered {
    /// Looks up an object of some size on the disk, and loads it if needed. Without `notify`, this reads ahead.
    pub(super) fn cached<L>(
        &self,
        key: String,
        bytes: u32,
        notify: Option<Notify<'_>>,
        load: impl FnOnce(Tiered) -> L,
    ) -> Result<Loaded, Miss>
    where
        L: Future<Output = Result<Loaded, Failure>> + Send + 'static,
    {
        let (now, reads_max) = (self.tier.env.now().instant, self.tier.config(|config| config.reads_max));
        let mut cache = self.tier.cache.lock();
        if let Some(loaded) = cache.get(&key, now) {
            return Ok(loaded);
        }
        if let Some((inbox, key)) = notify
            && cache.waiting.insert((Arc::as_ptr(inbox).addr(), key))
        {
            cache.waiters.push((Arc::downgrade(inbox), key));
        }
        // Reading ahead leaves one load to readers that wait. Each disk gets one, in case another hangs with all others.
        let disk = self.partition.disk();
        // The headers of tiny batches take as much memory as their chunk.
        let fits = 2 * u64::from(bytes) <= self.tier.budget.free_bytes();
        let has_turn = (fits && cache.loading.len() + usize::from(notify.is_none()) < reads_max)
            || (notify.is_some() && cache.loading.values().all(|(other, _)| *other != disk));
        if has_turn && !cache.loading.contains_key(&key) && (notify.is_some() || cache.has_room(now)) {
            let share = cache.share(bytes, 0);
            cache.loading.insert(key.clone(), (disk, share));
            let charge = self.tier.budget.usage.charge(bytes.into());
            drop(cache);
            let (this, load) = (self.clone(), load(self.clone()));
            self.tier.env.spawn(async move {
                let loaded = load.await;
                if matches!(loaded, Err(Failure::Damaged(_))) && key != this.remote.folder.segments() {
                    // A replica may have copied the records again, under another name.
                    drop(this.remote.list().await);
                }
                this.on_loaded(key, loaded, charge);
            });
        }
        Err(Miss::Loading)
    }

    fn on_loaded(&self, key: String, loaded: Result<Loaded, Failure>, charge: Charge) {
        let loaded = loaded.inspect_err(|failure| self.report("read from", failure)).unwrap_or(Loaded::Nothing);
        let now = self.tier.env.now().instant;
        let mut cache = self.tier.cache.lock();
        let evicted = cache.insert(key, loaded, charge, now);
        cache.waiting.clear();
        let waiters = std::mem::take(&mut cache.waiters);
        drop(cache);
        // Those that wait for another object may be waiting for a turn.
        for (inbox, key) in waiters {
            inbox.upgrade().inspect(|inbox| inbox.put(key));
        }
        self.tier.close(evicted);
    }
}
