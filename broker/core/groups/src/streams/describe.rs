//! StreamsGroupDescribe: the epochs and the topology of a streams group, and its members with their tasks.

use std::sync::Arc;

use ottla_vocabulary::{GroupId, MemberId};

use super::State;
use super::change::{Profile, Tasks};
use super::request::{Refusal, TaskOffsets};
use super::topology::Topology;
use crate::shard::Shard;

/// The description of a streams group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// Its state.
    pub state: State,
    /// The group epoch.
    pub epoch: i32,
    /// The assignment epoch.
    pub target_epoch: i32,
    /// The topology. Once the group is ready, its internal topics have their numbers of partitions.
    pub topology: Option<Topology>,
    /// The members.
    pub members: Vec<DescribedMember>,
}

/// The description of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedMember {
    /// Its id.
    pub member: MemberId,
    /// The member epoch.
    pub epoch: i32,
    /// Its identity.
    pub profile: Profile,
    /// The tasks that it may run.
    pub assignment: Tasks,
    /// Its part of the target assignment.
    pub target: Tasks,
    /// How far its local state has been restored.
    pub offsets: Arc<TaskOffsets>,
    /// The ends of the changelogs that it restores.
    pub end_offsets: Arc<TaskOffsets>,
}

impl<To> Shard<To> {
    pub(crate) fn describe_streams_group(&self, id: &GroupId) -> Result<Description, Refusal> {
        let group = self.streams.get(id).ok_or_else(|| self.not_found("streams", id))?;
        let members = group.members.iter().map(|(member, profile)| {
            let report = group.notes.sessions.get(member).map(|session| session.report.clone()).unwrap_or_default();
            DescribedMember {
                member: member.clone(),
                epoch: group.current(member).epoch,
                profile: profile.clone(),
                assignment: group.current(member).assigned.clone(),
                target: group.target(member).clone(),
                offsets: report.offsets,
                end_offsets: report.end_offsets,
            }
        });
        let mut topology = group.topology().map(|topology| Topology::clone(topology));
        let ready = topology.iter_mut().filter(|topology| topology.epoch == group.epoch().validated_topology);
        for subtopology in ready.flat_map(|topology| topology.subtopologies.values_mut()) {
            for topic in subtopology.repartition_sources.iter_mut().chain(&mut subtopology.changelogs) {
                let existing = self.cluster.topic(&topic.name);
                topic.partitions = existing.map_or(topic.partitions, |existing| existing.partitions.len() as i32);
            }
        }
        let (epoch, target_epoch) = (group.epoch().epoch, group.target_epoch().epoch);
        Ok(Description { state: group.state(), epoch, target_epoch, topology, members: members.collect() })
    }
}
