//! The persistent state of a share group, as changes of one key each. They are serialized in `record`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{MemberId, TopicId};

use crate::consumer::change::{GroupEpoch, Partitions, TargetEpoch};

/// One record of a share group. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The group epoch.
    Epoch(Option<GroupEpoch>),
    /// A member's identity and subscription.
    Member(MemberId, Option<Arc<Profile>>),
    /// The assignment epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's part of the target assignment.
    Target(MemberId, Option<Arc<Partitions>>),
    /// The assignment that a member was given.
    Current(MemberId, Option<Current>),
    /// The group's partitions in the share coordinator.
    Inventory(Option<Arc<Inventory>>),
}

/// A member's identity and subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of its requests.
    pub client_id: String,
    /// The address of its requests.
    pub client_host: String,
    /// The topics that it subscribes to.
    pub topics: BTreeSet<String>,
}

/// The assignment that a member was given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Current {
    /// The member epoch.
    pub epoch: i32,
    /// The member epoch before the last change. A member that missed a response still sends it.
    pub previous_epoch: i32,
    /// The partitions that it reads.
    pub assigned: Arc<Partitions>,
}

/// The partitions for which the share coordinator may have state: Kafka's ShareGroupStatePartitionMetadata. A job is
/// recorded here before it starts, so that a crash leaves no state that the group does not know of.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The partitions whose initialization was requested.
    pub initializing: Partitions,
    /// The partitions that can be assigned.
    pub initialized: Partitions,
    /// The topics whose deletion was requested.
    pub deleting: BTreeSet<TopicId>,
    /// The names of all these topics.
    pub names: BTreeMap<TopicId, String>,
}

impl Inventory {
    /// Removes every mention of these topics.
    pub(super) fn forget(&mut self, topics: &BTreeSet<TopicId>) {
        self.initializing.retain(|(topic, _)| !topics.contains(topic));
        self.initialized.retain(|(topic, _)| !topics.contains(topic));
        self.deleting.retain(|topic| !topics.contains(topic));
        self.names.retain(|topic, _| !topics.contains(topic));
    }
}
