//! The meaning of `spec.cruiseControl`, which needs no pod here: the defaults for rebalances, and the capacities of
//! brokers. `ottla-balancing` uses them, and its warning about uneven load comes back through a ConfigMap.

use std::collections::BTreeMap;

use ottla_balance::{Capacity, Goal, Goals, Limits, Strategy};
pub use ottla_config::emptied::{Emptied, KEY as EMPTIED_LOG_DIRS};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::{ObjectKey, ObjectKind, quantity};
use ottla_vocabulary::NodeId;

use crate::model::{Cluster, Pool};
use crate::settings::KeyPattern;
use crate::upkeep;
use crate::world::World;

/// The entry of the balancer's ConfigMap with the warning about uneven load.
pub const SKEW_KEY: &str = "skew.txt";
/// The reason of that warning, and of its event.
pub const SKEW_REASON: &str = Reason::UnevenLoad.name();

/// The settings of a cluster for rebalances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balancing {
    /// Whether the spec has a `cruiseControl` section. Without one, only the operator's own rebalances run.
    pub is_enabled: bool,
    /// The goals that a KafkaRebalance may list.
    pub allowed_goals: Goals,
    /// The goals of a KafkaRebalance that lists none.
    pub default_goals: Goals,
    /// The goals that a list must include, unless it skips that check.
    pub hard_goals: Goals,
    /// The thresholds, and the default concurrency.
    pub limits: Limits,
    /// The default order of moves.
    pub strategies: Vec<Strategy>,
    /// The default upper bound for copying, in bytes per second and broker.
    pub throttle: Option<u64>,
    /// The topics that are excluded by default.
    pub excluded: Option<KeyPattern>,
    /// The capacities of brokers.
    pub capacities: BTreeMap<NodeId, Capacity>,
    /// The log directories on JBOD volumes, by broker and volume id.
    pub directories: BTreeMap<(NodeId, i64), String>,
    /// The capacity of brokers that have no override.
    pub(crate) common_capacity: Capacity,
}

impl Default for Balancing {
    fn default() -> Balancing {
        Balancing {
            is_enabled: false,
            allowed_goals: Goal::ALL.into_iter().collect(),
            default_goals: Goals::default(),
            hard_goals: Goals::from_iter([]),
            limits: Limits::default(),
            strategies: Vec::new(),
            throttle: None,
            excluded: None,
            capacities: BTreeMap::new(),
            directories: BTreeMap::new(),
            common_capacity: Capacity::default(),
        }
    }
}

/// Returns the name of the ConfigMap that remembers a cluster's running rebalance.
pub fn config_map(cluster: &str) -> String {
    format!("{cluster}-balancer")
}

/// Returns whether an object is written by the cluster's balancer, so that no plan lists it and none may delete it.
pub(crate) fn is_of_balancer(key: &ObjectKey, cluster: &str) -> bool {
    key.kind == ObjectKind::ConfigMap && [config_map(cluster), upkeep::config_map(cluster)].contains(&key.name)
}

/// Returns a warning for a goal that has no effect.
pub fn why_unsupported(goal: Goal) -> Option<String> {
    // In Cruise Control too, this goal does nothing without `topics.with.min.leaders.per.broker`, which gets a warning.
    let is_inert = goal == Goal::MinTopicLeadersPerBroker;
    (!goal.is_supported() && !is_inert).then(|| format!("{goal} is not supported; the other goals apply"))
}

/// Adds the capacities and directories of a cluster's brokers, and repeats the warning about uneven load.
pub(crate) fn observe(cluster: &mut Cluster, world: &World, findings: &mut Findings) {
    let balancing = &mut cluster.balancing;
    for pool in cluster.pools.iter().filter(|pool| pool.is_broker) {
        let common = balancing.common_capacity;
        for node in &pool.nodes {
            let capacity = balancing.capacities.entry(node.id).or_default();
            capacity.bytes_in = capacity.bytes_in.or(common.bytes_in);
            capacity.bytes_out = capacity.bytes_out.or(common.bytes_out);
            capacity.cpu_micros = capacity.cpu_micros.or(common.cpu_micros).or_else(|| cpu_of(pool));
            for id in pool.storage.volumes.iter().filter_map(|volume| volume.id) {
                let path = cluster.platform.log_directory(&node.pod, Some(id), &node.id.to_string());
                balancing.directories.insert((node.id, id), path);
            }
        }
    }
    let stored = world.config_map(&config_map(&cluster.name));
    let stored = stored.filter(|stored| stored.is_owned_by(&cluster.owner.uid));
    if let Some(message) = stored.and_then(|stored| stored.entry(SKEW_KEY)) {
        findings.warn(&Subject::Kafka, Reason::UnevenLoad, message.to_owned());
    }
}

/// Returns the CPU capacity of a pool's nodes: as in Strimzi, the request, or else the limit.
fn cpu_of(pool: &Pool) -> Option<u64> {
    let resources = pool.resources.as_ref()?;
    let cpu = [&resources.requests, &resources.limits].into_iter().flatten().find_map(|all| all.get("cpu"))?;
    cpu_micros(&cpu.0)
}

/// Converts a positive quantity of cores to microseconds per second.
pub(crate) fn cpu_micros(cores: &str) -> Option<u64> {
    quantity::parse(cores).map(|cores| (cores * 1e6).round() as u64).filter(|micros| 0 < *micros)
}
