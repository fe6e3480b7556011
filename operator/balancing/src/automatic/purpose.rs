//! The kinds of generated KafkaRebalance, and how one of them differs from a user's.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{Goal, Goals, Mode, Request};
use ottla_crds::raw::KafkaRebalance;
use ottla_plan::upkeep;
use ottla_vocabulary::{NodeId, TopicName};
use serde::{Deserialize, Serialize};

/// Strimzi's finalizer on the resources of `autoRebalance`. The operator removes it and never sets it, because it would
/// keep a namespace from being deleted once the operator is gone.
pub const FINALIZER: &str = "strimzi.io/auto-rebalancing";
/// The annotation that names the purpose of a generated resource.
pub(super) const PURPOSE: &str = "ottla.io/purpose";
/// The annotation with the parameters that a spec has no fields for.
pub(super) const ORDER: &str = "ottla.io/order";

/// When a lost broker returns, the moves that have copied this much still finish.
const RETURN_FINISH_PERCENT: u32 = 50;

/// Why the operator has generated a KafkaRebalance, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Rebuilds the replicas of brokers that do not come back.
    LostBrokers,
    /// Rebuilds the replicas of log directories that have failed.
    FailedDirectories,
    /// Relieves log directories that are filling up.
    FullDirectories,
    /// Empties brokers before a scale-down.
    RemoveBrokers,
    /// Fills brokers after a scale-up.
    AddBrokers,
    /// Separates replicas that share a rack.
    Racks,
    /// Evens out leaders.
    Leaders,
    /// Evens out the load.
    Imbalance,
}

/// The parameters of a generated rebalance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Order {
    /// The brokers to empty or fill.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) brokers: BTreeSet<i32>,
    /// The failed directories, by broker and path.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) directories: BTreeSet<(i32, String)>,
    /// The new replication factors of internal topics.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) factors: BTreeMap<String, usize>,
    /// The most bytes to copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bytes_max: Option<u64>,
    /// Whether it waits for approval.
    pub(super) is_proposal: bool,
}

impl Purpose {
    /// All purposes.
    pub const ALL: [Purpose; 8] = {
        use Purpose::*;
        [LostBrokers, FailedDirectories, FullDirectories, RemoveBrokers, AddBrokers, Racks, Leaders, Imbalance]
    };

    /// Returns its name in resource names, the reason of its events, and its label in metrics.
    const fn names(self) -> [&'static str; 3] {
        match self {
            Purpose::LostBrokers => ["lost-brokers", "BrokerLost", "broker_lost"],
            Purpose::FailedDirectories => ["failed-directories", "DirectoryFailed", "directory_failed"],
            Purpose::FullDirectories => ["full-directories", "DirectoryFull", "directory_full"],
            Purpose::RemoveBrokers => ["remove-brokers", "RebalanceOnScaleDown", "scale_down"],
            Purpose::AddBrokers => ["add-brokers", "RebalanceOnScaleUp", "scale_up"],
            Purpose::Racks => ["racks", "RackShared", "racks"],
            Purpose::Leaders => ["leaders", "LeadersUneven", "leaders"],
            Purpose::Imbalance => ["imbalance", "RebalanceOnImbalance", "imbalance"],
        }
    }

    /// Returns its name in annotations and resource names.
    pub const fn name(self) -> &'static str {
        self.names()[0]
    }

    /// Returns the reason of its event.
    pub const fn reason(self) -> &'static str {
        self.names()[1]
    }

    /// Returns its label in metrics.
    pub const fn trigger(self) -> &'static str {
        self.names()[2]
    }

    /// Returns Cruise Control's type of anomaly. Scaling is none.
    pub const fn anomaly(self) -> Option<&'static str> {
        match self {
            Purpose::LostBrokers => Some("broker_failure"),
            Purpose::FailedDirectories => Some("disk_failure"),
            Purpose::RemoveBrokers | Purpose::AddBrokers => None,
            Purpose::FullDirectories | Purpose::Racks | Purpose::Leaders | Purpose::Imbalance => Some("goal_violation"),
        }
    }

    /// Returns its mode of `autoRebalance`.
    pub(super) const fn mode(self) -> Option<upkeep::Mode> {
        match self {
            Purpose::RemoveBrokers => Some(upkeep::Mode::RemoveBrokers),
            Purpose::AddBrokers => Some(upkeep::Mode::AddBrokers),
            Purpose::Imbalance => Some(upkeep::Mode::Imbalance),
            _ => None,
        }
    }

    /// Returns the name of its KafkaRebalance.
    pub fn resource_name(self, cluster: &str) -> String {
        format!("{cluster}-{}-{}", if self.mode().is_some() { "auto-rebalancing" } else { "healing" }, self.name())
    }
}

impl Order {
    pub(super) fn of(resource: &KafkaRebalance) -> Order {
        resource.annotation(ORDER).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// Returns whether two orders ask for the same work. The other fields change while that work is done.
    pub(super) fn is_same_work(&self, other: &Order) -> bool {
        (&self.brokers, &self.directories, self.is_proposal) == (&other.brokers, &other.directories, other.is_proposal)
    }

    pub(super) fn adjust(&self, purpose: Purpose, request: &mut Request) {
        let brokers = || self.brokers.iter().copied().map(NodeId).collect();
        request.mode = match purpose {
            Purpose::LostBrokers | Purpose::RemoveBrokers => Mode::RemoveBrokers(brokers()),
            Purpose::FailedDirectories => Mode::Evacuate,
            Purpose::FullDirectories => Mode::FullDirectories,
            Purpose::AddBrokers => Mode::AddBrokers(brokers()),
            Purpose::Racks => Mode::Racks,
            Purpose::Leaders => Mode::Leaders,
            Purpose::Imbalance => Mode::Full,
        };
        if purpose == Purpose::Imbalance {
            request.goals = with_disks(request.goals);
        }
        if purpose == Purpose::LostBrokers {
            request.limits.finish_percent = RETURN_FINISH_PERCENT;
        }
        let factors = self.factors.iter().filter(|(topic, _)| upkeep::INTERNAL_TOPICS.contains(&topic.as_str()));
        request.replication_factors.extend(factors.filter_map(|(topic, n)| Some((TopicName::new(topic).ok()?, *n))));
        request.bytes_max = request.bytes_max.into_iter().chain(self.bytes_max).min();
    }
}

/// Returns the goals of the mode `imbalance`. Unless a user has chosen them, it also evens out the disks of each broker.
pub(super) fn with_disks(goals: Goals) -> Goals {
    goals.iter().chain((goals == Goals::default()).then_some(Goal::IntraBrokerDiskUsageDistribution)).collect()
}

/// Returns why a resource was generated, or `None` if it is a user's.
pub fn purpose(resource: &KafkaRebalance) -> Option<Purpose> {
    let named = Purpose::ALL.into_iter().find(|purpose| resource.annotation(PURPOSE) == Some(purpose.name()));
    // A copy under another name is its author's.
    named.filter(|purpose| {
        resource
            .label(ottla_model::names::CLUSTER)
            .is_some_and(|cluster| resource.name() == purpose.resource_name(cluster))
    })
}

/// Returns the rank of a resource. The lowest runs first. A user's comes after everything that protects data or that a
/// scale-down waits for.
pub fn priority(resource: &KafkaRebalance) -> u8 {
    purpose(resource).map_or(2 * Purpose::RemoveBrokers as u8 + 1, |purpose| 2 * purpose as u8)
}

/// Narrows the request of a generated resource to its purpose. A user's stays as it is.
pub fn adjust(resource: &KafkaRebalance, request: &mut Request) {
    if let Some(purpose) = purpose(resource) {
        Order::of(resource).adjust(purpose, request);
    }
}
