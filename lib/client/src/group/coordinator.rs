//! A member's requests to its group's coordinator, the broker that keeps the group's members and committed offsets.
//!
//! The coordinator is looked up before the first request, and again when [`Coordinator::learn`] sees an error that
//! indicates a move. During requests that may block for minutes, other brokers are polled too, because a vanished
//! coordinator sends no error.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use ottla_vocabulary::{TopicId, Uuid};
use ottla_wire::consumer_group_heartbeat_request::{ConsumerGroupHeartbeatRequest, TopicPartitions};
use ottla_wire::exchange::ReadError;
use ottla_wire::join_group_request::{JoinGroupRequest, JoinGroupRequestProtocol};
use ottla_wire::sync_group_request::{SyncGroupRequest, SyncGroupRequestAssignment};
use ottla_wire::{
    ConsumerGroupHeartbeatResponse, ErrorCode, HeartbeatRequest, HeartbeatResponse, JoinGroupResponse,
    LeaveGroupRequest, LeaveGroupResponse, Message, SyncGroupResponse, WireError,
};
use tokio::sync::watch;

use super::classic::{ByMember, Protocol};
use super::range::PROTOCOL_TYPE;
use super::{GroupProtocol, GroupSettings, Membership, offsets, range};
use crate::admin::members::PartitionName;
use crate::admin::{check, millis};
use crate::connection::{Answer, Connection};
use crate::consumer::Offsets;
use crate::coordinators::{self, Key};
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::socket::Bounds;

/// The protocol of consumers, with the assignor's name in every client library.
const RANGE: Protocol = Protocol { kind: PROTOCOL_TYPE, name: "range" };
/// The last version that names a single member. Every broker serves it.
const LEAVE_GROUP_VERSION: i16 = 2;
/// The member epochs with which a member of the consumer protocol joins and leaves.
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// The minimum heartbeat interval, regardless of the broker's setting.
const HEARTBEAT_MIN: Duration = Duration::from_millis(10);

/// The connection to the coordinator, and this member's identity.
#[derive(Debug)]
pub(super) struct Coordinator {
    pub(super) leaders: Leaders,
    settings: GroupSettings,
    connection: Option<Connection>,
    group: String,
    /// Empty until the member has an id.
    member_id: String,
    /// The generation of a classic group, or the member epoch.
    generation: i32,
    /// Publishes the three fields above to the `GroupConsumer`.
    pub(super) membership: watch::Sender<Membership>,
}

/// Partitions as the consumer protocol names them.
pub(super) type Assignment = BTreeSet<(TopicId, i32)>;

/// The topics of each member, by the member's id.
pub(super) type Subscriptions = BTreeMap<String, BTreeSet<String>>;

impl Coordinator {
    pub(super) fn new(bootstrap: &[String], settings: GroupSettings, group: &str) -> Coordinator {
        Coordinator {
            leaders: Leaders::new(bootstrap, settings.consumer.connection.clone()),
            settings,
            connection: None,
            group: group.to_owned(),
            member_id: String::new(),
            generation: -1,
            membership: watch::Sender::new(Membership::outside(group)),
        }
    }

    /// Joins the group, which completes when all members have joined. The group leader gets all subscriptions and must
    /// assign the partitions.
    pub(super) async fn join(&mut self, topics: &BTreeSet<String>) -> Result<Option<Subscriptions>, ClientError> {
        let metadata = range::write_subscription(topics).map_err(|error| garbled("JoinGroup", error))?;
        // A member with a malformed subscription gets no partitions, so that the others can proceed.
        let read = |(id, metadata): (String, Vec<u8>)| (id, range::read_subscription(&metadata).unwrap_or_default());
        Ok(self.join_with(RANGE, &metadata).await?.map(|members| members.into_iter().map(read).collect()))
    }

    /// Joins the group with any protocol. The group leader gets the metadata of all members.
    pub(super) async fn join_with(
        &mut self,
        protocol: Protocol,
        metadata: &[u8],
    ) -> Result<Option<ByMember>, ClientError> {
        let request = JoinGroupRequest {
            group_id: self.group.clone().into(),
            session_timeout_ms: millis(self.settings.session),
            rebalance_timeout_ms: millis(self.settings.rebalance_max),
            member_id: self.member_id.clone().into(),
            protocol_type: protocol.kind.into(),
            protocols: vec![JoinGroupRequestProtocol { name: protocol.name.into(), metadata: metadata.into() }].into(),
            ..JoinGroupRequest::default()
        };
        let answer = self.call_during_rebalance(&request).await?;
        let response: JoinGroupResponse<'_> = answer.read()?;
        let joined = check("JoinGroup", response.error_code, None);
        let is_leader = response.leader == response.member_id;
        let (member_id, generation) = (response.member_id.to_string(), response.generation_id);
        let members = response.members.iter().map(|member| (member.member_id.to_string(), member.metadata.to_vec()));
        let members = members.collect();
        drop(answer);
        // A new member is first given an id, and must join again with it.
        if joined.is_ok() || is_refused(&joined, ErrorCode::MemberIdRequired) {
            self.set_identity(member_id, generation);
        }
        joined.map(|()| is_leader.then_some(members))
    }

    /// Waits for this member's assignment. The group leader passes the assignments of all members.
    pub(super) async fn sync(
        &mut self,
        assigned: BTreeMap<String, BTreeSet<PartitionName>>,
    ) -> Result<BTreeSet<PartitionName>, ClientError> {
        let mut assignments = ByMember::new();
        for (member_id, partitions) in assigned {
            let assignment = range::write_assignment(&partitions).map_err(|error| garbled("SyncGroup", error))?;
            assignments.insert(member_id, assignment);
        }
        range::read_assignment(&self.sync_with(RANGE, assignments).await?).map_err(|error| garbled("SyncGroup", error))
    }

    /// Waits for this member's assignment in any protocol.
    pub(super) async fn sync_with(&mut self, protocol: Protocol, assigned: ByMember) -> Result<Vec<u8>, ClientError> {
        let assignments = assigned.into_iter().map(|(member_id, assignment)| SyncGroupRequestAssignment {
            member_id: member_id.into(),
            assignment: assignment.into(),
        });
        let request = SyncGroupRequest {
            group_id: self.group.clone().into(),
            generation_id: self.generation,
            member_id: self.member_id.clone().into(),
            protocol_type: Some(protocol.kind.into()),
            protocol_name: Some(protocol.name.into()),
            assignments: assignments.collect(),
            ..SyncGroupRequest::default()
        };
        let answer = self.call_during_rebalance(&request).await?;
        let response: SyncGroupResponse<'_> = answer.read()?;
        check("SyncGroup", response.error_code, None)?;
        Ok(response.assignment.to_vec())
    }

    /// Sends a heartbeat. An error says whether this member must join again.
    pub(super) async fn heartbeat(&mut self) -> Result<(), ClientError> {
        let request = HeartbeatRequest {
            group_id: self.group.clone().into(),
            generation_id: self.generation,
            member_id: self.member_id.clone().into(),
            ..HeartbeatRequest::default()
        };
        let answer = self.connection().await?.call(&request).await?;
        let response: HeartbeatResponse = answer.read()?;
        check("Heartbeat", response.error_code, None)
    }

    /// Sends a heartbeat of the consumer protocol, which joins the group if necessary. Returns the member's assignment, if the
    /// coordinator has sent it, and the time until the next heartbeat.
    ///
    /// Every heartbeat carries all fields, so a lost response needs no special handling.
    pub(super) async fn send_consumer_heartbeat(
        &mut self,
        topics: &BTreeSet<String>,
        owned: &Assignment,
    ) -> Result<(Option<Assignment>, Duration), ClientError> {
        if self.member_id.is_empty() {
            self.set_identity(new_member_id(), JOIN_EPOCH);
        }
        let mut numbers: BTreeMap<TopicId, Vec<i32>> = BTreeMap::new();
        owned.iter().for_each(|(topic, number)| numbers.entry(*topic).or_default().push(*number));
        let owned =
            numbers.into_iter().map(|(id, numbers)| TopicPartitions { topic_id: id.0, partitions: numbers.into() });
        let request = ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: millis(self.settings.rebalance_max),
            subscribed_topic_names: Some(topics.iter().map(Into::into).collect()),
            topic_partitions: Some(owned.collect()),
            ..self.consumer_heartbeat(self.generation)
        };
        let answer = self.connection().await?.call(&request).await?;
        let response: ConsumerGroupHeartbeatResponse<'_> = answer.read()?;
        check("ConsumerGroupHeartbeat", response.error_code, response.error_message.as_deref())?;
        let assignment = response.assignment.map(|assignment| {
            let mut partitions = Assignment::new();
            for topic in &assignment.topic_partitions {
                partitions.extend(topic.partitions.iter().map(|number| (TopicId(topic.topic_id), number)));
            }
            partitions
        });
        let interval = Duration::from_millis(response.heartbeat_interval_ms.try_into().unwrap_or(0));
        let epoch = response.member_epoch;
        drop(answer);
        self.set_identity(self.member_id.clone(), epoch);
        Ok((assignment, interval.max(HEARTBEAT_MIN)))
    }

    /// Makes the next heartbeat of the consumer protocol join the group again.
    pub(super) fn reset_epoch(&mut self) {
        self.generation = JOIN_EPOCH;
    }

    fn consumer_heartbeat<'a>(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'a> {
        let (group_id, member_id) = (self.group.clone().into(), self.member_id.clone().into());
        ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
    }

    pub(super) fn set_identity(&mut self, member_id: String, generation: i32) {
        (self.member_id, self.generation) = (member_id.clone(), generation);
        self.membership.send_replace(Membership { group: self.group.clone(), member_id, generation });
    }

    /// Leaves the group. Succeeds if the group has already removed the member.
    pub(super) async fn leave(&mut self) -> Result<(), ClientError> {
        if self.member_id.is_empty() {
            return Ok(());
        }
        let left = match self.settings.protocol {
            GroupProtocol::Classic => {
                let (group_id, member_id) = (self.group.clone().into(), self.member_id.clone().into());
                let request = LeaveGroupRequest { group_id, member_id, ..LeaveGroupRequest::default() };
                let answer = self.connection().await?.call_up_to_version(LEAVE_GROUP_VERSION, &request).await?;
                check("LeaveGroup", answer.read::<LeaveGroupResponse<'_>>()?.error_code, None)
            }
            GroupProtocol::Consumer => {
                let request = self.consumer_heartbeat(LEAVE_EPOCH);
                let answer = self.connection().await?.call(&request).await?;
                let response: ConsumerGroupHeartbeatResponse<'_> = answer.read()?;
                check("ConsumerGroupHeartbeat", response.error_code, response.error_message.as_deref())
            }
        };
        if is_refused(&left, ErrorCode::UnknownMemberId) { Ok(()) } else { left }
    }

    /// Commits offsets. Deleted topics are ignored.
    pub(super) async fn commit(&mut self, offsets: &Offsets) -> Result<(), ClientError> {
        if offsets.is_empty() {
            return Ok(());
        }
        // Use the last identity that the coordinator issued. Without one, this would count as an admin commit.
        let request = offsets::commit(&self.membership.borrow(), offsets);
        offsets::read_committed(&self.connection().await?.call_up_to_version(offsets::COMMIT_VERSION, &request).await?)
    }

    /// Returns the committed offsets of these partitions, omitting partitions that have none.
    pub(super) async fn committed(&mut self, partitions: &BTreeSet<PartitionName>) -> Result<Offsets, ClientError> {
        if partitions.is_empty() {
            return Ok(Offsets::new());
        }
        let request = offsets::fetch_stable(&self.group, partitions);
        offsets::read_fetched(&self.connection().await?.call_up_to_version(offsets::FETCH_VERSION, &request).await?)
    }

    /// Discards the coordinator or the member id if this error shows that it is stale.
    pub(super) fn learn(&mut self, error: &ClientError) {
        if coordinators::has_moved(error) {
            self.connection = None;
        }
        // A member of the consumer protocol keeps its id for life (KIP-1082).
        if error.code() == Some(ErrorCode::UnknownMemberId) && self.settings.protocol == GroupProtocol::Classic {
            self.member_id.clear();
        }
    }

    async fn connection(&mut self) -> Result<&mut Connection, ClientError> {
        if self.connection.is_none() {
            let address = find(&self.leaders, &self.group).await?;
            self.connection = Some(Connection::new(vec![address], self.leaders.settings().clone()));
        }
        Ok(self.connection.as_mut().expect("the coordinator is known"))
    }

    /// Sends a request that blocks until all members have joined, for up to the rebalance timeout. Fails with
    /// `NotCoordinator` once another broker has taken over.
    async fn call_during_rebalance<'a, Request: Message<'a>>(
        &mut self,
        request: &Request,
    ) -> Result<Answer<'_>, ClientError> {
        let timeout = self.settings.rebalance_max + self.settings.consumer.connection.timeout;
        let address = self.connection().await?.addresses().to_vec();
        let connection = self.connection.as_mut().expect("the coordinator is known");
        tokio::select! {
            answer = connection.call_within(Bounds { version_max: i16::MAX, timeout }, request) => answer,
            () = has_moved(&self.leaders, &self.group, &address, self.settings.heartbeat) => {
                let message = format!("{} does not coordinate the group any more", address.join(","));
                Err(ClientError::Refused { request: Request::NAME, code: ErrorCode::NotCoordinator, message })
            }
        }
    }
}

/// Asks any broker for the address of a group's coordinator.
async fn find(leaders: &Leaders, group: &str) -> Result<String, ClientError> {
    coordinators::find(leaders, &Key::Group(group.to_owned())).await
}

/// Returns a random member id.
fn new_member_id() -> String {
    // Each `RandomState` has different keys, seeded by the operating system.
    let half = || u128::from(RandomState::new().hash_one(()));
    Uuid((half() << 64 | half()).to_be_bytes()).to_string()
}

/// Waits until the coordinator's address differs from `known`.
async fn has_moved(leaders: &Leaders, group: &str, known: &[String], interval: Duration) {
    loop {
        tokio::time::sleep(interval).await;
        match find(leaders, group).await {
            Ok(address) if known != [&*address] => return,
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, "cannot look up the coordinator"),
        }
    }
}

/// Returns whether a request failed with this error code.
pub(super) fn is_refused<T>(result: &Result<T, ClientError>, expected: ErrorCode) -> bool {
    matches!(result, Err(ClientError::Refused { code, .. }) if *code == expected)
}

/// Returns the error for a subscription or an assignment that cannot be encoded or decoded.
fn garbled(request: &'static str, error: WireError) -> ClientError {
    ClientError::Garbled { address: "a member of the group".to_owned(), request, error: ReadError::Wire(error) }
}
