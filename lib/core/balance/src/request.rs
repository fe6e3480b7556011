//! What a plan should achieve and within which limits, and the errors for requests that cannot be planned.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Duration, NodeId, TopicName};

use crate::{BrokerState, Dimension, Goal, Goals, World};

/// A request for a plan. A job passes the same request to every [`step`](crate::step).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// The kind of work.
    pub mode: Mode,
    /// What [`Mode::Full`], [`Mode::AddBrokers`] and [`Mode::Leaders`] improve.
    pub goals: Goals,
    /// The topics that stay where they are, unless their broker or directory must be emptied.
    pub excluded_topics: BTreeSet<TopicName>,
    /// New replication factors, which apply in every mode. Unknown topics are skipped, because they may have been
    /// deleted since.
    pub replication_factors: BTreeMap<TopicName, usize>,
    /// The order of equally urgent moves. Later strategies break the ties of earlier ones.
    pub strategies: Vec<Strategy>,
    /// The byte budget of the whole job, between and within brokers. See [`Report::budget`](crate::Report::budget).
    pub bytes_max: Option<u64>,
    /// Thresholds, concurrency and timeouts.
    pub limits: Limits,
}

/// The kind of work that a plan does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Does the work of [`Mode::Evacuate`], then pursues all goals.
    #[default]
    Full,
    /// Moves replicas to these brokers only, until they have their share.
    AddBrokers(BTreeSet<NodeId>),
    /// Empties these brokers, and moves nothing else. They may be down or unregistered.
    RemoveBrokers(BTreeSet<NodeId>),
    /// Empties these directories, given by broker and path, into the other directories of their brokers.
    RemoveDisks(BTreeSet<(NodeId, String)>),
    /// Empties the brokers and directories that the world marks as leaving or lost, and moves nothing else.
    Evacuate,
    /// Balances the directories within each broker.
    Disks,
    /// Changes leaders only, which copies no data.
    Leaders,
    /// Repairs partitions that have more replicas in one rack than necessary.
    Racks,
    /// Brings directories down to [`Limits::disk_relieved_percent`], with few bytes.
    FullDirectories,
    /// Applies [`Request::replication_factors`], and moves nothing else.
    ReplicationFactor,
}

/// One of Cruise Control's replica movement strategies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Keeps the planner's order.
    Base,
    /// Moves small partitions first.
    PrioritizeSmall,
    /// Moves large partitions first.
    PrioritizeLarge,
    /// Moves under-replicated partitions last.
    PostponeUnderReplicated,
    /// Moves partitions first that miss a replica and are at or below min ISR.
    PrioritizeMinInSync,
}

/// Thresholds, concurrency and timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// A plan brings every broker within this distance of its share, for each [`Dimension`]. Default: 10.
    pub balanced_percent: [u32; Dimension::ALL.len()],
    /// An assessment reports brokers beyond this distance of their share, for each [`Dimension`]. Default: 20.
    pub skewed_percent: [u32; Dimension::ALL.len()],
    /// A directory is full above this usage, and no optional move fills it further. Default: 80.
    pub disk_full_percent: u32,
    /// The usage that a full directory is brought down to. Default: 75.
    pub disk_relieved_percent: u32,
    /// The usage up to which an evacuation may fill a directory. Default: 90.
    pub disk_evacuation_percent: u32,
    /// The number of replicas at which a broker takes no more. Default: 10,000.
    pub replicas_per_broker: usize,
    /// Concurrent moves into or out of one broker. Default: 5.
    pub moves_per_broker: usize,
    /// Concurrent moves between brokers in the cluster. Default: 50.
    pub moves_per_cluster: usize,
    /// Concurrent moves between the directories of one broker. Default: 2.
    pub directory_moves_per_broker: usize,
    /// Concurrent leader changes. Default: 1,000.
    pub leader_moves: usize,
    /// When a job stops, moves that have copied this much finish, and the others are cancelled. Default: 90.
    pub finish_percent: u32,
    /// A move that copies nothing for this long is cancelled. Default: 5 minutes.
    pub stuck_after: Duration,
    /// The time between two optional moves of one partition. Default: 1 hour.
    pub rest: Duration,
    /// A job gives up after waiting this long with nothing in flight. Default: 2 hours.
    pub wait_max: Duration,
}

/// Why a request cannot be planned. A message starts with the field's name in a KafkaRebalance, if it has one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// A goal name is unknown.
    #[error("goals: unknown goal \"{0}\"; use one of {all}", all = list(Goal::ALL))]
    UnknownGoal(String),
    /// A strategy name is unknown.
    #[error("replicaMovementStrategies: unknown strategy \"{0}\"; use one of {all}", all = list(Strategy::ALL))]
    UnknownStrategy(String),
    /// A mode that needs brokers has none.
    #[error("brokers: this mode needs at least one broker (got none); list the ids of the brokers")]
    NoBrokers,
    /// [`Mode::RemoveDisks`] has no directories.
    #[error("moveReplicasOffVolumes: this mode needs at least one volume (got none); list the volumes to empty")]
    NoDirectories,
    /// A broker to fill is not registered.
    #[error("brokers: broker {0} is not registered; start it, or remove it from the list")]
    UnknownBroker(NodeId),
    /// A broker to fill takes no replicas.
    #[error("brokers: broker {0} is cordoned, leaving or lost, so it takes no replicas; remove it from the list")]
    ClosedBroker(NodeId),
    /// A directory to empty does not exist.
    #[error("moveReplicasOffVolumes: broker {0} has no log directory {1}; check the broker and volume ids")]
    UnknownDirectory(NodeId, String),
    /// A replication factor is 0.
    #[error("replicas: topic {0} needs at least 1 replica (got 0)")]
    NoReplicas(TopicName),
    /// A limit is out of range.
    #[error("{name}: must be {rule} (got {value}); correct it, or leave it out for the default")]
    Limit {
        /// The name of the limit.
        name: &'static str,
        /// The valid range.
        rule: &'static str,
        /// The value found.
        value: usize,
    },
}

impl Request {
    /// Creates a request with the default goals and limits.
    pub fn new(mode: Mode) -> Request {
        Request { mode, ..Request::default() }
    }

    /// Checks the request against a cluster.
    ///
    /// # Errors
    /// The first problem found.
    pub fn validate(&self, world: &World) -> Result<(), RequestError> {
        self.limits.validate()?;
        if let Some((topic, _)) = self.replication_factors.iter().find(|(_, factor)| **factor == 0) {
            return Err(RequestError::NoReplicas(topic.clone()));
        }
        match &self.mode {
            Mode::AddBrokers(ids) | Mode::RemoveBrokers(ids) if ids.is_empty() => Err(RequestError::NoBrokers),
            Mode::RemoveDisks(directories) if directories.is_empty() => Err(RequestError::NoDirectories),
            Mode::AddBrokers(ids) => ids.iter().try_for_each(|id| match world.broker(*id) {
                None => Err(RequestError::UnknownBroker(*id)),
                Some(broker) if broker.state != BrokerState::Active => Err(RequestError::ClosedBroker(*id)),
                Some(_) => Ok(()),
            }),
            Mode::RemoveDisks(directories) => directories.iter().try_for_each(|(id, path)| {
                // A broker that is down cannot list its directories.
                let is_known = world.broker(*id).is_some_and(|b| b.is_fenced || b.directory_index(path).is_some());
                if is_known { Ok(()) } else { Err(RequestError::UnknownDirectory(*id, path.clone())) }
            }),
            _ => Ok(()),
        }
    }
}

impl Strategy {
    /// All strategies.
    pub const ALL: [Strategy; 5] = {
        use Strategy::*;
        [Base, PrioritizeSmall, PrioritizeLarge, PostponeUnderReplicated, PrioritizeMinInSync]
    };

    /// Parses Cruise Control's name for a strategy, with or without its Java package.
    ///
    /// # Errors
    /// [`RequestError::UnknownStrategy`], which lists the valid names.
    pub fn parse(name: &str) -> Result<Strategy, RequestError> {
        let short = name.rsplit('.').next().unwrap_or(name).trim();
        let found = Strategy::ALL.into_iter().find(|strategy| strategy.to_string().eq_ignore_ascii_case(short));
        found.ok_or_else(|| RequestError::UnknownStrategy(name.to_owned()))
    }
}

impl fmt::Display for Strategy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Strategy::Base => "BaseReplicaMovementStrategy",
            Strategy::PrioritizeSmall => "PrioritizeSmallReplicaMovementStrategy",
            Strategy::PrioritizeLarge => "PrioritizeLargeReplicaMovementStrategy",
            Strategy::PostponeUnderReplicated => "PostponeUrpReplicaMovementStrategy",
            Strategy::PrioritizeMinInSync => "PrioritizeMinIsrWithOfflineReplicasStrategy",
        })
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            balanced_percent: [10; _],
            skewed_percent: [20; _],
            disk_full_percent: 80,
            disk_relieved_percent: 75,
            disk_evacuation_percent: 90,
            replicas_per_broker: 10_000,
            moves_per_broker: 5,
            moves_per_cluster: 50,
            directory_moves_per_broker: 2,
            leader_moves: 1000,
            finish_percent: 90,
            stuck_after: Duration::from_secs(5 * 60),
            rest: Duration::from_secs(60 * 60),
            wait_max: Duration::from_secs(2 * 60 * 60),
        }
    }
}

impl Limits {
    fn validate(&self) -> Result<(), RequestError> {
        let counts = [
            ("concurrentPartitionMovementsPerBroker", self.moves_per_broker),
            ("concurrentIntraBrokerPartitionMovements", self.directory_moves_per_broker),
            ("concurrentLeaderMovements", self.leader_moves),
            ("concurrent moves in the cluster", self.moves_per_cluster),
            ("replicas per broker", self.replicas_per_broker),
        ];
        if let Some((name, value)) = counts.into_iter().find(|(_, value)| *value == 0) {
            return Err(RequestError::Limit { name, rule: "at least 1", value });
        }
        let (relieved, full) = (self.disk_relieved_percent, self.disk_full_percent);
        let percents = [
            ("disk usage of a full directory", "from 1 to 100 percent", full, 1..=100),
            ("disk usage after relief", "at most that of a full directory", relieved, 0..=full),
            (
                "disk usage during an evacuation",
                "from that of a full directory to 100 percent",
                self.disk_evacuation_percent,
                full..=100,
            ),
        ];
        match percents.into_iter().find(|(_, _, value, range)| !range.contains(value)) {
            Some((name, rule, value, _)) => Err(RequestError::Limit { name, rule, value: value as usize }),
            None => Ok(()),
        }
    }
}

/// Joins items with commas.
pub(crate) fn list(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
