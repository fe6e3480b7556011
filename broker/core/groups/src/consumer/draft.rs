//! A tentative version of a consumer group, on which one request is decided.
//!
//! The steps of a heartbeat build on each other: the assignor must see the member that has just joined. A draft
//! therefore applies each change immediately, and undoes all of them once the decision is made. The group changes
//! permanently only when the records are replayed.

use ottla_vocabulary::{GroupId, MemberId, Now};

use super::change::Change;
use super::finish::Finish;
use super::group::ConsumerGroup;
use super::request::Refusal;
use super::topics::Cluster;
use crate::events::{Cause, Event, Events};
use crate::record::Record;
use crate::settings::{Settings, Timing};
use crate::shard::Shard;

/// A consumer group with the changes that a request has made so far.
pub(super) struct Draft<'s> {
    pub(super) id: &'s GroupId,
    pub(super) now: Now,
    pub(super) cluster: &'s Cluster,
    pub(super) settings: &'s Settings,
    pub(super) timing: Timing,
    /// The follow-up work once the records are in the log.
    pub(super) finish: Finish,
    group: &'s mut ConsumerGroup,
    records: Vec<Record>,
    undo: Vec<Change>,
}

/// The outcome of a draft.
pub(super) struct Drafted<T> {
    pub(super) value: T,
    pub(super) records: Vec<Record>,
    pub(super) finish: Finish,
}

impl Draft<'_> {
    pub(super) fn group(&self) -> &ConsumerGroup {
        self.group
    }

    pub(super) fn write(&mut self, change: Change) {
        self.records.push(Record::Consumer { group: self.id.clone(), change: change.clone() });
        self.undo.push(self.group.apply(change));
    }

    /// Notes an event about a current member.
    pub(super) fn add_event(&mut self, cause: Cause, id: &MemberId, reason: Option<&str>) {
        if let Some(one) = self.group.members.get(id) {
            self.finish.events.add(Event::of_member(cause, id, &one.client_id, &one.client_host).with_reason(reason));
        }
    }

    /// Adds a record of the classic group with the same id.
    pub(super) fn write_classic(&mut self, generation: Option<crate::record::Generation>) {
        self.records.push(Record::Group { group: self.id.clone(), generation });
    }

    /// Returns whether the request has changed the group.
    pub(super) fn has_changes(&self) -> bool {
        !self.records.is_empty()
    }
}

impl<To> Shard<To> {
    /// Decides a request on a draft of a group, which need not exist. Leaves the shard as it was.
    pub(super) fn draft<T>(
        &mut self,
        now: Now,
        id: &GroupId,
        decide: impl FnOnce(&mut Draft<'_>) -> Result<T, Refusal>,
    ) -> Result<Drafted<T>, Refusal> {
        let mut new = ConsumerGroup::default();
        let mut draft = Draft {
            id,
            now,
            cluster: &self.cluster,
            settings: &self.settings,
            timing: self.settings.timing_of(self.cluster.image(), id),
            finish: Finish {
                group: id.clone(),
                keep_alive: None,
                hashed_with: None,
                resolved: None,
                migration: None,
                events: Events::default(),
            },
            group: self.consumers.get_mut(id).unwrap_or(&mut new),
            records: Vec::new(),
            undo: Vec::new(),
        };
        let decided = decide(&mut draft);
        let Draft { group, records, undo, finish, .. } = draft;
        for change in undo.into_iter().rev() {
            group.apply(change);
        }
        decided.map(|value| Drafted { value, records, finish })
    }
}
