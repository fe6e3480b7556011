//! The cost of replicating diskless topics: the object store's requests, or the bytes where a broker has too few.

use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;

use super::crossings::Outflow;
use super::price::MONTH_SECONDS;
use super::{BrokerSettings, Price};

/// The list prices of S3 Standard, in dollars per request. Deletions are free.
const PUT_DOLLARS: f64 = 5e-6;
const GET_DOLLARS: f64 = 0.4e-6;

/// The size at which a broker begins another parcel.
const PARCEL_BYTES_MAX: f64 = (8 << 20) as f64;

/// The diskless partitions that each broker leads or stands in for. All of them share its uploads.
pub(super) struct Uploads {
    pub(super) settings: BrokerSettings,
    leaders: BTreeMap<NodeId, Outflow>,
}

impl Uploads {
    pub(super) fn new(settings: BrokerSettings) -> Uploads {
        Uploads { settings, leaders: BTreeMap::new() }
    }

    /// Adds the writes of a topic.
    pub(super) fn add(&mut self, writes: &BTreeMap<NodeId, Outflow>) {
        for (leader, added) in writes {
            let outflow = self.leaders.entry(*leader).or_default();
            outflow.written += added.written;
            outflow.copied += added.copied;
            outflow.followers.extend(&added.followers);
        }
    }

    /// Returns the bytes per second that still cross zones, and the dollars per month for requests.
    pub(super) fn bill(&self) -> (f64, f64) {
        let windows = MONTH_SECONDS / self.settings.window.as_secs_f64();
        self.leaders.values().fold((0.0, 0.0), |(direct, requests), outflow| match self.parcels(outflow) {
            Some(parcels) => {
                (direct, requests + windows * parcels * (PUT_DOLLARS + outflow.followers.len() as f64 * GET_DOLLARS))
            }
            None => (direct + outflow.copied, requests),
        })
    }

    pub(super) fn dollars_per_month(&self, price: Price) -> f64 {
        let (direct, requests) = self.bill();
        price.per_month(direct) + requests
    }

    /// Returns the dollars per month by which the requests exceed the replication that they replace.
    pub(super) fn loss(&self, price: Price) -> f64 {
        self.dollars_per_month(price) - price.per_month(self.leaders.values().map(|outflow| outflow.copied).sum())
    }

    /// Returns the leaders that get too few bytes to upload them.
    pub(super) fn below_minimum(&self) -> Vec<NodeId> {
        self.leaders.iter().filter(|(_, outflow)| self.parcels(outflow).is_none()).map(|(id, _)| *id).collect()
    }

    /// Returns a leader's parcels in each window, or `None` if it sends the bytes instead.
    fn parcels(&self, outflow: &Outflow) -> Option<f64> {
        let bytes = outflow.written * self.settings.window.as_secs_f64();
        (f64::from(self.settings.parcel_bytes_min) <= bytes).then(|| (bytes / PARCEL_BYTES_MAX).ceil())
    }
}
