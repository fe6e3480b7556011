//! The broker configuration that users give in `spec.kafka.config`: what is theirs to set, what is the operator's, and
//! what a cluster of this size can mean by it. Values are checked by the table of all keys (`ottla-config`), the same that
//! the brokers read them by.
//!
//! A key that the operator sets itself is dropped with a warning, as Strimzi drops it; a value that a broker would refuse
//! refuses the resource, so that no running broker is restarted into a wrong configuration.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::key::Honoured;
use ottla_config::providers::Providers;
use ottla_config::{Complaint, Properties, catalogue, layers};
use serde_json::Value;

use crate::document::{Place, plain_text};
use crate::finding::{Findings, Reason, Subject};
use crate::model::Listener;
use crate::reconfigure;

/// Beginnings of keys that are the operator's: Strimzi's list, to the letter.
const FORBIDDEN: &[&str] = &[
    "listeners",
    "advertised.",
    "broker.",
    "listener.",
    "host.name",
    "port",
    "inter.broker.listener.name",
    "sasl.",
    "ssl.",
    "security.",
    "password.",
    "log.dir",
    "zookeeper.connect",
    "zookeeper.set.acl",
    "zookeeper.ssl",
    "zookeeper.clientCnxnSocket",
    "authorizer.",
    "super.user",
    "cruise.control.metrics.topic",
    "cruise.control.metrics.reporter.bootstrap.servers",
    "node.id",
    "process.roles",
    "controller.",
    "metadata.log.dir",
    "zookeeper.metadata.migration.enable",
    "client.quota.callback.static.kafka.admin.",
    "client.quota.callback.static.produce",
    "client.quota.callback.static.fetch",
    "client.quota.callback.static.storage.per.volume.limit.min.available.",
    "client.quota.callback.static.excluded.principal.name.list",
    "prometheus.metrics.reporter.",
    "cordoned.log.dirs",
    ottla_config::ottla::UNBOUND_NODES,
    ottla_config::ottla::RESERVED_PRINCIPALS,
];

/// Keys that are the user's although they begin so.
const ALLOWED: &[&str] = &[
    "zookeeper.connection.timeout.ms",
    "sasl.server.max.receive.size",
    "ssl.cipher.suites",
    "ssl.protocol",
    "ssl.enabled.protocols",
    "ssl.secure.random.implementation",
    "cruise.control.metrics.topic.num.partitions",
    "cruise.control.metrics.topic.replication.factor",
    "cruise.control.metrics.topic.retention.ms",
    "cruise.control.metrics.topic.auto.create.retries",
    "cruise.control.metrics.topic.auto.create.timeout.ms",
    "cruise.control.metrics.topic.min.insync.replicas",
    "broker.session.timeout.ms",
    "broker.heartbeat.interval.ms",
    "controller.socket.timeout.ms",
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms",
];

/// Ends of a listener's keys that are the user's.
const ALLOWED_OF_LISTENERS: &[&str] = &["connections.max.reauth.ms", "max.connections", "max.connection.creation.rate"];

/// Keys that name a number of copies, which no cluster can keep on fewer brokers.
const COPIES: &[&str] = &[
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
];

/// What holds when the user says nothing, on top of Kafka's own defaults. Kafka's three copies of its own topics are
/// lowered to what the cluster has, or no group of a smaller cluster could ever commit. A factor comes before the minimum that is
/// derived from it.
const DEFAULTS: &[(&str, usize)] = &[
    ("offsets.topic.replication.factor", 3),
    ("transaction.state.log.replication.factor", 3),
    ("transaction.state.log.min.isr", 2),
    ("share.coordinator.state.topic.replication.factor", 3),
    ("share.coordinator.state.topic.min.isr", 2),
];

/// Failover is decided within these: a broker that is gone for three seconds has lost its partitions to others.
const SESSION: [(&str, &str); 2] = [("broker.heartbeat.interval.ms", "500"), ("broker.session.timeout.ms", "3000")];

/// The keys that the operator derives from the number of brokers, because the user does not set them.
pub(super) fn derived(place: &Place<'_>) -> BTreeSet<String> {
    let keys = DEFAULTS.iter().map(|(key, _)| *key);
    keys.filter(|key| !place.field(key).is_present()).map(str::to_owned).collect()
}

/// The keys and values that every broker gets from the user, with the operator's defaults for what they leave open.
pub(super) fn read(
    place: &Place<'_>,
    broker_count: usize,
    listeners: &[Listener],
    findings: &mut Findings,
) -> BTreeMap<String, String> {
    let mut config = BTreeMap::new();
    for (key, value) in place.fields() {
        let Some(text) = read_value(key, &value, findings) else { continue };
        if is_forbidden(key, listeners) {
            let message = format!("{} has no effect: the operator sets it", value.path());
            findings.warn(&Subject::Kafka, Reason::ForbiddenConfiguration, message);
            continue;
        }
        check_copies(key, &text, broker_count, &value, findings);
        config.insert(key.to_owned(), text);
    }
    warn_of_few_copies(place, &config, broker_count, findings);
    for (key, most) in DEFAULTS {
        // A minimum of replicas in sync leaves one of them free to restart.
        let factor = key.strip_suffix("min.isr").and_then(|topic| config.get(&format!("{topic}replication.factor")));
        let factor = factor.and_then(|factor| factor.trim().parse::<usize>().ok());
        let count = factor.map_or(broker_count, |factor| factor.saturating_sub(1));
        config.entry((*key).to_owned()).or_insert_with(|| count.clamp(1, *most).to_string());
    }
    // Kafka's own default, written down as Strimzi writes it down.
    config.entry("min.insync.replicas".to_owned()).or_insert_with(|| "1".to_owned());
    if !SESSION.iter().any(|(key, _)| config.contains_key(*key)) {
        config.extend(SESSION.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }
    config
}

/// Keys by which users say how clients speak TLS.
const TLS: [&str; 4] =
    ["ssl.cipher.suites", "ssl.enabled.protocols", "ssl.protocol", "ssl.secure.random.implementation"];

/// Hands what is said of TLS to the listeners for clients. Nodes among each other know which keys they have, and go on by all versions and
/// ciphers.
pub(super) fn hand_to_listeners(
    place: &Place<'_>,
    config: &mut BTreeMap<String, String>,
    listeners: &mut [Listener],
    findings: &mut Findings,
) {
    for key in TLS {
        let Some(value) = config.remove(key) else { continue };
        let mut with_tls = listeners.iter_mut().filter(|listener| listener.has_tls).peekable();
        if with_tls.peek().is_none() {
            let message = format!("{} is not needed: no listener of the cluster uses TLS", place.field(key).path());
            findings.note(&Subject::Kafka, message);
        }
        with_tls.for_each(|listener| drop(listener.settings.insert(key.to_owned(), value.clone())));
    }
}

/// What a broker would say of its whole configuration, told to the user where it is about a key that they gave.
pub(crate) fn judge(text: &str, given: &Value, findings: &mut Findings) {
    // What is said of TLS stands at each listener.
    let as_given = |key: &str| match layers::listener_key(key) {
        Some((_, base)) if TLS.contains(&base) => base.to_owned(),
        _ => key.to_owned(),
    };
    let is_given = |key: &str| given.get(as_given(key)).is_some_and(|value| !value.is_null());
    let path = |key: &str| super::field(&["spec", "kafka", "config"]).field(&as_given(key));
    let mut parsed = Properties::parse(text).expect("the operator escapes what it writes");
    for key in take_placeholders(&mut parsed) {
        if is_given(&key) && reconfigure::is_changeable(&key) {
            let why = "must not use a configuration provider, because it is changed while brokers run; write the value itself";
            findings.refuse(&Subject::Kafka, &path(&key), why);
        }
    }
    match ottla_config::BrokerConfig::load(&parsed) {
        Ok((_, warnings)) => {
            for warning in warnings.into_iter().filter(|warning| is_given(&warning.key)) {
                let message = format!("{} {}", path(&warning.key), warning.message);
                match is_needless(&warning.key) {
                    true => findings.note(&Subject::Kafka, message),
                    false => findings.warn(&Subject::Kafka, Reason::Configuration, message),
                }
            }
        }
        Err(errors) => {
            for complaint in errors.0 {
                let Complaint { key, .. } = &complaint;
                findings.refuse(&Subject::Kafka, &path(key), format!("is refused by brokers: {complaint}"));
            }
        }
    }
}

/// Returns the keys whose values have placeholders, which only a node can resolve. Removes those that are invalid until then.
fn take_placeholders(properties: &mut Properties) -> Vec<String> {
    let providers = Providers::read(properties).unwrap_or_default();
    let keys = properties.iter().filter(|(_, value)| providers.is_used_in(value));
    let keys: Vec<String> = keys.map(|(key, _)| key.to_owned()).collect();
    if !keys.is_empty()
        && let Err(errors) = ottla_config::BrokerConfig::load(properties)
    {
        for complaint in errors.0.iter().filter(|complaint| keys.contains(&complaint.key)) {
            properties.remove(&complaint.key);
        }
    }
    keys
}

/// Whether a key is for something that brokers like ours do not have, such as threads for the network.
fn is_needless(key: &str) -> bool {
    let base = layers::listener_key(key).map_or(key, |(_, base)| base);
    catalogue::broker_key(base).is_some_and(|row| matches!(row.honoured, Honoured::NoEffect(_)))
}

fn is_forbidden(key: &str, listeners: &[Listener]) -> bool {
    let of_listener = |listener: &Listener| {
        key.strip_prefix(&listener.prefix()).is_some_and(|rest| ALLOWED_OF_LISTENERS.contains(&rest))
    };
    FORBIDDEN.iter().any(|prefix| key.starts_with(prefix))
        && !ALLOWED.contains(&key)
        && !listeners.iter().any(of_listener)
}

/// A value as text. Booleans and numbers are written both with quotes and without, and lists as YAML lists.
fn read_value(key: &str, place: &Place<'_>, findings: &mut Findings) -> Option<String> {
    let value = place.take()?;
    let text = match value {
        Value::Array(elements) => {
            elements.iter().map(plain_text).collect::<Option<Vec<_>>>().map(|elements| elements.join(","))
        }
        plain => plain_text(plain),
    };
    if text.is_none() {
        findings.refuse(&Subject::Kafka, place.path(), "must be a plain value or a list of such");
    }
    // A whole number that a tool wrote as 3.0 or 1e3 means the number; keys of decimals read either.
    let is_whole = catalogue::broker_key(key).is_some_and(|row| row.kind != ottla_config::key::Kind::Double);
    match value.as_f64().filter(|number| is_whole && value.is_f64() && number.fract() == 0.0) {
        Some(number) => Some(format!("{number:.0}")),
        None => text,
    }
}

/// Kafka's defaults are those of a single broker: the loss of any one of several would lose records.
fn warn_of_few_copies(
    place: &Place<'_>,
    config: &BTreeMap<String, String>,
    broker_count: usize,
    findings: &mut Findings,
) {
    let mut warn = |reason, key: &str, most: usize, consequence: &str| {
        if !config.contains_key(key) {
            let message = format!("{} is not set: {consequence}; set it to {most}", place.field(key).path());
            findings.warn(&Subject::Kafka, reason, message);
        }
    };
    if 1 < broker_count {
        let consequence =
            "new topics have one replica unless they ask for more, and are gone with the disk of its broker";
        warn(Reason::DefaultReplicationFactor, "default.replication.factor", broker_count.min(3), consequence);
    }
    // Of two brokers one could not restart without the other refusing records.
    if 2 < broker_count {
        let consequence = "records are acknowledged even while only one broker has them";
        warn(Reason::MinInSyncReplicas, "min.insync.replicas", 2, consequence);
    }
}

fn check_copies(key: &str, text: &str, broker_count: usize, place: &Place<'_>, findings: &mut Findings) {
    if COPIES.contains(&key)
        && let Ok(copies) = text.trim().parse::<usize>()
        && broker_count < copies
        && 0 < broker_count
    {
        let why = format!("is {copies}, and the cluster has {broker_count} broker(s): it must not be more");
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
}
