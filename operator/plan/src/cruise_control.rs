//! The meaning of `spec.cruiseControl`, which needs no pod here: the defaults for rebalances, and the capacities of
//! brokers. `ottla-balancing` uses them, and its warning about uneven load comes back through a ConfigMap.

use std::collections::BTreeMap;

use ottla_balance::{Capacity, Goal, Goals, Limits, Strategy};
pub use ottla_config::emptied::{Emptied, KEY as EMPTIED_LOG_DIRS};
use ottla_model::finding::Reason;
use ottla_model::{ObjectKey, ObjectKind, quantity};
use ottla_vocabulary::NodeId;

use crate::settings::KeyPattern;
use crate::upkeep;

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

/// Converts a positive quantity of cores to microseconds per second.
pub(crate) fn cpu_micros(cores: &str) -> Option<u64> {
    quantity::parse(cores).map(|cores| (cores * 1e6).round() as u64).filter(|micros| 0 < *micros)
}
