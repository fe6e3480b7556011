//! A voter that stands for election: it has voted for itself in a new epoch and requests the votes of the others.

use ottla_vocabulary::Instant;

use crate::election::Votes;

/// The state of a candidate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// The votes so far.
    pub votes: Votes,
    /// When it tries again. It waits even after losing, so that two candidates do not keep splitting the vote.
    pub(crate) election_at: Instant,
}
