//! Heartbeat: a member keeps its session alive and learns whether it must rejoin. Also handles expired sessions.

use ottla_vocabulary::{MemberId, Now};
use ottla_wire::ErrorCode;

use crate::events::Cause;
use crate::group::{Group, State};
use crate::request::{Identity, Reply};
use crate::shard::{Out, Shard};

impl<To> Shard<To> {
    pub(crate) fn heartbeat(&mut self, now: Now, who: &Identity, to: To) {
        let mut code = match self.groups.get(&who.group) {
            _ if who.group.as_str().is_empty() => ErrorCode::InvalidGroupId,
            None => ErrorCode::UnknownMemberId,
            Some(group) => group.check(who).err().unwrap_or(ErrorCode::None),
        };
        if code == ErrorCode::None {
            self.with_group(now, &who.group, |group, out| code = group.accept_heartbeat(&who.member, out));
        }
        self.events.on_refused(now, &who.group, &who.member, &code.into());
        self.reply(to, Reply::Heartbeat(code));
    }
}

impl<To> Group<To> {
    fn accept_heartbeat(&mut self, member: &MemberId, out: &mut Out<'_, To>) -> ErrorCode {
        self.restart_session(member, out);
        match self.state {
            State::Empty => ErrorCode::UnknownMemberId,
            State::PreparingRebalance => ErrorCode::RebalanceInProgress,
            State::CompletingRebalance | State::Stable => ErrorCode::None,
        }
    }

    /// Restarts a member's session timeout.
    pub(crate) fn restart_session(&mut self, member: &MemberId, out: &mut Out<'_, To>) {
        if let Some(member) = self.members.get_mut(member) {
            member.keep_alive(&self.id, out);
        }
    }

    /// Handles a member's timer. The member is removed unless it was heard from since, or has a request waiting.
    pub(crate) fn expire(&mut self, id: &MemberId, out: &mut Out<'_, To>) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.timer = None;
        if out.now.instant < member.deadline {
            return member.set_deadline(member.deadline, &self.id, out);
        }
        // A member cannot send heartbeats while its request waits. The response restarts its session.
        if !member.is_waiting() {
            self.evict(id, Cause::SessionTimeout, None, out);
        }
    }

    /// Expires a member id that was handed out but never used, so that the rebalance stops waiting for it.
    pub(crate) fn expire_pending(&mut self, id: &MemberId, out: &mut Out<'_, To>) {
        if self.pending.remove(id).is_some() {
            self.maybe_complete(out);
        }
    }

    /// Removes a member and rebalances the group.
    pub(crate) fn evict(&mut self, id: &MemberId, cause: Cause, reason: Option<&str>, out: &mut Out<'_, To>) {
        let Some(mut member) = self.remove(id, out.timers) else { return };
        // Its join may still be waiting. A client that is alive after all retries on this error.
        member.refuse(ErrorCode::UnknownMemberId, out);
        if self.state != State::Empty {
            self.rebalance_or_complete(&member.event(cause).with_reason(reason), out);
        }
    }
}
