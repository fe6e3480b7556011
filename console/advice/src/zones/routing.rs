//! What diskless topics save if a replica in each client's zone stands in for the leader.
//!
//! The loads do not show where a record has entered the cluster, so nothing tells which producers are routed already.
//! Every figure here is therefore an upper bound. Routed consumers do show, as reads from followers.

use super::crossings::Crossings;
use super::store::Uploads;
use super::{BrokerSettings, Price};

/// The most dollars per month that routing saves.
pub(super) struct Routing {
    /// After the requests of the stand-ins, and the bytes of those that get too few to upload them.
    pub(super) producers: f64,
    pub(super) consumers: f64,
}

impl Routing {
    /// Counts all these topics as diskless. The consumers of those that are not yet belong to `client.rack`'s saving.
    pub(super) fn of(topics: &[&Crossings<'_>], settings: BrokerSettings, price: Price) -> Routing {
        let (mut unrouted, mut routed) = (Uploads::new(settings), Uploads::new(settings));
        let (mut written, mut read) = (0.0, 0.0);
        for topic in topics {
            unrouted.add(&topic.leaders);
            routed.add(&topic.stand_ins);
            written += topic.producers_avoidable;
            read += if topic.is_diskless() { topic.consumers_avoidable } else { 0.0 };
        }
        let producers = price.per_month(written) + unrouted.dollars_per_month(price) - routed.dollars_per_month(price);
        // Less than a cent is an error of rounding.
        let noticeable = |dollars: f64| if dollars < 0.01 { 0.0 } else { dollars };
        Routing { producers: noticeable(producers), consumers: noticeable(price.per_month(read)) }
    }

    pub(super) fn sum(&self) -> f64 {
        self.producers + self.consumers
    }
}
