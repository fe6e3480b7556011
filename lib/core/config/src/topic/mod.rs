//! The typed configuration of one topic: its own overrides, then the broker's settings, then the defaults.

pub mod validate;

use crate::catalogue;
use crate::error::{Warning, Warnings};
use crate::properties::Properties;
use crate::value::Value;
use crate::values::Values;

/// The minimum of `segment.bytes` since Kafka 4.0.
pub const SEGMENT_BYTES_MIN: u32 = 1 << 20;

/// The effective configuration of a topic. Times stay in milliseconds, with Kafka's −1, because they are compared with
/// the timestamps of records.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig {
    /// `cleanup.policy` contains `compact`.
    pub cleanup_compacts: bool,
    /// `errors.deadletterqueue.group.enable`.
    pub takes_dead_letters: bool,
    /// `cleanup.policy` contains `delete`. With neither policy, records are kept forever.
    pub cleanup_deletes: bool,
    /// `compression.type`.
    pub compression: CompressionType,
    /// `compression.gzip.level`: 1 to 9, or −1 for the codec's default.
    pub compression_gzip_level: i32,
    /// `compression.lz4.level`.
    pub compression_lz4_level: i32,
    /// `compression.zstd.level`.
    pub compression_zstd_level: i32,
    /// `delete.retention.ms`.
    pub delete_retention_ms: i64,
    /// `diskless.enable`.
    pub is_diskless: bool,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
    /// `flush.messages`.
    pub flush_messages: i64,
    /// `flush.ms`.
    pub flush_ms: i64,
    /// `follower.replication.throttled.replicas`, as written.
    pub follower_throttled_replicas: Vec<String>,
    /// `ottla.import`.
    pub imports: bool,
    /// `ottla.hold` has a value.
    pub is_held: bool,
    /// `index.interval.bytes`.
    pub index_interval_bytes: u32,
    /// `leader.replication.throttled.replicas`, as written.
    pub leader_throttled_replicas: Vec<String>,
    /// `max.compaction.lag.ms`.
    pub compaction_lag_max_ms: i64,
    /// `max.decompressed.message.bytes`.
    pub decompressed_message_bytes_max: u32,
    /// `max.message.bytes`: the largest record batch that is accepted.
    pub message_bytes_max: u32,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `min.cleanable.dirty.ratio`.
    pub cleanable_dirty_ratio_min: f64,
    /// `min.compaction.lag.ms`.
    pub compaction_lag_min_ms: i64,
    /// `min.insync.replicas`.
    pub in_sync_replicas_min: u32,
    /// `retention.bytes`; negative for no limit.
    pub retention_bytes: i64,
    /// `retention.ms`; −1 for no limit.
    pub retention_ms: i64,
    /// `segment.bytes`, or `internal.segment.bytes` where that is set.
    pub segment_bytes: u32,
    /// `segment.index.bytes`.
    pub segment_index_bytes: u32,
    /// `segment.jitter.ms`.
    pub segment_jitter_ms: i64,
    /// `segment.ms`.
    pub segment_ms: i64,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// The keys of tiered storage.
    pub tiering: TopicTiering,
}

/// How a topic uses tiered storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicTiering {
    /// `remote.storage.enable`.
    pub is_enabled: bool,
    /// `remote.log.copy.disable`.
    pub is_copy_disabled: bool,
    /// `remote.log.delete.on.disable`.
    pub deletes_on_disable: bool,
    /// `local.retention.ms`; −2 for `retention.ms`.
    pub local_ms: i64,
    /// `local.retention.bytes`; −2 for `retention.bytes`.
    pub local_bytes: i64,
    /// `remote.copy.lag.ms`; −1 for the local retention.
    pub lag_ms: i64,
    /// `remote.copy.lag.bytes`; −1 for the local retention.
    pub lag_bytes: i64,
}

/// `compression.type`: the codec with which a broker stores batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CompressionType {
    /// Keep the producer's codec.
    Producer,
    /// Store without compression.
    Uncompressed,
    /// Store with gzip.
    Gzip,
    /// Store with snappy.
    Snappy,
    /// Store with lz4.
    Lz4,
    /// Store with zstd.
    Zstd,
}

/// `message.timestamp.type`: the source of a record's timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TimestampType {
    /// The producer's clock.
    CreateTime,
    /// The broker's clock at the time of the append.
    LogAppendTime,
}

impl TopicConfig {
    /// Returns the configuration of a topic without overrides.
    pub fn of_broker(values: &Values) -> TopicConfig {
        let mut config = TopicConfig::table_defaults();
        for key in catalogue::TOPIC {
            if let Some(value) = broker_value(key.name, values) {
                config.take(key.name, &value);
            }
        }
        config
    }

    /// Applies a topic's overrides. Unknown keys and invalid values are ignored with a warning: changes are validated
    /// before they become records, so only another version can have written them.
    pub fn with_overrides(&self, overrides: &Properties) -> (TopicConfig, Warnings) {
        let mut config = self.clone();
        let mut warnings = Warnings::new();
        for (name, text) in overrides.iter() {
            match catalogue::topic_key(name).map(|key| key.parse(text)) {
                Some(Ok(value)) => config.take(name, &value),
                Some(Err(problem)) => match segment_bytes_of_kafka_3(name, text) {
                    Some(bytes) => config.segment_bytes = bytes,
                    None => warnings.push(Warning::new(name, format!("ignored: {problem}"))),
                },
                None => warnings.push(Warning::new(name, "ignored: no topic configuration has this name")),
            }
        }
        if let Some(Value::Integer(bytes)) = overrides
            .get("internal.segment.bytes")
            .and_then(|text| catalogue::topic_key("internal.segment.bytes")?.parse(text).ok())
        {
            config.segment_bytes = u32::try_from(bytes).unwrap_or(config.segment_bytes);
        }
        (config, warnings)
    }

    /// Returns the keys of tiered storage with the values that they refer to. A negative value then means no limit.
    pub fn effective_tiering(&self) -> TopicTiering {
        let (own, or) = (self.tiering, |value, marker, other| if value == marker { other } else { value });
        let (local_ms, local_bytes) =
            (or(own.local_ms, -2, self.retention_ms), or(own.local_bytes, -2, self.retention_bytes));
        let (lag_ms, lag_bytes) = (or(own.lag_ms, -1, local_ms), or(own.lag_bytes, -1, local_bytes));
        TopicTiering { local_ms, local_bytes, lag_ms, lag_bytes, ..own }
    }

    fn table_defaults() -> TopicConfig {
        let mut config = TopicConfig {
            cleanup_compacts: false,
            takes_dead_letters: false,
            cleanup_deletes: true,
            compression: CompressionType::Producer,
            compression_gzip_level: 0,
            compression_lz4_level: 0,
            compression_zstd_level: 0,
            delete_retention_ms: 0,
            is_diskless: false,
            file_delete_delay_ms: 0,
            flush_messages: 0,
            flush_ms: 0,
            follower_throttled_replicas: Vec::new(),
            imports: false,
            is_held: false,
            index_interval_bytes: 0,
            leader_throttled_replicas: Vec::new(),
            compaction_lag_max_ms: 0,
            decompressed_message_bytes_max: 0,
            message_bytes_max: 0,
            timestamp_after_max_ms: 0,
            timestamp_before_max_ms: 0,
            timestamp_type: TimestampType::CreateTime,
            cleanable_dirty_ratio_min: 0.0,
            compaction_lag_min_ms: 0,
            in_sync_replicas_min: 0,
            retention_bytes: 0,
            retention_ms: 0,
            segment_bytes: 0,
            segment_index_bytes: 0,
            segment_jitter_ms: 0,
            segment_ms: 0,
            unclean_leader_election: false,
            tiering: TopicTiering::default(),
        };
        // The table overwrites every placeholder above.
        for key in catalogue::TOPIC {
            config.take(key.name, &key.default_value());
        }
        config
    }

    /// Sets the field for a key. Keys of unimplemented features have no field, nor have those of schema validation.
    fn take(&mut self, name: &str, value: &Value) {
        match (name, value) {
            ("cleanup.policy", Value::List(policies)) => {
                self.cleanup_compacts = policies.iter().any(|policy| policy == "compact");
                self.cleanup_deletes = policies.iter().any(|policy| policy == "delete");
            }
            ("compression.type", Value::Text(name)) => self.compression = CompressionType::named(name),
            ("message.timestamp.type", Value::Text(name)) => {
                let appended = name == "LogAppendTime";
                self.timestamp_type = if appended { TimestampType::LogAppendTime } else { TimestampType::CreateTime };
            }
            ("min.cleanable.dirty.ratio", Value::Decimal(ratio)) => self.cleanable_dirty_ratio_min = *ratio,
            ("leader.replication.throttled.replicas", Value::List(list)) => {
                self.leader_throttled_replicas.clone_from(list);
            }
            ("follower.replication.throttled.replicas", Value::List(list)) => {
                self.follower_throttled_replicas.clone_from(list);
            }
            ("errors.deadletterqueue.group.enable", Value::Boolean(on)) => self.takes_dead_letters = *on,
            (catalogue::DISKLESS_KEY, Value::Boolean(on)) => self.is_diskless = *on,
            (catalogue::IMPORT_KEY, Value::Boolean(on)) => self.imports = *on,
            (catalogue::HOLD_KEY, Value::Text(mark)) => self.is_held = !mark.is_empty(),
            ("unclean.leader.election.enable", Value::Boolean(on)) => self.unclean_leader_election = *on,
            ("remote.storage.enable", Value::Boolean(on)) => self.tiering.is_enabled = *on,
            ("remote.log.copy.disable", Value::Boolean(on)) => self.tiering.is_copy_disabled = *on,
            ("remote.log.delete.on.disable", Value::Boolean(on)) => self.tiering.deletes_on_disable = *on,
            (name, Value::Integer(number)) => self.take_number(name, *number),
            _ => {}
        }
    }

    fn take_number(&mut self, name: &str, number: i64) {
        // The bounds in the table keep these in range; a test sets each to its extremes.
        let size = u32::try_from(number).unwrap_or(u32::MAX);
        let level = i32::try_from(number).unwrap_or(-1);
        match name {
            "compression.gzip.level" => self.compression_gzip_level = level,
            "compression.lz4.level" => self.compression_lz4_level = level,
            "compression.zstd.level" => self.compression_zstd_level = level,
            "delete.retention.ms" => self.delete_retention_ms = number,
            "file.delete.delay.ms" => self.file_delete_delay_ms = number,
            "flush.messages" => self.flush_messages = number,
            "flush.ms" => self.flush_ms = number,
            "index.interval.bytes" => self.index_interval_bytes = size,
            "max.compaction.lag.ms" => self.compaction_lag_max_ms = number,
            "max.decompressed.message.bytes" => self.decompressed_message_bytes_max = size,
            "max.message.bytes" => self.message_bytes_max = size,
            "message.timestamp.after.max.ms" => self.timestamp_after_max_ms = number,
            "message.timestamp.before.max.ms" => self.timestamp_before_max_ms = number,
            "min.compaction.lag.ms" => self.compaction_lag_min_ms = number,
            "min.insync.replicas" => self.in_sync_replicas_min = size,
            "local.retention.bytes" => self.tiering.local_bytes = number,
            "local.retention.ms" => self.tiering.local_ms = number,
            "remote.copy.lag.bytes" => self.tiering.lag_bytes = number,
            "remote.copy.lag.ms" => self.tiering.lag_ms = number,
            "retention.bytes" => self.retention_bytes = number,
            "retention.ms" => self.retention_ms = number,
            "segment.bytes" => self.segment_bytes = size,
            "segment.index.bytes" => self.segment_index_bytes = size,
            "segment.jitter.ms" => self.segment_jitter_ms = number,
            "segment.ms" => self.segment_ms = number,
            _ => {}
        }
    }
}

impl CompressionType {
    fn named(name: &str) -> CompressionType {
        match name {
            "uncompressed" => CompressionType::Uncompressed,
            "gzip" => CompressionType::Gzip,
            "snappy" => CompressionType::Snappy,
            "lz4" => CompressionType::Lz4,
            "zstd" => CompressionType::Zstd,
            _ => CompressionType::Producer,
        }
    }
}

/// Returns the broker's value for a topic key, in the topic key's unit: the first synonym that is set, or else the
/// default of the last. Returns `None` for keys without a broker synonym.
pub(crate) fn broker_value(topic_key: &str, values: &Values) -> Option<Value> {
    let synonyms = catalogue::topic_key(topic_key)?.broker_synonyms;
    let last = synonyms.last()?;
    let name = synonyms.iter().find(|name| values.is_set(name)).unwrap_or(last);
    let value = values.get(name);
    let millis = if name.ends_with(".hours") {
        3_600_000
    } else if name.ends_with(".minutes") {
        60_000
    } else {
        return Some(normalize_retention(topic_key, value));
    };
    match value {
        Value::Integer(number) => Some(normalize_retention(topic_key, Value::Integer(number.saturating_mul(millis)))),
        other => Some(other),
    }
}

fn normalize_retention(topic_key: &str, value: Value) -> Value {
    match value {
        Value::Integer(number) if topic_key == "retention.ms" && number < 0 => Value::Integer(-1),
        other => other,
    }
}

/// Parses a `segment.bytes` that only Kafka 3 allowed. It must stay in effect, because a follower of that release stops
/// replicating when one fetch returns more than `segment.bytes`.
fn segment_bytes_of_kafka_3(name: &str, text: &str) -> Option<u32> {
    text.trim().parse().ok().filter(|bytes| name == "segment.bytes" && (14..SEGMENT_BYTES_MIN).contains(bytes))
}
