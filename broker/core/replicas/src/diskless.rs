//! Diskless topics: the object store carries their records to followers in other racks. The crate `parcels` holds the
//! decisions, and docs/internals/design/diskless.md the reasons.
//!
//! A fetch that finds new records lists its partition with the [`Courier`], which [`upload`]s all listed partitions once
//! per window. The follower's fetcher then has it [`download`] the pointers.
//! The crate `stand-ins` uses the courier too, for batches that are uploaded before they are appended.

mod download;
mod upload;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use ottla_config::diskless::DisklessConfig;
use ottla_parcels::{Allowance, Breaker, Direction, FOLDER, PARCEL_LIFE, ParcelId, Stock, is_abandoned};
use ottla_store::{ObjectStore, StoreError, Stored};
use ottla_vocabulary::{Duration, Instant, NodeId, Offset, Timestamp};
use ottla_waiting::{Charge, MaybeReady, Usage, Watched, before, ranks};
use parking_lot::Mutex;

use crate::env::Env;
use crate::partition::Partition;
use crate::tiered::Budget;

/// The pause between two probes of a store that is bypassed.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// How long an answer to a fetch may be overdue before this broker no longer stands in for that leader.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// A broker's requests for parcels since its start. Probes are not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DisklessMetrics {
    /// The uploads that have succeeded.
    pub uploads: u64,
    /// Their bytes.
    pub uploaded_bytes: u64,
    /// The uploads that have failed or timed out.
    pub failed_uploads: u64,
    /// The downloads that have succeeded.
    pub downloads: u64,
    /// Their bytes.
    pub downloaded_bytes: u64,
    /// The downloads that have failed, timed out, or returned other bytes than the leader's.
    pub failed_downloads: u64,
    /// Whether the broker sends and asks for bytes, because the store keeps failing.
    pub is_bypassed: bool,
}

/// A broker's access to parcels.
pub struct Courier {
    store: Arc<dyn ObjectStore>,
    /// The cluster's folder.
    root: String,
    env: Arc<Env>,
    /// The partitions of the next packing. `None` while no task packs.
    listed: Mutex<Option<Vec<Arc<Partition>>>>,
    /// The bytes of the parcels that are being uploaded.
    uploading: Arc<Usage>,
    budget: Budget,
    /// The bytes that routed fetches are reading from leaders.
    referred: Arc<Usage>,
    stock: Watched<Stock>,
    /// Since when each leader has owed an answer to the lane of diskless topics.
    unanswered: Mutex<BTreeMap<NodeId, Instant>>,
    breaker: Mutex<Breaker>,
    allowance: Mutex<Allowance>,
    is_retired: AtomicBool,
    counts: Mutex<DisklessMetrics>,
}

impl Courier {
    pub(crate) fn new(env: &Arc<Env>, store: Arc<dyn ObjectStore>, root: String) -> Courier {
        Courier {
            store,
            root,
            env: Arc::clone(env),
            budget: Budget::new(&env.view),
            referred: Arc::default(),
            listed: Mutex::default(),
            uploading: Arc::default(),
            stock: Watched::new(ranks::TABLE, Stock::default(), Offset::ZERO),
            unanswered: Mutex::default(),
            breaker: Mutex::default(),
            allowance: Mutex::default(),
            is_retired: AtomicBool::new(false),
            counts: Mutex::default(),
        }
    }

    pub(crate) fn metrics(&self) -> DisklessMetrics {
        let is_bypassed = self.breaker.lock().is_bypassed();
        DisklessMetrics { is_bypassed, ..*self.counts.lock() }
    }

    /// Returns whether records should travel through the store now.
    pub fn admits(&self) -> bool {
        let now = self.env.now().instant;
        !self.is_retired.load(Ordering::Relaxed) && self.breaker.lock().admit(now)
    }

    /// Copies a batch, which counts against the store's memory until it is dropped.
    pub fn copy(&self, batch: &[u8]) -> Bytes {
        self.budget.count(batch.to_vec())
    }

    /// Reserves memory for records that a routed fetch reads from a leader, unless too many such fetches are running.
    pub fn reserve_referral(&self, bytes: u64) -> Option<[Charge; 2]> {
        if self.budget.bytes / 4 < self.referred.bytes() {
            self.budget.usage.count_refusal();
            return None;
        }
        Some([&self.referred, &self.budget.usage].map(|usage| usage.charge(bytes)))
    }

    /// Returns whether this many bytes may skip their window, and counts them if so.
    pub fn take_allowance(&self, bytes: u32) -> bool {
        let DisklessConfig { window, parcel_bytes_min, .. } = self.config();
        let now = self.env.now().instant;
        self.allowance.lock().take(bytes, parcel_bytes_min, window, now)
    }

    /// Ends the window of one partition now, if the allowance covers its waiting records.
    pub fn expedite(self: &Arc<Self>, partition: &Arc<Partition>) {
        let this = Arc::clone(self);
        if let MaybeReady::Later(offer) =
            partition.soon(&self.env.disks, move |partition| partition.offer_waiting(&this))
        {
            self.env.disks.runtime().spawn(offer);
        }
    }

    /// Lets all further records travel as bytes, because the broker is about to stop.
    pub fn retire(&self) {
        self.is_retired.store(true, Ordering::Relaxed);
    }

    /// Returns the leaders of diskless partitions that have stopped answering this broker.
    pub fn silent_leaders(&self) -> Vec<NodeId> {
        let (now, limit) = (self.env.now().instant, self.env.view.config().replication.fetch_wait_max + SILENCE_MAX);
        self.unanswered.lock().iter().filter(|(_, since)| limit < now.since(**since)).map(|(node, _)| *node).collect()
    }

    /// Notes whether a leader owes an answer.
    pub(crate) fn set_unanswered(&self, leader: NodeId, is_unanswered: bool) {
        let now = self.env.now().instant;
        if is_unanswered {
            self.unanswered.lock().entry(leader).or_insert(now);
        } else {
            self.unanswered.lock().remove(&leader);
        }
    }

    fn config(&self) -> DisklessConfig {
        self.env.view.config().ottla.diskless
    }

    fn new_id(&self) -> ParcelId {
        ParcelId::new(self.env.now().wall, self.env.entropy.uuid())
    }

    /// Gives up on a request long before the store's own timeout, because producers wait for it.
    async fn in_time<T>(&self, key: &str, request: Stored<T>) -> Result<T, StoreError> {
        let timeout = self.config().timeout;
        let late = || Err(StoreError(format!("{key}: no response within {timeout:?}")));
        before(self.env.disks.sleep(timeout), request).await.unwrap_or_else(late)
    }

    /// Writes a parcel, and deletes it after its use. Even a write that has failed may take effect.
    async fn put(&self, parcel: ParcelId, bytes: Vec<u8>) -> Result<(), StoreError> {
        let (key, store) = (parcel.key(&self.root), Arc::clone(&self.store));
        let written = self.in_time(&key, store.put(&key, bytes)).await;
        let life = self.env.disks.sleep(PARCEL_LIFE);
        self.env.spawn(async move {
            life.await;
            if let Err(error) = store.delete(&key).await {
                tracing::debug!("leaving a parcel to the sweep: {error}");
            }
        });
        written
    }

    /// Counts a request with its bytes, and bypasses the store if it keeps failing.
    fn on_result(self: &Arc<Self>, direction: Direction, result: Result<u64, &StoreError>) {
        {
            let counts = &mut *self.counts.lock();
            let (requests, bytes, failures) = match direction {
                Direction::Upload => (&mut counts.uploads, &mut counts.uploaded_bytes, &mut counts.failed_uploads),
                Direction::Download => {
                    (&mut counts.downloads, &mut counts.downloaded_bytes, &mut counts.failed_downloads)
                }
            };
            *(if result.is_ok() { requests } else { failures }) += 1;
            *bytes += result.unwrap_or(0);
        }
        let now = self.env.now().instant;
        let begins_bypass = self.breaker.lock().on_result(direction, result.is_ok(), now);
        match result {
            Ok(_) => {}
            Err(error) if begins_bypass => {
                tracing::warn!("the store keeps failing, so the records of diskless topics cross zones: {error}");
                self.env.spawn(Arc::clone(self).probe_until_usable());
            }
            Err(error) => tracing::debug!("the records of a parcel cross zones: {error}"),
        }
    }

    async fn probe_until_usable(self: Arc<Self>) {
        loop {
            self.env.disks.sleep(PROBE_INTERVAL).await;
            let (works, now) = (self.probe().await, self.env.now().instant);
            if self.breaker.lock().on_probe(works, now) {
                if works {
                    tracing::info!("the store carries the records of diskless topics again");
                }
                return;
            }
        }
    }

    /// Returns whether a small parcel can be written and read back.
    async fn probe(&self) -> bool {
        let parcel = self.new_id();
        let (key, bytes) = (parcel.key(&self.root), parcel.id.0.to_vec());
        self.put(parcel, bytes.clone()).await.is_ok()
            && self.in_time(&key, self.store.get_range(&key, 0..bytes.len() as u64)).await == Ok(Some(bytes))
    }
}

/// Deletes the parcels that their writers have left behind in the cluster's folder `root`.
pub(crate) async fn sweep(store: &dyn ObjectStore, root: &str, now: Timestamp) -> Result<(), StoreError> {
    let folder = format!("{root}/{FOLDER}");
    for name in store.list(&folder).await?.iter().filter(|name| is_abandoned(name, now)) {
        store.delete_folder(&format!("{folder}/{name}")).await?;
    }
    Ok(())
}
