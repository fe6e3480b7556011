//! One consumer, with one request in flight at a time. The requests of each protocol are in `classic` and `consumer`.
//!
//! It is a careful client: it owns partitions only until a session timeout after it *sent* its last successful heartbeat, which is
//! no later than the coordinator may remove it.

use std::fmt;

use ottla_vocabulary::{Duration, Instant, Uuid};
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::{Message, OffsetCommitRequest, OffsetCommitResponse};

use super::lease::Lease;
use super::ownership::{Claim, Ownership};
use super::{GROUP, Partitions, SESSION, TOPIC};
use crate::cluster::{Cluster, Sent};
use crate::model::Kept;
use crate::random::Random;

/// The response timeout. A join may take a whole rebalance timeout.
const PATIENCE: Duration = Duration::from_secs(15);

const RETRY: Duration = Duration::from_millis(100);

/// A group protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// JoinGroup and SyncGroup.
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848).
    Consumer,
}

/// The context in which a member acts during one tick.
pub(super) struct Turn<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) coordinator: Option<usize>,
    pub(super) topic: Uuid,
    pub(super) random: &'a mut Random,
    pub(super) ownership: &'a mut Ownership,
}

/// A kind of request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Asked {
    /// With the partitions that the member reports.
    Join(Partitions),
    /// With the partitions that the member reported in its join.
    Sync(Partitions),
    Heartbeat,
    Commit {
        partition: i32,
        offset: i64,
    },
    Leave,
}

struct InFlight {
    asked: Asked,
    sent: Sent,
    at: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Life {
    Running,
    Stopping,
    Stopped,
    /// It abandoned a request that may still arrive, so it must not reuse its member id or instance id.
    GaveUp,
}

/// A member of the group.
pub struct Member {
    pub(super) name: u64,
    pub(super) protocol: Protocol,
    pub(super) instance: Option<String>,
    /// The member id; empty until it has one.
    pub(super) id: String,
    /// The generation or member epoch; 0 until it has one.
    pub(super) epoch: i32,
    /// The next request of a classic member, and the assignments that it hands out if it leads.
    pub(super) next: Option<Asked>,
    pub(super) assignments: Vec<(String, Partitions)>,
    /// When its next request of the group protocol is due.
    pub(super) due: Instant,
    owned: Partitions,
    /// An assignment that takes partitions away, and when the member will have revoked them.
    revoking: Option<(Partitions, Instant)>,
    session_end: Instant,
    paused_until: Instant,
    in_flight: Option<InFlight>,
    pub(super) life: Life,
    /// For the checks alone. The member never acts on it.
    pub(super) lease: Lease,
}

impl Member {
    /// Creates a member that has not joined yet.
    pub fn new(name: u64, protocol: Protocol, instance: Option<String>) -> Member {
        Member {
            name,
            protocol,
            instance,
            id: String::new(),
            epoch: 0,
            next: None,
            assignments: Vec::new(),
            due: Instant::default(),
            owned: Partitions::new(),
            revoking: None,
            session_end: Instant::default(),
            paused_until: Instant::default(),
            in_flight: None,
            life: Life::Running,
            lease: Lease::default(),
        }
    }

    /// Returns the partitions that the member may read now.
    pub fn owned(&self, now: Instant) -> Partitions {
        if now < self.session_end { self.owned.clone() } else { Partitions::new() }
    }

    pub(super) fn is_expired(&self, now: Instant) -> bool {
        self.session_end <= now
    }

    /// Returns whether it waits for the response to a JoinGroup.
    pub(super) fn is_joining(&self) -> bool {
        matches!(self.in_flight, Some(InFlight { asked: Asked::Join(_), .. }))
    }

    pub(super) fn claim(&self, partition: i32) -> Claim {
        Claim { partition, member: self.id.clone(), instance: self.instance.clone(), epoch: self.epoch }
    }

    /// Keeps the member from acting until this time.
    pub fn pause_until(&mut self, until: Instant) {
        self.paused_until = until;
    }

    pub(super) fn stop(&mut self) {
        if self.life == Life::Running {
            self.life = Life::Stopping;
        }
    }

    pub(super) fn act(&mut self, turn: &mut Turn<'_>) -> Kept {
        let now = turn.cluster.now().instant;
        if now < self.paused_until {
            return Ok(());
        }
        if self.session_end <= now && !self.owned.is_empty() {
            self.lose_partitions();
        }
        if let Some((assignment, _)) = self.revoking.take_if(|(_, at)| *at <= now) {
            (self.owned, self.due) = (assignment, now);
        }
        if let Some(in_flight) = self.in_flight.take() {
            return self.receive(turn, in_flight);
        }
        if self.life == Life::Stopping {
            self.lose_partitions();
        }
        match self.protocol {
            Protocol::Classic if self.life == Life::Stopping && self.instance.is_some() => self.life = Life::Stopped,
            Protocol::Classic if self.life == Life::Stopping => self.classic_leave(turn),
            Protocol::Consumer if self.life == Life::Stopping => self.consumer_leave(turn),
            Protocol::Classic if self.due <= now && self.revoking.is_none() => self.classic_request(turn),
            Protocol::Consumer if self.due <= now => self.consumer_heartbeat(turn),
            _ if turn.random.percent(3) => self.commit(turn),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn send<'a>(&mut self, turn: &Turn<'_>, asked: Asked, request: &impl Message<'a>, version: i16) {
        let (sent, at) =
            (turn.coordinator.and_then(|place| turn.cluster.send(place, request, version)), turn.cluster.now().instant);
        self.in_flight = sent.map(|sent| InFlight { asked, sent, at });
    }

    fn receive(&mut self, turn: &mut Turn<'_>, in_flight: InFlight) -> Kept {
        let now = turn.cluster.now().instant;
        let is_lost = in_flight.sent.is_lost(turn.cluster);
        let Some(response) = in_flight.sent.answered()?.or(is_lost.then_some(None)) else {
            if in_flight.at + PATIENCE <= now {
                self.life = Life::GaveUp;
            }
            self.in_flight = Some(in_flight);
            return Ok(());
        };
        match (in_flight.asked, response) {
            (Asked::Leave, _) => self.life = Life::Stopped,
            (Asked::Commit { partition, offset }, Some(bytes)) if is_committed(turn.cluster, &bytes)? => {
                turn.ownership.acknowledge(partition, offset);
            }
            (Asked::Commit { .. }, _) => {}
            (asked, response) => {
                self.due = now + RETRY;
                let Some(bytes) = response else { return Ok(()) };
                match self.protocol {
                    Protocol::Classic => self.on_classic_response(turn, asked, &bytes, in_flight.at)?,
                    Protocol::Consumer => self.on_consumer_response(turn, &bytes, in_flight.at)?,
                }
                if self.session_end == in_flight.at + SESSION {
                    let assigned = self.revoking.as_ref().map_or(&self.owned, |(assigned, _)| assigned);
                    self.lease.renew(turn.cluster, in_flight.sent.place, assigned, self.session_end);
                }
            }
        }
        Ok(())
    }

    /// Records that a coordinator has renewed the session, no earlier than `sent_at`.
    pub(super) fn renew_session(&mut self, sent_at: Instant) {
        self.session_end = sent_at + SESSION;
    }

    /// Applies an assignment: immediately if it only adds partitions, and otherwise after a delay.
    pub(super) fn assign(&mut self, turn: &mut Turn<'_>, assignment: Partitions) {
        let now = turn.cluster.now().instant;
        if self.owned.is_subset(&assignment) {
            (self.owned, self.revoking) = (assignment, None);
        } else {
            let at = self.revoking.as_ref().map_or(now + Duration::from_millis(turn.random.below(800)), |(_, at)| *at);
            self.owned.extend(&assignment);
            self.revoking = Some((assignment, at));
        }
    }

    /// Drops all partitions. A classic member joins again to get new ones.
    pub(super) fn lose_partitions(&mut self) {
        (self.owned, self.revoking, self.next) = (Partitions::new(), None, None);
    }

    /// Starts over without a member id, after the coordinator has fenced the member.
    pub(super) fn reset(&mut self) {
        self.lose_partitions();
        (self.id, self.epoch) = (String::new(), 0);
    }

    fn commit(&mut self, turn: &mut Turn<'_>) {
        let Some(partition) = self.owned.iter().copied().nth(turn.random.index(self.owned.len().max(1))) else {
            return;
        };
        let offset = turn.ownership.try_commit(partition);
        self.send(turn, Asked::Commit { partition, offset }, &commit_request(&self.claim(partition), offset), 9);
    }
}

pub(super) fn commit_request(claim: &Claim, offset: i64) -> OffsetCommitRequest<'_> {
    let partition = OffsetCommitRequestPartition {
        partition_index: claim.partition,
        committed_offset: offset,
        ..Default::default()
    };
    let topic =
        OffsetCommitRequestTopic { name: TOPIC.into(), partitions: vec![partition].into(), ..Default::default() };
    OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: claim.epoch,
        member_id: claim.member.as_str().into(),
        group_instance_id: claim.instance.as_deref().map(Into::into),
        topics: vec![topic].into(),
        ..Default::default()
    }
}

pub(super) fn is_committed(cluster: &Cluster, response: &[u8]) -> Kept<bool> {
    let response: OffsetCommitResponse<'_> = cluster.read(response, 9)?;
    Ok(response.topics.iter().any(|topic| topic.partitions.iter().any(|partition| partition.error_code == 0)))
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Member { protocol, id, instance, epoch, owned, .. } = self;
        let asked = self.in_flight.as_ref().map(|in_flight| &in_flight.asked);
        write!(
            f,
            "{protocol:?} member {id:?} (instance {instance:?}, epoch {epoch}, partitions {owned:?}, waiting for {asked:?})"
        )
    }
}
