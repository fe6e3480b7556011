//! Transaction markers: the coordinator sends them to every partition of a prepared transaction, and the leaders write
//! them.
//!
//! Each prepared transaction has one task, which retries until all markers are committed or its coordinator resigns.
//! The next coordinator then starts over, with a higher coordinator epoch that fences the markers still in flight.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

use ottla_metadata::Image;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_replicas::partition::Marker;
use ottla_transactions::transaction::by_topic;
use ottla_transactions::{Ending, Outcome};
use ottla_vocabulary::{Duration, NodeId, Offset, ProducerId, TopicPartition};
use ottla_waiting::{BoxFuture, all, before, wake_together};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::{ErrorCode, WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use super::batching::{Batched, Codes};
use super::shard::HostedShard;
use super::{COMMIT_TIMEOUT, Transactions};
use crate::groups::OFFSETS_TOPIC;
use crate::hosted::Coordinator;

/// The delay before the first retry. It doubles up to the maximum, and new metadata cuts it short.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

/// How long markers may be missing before that is logged: longer than it takes to replace a broker that has failed.
const OVERDUE: Duration = Duration::from_secs(60);

/// The number of markers of one request that wait for their commits concurrently, which bounds their memory.
const WRITTEN_AT_ONCE: usize = 2000;

/// A marker for the partitions that one broker leads.
#[derive(Debug)]
pub(super) struct MarkerRequest {
    marker: Marker,
    partitions: Vec<TopicPartition>,
}

/// The coordinator's side.
impl Transactions {
    /// Writes the markers of a transaction and completes it. `prepared` is the log end offset after its prepare record.
    pub(super) async fn finish(self, coordinator: Arc<Coordinator<HostedShard>>, ending: Ending, prepared: Offset) {
        // Until the prepare record is committed, another coordinator could decide otherwise.
        if coordinator.partition.committed(Offset(prepared.0 - 1), coordinator.led_since).await.is_err() {
            return;
        }
        let Ending { id, producer, outcome, version, partitions: mut left } = ending;
        let marker = Marker { producer, outcome, version, coordinator_epoch: coordinator.led_since.0 };
        let now = || self.shared.disks.runtime().now().instant;
        let (mut backoff, mut warn_at) = (BACKOFF_MIN, Some(now() + OVERDUE));
        while !coordinator.has_resigned() {
            let image = self.shared.view.image();
            // A coordinator starts just before its image is published. The previous image may lack topics, which would
            // look deleted.
            let own = described(&image, &coordinator.partition.name);
            if own.is_some_and(|own| coordinator.led_since <= own.leader_epoch) {
                left = self.send_markers(&image, marker, left).await;
            }
            if left.is_empty() {
                let id = id.clone();
                let completed = coordinator.step_soon(move |hosted, writer| {
                    hosted.step(writer, |shard, step| shard.on_markers_written(step, &id))
                });
                if !matches!(completed.get().await, Some(Some(Err(_)))) {
                    return;
                }
            }
            if let Some(partition) = left.first()
                && warn_at.take_if(|at| *at <= now()).is_some()
            {
                let (transactional_id, partitions) = (id.as_str(), left.len());
                tracing::warn!(
                    ?transactional_id,
                    partitions,
                    "a transaction cannot end: its marker cannot be written to {partition}"
                );
            }
            before(self.shared.disks.sleep(backoff), self.shared.view.image_reaches(image.end.next())).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
        }
    }

    /// Sends a marker to the leaders of partitions, and returns the partitions that still need it. Deleted ones do not.
    async fn send_markers(
        &self,
        image: &Image,
        marker: Marker,
        partitions: Vec<TopicPartition>,
    ) -> Vec<TopicPartition> {
        let mut by_leader: BTreeMap<Option<NodeId>, Vec<TopicPartition>> = BTreeMap::new();
        for partition in partitions {
            if let Some(described) = described(image, &partition) {
                by_leader.entry(described.leader).or_default().push(partition);
            }
        }
        let sent = by_leader.into_iter().map(|(leader, partitions)| {
            let this = self.clone();
            Box::pin(async move {
                let Some(codes) = this.send_marker(leader, marker, &partitions).await else { return partitions };
                let results = partitions.into_iter().zip(codes);
                results.filter(|(partition, code)| must_retry(marker, partition, *code)).map(|(one, _)| one).collect()
            }) as BoxFuture<Vec<TopicPartition>>
        });
        all(sent.collect()).await.concat()
    }

    /// Returns a leader's code for each partition, or `None` if it cannot be asked or leads none of them any more.
    async fn send_marker(
        &self,
        leader: Option<NodeId>,
        marker: Marker,
        partitions: &[TopicPartition],
    ) -> Option<Vec<ErrorCode>> {
        let shared = &self.shared;
        if leader == Some(shared.view.identity.node_id) {
            return Some(self.write_markers(partitions.iter().map(|one| (marker, one.clone())).collect()).await);
        }
        let request = MarkerRequest { marker, partitions: partitions.to_vec() };
        let sent = shared.markers.send(shared.view.address_of(leader?)?, request);
        // An unreachable broker never responds, so stop waiting once it has lost the leaderships. Keep waiting for a
        // broker that still leads: in the original protocol, a marker that was overtaken by its retry could end the
        // next transaction.
        let has_moved = shared.view.image_satisfies(|image| {
            partitions.iter().all(|one| described(image, one).is_none_or(|now| now.leader != leader))
        });
        before(has_moved, sent).await.flatten()
    }
}

/// The leader's side.
impl Transactions {
    /// Writes markers to partitions that are led here, and returns a code for each once it is committed.
    pub async fn write_markers(&self, markers: Vec<(Marker, TopicPartition)>) -> Vec<ErrorCode> {
        let mut codes = Vec::with_capacity(markers.len());
        for some in markers.chunks(WRITTEN_AT_ONCE) {
            let written = some.iter().cloned().map(|(marker, partition)| {
                let this = self.clone();
                Box::pin(async move { this.write_marker(marker, partition).await.err().unwrap_or(ErrorCode::None) })
                    as BoxFuture<ErrorCode>
            });
            let mut written = pin!(all(written.collect()));
            // The next transaction waits for these markers, so one round of replication must take them all.
            codes.extend(poll_fn(|task| wake_together(|| written.as_mut().poll(task))).await);
        }
        codes
    }

    async fn write_marker(&self, marker: Marker, name: TopicPartition) -> Result<(), ErrorCode> {
        let (shared, index) = (&self.shared, name.partition);
        let topic = shared.view.image().topics.by_text(name.topic.as_str()).map(|topic| topic.id);
        let partition = topic.and_then(|topic| shared.replicas.get(topic, index).ok());
        let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let written = async {
            if name.topic.as_str() == OFFSETS_TOPIC {
                return shared.groups.write_marker(index, marker).await;
            }
            let (of, disks) = (Arc::clone(&partition), shared.disks.clone());
            let append = move |_: &_| of.append_marker(&disks, marker, None, disks.runtime().now());
            let appended = partition.soon(&shared.disks, append).get().await?;
            partition.committed(appended.last_offset, appended.led_since).await
        };
        before(shared.disks.sleep(COMMIT_TIMEOUT), written).await.unwrap_or(Err(ErrorCode::RequestTimedOut))
    }
}

fn described<'i>(image: &'i Image, name: &TopicPartition) -> Option<&'i ottla_metadata::image::Partition> {
    image.topics.by_text(name.topic.as_str())?.partition(name.partition).map(AsRef::as_ref)
}

fn must_retry(marker: Marker, partition: &TopicPartition, code: ErrorCode) -> bool {
    let producer_id = marker.producer.id.0;
    match code {
        ErrorCode::None => false,
        // No retry can succeed. Kafka leaves the transaction prepared, which blocks its id until the coordinator moves.
        ErrorCode::InvalidProducerEpoch => {
            tracing::warn!(%partition, producer_id, "a marker is skipped, because the partition has a later producer epoch");
            false
        }
        ErrorCode::ClusterAuthorizationFailed => {
            tracing::error!(%partition, producer_id, "this broker is not authorized to write markers at the leader");
            true
        }
        _ => {
            tracing::debug!(%partition, producer_id, "a marker is not written yet: {}", code.name());
            true
        }
    }
}

impl Batched for MarkerRequest {
    type Key = ProducerId;
    type Request = WriteTxnMarkersRequest<'static>;

    fn key(&self) -> ProducerId {
        self.marker.producer.id
    }

    fn partitions(&self) -> &[TopicPartition] {
        &self.partitions
    }

    fn request<'a>(batch: impl Iterator<Item = &'a MarkerRequest>) -> WriteTxnMarkersRequest<'static> {
        let markers = batch.map(|MarkerRequest { marker, partitions }| {
            let topics = by_topic(partitions).into_iter().map(|(topic, indexes)| WritableTxnMarkerTopic {
                name: topic.to_string().into(),
                partition_indexes: indexes.into(),
            });
            WritableTxnMarker {
                producer_id: marker.producer.id.0,
                producer_epoch: marker.producer.epoch.0,
                transaction_result: marker.outcome == Outcome::Commit,
                topics: topics.collect(),
                coordinator_epoch: marker.coordinator_epoch,
                transaction_version: marker.version.0 as i8,
            }
        });
        WriteTxnMarkersRequest { markers: markers.collect() }
    }

    fn read(answer: &PeerAnswer, codes: &mut Codes<ProducerId>) -> Result<(), PeerError> {
        let response: WriteTxnMarkersResponse<'_> = answer.read()?;
        for result in &response.markers {
            for topic in &result.topics {
                let partitions = topic.partitions.iter().map(|one| (one.partition_index, one.error_code));
                codes.insert(&ProducerId(result.producer_id), &topic.name, partitions);
            }
        }
        Ok(())
    }
}
