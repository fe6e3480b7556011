//! Adjusts the replicas of the coordinators' three internal topics, and of the audit trail, after the cluster has changed size.
//! Brokers create these topics for the size at which they were started, and no resource describes them.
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

use ottla_balance::{Broker, BrokerState, Mode, Move, Partition, Request};
use ottla_config::catalogue;
use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::{NodeId, Timestamp, TopicName, TopicPartition};

use crate::access::{self, Access};
use crate::model::{Nodes, Pool, Spec};
use crate::plan::{Action, Scope};
use crate::question::{Assignments, Inquiry, Members, ObservedPartition};
use crate::rules::removal::INTERVAL_MS;
use crate::rules::roll::RECOVERY_MS;
use crate::rules::{Pass, Steps, reconfigure};
use crate::world::World;

/// The topic setting for the number of replicas that must have a record before it is acknowledged.
const IN_SYNC_MIN: &str = "min.insync.replicas";

/// The most partitions of an internal topic that are copied at once. They are small, and groups depend on one broker until
/// all of them are done.
const MOVING_MAX: usize = 50;

/// An internal topic, as brokers create it (see `auto_create` in the crate `api`).
struct Internal {
    name: &'static str,
    /// The broker key for its replication factor.
    factor: &'static str,
    /// The broker key for its partition count, or `None` if only brokers may create it.
    partitions: Option<&'static str>,
    /// Its settings that are the same in every cluster.
    fixed: &'static [(&'static str, &'static str)],
    /// Its other settings, each with the broker key that provides the value.
    configured: &'static [(&'static str, &'static str)],
    /// The annotations that record the replica count. The first one present is used.
    records: &'static [&'static str],
}

const TOPICS: [Internal; 3] = [
    Internal {
        name: "__consumer_offsets",
        factor: "offsets.topic.replication.factor",
        partitions: Some("offsets.topic.num.partitions"),
        fixed: &[("cleanup.policy", "compact"), ("compression.type", "producer")],
        configured: &[("segment.bytes", "offsets.topic.segment.bytes")],
        records: &[names::OFFSETS_COPIES],
    },
    Internal {
        name: "__transaction_state",
        factor: "transaction.state.log.replication.factor",
        partitions: Some("transaction.state.log.num.partitions"),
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
    Internal {
        name: "__share_group_state",
        factor: "share.coordinator.state.topic.replication.factor",
        partitions: Some("share.coordinator.state.topic.num.partitions"),
        fixed: &[
            ("cleanup.policy", "delete"),
            ("compression.type", "producer"),
            ("retention.bytes", "-1"),
            ("retention.ms", "-1"),
        ],
        configured: &[
            ("segment.bytes", "share.coordinator.state.topic.segment.bytes"),
            (IN_SYNC_MIN, "share.coordinator.state.topic.min.isr"),
        ],
        records: &[names::SHARE_COPIES, names::OFFSETS_COPIES],
    },
];

/// The audit trail has as many replicas as the groups' offsets, and shares their record.
const AUDIT: Internal = Internal {
    name: ottla_audit::TOPIC,
    factor: "offsets.topic.replication.factor",
    partitions: None,
    fixed: &[],
    configured: &[],
    records: &[names::OFFSETS_COPIES],
};

/// Decides the next step for `__consumer_offsets`, `__transaction_state` and `__share_group_state`. Also returns the
/// number of replicas that every partition of each is known to have, which is 0 until it was checked after a
/// scale-down.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes) -> ([usize; 3], Steps) {
    let decided = TOPICS.map(|topic| decide_for(&topic, spec, nodes, pass.inquiry, pass.now));
    let [offsets, transactions, share] = decided.each_ref().map(|(count, _)| *count);
    let (audit, of_audit) = decide_for(&AUDIT, spec, nodes, pass.inquiry, pass.now);
    let steps = decided.into_iter().map(|(_, steps)| steps).chain([of_audit]).collect();
    ([offsets.min(audit), transactions, share], steps)
}

/// Returns whether restarts wait for the changes to these topics, whose new replicas keep groups available during a restart.
/// Changes begin when all brokers are ready. One that is still due minutes later is being rejected, and a restart may cure that.
pub(crate) fn precede_restarts(nodes: &Nodes, world: &World, now: Timestamp) -> bool {
    let mut pods = nodes.brokers().filter_map(|node| world.pod(&node.pod));
    pods.any(|pod| now.0 < pod.ready_since().0 + RECOVERY_MS)
}

fn decide_for(topic: &Internal, spec: &Spec, nodes: &Nodes, inquiry: &Inquiry<'_>, now: Timestamp) -> (usize, Steps) {
    let pools: Vec<&Pool> = nodes.pools.iter().filter(|pool| pool.is_broker).collect();
    let brokers = nodes.staying_brokers().count();
    let factor = spec.draft.config.get(topic.factor).and_then(|factor| factor.trim().parse().ok()).unwrap_or(brokers);
    let wanted = brokers.min(factor);
    let count = recorded(topic, spec, &pools, wanted, inquiry.world);
    let known = (count, Steps::default());
    let is_open = |pool: &&Pool| {
        // The controller rejects a move to a cordoned broker.
        let takes = |pod: Pod<'_>| pod.is_ready() && !reconfigure::may_be_cordoned(spec, pool, pod, inquiry.world);
        pool.nodes.iter().all(|node| inquiry.world.pod(&node.pod).is_some_and(takes))
    };
    let is_leaving = pools.iter().any(|pool| pool.wanted < pool.nodes.len())
        || nodes.pools.iter().any(|pool| pool.drops_broker_role);
    if count == wanted || is_leaving || !pools.iter().all(is_open) {
        return known;
    }
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    let again_at = Some(Timestamp(now.0 + INTERVAL_MS));
    let (assignments, members) = match (inquiry.assignments(access.clone()), inquiry.members(access.clone())) {
        (Some(Ok(assignments)), Some(Ok(members))) => (assignments, members),
        (Some(Err(_)), _) | (_, Some(Err(_))) => return (count, Steps { again_at, ..Steps::default() }),
        _ => return known,
    };
    let Assignments { partitions, moving, .. } = assignments;
    let own: Vec<&ObservedPartition> = partitions.iter().filter(|partition| partition.topic() == topic.name).collect();
    if own.is_empty() && topic.partitions.is_none() {
        return (wanted, Steps::default());
    }
    let staying: BTreeSet<NodeId> = nodes.staying_brokers().map(|node| node.id).collect();
    let Some(pod) = nodes.staying_brokers().map(|node| node.pod.clone()).next() else { return known };
    let has_arrived = |partition: &&ObservedPartition| {
        let kept = replicas_to_keep(partition, members, &staying).len();
        wanted <= kept && kept == partition.replicas.len() && !moving.contains(&partition.name)
    };
    let action = if own.is_empty() {
        // The controller would also put replicas on the brokers of a deleted pool.
        let up = members.brokers.iter().filter(|broker| !broker.is_fenced).count();
        (nodes.departing.is_empty() && wanted <= up).then(|| create(topic, spec, wanted, pod, access)).flatten()
    } else if own.iter().all(has_arrived) {
        let Some(minimum) = new_minimum(topic, spec, own[0]) else { return (wanted, Steps::default()) };
        let settings = [(IN_SYNC_MIN.to_owned(), Some(minimum.to_string()))].into();
        Some(Action::Configure { pod, access, scope: Scope::Topic(topic.name), settings })
    } else {
        let partitions = {
            let settled = own.iter().filter(|partition| !moving.contains(&partition.name));
            let kept = settled.map(|partition| replicas_to_keep(partition, members, &staying).len());
            resize(topic.name, kept.fold(wanted, usize::max), assignments, members, &staying).unwrap_or_default()
        };
        (!partitions.is_empty()).then_some(Action::Replicate { pod, access, partitions })
    };
    (count, Steps { again_at, ..Steps::of(action) })
}

/// Returns a partition's replicas without those on removed brokers. If only removed brokers were in sync, there is
/// nothing to copy from, and all replicas stay.
fn replicas_to_keep(partition: &ObservedPartition, members: &Members, staying: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let exists = |id: &NodeId| staying.contains(id) || members.brokers.iter().any(|broker| broker.id == *id);
    let has_source = partition.in_sync.iter().any(exists);
    partition.replicas.iter().copied().filter(|id| !has_source || exists(id)).collect()
}

/// Creates the topic as a freshly started broker would.
fn create(topic: &Internal, spec: &Spec, replicas: usize, pod: String, access: Access) -> Option<Action> {
    let configured = topic.configured.iter().filter_map(|(name, key)| Some((*name, setting(spec, key)?)));
    let config = topic.fixed.iter().copied().chain(configured);
    let config = config.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let partitions = setting(spec, topic.partitions?)?.parse().ok()?;
    Some(Action::CreateTopic { pod, access, name: topic.name, partitions, replicas, config })
}

/// Returns the new `min.insync.replicas` of a topic, if it must change. A higher value was set on purpose, and stays as
/// long as it leaves a replica to spare.
fn new_minimum(topic: &Internal, spec: &Spec, partition: &ObservedPartition) -> Option<usize> {
    let (_, key) = topic.configured.iter().find(|(name, _)| *name == IN_SYNC_MIN)?;
    let (wanted, present) = (setting(spec, key)?.parse().ok()?, partition.in_sync_min);
    (present < wanted || (wanted < present && partition.replicas.len() <= present)).then_some(wanted)
}

/// Returns the value that brokers have for a key after their next start.
fn setting<'a>(spec: &'a Spec, key: &str) -> Option<&'a str> {
    spec.draft.config.get(key).map(|value| value.trim()).or_else(|| catalogue::broker_key(key)?.default.text())
}

/// Returns the lowest count that the pools record, or 0 if the cluster has shrunk since. While a cluster is being
/// founded, a new pool needs no record: the topic will be created with `wanted` replicas.
fn recorded(topic: &Internal, spec: &Spec, pools: &[&Pool], wanted: usize, world: &World) -> usize {
    let record = |pool: &&Pool| {
        let config = world.pool_config(&spec.name, &pool.name);
        match config {
            None if spec.founding.is_due() => wanted,
            None => 1,
            Some(config) => {
                let record = topic.records.iter().find_map(|record| config.annotation(record));
                record.and_then(|count| count.parse().ok()).unwrap_or(1)
            }
        }
    };
    pools.iter().map(record).map(|count| if count <= wanted { count } else { 0 }).min().unwrap_or(0)
}

/// Returns the new replicas of the next partitions of a topic. Also spreads their preferred leaders, which may all be on the
/// first broker so far.
fn resize(
    topic: &str,
    factor: usize,
    Assignments { partitions, moving, .. }: &Assignments,
    members: &Members,
    staying: &BTreeSet<NodeId>,
) -> Option<BTreeMap<String, Vec<NodeId>>> {
    let brokers = members.brokers.iter().map(|broker| {
        let state = if staying.contains(&broker.id) { BrokerState::Active } else { BrokerState::Leaving };
        Broker { rack: broker.rack.clone(), is_fenced: broker.is_fenced, state, ..Broker::new(broker.id) }
    });
    // Other topics are left out, so that the coordinators are spread evenly.
    let (busy, settled): (Vec<_>, Vec<_>) =
        partitions.iter().filter(|partition| partition.topic() == topic).partition(|one| moving.contains(&one.name));
    let partitions = settled.into_iter().filter_map(|observed| {
        let mut partition = Partition::new(TopicPartition::from_folder(&observed.name)?, &observed.replicas, 0);
        partition.replicas.iter_mut().for_each(|one| one.is_in_sync = observed.in_sync.contains(&one.broker));
        partition.leader = observed.in_sync.first().copied();
        Some(partition)
    });
    let mut world = ottla_balance::World { brokers: brokers.collect(), partitions: partitions.collect() };
    let request =
        Request { replication_factors: [(TopicName::new(topic).ok()?, factor)].into(), ..Request::new(Mode::Evacuate) };
    let mut moves = ottla_balance::plan(&world, &request).ok()?.moves;
    moves.truncate(MOVING_MAX.saturating_sub(busy.len()));
    world.complete(&moves);
    let leaders = ottla_balance::plan(&world, &Request::new(Mode::Leaders)).ok()?.moves;
    let target = |one: &Move| {
        let reordered = leaders.iter().find(|other| other.partition == one.partition);
        (one.partition.to_string(), reordered.unwrap_or(one).to.clone())
    };
    Some(moves.iter().map(target).collect())
}
