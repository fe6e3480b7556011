//! The roles of a replica. Observer is not a separate role: an observer is an [`Unattached`] or a [`Follower`] that is
//! not a voter, and never stands for election.

mod candidate;
mod follower;
mod leader;
mod prospective;
mod resigned;
mod unattached;

pub use candidate::Candidate;
pub use follower::Follower;
pub use leader::Leader;
pub(crate) use leader::Replica;
pub use prospective::Prospective;
pub use resigned::Resigned;
pub use unattached::Unattached;

use ottla_vocabulary::{Instant, NodeId};

use crate::voters::ReplicaKey;

/// The role of a replica in its epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    /// Has no leader to follow.
    Unattached(Unattached),
    /// Runs a pre-vote.
    Prospective(Prospective),
    /// Stands for election.
    Candidate(Candidate),
    /// Leads.
    Leader(Leader),
    /// Follows a leader.
    Follower(Follower),
    /// Was the leader of this epoch and has resigned.
    Resigned(Resigned),
}

impl Role {
    /// Returns the role's name in Kafka's metric `current-state`.
    pub fn name(&self) -> &'static str {
        match self {
            Role::Unattached(Unattached { voted: None, .. }) => "unattached",
            Role::Unattached(_) => "unattached-voted",
            Role::Prospective(Prospective { voted: None, .. }) => "prospective",
            Role::Prospective(_) => "prospective-voted",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
            Role::Follower(_) => "follower",
            Role::Resigned(_) => "resigned",
        }
    }

    /// Returns the known leader, given this replica's id.
    pub(crate) fn leader(&self, own: NodeId) -> Option<NodeId> {
        match self {
            Role::Unattached(role) => role.leader,
            Role::Prospective(role) => role.leader,
            Role::Candidate(_) => None,
            Role::Leader(_) | Role::Resigned(_) => Some(own),
            Role::Follower(role) => Some(role.leader),
        }
    }

    /// Returns the vote in this epoch, given this replica's key.
    pub(crate) fn voted(&self, own: ReplicaKey) -> Option<ReplicaKey> {
        match self {
            Role::Unattached(role) => role.voted,
            Role::Prospective(role) => role.voted,
            Role::Candidate(_) => Some(own),
            Role::Leader(_) | Role::Resigned(_) => None,
            Role::Follower(role) => role.voted,
        }
    }

    /// Returns whether to vote for `candidate` in the current epoch. Pre-votes promise nothing, so they are granted
    /// more freely.
    pub(crate) fn may_grant(&self, candidate: ReplicaKey, log_is_up_to_date: bool, pre_vote: bool) -> bool {
        match self {
            Role::Unattached(Unattached { leader, voted, .. })
            | Role::Prospective(Prospective { leader, voted, .. }) => match (pre_vote, voted) {
                (true, _) => log_is_up_to_date,
                (false, Some(voted)) => voted.matches(&candidate),
                (false, None) => leader.is_none() && log_is_up_to_date,
            },
            Role::Candidate(_) | Role::Resigned(_) => pre_vote && log_is_up_to_date,
            Role::Follower(role) => pre_vote && !role.has_fetched && log_is_up_to_date,
            Role::Leader(_) => false,
        }
    }

    /// Returns the role's next deadline.
    pub(crate) fn next_timeout(&self, votes: bool) -> Option<Instant> {
        match self {
            Role::Unattached(role) => role.election_at,
            Role::Prospective(role) => Some(role.election_at),
            Role::Candidate(role) => Some(role.election_at),
            Role::Leader(role) => role.check_quorum_at.into_iter().chain(role.begin_epoch_at).min(),
            Role::Follower(role) => Some(role.fetch_by).filter(|_| votes),
            Role::Resigned(role) => Some(role.election_at),
        }
    }
}
