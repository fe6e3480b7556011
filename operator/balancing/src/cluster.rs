//! A cluster as its balancer sees it: the part of the latest plan for its Kafka resource that concerns moves.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use ottla_balance::{Request, World};
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, KafkaRebalance};
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::cruise_control::{self, Balancing};
use ottla_plan::upkeep::{self, Upkeep};
use ottla_plan::{Access, Plan, validate};
use serde_json::json;

use crate::spec::matching_topics;
use crate::{Entries, automatic, is_template};

/// The interval between passes over a cluster that is paused or refused.
const SUSPENDED_MS: i64 = 30_000;

/// A cluster as its balancer sees it.
#[derive(Clone, Debug, PartialEq)]
pub struct Cluster {
    /// The name of its Kafka resource.
    pub name: String,
    /// The namespace of that resource.
    pub namespace: String,
    /// That resource, as the owner of the balancer's ConfigMaps.
    pub owner: OwnerReference,
    /// How its brokers are reached, if it has ever been deployed.
    pub access: Option<Access>,
    /// The facts about its brokers. `None` while it is paused, or refused without an accepted spec.
    pub upkeep: Option<Upkeep>,
    /// Its settings for rebalances. They are the defaults while `upkeep` is `None`.
    pub balancing: Balancing,
    /// Whether one of the balancer's ConfigMaps exists.
    pub has_memory: bool,
}

impl Cluster {
    /// Takes the facts from a plan, and from the objects that the plan was made for.
    pub fn of(kafka: &Kafka, plan: &Plan, objects: &ottla_plan::World) -> Cluster {
        let config_maps = [cruise_control::config_map(kafka.name()), upkeep::config_map(kafka.name())];
        Cluster {
            name: kafka.name().to_owned(),
            namespace: kafka.namespace().to_owned(),
            owner: validate::owner(&kafka.metadata, Kind::Kafka),
            access: plan.access.clone(),
            upkeep: plan.upkeep.clone(),
            balancing: plan.balancing.clone(),
            has_memory: config_maps.iter().any(|name| objects.named(ObjectKind::ConfigMap, name).is_some()),
        }
    }

    /// Returns whether a KafkaRebalance is for this cluster, or is a template that it can use.
    pub fn uses(&self, resource: &KafkaRebalance) -> bool {
        resource.namespace() == self.namespace && (self.serves(resource) || is_template(resource))
    }

    /// Returns whether a KafkaRebalance has this cluster's label.
    pub(crate) fn serves(&self, resource: &KafkaRebalance) -> bool {
        resource.label(names::CLUSTER) == Some(&self.name)
    }

    /// Returns whether the cluster is observed although no rebalance asks for it. A single broker with a single volume
    /// has nothing to balance.
    pub fn needs_watching(&self) -> bool {
        let has_places = self.upkeep.as_ref().is_some_and(|upkeep| 1 < upkeep.brokers.len());
        has_places || 1 < self.balancing.directories.len() || self.balancing.is_enabled || self.has_memory
    }

    /// Returns the request of a KafkaRebalance with an empty spec.
    pub fn default_request(&self, world: &World) -> Request {
        let settings = &self.balancing;
        let excluded_topics = settings.excluded.iter().flat_map(|pattern| matching_topics(pattern, world)).collect();
        Request { goals: settings.default_goals, limits: settings.limits, excluded_topics, ..Request::default() }
    }

    /// Returns why no rebalance can be proposed or begun, judging by the Kafka resource and its pods alone.
    pub fn why_unavailable(&self) -> Option<String> {
        match &self.upkeep {
            None => Some(format!("Kafka {} is paused, hibernates or has been rejected", self.name)),
            Some(upkeep) if upkeep.brokers.values().any(|broker| broker.is_ready) => None,
            Some(_) => Some(format!("no broker of Kafka {} is ready", self.name)),
        }
    }

    /// Returns the interval between passes while nothing moves.
    pub fn interval_ms(&self) -> i64 {
        self.upkeep.as_ref().map_or(SUSPENDED_MS, |upkeep| upkeep.interval_ms)
    }

    /// Adds what brokers cannot tell to an observed world: their capacities, and which of them are leaving.
    pub fn complete(&self, rebalances: &[KafkaRebalance], world: &mut World) {
        for broker in &mut world.brokers {
            broker.capacity = self.balancing.capacities.get(&broker.id).copied().unwrap_or_default();
        }
        if let Some(upkeep) = &self.upkeep {
            automatic::mark(upkeep, rebalances, world);
        }
    }

    /// Renders a ConfigMap that belongs to the cluster. Because of its labels, a change triggers a new plan for the
    /// Kafka resource, which reports the warnings in it.
    pub fn render_config_map(&self, name: &str, data: &Entries) -> Object {
        let metadata = json!({
            "name": name,
            "namespace": self.namespace,
            "labels": names::labels(&self.name),
            "ownerReferences": [self.owner],
        });
        Object::new(ObjectKind::ConfigMap, &json!({"metadata": metadata, "data": data}))
    }
}
