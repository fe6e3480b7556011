//! Replays the committed metadata log into the image that requests see, and updates the local partitions to match. The
//! controller's replies are sent only after that, so a client that created a topic can find it.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{Files, SpanOf};
use ottla_metadata::image::{Resource, ResourceType};
use ottla_metadata::{Delta, Image, Metadata};
use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicName};
use ottla_waiting::Work;

use crate::boot::BootError;
use crate::broker::Broker;
use crate::controller::{METADATA_DISK, Term};
use crate::coordinator::OFFSETS_TOPIC;
use crate::metadata_log::{METADATA_TOPIC, replay_span};
use crate::partition::Partition;
use crate::reconfigure::{Dynamic, InForce, in_force};
use crate::transactions::TRANSACTIONS_TOPIC;

/// The size of one read of the metadata log.
const FETCH_BYTES: u32 = 1 << 20;

/// The delay before replay is retried after a disk error.
const FOLLOW_AGAIN: Duration = Duration::from_secs(1);

impl<F: Files> Broker<F> {
    /// Replays new metadata until the task is dropped.
    pub(crate) async fn follow(self: Arc<Self>) {
        // The replay position. Records of an open transaction are published later.
        let mut end = Offset::ZERO;
        loop {
            // The first image must be up to date: a snapshot alone may contain deleted topics and lack their successors
            // of the same name.
            let is_news = |term: &mut Term, committed| {
                (end < committed && (end != Offset::ZERO || term.has_caught_up)).then_some(())
            };
            self.controller.term.until(end, is_news).await;
            let this = Arc::clone(&self);
            let followed = self.disks.later(METADATA_DISK, Work::Serve, move || this.catch_up()).await;
            let failure = match &followed {
                Err(error @ BootError::Damaged(..)) => Some(error.to_string()),
                _ => None,
            };
            if self.life.look(|life| life.failure != failure) {
                self.change(|life| life.failure = failure);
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
    fn catch_up(self: &Arc<Self>) -> Result<Offset, BootError> {
        let before = self.image.load_full();
        self.replayed.with(|metadata| {
            // A new process has replayed nothing, and one that was paused may need records that are now only in a
            // snapshot.
            let log_start = self.controller.act(|controller, _, _| controller.log_start());
            if metadata.image().end == Offset::ZERO || log_start.is_some_and(|start| metadata.image().end < start) {
                self.load_snapshot(metadata)?;
            }
            let folder = Path::new(METADATA_TOPIC);
            while let Some(read) = self.read_metadata(metadata.image().end) {
                let Some(span) = read else { return Err(BootError::Unreadable(folder.to_owned())) };
                replay_span(metadata, &span.read()?, folder, &mut |_, _| {})?;
            }
            let image = metadata.published();
            if image.end != before.end {
                self.publish(&before, Arc::new(image.clone()));
            }
            Ok(metadata.image().end)
        })
    }

    /// Reads committed records from an offset. Returns `None` if there are none, and `Some(None)` if the read fails.
    fn read_metadata(self: &Arc<Self>, from: Offset) -> Option<Option<SpanOf<F>>> {
        let read = self.controller.act(|controller, _, _| {
            let is_committed = from < controller.high_watermark();
            is_committed.then(|| controller.read_committed(from, FETCH_BYTES))
        });
        read.flatten()
    }

    fn load_snapshot(&self, metadata: &mut Metadata) -> Result<(), BootError> {
        let Some(snapshot) = self.controller.act(|controller, _, _| controller.snapshot()) else { return Ok(()) };
        if let Some((id, bytes)) = snapshot? {
            let read = ottla_metadata::snapshot::read_snapshot(id, &bytes);
            *metadata = read.map_err(|error| BootError::Damaged(id.file_name().into(), error.to_string()))?.0;
        }
        Ok(())
    }

    /// Updates the local partitions to match an image, then publishes it.
    fn publish(self: &Arc<Self>, before: &Image, image: Arc<Image>) {
        let delta = Delta::between(before, &image);
        if delta.configs.iter().any(|resource| resource.kind == ResourceType::BROKER) {
            self.reconfigure(&image);
        }
        if delta.configs.iter().any(|resource| resource.kind == ResourceType::CLIENT_METRICS) {
            self.telemetry.configure(&image);
        }
        let config = self.config.load_full();
        for topic in &delta.deleted {
            for index in topic.partitions.keys() {
                self.resign(&topic.name, *index);
                self.replicas.delete(topic.id, *index);
            }
            self.replicas.absorb_counts(&topic.name);
        }
        let created = delta
            .created
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |(index, partition)| (topic, *index, partition)));
        let changed = delta.partitions.iter().map(|changed| (&changed.topic, changed.index, &changed.now));
        for (topic, index, described) in created.chain(changed) {
            match self.replicas.place(&config, &image, topic, index, described) {
                Some(partition) => {
                    self.check_assigned(&image, topic.id, &partition, described);
                    self.coordinate(&image, &partition);
                }
                // The local replica may have been the leader until now.
                None => self.resign(&topic.name, index),
            }
        }
        if !self.is_registered(before) && self.is_registered(&image) {
            self.coordinate_all(&image);
        }
        self.check_all_assigned(before, &image);
        self.start_fetchers();
        for resource in delta.configs.iter().filter(|resource| resource.kind == ResourceType::TOPIC) {
            if let Some(topic) = image.topics.by_text(&resource.name) {
                self.replicas.reconfigure_topic(&config, &image, topic);
            }
        }
        let end = image.end;
        self.image.store(image);
        drop(self.life.rise(end, |_| ()));
        let deleted: Vec<TopicName> = delta.deleted.iter().map(|topic| topic.name.clone()).collect();
        if !deleted.is_empty() {
            self.groups.on_topics_deleted(&deleted);
        }
    }

    /// Applies a change of this broker's dynamic configuration.
    fn reconfigure(&self, image: &Image) {
        let dynamic = Dynamic {
            cluster: image.configs.properties(&Resource::all_brokers()),
            broker: image.configs.properties(&Resource::broker(self.identity.node_id)),
        };
        match in_force(&self.config.load(), dynamic.clone()) {
            Ok(InForce { config, warnings, left_out }) => {
                for (name, why) in left_out {
                    tracing::error!("ignoring the dynamic value of {name}: {why}");
                }
                // Warnings about the configuration file were logged at startup.
                for warning in warnings.iter().filter(|warning| dynamic.contains(&warning.key)) {
                    tracing::warn!("{warning}");
                }
                self.config.store(Arc::new(config));
                let config = self.config.load_full();
                self.replicas.throttles.configure(&config);
                for topic in image.topics.iter() {
                    self.replicas.reconfigure_topic(&config, image, topic);
                }
            }
            Err(errors) => {
                tracing::error!("the dynamic configuration is inconsistent; keeping the previous one: {errors}");
            }
        }
    }

    /// Runs the coordinator of a partition of an internal topic while it is led here.
    ///
    /// Until this process has registered, the image shows the leaderships of the previous one, whose logs may have lost their ends
    /// since. A coordinator would then write the markers of a transaction that is long complete, and so end the next one.
    fn coordinate(&self, image: &Image, partition: &Arc<Partition<F>>) {
        let leads = partition.standing().role.is_leader && self.is_registered(image);
        match partition.name.topic.as_str() {
            _ if !leads => self.resign(&partition.name.topic, partition.index()),
            OFFSETS_TOPIC => self.groups.lead(partition),
            TRANSACTIONS_TOPIC => self.transactions.coordinators.lead(partition),
            _ => {}
        }
    }

    /// Starts the coordinators that have waited for the registration.
    fn coordinate_all(&self, image: &Image) {
        for topic in [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].into_iter().filter_map(|name| image.topics.by_text(name)) {
            for partition in topic.partitions.keys().filter_map(|index| self.replicas.get(topic.id, *index).ok()) {
                self.coordinate(image, &partition);
            }
        }
    }

    /// Returns whether an image shows the registration of this process.
    fn is_registered(&self, image: &Image) -> bool {
        image.cluster.broker(self.identity.node_id).is_some_and(|own| own.incarnation == self.incarnation)
    }

    /// Stops the coordinator of a partition, if it has one.
    fn resign(&self, topic: &TopicName, index: PartitionIndex) {
        match topic.as_str() {
            OFFSETS_TOPIC => self.groups.resign(index),
            TRANSACTIONS_TOPIC => self.transactions.coordinators.resign(index),
            _ => {}
        }
    }
}
