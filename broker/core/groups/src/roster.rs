//! The members of a consumer or streams group, and the checks of their heartbeats that both protocols share.

use std::collections::BTreeMap;

use ottla_vocabulary::{GroupId, MemberId};
use ottla_wire::ErrorCode;

use crate::consumer::request::Refusal;

/// The profiles of a group's members.
#[derive(Debug, Default)]
pub(crate) struct Roster<Profile> {
    pub(crate) profiles: BTreeMap<MemberId, Box<Profile>>,
    /// Static members by instance id.
    pub(crate) instances: BTreeMap<String, MemberId>,
}

impl<Profile> Roster<Profile> {
    pub(crate) fn ids(&self) -> impl Iterator<Item = &MemberId> {
        self.profiles.keys()
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (&MemberId, &Profile)> + Clone {
        self.profiles.iter().map(|(id, profile)| (id, &**profile))
    }

    pub(crate) fn get(&self, id: &MemberId) -> Option<&Profile> {
        self.profiles.get(id).map(|profile| &**profile)
    }

    /// Checks that a member exists, and that it is the owner of the instance id, if it names one.
    pub(crate) fn check(&self, group: &GroupId, id: &MemberId, instance: Option<&str>) -> Result<(), Refusal> {
        let unknown = |message| Err(Refusal::new(ErrorCode::UnknownMemberId, message));
        match instance.map(|instance| (instance, self.instances.get(instance))) {
            None if self.profiles.contains_key(id) => Ok(()),
            None => unknown(format!("Member {id} is not a member of group {group}.")),
            Some((_, Some(owner))) if owner == id => Ok(()),
            Some((instance, None)) => unknown(format!("Instance id {instance} is unknown.")),
            Some((instance, Some(owner))) => Err(Refusal::new(
                ErrorCode::FencedInstanceId,
                format!("Static member {id} with instance id {instance} was fenced by member {owner}."),
            )),
        }
    }

    /// Enforces a group's maximum size. A static member that replaces its predecessor needs no room.
    pub(crate) fn check_room(
        &self,
        kind: &str,
        max: usize,
        id: &MemberId,
        instance: Option<&str>,
    ) -> Result<(), Refusal> {
        let is_known = self.profiles.contains_key(id) || instance.is_some_and(|one| self.instances.contains_key(one));
        if is_known || self.profiles.len() < max {
            return Ok(());
        }
        let message = format!("The {kind} group has reached its maximum capacity of {max} members.");
        Err(Refusal::new(ErrorCode::GroupMaxSizeReached, message))
    }
}

/// Checks the member epoch of a heartbeat. The response with the `known` epoch may have been lost, so the `previous` one
/// is accepted if the member `owns_subset` of its assignment.
pub(crate) fn check_epoch(
    kind: &str,
    sent: i32,
    (known, previous): (i32, i32),
    owns_subset: impl FnOnce() -> bool,
) -> Result<(), Refusal> {
    if sent == known || (sent < known && sent == previous && owns_subset()) {
        return Ok(());
    }
    let relation = if known < sent { "greater" } else { "smaller" };
    let message = format!(
        "The {kind} group member has a {relation} member epoch ({sent}) than the one known by the group coordinator ({known}). \
         The member must abandon all its partitions and rejoin."
    );
    Err(Refusal::new(ErrorCode::FencedMemberEpoch, message))
}
