//! An object store in memory, which can be slow, unreachable or unreliable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_store::{ObjectStore, StoreError, Stored};
use ottla_vocabulary::Duration;
use ottla_waiting::Runtime;
use parking_lot::{Mutex, MutexGuard};

use crate::random::Random;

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
    /// The percentage of requests that fail. Half of them take effect nevertheless.
    pub failing_percent: u64,
    /// The ids of the nodes that cannot reach it.
    pub cut_off: BTreeSet<i32>,
    random: Random,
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
            failing_percent: 0,
            cut_off: BTreeSet::new(),
            random: Random::new(seed),
        };
        SimulatedStore(Arc::new(Mutex::new(bucket)))
    }

    /// Returns its contents and faults.
    pub fn bucket(&self) -> MutexGuard<'_, Bucket> {
        self.0.lock()
    }

    /// Returns a node's client.
    pub fn client(&self, node: i32, runtime: Arc<dyn Runtime>) -> Arc<dyn ObjectStore> {
        Arc::new(Client { store: self.clone(), node, runtime })
    }
}

impl Client {
    fn request<T: Send + 'static>(
        &self,
        key: &str,
        act: impl FnOnce(&mut Objects, String) -> T + Send + 'static,
    ) -> Stored<T> {
        let (Client { store, node, runtime }, key) = (self.clone(), key.to_owned());
        let delay = move |bucket: &mut Bucket| {
            runtime.sleep_until(
                runtime.now().instant + Duration::from_millis(bucket.random.below(1 + bucket.delay_ms_max)),
            )
        };
        Box::pin(async move {
            let sent = delay(&mut store.bucket());
            sent.await;
            let (result, answered) = {
                let bucket = &mut *store.bucket();
                let luck = bucket.random.below(100);
                let arrives = bucket.failing_percent / 2 <= luck && !bucket.cut_off.contains(&node);
                (
                    arrives.then(|| act(&mut bucket.objects, key)).filter(|_| bucket.failing_percent <= luck),
                    delay(bucket),
                )
            };
            answered.await;
            result.ok_or_else(|| StoreError("a simulated fault".to_owned()))
        })
    }
}

impl ObjectStore for Client {
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()> {
        self.request(key, |objects, key| drop(objects.insert(key, bytes)))
    }

    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>> {
        self.request(key, |objects, key| objects.get(&key).cloned())
    }

    fn list(&self, folder: &str) -> Stored<Vec<String>> {
        self.request(&format!("{folder}/"), |objects, prefix| {
            let names: BTreeSet<&str> =
                objects.keys().filter_map(|key| key.strip_prefix(&prefix)?.split('/').next()).collect();
            names.into_iter().rev().map(str::to_owned).collect()
        })
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.request(key, |objects, key| drop(objects.remove(&key)))
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        self.request(&format!("{folder}/"), |objects, prefix| objects.retain(|key, _| !key.starts_with(&prefix)))
    }
}
