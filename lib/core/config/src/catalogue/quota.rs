//! The windows in which quotas are measured, and the throttles of replication that are set dynamically only.

use super::MAX_LONG;
use crate::key::{Key, Kind, int, long, unset};

pub(super) const BROKER: &[Key] = &[
    int("alter.log.dirs.replication.quota.window.num", "11")
        .at_least(1)
        .low()
        .no_effect("throttles enforce their rate continuously, without windows")
        .doc("The number of windows for measuring the moving of replicas between directories."),
    int("alter.log.dirs.replication.quota.window.size.seconds", "1")
        .at_least(1)
        .low()
        .no_effect("throttles enforce their rate continuously, without windows")
        .doc("The length of each of these windows."),
    unset("client.quota.callback.class", Kind::Class)
        .low()
        .by("quotas")
        .doc("The quota plug-in. Strimzi's io.strimzi.kafka.quotas.StaticQuotaCallback is built in; any other class is rejected."),
    int("controller.quota.window.num", "11")
        .at_least(1)
        .low()
        .by("quotas")
        .doc("The number of windows for measuring changes of topics."),
    int("controller.quota.window.size.seconds", "1")
        .at_least(1)
        .low()
        .by("quotas")
        .doc("The length of each of these windows."),
    int("quota.window.num", "11")
        .at_least(1)
        .low()
        .by("quotas")
        .doc("The number of windows for measuring clients' bytes and request times."),
    int("quota.window.size.seconds", "1").at_least(1).low().by("quotas").doc("The length of each of these windows."),
    int("replication.quota.window.num", "11")
        .at_least(1)
        .low()
        .no_effect("throttles enforce their rate continuously, without windows")
        .doc("The number of windows for measuring throttled replication."),
    int("replication.quota.window.size.seconds", "1")
        .at_least(1)
        .low()
        .no_effect("throttles enforce their rate continuously, without windows")
        .doc("The length of each of these windows."),
];

pub(super) const REPLICATION_QUOTA: &[Key] = &[
    long("follower.replication.throttled.rate", MAX_LONG)
        .at_least(0)
        .cluster_wide()
        .by("node throttle")
        .doc("The maximum bytes per second that throttled replicas on this broker fetch."),
    long("leader.replication.throttled.rate", MAX_LONG)
        .at_least(0)
        .cluster_wide()
        .by("node throttle")
        .doc("The maximum bytes per second that this broker sends to throttled replicas."),
    long("replica.alter.log.dirs.io.max.bytes.per.second", MAX_LONG)
        .at_least(0)
        .cluster_wide()
        .by("node throttle")
        .doc("The maximum bytes per second that moving replicas between directories may use."),
];
