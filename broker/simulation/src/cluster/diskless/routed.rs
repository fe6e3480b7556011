//! The workload of clients that name their zones and follow Metadata, so that most of them talk to stand-ins. Others on
//! the same partitions are not routed.
//!
//! [`producer`]s come and go, because a first batch is the easiest to overtake. A [`consumer`] reads each partition, and
//! [`history`] compares what they all observe. In the end, every replica must serve the same bytes.

mod consumer;
mod history;
mod producer;

use std::ops::Range;

use ottla_records::batches;
use ottla_vocabulary::Duration;

use self::consumer::Consumer;
use self::history::History;
use self::producer::Producer;
use super::stream::{create, fetch};
use crate::broken;
use crate::cluster::records::Ledger;
use crate::cluster::{Client, Cluster, Route};
use crate::model::Kept;
use crate::random::Random;

/// The topic's name.
pub(super) const TOPIC: &str = "routed";
const PARTITIONS: i32 = 2;

/// Every record is synced, so any broker may lose power at any time.
const CONFIGS: [(&str, &str); 2] = [("flush.messages", "1"), ("min.insync.replicas", "2")];

const ZONES: [&str; 4] = ["zone-0", "zone-1", "zone-2", "none"];
const PRODUCERS_MAX: usize = 5;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const VERSION: i16 = 12;

/// Counters that show that stand-ins had work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoutedTally {
    /// Producers that have started.
    pub producers: u64,
    /// Batches that a stand-in has acknowledged.
    pub relayed: u64,
    /// First batches that were sent again while later ones were pending.
    pub reopened: u64,
    /// Batches that a stand-in has served.
    pub served: u64,
}

pub(super) struct Routed {
    producers: Vec<Producer>,
    consumers: Vec<Consumer>,
    shared: Shared,
}

/// The state that all clients use.
struct Shared {
    random: Random,
    brokers: Range<usize>,
    /// One for each partition.
    histories: Vec<History>,
    tally: RoutedTally,
}

impl Routed {
    /// Creates the topic.
    pub(super) fn begin(cluster: &mut Cluster, brokers: Range<usize>, random: Random) -> Kept<Routed> {
        create(cluster, &brokers, (TOPIC, PARTITIONS), &CONFIGS)?;
        let histories = (0..PARTITIONS).map(History::new).collect();
        let shared = Shared { random, brokers, histories, tally: RoutedTally::default() };
        Ok(Routed { producers: Vec::new(), consumers: (0..PARTITIONS).map(Consumer::new).collect(), shared })
    }

    /// Lets the clients act once. May start a producer, or move a partition.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Kept {
        let Shared { random, brokers, .. } = &mut self.shared;
        if random.percent(1) {
            let mut left = Vec::from_iter(brokers.clone().map(|place| place as i32 + 1));
            let to = (0..left.len().min(3)).map(|_| left.swap_remove(random.index(left.len()))).collect();
            Ledger::reassign_throttled(cluster, brokers.start, (TOPIC, 0), Some(to), 0)?;
        }
        if self.producers.len() < PRODUCERS_MAX {
            self.producers.push(Producer::new(&mut self.shared));
        }
        self.advance(cluster)
    }

    /// Lets the clients of a healed cluster finish, and compares its replicas with what they have read.
    pub(super) fn audit(&mut self, cluster: &mut Cluster) -> Kept<RoutedTally> {
        let until = cluster.now().instant + Duration::from_secs(60);
        loop {
            self.advance(cluster)?;
            let Some(open) = self.unfinished(cluster)? else { return Ok(self.shared.tally) };
            if until <= cluster.now().instant {
                broken!("a minute after all trouble ended, {open}");
            }
            cluster.pass(100)?;
        }
    }

    fn advance(&mut self, cluster: &Cluster) -> Kept {
        self.producers.iter_mut().try_for_each(|producer| producer.advance(cluster, &mut self.shared))?;
        self.producers.retain(|producer| !producer.is_done());
        self.consumers.iter_mut().try_for_each(|consumer| consumer.advance(cluster, &mut self.shared))
    }

    /// Describes the first condition of the audit that does not hold yet.
    fn unfinished(&self, cluster: &mut Cluster) -> Kept<Option<String>> {
        let open = self.producers.first().map(Producer::describe);
        if let Some(open) = open.or_else(|| self.shared.histories.iter().find_map(History::unread)) {
            return Ok(Some(open));
        }
        let topic = cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC).cloned());
        for (index, partition) in topic.iter().flat_map(|topic| topic.partitions.iter()) {
            for replica in &partition.replicas {
                let (mut log, mut next) = (Vec::new(), Some(0));
                while let Some(offset) = next {
                    let records = fetch(cluster, replica.0 as usize - 1, (TOPIC, index.0), offset, 0)?;
                    next = batches(&records).map_while(Result::ok).last().map(|last| last.header().next_offset().0);
                    log.extend(records);
                }
                if log != self.shared.histories[index.0 as usize].bytes {
                    return Ok(Some(format!("broker {replica} has other bytes in {TOPIC}-{index} than were consumed")));
                }
            }
        }
        Ok(None)
    }
}

impl Shared {
    /// Asks any broker for the leader of a partition. Like a real client, it ignores an epoch below one that it has seen.
    fn look_up(&mut self, cluster: &Cluster, client: &Client, partition: i32, epoch: &mut i32) -> Kept<Option<usize>> {
        let routes = cluster.routes(client, self.brokers.start + self.random.index(self.brokers.len()), TOPIC)?;
        let Some(&Route { place, epoch: named }) = routes.get(&partition) else { return Ok(None) };
        *epoch = named.max(*epoch);
        Ok((named == *epoch).then_some(place))
    }
}

/// Returns whether a broker takes another one for the leader of a partition.
fn follows(cluster: &Cluster, place: usize, partition: i32) -> bool {
    Ledger::leader_of(cluster, place, TOPIC, partition).is_some_and(|(leader, _)| leader != place)
}
