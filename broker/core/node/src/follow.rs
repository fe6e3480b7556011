//! Replays the committed metadata log into the image that requests see, and updates the local partitions to match. The
//! controller's replies are sent only after that, so a client that created a topic can find it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::memory::Part;
use ottla_controller::{METADATA_DISK, MetadataLogError};
use ottla_metadata::decide::memory::partition_bytes;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_metadata::{Delta, Image, Removal};
use ottla_vocabulary::{Duration, Offset, TopicId, TopicName};
use ottla_waiting::Work;

use crate::broker::Broker;
use crate::reconfigure::{Dynamic, InForce, in_force};

/// The delay before replay is retried after a disk error.
const FOLLOW_AGAIN: Duration = Duration::from_secs(1);
/// After this many errors in a row, the node terminates. Fencing would not do: it would still serve its clients with
/// outdated leaders and rights.
const ERRORS_MAX: u32 = 60;

impl Broker {
    /// Replays new metadata until the task is dropped, or the node fails.
    pub(crate) async fn follow(self: Arc<Self>) {
        // The replay position. Records of an open transaction are published later.
        let (mut end, mut errors) = (Offset::ZERO, 0);
        let mut memory = self.view.usage(Part::Partitions).charge(0);
        loop {
            memory.resize(partition_bytes(&self.view.image(), self.view.identity.node_id));
            self.controller.committed_beyond(end).await;
            let this = Arc::clone(&self);
            let followed = self.disks.later(METADATA_DISK, Work::Serve, move || this.catch_up()).await;
            self.controller.meters.replay_errors.fetch_add(followed.is_err().into(), Ordering::Relaxed);
            if let Some(why) = failure_after(followed.as_ref().err(), &mut errors) {
                return self.end(format!("the metadata log can no longer be read: {why}"));
            }
            match followed {
                Ok(followed) if end < followed => end = followed,
                // The controller has stopped, or the disk has a transient error.
                Ok(_) => self.disks.sleep(FOLLOW_AGAIN).await,
                Err(error) => {
                    tracing::error!("follow the metadata log: {error}");
                    self.disks.sleep(FOLLOW_AGAIN).await;
                }
            }
        }
    }

    /// Replays the committed records and publishes the image. Returns the new replay position.
    fn catch_up(self: &Arc<Self>) -> Result<Offset, MetadataLogError> {
        let before = self.view.image();
        self.replayed.with(|metadata| {
            self.controller.replay_committed(metadata)?;
            let removals = metadata.take_removals();
            let image = metadata.published();
            if image.end != before.end {
                self.publish(&before, Arc::new(image.clone()), &removals);
            }
            Ok(metadata.image().end)
        })
    }

    /// Updates the local partitions to match an image, then publishes it.
    fn publish(self: &Arc<Self>, before: &Image, image: Arc<Image>, removals: &BTreeMap<TopicId, Removal>) {
        let delta = Delta::between(before, &image);
        if delta.configs.iter().any(|resource| resource.kind == ResourceType::BROKER) {
            self.reconfigure(&image);
        }
        if delta.configs.iter().any(|resource| resource.kind == ResourceType::CLIENT_METRICS) {
            self.telemetry.configure(&image);
        }
        let config = self.view.config();
        for topic in &delta.deleted {
            for index in topic.partitions.keys() {
                self.coordinators.resign(&topic.name, *index);
            }
        }
        let ids: Vec<TopicId> = delta.deleted.iter().map(|topic| topic.id).collect();
        self.replicas.on_topics_deleted(before, &image, &ids, removals);
        delta.deleted.iter().for_each(|topic| self.replicas.absorb_counts(&topic.name));
        let created = delta
            .created
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |(index, partition)| (topic, *index, partition)));
        let changed = delta.partitions.iter().map(|changed| (&changed.topic, changed.index, &changed.now));
        for (topic, index, described) in created.chain(changed) {
            match self.replicas.apply(&config, &image, topic, index, described) {
                Some(partition) => self.coordinators.coordinate(&image, &partition),
                // The local replica may have been the leader until now.
                None => self.coordinators.resign(&topic.name, index),
            }
        }
        if !self.view.is_registered(before) && self.view.is_registered(&image) {
            self.coordinators.coordinate_all(&image);
        }
        self.replicas.assignments.check_all(before, &image);
        for resource in delta.configs.iter().filter(|resource| resource.kind == ResourceType::TOPIC) {
            if let Some(topic) = image.topics.by_text(&resource.name) {
                self.replicas.reconfigure_topic(&config, &image, topic);
            }
        }
        self.replicas.start_fetchers();
        let end = image.end;
        self.view.publish(image);
        self.replicas.on_published(&delta);
        drop(self.life.advance(end, |_| ()));
        let deleted: Vec<TopicName> = delta.deleted.iter().map(|topic| topic.name.clone()).collect();
        if !deleted.is_empty() {
            self.coordinators.groups.on_topics_deleted(&deleted);
            self.coordinators.share_states.on_topics_deleted(&deleted);
        }
    }

    /// Applies a change of this broker's dynamic configuration.
    fn reconfigure(&self, image: &Image) {
        let dynamic = Dynamic {
            cluster: image.configs.properties(&Resource::all_brokers()),
            broker: image.configs.properties(&Resource::broker(self.view.identity.node_id)),
        };
        match in_force(&self.view.config(), dynamic.clone()) {
            Ok(InForce { config, warnings, left_out }) => {
                for (name, why) in left_out {
                    tracing::error!("ignoring the dynamic value of {name}: {why}");
                }
                // Warnings about the configuration file were logged at startup.
                for warning in warnings.iter().filter(|warning| dynamic.contains(&warning.key)) {
                    tracing::warn!("{warning}");
                }
                self.view.set_config(config);
                self.replicas.reconfigure(&self.view.config(), image);
            }
            Err(errors) => {
                tracing::error!("the dynamic configuration is inconsistent; keeping the previous one: {errors}");
            }
        }
    }
}

/// Counts the errors in a row, and returns why the node has failed, if it has.
fn failure_after(error: Option<&MetadataLogError>, errors: &mut u32) -> Option<String> {
    *errors = if error.is_some() { errors.saturating_add(1) } else { 0 };
    error
        .filter(|error| matches!(error, MetadataLogError::Damaged(..)) || ERRORS_MAX <= *errors)
        .map(ToString::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_fails_a_node_at_once_and_other_errors_when_they_last() {
        let (unreadable, mut errors) = (MetadataLogError::Unreadable("log".into()), 0);
        for _ in 0..2 {
            let first = (1..=100).find(|_| failure_after(Some(&unreadable), &mut errors).is_some());
            assert_eq!(first, Some(ERRORS_MAX));
            assert_eq!(failure_after(None, &mut errors), None);
        }
        assert!(failure_after(Some(&MetadataLogError::Damaged("log".into(), String::new())), &mut errors).is_some());
    }
}
