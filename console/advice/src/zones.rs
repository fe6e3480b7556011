//! Estimates what the traffic between zones costs per month, and which settings would save how much.
//!
//! [`estimate`] takes the facts about a cluster, the loads of its replicas and a price. A rack counts as a zone. The
//! result is deliberately not a finding: a cost is no fault, and must not change the health of a cluster.
//!
//! Reading order: `price`, `crossings`, `store`, `routing`, `sentences`.

mod crossings;
mod price;
mod routing;
mod sentences;
mod store;

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, NodeId};
use serde::Serialize;

use self::crossings::{Crossings, Mode, Racks};
use self::price::Cloud;
use self::routing::Routing;
use self::store::Uploads;
use crate::ClusterFacts;

pub use price::Price;
pub use sentences::dollars;

/// The smallest saving that is worth a change of settings, in dollars per month.
const SAVING_MIN: f64 = 1.0;

/// What is known about the traffic of a cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Traffic {
    /// No broker has described its log directories.
    #[default]
    Unread,
    /// The brokers keep no averages of their replicas' load.
    NotMeasured,
    /// The loads were not requested, because the cluster has more partitions than this.
    TooLarge(usize),
    /// The replicas of each topic, as the brokers that answered report them.
    Measured(BTreeMap<String, Vec<Replica>>),
}

/// A replica, as its broker reports it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Replica {
    /// The number of its partition.
    pub partition: i32,
    /// Its broker.
    pub broker: NodeId,
    /// Its size.
    pub bytes: u64,
    /// Its load; `None` if it has never been in sync.
    pub load: Option<Load>,
}

/// The bytes per second of a replica, averaged over about an hour.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    /// Appended to its log.
    pub bytes_in: f32,
    /// Sent to consumers.
    pub bytes_out: f32,
}

/// The settings of a broker that decide what can be saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerSettings {
    /// `remote.log.storage.system.enable`.
    pub has_store: bool,
    /// Whether `replica.selector.class` is set.
    pub has_selector: bool,
    /// Whether `ottla.diskless.listener.zones` or `ottla.diskless.address.listeners` is set.
    pub locates_clients: bool,
    /// `ottla.diskless.window.ms`.
    pub window: Duration,
    /// `ottla.diskless.parcel.min.bytes`.
    pub parcel_bytes_min: u32,
}

/// The estimated cost of the traffic between zones. Amounts are in dollars.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Estimate {
    /// The answer in one sentence, or why there is none.
    pub summary: String,
    /// The price that it is based on.
    pub price_per_gib: Price,
    /// The sum of all causes; `None` if the traffic is not known.
    pub dollars_per_month: Option<f64>,
    /// The sum if all clients of diskless topics are routed to their zones already.
    pub dollars_per_month_min: Option<f64>,
    /// The cost by cause; empty if nothing is written or read.
    pub causes: Vec<Cost>,
    /// The cost of finishing the moves under way, which is paid once and is not part of the sum.
    pub moves: Option<Moves>,
    /// The settings that would lower the cost, largest saving first. Their savings add up.
    pub savings: Vec<Saving>,
    /// The assumptions, and what was left out.
    pub notes: Vec<String>,
}

/// The cost of one cause.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cost {
    /// The cause.
    pub cause: Cause,
    /// The bytes that cross zones; `None` for the store, which charges for requests.
    pub bytes_per_second: Option<f64>,
    /// Their cost.
    pub dollars_per_month: f64,
    /// Whether the figures include clients that may be routed to their zones, and then cross none.
    pub is_upper_bound: bool,
}

/// A cause of cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// Followers fetch from a leader in another zone.
    Replication,
    /// Producers write to a leader in another zone.
    Producers,
    /// Consumers read from a leader in another zone.
    Consumers,
    /// Brokers upload and download the records of diskless topics.
    StoreRequests,
}

/// The rest of the moves between zones.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Moves {
    /// The figures in one sentence.
    pub what: String,
    /// The bytes that are still to be copied.
    pub bytes: u64,
    /// Their cost.
    pub dollars: f64,
}

/// A setting that would lower the cost.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Saving {
    /// Its key: `diskless.enable`, `client.rack`, or `client.id` for routing.
    pub setting: &'static str,
    /// The saving, after the cost of the store's requests.
    pub dollars_per_month: f64,
    /// The topics that it applies to, largest first.
    pub topics: Vec<String>,
    /// The saving in one sentence.
    pub what: String,
    /// What to do, and what it takes.
    pub remedy: String,
}

/// The brokers' defaults.
impl Default for BrokerSettings {
    fn default() -> BrokerSettings {
        let window = Duration::from_millis(200);
        BrokerSettings {
            has_store: false,
            has_selector: false,
            locates_clients: false,
            window,
            parcel_bytes_min: 128 << 10,
        }
    }
}

/// Returns whether the brokers are in at least two racks. Otherwise there is nothing to estimate.
pub fn has_zones(facts: &ClusterFacts) -> bool {
    1 < Racks::of(facts).count
}

/// Returns the estimate for the topics in `facts`, or `None` for a cluster with fewer than two racks. The traffic of any
/// other topic has no effect on the figures. `settings` is `None` if they could not be read. Without a `price`, the list price
/// of the cloud applies.
pub fn estimate(
    facts: &ClusterFacts,
    traffic: &Traffic,
    settings: Option<BrokerSettings>,
    price: Option<Price>,
) -> Option<Estimate> {
    let racks = Some(Racks::of(facts)).filter(|racks| 1 < racks.count)?;
    let priced_cloud = racks.cloud().filter(|_| price.is_none());
    let price = price.or(priced_cloud.map(Cloud::list_price)).unwrap_or_default();
    let (Traffic::Measured(replicas), Some(topics)) = (traffic, facts.topics.known()) else {
        return Some(Estimate { summary: sentences::no_figure(traffic), price_per_gib: price, ..Estimate::default() });
    };
    let measured = topics
        .value
        .iter()
        .map(|(name, topic)| Crossings::measure(name, topic, replicas.get(name).map_or(&[], Vec::as_slice), &racks));
    let mut all = Vec::from_iter(measured);
    let without_store = discount_without_store(&mut all, settings);
    let diskless = Vec::from_iter(all.iter().filter(|topic| topic.is_diskless()));
    let mut uploads = Uploads::new(settings.unwrap_or_default());
    diskless.iter().for_each(|topic| uploads.add(&topic.leaders));
    let routing = Routing::of(&diskless, uploads.settings, price);
    let is_busy = all.iter().any(|topic| topic.is_busy);
    let causes = if is_busy { causes(&all, &uploads, &routing, price) } else { Vec::new() };
    let total = causes.iter().fold(0.0, |sum, cost| sum + cost.dollars_per_month);
    let total_min = (total - routing.sum()).max(0.0);
    let moving = all.iter().map(|topic| topic.moving_bytes).fold(0, u64::saturating_add);
    let has_others = replicas.keys().any(|name| !topics.value.contains_key(name));
    let mut notes = Vec::from_iter(is_busy.then(|| sentences::assumptions(racks.count)));
    notes.extend(priced_cloud.map(sentences::list_price));
    notes.extend(sentences::range(total_min, total));
    notes.extend(sentences::omissions(&all, &racks, has_others));
    notes.extend(without_store);
    notes.extend(sentences::below_minimum(&uploads));
    notes.extend(Some(uploads.loss(price)).filter(|loss| SAVING_MIN <= *loss).map(sentences::loss));
    let (advised, saved) = choose_diskless(&all, uploads, price);
    let savings = [
        (!advised.is_empty()).then(|| sentences::diskless(&advised, saved, settings, racks.cloud())),
        routing_saving([diskless, advised].concat(), settings, price),
        consumer_saving(&all, settings, price),
    ];
    let mut savings = Vec::from_iter(savings.into_iter().flatten());
    savings.sort_by(|one, other| other.dollars_per_month.total_cmp(&one.dollars_per_month));
    Some(Estimate {
        summary: sentences::summary(racks.count, is_busy.then_some([total_min, total]), price),
        price_per_gib: price,
        dollars_per_month: Some(total),
        dollars_per_month_min: Some(total_min),
        causes,
        moves: (0 < moving).then(|| sentences::moves(moving, price)),
        savings,
        notes,
    })
}

/// Counts diskless topics as ordinary if the brokers no longer have a store, and returns a note that says so.
fn discount_without_store(all: &mut [Crossings<'_>], settings: Option<BrokerSettings>) -> Option<String> {
    if settings?.has_store || !all.iter().any(Crossings::is_diskless) {
        return None;
    }
    all.iter_mut().filter(|topic| topic.is_diskless()).for_each(|topic| topic.mode = Mode::Ineligible);
    Some(sentences::NO_STORE.to_owned())
}

fn causes(all: &[Crossings<'_>], uploads: &Uploads, routing: &Routing, price: Price) -> Vec<Cost> {
    let sum = |rate: fn(&Crossings<'_>) -> f64| all.iter().fold(0.0, |sum, topic| sum + rate(topic));
    let ordinary = sum(|topic| if topic.is_diskless() { 0.0 } else { topic.replication() });
    let (direct, requests) = uploads.bill();
    let rates = [
        (Cause::Replication, ordinary + direct, false),
        (Cause::Producers, sum(|topic| topic.producers), 0.0 < routing.producers),
        (Cause::Consumers, sum(|topic| topic.consumers), 0.0 < routing.consumers),
    ];
    let costs = rates.map(|(cause, rate, is_upper_bound)| Cost {
        cause,
        bytes_per_second: Some(rate),
        dollars_per_month: price.per_month(rate),
        is_upper_bound,
    });
    let store = Cost {
        cause: Cause::StoreRequests,
        bytes_per_second: None,
        dollars_per_month: requests,
        is_upper_bound: false,
    };
    costs.into_iter().chain((0.0 < requests).then_some(store)).collect()
}

/// Returns the topics that should become diskless, and the dollars per month that this saves.
///
/// Topics share a broker's uploads, so several may pay together although none pays alone. This adds them from the
/// largest down, and keeps those up to the last that has lowered the cost noticeably.
fn choose_diskless<'a>(all: &'a [Crossings<'a>], mut uploads: Uploads, price: Price) -> (Vec<&'a Crossings<'a>>, f64) {
    let candidates = all.iter().filter(|topic| topic.mode == Mode::Ordinary);
    let mut candidates = Vec::from_iter(candidates.map(|topic| (topic, topic.replication())));
    candidates.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    let (mut without, mut best, mut chosen) = (uploads.dollars_per_month(price), 0.0, 0);
    for (count, (topic, rate)) in (1..).zip(&candidates) {
        uploads.add(&topic.leaders);
        without += price.per_month(*rate);
        let saved = without - uploads.dollars_per_month(price);
        if best + SAVING_MIN <= saved {
            (best, chosen) = (saved, count);
        }
    }
    (candidates[..chosen].iter().map(|(topic, _)| *topic).collect(), best)
}

/// Takes the topics that are diskless, and those that should be.
fn routing_saving(mut topics: Vec<&Crossings<'_>>, settings: Option<BrokerSettings>, price: Price) -> Option<Saving> {
    let saved = Routing::of(&topics, settings.unwrap_or_default(), price).sum();
    let avoidable = |topic: &Crossings<'_>| topic.producers_avoidable + topic.consumers_avoidable;
    topics.retain(|topic| 0.0 < avoidable(topic));
    topics.sort_by(|one, other| avoidable(other).total_cmp(&avoidable(one)));
    (SAVING_MIN <= saved).then(|| sentences::routing(&topics, saved, settings))
}

fn consumer_saving(all: &[Crossings<'_>], settings: Option<BrokerSettings>, price: Price) -> Option<Saving> {
    let mut topics = Vec::from_iter(all.iter().filter(|topic| !topic.is_diskless() && 0.0 < topic.consumers_avoidable));
    topics.sort_by(|one, other| other.consumers_avoidable.total_cmp(&one.consumers_avoidable));
    let saved = price.per_month(topics.iter().map(|topic| topic.consumers_avoidable).sum());
    (SAVING_MIN <= saved).then(|| sentences::nearest_replica(&topics, saved, settings))
}
