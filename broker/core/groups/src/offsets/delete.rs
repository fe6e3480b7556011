//! OffsetDelete and DeleteGroups: an administrator deletes offsets or a whole group.

use std::collections::{BTreeSet, VecDeque};

use ottla_vocabulary::{GroupId, Now, TopicName};
use ottla_wire::ErrorCode;

use super::pending::Place;
use crate::consumer::ConsumerGroup;
use crate::group::State;
use crate::record::Record;
use crate::request::{Committed, Partition, Reply};
use crate::shard::{Action, Continuation, Purpose, Shard};
use crate::streams::StreamsGroup;

/// An upper bound of a record's size in a batch, excluding its key and value.
const RECORD_OVERHEAD_BYTES: usize = 20;

/// A request whose tombstones are appended in several batches. If one fails, the request can be repeated.
#[derive(Debug)]
pub(crate) struct Deletion<To> {
    /// The batches that are still to be appended.
    rest: VecDeque<Vec<Record>>,
    pub(crate) to: To,
    reply: Reply,
    /// Builds the reply if an append fails.
    pub(crate) failed: fn(ErrorCode) -> Reply,
}

impl<To> Shard<To> {
    pub(crate) fn delete_offsets(&mut self, now: Now, group: &GroupId, partitions: Vec<Partition>, to: To) {
        match self.plan_deletion(group, partitions) {
            Err(error) => self.reply(to, Reply::OffsetDelete(Err(error))),
            Ok((records, answers)) => {
                let (rest, reply) = (self.split_records(records).into(), Reply::OffsetDelete(Ok(answers)));
                let failed = |error| Reply::OffsetDelete(Err(error));
                self.continue_deletion(now, Deletion { rest, to, reply, failed });
            }
        }
    }

    #[allow(clippy::type_complexity)] // records and answers, each in the order of the request
    fn plan_deletion(
        &self,
        id: &GroupId,
        partitions: Vec<Partition>,
    ) -> Result<(Vec<Record>, Vec<(Partition, ErrorCode)>), ErrorCode> {
        if id.as_str().is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        let group = self.groups.get(id);
        if !self.has_group(id) || self.shares.contains_key(id) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        let is_consumer = |kind: &Option<String>| kind.as_deref() == Some("consumer");
        if group.is_some_and(|group| group.state != State::Empty && !is_consumer(&group.protocol_type)) {
            return Err(ErrorCode::NonEmptyGroup);
        }
        let subscribed = group.filter(|group| group.state != State::Empty).map(|group| group.subscribed_topics());
        let consumed = self.topics_in_use(id).unwrap_or_default();
        let mut records = Vec::new();
        // Each tombstone repeats the group id, so a partition that is named many times must get only one.
        let mut deleted = BTreeSet::new();
        let mut answers = Vec::with_capacity(partitions.len());
        for partition in partitions {
            let is_read = subscribed
                .as_ref()
                .is_some_and(|topics| topics.as_ref().is_none_or(|topics| topics.contains(partition.topic.as_str())));
            if is_read || consumed.contains(partition.topic.as_str()) {
                answers.push((partition, ErrorCode::GroupSubscribedToTopic));
                continue;
            }
            let place = (partition.topic.clone(), partition.partition);
            let is_committed = self.offsets.get(id).is_some_and(|offsets| offsets.contains_key(&place));
            if (is_committed || self.pending.contains(id, &place)) && deleted.insert(place.clone()) {
                records.push(Record::offset(id, &place, None));
            }
            answers.push((partition, ErrorCode::None));
        }
        Ok((records, answers))
    }

    /// Returns the topics that a consumer or streams group reads.
    pub(super) fn topics_in_use(&self, id: &GroupId) -> Option<BTreeSet<&str>> {
        let consumed = self.consumers.get(id).map(ConsumerGroup::subscribed_topics);
        consumed.or_else(|| self.streams.get(id).map(StreamsGroup::subscribed_topics))
    }

    pub(crate) fn delete_group(&mut self, now: Now, id: &GroupId, to: To) {
        let refusal = match self.groups.get(id) {
            None if self.streams.get(id).is_some_and(|group| !group.is_empty()) => Some(ErrorCode::NonEmptyGroup),
            Some(group) if group.state != State::Empty => Some(ErrorCode::NonEmptyGroup),
            None if self.consumers.get(id).is_some_and(|group| !group.is_empty()) => Some(ErrorCode::NonEmptyGroup),
            None if !self.has_group(id) => Some(ErrorCode::GroupIdNotFound),
            _ => None,
        };
        if let Some(error) = refusal {
            return self.reply(to, Reply::Delete(error));
        }
        // The group itself goes last, so that a deletion that fails halfway can be repeated.
        let mut batches = self.split_records(self.forget_offsets(id, |_| true));
        let mut last = batches.pop().unwrap_or_default();
        last.extend(self.group_tombstones(id));
        batches.push(last);
        let reply = Reply::Delete(ErrorCode::None);
        self.continue_deletion(now, Deletion { rest: batches.into(), to, reply, failed: Reply::Delete });
    }

    /// Appends the next batch of a deletion, or replies if none is left.
    pub(crate) fn continue_deletion(&mut self, now: Now, mut deletion: Deletion<To>) {
        match deletion.rest.pop_front() {
            Some(records) => self.out(now).append(records, Purpose::Deletion(deletion)),
            None => self.reply(deletion.to, deletion.reply),
        }
    }

    /// Returns the offsets of all groups, each with true if its transaction is still open.
    pub fn all_offsets(&self) -> impl Iterator<Item = (&GroupId, &Place, &Committed, bool)> {
        let committed = self
            .offsets
            .iter()
            .flat_map(|(id, offsets)| offsets.iter().map(move |(place, committed)| (id, place, &**committed, false)));
        let pending = self.pending.groups().flat_map(move |id| {
            self.pending.all_commits(id).filter_map(move |(place, committed)| Some((id, place, committed?, true)))
        });
        committed.chain(pending)
    }

    /// Deletes the offsets of deleted topics in all groups.
    ///
    /// The notification may arrive late, so offsets that carry the id of a new topic with the same name are kept.
    pub fn on_topics_deleted(&mut self, topics: &[TopicName]) -> Vec<Action<To>> {
        let ids: BTreeSet<&GroupId> = self.offsets.keys().chain(self.pending.groups()).collect();
        let mut records = Vec::new();
        for id in ids {
            let is_obsolete = |place: &Place| topics.contains(&place.0) && !self.is_of_existing_topic(id, place);
            records.extend(self.forget_offsets(id, is_obsolete));
        }
        self.background_batches(records, || Purpose::Keep).into_iter().chain(self.forget_share_topics(topics)).collect()
    }

    /// Returns the appends for records that no request waits for.
    pub(super) fn background_batches(&self, records: Vec<Record>, purpose: fn() -> Purpose<To>) -> Vec<Action<To>> {
        let batches = self.split_records(records);
        batches.into_iter().map(|records| Action::Append { records, then: Continuation(purpose()) }).collect()
    }

    /// Splits records into batches of half of `max.message.bytes`.
    ///
    /// The limit is in bytes because each key repeats a group id of up to 32 KiB. A batch that is too large would fail
    /// at every attempt, together with the records of the other groups in it.
    fn split_records(&self, records: Vec<Record>) -> Vec<Vec<Record>> {
        let (mut batches, mut room) = (Vec::<Vec<Record>>::new(), 0);
        for record in records {
            let length = |(key, value): (Vec<u8>, Option<Vec<u8>>)| key.len() + value.map_or(0, |value| value.len());
            let bytes = RECORD_OVERHEAD_BYTES + record.to_bytes().map_or(0, length);
            match batches.last_mut() {
                Some(batch) if bytes <= room => batch.push(record),
                _ => {
                    batches.push(vec![record]);
                    room = self.settings.record_bytes_max / 2;
                }
            }
            room = room.saturating_sub(bytes);
        }
        batches
    }

    /// Returns whether a commit for the partition carries the id of the topic that has this name now.
    fn is_of_existing_topic(&self, id: &GroupId, place: &Place) -> bool {
        let Some(topic) = self.cluster.image().topics.by_text(place.0.as_str()) else { return false };
        let committed = self.offsets.get(id).and_then(|offsets| offsets.get(place)).map(Box::as_ref);
        committed.into_iter().chain(self.pending.commits(id, place)).any(|one| one.topic_id == topic.id)
    }

    /// Returns the records that delete a classic, consumer or streams group, without its offsets.
    pub(crate) fn group_tombstones(&self, id: &GroupId) -> Vec<Record> {
        if let Some(group) = self.streams.get(id) {
            return group.tombstones().map(|change| Record::Streams { group: id.clone(), change }).collect();
        }
        let Some(group) = self.consumers.get(id) else {
            return vec![Record::Group { group: id.clone(), generation: None }];
        };
        group.tombstones().into_iter().map(|change| Record::Consumer { group: id.clone(), change }).collect()
    }

    /// Returns tombstones for a group's offsets of these partitions, including those of open transactions.
    fn forget_offsets(&self, id: &GroupId, which: impl Fn(&Place) -> bool) -> Vec<Record> {
        let committed = self.offsets.get(id).into_iter().flat_map(|offsets| offsets.keys());
        let wanted: BTreeSet<_> = committed.chain(self.pending.places(id)).filter(|place| which(place)).collect();
        wanted.into_iter().map(|place| Record::offset(id, place, None)).collect()
    }
}
