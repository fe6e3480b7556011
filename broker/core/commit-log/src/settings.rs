//! The topic configuration that affects a log, as plain numbers. `replicas` fills it in from `config`.

use std::time::Duration;

/// The settings of a log. The defaults are Kafka's.
#[derive(Clone, Debug, PartialEq)]
pub struct LogSettings {
    /// `segment.bytes`: a segment that would become larger is rolled.
    pub segment_bytes: u32,
    /// `segment.ms`: a segment is rolled when its first batch is older than this, by the records' own timestamps.
    pub segment_ms: i64,
    /// `segment.jitter.ms`. A segment rolls up to that much earlier, so that logs do not all roll at once.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`: a segment whose index would become larger is rolled.
    pub index_bytes_max: u32,
    /// `index.interval.bytes`: the number of bytes between index entries.
    pub index_interval_bytes: u32,
    /// Whether `cleanup.policy` contains `delete`: without it the next two have no effect.
    pub cleanup_deletes: bool,
    /// `retention.ms`: a segment is removed when its latest record is older; −1 for never.
    pub retention_ms: i64,
    /// `retention.bytes`: the oldest segments are removed as long as the rest has at least this size; −1 for no limit.
    pub retention_bytes: i64,
    /// `file.delete.delay.ms`: how long removed files are kept for readers that are still sending them.
    pub file_delete_delay: Duration,
    /// `producer.id.expiration.ms`: a producer is forgotten after being idle this long.
    pub producer_expiration_ms: i64,
    /// `max.decompressed.message.bytes`: the largest record of a compressed batch that compaction and lookups by time accept.
    pub decompressed_record_bytes_max: i32,
    /// The maximum decompressed size of one batch that compaction accepts.
    pub decompressed_batch_bytes_max: u64,
    /// Present if `cleanup.policy` contains `compact`.
    pub compaction: Option<CompactionSettings>,
}

/// The settings of a compacted log. The defaults are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CompactionSettings {
    /// `min.cleanable.dirty.ratio`: a pass is due when more than this fraction is dirty.
    pub dirty_ratio_min: f64,
    /// `min.compaction.lag.ms`: a segment with a younger record is not compacted.
    pub lag_min_ms: i64,
    /// `max.compaction.lag.ms`: a pass is due when a dirty record is older.
    pub lag_max_ms: i64,
    /// `delete.retention.ms`: how long tombstones and markers outlive the pass that first could have removed them.
    pub delete_retention_ms: i64,
    /// For a log that is replayed in full when its leader changes: the active segment is rolled once it is larger than
    /// both this value and the rest of the log.
    pub early_roll_bytes: Option<u64>,
}

impl Default for CompactionSettings {
    fn default() -> CompactionSettings {
        CompactionSettings {
            dirty_ratio_min: 0.5,
            lag_min_ms: 0,
            lag_max_ms: i64::MAX,
            delete_retention_ms: 24 * 3_600_000,
            early_roll_bytes: None,
        }
    }
}

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings {
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 3_600_000,
            segment_jitter_ms: 0,
            index_bytes_max: 10 << 20,
            index_interval_bytes: 4096,
            cleanup_deletes: true,
            retention_ms: 7 * 24 * 3_600_000,
            retention_bytes: -1,
            file_delete_delay: Duration::from_secs(60),
            producer_expiration_ms: 24 * 3_600_000,
            decompressed_record_bytes_max: i32::MAX - 8,
            decompressed_batch_bytes_max: 256 << 20,
            compaction: None,
        }
    }
}
