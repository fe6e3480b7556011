//! Converts a topic's configuration into the settings that `records` and `commit-log` take.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_commit_log::{CompactionSettings, LogSettings};
use ottla_config::schema_validation::SchemaRules;
use ottla_config::topic::TopicTiering;
use ottla_config::{BrokerConfig, CompressionType, Properties, TimestampType, TopicConfig};
use ottla_metadata::Image;
use ottla_metadata::image::Resource;
use ottla_records::{Codec, Compression, ProduceRules};
use ottla_vocabulary::{Duration, Instant, NodeId, PartitionIndex, TopicName};

/// The settings of one topic's partitions. They change as a whole.
#[derive(Clone, Debug)]
pub(crate) struct TopicSettings {
    /// The validation rules for batches. Each request supplies its own version.
    pub(crate) rules: ProduceRules,
    /// The checks of schema ids, if the topic asks for any.
    pub(crate) schemas: Option<SchemaRules>,
    /// `ottla.import`: batches keep their offsets, and ordinary producers are rejected.
    pub(crate) imports: bool,
    /// `ottla.hold`, if the topic imports: ordinary producers wait instead.
    pub(crate) is_held: bool,
    /// When a partition's last hold ended. The partition sets this when it takes the settings.
    pub(crate) released_at: Option<Instant>,
    /// `diskless.enable`, if this broker has a store.
    pub(crate) is_diskless: bool,
    pub(crate) log: Arc<LogSettings>,
    /// `producer.id.expiration.ms` is set, so it holds even when memory is short.
    pub(crate) keeps_producers: bool,
    pub(crate) tiering: TopicTiering,
    /// `flush.messages`: with this many unsynced records, the log is synced before they are acknowledged.
    pub(crate) flush_messages: i64,
    /// `flush.ms`: the longest time that a record stays unsynced.
    pub(crate) flush_ms: i64,
    /// `min.insync.replicas`.
    pub(crate) in_sync_min: usize,
    /// `leader.replication.throttled.replicas`: the partitions that are throttled when this broker leads them.
    pub(crate) throttled_to_followers: Throttled,
    /// `follower.replication.throttled.replicas`: the partitions that are throttled when this broker follows.
    pub(crate) throttled_from_leader: Throttled,
}

impl TopicSettings {
    /// Returns whether `flush.messages` makes some writes wait for a sync.
    pub(crate) fn syncs_writes(&self) -> bool {
        self.flush_messages < i64::MAX
    }
}

/// The partitions of a topic whose replicas on this broker are throttled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Throttled {
    All,
    These(BTreeSet<PartitionIndex>),
}

impl Throttled {
    /// Parses `*` or a list of `partition:broker` entries.
    fn of(entries: &[String], own: NodeId) -> Throttled {
        if entries.iter().any(|entry| entry == "*") {
            return Throttled::All;
        }
        let read = |entry: &String| {
            let (partition, broker) = entry.split_once(':')?;
            (broker.parse() == Ok(own.0)).then(|| partition.parse().ok().map(PartitionIndex))?
        };
        Throttled::These(entries.iter().filter_map(read).collect())
    }

    pub(crate) fn contains(&self, index: PartitionIndex) -> bool {
        match self {
            Throttled::All => true,
            Throttled::These(partitions) => partitions.contains(&index),
        }
    }
}

/// Returns the settings of a topic: its overrides on top of the broker's defaults.
pub(crate) fn of_topic(config: &BrokerConfig, image: &Image, name: &TopicName) -> TopicSettings {
    of_overrides(config, &image.configs.properties(&Resource::topic(name.as_str())), name)
}

/// Like [`of_topic`], for a topic that no image has.
pub(crate) fn of_overrides(config: &BrokerConfig, overrides: &Properties, name: &TopicName) -> TopicSettings {
    // Invalid values are ignored. They were reported when they were set, or come from another version.
    let (mut topic, _warnings) = config.topic_defaults.with_overrides(overrides);
    if name.as_str() == ottla_audit::TOPIC {
        topic.retention_ms = config.ottla.audit.retention_ms;
        topic.retention_bytes = config.ottla.audit.retention_bytes;
    }
    // Coordinators load their logs from the disk.
    topic.tiering.is_enabled &= !name.is_internal();
    // Controllers refuse this combination, but do not see a broker's file.
    if topic.tiering.is_enabled && topic.cleanup_compacts {
        topic.cleanup_compacts = false;
        tracing::warn!(topic = %name, "a tiered topic is not compacted, whatever log.cleanup.policy says; set its cleanup.policy");
    }
    TopicSettings { schemas: config.ottla.schemas.rules(overrides), ..of_config(config, &topic, name) }
}

fn of_config(config: &BrokerConfig, topic: &TopicConfig, name: &TopicName) -> TopicSettings {
    let max_message_bytes = i32::try_from(topic.message_bytes_max).unwrap_or(i32::MAX);
    let rules = ProduceRules {
        max_message_bytes,
        max_decompressed_message_bytes: i32::try_from(topic.decompressed_message_bytes_max).unwrap_or(i32::MAX),
        decompressed_batch_bytes_max: ProduceRules::decompressed_bytes_for(max_message_bytes),
        compression: compression(topic),
        timestamp_type: match topic.timestamp_type {
            TimestampType::CreateTime => ottla_records::TimestampType::CreateTime,
            TimestampType::LogAppendTime => ottla_records::TimestampType::LogAppendTime,
        },
        timestamp_before_max_ms: topic.timestamp_before_max_ms,
        timestamp_after_max_ms: topic.timestamp_after_max_ms,
        is_compacted: topic.cleanup_compacts,
        ..ProduceRules::default()
    };
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    let compaction = topic.cleanup_compacts.then(|| CompactionSettings {
        dirty_ratio_min: topic.cleanable_dirty_ratio_min,
        lag_min_ms: topic.compaction_lag_min_ms,
        lag_max_ms: topic.compaction_lag_max_ms,
        delete_retention_ms: topic.delete_retention_ms,
        // Clients wait while a coordinator loads its log, so that log is rolled long before a segment reaches 100 MiB.
        early_roll_bytes: name.is_internal().then_some(config.offsets.load_buffer_bytes.into()),
    });
    let log = LogSettings {
        segment_bytes: topic.segment_bytes,
        segment_ms: compaction.map_or(topic.segment_ms, |compaction| compaction.lag_max_ms.min(topic.segment_ms)),
        segment_jitter_ms: topic.segment_jitter_ms,
        index_bytes_max: topic.segment_index_bytes,
        index_interval_bytes: topic.index_interval_bytes,
        cleanup_deletes: topic.cleanup_deletes,
        retention_ms: topic.retention_ms,
        retention_bytes: topic.retention_bytes,
        file_delete_delay: Duration::from_millis(u64::try_from(topic.file_delete_delay_ms).unwrap_or(0)),
        producer_expiration_ms: millis(config.producers.id_expiration),
        decompressed_record_bytes_max: rules.max_decompressed_message_bytes,
        // A batch in the log may predate a reduction of max.message.bytes.
        decompressed_batch_bytes_max: rules
            .decompressed_batch_bytes_max
            .max(LogSettings::default().decompressed_batch_bytes_max),
        compaction,
    };
    TopicSettings {
        rules,
        schemas: None,
        imports: topic.imports && !name.is_internal(),
        is_held: topic.is_held && topic.imports && !name.is_internal(),
        released_at: None,
        is_diskless: topic.is_diskless && config.tiered.is_some() && !topic.imports && !name.is_internal(),
        log: Arc::new(log),
        keeps_producers: config.values.is_set("producer.id.expiration.ms"),
        tiering: topic.effective_tiering(),
        flush_messages: topic.flush_messages,
        flush_ms: topic.flush_ms,
        in_sync_min: topic.in_sync_replicas_min as usize,
        throttled_to_followers: Throttled::of(&topic.leader_throttled_replicas, config.node_id),
        throttled_from_leader: Throttled::of(&topic.follower_throttled_replicas, config.node_id),
    }
}

fn compression(topic: &TopicConfig) -> Option<Compression> {
    match topic.compression {
        CompressionType::Producer => None,
        CompressionType::Uncompressed => Some(Compression::new(Codec::None)),
        CompressionType::Gzip => Some(Compression::with_level(Codec::Gzip, topic.compression_gzip_level)),
        CompressionType::Snappy => Some(Compression::new(Codec::Snappy)),
        CompressionType::Lz4 => Some(Compression::with_level(Codec::Lz4, topic.compression_lz4_level)),
        CompressionType::Zstd => Some(Compression::with_level(Codec::Zstd, topic.compression_zstd_level)),
    }
}
