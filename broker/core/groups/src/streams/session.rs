//! The transient state of a member: its deadlines, and its last reports of tasks and offsets.

use std::sync::Arc;

use ottla_vocabulary::{Duration, GroupId, Instant, MemberId, Now};
use ottla_waiting::clipped;

use super::change::{MemberState, TaskId, Tasks};
use super::group::Notes;
use super::request::TaskOffsets;
pub(super) use crate::consumer::Step;
use crate::events::Cause;
use crate::shard::{Purpose, Shard};
use crate::timers::{Timer, TimerId, Timers};

/// The delay before retrying the removal of a member whose records could not be appended.
const REMOVE_AGAIN: Duration = Duration::from_secs(1);

/// A member is removed when one of its deadlines passes.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) report: Report,
    ends: Instant,
    /// By when the member must confirm its assignment.
    step_ends: Option<Instant>,
    /// Fires no later than the first deadline. It keeps running when a deadline is extended.
    timer: Option<TimerId>,
}

/// The fields that a member sends only when they change. It sends them again to a new coordinator.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    pub(super) owned: Option<Arc<Tasks>>,
    pub(super) offsets: Arc<TaskOffsets>,
    pub(super) end_offsets: Arc<TaskOffsets>,
    /// True for heartbeats of version 0, whose clients report no task offsets.
    pub(super) lacks_offsets: bool,
    /// When the member last got a warm-up task, restored some state, or first contacted this coordinator.
    pub(super) warming_since: Option<Instant>,
}

impl Report {
    /// Returns how many changelog records the member's copy of a task lacks. Clients send `i64::MAX` for "unknown".
    pub(super) fn lag(&self, task: &TaskId) -> Option<i64> {
        let known = |offsets: &TaskOffsets| offsets.get(task).copied().filter(|sum| (0..i64::MAX).contains(sum));
        Some(known(&self.end_offsets)? - known(&self.offsets)?)
    }
}

impl Session {
    fn deadline(&self) -> Instant {
        self.step_ends.map_or(self.ends, |step| step.min(self.ends))
    }

    fn wake_by(&mut self, due: Instant, group: &GroupId, member: &MemberId, timers: &mut Timers) {
        if self.timer.is_none_or(|timer| due < timer.due) {
            self.timer.take().into_iter().for_each(|timer| timers.cancel(timer));
            self.timer = Some(timers.at(due, Timer::Streams(group.clone(), member.clone())));
        }
    }
}

impl Notes {
    pub(super) fn end_session(&mut self, member: &MemberId, timers: &mut Timers) {
        if let Some(timer) = self.sessions.remove(member).and_then(|session| session.timer) {
            timers.cancel(timer);
        }
    }
}

impl<To> Shard<To> {
    /// Starts the sessions of all members, after the partition was loaded.
    pub(crate) fn start_streams_sessions(&mut self, now: Now) {
        let mut members = Vec::new();
        for (id, group) in &self.streams {
            for (member, _) in group.members() {
                let current = group.current(member);
                let is_revoking = current.state == MemberState::Unrevoked && 0 < current.epoch;
                members.push((id.clone(), member.clone(), if is_revoking { Step::Begun } else { Step::Done }));
            }
        }
        for (id, member, step) in members {
            self.restart_streams_session(now, &id, &member, step);
        }
    }

    /// Restarts a member's session and updates its rebalance deadline.
    pub(super) fn restart_streams_session(&mut self, now: Now, id: &GroupId, member: &MemberId, step: Step) {
        let session_timeout = self.streams_settings(id).session_timeout;
        let Some(group) = self.streams.get_mut(id) else { return };
        let Some(profile) = group.member(member) else { return };
        let step_ends = now.instant + Duration::from_millis(u64::try_from(profile.rebalance_timeout_ms).unwrap_or(0));
        let session = group.notes.sessions.entry(member.clone()).or_default();
        session.ends = now.instant + session_timeout;
        session.step_ends = match step {
            Step::Done => None,
            Step::Begun => Some(step_ends),
            Step::Owed => session.step_ends.or(Some(step_ends)),
            Step::Unchanged => session.step_ends,
        };
        session.wake_by(session.deadline(), id, member, &mut self.timers);
    }

    /// Handles a member's timer. Returns whether the member is being removed.
    pub(crate) fn expire_streams_member(&mut self, now: Now, id: &GroupId, member: &MemberId) -> bool {
        let group = self.streams.get_mut(id);
        let Some(session) = group.and_then(|group| group.notes.sessions.get_mut(member)) else { return false };
        session.timer = None;
        if now.instant < session.deadline() {
            session.wake_by(session.deadline(), id, member, &mut self.timers);
            return false;
        }
        let (timeout, cause) = if session.ends <= now.instant {
            ("session", Cause::SessionTimeout)
        } else {
            ("rebalance", Cause::RebalanceTimeout)
        };
        self.events.limit.changes.write(now.instant, |omitted_before| {
            let [group, member] = [id.as_str(), member.as_str()].map(clipped);
            tracing::info!(group, member, omitted_before, "removing a member after its {timeout} timeout");
        });
        // The replay of the removal cancels this timer.
        session.wake_by(now.instant + REMOVE_AGAIN, id, member, &mut self.timers);
        let ((), records, finish) = self.draft_streams(now, id, member, |draft| draft.remove_member(cause));
        self.out(now).append(records, Purpose::Streams { finish: Box::new(finish), then: Box::new(Purpose::Keep) });
        true
    }
}
