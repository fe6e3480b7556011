//! Share groups and their coordinator.

use super::DISTINCT_SOME;
use crate::key::{Key, boolean, int, list, short, string};

pub(super) const BROKER: &[Key] = &[
    boolean("errors.deadletterqueue.auto.create.topics.enable", false)
        .cluster_wide()
        .by("queues")
        .doc("Whether a share group's topic for failed records is created when it is missing."),
    string("errors.deadletterqueue.topic.name.prefix", "dlq.")
        .cluster_wide()
        .by("queues")
        .doc("The required prefix of the names of dead letter topics."),
    int("group.share.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .by("group coordinator")
        .doc("The minimum time between two assignments of a share group."),
    boolean("group.share.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of share groups are computed on a background thread."),
    list("group.share.assignors", "simple")
        .bounds(DISTINCT_SOME)
        .by("group coordinator")
        .doc("The assignor of share groups."),
    int("group.share.delivery.count.limit", "5")
        .between(2, 10)
        .by("queues")
        .doc("How many times a record is delivered to a share group before it counts as failed."),
    string("group.share.dlq.manager.class.name", "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager")
        .internal()
        .no_effect("dead letters are always written by the broker itself")
        .doc("The class that writes failed records to their topic."),
    int("group.share.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("How often members of a share group send heartbeats."),
    int("group.share.initialize.retry.interval.ms", "30000")
        .at_least(1)
        .low()
        .internal()
        .by("group coordinator")
        .doc("How long the coordinator waits before it tries again to set up the state of a partition."),
    int("group.share.max.assignment.interval.ms", "15000")
        .at_least(0)
        .by("group coordinator")
        .doc("The maximum that a group may set for share.assignment.interval.ms."),
    int("group.share.max.delivery.count.limit", "10")
        .between(5, 25)
        .by("queues")
        .doc("The maximum that a group may set for share.delivery.count.limit."),
    int("group.share.max.heartbeat.interval.ms", "15000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for share.heartbeat.interval.ms."),
    int("group.share.max.partition.max.record.locks", "4000")
        .between(2_000, 10_000)
        .by("queues")
        .doc("The maximum that a group may set for share.partition.max.record.locks."),
    int("group.share.max.record.lock.duration.ms", "60000")
        .between(30_000, 3_600_000)
        .by("queues")
        .doc("The maximum that a group may set for share.record.lock.duration.ms."),
    int("group.share.max.session.timeout.ms", "60000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for share.session.timeout.ms."),
    int("group.share.max.share.sessions", "2000")
        .at_least(1)
        .by("queues")
        .doc("How many sessions of share groups a broker keeps."),
    int("group.share.max.size", "200")
        .between(1, 1_000)
        .by("group coordinator")
        .doc("The maximum number of members of a share group."),
    int("group.share.min.assignment.interval.ms", "0")
        .at_least(0)
        .by("group coordinator")
        .doc("The minimum that a group may set for share.assignment.interval.ms."),
    int("group.share.min.delivery.count.limit", "2")
        .between(2, 5)
        .by("queues")
        .doc("The minimum that a group may set for share.delivery.count.limit."),
    int("group.share.min.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for share.heartbeat.interval.ms."),
    int("group.share.min.partition.max.record.locks", "100")
        .between(100, 2_000)
        .by("queues")
        .doc("The minimum that a group may set for share.partition.max.record.locks."),
    int("group.share.min.record.lock.duration.ms", "15000")
        .between(1_000, 30_000)
        .by("queues")
        .doc("The minimum that a group may set for share.record.lock.duration.ms."),
    int("group.share.min.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for share.session.timeout.ms."),
    int("group.share.partition.max.record.locks", "2000")
        .between(100, 10_000)
        .by("queues")
        .doc("How many records of a partition may be in flight at a time."),
    string("group.share.persister.class.name", "org.apache.kafka.server.share.persister.DefaultStatePersister")
        .internal()
        .no_effect("the state is always kept by the share coordinator")
        .doc("The class that keeps the state of share groups."),
    int("group.share.record.lock.duration.ms", "30000")
        .between(1_000, 3_600_000)
        .by("queues")
        .doc("How long a delivered record stays locked against other members before it is delivered again."),
    int("group.share.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("A member of a share group that sends no heartbeat for this long is removed."),
    int("share.coordinator.append.linger.ms", "-1")
        .at_least(-1)
        .no_effect("a coordinator appends each record at once")
        .doc("How long the share coordinator collects records before it writes them. −1 lets it choose."),
    int("share.coordinator.cached.buffer.max.bytes", "1048588")
        .at_least(524_288)
        .cluster_wide()
        .no_effect("append buffers are not kept between writes")
        .doc("The maximum size of an append buffer that the share coordinator keeps for reuse."),
    int("share.coordinator.cold.partition.snapshot.interval.ms", "300000")
        .at_least(1)
        .low()
        .internal()
        .by("share coordinator")
        .doc("How often the state of idle partitions is written as a snapshot."),
    int("share.coordinator.load.buffer.size", "5242880")
        .at_least(1)
        .high()
        .by("share coordinator")
        .doc("How many bytes are read at a time when the share coordinator loads its state."),
    int("share.coordinator.snapshot.update.records.per.snapshot", "500")
        .between(0, 500)
        .by("share coordinator")
        .doc("The number of update records between two snapshots of a partition's state."),
    int("share.coordinator.state.topic.compression.codec", "0")
        .high()
        .not_yet("compression of the share state topic")
        .doc("The compression codec of the share state topic, by id."),
    short("share.coordinator.state.topic.min.isr", "2")
        .at_least(1)
        .high()
        .by("share coordinator")
        .doc("min.insync.replicas of the share state topic."),
    int("share.coordinator.state.topic.num.partitions", "50")
        .at_least(1)
        .high()
        .by("share coordinator")
        .doc("The number of partitions of the share state topic when it is created. Later changes have no effect."),
    int("share.coordinator.state.topic.prune.interval.ms", "300000")
        .at_least(1)
        .low()
        .internal()
        .by("share coordinator")
        .doc("How often obsolete records are removed from the share state topic."),
    short("share.coordinator.state.topic.replication.factor", "3").at_least(1).high().by("share coordinator").doc(
        "The replication factor of the share state topic. It is not created until there are that many \
             brokers.",
    ),
    int("share.coordinator.state.topic.segment.bytes", "104857600")
        .at_least(1)
        .high()
        .by("share coordinator")
        .doc("The segment size of the share state topic."),
    int("share.coordinator.threads", "1")
        .at_least(1)
        .no_effect("coordinators run on the same threads as requests")
        .doc("The number of threads that run share coordinators."),
    int("share.coordinator.write.timeout.ms", "5000")
        .at_least(1)
        .high()
        .by("share coordinator")
        .doc("How long a write of the share coordinator waits for its replicas."),
    int("share.fetch.purgatory.purge.interval.requests", "1000")
        .no_effect("completed requests are removed immediately, so there is nothing to purge")
        .doc("The number of requests after which completed share fetches are purged from the purgatory."),
];
