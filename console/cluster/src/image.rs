//! The compact image of a cluster: the result of one round of observing. Screens reach it through a [`View`](crate::View).
//!
//! A partition takes 32 bytes, because partitions with the same leader and replicas share one [`Placement`]. Facts that
//! need more than the right to describe a topic are private here, and the view hands them out.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

pub use ottla_advice::cluster::{Partition as Placement, TopicSettings};
pub use ottla_advice::group::Rates;
use ottla_advice::zones::{BrokerSettings, Traffic};
use ottla_advice::{ClusterFacts, PartitionName, Report};
use ottla_client::admin::members::Reassignment;
use ottla_vocabulary::{NodeId, Offset, Timestamp, TopicId};
use serde::Serialize;
use ts_rs::TS;

use crate::Operations;

/// A group is behind once a message has waited this long, as in the advice. Consumers commit every 5 seconds by default.
pub const BEHIND: Duration = Duration::from_secs(15);

/// Everything that one round has read.
#[derive(Debug, Default)]
pub(crate) struct Image {
    pub(crate) as_of: Timestamp,
    /// Rises whenever a topic or a group appears, so that visitors' rights are asked for again.
    pub(crate) names_version: u64,
    /// The operations that the console's own user may perform on the cluster.
    pub(crate) operations: Operations,
    pub(crate) brokers: Vec<Broker>,
    /// Sorted by name.
    pub(crate) topics: Vec<Topic>,
    /// Sorted by id.
    pub(crate) groups: Vec<Group>,
    /// The groups whose small lag is known to be more than transaction markers.
    pub(crate) examined: BTreeSet<Arc<str>>,
    pub(crate) directories: Vec<Directory>,
    pub(crate) reassignments: BTreeMap<PartitionName, Reassignment>,
    /// The facts for the advice, except the topics and the directories.
    pub(crate) facts: ClusterFacts,
    /// The loads of the replicas, and the brokers' settings. They are kept only if the cluster has several zones.
    pub(crate) traffic: Traffic,
    pub(crate) broker_settings: Option<BrokerSettings>,
    /// The report for the console's own user, which all tabs ask for after each round.
    pub(crate) report: OnceLock<Report>,
    /// The reason why groups or their offsets are missing or old.
    pub(crate) groups_gap: Option<crate::Problem>,
}

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// Its id.
    pub id: NodeId,
    /// Its advertised address; `None` while it is fenced.
    pub address: Option<String>,
    /// Its rack.
    pub rack: Option<String>,
    /// True if it is down, starting or shutting down.
    pub is_fenced: bool,
}

/// A topic.
#[derive(Clone, Debug, Default)]
pub struct Topic {
    /// Its name.
    pub name: Arc<str>,
    /// Its id.
    pub id: TopicId,
    /// True for Kafka's own topics.
    pub is_internal: bool,
    /// Its partitions, by number.
    pub partitions: Box<[Partition]>,
    /// The messages written per second, averaged over about 10 seconds; `None` until it was read twice.
    pub messages_per_second: Option<f64>,
    /// The last time at which the console saw it grow.
    pub written_at: Option<Timestamp>,
    pub(crate) size: Option<Size>,
    pub(crate) settings: Option<TopicSettings>,
    /// The operations that the console's own user may perform on it.
    pub(crate) operations: Operations,
    /// The places of the groups that have committed on it.
    pub(crate) readers: Vec<u32>,
    /// The time of the first round that saw it.
    pub(crate) seen_since: Timestamp,
}

/// A partition.
#[derive(Clone, Debug)]
pub struct Partition {
    /// Its leader, replicas and in-sync replicas. The replicas include those that a reassignment is adding.
    pub placement: Arc<Placement>,
    /// The last known start of its log and high watermark; negative if there is none.
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    /// True if its leader told the end in this round.
    pub(crate) is_fresh: bool,
    /// The size of its largest replica.
    pub(crate) bytes: u64,
    pub(crate) bytes_per_second: f32,
}

/// The size of a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Size {
    /// The bytes of one copy.
    pub bytes: u64,
    /// The bytes of all replicas that were reported.
    pub stored_bytes: u64,
    /// The bytes appended to one copy per second.
    pub bytes_per_second: f64,
}

/// A log directory.
#[derive(Clone, Debug)]
pub struct Directory {
    /// Its broker, path and space, and the replicas that grow.
    pub facts: ottla_advice::cluster::Directory,
    /// True if it accepts no new replicas.
    pub is_cordoned: bool,
    /// The number of its replicas.
    pub replicas: usize,
    /// Their size.
    pub bytes: u64,
    /// The future replicas that are being copied here, with their bytes so far.
    pub arriving: Vec<(PartitionName, u64)>,
    /// The bytes that were appended per second, in the last five minutes and in the last hour.
    pub(crate) written: [f64; 2],
}

/// A group of any type. Its offsets are reached through [`GroupLag`](crate::GroupLag).
#[derive(Clone, Debug)]
pub struct Group {
    /// Its id.
    pub id: Arc<str>,
    /// `classic`, `consumer`, `share` or `streams`.
    pub kind: Arc<str>,
    /// Its protocol type, such as `consumer` or `connect`; empty if it only commits offsets.
    pub protocol: Arc<str>,
    /// Kafka's name of its state, such as `Stable` or `Empty`.
    pub state: Arc<str>,
    /// Its coordinator.
    pub coordinator: NodeId,
    /// The last time at which the console saw it with members.
    pub had_members_at: Option<Timestamp>,
    /// The topics that its members are assigned; `None` if they must be asked for.
    pub(crate) assigned: Option<Vec<Arc<str>>>,
    /// Sorted by topic.
    pub(crate) readings: Vec<Reading>,
}

/// The progress of a group in one topic.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    /// The topic.
    pub topic: Arc<str>,
    /// The committed offset of each partition, or -1 if it has none. For a share group, they are the start offsets.
    pub commits: Box<[(i32, Offset)]>,
    /// The lag.
    pub lag: Lag,
    /// True if the commits were read in this round.
    pub(crate) is_fresh: bool,
    pub(crate) seen_since: Timestamp,
    /// The last time at which an offset moved, if the group has had no members since before then.
    pub(crate) stepped_at: Option<Timestamp>,
    /// The commit in the partition with the longest wait.
    pub(crate) slowest: (i32, Offset),
    /// The lag and `slowest` at an earlier commit, with which later ones are compared. Between commits, every lag grows.
    pub(crate) reference: Option<(Timestamp, u64, (i32, Offset))>,
    /// The result of the last such comparison.
    pub(crate) is_shrinking: Option<bool>,
}

/// The lag of a group in one topic or several.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Lag {
    /// The offsets between the commits and the ends; `None` if a leader or the coordinator did not answer.
    pub messages: Option<u64>,
    /// The time that the oldest unread message has waited, to within a fifth; `None` if it is not known yet.
    pub time: Option<Duration>,
    /// The messages per second; `None` until they were counted twice.
    pub rates: Option<Rates>,
    /// The last time at which the console saw a consumer commit.
    pub moved_at: Option<Timestamp>,
    /// The trend.
    pub direction: Direction,
}

/// The trend of a lag, from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    /// No message has waited long.
    #[default]
    KeepsUp,
    /// It is behind, and reads faster than messages arrive.
    CatchingUp,
    /// Its lag is not known, or it has not been watched long enough.
    Unknown,
    /// Messages wait only in partitions without a commit, where the group may have skipped them.
    Uncommitted,
    /// It is behind, and has no members.
    Stopped,
    /// It is behind, and reads no faster than messages arrive.
    FallingBehind,
    /// It is behind and has members, but its offsets do not move.
    Stalled,
}

/// The worst condition of a topic's partitions, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
pub enum Trouble {
    /// Replicas are out of sync.
    ReplicasMissing,
    /// Writes with `acks=all` are refused.
    BelowMinIsr,
    /// There is no leader.
    NoLeader,
}

impl Image {
    pub(crate) fn is_silent(&self, broker: NodeId) -> bool {
        self.facts
            .brokers
            .known()
            .and_then(|brokers| brokers.value.get(&broker))
            .is_some_and(|one| one.silence.is_some())
    }

    pub(crate) fn partitions(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions.len()).sum()
    }

    pub(crate) fn topic_place(&self, name: &str) -> Option<usize> {
        self.topics.binary_search_by(|topic| (*topic.name).cmp(name)).ok()
    }

    pub(crate) fn topic(&self, name: &str) -> Option<&Topic> {
        self.topic_place(name).map(|place| &self.topics[place])
    }

    pub(crate) fn group(&self, id: &str) -> Option<&Group> {
        self.groups.binary_search_by(|group| (*group.id).cmp(id)).ok().map(|place| &self.groups[place])
    }
}

impl Topic {
    /// Returns the smallest number of replicas of a partition.
    pub fn replication_factor(&self) -> usize {
        self.partitions.iter().map(|partition| partition.placement.replicas.len()).min().unwrap_or(0)
    }

    pub(crate) fn partition(&self, number: i32) -> Option<&Partition> {
        self.partitions.get(usize::try_from(number).ok()?)
    }
}

impl Partition {
    /// Returns a partition whose log has not been measured yet.
    pub(crate) fn new(placement: Arc<Placement>) -> Partition {
        Partition { placement, start: Offset(-1), end: Offset(-1), is_fresh: false, bytes: 0, bytes_per_second: 0.0 }
    }

    /// Returns the last known start of its log.
    pub fn start(&self) -> Option<Offset> {
        (0 <= self.start.0).then_some(self.start)
    }

    /// Returns the last known high watermark.
    pub fn end(&self) -> Option<Offset> {
        (0 <= self.end.0).then_some(self.end)
    }
}

impl Group {
    /// Returns whether it has members.
    pub fn has_members(&self) -> bool {
        !matches!(&*self.state, "Empty" | "Dead")
    }

    /// Returns whether its members only elect a leader or share work, as those of Connect and of a registry do.
    pub fn is_for_coordination(&self) -> bool {
        &*self.kind == "classic" && !matches!(&*self.protocol, "" | "consumer")
    }

    pub(crate) fn reading(&self, topic: &str) -> Option<&Reading> {
        self.readings.binary_search_by(|reading| (*reading.topic).cmp(topic)).ok().map(|place| &self.readings[place])
    }
}

impl Lag {
    /// Returns whether a message has waited long.
    pub fn is_behind(&self) -> bool {
        self.direction != Direction::KeepsUp
    }

    /// Returns the lag over several topics: the sums, the longest wait and the worst trend. `None` without any.
    pub(crate) fn total<'a>(readings: impl Iterator<Item = &'a Reading>) -> Option<Lag> {
        readings.map(|reading| reading.lag).reduce(|one, other| Lag {
            messages: one.messages.zip(other.messages).map(|(one, other)| one.saturating_add(other)),
            // A topic that keeps up must not hide an unknown wait.
            time: one.time.max(other.time).filter(|time| BEHIND <= *time || one.time.and(other.time).is_some()),
            rates: (one.rates.zip(other.rates))
                .map(|(one, other)| Rates { written: one.written + other.written, read: one.read + other.read }),
            moved_at: one.moved_at.max(other.moved_at),
            direction: one.direction.max(other.direction),
        })
    }
}
