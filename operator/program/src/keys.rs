//! Generates private keys in the background. A CA key has 4096 bits and takes one to three seconds of CPU time.
//!
//! A single thread generates all keys, so that the rest of the operator always has CPU time to renew its lease. A small
//! reserve saves a new cluster from waiting. If many clusters need keys at once, only a few may wait for them, so that
//! other reconciliations continue.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use ottla_model::{ObjectKind, names};
use ottla_pki::{CryptoError, KeySize, PrivateKey, Role};
use ottla_plan::Progress;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use crate::context::lock;

/// The reserve: enough for a three-node cluster with its two authorities and the operator's own certificate.
const RESERVE: [(KeySize, usize); 3] = [(KeySize::Elliptic, 6), (KeySize::Node, 4), (KeySize::Authority, 2)];
/// The limit on clusters waiting for keys. Each holds a reconciliation slot, so this leaves half of the slots free.
const WAITING_MAX: usize = 4;
/// The delay after a failure of the random source. An immediate retry would spin.
const AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Generates private keys and keeps a reserve.
pub(crate) struct Keys {
    /// The spare keys by size. The thread generates keys only for sizes that have an entry.
    reserve: Mutex<BTreeMap<KeySize, Vec<PrivateKey>>>,
    taken: Condvar,
    made: Notify,
    places: Semaphore,
    /// Keys that were handed out but not yet written, by cluster and holder. A retry reuses them; otherwise a cluster
    /// whose Secrets are always rejected would keep a CPU busy generating keys.
    given: Mutex<BTreeMap<(String, String), Given>>,
}

/// The keys of one cluster, by holder and kind.
type Given = BTreeMap<(String, KeySize), PrivateKey>;

/// A function that generates a key.
type Make = fn(KeySize) -> Result<PrivateKey, CryptoError>;

impl Default for Keys {
    fn default() -> Keys {
        let (reserve, taken, made) = (Mutex::default(), Condvar::new(), Notify::new());
        Keys { reserve, taken, made, places: Semaphore::new(WAITING_MAX), given: Mutex::default() }
    }
}

impl Keys {
    /// Starts the generating thread. No key is available before this call. Unless `prepares` is set, the reserve of
    /// each size stays empty until a cluster first needs such a key.
    ///
    /// # Errors
    /// When the thread cannot be spawned.
    pub(crate) fn start(self: &Arc<Keys>, prepares: bool) -> std::io::Result<()> {
        if prepares {
            self.prepare();
        }
        self.start_with(PrivateKey::generate)
    }

    fn prepare(&self) {
        lock(&self.reserve).extend(RESERVE.map(|(size, _)| (size, Vec::new())));
    }

    fn start_with(self: &Arc<Keys>, make: Make) -> std::io::Result<()> {
        let keys = Arc::clone(self);
        // The thread is never joined, since it has nothing to clean up.
        std::thread::Builder::new().name("keys".to_owned()).spawn(move || keys.fill(make)).map(drop)
    }

    /// Returns a permit to wait for keys, if one is available.
    pub(crate) fn place(&self) -> Option<SemaphorePermit<'_>> {
        self.places.try_acquire().ok()
    }

    /// Returns the key for a holder in a cluster. Returns the same key until it has been written.
    pub(crate) async fn give(&self, namespace: &str, cluster: &str, holder: &str, size: KeySize) -> PrivateKey {
        let of = (namespace.to_owned(), cluster.to_owned());
        let holder = (holder.to_owned(), size);
        if let Some(key) = lock(&self.given).get(&of).and_then(|keys| keys.get(&holder)) {
            return key.clone();
        }
        let key = self.take(size).await;
        lock(&self.given).entry(of).or_default().insert(holder, key.clone());
        key
    }

    /// Forgets the keys that a pass has written, even if other steps failed: a key in use must never be handed out as
    /// new.
    pub(crate) fn applied(&self, namespace: &str, cluster: &str, progress: &Progress) {
        let missing = progress.failures.iter().flat_map(|failure| failure.delayed.iter().chain([&failure.object]));
        let missing: Vec<&String> = missing.filter(|key| key.kind == ObjectKind::Secret).map(|key| &key.name).collect();
        if missing.is_empty() {
            return self.written(namespace, cluster);
        }
        // The holder of an authority's key is named after its Secret.
        let authorities = [Role::Cluster, Role::Clients].map(|role| names::authority(cluster, role));
        let is_written =
            |holder: &String| authorities.iter().any(|[key, _]| key == holder) && !missing.contains(&holder);
        if let Some(keys) = lock(&self.given).get_mut(&(namespace.to_owned(), cluster.to_owned())) {
            keys.retain(|(holder, _), _| !is_written(holder));
        }
    }

    /// Notes that all Secrets of a cluster were written, or that the cluster is gone.
    pub(crate) fn written(&self, namespace: &str, cluster: &str) {
        lock(&self.given).remove(&(namespace.to_owned(), cluster.to_owned()));
    }

    /// Takes a key out of the reserve, waiting for one if necessary.
    async fn take(&self, size: KeySize) -> PrivateKey {
        loop {
            // Register before checking, so that a key generated in between is not missed.
            let made = self.made.notified();
            let mut made = std::pin::pin!(made);
            made.as_mut().enable();
            let key = lock(&self.reserve).entry(size).or_default().pop();
            self.taken.notify_one();
            if let Some(key) = key {
                return key;
            }
            made.await;
        }
    }

    fn fill(&self, make: Make) {
        loop {
            let size = self.next();
            match make(size) {
                Ok(key) => {
                    lock(&self.reserve).entry(size).or_default().push(key);
                    self.made.notify_waiters();
                }
                Err(error) => {
                    tracing::error!(%error, "failed to generate a private key; retrying");
                    std::thread::sleep(AFTER_FAILURE);
                }
            }
        }
    }

    /// Waits until the reserve is short of a key, and returns that key's size.
    fn next(&self) -> KeySize {
        let mut reserve = lock(&self.reserve);
        loop {
            let lacks = |(size, count): &&(KeySize, usize)| reserve.get(size).is_some_and(|keys| keys.len() < *count);
            if let Some((size, _)) = RESERVE.iter().find(lacks) {
                return *size;
            }
            reserve = self.taken.wait(reserve).unwrap_or_else(PoisonError::into_inner);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn whoever_wants_keys_gets_them_and_no_two_get_the_same() {
        let keys = Arc::new(Keys::default());
        keys.start_with(|_| PrivateKey::sample()).unwrap();
        let wanted = (0..30).map(|number| if number % 3 == 0 { KeySize::Authority } else { KeySize::Node });
        let taken = futures::future::join_all(wanted.map(|size| keys.take(size))).await;
        let different: std::collections::BTreeSet<&str> = taken.iter().map(PrivateKey::pem).collect();
        assert_eq!(different.len(), 30);
    }

    #[tokio::test]
    async fn a_holder_gets_the_same_key_until_it_is_written() {
        let keys = Arc::new(Keys::default());
        keys.start_with(|_| PrivateKey::sample()).unwrap();
        let give = async |cluster: &str, holder: &str| keys.give("a", cluster, holder, KeySize::Node).await;
        let first = give("one", "pod-0").await;
        assert_eq!(give("one", "pod-0").await, first);
        assert_ne!(give("one", "pod-1").await, first);
        keys.written("a", "two");
        assert_eq!(give("one", "pod-0").await, first);
        keys.written("a", "one");
        assert_ne!(give("one", "pod-0").await, first);
    }

    #[tokio::test]
    async fn a_written_key_is_not_given_again_although_another_step_fails() {
        const HOLDERS: [&str; 2] = ["one-cluster-ca", "one-kafka-0"];
        let keys = Arc::new(Keys::default());
        keys.start_with(|_| PrivateKey::sample()).unwrap();
        let give = || futures::future::join_all(HOLDERS.map(|holder| keys.give("a", "one", holder, KeySize::Elliptic)));
        for (refused, are_new) in [
            (ObjectKind::PodDisruptionBudget.named("one-kafka"), [true, true]),
            (ObjectKind::Secret.named("one-kafka-node-certs"), [true, false]),
            (ObjectKind::Secret.named("one-cluster-ca"), [false, false]),
        ] {
            let before = give().await;
            let mut progress = Progress::default();
            progress.failed(&ottla_plan::Action::Delete { key: refused, uid: String::new() }, None);
            keys.applied("a", "one", &progress);
            let after = give().await;
            assert_eq!([0, 1].map(|place| before[place] != after[place]), are_new, "{progress:?}");
        }
    }

    #[tokio::test]
    async fn a_size_is_generated_once_it_is_asked_for_unless_all_are_prepared() {
        let keys = Arc::new(Keys::default());
        keys.start_with(|_| PrivateKey::sample()).unwrap();
        // If all sizes were prepared, this one would come last.
        keys.take(KeySize::Authority).await;
        assert_eq!(Vec::from_iter(lock(&keys.reserve).keys().copied()), [KeySize::Authority]);

        let keys = Arc::new(Keys::default());
        keys.prepare();
        keys.start_with(|_| PrivateKey::sample()).unwrap();
        keys.take(KeySize::Authority).await;
        assert_eq!(lock(&keys.reserve)[&KeySize::Node].len(), 4);
    }

    #[test]
    fn only_a_few_clusters_wait_at_a_time() {
        let keys = Keys::default();
        let mut places: Vec<_> = (0..WAITING_MAX).map(|_| keys.place().unwrap()).collect();
        assert!(keys.place().is_none());
        places.pop();
        assert!(keys.place().is_some());
    }
}
