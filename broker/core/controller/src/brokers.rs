//! Requests from brokers and controllers (registration, heartbeats, ISR changes, producer ids), and the fencing of
//! brokers whose sessions expire.
//!
//! This node's own broker sends the same requests in process.

use std::net::SocketAddr;

use ottla_config::BrokerConfig;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::alter_partition::{Altered, InSync, decide_alter_partition};
use ottla_metadata::decide::assign_directories::decide_assign_directories;
use ottla_metadata::decide::fence::decide_fence_stale;
use ottla_metadata::decide::heartbeat::{HeartbeatReply, decide_heartbeat};
use ottla_metadata::decide::producer_ids::{ProducerIdBlock, decide_allocate_producer_ids};
use ottla_metadata::decide::register::{decide_register_broker, decide_register_controller};
use ottla_metadata::decide::unregister::decide_unregister_broker;
use ottla_vocabulary::{BrokerEpoch, Duration, NodeId, Now, Offset};
use ottla_wire::{
    AllocateProducerIdsRequest, AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, BrokerHeartbeatRequest,
    BrokerRegistrationRequest, ControllerRegistrationRequest, ErrorCode,
};

use crate::{CommitPoint, Controller, Leading, context_of};

/// A reply to a broker, and the log position that it depends on.
pub type Replied<T> = (Result<T, Refusal>, Result<CommitPoint, ErrorCode>);

/// How long a broker has to send a heartbeat after its connection closes. A live broker reconnects immediately, while a
/// killed one loses its leaderships after this time instead of after its session timeout.
pub(crate) const GRACE: Duration = Duration::from_millis(500);

/// The delay before fencing is retried after its records could not be written.
const FENCING_BACKOFF: Duration = Duration::from_secs(1);

impl Controller {
    /// Registers this node's own broker.
    pub fn register_own(
        &mut self,
        config: &BrokerConfig,
        request: &BrokerRegistrationRequest<'_>,
        now: Now,
    ) -> Replied<BrokerEpoch> {
        // This process holds the directory locks, so the previously registered broker is dead. Waiting for its session
        // to expire would delay every restart after a crash.
        let before = self.leading.as_ref().map(|leading| leading.sessions.clone());
        if let Some(leading) = &mut self.leading {
            leading.sessions.forget(NodeId(request.broker_id));
        }
        let decided = self.register_broker(config, request, true, now);
        if self.is_unfenced(NodeId(request.broker_id))
            && let (Some(leading), Some(before)) = (&mut self.leading, before)
        {
            // The previous registration is still in force, so its session must still expire.
            leading.sessions = before;
        }
        (decided, self.commit_point())
    }

    /// Registers a broker.
    pub fn register(
        &mut self,
        config: &BrokerConfig,
        request: &BrokerRegistrationRequest<'_>,
        has_previous_epoch: bool,
        now: Now,
    ) -> Replied<BrokerEpoch> {
        let broker = NodeId(request.broker_id);
        if let Some(leading) = &mut self.leading
            && !leading.sessions.has_heartbeat(broker)
        {
            // Live brokers contact a new controller immediately, so the previous process is probably gone.
            leading.sessions.expire_early(broker, GRACE, now.instant);
        }
        let decided = self.register_broker(config, request, has_previous_epoch, now);
        (decided, self.commit_point())
    }

    /// Handles a broker's heartbeat.
    pub fn heartbeat(
        &mut self,
        config: &BrokerConfig,
        request: &BrokerHeartbeatRequest<'_>,
        now: Now,
    ) -> Replied<HeartbeatReply> {
        let Some(Leading { state, sessions, .. }) = &mut self.leading else {
            return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point());
        };
        let (broker, epoch) = (NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
        sessions.on_heartbeat(state.image(), broker, epoch, Offset(request.current_metadata_offset), now.instant);
        sessions.on_disk_used(broker, epoch, request.disk_used_percent);
        sessions.on_memory_limit(broker, epoch, request.memory_limit);
        let context = context_of(state, sessions, config, &self.cluster_id, self.voters.latest().kraft_version);
        let decision = decide_heartbeat(context, sessions, request);
        self.append_in_parts(&decision.records, now);
        if decision.reply.as_ref().is_ok_and(|reply| reply.should_shut_down) {
            self.forget(broker);
        }
        (decision.reply, self.commit_point())
    }

    /// Records the connection on which a broker's heartbeat has arrived.
    pub fn on_heartbeat_connection(&mut self, config: &BrokerConfig, connection: SocketAddr, broker: NodeId, now: Now) {
        if self.is_active() {
            self.connections.on_heartbeat(connection, broker, config.session.session_timeout, now.instant);
        }
    }

    /// Shortens the session of the broker that has no open heartbeat connection left, if there is one.
    pub fn on_connection_closed(&mut self, connection: SocketAddr, now: Now) {
        if let Some(broker) = self.connections.on_closed(connection)
            && let Some(leading) = &mut self.leading
        {
            leading.sessions.expire_early(broker, GRACE, now.instant);
        }
    }

    /// Records the log directories of a broker's replicas.
    pub fn assign_directories(
        &mut self,
        config: &BrokerConfig,
        request: &AssignReplicasToDirsRequest<'_>,
        now: Now,
    ) -> Replied<AssignReplicasToDirsResponse<'static>> {
        let decision = self.decide(config, |context, _| decide_assign_directories(context, request));
        let Some(decision) = decision else { return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point()) };
        self.with_reason("a replica is in a failed log directory", |this| this.append_in_parts(&decision.records, now));
        (decision.reply, self.commit_point())
    }

    /// Allocates a block of producer ids to a broker.
    pub fn allocate(
        &mut self,
        config: &BrokerConfig,
        request: &AllocateProducerIdsRequest,
        now: Now,
    ) -> Replied<ProducerIdBlock> {
        let (broker, epoch) = (NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
        let decision = self.decide(config, |context, _| decide_allocate_producer_ids(context, broker, epoch));
        let Some(decision) = decision else { return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point()) };
        (decision.reply, self.append(&decision.records, now))
    }

    /// Handles a leader's request to change ISRs.
    pub fn alter_partitions(
        &mut self,
        config: &BrokerConfig,
        (broker, epoch): (NodeId, BrokerEpoch),
        asked: &[InSync],
        now: Now,
    ) -> Replied<Vec<Altered>> {
        let decision = self.decide(config, |context, _| decide_alter_partition(context, broker, epoch, asked));
        let Some(decision) = decision else { return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point()) };
        self.change_log.cause = Some((Some(broker), "the leader reported that followers fell behind or caught up"));
        self.append_in_parts(&decision.records, now);
        self.change_log.cause = None;
        (decision.reply, self.commit_point())
    }

    /// Registers a controller, so that others learn what it supports and where it listens.
    pub fn register_controller(
        &mut self,
        config: &BrokerConfig,
        request: &ControllerRegistrationRequest<'_>,
        now: Now,
    ) -> Replied<()> {
        let decision = self.decide(config, |context, _| decide_register_controller(context, request));
        let Some(decision) = decision else { return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point()) };
        (decision.reply, self.append(&decision.records, now))
    }

    /// Removes the registration of a decommissioned broker. A broker that is still running registers again.
    pub fn unregister(&mut self, config: &BrokerConfig, broker: NodeId, now: Now) -> Replied<()> {
        let decision = self.decide(config, |context, _| decide_unregister_broker(context, broker));
        let Some(decision) = decision else { return (Err(Refusal::of(ErrorCode::NotController)), self.commit_point()) };
        self.append_in_parts(&decision.records, now);
        if decision.reply.is_ok() {
            self.forget(broker);
        }
        (decision.reply, self.commit_point())
    }

    fn register_broker(
        &mut self,
        config: &BrokerConfig,
        request: &BrokerRegistrationRequest<'_>,
        has_previous_epoch: bool,
        now: Now,
    ) -> Result<BrokerEpoch, Refusal> {
        let Some(leading) = &self.leading else { return Err(Refusal::of(ErrorCode::NotController)) };
        // The broker epoch is the offset of the decision's first record, as in Kafka.
        let (context, end) = (self.context(leading, config), self.log.end_offset());
        let sessions = &leading.sessions;
        let decision = decide_register_broker(context, sessions, request, has_previous_epoch, end, now.instant);
        self.append_in_parts(&decision.records, now);
        // A process that registers again stays unfenced, and only the expiry of its session can fence it.
        if decision.reply.is_ok() && !self.is_unfenced(NodeId(request.broker_id)) {
            self.forget(NodeId(request.broker_id));
        }
        decision.reply
    }

    fn is_unfenced(&self, broker: NodeId) -> bool {
        let registered = self.leading.as_ref().and_then(|leading| leading.state.image().cluster.broker(broker));
        registered.is_some_and(|broker| !broker.fenced)
    }

    /// Ends a broker's session, unless the records of the last decision could not be written.
    fn forget(&mut self, broker: NodeId) {
        if self.refusal.is_none()
            && let Some(leading) = &mut self.leading
        {
            leading.sessions.forget(broker);
        }
    }

    /// Fences the brokers whose sessions have expired.
    pub(crate) fn fence_expired(&mut self, config: &BrokerConfig, now: Now) {
        while self.fencing_paused_until <= now.instant
            && let Some(leading) = &self.leading
        {
            let decision = decide_fence_stale(self.context(leading, config), &leading.sessions, now.instant);
            let Some(broker) = decision.reply else { break };
            self.append_in_parts(&decision.records, now);
            if self.refusal.take().is_some() {
                self.fencing_paused_until = now.instant + FENCING_BACKOFF;
                break;
            }
            tracing::warn!(broker = broker.0, "fenced a broker whose session expired");
            self.forget(broker);
            self.timed_out_heartbeats += 1;
        }
    }
}
