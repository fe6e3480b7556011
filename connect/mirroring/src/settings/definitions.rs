//! The table of connector settings. Names and defaults are those of MirrorMaker 4.3, except that intervals are shorter,
//! and replication factors fit the cluster.

use super::migration::{FENCE, KAFKA_USERS, MIGRATION, REGISTRY_RATE, SOURCE_REGISTRY, TARGET_REGISTRY};
use super::{
    ACCEPT_MISSED, COPY_LATE, CUT_OVER, FAILBACK, IDENTICAL_OFFSETS, REVOKE_ACLS, SKIP_FOREIGN, START_FROM_GROUP,
};
use crate::kind::Kind;

/// One connector setting, as Connect's REST API describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Definition {
    /// The key.
    pub name: &'static str,
    /// The connectors that have the setting.
    pub kinds: &'static [Kind],
    /// Kafka's name of the type, such as `BOOLEAN`.
    pub value_type: &'static str,
    /// The value that applies if the key is absent.
    pub default: Option<&'static str>,
    /// A description for users.
    pub documentation: &'static str,
}

const ALL: &[Kind] = &Kind::ALL;
const COPYING: &[Kind] = &[Kind::Source, Kind::Checkpoint];
const SOURCE: &[Kind] = &[Kind::Source];
const CHECKPOINT: &[Kind] = &[Kind::Checkpoint];
const HEARTBEAT: &[Kind] = &[Kind::Heartbeat];

const EXCLUDED_CONFIGS: &str = "follower.replication.throttled.replicas, leader.replication.throttled.replicas, \
    message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, \
    message.timestamp.type, unclean.leader.election.enable, min.insync.replicas";

/// The settings of all three connectors.
pub const DEFINITIONS: &[Definition] = &[
    define("enabled", ALL, "BOOLEAN", Some("true"), "Whether the connector does anything."),
    define("source.cluster.alias", ALL, "STRING", Some("source"), "The name of the source cluster."),
    define("target.cluster.alias", ALL, "STRING", Some("target"), "The name of the target cluster."),
    define(
        "replication.policy.class",
        ALL,
        "CLASS",
        Some("org.apache.kafka.connect.mirror.DefaultReplicationPolicy"),
        "How topics are named on the target.",
    ),
    define(
        "replication.policy.separator",
        ALL,
        "STRING",
        Some("."),
        "The text between a cluster's alias and a topic's name.",
    ),
    define(
        "replication.policy.internal.topic.separator.enabled",
        ALL,
        "BOOLEAN",
        Some("true"),
        "Whether internal topics use the separator too.",
    ),
    define(
        "forwarding.admin.class",
        ALL,
        "CLASS",
        Some("org.apache.kafka.clients.admin.ForwardingAdmin"),
        "The admin client.",
    ),
    define("admin.timeout.ms", ALL, "LONG", Some("60000"), "How long one round of administrative requests may take."),
    define("topics", COPYING, "LIST", Some(".*"), "Regular expressions of the topics to mirror."),
    define(
        "topics.exclude",
        COPYING,
        "LIST",
        Some("mm2.*\\.internal, .*\\.replica, __.*"),
        "Regular expressions of topics to leave out.",
    ),
    define(
        "topic.filter.class",
        COPYING,
        "CLASS",
        Some("org.apache.kafka.connect.mirror.DefaultTopicFilter"),
        "The topic filter.",
    ),
    define(
        "offset-syncs.topic.location",
        COPYING,
        "STRING",
        Some("source"),
        "The cluster that has the offset syncs: source or target.",
    ),
    define(
        "emit.offset-syncs.enabled",
        COPYING,
        "BOOLEAN",
        Some("true"),
        "Whether the data for offset translation is written.",
    ),
    define(
        "offset-syncs.topic.replication.factor",
        SOURCE,
        "SHORT",
        Some("-1"),
        "The replication factor of the offset syncs.",
    ),
    define("replication.factor", SOURCE, "INT", Some("-1"), "The replication factor of new topics on the target."),
    define(
        "refresh.topics.enabled",
        SOURCE,
        "BOOLEAN",
        Some("true"),
        "Whether new topics and partitions are mirrored.",
    ),
    define("refresh.topics.interval.seconds", SOURCE, "LONG", Some("5"), "How often topics are listed."),
    define(
        "sync.topic.configs.enabled",
        SOURCE,
        "BOOLEAN",
        Some("true"),
        "Whether changes to topic configurations are mirrored.",
    ),
    define(
        "sync.topic.configs.interval.seconds",
        SOURCE,
        "LONG",
        Some("60"),
        "How often topic configurations are compared.",
    ),
    define(
        "config.properties.exclude",
        SOURCE,
        "LIST",
        Some(EXCLUDED_CONFIGS),
        "Regular expressions of topic configuration keys to leave out.",
    ),
    define(
        "config.property.filter.class",
        SOURCE,
        "CLASS",
        Some("org.apache.kafka.connect.mirror.DefaultConfigPropertyFilter"),
        "The topic configuration filter.",
    ),
    define(
        "use.defaults.from",
        SOURCE,
        "STRING",
        Some("target"),
        "Whose defaults mirrored topics have: source or target. If unset, no default keeps less than the source.",
    ),
    define("sync.topic.acls.enabled", SOURCE, "BOOLEAN", Some("true"), "Whether the ACLs of topics are mirrored."),
    define("sync.topic.acls.interval.seconds", SOURCE, "LONG", Some("10"), "How often ACLs are mirrored."),
    define(
        "heartbeats.replication.enabled",
        SOURCE,
        "BOOLEAN",
        Some("true"),
        "Whether heartbeats are mirrored regardless of the filter.",
    ),
    define(
        IDENTICAL_OFFSETS,
        COPYING,
        "BOOLEAN",
        Some("false"),
        "Whether records keep their offsets. The target must be an Ottla cluster.",
    ),
    define(
        CUT_OVER,
        SOURCE,
        "LIST",
        None,
        "Regular expressions of the topics whose identical copies are opened for producers once they are complete.",
    ),
    define(
        START_FROM_GROUP,
        SOURCE,
        "STRING",
        None,
        "A source group at whose offsets partitions without a stored offset start.",
    ),
    define(
        SKIP_FOREIGN,
        CHECKPOINT,
        "LIST",
        None,
        "Regular expressions of the topics in which groups may skip the records of other writers.",
    ),
    define(
        FAILBACK,
        COPYING,
        "STRING",
        None,
        "The alias of the cluster that applications fail back to. Both directions have the same value.",
    ),
    define(
        COPY_LATE,
        SOURCE,
        "LIST",
        None,
        "Regular expressions of the compacted topics whose records are copied even after newer ones.",
    ),
    define(REVOKE_ACLS, SOURCE, "BOOLEAN", Some("true"), "Whether revoked permissions leave the target."),
    define(
        ACCEPT_MISSED,
        SOURCE,
        "STRING",
        None,
        "The deleted records that copies may lack, as a failed task names them.",
    ),
    define(MIGRATION, SOURCE, "BOOLEAN", Some("false"), "Whether the whole cluster moves, while early clients wait."),
    define(FENCE, SOURCE, "BOOLEAN", Some("false"), "Whether a migration may lock clients out of the source."),
    define(KAFKA_USERS, SOURCE, "BOOLEAN", Some("false"), "Whether KafkaUsers own their permissions and quotas."),
    define(SOURCE_REGISTRY, SOURCE, "STRING", None, "The URL of the source's schema registry."),
    define("ottla.migration.source.registry.user.info", SOURCE, "PASSWORD", None, "The registry's user:password."),
    define("ottla.migration.source.registry.certificates", SOURCE, "STRING", None, "The registry's CAs, as PEM text."),
    define(REGISTRY_RATE, SOURCE, "INT", Some("20"), "The most requests per second to the source's registry."),
    define(TARGET_REGISTRY, SOURCE, "STRING", None, "The URL of the target's schema registry."),
    define("ottla.migration.target.registry.user.info", SOURCE, "PASSWORD", None, "The registry's user:password."),
    define("ottla.migration.target.registry.certificates", SOURCE, "STRING", None, "The registry's CAs, as PEM text."),
    define("groups", COPYING, "LIST", Some(".*"), "Regular expressions of the groups to translate or to migrate."),
    define(
        "groups.exclude",
        COPYING,
        "LIST",
        Some("console-consumer-.*, connect-.*, __.*"),
        "Regular expressions of groups to leave out. With identical offsets, the default lacks connect-.*.",
    ),
    define(
        "group.filter.class",
        CHECKPOINT,
        "CLASS",
        Some("org.apache.kafka.connect.mirror.DefaultGroupFilter"),
        "The group filter.",
    ),
    define("refresh.groups.enabled", CHECKPOINT, "BOOLEAN", Some("true"), "Whether new groups are translated."),
    define("refresh.groups.interval.seconds", CHECKPOINT, "LONG", Some("2"), "How often groups are listed."),
    define("emit.checkpoints.enabled", CHECKPOINT, "BOOLEAN", Some("true"), "Whether offsets are translated."),
    define("emit.checkpoints.interval.seconds", CHECKPOINT, "LONG", Some("1"), "How often offsets are translated."),
    define(
        "checkpoints.topic.replication.factor",
        CHECKPOINT,
        "SHORT",
        Some("-1"),
        "The replication factor of the checkpoints.",
    ),
    define(
        "sync.group.offsets.enabled",
        CHECKPOINT,
        "BOOLEAN",
        Some("false"),
        "Whether translated offsets are committed on the target.",
    ),
    define(
        "sync.group.offsets.interval.seconds",
        CHECKPOINT,
        "LONG",
        Some("1"),
        "How often translated offsets are committed.",
    ),
    define("emit.heartbeats.enabled", HEARTBEAT, "BOOLEAN", Some("true"), "Whether heartbeats are written."),
    define("emit.heartbeats.interval.seconds", HEARTBEAT, "LONG", Some("1"), "How often a heartbeat is written."),
    define(
        "heartbeats.topic.replication.factor",
        HEARTBEAT,
        "SHORT",
        Some("-1"),
        "The replication factor of the heartbeats.",
    ),
];

const fn define(
    name: &'static str,
    kinds: &'static [Kind],
    value_type: &'static str,
    default: Option<&'static str>,
    documentation: &'static str,
) -> Definition {
    Definition { name, kinds, value_type, default, documentation }
}
