//! The result of one round of measuring.

use ottla_vocabulary::{Duration, GroupId, Instant, Offset, PartitionIndex, TopicName};

/// The lag of the groups that one broker coordinates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// When the round ended.
    pub at: Instant,
    /// The groups, sorted by id.
    pub groups: Vec<GroupLag>,
    /// The number of groups that were left out because of `ottla.lag.offsets.max`.
    pub omitted_groups: usize,
}

/// The lag of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupLag {
    /// The group's id.
    pub id: GroupId,
    /// The partition of `__consumer_offsets` that holds the group.
    pub shard: PartitionIndex,
    /// The number of members.
    pub members: usize,
    /// The worst status of its partitions; `None` if the lag of none is known.
    pub status: Option<Status>,
    /// The time since its last commit on a reported partition.
    pub last_commit_age: Option<Duration>,
    /// The topics on which it has committed.
    pub topics: Vec<TopicLag>,
}

/// The lag of a group on one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicLag {
    /// The topic.
    pub name: TopicName,
    /// The reported partitions, including those without a commit.
    pub partitions: Vec<PartitionLag>,
}

/// The lag of a group on one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition.
    pub index: PartitionIndex,
    /// The committed offset.
    pub committed: Option<Offset>,
    /// The high watermark minus the committed offset; `None` if either is unknown. It is negative if the group has
    /// committed beyond the end.
    pub records: Option<i64>,
    /// How long the oldest uncommitted record has waited; zero if there is none, and `None` if that is unknown.
    pub age: Option<Duration>,
}

/// How a group is doing, from best to worst. The rules follow Burrow's, and look back for 30 rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// The group keeps up or catches up.
    Ok,
    /// An offset has moved backwards.
    Rewound,
    /// An offset advances, but the lag has grown with every commit.
    FallingBehind,
    /// Records wait, and the offset does not move although the group has members or commits.
    Stalled,
    /// Records wait, and the group has neither members nor commits.
    Stopped,
}

impl Status {
    /// Returns the value of the label `status`.
    pub fn as_str(self) -> &'static str {
        match self {
            Status::Ok => "ok",
            Status::Rewound => "rewound",
            Status::FallingBehind => "falling_behind",
            Status::Stalled => "stalled",
            Status::Stopped => "stopped",
        }
    }
}

impl TopicLag {
    /// Returns the sum of the committed offsets. As in kafka_exporter, a partition without a commit counts as -1.
    pub fn committed_sum(&self) -> i64 {
        self.partitions.iter().map(|one| one.committed.map_or(-1, |offset| offset.0)).fold(0, i64::saturating_add)
    }

    /// Returns the sum of the known lags.
    pub fn records_sum(&self) -> i64 {
        self.partitions.iter().filter_map(|one| one.records).fold(0, i64::saturating_add)
    }
}
