//! Assigns each followed partition to a lane, and tells the lanes' fetchers about changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_records::crc::crc32c;
use ottla_vocabulary::{LeaderEpoch, NodeId, TopicId};
use ottla_waiting::{Lock, ranks};

use super::size::Growth;
use super::width::WideUntil;
use super::{Fetcher, Key};
use crate::partition::Partition;
use crate::replicas::Replicas;

/// A connection to a leader, with one fetch in flight for all its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Lane {
    pub(super) leader: NodeId,
    pub(super) traffic: Traffic,
    /// Below `num.replica.fetchers`.
    pub(super) number: u32,
    /// The load decides how many such lanes there are.
    pub(super) is_adaptive: bool,
}

/// The kinds of replicas that must not wait for each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Traffic {
    /// Producers wait for these replicas.
    InSync,
    /// Likewise, but their writes wait for syncs.
    Synced,
    /// Likewise, but their records come from the object store.
    Diskless,
    /// Moved and restarted replicas, whose responses are large and come from the leader's disk.
    CatchUp,
}

/// The mailboxes of all lanes, and the memory that they share.
#[derive(Debug)]
pub(crate) struct Fetchers {
    lanes: Lock<BTreeMap<Lane, Arc<Lock<Mailbox>>>>,
    widths: Lock<BTreeMap<(NodeId, Traffic), WideUntil>>,
    pub(super) growth: Arc<Growth>,
}

/// The state of a lane that outlives its fetcher.
#[derive(Debug)]
pub(super) struct Mailbox {
    /// The partitions that have joined or left the lane, or have a new leader epoch.
    pub(super) changed: BTreeMap<Key, Arc<Partition>>,
    /// Set while no fetcher runs. The next one replaces this session, so that the leader does not collect them.
    pub(super) ended_session: Option<i32>,
}

impl Fetchers {
    pub(crate) fn new() -> Fetchers {
        Fetchers {
            lanes: Lock::new(ranks::TABLE, BTreeMap::new()),
            widths: Lock::new(ranks::TABLE, BTreeMap::new()),
            growth: Arc::default(),
        }
    }

    /// Sets the lane in which a partition belongs during a leader epoch, or takes it out of all lanes.
    pub(crate) fn assign(&self, topic: TopicId, partition: &Arc<Partition>, lane: Option<(Lane, LeaderEpoch)>) {
        for lane in partition.seat.assign(lane) {
            self.mailbox(lane)
                .with(|mailbox| mailbox.changed.insert((topic, partition.index()), Arc::clone(partition)));
        }
    }

    pub(super) fn wide_until(&self, leader: NodeId, traffic: Traffic) -> WideUntil {
        self.widths.with(|widths| widths.entry((leader, traffic)).or_default().clone())
    }

    fn mailbox(&self, lane: Lane) -> Arc<Lock<Mailbox>> {
        let empty = || Arc::new(Lock::new(ranks::TABLE, Mailbox { changed: BTreeMap::new(), ended_session: Some(0) }));
        self.lanes.with(|lanes| Arc::clone(lanes.entry(lane).or_insert_with(empty)))
    }
}

impl Fetcher {
    /// Passes partitions to other lanes after the load has changed their number.
    pub(super) fn follow_width(&mut self) {
        let now = self.now();
        let Some(count) = self.width.as_mut().and_then(|width| width.take_change(self.lane.number, now)) else {
            return;
        };
        for (key, (partition, _)) in &self.wanted {
            self.unsettled.entry(*key).or_insert_with(|| Arc::clone(partition));
        }
        for (key, partition) in &self.unsettled {
            let to = Lane { number: spread(*key, count), ..self.lane };
            if to == self.lane {
                continue;
            }
            // Both steps share a lock, or a deleted replica could displace its successor in the other lane.
            self.replicas.fetchers.mailbox(to).with(|mailbox| {
                if partition.seat.redirect(self.lane, to) {
                    mailbox.changed.insert(*key, Arc::clone(partition));
                }
            });
        }
        self.replicas.start_fetchers();
    }
}

impl Replicas {
    /// Chooses the lane of a partition after its role or its settings have changed.
    pub(crate) fn route(&self, config: &BrokerConfig, image: &Image, topic: TopicId, partition: &Arc<Partition>) {
        let (role, settings) = (partition.status().role, partition.settings.load());
        let rack = |node: NodeId| image.cluster.broker(node)?.rack.as_deref().filter(|rack| !rack.is_empty());
        let is_far = || role.leader.and_then(rack).zip(rack(config.node_id)).is_some_and(|(its, own)| its != own);
        let traffic = match role.is_in_sync {
            true if settings.is_diskless && is_far() => Traffic::Diskless,
            true if settings.syncs_writes() => Traffic::Synced,
            true => Traffic::InSync,
            false => Traffic::CatchUp,
        };
        let fixed = match (traffic, config.replication.fetchers) {
            // Each further lane would pay for requests of its own to the store.
            (Traffic::Diskless, _) => Some(1),
            (_, Some(count)) => Some(count),
            // Disks and throttles limit these replicas, so more lanes would only take more memory.
            (Traffic::CatchUp, None) => Some(1),
            (Traffic::InSync | Traffic::Synced, None) => None,
        };
        let lane = role.leader.filter(|_| !role.is_leader).map(|leader| {
            let now = self.env.now().instant;
            let count = fixed.unwrap_or_else(|| self.fetchers.wide_until(leader, traffic).lanes(self.lanes_max(), now));
            Lane { leader, traffic, number: spread((topic, partition.index()), count), is_adaptive: fixed.is_none() }
        });
        self.fetchers.assign(topic, partition, lane.map(|lane| (lane, role.epoch)));
    }

    /// Returns the number of lanes under load. Lanes beyond the processors would only split the records over more requests.
    pub(super) fn lanes_max(&self) -> u32 {
        (self.env.disks.runtime().processors() as u32 / 2).clamp(2, 8)
    }

    /// Starts a fetcher for each lane that has new partitions, unless one is already running.
    pub fn start_fetchers(self: &Arc<Self>) {
        for (lane, mailbox) in self.fetchers.lanes.with(|lanes| lanes.clone()) {
            if let Some(session) = mailbox.with(|one| one.ended_session.take_if(|_| !one.changed.is_empty())) {
                self.env.spawn(Fetcher::new(Arc::clone(self), lane, mailbox, session).run());
            }
        }
    }
}

/// Returns a number below `count`. A broker often leads every n-th partition of a topic, so a plain remainder could put
/// them all in one lane. Multiples of the golden ratio spread any such series.
fn spread((topic, index): Key, count: u32) -> u32 {
    let fraction = (index.0 as u32).wrapping_mul(0x9e37_79b9).wrapping_add(crc32c(&topic.0.0));
    ((u64::from(fraction) * u64::from(count)) >> 32) as u32
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use ottla_vocabulary::{PartitionIndex, Uuid};

    use super::*;

    #[test]
    fn the_partitions_of_one_leader_use_all_lanes_whatever_the_number_of_brokers() {
        for brokers in 1..=12 {
            let led = (0..16).map(|turn| (TopicId(Uuid::ONE), PartitionIndex(turn * brokers)));
            assert_eq!(led.map(|key| spread(key, 4)).collect::<BTreeSet<_>>(), (0..4).collect(), "{brokers} brokers");
        }
    }
}
