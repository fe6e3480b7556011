//! The log of partitions: directories, segments, retention, flushing, compaction; the broker's side of topic settings.

use super::{DISTINCT_EMPTY_OR_UNSET, DISTINCT_OR_UNSET, DISTINCT_SOME, MAX_LONG};
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, double, int, list, long, string, unset};

pub(super) const BROKER: &[Key] = &[
    int("compression.gzip.level", "-1")
        .bounds(Bounds::BetweenOr(1, 9, -1))
        .cluster_wide()
        .by("produce validation")
        .doc("The level at which the broker compresses with gzip if compression.type selects it."),
    int("compression.lz4.level", "9")
        .between(1, 17)
        .cluster_wide()
        .by("produce validation")
        .doc("The level at which the broker compresses with lz4 if compression.type selects it."),
    string("compression.type", "producer")
        .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"])
        .high()
        .cluster_wide()
        .by("produce validation")
        .doc(
            "How batches are compressed in the log. The value producer keeps what the producer chose, and is the \
             only one that costs the broker nothing.",
        ),
    int("compression.zstd.level", "3")
        .between(-131_072, 22)
        .cluster_wide()
        .by("produce validation")
        .doc("The level at which the broker compresses with zstd if compression.type selects it."),
    list("cordoned.log.dirs", "")
        .bounds(DISTINCT_EMPTY_OR_UNSET)
        .per_broker()
        .by("placement of replicas")
        .doc("Log directories that get no new replicas, or * for all of them."),
    long("log.cleaner.backoff.ms", "15000")
        .at_least(0)
        .cluster_wide()
        .by("compaction")
        .doc("How often the cleaner looks for logs to compact; at most once a second."),
    long("log.cleaner.dedupe.buffer.size", "134217728").cluster_wide().by("compaction").doc(
        "The total memory for the key maps of all compaction passes, at about 19 bytes per key. If unset, it is \
         at most a share of the memory limit.",
    ),
    long("log.cleaner.delete.retention.ms", "86400000").at_least(0).cluster_wide().by("compaction").doc(
        "How long tombstones and transaction markers stay in a compacted topic, unless the topic overrides \
             it. A consumer that starts from the beginning must finish within this time.",
    ),
    boolean("log.cleaner.enable", true).by("compaction").doc(
        "Whether compacted topics are compacted. Kafka advises against turning it off, because the offsets \
             topic is compacted.",
    ),
    double("log.cleaner.io.buffer.load.factor", "0.9").cluster_wide().by("compaction").doc(
        "The maximum load factor of a cleaner's key map. A higher value fits more keys into a pass, with more \
             collisions.",
    ),
    int("log.cleaner.io.buffer.size", "524288")
        .at_least(0)
        .cluster_wide()
        .by("compaction")
        .doc("The memory that all cleaners together use for reading and writing."),
    double("log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308")
        .cluster_wide()
        .by("compaction")
        .doc("The limit on the average rate of the cleaner's reads and writes, in bytes per second."),
    long("log.cleaner.max.compaction.lag.ms", MAX_LONG).at_least(1).cluster_wide().by("compaction").doc(
        "The maximum time that a record of a compacted topic stays ineligible for compaction, unless the \
             topic overrides it.",
    ),
    double("log.cleaner.min.cleanable.ratio", "0.5")
        .between(0, 1)
        .cluster_wide()
        .by("compaction")
        .doc("The fraction of a log that must be dirty before it is compacted, unless the topic overrides it."),
    long("log.cleaner.min.compaction.lag.ms", "0")
        .at_least(0)
        .cluster_wide()
        .by("compaction")
        .doc("The minimum time that a record stays uncompacted, unless the topic overrides it."),
    int("log.cleaner.threads", "1")
        .at_least(0)
        .cluster_wide()
        .by("compaction")
        .doc("How many logs are compacted at a time."),
    list("log.cleanup.policy", "delete")
        .bounds(Bounds::Distinct { entries: &["compact", "delete"], empty: true, null: false })
        .cluster_wide()
        .by("commit-log retention")
        .doc(
            "How old segments are cleaned up, unless the topic overrides it: delete removes them, and compact \
             keeps the last record of each key. Both may be listed; an empty list keeps everything.",
        ),
    list("log.dir", "/tmp/kafka-logs")
        .bounds(DISTINCT_SOME)
        .high()
        .by("log directories")
        .doc("The log directory, if log.dirs is not set."),
    long("log.dir.failure.timeout.ms", "30000").at_least(1).low().by("log directories").doc(
        "How long a broker tries to report a failed log directory to the controller. After that it stops, so \
             that other brokers take over the partitions in that directory.",
    ),
    unset("log.dirs", Kind::List)
        .bounds(DISTINCT_OR_UNSET)
        .high()
        .by("log directories")
        .doc("The directories that store partitions. Each belongs to only one node."),
    long("log.flush.interval.messages", MAX_LONG).at_least(1).high().cluster_wide().by("flushing").doc(
        "The number of records after which a partition is synced to disk, unless the topic overrides it. By \
             default this is left to the operating system, and replication keeps records safe.",
    ),
    unset("log.flush.interval.ms", Kind::Long).high().cluster_wide().by("flushing").doc(
        "The time after which a partition is synced to disk, unless the topic overrides it. Defaults to \
             log.flush.scheduler.interval.ms.",
    ),
    int("log.flush.offset.checkpoint.interval.ms", "60000").at_least(0).high().by("commit-log recovery points").doc(
        "How often recovery points are checkpointed. Records before a recovery point need no check after a \
             crash.",
    ),
    long("log.flush.scheduler.interval.ms", MAX_LONG).high().by("flushing").doc(
        "The time after which a partition is synced to disk if log.flush.interval.ms is not set. The broker \
             checks for due partitions once per second regardless.",
    ),
    int("log.flush.start.offset.checkpoint.interval.ms", "60000")
        .at_least(0)
        .high()
        .by("commit-log recovery points")
        .doc("How often log start offsets are checkpointed, so that deleted records do not reappear after a crash."),
    int("log.index.interval.bytes", "4096")
        .at_least(0)
        .cluster_wide()
        .by("commit-log indexes")
        .doc("The number of record bytes between two entries of the offset index, unless the topic overrides it."),
    int("log.index.size.max.bytes", "10485760")
        .at_least(4)
        .cluster_wide()
        .by("commit-log indexes")
        .doc("The index size at which a segment is rolled, unless the topic overrides it."),
    long("log.initial.task.delay.ms", "30000")
        .at_least(0)
        .low()
        .internal()
        .by("commit-log retention")
        .doc("The delay between startup and the first background maintenance of the logs."),
    long("log.message.timestamp.after.max.ms", "3600000").at_least(0).cluster_wide().by("produce validation").doc(
        "How far a record's timestamp may be ahead of the broker's clock, unless the topic overrides it. \
             Ignored with LogAppendTime.",
    ),
    long("log.message.timestamp.before.max.ms", MAX_LONG).at_least(0).cluster_wide().by("produce validation").doc(
        "How far a record's timestamp may be behind the broker's clock, unless the topic overrides it. \
             Ignored with LogAppendTime.",
    ),
    string("log.message.timestamp.type", "CreateTime")
        .one_of(&["CreateTime", "LogAppendTime"])
        .cluster_wide()
        .by("produce validation")
        .doc(
            "Whether records carry the producer's time or the time at which the broker appended them, unless the \
             topic overrides it.",
        ),
    boolean("log.preallocate", false)
        .cluster_wide()
        .no_effect("space for segments is reserved by the file system as they grow")
        .doc("Whether the file of a new segment is preallocated at its full size."),
    long("log.retention.bytes", "-1").high().cluster_wide().by("commit-log retention").doc(
        "How many bytes a partition keeps before its oldest segments are deleted, unless the topic overrides \
             it. A negative value means no limit.",
    ),
    long("log.retention.check.interval.ms", "300000")
        .at_least(1)
        .by("commit-log retention")
        .doc("How often logs are checked for segments to delete."),
    int("log.retention.hours", "168")
        .high()
        .by("commit-log retention")
        .doc("How many hours records are kept if neither log.retention.minutes nor log.retention.ms is set."),
    unset("log.retention.minutes", Kind::Int)
        .high()
        .by("commit-log retention")
        .doc("How many minutes records are kept if log.retention.ms is not set."),
    unset("log.retention.ms", Kind::Long)
        .high()
        .cluster_wide()
        .by("commit-log retention")
        .doc("How long records are kept, unless the topic overrides it. −1 keeps them forever."),
    int("log.roll.hours", "168")
        .at_least(1)
        .high()
        .by("commit-log roll")
        .doc("The number of hours after which a segment is rolled, if log.roll.ms is not set."),
    int("log.roll.jitter.hours", "0")
        .at_least(0)
        .high()
        .by("commit-log roll")
        .doc("The maximum random jitter subtracted from the roll time, in hours, if log.roll.jitter.ms is not set."),
    unset("log.roll.jitter.ms", Kind::Long)
        .high()
        .cluster_wide()
        .by("commit-log roll")
        .doc("The maximum random jitter subtracted from the roll time, so that not all partitions roll at once."),
    unset("log.roll.ms", Kind::Long)
        .high()
        .cluster_wide()
        .by("commit-log roll")
        .doc("The time after which a segment is rolled even if it is not full, unless the topic overrides it."),
    int("log.segment.bytes", "1073741824")
        .at_least(1_048_576)
        .high()
        .cluster_wide()
        .by("commit-log roll")
        .doc("The size at which a segment is rolled, unless the topic overrides it."),
    long("log.segment.delete.delay.ms", "60000")
        .at_least(0)
        .high()
        .cluster_wide()
        .by("commit-log retention")
        .doc("How long the files of a removed segment stay on disk, for readers that are still sending them."),
    int("max.decompressed.message.bytes", "2147483639")
        .between(1, 2_147_483_639)
        .cluster_wide()
        .by("produce validation")
        .doc(
            "The maximum bytes that one record of a compressed batch may decompress to: on produce, in \
             compaction, and in lookups by time.",
        ),
    int("message.max.bytes", "1048588")
        .at_least(0)
        .high()
        .cluster_wide()
        .by("produce validation")
        .doc("The maximum size of a record batch, after compression, unless the topic overrides it."),
    int("min.insync.replicas", "1").at_least(1).high().cluster_wide().by("produce validation").doc(
        "The minimum number of in-sync replicas for a produce with acks=all. With fewer, the produce is \
             rejected.",
    ),
    int("num.recovery.threads.per.data.dir", "2").at_least(1).high().cluster_wide().by("log directories").doc(
        "The number of threads per log directory that recover logs at startup and flush them at shutdown, at most \
             128. If unset, 16 are used.",
    ),
];
