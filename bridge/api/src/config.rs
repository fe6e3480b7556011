//! The bridge's properties: those of Strimzi's bridge, and ours under `bridge.`. The server reads the keys for connections to
//! Kafka, for TLS and for logins, which name files.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::failure::excerpt;

/// Keys that the server reads.
const SERVER_KEYS: [&str; 8] = [
    "bridge.metrics.exporter.config.path",
    "http.cors.enabled",
    "http.cors.allowedOrigins",
    "http.cors.allowedMethods",
    "kafka.bootstrap.servers",
    "kafka.security.protocol",
    "kafka.client.id",
    ALLOW_LIST,
];
/// The prefixes of further such keys.
const SERVER_PREFIXES: [&str; 6] = [
    "bridge.http.authentication",
    "http.ssl.",
    "kafka.ssl.",
    "kafka.sasl.",
    "config.providers",
    "kafka.config.providers",
];
/// The key of the metrics reporter's allow list.
pub const ALLOW_LIST: &str = "kafka.prometheus.metrics.reporter.allowlist";

/// The settings of a bridge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The prefix of generated consumer names.
    pub id: String,
    /// The address that the API listens on.
    pub host: String,
    /// The API's port, unless it is the default, which depends on TLS.
    pub port: Option<u16>,
    /// The address for health and metrics, if it is not the API's.
    pub management_host: Option<String>,
    /// The port for health and metrics.
    pub management_port: u16,
    /// How long a consumer may go without a request before it is deleted.
    pub idle_max: Option<Duration>,
    /// Whether consumers can be created.
    pub has_consumers: bool,
    /// Whether records can be written.
    pub has_producers: bool,
    /// The most consumers of one replica.
    pub consumers_max: usize,
    /// The memory for the records that the consumers of one replica have fetched ahead.
    pub fetched_bytes_max: usize,
    /// The largest body of a request.
    pub body_bytes_max: usize,
    /// Whether known causes get their own status where Strimzi's bridge answers 500. By default they do if logins are on.
    pub is_precise: Option<bool>,
    /// The replicas, as `HOST:PORT`. A host stands for all its addresses.
    pub peers: Vec<String>,
    /// How metrics are named; `None` if they are off.
    pub metrics: Option<Metrics>,
    /// Whether requests are traced.
    pub is_traced: bool,
    /// The timeout of requests about topics.
    pub admin_timeout: Duration,
    /// The settings of producers.
    pub producer: ProducerConfig,
    /// The default settings of consumers.
    pub consumer: ConsumerConfig,
}

/// The tool whose names the metrics have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metrics {
    /// The JMX exporter.
    Exporter,
    /// Strimzi's metrics reporter.
    Reporter,
}

/// The settings of producers, from `kafka.producer.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerConfig {
    /// True for `acks=all`. Otherwise only the leader acknowledges a record.
    pub waits_for_all: bool,
    /// The name of the codec.
    pub compression: &'static str,
    /// `delivery.timeout.ms`.
    pub delivery_max: Duration,
    /// `request.timeout.ms`.
    pub timeout: Duration,
    /// `buffer.memory`, for each identity.
    pub buffer_bytes: u32,
    /// `max.request.size`, which bounds a batch of several records.
    pub batch_bytes_max: usize,
}

/// The settings of a consumer, from `kafka.consumer.*` and from the request that creates it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerConfig {
    /// `auto.offset.reset`.
    pub reset: Reset,
    /// `enable.auto.commit`.
    pub auto_commit: bool,
    /// `auto.commit.interval.ms`.
    pub commit_interval: Duration,
    /// Whether `isolation.level` is `read_committed`.
    pub reads_committed: bool,
    /// `client.rack`.
    pub rack: Option<String>,
    /// `fetch.min.bytes`.
    pub fetch_bytes_min: usize,
    /// `fetch.max.bytes`.
    pub fetch_bytes_max: usize,
    /// `fetch.max.wait.ms`.
    pub fetch_wait_max: Duration,
    /// `request.timeout.ms`.
    pub timeout: Duration,
    /// `max.poll.records`.
    pub records_max: usize,
    /// `max.poll.interval.ms`.
    pub poll_interval_max: Duration,
    /// `session.timeout.ms`.
    pub session: Duration,
    /// `heartbeat.interval.ms`.
    pub heartbeat: Duration,
    /// Whether `group.protocol` is `classic`.
    pub is_classic: bool,
}

/// Where a consumer starts without a committed offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reset {
    /// At the first record.
    Earliest,
    /// After the last record.
    Latest,
    /// Nowhere: polls fail.
    None,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            id: "kafka-bridge-consumer".to_owned(),
            host: "0.0.0.0".to_owned(),
            port: None,
            management_host: None,
            management_port: 8081,
            idle_max: None,
            has_consumers: true,
            has_producers: true,
            consumers_max: 10_000,
            // Full responses and backlogs for about fifty consumers at a time.
            fetched_bytes_max: 256 * 1024 * 1024,
            // The limit of Vert.x, on which Strimzi's bridge runs.
            body_bytes_max: 10 * 1024 * 1024,
            is_precise: None,
            peers: Vec::new(),
            metrics: None,
            is_traced: false,
            admin_timeout: Duration::from_secs(30),
            producer: ProducerConfig {
                waits_for_all: true,
                compression: "none",
                delivery_max: Duration::from_secs(120),
                timeout: Duration::from_secs(30),
                buffer_bytes: 32 * 1024 * 1024,
                batch_bytes_max: 1_000_000,
            },
            consumer: ConsumerConfig::default(),
        }
    }
}

impl Default for ConsumerConfig {
    /// Returns the defaults of Kafka's Java client, except for a smaller fetch: a bridge has many consumers.
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            reset: Reset::Latest,
            auto_commit: true,
            commit_interval: Duration::from_secs(5),
            reads_committed: false,
            rack: None,
            fetch_bytes_min: 1,
            fetch_bytes_max: 2 * 1024 * 1024,
            fetch_wait_max: Duration::from_millis(500),
            timeout: Duration::from_secs(30),
            records_max: 500,
            poll_interval_max: Duration::from_secs(300),
            session: Duration::from_secs(45),
            heartbeat: Duration::from_secs(3),
            is_classic: true,
        }
    }
}

impl Config {
    /// Reads properties whose placeholders are resolved. [`unsupported`] tells which keys have no effect.
    ///
    /// # Errors
    /// The first invalid value, with its key.
    pub fn read(properties: &BTreeMap<String, String>) -> Result<Config, String> {
        Config::default().with(properties)
    }

    /// Like [`Config::read`], with these settings as the defaults.
    ///
    /// # Errors
    /// The first invalid value, with its key.
    pub fn with(mut self, properties: &BTreeMap<String, String>) -> Result<Config, String> {
        // A key for one kind of client overrides the same key for all.
        let (specific, general): (Vec<_>, Vec<_>) = properties.iter().partition(|(key, _)| client_kind(key).is_some());
        for (key, value) in general.into_iter().chain(specific) {
            self.set(key, value.trim()).map_err(|why| format!("{key}: {why}"))?;
        }
        Ok(self)
    }

    /// Applies a property, and returns whether its key is known.
    fn set(&mut self, key: &str, value: &str) -> Result<bool, String> {
        match key {
            "bridge.id" => value.clone_into(&mut self.id),
            "http.host" => value.clone_into(&mut self.host),
            "http.port" => self.port = Some(number(value, 0, u16::MAX.into())? as u16),
            "http.management.host" => self.management_host = Some(value.to_owned()),
            "http.management.port" => self.management_port = number(value, 0, u16::MAX.into())? as u16,
            "http.timeoutSeconds" => {
                let seconds = number(value, -1, i32::MAX.into())?;
                self.idle_max = (0 < seconds).then(|| Duration::from_secs(seconds as u64));
            }
            "http.consumer.enabled" => self.has_consumers = flag(value)?,
            "http.producer.enabled" => self.has_producers = flag(value)?,
            "bridge.consumers.max" => self.consumers_max = size(value, 1)?,
            "bridge.consumers.buffer.bytes" => self.fetched_bytes_max = number(value, 1, i64::MAX)? as usize,
            "bridge.http.body.max.bytes" => self.body_bytes_max = size(value, 1)?,
            "bridge.http.precise.errors" => self.is_precise = Some(flag(value)?),
            "bridge.peers" => self.peers = peers(value)?,
            "bridge.metrics" => {
                let kinds =
                    [("jmxPrometheusExporter", Metrics::Exporter), ("strimziMetricsReporter", Metrics::Reporter)];
                self.metrics = Some(choice(value, &kinds)?);
            }
            "bridge.tracing" => self.is_traced = choice(value, &[("opentelemetry", true)])?,
            _ => return self.set_for_clients(key, value),
        }
        Ok(true)
    }

    fn set_for_clients(&mut self, key: &str, value: &str) -> Result<bool, String> {
        let Some((kind, key)) = client_kind(key).or(key.strip_prefix("kafka.").map(|key| ("", key))) else {
            return Ok(false);
        };
        let is_for = |wanted: &str| kind.is_empty() || kind == wanted;
        let is_for_admin = is_for("admin") && key == "request.timeout.ms";
        if is_for_admin {
            self.admin_timeout = millis(value, 1)?;
        }
        let is_for_producer = is_for("producer") && self.producer.set(key, value)?;
        Ok(is_for("consumer") && self.consumer.set(key, value)? || is_for_producer || is_for_admin)
    }
}

impl ProducerConfig {
    fn set(&mut self, key: &str, value: &str) -> Result<bool, String> {
        match key {
            // With 0, the leader still acknowledges, because a response has the offsets.
            "acks" => self.waits_for_all = choice(value, &[("all", true), ("-1", true), ("1", false), ("0", false)])?,
            "compression.type" => {
                self.compression = choice(value, &["none", "gzip", "snappy", "lz4", "zstd"].map(|name| (name, name)))?;
            }
            "delivery.timeout.ms" => self.delivery_max = millis(value, 0)?,
            "request.timeout.ms" => self.timeout = millis(value, 1)?,
            "buffer.memory" => self.buffer_bytes = number(value, 1, u32::MAX.into())? as u32,
            "max.request.size" => self.batch_bytes_max = size(value, 1)?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

impl ConsumerConfig {
    /// Applies a property of Kafka's consumer, and returns whether its key is known.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> Result<bool, String> {
        match key {
            "auto.offset.reset" => {
                let resets = [("earliest", Reset::Earliest), ("latest", Reset::Latest), ("none", Reset::None)];
                self.reset = choice(value, &resets)?;
            }
            "enable.auto.commit" => self.auto_commit = flag(value)?,
            "auto.commit.interval.ms" => self.commit_interval = millis(value, 0)?,
            "isolation.level" => {
                self.reads_committed = choice(value, &[("read_uncommitted", false), ("read_committed", true)])?;
            }
            "client.rack" => self.rack = Some(value.trim().to_owned()).filter(|rack| !rack.is_empty()),
            "fetch.min.bytes" => self.fetch_bytes_min = size(value, 0)?,
            "fetch.max.bytes" => self.fetch_bytes_max = size(value, 0)?,
            "fetch.max.wait.ms" => self.fetch_wait_max = millis(value, 0)?,
            "request.timeout.ms" => self.timeout = millis(value, 0)?,
            "max.poll.records" => self.records_max = size(value, 1)?,
            "max.poll.interval.ms" => self.poll_interval_max = millis(value, 1)?,
            "session.timeout.ms" => self.session = millis(value, 1)?,
            "heartbeat.interval.ms" => self.heartbeat = millis(value, 1)?,
            "group.protocol" => self.is_classic = choice(value, &[("classic", true), ("consumer", false)])?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Returns why a key has no effect, or `None` if it has one.
pub fn unsupported(key: &str) -> Option<&'static str> {
    let is_for_server = SERVER_KEYS.contains(&key) || SERVER_PREFIXES.iter().any(|prefix| key.starts_with(prefix));
    if is_for_server || Config::default().set(key, "") != Ok(false) {
        return None;
    }
    Some(match client_kind(key).map_or(key.strip_prefix("kafka."), |(_, key)| Some(key)) {
        Some("linger.ms" | "batch.size") => {
            "records are batched while a request is in flight, without waiting for more"
        }
        Some("enable.idempotence" | "retries" | "max.in.flight.requests.per.connection") => {
            "the producer is always idempotent, and retries until delivery.timeout.ms"
        }
        Some("max.block.ms") => "a full buffer gives 503 at once, and an unknown topic 404 after 3 seconds",
        Some(key) if key.ends_with("serializer") => "the embedded format decides how records are encoded",
        Some(_) => "the bridge's Kafka client does not have this setting",
        None if key.starts_with("bridge.executor.") => "the bridge has no pool of threads for requests",
        None => "the bridge does not have this setting",
    })
}

/// Splits a key for one kind of client into the kind and the client's property.
fn client_kind(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix("kafka.")?.split_once('.').filter(|(kind, _)| ["admin", "consumer", "producer"].contains(kind))
}

fn choice<T: Copy>(value: &str, choices: &[(&str, T)]) -> Result<T, String> {
    choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(value)).map(|(_, choice)| *choice).ok_or_else(|| {
        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        format!("must be {}; got \"{}\"", names.join(" or "), excerpt(value))
    })
}

fn flag(value: &str) -> Result<bool, String> {
    choice(value, &[("true", true), ("false", false)])
}

fn number(value: &str, min: i64, max: i64) -> Result<i64, String> {
    let number = value.parse().ok().filter(|number| (min..=max).contains(number));
    number.ok_or_else(|| format!("must be an integer from {min} to {max}; got \"{}\"", excerpt(value)))
}

fn size(value: &str, min: i64) -> Result<usize, String> {
    Ok(number(value, min, i32::MAX.into())? as usize)
}

fn millis(value: &str, min: i64) -> Result<Duration, String> {
    Ok(Duration::from_millis(size(value, min)? as u64))
}

fn peers(value: &str) -> Result<Vec<String>, String> {
    let peers = value.split(',').map(str::trim).filter(|peer| !peer.is_empty());
    let check = |peer: &str| match peer.rsplit_once(':') {
        Some((_, port)) if port.parse::<u16>().is_ok() => Ok(peer.to_owned()),
        _ => Err(format!("must be a list of HOST:PORT; got \"{}\"", excerpt(peer))),
    };
    peers.map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Config, String> {
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        Config::read(&pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect())
    }

    #[test]
    fn a_key_for_one_client_overrides_the_key_for_all() {
        let config = read("kafka.consumer.request.timeout.ms=2 kafka.request.timeout.ms=7 kafka.acks=1").unwrap();
        let timeouts = [config.admin_timeout, config.producer.timeout, config.consumer.timeout];
        assert_eq!((timeouts.map(|one| one.as_millis()), config.producer.waits_for_all), ([7, 7, 2], false));
    }

    #[test]
    fn invalid_values_and_keys_without_effect_are_named() {
        assert_eq!(read("http.port=x").unwrap_err(), "http.port: must be an integer from 0 to 65535; got \"x\"");
        for key in
            ["bridge.id", "http.port", "kafka.producer.acks", "kafka.ssl.truststore.type", "kafka.fetch.min.bytes"]
        {
            assert_eq!(unsupported(key), None, "{key}");
        }
        for key in ["kafka.consumer.acks", "kafka.producer.linger.ms", "bridge.executor.pool.size", "http.prot"] {
            assert!(unsupported(key).is_some(), "{key}");
        }
    }
}
