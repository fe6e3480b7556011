//! The figures of a plan: its totals, its score, and each broker's load before and after.

use ottla_vocabulary::NodeId;

use crate::Dimension;
use crate::model::Model;

/// The slack that every budget has, so that the growth of nearly empty partitions does not exhaust it.
const BUDGET_SLACK_BYTES: u64 = 64 << 20;

/// The figures of a plan.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// The score now, from 0 to 100. It is 100 if all goals are met.
    pub score_before: f64,
    /// The score after all moves.
    pub score_after: f64,
    /// The number of partitions whose set of brokers changes.
    pub replica_moves: usize,
    /// The bytes to copy between brokers.
    pub bytes: u64,
    /// The number of replicas that move within their broker.
    pub directory_moves: usize,
    /// The bytes to copy within brokers.
    pub directory_bytes: u64,
    /// The bytes that later plans are expected to copy, into space that these moves free.
    pub later_bytes: u64,
    /// The number of partitions of which only the leader or the order changes.
    pub leader_moves: usize,
    /// The load of each broker, ordered by id.
    pub brokers: Vec<BrokerReport>,
    /// Whether the brokers that stay can carry the load.
    pub provision: Provision,
}

/// A broker's load before and after a plan. Moves in flight count as finished, and preferred leaders as leading.
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerReport {
    /// The broker.
    pub id: NodeId,
    /// Its load now.
    pub before: BrokerLoad,
    /// Its load after all moves.
    pub after: BrokerLoad,
}

/// A broker's load. Traffic and CPU time are per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BrokerLoad {
    /// The number of replicas.
    pub replicas: usize,
    /// The number of preferred leaders.
    pub leaders: usize,
    /// The bytes of all replicas.
    pub disk_bytes: u64,
    /// The same in percent of the disk capacity, if that is known.
    pub disk_percent: Option<f64>,
    /// The bytes from producers.
    pub leader_bytes_in: u64,
    /// The bytes from leaders.
    pub follower_bytes_in: u64,
    /// The bytes to consumers and followers.
    pub bytes_out: u64,
    /// The outbound bytes if the broker led all of its partitions.
    pub potential_bytes_out: u64,
    /// The CPU microseconds.
    pub cpu_micros: u64,
    /// The same in percent of the CPU capacity, if that is known.
    pub cpu_percent: Option<f64>,
}

/// Whether a cluster is large enough for its load.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Provision {
    /// No capacity is known.
    #[default]
    Undecided,
    /// The load fits into all known capacities.
    RightSized,
    /// The load would exceed a capacity even if it were perfectly balanced.
    UnderProvisioned {
        /// The dimension that needs the most brokers.
        dimension: Dimension,
        /// The number of average brokers to add.
        brokers: usize,
    },
}

impl Report {
    /// Returns the byte budget that an approval of this plan grants: its bytes and the later ones, plus 10%, plus 64 MiB.
    pub fn budget(&self) -> u64 {
        let bytes = self.bytes + self.directory_bytes + self.later_bytes;
        bytes + bytes / 10 + BUDGET_SLACK_BYTES
    }
}

/// Returns the load of each broker of a model.
pub(crate) fn loads(model: &Model<'_>) -> Vec<BrokerLoad> {
    let load = |node: &crate::model::Node<'_>| {
        let of = |dimension: Dimension| node.load[dimension as usize];
        let percent = |dimension: Dimension| node.capacity[dimension as usize].map(|all| 100.0 * of(dimension) / all);
        let potential = node.held.iter().map(|held| model.parts[*held as usize].leading[Dimension::BytesOut as usize]);
        BrokerLoad {
            replicas: of(Dimension::Replicas) as usize,
            leaders: of(Dimension::Leaders) as usize,
            disk_bytes: of(Dimension::Disk) as u64,
            disk_percent: percent(Dimension::Disk),
            leader_bytes_in: of(Dimension::LeaderBytesIn) as u64,
            follower_bytes_in: (of(Dimension::BytesIn) - of(Dimension::LeaderBytesIn)) as u64,
            bytes_out: of(Dimension::BytesOut) as u64,
            potential_bytes_out: potential.sum::<f64>() as u64,
            cpu_micros: of(Dimension::Cpu) as u64,
            cpu_percent: percent(Dimension::Cpu),
        }
    };
    model.nodes.iter().map(load).collect()
}

/// Compares the total load with the capacity of the brokers that stay.
pub(crate) fn provision(model: &Model<'_>) -> Provision {
    let members = || model.nodes.iter().filter(|node| node.is_member);
    let missing = |dimension: Dimension| {
        let capacity: f64 = members().map(|node| node.capacity[dimension as usize]).sum::<Option<f64>>()?;
        let usable = capacity * model.usable_fraction(dimension);
        let load: f64 = model.nodes.iter().map(|node| node.load[dimension as usize]).sum();
        (0.0 < usable).then(|| (((load / usable - 1.0) * members().count() as f64).ceil() as usize, dimension))
    };
    match Dimension::ALL.into_iter().filter_map(missing).max() {
        None => Provision::Undecided,
        Some((0, _)) => Provision::RightSized,
        Some((brokers, dimension)) => Provision::UnderProvisioned { dimension, brokers },
    }
}
