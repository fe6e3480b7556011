//! Who may commit and fetch the offsets of a consumer group.

use ottla_vocabulary::MemberId;
use ottla_wire::ErrorCode;

use super::group::ConsumerGroup;
use super::topics::Cluster;
use crate::request::{OffsetCommit, Partition};

impl ConsumerGroup {
    /// Checks an OffsetCommit or a TxnOffsetCommit.
    ///
    /// A commit may race with the heartbeat that raises the member's epoch. So an older epoch is accepted for partitions that the member
    /// has held ever since that epoch (KIP-1251).
    pub(crate) fn check_commit(&self, cluster: &Cluster, request: &OffsetCommit) -> Result<(), ErrorCode> {
        let (who, knows_epochs) = (&request.who, request.knows_group_not_found);
        // Producers from before KIP-447 do not know the consumer's membership.
        let is_anonymous = who.generation == -1 && who.member.as_str().is_empty() && who.instance.is_none();
        if (who.generation < 0 && self.is_empty()) || (request.is_transactional && is_anonymous) {
            return Ok(());
        }
        let profile = self.member(&who.member).ok_or(ErrorCode::UnknownMemberId)?;
        if profile.classic.is_none() && !knows_epochs && !request.is_transactional {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let mut partitions = request.offsets.iter().map(|(partition, _)| partition);
        let current = self.current(&who.member);
        let is_held_since = |partition: &Partition| {
            let Some(topic) = cluster.topic(partition.topic.as_str()) else { return false };
            let id = (topic.id, partition.partition);
            current.assigned.get(&id).or(current.revoking.get(&id)).is_some_and(|since| *since <= who.generation)
        };
        if who.generation == current.epoch || (who.generation < current.epoch && partitions.all(is_held_since)) {
            return Ok(());
        }
        Err(self.wrong_epoch(&who.member))
    }

    /// Checks a fetch. Administrators send neither a member id nor an epoch.
    pub(crate) fn check_fetch(&self, member: Option<&MemberId>, epoch: i32) -> Result<(), ErrorCode> {
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member.filter(|member| self.member(member).is_some()).ok_or(ErrorCode::UnknownMemberId)?;
        if self.current(member).epoch == epoch { Ok(()) } else { Err(self.wrong_epoch(member)) }
    }

    fn wrong_epoch(&self, member: &MemberId) -> ErrorCode {
        if self.is_classic(member) { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
    }
}
