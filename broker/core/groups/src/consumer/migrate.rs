//! Migration: a classic group becomes a consumer group when its first member of the consumer protocol joins, and a classic group again
//! when the last one leaves. The members keep their partitions, and the group keeps its offsets.

use ottla_vocabulary::{GroupId, MemberId, Now, Timestamp};
use ottla_wire::ErrorCode;

use super::PROTOCOL_TYPE;
use super::change::{Change, ClassicProfile, Current, GroupEpoch, Partitions, Profile, TargetEpoch};
use super::draft::Draft;
use super::embedded::Unusable;
use super::finish::Migration;
use super::group::{ConsumerGroup, FIRST_EPOCH};
use super::request::{JOIN, Refusal};
use crate::group::{Group, choose_protocol};
use crate::record::{Generation, GenerationMember};
use crate::request::{Join, Protocol};
use crate::shard::{Purpose, Shard};

/// An upper bound of a record's size in a batch, excluding its strings and byte arrays.
const RECORD_OVERHEAD: usize = 48;

impl<To> Shard<To> {
    /// Finds the group of a heartbeat. For a classic group, returns the changes that turn it into a consumer group.
    pub(super) fn find_or_plan_upgrade(&self, id: &GroupId, epoch: i32) -> Result<Option<Vec<Change>>, Refusal> {
        let not_found = |message| Err(Refusal::new(ErrorCode::GroupIdNotFound, message));
        match self.groups.get(id) {
            _ if self.consumers.contains_key(id) => Ok(None),
            _ if epoch < JOIN || self.shares.contains_key(id) => Err(self.not_found("consumer", id)),
            _ if self.streams.contains_key(id) || (epoch != JOIN && self.has_group(id)) => {
                Err(self.not_found("consumer", id))
            }
            _ if epoch != JOIN => not_found(format!("Consumer group {id} not found.")),
            None => Ok(None),
            Some(group) if group.members.is_empty() => Ok(Some(Vec::new())),
            Some(group) => match self.plan_upgrade(group) {
                Ok(changes) => Ok(Some(changes)),
                Err(reason) => {
                    not_found(format!("Cannot upgrade classic group {id} to consumer group because {reason}."))
                }
            },
        }
    }

    fn plan_upgrade(&self, group: &Group<To>) -> Result<Vec<Change>, &'static str> {
        const MALFORMED: &str = "the embedded consumer protocol is malformed";
        const CUSTOM: &str = "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default \
                              assignor before re-attempting the upgrade";
        if !self.settings.consumer.migration_policy.allows_upgrade() {
            return Err("online upgrade is disabled");
        } else if group.protocol_type.as_deref() != Some(PROTOCOL_TYPE) {
            return Err("the group does not use the consumer embedded protocol");
        } else if self.settings.consumer.size_max < group.members.len() {
            return Err("the group size exceeds the consumer group maximum size");
        }
        let (mut members, mut claimed) = (Vec::new(), Partitions::new());
        let protocol = group.choose_protocol().unwrap_or_default();
        for member in group.members.values() {
            let subscription = self.cluster.read_subscription(member.metadata(&protocol)).ok_or(MALFORMED)?;
            let assigned = self.cluster.read_assignment(&member.assignment).map_err(|unusable| match unusable {
                Unusable::Malformed => MALFORMED,
                Unusable::HasUserData => CUSTOM,
            })?;
            if !assigned.iter().all(|partition| claimed.insert(*partition)) {
                return Err("a partition is assigned to two of its members");
            }
            let stored = member.to_stored(&protocol);
            let classic =
                ClassicProfile { session_timeout_ms: stored.session_timeout_ms, protocols: member.protocols.clone() };
            let profile = Profile {
                instance: stored.instance,
                rack: subscription.rack,
                client_id: stored.client_id,
                client_host: stored.client_host,
                topics: subscription.topics,
                rebalance_timeout_ms: stored.rebalance_timeout_ms,
                classic: Some(classic),
                ..Profile::default()
            };
            members.push((stored.member, profile, assigned, subscription.owned));
        }
        let epoch = group.generation;
        let mut changes = vec![Change::TargetEpoch(Some(TargetEpoch { epoch, at: Timestamp(0) }))];
        for (id, profile, mut assigned, owned) in members {
            // In the middle of a cooperative rebalance, a member still owns partitions that the generation assigns to nobody.
            assigned.extend(owned.into_iter().filter(|partition| claimed.insert(*partition)));
            let held = assigned.iter().map(|partition| (*partition, epoch)).collect();
            let current = Current { epoch, previous_epoch: epoch, assigned: held, ..Current::default() };
            changes.push(Change::Member(id.clone(), Some(Box::new(profile))));
            changes.push(Change::Target(id.clone(), Some(assigned)));
            changes.push(Change::Current(id, Some(current)));
        }
        Ok(changes)
    }

    /// Deletes an empty consumer group, and then lets a classic member join a classic group of the same name.
    pub(crate) fn replace_with_classic(&mut self, now: Now, join: Join, to: To) {
        let records = self.group_tombstones(&join.group);
        self.out(now).append(records, Purpose::Join { join: Box::new(join), to });
    }
}

impl Draft<'_> {
    /// Replaces the classic group of this name. An empty one has no changes, and its successor starts as a new group.
    pub(super) fn upgrade(&mut self, changes: Vec<Change>) {
        self.write_classic(None);
        self.finish.migration = Some(Migration::Upgrade);
        if changes.is_empty() {
            return;
        }
        changes.into_iter().for_each(|change| self.write(change));
        // The classic assignment may be unfinished. The missing hash raises the epoch, whatever the joining member subscribes to.
        let epoch = self.group().target_epoch().epoch.max(FIRST_EPOCH);
        self.write(Change::Epoch(Some(GroupEpoch { epoch, topics_hash: 0 })));
    }

    /// Returns whether the policy and the members allow a downgrade.
    pub(super) fn may_downgrade(&self) -> bool {
        let mut members = self.group().members.iter();
        self.settings.consumer.migration_policy.allows_downgrade()
            && (1..=self.settings.size_max).contains(&members.len())
            && members.all(|(_, profile)| profile.classic.is_some())
    }

    /// Converts the group to a classic group if possible. Returns whether it did.
    pub(super) fn downgrade(&mut self, needs_rebalance: bool) -> bool {
        let Some(generation) = self.may_downgrade().then(|| self.generation(needs_rebalance)).flatten() else {
            return false;
        };
        // If the batch were too large for the log, the leaving member could never be removed.
        let member_bytes = |member: &GenerationMember| {
            let keys = 4 * (RECORD_OVERHEAD + self.id.as_str().len() + member.member.as_str().len());
            let names =
                member.client_id.len() + member.client_host.len() + member.instance.as_ref().map_or(0, String::len);
            keys + names + member.subscription.len() + member.assignment.len()
        };
        if self.settings.record_bytes_max / 2 < generation.members.iter().map(member_bytes).sum() {
            return false;
        }
        self.group().tombstones().into_iter().for_each(|change| self.write(change));
        self.write_classic(Some(generation));
        self.finish.migration = Some(Migration::Downgrade);
        true
    }

    /// Describes the group as a classic generation. One without a leader makes [`Group::resume`] start a rebalance.
    fn generation(&self, needs_rebalance: bool) -> Option<Generation> {
        let group = self.group();
        let protocol = choose_protocol(group.classic_offers())?;
        let member = |(id, profile): (&MemberId, &Profile)| {
            let classic = profile.classic.as_ref()?;
            let subscription = &classic.protocols.iter().find(|offered| offered.name == protocol)?.metadata;
            Some(GenerationMember {
                member: id.clone(),
                instance: profile.instance.clone(),
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                rebalance_timeout_ms: profile.rebalance_timeout_ms,
                session_timeout_ms: classic.session_timeout_ms,
                subscription: subscription.clone(),
                assignment: self
                    .cluster
                    .write_assignment(group.current(id).held().collect::<Partitions>().into_iter(), subscription),
            })
        };
        let members: Vec<GenerationMember> = group.members.iter().map(member).collect::<Option<_>>()?;
        Some(Generation {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            number: group.epoch().epoch,
            leader: members.first().filter(|_| !needs_rebalance).map(|first| first.member.clone()),
            protocol: Some(protocol),
            since: Some(self.now.wall),
            members,
        })
    }
}

impl ConsumerGroup {
    /// Returns the protocols of each classic member.
    pub(super) fn classic_offers(&self) -> impl Iterator<Item = &[Protocol]> + Clone {
        self.members.iter().filter_map(|(_, profile)| Some(profile.classic.as_ref()?.protocols.as_slice()))
    }
}
