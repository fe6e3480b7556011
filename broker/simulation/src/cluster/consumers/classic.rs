//! A member that uses the classic protocol. Dynamic members rebalance cooperatively (KIP-429), and static ones eagerly.

use ottla_vocabulary::{Duration, Instant};
use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::sync_group_request::SyncGroupRequestAssignment;
use ottla_wire::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, ErrorCode, HeartbeatRequest, HeartbeatResponse,
    JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, Message, SyncGroupRequest, SyncGroupResponse,
    consumer_protocol_assignment, consumer_protocol_subscription,
};

use super::member::{Asked, Member, Turn};
use super::{GROUP, PARTITIONS, Partitions, REBALANCE_TIMEOUT_MS, SESSION, TOPIC};
use crate::broken;
use crate::model::Kept;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

const JOIN: i16 = 9;
const SYNC: i16 = 4;
const HEARTBEAT: i16 = 4;
const LEAVE: i16 = 2;
/// The version of subscriptions and assignments, which precedes their bytes.
const EMBEDDED: i16 = 1;

impl Member {
    pub(super) fn classic_request(&mut self, turn: &Turn<'_>) {
        let (group_id, member_id) = (GROUP.into(), self.id.clone().into());
        let (group_instance_id, generation_id) = (self.instance.clone().map(Into::into), self.epoch);
        match self.next.clone() {
            Some(Asked::Heartbeat) => {
                let request = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id };
                self.send(turn, Asked::Heartbeat, &request, HEARTBEAT);
            }
            Some(sync @ Asked::Sync(_)) => {
                let assignments = std::mem::take(&mut self.assignments).into_iter().map(|(member, partitions)| {
                    SyncGroupRequestAssignment {
                        member_id: member.into(),
                        assignment: write_assignment(partitions).into(),
                    }
                });
                let assignments = assignments.collect();
                let request = SyncGroupRequest {
                    group_id,
                    generation_id,
                    member_id,
                    group_instance_id,
                    assignments,
                    ..Default::default()
                };
                // If the sync fails for any reason, the member rejoins.
                self.next = None;
                self.send(turn, sync, &request, SYNC);
            }
            _ => {
                if self.instance.is_some() {
                    self.lose_partitions();
                }
                let owned = self.owned(turn.cluster.now().instant);
                let protocol =
                    JoinGroupRequestProtocol { name: "simulated".into(), metadata: write_subscription(&owned).into() };
                let request = JoinGroupRequest {
                    group_id,
                    member_id,
                    group_instance_id,
                    session_timeout_ms: SESSION.as_millis() as i32,
                    rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
                    protocol_type: "consumer".into(),
                    protocols: vec![protocol].into(),
                    reason: None,
                };
                self.send(turn, Asked::Join(owned), &request, JOIN);
            }
        }
    }

    pub(super) fn classic_leave(&mut self, turn: &Turn<'_>) {
        let request =
            LeaveGroupRequest { group_id: GROUP.into(), member_id: self.id.clone().into(), ..Default::default() };
        self.send(turn, Asked::Leave, &request, LEAVE);
    }

    pub(super) fn on_classic_response(
        &mut self,
        turn: &mut Turn<'_>,
        asked: Asked,
        bytes: &[u8],
        sent_at: Instant,
    ) -> Kept {
        let code = match asked {
            Asked::Join(reported) => self.on_joined(turn, &turn.cluster.read(bytes, JOIN)?, reported),
            Asked::Sync(reported) => self.on_synced(turn, &turn.cluster.read(bytes, SYNC)?, &reported, sent_at),
            _ => {
                let code = turn.cluster.read::<HeartbeatResponse>(bytes, HEARTBEAT)?.error_code;
                if code == 0 {
                    self.renew_session(sent_at);
                    self.due = sent_at + HEARTBEAT_INTERVAL;
                }
                code
            }
        };
        match ErrorCode::from_code(code) {
            ErrorCode::None | ErrorCode::MemberIdRequired => {}
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress => {}
            ErrorCode::RebalanceInProgress => self.next = None,
            ErrorCode::IllegalGeneration => self.lose_partitions(),
            // A static member is fenced by itself if a new coordinator knows an earlier or a later one of its member ids.
            ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId => self.reset(),
            code => broken!("{self:?} got {code:?}"),
        }
        Ok(())
    }

    fn on_joined(&mut self, turn: &mut Turn<'_>, response: &JoinGroupResponse<'_>, reported: Partitions) -> i16 {
        let is_rewound = response.error_code == 0 && response.generation_id < self.epoch;
        if is_rewound && self.is_expired(turn.cluster.now().instant) {
            turn.ownership.rewind(&self.id);
        }
        if [0, ErrorCode::MemberIdRequired.code()].contains(&response.error_code) {
            (self.id, self.due) = (response.member_id.to_string(), turn.cluster.now().instant);
        }
        if response.error_code == 0 {
            let members = response.members.iter().filter(|_| !response.skip_assignment);
            let members = members.map(|member| (member.member_id.into_owned(), read_subscription(&member.metadata)));
            self.assignments = assign(&members.collect::<Vec<_>>());
            (self.epoch, self.next) = (response.generation_id, Some(Asked::Sync(reported)));
        }
        response.error_code
    }

    fn on_synced(
        &mut self,
        turn: &mut Turn<'_>,
        response: &SyncGroupResponse<'_>,
        reported: &Partitions,
        sent_at: Instant,
    ) -> i16 {
        if response.error_code == 0 {
            let assignment = read_assignment(&response.assignment);
            // The next generation hands out the partitions that this one takes away.
            self.next = reported.is_subset(&assignment).then_some(Asked::Heartbeat);
            self.renew_session(sent_at);
            self.assign(turn, assignment);
        }
        response.error_code
    }
}

/// Assigns the partitions round-robin, but withholds those that another member still reports.
fn assign(members: &[(String, Partitions)]) -> Vec<(String, Partitions)> {
    let share = |place: usize| {
        let is_free = |partition: &i32| {
            members.iter().enumerate().all(|(other, (_, owned))| other == place || !owned.contains(partition))
        };
        (0..PARTITIONS).skip(place).step_by(members.len()).filter(is_free).collect()
    };
    members.iter().enumerate().map(|(place, (member, _))| (member.clone(), share(place))).collect()
}

fn versioned<'a>(message: &impl Message<'a>) -> Vec<u8> {
    [EMBEDDED.to_be_bytes().to_vec(), message.to_bytes(EMBEDDED).expect("it has only fields of its version")].concat()
}

fn write_subscription(owned: &Partitions) -> Vec<u8> {
    let owned = consumer_protocol_subscription::TopicPartition {
        topic: TOPIC.into(),
        partitions: owned.iter().copied().collect(),
    };
    let (topics, owned_partitions) = (vec![TOPIC.into()].into(), vec![owned].into());
    versioned(&ConsumerProtocolSubscription { topics, owned_partitions, ..Default::default() })
}

fn read_subscription(bytes: &[u8]) -> Partitions {
    let subscription = ConsumerProtocolSubscription::from_bytes(&bytes[2..], EMBEDDED).expect("a member wrote it");
    subscription.owned_partitions.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).collect()
}

fn write_assignment(partitions: Partitions) -> Vec<u8> {
    let topic = consumer_protocol_assignment::TopicPartition {
        topic: TOPIC.into(),
        partitions: partitions.into_iter().collect(),
    };
    versioned(&ConsumerProtocolAssignment { assigned_partitions: vec![topic].into(), user_data: None })
}

fn read_assignment(bytes: &[u8]) -> Partitions {
    let assignment = bytes
        .get(2..)
        .map(|bytes| ConsumerProtocolAssignment::from_bytes(bytes, EMBEDDED).expect("it is an assignment"));
    assignment
        .unwrap_or_default()
        .assigned_partitions
        .iter()
        .flat_map(|topic| Vec::from_iter(&topic.partitions))
        .collect()
}
