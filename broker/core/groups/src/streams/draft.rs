//! A tentative version of a streams group, on which one request is decided, and the work that follows its append.
//!
//! A draft applies each change immediately, and undoes all of them once the decision is made. The group changes
//! permanently only when the records are replayed.

use std::sync::Arc;

use ottla_config::broker::streams_groups::StreamsSettings;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_vocabulary::{GroupId, Instant, MemberId, Now, Offset};

use super::change::Change;
use super::group::StreamsGroup;
use super::layout::Layout;
use super::session::Report;
use crate::consumer::Cluster;
use crate::deadlines::Step;
use crate::events::{Cause, Event, Events};
use crate::record::Record;
use crate::settings::Settings;
use crate::shard::{Offsets, Shard};

/// A streams group with the changes that a request of one member has made so far.
pub(super) struct Draft<'s> {
    pub(super) id: &'s GroupId,
    pub(super) member: &'s MemberId,
    pub(super) now: Now,
    pub(super) cluster: &'s Cluster,
    pub(super) broker: &'s Settings,
    pub(super) settings: StreamsSettings,
    pub(super) committed: Option<&'s Offsets>,
    pub(super) finish: Finish,
    group: &'s mut StreamsGroup,
    records: Vec<Record>,
    undo: Vec<Change>,
}

/// The transient state of a group and a member after a request. It takes effect once the records are in the log.
#[derive(Debug)]
pub(crate) struct Finish {
    group: GroupId,
    member: MemberId,
    /// Set if the member's session is restarted.
    pub(super) step: Option<Step>,
    pub(super) report: Report,
    pub(super) delayed_until: Option<Instant>,
    pub(super) layout: Option<(Arc<Layout>, Offset)>,
    pub(super) shutdown_by: Option<MemberId>,
    pub(super) changed_at: Option<Instant>,
    pub(super) events: Events,
}

impl Draft<'_> {
    pub(super) fn group(&self) -> &StreamsGroup {
        self.group
    }

    pub(super) fn write(&mut self, change: Change) {
        self.records.push(Record::Streams { group: self.id.clone(), change: change.clone() });
        self.undo.push(self.group.apply(change));
        self.finish.changed_at = Some(self.now.instant);
    }

    /// Notes an event about the member, while it is in the group.
    pub(super) fn add_event(&mut self, cause: Cause) {
        if let Some(one) = self.group.members.get(self.member) {
            self.finish.events.add(Event::of_member(cause, self.member, &one.client_id, &one.client_host));
        }
    }

    /// Returns a member's latest report, including that of this request.
    pub(super) fn report(&self, id: &MemberId) -> Option<&Report> {
        if id == self.member {
            return Some(&self.finish.report);
        }
        self.group.notes.sessions.get(id).map(|session| &session.report)
    }
}

impl<To> Shard<To> {
    pub(super) fn streams_settings(&self, id: &GroupId) -> StreamsSettings {
        let own = self.cluster.image().configs.get(&Resource::new(ResourceType::GROUP, id.as_str()));
        self.settings.streams.of_group(|name| own.and_then(|own| own.get(name)).map(String::as_str))
    }

    /// Decides a request on a draft of a group, which need not exist. Leaves the shard as it was.
    pub(super) fn draft_streams<T>(
        &mut self,
        now: Now,
        id: &GroupId,
        member: &MemberId,
        decide: impl FnOnce(&mut Draft<'_>) -> T,
    ) -> (T, Vec<Record>, Finish) {
        let (settings, mut new) = (self.streams_settings(id), StreamsGroup::default());
        let group = self.streams.get_mut(id).unwrap_or(&mut new);
        let finish = Finish {
            group: id.clone(),
            member: member.clone(),
            step: None,
            report: group.notes.sessions.get(member).map(|session| session.report.clone()).unwrap_or_default(),
            delayed_until: group.notes.delayed_until,
            layout: group.notes.layout.clone(),
            shutdown_by: group.notes.shutdown_by.clone(),
            changed_at: group.notes.changed_at,
            events: Events::default(),
        };
        let (cluster, broker, committed) = (&self.cluster, &self.settings, self.offsets.get(id));
        let (records, undo) = (Vec::new(), Vec::new());
        let mut draft = Draft { id, member, now, cluster, broker, settings, committed, finish, group, records, undo };
        let decided = decide(&mut draft);
        let Draft { group, records, undo, finish, .. } = draft;
        for change in undo.into_iter().rev() {
            group.apply(change);
        }
        (decided, records, finish)
    }

    /// Runs after the records of a draft were replayed.
    pub(crate) fn finish_streams(&mut self, now: Now, finish: Finish) {
        self.events.publish(now, &finish.group, finish.events);
        if let Some(step) = finish.step {
            self.restart_streams_session(now, &finish.group, &finish.member, step);
        }
        let Some(group) = self.streams.get_mut(&finish.group) else { return };
        if let Some(session) = group.notes.sessions.get_mut(&finish.member) {
            session.report = finish.report;
        }
        let runs = |member| group.current(member).epoch != super::request::LEAVE_TEMPORARILY;
        group.notes.shutdown_by = finish.shutdown_by.filter(|_| group.members.ids().any(runs));
        group.notes.delayed_until = finish.delayed_until;
        group.notes.layout = finish.layout;
        group.notes.changed_at = finish.changed_at;
    }

    /// Runs if the append failed. The member's session is still restarted, but its step remains pending.
    pub(crate) fn abandon_streams(&mut self, now: Now, finish: &Finish) {
        if finish.step.is_some() {
            self.restart_streams_session(now, &finish.group, &finish.member, Step::Unchanged);
        }
    }

    /// Replays a record of a streams group.
    pub(crate) fn replay_streams(&mut self, id: &GroupId, change: &Change) {
        let group = self.streams.entry(id.clone()).or_default();
        group.apply(change.clone());
        match change {
            Change::Member(member, None) => {
                self.timers.cancel(group.notes.sessions.remove(member).and_then(|one| one.deadlines.timer));
            }
            Change::Topology(_) => group.notes.layout = None,
            _ => {}
        }
        if group.is_blank() {
            self.streams.remove(id);
        }
    }
}
