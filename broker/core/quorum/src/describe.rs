//! The leader's view of the quorum, as plain values for the DescribeQuorum response.

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, Timestamp};

use crate::quorum::Quorum;
use crate::role::Role;
use crate::voters::ReplicaKey;

/// The leader's view of the quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// The leader: this node.
    pub leader: NodeId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// The high watermark; −1 before the first commit of the epoch.
    pub high_watermark: Offset,
    /// The voters.
    pub voters: Vec<ReplicaState>,
    /// The observers that have fetched within the last five minutes.
    pub observers: Vec<ReplicaState>,
}

/// The state of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaState {
    /// The replica.
    pub key: ReplicaKey,
    /// Its log end offset; −1 if unknown.
    pub log_end_offset: Offset,
    /// When it last fetched; −1 if never. For the leader, the current time.
    pub last_fetch: Timestamp,
    /// When it was last caught up; −1 if never. For the leader, the current time.
    pub last_caught_up: Timestamp,
}

impl Quorum {
    /// Returns the leader's view at this time, or `None` if this node is not the leader.
    pub fn describe(&self, now: Timestamp) -> Option<Description> {
        let Role::Leader(leader) = self.role() else { return None };
        let own = self.own_key();
        let state = |replica: &crate::role::Replica| ReplicaState {
            key: replica.key,
            log_end_offset: replica.end.unwrap_or(Offset::NONE),
            last_fetch: if replica.key.id == own.id { now } else { replica.last_fetch_wall },
            last_caught_up: if replica.key.id == own.id { now } else { replica.last_caught_up_wall },
        };
        let (voters, observers) = leader.replicas();
        Some(Description {
            leader: own.id,
            epoch: self.epoch(),
            high_watermark: leader.high_watermark().unwrap_or(Offset::NONE),
            voters: voters.map(state).collect(),
            observers: observers.map(state).collect(),
        })
    }
}
