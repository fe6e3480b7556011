//! The coordinator's state of one member of a classic group.

use ottla_vocabulary::{Duration, GroupId, Instant, MemberId};
use ottla_wire::ErrorCode;

use crate::deadlines::millis;
use crate::events::{Cause, Event};
use crate::record::GenerationMember;
use crate::request::{Join, Joined, JoinedMember, Protocol, Reply, Synced};
use crate::shard::Out;
use crate::timers::{Timer, TimerId};

/// A member. `To` is the address of a reply.
#[derive(Debug)]
pub(crate) struct Member<To> {
    pub(crate) id: MemberId,
    pub(crate) instance: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) protocols: Vec<Protocol>,
    /// The memory used by its names and protocol metadata.
    pub(crate) bytes: usize,
    pub(crate) session_timeout: Duration,
    pub(crate) rebalance_timeout: Duration,
    /// Its assignment in the current generation.
    pub(crate) assignment: Vec<u8>,
    /// Set while its join waits for the other members.
    pub(crate) joining: Option<To>,
    /// Set while its sync waits for the leader.
    pub(crate) syncing: Option<To>,
    /// Whether it has not received its first join response yet.
    pub(crate) is_new: bool,
    /// When its session expires.
    pub(crate) deadline: Instant,
    /// Checks the deadline. It may fire early, and is then set again.
    pub(crate) timer: Option<TimerId>,
}

impl<To> Member<To> {
    /// Creates a member from its first join.
    pub(crate) fn new(id: MemberId, join: &Join) -> Member<To> {
        Member {
            id,
            instance: join.instance.clone(),
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            protocols: join.protocols.clone(),
            bytes: join.bytes(),
            session_timeout: join.session_timeout,
            rebalance_timeout: join.rebalance_timeout,
            assignment: Vec::new(),
            joining: None,
            syncing: None,
            is_new: true,
            deadline: Instant::default(),
            timer: None,
        }
    }

    /// Restores a member from a record. Its session starts when the coordinator has finished loading.
    pub(crate) fn kept(stored: &GenerationMember, protocol: &str) -> Member<To> {
        Member {
            id: stored.member.clone(),
            instance: stored.instance.clone(),
            client_id: stored.client_id.clone(),
            client_host: stored.client_host.clone(),
            protocols: vec![Protocol { name: protocol.to_owned(), metadata: stored.subscription.clone() }],
            bytes: stored.client_id.len() + stored.client_host.len() + protocol.len() + stored.subscription.len(),
            session_timeout: millis(stored.session_timeout_ms),
            rebalance_timeout: millis(stored.rebalance_timeout_ms),
            assignment: stored.assignment.clone(),
            joining: None,
            syncing: None,
            is_new: false,
            deadline: Instant::default(),
            timer: None,
        }
    }

    /// Returns the member's entry in the group's record.
    pub(crate) fn to_stored(&self, protocol: &str) -> GenerationMember {
        let millis = |timeout: Duration| i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        GenerationMember {
            member: self.id.clone(),
            instance: self.instance.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            rebalance_timeout_ms: millis(self.rebalance_timeout),
            session_timeout_ms: millis(self.session_timeout),
            subscription: self.metadata(protocol).to_vec(),
            assignment: self.assignment.clone(),
        }
    }

    /// Updates the protocols and timeouts from a later join.
    pub(crate) fn update(&mut self, join: &Join) {
        self.protocols.clone_from(&join.protocols);
        self.protocols.shrink_to_fit();
        self.bytes = join.bytes();
        self.session_timeout = join.session_timeout;
        self.rebalance_timeout = join.rebalance_timeout;
    }

    /// Like [`Member::update`], for a static member that may have restarted on another host.
    pub(crate) fn update_on_rejoin(&mut self, join: &Join) {
        self.update(join);
        self.client_id.clone_from(&join.client_id);
        self.client_host.clone_from(&join.client_host);
    }

    /// Returns its metadata for a protocol, which is empty if it does not offer that protocol.
    pub(crate) fn metadata(&self, protocol: &str) -> &[u8] {
        self.protocols.iter().find(|offered| offered.name == protocol).map_or(&[], |offered| &offered.metadata)
    }

    /// Returns an event about this member.
    pub(crate) fn event(&self, cause: Cause) -> Event {
        Event::of_member(cause, &self.id, &self.client_id, &self.client_host)
    }

    /// Returns whether it is exempt from its deadline, because it cannot send heartbeats while its request waits.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.is_new && (self.joining.is_some() || self.syncing.is_some())
    }

    /// Restarts its session timeout.
    pub(crate) fn keep_alive(&mut self, group: &GroupId, out: &mut Out<'_, To>) {
        self.set_deadline(out.now.instant + self.session_timeout, group, out);
    }

    /// Sets the session deadline.
    pub(crate) fn set_deadline(&mut self, deadline: Instant, group: &GroupId, out: &mut Out<'_, To>) {
        self.deadline = deadline;
        out.timers.wake_by(&mut self.timer, deadline, || Timer::Heartbeat(group.clone(), self.id.clone()));
    }

    /// Responds to its waiting join, if any.
    pub(crate) fn answer_join(&mut self, joined: Joined, out: &mut Out<'_, To>) {
        if let Some(to) = self.joining.take() {
            out.reply(to, Reply::Join(joined));
        }
    }

    /// Fails its waiting join and sync, if any.
    pub(crate) fn refuse(&mut self, error: ErrorCode, out: &mut Out<'_, To>) {
        let refused = Joined::refused(self.id.clone(), error);
        self.answer_join(refused, out);
        if let Some(to) = self.syncing.take() {
            out.reply(to, Reply::Sync(Synced::refused(error)));
        }
    }

    /// Returns its entry in the leader's join response.
    pub(crate) fn to_joined(&self, protocol: &str) -> JoinedMember {
        JoinedMember {
            member: self.id.clone(),
            instance: self.instance.clone(),
            metadata: self.metadata(protocol).to_vec(),
        }
    }
}
