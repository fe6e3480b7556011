//! Records what the workers really use, in `status.applied`. It differs from the spec while the resource is paused,
//! refused or building, and while its workers restart.
//!
//! The plans of other resources read the record to find conflicts, because they do not see this resource's pods.

use ottla_crds::shared::WorkerStatus;
use ottla_crds::{Part, Status};
use ottla_model::ObjectKind;
use ottla_model::view::Meta;
use ottla_plan::World;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::detached;
use crate::model::{Connector, Properties, State};
use crate::names::{self, Names};
use crate::roll;
use crate::validate::Address;

/// The text between the addresses in [`names::WORKER_BROKERS`] and the fingerprint of their placeholders' values.
pub(crate) const BEFORE_FINGERPRINT: &str = " #";
/// The settings that are recorded for every connector.
const IDENTITY: [&str; 3] = ["connector.class", "source.cluster.bootstrap.servers", "target.cluster.bootstrap.servers"];
/// The settings that decide which topics a source connector writes.
const FLOW: [&str; 12] = [
    "enabled",
    "heartbeats.replication.enabled",
    ottla_mirroring::FAILBACK,
    ottla_mirroring::settings::MIGRATION,
    "replication.policy.class",
    "replication.policy.separator",
    "source.cluster.alias",
    "target.cluster.alias",
    "topic.filter.class",
    "topics",
    "topics.exclude",
    "transforms",
];

/// The record.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Applied {
    /// The places where workers keep their state. There are two while old workers stop.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) storage: Vec<Storage>,
    /// The connectors that the workers of a mirror were last given.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    connectors: Vec<Recorded>,
}

/// A group of workers and its storage topics, on one cluster.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Storage {
    pub(crate) bootstrap_servers: String,
    pub(crate) group_id: String,
    pub(crate) topics: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Recorded {
    name: String,
    config: Properties,
}

impl Applied {
    /// Reads the record from a status.
    pub(crate) fn of(status: &Value) -> Applied {
        let record = WorkerStatus::decode(status).applied.unwrap_or_default();
        serde_json::from_value(Value::Object(record)).unwrap_or_default()
    }

    /// Returns the connectors, with only their recorded settings.
    pub(crate) fn connectors(&self) -> Vec<Connector> {
        let connector = |Recorded { name, config }: &Recorded| Connector {
            name: name.clone(),
            config: config.clone(),
            state: State::Running,
            auto_restart: None,
            list_offsets_to: None,
            alter_offsets_from: None,
        };
        self.connectors.iter().map(connector).collect()
    }
}

/// Updates the record in a status. `given` has the connectors of a mirror, if the workers may have them.
pub(crate) fn record(status: &mut Value, names: Names<'_>, given: Option<&[Connector]>, world: &World) {
    let mut applied = Applied { storage: storage(names, world), ..Applied::of(status) };
    if let Some(given) = given {
        // A connector that no worker has seen has no offsets, and can be renamed freely.
        let is_served = roll::pods(names, world).into_iter().any(|(_, pod)| roll::is_up(pod));
        let is_known = |one: &&Connector| is_served || applied.connectors.iter().any(|old| old.name == one.name);
        let recorded = |one: &Connector| Recorded { name: one.name.clone(), config: recorded_settings(one) };
        applied.connectors = given.iter().filter(is_known).map(recorded).collect();
    }
    let record = json!(applied).as_object().filter(|fields| !fields.is_empty()).cloned();
    WorkerStatus::edit(status, |status| status.applied = record);
}

/// Returns those settings of a connector that are recorded.
pub(crate) fn recorded_settings(connector: &Connector) -> Properties {
    let is_source = connector.class() == ottla_mirroring::Kind::Source.class();
    let mut config = connector.config.clone();
    config.retain(|key, _| IDENTITY.contains(&key.as_str()) || (is_source && FLOW.contains(&key.as_str())));
    config
}

/// Returns the properties that the workers' ConfigMap has.
pub(crate) fn properties(names: Names<'_>, world: &World) -> Option<ottla_config::Properties> {
    let text = world.named(ObjectKind::ConfigMap, &names.config())?["data"][names::PROPERTIES_FILE].as_str()?;
    ottla_config::Properties::parse(text).ok()
}

/// Returns whether two values of [`names::WORKER_BROKERS`] are known to name the same cluster.
pub(crate) fn is_same_cluster(one: &str, other: &str, namespace: &str) -> bool {
    let address = |brokers| Address::new(without_fingerprint(brokers), namespace);
    one == other || address(one).is_same_cluster(&address(other))
}

fn without_fingerprint(brokers: &str) -> &str {
    brokers.rsplit_once(BEFORE_FINGERPRINT).map_or(brokers, |(addresses, _)| addresses)
}

/// Returns the storage of the pods, and of those that Kubernetes may create at any time.
fn storage(names: Names<'_>, world: &World) -> Vec<Storage> {
    let set = world.named(ObjectKind::StatefulSet, &names.component());
    let set = set.filter(|set| names.has_labels(set) && detached::replicas(set) != 0);
    let pods = roll::pods(names, world).into_iter().map(|(_, pod)| pod);
    let mut all = Vec::new();
    for pod in pods.chain(set.map(|set| &set["spec"]["template"])) {
        let Some(group) = Meta::of(pod).annotation(names::WORKER_GROUP) else { continue };
        // Only the group's name can have spaces.
        let mut topics: Vec<String> = group.rsplitn(4, ' ').map(str::to_owned).collect();
        let Some((group_id, brokers)) = topics.pop().zip(Meta::of(pod).annotation(names::WORKER_BROKERS)) else {
            continue;
        };
        topics.reverse();
        let storage = Storage { bootstrap_servers: without_fingerprint(brokers).to_owned(), group_id, topics };
        if !all.contains(&storage) {
            all.push(storage);
        }
    }
    all
}
