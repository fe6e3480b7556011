//! Checks the membership and epoch of offset commits and fetches in a consumer group.

use ottla_vocabulary::MemberId;
use ottla_wire::ErrorCode;

use super::change::MemberState;
use super::group::ConsumerGroup;
use super::topics::Cluster;
use crate::request::{OffsetCommit, Partition};

impl ConsumerGroup {
    /// Checks an OffsetCommit or a TxnOffsetCommit.
    ///
    /// A commit may race with the heartbeat that raises the member's epoch. So an older epoch is accepted for partitions that the member
    /// has held ever since that epoch (KIP-1251).
    ///
    /// Kafka accepts the current epoch for any partition. But a member that must revoke twice in a row stays in its epoch while the first
    /// partitions get new owners, and a late commit would overwrite theirs. So a member that is revoking commits only for its own
    /// partitions, and no member that is behind commits for those of others.
    pub(crate) fn check_commit(&self, cluster: &Cluster, request: &OffsetCommit) -> Result<(), ErrorCode> {
        let (who, knows_epochs) = (&request.who, request.knows_group_not_found);
        // Producers from before KIP-447 do not know the consumer's membership.
        let is_anonymous = who.generation == -1 && who.member.as_str().is_empty() && who.instance.is_none();
        if (who.generation < 0 && self.is_empty()) || (request.is_transactional && is_anonymous) {
            return Ok(());
        }
        let profile = self.members.get(&who.member).ok_or(ErrorCode::UnknownMemberId)?;
        if profile.classic.is_none() && !knows_epochs && !request.is_transactional {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let current = self.current(&who.member);
        let may_commit = |partition: &Partition| {
            let id = cluster.topic(partition.topic.as_str()).map(|topic| (topic.id, partition.partition));
            match id.and_then(|id| current.assigned.get(&id).or(current.revoking.get(&id))) {
                Some(since) => *since <= who.generation || who.generation == current.epoch,
                None if current.state == MemberState::Unrevoked => false,
                None => who.generation == current.epoch && !id.is_some_and(|id| self.is_held(&id)),
            }
        };
        let is_up_to_date = who.generation == current.epoch && current.epoch == self.target_epoch().epoch;
        if is_up_to_date || (who.generation <= current.epoch && request.offsets.iter().all(|(one, _)| may_commit(one)))
        {
            return Ok(());
        }
        Err(self.wrong_epoch(&who.member))
    }

    /// Checks a fetch. Administrators send neither a member id nor an epoch.
    pub(crate) fn check_fetch(&self, member: Option<&MemberId>, epoch: i32) -> Result<(), ErrorCode> {
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member.filter(|member| self.members.get(member).is_some()).ok_or(ErrorCode::UnknownMemberId)?;
        if self.current(member).epoch == epoch { Ok(()) } else { Err(self.wrong_epoch(member)) }
    }

    fn wrong_epoch(&self, member: &MemberId) -> ErrorCode {
        if self.is_classic(member) { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
    }
}
