//! JoinGroup: a member joins, rejoins, or changes its protocols.

use ottla_vocabulary::{Duration, GroupId, MemberId, Now};
use ottla_waiting::clipped;
use ottla_wire::ErrorCode;

use crate::events::{Cause, Event};
use crate::group::{Group, State};
use crate::member::Member;
use crate::record::{GenerationMember, Record};
use crate::request::{Join, Joined, Reply};
use crate::shard::{Out, Purpose, Shard};
use crate::timers::Timer;

/// How long a new member's join may wait before the member is removed. It cannot send heartbeats before it knows its
/// id, and a client that reconnects in the meantime is counted twice for this long.
const NEW_MEMBER_JOIN_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// The longest string that a record or a response can carry, which limits the member id. Most of a member id is the
/// client id or the instance id.
const MEMBER_ID_BYTES_MAX: usize = i16::MAX as usize;

/// The memory limit for a shard's pending member ids, which were handed out but not used yet: about 80,000 with typical
/// names. Requesting an id costs a client nothing, and the id is kept for up to the maximum session timeout.
const PENDING_BYTES_MAX: usize = 8 << 20;

/// When no more pending ids fit, a client joins directly if its group id and member id together are at most this long.
const USUAL_BYTES_MAX: usize = 1024;

/// The limit on the metadata of all members of a group, as a multiple of `max.message.bytes` of `__consumer_offsets`. A
/// generation is stored as one record with each member's metadata for the chosen protocol, so a group can only become
/// stable if that fits one batch. A member sends its metadata once per protocol, and Kafka's consumers have four. Kafka
/// itself accepts any size, and then fails every sync for the whole group.
const PROTOCOLS_OFFERED: usize = 4;

/// A static member that rejoins a stable group under a new id. This does not cause a rebalance.
#[derive(Debug)]
pub(crate) struct StaticRejoin<To> {
    pub(crate) group: GroupId,
    old: MemberId,
    new: MemberId,
    join: Join,
    to: To,
}

impl<To> StaticRejoin<To> {
    /// Rejects the join after the record with the new id could not be appended.
    pub(crate) fn refuse(self, error: ErrorCode, out: &mut Out<'_, To>) {
        out.reply(self.to, Reply::Join(Joined::refused(self.join.member, error)));
    }
}

impl Join {
    fn event(&self, cause: Cause, id: &MemberId) -> Event {
        Event::of_member(cause, id, &self.client_id, &self.client_host).with_reason(self.reason.as_deref())
    }
}

impl<To> Shard<To> {
    pub(crate) fn join(&mut self, now: Now, join: Join, to: To) {
        let is_new = join.member.as_str().is_empty();
        let refusal = if join.group.as_str().is_empty() {
            Some(ErrorCode::InvalidGroupId)
        } else if join.session_timeout < self.settings.session_timeout_min
            || self.settings.session_timeout_max < join.session_timeout
        {
            Some(ErrorCode::InvalidSessionTimeout)
        } else if self.streams.get(&join.group).is_some_and(|group| !group.is_empty())
            || self.shares.contains_key(&join.group)
        {
            Some(ErrorCode::InconsistentGroupProtocol)
        } else if self.consumers.get(&join.group).is_some_and(|group| !group.is_empty()) {
            return self.emulate_join(now, &join, to);
        } else if is_new && (self.consumers.contains_key(&join.group) || self.streams.contains_key(&join.group)) {
            return self.replace_with_classic(now, join, to);
        } else if !is_new && !self.groups.contains_key(&join.group) {
            Some(ErrorCode::UnknownMemberId)
        } else {
            None
        };
        if let Some(error) = refusal {
            return self.out(now).refuse_join(to, &join, error);
        }
        let id = join.group.clone();
        self.groups.entry(id.clone()).or_insert_with(|| Group::new(id.clone()));
        self.with_group(now, &id, |group, out| group.join(join, to, out));
        self.forget_if_never_joined(&id);
    }
}

impl<To> Group<To> {
    fn join(&mut self, join: Join, to: To, out: &mut Out<'_, To>) {
        if !self.has_room_for(&join.member, out.settings.size_max) {
            out.events.on_refused_join(out.now, &join, ErrorCode::GroupMaxSizeReached);
            let nobody = MemberId::new("");
            return out.reply(to, Reply::Join(Joined::refused(nobody, ErrorCode::GroupMaxSizeReached)));
        }
        if let Err(bytes) = self.check_memory_for(&join, out.settings.record_bytes_max) {
            out.events.limit.refusals.write(out.now.instant, |omitted_before| {
                tracing::warn!(
                    group = clipped(self.id.as_str()), client_id = clipped(&join.client_id), host = join.client_host, omitted_before,
                    "refused a member: with it the members of the group would send {bytes} bytes of metadata, more than \
                     {PROTOCOLS_OFFERED} times the {} bytes that max.message.bytes of __consumer_offsets allows for a generation; \
                     subscribe to fewer topics, split the group, or raise the setting",
                    out.settings.record_bytes_max,
                );
            });
            return out.reply(to, Reply::Join(Joined::refused(join.member, ErrorCode::GroupMaxSizeReached)));
        }
        if !self.supports(&join.protocol_type, &join.protocols) {
            return out.refuse_join(to, &join, ErrorCode::InconsistentGroupProtocol);
        }
        if join.member.as_str().is_empty() {
            self.join_new(join, to, out);
        } else if self.forget_pending(&join.member, out.timers) {
            let id = join.member.clone();
            self.add_member(id, join, to, out);
        } else if let Err(error) = self.check_member(&join.member, join.instance.as_deref()) {
            out.refuse_join(to, &join, error);
        } else {
            self.join_again(&join, to, out);
        }
    }

    /// Returns whether `group.max.size` leaves room for a member.
    fn has_room_for(&self, member: &MemberId, size_max: usize) -> bool {
        match self.state {
            State::Empty => true,
            State::PreparingRebalance => {
                let waits = |member: &Member<To>| member.joining.is_some();
                self.members.get(member).is_some_and(waits)
                    || self.members.values().filter(|one| waits(one)).count() < size_max
            }
            State::CompletingRebalance | State::Stable => {
                self.members.contains_key(member) || self.members.len() < size_max
            }
        }
    }

    /// Checks that the metadata of all members stays within its limit with this join.
    ///
    /// # Errors
    /// The total size, if it exceeds the limit.
    fn check_memory_for(&self, join: &Join, record_bytes_max: usize) -> Result<(), usize> {
        let is_replaced = |member: &Member<To>| {
            member.id == join.member || (member.instance.is_some() && member.instance == join.instance)
        };
        let others = self.members.values().filter(|member| !is_replaced(member));
        let bytes = join.bytes() + others.map(|member| member.bytes).sum::<usize>();
        if bytes <= record_bytes_max.saturating_mul(PROTOCOLS_OFFERED) { Ok(()) } else { Err(bytes) }
    }

    fn join_new(&mut self, join: Join, to: To, out: &mut Out<'_, To>) {
        let name = join.instance.as_deref().unwrap_or(&join.client_id);
        let id = MemberId::new(&format!("{name}-{}", join.unique));
        if MEMBER_ID_BYTES_MAX < id.as_str().len() {
            return out.reply(to, Reply::Join(Joined::refused(join.member, ErrorCode::InvalidRequest)));
        }
        match join.instance.as_ref().map(|instance| self.instances.get(instance).cloned()) {
            Some(Some(old)) => self.rejoin_static(old, id, join, to, out),
            Some(None) => self.add_member(id, join, to, out),
            // KIP-394: a member that never learns its id would be counted once for every retry.
            None if join.requires_member_id => self.give_id(id, join, to, out),
            None => self.add_member(id, join, to, out),
        }
    }

    /// Hands out a member id, with which the client must join again.
    fn give_id(&mut self, id: MemberId, join: Join, to: To, out: &mut Out<'_, To>) {
        let bytes = self.id.as_str().len() + id.as_str().len();
        if PENDING_BYTES_MAX < out.timers.pending_bytes() + bytes {
            if bytes <= USUAL_BYTES_MAX {
                // Join directly, as before KIP-394. Rejecting would let one client lock new members out of all groups
                // of the shard.
                return self.add_member(id, join, to, out);
            }
            // The client retries after a backoff, by which time other pending ids have been used or have expired.
            return out.reply(to, Reply::Join(Joined::refused(join.member, ErrorCode::CoordinatorLoadInProgress)));
        }
        let due = out.now.instant + join.session_timeout;
        let timer = out.timers.at(due, Timer::Pending(self.id.clone(), id.clone()));
        self.pending.insert(id.clone(), timer);
        out.reply(to, Reply::Join(Joined::refused(id, ErrorCode::MemberIdRequired)));
    }

    /// Adds a new member to the group.
    fn add_member(&mut self, id: MemberId, join: Join, to: To, out: &mut Out<'_, To>) {
        let event = join.event(Cause::Joined, &id);
        let mut member = Member::new(id, &join);
        member.joining = Some(to);
        member.set_deadline(out.now.instant + NEW_MEMBER_JOIN_TIMEOUT, &self.id, out);
        self.protocol_type = Some(join.protocol_type);
        self.insert(member);
        if let Some(initial) = &mut self.initial {
            initial.member_added = true;
        }
        self.rebalance_or_complete(&event, out);
    }

    /// Handles a join from an existing member.
    fn join_again(&mut self, join: &Join, to: To, out: &mut Out<'_, To>) {
        let member = &self.members[&join.member];
        let is_unchanged = member.protocols == join.protocols;
        let leads = self.is_leader(&join.member);
        match self.state {
            // The member missed the response for this generation, so repeat it.
            State::CompletingRebalance if is_unchanged => out.reply(to, Reply::Join(self.joined(&join.member, false))),
            State::Stable if is_unchanged && !leads => out.reply(to, Reply::Join(self.joined(&join.member, false))),
            // The member changed its protocols, or it is the leader, which rejoins when topics or partitions change.
            State::Stable | State::CompletingRebalance | State::PreparingRebalance | State::Empty => {
                let id = join.member.clone();
                self.expect_again(&id, join, to, out);
                if self.state == State::PreparingRebalance {
                    // Every member rejoins in a rebalance, so this is no event.
                    return self.maybe_complete(out);
                }
                let cause = if is_unchanged { Cause::LeaderRejoined } else { Cause::NewMetadata };
                self.prepare_rebalance(&join.event(cause, &id), out);
            }
        }
    }

    /// Parks a known member's join. An earlier join that still waits is rejected, because the member has abandoned it.
    fn expect_again(&mut self, id: &MemberId, join: &Join, to: To, out: &mut Out<'_, To>) {
        let member = self.members.get_mut(id).expect("the caller looked the member up");
        member.answer_join(Joined::refused(id.clone(), ErrorCode::RebalanceInProgress), out);
        member.update(join);
        member.joining = Some(to);
    }

    /// Handles a static member that joins without a member id. It gets a new id, and the holder of the old one is
    /// fenced (KIP-345).
    fn rejoin_static(&mut self, old: MemberId, new: MemberId, join: Join, to: To, out: &mut Out<'_, To>) {
        if self.state == State::Stable && self.would_choose_the_same(&old, &join) {
            let mut generation = self.to_stored();
            let protocol = self.protocol.as_deref().unwrap_or_default();
            for member in generation.members.iter_mut().filter(|member| member.member == old) {
                let assignment = std::mem::take(&mut member.assignment);
                *member = GenerationMember { assignment, ..Member::<To>::new(new.clone(), &join).to_stored(protocol) };
            }
            if generation.leader.as_ref() == Some(&old) {
                generation.leader = Some(new.clone());
            }
            let record = Record::Group { group: self.id.clone(), generation: Some(generation) };
            let rejoin = StaticRejoin { group: self.id.clone(), old, new, join, to };
            out.append(vec![record], Purpose::Rejoin(Box::new(rejoin)));
            return;
        }
        self.rename(&old, &new, out);
        self.expect_again(&new, &join, to, out);
        if let Some(member) = self.members.get_mut(&new) {
            member.keep_alive(&self.id, out);
        }
        self.rebalance_or_complete(&join.event(Cause::Replaced, &new), out);
    }

    /// Completes a static rejoin after the record with the new id was appended.
    pub(crate) fn finish_static_rejoin(&mut self, rejoin: StaticRejoin<To>, out: &mut Out<'_, To>) {
        let StaticRejoin { old, new, join, to, .. } = rejoin;
        out.events.on_member(out.now, &self.id, &join.event(Cause::Replaced, &new));
        let led = self.is_leader(&old);
        self.rename(&old, &new, out);
        let member = self.members.get_mut(&new).expect("the member was just renamed");
        member.update_on_rejoin(&join);
        member.keep_alive(&self.id, out);
        let mut joined = self.joined(&new, join.can_skip_assignment);
        if led && !join.can_skip_assignment {
            // An old client would compute a new assignment if it were the leader, so report its old id as the leader.
            joined.leader = old;
            joined.members = Vec::new();
        }
        out.reply(to, Reply::Join(joined));
    }

    fn would_choose_the_same(&mut self, member: &MemberId, join: &Join) -> bool {
        let Some(changed) = self.members.get_mut(member) else { return false };
        let before = std::mem::replace(&mut changed.protocols, join.protocols.clone());
        let chosen = self.choose_protocol();
        if let Some(changed) = self.members.get_mut(member) {
            changed.protocols = before;
        }
        chosen == self.protocol
    }

    /// Changes a member's id, and fences any request that waits under the old id.
    fn rename(&mut self, old: &MemberId, new: &MemberId, out: &mut Out<'_, To>) {
        let led = self.is_leader(old);
        let was_unsynced = self.unsynced.contains(old);
        let Some(mut member) = self.remove(old, out.timers) else { return };
        member.refuse(ErrorCode::FencedInstanceId, out);
        member.id = new.clone();
        self.insert(member);
        if led {
            self.leader = Some(new.clone());
        }
        if was_unsynced {
            self.unsynced.insert(new.clone());
        }
    }

    /// Builds a member's join response for the current generation.
    pub(crate) fn joined(&self, id: &MemberId, skip_assignment: bool) -> Joined {
        let leads = self.is_leader(id);
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let members = self.members.values().filter(|_| leads).map(|member| member.to_joined(protocol));
        Joined {
            error: ErrorCode::None,
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            leader: self.leader.clone().unwrap_or_else(|| MemberId::new("")),
            skip_assignment: skip_assignment && leads,
            member: id.clone(),
            members: members.collect(),
        }
    }
}
