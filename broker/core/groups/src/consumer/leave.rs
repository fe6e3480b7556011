//! Members that leave a consumer group: on request, for a restart, or because a deadline has passed.

use ottla_vocabulary::{Duration, MemberId};

use super::change::{Change, Current, Held, TargetEpoch};
use super::draft::Draft;
use super::request::{Accepted, Answer, Heartbeat, LEAVE_TEMPORARILY, Refusal};
use crate::deadlines::Step;
use crate::events::Cause;

impl Draft<'_> {
    pub(super) fn leave(&mut self, heartbeat: &Heartbeat) -> Result<Answer, Refusal> {
        let id = &heartbeat.member;
        self.group().members.check(self.id, id, heartbeat.instance.as_deref())?;
        if heartbeat.epoch == LEAVE_TEMPORARILY {
            // The partitions are reserved for the successor until the session expires. It starts at epoch 0, so their
            // epochs are reset to 0.
            let current = self.group().current(id);
            let assigned = current.assigned.keys().map(|partition| (*partition, 0)).collect();
            let away = Current { epoch: LEAVE_TEMPORARILY, assigned, revoking: Held::new(), ..*current };
            self.write(Change::Current(id.clone(), Some(away)));
            self.add_event(Cause::Away, id, None);
            self.finish.keep_alive = Some((id.clone(), Step::Done));
        } else {
            self.add_event(Cause::Left, id, None);
            self.remove_members(std::slice::from_ref(id));
        }
        let (member, epoch) = (id.clone(), heartbeat.epoch);
        Ok(Answer::Accepted(Accepted { member, epoch, interval: Duration::ZERO, assignment: None }))
    }

    /// Removes members and releases their partitions. The group becomes a classic group if only classic members remain.
    pub(super) fn remove_members(&mut self, ids: &[MemberId]) {
        for id in ids {
            let pattern = self.group().members.get(id).map(|profile| profile.pattern.clone());
            self.delete_member(id);
            self.delete_pattern_if_unused(pattern.unwrap_or_default());
        }
        if self.downgrade(true) {
            return;
        }
        self.update_epoch(true);
        if self.group().is_empty() {
            // The target of an empty group is up to date.
            let emptied =
                TargetEpoch::emptied(self.group().epoch().epoch, self.now.wall, self.timing.assignment_interval);
            self.write(Change::TargetEpoch(Some(emptied)));
        }
    }

    /// Writes a member's tombstones, in the order that Kafka's replay requires.
    pub(super) fn delete_member(&mut self, id: &MemberId) {
        self.write(Change::Current(id.clone(), None));
        self.write(Change::Target(id.clone(), None));
        self.write(Change::Member(id.clone(), None));
    }

    pub(super) fn delete_pattern_if_unused(&mut self, pattern: String) {
        if self.group().matches(&pattern).is_some() && !self.group().pattern_subscribers.contains_key(&pattern) {
            self.write(Change::Pattern(pattern, None));
        }
    }
}
