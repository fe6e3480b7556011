//! Offset expiration (KIP-211). Offsets expire after `offsets.retention.minutes` if their group is empty or no longer
//! subscribes to their topic. An empty group is deleted with its last offset.

use ottla_vocabulary::{GroupId, Now, Timestamp, TopicName};

use super::pending::Place;
use crate::consumer::ConsumerGroup;
use crate::group::{Group, State};
use crate::record::Record;
use crate::request::Committed;
use crate::shard::{Offsets, Purpose, Shard};
use crate::streams::StreamsGroup;

impl<To> Shard<To> {
    pub(crate) fn expire_offsets(&mut self, now: Now) {
        let mut ids: Vec<GroupId> = self.offsets.keys().cloned().collect();
        let typed = self.groups.keys().chain(self.consumers.keys()).chain(self.streams.keys());
        ids.extend(typed.filter(|id| !self.offsets.contains_key(*id)).cloned());
        let records: Vec<Record> = ids.iter().flat_map(|id| self.expired(now.wall, id)).collect();
        let appends = self.background_batches(records, || Purpose::Expiry);
        self.actions.extend(appends);
    }

    /// Returns the offsets of a group that no member reads, each with the time from which it ages.
    pub(super) fn aging(&self, id: &GroupId) -> Vec<(&Place, &Committed, Timestamp)> {
        let (group, consumer) = (self.groups.get(id), self.consumers.get(id));
        let is_empty = group.is_none_or(|group| group.state == State::Empty);
        let emptied = (group.filter(|group| group.protocol_type.is_some()).and_then(|group| group.since))
            .or_else(|| consumer.filter(|group| group.is_empty()).map(|group| group.target_epoch().at))
            .or_else(|| self.streams.get(id).filter(|group| group.is_empty()).map(|group| group.target_epoch().at));
        let read = match group {
            Some(group) if !is_empty => match group.subscribed_topics() {
                Some(topics) if group.state == State::Stable => Some(topics),
                // The subscriptions are unknown, so keep all offsets.
                _ => return Vec::new(),
            },
            _ => self.topics_in_use(id).map(|topics| topics.into_iter().map(str::to_owned).collect()),
        };
        let is_read = |topic: &TopicName| read.as_ref().is_some_and(|topics| topics.contains(topic.as_str()));
        // An active group need not recommit its offsets, so they age from the time when the group became empty.
        let base = |committed: &Committed| match emptied {
            Some(emptied) if is_empty => emptied.max(committed.at),
            _ => committed.at,
        };
        let unread = self.offsets.get(id).into_iter().flatten().filter(|((topic, _), _)| !is_read(topic));
        unread.map(|(place, committed)| (place, &**committed, base(committed))).collect()
    }

    /// Returns tombstones for a group's expired offsets, and for the group itself if nothing is left of it.
    fn expired(&self, now: Timestamp, id: &GroupId) -> Vec<Record> {
        let mut records = Vec::new();
        for (place, committed, since) in self.aging(id) {
            if !self.pending.contains(id, place) && self.is_over(now, since, committed.expires) {
                records.push(Record::offset(id, place, None));
            }
        }
        let kept = self.offsets.get(id).map_or(0, Offsets::len) - records.len();
        let (group, consumer) = (self.groups.get(id), self.consumers.get(id));
        let is_empty = group.is_none_or(|group| group.state == State::Empty);
        let is_persisted = |group: &Group<To>| group.kept.is_some() || 0 < group.generation;
        let forgets_group = group.is_some_and(|group| is_empty && group.pending.is_empty() && is_persisted(group));
        let is_abandoned = forgets_group
            || consumer.is_some_and(ConsumerGroup::is_empty)
            || self.streams.get(id).is_some_and(StreamsGroup::is_empty);
        if is_abandoned && kept == 0 && !self.pending.has_group(id) {
            records.extend(self.group_tombstones(id));
        }
        records
    }

    fn is_over(&self, now: Timestamp, base: Timestamp, expires: Option<Timestamp>) -> bool {
        let retention = i64::try_from(self.settings.offsets_retention.as_millis()).unwrap_or(i64::MAX);
        let end = expires.map_or(base.0.saturating_add(retention), |expires| expires.0);
        end <= now.0
    }
}
