//! ConsumerGroupDescribe: the epochs of a consumer group, and its members with their current and target assignments.

use ottla_vocabulary::{GroupId, MemberId};

use super::change::{Partitions, Profile};
use super::group::State;
use super::request::Refusal;
use crate::assignor::Assignor;
use crate::shard::Shard;

/// A consumer group in detail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// Its state.
    pub state: State,
    /// The group epoch.
    pub epoch: i32,
    /// The assignment epoch.
    pub target_epoch: i32,
    /// The assignor in use.
    pub assignor: Assignor,
    /// Its members.
    pub members: Vec<DescribedMember>,
}

/// A member in detail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedMember {
    /// Its id.
    pub member: MemberId,
    /// The member epoch.
    pub epoch: i32,
    /// Its identity and subscription.
    pub profile: Profile,
    /// Its partitions, including those that it has yet to revoke.
    pub assignment: Partitions,
    /// Its part of the target assignment.
    pub target: Partitions,
}

impl<To> Shard<To> {
    pub(crate) fn describe_consumer_group(&self, id: &GroupId) -> Result<Description, Refusal> {
        let group = self.consumers.get(id).ok_or_else(|| self.not_found("consumer", id))?;
        let members = group.members.iter().map(|(member, profile)| DescribedMember {
            member: member.clone(),
            epoch: group.current(member).epoch,
            profile: profile.clone(),
            assignment: group.current(member).held().collect(),
            target: group.target(member).clone(),
        });
        Ok(Description {
            state: group.state(),
            epoch: group.epoch().epoch,
            target_epoch: group.target_epoch().epoch,
            assignor: group.assignor(&self.settings.consumer),
            members: members.collect(),
        })
    }
}
