//! A member that uses the consumer protocol (KIP-848). Every heartbeat carries all fields, so every response has the
//! assignment.

use ottla_vocabulary::{Duration, Instant};
use ottla_wire::consumer_group_heartbeat_request::TopicPartitions;
use ottla_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ErrorCode};

use super::member::{Asked, Member, Turn};
use super::{GROUP, Partitions, REBALANCE_TIMEOUT_MS, TOPIC};
use crate::broken;
use crate::cluster::mutant::Mutant;
use crate::model::Kept;

const VERSION: i16 = 1;

impl Member {
    pub(super) fn consumer_heartbeat(&mut self, turn: &mut Turn<'_>) {
        if self.id.is_empty() {
            self.id = format!("member-{}-{}", self.name, turn.random.below(1 << 20));
        }
        let mut owned = self.owned(turn.cluster.now().instant);
        if turn.cluster.mutant == Some(Mutant::RevocationsNotAwaited) {
            owned.clear();
        }
        let owned = (!owned.is_empty())
            .then(|| TopicPartitions { topic_id: turn.topic, partitions: owned.into_iter().collect() });
        let uses_regex = self.name.is_multiple_of(3);
        let request = ConsumerGroupHeartbeatRequest {
            rack_id: Some(format!("rack-{}", 1 + self.name % 4).into()),
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            subscribed_topic_names: (!uses_regex).then(|| vec![TOPIC.into()].into()),
            subscribed_topic_regex: Some(if uses_regex { "consum.*" } else { "" }.into()),
            server_assignor: self.name.is_multiple_of(5).then(|| "range".into()),
            topic_partitions: Some(owned.into_iter().collect()),
            ..self.heartbeat_with(self.epoch)
        };
        self.send(turn, Asked::Heartbeat, &request, VERSION);
    }

    pub(super) fn consumer_leave(&mut self, turn: &Turn<'_>) {
        let request = self.heartbeat_with(if self.instance.is_some() { -2 } else { -1 });
        self.send(turn, Asked::Leave, &request, VERSION);
    }

    fn heartbeat_with<'a>(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'a> {
        let (member_id, instance_id) = (self.id.clone().into(), self.instance.clone().map(Into::into));
        ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id,
            member_epoch,
            instance_id,
            ..Default::default()
        }
    }

    pub(super) fn on_consumer_response(&mut self, turn: &mut Turn<'_>, bytes: &[u8], sent_at: Instant) -> Kept {
        let response: ConsumerGroupHeartbeatResponse<'_> = turn.cluster.read(bytes, VERSION)?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId => {
                self.reset();
                return Ok(());
            }
            // The group has become a classic group since this member was removed.
            ErrorCode::GroupIdNotFound if self.epoch != 0 => {
                self.reset();
                return Ok(());
            }
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::UnreleasedInstanceId => return Ok(()),
            code => broken!("{self:?} got {code:?}: {:?}", response.error_message),
        }
        let Some(assignment) = response.assignment else { broken!("{self:?} got no assignment") };
        let mut partitions = Partitions::new();
        assignment.topic_partitions.iter().for_each(|topic| partitions.extend(&topic.partitions));
        self.epoch = response.member_epoch;
        self.due = sent_at + Duration::from_millis(response.heartbeat_interval_ms.unsigned_abs().into());
        self.renew_session(sent_at);
        self.assign(turn, partitions);
        Ok(())
    }
}
