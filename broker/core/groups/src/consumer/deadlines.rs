//! The deadlines of a consumer group's members: the session timeout, and the rebalance timeout for a pending step.

use ottla_vocabulary::{Duration, GroupId, Instant, MemberId, Now};
use ottla_waiting::clipped;

use super::change::MemberState;
use super::group::Notes;
use crate::events::Cause;
use crate::shard::{Purpose, Shard};
use crate::timers::{Timer, TimerId, Timers};

/// The delay before retrying the removal of a member whose records could not be appended.
const REMOVE_AGAIN: Duration = Duration::from_secs(1);

/// A member is removed when one of its deadlines passes.
#[derive(Debug, Default)]
pub(super) struct Deadlines {
    session: Instant,
    /// By when the member must revoke its partitions or, in the classic protocol, join or sync.
    step: Option<Instant>,
    /// Fires no later than the first deadline. It keeps running when a deadline is extended, so heartbeats set no
    /// timers.
    timer: Option<TimerId>,
}

/// The effect of a request on the member's rebalance timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// No step is pending.
    Done,
    /// A new step is pending, which restarts the timeout.
    Begun,
    /// A step is pending. An existing deadline is kept.
    Owed,
    /// The request does not affect the timeout.
    Unchanged,
}

impl Deadlines {
    fn first(&self) -> Instant {
        self.step.map_or(self.session, |step| step.min(self.session))
    }

    fn wake_by(&mut self, due: Instant, group: &GroupId, member: &MemberId, timers: &mut Timers) {
        if self.timer.is_none_or(|timer| due < timer.due) {
            self.timer.take().into_iter().for_each(|timer| timers.cancel(timer));
            self.timer = Some(timers.at(due, Timer::Consumer(group.clone(), member.clone())));
        }
    }
}

impl Notes {
    pub(super) fn forget_member(&mut self, member: &MemberId, timers: &mut Timers) {
        if let Some(timer) = self.deadlines.remove(member).and_then(|deadlines| deadlines.timer) {
            timers.cancel(timer);
        }
    }
}

impl<To> Shard<To> {
    /// Starts the sessions of all members of a group that was loaded or upgraded.
    pub(crate) fn start_sessions(&mut self, now: Now, id: &GroupId) {
        let Some(group) = self.consumers.get(id) else { return };
        let step = |member| match group.current(member) {
            current if current.state == MemberState::Unrevoked && 0 < current.epoch => Step::Begun,
            _ => Step::Done,
        };
        let members: Vec<(MemberId, Step)> =
            group.members().map(|(member, _)| (member.clone(), step(member))).collect();
        for (member, step) in members {
            self.touch_member(now, id, &member, step);
        }
    }

    /// Restarts a member's session and updates its rebalance deadline.
    pub(super) fn touch_member(&mut self, now: Now, id: &GroupId, member: &MemberId, step: Step) {
        let Some(group) = self.consumers.get_mut(id) else { return };
        let Some(profile) = group.member(member) else { return };
        let session_timeout = match &profile.classic {
            Some(classic) => millis(classic.session_timeout_ms),
            None => self.settings.timing_of(self.cluster.image(), id).session_timeout,
        };
        let step_deadline = now.instant + millis(profile.rebalance_timeout_ms);
        let deadlines = group.notes.deadlines.entry(member.clone()).or_default();
        deadlines.session = now.instant + session_timeout;
        deadlines.step = match step {
            Step::Done => None,
            Step::Begun => Some(step_deadline),
            Step::Owed => deadlines.step.or(Some(step_deadline)),
            Step::Unchanged => deadlines.step,
        };
        deadlines.wake_by(deadlines.first(), id, member, &mut self.timers);
    }

    /// Handles a member's timer. Returns whether the member is being removed.
    pub(crate) fn expire_consumer(&mut self, now: Now, id: &GroupId, member: &MemberId) -> bool {
        let group = self.consumers.get_mut(id);
        let Some(deadlines) = group.and_then(|group| group.notes.deadlines.get_mut(member)) else { return false };
        deadlines.timer = None;
        if now.instant < deadlines.first() {
            deadlines.wake_by(deadlines.first(), id, member, &mut self.timers);
            return false;
        }
        let (timeout, cause) = if deadlines.session <= now.instant {
            ("session", Cause::SessionTimeout)
        } else {
            ("rebalance", Cause::RebalanceTimeout)
        };
        self.events.limit.changes.write(now.instant, |omitted_before| {
            let [group, member] = [id.as_str(), member.as_str()].map(clipped);
            tracing::info!(group, member, omitted_before, "removing a member after its {timeout} timeout");
        });
        // The replay of the removal cancels this timer.
        deadlines.wake_by(now.instant + REMOVE_AGAIN, id, member, &mut self.timers);
        let removed = self.draft(now, id, |draft| {
            draft.add_event(cause, member, None);
            draft.remove_members(std::slice::from_ref(member));
            Ok(())
        });
        if let Ok(removed) = removed {
            let purpose = Purpose::Consumer { finish: Box::new(removed.finish), then: Box::new(Purpose::Keep) };
            self.out(now).append(removed.records, purpose);
        }
        true
    }
}

fn millis(time: i32) -> Duration {
    Duration::from_millis(u64::try_from(time).unwrap_or(0))
}
