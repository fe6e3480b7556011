//! Share groups in a shard: finds the group, appends the records of a draft, and keeps the members' sessions.

use std::borrow::Cow;

use ottla_vocabulary::{Duration, GroupId, MemberId, Now, TopicId, TopicName};
use ottla_wire::ErrorCode;

use super::change::Change;
use super::draft::Draft;
use super::group::{Notes, Stored};
use super::request::{Answer, Heartbeat, Request};
use crate::consumer::request::{JOIN, Refusal};
use crate::deadlines::REMOVE_AGAIN;
use crate::events::{Cause, Events};
use crate::record::Record;
use crate::request::Reply;
use crate::shard::{Action, Continuation, Purpose, Shard};
use crate::timers::Timer;

/// A step of a share group that waits for its records to be appended.
#[derive(Debug)]
pub(crate) struct Pending<To> {
    group: GroupId,
    notes: Notes,
    events: Events,
    reply: Option<(To, Result<Answer, Refusal>)>,
}

impl<To> Shard<To> {
    pub(crate) fn on_share_request(&mut self, now: Now, id: &GroupId, request: Request, to: To) {
        if let Err(message) = self.find_share_group(id, &request) {
            return self.reply(to, Reply::Share(Err(Refusal::new(ErrorCode::GroupIdNotFound, message))));
        }
        let mut refused = None;
        self.step_share_group(now, id, |draft| {
            let answer = match request {
                Request::Heartbeat(heartbeat) => {
                    let member = heartbeat.member.clone();
                    draft.heartbeat(heartbeat).inspect_err(|refusal| refused = Some((member, refusal.clone())))
                }
                Request::Describe => Ok(Answer::Description(draft.group.describe())),
                Request::Partitions => Ok(Answer::Partitions(draft.group.inventory().initialized.clone())),
                Request::AlterOffsets(starts) => draft.alter_offsets(starts),
                Request::DeleteOffsets(topics) => draft.delete(Some(&topics)),
                Request::Delete => draft.delete(None),
                Request::Finish(job, outcome) => draft.finish(&job, outcome),
            };
            Some((to, answer))
        });
        if let Some((member, refusal)) = refused {
            self.events.on_refused(now, id, &member, &refusal);
        }
    }

    /// Completes a step, after its records were replayed or could not be appended.
    pub(crate) fn conclude_share(&mut self, now: Now, pending: Pending<To>, appended: Result<(), ErrorCode>) {
        let Pending { group: id, notes, events, reply } = pending;
        if appended.is_ok() {
            self.events.publish(now, &id, events);
        }
        match self.shares.get_mut(&id) {
            Some(group) if appended.is_ok() => group.notes = notes,
            // A job that has ended stays ended, and a new one does not start.
            Some(group) if notes.job.is_none() => group.notes.job = None,
            _ => {}
        }
        let Some((to, answer)) = reply else { return };
        if let Ok(Answer::Heartbeat(accepted, _)) = &answer {
            let timeout = self.settings.share_timing_of(self.cluster.image(), &id).session_timeout;
            self.end_share_session_after(now, &id, &accepted.member, timeout);
        }
        self.reply(to, Reply::Share(appended.map_err(Refusal::from).and(answer)));
    }

    /// Starts the sessions of all members, after loading.
    pub(crate) fn start_share_sessions(&mut self, now: Now) {
        for (id, group) in &mut self.shares {
            let due = now.instant + self.settings.share_timing_of(self.cluster.image(), id).session_timeout;
            for member in group.stored.members.keys() {
                group.sessions.insert(member.clone(), self.timers.at(due, Timer::Share(id.clone(), member.clone())));
            }
        }
    }

    pub(crate) fn expire_share_member(&mut self, now: Now, id: &GroupId, member: &MemberId) {
        self.events.on_timeout(now, id, member, Cause::SessionTimeout);
        // The replay of the removal cancels this timer.
        self.end_share_session_after(now, id, member, REMOVE_AGAIN);
        self.step_share_group(now, id, |draft| {
            draft.remove_member(member, Cause::SessionTimeout);
            None
        });
    }

    /// Returns the share groups that have no state in a topic.
    pub fn share_groups_without(&self, topic: TopicId) -> impl Iterator<Item = &GroupId> {
        self.shares
            .iter()
            .filter(move |(_, group)| !group.stored.inventory().names.contains_key(&topic))
            .map(|(id, _)| id)
    }

    /// Returns the appends that remove deleted topics from all share groups.
    pub(crate) fn forget_share_topics(&self, topics: &[TopicName]) -> impl Iterator<Item = Action<To>> {
        self.shares.keys().filter_map(|id| {
            // These records do not depend on the time.
            let mut draft = self.draft_share_group(Now::default(), id);
            draft.forget_topics(topics);
            let records = draft.records;
            (!records.is_empty()).then_some(Action::Append { records, then: Continuation(Purpose::Keep) })
        })
    }

    pub(crate) fn replay_share(&mut self, id: &GroupId, change: &Change) {
        let group = self.shares.entry(id.clone()).or_default();
        group.stored.apply(change.clone());
        if let Change::Member(member, None) = change {
            self.timers.cancel(group.sessions.remove(member));
        }
        if group.stored == Stored::default() {
            self.shares.remove(id);
        }
    }

    /// Checks that the group exists, or that the request needs none. The messages are Kafka's.
    fn find_share_group(&self, id: &GroupId, request: &Request) -> Result<(), String> {
        match request {
            _ if self.shares.contains_key(id) => Ok(()),
            Request::Partitions => Ok(()),
            _ if self.has_group(id) => Err(format!("Group {id} is not a share group.")),
            Request::Heartbeat(Heartbeat { epoch: JOIN, .. }) | Request::AlterOffsets(_) => Ok(()),
            Request::Heartbeat(heartbeat) if JOIN < heartbeat.epoch => Err(format!("Share group {id} not found.")),
            _ => Err(format!("Group {id} not found.")),
        }
    }

    fn step_share_group(
        &mut self,
        now: Now,
        id: &GroupId,
        decide: impl FnOnce(&mut Draft<'_>) -> Option<(To, Result<Answer, Refusal>)>,
    ) {
        let mut draft = self.draft_share_group(now, id);
        let reply = decide(&mut draft);
        let Draft { mut records, notes, events, .. } = draft;
        if !records.is_empty() && !self.has_group(id) {
            // Apache Kafka replays a deleted offset of this id as a classic group, which no other type can replace.
            records.insert(0, Record::Group { group: id.clone(), generation: None });
        }
        let pending = Pending { group: id.clone(), notes, events, reply };
        if records.is_empty() {
            self.conclude_share(now, pending, Ok(()));
        } else {
            self.out(now).append(records, Purpose::Share(Box::new(pending)));
        }
    }

    fn draft_share_group<'s>(&'s self, now: Now, id: &'s GroupId) -> Draft<'s> {
        let (group, notes) = self.shares.get(id).map(|one| (Cow::Borrowed(&one.stored), one.notes)).unwrap_or_default();
        Draft {
            id,
            now,
            cluster: &self.cluster,
            settings: &self.settings,
            group,
            notes,
            records: Vec::new(),
            events: Events::default(),
        }
    }

    fn end_share_session_after(&mut self, now: Now, id: &GroupId, member: &MemberId, timeout: Duration) {
        if let Some(group) = self.shares.get_mut(id).filter(|group| group.stored.members.contains_key(member)) {
            let timer = self.timers.at(now.instant + timeout, Timer::Share(id.clone(), member.clone()));
            self.timers.cancel(group.sessions.insert(member.clone(), timer));
        }
    }
}
