//! ConsumerGroupHeartbeat: a member joins, changes its subscription, reports its partitions and learns its assignment.

use ottla_vocabulary::{Duration, MemberId, Now, Timestamp};
use ottla_wire::ErrorCode;

use super::change::{Change, Current, Matches, MemberState, Profile};
use super::draft::Draft;
use super::request::{Accepted, Answer, Heartbeat, JOIN, LEAVE_TEMPORARILY, Refusal, Resolved};
use crate::deadlines::Step;
use crate::events::Cause;
use crate::request::Reply;
use crate::roster::check_epoch;
use crate::shard::Shard;

/// The minimum time between two resolutions of a regular expression, however many topics are created. Each one reads
/// all topic names.
const RESOLVE_INTERVAL_MIN: Duration = Duration::from_secs(1);

impl<To> Shard<To> {
    pub(crate) fn consumer_heartbeat(&mut self, now: Now, heartbeat: Heartbeat, to: To) {
        let id = heartbeat.group.clone();
        let member = heartbeat.member.clone();
        // The log would reject the member's record too, but only after millions of names were indexed under the shard's
        // lock.
        let bytes = heartbeat.topics.iter().flatten().map(|name| name.len() + 1).sum();
        let checked = self.settings.check_size("SubscribedTopicNames", bytes);
        let drafted = checked.and_then(|()| self.find_or_plan_upgrade(&id, heartbeat.epoch)).and_then(|upgrade| {
            self.draft(now, &id, |draft| {
                upgrade.into_iter().for_each(|changes| draft.upgrade(changes));
                let answer = if heartbeat.epoch < JOIN { draft.leave(&heartbeat) } else { draft.heartbeat(heartbeat) };
                answer.map(Reply::ConsumerHeartbeat)
            })
        });
        match drafted {
            Err(refusal) => {
                self.events.on_refused(now, &id, &member, &refusal);
                self.reply(to, refused(refusal));
            }
            Ok(drafted) if matches!(drafted.value, Reply::ConsumerHeartbeat(Answer::Resolve(_))) => {
                self.reply(to, drafted.value);
            }
            Ok(drafted) => self.conclude(now, drafted, to, |_, code| refused(code.into())),
        }
    }
}

fn refused(refusal: Refusal) -> Reply {
    Reply::ConsumerHeartbeat(Answer::Refused(refusal))
}

impl Draft<'_> {
    fn heartbeat(&mut self, mut heartbeat: Heartbeat) -> Result<Answer, Refusal> {
        let id = heartbeat.member.clone();
        let size_max = self.settings.consumer.size_max;
        self.group().members.check_room("consumer", size_max, &id, heartbeat.instance.as_deref())?;
        self.admit(&heartbeat)?;
        let pattern = heartbeat.pattern.as_ref().or(self.group().members.get(&id).map(|profile| &profile.pattern));
        let pattern = pattern.filter(|pattern| !pattern.is_empty());
        let resolved = heartbeat.resolved.take();
        if let Some(pattern) = pattern.filter(|pattern| resolved.is_none() && self.needs_resolving(pattern)) {
            return Ok(Answer::Resolve(pattern.clone()));
        }
        let resolved = resolved.filter(|resolved| Some(&resolved.pattern) == pattern);

        // Clients send all fields after an error, when they may have missed an assignment.
        let has_subscription = heartbeat.topics.is_some() || heartbeat.pattern.is_some();
        let is_full = heartbeat.rebalance_timeout_ms.is_some() && has_subscription && heartbeat.owned.is_some();
        let (is_joining, owned) = (heartbeat.epoch == JOIN, heartbeat.owned.take());

        let updated = self.updated_profile(heartbeat).map(|profile| self.update_member(&id, profile));
        let updated = updated.unwrap_or_default();
        let has_new_matches = resolved.is_some_and(|resolved| self.update_matches(resolved));
        self.update_epoch(updated.needs_target || has_new_matches);
        self.update_target();
        let before = self.reconcile(&id, owned.as_ref(), updated.has_new_subscription)?;

        let current = self.group().current(&id);
        let step = match (current.state, &before) {
            (MemberState::Unrevoked, Some(_)) => Step::Begun,
            (MemberState::Unrevoked, None) => Step::Owed,
            _ => Step::Done,
        };
        let is_new = is_joining || is_full || before.is_some_and(|before| before.assigned != current.assigned);
        let assignment = is_new.then(|| current.assigned.keys().copied().collect());
        let accepted =
            Accepted { member: id.clone(), epoch: current.epoch, interval: self.heartbeat_interval(&id), assignment };
        self.finish.keep_alive = Some((id, step));
        Ok(Answer::Accepted(accepted))
    }

    /// Checks the identity and the epoch of the sender. A static member that joins replaces its predecessor.
    fn admit(&mut self, heartbeat: &Heartbeat) -> Result<(), Refusal> {
        let (group, id) = (self.group(), &heartbeat.member);
        if heartbeat.epoch != JOIN {
            group.members.check(self.id, id, heartbeat.instance.as_deref())?;
            let Current { epoch, previous_epoch, assigned, .. } = group.current(id);
            let owned = heartbeat.owned.as_ref();
            let owns_subset = || owned.is_some_and(|owned| owned.iter().all(|one| assigned.contains_key(one)));
            return check_epoch("consumer", heartbeat.epoch, (*epoch, *previous_epoch), owns_subset);
        }
        let Some(instance) = &heartbeat.instance else { return Ok(()) };
        let Some(owner) = group.members.instances.get(instance).cloned() else { return Ok(()) };
        // Classic static members never send a leave. The owner itself rejoins after it was fenced or missed the first
        // response.
        let is_released = group.is_classic(&owner) || group.current(&owner).epoch == LEAVE_TEMPORARILY;
        if !is_released && owner == *id {
            return Ok(());
        }
        if !is_released || (owner != *id && group.members.get(id).is_some()) {
            let message = format!(
                "Static member {id} with instance id {instance} cannot join the group because the instance id is owned by {owner} member."
            );
            return Err(Refusal::new(ErrorCode::UnreleasedInstanceId, message));
        }
        self.replace_member(&owner, id);
        Ok(())
    }

    /// Hands a static member's place and partitions to its successor, without a new group epoch.
    pub(super) fn replace_member(&mut self, old: &MemberId, new: &MemberId) {
        let group = self.group();
        let (profile, target) = (group.members.get(old).cloned().map(Box::new), group.target(old).clone());
        let current = Current { epoch: JOIN, previous_epoch: JOIN, ..group.current(old).clone() };
        self.delete_member(old);
        self.write(Change::Member(new.clone(), profile));
        self.write(Change::Target(new.clone(), Some(target)));
        self.write(Change::Current(new.clone(), Some(current)));
        self.add_event(Cause::Replaced, new, None);
    }

    /// Returns the member's profile with the fields of the heartbeat, or `None` if the heartbeat certainly changes nothing.
    fn updated_profile(&self, heartbeat: Heartbeat) -> Option<Profile> {
        let Heartbeat { member, instance, rack, client_id, client_host, topics, pattern, assignor, .. } = heartbeat;
        let old = self.group().members.get(&member);
        let sets_nothing = rack.is_none() && topics.is_none() && pattern.is_none() && assignor.is_none();
        let is_same_client = |old: &Profile| {
            let is_same_instance = instance.is_none() || instance == old.instance;
            is_same_instance && old.client_id == client_id && old.client_host == client_host && old.classic.is_none()
        };
        if sets_nothing && heartbeat.rebalance_timeout_ms.is_none() && old.is_some_and(is_same_client) {
            return None;
        }
        let old = old.cloned().unwrap_or_default();
        Some(Profile {
            instance: instance.or(old.instance),
            rack: rack.or(old.rack),
            client_id,
            client_host,
            topics: topics.unwrap_or(old.topics),
            pattern: pattern.unwrap_or(old.pattern),
            rebalance_timeout_ms: heartbeat.rebalance_timeout_ms.unwrap_or(old.rebalance_timeout_ms),
            assignor: assignor.or(old.assignor),
            classic: None,
        })
    }

    /// Writes a member's profile if it has changed.
    pub(super) fn update_member(&mut self, id: &MemberId, profile: Profile) -> Updated {
        let nobody = Profile::default();
        let old = self.group().members.get(id);
        if old == Some(&profile) {
            return Updated::default();
        }
        let is_new = old.is_none();
        let has_moved = old.is_some_and(|old| old.rack != profile.rack);
        let old = old.unwrap_or(&nobody);
        let has_new_subscription = old.topics != profile.topics || old.pattern != profile.pattern;
        let (old_pattern, old_assignor) = (old.pattern.clone(), self.assignor());
        self.write(Change::Member(id.clone(), Some(Box::new(profile))));
        self.delete_pattern_if_unused(old_pattern);
        let needs_target = has_new_subscription || has_moved || old_assignor != self.assignor();
        if is_new || needs_target {
            self.add_event(if is_new { Cause::Joined } else { Cause::Changed }, id, None);
        }
        Updated { has_new_subscription, needs_target }
    }

    fn needs_resolving(&self, pattern: &str) -> bool {
        let Some((at, image_end)) = self.group().notes.resolved.get(pattern) else { return true };
        let age = self.now.instant.since(*at);
        let may_differ = self.cluster.names_changed_since(*image_end);
        (may_differ && RESOLVE_INTERVAL_MIN <= age) || self.settings.consumer.regex_refresh_interval <= age
    }

    /// Writes the topics that a regular expression matches, if they have changed. Returns whether they have.
    fn update_matches(&mut self, resolved: Resolved) -> bool {
        let Resolved { pattern, topics, image_end } = resolved;
        // Another member may have supplied a newer result in the meantime.
        if self.group().notes.resolved.get(&pattern).is_some_and(|(_, known_end)| image_end < *known_end) {
            return false;
        }
        self.finish.resolved = Some((pattern.clone(), image_end));
        if self.group().matches(&pattern).is_some_and(|known| known.topics == topics) {
            return false;
        }
        let matches = Matches { topics, version: image_end.0 - 1, at: self.now.wall.max(Timestamp(0)) };
        self.write(Change::Pattern(pattern, Some(matches)));
        true
    }
}

/// The consequences of a member's new profile.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Updated {
    pub(super) has_new_subscription: bool,
    /// Whether the input of the assignor has changed.
    pub(super) needs_target: bool,
}
