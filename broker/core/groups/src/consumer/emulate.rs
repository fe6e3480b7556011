//! Members that speak the classic protocol in a consumer group, during a rolling upgrade of an application.
//!
//! A join reports the member's partitions and reconciles it, a sync fetches its assignment, and a heartbeat tells it when to join again.
//! Its generation is its member epoch. No classic member is the leader, and no request waits for other members.

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, GroupId, MemberId, Now};
use ottla_wire::ErrorCode;

use super::PROTOCOL_TYPE;
use super::change::{ClassicProfile, MemberState, Profile};
use super::draft::Draft;
use super::group::{ConsumerGroup, State};
use super::request::Refusal;
use crate::deadlines::Step;
use crate::events::Cause;
use crate::group::{choose_protocol, common_protocols};
use crate::request::{Identity, Join, Joined, Leaving, Reply, Sync, Synced};
use crate::settings::MigrationPolicy;
use crate::shard::Shard;

impl<To> Shard<To> {
    pub(crate) fn emulate_join(&mut self, now: Now, join: &Join, to: To) {
        let failed = |reply: &Reply, code| match reply {
            Reply::Join(joined) => Reply::Join(Joined::refused(joined.member.clone(), code)),
            other => other.clone(),
        };
        match self.draft(now, &join.group, |draft| draft.classic_join(join).map(Reply::Join)) {
            Ok(drafted) => self.conclude(now, drafted, to, failed),
            Err(refusal) => self.out(now).refuse_join(to, join, refusal.code),
        }
    }

    pub(crate) fn emulate_sync(&mut self, now: Now, sync: &Sync, to: To) {
        match self.draft(now, &sync.who.group, |draft| draft.classic_sync(sync).map(Reply::Sync)) {
            Ok(drafted) => self.conclude(now, drafted, to, |_, code| Reply::Sync(Synced::refused(code))),
            Err(refusal) => {
                self.events.on_refused(now, &sync.who.group, &sync.who.member, &refusal);
                self.reply(to, Reply::Sync(Synced::refused(refusal.code)));
            }
        }
    }

    pub(crate) fn emulate_heartbeat(&mut self, now: Now, who: &Identity, to: To) {
        match self.draft(now, &who.group, |draft| draft.classic_heartbeat(who).map(Reply::Heartbeat)) {
            Ok(drafted) => self.conclude(now, drafted, to, |_, code| Reply::Heartbeat(code)),
            Err(refusal) => {
                self.events.on_refused(now, &who.group, &who.member, &refusal);
                self.reply(to, Reply::Heartbeat(refusal.code));
            }
        }
    }

    /// Handles LeaveGroup, with which administrators also remove members of the consumer protocol.
    pub(crate) fn emulate_leave(&mut self, now: Now, group: &GroupId, members: Vec<Leaving>, to: To) {
        match self.draft(now, group, |draft| Ok(Reply::Leave(Ok(draft.classic_leave(members))))) {
            Ok(drafted) => self.conclude(now, drafted, to, |_, code| Reply::Leave(Err(code))),
            Err(refusal) => self.reply(to, Reply::Leave(Err(refusal.code))),
        }
    }
}

impl Draft<'_> {
    fn classic_join(&mut self, join: &Join) -> Result<Joined, Refusal> {
        if self.settings.consumer.migration_policy == MigrationPolicy::Disabled {
            return Err(ErrorCode::InconsistentGroupProtocol.into());
        }
        // The member's record holds all of its protocols. Do not parse them if they are too large for the log.
        if self.settings.record_bytes_max < join.bytes() {
            return Err(ErrorCode::GroupMaxSizeReached.into());
        }
        let is_new = join.member.as_str().is_empty();
        let id = if is_new { MemberId::new(&join.unique) } else { join.member.clone() };
        self.group().members.check_room("consumer", self.settings.consumer.size_max, &id, join.instance.as_deref())?;
        let preferred = join.protocols.first().filter(|_| self.group().supports(join));
        let preferred = preferred.ok_or(ErrorCode::InconsistentGroupProtocol)?;
        if is_new && join.requires_member_id {
            return Ok(Joined::refused(id, ErrorCode::MemberIdRequired));
        }
        let subscription = self.cluster.read_subscription(&preferred.metadata);
        let subscription = subscription.ok_or(ErrorCode::InconsistentGroupProtocol)?;
        let has_replaced_consumer = self.admit_classic(&id, join.instance.as_deref(), is_new)?;

        let millis = |timeout: Duration| i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let old = self.group().members.get(&id);
        let profile = Profile {
            instance: join.instance.clone().or_else(|| old?.instance.clone()),
            rack: subscription.rack.or_else(|| old?.rack.clone()),
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            topics: subscription.topics,
            pattern: String::new(),
            rebalance_timeout_ms: millis(join.rebalance_timeout),
            assignor: old.and_then(|old| old.assignor.clone()),
            classic: Some(ClassicProfile {
                session_timeout_ms: millis(join.session_timeout),
                protocols: join.protocols.clone(),
            }),
        };
        let updated = self.update_member(&id, profile);
        let owned = Some(&subscription.owned);
        if has_replaced_consumer && self.may_downgrade() {
            self.reconcile(&id, owned, updated.has_new_subscription)?;
            let (generation, protocol) = (self.group().epoch().epoch, choose_protocol(self.group().classic_offers()));
            if self.downgrade(updated.needs_target || self.group().state() != State::Stable) {
                return Ok(joined(id, generation, protocol));
            }
        }
        self.update_epoch(updated.needs_target);
        self.update_target();
        self.reconcile(&id, owned, updated.has_new_subscription)?;
        self.finish.keep_alive = Some((id.clone(), Step::Begun));
        let generation = self.group().current(&id).epoch;
        Ok(joined(id, generation, Some(preferred.name.clone())))
    }

    /// Checks the identity of a classic member that joins. Returns whether it has replaced a member of the consumer protocol.
    fn admit_classic(&mut self, id: &MemberId, instance: Option<&str>, is_new: bool) -> Result<bool, Refusal> {
        let Some(instance) = instance else { return Ok(false) };
        if !is_new {
            return self.group().members.check(self.id, id, Some(instance)).map(|()| false);
        }
        let Some(old) = self.group().members.instances.get(instance).cloned() else { return Ok(false) };
        let was_classic = self.group().is_classic(&old);
        self.replace_member(&old, id);
        Ok(!was_classic)
    }

    fn classic_sync(&mut self, sync: &Sync) -> Result<Synced, Refusal> {
        let (group, id) = (self.group(), &sync.who.member);
        let preferred = group.check_classic(&sync.who)?.protocols.first().ok_or(ErrorCode::UnknownMemberId)?;
        let differs = |sent: &Option<String>, known: &str| sent.as_ref().is_some_and(|sent| sent != known);
        if differs(&sync.protocol_type, PROTOCOL_TYPE) || differs(&sync.protocol_name, &preferred.name) {
            return Err(ErrorCode::InconsistentGroupProtocol.into());
        }
        let current = group.current(id);
        // A member that must revoke partitions learns that from its assignment, and joins again afterwards.
        if current.epoch < group.target_epoch().epoch && current.state != MemberState::Unrevoked {
            self.finish.keep_alive = Some((id.clone(), Step::Owed));
            return Ok(Synced::refused(ErrorCode::RebalanceInProgress));
        }
        let assignment = self.cluster.write_assignment(current.assigned.keys().copied(), &preferred.metadata);
        self.finish.keep_alive = Some((id.clone(), Step::Done));
        let (protocol_type, protocol_name) = (sync.protocol_type.clone(), sync.protocol_name.clone());
        Ok(Synced { error: ErrorCode::None, protocol_type, protocol_name, assignment })
    }

    fn classic_heartbeat(&mut self, who: &Identity) -> Result<ErrorCode, Refusal> {
        self.group().check_classic(who)?;
        // If only classic members are left, no other request would compute the next target.
        self.update_epoch(false);
        self.update_target();
        let (group, id) = (self.group(), &who.member);
        let current = group.current(id);
        let is_released = |partition| current.assigned.contains_key(partition) || !group.is_held(partition);
        let must_join = match current.state {
            _ if current.epoch < group.target_epoch().epoch => true,
            MemberState::Stable => false,
            MemberState::Unreleased => group.target(id).iter().all(is_released),
            MemberState::Unrevoked | MemberState::Unknown => true,
        };
        self.finish.keep_alive = Some((id.clone(), if must_join { Step::Owed } else { Step::Unchanged }));
        Ok(if must_join { ErrorCode::RebalanceInProgress } else { ErrorCode::None })
    }

    fn classic_leave(&mut self, members: Vec<Leaving>) -> Vec<(Leaving, ErrorCode)> {
        let (group, mut leavers) = (self.group(), BTreeMap::new());
        let answers = members.into_iter().map(|leaving| {
            let instance = leaving.instance.as_deref();
            // An administrator names a static member by its instance id alone.
            let named = instance
                .filter(|_| leaving.member.as_str().is_empty())
                .and_then(|one| group.members.instances.get(one));
            let id = named.unwrap_or(&leaving.member);
            let checked =
                group.members.check(self.id, id, instance).map(|()| leavers.insert(id.clone(), leaving.reason.clone()));
            (leaving, checked.err().map_or(ErrorCode::None, |refusal| refusal.code))
        });
        let answers = answers.collect();
        if !leavers.is_empty() {
            leavers.iter().for_each(|(id, reason)| self.add_event(Cause::Left, id, reason.as_deref()));
            self.remove_members(&Vec::from_iter(leavers.into_keys()));
        }
        answers
    }
}

impl ConsumerGroup {
    /// Checks that a request comes from a classic member in its current generation.
    fn check_classic(&self, who: &Identity) -> Result<&ClassicProfile, Refusal> {
        self.members.check(&who.group, &who.member, who.instance.as_deref())?;
        let classic = self.members.get(&who.member).and_then(|profile| profile.classic.as_ref());
        let classic = classic.ok_or(ErrorCode::UnknownMemberId)?;
        if self.current(&who.member).epoch == who.generation {
            Ok(classic)
        } else {
            Err(ErrorCode::IllegalGeneration.into())
        }
    }

    /// Returns whether all classic members would have a protocol in common, which a downgrade needs.
    fn supports(&self, join: &Join) -> bool {
        let offers = self.classic_offers().chain([join.protocols.as_slice()]);
        join.protocol_type == PROTOCOL_TYPE && !common_protocols(offers).is_empty()
    }
}

fn joined(member: MemberId, generation: i32, protocol_name: Option<String>) -> Joined {
    let protocol_type = Some(PROTOCOL_TYPE.to_owned());
    Joined { generation, protocol_type, protocol_name, ..Joined::refused(member, ErrorCode::None) }
}
