//! The events that a replica of the quorum handles.

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};

use crate::log_view::LogEnd;
use crate::voters::{ReplicaKey, Voters};

/// An event. Every request is answered immediately by an [`crate::Action::Answer`] of the same kind.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// Time has passed, so the deadline from [`crate::Quorum::next_timeout`] may be due.
    Time,
    /// The local log is durable up to an offset, after an append by the leader or of fetched records.
    Synced {
        /// The end of the synced records.
        end: Offset,
    },
    /// The latest voter set in the log, or in a loaded snapshot, has changed.
    VotersChanged(Voters),
    /// Another replica asks for this one's vote.
    VoteRequest(VoteRequest),
    /// A voter responded to our vote request.
    VoteAnswer {
        /// The voter.
        from: NodeId,
        /// Its response.
        answer: VoteAnswer,
    },
    /// A new leader announces itself.
    BeginEpochRequest {
        /// The leader.
        leader: NodeId,
        /// Its epoch.
        epoch: LeaderEpoch,
        /// The intended recipient, if the request names one.
        voter: Option<ReplicaKey>,
    },
    /// A leader resigns.
    EndEpochRequest {
        /// The leader.
        leader: NodeId,
        /// Its epoch.
        epoch: LeaderEpoch,
        /// Its preferred successors, best first.
        successors: Vec<ReplicaKey>,
    },
    /// A voter responded to our BeginEpoch or EndEpoch.
    EpochAnswer {
        /// The epoch and leader that it knows.
        epoch_state: EpochState,
        /// The error, if it refused.
        refusal: Option<Refusal>,
    },
    /// A replica asks for records.
    FetchRequest(FetchRequest),
    /// A replica asks for a chunk of a snapshot, which shows that it is alive. This event has no answer.
    SnapshotRequest {
        /// The replica.
        replica: ReplicaKey,
    },
    /// The presumed leader responded to our fetch. The shell appends any records itself, and then reports
    /// [`Event::Synced`].
    FetchAnswer(FetchAnswer),
    /// The leader's process seems to be gone: its connections are closed, and it accepts no new ones.
    LeaderLost,
    /// This node is shutting down and should hand over its leadership.
    Resign,
}

/// A replica asks to be elected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VoteRequest {
    /// The candidate.
    pub candidate: ReplicaKey,
    /// The intended recipient, if the request names one.
    pub voter: Option<ReplicaKey>,
    /// The epoch that the candidate wants to lead or, with `pre_vote`, its current epoch.
    pub epoch: LeaderEpoch,
    /// The end of its log.
    pub last: LogEnd,
    /// Only asks whether it could win (KIP-996), so that a node that was partitioned does not depose a working leader.
    pub pre_vote: bool,
}

/// The epoch and leader that a replica knows. Every response contains them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EpochState {
    /// The highest epoch it has seen.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch.
    pub leader: Option<NodeId>,
}

/// The response to a [`VoteRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VoteAnswer {
    /// The epoch and leader that the voter knows.
    pub epoch_state: EpochState,
    /// Whether it granted its vote.
    pub granted: bool,
    /// The error, if the request was invalid.
    pub refusal: Option<Refusal>,
}

/// A replica's request for records, which also reports its log end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FetchRequest {
    /// The replica. A negative id denotes a plain reader, which is not tracked.
    pub replica: ReplicaKey,
    /// Its current epoch.
    pub epoch: LeaderEpoch,
    /// The end of its log.
    pub offset: Offset,
    /// The epoch of its last record.
    pub last_epoch: LeaderEpoch,
}

/// The response to a fetch, without the records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FetchAnswer {
    /// The epoch and leader that the responder knows.
    pub epoch_state: EpochState,
    /// The error, if the fetch failed.
    pub refusal: Option<Refusal>,
    /// The leader's high watermark.
    pub high_watermark: Option<Offset>,
    /// Where our log diverges from the leader's.
    pub diverging: Option<LogEnd>,
}

/// Why a request is refused. The variants are the Kafka error codes that the quorum's own rules produce.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The request has a stale epoch.
    FencedLeaderEpoch,
    /// The request has an epoch that is not known here yet.
    UnknownLeaderEpoch,
    /// This replica is not the leader.
    NotLeaderOrFollower,
    /// The request has impossible values.
    InvalidRequest,
    /// The request was for another replica.
    InvalidVoterKey,
    /// Any other error code in a response.
    Other(i16),
}

impl Refusal {
    /// Returns Kafka's error code.
    pub fn code(self) -> i16 {
        match self {
            Refusal::FencedLeaderEpoch => 74,
            Refusal::UnknownLeaderEpoch => 75,
            Refusal::NotLeaderOrFollower => 6,
            Refusal::InvalidRequest => 42,
            Refusal::InvalidVoterKey => 125,
            Refusal::Other(code) => code,
        }
    }

    /// Converts Kafka's error code. Returns `None` for 0.
    pub fn of_code(code: i16) -> Option<Refusal> {
        let known = [
            Refusal::FencedLeaderEpoch,
            Refusal::UnknownLeaderEpoch,
            Refusal::NotLeaderOrFollower,
            Refusal::InvalidRequest,
            Refusal::InvalidVoterKey,
        ];
        let known = known.into_iter().find(|known| known.code() == code);
        known.or((code != 0).then_some(Refusal::Other(code)))
    }
}
