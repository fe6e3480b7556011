//! Validates `spec.kafka.config`: which keys users may set, and which values suit the size of the cluster. Values are
//! checked against the key table in `ottla-config`, which the brokers also use.
//!
//! As in Strimzi, a key that the operator sets itself is dropped with a warning. A value that a broker would reject
//! refuses the resource, so that no running broker is restarted with a broken configuration.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::broker::shared_quotas;
use ottla_config::key::Support;
use ottla_config::providers::Providers;
use ottla_config::{ConfigError, Properties, catalogue, layers};
use ottla_crds::kafka::ClusterSpec;
use ottla_model::document::{Place, setting_text};
use ottla_model::finding::{Findings, Reason, Subject};

use crate::model::Listener;
use crate::outdated;
use crate::rules::reconfigure;

/// The prefixes of keys that the operator manages: Strimzi's list, followed by keys of our own.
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
    ottla_config::client_zones::ADDRESS_ZONES_FILE,
    ottla_config::emptied::KEY,
    ottla_config::ottla::UNBOUND_NODES,
    ottla_config::ottla::RESERVED_PRINCIPALS,
];

/// The keys that users may set despite a forbidden prefix.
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

/// The per-listener keys that users may set.
const ALLOWED_OF_LISTENERS: &[&str] = &["connections.max.reauth.ms", "max.connections", "max.connection.creation.rate"];

/// The keys whose values must not exceed the number of brokers.
const COPIES: &[&str] = &[
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
];

/// Like [`COPIES`], but only share groups depend on them. A higher value is a warning, so that existing manifests stay valid.
const SHARE_COPIES: &[&str] =
    &["share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"];

/// The defaults for internal topics, which are capped by the number of brokers. With Kafka's fixed three replicas, no
/// group of a smaller cluster could ever commit. Each factor must precede the minimum that is derived from it.
const DEFAULTS: &[(&str, usize)] = &[
    ("offsets.topic.replication.factor", 3),
    ("transaction.state.log.replication.factor", 3),
    ("transaction.state.log.min.isr", 2),
    ("share.coordinator.state.topic.replication.factor", 3),
    ("share.coordinator.state.topic.min.isr", 2),
];

/// The defaults that determine failover time: a broker that is gone for three seconds loses its leaderships.
const SESSION: [(&str, &str); 2] = [("broker.heartbeat.interval.ms", "500"), ("broker.session.timeout.ms", "3000")];

/// Returns the keys that the operator derives from the number of brokers, because the user does not set them.
pub(super) fn derived(place: &Place<'_>) -> BTreeSet<String> {
    let keys = DEFAULTS.iter().map(|(key, _)| *key);
    keys.filter(|key| !place.field(key).is_present()).map(str::to_owned).collect()
}

/// Reads the configuration that all brokers share, and adds the operator's defaults for unset keys. `part` is
/// `spec.kafka`.
pub(super) fn read(
    part: &Place<'_>,
    broker_count: usize,
    listeners: &[Listener],
    findings: &mut Findings,
) -> BTreeMap<String, String> {
    let (place, mut config) = (&part.field("config"), BTreeMap::new());
    // Manifests from before `spec.kafka.quotas` configure Strimzi's plug-in by its keys.
    let names_plugin =
        place.field(shared_quotas::CLASS).text().is_some_and(|class| class.trim() == shared_quotas::PLUGIN);
    let has_quotas = part.field("quotas").is_present();
    for (key, value) in place.fields() {
        let Some(text) = read_value(key, &value, findings) else { continue };
        let is_of_plugin = names_plugin && (key == shared_quotas::CLASS || shared_quotas::is_known(key));
        let is_managed = if is_of_plugin { has_quotas } else { is_forbidden(key, listeners) };
        if is_managed {
            let message = format!("{} has no effect: the operator sets it", value.path());
            findings.warn(&Subject::Kafka, Reason::ForbiddenConfiguration, message);
            continue;
        }
        check_copies(key, &text, broker_count, &value, findings);
        config.insert(key.to_owned(), text);
    }
    let is_for_kafka_4 = !part.field("version").text().is_some_and(|version| version.starts_with(['2', '3']));
    for (key, why) in outdated::convert_broker(&mut config, is_for_kafka_4) {
        findings.warn(&Subject::Kafka, Reason::Configuration, format!("{} {why}", place.field(&key).path()));
    }
    for (key, most) in DEFAULTS {
        // The minimum must leave one replica free to restart.
        let factor = key.strip_suffix("min.isr").and_then(|topic| config.get(&format!("{topic}replication.factor")));
        let factor = factor.and_then(|factor| factor.trim().parse::<usize>().ok());
        let count = factor.map_or(broker_count, |factor| factor.saturating_sub(1));
        config.entry((*key).to_owned()).or_insert_with(|| count.clamp(1, *most).to_string());
    }
    // Kafka's default, written explicitly as Strimzi does. `rules::copies` raises it.
    config.entry("min.insync.replicas".to_owned()).or_insert_with(|| "1".to_owned());
    if !SESSION.iter().any(|(key, _)| config.contains_key(*key)) {
        config.extend(SESSION.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }
    config
}

/// The keys by which users configure TLS for clients.
const TLS: [&str; 4] =
    ["ssl.cipher.suites", "ssl.enabled.protocols", "ssl.protocol", "ssl.secure.random.implementation"];

/// Moves the user's TLS settings to the client listeners. Inter-node listeners keep all versions and cipher suites, so
/// that these settings cannot disconnect the nodes.
pub(super) fn move_to_listeners(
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

/// Loads a node's whole configuration as a broker would. Reports all errors, and the warnings about keys that the user
/// set.
pub(crate) fn judge(text: &str, given: &ClusterSpec, findings: &mut Findings) {
    // The user's TLS settings were moved to the listeners.
    let as_given = |key: &str| match layers::listener_key(key) {
        Some((_, base)) if TLS.contains(&base) => base.to_owned(),
        _ => key.to_owned(),
    };
    let is_given = |key: &str| given.setting(&as_given(key)).is_some();
    let path = |key: &str| super::field(&["spec", "kafka", "config"]).field(&as_given(key));
    let mut parsed = Properties::parse(text).expect("the operator escapes what it writes");
    for key in take_placeholders(&mut parsed) {
        if is_given(&key) && reconfigure::is_changeable(&key) {
            let why = "must not use a configuration provider, because it is changed while brokers run, and they would take the placeholder for the value; write the value itself";
            findings.refuse(&Subject::Kafka, &path(&key), why);
        }
    }
    match ottla_config::BrokerConfig::load(&parsed) {
        Ok((_, warnings)) => {
            for warning in warnings.into_iter().filter(|warning| is_given(&warning.key)) {
                let message = format!("{} {}", path(&warning.key), warning.message);
                match is_inapplicable(&warning.key) {
                    true => findings.note(&Subject::Kafka, message),
                    false => findings.warn(&Subject::Kafka, Reason::Configuration, message),
                }
            }
        }
        Err(errors) => {
            for problem in errors.0 {
                let ConfigError { key, .. } = &problem;
                let message = format!("{} is refused by brokers: {problem}", path(key));
                // Each pool is judged, and most errors are common to all.
                if findings.refusals.iter().all(|known| known.message != message) {
                    findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
                }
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
        for problem in errors.0.iter().filter(|problem| keys.contains(&problem.key)) {
            properties.remove(&problem.key);
        }
    }
    keys
}

/// Returns whether a key configures something that our brokers do not have, such as network threads.
fn is_inapplicable(key: &str) -> bool {
    let base = layers::listener_key(key).map_or(key, |(_, base)| base);
    catalogue::broker_key(base).is_some_and(|row| matches!(row.support, Support::NoEffect(_)))
}

/// Returns whether the operator manages a key, so that users may not set it.
pub(crate) fn is_forbidden(key: &str, listeners: &[Listener]) -> bool {
    let of_listener = |listener: &Listener| {
        key.strip_prefix(&listener.prefix()).is_some_and(|rest| ALLOWED_OF_LISTENERS.contains(&rest))
    };
    FORBIDDEN.iter().any(|prefix| key.starts_with(prefix))
        && !ALLOWED.contains(&key)
        && !listeners.iter().any(of_listener)
}

/// Reads a value as a string. Booleans and numbers may be quoted or not, and lists may be YAML lists.
fn read_value(key: &str, place: &Place<'_>, findings: &mut Findings) -> Option<String> {
    let value = place.take()?;
    let text = setting_text(value);
    if text.is_none() {
        findings.refuse(&Subject::Kafka, place.path(), "must be a plain value or a list of such");
    }
    // Tools may write an integer as 3.0 or 1e3. Decimal keys accept either form.
    let is_whole = catalogue::broker_key(key).is_some_and(|row| row.kind != ottla_config::key::Kind::Double);
    match value.as_f64().filter(|number| is_whole && value.is_f64() && number.fract() == 0.0) {
        Some(number) => Some(format!("{number:.0}")),
        None => text,
    }
}

fn check_copies(key: &str, text: &str, broker_count: usize, place: &Place<'_>, findings: &mut Findings) {
    if (COPIES.contains(&key) || SHARE_COPIES.contains(&key))
        && let Ok(copies) = text.trim().parse::<usize>()
        && broker_count < copies
        && 0 < broker_count
    {
        let why = format!("is {copies}, and the cluster has {broker_count} broker(s): lower it, or add brokers");
        if COPIES.contains(&key) {
            findings.refuse(&Subject::Kafka, place.path(), why);
        } else {
            findings.warn(
                &Subject::Kafka,
                Reason::Configuration,
                format!("{} {why}, before you use share groups", place.path()),
            );
        }
    }
}
