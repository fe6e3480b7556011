//! A replica without a leader to follow. It knows an epoch, perhaps also its leader's id, and waits to hear from a
//! leader.

use ottla_vocabulary::{Instant, NodeId};

use crate::voters::ReplicaKey;

/// The state of an unattached replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Unattached {
    /// The leader, if it is known but cannot be followed.
    pub leader: Option<NodeId>,
    /// Its vote in this epoch.
    pub voted: Option<ReplicaKey>,
    /// When it stands for election; an observer never does.
    pub(crate) election_at: Option<Instant>,
}
