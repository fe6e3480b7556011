//! The bytes of one topic that cross zones, from the placement and the loads of its replicas.
//!
//! The loads do not show where clients are, so clients count as spread evenly over the zones.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use super::Replica;
use super::price::Cloud;
use crate::cluster::{ClusterFacts, Partition, Topic};

/// The racks of the registered brokers. Fenced ones count, so that the outage of a zone does not change the estimate.
pub(super) struct Racks<'a> {
    of_broker: BTreeMap<NodeId, &'a str>,
    pub(super) count: usize,
    /// The brokers without a rack.
    pub(super) missing: BTreeSet<NodeId>,
}

/// How the records of a topic reach its followers.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Mode {
    /// Its settings are not known, so it counts as ordinary.
    #[default]
    Unknown,
    /// Directly, and it could be diskless.
    Ordinary,
    /// Directly, and it has to stay so.
    Ineligible,
    /// Through the store.
    Diskless,
}

/// The traffic of a topic between zones. Rates are in bytes per second.
#[derive(Default)]
pub(super) struct Crossings<'a> {
    pub(super) name: &'a str,
    pub(super) mode: Mode,
    /// Whether anything is written or read.
    pub(super) is_busy: bool,
    /// Its replication, by leader.
    pub(super) leaders: BTreeMap<NodeId, Outflow>,
    /// Its writes if all producers are routed, by the broker that receives them. A leader stands in for itself.
    pub(super) stand_ins: BTreeMap<NodeId, Outflow>,
    pub(super) producers: f64,
    /// The part of `producers` that a replica in the producer's zone could receive.
    pub(super) producers_avoidable: f64,
    pub(super) consumers: f64,
    /// The part of `consumers` that a replica in the consumer's zone could serve.
    pub(super) consumers_avoidable: f64,
    /// The bytes that new replicas have yet to copy from another zone.
    pub(super) moving_bytes: u64,
    /// The number of partitions whose leader has reported no load.
    pub(super) unmeasured: usize,
}

/// The records that a broker receives from producers, and that other zones need.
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
        let brokers = facts.brokers.known().into_iter().flat_map(|brokers| &brokers.value);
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

    /// Returns the cloud after whose zones all racks are named.
    pub(super) fn cloud(&self) -> Option<Cloud> {
        let mut clouds = self.of_broker.values().map(|rack| Cloud::of(rack));
        clouds.next()?.filter(|first| clouds.all(|other| other == Some(*first)))
    }
}

impl<'a> Crossings<'a> {
    pub(super) fn measure(name: &'a str, topic: &Topic, replicas: &[Replica], racks: &Racks<'_>) -> Crossings<'a> {
        let mode = match topic.settings {
            None => Mode::Unknown,
            Some(settings) if settings.is_diskless => Mode::Diskless,
            // Brokers refuse the setting for imports and Kafka's own topics. Other internal ones are not the user's.
            Some(settings) if settings.is_importing || name.starts_with("__") => Mode::Ineligible,
            Some(_) => Mode::Ordinary,
        };
        let (mut crossings, mut reads) = (Crossings { name, mode, ..Crossings::default() }, Reads::default());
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

    pub(super) fn is_diskless(&self) -> bool {
        self.mode == Mode::Diskless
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
        self.add_writes(partition, leader.broker, load.bytes_in.into(), racks);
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

    fn add_writes(&mut self, partition: &Partition, leader: NodeId, written: f64, racks: &Racks<'_>) {
        self.producers += written * racks.share_outside(1);
        // A follower that is away counts too, because it will copy the same bytes later.
        let remote = |from: NodeId| partition.replicas.iter().copied().filter(move |id| racks.differ(from, *id));
        let copies = remote(leader).count();
        if written <= 0.0 || copies == 0 {
            return;
        }
        self.leaders.entry(leader).or_default().add(written, copies, remote(leader));
        let stand_ins = BTreeMap::from_iter(remote(leader).map(|id| (racks.of_broker[&id], id)));
        let of_zone = written / racks.count as f64;
        for &id in stand_ins.values() {
            // Without an upload, the bytes cross once more, on their way to the leader.
            self.stand_ins.entry(id).or_default().add(of_zone, copies + 1, remote(id));
        }
        let routed = of_zone * stand_ins.len() as f64;
        self.stand_ins.entry(leader).or_default().add(written - routed, copies, remote(leader));
        self.producers_avoidable += routed;
    }
}

impl Outflow {
    fn add(&mut self, written: f64, crossings: usize, followers: impl Iterator<Item = NodeId>) {
        self.written += written;
        self.copied += written * crossings as f64;
        self.followers.extend(followers);
    }
}
