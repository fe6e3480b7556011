//! Our own keys, which Kafka does not have. They begin with `ottla.`, except for one that has Redpanda's name.

use std::num::{NonZeroU32, NonZeroU64};

use ottla_vocabulary::Principal;

use crate::audit::{self, AuditConfig};
use crate::client_zones::{self, ClientZones};
use crate::diskless::{self, DisklessConfig};
use crate::emptied::{self, Emptied};
use crate::endpoint::HostPort;
use crate::error::ConfigError;
use crate::lag::{self, LagConfig};
use crate::log_levels::LogLevels;
use crate::memory;
use crate::properties::Properties;
use crate::schema_validation::{self, SchemaConfig};
use crate::topic_policy::{self, TopicPolicy};
use crate::traces::{self, TraceConfig};
use crate::trash::{self, TrashConfig};

/// The settings that Kafka has no key for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OttlaConfig {
    /// `ottla.metrics.listener`: where health, readiness and Prometheus metrics are served, read-only.
    pub metrics_listener: Option<HostPort>,
    /// `ottla.metrics.rules.file`: the rules of the JMX exporter that name the metrics.
    pub metrics_rules_file: Option<String>,
    /// `ottla.metrics.allow.list`: if set, metrics are named and selected as by Strimzi's metrics reporter.
    pub metrics_allow_list: Option<String>,
    /// `ottla.log.format`: the format of the process's own log.
    pub log_format: LogFormat,
    /// `ottla.log.levels`: log levels that override those of the command line.
    pub log_levels: LogLevels,
    /// `ottla.tracing.*`: which requests are traced; `None` if none are.
    pub traces: Option<TraceConfig>,
    /// `ottla.unbound.node.principals`: the principals that may act as a node without a node id in their certificate; `None` for all.
    pub unbound_nodes: Option<Vec<Principal>>,
    /// `ottla.reserved.principals`: the principals that are admitted only on the listeners between nodes.
    pub reserved_principals: Vec<Principal>,
    /// `ottla.max.connection.creation.rate.per.ip`: new connections per second from one address.
    pub connection_rate_per_ip_max: Option<NonZeroU32>,
    /// `ottla.memory.limit.bytes`, or else the limit of the container, which the shell fills in.
    pub memory_limit: Option<u64>,
    /// `ottla.move.rate.min`: the lowest bytes per second to which the broker slows moves; `None` for the default.
    pub move_rate_min: Option<NonZeroU64>,
    /// `ottla.emptied.log.dirs`: the brokers and log directories that new replicas avoid.
    pub emptied: Emptied,
    /// `ottla.audit.*`: the audit trail.
    pub audit: AuditConfig,
    /// `ottla.lag.*`: the metrics of topics and consumer lag; `None` if they are off.
    pub lag: Option<LagConfig>,
    /// `ottla.diskless.*`: how the records of diskless topics go through the object store.
    pub diskless: DisklessConfig,
    /// `ottla.diskless.listener.zones` and `ottla.diskless.address.*`: the zones of clients.
    pub client_zones: ClientZones,
    /// The settings of schema validation.
    pub schemas: SchemaConfig,
    /// `ottla.trash.*`: the keeping of deleted topics.
    pub trash: TrashConfig,
    /// `ottla.topic.policy.*`: the rules for topics.
    pub topic_policy: TopicPolicy,
    /// `ottla.accept.metadata.loss`: whether a node gives up committed metadata that the controllers have lost.
    pub accepts_metadata_loss: bool,
    /// `ottla.journal.bytes`: the size of each log directory's journal; `None` for no journal.
    pub journal_bytes: Option<NonZeroU64>,
}

/// The key of [`OttlaConfig::accepts_metadata_loss`].
pub const ACCEPT_METADATA_LOSS: &str = "ottla.accept.metadata.loss";
/// The key of [`OttlaConfig::journal_bytes`].
pub const JOURNAL_BYTES: &str = "ottla.journal.bytes";
/// The key of [`OttlaConfig::log_format`].
pub const LOG_FORMAT: &str = "ottla.log.format";
/// The key of [`OttlaConfig::log_levels`].
pub const LOG_LEVELS: &str = "ottla.log.levels";
/// The key of [`OttlaConfig::metrics_rules_file`].
pub const METRICS_RULES_FILE: &str = "ottla.metrics.rules.file";
/// The key of [`OttlaConfig::metrics_allow_list`].
pub const METRICS_ALLOW_LIST: &str = "ottla.metrics.allow.list";
/// The key of [`OttlaConfig::reserved_principals`].
pub const RESERVED_PRINCIPALS: &str = "ottla.reserved.principals";
/// The key of [`OttlaConfig::unbound_nodes`].
pub const UNBOUND_NODES: &str = "ottla.unbound.node.principals";

/// The format of the process's own log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// The default of [`OttlaConfig::move_rate_min`].
pub const MOVE_RATE_MIN_DEFAULT: u64 = 5_000_000;

const MOVE_RATE_MIN: &str = "ottla.move.rate.min";
const RATE_PER_IP: &str = "ottla.max.connection.creation.rate.per.ip";

/// Our own keys: name, allowed values, default, documentation.
pub const KEYS: &[(&str, &str, &str, &str)] = &[
    (
        schema_validation::MODE,
        "none, redpanda, compat",
        "compat",
        "Which topic keys turn [schema validation](../../integrate/schema-validation.md) on: none, only Redpanda's, or also Confluent's. It can be \
         changed dynamically.",
    ),
    (
        ACCEPT_METADATA_LOSS,
        "true, false",
        "false",
        "Whether a node that has stopped because the controllers lack committed metadata gives that metadata up at its next start. \
         Its copy of the metadata log and the partitions that the controllers do not know are renamed to `*-stray`. Remove the key \
         afterwards.",
    ),
    (
        audit::ACCESS,
        "true, false",
        "false",
        "Whether the [audit trail](../audit.md) also records logins, and allowed reads and writes.",
    ),
    (
        audit::ENABLE,
        "true, false",
        "false",
        "Whether the brokers keep the [audit trail](../audit.md) in the topic `__ottla_audit`.",
    ),
    (
        audit::RETENTION_BYTES,
        "-1, or 1 or more",
        "-1",
        "The size above which old audit events are deleted; -1 for no limit.",
    ),
    (audit::RETENTION_MS, "-1, or 1 or more", "7776000000", "The age at which audit events are deleted; -1 for never."),
    (
        client_zones::ADDRESS_LISTENERS,
        "listener names, separated by commas",
        "empty",
        "The listeners on which a [client's zone](../../run/client-zones.md) is found from its address.",
    ),
    (
        client_zones::ADDRESS_ZONES,
        "`subnet=zone` entries, separated by commas",
        "empty",
        "The zones of client addresses. A subnet is a CIDR range or an address, and an entry may have several, separated by \
         spaces. The longest prefix wins. A change of the file takes effect without a restart.",
    ),
    (
        client_zones::ADDRESS_ZONES_FILE,
        "a path, absolute or relative to the configuration file",
        "empty",
        "A file with more `subnet=zone` entries, separated by commas or line breaks. A change of either file takes effect \
         without a restart.",
    ),
    (
        client_zones::LISTENER_ZONES,
        "`listener:zone` entries, separated by commas",
        "empty",
        "The listeners whose clients are all in one [zone](../../run/client-zones.md).",
    ),
    (diskless::PARCEL_MIN_BYTES, "0 to 8388608", "131072", diskless::KEYS[0].documentation),
    (diskless::TIMEOUT_MS, "1 to 10000", "900", diskless::KEYS[1].documentation),
    (diskless::WINDOW_MS, "1 to 2000", "200", diskless::KEYS[2].documentation),
    (
        emptied::KEY,
        "`broker` and `broker:path` entries, separated by commas",
        "empty",
        "The brokers and log directories that get a new replica only if there is no other place for it. Set it dynamically, as a \
         default of all brokers. The operator does so for those that a [KafkaRebalance has emptied](../../run/balancing.md#emptied-brokers-and-volumes).",
    ),
    (
        JOURNAL_BYTES,
        "0, or 65536 to 1073741824",
        "0",
        "The size of a [journal](../../run/storage.md#syncing-every-write) in each log directory, through which the partitions of \
         topics with `flush.messages` share their syncs. With 0, each partition syncs its own files.",
    ),
    (
        lag::ENABLE,
        "true, false",
        "false",
        "Whether to serve the metrics of kafka_exporter, and consumer lag in seconds.",
    ),
    (lag::GROUP_EXCLUDE_REGEX, "a regular expression", "empty", "The groups to leave out of the lag metrics."),
    (lag::GROUP_REGEX, "a regular expression", "all groups", "The groups in the lag metrics."),
    (lag::INTERVAL_MS, "100 or more", "10000", "The time between two measurements of the lag."),
    (
        lag::OFFSETS_MAX,
        "1 or more",
        "100000",
        "The maximum number of pairs of a group and a partition whose lag one broker reports.",
    ),
    (
        lag::SHOW_ALL_OFFSETS,
        "true, false",
        "true",
        "Whether to report the lag on partitions that are assigned to no member.",
    ),
    (lag::TOPIC_EXCLUDE_REGEX, "a regular expression", "empty", "The topics to leave out of the lag metrics."),
    (lag::TOPIC_REGEX, "a regular expression", "all topics", "The topics in the lag metrics."),
    (
        LOG_FORMAT,
        "text, json",
        "text",
        "The format of the process's own log: human-readable text, or one JSON object per line. A change of the file takes effect without a restart.",
    ),
    (
        LOG_LEVELS,
        "a level, and `logger=level` entries, separated by commas",
        "empty",
        "Log levels that override those of the option --log. A change of the file takes effect without a restart.",
    ),
    (
        RATE_PER_IP,
        "1 or more",
        "no limit",
        "The maximum number of connections per second from one address to the client listeners. Further connections are closed.",
    ),
    (
        memory::LIMIT,
        "33554432 or more",
        "the limit of the cgroup",
        "The memory from which the node derives its [budgets](../../run/memory.md).",
    ),
    (
        METRICS_ALLOW_LIST,
        "regular expressions, separated by commas",
        "empty",
        "If not empty, Kafka's metrics have the names of Strimzi's metrics reporter, and only those that match are served. A change \
         of the file takes effect without a restart.",
    ),
    (
        "ottla.metrics.listener",
        "host:port",
        "127.0.0.1:9404",
        "The address for health, readiness and Prometheus metrics, all read-only. The option --metrics overrides it.",
    ),
    (
        METRICS_RULES_FILE,
        "a path, absolute or relative to the configuration file",
        "empty",
        "A configuration of the JMX exporter, whose rules name Kafka's metrics. It takes precedence over the allow list. A change of \
         either file takes effect without a restart.",
    ),
    (
        MOVE_RATE_MIN,
        "1 or more",
        "5000000",
        "The lowest rate in bytes per second to which the broker slows the copying of reassigned replicas. Raise it when moves \
         matter more than latency.",
    ),
    (
        RESERVED_PRINCIPALS,
        "`User:name` entries, separated by semicolons",
        "empty",
        "The principals that are admitted only on the listeners between nodes. List the nodes' own here, so that no identity \
         provider or CA of clients can give a client their names. No client quota applies to them.",
    ),
    (
        schema_validation::TOPIC,
        "a topic name",
        "_schemas",
        "The schema registry's topic, which the broker reads for schema validation.",
    ),
    (
        topic_policy::EXEMPT_REGEX,
        "a regular expression",
        "empty",
        "The topics to which no [rule for topics](../../features/topic-policy.md) applies. It must match the whole name.",
    ),
    (
        topic_policy::NAME_REGEX,
        "a regular expression",
        "all names",
        "The allowed names of new topics. It must match the whole name.",
    ),
    (topic_policy::PARTITIONS_MAX, "1 or more", "no limit", "The most partitions that a topic may get."),
    (topic_policy::PARTITIONS_MIN, "1 or more", "1", "The fewest partitions of a new topic."),
    (topic_policy::REPLICAS_MAX, "1 or more", "no limit", "The highest replication factor that a topic may get."),
    (topic_policy::REPLICAS_MIN, "1 or more", "1", "The lowest replication factor that a topic may get."),
    (
        traces::CLIENTS,
        "prefixes, separated by commas",
        "empty",
        "If not empty, only requests whose client id begins with one of these prefixes are traced.",
    ),
    (
        traces::ENDPOINT,
        "an http:// or https:// URL without credentials",
        "empty",
        "The OpenTelemetry collector that gets spans of requests, as OTLP over HTTP. If empty, nothing is traced. A change of \
         the file takes effect without a restart, for all keys of tracing.",
    ),
    (traces::DURATION_MIN, "0 or more", "0", "Spans that are shorter than this many milliseconds are dropped."),
    (traces::ONE_IN, "1 or more", "100", "One in this many requests is traced."),
    (
        trash::USED_PERCENT_MAX,
        "1 to 100",
        "80",
        "The use of a volume in percent above which the oldest replicas in its [trash](../trash.md) are erased early.",
    ),
    (
        trash::RETENTION,
        "0 or more",
        "86400000",
        "The time for which a deleted topic stays in the [trash](../trash.md), unless it sets this key itself. With 0, it is erased at once.",
    ),
    (
        UNBOUND_NODES,
        "`*`, or `User:name` entries, separated by semicolons",
        "*",
        "The principals that may act as any node when their certificate names no node id. If empty, every node needs its id in its \
         certificate.",
    ),
];

/// Returns whether this is one of our own keys.
pub fn is_known(name: &str) -> bool {
    KEYS.iter().any(|(key, ..)| *key == name)
}

/// Returns whether this is one of our own keys, and changing it needs a restart.
pub(crate) fn is_fixed(name: &str) -> bool {
    let dynamic = [RATE_PER_IP, MOVE_RATE_MIN, emptied::KEY, schema_validation::MODE];
    is_known(name) && !dynamic.contains(&name) && diskless::key(name).is_none()
}

impl OttlaConfig {
    pub(crate) fn read(properties: &Properties, file: &Properties, problems: &mut Vec<ConfigError>) -> OttlaConfig {
        let mut config = OttlaConfig { lag: LagConfig::read(properties, problems), ..OttlaConfig::default() };
        config.diskless = DisklessConfig::read(properties, problems);
        config.trash = TrashConfig::read(file, problems);
        config.client_zones = ClientZones::read(file, problems);
        config.topic_policy = TopicPolicy::read(file, problems);
        let mut refuse = |key: &str, value: &str| {
            let allowed = KEYS.iter().find(|(name, ..)| *name == key).map(|(_, allowed, ..)| (*allowed).to_owned());
            let message = format!("Invalid value {value} for configuration {key}");
            problems.push(ConfigError { allowed, ..ConfigError::new(key, message) });
        };
        if let Some(text) = properties.get("ottla.metrics.listener") {
            match HostPort::parse(text.trim()) {
                Some(address) => config.metrics_listener = Some(address),
                None => refuse("ottla.metrics.listener", text),
            }
        }
        if let Some(text) = properties.get(MOVE_RATE_MIN) {
            config.move_rate_min = text.trim().parse().inspect_err(|_| refuse(MOVE_RATE_MIN, text)).ok();
        }
        if let Some(text) = file.get(memory::LIMIT) {
            match text.trim().parse() {
                Ok(bytes @ memory::LIMIT_BYTES_MIN..) => config.memory_limit = Some(bytes),
                _ => refuse(memory::LIMIT, text),
            }
        }
        if let Some(text) = properties.get(emptied::KEY) {
            match Emptied::parse(text) {
                Some(places) => config.emptied = places,
                None => refuse(emptied::KEY, text),
            }
        }
        let text = |key| properties.get(key).map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned);
        (config.metrics_rules_file, config.metrics_allow_list) = (text(METRICS_RULES_FILE), text(METRICS_ALLOW_LIST));
        if let Some(text) = properties.get(RATE_PER_IP) {
            config.connection_rate_per_ip_max = text.trim().parse().inspect_err(|_| refuse(RATE_PER_IP, text)).ok();
        }
        config.journal_bytes = journal_bytes(file, &mut refuse);
        config.schemas = SchemaConfig::read(properties, &mut refuse);
        config.audit = AuditConfig::read(file, &mut refuse);
        config.traces = TraceConfig::read(properties, &mut refuse);
        let levels = properties.get(LOG_LEVELS).unwrap_or_default();
        config.log_levels = levels.parse().inspect_err(|_| refuse(LOG_LEVELS, levels)).unwrap_or_default();
        match properties.get(LOG_FORMAT).map(str::trim) {
            None | Some("text") => {}
            Some("json") => config.log_format = LogFormat::Json,
            Some(other) => refuse(LOG_FORMAT, other),
        }
        match file.get(ACCEPT_METADATA_LOSS).map(|text| text.trim().to_lowercase()).as_deref() {
            None | Some("false") => {}
            Some("true") => config.accepts_metadata_loss = true,
            Some(other) => refuse(ACCEPT_METADATA_LOSS, other),
        }
        // Like super.users, these cannot be changed by a request.
        let mut principals = |key: &str, text: &str| {
            let entries = text.split(';').map(str::trim).filter(|entry| !entry.is_empty());
            let parsed: Option<Vec<_>> =
                entries.map(|entry| entry.split_once(':').map(|(kind, name)| Principal::new(kind, name))).collect();
            if parsed.is_none() {
                refuse(key, text);
            }
            parsed.unwrap_or_default()
        };
        config.unbound_nodes =
            file.get(UNBOUND_NODES).filter(|text| text.trim() != "*").map(|text| principals(UNBOUND_NODES, text));
        config.reserved_principals = principals(RESERVED_PRINCIPALS, file.get(RESERVED_PRINCIPALS).unwrap_or_default());
        config
    }
}

/// Reads the size of the journal. A start must be able to replay and refill the largest one before its disk counts as hanging.
fn journal_bytes(file: &Properties, refuse: &mut impl FnMut(&str, &str)) -> Option<NonZeroU64> {
    let text = file.get(JOURNAL_BYTES)?;
    let Ok(bytes @ (0 | 65_536..=1_073_741_824)) = text.trim().parse::<u64>() else {
        refuse(JOURNAL_BYTES, text);
        return None;
    };
    NonZeroU64::new(bytes)
}
