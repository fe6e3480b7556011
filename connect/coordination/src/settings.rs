//! The worker's own settings, read from Apache's worker properties after their placeholders are resolved.
//!
//! Client settings are translated by `ottla-mirror`, and `ottla_mirroring::worker` lists the settings that need Java.

use std::ops::RangeInclusive;
use std::time::Duration;

use ottla_config::Properties;

use crate::Config;

/// The settings of a worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkerSettings {
    /// `group.id`.
    pub group_id: String,
    /// `config.storage.*`.
    pub config_topic: InternalTopic,
    /// `offset.storage.*`.
    pub offset_topic: InternalTopic,
    /// `status.storage.*`.
    pub status_topic: InternalTopic,
    /// `internal.topics.automatic.creation.enable`.
    pub creates_topics: bool,
    /// `listeners`, never empty.
    pub listeners: Vec<Listener>,
    /// Whether `listeners` has its default, which is loopback because the REST API has no login.
    pub has_default_listener: bool,
    /// `rest.advertised.host.name`.
    pub advertised_host: Option<String>,
    /// `rest.advertised.port`.
    pub advertised_port: Option<u16>,
    /// `prometheus.metrics.reporter.listener`.
    pub metrics_listener: Option<Listener>,
    /// `session.timeout.ms`.
    pub session_timeout: Duration,
    /// `heartbeat.interval.ms`, at most [`HEARTBEAT_INTERVAL_MAX`].
    pub heartbeat_interval: Duration,
    /// `rebalance.timeout.ms`.
    pub rebalance_timeout: Duration,
    /// `task.shutdown.graceful.timeout.ms`.
    pub stop_timeout: Duration,
    /// `topic.tracking.enable`.
    pub tracks_topics: bool,
    /// `topic.tracking.allow.reset`.
    pub resets_topics: bool,
}

/// One of the three internal topics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InternalTopic {
    /// The key of the setting that names it.
    pub key: String,
    /// Its name.
    pub name: String,
    /// The number of partitions to create; `None` for the brokers' default.
    pub partitions: Option<i32>,
    /// The replication factor; `None` for the brokers' default.
    pub replication_factor: Option<i16>,
    /// The topic configuration to create it with.
    pub config: Config,
}

/// An address to serve HTTP on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// The host, with brackets if it is an IPv6 address; `None` for all interfaces.
    pub host: Option<String>,
    /// The port.
    pub port: u16,
}

/// Members learn of a rebalance from their heartbeats, and a moving task waits for up to two of them.
pub const HEARTBEAT_INTERVAL_MAX: Duration = Duration::from_millis(250);
/// Tasks store their offsets every second, and a starting worker reads all that compaction has not removed. Compaction
/// skips the active segment, so the default of 1 GiB would make starts slow. This is the smallest size that Kafka allows.
const OFFSET_SEGMENT_BYTES: &str = "1048576";

impl WorkerSettings {
    /// Reads the settings.
    ///
    /// # Errors
    /// The first setting that is missing or invalid, with its rule and its value.
    pub fn read(file: &Properties) -> Result<WorkerSettings, String> {
        let millis = |key: &str, default: i64| {
            number(file, key, default, 1..=i64::from(i32::MAX))
                .map(|millis| Duration::from_millis(millis.unsigned_abs()))
        };
        let port = number(file, "rest.advertised.port", 0, 0..=65_535)? as u16;
        let listeners = text(file, "listeners").unwrap_or("http://127.0.0.1:8083").split(',');
        let metrics_key = "prometheus.metrics.reporter.listener";
        let mut settings = WorkerSettings {
            group_id: required(file, "group.id")?,
            config_topic: InternalTopic { partitions: Some(1), ..InternalTopic::read(file, "config", 1)? },
            offset_topic: InternalTopic::read(file, "offset", 25)?,
            status_topic: InternalTopic::read(file, "status", 5)?,
            creates_topics: is_enabled(file, "internal.topics.automatic.creation.enable")?,
            listeners: listeners.map(|url| Listener::read("listeners", url)).collect::<Result<_, _>>()?,
            has_default_listener: text(file, "listeners").is_none(),
            advertised_host: text(file, "rest.advertised.host.name").map(str::to_owned),
            advertised_port: (port != 0).then_some(port),
            metrics_listener: text(file, metrics_key).map(|url| Listener::read(metrics_key, url)).transpose()?,
            session_timeout: millis("session.timeout.ms", 10_000)?,
            heartbeat_interval: millis("heartbeat.interval.ms", 3_000)?.min(HEARTBEAT_INTERVAL_MAX),
            rebalance_timeout: millis("rebalance.timeout.ms", 60_000)?,
            stop_timeout: millis("task.shutdown.graceful.timeout.ms", 5_000)?,
            tracks_topics: is_enabled(file, "topic.tracking.enable")?,
            resets_topics: is_enabled(file, "topic.tracking.allow.reset")?,
        };
        settings
            .offset_topic
            .config
            .entry("segment.bytes".to_owned())
            .or_insert_with(|| OFFSET_SEGMENT_BYTES.to_owned());
        let [config, offset, status] = settings.topics();
        for (one, other) in [(config, offset), (config, status), (offset, status)] {
            if one.name == other.name {
                return Err(format!("{}: must differ from {} (got {:?})", other.key, one.key, one.name));
            }
        }
        Ok(settings)
    }

    /// Returns the config, offset and status topics.
    pub fn topics(&self) -> [&InternalTopic; 3] {
        [&self.config_topic, &self.offset_topic, &self.status_topic]
    }
}

impl InternalTopic {
    fn read(file: &Properties, kind: &str, partitions: i64) -> Result<InternalTopic, String> {
        let prefix = format!("{kind}.storage.");
        let count = |name: &str, default: i64| match number(file, &format!("{prefix}{name}"), default, -1..=32_767)? {
            0 => Err(format!("{prefix}{name}: must be positive, or -1 for the brokers' default (got 0)")),
            count => Ok((0 < count).then_some(count as i16)),
        };
        let own = file.iter().filter_map(|(key, value)| Some((key.strip_prefix(&prefix)?, value)));
        let own = own.filter(|(key, _)| !["topic", "partitions", "replication.factor", "file.filename"].contains(key));
        let config = own.chain([("cleanup.policy", "compact")]).map(|(key, value)| (key.to_owned(), value.to_owned()));
        let key = format!("{prefix}topic");
        Ok(InternalTopic {
            name: required(file, &key)?,
            key,
            partitions: count("partitions", partitions)?.map(i32::from),
            replication_factor: count("replication.factor", 3)?,
            config: config.collect(),
        })
    }
}

impl Listener {
    fn read(key: &str, url: &str) -> Result<Listener, String> {
        let address = url.trim().split_once("://").filter(|(scheme, _)| scheme.eq_ignore_ascii_case("http"));
        let listener = address.and_then(|(_, address)| address.rsplit_once(':')).and_then(|(host, port)| {
            Some(Listener { host: (!host.is_empty()).then(|| host.to_owned()), port: port.parse().ok()? })
        });
        listener.ok_or_else(|| format!("{key}: must have the form http://host:port (got {url:?})"))
    }
}

fn text<'a>(file: &'a Properties, key: &str) -> Option<&'a str> {
    file.get(key).map(str::trim).filter(|value| !value.is_empty())
}

fn required(file: &Properties, key: &str) -> Result<String, String> {
    text(file, key).map(str::to_owned).ok_or_else(|| format!("{key}: is required; add it to the worker's properties"))
}

fn number(file: &Properties, key: &str, default: i64, range: RangeInclusive<i64>) -> Result<i64, String> {
    let Some(value) = text(file, key) else { return Ok(default) };
    let number = value.parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| format!("{key}: must be an integer from {} to {} (got {value:?})", range.start(), range.end()))
}

/// Reads a switch that is on by default.
fn is_enabled(file: &Properties, key: &str) -> Result<bool, String> {
    let value = text(file, key).unwrap_or("true");
    value.to_ascii_lowercase().parse().map_err(|_| format!("{key}: must be true or false (got {value:?})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(more: &str) -> Result<WorkerSettings, String> {
        let text =
            format!("group.id=g\nconfig.storage.topic=c\noffset.storage.topic=o\nstatus.storage.topic=s\n{more}");
        WorkerSettings::read(&Properties::parse(&text).unwrap())
    }

    #[test]
    fn topics_are_compacted_and_take_their_own_settings() {
        let more = "offset.storage.replication.factor=-1\noffset.storage.segment.bytes=9\noffset.storage.cleanup.policy=delete\n\
                    config.storage.partitions=4\nlisteners=HTTP://[::1]:1, http://:2";
        let settings = read(more).unwrap();
        let shapes = settings.topics().map(|topic| (topic.partitions, topic.replication_factor));
        assert_eq!(shapes, [(Some(1), Some(3)), (Some(25), None), (Some(5), Some(3))]);
        assert_eq!(
            format!("{:?}", settings.offset_topic.config),
            r#"{"cleanup.policy": "compact", "segment.bytes": "9"}"#
        );
        let listeners = [Listener { host: Some("[::1]".to_owned()), port: 1 }, Listener { host: None, port: 2 }];
        assert_eq!(settings.listeners, listeners);
    }

    #[test]
    fn the_rest_api_is_on_loopback_by_default() {
        assert_eq!(read("").unwrap().listeners, [Listener { host: Some("127.0.0.1".to_owned()), port: 8083 }]);
    }

    #[test]
    fn an_invalid_setting_is_named() {
        for (line, expected) in [
            ("group.id=", "group.id: is required; add it to the worker's properties"),
            ("status.storage.topic=c", "status.storage.topic: must differ from config.storage.topic (got \"c\")"),
            ("listeners=https://:1", "listeners: must have the form http://host:port (got \"https://:1\")"),
            ("session.timeout.ms=0", "session.timeout.ms: must be an integer from 1 to 2147483647 (got \"0\")"),
            ("topic.tracking.enable=no", "topic.tracking.enable: must be true or false (got \"no\")"),
        ] {
            assert_eq!(read(line).unwrap_err(), expected);
        }
    }
}
