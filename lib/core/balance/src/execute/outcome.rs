//! What one step of a job returns: the actions for the shell, the job's status, and events for people.

use core::fmt;

use ottla_vocabulary::{NodeId, TopicPartition};

use super::Progress;
use crate::{Bytes, Destination, Move, Obstacle, RequestError};

/// The result of one step. Store `progress` first, then apply `cancel`, `start` and `elect`.
///
/// An action that fails needs no handling: a later step notices, and retries a bounded number of times.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// The state to pass to the next step.
    pub progress: Progress,
    /// The state of the job.
    pub status: Status,
    /// The moves to cancel.
    pub cancel: Vec<Cancel>,
    /// The moves to start.
    pub start: Vec<Move>,
    /// The partitions that need a preferred leader election.
    pub elect: Vec<TopicPartition>,
    /// What happened to earlier moves since the last step.
    pub events: Vec<Event>,
    /// What cannot be done. It is empty if this step did not plan. `Done`, `Blocked` and `OverBudget` come with a plan.
    pub obstacles: Vec<Obstacle>,
    /// The number of partitions that someone else is moving. They count against the limits and are never cancelled.
    pub foreign_moves: usize,
}

/// The state of a job. In a final state, none of its moves are in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// Moves are starting or in flight.
    Moving,
    /// Work remains, and none may start now. Earlier moves may still be in flight.
    Waiting(Wait),
    /// The job was told to stop, and its last moves are finishing or being cancelled.
    Stopping,
    /// Final: nothing is left to do. Optional work may have met obstacles.
    Done,
    /// Final: the job stopped on request.
    Stopped,
    /// Final: the remaining moves exceed the budget, and need a new approval.
    OverBudget {
        /// The bytes of the remaining moves.
        bytes: u64,
    },
    /// Final: everything possible is done, and required work remains. [`Step::obstacles`] says why.
    Blocked,
    /// Final: the job waited for [`Limits::wait_max`](crate::Limits::wait_max).
    GaveUp(Wait),
    /// Final: the request is not valid, or no longer fits the cluster.
    Invalid(RequestError),
}

/// Why no move may start now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// A rolling restart is in progress.
    Roll,
    /// This running broker did not report its replicas.
    Silent(NodeId),
    /// This broker is down.
    BrokerDown(NodeId),
    /// This partition is below min ISR, so optional moves pause.
    UnderMinInSync(TopicPartition),
    /// This many moves that someone else started use up the concurrency limits.
    ForeignMoves(usize),
    /// A temporary obstacle holds up the remaining work.
    Obstacle(Obstacle),
}

/// The cancellation of a move. The old replicas never left, so no data is lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cancel {
    /// The partition.
    pub partition: TopicPartition,
    /// Whether to send AlterPartitionReassignments without replicas.
    pub is_reassignment: bool,
    /// The current directories of replicas that are moving within their broker. AlterReplicaLogDirs to the current
    /// directory cancels such a move.
    pub directories: Vec<Destination>,
    /// Why the move is cancelled.
    pub cause: Cause,
}

/// Why a move is cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The job is stopping.
    Stop,
    /// The move makes no progress.
    Stuck,
    /// This target broker is lost or leaving, has been down for too long, or has lost the target directory.
    TargetGone(NodeId),
}

/// Something that happened to one of the job's moves. Each is reported once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The move finished.
    Finished(TopicPartition),
    /// The move is being cancelled.
    Cancelled(TopicPartition, Cause),
    /// The move was rejected, or someone else cancelled or replaced it.
    Vanished(TopicPartition),
    /// The move should be cancelled and cannot be, because the partition needs its new replicas. It stays in Kafka,
    /// and counts as someone else's from now on.
    Abandoned(TopicPartition),
    /// A replica was dropped in order to be recreated, and the controller keeps rejecting the new one.
    LeftShort(TopicPartition),
}

impl Status {
    /// Returns whether the job has ended. The shell then removes its throttles.
    pub fn is_final(&self) -> bool {
        !matches!(self, Status::Moving | Status::Waiting(_) | Status::Stopping)
    }
}

impl Wait {
    /// Returns a short, stable name, for a metric's label.
    pub fn name(&self) -> &'static str {
        match self {
            Wait::Roll => "roll",
            Wait::Silent(_) => "silent_broker",
            Wait::BrokerDown(_) => "broker_down",
            Wait::UnderMinInSync(_) => "under_min_isr",
            Wait::ForeignMoves(_) => "foreign_moves",
            Wait::Obstacle(_) => "obstacle",
        }
    }
}

impl Event {
    /// Returns whether the event deserves a warning.
    pub fn is_warning(&self) -> bool {
        !matches!(self, Event::Finished(_) | Event::Cancelled(_, Cause::Stop))
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Status::Moving => f.write_str("moving replicas"),
            Status::Waiting(wait) => write!(f, "waiting, because {wait}"),
            Status::Stopping => f.write_str("stopping; the last moves are finishing or being cancelled"),
            Status::Done => f.write_str("done"),
            Status::Stopped => f.write_str("stopped"),
            Status::OverBudget { bytes } => write!(f, "the byte budget is used up, and {} remain", Bytes(*bytes)),
            Status::Blocked => f.write_str("the remaining replicas cannot move"),
            Status::GaveUp(wait) => write!(f, "gave up waiting, because {wait}"),
            Status::Invalid(error) => error.fmt(f),
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::Roll => f.write_str("a rolling restart is in progress"),
            Wait::Silent(id) => write!(f, "broker {id} did not report its replicas"),
            Wait::BrokerDown(id) => write!(f, "broker {id} is down"),
            Wait::UnderMinInSync(partition) => write!(f, "{partition} is below min.insync.replicas"),
            Wait::ForeignMoves(count) => write!(f, "{count} move(s) that someone else started are in progress"),
            Wait::Obstacle(obstacle) => obstacle.fmt(f),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Stop => f.write_str("the job is stopping"),
            Cause::Stuck => f.write_str("it makes no progress"),
            Cause::TargetGone(id) => write!(f, "broker {id} can no longer take the replica"),
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Finished(partition) => write!(f, "the move of {partition} finished"),
            Event::Cancelled(partition, cause) => write!(f, "the move of {partition} is cancelled, because {cause}"),
            Event::Vanished(partition) => {
                write!(f, "the move of {partition} was rejected, or someone else changed it; the others continue")
            }
            Event::Abandoned(partition) => write!(
                f,
                "the move of {partition} cannot finish, and cancelling it would leave too few replicas in sync; it \
                 continues when its brokers are back, and is replaced when they are given up"
            ),
            Event::LeftShort(partition) => write!(
                f,
                "the replica of {partition} in a failed log directory was dropped, and its broker takes no new one; \
                 reassign the partition to restore its replication factor"
            ),
        }
    }
}
