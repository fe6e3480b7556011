//! Reads the facts that `ottla-advice` stands on, from any Kafka cluster and with Kafka's own requests. It changes
//! nothing.
//!
//! A request that fails becomes a gap in the facts, and the others are still made: advice is needed most when parts of
//! a cluster do not answer. Every request has the timeout of the connection's settings.
//!
//! Reading order: [`Observer`], `cluster`, `group`, `unread`, `zones`, [`conditions()`], [`reset`], [`trail`], [`migration`].

mod cluster;
mod conditions;
mod group;
pub mod loss;
pub mod migration;
pub mod reset;
pub mod trail;
mod unread;
mod zones;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use ottla_advice::cluster::TopicSettings;
use ottla_advice::{Gap, Observed, Seen};
use ottla_client::relay::Relay;
use ottla_client::{Admin, ClientError, Settings};
use ottla_vocabulary::Timestamp;

pub use conditions::conditions;

/// The keys behind [`TopicSettings`].
const TOPIC_KEYS: [&str; 10] = [
    "compression.type",
    "ottla.import",
    "diskless.enable",
    "remote.storage.enable",
    "min.insync.replicas",
    "unclean.leader.election.enable",
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "segment.bytes",
];

/// The connections to one cluster. They can be kept for repeated observations.
#[derive(Debug)]
pub struct Observer {
    admin: Admin,
    relay: Relay,
}

impl Observer {
    /// Connects to the first of these addresses that answers.
    ///
    /// # Errors
    /// If none does.
    pub async fn connect(bootstrap: &[String], settings: Settings) -> Result<Observer, ClientError> {
        let relay = Relay::new(bootstrap, settings.clone());
        Ok(Observer { admin: Admin::connect(bootstrap, settings).await?, relay })
    }

    /// Returns the settings of those topics whose settings can be read.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn topic_settings(&mut self, names: &[&str]) -> Result<BTreeMap<String, TopicSettings>, ClientError> {
        let read = self.admin.topic_settings(names, &TOPIC_KEYS).await?;
        let settings = read.into_iter().filter_map(|(name, values)| {
            let text = |key: &str| values.get(key).map(String::as_str);
            // A negative limit means that there is none.
            let number = |key: &str| text(key)?.parse::<u64>().ok();
            let limit =
                |key: &str| number(key).filter(|_| text("cleanup.policy").is_some_and(|one| one.contains("delete")));
            let settings = TopicSettings {
                in_sync_min: number("min.insync.replicas")? as usize,
                allows_unclean_election: text("unclean.leader.election.enable") == Some("true"),
                is_tiered: text("remote.storage.enable") == Some("true"),
                is_diskless: text("diskless.enable") == Some("true"),
                is_importing: text("ottla.import") == Some("true"),
                recompresses: text("compression.type").is_some_and(|codec| codec != "producer"),
                is_compacted: text("cleanup.policy")?.contains("compact"),
                retention: limit("retention.ms").map(Duration::from_millis),
                retention_bytes: limit("retention.bytes"),
                segment_bytes: number("segment.bytes").unwrap_or(0),
            };
            Some((name, settings))
        });
        Ok(settings.collect())
    }
}

/// Returns the current time.
pub fn now() -> Timestamp {
    Timestamp(jiff::Timestamp::now().as_millisecond())
}

/// Returns a gap that has just occurred.
pub fn gap(what: &str, error: impl Display) -> Gap {
    Gap { what: what.to_owned(), error: error.to_string(), as_of: now() }
}

/// Returns the fact that a request has just read, or has failed to read.
pub fn observed<T>(what: &str, result: Result<T, impl Display>) -> Observed<T> {
    result.map_or_else(|error| Observed::Missing(Some(gap(what, error))), |value| Observed::Known(seen(value)))
}

/// Stamps a value that has just been read.
fn seen<T>(value: T) -> Seen<T> {
    Seen { as_of: now(), value }
}

/// Returns a result's value, or records its error as a gap.
fn or_gap<T>(what: &str, result: Result<T, impl Display>, gaps: &mut Vec<Gap>) -> Option<T> {
    result.map_err(|error| gaps.push(gap(what, error))).ok()
}
