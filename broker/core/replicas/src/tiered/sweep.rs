//! Deleting the objects of deleted topics, and abandoned parcels. Any broker may do it, so it happens even if all
//! replicas were down.
//!
//! A topic that an image lacks may also be newer than the image. So its folder has a mark with a metadata offset at
//! which it existed, and only an image from there on proves that it was deleted. A write that arrives after the sweep
//! leaves a folder without a mark. Such a folder is swept only by a broker whose image is current.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_store::{StoreError, Stored};
use ottla_vocabulary::{Duration, Offset, TopicId, TopicName};

use super::expiries::{KEPT, OWN_RETENTION, PURGED};
use super::{Failure, IsPurged, Tier};
use crate::diskless;

pub(super) const MARK: &str = "exists";
const INHERITED: &str = "inherited";

impl Tier {
    /// Writes the mark of an existing topic. Call it before writing any other object of the topic.
    pub(super) async fn mark(&self, topic: TopicId) -> Result<(), Failure> {
        let image = self.env.view.image();
        let end = image.topics.get(topic).map(|_| image.end).ok_or(Failure::Outdated)?;
        Ok(self.put_once(format!("{}/{topic}/{MARK}", self.root), end.0.to_string().into()).await?)
    }

    /// Notes the name of a topic, without which a sweep would not find the folder of Kafka's plug-in.
    pub(super) fn mark_inherited(&self, topic: TopicId, name: &str) -> Stored<()> {
        self.put_once(format!("{}/{topic}/{INHERITED}", self.root), name.into())
    }

    /// Returns the folder in which Kafka's plug-in keeps a topic.
    pub(super) fn plugin_folder(&self, name: &str, topic: TopicId) -> String {
        self.config(|config| format!("{}{name}-{topic}", config.store.key_prefix))
    }

    /// Writes an object unless it exists, because Google Cloud Storage allows only one write per second to a key.
    pub(super) fn put_once(&self, key: String, bytes: Vec<u8>) -> Stored<()> {
        let store = self.store.clone();
        Box::pin(async move {
            match store.get(&key).await? {
                Some(_) => Ok(()),
                None => store.put(&key, bytes).await,
            }
        })
    }

    /// Notes that a topic exists. It may be deleted before any broker has marked it as inherited.
    pub(super) fn remember(&self, topic: TopicId, name: &TopicName) {
        let image = self.env.view.image();
        if image.topics.get(topic).is_some() {
            self.topics.lock().entry(topic).or_insert_with(|| (name.clone(), image.end));
        }
    }

    pub(super) async fn keep_sweeping(self: Arc<Self>, is_purged: IsPurged, interval: Duration) {
        let mut absent = BTreeSet::new();
        let mut retentions = BTreeMap::new();
        loop {
            self.env.disks.sleep(interval).await;
            self.expire_cached();
            if let Err(error) = self.sweep(&is_purged, &mut absent, &mut retentions).await {
                self.failures.fetch_add(1, Ordering::Relaxed);
                tracing::warn!("look for deleted topics in tiered storage: {error}");
            }
            self.store_expiries();
        }
    }

    /// Returns the first failure. A topic whose objects are locked does not keep those of others. `absent` carries the
    /// deleted topics from one sweep to the next.
    async fn sweep(
        &self,
        is_purged: &IsPurged,
        absent: &mut BTreeSet<TopicId>,
        retentions: &mut BTreeMap<TopicId, String>,
    ) -> Result<(), StoreError> {
        let image = self.env.view.image();
        let config = self.env.view.config();
        let absent_before = std::mem::take(absent);
        // An expiry is noted before the image that lacks its topic is published. A full store never accepts it.
        let unstored = self.expiries.lock().clone();
        let is_absent = |id: &TopicId| {
            image.topics.get(*id).is_none() && unstored.get(id).is_none_or(|expiry| !self.is_ahead(*expiry))
        };
        let names = self.store.list(&self.root).await?;
        let ids: Vec<TopicId> = names.iter().filter_map(|name| name.parse().ok().map(TopicId)).collect();
        // The image of a broker that has yet to register may be old.
        let is_registered = config.roles.broker && self.env.view.is_registered(&image);
        let mut swept = if is_registered { self.store_retentions(&image, &ids, retentions).await } else { Ok(()) };
        let topics = self.topics.lock().clone();
        for (id, (name, existed)) in topics {
            if is_absent(&id) && existed <= image.end {
                let deleted = self.store.delete_folder(&self.plugin_folder(name.as_str(), id)).await;
                swept = swept.and(deleted.inspect(|()| _ = self.topics.lock().remove(&id)));
            }
        }
        absent.extend(ids.into_iter().filter(is_absent));
        for &id in &*absent {
            // A controller may not know the brokers' trash. A broker may have missed the deletion, so it leaves the others
            // time to store their expiry.
            if config.roles.broker && absent_before.contains(&id) {
                swept = swept.and(self.sweep_topic(id, image.end, is_purged(id)).await);
            }
        }
        let are_elsewhere = config.tiered.as_ref().is_some_and(|tiered| tiered.parcels_location.is_some());
        if are_elsewhere || names.iter().any(|name| name == ottla_parcels::FOLDER) {
            diskless::sweep(self.store.as_ref(), &self.root, self.env.now().wall).await?;
        }
        swept
    }

    /// Deletes the objects of a topic that is absent at a metadata offset, unless it may be newer than that.
    async fn sweep_topic(&self, id: TopicId, absent: Offset, is_purged: bool) -> Result<(), StoreError> {
        let folder = format!("{}/{id}", self.root);
        let mark = self.store.get(&format!("{folder}/{MARK}")).await?;
        let names = self.store.list(&folder).await?;
        let existed: Option<i64> = mark.as_deref().and_then(|bytes| str::from_utf8(bytes).ok()?.parse().ok());
        let is_deleted = match existed {
            Some(existed) => Offset(existed) <= absent,
            // A broker has just written the mark, so the next sweep decides.
            None if mark.is_none() && names.iter().any(|name| name == MARK) => false,
            // Existing topics can lack a mark too: older builds write some objects without it.
            None => self.env.view.is_current(self.env.now().instant) && self.env.view.image().topics.get(id).is_none(),
        };
        if !is_deleted {
            return Ok(());
        }
        if !is_purged && (self.is_kept(id, &names).await? || self.keep_if_missed(id, &names).await?) {
            return Ok(());
        }
        let inherited = self.store.get(&format!("{folder}/{INHERITED}")).await?;
        if let Some(topic) = inherited.and_then(|bytes| TopicName::new(str::from_utf8(&bytes).ok()?).ok()) {
            self.store.delete_folder(&self.plugin_folder(topic.as_str(), id)).await?;
        }
        // The marks and expiries go last, so that an interrupted sweep is repeated with the same decision.
        for partition in names {
            if ![MARK, INHERITED, KEPT, PURGED, OWN_RETENTION].contains(&partition.as_str()) {
                self.store.delete_folder(&format!("{folder}/{partition}")).await?;
            }
        }
        self.store.delete_folder(&folder).await?;
        tracing::info!(topic = id.to_string(), "deleted the objects of a deleted topic from tiered storage");
        Ok(())
    }
}
