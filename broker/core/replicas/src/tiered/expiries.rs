//! Keeps the objects of a topic that is in the trash. Any broker sweeps, also one that never saw the deletion, so the expiry
//! is an object in the topic's folder. A purge writes a second object, which a late pin cannot overwrite.
//! A third has the topic's own retention, in case no broker that saw the deletion reaches the store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::trash::RETENTION;
use ottla_metadata::Image;
use ottla_metadata::image::Resource;
use ottla_store::StoreError;
use ottla_vocabulary::TopicId;

use super::sweep::MARK;
use super::{RETRY, Tier};

pub(super) const KEPT: &str = "kept-until";
pub(super) const PURGED: &str = "purged";
pub(super) const OWN_RETENTION: &str = "kept-for";

/// A change of the time until which a topic's objects stay. A greater one supersedes a lesser one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Expiry {
    /// Sets the time unless there is one, because every start may replay the deletion.
    Initial(i64),
    /// Raises the time.
    Extended(i64),
    /// Ends the time for good.
    Purged,
}

impl Tier {
    /// Notes an expiry for [`Tier::store_expiries`]. This broker's sweeps obey it at once.
    pub(crate) fn note_expiry(&self, id: TopicId, expiry: Expiry) {
        if self.env.view.config().roles.broker {
            self.expiries.lock().entry(id).and_modify(|known| *known = expiry.max(*known)).or_insert(expiry);
        }
    }

    /// Writes the expiries to the store in the background, with retries.
    pub(crate) fn store_expiries(self: &Arc<Self>) {
        if self.claim_expiries() {
            self.env.spawn(Arc::clone(self).keep_storing_expiries());
        }
    }

    /// Updates the own retention in the folders of existing topics. `stored` has the values that this process has stored.
    pub(super) async fn store_retentions(
        &self,
        image: &Image,
        ids: &[TopicId],
        stored: &mut BTreeMap<TopicId, String>,
    ) -> Result<(), StoreError> {
        stored.retain(|id, _| image.topics.get(*id).is_some());
        for &id in ids {
            let Some(topic) = image.topics.get(id) else { continue };
            let settings = image.configs.get(&Resource::topic(topic.name.as_str()));
            let own = settings.and_then(|settings| settings.get(RETENTION));
            if own == stored.get(&id) {
                continue;
            }
            let key = format!("{}/{id}/{OWN_RETENTION}", self.root);
            if let Some(own) = own {
                let found = self.store.get(&key).await?;
                if found.as_deref() != Some(own.as_bytes()) {
                    self.store.put(&key, own.clone().into()).await?;
                }
                stored.insert(id, own.clone());
            } else {
                self.store.delete(&key).await?;
                stored.remove(&id);
            }
        }
        Ok(())
    }

    /// Starts the retention of a deleted topic that has data but no expiry. Returns whether its objects must stay.
    pub(super) async fn keep_if_missed(&self, id: TopicId, names: &[String]) -> Result<bool, StoreError> {
        let has_expiry = names.iter().any(|name| name == KEPT || name == PURGED);
        if has_expiry || names.iter().all(|name| name == MARK || name == OWN_RETENTION) {
            return Ok(false);
        }
        let key = format!("{}/{id}/{OWN_RETENTION}", self.root);
        let has_own = names.iter().any(|name| name == OWN_RETENTION);
        let stored = if has_own { self.store.get(&key).await? } else { None };
        let own = stored.and_then(|bytes| String::from_utf8(bytes).ok());
        let retention_ms = self.env.view.config().ottla.trash.retention_ms_of(own.as_deref());
        if retention_ms == 0 {
            return Ok(false);
        }
        let new = Expiry::Initial(self.env.now().wall.0.saturating_add(retention_ms));
        let expiry = *self.expiries.lock().entry(id).or_insert(new);
        Ok(self.is_ahead(expiry))
    }

    /// Returns whether a deleted topic's objects must stay, given the names in its folder.
    pub(super) async fn is_kept(&self, id: TopicId, names: &[String]) -> Result<bool, StoreError> {
        if names.iter().any(|name| name == PURGED) || !names.iter().any(|name| name == KEPT) {
            return Ok(false);
        }
        Ok(self.kept_until(id).await?.is_some_and(|until| self.is_ahead(Expiry::Extended(until))))
    }

    /// Returns whether an expiry may still lie ahead.
    pub(super) fn is_ahead(&self, expiry: Expiry) -> bool {
        let now = self.env.now();
        match expiry {
            Expiry::Initial(until) | Expiry::Extended(until) => {
                now.wall.0 < until || !self.env.wall_clock.is_trusted(now)
            }
            Expiry::Purged => false,
        }
    }

    async fn kept_until(&self, id: TopicId) -> Result<Option<i64>, StoreError> {
        let stored = self.store.get(&format!("{}/{id}/{KEPT}", self.root)).await?;
        Ok(stored.and_then(|bytes| String::from_utf8(bytes).ok()?.parse().ok()))
    }

    /// Returns whether there are expiries that no other task is storing. The caller must then store them.
    fn claim_expiries(&self) -> bool {
        let expiries = self.expiries.lock();
        !expiries.is_empty() && !self.is_storing_expiries.swap(true, Ordering::AcqRel)
    }

    async fn keep_storing_expiries(self: Arc<Self>) {
        loop {
            if let Err(error) = self.store_all_expiries().await {
                self.failures.fetch_add(1, Ordering::Relaxed);
                tracing::warn!("note the trash's expiry in tiered storage: {error}");
                // The sweeps of other brokers wait for one interval.
                let delay = self.config(|config| config.interval / 4).min(5 * RETRY);
                self.env.disks.sleep(delay).await;
            }
            self.is_storing_expiries.store(false, Ordering::Release);
            if !self.claim_expiries() {
                return;
            }
        }
    }

    async fn store_all_expiries(&self) -> Result<(), StoreError> {
        let expiries = self.expiries.lock().clone();
        let names = self.store.list(&self.root).await?;
        let mut outcome = Ok(());
        for (id, expiry) in expiries {
            let has_folder = names.contains(&id.to_string());
            let stored = self.store_expiry(id, expiry, has_folder).await;
            if stored.is_ok() {
                self.on_expiry_stored(id, expiry);
            }
            outcome = outcome.and(stored);
        }
        outcome
    }

    fn on_expiry_stored(&self, id: TopicId, expiry: Expiry) {
        let mut expiries = self.expiries.lock();
        if expiries.get(&id) == Some(&expiry) {
            expiries.remove(&id);
        }
    }

    async fn store_expiry(&self, id: TopicId, expiry: Expiry, has_folder: bool) -> Result<(), StoreError> {
        let remembered = self.topics.lock().get(&id).cloned();
        if !has_folder && remembered.is_none() {
            return Ok(());
        }
        let folder = format!("{}/{id}", self.root);
        let key = format!("{folder}/{KEPT}");
        match expiry {
            Expiry::Initial(until) => self.put_once(key, until.to_string().into()).await?,
            Expiry::Extended(until) => {
                let stored = self.kept_until(id).await?;
                if stored < Some(until) {
                    self.store.put(&key, until.to_string().into()).await?;
                }
            }
            Expiry::Purged => self.put_once(format!("{folder}/{PURGED}"), Vec::new()).await?,
        }
        // From now on the marks lead the sweep to the folder of Kafka's plug-in, so that the expiry covers it too.
        if let Some((name, existed)) = remembered {
            self.mark_inherited(id, name.as_str()).await?;
            self.put_once(format!("{folder}/{MARK}"), existed.0.to_string().into()).await?;
            self.topics.lock().remove(&id);
        }
        Ok(())
    }
}
