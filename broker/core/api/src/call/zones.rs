//! Counts the bytes of records by cause, and by whether they cross zones. A zone is a rack.
//!
//! Only the broker that receives a produce or answers a fetch counts, so each transfer counts once in the cluster. Records
//! that travel through an object store are counted in `replicas`.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_replicas::fetch_sessions::PartitionAnswer;
use ottla_replicas::partition::Place;
use ottla_vocabulary::NodeId;

use super::context::Context;
use super::{routing, topics};

/// Why records travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A producer sends them, whether or not they are accepted.
    Producers,
    /// A follower copies them.
    Replication,
    /// A consumer or a member of a share group reads them.
    Consumers,
    /// A replica that a reassignment adds copies them.
    Moves,
}

/// Where the peer is, seen from this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Path {
    /// In the broker's zone.
    SameZone,
    /// In another zone of the cluster.
    CrossZone,
    /// The peer or the broker has no known zone.
    Unknown,
}

/// A broker's bytes since its start. Aligned, so that a write does not evict the fields that every request reads.
#[derive(Debug, Default)]
#[repr(align(128))]
pub struct ZoneTraffic([[AtomicU64; Path::ALL.len()]; Cause::ALL.len()]);

impl Cause {
    /// All causes, with their labels in metrics.
    pub const ALL: [(Cause, &str); 4] = [
        (Cause::Producers, "producers"),
        (Cause::Replication, "replication"),
        (Cause::Consumers, "consumers"),
        (Cause::Moves, "moves"),
    ];
}

impl Path {
    /// All paths, with their labels in metrics.
    pub const ALL: [(Path, &str); 3] =
        [(Path::SameZone, "same_zone"), (Path::CrossZone, "cross_zone"), (Path::Unknown, "unknown")];

    /// Returns the path to the zone of a client.
    pub(crate) fn to_client(context: &Context<'_>) -> Path {
        routing::zone(context).map_or(Path::Unknown, |zone| Path::to_zone(context, zone))
    }

    /// Like [`Path::to_client`], but falls back to the consumer's `client.rack`, which is empty if it is not set.
    pub(crate) fn to_consumer(context: &Context<'_>, rack: &str) -> Path {
        match Path::to_client(context) {
            Path::Unknown if !rack.is_empty() => Path::to_zone(context, rack),
            path => path,
        }
    }

    /// Returns the path to the rack with which a broker has registered.
    pub(crate) fn to_broker(context: &Context<'_>, node: NodeId) -> Path {
        let rack = context.view.image.cluster.broker(node).and_then(|broker| broker.rack.as_deref());
        rack.map_or(Path::Unknown, |rack| Path::to_zone(context, rack))
    }

    /// A zone without a broker is unknown, because it may be another spelling of this broker's zone.
    fn to_zone(context: &Context<'_>, zone: &str) -> Path {
        let mut brokers = context.view.image.cluster.brokers.values();
        match context.view.config.rack.as_deref() {
            Some(own) if own == zone => Path::SameZone,
            Some(_) if brokers.any(|broker| broker.rack.as_deref() == Some(zone)) => Path::CrossZone,
            _ => Path::Unknown,
        }
    }
}

impl ZoneTraffic {
    /// Returns the bytes so far.
    pub fn bytes(&self, cause: Cause, path: Path) -> u64 {
        self.0[cause as usize][path as usize].load(Ordering::Relaxed)
    }

    pub(crate) fn add(&self, cause: Cause, path: Path, bytes: u64) {
        self.0[cause as usize][path as usize].fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts the records in the response to a follower, or else to a consumer. Pointers are not records.
    pub(crate) fn add_fetched(
        &self,
        context: &Context<'_>,
        follower: Option<NodeId>,
        path: Path,
        answers: &[PartitionAnswer],
    ) {
        for answer in answers.iter().filter(|answer| 0 < answer.read.length) {
            let cause = match follower {
                None => Cause::Consumers,
                Some(follower) if is_being_added(context, &answer.place, follower) => Cause::Moves,
                Some(_) => Cause::Replication,
            };
            self.add(cause, path, answer.read.length.into());
        }
    }
}

fn is_being_added(context: &Context<'_>, place: &Place, replica: NodeId) -> bool {
    let topic = topics::of_key(context, &place.topic);
    topic.and_then(|topic| topic.partition(place.partition)).is_some_and(|one| one.adding.contains(&replica))
}
