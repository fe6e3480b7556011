//! Measures imbalance. Each broker has a share of each dimension and a band around it. Load inside the band costs
//! nothing, so no byte is copied for it; load outside costs its distance plus the square of its distance.
//!
//! The linear term makes a plan finish the job. The square makes it start with the worst broker, and spread the load
//! evenly when the bands cannot be reached.

use std::collections::BTreeMap;
use std::ops::{Add, Sub};

use super::{Model, Node, Vector};
use crate::{Dimension, Goal, Mode, Skew, repair};

/// The weight of each dimension. Counts matter less than the resources that they stand for.
pub(crate) const WEIGHTS: Vector = [1.0, 1.0, 1.0, 1.0, 0.25, 0.25, 0.25];
/// The least distance from a share to the edge of its band, so that nothing moves for the sake of noise: 1 MiB of disk,
/// 16 KiB/s of traffic, a hundredth of a core.
pub(super) const SLACK_MIN: Vector = [1_048_576.0, 16_384.0, 16_384.0, 10_000.0, 0.0, 0.0, 16_384.0];
/// Disks count as unequal if the largest is this many times the smallest. Volumes of one class differ by a little.
const UNEQUAL_DISKS: f64 = 1.1;
/// The error that a computed share of a count may have.
const ROUNDING: f64 = 1e-6;

/// The least and the most load of each rack.
type RackLimits = BTreeMap<usize, (Vector, Vector)>;

/// An amount of imbalance, or a change of it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Measure {
    pub(crate) penalty: f64,
    /// The number of loads that are outside their bands.
    pub(crate) violations: i32,
}

impl Model<'_> {
    /// Computes the shares from the members' planned load, and puts bands of these widths around them.
    pub(crate) fn set_bands(&mut self, percents: [u32; Dimension::ALL.len()]) {
        let limits = self.rack_limits();
        let members = self.nodes.iter().filter(|node| node.is_member).count().max(1) as f64;
        for dimension in Dimension::ALL {
            let (index, weights) = (dimension as usize, self.weights(dimension));
            let total: f64 = self.nodes.iter().filter(|node| node.is_member).map(|node| node.load[index]).sum();
            self.unit[index] = 1.0 / (total / members).max(10.0 * SLACK_MIN[index]).max(1.0);
            let oversized = self.find_oversized(dimension, total, &weights);
            let divisible = (total - oversized.iter().sum::<f64>()).max(0.0);
            let shares = self.shares(dimension, &weights, divisible, &limits);
            let others = self.other_weights(dimension, &weights, &oversized);
            let others = others.map_or_else(|| shares.clone(), |all| self.shares(dimension, &all, divisible, &limits));
            let width = f64::from(percents[index]) / 100.0;
            for (node, own) in oversized.into_iter().enumerate() {
                let (lower, upper) = self.band(node, dimension, [shares[node], others[node]], own, width);
                let (share, node) = (shares[node] + own, &mut self.nodes[node]);
                (node.share[index], node.lower[index], node.upper[index]) = (share, lower, upper);
            }
            if dimension == Dimension::Replicas {
                self.set_topic_limits(&others);
            }
        }
        (0..self.nodes.len()).for_each(|node| self.measure_node(node));
    }

    /// Returns the imbalance of one broker.
    #[inline]
    pub(crate) fn imbalance_of(&self, node: usize) -> Measure {
        self.nodes[node].outside + self.topic_measure(self.nodes[node].topic_excess)
    }

    /// Returns the imbalance of the cluster.
    pub(crate) fn imbalance(&self) -> Measure {
        (0..self.nodes.len()).fold(Measure::default(), |sum, node| sum + self.imbalance_of(node))
    }

    /// Returns by how much a broker's imbalance falls if it loses one load and gains another.
    #[inline]
    pub(crate) fn gain(&self, node: usize, lost: &Vector, gained: &Vector) -> Measure {
        let node = &self.nodes[node];
        node.outside - self.measure(node, &std::array::from_fn(|index| node.load[index] - lost[index] + gained[index]))
    }

    /// Returns the imbalance of this many replicas beyond their topics' limits.
    #[inline]
    pub(crate) fn topic_measure(&self, replicas: i32) -> Measure {
        let index = Dimension::Replicas as usize;
        Measure { penalty: f64::from(replicas) * WEIGHTS[index] * self.unit[index], violations: replicas }
    }

    /// Returns the score: 100 if all goals are met, 50 if the average broker has a penalty of 1.
    pub(crate) fn score(&self) -> f64 {
        let part_of = |count: usize, all: usize| count as f64 / all.max(1) as f64;
        let members = self.nodes.iter().filter(|node| node.is_member).count();
        let full = part_of(self.full_disks(self.request.limits.disk_full_percent).count(), members);
        let evicted = part_of(self.evicted_count(), self.nodes.iter().map(|node| node.held.len()).sum());
        let uneven = match self.request.mode {
            Mode::Disks => repair::directory_imbalance(self),
            _ => self.imbalance().penalty,
        };
        let crowded = (0..self.parts.len()).filter(|part| repair::crowded_slot(self, *part).is_some());
        100.0 / (1.0 + uneven / members.max(1) as f64 + full + evicted + part_of(crowded.count(), self.parts.len()))
    }

    /// Returns the part of a capacity that may be used.
    pub(crate) fn usable_fraction(&self, dimension: Dimension) -> f64 {
        match dimension {
            Dimension::Disk => f64::from(self.request.limits.disk_full_percent) / 100.0,
            Dimension::Cpu => 0.7,
            _ => 0.8,
        }
    }

    /// Returns the number of members in each rack.
    pub(super) fn rack_sizes(&self) -> BTreeMap<usize, usize> {
        let mut sizes: BTreeMap<usize, usize> = BTreeMap::new();
        self.nodes.iter().filter(|node| node.is_member).for_each(|node| *sizes.entry(node.rack).or_default() += 1);
        sizes
    }

    pub(super) fn measure_node(&mut self, node: usize) {
        self.nodes[node].outside = self.measure(&self.nodes[node], &self.nodes[node].load);
    }

    #[inline]
    fn measure(&self, node: &Node<'_>, load: &Vector) -> Measure {
        let mut measure = Measure::default();
        for (index, weight) in WEIGHTS.into_iter().enumerate() {
            let (above, below) = (load[index] - node.upper[index], node.lower[index] - load[index]);
            let outside = if below < above { above } else { below };
            let distance = if 0.0 < outside { outside * self.unit[index] } else { 0.0 };
            measure.penalty += weight * distance * (1.0 + distance);
            measure.violations += i32::from(0.0 < outside);
        }
        measure
    }

    /// Returns, for each rack, the least and the most load that the rack rule lets it have. With three racks and three
    /// replicas, each rack has a full copy, however many brokers it has.
    fn rack_limits(&self) -> RackLimits {
        let sizes = self.rack_sizes();
        // For each replication factor, the load of one follower and of the leader of all such partitions.
        let mut by_factor: BTreeMap<usize, (Vector, Vector)> = BTreeMap::new();
        for part in 0..self.parts.len() {
            let factor = self.slots(part).iter().filter(|slot| self.nodes[slot.node()].is_member).count();
            let slot = super::Slot::new(0, 0, self.parts[part].bytes());
            let (following, leading) = by_factor.entry(factor).or_default();
            add(following, 1.0, &self.load_of(part, slot, false));
            add(leading, 1.0, &self.load_of(part, slot, true));
        }
        let mut limits = RackLimits::new();
        for (factor, (following, leading)) in by_factor.into_iter().filter(|(factor, _)| 0 < *factor) {
            let level = self.rack_level(factor);
            let spare = self.rack_room.get(level).map_or(0, |room| room.saturating_sub(factor));
            for (rack, size) in &sizes {
                let most = level.min(*size);
                let least = (level - 1).min(*size).max(most.saturating_sub(spare));
                let (lower, upper) = limits.entry(*rack).or_default();
                add(lower, least as f64, &following);
                add(upper, (most - 1) as f64, &following);
                add(upper, 1.0, &std::array::from_fn(|index| leading[index].max(following[index])));
            }
        }
        limits
    }

    /// Divides a total among the members in proportion to their weights, as far as the racks' limits allow.
    fn shares(&self, dimension: Dimension, weights: &[f64], total: f64, limits: &RackLimits) -> Vec<f64> {
        let index = dimension as usize;
        // For each rack: its weight, its least load and its most load.
        let mut racks = vec![(0.0, 0.0, 0.0); self.nodes.len()];
        for (node, weight) in self.nodes.iter().zip(weights) {
            let (lower, upper) = limits.get(&node.rack).copied().unwrap_or_default();
            racks[node.rack] = (racks[node.rack].0 + weight, lower[index], upper[index]);
        }
        let load = |level: f64, (weight, lower, upper): (f64, f64, f64)| (level * weight).max(lower).min(upper);
        let sum = |level: f64| racks.iter().map(|rack| load(level, *rack)).sum::<f64>();
        let lightest = weights.iter().copied().filter(|weight| 0.0 < *weight).fold(f64::MAX, f64::min);
        let (mut low, mut high) = (0.0, total / lightest);
        for _ in 0..64 {
            let middle = f64::midpoint(low, high);
            (low, high) = if sum(middle) < total { (middle, high) } else { (low, middle) };
        }
        // Replicas of one partition differ in size, so the limits may not add up to the total.
        let correction = if 0.0 < sum(high) { total / sum(high) } else { 0.0 };
        let share = |(node, weight): (&Node<'_>, &f64)| match racks[node.rack] {
            rack if 0.0 < *weight => load(high, rack) * correction * weight / rack.0,
            _ => 0.0,
        };
        self.nodes.iter().zip(weights).map(share).collect()
    }

    /// Returns each member's capacity, or 1 for all if a running member's is unknown. Others weigh 0.
    fn weights(&self, dimension: Dimension) -> Vec<f64> {
        let index = if dimension == Dimension::LeaderBytesIn { Dimension::BytesIn } else { dimension } as usize;
        let running = || self.nodes.iter().filter(|node| node.is_member && node.is_up);
        let sum = running().map(|node| node.capacity[index]).sum::<Option<f64>>().filter(|sum| 0.0 < *sum);
        let mean = sum.map(|sum| sum / running().count() as f64);
        let weight = |node: &Node<'_>| mean.map_or(1.0, |mean| node.capacity[index].unwrap_or(mean));
        self.nodes.iter().map(|node| if node.is_member { weight(node) } else { 0.0 }).collect()
    }

    /// Returns the weights of a second division that is just as good, if there is one. Replicas may be counted out in
    /// proportion to unequal disks, and traffic may stay away from the brokers that have an oversized replica.
    fn other_weights(&self, dimension: Dimension, weights: &[f64], oversized: &[f64]) -> Option<Vec<f64>> {
        if dimension == Dimension::Replicas && self.request.goals.contains(Goal::DiskUsageDistribution) {
            let disks = self.weights(Dimension::Disk);
            let smallest = disks.iter().copied().filter(|disk| 0.0 < *disk).fold(f64::INFINITY, f64::min);
            return disks.iter().any(|disk| UNEQUAL_DISKS * smallest < *disk).then_some(disks);
        }
        let unless_oversized = |(weight, own): (&f64, &f64)| if 0.0 < *own { 0.0 } else { *weight };
        oversized.iter().any(|own| 0.0 < *own).then(|| weights.iter().zip(oversized).map(unless_oversized).collect())
    }

    /// Returns the least and the most load that cost a broker nothing. The band spans its shares of both divisions, and
    /// comes on top of the load of its oversized replica.
    fn band(&self, node: usize, dimension: Dimension, shares: [f64; 2], oversized: f64, width: f64) -> (f64, f64) {
        let (node, goals, index) = (&self.nodes[node], self.request.goals, dimension as usize);
        let [one, other] = shares.map(|share| {
            let slack = (share * width).max(SLACK_MIN[index]);
            match dimension {
                // The band of a count always has the whole numbers next to the share.
                Dimension::Replicas | Dimension::Leaders => (
                    (share - slack - ROUNDING).ceil().min((share + ROUNDING).floor()),
                    (share + slack + ROUNDING).floor().max((share - ROUNDING).ceil()),
                ),
                _ => (share - slack, share + slack),
            }
        });
        let (share, even) = (shares[0], (one.0.min(other.0), oversized + one.1.max(other.1)));
        let usable = node.capacity[index].map(|capacity| capacity * self.usable_fraction(dimension));
        let limit = match dimension {
            Dimension::BytesIn if goals.contains(Goal::NetworkInboundCapacity) => usable,
            Dimension::BytesOut if goals.contains(Goal::NetworkOutboundCapacity) => usable,
            Dimension::Cpu if goals.contains(Goal::CpuCapacity) => usable,
            Dimension::Replicas if goals.contains(Goal::ReplicaCapacity) => {
                Some(self.request.limits.replicas_per_broker as f64)
            }
            _ => None,
        };
        // If even the share is over the limit, the cluster is too small, and balance is the best that moves can do.
        let limit = limit.map_or(f64::INFINITY, |limit| if share <= limit { limit } else { even.1 });
        match (node.is_member, goals.contains(dimension.goal())) {
            (false, _) => (f64::NEG_INFINITY, f64::INFINITY),
            (true, false) => (f64::NEG_INFINITY, limit),
            (true, true) => (even.0, even.1.min(limit)),
        }
    }

    /// Lets a broker have its share of each topic and half as much again, but at least 2 and at most 40 more. A
    /// tighter limit would copy much data for little gain. `others` has the brokers' second shares of all replicas.
    fn set_topic_limits(&mut self, others: &[f64]) {
        let (count, index) = (self.nodes.len(), Dimension::Replicas as usize);
        self.topic_room.fill(0);
        for part in 0..self.parts.len() {
            let Some(topic) = self.parts[part].topic else { continue };
            for position in 0..self.slots(part).len() {
                let node = self.slots(part)[position].node();
                self.topic_room[topic as usize * count + node] -= 1;
            }
        }
        let all = self.nodes.iter().map(|node| node.share[index]).sum::<f64>().max(1.0);
        let is_limited = self.request.goals.contains(Goal::TopicReplicaDistribution);
        self.nodes.iter_mut().for_each(|node| node.topic_excess = 0);
        for row in self.topic_room.chunks_mut(count.max(1)) {
            let replicas = f64::from(-row.iter().sum::<i32>());
            for ((room, node), other) in row.iter_mut().zip(&mut self.nodes).zip(others) {
                let share = (replicas * node.share[index].max(*other) / all - ROUNDING).ceil() as i32;
                *room += if is_limited && node.is_member { share + (share / 2).clamp(2, 40) } else { i32::MAX / 2 };
                node.topic_excess -= (*room).min(0);
            }
        }
    }
}

impl Node<'_> {
    /// Returns how far a load is above its band, or below it as a negative number.
    #[inline]
    pub(crate) fn excess(&self, dimension: Dimension) -> f64 {
        let index = dimension as usize;
        (self.load[index] - self.upper[index]).max(0.0) - (self.lower[index] - self.load[index]).max(0.0)
    }

    /// Compares a load with its share.
    pub(crate) fn skew(&self, dimension: Dimension) -> Skew {
        let index = dimension as usize;
        let percent = (100.0 * self.load[index] / self.share[index].max(ROUNDING)).round() as u32;
        Skew { broker: self.id, dimension, percent }
    }
}

impl Add for Measure {
    type Output = Measure;

    #[inline]
    fn add(self, other: Measure) -> Measure {
        Measure { penalty: self.penalty + other.penalty, violations: self.violations + other.violations }
    }
}

impl Sub for Measure {
    type Output = Measure;

    #[inline]
    fn sub(self, other: Measure) -> Measure {
        Measure { penalty: self.penalty - other.penalty, violations: self.violations - other.violations }
    }
}

fn add(sum: &mut Vector, factor: f64, load: &Vector) {
    sum.iter_mut().zip(load).for_each(|(sum, load)| *sum += factor * load);
}
