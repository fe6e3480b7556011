//! A node's identity, the creation and deletion of topics, and request handling.

use super::{DISTINCT, MAX_LONG, NO_CLASS};
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, int, list, long, required, unset};

pub(super) const BROKER: &[Key] = &[
    unset("alter.config.policy.class.name", Kind::Class)
        .low()
        .no_effect(NO_CLASS)
        .doc("A Java class that may reject changes to the configuration of a topic or broker."),
    boolean("auto.create.topics.enable", true).high().by("automatic topic creation").doc(
        "Whether a topic is created when a client requests it by name and it does not exist. Consumers must \
             also opt in; producers always do.",
    ),
    int("background.threads", "10")
        .at_least(1)
        .high()
        .cluster_wide()
        .no_effect("background work runs on the same threads as requests")
        .doc("The number of threads that do background work such as deleting files."),
    int("broker.id", "-1")
        .high()
        .by("node identity")
        .doc("The old name of node.id. If both are set they must be equal."),
    unset("broker.rack", Kind::String).by("broker registration").doc(
        "The failure domain of this broker, such as a zone. The replicas of a partition are spread across \
             racks.",
    ),
    list("config.providers", "")
        .bounds(DISTINCT)
        .low()
        .cluster_wide()
        .by("placeholders in the file, when a node starts")
        .doc("Names of providers that replace placeholders such as ${env:NAME} in other values."),
    unset("create.topic.policy.class.name", Kind::Class).low().no_effect(NO_CLASS).doc(
        "A Java class that may reject the creation of a topic. The keys `ottla.topic.policy.*` are built-in rules.",
    ),
    int("default.replication.factor", "1")
        .by("topic creation")
        .doc("The replication factor of a topic that is created without one. If unset, the topic gets up to three replicas, and \
             with three a `min.insync.replicas` of 2."),
    int("delete.records.purgatory.purge.interval.requests", "1")
        .no_effect("completed requests are removed immediately, so there is nothing to purge")
        .doc("The number of requests after which completed DeleteRecords requests are purged from the purgatory."),
    boolean("delete.topic.enable", true)
        .high()
        .by("topic deletion")
        .doc("Whether topics can be deleted. If not, DeleteTopics is refused."),
    int("fetch.max.bytes", "57671680").at_least(1_024).by("fetch").doc(
        "The maximum bytes of records that one fetch returns, regardless of what the client requests. A \
             larger first batch is still returned.",
    ),
    int("fetch.purgatory.purge.interval.requests", "1000")
        .no_effect("completed requests are removed immediately, so there is nothing to purge")
        .doc("The number of requests after which completed fetches are purged from the purgatory."),
    int("max.incremental.fetch.session.cache.slots", "1000")
        .at_least(0)
        .by("fetch sessions")
        .doc("The maximum number of incremental fetch sessions on this broker. Other clients send full fetches."),
    int("max.request.partition.size.limit", "2000")
        .at_least(1)
        .by("DescribeTopicPartitions")
        .doc("The maximum number of partitions in one page of DescribeTopicPartitions."),
    required("node.id", Kind::Int)
        .at_least(0)
        .high()
        .by("node identity")
        .doc("The id of this node in its cluster. Brokers and controllers share one range of ids."),
    int("num.io.threads", "8")
        .at_least(1)
        .high()
        .cluster_wide()
        .no_effect("requests are served by one thread per core")
        .doc("The number of threads that process requests, including disk I/O."),
    int("num.partitions", "1")
        .at_least(1)
        .by("topic creation")
        .doc("The number of partitions of a topic that is created without one."),
    required("process.roles", Kind::List)
        .bounds(Bounds::Distinct { entries: &["broker", "controller"], empty: false, null: false })
        .high()
        .by("node identity")
        .doc("The roles of this process: broker, controller, or both."),
    int("producer.purgatory.purge.interval.requests", "1000")
        .no_effect("completed requests are removed immediately, so there is nothing to purge")
        .doc("The number of requests after which completed produce requests are purged from the purgatory."),
    int("request.timeout.ms", "30000")
        .high()
        .by("requests between nodes")
        .doc("How long this node waits for another node's response before it retries or gives up."),
    long("server.max.startup.time.ms", MAX_LONG)
        .at_least(0)
        .internal()
        .no_effect("startup has no overall time limit")
        .doc("How long startup may take before the process gives up."),
    boolean("unstable.api.versions.enable", false)
        .high()
        .internal()
        .no_effect("no unstable API versions are implemented")
        .doc("Whether API versions that are still in development are offered."),
    boolean("unstable.feature.versions.enable", false)
        .high()
        .internal()
        .no_effect("no unstable feature versions are implemented")
        .doc("Whether feature versions that are still in development can be finalized."),
];
