//! Completes a request to a consumer group: its records are appended and replayed, and then the coordinator updates its
//! transient state.

use ottla_vocabulary::{GroupId, MemberId, Now, Offset};
use ottla_wire::ErrorCode;

use super::change::Change;
use super::draft::Drafted;
use crate::deadlines::Step;
use crate::events::Events;
use crate::record::Record;
use crate::request::Reply;
use crate::shard::{Purpose, Shard};

/// The follow-up work of a request. If the records cannot be appended, only the session is restarted.
#[derive(Debug)]
pub(crate) struct Finish {
    pub(super) group: GroupId,
    /// The member whose session is restarted.
    pub(super) keep_alive: Option<(MemberId, Step)>,
    /// The end of the metadata image with which the hash of the topics was compared.
    pub(super) hashed_with: Option<Offset>,
    /// The regular expression that was resolved, and the end of the metadata image that was used.
    pub(super) resolved: Option<(String, Offset)>,
    pub(super) migration: Option<Migration>,
    pub(super) events: Events,
}

/// A change of the group's type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Migration {
    Upgrade,
    Downgrade,
}

impl<To> Shard<To> {
    /// Appends the records of a draft, if it has any, and replies. `failed` builds the reply for a failed append.
    pub(super) fn conclude(
        &mut self,
        now: Now,
        drafted: Drafted<Reply>,
        to: To,
        failed: fn(&Reply, ErrorCode) -> Reply,
    ) {
        let Drafted { value: reply, records, finish } = drafted;
        if records.is_empty() {
            self.finish(now, finish, &[]);
            self.reply(to, reply);
        } else {
            let then = Box::new(Purpose::Answer { to, reply, failed });
            self.out(now).append(records, Purpose::Consumer { finish: Box::new(finish), then });
        }
    }

    /// Runs before the records are replayed: the members that wait in an upgraded classic group must join again.
    pub(crate) fn before_replay(&mut self, now: Now, finish: &Finish) {
        if finish.migration == Some(Migration::Upgrade) {
            self.with_group(now, &finish.group, |group, out| {
                group.members.values_mut().for_each(|member| member.refuse(ErrorCode::RebalanceInProgress, out));
            });
        }
    }

    /// Runs after the records were replayed.
    pub(crate) fn finish(&mut self, now: Now, finish: Finish, records: &[Record]) {
        let Finish { group: id, keep_alive, hashed_with, resolved, migration, events } = finish;
        self.events.publish(now, &id, events);
        match migration {
            Some(Migration::Upgrade) => self.start_sessions(now, &id),
            Some(Migration::Downgrade) => self.with_group(now, &id, |group, out| group.resume(out)),
            None => {}
        }
        if let Some((member, step)) = keep_alive {
            self.touch_member(now, &id, &member, step);
        }
        let Some(group) = self.consumers.get_mut(&id) else { return };
        if !records.is_empty() {
            group.notes.changed_at = Some(now.instant);
        }
        group.notes.hashed_with = hashed_with.or(group.notes.hashed_with);
        if let Some((pattern, image_end)) = resolved {
            group.notes.resolved.insert(pattern, (now.instant, image_end));
        }
    }

    /// Runs if the append failed. The member's session is still restarted, but its step remains pending.
    pub(crate) fn abandon(&mut self, now: Now, finish: &Finish) {
        if let Some((member, _)) = &finish.keep_alive {
            self.touch_member(now, &finish.group, member, Step::Unchanged);
        }
    }

    /// Replays a record of a consumer group.
    pub(crate) fn replay_consumer(&mut self, id: &GroupId, change: &Change) {
        let group = self.consumers.entry(id.clone()).or_default();
        group.apply(change.clone());
        match change {
            Change::Member(member, None) => {
                self.timers.cancel(group.notes.deadlines.remove(member).and_then(|one| one.timer));
            }
            Change::Pattern(pattern, None) => drop(group.notes.resolved.remove(pattern)),
            _ => {}
        }
        if group.is_blank() {
            self.consumers.remove(id);
        }
    }
}
