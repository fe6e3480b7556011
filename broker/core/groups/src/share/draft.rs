//! A share group as it will be after a request. Later steps of the decision see the changes of earlier ones, and the
//! group itself changes only when the records are replayed.

use std::borrow::Cow;

use ottla_vocabulary::{GroupId, MemberId, Now};

use super::change::Change;
use super::group::{Notes, Stored};
use crate::consumer::Cluster;
use crate::consumer::change::GroupEpoch;
use crate::events::{Cause, Event, Events};
use crate::record::Record;
use crate::settings::{Settings, Timing};

pub(super) struct Draft<'s> {
    pub(super) id: &'s GroupId,
    pub(super) now: Now,
    pub(super) cluster: &'s Cluster,
    pub(super) settings: &'s Settings,
    pub(super) group: Cow<'s, Stored>,
    pub(super) notes: Notes,
    pub(super) records: Vec<Record>,
    pub(super) events: Events,
}

impl Draft<'_> {
    pub(super) fn write(&mut self, change: Change) {
        if matches!(change, Change::Epoch(_) | Change::Inventory(_)) {
            self.notes.settled_with = None;
        }
        self.notes.changed_at = Some(self.now.instant);
        self.group.to_mut().apply(change.clone());
        self.records.push(Record::Share { group: self.id.clone(), change });
    }

    pub(super) fn raise_epoch(&mut self) {
        let epoch = self.group.epoch().epoch.saturating_add(1);
        self.write(Change::Epoch(Some(GroupEpoch { epoch, topics_hash: self.topics_hash() })));
    }

    /// Raises the group epoch because the assignment is out of date.
    pub(super) fn rebalance(&mut self, cause: Cause) {
        self.raise_epoch();
        self.events.on_epoch(self.group.epoch().epoch, cause);
    }

    /// Notes an event about a current member.
    pub(super) fn add_event(&mut self, cause: Cause, id: &MemberId) {
        if let Some(one) = self.group.members.get(id) {
            self.events.add(Event::of_member(cause, id, &one.client_id, &one.client_host));
        }
    }

    pub(super) fn topics_hash(&self) -> i64 {
        self.cluster.hash(&self.group.subscribed_topics())
    }

    pub(super) fn timing(&self) -> Timing {
        self.settings.share_timing_of(self.cluster.image(), self.id)
    }
}
