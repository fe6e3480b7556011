//! The bytes of one topic that cross zones, from the placement and the loads of its replicas.
//!
//! Brokers do not know where most clients are, so clients count as spread evenly over the zones.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use super::Replica;
use crate::cluster::{ClusterFacts, Partition, Topic};

/// The racks of the registered brokers. Fenced ones count, so that the outage of a zone does not change the estimate.
pub(super) struct Racks<'a> {
    of_broker: BTreeMap<NodeId, &'a str>,
    pub(super) count: usize,
    /// The brokers without a rack.
    pub(super) missing: BTreeSet<NodeId>,
}

/// The traffic of a topic between zones. Rates are in bytes per second.
#[derive(Default)]
pub(super) struct Crossings<'a> {
    pub(super) name: &'a str,
    /// `None` if its settings are not known.
    pub(super) is_diskless: Option<bool>,
    /// Whether anything is written or read.
    pub(super) is_busy: bool,
    /// Its replication, by leader.
    pub(super) leaders: BTreeMap<NodeId, Outflow>,
    pub(super) producers: f64,
    pub(super) consumers: f64,
    /// The part of `consumers` that a replica in the consumer's zone could serve.
    pub(super) consumers_avoidable: f64,
    /// The bytes that new replicas have yet to copy from another zone.
    pub(super) moving_bytes: u64,
    /// The number of partitions whose leader has reported no load.
    pub(super) unmeasured: usize,
}

/// What a leader replicates to other zones.
#[derive(Default)]
pub(super) struct Outflow {
    /// The bytes per second of one copy.
    pub(super) written: f64,
    /// The bytes per second of all copies in other zones.
    pub(super) copied: f64,
    /// The brokers that hold those copies.
    pub(super) followers: BTreeSet<NodeId>,
}

/// The bytes per second that consumers read from a topic.
#[derive(Default)]
struct Reads {
    all: f64,
    from_followers: f64,
    /// Those of consumers in a zone without a replica.
    without_replica: f64,
}

impl<'a> Racks<'a> {
    pub(super) fn of(facts: &'a ClusterFacts) -> Racks<'a> {
        let brokers = facts.brokers.iter().flat_map(|brokers| &brokers.value);
        let racks = brokers.clone().filter_map(|(id, broker)| Some((*id, broker.rack.as_deref()?)));
        let of_broker = BTreeMap::from_iter(racks.filter(|(_, rack)| !rack.is_empty()));
        let missing = brokers.map(|(id, _)| *id).filter(|id| !of_broker.contains_key(id)).collect();
        Racks { count: BTreeSet::from_iter(of_broker.values()).len(), of_broker, missing }
    }

    /// Returns whether two brokers are known to be in different racks.
    fn differ(&self, one: NodeId, other: NodeId) -> bool {
        self.of_broker.get(&one).zip(self.of_broker.get(&other)).is_some_and(|(one, other)| one != other)
    }

    /// Returns the share of clients that are outside of so many zones.
    fn share_outside(&self, zones: usize) -> f64 {
        (self.count - zones) as f64 / self.count as f64
    }
}

impl<'a> Crossings<'a> {
    pub(super) fn measure(name: &'a str, topic: &Topic, replicas: &[Replica], racks: &Racks<'_>) -> Crossings<'a> {
        let is_diskless = topic.settings.map(|settings| settings.is_diskless);
        let (mut crossings, mut reads) = (Crossings { name, is_diskless, ..Crossings::default() }, Reads::default());
        let mut sorted = Vec::from_iter(replicas);
        sorted.sort_by_key(|replica| replica.partition);
        for (number, partition) in (0..).zip(&topic.partitions) {
            let copies = &sorted[sorted.partition_point(|replica| replica.partition < number)..];
            let copies = &copies[..copies.partition_point(|replica| replica.partition == number)];
            crossings.add(partition, copies, racks, &mut reads);
        }
        // A follower serves only consumers in its own zone, which would otherwise be among those that cross. A group
        // reads each partition in one place, so this holds for a topic's sums but not for a single partition.
        let crossing = reads.all * racks.share_outside(1) - reads.from_followers;
        crossings.is_busy = 0.0 < crossings.producers + reads.all;
        crossings.consumers = crossing.max(0.0);
        crossings.consumers_avoidable = (crossing - reads.without_replica).max(0.0);
        crossings
    }

    /// Returns the bytes per second that followers in other zones need.
    pub(super) fn replication(&self) -> f64 {
        self.leaders.values().fold(0.0, |sum, outflow| sum + outflow.copied)
    }

    fn add(&mut self, partition: &Partition, copies: &[&Replica], racks: &Racks<'_>, reads: &mut Reads) {
        let leading = copies.iter().find(|copy| Some(copy.broker) == partition.leader);
        let Some((leader, load)) = leading.and_then(|leader| Some((leader, leader.load?))) else {
            self.unmeasured += 1;
            return;
        };
        if racks.missing.contains(&leader.broker) {
            return;
        }
        let written = f64::from(load.bytes_in);
        self.producers += written * racks.share_outside(1);
        // A follower that is away counts too, because it will copy the same bytes later.
        let remote = Vec::from_iter(partition.replicas.iter().filter(|id| racks.differ(leader.broker, **id)));
        if 0.0 < written && !remote.is_empty() {
            let outflow = self.leaders.entry(leader.broker).or_default();
            outflow.written += written;
            outflow.copied += written * remote.len() as f64;
            outflow.followers.extend(remote);
        }
        let zones = BTreeSet::from_iter(partition.replicas.iter().filter_map(|id| racks.of_broker.get(id))).len();
        for copy in copies {
            let read = copy.load.map_or(0.0, |load| f64::from(load.bytes_out));
            reads.all += read;
            reads.without_replica += read * racks.share_outside(zones);
            if racks.differ(leader.broker, copy.broker) {
                reads.from_followers += read;
                // The facts do not list a replica that a reassignment is still adding.
                if !partition.replicas.contains(&copy.broker) {
                    self.moving_bytes = self.moving_bytes.saturating_add(leader.bytes.saturating_sub(copy.bytes));
                }
            }
        }
    }
}
