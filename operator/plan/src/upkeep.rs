//! The facts about a cluster that automatic rebalances and healing need, and that only its Kafka resource and its pods
//! tell. The decisions are made in `ottla-balancing`.
//!
//! Its findings come back through a ConfigMap, so that the status of a Kafka resource has a single writer.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use ottla_model::window::{self, Window};
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::Value;

use crate::world::World;

/// Annotation that users set on a cluster: `automatic`, `propose` or `off`.
pub const HEALING: &str = "ottla.io/healing";
/// Annotation that users set on a cluster: grace periods, such as `broker=2h, racks=10m`.
pub const HEALING_GRACES: &str = "ottla.io/healing-graces";
/// The entry of the healing ConfigMap with `status.autoRebalance`.
pub const STATUS_KEY: &str = "autoRebalance.json";
/// The entry of the healing ConfigMap with the warnings, as a list of texts.
pub const WARNINGS_KEY: &str = "warnings.json";
/// The entry of the healing ConfigMap with the ids of the brokers that have long been down and have no replicas.
pub const EMPTIED_KEY: &str = "emptied.json";

/// The topics that brokers and the console create. No resource describes them, so they lose replicas when the cluster shrinks.
pub const INTERNAL_TOPICS: [&str; 5] = [
    "__consumer_offsets",
    "__transaction_state",
    "__share_group_state",
    ottla_model::console::JOURNAL,
    ottla_audit::TOPIC,
];

const MINUTE_MS: i64 = 60_000;

/// A cluster as automatic rebalances and healing see it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Upkeep {
    /// The name of its Kafka resource.
    pub cluster: String,
    /// The namespace of that resource.
    pub namespace: String,
    /// That resource, as the owner of generated objects.
    pub owner: OwnerReference,
    /// Its brokers, including those that are starting or leaving.
    pub brokers: BTreeMap<NodeId, Broker>,
    /// The leaving brokers that are to be emptied now. The others have a partition that fits nowhere else.
    pub draining: BTreeSet<NodeId>,
    /// Those of them that are told to take no new replicas. Old metadata versions cannot express this.
    pub cordoned: BTreeSet<NodeId>,
    /// True while the operator restarts a node, or lets one settle before the next. A dead node or a restart that waits
    /// for replicas is not a roll.
    pub is_rolling: bool,
    /// The brokers that the operator is restarting.
    pub restarting: BTreeSet<NodeId>,
    /// The partition that the next restart waits for, because it has no replica to spare.
    pub awaited_partition: Option<String>,
    /// Whether the cluster has been ready at least once.
    pub has_been_ready: bool,
    /// The modes of `spec.cruiseControl.autoRebalance`, each with the name of its template.
    pub modes: BTreeMap<Mode, Option<String>>,
    /// What may happen without approval.
    pub healing: Healing,
    /// How long each problem must last before it is acted on.
    pub graces: Graces,
    /// The maintenance windows. Empty means any time.
    pub maintenance: Vec<Window>,
    /// Whether leaders are evened out. `auto.leader.rebalance.enable: false` means that the user chooses them.
    pub evens_leaders: bool,
    /// Whether all brokers run on one machine, so that moving replicas frees no disk space.
    pub shares_disk: bool,
    /// The interval at which the cluster is observed while nothing moves.
    pub interval_ms: i64,
}

/// A broker as Kubernetes sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Broker {
    /// Its pod.
    pub pod: String,
    /// Whether its pod is ready.
    pub is_ready: bool,
    /// Whether its pool has shrunk or was deleted.
    pub is_leaving: bool,
    /// Whether one of its volumes is gone for good.
    pub is_volume_lost: bool,
    /// True if its pod has been down for longer than the grace period of a broker.
    pub is_overdue: bool,
    /// True if it has long been down and has no replicas, so that no partition depends on it.
    pub is_emptied: bool,
}

/// A mode of `autoRebalance`, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mode {
    /// Empties brokers before a scale-down.
    RemoveBrokers,
    /// Fills brokers after a scale-up.
    AddBrokers,
    /// Evens out the load whenever it stays uneven.
    Imbalance,
}

/// What the operator may do without approval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Healing {
    /// Everything.
    #[default]
    Automatic,
    /// Only what copies no data. Everything else becomes a proposal.
    Propose,
    /// Only scale-downs and `autoRebalance`.
    Off,
}

/// The grace periods, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Graces {
    /// Until a lost volume is replaced. A machine that was deleted by mistake registers again within this time.
    pub volume_ms: i64,
    /// Until the replicas of a broker that has lost a volume and does not start are rebuilt elsewhere.
    pub replacement_ms: i64,
    /// Until the replicas of an absent broker that still has its volumes are rebuilt elsewhere.
    pub broker_ms: i64,
    /// Until the replicas of a failed log directory are rebuilt.
    pub directory_ms: i64,
    /// Until a log directory that is filling up is relieved.
    pub full_ms: i64,
    /// Until replicas that share a rack are separated.
    pub racks_ms: i64,
    /// Until uneven leaders or load are evened out.
    pub imbalance_ms: i64,
    /// The rest after a roll, after the operator's own start, and after a rebalance that gained nothing.
    pub rest_ms: i64,
}

impl Default for Graces {
    fn default() -> Graces {
        Graces {
            volume_ms: 5 * MINUTE_MS,
            replacement_ms: 15 * MINUTE_MS,
            broker_ms: 60 * MINUTE_MS,
            directory_ms: 5 * MINUTE_MS,
            full_ms: 10 * MINUTE_MS,
            racks_ms: 30 * MINUTE_MS,
            imbalance_ms: 30 * MINUTE_MS,
            rest_ms: 5 * MINUTE_MS,
        }
    }
}

impl Mode {
    /// All modes.
    pub const ALL: [Mode; 3] = [Mode::RemoveBrokers, Mode::AddBrokers, Mode::Imbalance];

    /// Returns the name in manifests.
    pub const fn name(self) -> &'static str {
        match self {
            Mode::RemoveBrokers => "remove-brokers",
            Mode::AddBrokers => "add-brokers",
            Mode::Imbalance => "imbalance",
        }
    }
}

impl Upkeep {
    /// Returns whether a maintenance window is open, or there are none.
    pub fn allows_maintenance(&self, now: Timestamp) -> bool {
        window::allows_maintenance(&self.maintenance, now)
    }

    /// Returns whether a pod belongs to a broker that [is emptied](Broker::is_emptied).
    pub(crate) fn is_emptied(&self, pod: &str) -> bool {
        self.brokers.values().any(|broker| broker.is_emptied && broker.pod == pod)
    }
}

/// Returns the name of the ConfigMap that remembers a cluster's problems and since when it has them.
pub fn config_map(cluster: &str) -> String {
    format!("{cluster}-healing")
}

/// Returns why the absent brokers indicate an outage rather than a loss, if they do. Each broker comes with its rack and
/// whether it is absent. A single broker is never an outage, or small clusters would never heal.
pub fn outage<'a>(brokers: impl Iterator<Item = (Option<&'a str>, bool)>) -> Option<String> {
    let mut racks: BTreeMap<Option<&str>, (usize, usize)> = BTreeMap::new();
    for (rack, is_absent) in brokers {
        let (absent, all) = racks.entry(rack).or_default();
        (*absent, *all) = (*absent + usize::from(is_absent), *all + 1);
    }
    let (absent, all) = racks.values().fold((0, 0), |sum, rack| (sum.0 + rack.0, sum.1 + rack.1));
    if 1 < absent && all < absent * 5 {
        return Some(format!("{absent} of {all} brokers are down"));
    }
    let whole = racks.iter().find_map(|(rack, (absent, all))| rack.filter(|_| 1 < *absent && absent == all))?;
    Some(format!("all brokers of rack {whole} are down"))
}

/// Returns an entry of the healing ConfigMap, unless that is left over from an earlier cluster of the same name.
pub(crate) fn entry(upkeep: &Upkeep, key: &str, world: &World) -> Option<Value> {
    let config = world.config_map(&config_map(&upkeep.cluster));
    let config = config.filter(|config| config.is_owned_by(&upkeep.owner.uid))?;
    serde_json::from_str(config.entry(key)?).ok()
}
