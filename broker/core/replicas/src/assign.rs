//! Reports the log directory of each local replica to the controller (AssignReplicasToDirs, KIP-858), so that a failed
//! directory takes only its own replicas offline.
//!
//! A broker with a single directory has nothing to report, because the controller already knows where its replicas are.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_controller::{Controller, ControllerThread};
use ottla_metadata::Image;
use ottla_metadata::image::{Partition as Described, directory};
use ottla_peers::{PeerAnswer, accepted};
use ottla_vocabulary::{BrokerEpoch, Duration, Offset, PartitionIndex, TopicId, Uuid};
use ottla_waiting::{Watched, ranks};
use ottla_wire::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use ottla_wire::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, ErrorCode};

use crate::env::Env;
use crate::partition::Partition;
use crate::table::Table;

/// The maximum number of replicas in one request, as in Kafka. It bounds the controller's response and records.
const REQUEST_MAX: usize = 2250;

/// The delay before a failed request is retried.
const BACKOFF: Duration = Duration::from_millis(500);

type Places = BTreeMap<(TopicId, PartitionIndex), Uuid>;

/// Reports the directories of replicas.
pub struct Assignments {
    env: Arc<Env>,
    table: Arc<Table>,
    /// The replicas whose directory differs from the one in the metadata, with their actual directory.
    places: Watched<Places>,
}

impl Assignments {
    pub(crate) fn new(env: &Arc<Env>, table: &Arc<Table>) -> Arc<Assignments> {
        let places = Watched::new(ranks::PUBLISHED_STATE, Places::new(), Offset::ZERO);
        Arc::new(Assignments { env: Arc::clone(env), table: Arc::clone(table), places })
    }

    fn change(&self, act: impl FnOnce(&mut Places)) {
        drop(self.places.update_and_wake(act).1);
    }

    /// Queues a report if a replica's directory differs from the one in the image.
    pub(crate) fn check(&self, image: &Image, topic: TopicId, replica: &Partition, described: &Described) {
        let own = self.env.node_id();
        let known = described.directory_of(own);
        let actual = match (replica.directory().id, known) {
            (Some(id), _) => id,
            // The directory could not be opened. A replica that was never assigned a directory would still count as
            // online.
            (None, Some(directory::UNASSIGNED | directory::MIGRATING)) => directory::LOST,
            (None, _) => return,
        };
        if known != Some(actual) && image.features.metadata_version().has_directories() {
            self.change(|places| {
                places.insert((topic, replica.index()), actual);
            });
        }
    }

    /// Checks all replicas when `metadata.version` first supports directories.
    pub fn check_all(&self, before: &Image, image: &Image) {
        let has_directories = |image: &Image| image.features.metadata_version().has_directories();
        if has_directories(before) || !has_directories(image) {
            return;
        }
        for (topic, replica) in self.table.by_topic() {
            if let Some(described) = image.topics.partition(topic, replica.index()) {
                self.check(image, topic, &replica, described);
            }
        }
    }

    /// Sends the queued reports to the controller until the task is dropped.
    pub async fn keep_reporting(self: Arc<Self>, controller: Arc<ControllerThread>) {
        loop {
            let epoch = self.env.view.registered().await;
            let places = self.places.until(Offset::ZERO, |places, _| {
                let next: Places = places.iter().take(REQUEST_MAX).map(|(key, id)| (*key, *id)).collect();
                (!next.is_empty()).then_some(next)
            });
            let places = places.await;
            match self.assign(&controller, epoch, &places).await {
                // Rejected replicas are dropped too: their topics were deleted, or they moved to other brokers.
                Ok(()) => self.change(|waiting| {
                    waiting.retain(|key, id| places.get(key) != Some(id));
                }),
                Err(code) => {
                    tracing::debug!(replicas = places.len(), "cannot report replica directories: {}", code.name());
                    self.env.disks.sleep(BACKOFF).await;
                }
            }
        }
    }

    async fn assign(
        &self,
        controller: &Arc<ControllerThread>,
        epoch: BrokerEpoch,
        places: &Places,
    ) -> Result<(), ErrorCode> {
        let mut directories: BTreeMap<Uuid, BTreeMap<TopicId, Vec<PartitionData>>> = BTreeMap::new();
        for ((topic, index), directory) in places {
            let partitions = directories.entry(*directory).or_default().entry(*topic).or_default();
            partitions.push(PartitionData { partition_index: index.0 });
        }
        let directories = directories.into_iter().map(|(id, topics)| {
            let topics = topics
                .into_iter()
                .map(|(topic, partitions)| TopicData { topic_id: topic.0, partitions: partitions.into() });
            DirectoryData { id, topics: topics.collect() }
        });
        let request = AssignReplicasToDirsRequest {
            broker_id: self.env.node_id().0,
            broker_epoch: epoch.0,
            directories: directories.collect(),
        };
        let decide = |controller: &mut Controller, config: &_, request: &AssignReplicasToDirsRequest<'static>, now| {
            let (decided, commit_point) = controller.assign_directories(config, request, now);
            (decided.map(drop), commit_point)
        };
        let read = |answer: &PeerAnswer| {
            let response: AssignReplicasToDirsResponse<'_> = answer.read()?;
            Ok(accepted(response.error_code))
        };
        controller.call_active(request, decide, read).await
    }
}
