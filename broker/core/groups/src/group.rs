//! One classic group: its state, its members, and the queries that the protocol steps in `classic` need.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Duration, GroupId, MemberId, Timestamp};
use ottla_wire::ErrorCode;

use crate::consumer;
use crate::heap::trim;
use crate::member::Member;
use crate::record::Generation;
use crate::request::{Identity, Protocol};
use crate::timers::{TimerId, Timers};

/// The state of a classic group. Kafka's state "Dead" has no variant, because such a group is simply removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// The group has no members, but may have offsets.
    Empty,
    /// Members are joining.
    PreparingRebalance,
    /// All members have joined, and the leader is computing the assignment.
    CompletingRebalance,
    /// Every member has an assignment.
    Stable,
}

impl State {
    /// Returns Kafka's name of the state.
    pub fn as_str(self) -> &'static str {
        match self {
            State::Empty => "Empty",
            State::PreparingRebalance => "PreparingRebalance",
            State::CompletingRebalance => "CompletingRebalance",
            State::Stable => "Stable",
        }
    }
}

/// The initial delay, in which the first members of an empty group wait for others
/// (`group.initial.rebalance.delay.ms`).
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialDelay {
    /// How much longer the delay can be extended after the running timer.
    pub(crate) remaining: Duration,
    /// Whether a member has joined since that timer was set.
    pub(crate) member_added: bool,
}

/// A classic group. `To` is the address of a reply.
#[derive(Debug)]
pub(crate) struct Group<To> {
    pub(crate) id: GroupId,
    pub(crate) state: State,
    /// When the group entered this state.
    pub(crate) since: Option<Timestamp>,
    pub(crate) generation: i32,
    /// None until a member names one.
    pub(crate) protocol_type: Option<String>,
    pub(crate) protocol: Option<String>,
    pub(crate) leader: Option<MemberId>,
    pub(crate) members: BTreeMap<MemberId, Member<To>>,
    /// Static members by instance id.
    pub(crate) instances: BTreeMap<String, MemberId>,
    /// Member ids that were handed out but not used yet, each with its expiry timer.
    pub(crate) pending: BTreeMap<MemberId, TimerId>,
    /// Members of this generation that have not synced.
    pub(crate) unsynced: BTreeSet<MemberId>,
    /// The timeout for joins or for syncs.
    pub(crate) timer: Option<TimerId>,
    pub(crate) initial: Option<InitialDelay>,
    /// The group's last record, if any; such a group can only be removed by a tombstone. Kafka writes one even before
    /// the first generation. It is separate from the fields above because members join and leave before the log records
    /// that.
    pub(crate) kept: Option<Box<Generation>>,
}

impl<To> Group<To> {
    /// Creates an empty group.
    pub(crate) fn new(id: GroupId) -> Group<To> {
        Group {
            id,
            state: State::Empty,
            since: None,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: BTreeMap::new(),
            instances: BTreeMap::new(),
            pending: BTreeMap::new(),
            unsynced: BTreeSet::new(),
            timer: None,
            initial: None,
            kept: None,
        }
    }

    /// Restores a group from its record.
    pub(crate) fn kept(id: GroupId, kept: &Generation) -> Group<To> {
        let mut group = Group::new(id);
        group.generation = kept.number;
        group.protocol_type = Some(kept.protocol_type.clone());
        group.protocol.clone_from(&kept.protocol);
        group.leader.clone_from(&kept.leader);
        group.since = kept.since;
        for member in &kept.members {
            let member = Member::kept(member, kept.protocol.as_deref().unwrap_or_default());
            group.insert(member);
        }
        group.state = if group.members.is_empty() { State::Empty } else { State::Stable };
        group.kept = Some(Box::new(kept.clone()));
        group
    }

    /// Returns the group's record, with the current assignments.
    pub(crate) fn to_stored(&self) -> Generation {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        Generation {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            number: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            since: self.since,
            members: self.members.values().map(|member| member.to_stored(protocol)).collect(),
        }
    }

    /// Adds a member. The first member becomes the leader.
    pub(crate) fn insert(&mut self, member: Member<To>) {
        if self.leader.is_none() {
            self.leader = Some(member.id.clone());
        }
        if let Some(instance) = &member.instance {
            self.instances.insert(instance.clone(), member.id.clone());
        }
        self.members.insert(member.id.clone(), member);
    }

    /// Removes a member. If it was the leader, another member takes over.
    pub(crate) fn remove(&mut self, id: &MemberId, timers: &mut Timers) -> Option<Member<To>> {
        let mut member = self.members.remove(id)?;
        timers.cancel(member.timer.take());
        if let Some(instance) = &member.instance {
            self.instances.remove(instance);
        }
        self.unsynced.remove(id);
        trim(&mut self.members);
        trim(&mut self.instances);
        if self.leader.as_ref() == Some(id) {
            self.leader = self.members.keys().next().cloned();
        }
        Some(member)
    }

    /// Removes a pending member id, and returns whether it was pending.
    pub(crate) fn forget_pending(&mut self, id: &MemberId, timers: &mut Timers) -> bool {
        let timer = self.pending.remove(id);
        trim(&mut self.pending);
        timers.cancel(timer);
        timer.is_some()
    }

    /// Cancels all timers of a group that was removed.
    pub(crate) fn stop_timers(self, timers: &mut Timers) {
        let sessions = self.members.values().filter_map(|member| member.timer);
        sessions.chain(self.pending.into_values()).chain(self.timer).for_each(|timer| timers.cancel(timer));
    }

    /// Checks that the sender is a member, and that it owns the instance id if it names one.
    ///
    /// # Errors
    /// Kafka's error code.
    pub(crate) fn check_member(&self, member: &MemberId, instance: Option<&str>) -> Result<(), ErrorCode> {
        if let Some(instance) = instance {
            return match self.instances.get(instance) {
                None => Err(ErrorCode::UnknownMemberId),
                Some(known) if known == member => Ok(()),
                Some(_) => Err(ErrorCode::FencedInstanceId),
            };
        }
        if self.members.contains_key(member) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    /// Like [`Group::check_member`], and also checks the generation.
    ///
    /// # Errors
    /// Kafka's error code.
    pub(crate) fn check(&self, who: &Identity) -> Result<(), ErrorCode> {
        self.check_member(&who.member, who.instance.as_deref())?;
        if who.generation == self.generation { Ok(()) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Returns whether a member with these protocols has one in common with all current members.
    pub(crate) fn supports(&self, protocol_type: &str, protocols: &[Protocol]) -> bool {
        if self.members.is_empty() {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        let common = common_protocols(self.offers());
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(|one| common.contains(one.name.as_str()))
    }

    /// Returns the protocols of each member.
    fn offers(&self) -> impl Iterator<Item = &[Protocol]> + Clone {
        self.members.values().map(|member| member.protocols.as_slice())
    }

    /// Chooses the protocol of the next generation.
    pub(crate) fn choose_protocol(&self) -> Option<String> {
        choose_protocol(self.offers())
    }

    /// Returns the longest rebalance timeout of any member.
    pub(crate) fn rebalance_timeout(&self) -> Duration {
        self.members.values().map(|member| member.rebalance_timeout).max().unwrap_or_default()
    }

    /// Returns whether all members have joined the rebalance and no member id is pending.
    pub(crate) fn all_joined(&self) -> bool {
        self.pending.is_empty() && self.members.values().all(|member| member.joining.is_some())
    }

    /// Returns whether the group has no past, current or pending members, and no record.
    pub(crate) fn was_never_joined(&self) -> bool {
        let is_empty = self.state == State::Empty && self.members.is_empty() && self.pending.is_empty();
        is_empty && self.generation == 0 && self.kept.is_none()
    }

    /// Returns whether this member is the leader.
    pub(crate) fn is_leader(&self, id: &MemberId) -> bool {
        self.leader.as_ref() == Some(id)
    }

    /// Returns the topics that the members subscribe to. Returns `None` if they are unknown, because the members are
    /// not consumers or a subscription cannot be parsed.
    pub(crate) fn subscribed_topics(&self) -> Option<BTreeSet<String>> {
        if self.protocol_type.as_deref() != Some(consumer::PROTOCOL_TYPE) {
            return None;
        }
        let protocol = self.protocol.as_deref()?;
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            let subscription = consumer::read_subscription(member.metadata(protocol))?;
            topics.extend(subscription.topics.iter().map(|topic| topic.into_owned()));
        }
        Some(topics)
    }
}

/// Returns the protocols that all members offer.
pub(crate) fn common_protocols<'a>(offers: impl Iterator<Item = &'a [Protocol]>) -> BTreeSet<&'a str> {
    let names = offers.map(|protocols| protocols.iter().map(|one| one.name.as_str()).collect::<BTreeSet<_>>());
    names.reduce(|common, offered| &common & &offered).unwrap_or_default()
}

/// Chooses a protocol: each member votes for the first of its own that all members offer.
pub(crate) fn choose_protocol<'a>(offers: impl Iterator<Item = &'a [Protocol]> + Clone) -> Option<String> {
    let common = common_protocols(offers.clone());
    let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
    for protocols in offers {
        if let Some(vote) = protocols.iter().map(|one| one.name.as_str()).find(|name| common.contains(name)) {
            *votes.entry(vote).or_default() += 1;
        }
    }
    // Ties are broken by name, so that the choice is deterministic.
    let most = votes.values().copied().max()?;
    votes.into_iter().find(|(_, count)| *count == most).map(|(name, _)| name.to_owned())
}
