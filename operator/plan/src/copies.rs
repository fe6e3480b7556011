//! Raises the replication factors of `__consumer_offsets` and `__transaction_state` after a cluster has grown. Brokers create these topics
//! with as many replicas as there are brokers at that time, and no resource describes them. Without this, all groups and transactions of a
//! cluster that began with one broker would still depend on that one.
//!
//! The configurations of the pools record how many copies there are, so brokers are asked only after a cluster has grown.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{NodeId, Timestamp};

use crate::access;
use crate::model::{Cluster, Pool};
use crate::names;
use crate::object::ObjectKind;
use crate::placement::Placement;
use crate::plan::Action;
use crate::question::{Assignments, Inquiry, Members, ObservedPartition};
use crate::removal::INTERVAL_MS;
use crate::world::{self, World};

/// A topic of coordinators.
struct Internal {
    name: &'static str,
    /// The key with the number of its replicas.
    factor: &'static str,
    /// The annotations that record that number; the first one that is present counts.
    records: &'static [&'static str],
}

const TOPICS: [Internal; 2] = [
    Internal {
        name: "__consumer_offsets",
        factor: "offsets.topic.replication.factor",
        records: &[names::OFFSETS_COPIES],
    },
    Internal {
        name: "__transaction_state",
        factor: "transaction.state.log.replication.factor",
        records: &[names::TRANSACTIONS_COPIES, names::OFFSETS_COPIES],
    },
];

/// How many copies there are, and what is done for more.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// The number of replicas that every partition is known to have.
    pub(crate) count: usize,
    /// The partitions that get more.
    pub(crate) action: Option<Action>,
    /// When to look again.
    pub(crate) again_at: Option<Timestamp>,
}

/// Decides which partitions get more replicas: for the offsets of groups, and for the state of transactions.
pub(crate) fn decide(cluster: &Cluster, inquiry: &Inquiry<'_>, now: Timestamp) -> [Copies; 2] {
    TOPICS.map(|topic| decide_for(&topic, cluster, inquiry, now))
}

fn decide_for(topic: &Internal, cluster: &Cluster, inquiry: &Inquiry<'_>, now: Timestamp) -> Copies {
    let pools: Vec<&Pool> = cluster.pools.iter().filter(|pool| pool.is_broker).collect();
    let brokers: usize = pools.iter().map(|pool| pool.wanted).sum();
    let factor = cluster.config.get(topic.factor).and_then(|factor| factor.trim().parse().ok()).unwrap_or(brokers);
    let wanted = brokers.min(factor);
    let count = recorded(topic, cluster, &pools, wanted, inquiry.world);
    let known = Copies { count, ..Copies::default() };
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
        (Some(Err(_)), _) | (_, Some(Err(_))) => return Copies { again_at, ..known },
        _ => return known,
    };
    let Assignments { partitions, moving } = assignments;
    let own: Vec<&ObservedPartition> = partitions.iter().filter(|partition| partition.topic() == topic.name).collect();
    if own.is_empty() {
        // A broker that was started before the cluster grew may still make it with few.
        return known;
    }
    if own.iter().all(|partition| wanted <= partition.replicas.len() && !moving.contains(&partition.name)) {
        return Copies { count: wanted, ..known };
    }
    let staying: BTreeSet<NodeId> = nodes.clone().map(|node| node.id).collect();
    let partitions = spread(&own, assignments, members, &staying, wanted);
    let pod = nodes.map(|node| node.pod.clone()).next().filter(|_| !partitions.is_empty());
    Copies { action: pod.map(|pod| Action::Replicate { pod, access, partitions }), again_at, ..known }
}

/// Returns the lowest number that the pools record. In a cluster that is only being founded, a new pool needs no record: the topic
/// will be made with `wanted` replicas.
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
    pools.iter().map(record).min().unwrap_or(0).clamp(1, wanted.max(1))
}

/// Chooses brokers for the missing replicas, and spreads the preferred leaders: so far all may be on the first broker.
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
        let is_short = partition.replicas.len() < wanted && !moving.contains(&partition.name);
        let leader = match is_short.then(|| placement.resize(&partition.replicas, wanted)).flatten() {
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
