//! ShareGroupHeartbeat: a member joins, changes its subscription, learns its assignment, or leaves.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Duration, MemberId, Timestamp};
use ottla_wire::ErrorCode;

use super::assignor::assign;
use super::change::{Change, Current, Profile};
use super::draft::Draft;
use super::request::{Answer, Heartbeat, Job};
use crate::consumer::change::{Partitions, TargetEpoch};
use crate::consumer::request::{Accepted, JOIN, LEAVE, Refusal};
use crate::consumer::shortest_interval;
use crate::events::Cause;

impl Draft<'_> {
    pub(super) fn heartbeat(&mut self, heartbeat: Heartbeat) -> Result<Answer, Refusal> {
        self.admit(&heartbeat)?;
        let member = heartbeat.member.clone();
        if heartbeat.epoch == LEAVE {
            self.remove_member(&member, Cause::Left);
            let left = Accepted { member, epoch: LEAVE, interval: Duration::ZERO, assignment: None };
            return Ok(Answer::Heartbeat(left, None));
        }
        // Clients send their subscription after an error, when they may have missed an assignment.
        let is_full = heartbeat.topics.is_some();
        let (sent_epoch, before) = (heartbeat.epoch, self.group.current(&member));
        let cause = if self.group.members.contains_key(&member) { Cause::Changed } else { Cause::Joined };
        let has_new_subscription = self.update_member(heartbeat);
        if has_new_subscription {
            self.add_event(cause, &member);
            self.rebalance(cause);
        }
        let is_settled = self.notes.settled_with.is_some_and(|end| !self.cluster.partitions_changed_since(end));
        let job = if is_settled { None } else { self.settle() };
        let job = job.or_else(|| self.restore());
        if has_new_subscription || before.epoch != self.group.target_epoch().epoch {
            self.reconcile(&member, &before);
        }
        let Current { epoch, assigned, .. } = self.group.current(&member);
        let is_news = is_full || sent_epoch != before.epoch || assigned != before.assigned;
        let assignment = is_news.then(|| Arc::unwrap_or_clone(assigned));
        Ok(Answer::Heartbeat(Accepted { member, epoch, interval: self.heartbeat_interval(), assignment }, job))
    }

    /// Removes a member. Kafka's replay requires this order of the tombstones.
    pub(super) fn remove_member(&mut self, member: &MemberId, cause: Cause) {
        self.add_event(cause, member);
        self.write(Change::Current(member.clone(), None));
        self.write(Change::Target(member.clone(), None));
        self.write(Change::Member(member.clone(), None));
        self.rebalance(cause);
        if self.group.is_empty() {
            self.write(Change::TargetEpoch(Some(TargetEpoch { epoch: self.group.epoch().epoch, at: Timestamp(0) })));
        }
    }

    fn admit(&self, heartbeat: &Heartbeat) -> Result<(), Refusal> {
        const REJOIN: &str = "The member must abandon all its partitions and rejoin.";
        let (member, sent) = (&heartbeat.member, heartbeat.epoch);
        let (is_known, size_max) = (self.group.members.contains_key(member), self.settings.share.size_max);
        let Current { epoch, previous_epoch, .. } = self.group.current(member);
        let bytes = heartbeat.topics.iter().flatten().map(|name| name.len() + 1).sum();
        self.settings.check_size("SubscribedTopicNames", bytes)?;
        let fenced = |relation| {
            format!(
                "The share group member has a {relation} member epoch ({sent}) than the one known by the group coordinator ({epoch})"
            )
        };
        let (code, message) = if !is_known && sent != LEAVE && size_max <= self.group.members.len() {
            let message = format!("The share group has reached its maximum capacity of {size_max} members.");
            (ErrorCode::GroupMaxSizeReached, message)
        } else if !is_known && sent != JOIN {
            (ErrorCode::UnknownMemberId, format!("Member {member} is not a member of group {}.", self.id))
        } else if [JOIN, LEAVE, epoch, previous_epoch].contains(&sent) {
            return Ok(());
        } else if epoch < sent {
            (ErrorCode::FencedMemberEpoch, format!("{}. {REJOIN}", fenced("greater")))
        } else {
            let mismatch = format!("it does not match the previous member epoch ({previous_epoch})");
            (ErrorCode::FencedMemberEpoch, format!("{}, and {mismatch}. {REJOIN}", fenced("smaller")))
        };
        Err(Refusal::new(code, message))
    }

    /// Writes the member's profile if it has changed. Returns whether its subscription has.
    fn update_member(&mut self, heartbeat: Heartbeat) -> bool {
        let Heartbeat { member, rack, client_id, client_host, topics, .. } = heartbeat;
        let old = self.group.members.get(&member).cloned().unwrap_or_default();
        let (rack, topics) = (rack.or_else(|| old.rack.clone()), topics.filter(|topics| *topics != old.topics));
        let has_new_subscription = topics.is_some();
        if has_new_subscription || (&rack, &client_id, &client_host) != (&old.rack, &old.client_id, &old.client_host) {
            let topics = topics.unwrap_or_else(|| old.topics.clone());
            self.write(Change::Member(member, Some(Arc::new(Profile { rack, client_id, client_host, topics }))));
        }
        has_new_subscription
    }

    /// Assigns the subscribed partitions that are initialized, and returns a job for the others.
    fn settle(&mut self) -> Option<Job> {
        let inventory = self.group.inventory();
        let topics = self.group.subscribed_topics().into_iter().filter_map(|name| self.cluster.topic(name));
        let subscribed = topics.flat_map(|topic| topic.partitions.keys().map(|index| (topic.id, *index)));
        let (ready, missing): (Partitions, Partitions) =
            subscribed.partition(|one| inventory.initialized.contains(one));
        let assigned = || self.group.targets.values().flat_map(|target| target.iter().copied()).collect::<Partitions>();
        if self.topics_hash() != self.group.epoch().topics_hash {
            self.rebalance(Cause::Topics);
        } else if !self.group.needs_target() && assigned() != ready {
            self.rebalance(Cause::Initialized);
        }
        if self.group.needs_target() && self.wait_for_next_target().is_zero() {
            self.update_target(&ready);
        }
        let is_settled = missing.is_empty() && !self.group.needs_target();
        self.notes.settled_with = is_settled.then_some(self.cluster.image().end);
        self.initialize(&missing)
    }

    fn update_target(&mut self, ready: &Partitions) {
        let mut subscribers = BTreeMap::<_, Vec<usize>>::new();
        for (place, profile) in self.group.members.values().enumerate() {
            for topic in profile.topics.iter().filter_map(|name| self.cluster.topic(name)) {
                subscribers.entry(topic.id).or_default().push(place);
            }
        }
        let ids: Vec<MemberId> = self.group.members.keys().cloned().collect();
        let previous: Vec<_> = ids.iter().map(|id| self.group.targets.get(id).cloned().unwrap_or_default()).collect();
        for (id, target) in ids.into_iter().zip(assign(ready, &subscribers, &previous)) {
            if self.group.targets.get(&id).is_none_or(|old| **old != target) {
                self.write(Change::Target(id, Some(Arc::new(target))));
            }
        }
        // Kafka refuses to replay a negative time.
        let at = self.now.wall.max(Timestamp(0));
        self.write(Change::TargetEpoch(Some(TargetEpoch { epoch: self.group.epoch().epoch, at })));
    }

    /// Returns the remaining assignment interval. A group that reads nothing yet does not wait.
    fn wait_for_next_target(&self) -> Duration {
        let is_reading = self.group.targets.values().any(|target| !target.is_empty());
        let last = self.group.target_epoch();
        if is_reading { last.time_left(self.timing().assignment_interval, self.now.wall) } else { Duration::ZERO }
    }

    /// Gives a member its target, without the topics that it has unsubscribed from since.
    fn reconcile(&mut self, member: &MemberId, before: &Current) {
        let (topics, profile) = (&self.cluster.image().topics, self.group.members.get(member));
        let is_subscribed =
            |id| topics.get(id).zip(profile).is_some_and(|(topic, own)| own.topics.contains(topic.name.as_str()));
        let target = self.group.targets.get(member).into_iter().flat_map(|target| target.iter().copied());
        let assigned = Arc::new(target.filter(|(topic, _)| is_subscribed(*topic)).collect());
        let epoch = self.group.target_epoch().epoch;
        let previous_epoch = if epoch == before.epoch { before.previous_epoch } else { before.epoch };
        let current = Current { epoch, previous_epoch, assigned };
        if current != *before {
            self.write(Change::Current(member.clone(), Some(current)));
        }
    }

    /// Returns the time until the next target, or else half the time since the group last changed
    /// (docs/internals/design/coordinators.md#heartbeats).
    fn heartbeat_interval(&self) -> Duration {
        let quiet_for = self.notes.changed_at.map_or(Duration::MAX, |changed_at| self.now.instant.since(changed_at));
        let wanted = if self.group.needs_target() { self.wait_for_next_target() } else { quiet_for / 2 };
        wanted.max(shortest_interval(self.group.members.len())).min(self.timing().heartbeat_interval)
    }
}
