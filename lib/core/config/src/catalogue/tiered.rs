//! Tiered storage.

use super::MAX_LONG;
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, double, int, long, string, unset};

pub(super) const BROKER: &[Key] = &[
    boolean("follower.fetch.last.tiered.offset.enable", false)
        .cluster_wide()
        .by("tiered storage")
        .doc("Whether a new follower of a tiered topic starts after the last offset in remote storage."),
    long("log.local.retention.bytes", "-2")
        .at_least(-2)
        .cluster_wide()
        .by("tiered storage")
        .doc("How many bytes of a tiered partition stay on the broker's disk. −2 means log.retention.bytes."),
    long("log.local.retention.ms", "-2")
        .at_least(-2)
        .cluster_wide()
        .by("tiered storage")
        .doc("How long records of a tiered partition stay on the broker's disk. −2 means log.retention.ms."),
    long("log.remote.copy.lag.bytes", "-1").at_least(-1).cluster_wide().by("tiered storage").doc(
        "How many bytes a closed segment may be behind the end of the log before it is copied to remote \
         storage. −1 waits as long as local retention allows.",
    ),
    long("log.remote.copy.lag.ms", "0").at_least(-1).cluster_wide().by("tiered storage").doc(
        "How old a closed segment gets before it is copied to remote storage. −1 waits as long as local \
         retention allows.",
    ),
    int("remote.fetch.max.wait.ms", "500")
        .at_least(1)
        .cluster_wide()
        .no_effect("a fetch waits for remote storage as long as for a disk")
        .doc("How long a fetch waits for remote storage."),
    long("remote.list.offsets.request.timeout.ms", "30000")
        .at_least(1)
        .cluster_wide()
        .by("tiered storage")
        .doc("How long the look-up of an offset by time waits for remote storage."),
    long("remote.log.index.file.cache.total.size.bytes", "1073741824")
        .at_least(1)
        .low()
        .cluster_wide()
        .no_effect("indexes share the cache that rsm.config.fetch.chunk.cache.size bounds")
        .doc("How much disk space indexes fetched from remote storage may take."),
    long("remote.log.index.file.cache.ttl.ms", "900000")
        .at_least(-1)
        .low()
        .internal()
        .no_effect("indexes share the cache that rsm.config.fetch.chunk.cache.size bounds")
        .doc("How long an index fetched from remote storage is kept after its last use."),
    int("remote.log.manager.copier.thread.pool.size", "10")
        .at_least(1)
        .cluster_wide()
        .by("tiered storage")
        .doc("How many partitions copy or delete remote segments at the same time."),
    long("remote.log.manager.copy.max.bytes.per.second", MAX_LONG)
        .at_least(1)
        .cluster_wide()
        .by("tiered storage")
        .doc("The maximum bytes per second that are copied to remote storage."),
    int("remote.log.manager.copy.quota.window.num", "11")
        .at_least(1)
        .no_effect("the rate is limited continuously, without windows")
        .doc("The number of windows for measuring copying to remote storage."),
    int("remote.log.manager.copy.quota.window.size.seconds", "1")
        .at_least(1)
        .no_effect("the rate is limited continuously, without windows")
        .doc("The length of each of these windows."),
    int("remote.log.manager.expiration.thread.pool.size", "10")
        .at_least(1)
        .cluster_wide()
        .no_effect("remote.log.manager.copier.thread.pool.size bounds all background work on remote storage")
        .doc("The number of threads that remove expired segments from remote storage."),
    long("remote.log.manager.fetch.max.bytes.per.second", MAX_LONG)
        .at_least(1)
        .cluster_wide()
        .by("tiered storage")
        .doc("The maximum bytes per second that are fetched from remote storage."),
    int("remote.log.manager.fetch.quota.window.num", "11")
        .at_least(1)
        .no_effect("the rate is limited continuously, without windows")
        .doc("The number of windows for measuring fetching from remote storage."),
    int("remote.log.manager.fetch.quota.window.size.seconds", "1")
        .at_least(1)
        .no_effect("the rate is limited continuously, without windows")
        .doc("The length of each of these windows."),
    int("remote.log.manager.follower.thread.pool.size", "2")
        .at_least(1)
        .cluster_wide()
        .no_effect("remote.log.manager.copier.thread.pool.size bounds all background work on remote storage")
        .doc("The number of threads that read remote metadata for followers."),
    long("remote.log.manager.task.interval.ms", "30000")
        .at_least(1)
        .low()
        .by("tiered storage")
        .doc("How often logs are checked for segments to copy or delete."),
    long("remote.log.manager.task.retry.backoff.max.ms", "30000")
        .at_least(1)
        .low()
        .internal()
        .no_effect("failed work is tried again after remote.log.manager.task.interval.ms")
        .doc("The maximum wait before failed work with remote storage is tried again."),
    long("remote.log.manager.task.retry.backoff.ms", "500")
        .at_least(1)
        .low()
        .internal()
        .no_effect("failed work is tried again after remote.log.manager.task.interval.ms")
        .doc("The initial wait before failed work with remote storage is tried again."),
    double("remote.log.manager.task.retry.jitter", "0.2")
        .bounds(Bounds::Fraction(0, 0.5))
        .low()
        .internal()
        .no_effect("failed work is tried again after remote.log.manager.task.interval.ms")
        .doc("The random jitter of these waits, as a fraction."),
    int("remote.log.manager.thread.pool.size", "2")
        .at_least(1)
        .no_effect("remote.log.manager.copier.thread.pool.size bounds all background work on remote storage")
        .doc("The number of threads for remote storage, unless a more specific key applies."),
    int("remote.log.metadata.custom.metadata.max.bytes", "128")
        .at_least(0)
        .low()
        .no_effect("the metadata of remote segments is kept in the remote storage itself")
        .doc("The maximum bytes that a storage plug-in may keep with a segment's metadata."),
    string(
        "remote.log.metadata.manager.class.name",
        "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
    )
    .bounds(Bounds::NonEmpty)
    .no_effect("the metadata of remote segments is kept in the remote storage itself")
    .doc("The class that keeps the metadata of remote segments."),
    unset("remote.log.metadata.manager.class.path", Kind::String)
        .no_effect("the metadata of remote segments is kept in the remote storage itself")
        .doc("The class path of that class."),
    string("remote.log.metadata.manager.impl.prefix", "rlmm.config.")
        .bounds(Bounds::NonEmpty)
        .no_effect("the metadata of remote segments is kept in the remote storage itself")
        .doc("The prefix of keys that are handed to that class."),
    unset("remote.log.metadata.manager.listener.name", Kind::String)
        .bounds(Bounds::NonEmpty)
        .no_effect("the metadata of remote segments is kept in the remote storage itself")
        .doc("The listener by which that class reaches the brokers."),
    int("remote.log.reader.max.pending.tasks", "100")
        .at_least(1)
        .no_effect("reads from remote storage wait in their fetches, not in a queue")
        .doc("How many reads from remote storage may wait. Further ones fail."),
    int("remote.log.reader.threads", "10")
        .at_least(1)
        .cluster_wide()
        .by("tiered storage")
        .doc("How many reads from remote storage run at the same time."),
    unset("remote.log.storage.manager.class.name", Kind::String).bounds(Bounds::NonEmpty).by("tiered storage").doc(
        "The plug-in whose settings describe the remote storage. Only Aiven's is known, and it need not be named.",
    ),
    unset("remote.log.storage.manager.class.path", Kind::String)
        .no_effect("the clients for remote storage are built in")
        .doc("The class path of that class."),
    string("remote.log.storage.manager.impl.prefix", "rsm.config.")
        .bounds(Bounds::NonEmpty)
        .by("tiered storage")
        .doc("The prefix of keys that are handed to that class."),
    boolean("remote.log.storage.system.enable", false)
        .by("tiered storage")
        .doc("Whether tiered storage is enabled on this broker."),
];
