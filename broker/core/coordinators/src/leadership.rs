//! Starts and stops the coordinators of the internal topics as their leaderships change.

use std::sync::Arc;

use ottla_controller::ControllerThread;
use ottla_metadata::Image;
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_replicas::partition::Partition;
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicName};
use ottla_waiting::{Disks, Entropy};

use crate::groups::{Shared, group_settings};
use crate::{
    GroupCoordinators, OFFSETS_TOPIC, ProducerIds, SHARE_STATE_TOPIC, ShareGroups, ShareStates, TRANSACTIONS_TOPIC,
    Transactions,
};

/// All coordinators of a node.
#[derive(Debug)]
pub struct Coordinators {
    /// The coordinators of groups.
    pub groups: Arc<GroupCoordinators>,
    /// The coordinators of transactions, and the writes that depend on them.
    pub transactions: Transactions,
    /// The members and offsets of share groups.
    pub share_groups: Arc<ShareGroups>,
    /// The state of share partitions.
    pub share_states: ShareStates,
    /// The source of producer ids.
    pub producer_ids: Arc<ProducerIds>,
    view: Arc<ClusterView>,
    replicas: Arc<Replicas>,
}

impl Coordinators {
    /// Creates the coordinators of a node that leads no partition yet.
    pub fn new(
        view: Arc<ClusterView>,
        replicas: Arc<Replicas>,
        controller: Arc<ControllerThread>,
        peers: &Peers,
        entropy: Arc<Entropy>,
        disks: Disks,
    ) -> Coordinators {
        let config = view.config();
        let share_states = ShareStates::new(Arc::clone(&view), Arc::clone(&replicas), peers, disks.clone());
        let shared =
            Shared::new(group_settings(&config), Arc::clone(&view), replicas.wall_clock(), replicas.downtimes.clone());
        let groups = Arc::new(GroupCoordinators::new(shared, config.offsets.load_buffer_bytes, disks.clone(), entropy));
        let share_groups = Arc::new(ShareGroups {
            groups: Arc::clone(&groups),
            states: share_states.clone(),
            view: Arc::clone(&view),
            replicas: Arc::clone(&replicas),
            peers: peers.another(),
            disks: disks.clone(),
        });
        let producer_ids = Arc::new(ProducerIds::new(Arc::clone(&view), controller, disks.clone()));
        let transactions = Transactions::new(
            Arc::clone(&view),
            Arc::clone(&replicas),
            Arc::clone(&groups),
            Arc::clone(&producer_ids),
            peers,
            disks,
        );
        Coordinators { groups, transactions, share_groups, share_states, producer_ids, view, replicas }
    }

    /// Runs the coordinator of a partition of an internal topic while it is led here.
    ///
    /// Until this process has registered, the image shows the leaderships of the previous one, whose logs may have lost their ends
    /// since. A coordinator would then write the markers of a transaction that is long complete, and so end the next one.
    pub fn coordinate(&self, image: &Image, partition: &Arc<Partition>) {
        let leads = partition.is_leader() && self.view.is_registered(image);
        match partition.name.topic.as_str() {
            _ if !leads => self.resign(&partition.name.topic, partition.index()),
            OFFSETS_TOPIC => self.groups.host.lead(partition),
            TRANSACTIONS_TOPIC => self.transactions.host().lead(partition),
            SHARE_STATE_TOPIC => self.share_states.host.lead(partition),
            _ => {}
        }
    }

    /// Starts the coordinators that have waited for the registration.
    pub fn coordinate_all(&self, image: &Image) {
        let names = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC];
        for topic in names.into_iter().filter_map(|name| image.topics.by_text(name)) {
            for partition in topic.partitions.keys().filter_map(|index| self.replicas.get(topic.id, *index).ok()) {
                self.coordinate(image, &partition);
            }
        }
    }

    /// Stops the coordinator of a partition, if it has one.
    pub fn resign(&self, topic: &TopicName, index: PartitionIndex) {
        match topic.as_str() {
            OFFSETS_TOPIC => self.groups.host.resign(index),
            TRANSACTIONS_TOPIC => self.transactions.host().resign(index),
            SHARE_STATE_TOPIC => self.share_states.host.resign(index),
            _ => {}
        }
    }
}

/// Returns the partition of an internal topic that keeps a key, and its leader; `None` while the topic does not exist.
pub(crate) fn locate(image: &Image, topic: &str, key: &str) -> Option<(PartitionIndex, Option<NodeId>)> {
    let topic = image.topics.by_text(topic)?;
    let count = i32::try_from(topic.partitions.len()).ok().filter(|count| 0 < *count)?;
    let index = coordinator_partition(key, count);
    Some((index, topic.partition(index)?.leader))
}
