//! The wording of an estimate, and its layout as text.

use std::fmt;

use super::crossings::{Crossings, Mode, Racks};
use super::price::Cloud;
use super::store::Uploads;
use super::{BrokerSettings, Cause, Cost, Estimate, Moves, Price, Saving, Traffic};
use crate::report::Escaped;
use crate::words;

const SELECTOR: &str = "`replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector`";

pub(super) const NO_STORE: &str = "Diskless topics save nothing, because the brokers have no object store.";

/// The usual time of an upload and a download, with a store that answers like S3. A record also waits for half a window.
const STORE_LATENCY_MS: u128 = 200;

/// Returns an amount such as "$0.35" or "$1,240". From $10 on, cents would claim a precision that an estimate lacks.
pub fn dollars(amount: f64) -> String {
    if amount < 9.995 {
        return format!("${amount:.2}");
    }
    let mut digits = format!("{amount:.0}");
    for place in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(place, ',');
    }
    format!("${digits}")
}

impl Cause {
    /// Returns its name for people.
    pub fn label(self) -> &'static str {
        match self {
            Cause::Replication => "replication",
            Cause::Producers => "producers",
            Cause::Consumers => "consumers",
            Cause::StoreRequests => "store requests",
        }
    }
}

impl Cost {
    /// Returns the dollars per month, such as "$1,240" or "up to $1,240".
    pub fn amount(&self) -> String {
        format!("{}{}", if self.is_upper_bound { "up to " } else { "" }, dollars(self.dollars_per_month))
    }
}

/// Writes the summary, a line for each cause, and a paragraph for each saving.
impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        let width = self.causes.iter().map(|cost| cost.amount().len()).fold(8, usize::max);
        for cost in &self.causes {
            write!(f, "\n  {:14} {:>width$}", cost.cause.label(), cost.amount())?;
            if let Some(rate) = cost.bytes_per_second {
                write!(f, "  {}/s", words::bytes(rate))?;
            }
        }
        for sentence in self.moves.iter().map(|moves| &moves.what).chain(&self.notes) {
            write!(f, "\n  {}", Escaped(sentence))?;
        }
        for saving in &self.savings {
            write!(f, "\n\n· save: {}\n  do     {}", Escaped(&saving.what), Escaped(&saving.remedy))?;
        }
        Ok(())
    }
}

pub(super) fn no_figure(traffic: &Traffic) -> String {
    let why = match traffic {
        Traffic::Unread => {
            "it needs the brokers' log directories, which take the right Describe on the cluster".to_owned()
        }
        Traffic::NotMeasured => "only Ottla's brokers report the load of their replicas".to_owned(),
        Traffic::TooLarge(partitions) => {
            format!("the console reads the load of at most {partitions} partitions. `ottla status` has the estimate")
        }
        Traffic::Measured(_) => "the topics could not be read".to_owned(),
    };
    format!("There is no estimate of what traffic between zones costs: {why}.")
}

pub(super) fn summary(zones: usize, range: Option<[f64; 2]>, price: Price) -> String {
    match range.map(|range| range.map(dollars)) {
        Some([low, high]) => {
            let total = if low == high { high } else { format!("{low} to {high}") };
            format!("Traffic between the {zones} zones costs an estimated {total} a month, at ${price} per GiB.")
        }
        None => format!("No traffic between the {zones} zones has been measured."),
    }
}

pub(super) fn assumptions(zones: usize) -> String {
    format!(
        "This assumes that the rates of the last hour continue, and that clients are spread evenly over the {zones} zones."
    )
}

pub(super) fn list_price(cloud: Cloud) -> String {
    let whose = match cloud {
        Cloud::Azure => "Azure, which does not charge for this traffic",
        Cloud::Google => "Google Cloud, so this is its list price",
    };
    format!("The racks are named like the zones of {whose}.")
}

pub(super) fn range(low: f64, high: f64) -> Option<String> {
    let note = "The lower sum holds if all clients of diskless topics are routed to their zones. The loads do not show \
                that, but the metric ottla_zone_traffic_bytes_total does.";
    (dollars(low) != dollars(high)).then(|| note.to_owned())
}

/// Returns a sentence for each part of the cluster that the figures do not cover.
pub(super) fn omissions(all: &[Crossings<'_>], racks: &Racks<'_>, has_other_topics: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if has_other_topics {
        notes.push("Topics that the brokers do not show you are left out.".to_owned());
    }
    let unmeasured = all.iter().map(|topic| topic.unmeasured).sum();
    if 0 < unmeasured {
        let partitions = words::subject(unmeasured, "partition", ["is", "are"]);
        notes.push(format!("{partitions} left out, because no leader has reported the load."));
    }
    if !racks.missing.is_empty() {
        notes.push(format!(
            "The traffic of {} is left out, for lack of a rack.",
            words::named("broker", &racks.missing)
        ));
    }
    let unknown = all.iter().filter(|topic| topic.mode == Mode::Unknown && !topic.leaders.is_empty()).count();
    if 0 < unknown {
        let topics = words::subject(unknown, "topic", ["counts", "count"]);
        notes.push(format!("{topics} as not diskless, because the settings could not be read."));
    }
    notes
}

pub(super) fn below_minimum(uploads: &Uploads) -> Option<String> {
    let (brokers, BrokerSettings { window, parcel_bytes_min, .. }) = (uploads.below_minimum(), uploads.settings);
    (!brokers.is_empty()).then(|| {
        format!(
            "Diskless topics count as ordinary on {}, where they average less than {} in {} ms.",
            words::named("broker", &brokers),
            words::bytes(parcel_bytes_min.into()),
            window.as_millis()
        )
    })
}

pub(super) fn loss(amount: f64) -> String {
    format!(
        "The store's requests cost {} a month more than the replication that they replace. A longer \
         ottla.diskless.window.ms makes fewer requests.",
        dollars(amount)
    )
}

pub(super) fn moves(bytes: u64, price: Price) -> Moves {
    let (size, cost) = (words::bytes(bytes as f64), price.of(bytes as f64));
    let what = format!("Moves under way will copy another {size} between zones, which costs {} once.", dollars(cost));
    Moves { what, bytes, dollars: cost }
}

pub(super) fn diskless(
    topics: &[&Crossings<'_>],
    saved: f64,
    settings: Option<BrokerSettings>,
    cloud: Option<Cloud>,
) -> Saving {
    let topics = names(topics);
    let what = format!(
        "`diskless.enable=true` on {} would save about {} a month, after the store's requests.",
        words::named("topic", &topics),
        dollars(saved)
    );
    let store = match settings.map(|settings| settings.has_store) {
        Some(true) => "",
        Some(false) => " It needs the object store of tiered storage, which these brokers do not have yet.",
        None => " It needs the object store of tiered storage.",
    };
    let bucket = match cloud {
        Some(Cloud::Google) => {
            " The bucket must be regional and without soft delete, or it can cost more than it saves."
        }
        Some(Cloud::Azure) | None => "",
    };
    let latency = settings.unwrap_or_default().window.as_millis() / 2 + STORE_LATENCY_MS;
    let remedy = format!("Set it where producers and consumers can wait about {latency} ms longer.{store}{bucket}");
    Saving { setting: "diskless.enable", dollars_per_month: saved, topics, what, remedy }
}

pub(super) fn routing(topics: &[&Crossings<'_>], saved: f64, settings: Option<BrokerSettings>) -> Saving {
    let condition = match topics.iter().filter(|topic| topic.is_diskless()).count() {
        0 => "once `diskless.enable` is set",
        count if count == topics.len() => "unless they are routed already",
        _ => "once `diskless.enable` is set, and unless they are routed already",
    };
    let topics = names(topics);
    let what = format!(
        "Routing the clients of {} to their own zones would save up to {} a month, {condition}.",
        words::named("topic", &topics),
        dollars(saved)
    );
    let how = if settings.is_some_and(|settings| settings.locates_clients) {
        "The brokers already look up zones by listener or address. For other clients, add `,diskless_az=ZONE` to \
         `client.id`."
    } else {
        "Add `,diskless_az=ZONE` to each `client.id`, or let the brokers look up zones by listener or address."
    };
    let remedy = format!("{how} Share consumers still read from the leader.");
    Saving { setting: "client.id", dollars_per_month: saved, topics, what, remedy }
}

pub(super) fn nearest_replica(topics: &[&Crossings<'_>], saved: f64, settings: Option<BrokerSettings>) -> Saving {
    let topics = names(topics);
    let what = format!(
        "Reading {} from a replica in the consumer's zone would save about {} a month.",
        words::named("topic", &topics),
        dollars(saved)
    );
    let brokers = match settings.map(|settings| settings.has_selector) {
        Some(true) => ". The brokers already have a replica selector.".to_owned(),
        Some(false) => format!(", and {SELECTOR} on the brokers."),
        None => format!(". The brokers need {SELECTOR}."),
    };
    let remedy = format!("Set `client.rack` on each consumer to its zone{brokers}");
    Saving { setting: "client.rack", dollars_per_month: saved, topics, what, remedy }
}

fn names(topics: &[&Crossings<'_>]) -> Vec<String> {
    topics.iter().map(|topic| topic.name.to_owned()).collect()
}
