//! Reconciliation: the next step of one member from its current assignment towards its target.
//!
//! A member first revokes the partitions that it loses, and stays in its epoch until it reports that it has. Only then does it enter the
//! assignment epoch and get those partitions of its target that no other member holds.

use std::collections::BTreeSet;

use ottla_vocabulary::{MemberId, TopicId};
use ottla_wire::ErrorCode;

use super::change::{Change, Current, Held, MemberState, PartitionId, Partitions};
use super::draft::Draft;
use super::group::ConsumerGroup;
use super::request::Refusal;

impl Draft<'_> {
    /// Advances a member by one step. `owned` is the partitions that it reports. Returns its previous progress if that
    /// has changed.
    pub(super) fn reconcile(
        &mut self,
        id: &MemberId,
        owned: Option<&Partitions>,
        has_new_subscription: bool,
    ) -> Result<Option<Current>, Refusal> {
        let group = self.group();
        let current = group.current(id);
        let is_waiting = match current.state {
            MemberState::Stable => group.is_reconciled(id),
            MemberState::Unrevoked => may_own_any(owned, &current.revoking),
            MemberState::Unreleased => false,
            MemberState::Unknown if owned.is_some_and(Partitions::is_empty) => false,
            MemberState::Unknown => {
                let message = "The consumer group member is in an unknown state. The member must abandon all its partitions and rejoin.";
                return Err(Refusal::new(ErrorCode::FencedMemberEpoch, message));
            }
        };
        if is_waiting && !has_new_subscription {
            return Ok(None);
        }
        let names = group.members.get(id).into_iter().flat_map(|profile| group.topics_of(profile));
        let topics: BTreeSet<TopicId> =
            names.filter_map(|name| self.cluster.topic(name)).map(|topic| topic.id).collect();
        let next =
            if is_waiting { drop_unsubscribed(current, &topics, owned) } else { advance(group, id, &topics, owned) };
        if next == *current {
            return Ok(None);
        }
        let before = current.clone();
        self.write(Change::Current(id.clone(), Some(next)));
        Ok(Some(before))
    }
}

/// A member that does not report its partitions still owns what it owned before.
fn may_own_any(owned: Option<&Partitions>, partitions: &Held) -> bool {
    owned.is_none_or(|owned| partitions.keys().any(|partition| owned.contains(partition)))
}

/// Splits partitions into those to keep and those to revoke.
fn split(held: &Held, stays: impl Fn(&PartitionId) -> bool) -> (Held, Held) {
    held.iter().map(|(partition, epoch)| (*partition, *epoch)).partition(|(partition, _)| stays(partition))
}

/// Revokes the partitions of topics that a member no longer subscribes to, without waiting for the next target
/// assignment.
fn drop_unsubscribed(current: &Current, topics: &BTreeSet<TopicId>, owned: Option<&Partitions>) -> Current {
    let (assigned, mut revoking) = split(&current.assigned, |(topic, _)| topics.contains(topic));
    if revoking.is_empty() {
        return current.clone();
    }
    revoking.extend(&current.revoking);
    let (epoch, previous_epoch) = (current.epoch, current.epoch);
    if may_own_any(owned, &revoking) {
        Current { epoch, previous_epoch, state: MemberState::Unrevoked, assigned, revoking }
    } else {
        Current { epoch, previous_epoch, state: current.state, assigned, revoking: Held::new() }
    }
}

/// Returns the next step of a member that has revoked everything that it was asked to.
fn advance(group: &ConsumerGroup, id: &MemberId, topics: &BTreeSet<TopicId>, owned: Option<&Partitions>) -> Current {
    let (current, target) = (group.current(id), group.target(id));
    let is_wanted = |partition: &PartitionId| topics.contains(&partition.0) && target.contains(partition);
    let (mut assigned, revoking) = split(&current.assigned, is_wanted);
    let previous_epoch = current.epoch;
    if !revoking.is_empty() && may_own_any(owned, &revoking) {
        return Current { epoch: current.epoch, previous_epoch, state: MemberState::Unrevoked, assigned, revoking };
    }
    let (epoch, mut state) = (group.target_epoch().epoch, MemberState::Stable);
    for partition in target.iter().filter(|one| topics.contains(&one.0) && !current.assigned.contains_key(one)) {
        if group.is_held(partition) && !current.revoking.contains_key(partition) {
            state = MemberState::Unreleased;
        } else {
            assigned.insert(*partition, epoch);
        }
    }
    Current { epoch, previous_epoch, state, assigned, revoking: Held::new() }
}
