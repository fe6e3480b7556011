//! An object store in memory, which can be slow, unreachable or unreliable. It may also lose or damage the parcels of
//! diskless topics. Other objects stay intact, because tiered storage relies on that.

mod damage;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use ottla_records::batches;
use ottla_store::{ObjectStore, StoreError, Stored};
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::Runtime;
use parking_lot::{Mutex, MutexGuard};

pub use self::damage::Damage;
use crate::random::Random;

/// How long a hanging request takes to fail. It exceeds every `ottla.diskless.timeout.ms`.
const HANG_MS: u64 = 15_000;

/// The longest time after which a late write takes effect. It may follow the deletion of its parcel.
pub(crate) const LATE_MS_MAX: u64 = 40_000;

/// Quantiles in thousandths, each with its latency in thousandths of the median. They follow a log-normal distribution
/// whose 99th percentile is three times its median.
const S3_QUANTILES: [(u64, u64); 9] =
    [(0, 300), (100, 546), (250, 727), (500, 1000), (750, 1375), (900, 1832), (950, 2175), (990, 3000), (1000, 5000)];

/// A store that the nodes of a cluster share.
#[derive(Clone, Debug)]
pub struct SimulatedStore(Arc<Mutex<Bucket>>);

type Objects = BTreeMap<String, Vec<u8>>;

/// The contents and the faults of a store.
#[derive(Debug)]
pub struct Bucket {
    /// The objects by key.
    pub objects: Objects,
    /// The longest time before a request takes effect, and again before its response arrives.
    pub delay_ms_max: u64,
    /// Whether latencies are those of S3 instead: a median of 100 ms for writes and 50 ms for other requests, and three
    /// times as much at the 99th percentile.
    pub is_like_s3: bool,
    /// The percentage of requests that fail. Half of them take effect nevertheless.
    pub failing_percent: u64,
    /// The percentage of requests that fail after a long silence.
    pub hanging_percent: u64,
    /// The percentage of writes that fail, and take effect much later.
    pub late_percent: u64,
    /// What happens to new parcels, and to which percentage of them.
    pub damage: Option<(Damage, u64)>,
    /// The ids of the nodes that cannot reach it.
    pub cut_off: BTreeSet<i32>,
    /// The requests for parcels so far.
    pub parcel_requests: Requests,
    /// The parcels that a running process has sent and not asked to delete, each with its node.
    pub(crate) undeleted: BTreeMap<String, i32>,
    /// The checksums of the batches that were read from parcels.
    pub(crate) downloaded: BTreeSet<u32>,
    late: Vec<(Instant, String, Vec<u8>)>,
    /// The content of the previous parcel, for [`Damage::Swapped`].
    previous: Vec<u8>,
    random: Random,
}

/// Numbers of requests, whatever their outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Requests {
    /// Writes.
    pub puts: u64,
    /// Reads.
    pub gets: u64,
    /// Deletions of single objects.
    pub deletes: u64,
}

#[derive(Clone, Debug)]
struct Client {
    store: SimulatedStore,
    node: i32,
    runtime: Arc<dyn Runtime>,
}

impl SimulatedStore {
    /// Creates an empty, healthy store.
    pub fn new(seed: u64) -> SimulatedStore {
        let bucket = Bucket {
            objects: Objects::new(),
            delay_ms_max: 10,
            is_like_s3: false,
            failing_percent: 0,
            hanging_percent: 0,
            late_percent: 0,
            damage: None,
            cut_off: BTreeSet::new(),
            parcel_requests: Requests::default(),
            undeleted: BTreeMap::new(),
            downloaded: BTreeSet::new(),
            late: Vec::new(),
            previous: Vec::new(),
            random: Random::new(seed),
        };
        SimulatedStore(Arc::new(Mutex::new(bucket)))
    }

    /// Returns its contents and faults.
    pub fn bucket(&self) -> MutexGuard<'_, Bucket> {
        self.0.lock()
    }

    /// Returns the client of a node's new process.
    pub fn client(&self, node: i32, runtime: Arc<dyn Runtime>) -> Arc<dyn ObjectStore> {
        self.bucket().undeleted.retain(|_, writer| *writer != node);
        Arc::new(Client { store: self.clone(), node, runtime })
    }
}

impl Bucket {
    /// Ends all faults. Late writes still take effect.
    pub fn heal(&mut self) {
        (self.delay_ms_max, self.failing_percent, self.hanging_percent, self.late_percent) = (10, 0, 0, 0);
        self.damage = None;
        self.cut_off.clear();
    }

    /// Iterates over the keys of the parcels, including those of late writes that have yet to take effect.
    pub fn parcels(&self) -> impl Iterator<Item = &String> {
        self.objects.keys().chain(self.late.iter().map(|(_, key, _)| key)).filter(|key| is_parcel(key))
    }

    /// Deletes all parcels.
    pub fn lose_parcels(&mut self) {
        self.objects.retain(|key, _| !is_parcel(key));
    }

    /// Draws nothing for a fault that is off, so that a new kind of fault does not change what a seed does.
    fn strikes(&mut self, percent: u64) -> bool {
        0 < percent && self.random.percent(percent)
    }

    /// Draws a latency from S3's distribution, scaled to this median.
    pub fn s3_latency_ms(&mut self, median_ms: u64) -> u64 {
        let quantile = self.random.below(1000);
        let above = S3_QUANTILES.partition_point(|(known, _)| *known <= quantile);
        let ((from, low), (to, high)) = (S3_QUANTILES[above - 1], S3_QUANTILES[above]);
        median_ms * (low + (high - low) * (quantile - from) / (to - from)) / 1000
    }

    fn write(&mut self, key: String, mut bytes: Vec<u8>) {
        if let Some((damage, percent)) = self.damage.filter(|_| is_parcel(&key)) {
            let previous = std::mem::replace(&mut self.previous, bytes.clone());
            if self.strikes(percent) {
                let Some(damaged) = damage.apply(bytes, previous, &mut self.random) else { return };
                bytes = damaged;
            }
        }
        self.objects.insert(key, bytes);
    }

    fn apply_late_writes(&mut self, now: Instant) {
        let due = self.late.extract_if(.., |(due, ..)| *due <= now);
        self.objects.extend(due.map(|(_, key, bytes)| (key, bytes)));
    }
}

fn is_parcel(key: &str) -> bool {
    key.contains("/parcels/")
}

fn fault() -> StoreError {
    StoreError("a simulated fault".to_owned())
}

impl Client {
    /// Performs a request, whose median latency in S3 is `median_ms`.
    fn request<T: Send + 'static>(
        &self,
        (key, median_ms): (&str, u64),
        act: impl FnOnce(&mut Bucket, String) -> T + Send + 'static,
    ) -> Stored<T> {
        let (Client { store, node, runtime }, key) = (self.clone(), key.to_owned());
        Box::pin(async move {
            let sleep = |millis| runtime.sleep_until(runtime.now().instant + Duration::from_millis(millis));
            let (hangs, half_ms) = {
                let bucket = &mut *store.bucket();
                (bucket.strikes(bucket.hanging_percent), bucket.is_like_s3.then(|| bucket.s3_latency_ms(median_ms) / 2))
            };
            if hangs {
                sleep(HANG_MS).await;
                return Err(fault());
            }
            let delay =
                |bucket: &mut Bucket| sleep(half_ms.unwrap_or_else(|| bucket.random.below(1 + bucket.delay_ms_max)));
            let sent = delay(&mut store.bucket());
            sent.await;
            let (result, answered) = {
                let bucket = &mut *store.bucket();
                bucket.apply_late_writes(runtime.now().instant);
                let luck = bucket.random.below(100);
                let arrives = bucket.failing_percent / 2 <= luck && !bucket.cut_off.contains(&node);
                (arrives.then(|| act(bucket, key)).filter(|_| bucket.failing_percent <= luck), delay(bucket))
            };
            answered.await;
            result.ok_or_else(fault)
        })
    }

    fn note(&self, key: &str, note: impl FnOnce(&mut Bucket)) {
        if is_parcel(key) {
            note(&mut self.store.bucket());
        }
    }
}

const WRITE_MS: u64 = 100;
const READ_MS: u64 = 50;

impl ObjectStore for Client {
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()> {
        self.note(key, |bucket| {
            bucket.parcel_requests.puts += 1;
            bucket.undeleted.insert(key.to_owned(), self.node);
        });
        let bucket = &mut *self.store.bucket();
        if bucket.strikes(bucket.late_percent) {
            let due = self.runtime.now().instant + Duration::from_millis(bucket.random.below(LATE_MS_MAX));
            bucket.late.push((due, key.to_owned(), bytes));
            return Box::pin(async { Err(fault()) });
        }
        self.request((key, WRITE_MS), |bucket, key| bucket.write(key, bytes))
    }

    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>> {
        self.get_range(key, 0..u64::MAX)
    }

    fn get_range(&self, key: &str, range: Range<u64>) -> Stored<Option<Vec<u8>>> {
        self.note(key, |bucket| bucket.parcel_requests.gets += 1);
        self.request((key, READ_MS), move |bucket, key| {
            let bytes = bucket.objects.get(&key)?;
            let within = |position: u64| position.min(bytes.len() as u64) as usize;
            let bytes = &bytes[within(range.start)..within(range.end)];
            if is_parcel(&key) {
                bucket.downloaded.extend(batches(bytes).map_while(Result::ok).map(|batch| batch.header().crc));
            }
            Some(bytes.to_vec())
        })
    }

    fn list(&self, folder: &str) -> Stored<Vec<String>> {
        self.request((&format!("{folder}/"), READ_MS), |bucket, prefix| {
            let names: BTreeSet<&str> =
                bucket.objects.keys().filter_map(|key| key.strip_prefix(&prefix)?.split('/').next()).collect();
            names.into_iter().rev().map(str::to_owned).collect()
        })
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.note(key, |bucket| {
            bucket.parcel_requests.deletes += 1;
            bucket.undeleted.remove(key);
        });
        self.request((key, READ_MS), |bucket, key| drop(bucket.objects.remove(&key)))
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        self.request((&format!("{folder}/"), READ_MS), |bucket, prefix| {
            bucket.objects.retain(|key, _| !key.starts_with(&prefix));
        })
    }
}
