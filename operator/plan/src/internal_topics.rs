//! Adjusts the replicas of `__consumer_offsets` and `__transaction_state` after the cluster has changed size. Brokers
//! create these topics for the size at which they were started, and no resource describes them.
//!
//! After a scale-up the topics get more replicas; otherwise all groups and transactions of a cluster that began with
//! one broker would still depend on that broker. A topic that does not exist yet is created here: a running broker
//! would give it too few replicas, or too many after a scale-down, and restarting it to update its settings would erase
//! ephemeral storage.
//!
//! Replicas that a forced scale-down left on removed brokers are dropped or replaced.
//! `min.insync.replicas` is adjusted once the replicas are in place.
//!
//! The pools' ConfigMaps record the replica count that was last checked, so brokers are asked only after a change.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::catalogue;
use ottla_vocabulary::{NodeId, Timestamp};

use crate::access::{self, Access};
use crate::model::{Cluster, Pool};
use crate::names;
use crate::object::ObjectKind;
use crate::placement::Placement;
use crate::plan::{Action, Scope};
use crate::question::{Assignments, Inquiry, Members, ObservedPartition};
use crate::removal::INTERVAL_MS;
use crate::world::{self, World};

/// The topic setting for the number of replicas that must have a record before it is acknowledged.
const IN_SYNC_MIN: &str = "min.insync.replicas";

/// An internal topic, as brokers create it (see `auto_create` in the crate `api`).
struct Internal {
    name: &'static str,
    /// The broker key for its replication factor.
    factor: &'static str,
    /// The broker key for its partition count.
    partitions: &'static str,
    /// Its settings that are the same in every cluster.
    fixed: &'static [(&'static str, &'static str)],
    /// Its other settings, each with the broker key that provides the value.
    configured: &'static [(&'static str, &'static str)],
    /// The annotations that record the replica count. The first one present is used.
    records: &'static [&'static str],
}

const TOPICS: [Internal; 2] = [
    Internal {
        name: "__consumer_offsets",
        factor: "offsets.topic.replication.factor",
        partitions: "offsets.topic.num.partitions",
        fixed: &[("cleanup.policy", "compact"), ("compression.type", "producer")],
        configured: &[("segment.bytes", "offsets.topic.segment.bytes")],
        records: &[names::OFFSETS_COPIES],
    },
    Internal {
        name: "__transaction_state",
        factor: "transaction.state.log.replication.factor",
        partitions: "transaction.state.log.num.partitions",
        fixed: &[
            ("cleanup.policy", "compact"),
            ("compression.type", "uncompressed"),
            ("unclean.leader.election.enable", "false"),
        ],
        configured: &[
            ("segment.bytes", "transaction.state.log.segment.bytes"),
            (IN_SYNC_MIN, "transaction.state.log.min.isr"),
        ],
        records: &[names::TRANSACTIONS_COPIES, names::OFFSETS_COPIES],
    },
];

/// The replica count of an internal topic, and the next step towards the wanted count.
#[derive(Debug, Default)]
pub(crate) struct ReplicaCount {
    /// The number of replicas that every partition is known to have; 0 until the topic was checked after a scale-down.
    pub(crate) count: usize,
    /// The next step for the topic.
    pub(crate) action: Option<Action>,
    /// When to plan again.
    pub(crate) again_at: Option<Timestamp>,
}

/// Decides the next step for `__consumer_offsets` and for `__transaction_state`.
pub(crate) fn decide(cluster: &Cluster, inquiry: &Inquiry<'_>, now: Timestamp) -> [ReplicaCount; 2] {
    TOPICS.map(|topic| decide_for(&topic, cluster, inquiry, now))
}

fn decide_for(topic: &Internal, cluster: &Cluster, inquiry: &Inquiry<'_>, now: Timestamp) -> ReplicaCount {
    let pools: Vec<&Pool> = cluster.pools.iter().filter(|pool| pool.is_broker).collect();
    let brokers: usize = pools.iter().map(|pool| pool.wanted).sum();
    let factor = cluster.config.get(topic.factor).and_then(|factor| factor.trim().parse().ok()).unwrap_or(brokers);
    let wanted = brokers.min(factor);
    let count = recorded(topic, cluster, &pools, wanted, inquiry.world);
    let known = ReplicaCount { count, ..ReplicaCount::default() };
    let nodes = pools.iter().flat_map(|pool| &pool.nodes[..pool.wanted]);
    let is_ready = |pod: &str| inquiry.world.named(ObjectKind::Pod, pod).is_some_and(world::is_ready);
    let is_leaving = pools.iter().any(|pool| pool.wanted < pool.nodes.len());
    if count == wanted || is_leaving || !nodes.clone().all(|node| is_ready(&node.pod)) {
        return known;
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let again_at = Some(Timestamp(now.0 + INTERVAL_MS));
    let (assignments, members) = match (inquiry.assignments(access.clone()), inquiry.members(access.clone())) {
        (Some(Ok(assignments)), Some(Ok(members))) => (assignments, members),
        (Some(Err(_)), _) | (_, Some(Err(_))) => return ReplicaCount { again_at, ..known },
        _ => return known,
    };
    let Assignments { partitions, moving } = assignments;
    let own: Vec<&ObservedPartition> = partitions.iter().filter(|partition| partition.topic() == topic.name).collect();
    let staying: BTreeSet<NodeId> = nodes.clone().map(|node| node.id).collect();
    let Some(pod) = nodes.map(|node| node.pod.clone()).next() else { return known };
    let has_arrived = |partition: &&ObservedPartition| {
        let kept = replicas_to_keep(partition, members, &staying).len();
        wanted <= kept && kept == partition.replicas.len() && !moving.contains(&partition.name)
    };
    let action = if own.is_empty() {
        // The controller would also put replicas on the brokers of a deleted pool.
        let up = members.brokers.iter().filter(|broker| !broker.is_fenced).count();
        (cluster.departing.is_empty() && wanted <= up).then(|| create(topic, cluster, wanted, pod, access)).flatten()
    } else if own.iter().all(has_arrived) {
        let Some(minimum) = new_minimum(topic, cluster, own[0]) else { return ReplicaCount { count: wanted, ..known } };
        let settings = [(IN_SYNC_MIN.to_owned(), Some(minimum.to_string()))].into();
        Some(Action::Configure { pod, access, scope: Scope::Topic(topic.name), settings })
    } else {
        let partitions = spread(&own, assignments, members, &staying, wanted);
        (!partitions.is_empty()).then_some(Action::Replicate { pod, access, partitions })
    };
    ReplicaCount { action, again_at, ..known }
}

/// Returns a partition's replicas without those on removed brokers. If only removed brokers were in sync, there is
/// nothing to copy from, and all replicas stay.
fn replicas_to_keep(partition: &ObservedPartition, members: &Members, staying: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let exists = |id: &NodeId| staying.contains(id) || members.brokers.iter().any(|broker| broker.id == *id);
    let has_source = partition.in_sync.iter().any(exists);
    partition.replicas.iter().copied().filter(|id| !has_source || exists(id)).collect()
}

/// Creates the topic as a freshly started broker would.
fn create(topic: &Internal, cluster: &Cluster, replicas: usize, pod: String, access: Access) -> Option<Action> {
    let configured = topic.configured.iter().filter_map(|(name, key)| Some((*name, setting(cluster, key)?)));
    let config = topic.fixed.iter().copied().chain(configured);
    let config = config.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let partitions = setting(cluster, topic.partitions)?.parse().ok()?;
    Some(Action::CreateTopic { pod, access, name: topic.name, partitions, replicas, config })
}

/// Returns the new `min.insync.replicas` of a topic, if it must change. A higher value was set on purpose, and stays as
/// long as it leaves a replica to spare.
fn new_minimum(topic: &Internal, cluster: &Cluster, partition: &ObservedPartition) -> Option<usize> {
    let (_, key) = topic.configured.iter().find(|(name, _)| *name == IN_SYNC_MIN)?;
    let (wanted, present) = (setting(cluster, key)?.parse().ok()?, partition.in_sync_min);
    (present < wanted || (wanted < present && partition.replicas.len() <= present)).then_some(wanted)
}

/// Returns the value that brokers have for a key after their next start.
fn setting<'a>(cluster: &'a Cluster, key: &str) -> Option<&'a str> {
    cluster.config.get(key).map(|value| value.trim()).or_else(|| catalogue::broker_key(key)?.default.text())
}

/// Returns the lowest count that the pools record, or 0 if the cluster has shrunk since. While a cluster is being
/// founded, a new pool needs no record: the topic will be created with `wanted` replicas.
fn recorded(topic: &Internal, cluster: &Cluster, pools: &[&Pool], wanted: usize, world: &World) -> usize {
    let record = |pool: &&Pool| {
        let config = world.named(ObjectKind::ConfigMap, &names::pool_config(&cluster.name, &pool.name));
        match config {
            None if cluster.founding.is_allowed => wanted,
            None => 1,
            Some(config) => {
                let record = topic.records.iter().find_map(|record| world::annotation(config, record));
                record.and_then(|count| count.parse().ok()).unwrap_or(1)
            }
        }
    };
    pools.iter().map(record).map(|count| if count <= wanted { count } else { 0 }).min().unwrap_or(0)
}

/// Chooses brokers for the missing replicas. Also spreads the preferred leaders, which may all be on the first broker
/// so far.
fn spread(
    own: &[&ObservedPartition],
    Assignments { partitions: all, moving }: &Assignments,
    members: &Members,
    staying: &BTreeSet<NodeId>,
    wanted: usize,
) -> BTreeMap<String, Vec<NodeId>> {
    let brokers = members.brokers.iter().filter(|broker| staying.contains(&broker.id));
    let mut placement = Placement::new(brokers, all.iter().flat_map(|partition| &partition.replicas));
    let mut led: BTreeMap<NodeId, usize> = BTreeMap::new();
    let mut targets = BTreeMap::new();
    for partition in own {
        let kept = replicas_to_keep(partition, members, staying);
        let is_short = kept.len() < wanted.max(partition.replicas.len()) && !moving.contains(&partition.name);
        let leader = match is_short.then(|| placement.resize(&kept, wanted.max(kept.len()))).flatten() {
            Some(mut replicas) => {
                replicas.sort_by_key(|replica| led.get(replica).copied().unwrap_or(0));
                let leader = replicas.first().copied();
                targets.insert(partition.name.clone(), replicas);
                leader
            }
            None => partition.replicas.first().copied(),
        };
        if let Some(leader) = leader {
            *led.entry(leader).or_default() += 1;
        }
    }
    targets
}
