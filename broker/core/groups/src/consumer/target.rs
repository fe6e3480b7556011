//! Updates the group epoch and the target assignment, and builds the input of the assignor.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Duration, MemberId, Timestamp};

use super::change::{Change, GroupEpoch, Partitions, TargetEpoch};
use super::draft::Draft;
use super::group::ConsumerGroup;
use crate::assignor::{self, Assignor};
use crate::events::Cause;
use crate::settings::ConsumerGroupConfig;

impl Draft<'_> {
    /// Raises the group epoch if the caller has changed the input of the assignor, or if subscribed topics have changed.
    pub(super) fn update_epoch(&mut self, has_changed: bool) {
        let hashed_with = self.group().notes.hashed_with;
        if !has_changed && hashed_with.is_some_and(|end| !self.cluster.partitions_changed_since(end)) {
            return;
        }
        self.finish.hashed_with = Some(self.cluster.image().end);
        // Kafka 4.0 has no hash, and would rebalance the group if it came back without its list of topics.
        let is_current = |list| self.cluster.matches_legacy(list, &self.group().subscribed_topics());
        if !has_changed && self.group().legacy_topics.as_deref().is_some_and(is_current) {
            return;
        }
        let (known, topics_hash) = (self.group().epoch(), self.cluster.hash(&self.group().subscribed_topics()));
        if has_changed || topics_hash != known.topics_hash {
            self.write(Change::Epoch(Some(GroupEpoch { epoch: known.epoch.saturating_add(1), topics_hash })));
            self.finish.events.on_epoch(known.epoch.saturating_add(1), Cause::Topics);
        }
        if self.group().legacy_topics.is_some() {
            self.write(Change::LegacyTopics(None));
        }
    }

    /// Computes the target assignment if it is out of date and the assignment interval has passed.
    pub(super) fn update_target(&mut self) {
        if !self.group().needs_target() || !self.wait_for_next_target().is_zero() {
            return;
        }
        for (id, target) in self.assign() {
            if self.group().targets.get(&id) != Some(&target) {
                self.write(Change::Target(id, Some(target)));
            }
        }
        // Kafka refuses to replay a negative time.
        let target_epoch = TargetEpoch { epoch: self.group().epoch().epoch, at: self.now.wall.max(Timestamp(0)) };
        self.write(Change::TargetEpoch(Some(target_epoch)));
    }

    /// Returns the remaining assignment interval.
    pub(super) fn wait_for_next_target(&self) -> Duration {
        let last = self.group().target_epoch();
        if last.at.0 == 0 { Duration::ZERO } else { last.time_left(self.timing.assignment_interval, self.now.wall) }
    }

    pub(super) fn assignor(&self) -> Assignor {
        self.group().assignor(&self.settings.consumer)
    }

    fn assign(&self) -> Vec<(MemberId, Partitions)> {
        let group = self.group();
        let names = group.subscribed_topics().into_iter();
        let topics: Vec<_> = names.filter_map(|name| self.cluster.topic(name)).collect();
        let places: BTreeMap<&str, usize> = topics.iter().map(|topic| topic.name.as_str()).zip(0..).collect();

        // Most members have the same subscription, whose topics are looked up once.
        let (mut known, mut subscriptions) = (BTreeMap::new(), Vec::<BTreeSet<usize>>::new());
        let mut members = Vec::new();
        for (id, profile) in group.members.iter() {
            let subscription = *known.entry((&profile.topics, &profile.pattern)).or_insert_with(|| {
                let names = group.topics_of(profile);
                subscriptions.push(names.filter_map(|name| places.get(name.as_str()).copied()).collect());
                subscriptions.len() - 1
            });
            let (instance, rack) = (profile.instance.as_deref(), profile.rack.as_deref());
            members.push(assignor::Member { instance, rack, subscription, previous: group.target(id) });
        }
        let topics = topics.iter().map(|topic| assignor::Topic {
            id: topic.id,
            racks: topic.partitions.values().map(|partition| self.cluster.racks(partition)).collect(),
        });
        let input = assignor::Input { topics: topics.collect(), subscriptions, members };
        group.members.ids().cloned().zip(self.assignor().assign(&input)).collect()
    }
}

impl ConsumerGroup {
    /// Returns the offered assignor that most members prefer. Among equals, the first of `group.consumer.assignors` wins.
    pub(super) fn assignor(&self, settings: &ConsumerGroupConfig) -> Assignor {
        let votes = |assignor: &Assignor| self.assignor_votes.get(assignor.name()).copied().unwrap_or(0);
        settings
            .assignors
            .iter()
            .rev()
            .filter_map(|name| Assignor::named(name))
            .max_by_key(votes)
            .unwrap_or(Assignor::Uniform)
    }
}
