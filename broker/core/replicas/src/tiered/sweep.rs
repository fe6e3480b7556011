//! Deleting the objects of deleted topics. Any broker may do it, so it happens even if all replicas were down.
//!
//! A topic that an image lacks may also be newer than the image. So its folder has a mark with a metadata offset at
//! which it existed, and only an image from there on proves that it was deleted.

use ottla_commit_log::Files;
use ottla_tiering::{StoreError, Stored};
use ottla_vocabulary::{Offset, TopicId};

use super::Tier;

const MARK: &str = "exists";

impl<F: Files> Tier<F> {
    /// Returns a function that writes the mark of an existing topic.
    pub(super) fn mark_of(&self, topic: TopicId) -> Option<impl Fn() -> Stored<()>> {
        let image = self.view.image();
        let end = image.topics.get(topic).map(|_| image.end)?;
        let key = format!("{}/{topic}/{MARK}", self.root);
        // It is read first, because Google Cloud Storage allows only one write per second to a key.
        Some(move || -> Stored<()> {
            let (store, key) = (self.store.clone(), key.clone());
            Box::pin(async move {
                match store.get(&key).await? {
                    Some(_) => Ok(()),
                    None => store.put(&key, end.0.to_string().into_bytes()).await,
                }
            })
        })
    }

    pub(super) async fn sweep(&self) -> Result<(), StoreError> {
        let image = self.view.image();
        for name in self.store.list(&self.root).await? {
            if !name.parse().is_ok_and(|id| image.topics.get(TopicId(id)).is_none()) {
                continue;
            }
            let folder = format!("{}/{name}", self.root);
            let mark = self.store.get(&format!("{folder}/{MARK}")).await?;
            let existed = mark.and_then(|bytes| String::from_utf8(bytes).ok()?.parse().ok());
            if existed.is_none_or(|existed| image.end < Offset(existed)) {
                continue;
            }
            // The mark goes last, so that an interrupted sweep is repeated.
            for partition in self.store.list(&folder).await? {
                if partition != MARK {
                    self.store.delete_folder(&format!("{folder}/{partition}")).await?;
                }
            }
            self.store.delete_folder(&folder).await?;
            tracing::info!(topic = name, "deleted the objects of a deleted topic from tiered storage");
        }
        Ok(())
    }
}
