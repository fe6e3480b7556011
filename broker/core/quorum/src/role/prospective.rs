//! A voter that runs a pre-vote before it disrupts the quorum with a new epoch (KIP-996).

use ottla_vocabulary::{Instant, NodeId};

use crate::election::Votes;
use crate::voters::ReplicaKey;

/// The state of a prospective candidate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Prospective {
    /// The leader that it lost contact with.
    pub leader: Option<NodeId>,
    /// Its vote in this epoch.
    pub voted: Option<ReplicaKey>,
    /// The pre-votes so far.
    pub votes: Votes,
    /// When it gives up.
    pub(crate) election_at: Instant,
}
