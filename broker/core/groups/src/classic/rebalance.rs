//! A rebalance: all members must rejoin, and the next generation begins when they have or the rebalance timeout
//! expires.

use ottla_vocabulary::{Duration, MemberId};
use ottla_wire::ErrorCode;

use crate::events::{Cause, Event};
use crate::group::{Group, InitialDelay, State};
use crate::record::{Generation, Record};
use crate::shard::{Out, Purpose};
use crate::timers::Timer;

/// The minimum wait when only absent static members are left, so that nobody can lead. Their rebalance timeout may be
/// zero, which would otherwise cause a busy loop.
const AWAY_WAIT_MIN: Duration = Duration::from_secs(1);

impl<To> Group<To> {
    /// Takes over a group that was built from its record, at a load or a downgrade. The members' sessions start now.
    pub(crate) fn resume(&mut self, out: &mut Out<'_, To>) {
        for member in self.members.values_mut() {
            member.keep_alive(&self.id, out);
        }
        // A downgrade names no leader if its assignment is incomplete. Also, `group.max.size` may have been lowered.
        let is_incomplete =
            !self.members.is_empty() && self.kept.as_ref().is_some_and(|stored| stored.leader.is_none());
        if is_incomplete || out.settings.size_max < self.members.len() {
            let cause = if is_incomplete { Cause::Downgraded } else { Cause::TooLarge };
            self.prepare_rebalance(&Event::of_group(cause), out);
        }
    }

    /// Begins a rebalance, or completes the running one if all members have joined.
    pub(crate) fn rebalance_or_complete(&mut self, event: &Event, out: &mut Out<'_, To>) {
        if self.state == State::PreparingRebalance {
            out.events.on_member(out.now, &self.id, event);
            self.maybe_complete(out);
        } else {
            self.prepare_rebalance(event, out);
        }
    }

    /// Begins a rebalance.
    pub(crate) fn prepare_rebalance(&mut self, event: &Event, out: &mut Out<'_, To>) {
        out.events.on_rebalance(out.now, &self.id, self.generation.saturating_add(1), event);
        if self.state == State::CompletingRebalance {
            self.refuse_syncs(ErrorCode::RebalanceInProgress, out);
        }
        let was_empty = self.state == State::Empty;
        self.enter(State::PreparingRebalance, out);
        if was_empty {
            let delay = out.settings.initial_rebalance_delay;
            let remaining = self.rebalance_timeout().saturating_sub(delay);
            self.initial = Some(InitialDelay { remaining, member_added: false });
            self.wait_for_joins(delay, out);
        } else {
            self.wait_for_joins(self.rebalance_timeout(), out);
            self.maybe_complete(out);
        }
    }

    /// Handles the end of the wait for joins.
    pub(crate) fn join_is_due(&mut self, out: &mut Out<'_, To>) {
        debug_assert_eq!(self.state, State::PreparingRebalance, "another phase cancels the timer of this one");
        self.timer = None;
        match &mut self.initial {
            // The initial delay is extended while new members keep joining, up to the rebalance timeout.
            Some(initial) if initial.member_added && !initial.remaining.is_zero() => {
                let delay = out.settings.initial_rebalance_delay.min(initial.remaining);
                *initial = InitialDelay { remaining: initial.remaining.saturating_sub(delay), member_added: false };
                self.wait_for_joins(delay, out);
            }
            _ => self.complete(out),
        }
    }

    /// Completes the running rebalance if all members have joined and there is no initial delay.
    pub(crate) fn maybe_complete(&mut self, out: &mut Out<'_, To>) {
        if self.state == State::PreparingRebalance && self.initial.is_none() && self.all_joined() {
            self.complete(out);
        }
    }

    /// Begins the next generation with the members that have joined.
    fn complete(&mut self, out: &mut Out<'_, To>) {
        // An absent static member stays until its session expires, because it may only be restarting.
        let missing = |member: &crate::member::Member<To>| member.joining.is_none() && member.instance.is_none();
        let gone: Vec<MemberId> = self.members.values().filter(|one| missing(one)).map(|one| one.id.clone()).collect();
        for id in &gone {
            if let Some(member) = self.remove(id, out.timers) {
                out.events.on_member(out.now, &self.id, &member.event(Cause::JoinTimeout));
            }
        }
        if !self.members.is_empty() && !self.elect_joined_leader() {
            // Only absent static members are left, so nobody could compute an assignment.
            self.wait_for_joins(self.rebalance_timeout().max(AWAY_WAIT_MIN), out);
            return;
        }
        self.initial = None;
        self.generation += 1;
        if self.members.is_empty() {
            self.protocol = None;
            self.enter(State::Empty, out);
            out.events.on_completed(out.now, self);
            let generation = Generation { leader: None, ..self.to_stored() };
            let record = Record::Group { group: self.id.clone(), generation: Some(generation) };
            out.append(vec![record], Purpose::Keep);
            return;
        }
        self.protocol = self.choose_protocol();
        self.enter(State::CompletingRebalance, out);
        self.unsynced = self.members.keys().cloned().collect();
        let due = out.now.instant + self.rebalance_timeout();
        self.timer = Some(out.timers.at(due, Timer::Sync(self.id.clone())));
        let ids: Vec<MemberId> = self.members.keys().cloned().collect();
        for id in ids {
            let joined = self.joined(&id, false);
            let member = self.members.get_mut(&id).expect("the id was just read from the members");
            member.is_new = false;
            member.keep_alive(&self.id, out);
            member.answer_join(joined, out);
        }
    }

    /// Ensures that the leader is a member that has joined. Returns false if no member has.
    fn elect_joined_leader(&mut self) -> bool {
        let joined = |id: &MemberId| self.members.get(id).is_some_and(|member| member.joining.is_some());
        if self.leader.as_ref().is_some_and(joined) {
            return true;
        }
        let Some(candidate) = self.members.values().find(|member| member.joining.is_some()) else { return false };
        self.leader = Some(candidate.id.clone());
        true
    }

    /// Removes the members that joined but never synced. The generation might otherwise never become stable.
    pub(crate) fn sync_is_due(&mut self, out: &mut Out<'_, To>) {
        debug_assert!(matches!(self.state, State::CompletingRebalance | State::Stable), "another phase cancels it");
        self.timer = None;
        let removed = std::mem::take(&mut self.unsynced).into_iter().filter_map(|id| self.remove(&id, out.timers));
        let events: Vec<Event> = removed.map(|member| member.event(Cause::SyncTimeout)).collect();
        let Some((last, others)) = events.split_last() else { return };
        others.iter().for_each(|event| out.events.on_member(out.now, &self.id, event));
        self.prepare_rebalance(last, out);
    }

    /// Changes the state and cancels the previous phase's timer. The sync timer keeps running in Stable.
    pub(crate) fn enter(&mut self, state: State, out: &mut Out<'_, To>) {
        if state != State::Stable {
            out.timers.cancel(self.timer.take());
        }
        self.state = state;
        self.since = Some(out.now.wall);
    }

    fn wait_for_joins(&mut self, wait: Duration, out: &mut Out<'_, To>) {
        out.timers.cancel(self.timer.take());
        self.timer = Some(out.timers.at(out.now.instant + wait, Timer::Join(self.id.clone())));
    }
}
