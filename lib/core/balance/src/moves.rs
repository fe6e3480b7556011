//! A plan: its moves with their reasons, and the obstacles to what it leaves undone. All of them print as sentences.

use core::fmt;

use ottla_vocabulary::{NodeId, TopicPartition};

use crate::request::list;
use crate::{FullDirectory, Report, Skew};

/// Everything that a request needs done.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// At most one move for each partition, the most urgent first. Any subset is safe, in any order.
    pub moves: Vec<Move>,
    /// What cannot be done. An obstacle never holds up other partitions.
    pub obstacles: Vec<Obstacle>,
    /// The totals, and the load before and after.
    pub report: Report,
}

/// The change of one partition.
///
/// To apply it, send AlterReplicaLogDirs for `directories`, then AlterPartitionReassignments if `to` differs from
/// `from`. A later [`step`](crate::step) asks for the election of the new preferred leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas now, or the target of the reassignment that this move replaces. A replica that is recreated on its
    /// broker is missing, and [`step`](crate::step) drops it first.
    pub from: Vec<NodeId>,
    /// Its replicas afterwards, the preferred leader first.
    pub to: Vec<NodeId>,
    /// The directories of replicas that move within their broker, or to a broker that has several.
    pub directories: Vec<Destination>,
    /// The bytes to copy between brokers.
    pub bytes: u64,
    /// The bytes to copy within brokers.
    pub directory_bytes: u64,
    /// The most urgent reason for the move.
    pub reason: Reason,
}

/// The directory that a replica belongs in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    /// The replica's broker. If it does not have the replica yet, it responds with an error and remembers the path.
    pub broker: NodeId,
    /// The path of the directory.
    pub path: String,
}

/// The most expensive part of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveKind {
    /// The set of brokers changes.
    Replicas,
    /// A replica moves between directories of its broker.
    Directories,
    /// Only the leader or the order of replicas changes.
    Leader,
}

/// Why a partition moves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// A replica was on this lost broker.
    BrokerLost(NodeId),
    /// A replica was in a failed directory of this broker.
    DirectoryLost(NodeId),
    /// A replica is on this leaving broker.
    BrokerLeaving(NodeId),
    /// A replica is in a leaving directory of this broker.
    DirectoryLeaving(NodeId),
    /// The replication factor changes to this value.
    ReplicationFactor(usize),
    /// A cancelled move has left the replicas in another order.
    Cancellation,
    /// A replica is in a full directory.
    DirectoryFull(FullDirectory),
    /// This rack has more replicas of the partition than necessary.
    SharedRack(String),
    /// A broker is too far from its share.
    Uneven(Skew),
    /// This broker has too many replicas of the partition's topic.
    TopicCrowded(NodeId),
    /// The move offsets a side effect of other moves, as in a swap.
    Exchange,
    /// The directories of this broker are unevenly filled.
    UnevenDirectories(NodeId),
    /// This preferred leader is in sync and does not lead.
    PreferredLeader(NodeId),
}

/// Something that a request needs and a plan cannot do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// A partition cannot change as required.
    Partition {
        /// The partition.
        partition: TopicPartition,
        /// Why it should change.
        reason: Reason,
        /// Why it cannot.
        problem: Problem,
    },
    /// A directory stays full, because its replicas fit nowhere else or cannot move.
    StillFull(FullDirectory),
    /// This broker is down, and the request needs it.
    BrokerDown(NodeId),
    /// Moves were left out, because they exceed [`Request::bytes_max`](crate::Request::bytes_max).
    OverBudget {
        /// The number of moves.
        moves: usize,
        /// Their bytes.
        bytes: u64,
    },
}

/// Why a partition cannot change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// It has no leader to copy from.
    NoLeader,
    /// It needs more brokers than take replicas.
    TooFewBrokers {
        /// The replication factor.
        needed: usize,
        /// The number of brokers that take or keep its replicas.
        available: usize,
    },
    /// The suitable brokers are down. The value is one of them.
    BrokerDown(NodeId),
    /// It has a replica on this cordoned broker, and controllers reject assignments that name such a broker.
    Cordoned(NodeId),
    /// No suitable broker or directory has room for a replica of this many bytes.
    NoRoom(u64),
    /// The change would shrink its ISR below the minimum.
    TooFewInSync,
    /// Another move of it is in progress.
    Moving,
    /// It moved or failed to move a short time ago.
    Resting,
    /// Its moves have failed repeatedly.
    Failing,
}

/// A number of bytes that prints with a binary unit, such as `1.5 GiB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bytes(pub u64);

impl Move {
    /// Creates a move that copies nothing.
    pub(crate) fn reassignment(partition: TopicPartition, from: Vec<NodeId>, to: Vec<NodeId>, reason: Reason) -> Move {
        Move { partition, from, to, directories: Vec::new(), bytes: 0, directory_bytes: 0, reason }
    }

    /// Returns the most expensive part of the move.
    pub fn kind(&self) -> MoveKind {
        if self.added().chain(self.removed()).next().is_some() {
            MoveKind::Replicas
        } else if self.directories.is_empty() {
            MoveKind::Leader
        } else {
            MoveKind::Directories
        }
    }

    /// Iterates over the brokers that gain a replica.
    pub fn added(&self) -> impl Iterator<Item = NodeId> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    /// Iterates over the brokers that lose a replica.
    pub fn removed(&self) -> impl Iterator<Item = NodeId> {
        self.from.iter().copied().filter(|id| !self.to.contains(id))
    }

    /// Iterates over the replicas that move within their broker.
    pub fn relocated(&self) -> impl Iterator<Item = &Destination> {
        self.directories.iter().filter(|destination| self.from.contains(&destination.broker))
    }

    /// Returns the bytes to copy, between and within brokers.
    pub fn total_bytes(&self) -> u64 {
        self.bytes + self.directory_bytes
    }
}

impl Reason {
    /// Returns whether the move is needed for safety or was explicitly requested. Such moves ignore rests, and go on
    /// while other partitions are below min ISR.
    pub fn is_required(&self) -> bool {
        self.urgency() <= 3
    }

    /// Returns the rank of the reason, 0 for the most urgent.
    pub(crate) fn urgency(&self) -> u8 {
        match self {
            Reason::BrokerLost(_) | Reason::DirectoryLost(_) => 0,
            Reason::DirectoryFull(_) => 1,
            Reason::BrokerLeaving(_) | Reason::DirectoryLeaving(_) => 2,
            Reason::ReplicationFactor(_) | Reason::Cancellation => 3,
            Reason::SharedRack(_) => 4,
            Reason::Uneven(_) | Reason::TopicCrowded(_) | Reason::Exchange => 5,
            Reason::UnevenDirectories(_) | Reason::PreferredLeader(_) => 5,
        }
    }
}

impl Obstacle {
    /// Returns whether the obstacle may go away without anyone's help.
    pub fn is_temporary(&self) -> bool {
        match self {
            Obstacle::Partition { problem, .. } => !matches!(
                problem,
                Problem::TooFewBrokers { .. } | Problem::Cordoned(_) | Problem::NoRoom(_) | Problem::Failing
            ),
            Obstacle::BrokerDown(_) => true,
            Obstacle::StillFull(_) | Obstacle::OverBudget { .. } => false,
        }
    }
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: [{}]", self.partition, list(&self.from))?;
        if self.from != self.to {
            write!(f, " -> [{}]", list(&self.to))?;
        }
        for Destination { broker, path } in &self.directories {
            write!(f, ", {path} on broker {broker}")?;
        }
        if self.kind() != MoveKind::Leader {
            write!(f, ", {}", Bytes(self.total_bytes()))?;
        }
        write!(f, ", because {}", self.reason)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::BrokerLost(id) => write!(f, "broker {id} is lost"),
            Reason::DirectoryLost(id) => write!(f, "a log directory of broker {id} has failed"),
            Reason::BrokerLeaving(id) => write!(f, "broker {id} is being removed"),
            Reason::DirectoryLeaving(id) => write!(f, "a log directory of broker {id} is being removed"),
            Reason::ReplicationFactor(factor) => write!(f, "the replication factor changes to {factor}"),
            Reason::Cancellation => f.write_str("a cancelled move has changed the order of its replicas"),
            Reason::DirectoryFull(directory) => directory.fmt(f),
            Reason::SharedRack(rack) => write!(f, "rack {rack} has more of its replicas than necessary"),
            Reason::Uneven(skew) => skew.fmt(f),
            Reason::TopicCrowded(id) => write!(f, "broker {id} has too many replicas of this topic"),
            Reason::Exchange => f.write_str("it offsets the load that other moves shift"),
            Reason::UnevenDirectories(id) => write!(f, "the log directories of broker {id} are unevenly filled"),
            Reason::PreferredLeader(id) => write!(f, "its preferred leader, broker {id}, does not lead"),
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Partition { partition, reason, problem } => {
                write!(f, "{partition} should move because {reason}, but {problem}")
            }
            Obstacle::StillFull(directory) => {
                write!(f, "{directory}, and no more of its replicas can move; add disk space or brokers")
            }
            Obstacle::BrokerDown(id) => write!(f, "broker {id} is down"),
            Obstacle::OverBudget { moves, bytes } => {
                write!(f, "{moves} more move(s) with {} exceed the byte budget", Bytes(*bytes))
            }
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Problem::NoLeader => f.write_str("it has no leader to copy from; start a broker that has its data"),
            Problem::TooFewBrokers { needed, available } => write!(
                f,
                "it needs {needed} brokers for its replicas (got {available}); add brokers, or lower the replication \
                 factor"
            ),
            Problem::BrokerDown(id) => write!(f, "it needs broker {id}, which is down"),
            Problem::Cordoned(id) => write!(f, "it has a replica on broker {id}, which is cordoned"),
            Problem::NoRoom(bytes) => {
                write!(f, "no suitable broker or directory has room for its {}; add disk space", Bytes(*bytes))
            }
            Problem::TooFewInSync => f.write_str("too few of the remaining replicas are in sync"),
            Problem::Moving => f.write_str("another move of it is in progress"),
            Problem::Resting => f.write_str("its last move was too recent"),
            Problem::Failing => f.write_str("its moves have failed repeatedly; check the logs of its brokers"),
        }
    }
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.max(1).ilog2() / 10 {
            0 => write!(f, "{} B", self.0),
            power => {
                let unit = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"][power as usize - 1];
                write!(f, "{:.1} {unit}", self.0 as f64 / (1u64 << (10 * power)) as f64)
            }
        }
    }
}
