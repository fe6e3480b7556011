//! The settings of Java's Kafka clients: which keys apply to which client of a connector, and which of them the native
//! mirror honors.

use crate::settings::{Config, SettingError, list};

pub(crate) const UNKNOWN: &str = "the native mirror does not have this setting";

/// Keys that are honored with any valid value.
const HONORED: [&str; 11] = [
    "bootstrap.servers",
    "client.id",
    "client.rack",
    "request.timeout.ms",
    "security.protocol",
    "sasl.jaas.config",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
];

/// Keys that only tune Java's clients. The native mirror has bounded buffers of its own, retries until it is stopped,
/// joins no consumer group, and always writes idempotently to all in-sync replicas.
const TUNING: [&str; 39] = [
    "acks",
    "auto.commit.interval.ms",
    "batch.size",
    "buffer.memory",
    "check.crcs",
    "client.dns.lookup",
    "connections.max.idle.ms",
    "default.api.timeout.ms",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.idempotence",
    "enable.metrics.push",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "heartbeat.interval.ms",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.poll.records",
    "max.request.size",
    "metadata.max.age.ms",
    "metadata.max.idle.ms",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "partition.assignment.strategy",
    "receive.buffer.bytes",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "retries",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
    "send.buffer.bytes",
    "session.timeout.ms",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
];

/// One of the clients that a connector has in Java.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Reads records and offset syncs from the source.
    SourceConsumer,
    /// Writes offset syncs to the source.
    SourceProducer,
    /// Describes the source.
    SourceAdmin,
    /// Reads internal topics from the target.
    TargetConsumer,
    /// Writes offset syncs to the target.
    TargetProducer,
    /// Describes and changes the target.
    TargetAdmin,
    /// The worker's producer, which writes a task's records.
    Writer,
}

impl Role {
    /// All roles.
    pub const ALL: [Role; 7] = [
        Role::SourceConsumer,
        Role::SourceProducer,
        Role::SourceAdmin,
        Role::TargetConsumer,
        Role::TargetProducer,
        Role::TargetAdmin,
        Role::Writer,
    ];

    /// Returns the prefix under which the role's connection is usually configured.
    pub const fn prefix(self) -> &'static str {
        match self {
            Role::SourceConsumer | Role::SourceProducer | Role::SourceAdmin => "source.cluster.",
            Role::TargetConsumer | Role::TargetProducer | Role::TargetAdmin => "target.cluster.",
            Role::Writer => "producer.",
        }
    }
}

/// Returns the settings of one client, without prefixes. More specific prefixes take precedence, as in Java.
pub fn config(role: Role, connector: &Config, worker: &Config) -> Config {
    let (common, specific) = match role {
        Role::SourceConsumer => ("consumer.", "source.consumer."),
        Role::SourceProducer => ("producer.", "source.producer."),
        Role::SourceAdmin => ("admin.", "source.admin."),
        Role::TargetConsumer => ("consumer.", "target.consumer."),
        Role::TargetProducer => ("producer.", "target.producer."),
        Role::TargetAdmin => ("admin.", "target.admin."),
        Role::Writer => {
            let connection = under(worker, "").filter(|(key, _)| is_connection_key(key));
            return connection
                .chain(under(worker, "producer."))
                .chain(under(connector, "producer.override."))
                .collect();
        }
    };
    let connection = under(connector, role.prefix()).filter(|(key, _)| is_connection_key(key));
    connection.chain(under(connector, common)).chain(under(connector, specific)).collect()
}

/// Returns why the native mirror cannot honor a client setting, or `None` if it is honored or only tunes Java's client.
pub fn unsupported(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let only = |values: &[&str], why| (!values.contains(&value) && !has_placeholder(value)).then_some(why);
    match key {
        _ if HONORED.contains(&key) || TUNING.contains(&key) => None,
        "ssl.truststore.type" | "ssl.keystore.type" => only(&["PEM"], "the native mirror reads only PEM"),
        "ssl.endpoint.identification.algorithm" => {
            only(&["https", "HTTPS"], "the native mirror always verifies host names")
        }
        "ssl.protocol" => only(&["TLS", "TLSv1.3"], "the native mirror always offers TLS 1.2 and 1.3"),
        "sasl.mechanism" => {
            only(&["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"], "the native mirror logs in only by PLAIN or SCRAM")
        }
        "isolation.level" => {
            only(&["read_committed", "read_uncommitted"], "must be read_committed or read_uncommitted")
        }
        "auto.offset.reset" => only(&["earliest", "latest"], "the native mirror resets only to earliest or latest"),
        "compression.type" => {
            only(&["none", "gzip", "snappy", "lz4", "zstd"], "must be none, gzip, snappy, lz4 or zstd")
        }
        "interceptor.classes" => (!value.is_empty()).then_some("the native mirror cannot run Java interceptors"),
        // The native worker serves the same metrics itself.
        "metric.reporters" => list(value)
            .any(|class| !class.starts_with("io.strimzi.kafka.metrics.") && !class.ends_with(".JmxReporter"))
            .then_some("the native mirror cannot run Java metrics reporters"),
        _ => Some(UNKNOWN),
    }
}

/// Returns an error if a client's trust store or key store is a file of Java's default type, JKS.
pub fn unsupported_store(client: &Config) -> Option<SettingError> {
    let is_jks = |store: &&str| {
        client.contains_key(&format!("{store}.location")) && !client.contains_key(&format!("{store}.type"))
    };
    let store = ["ssl.truststore", "ssl.keystore"].into_iter().find(is_jks)?;
    Some(SettingError::new(format!("{store}.type"), "is JKS by default, and the native mirror reads only PEM"))
}

/// Returns whether a key says where a cluster is or how to authenticate to it.
pub(crate) fn is_connection_key(key: &str) -> bool {
    key == "bootstrap.servers" || ["security.", "ssl.", "sasl."].iter().any(|prefix| key.starts_with(prefix))
}

/// Returns whether a config provider supplies a part of the value. Such a value is checked when a connector starts.
pub(crate) fn has_placeholder(value: &str) -> bool {
    value.contains("${")
}

fn under<'a>(config: &'a Config, prefix: &'a str) -> impl Iterator<Item = (String, String)> + 'a {
    config.iter().filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?.to_owned(), value.clone())))
}
