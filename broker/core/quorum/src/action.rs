//! The actions that a replica of the quorum asks the shell to perform. The shell matches on them exhaustively.

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};

use crate::election::ElectionState;
use crate::event::{EpochState, Refusal, VoteAnswer};
use crate::log_view::{Continuity, LogEnd};
use crate::voters::{ReplicaKey, Voters};

/// An action. Actions must be performed in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Write and sync `quorum-state` before any of the following actions.
    Persist(ElectionState),
    /// Respond to the request that caused this step.
    Answer(Answer),
    /// Ask this voter for its vote.
    SendVote {
        /// The recipient.
        to: ReplicaKey,
        /// The epoch of the election. A pre-vote names the current one.
        epoch: LeaderEpoch,
        /// The end of our log.
        last: LogEnd,
        /// Whether this is a pre-vote, which only asks whether we could win.
        pre_vote: bool,
    },
    /// Tell this voter that we lead.
    SendBeginEpoch {
        /// The recipient.
        to: ReplicaKey,
        /// Our epoch.
        epoch: LeaderEpoch,
    },
    /// Tell this voter that we no longer lead.
    SendEndEpoch {
        /// The recipient.
        to: ReplicaKey,
        /// Our epoch.
        epoch: LeaderEpoch,
        /// The preferred successors, best first.
        successors: Vec<ReplicaKey>,
    },
    /// We are the leader: append the control batch that starts the epoch, sync it, and report [`crate::Event::Synced`].
    AppendEpochStart(EpochStart),
    /// The log is committed up to this offset.
    AdvanceHighWatermark(Offset),
    /// Truncate the log to this offset, because the leader does not have the later records. If one of them is
    /// committed, the quorum has lost data, and the replica must stop instead.
    Truncate(Offset),
    /// The leader has changed, or is now unknown. If this node was the leader, it drops its state.
    LeaderChanged(EpochState),
}

/// The content of the control batch with which a leader begins its epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EpochStart {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// All voters, for the LeaderChangeMessage.
    pub voters: Vec<NodeId>,
    /// The voters that voted for us, for the LeaderChangeMessage.
    pub granting: Vec<NodeId>,
    /// Set if the log has no voter set yet, or has an old address for us. A KRaftVersionRecord (version 1) and this
    /// VotersRecord then follow in the same batch.
    pub write_voters: Option<Voters>,
}

/// The response to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The response to Vote.
    Vote(VoteAnswer),
    /// The response to BeginEpoch and EndEpoch.
    Epoch(EpochState, Option<Refusal>),
    /// The response to a fetch: the high watermark and whether the logs agree, or an error.
    Fetch(EpochState, Result<(Option<Offset>, Continuity), Refusal>),
}
