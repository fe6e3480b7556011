//! Streams groups.

use super::{DISTINCT, DISTINCT_SOME, MAX_INT, NO_CLASS};
use crate::key::{Key, Kind, boolean, int, list, long, unset};

pub(super) const BROKER: &[Key] = &[
    long("group.streams.acceptable.recovery.lag", "10000")
        .at_least(0)
        .internal()
        .by("group coordinator")
        .doc("How far behind a member's copy of a state may be for the member to count as caught up."),
    int("group.streams.assignment.interval.ms", "1000")
        .at_least(0)
        .cluster_wide()
        .by("group coordinator")
        .doc("The minimum time between two assignments of a streams group."),
    boolean("group.streams.assignor.offload.enable", true)
        .cluster_wide()
        .internal()
        .no_effect("assignments are computed in the heartbeat that needs them")
        .doc("Whether assignments of streams groups are computed on a background thread."),
    list("group.streams.assignors", "sticky")
        .bounds(DISTINCT_SOME)
        .by("group coordinator")
        .doc("The assignors that the broker offers to streams groups; the first is the default."),
    int("group.streams.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("How often members of a streams group send heartbeats."),
    int("group.streams.initial.rebalance.delay.ms", "3000")
        .at_least(0)
        .by("group coordinator")
        .doc("How long an empty streams group waits for more members before its first assignment."),
    int("group.streams.max.assignment.interval.ms", "15000")
        .at_least(0)
        .by("group coordinator")
        .doc("The maximum that a group may set for streams.assignment.interval.ms."),
    int("group.streams.max.heartbeat.interval.ms", "15000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for streams.heartbeat.interval.ms."),
    int("group.streams.max.session.timeout.ms", "60000")
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum that a group may set for streams.session.timeout.ms."),
    int("group.streams.max.size", MAX_INT)
        .at_least(1)
        .by("group coordinator")
        .doc("The maximum number of members of a streams group."),
    int("group.streams.max.standby.replicas", "2")
        .at_least(0)
        .by("group coordinator")
        .doc("The maximum that a group may set for streams.num.standby.replicas."),
    int("group.streams.max.warmup.replicas", "20")
        .at_least(0)
        .internal()
        .by("group coordinator")
        .doc("The maximum that a group may set for streams.num.warmup.replicas."),
    int("group.streams.min.assignment.interval.ms", "0")
        .at_least(0)
        .by("group coordinator")
        .doc("The minimum that a group may set for streams.assignment.interval.ms."),
    int("group.streams.min.heartbeat.interval.ms", "5000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for streams.heartbeat.interval.ms."),
    int("group.streams.min.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("The minimum that a group may set for streams.session.timeout.ms."),
    int("group.streams.min.task.offset.interval.ms", "15000")
        .at_least(1)
        .internal()
        .by("group coordinator")
        .doc("The minimum that a group may set for streams.task.offset.interval.ms."),
    int("group.streams.num.standby.replicas", "0")
        .at_least(0)
        .by("group coordinator")
        .doc("How many standby copies of each state a streams group keeps."),
    int("group.streams.num.warmup.replicas", "2")
        .at_least(0)
        .internal()
        .by("group coordinator")
        .doc("How many tasks may be warming up on their next owner at a time. With 0, tasks move at once."),
    list("group.streams.rack.aware.assignment.tags", "")
        .bounds(DISTINCT)
        .low()
        .by("group coordinator")
        .doc("Client tags over whose values standby copies are spread."),
    int("group.streams.session.timeout.ms", "45000")
        .at_least(1)
        .by("group coordinator")
        .doc("A member of a streams group that sends no heartbeat for this long is removed."),
    int("group.streams.task.offset.interval.ms", "60000")
        .at_least(1)
        .internal()
        .by("group coordinator")
        .doc("How often members of a streams group report the offsets of their tasks."),
    unset("group.streams.topology.description.plugin.class", Kind::Class)
        .no_effect(NO_CLASS)
        .doc("A class that is handed the topologies of streams groups."),
];
