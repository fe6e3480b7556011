//! Keeps the objects of a topic that is in the trash. Any broker sweeps, also one that never saw the deletion, so the expiry
//! is an object in the topic's folder. A purge writes a second object, which a late pin cannot overwrite.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_store::StoreError;
use ottla_vocabulary::TopicId;

use super::sweep::MARK;
use super::{RETRY, Tier};
use crate::replicas::Replicas;

pub(super) const KEPT: &str = "kept-until";
pub(super) const PURGED: &str = "purged";

/// A change of the time until which a topic's objects stay. A greater one supersedes a lesser one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Hold {
    /// Sets the time unless there is one, because every start may replay the deletion.
    Initial(i64),
    /// Raises the time.
    Extended(i64),
    Released,
}

impl Replicas {
    /// Notes a hold for [`Replicas::store_holds`]. This broker's sweeps obey it at once.
    pub(crate) fn hold_objects(&self, id: TopicId, hold: Hold) {
        if let Some(tier) = self.tier.as_ref().filter(|_| self.view.config().roles.broker) {
            tier.holds.lock().entry(id).and_modify(|known| *known = hold.max(*known)).or_insert(hold);
        }
    }

    /// Writes the holds to the store in the background, with retries.
    pub(crate) fn store_holds(&self) {
        if let Some(tier) = self.tier.as_ref().filter(|tier| tier.claim_holds()) {
            self.disks.runtime().spawn(Box::pin(Arc::clone(tier).keep_storing_holds()));
        }
    }
}

impl Tier {
    /// Returns whether a deleted topic's objects must stay, given the names in its folder.
    pub(super) async fn is_held(&self, id: TopicId, names: &[String]) -> Result<bool, StoreError> {
        if names.iter().any(|name| name == PURGED) || !names.iter().any(|name| name == KEPT) {
            return Ok(false);
        }
        Ok(self.kept_until(id).await?.is_some_and(|until| self.is_in_force(Hold::Extended(until))))
    }

    pub(super) fn is_in_force(&self, hold: Hold) -> bool {
        let now = self.now();
        match hold {
            Hold::Initial(until) | Hold::Extended(until) => now.wall.0 < until || !self.wall_clock.is_trusted(now),
            Hold::Released => false,
        }
    }

    async fn kept_until(&self, id: TopicId) -> Result<Option<i64>, StoreError> {
        let stored = self.store.get(&format!("{}/{id}/{KEPT}", self.root)).await?;
        Ok(stored.and_then(|bytes| String::from_utf8(bytes).ok()?.parse().ok()))
    }

    /// Returns whether there are holds that no other task is storing. The caller must then store them.
    fn claim_holds(&self) -> bool {
        let holds = self.holds.lock();
        !holds.is_empty() && !self.is_storing_holds.swap(true, Ordering::AcqRel)
    }

    async fn keep_storing_holds(self: Arc<Self>) {
        loop {
            if let Err(error) = self.store_all_holds().await {
                self.failures.fetch_add(1, Ordering::Relaxed);
                tracing::warn!("note the trash's expiry in tiered storage: {error}");
                // The sweeps of other brokers wait for one interval.
                let delay = self.config(|config| config.interval / 4).min(5 * RETRY);
                self.disks.sleep(delay).await;
            }
            self.is_storing_holds.store(false, Ordering::Release);
            if !self.claim_holds() {
                return;
            }
        }
    }

    async fn store_all_holds(&self) -> Result<(), StoreError> {
        let holds = self.holds.lock().clone();
        let names = self.store.list(&self.root).await?;
        let mut outcome = Ok(());
        for (id, hold) in holds {
            let has_folder = names.contains(&id.to_string());
            let stored = self.store_hold(id, hold, has_folder).await;
            if stored.is_ok() {
                self.on_hold_stored(id, hold);
            }
            outcome = outcome.and(stored);
        }
        outcome
    }

    fn on_hold_stored(&self, id: TopicId, hold: Hold) {
        let mut holds = self.holds.lock();
        if holds.get(&id) == Some(&hold) {
            holds.remove(&id);
        }
    }

    async fn store_hold(&self, id: TopicId, hold: Hold, has_folder: bool) -> Result<(), StoreError> {
        let remembered = self.topics.lock().get(&id).cloned();
        if !has_folder && remembered.is_none() {
            return Ok(());
        }
        let folder = format!("{}/{id}", self.root);
        let key = format!("{folder}/{KEPT}");
        match hold {
            Hold::Initial(until) => self.put_once(key, until.to_string().into()).await?,
            Hold::Extended(until) => {
                let stored = self.kept_until(id).await?;
                if stored < Some(until) {
                    self.store.put(&key, until.to_string().into()).await?;
                }
            }
            Hold::Released => self.put_once(format!("{folder}/{PURGED}"), Vec::new()).await?,
        }
        // From now on the marks lead the sweep to the folder of Kafka's plug-in, so that the hold covers it too.
        if let Some((name, existed)) = remembered {
            self.mark_inherited(id, name.as_str()).await?;
            self.put_once(format!("{folder}/{MARK}"), existed.0.to_string().into()).await?;
            self.topics.lock().remove(&id);
        }
        Ok(())
    }
}
