//! Decides whether the native mirror can honor a connector's configuration.
//!
//! A key is supported only if it is implemented, or listed as having no effect here. Any other key either needs the
//! Java runtime or [is unknown](is_unknown) there too. The worker refuses both, so no setting is silently ignored.

use super::{Config, DEFINITIONS, IDENTITY_POLICY, SettingError};
use crate::client::{self, Role};
use crate::filter::Patterns;
use crate::kind::Kind;

/// Keys that Connect itself interprets.
const CONNECT: [&str; 7] = [
    "name",
    "tasks.max",
    "tasks.max.enforce",
    "task.class",
    "task.index",
    "task.assigned.partitions",
    "task.assigned.groups",
];

/// Keys that tune parts of the Java implementation that do not exist here.
const WITHOUT_EFFECT: [&str; 10] = [
    // Translation is exact at any distance from an offset sync.
    "offset.lag.max",
    "consumer.poll.timeout.ms",
    // The built-in config providers never ask for a reload.
    "config.action.reload",
    // These concern converters and transformations.
    "errors.retry.timeout",
    "errors.retry.delay.max.ms",
    "errors.log.enable",
    "errors.log.include.messages",
    "key.converter.schemas.enable",
    "value.converter.schemas.enable",
    "header.converter.schemas.enable",
];

/// The prefixes of client settings, the longer ones first.
const CLIENT_PREFIXES: [&str; 12] = [
    "source.consumer.",
    "source.producer.",
    "source.admin.",
    "target.consumer.",
    "target.producer.",
    "target.admin.",
    "producer.override.",
    "consumer.override.",
    "admin.override.",
    "producer.",
    "consumer.",
    "admin.",
];

/// The keys of a client that say where and how it connects, and hold no credentials.
const PLAIN_OF_CLIENTS: &str = "bootstrap.servers security.protocol sasl.mechanism sasl.login.callback.handler.class \
    sasl.client.callback.handler.class ssl.protocol ssl.enabled.protocols ssl.endpoint.identification.algorithm \
    ssl.keystore.type ssl.truststore.type client.rack acks compression.type isolation.level auto.offset.reset \
    group.id config.storage.topic offset.storage.topic status.storage.topic";

const FOREIGN_CLASS: &str = "names a Java class that the native mirror does not have";

/// Returns the first setting of a connector that the native mirror cannot honor. Placeholders may be unresolved.
pub fn unsupported(config: &Config) -> Option<SettingError> {
    all_unsupported(config).next()
}

/// Returns whether a connector's setting has no effect on either runtime, unless a plugin reads it.
pub fn is_unknown(key: &str, value: &str) -> bool {
    judge(key, value.trim()).is_some_and(|why| why == client::UNKNOWN)
}

/// Returns whether a connector's setting is one of librdkafka or rpk.
pub fn is_of_other_client(key: &str, value: &str) -> bool {
    judge(key, value.trim()).is_some_and(|why| why == client::OTHER_CLIENT)
}

/// Returns true if a key is one of the mirror or of a connector's Kafka client, and is not meant for a secret.
pub fn is_plain(key: &str) -> bool {
    // A private key may have been pasted along with the certificates.
    let is_own = DEFINITIONS.iter().any(|one| one.name == key && one.value_type != "PASSWORD");
    let prefixes = ["source.cluster.", "target.cluster."].iter().chain(&CLIENT_PREFIXES);
    let mut of_client = prefixes.filter_map(|prefix| key.strip_prefix(prefix));
    (is_own && !key.ends_with(".certificates"))
        || of_client.any(|key| PLAIN_OF_CLIENTS.split(' ').any(|plain| plain == key))
}

pub(super) fn all_unsupported(config: &Config) -> impl Iterator<Item = SettingError> {
    let single = config.iter().filter_map(|(key, value)| Some(SettingError::new(key, judge(key, value.trim())?)));
    let worker = Config::new();
    let roles = Role::ALL.into_iter().filter(|role| *role != Role::Writer);
    single.chain(roles.filter_map(move |role| client::unsupported_login(&client::config(role, config, &worker))))
}

fn judge(key: &str, value: &str) -> Option<String> {
    if let Some(definition) = DEFINITIONS.iter().find(|definition| definition.name == key) {
        let is_identity = key == "replication.policy.class" && value == IDENTITY_POLICY;
        return match definition.value_type {
            "CLASS" if definition.default != Some(value) && !is_identity => Some(FOREIGN_CLASS.to_owned()),
            "LIST" if !client::has_placeholder(value) => Patterns::parse(value).err(),
            _ => None,
        };
    }
    if CONNECT.contains(&key) || WITHOUT_EFFECT.contains(&key) {
        return None;
    }
    let unless = |is_supported: bool, why: &'static str| (!is_supported).then_some(why);
    let why = match key {
        "connector.class" => unless(Kind::of_class(value).is_some(), FOREIGN_CLASS),
        "key.converter" | "value.converter" | "header.converter" => {
            let class = value.trim_start_matches("org.apache.kafka.connect.converters.");
            unless(["ByteArrayConverter", "ByteArray"].contains(&class), "the native mirror does not convert records")
        }
        "transforms" | "predicates" => unless(value.is_empty(), "the native mirror does not transform records"),
        "errors.tolerance" => unless(value == "none", "the native mirror never drops a record"),
        "exactly.once.support" => unless(value == "requested", "the native mirror writes no transactions"),
        "metric.names.formats" => unless(value == "legacy", "the native mirror has only the legacy metric names"),
        "metric.reporters" => client::unsupported(key, value),
        _ => judge_client(key, value),
    };
    why.map(str::to_owned)
}

fn judge_client(key: &str, value: &str) -> Option<&'static str> {
    if let Some(key) = key.strip_prefix("source.cluster.").or_else(|| key.strip_prefix("target.cluster.")) {
        // MirrorMaker reads only connection settings under these prefixes. Strimzi also puts the worker's there.
        return client::unsupported(key, value)
            .filter(|why| client::is_connection_key(key) || *why == client::OTHER_CLIENT);
    }
    match CLIENT_PREFIXES.iter().find_map(|prefix| key.strip_prefix(prefix)) {
        Some(key) => client::unsupported(key, value),
        None => Some(client::foreign_reason(key)),
    }
}
