//! Members of a streams group join, prove their epoch, change their profile, and leave.

use ottla_vocabulary::MemberId;
use ottla_wire::ErrorCode;

use super::change::{Change, Current, GroupEpoch, Profile, Role, TargetEpoch, Tasks};
use super::draft::Draft;
use super::reconcile::active_since;
use super::request::{Accepted, Heartbeat, JOIN, LEAVE_TEMPORARILY, Refusal};
use crate::deadlines::Step;
use crate::events::Cause;
use crate::roster::check_epoch;

/// About the memory of a client tag besides its strings.
const TAG_OVERHEAD_BYTES: usize = 64;

impl Draft<'_> {
    /// Checks the identity and the epoch of the sender. A static member that joins replaces its predecessor.
    pub(super) fn admit(&mut self, heartbeat: &Heartbeat) -> Result<(), Refusal> {
        let (group, id, instance) = (self.group(), self.member, heartbeat.instance.as_deref());
        if heartbeat.epoch != JOIN {
            group.members.check(self.id, id, instance)?;
            let Current { epoch, previous_epoch, assigned, .. } = group.current(id);
            // A lost response may have promoted a copy.
            let is_assigned =
                |(task, role): (_, &Role)| assigned.get(task).is_some_and(|own| *role != Role::Active || own == role);
            let owns_subset = || heartbeat.owned.as_ref().is_some_and(|owned| owned.iter().all(is_assigned));
            return check_epoch("streams", heartbeat.epoch, (*epoch, *previous_epoch), owns_subset);
        }
        let Some((instance, owner)) = instance.and_then(|one| Some((one, group.members.instances.get(one)?.clone())))
        else {
            return group.members.check_room("streams", self.broker.streams.size_max, id, None);
        };
        // The owner itself rejoins after it was fenced or missed the first response.
        if owner == *id {
            return Ok(());
        }
        if group.current(&owner).epoch != LEAVE_TEMPORARILY || group.members.get(id).is_some() {
            let message = format!(
                "Static member {id} with instance id {instance} cannot join the group because the instance id is owned by {owner} member."
            );
            return Err(Refusal::new(ErrorCode::UnreleasedInstanceId, message));
        }
        let (profile, target) = (group.members.get(&owner).cloned().map(Box::new), group.target(&owner).clone());
        let current = Current { epoch: JOIN, previous_epoch: JOIN, ..group.current(&owner).clone() };
        self.delete_member(&owner);
        self.write(Change::Member(id.clone(), profile));
        self.write(Change::Target(id.clone(), Some(target)));
        self.write(Change::Current(id.clone(), Some(current)));
        self.add_event(Cause::Replaced);
        Ok(())
    }

    /// Writes the member's profile if it has changed. Returns whether that needs a new group epoch.
    pub(super) fn update_profile(&mut self, heartbeat: &Heartbeat) -> Result<bool, Refusal> {
        let bytes =
            heartbeat.tags.iter().flatten().map(|(key, value)| TAG_OVERHEAD_BYTES + key.len() + value.len()).sum();
        self.broker.check_size("ClientTags", bytes)?;
        let known = self.group().members.get(self.member);
        let old = known.cloned().unwrap_or_default();
        let new = Profile {
            instance: heartbeat.instance.clone().or(old.instance),
            rack: heartbeat.rack.clone().or(old.rack),
            client_id: heartbeat.client_id.clone(),
            client_host: heartbeat.client_host.clone(),
            rebalance_timeout_ms: heartbeat.rebalance_timeout_ms.unwrap_or(old.rebalance_timeout_ms),
            topology_epoch: heartbeat.topology.as_ref().map_or(old.topology_epoch, |topology| topology.epoch),
            process: heartbeat.process.clone().unwrap_or(old.process),
            endpoint: heartbeat.endpoint.clone().or(old.endpoint.filter(|_| heartbeat.epoch != JOIN)),
            tags: heartbeat.tags.clone().unwrap_or(old.tags),
        };
        if known == Some(&new) {
            return Ok(false);
        }
        // A static member may come back at another address without a rebalance.
        let is_in_place = known.filter(|_| heartbeat.instance.is_some()).is_some_and(|old| {
            (old.topology_epoch, &old.rack, &old.tags, &old.process)
                == (new.topology_epoch, &new.rack, &new.tags, &new.process)
        });
        let cause = if known.is_some() { Cause::Changed } else { Cause::Joined };
        self.write(Change::Member(self.member.clone(), Some(Box::new(new))));
        if !is_in_place {
            self.add_event(cause);
        }
        Ok(!is_in_place)
    }

    /// Removes the member, or keeps the tasks of a static member for its successor until its session ends.
    pub(super) fn leave(&mut self, heartbeat: &Heartbeat) -> Result<Accepted, Refusal> {
        self.group().members.check(self.id, self.member, heartbeat.instance.as_deref())?;
        if heartbeat.epoch == LEAVE_TEMPORARILY {
            let current = self.group().current(self.member).clone();
            let active_since = active_since(current.assigned.iter(), |_| JOIN);
            let away = Current { epoch: LEAVE_TEMPORARILY, revoking: Tasks::new(), active_since, ..current };
            self.write(Change::Current(self.member.clone(), Some(away)));
            self.add_event(Cause::Away);
            self.finish.step = Some(Step::Done);
        } else {
            self.remove_member(Cause::Left);
        }
        Ok(Accepted { epoch: heartbeat.epoch, ..Accepted::default() })
    }

    pub(super) fn remove_member(&mut self, cause: Cause) {
        self.add_event(cause);
        self.delete_member(self.member);
        let known = self.group().epoch().clone();
        let epoch = known.epoch.saturating_add(1);
        self.write(Change::Epoch(Some(GroupEpoch { epoch, ..known })));
        self.finish.events.on_epoch(epoch, cause);
        if self.group().is_empty() {
            let emptied = TargetEpoch::emptied(epoch, self.now.wall, self.settings.assignment_interval);
            self.write(Change::TargetEpoch(Some(emptied)));
        }
    }

    /// Writes a member's tombstones, in the order that Kafka's replay requires.
    fn delete_member(&mut self, id: &MemberId) {
        self.write(Change::Current(id.clone(), None));
        self.write(Change::Target(id.clone(), None));
        self.write(Change::Member(id.clone(), None));
    }
}
