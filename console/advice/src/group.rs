//! The facts about a consumer group, and the reasons why it is behind.
//!
//! Kafka keeps no history of a group, so its movement comes from several samples, taken some seconds apart.

mod blocked;
mod measure;
mod pace;
mod retention;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use ottla_vocabulary::{NodeId, Offset, ProducerId, Timestamp};
use serde::Serialize;

use self::measure::Group;
pub use self::measure::{Partition as Progress, Rates};
use crate::PartitionName;
use crate::cluster::TopicSettings;
use crate::report::{Escaped, Finding, Gap, Kind, Observed, Report, Seen, as_text};
use crate::words::{count, date_and_time, duration};

/// A partition is behind once a record has waited this many seconds. Consumers commit every 5 seconds by default.
pub const BEHIND: f64 = 15.0;

/// What is known about a group.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupFacts {
    /// The group's id.
    pub id: String,
    /// The earlier samples, oldest first.
    pub earlier: Vec<Seen<Sample>>,
    /// The latest sample.
    pub latest: Seen<Sample>,
    /// The first unread record of partitions with lag; `None` if only transaction markers are left.
    pub unread: BTreeMap<PartitionName, Seen<Option<Unread>>>,
    /// The settings of the group's topics.
    pub topics: Observed<BTreeMap<String, TopicSettings>>,
    /// The oldest open transaction of partitions that have one.
    pub transactions: BTreeMap<PartitionName, Seen<OpenTransaction>>,
    /// The cluster's quotas on consuming.
    pub quotas: Observed<Vec<Quota>>,
    /// Why it last rebalanced, if its coordinator tells. Apache Kafka does not.
    pub last_rebalance: Option<LastRebalance>,
    /// The parts that are missing from the other facts, such as some partitions.
    pub gaps: Vec<Gap>,
}

/// The event that began a group's latest rebalance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LastRebalance {
    /// Its time.
    #[serde(serialize_with = "as_text")]
    pub at: Timestamp,
    /// The member and the cause, as a clause.
    pub reason: String,
}

impl fmt::Display for LastRebalance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The group last rebalanced at {}, because {}.", date_and_time(self.at), Escaped(&self.reason))
    }
}

/// A group at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// Kafka's name of its state, such as `Stable`.
    pub state: String,
    /// True if its members only elect a leader or share work, as those of Connect and of a registry do.
    pub is_for_coordination: bool,
    /// Its members by member id.
    pub members: BTreeMap<String, Member>,
    /// All partitions of the topics that it has committed on or is assigned, as far as their leaders answered.
    pub partitions: BTreeMap<PartitionName, Position>,
    /// The further partitions, whose leaders did not answer, each with its committed offset.
    pub unmeasured: BTreeMap<PartitionName, Option<Offset>>,
}

/// A member of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// Its client id.
    pub client_id: String,
    /// The address that it connects from.
    pub host: String,
    /// The partitions that it is assigned.
    pub partitions: BTreeSet<PartitionName>,
}

/// A group's place in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The partition's leader.
    pub leader: NodeId,
    /// The committed offset.
    pub committed: Option<Offset>,
    /// The log start offset.
    pub start: Offset,
    /// The last stable offset.
    pub stable: Offset,
    /// The high watermark.
    pub end: Offset,
}

/// The first record that a group has not committed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Unread {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp, if it has one.
    pub written: Option<Timestamp>,
    /// The mean size of the records that were fetched with it, as they are stored.
    pub bytes_per_record: f64,
}

/// A transaction that is open in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenTransaction {
    /// Its producer.
    pub producer: ProducerId,
    /// Its transactional id, if a coordinator lists the producer.
    pub transactional_id: Option<String>,
    /// When it began, if its coordinator says so.
    pub started: Option<Timestamp>,
}

/// A `consumer_byte_rate` quota. In both names, `Some(None)` is the default entity.
#[derive(Clone, Debug, PartialEq)]
pub struct Quota {
    /// The user that it applies to.
    pub user: Option<Option<String>>,
    /// The client id that it applies to.
    pub client_id: Option<Option<String>>,
    /// The limit at each broker.
    pub bytes_per_second: f64,
}

impl GroupFacts {
    /// Returns the figures that the findings stand on, the longest wait first.
    pub fn progress(&self) -> Vec<Progress<'_>> {
        Group::measure(self).partitions
    }

    /// Returns whether further samples could tell more, because the group is behind or is rebalancing.
    pub fn is_worth_watching(&self) -> bool {
        !self.latest.value.is_settled() || Group::measure(self).partitions.iter().any(|one| one.is_behind)
    }
}

impl Position {
    /// Returns the committed offset, unless it is beyond the end. Without one, auto.offset.reset decides.
    pub fn valid_commit(&self) -> Option<Offset> {
        self.committed.filter(|offset| *offset <= self.end)
    }

    /// Returns the first offset that the group may not have read.
    pub fn next(&self) -> Offset {
        self.valid_commit().map_or(self.start, |offset| offset.max(self.start))
    }
}

impl Sample {
    fn is_settled(&self) -> bool {
        matches!(self.state.as_str(), "Stable" | "Empty" | "Dead")
    }
}

/// Returns the reasons why a group is behind. The first one is the cause; the others hold as well.
pub fn inspect_group(facts: &GroupFacts, now: Timestamp) -> Report {
    let group = Group::measure(facts);
    let mut findings: Vec<Finding> = retention::inspect(&group, now).into_iter().collect();
    findings.extend(blocked::inspect(&group));
    // The pace of a group that keeps rebalancing says nothing about its members.
    if findings.iter().all(|finding| finding.kind != Kind::MembersChurn) {
        findings.extend(pace::inspect(&group, now));
    }
    findings.sort_by_key(|finding| finding.kind);
    let lag: usize = group.partitions.iter().map(|one| one.lag).sum();
    let waited = group.partitions.iter().filter_map(|one| one.age).max_by(f64::total_cmp);
    let unmeasured = facts.latest.value.unmeasured.len();
    // The lag counts offsets, of which some may hold no record. Without a commit, the group may also have skipped some.
    let bound = if unmeasured == 0 { "up to" } else { "perhaps" };
    let time = waited.map(|age| format!(" and {}", duration(age))).unwrap_or_default();
    let amount = format!("{bound} {}{time}", count(lag, "record"));
    let state = match findings.first() {
        Some(cause) if 0 < lag => format!("is {amount} behind. {}", cause.what),
        _ if 0 < unmeasured && group.partitions.iter().all(|one| !one.is_behind) => {
            format!("may be behind: its lag in {} is not known.", count(unmeasured, "partition"))
        }
        Some(cause) => format!("has no lag. {}", cause.what),
        None if facts.latest.value.is_for_coordination => {
            "only coordinates its members. It reads no topics, so it has no lag.".to_owned()
        }
        None if group.partitions.is_empty() => "has committed no offsets, so its lag is not known.".to_owned(),
        None if lag == 0 => "has read everything.".to_owned(),
        None if group.partitions.iter().any(|one| one.is_behind) => {
            format!("is {amount} behind. The facts do not show why.")
        }
        None if facts.latest.value.members.is_empty() => format!("is {amount} behind, and has no members."),
        None => format!("keeps up: it is {amount} behind."),
    };
    findings.extend(Finding::of_gaps(facts.gaps.iter().chain(facts.topics.gap()).chain(facts.quotas.gap())));
    Report { summary: format!("Group {} {state}", facts.id), as_of: now, findings }
}
