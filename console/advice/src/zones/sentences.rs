//! The wording of an estimate, and its layout as text.

use std::fmt;

use super::crossings::{Crossings, Racks};
use super::store::Uploads;
use super::{BrokerSettings, Cause, Estimate, Moves, Price, Saving, Traffic};
use crate::report::Escaped;
use crate::words;

const SELECTOR: &str = "`replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector`";

/// The added latency beyond one window, with a store that answers like S3.
const LATENCY_BEYOND_WINDOW_MS: u128 = 50;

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

/// Writes the summary, a line for each cause, and a paragraph for each saving.
impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        for cost in &self.causes {
            write!(f, "\n  {:14} {:>8}", cost.cause.label(), dollars(cost.dollars_per_month))?;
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

pub(super) fn summary(zones: usize, total: Option<f64>, price: Price) -> String {
    match total.map(dollars) {
        Some(total) => {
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
    let unknown = all.iter().filter(|topic| topic.is_diskless.is_none() && !topic.leaders.is_empty()).count();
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
            "Diskless topics save nothing on {}, where they get less than {} in {} ms.",
            words::named("broker", &brokers),
            words::bytes(parcel_bytes_min.into()),
            window.as_millis()
        )
    })
}

pub(super) fn moves(bytes: u64, price: Price) -> Moves {
    let (size, cost) = (words::bytes(bytes as f64), price.of(bytes as f64));
    let what = format!("Moves under way will copy another {size} between zones, which costs {} once.", dollars(cost));
    Moves { what, bytes, dollars: cost }
}

pub(super) fn diskless(topics: Vec<String>, saved: f64, settings: Option<BrokerSettings>) -> Saving {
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
    let latency = settings.unwrap_or_default().window.as_millis() + LATENCY_BEYOND_WINDOW_MS;
    let remedy = format!("Set it where producers and consumers can wait about {latency} ms longer.{store}");
    Saving { setting: "diskless.enable", dollars_per_month: saved, topics, what, remedy }
}

pub(super) fn nearest_replica(topics: Vec<String>, saved: f64, settings: Option<BrokerSettings>) -> Saving {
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
