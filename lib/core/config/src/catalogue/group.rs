//! Classic and consumer groups, and the offsets topic.

use super::{DISTINCT_SOME, MAX_INT};
use crate::bounds::Bounds;
use crate::key::{Key, boolean, int, list, long, short, string};

pub(super) const BROKER: &[Key] = &[
    int("group.consumer.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .by("group coordinator")
        .doc("The minimum time between two assignments of a consumer group."),
    boolean("group.consumer.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of consumer groups are computed on a background thread."),
    list("group.consumer.assignors", "uniform,range")
        .bounds(DISTINCT_SOME)
        .by("group coordinator")
        .doc("The assignors that the broker offers to consumer groups; the first is the default."),
    int("group.consumer.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("How often members of a consumer group send heartbeats. The interval is shorter during a rebalance."),
    int("group.consumer.max.assignment.interval.ms", "15000")
        .at_least(0)
        .by("group coordinator")
        .doc("The maximum that a group may set for consumer.assignment.interval.ms."),
    int("group.consumer.max.heartbeat.interval.ms", "15000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for consumer.heartbeat.interval.ms."),
    int("group.consumer.max.session.timeout.ms", "60000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for consumer.session.timeout.ms."),
    int("group.consumer.max.size", MAX_INT)
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum number of members of a consumer group."),
    string("group.consumer.migration.policy", "bidirectional")
        .bounds(Bounds::OneOfAnyCase(&["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"]))
        .by("group coordinator")
        .doc(
            "The directions in which a group may convert between the classic and the consumer protocol as its \
             members change.",
        ),
    int("group.consumer.min.assignment.interval.ms", "0")
        .at_least(0)
        .by("group coordinator")
        .doc("The minimum that a group may set for consumer.assignment.interval.ms."),
    int("group.consumer.min.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for consumer.heartbeat.interval.ms."),
    int("group.consumer.min.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for consumer.session.timeout.ms."),
    int("group.consumer.regex.refresh.interval.ms", "600000")
        .at_least(10_000)
        .internal()
        .by("group coordinator")
        .doc("How often the topics that match a group's pattern are resolved again."),
    int("group.consumer.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("A member of a consumer group that sends no heartbeat for this long is removed."),
    int("group.coordinator.append.linger.ms", "-1")
        .at_least(-1)
        .no_effect("a coordinator writes all pending records in one append, without lingering")
        .doc("How long a coordinator collects records before it writes them. −1 lets the coordinator choose."),
    int("group.coordinator.background.threads", "2")
        .at_least(1)
        .high()
        .no_effect("coordinators run on the same threads as requests")
        .doc("The number of threads that do the coordinators' background work."),
    int("group.coordinator.cached.buffer.max.bytes", "1048588")
        .at_least(524_288)
        .cluster_wide()
        .no_effect("append buffers are not kept between writes")
        .doc("The maximum size of an append buffer that a coordinator keeps for reuse."),
    list("group.coordinator.rebalance.protocols", "classic,consumer,streams")
        .bounds(Bounds::Distinct { entries: &["consumer", "classic", "share", "streams"], empty: false, null: false })
        .by("group coordinator")
        .doc("The enabled group protocols. It must include classic. Share groups do not depend on it."),
    int("group.coordinator.threads", "4")
        .at_least(1)
        .high()
        .no_effect("coordinators run on the same threads as requests")
        .doc("The number of threads that run group coordinators."),
    int("group.initial.rebalance.delay.ms", "3000").by("group coordinator").doc(
        "How long an empty classic group waits for more members before its first rebalance. Each new member \
             extends the wait, up to the rebalance timeout.",
    ),
    int("group.max.session.timeout.ms", "1800000")
        .by("group coordinator")
        .doc("The maximum session timeout that a member of a classic group may request."),
    int("group.max.size", MAX_INT)
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum number of members of a classic group."),
    int("group.min.session.timeout.ms", "6000")
        .by("group coordinator")
        .doc("The minimum session timeout that a member of a classic group may request."),
    int("offset.metadata.max.bytes", "4096")
        .high()
        .by("offsets")
        .doc("The maximum size of the metadata that is committed with an offset."),
    int("offsets.commit.timeout.ms", "5000")
        .at_least(1)
        .high()
        .by("offsets")
        .doc("How long an offset commit waits for the replicas of the offsets topic."),
    int("offsets.load.buffer.size", "5242880").at_least(1).high().by("offsets").doc(
        "How many bytes are read at a time when a coordinator loads a partition of the offsets topic. The \
             active segment of an internal topic is rolled for compaction once it exceeds both this size and the \
             rest of its log.",
    ),
    long("offsets.retention.check.interval.ms", "600000")
        .at_least(1)
        .high()
        .by("offsets")
        .doc("The interval between checks for expired offsets."),
    int("offsets.retention.minutes", "10080").at_least(1).high().by("offsets").doc(
        "How many minutes offsets are kept after their group has become empty, or after their commit if the \
         client assigns partitions itself.",
    ),
    int("offsets.topic.compression.codec", "0")
        .high()
        .not_yet("compression of the offsets topic")
        .doc("The compression codec of the offsets topic, by id: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    int("offsets.topic.num.partitions", "50")
        .at_least(1)
        .high()
        .by("offsets")
        .doc("The number of partitions of the offsets topic when it is created. Later changes have no effect."),
    short("offsets.topic.replication.factor", "3")
        .at_least(1)
        .high()
        .by("offsets")
        .doc("The replication factor of the offsets topic. It is not created until there are that many brokers."),
    int("offsets.topic.segment.bytes", "104857600")
        .at_least(1)
        .high()
        .by("offsets")
        .doc("The segment size of the offsets topic. Small segments load faster."),
];
