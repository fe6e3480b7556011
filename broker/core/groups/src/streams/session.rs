//! The transient state of a member: its deadlines, and its last reports of tasks and offsets.

use std::sync::Arc;

use ottla_vocabulary::{GroupId, Instant, MemberId, Now};

use super::change::{TaskId, Tasks};
use super::request::TaskOffsets;
use crate::deadlines::{Deadlines, Step, millis};
use crate::shard::{Purpose, Shard};
use crate::timers::Timer;

#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) report: Report,
    pub(super) deadlines: Deadlines,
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

impl<To> Shard<To> {
    /// Starts the sessions of all members, after the partition was loaded.
    pub(crate) fn start_streams_sessions(&mut self, now: Now) {
        let mut members = Vec::new();
        for (id, group) in &self.streams {
            for member in group.members.ids() {
                let current = group.current(member);
                members.push((id.clone(), member.clone(), Step::initial(current.state, current.epoch)));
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
        let Some(profile) = group.members.get(member) else { return };
        let ends = [session_timeout, millis(profile.rebalance_timeout_ms)].map(|timeout| now.instant + timeout);
        let session = group.notes.sessions.entry(member.clone()).or_default();
        session.deadlines.restart(step, ends, &mut self.timers, || Timer::Streams(id.clone(), member.clone()));
    }

    /// Handles a member's timer. Returns whether the member is being removed.
    pub(crate) fn expire_streams_member(&mut self, now: Now, id: &GroupId, member: &MemberId) -> bool {
        let group = self.streams.get_mut(id);
        let Some(session) = group.and_then(|group| group.notes.sessions.get_mut(member)) else { return false };
        let timer = Timer::Streams(id.clone(), member.clone());
        let Some(cause) = session.deadlines.on_timer(now.instant, &mut self.timers, timer) else { return false };
        self.events.on_timeout(now, id, member, cause);
        let ((), records, finish) = self.draft_streams(now, id, member, |draft| draft.remove_member(cause));
        self.out(now).append(records, Purpose::Streams { finish: Box::new(finish), then: Box::new(Purpose::Keep) });
        true
    }
}
