//! The dimensions of load, and Cruise Control's goal names as switches for them.
//!
//! Goals select what a plan improves. Their order has no meaning, and no selection lets a move break a placement rule.

use core::fmt;

use crate::RequestError;

/// A quantity that is spread over brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dimension {
    /// The bytes of all replicas.
    Disk,
    /// Inbound bytes per second, from producers and leaders.
    BytesIn,
    /// Outbound bytes per second, to consumers and followers.
    BytesOut,
    /// CPU time.
    Cpu,
    /// The number of replicas.
    Replicas,
    /// The number of preferred leaders.
    Leaders,
    /// Inbound bytes per second from producers.
    LeaderBytesIn,
}

/// One of Cruise Control's goals. Its name is the variant's name followed by `Goal`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    /// Repairs partitions that have more replicas in one rack than necessary.
    RackAware,
    /// The same as [`Goal::RackAware`], which already handles more replicas than racks.
    RackAwareDistribution,
    /// Not supported.
    MinTopicLeadersPerBroker,
    /// Keeps brokers within [`Limits::replicas_per_broker`](crate::Limits::replicas_per_broker).
    ReplicaCapacity,
    /// Relieves full directories.
    DiskCapacity,
    /// Keeps inbound traffic within 80% of a known capacity.
    NetworkInboundCapacity,
    /// Keeps outbound traffic within 80% of a known capacity.
    NetworkOutboundCapacity,
    /// Keeps CPU time within 70% of a known capacity.
    CpuCapacity,
    /// Balances [`Dimension::Replicas`].
    ReplicaDistribution,
    /// Not supported.
    PotentialNwOut,
    /// Balances [`Dimension::Disk`].
    DiskUsageDistribution,
    /// Balances [`Dimension::BytesIn`].
    NetworkInboundUsageDistribution,
    /// Balances [`Dimension::BytesOut`].
    NetworkOutboundUsageDistribution,
    /// Balances [`Dimension::Cpu`].
    CpuUsageDistribution,
    /// Spreads the replicas of each topic.
    TopicReplicaDistribution,
    /// Balances [`Dimension::Leaders`].
    LeaderReplicaDistribution,
    /// Balances [`Dimension::LeaderBytesIn`].
    LeaderBytesInDistribution,
    /// Returns leadership to preferred leaders.
    PreferredLeaderElection,
    /// Not supported.
    BrokerSetAware,
    /// Relieves full directories within their broker.
    IntraBrokerDiskCapacity,
    /// Balances the directories of each broker.
    IntraBrokerDiskUsageDistribution,
}

/// A set of goals. The default has all supported goals except the two that work within a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Goals(u32);

impl Dimension {
    /// All dimensions, in the order of declaration.
    pub const ALL: [Dimension; 7] = {
        use Dimension::*;
        [Disk, BytesIn, BytesOut, Cpu, Replicas, Leaders, LeaderBytesIn]
    };

    /// Returns a short, stable name, for a metric's label.
    pub fn name(self) -> &'static str {
        ["disk", "bytes_in", "bytes_out", "cpu", "replicas", "leaders", "leader_bytes_in"][self as usize]
    }

    /// Returns the goal that balances this dimension.
    pub fn goal(self) -> Goal {
        match self {
            Dimension::Disk => Goal::DiskUsageDistribution,
            Dimension::BytesIn => Goal::NetworkInboundUsageDistribution,
            Dimension::BytesOut => Goal::NetworkOutboundUsageDistribution,
            Dimension::Cpu => Goal::CpuUsageDistribution,
            Dimension::Replicas => Goal::ReplicaDistribution,
            Dimension::Leaders => Goal::LeaderReplicaDistribution,
            Dimension::LeaderBytesIn => Goal::LeaderBytesInDistribution,
        }
    }
}

impl Goal {
    /// All goals, in Cruise Control's order.
    pub const ALL: [Goal; 21] = {
        use Goal::*;
        [
            RackAware,
            RackAwareDistribution,
            MinTopicLeadersPerBroker,
            ReplicaCapacity,
            DiskCapacity,
            NetworkInboundCapacity,
            NetworkOutboundCapacity,
            CpuCapacity,
            ReplicaDistribution,
            PotentialNwOut,
            DiskUsageDistribution,
            NetworkInboundUsageDistribution,
            NetworkOutboundUsageDistribution,
            CpuUsageDistribution,
            TopicReplicaDistribution,
            LeaderReplicaDistribution,
            LeaderBytesInDistribution,
            PreferredLeaderElection,
            BrokerSetAware,
            IntraBrokerDiskCapacity,
            IntraBrokerDiskUsageDistribution,
        ]
    };

    /// Parses a name such as `RackAwareGoal`, with or without its Java package.
    ///
    /// # Errors
    /// [`RequestError::UnknownGoal`], which lists the valid names.
    pub fn parse(name: &str) -> Result<Goal, RequestError> {
        let short = name.rsplit('.').next().unwrap_or(name).trim();
        let found = Goal::ALL.into_iter().find(|goal| goal.to_string().eq_ignore_ascii_case(short));
        found.ok_or_else(|| RequestError::UnknownGoal(name.to_owned()))
    }

    /// Returns whether the goal has an effect. The others are valid names that deserve a warning.
    pub fn is_supported(self) -> bool {
        !matches!(self, Goal::MinTopicLeadersPerBroker | Goal::PotentialNwOut | Goal::BrokerSetAware)
    }

    /// Returns whether the goal is among Strimzi's default `hard.goals`.
    pub fn is_hard(self) -> bool {
        use Goal::*;
        matches!(
            self,
            RackAware | ReplicaCapacity | DiskCapacity | NetworkInboundCapacity | NetworkOutboundCapacity | CpuCapacity
        )
    }
}

impl Goals {
    /// Parses goal names. No names select the default.
    ///
    /// # Errors
    /// [`RequestError::UnknownGoal`] for the first unknown name.
    pub fn parse(names: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Goals, RequestError> {
        let goals: Goals = names.into_iter().map(|name| Goal::parse(name.as_ref())).collect::<Result<_, _>>()?;
        Ok(if goals.0 == 0 { Goals::default() } else { goals })
    }

    /// Returns whether the set has a goal.
    pub fn contains(self, goal: Goal) -> bool {
        self.0 & (1 << goal as u32) != 0
    }

    /// Iterates over the goals, in Cruise Control's order.
    pub fn iter(self) -> impl Iterator<Item = Goal> {
        Goal::ALL.into_iter().filter(move |goal| self.contains(*goal))
    }
}

impl Default for Goals {
    fn default() -> Goals {
        let is_between_brokers =
            |goal: &Goal| !matches!(goal, Goal::IntraBrokerDiskCapacity | Goal::IntraBrokerDiskUsageDistribution);
        Goal::ALL.into_iter().filter(|goal| goal.is_supported()).filter(is_between_brokers).collect()
    }
}

impl FromIterator<Goal> for Goals {
    fn from_iter<I: IntoIterator<Item = Goal>>(goals: I) -> Goals {
        Goals(goals.into_iter().fold(0, |bits, goal| bits | (1 << goal as u32)))
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}Goal")
    }
}

impl fmt::Display for Dimension {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Dimension::Disk => "disk usage",
            Dimension::BytesIn => "inbound traffic",
            Dimension::BytesOut => "outbound traffic",
            Dimension::Cpu => "CPU time",
            Dimension::Replicas => "replicas",
            Dimension::Leaders => "leaders",
            Dimension::LeaderBytesIn => "producer traffic",
        })
    }
}
