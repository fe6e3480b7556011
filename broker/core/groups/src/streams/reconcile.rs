//! Reconciliation: the next step of one member from its current tasks towards its target.
//!
//! A member first revokes the tasks that it loses. Then it enters the assignment epoch and gets those tasks of its target
//! that are free: an active task that no other member runs, and any task that no other thread of its process has. A task
//! that only changes its role stays with the member throughout, because closing it would discard in-memory state.

use std::collections::BTreeMap;

use ottla_wire::ErrorCode;

use super::change::{Change, Current, MemberState, Role, TaskId, Tasks};
use super::draft::Draft;
use super::request::Refusal;
use crate::deadlines::Step;

impl Draft<'_> {
    /// Advances the member by one step. Returns whether its tasks have changed.
    pub(super) fn reconcile(&mut self, is_joining: bool) -> Result<bool, Refusal> {
        let current = self.group().current(self.member);
        let next = match current.state {
            _ if is_joining => Some(self.grant(Tasks::new())),
            MemberState::Stable if self.group().is_reconciled(self.member) => {
                self.finish.step = Some(Step::Done);
                return Ok(false);
            }
            MemberState::Unrevoked if current.revoking.iter().any(|task| self.may_run(task)) => None,
            MemberState::Stable | MemberState::Unrevoked | MemberState::Unreleased => self.advance(),
            MemberState::Unknown => {
                let message = "The streams group member is in an unknown state. The member must abandon all its tasks and rejoin.";
                return Err(Refusal::new(ErrorCode::FencedMemberEpoch, message));
            }
        };
        let Some(next) = next else {
            self.finish.step = Some(Step::Owed);
            return Ok(false);
        };
        let (has_changed, has_new_tasks) = (next != *current, next.assigned != current.assigned);
        if next.assigned.iter().any(|(task, role)| *role == Role::Warmup && current.assigned.get(task) != Some(role)) {
            self.finish.report.warming_since = Some(self.now.instant);
        }
        self.finish.step = Some(if next.state == MemberState::Unrevoked { Step::Begun } else { Step::Done });
        if has_changed {
            self.write(Change::Current(self.member.clone(), Some(next)));
        }
        Ok(has_new_tasks)
    }

    /// Returns whether the member's last report has a task, or there is no report. A copy does not count as the active task.
    fn may_run(&self, (task, role): (&TaskId, &Role)) -> bool {
        let owned = self.finish.report.owned.as_ref();
        owned.is_none_or(|owned| owned.get(task).is_some_and(|own| *role != Role::Active || *own == Role::Active))
    }

    /// Returns the next step of a member that has nothing left to revoke, or `None` if it must confirm its tasks first.
    fn advance(&self) -> Option<Current> {
        let (current, target) = (self.group().current(self.member), self.group().target(self.member));
        let (mut assigned, mut revoking) = (Tasks::new(), Tasks::new());
        for (task, role) in &current.assigned {
            let wanted = target.get(task).copied();
            if wanted.is_none() || (*role == Role::Active && wanted != Some(Role::Active)) {
                revoking.insert(task.clone(), *role);
            }
            if let Some(wanted) = wanted {
                assigned.insert(task.clone(), if wanted == Role::Active { *role } else { wanted });
            }
        }
        if revoking.is_empty() {
            return Some(self.grant(assigned));
        }
        // The member may be starting a task that it has not reported yet, so the task is not free. Nor can it be revoked:
        // clients report only changes, and starting and closing a task between two heartbeats is none.
        if !revoking.iter().all(|task| self.may_run(task)) {
            return None;
        }
        // A second revocation in a row gets its own epoch, which fences late commits for the tasks of the first.
        let epoch = current.epoch.saturating_add(i32::from(current.state == MemberState::Unrevoked));
        let since = |task: &TaskId| current.active_since.get(task).copied().unwrap_or(epoch);
        let active_since = active_since(assigned.iter().chain(&revoking), since);
        let (previous_epoch, state) = (current.epoch, MemberState::Unrevoked);
        Some(Current { epoch, previous_epoch, state, assigned, revoking, active_since })
    }

    /// Moves the member to the assignment epoch, and adds the free tasks of its target to those that it keeps.
    fn grant(&self, mut assigned: Tasks) -> Current {
        let group = self.group();
        let (current, epoch, mut state) = (group.current(self.member), group.target_epoch().epoch, MemberState::Stable);
        for (task, role) in group.target(self.member) {
            if assigned.get(task) == Some(role) || self.is_free(task, *role) {
                assigned.insert(task.clone(), *role);
            } else {
                state = MemberState::Unreleased;
            }
        }
        let since = |task: &TaskId| {
            current.active_since.get(task).filter(|_| !current.revoking.contains_key(task)).copied().unwrap_or(epoch)
        };
        let active_since = active_since(assigned.iter(), since);
        Current { epoch, previous_epoch: current.epoch, state, assigned, revoking: Tasks::new(), active_since }
    }

    fn is_free(&self, task: &TaskId, role: Role) -> bool {
        let group = self.group();
        let process = |id| group.members.get(id).map(|profile| &profile.process);
        let runs = |id| role == Role::Active && group.current(id).active_since.contains_key(task);
        !group
            .holders(task)
            .any(|other| other != self.member && (runs(other) || process(other) == process(self.member)))
    }
}

/// Returns the active ones of some tasks, each with the epoch of its assignment.
pub(super) fn active_since<'a>(
    tasks: impl Iterator<Item = (&'a TaskId, &'a Role)>,
    since: impl Fn(&TaskId) -> i32,
) -> BTreeMap<TaskId, i32> {
    tasks.filter(|(_, role)| **role == Role::Active).map(|(task, _)| (task.clone(), since(task))).collect()
}
