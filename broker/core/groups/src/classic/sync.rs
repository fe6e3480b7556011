//! SyncGroup: the leader submits the assignment, and each member receives its part once the assignment is in the log.

use std::collections::BTreeMap;

use ottla_vocabulary::Now;
use ottla_wire::ErrorCode;

use crate::events::{Cause, Event};
use crate::group::{Group, State};
use crate::record::{Generation, Record};
use crate::request::{Reply, Sync, Synced};
use crate::shard::{Out, Purpose, Shard};

impl<To> Shard<To> {
    pub(crate) fn sync(&mut self, now: Now, sync: Sync, to: To) {
        let refusal = match self.groups.get(&sync.who.group) {
            _ if sync.who.group.as_str().is_empty() => Some(ErrorCode::InvalidGroupId),
            None => Some(ErrorCode::UnknownMemberId),
            Some(group) => group.check_sync(&sync).err(),
        };
        match refusal {
            Some(error) => {
                self.events.on_refused(now, &sync.who.group, &sync.who.member, &error.into());
                self.reply(to, Reply::Sync(Synced::refused(error)));
            }
            None => self.with_group(now, &sync.who.group.clone(), |group, out| group.sync(sync, to, out)),
        }
    }
}

impl<To> Group<To> {
    fn check_sync(&self, sync: &Sync) -> Result<(), ErrorCode> {
        self.check(&sync.who)?;
        let differs =
            |given: &Option<String>, ours: &Option<String>| given.is_some() && ours.is_some() && given != ours;
        if differs(&sync.protocol_type, &self.protocol_type) || differs(&sync.protocol_name, &self.protocol) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        match self.state {
            State::Empty => Err(ErrorCode::UnknownMemberId),
            State::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
            State::CompletingRebalance | State::Stable => Ok(()),
        }
    }

    fn sync(&mut self, sync: Sync, to: To, out: &mut Out<'_, To>) {
        let id = sync.who.member;
        self.unsynced.remove(&id);
        if self.state == State::Stable {
            self.members.get_mut(&id).expect("check_sync looked the member up").keep_alive(&self.id, out);
            let synced = self.synced(&id);
            return out.reply(to, Reply::Sync(synced));
        }
        let leads = self.is_leader(&id);
        let member = self.members.get_mut(&id).expect("check_sync looked the member up");
        if let Some(earlier) = member.syncing.replace(to) {
            out.reply(earlier, Reply::Sync(Synced::refused(ErrorCode::RebalanceInProgress)));
        }
        if leads {
            let mut generation = self.to_stored();
            // If a member has two assignments, the last one wins, as in Kafka.
            let mut given: BTreeMap<_, _> = sync.assignments.into_iter().collect();
            for stored in &mut generation.members {
                stored.assignment = given.remove(&stored.member).unwrap_or_default();
            }
            let record = Record::Group { group: self.id.clone(), generation: Some(generation) };
            out.append(vec![record], Purpose::Assignment { group: self.id.clone() });
        }
    }

    /// Returns whether a record describes the current generation with its current members.
    pub(crate) fn is_generation(&self, stored: &Generation) -> bool {
        self.generation == stored.number
            && self.members.len() == stored.members.len()
            && stored.members.iter().all(|member| self.members.contains_key(&member.member))
    }

    /// Applies a record of the current generation.
    pub(crate) fn keep(&mut self, stored: &Generation) {
        self.kept = Some(Box::new(stored.clone()));
        self.since = stored.since;
        self.leader.clone_from(&stored.leader);
        for member in &stored.members {
            if let Some(live) = self.members.get_mut(&member.member) {
                live.assignment.clone_from(&member.assignment);
                live.assignment.shrink_to_fit();
            }
        }
        if self.state == State::CompletingRebalance {
            self.state = State::Stable;
        }
    }

    /// Responds to all waiting syncs after the assignment was appended.
    pub(crate) fn hand_over(&mut self, out: &mut Out<'_, To>) {
        self.enter(State::Stable, out);
        out.events.on_completed(out.now, self);
        let ids: Vec<_> = self.members.values().filter(|one| one.syncing.is_some()).map(|one| one.id.clone()).collect();
        for id in ids {
            let synced = self.synced(&id);
            let member = self.members.get_mut(&id).expect("the id was just read from the members");
            member.keep_alive(&self.id, out);
            if let Some(to) = member.syncing.take() {
                out.reply(to, Reply::Sync(synced));
            }
        }
    }

    /// Fails all waiting syncs and starts a rebalance, after the assignment could not be appended.
    pub(crate) fn take_back(&mut self, error: ErrorCode, out: &mut Out<'_, To>) {
        self.refuse_syncs(error, out);
        self.prepare_rebalance(&Event::of_group(Cause::NotStored), out);
    }

    /// Clears the assignments of this generation and fails all waiting syncs.
    pub(crate) fn refuse_syncs(&mut self, error: ErrorCode, out: &mut Out<'_, To>) {
        let group = self.id.clone();
        for member in self.members.values_mut() {
            member.assignment = Vec::new();
            if let Some(to) = member.syncing.take() {
                member.keep_alive(&group, out);
                out.reply(to, Reply::Sync(Synced::refused(error)));
            }
        }
    }

    fn synced(&self, id: &ottla_vocabulary::MemberId) -> Synced {
        Synced {
            error: ErrorCode::None,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            assignment: self.members.get(id).map(|member| member.assignment.clone()).unwrap_or_default(),
        }
    }
}
