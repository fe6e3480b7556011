//! The persistent state of a consumer group, as changes of one key each. They are serialized in `record`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Duration, MemberId, PartitionIndex, Timestamp, TopicId};

use crate::request::Protocol;

/// A partition of a topic that is named by its id.
pub type PartitionId = (TopicId, PartitionIndex);

/// A set of partitions.
pub type Partitions = BTreeSet<PartitionId>;

/// Partitions of a member, each with the member epoch in which it was assigned (KIP-1251).
pub type Held = BTreeMap<PartitionId, i32>;

/// One record of a consumer group. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The group epoch.
    Epoch(Option<GroupEpoch>),
    /// The description of subscribed topics that Kafka wrote before 4.1. It is deleted when the group changes.
    LegacyTopics(Option<Vec<u8>>),
    /// A member's identity and subscription.
    Member(MemberId, Option<Box<Profile>>),
    /// The assignment epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's part of the target assignment.
    Target(MemberId, Option<Partitions>),
    /// A member's progress towards its target.
    Current(MemberId, Option<Current>),
    /// The topics that a regular expression matches.
    Pattern(String, Option<Matches>),
}

/// The group epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupEpoch {
    /// The epoch.
    pub epoch: i32,
    /// A hash of the subscribed topics, their partitions and their racks (KIP-1101).
    pub topics_hash: i64,
}

/// The assignment epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetEpoch {
    /// The group epoch for which the target assignment was computed.
    pub epoch: i32,
    /// When it was computed; 0 if unknown.
    pub at: Timestamp,
}

impl TargetEpoch {
    /// Returns that of a group whose last member leaves now. Its offsets age from this time, for which Kafka writes 0.
    /// The time is one assignment interval ago, so that no coordinator makes the next member wait.
    pub(crate) fn emptied(epoch: i32, now: Timestamp, assignment_interval: Duration) -> TargetEpoch {
        let interval_ms = i64::try_from(assignment_interval.as_millis()).unwrap_or(i64::MAX);
        TargetEpoch { epoch, at: Timestamp(now.0.saturating_sub(interval_ms).max(0)) }
    }

    /// Returns the rest of the assignment interval since this target. It is zero if the wall clock was set back.
    pub(crate) fn time_left(self, assignment_interval: Duration, now: Timestamp) -> Duration {
        let elapsed = u64::try_from(now.0.saturating_sub(self.at.0)).map(Duration::from_millis);
        elapsed.map_or(Duration::ZERO, |elapsed| assignment_interval.saturating_sub(elapsed))
    }
}

/// A member's identity and subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of its requests.
    pub client_id: String,
    /// The address of its requests.
    pub client_host: String,
    /// The topics that it subscribes to by name.
    pub topics: BTreeSet<String>,
    /// The regular expression that it subscribes to; empty for none.
    pub pattern: String,
    /// How long it may take to revoke partitions, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The assignor that it prefers.
    pub assignor: Option<String>,
    /// Set if it speaks the classic protocol.
    pub classic: Option<ClassicProfile>,
}

/// The additional state of a member that speaks the classic protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicProfile {
    /// The session timeout that it asked for, in milliseconds.
    pub session_timeout_ms: i32,
    /// The protocols that it offers, the preferred one first.
    pub protocols: Vec<Protocol>,
}

/// A member's progress towards its target.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Current {
    /// The member epoch.
    pub epoch: i32,
    /// The member epoch before the last change. A member that missed a response still sends it.
    pub previous_epoch: i32,
    /// What the member waits for.
    pub state: MemberState,
    /// The partitions that it may consume.
    pub assigned: Held,
    /// The partitions that it must revoke.
    pub revoking: Held,
}

impl Current {
    /// Returns the partitions that no other member may get.
    pub fn held(&self) -> impl Iterator<Item = PartitionId> {
        self.assigned.keys().chain(self.revoking.keys()).copied()
    }
}

/// What a member waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// It has the whole target of its epoch.
    #[default]
    Stable,
    /// It must revoke partitions before it reaches the next epoch.
    Unrevoked,
    /// Other members must release partitions of its target.
    Unreleased,
    /// A state that a newer Kafka wrote.
    Unknown,
}

/// The topics that a regular expression matches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Matches {
    /// The topics that match and that the subscriber may describe.
    pub topics: BTreeSet<String>,
    /// The offset of the last metadata record that was considered.
    pub version: i64,
    /// When they were looked up.
    pub at: Timestamp,
}

/// Groups partitions by topic, as messages and records list them. The partitions must be sorted.
pub fn by_topic(partitions: impl IntoIterator<Item = PartitionId>) -> Vec<(TopicId, Vec<i32>)> {
    let mut topics: Vec<(TopicId, Vec<i32>)> = Vec::new();
    for (topic, index) in partitions {
        match topics.last_mut() {
            Some((last, indexes)) if *last == topic => indexes.push(index.0),
            _ => topics.push((topic, vec![index.0])),
        }
    }
    topics
}
