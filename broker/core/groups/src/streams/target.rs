//! Updates the group epoch and the target assignment, and decides when a member is ready to take a task over.

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, MemberId, PartitionIndex, Timestamp};

use super::assignor::{self, Input, Member};
use super::change::{Change, GroupEpoch, Role, TargetEpoch, TaskId, Tasks};
use super::draft::Draft;
use super::layout::Layout;
use super::request::LEAVE_TEMPORARILY;
use super::topology::Topology;
use crate::events::Cause;

/// For how many heartbeat intervals a warm-up task may have an unknown lag. Kafka Streams learns the end of a changelog
/// only by reading a record of it, so it never reports the lag of a copy that has nothing to read.
const UNKNOWN_LAG_HEARTBEATS: u32 = 6;

impl Draft<'_> {
    /// Raises the group epoch if the input of the assignor has changed.
    pub(super) fn update_epoch(&mut self, topology: &Topology, layout: &Layout, has_new_profile: bool) {
        let mut configs = BTreeMap::from([("num.standby.replicas".to_owned(), self.settings.standbys.to_string())]);
        if !self.settings.rack_tags.is_empty() {
            configs.insert("rack.aware.assignment.tags".to_owned(), self.settings.rack_tags.join(","));
        }
        let known = self.group().epoch();
        let validated_topology = if layout.is_ready() { topology.epoch } else { -1 };
        let next = GroupEpoch { topics_hash: layout.topics_hash, validated_topology, configs, ..*known };
        if has_new_profile || next != *known || self.has_warmed_up() {
            let cause = if next.configs == known.configs { Cause::Topics } else { Cause::Settings };
            if !has_new_profile && next == *known {
                self.add_event(Cause::WarmedUp);
            }
            self.finish.events.on_epoch(next.epoch.saturating_add(1), cause);
            self.write(Change::Epoch(Some(GroupEpoch { epoch: next.epoch.saturating_add(1), ..next })));
        }
    }

    /// Returns whether a warm-up task of the member can become active now. Waiting for the assignment interval here keeps
    /// the group from being reported as delayed.
    fn has_warmed_up(&self) -> bool {
        let mut warmups = self.group().target(self.member).iter().filter(|(_, role)| **role == Role::Warmup);
        self.is_target_due() && warmups.any(|(task, _)| self.can_take_over(self.member, task))
    }

    /// Computes the target assignment if it is out of date and due.
    pub(super) fn update_target(&mut self, topology: &Topology, layout: &Layout) {
        if !self.group().needs_target() || !self.is_target_due() {
            return;
        }
        for (id, target) in self.assign(topology, layout) {
            if *self.group().target(&id) != target {
                self.write(Change::Target(id, Some(target)));
            }
        }
        // Kafka refuses to replay a negative time.
        let target_epoch = TargetEpoch { epoch: self.group().epoch().epoch, at: self.now.wall.max(Timestamp(0)) };
        self.write(Change::TargetEpoch(Some(target_epoch)));
    }

    pub(super) fn initial_delay_left(&self) -> Duration {
        self.finish.delayed_until.map_or(Duration::ZERO, |until| until.max(self.now.instant).since(self.now.instant))
    }

    /// Returns whether the initial delay and the assignment interval are over. The interval ends if the clock is set back.
    fn is_target_due(&self) -> bool {
        let last = self.group().target_epoch();
        let is_recent = last.at.0 != 0 && !last.time_left(self.settings.assignment_interval, self.now.wall).is_zero();
        !is_recent && self.initial_delay_left().is_zero()
    }

    fn assign(&self, topology: &Topology, layout: &Layout) -> Vec<(MemberId, Tasks)> {
        let group = self.group();
        let ids: Vec<&MemberId> = group.members.ids().collect();
        let members = group.members.iter().map(|(id, profile)| Member {
            process: &profile.process,
            location: self.settings.rack_tags.iter().map(|tag| profile.tags.get(tag).map(String::as_str)).collect(),
            previous: group.target(id),
            running: Some(group.current(id)).filter(|one| one.epoch != LEAVE_TEMPORARILY).map(|one| &one.assigned),
            offsets: self.report(id).map(|report| &*report.offsets),
        });
        let is_stateful = |task: &TaskId| !topology.subtopologies[&task.0].changelogs.is_empty();
        let input = Input {
            tasks: layout.tasks().map(|task| (task.clone(), is_stateful(&task))).collect(),
            members: members.collect(),
            standbys: self.settings.standbys,
            warmups: self.settings.warmups,
            can_take_over: &|member, task| self.can_take_over(ids[member], task),
        };
        ids.iter().copied().cloned().zip(assignor::assign(&input)).collect()
    }

    /// Returns whether a stateful task should move to a member without any further warm-up.
    fn can_take_over(&self, id: &MemberId, task: &TaskId) -> bool {
        let settings = &self.settings;
        let Some(report) = self.report(id).filter(|report| !report.lacks_offsets && 0 < settings.warmups) else {
            return true;
        };
        let role = self.group().current(id).assigned.get(task);
        if let Some(lag) = report.lag(task).filter(|_| role.is_some()) {
            return lag <= settings.acceptable_lag;
        }
        let patience = settings.heartbeat_interval.saturating_mul(UNKNOWN_LAG_HEARTBEATS);
        let is_overdue = report.warming_since.is_some_and(|since| patience <= self.now.instant.since(since));
        (role == Some(&Role::Warmup) && is_overdue) || self.records_processed(task) <= settings.acceptable_lag
    }

    /// Returns the sum of a task's committed offsets. It stands in for the length of its changelogs, which other brokers lead.
    fn records_processed(&self, task: &TaskId) -> i64 {
        let topics = self.group().topics_read_by(task, self.cluster);
        let commits = topics.filter_map(|topic| self.committed?.get(&(topic.name.clone(), PartitionIndex(task.1))));
        commits.fold(0, |sum, commit| sum.saturating_add(commit.offset.0))
    }
}
