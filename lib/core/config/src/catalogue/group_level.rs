//! The keys that a group can override.

use super::DISTINCT;
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, int, list, long, string, unset};

pub(super) const GROUP: &[Key] = &[
    int("consumer.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .falls_back_to(&["group.consumer.assignment.interval.ms"])
        .by("group coordinator")
        .doc("The minimum time between two assignments of this consumer group."),
    boolean("consumer.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.consumer.assignor.offload.enable"])
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of this consumer group are computed on a background thread."),
    int("consumer.heartbeat.interval.ms", "5000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.consumer.heartbeat.interval.ms"])
        .by("group coordinator")
        .doc(
            "How often members of this consumer group send heartbeats. The interval is shorter during a \
             rebalance.",
        ),
    int("consumer.session.timeout.ms", "45000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.consumer.session.timeout.ms"])
        .by("group coordinator")
        .doc("A member of this consumer group that sends no heartbeat for this long is removed."),
    boolean("errors.deadletterqueue.copy.record.enable", false)
        .cluster_wide()
        .by("queues")
        .doc("Whether the key and the value of a failed record are copied to the dead letter topic."),
    string("errors.deadletterqueue.topic.name", "")
        .cluster_wide()
        .by("queues")
        .doc("The topic for records that this share group failed to process; none if empty."),
    int("share.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .falls_back_to(&["group.share.assignment.interval.ms"])
        .by("group coordinator")
        .doc("The minimum time between two assignments of this share group."),
    boolean("share.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.share.assignor.offload.enable"])
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of this share group are computed on a background thread."),
    string("share.auto.offset.reset", "latest")
        .bounds(Bounds::ShareStart)
        .cluster_wide()
        .by("queues")
        .doc("Where this share group begins to read a partition: latest, earliest, or a duration back in time."),
    int("share.delivery.count.limit", "5")
        .at_least(2)
        .cluster_wide()
        .falls_back_to(&["group.share.delivery.count.limit"])
        .by("queues")
        .doc("How many times a record is delivered to this share group before it counts as failed."),
    int("share.heartbeat.interval.ms", "5000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.share.heartbeat.interval.ms"])
        .by("group coordinator")
        .doc("How often members of this share group send heartbeats."),
    string("share.isolation.level", "read_uncommitted")
        .one_of(&["read_committed", "read_uncommitted"])
        .cluster_wide()
        .by("queues")
        .doc("Whether records of open and aborted transactions are delivered to this share group."),
    int("share.partition.max.record.locks", "2000")
        .at_least(100)
        .cluster_wide()
        .falls_back_to(&["group.share.partition.max.record.locks"])
        .by("queues")
        .doc("How many records of a partition may be in flight to this share group at a time."),
    int("share.record.lock.duration.ms", "30000")
        .at_least(1_000)
        .cluster_wide()
        .falls_back_to(&["group.share.record.lock.duration.ms"])
        .by("queues")
        .doc(
            "How long a delivered record stays locked against other members of this share group before it is \
             delivered again.",
        ),
    boolean("share.renew.acknowledge.enable", true)
        .cluster_wide()
        .by("queues")
        .doc("Whether members may renew their lock on a record."),
    int("share.session.timeout.ms", "45000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.share.session.timeout.ms"])
        .by("group coordinator")
        .doc("A member of this share group that sends no heartbeat for this long is removed."),
    long("streams.acceptable.recovery.lag", "10000")
        .at_least(0)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.streams.acceptable.recovery.lag"])
        .by("group coordinator")
        .doc("How far behind a member's copy of a state may be for the member to count as caught up."),
    int("streams.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .falls_back_to(&["group.streams.assignment.interval.ms"])
        .by("group coordinator")
        .doc("The minimum time between two assignments of this streams group."),
    unset("streams.assignor.name", Kind::String)
        .cluster_wide()
        .falls_back_to(&["group.streams.assignors"])
        .by("group coordinator")
        .doc("The assignor of this streams group; the broker's first if unset."),
    boolean("streams.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.streams.assignor.offload.enable"])
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of this streams group are computed on a background thread."),
    int("streams.heartbeat.interval.ms", "5000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.streams.heartbeat.interval.ms"])
        .by("group coordinator")
        .doc("How often members of this streams group send heartbeats."),
    int("streams.initial.rebalance.delay.ms", "3000")
        .at_least(0)
        .cluster_wide()
        .falls_back_to(&["group.streams.initial.rebalance.delay.ms"])
        .by("group coordinator")
        .doc("How long this streams group waits, when empty, for more members before its first assignment."),
    int("streams.num.standby.replicas", "0")
        .at_least(0)
        .cluster_wide()
        .falls_back_to(&["group.streams.num.standby.replicas"])
        .by("group coordinator")
        .doc("How many standby copies of each state this streams group keeps."),
    int("streams.num.warmup.replicas", "2")
        .at_least(0)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.streams.num.warmup.replicas"])
        .by("group coordinator")
        .doc("How many tasks may be warming up on their next owner at a time. With 0, tasks move at once."),
    list("streams.rack.aware.assignment.tags", "")
        .bounds(DISTINCT)
        .low()
        .cluster_wide()
        .falls_back_to(&["group.streams.rack.aware.assignment.tags"])
        .by("group coordinator")
        .doc("Client tags over whose values standby copies are spread."),
    int("streams.session.timeout.ms", "45000")
        .at_least(1)
        .cluster_wide()
        .falls_back_to(&["group.streams.session.timeout.ms"])
        .by("group coordinator")
        .doc("A member of this streams group that sends no heartbeat for this long is removed."),
    int("streams.task.offset.interval.ms", "60000")
        .at_least(1)
        .cluster_wide()
        .internal()
        .falls_back_to(&["group.streams.task.offset.interval.ms"])
        .by("group coordinator")
        .doc("How often members of this streams group report the offsets of their tasks."),
];
