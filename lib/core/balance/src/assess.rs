//! Says whether a cluster needs a plan, and why, without computing one.
//!
//! Its thresholds are wider than those at which a plan stops. This dead band keeps a balanced cluster from being
//! reported again after a small change of load. The caller decides how long a finding must last before it acts.

use core::fmt;

use ottla_vocabulary::{NodeId, TopicPartition};

use crate::model::Model;
use crate::{Dimension, Goal, Goals, Limits, Mode, Request, World, repair};

/// The state of a cluster's balance. Moves in flight count as finished, and preferred leaders as leading.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Assessment {
    /// The score, as in [`Report::score_before`](crate::Report::score_before).
    pub score: f64,
    /// The brokers beyond [`Limits::skewed_percent`], the worst first. Nearly idle dimensions are left out.
    pub skews: Vec<Skew>,
    /// For each dimension that has load, the broker with the most for its share, whether skewed or not.
    pub peaks: Vec<Skew>,
    /// The directories above [`Limits::disk_full_percent`], the fullest first.
    pub full_directories: Vec<FullDirectory>,
    /// The brokers whose directories are beyond [`Limits::skewed_percent`], each with the excess in percent of its bytes.
    pub uneven_directories: Vec<(NodeId, u64)>,
    /// The partitions that have more replicas in one rack than necessary.
    pub shared_racks: Vec<TopicPartition>,
    /// The number of replicas on brokers or in directories that are leaving or lost.
    pub replicas_to_evacuate: usize,
}

/// A broker's distance from its share of one dimension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Skew {
    /// The broker.
    pub broker: NodeId,
    /// The dimension.
    pub dimension: Dimension,
    /// The broker's load in percent of its share: 100 is even. Shares follow capacities and racks.
    pub percent: u32,
}

/// A directory with too little free space.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FullDirectory {
    /// Its broker.
    pub broker: NodeId,
    /// Its path.
    pub path: String,
    /// The usage of its volume, rounded up.
    pub percent: u32,
}

/// Assesses a cluster. Only the dimensions of `goals` count as skews.
pub fn assess(world: &World, goals: Goals, limits: &Limits) -> Assessment {
    let request = Request { goals, limits: *limits, ..Request::new(Mode::Full) };
    let mut model = Model::new(world, &request);
    let score = model.score();
    model.set_bands(limits.skewed_percent);
    let mut skews = Vec::new();
    for dimension in Dimension::ALL.into_iter().filter(|dimension| !is_idle(&model, *dimension)) {
        let outside = model.nodes.iter().filter(|node| node.excess(dimension) != 0.0);
        skews.extend(outside.map(|node| node.skew(dimension)));
    }
    skews.sort_by_key(|skew| (core::cmp::Reverse(skew.percent.abs_diff(100)), skew.broker, skew.dimension));
    let peak = |dimension: Dimension| {
        let sharing = model.nodes.iter().filter(|node| 0.0 < node.share[dimension as usize]);
        sharing.map(|node| node.skew(dimension)).max_by_key(|skew| skew.percent)
    };
    let peaks = Dimension::ALL.into_iter().filter_map(peak).collect();
    let mut full_directories: Vec<_> = model.full_disks(limits.disk_full_percent).map(|d| model.usage(d)).collect();
    full_directories.sort_by_key(|directory| core::cmp::Reverse(directory.percent));
    let shared = (0..model.parts.len()).filter(|part| repair::crowded_slot(&model, *part).is_some());
    let shared_racks = shared.map(|part| model.parts[part].source.name.clone()).collect();
    let nodes = (0..model.nodes.len()).filter(|_| goals.contains(Goal::IntraBrokerDiskUsageDistribution));
    let uneven = nodes.map(|node| (model.nodes[node].id, repair::directory_skew(&model, node)));
    let uneven_directories = uneven.filter(|(_, percent)| 0 < *percent).collect();
    let replicas_to_evacuate = model.evicted_count();
    Assessment { score, skews, peaks, full_directories, uneven_directories, shared_racks, replicas_to_evacuate }
}

impl Assessment {
    /// Returns whether any broker is too far from its share.
    pub fn is_skewed(&self) -> bool {
        !self.skews.is_empty()
    }
}

/// Returns whether all brokers use so little of a dimension that its balance does not matter: less than a tenth of
/// their capacity, or of a small broker's if theirs is unknown.
fn is_idle(model: &Model<'_>, dimension: Dimension) -> bool {
    let (measured, assumed) = match dimension {
        Dimension::Replicas | Dimension::Leaders => return false,
        Dimension::Disk => (dimension, (10u64 << 30) as f64),
        Dimension::BytesIn | Dimension::BytesOut => (dimension, f64::from(10 << 20)),
        Dimension::LeaderBytesIn => (Dimension::BytesIn, f64::from(10 << 20)),
        Dimension::Cpu => (dimension, 1e6),
    };
    let index = measured as usize;
    model.nodes.iter().all(|node| node.load[index] < node.capacity[index].unwrap_or(assumed) / 10.0)
}

impl fmt::Display for Skew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "broker {} has {}% of its share of {}", self.broker, self.percent, self.dimension)
    }
}

impl fmt::Display for FullDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log directory {} of broker {} is {}% full", self.path, self.broker, self.percent)
    }
}
