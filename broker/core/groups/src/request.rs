//! The requests and replies of a shard, independent of the wire format. Requests own their data, because they may wait
//! for minutes.

use std::collections::BTreeSet;

use ottla_vocabulary::{
    Duration, GroupId, LeaderEpoch, MemberId, Offset, PartitionIndex, Timestamp, TopicId, TopicName,
};
use ottla_wire::ErrorCode;

use crate::describe::{Description, Listed};
use crate::events::LastRebalance;
use crate::{consumer, share, streams};

/// A request to a group's coordinator. The group id has been authorized, but may still be empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// A request to a share group.
    Share {
        /// The group.
        group: GroupId,
        /// The request.
        request: Box<share::request::Request>,
    },
    /// JoinGroup.
    Join(Join),
    /// SyncGroup: submits or fetches the assignment of a generation.
    Sync(Sync),
    /// A heartbeat of the classic protocol.
    Heartbeat(Identity),
    /// LeaveGroup.
    Leave {
        /// The group.
        group: GroupId,
        /// The members to remove.
        members: Vec<Leaving>,
    },
    /// A heartbeat of the consumer protocol.
    ConsumerHeartbeat(Box<consumer::request::Heartbeat>),
    /// Describes a consumer group.
    ConsumerDescribe {
        /// The group.
        group: GroupId,
    },
    /// A heartbeat of the streams protocol.
    StreamsHeartbeat(Box<streams::request::Heartbeat>),
    /// Describes a streams group.
    StreamsDescribe {
        /// The group.
        group: GroupId,
    },
    /// OffsetCommit or TxnOffsetCommit.
    OffsetCommit(OffsetCommit),
    /// OffsetFetch.
    OffsetFetch {
        /// The group.
        group: GroupId,
        /// The partitions, or `None` for all.
        partitions: Option<Vec<Partition>>,
        /// Whether a partition is refused while an open transaction has committed an offset for it (KIP-447).
        require_stable: bool,
        /// The requesting member, or `None` for an administrator. Only consumer and streams groups check it.
        member: Option<MemberId>,
        /// Its member epoch; −1 for an administrator.
        epoch: i32,
    },
    /// OffsetDelete.
    OffsetDelete {
        /// The group.
        group: GroupId,
        /// The partitions.
        partitions: Vec<Partition>,
    },
    /// DeleteGroups, for one group.
    Delete {
        /// The group.
        group: GroupId,
    },
    /// DescribeGroups, for one group.
    Describe {
        /// The group.
        group: GroupId,
    },
    /// Asks why a group of any type last rebalanced.
    LastRebalance {
        /// The group.
        group: GroupId,
    },
    /// ListGroups.
    List,
}

/// A topic partition by name, with the topic id if the client knew it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    /// The topic.
    pub topic: TopicName,
    /// The topic id, or all zeroes if unknown.
    pub topic_id: TopicId,
    /// The partition index.
    pub partition: PartitionIndex,
}

/// The sender of a request, and its generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The group.
    pub group: GroupId,
    /// The member id from the coordinator; empty for a non-member.
    pub member: MemberId,
    /// The instance id of a static member (KIP-345).
    pub instance: Option<String>,
    /// The generation as the sender knows it, or −1.
    pub generation: i32,
}

/// A JoinGroup request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// The group.
    pub group: GroupId,
    /// The member id from the coordinator; empty for a new member.
    pub member: MemberId,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client id of the request.
    pub client_id: String,
    /// The address of the request, as DescribeGroups shows it.
    pub client_host: String,
    /// The protocol type, such as `consumer` or `connect`.
    pub protocol_type: String,
    /// The protocols that the member offers, the preferred one first.
    pub protocols: Vec<Protocol>,
    /// How long the member may go without a heartbeat.
    pub session_timeout: Duration,
    /// How long a rebalance waits for the member.
    pub rebalance_timeout: Duration,
    /// Whether a new member must get its id first and then join again (version 4 and later).
    pub requires_member_id: bool,
    /// Whether the member can be the leader without computing an assignment (version 9 and later, KIP-814).
    pub can_skip_assignment: bool,
    /// A unique random string from which a new member's id is built.
    pub unique: String,
    /// Why the client joins, in its own words (KIP-800).
    pub reason: Option<String>,
}

impl Join {
    /// Returns the memory used by the member's names and protocol metadata.
    pub(crate) fn bytes(&self) -> usize {
        let names = self.client_id.len() + self.client_host.len() + self.instance.as_ref().map_or(0, String::len);
        let protocol = |one: &Protocol| size_of::<Protocol>() + one.name.len() + one.metadata.len();
        names + self.protocols.iter().map(protocol).sum::<usize>()
    }
}

/// A protocol that a member offers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Protocol {
    /// The assignor's name.
    pub name: String,
    /// Opaque to the coordinator. For a consumer, this is its subscription.
    pub metadata: Vec<u8>,
}

/// A SyncGroup request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sync {
    /// The sender.
    pub who: Identity,
    /// If present, it must match the group's protocol type.
    pub protocol_type: Option<String>,
    /// If present, it must match the group's protocol.
    pub protocol_name: Option<String>,
    /// The assignment of each member. Only the leader sends these.
    pub assignments: Vec<(MemberId, Vec<u8>)>,
}

/// A member to remove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leaving {
    /// Its id; empty when it is named by its instance id alone.
    pub member: MemberId,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// Why it leaves, in the client's own words (KIP-800).
    pub reason: Option<String>,
}

/// An OffsetCommit request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetCommit {
    /// The sender. A non-member with generation −1 may commit for an empty group.
    pub who: Identity,
    /// The retention time of the offsets, if the request has one (versions 2 to 4).
    pub retention: Option<Duration>,
    /// Whether the request version supports member epochs, and the error codes for a stale epoch and an unknown group.
    pub knows_group_not_found: bool,
    /// Whether the request is a TxnOffsetCommit, which need not name a member and is accepted during a rebalance.
    pub is_transactional: bool,
    /// The offsets to commit.
    pub offsets: Vec<(Partition, Commit)>,
}

/// An offset to commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    /// The next offset to be read.
    pub offset: Offset,
    /// The leader epoch of the last record that was read.
    pub leader_epoch: LeaderEpoch,
    /// Arbitrary text that the client stores with the offset.
    pub metadata: String,
}

/// A committed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The next offset to be read.
    pub offset: Offset,
    /// The leader epoch of the last record that was read, or [`LeaderEpoch::NONE`].
    pub leader_epoch: LeaderEpoch,
    /// Arbitrary text that the client stored with the offset.
    pub metadata: String,
    /// When it was committed.
    pub at: Timestamp,
    /// When it expires, if the request had a retention time.
    pub expires: Option<Timestamp>,
    /// The id of the topic at the time of the commit, or all zeroes if unknown.
    pub topic_id: TopicId,
}

/// The result of fetching one partition's offset: `None` if nothing is committed.
pub type Fetched = Result<Option<Committed>, ErrorCode>;

/// A shard's reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The reply to JoinGroup.
    Join(Joined),
    /// The reply to SyncGroup.
    Sync(Synced),
    /// The reply to Heartbeat.
    Heartbeat(ErrorCode),
    /// The reply to LeaveGroup, with an error code per member.
    Leave(Result<Vec<(Leaving, ErrorCode)>, ErrorCode>),
    /// The reply to ConsumerGroupHeartbeat.
    ConsumerHeartbeat(consumer::request::Answer),
    /// The reply to ConsumerGroupDescribe.
    ConsumerDescribe(Result<consumer::describe::Description, consumer::request::Refusal>),
    /// The reply to StreamsGroupHeartbeat.
    StreamsHeartbeat(Result<streams::request::Accepted, consumer::request::Refusal>),
    /// The reply to StreamsGroupDescribe.
    StreamsDescribe(Result<streams::describe::Description, consumer::request::Refusal>),
    /// The reply to OffsetCommit, in the order of the request.
    OffsetCommit(Vec<(Partition, ErrorCode)>),
    /// The reply to OffsetFetch, with every requested partition.
    OffsetFetch(Result<Vec<(Partition, Fetched)>, ErrorCode>),
    /// The reply to OffsetDelete.
    OffsetDelete(Result<Vec<(Partition, ErrorCode)>, ErrorCode>),
    /// The reply to DeleteGroups.
    Delete(ErrorCode),
    /// The reply to DescribeGroups.
    Describe(Description),
    /// The last rebalance, and the topics that a client must be allowed to describe to see it.
    LastRebalance(Option<(LastRebalance, BTreeSet<String>)>),
    /// The reply to ListGroups.
    List(Vec<Listed>),
    /// The reply of a share group.
    Share(Result<share::request::Answer, consumer::request::Refusal>),
    /// The reply to DeleteGroups for a share group, which only [`share::request::Request::Delete`] deletes.
    IsShareGroup,
}

/// The response to a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Joined {
    /// The error code.
    pub error: ErrorCode,
    /// The generation, or −1.
    pub generation: i32,
    /// The group's protocol type, once it has one.
    pub protocol_type: Option<String>,
    /// The protocol that was chosen.
    pub protocol_name: Option<String>,
    /// The leader, which computes the assignment.
    pub leader: MemberId,
    /// Whether the leader must skip computing an assignment, because the current one remains valid.
    pub skip_assignment: bool,
    /// The member's id from now on.
    pub member: MemberId,
    /// The metadata of all members. Only the leader receives it.
    pub members: Vec<JoinedMember>,
}

/// A member in the leader's join response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinedMember {
    /// Its id.
    pub member: MemberId,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// Its metadata for the chosen protocol.
    pub metadata: Vec<u8>,
}

impl Joined {
    /// Creates an error response with the member id that the client should use from now on.
    pub fn refused(member: MemberId, error: ErrorCode) -> Joined {
        Joined {
            error,
            generation: -1,
            protocol_type: None,
            protocol_name: None,
            leader: MemberId::new(""),
            skip_assignment: false,
            member,
            members: Vec::new(),
        }
    }
}

/// The response to a sync.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Synced {
    /// The error code.
    pub error: ErrorCode,
    /// The group's protocol type.
    pub protocol_type: Option<String>,
    /// The protocol that was chosen.
    pub protocol_name: Option<String>,
    /// The member's assignment.
    pub assignment: Vec<u8>,
}

impl Synced {
    /// Creates an error response.
    pub fn refused(error: ErrorCode) -> Synced {
        Synced { error, protocol_type: None, protocol_name: None, assignment: Vec::new() }
    }
}
