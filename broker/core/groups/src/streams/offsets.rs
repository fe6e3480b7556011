//! The partitions that a streams group reads, and the checks of its offset commits and fetches.

use std::collections::BTreeSet;

use ottla_metadata::image::Topic;
use ottla_vocabulary::{MemberId, PartitionIndex};
use ottla_wire::ErrorCode;

use super::change::TaskId;
use super::group::StreamsGroup;
use super::topology::Subtopology;
use crate::consumer::Cluster;
use crate::consumer::change::Partitions;
use crate::request::OffsetCommit;

impl StreamsGroup {
    /// Checks an OffsetCommit or a TxnOffsetCommit.
    ///
    /// A commit may race with the heartbeat that raises the member's epoch. So an older epoch is accepted for tasks that
    /// the member has run ever since that epoch (KIP-1251).
    pub(crate) fn check_commit(&self, request: &OffsetCommit) -> Result<(), ErrorCode> {
        let who = &request.who;
        // Producers from before KIP-447 do not know the consumer's membership.
        let is_anonymous = who.generation == -1 && who.member.as_str().is_empty() && who.instance.is_none();
        if (who.generation < 0 && self.is_empty()) || (request.is_transactional && is_anonymous) {
            return Ok(());
        }
        self.members.get(&who.member).ok_or(ErrorCode::UnknownMemberId)?;
        if !request.knows_group_not_found && !request.is_transactional {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let current = self.current(&who.member);
        if who.generation == current.epoch {
            return Ok(());
        }
        let tasks = current.active_since.iter().filter(|(_, since)| **since <= who.generation);
        let own: BTreeSet<_> = tasks.flat_map(|(task, _)| self.inputs_of(task).map(|topic| (topic, task.1))).collect();
        let are_own = request.offsets.iter().all(|(one, _)| own.contains(&(one.topic.as_str(), one.partition.0)));
        if who.generation < current.epoch && are_own { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }

    /// Checks a fetch. Administrators send neither a member id nor an epoch.
    pub(crate) fn check_fetch(&self, member: Option<&MemberId>, epoch: i32) -> Result<(), ErrorCode> {
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member.filter(|member| self.members.get(member).is_some()).ok_or(ErrorCode::UnknownMemberId)?;
        if self.current(member).epoch == epoch { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }

    /// Returns the topics whose offsets neither expire nor can be deleted. An empty group has none.
    pub(crate) fn subscribed_topics(&self) -> BTreeSet<&str> {
        let topology = self.topology().filter(|_| !self.is_empty());
        topology.into_iter().flat_map(|one| one.subtopologies.values()).flat_map(Subtopology::inputs).collect()
    }

    /// Returns the input partitions of all active tasks.
    pub(crate) fn assigned_partitions(&self, cluster: &Cluster) -> Partitions {
        let tasks = self.members.iter().flat_map(|(id, _)| self.current(id).active_since.keys());
        tasks.flat_map(|task| self.topics_read_by(task, cluster).map(|one| (one.id, PartitionIndex(task.1)))).collect()
    }

    /// Returns the inputs of a task that have its partition. Inputs that are not joined can differ in size.
    pub(super) fn topics_read_by<'a>(&self, task: &TaskId, cluster: &'a Cluster) -> impl Iterator<Item = &'a Topic> {
        let topics = self.inputs_of(task).filter_map(|name| cluster.topic(name));
        topics.filter(|topic| topic.partition(PartitionIndex(task.1)).is_some())
    }
}
