//! Decides whether the native worker can honor one of Apache's worker settings.
//!
//! As for connectors, a key is supported only if it is implemented, or listed as having no effect here.

use crate::client;

/// The file beside a worker's properties that names the connectors which may run when it starts, as a JSON array.
pub const START_LIST_FILE: &str = "start-list.json";

/// The variable in which the launcher gives Java's MirrorMaker the replication factor that takes the place of -1.
pub const REPLICAS_VARIABLE: &str = "OTTLA_REPLICATION_FACTOR";

/// The field, and its value, with which the native worker marks its own traces and refusals. No plugin of Apache's worker can add a
/// field to a status or to an error.
pub const ORIGIN: (&str, &str) = ("origin", "ottla");

/// The field of `GET /` that is true if the native worker runs for a KafkaMirrorMaker2, whose operator undoes changes.
pub const MANAGED: &str = "managed";

/// Keys that are honored with any valid value.
const HONORED: [&str; 10] = [
    "group.id",
    "internal.topics.automatic.creation.enable",
    "prometheus.metrics.reporter.allowlist",
    "prometheus.metrics.reporter.listener",
    "rebalance.timeout.ms",
    "rest.advertised.host.name",
    "rest.advertised.port",
    "task.shutdown.graceful.timeout.ms",
    "topic.tracking.allow.reset",
    "topic.tracking.enable",
];

/// Keys that tune parts of Apache's worker that do not exist here.
const WITHOUT_EFFECT: [&str; 12] = [
    // The native workers have their own group protocol, and move tasks without a delay.
    "connect.protocol",
    "scheduled.rebalance.max.delay.ms",
    "worker.sync.timeout.ms",
    "worker.unsync.backoff.ms",
    // Tasks decide when their offsets are stored.
    "offset.flush.interval.ms",
    "offset.flush.timeout.ms",
    // There are no plugins and no conversions, and the source connector creates its topics itself.
    "plugin.discovery",
    "plugin.path",
    "header.converter.schemas.enable",
    "key.converter.schemas.enable",
    "value.converter.schemas.enable",
    "topic.creation.enable",
];

/// The prefixes of the settings of the three internal topics, and of the signatures that native workers do not need.
const PREFIXES: [&str; 4] = ["config.storage.", "offset.storage.", "status.storage.", "inter.worker."];

const PROVIDERS: [&str; 3] = ["DirectoryConfigProvider", "EnvVarConfigProvider", "FileConfigProvider"];

/// Returns why the native worker cannot honor a worker setting, or `None` if it can.
pub fn unsupported(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let unless = |is_supported: bool, why| (!is_supported).then_some(why);
    match key {
        _ if HONORED.contains(&key) || WITHOUT_EFFECT.contains(&key) => None,
        _ if PREFIXES.iter().any(|prefix| key.starts_with(prefix)) => None,
        _ if key.starts_with("config.providers") => {
            let class = value.strip_prefix("org.apache.kafka.common.config.provider.");
            let is_built_in = class.is_some_and(|class| PROVIDERS.contains(&class));
            unless(is_built_in || !key.ends_with(".class"), "the native worker has only Kafka's three config providers")
        }
        "key.converter" | "value.converter" | "header.converter" => {
            crate::unsupported(&[(key.to_owned(), value.to_owned())].into())
                .map(|_| "the native mirror does not convert records")
        }
        "exactly.once.source.support" => {
            unless(value.eq_ignore_ascii_case("disabled"), "the native mirror writes no transactions")
        }
        "connector.client.config.override.policy" => unless(
            ["All", "org.apache.kafka.connect.connector.policy.AllConnectorClientConfigOverridePolicy"]
                .contains(&value),
            "the native worker does not restrict the client settings of connectors",
        ),
        "listeners" | "rest.advertised.listener" => {
            unless(!value.to_ascii_lowercase().contains("https"), "the native worker serves its REST API without TLS")
        }
        "admin.listeners" => Some("the native worker serves /admin on its other listeners"),
        "rest.extension.classes" => unless(value.is_empty(), "the native worker cannot run Java REST extensions"),
        "prometheus.metrics.reporter.listener.enable" => unless(value == "true", "remove the listener to disable it"),
        _ => {
            let of_client = ["producer.", "consumer.", "admin."].iter().find_map(|prefix| key.strip_prefix(prefix));
            client::unsupported(of_client.unwrap_or(key), value)
        }
    }
}
