//! Keeps the deadlines of a consumer group's members, and removes those that miss one.

use ottla_vocabulary::{GroupId, MemberId, Now};

use crate::deadlines::{Step, millis};
use crate::shard::{Purpose, Shard};
use crate::timers::Timer;

impl<To> Shard<To> {
    /// Starts the sessions of all members of a group that was loaded or upgraded.
    pub(crate) fn start_sessions(&mut self, now: Now, id: &GroupId) {
        let Some(group) = self.consumers.get(id) else { return };
        let step = |member| Step::initial(group.current(member).state, group.current(member).epoch);
        let members = Vec::from_iter(group.members.ids().map(|member| (member.clone(), step(member))));
        for (member, step) in members {
            self.touch_member(now, id, &member, step);
        }
    }

    /// Restarts a member's session and updates its rebalance deadline.
    pub(super) fn touch_member(&mut self, now: Now, id: &GroupId, member: &MemberId, step: Step) {
        let Some(group) = self.consumers.get_mut(id) else { return };
        let Some(profile) = group.members.get(member) else { return };
        let session_timeout = match &profile.classic {
            Some(classic) => millis(classic.session_timeout_ms),
            None => self.settings.timing_of(self.cluster.image(), id).session_timeout,
        };
        let ends = [session_timeout, millis(profile.rebalance_timeout_ms)].map(|timeout| now.instant + timeout);
        let deadlines = group.notes.deadlines.entry(member.clone()).or_default();
        deadlines.restart(step, ends, &mut self.timers, || Timer::Consumer(id.clone(), member.clone()));
    }

    /// Handles a member's timer. Returns whether the member is being removed.
    pub(crate) fn expire_consumer(&mut self, now: Now, id: &GroupId, member: &MemberId) -> bool {
        let group = self.consumers.get_mut(id);
        let Some(deadlines) = group.and_then(|group| group.notes.deadlines.get_mut(member)) else { return false };
        let timer = Timer::Consumer(id.clone(), member.clone());
        let Some(cause) = deadlines.on_timer(now.instant, &mut self.timers, timer) else { return false };
        self.events.on_timeout(now, id, member, cause);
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
