//! Followers, in-sync replicas and the leaders of partitions.

use crate::key::{Key, Kind, boolean, int, long, unset};

pub(super) const BROKER: &[Key] = &[
    boolean("auto.leader.rebalance.enable", true)
        .high()
        .by("replication")
        .doc("Whether the controller moves leaderships back to the preferred replicas."),
    boolean("controlled.shutdown.enable", true)
        .by("shutdown")
        .doc("Whether a broker hands over its leaderships before it shuts down."),
    long("leader.imbalance.check.interval.seconds", "300")
        .at_least(1)
        .high()
        .by("replication")
        .doc("How often the controller checks for partitions that are not led by their preferred replica."),
    unset("num.replica.alter.log.dirs.threads", Kind::Int)
        .high()
        .no_effect("replicas are moved by the threads of their disks")
        .doc(
            "The number of threads that move replicas from one log directory to another. If unset, one for each \
             directory.",
        ),
    int("num.replica.fetchers", "1").at_least(1).high().cluster_wide().by("replication").doc(
        "The number of concurrent fetches from this broker to each leader that it follows. If unset, one, and under \
             load one for every two cores, from 2 to 8. \
             Replicas that catch up have fetches of their own: as many, or one if unset.",
    ),
    int("replica.fetch.backoff.ms", "1000")
        .at_least(0)
        .by("replication")
        .doc("How long a follower waits after a fetch of a partition failed. More than 200 ms counts as 200 ms."),
    int("replica.fetch.max.bytes", "1048576").at_least(0).by("replication").doc(
        "The maximum bytes per partition that a follower requests. A larger first batch is still returned. If \
             neither this nor replica.fetch.response.max.bytes is set, both grow with the distance to the leader.",
    ),
    int("replica.fetch.min.bytes", "1")
        .high()
        .by("replication")
        .doc("The minimum bytes that a follower's fetch waits for, up to replica.fetch.wait.max.ms."),
    int("replica.fetch.response.max.bytes", "10485760")
        .at_least(0)
        .by("replication")
        .doc("The maximum bytes that a follower requests in one fetch, across all partitions."),
    int("replica.fetch.wait.max.ms", "500").high().by("replication").doc(
        "How long a leader may hold a follower's fetch until there is enough to return. Keep it under \
         replica.lag.time.max.ms.",
    ),
    long("replica.high.watermark.checkpoint.interval.ms", "5000")
        .high()
        .by("commit-log recovery points")
        .doc("How often high watermarks are written to disk."),
    long("replica.lag.time.max.ms", "30000")
        .high()
        .by("replication")
        .doc("A follower that has not caught up with its leader for this long is removed from the ISR."),
    unset("replica.selector.class", Kind::String).by("fetching from followers").doc(
        "The class that selects the replica from which a consumer reads: unset for the leader, or \
             org.apache.kafka.common.replica.RackAwareReplicaSelector for a replica in the consumer's rack.",
    ),
    int("replica.socket.receive.buffer.bytes", "65536")
        .high()
        .no_effect("the operating system sizes the buffers of connections between nodes")
        .doc("The socket receive buffer size for a follower's connections."),
    int("replica.socket.timeout.ms", "30000")
        .high()
        .by("replication")
        .doc("The socket timeout for a follower's fetch. It must be at least replica.fetch.wait.max.ms."),
    boolean("unclean.leader.election.enable", false).high().cluster_wide().by("leader election").doc(
        "Whether a replica that is not in sync may lead a partition when no other is left, unless the topic \
             overrides it. Records can be lost.",
    ),
    long("unclean.leader.election.interval.ms", "300000")
        .at_least(1)
        .internal()
        .by("leader election")
        .doc("How often the controller checks for leaderless partitions that allow an unclean election."),
];
