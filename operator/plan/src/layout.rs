//! Decides which KafkaNodePools define the nodes of a cluster, and with which roles, for manifests from the time of
//! ZooKeeper. Until 0.45, Strimzi used pools only on request, and allowed them no role but `broker` beside ZooKeeper.
//!
//! The later stages see only the result. Nodes that exist take precedence over the annotations, so no annotation
//! removes a node or changes its roles.

use ottla_crds::Status;
use ottla_crds::node_pool::Role;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_crds::shared::StorageType;
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, condition, names};
use serde_json::json;

use crate::plan::Plan;
use crate::rules::Pass;
use crate::validate::{self, has_role, replicas_of};
use crate::world::World;

/// The pools of one cluster.
pub(crate) struct Layout {
    /// The pools that define the nodes, sorted by name, with the roles that the operator adds.
    used: Vec<KafkaNodePool>,
    /// The pools that the Kafka resource does not ask for.
    unused: Vec<KafkaNodePool>,
}

impl Layout {
    /// Decides the layout. `pools` may include the pools of other clusters.
    pub(crate) fn decide(kafka: &Kafka, pools: &[KafkaNodePool], world: &World) -> Layout {
        let mut pools: Vec<KafkaNodePool> = validate::pools_of(kafka, pools).into_iter().cloned().collect();
        if are_turned_off(kafka, &pools) && !are_in_use(kafka, &pools, world) {
            return Layout { used: Vec::new(), unused: pools };
        }
        if lacks_controllers(kafka, &pools) {
            add_controllers(kafka, &mut pools, world);
        }
        Layout { used: pools, unused: Vec::new() }
    }

    /// Returns the pools that define the nodes. Without any, the Kafka resource does.
    pub(crate) fn pools(&self) -> Vec<&KafkaNodePool> {
        self.used.iter().collect()
    }

    /// Adds the statuses of the unused pools to a plan. They are ready, so that no deployment tool waits for them.
    pub(crate) fn report(&self, pass: &Pass<'_>, mut plan: Plan) -> Plan {
        let Pass { kafka, now, .. } = *pass;
        for pool in &self.unused {
            let message = format!(
                "KafkaNodePool {} has no nodes, because the annotation {} of Kafka {} is not enabled; enable it to \
                 replace the nodes of spec.kafka.replicas with those of the pools",
                pool.name(),
                names::NODE_POOLS,
                kafka.name()
            );
            let warning = condition::warning(Reason::UnsupportedFields.name(), &message);
            let mut status = condition::observed(pool, vec![condition::ready(), warning], now);
            status.replicas = Some(0);
            status.node_ids = Some(Vec::new());
            plan.pool_statuses.insert(pool.name().to_owned(), status.encode_over(pool.status.json()));
        }
        plan
    }
}

/// Returns whether an annotation of a Kafka is `enabled`, ignoring case.
pub(crate) fn is_enabled(kafka: &Kafka, annotation: &str) -> bool {
    kafka.annotation(annotation).is_some_and(|value| value.eq_ignore_ascii_case("enabled"))
}

/// Warns if the annotation turns pools off. It is for a cluster that uses them.
pub(crate) fn warn(kafka: &Kafka, findings: &mut Findings) {
    let Some(value) = kafka.annotation(names::NODE_POOLS) else { return };
    if is_enabled(kafka, names::NODE_POOLS) {
        return;
    }
    let why = match can_do_without_pools(kafka) {
        true => "the pools have nodes with data; delete the pools to move it to the nodes of spec.kafka.replicas",
        false => {
            "only a cluster with spec.kafka.replicas and storage, and without strimzi.io/kraft, can do without pools"
        }
    };
    let message = format!("the annotation {} is {value:?} and has no effect: {why}", names::NODE_POOLS);
    findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
}

/// Returns whether the manifests ask for the nodes of `spec.kafka` in place of the pools. Strimzi 0.48 dropped the
/// annotation, so its absence turns off only pools that no such release would accept.
fn are_turned_off(kafka: &Kafka, pools: &[KafkaNodePool]) -> bool {
    can_do_without_pools(kafka)
        && match kafka.annotation(names::NODE_POOLS) {
            Some(_) => !is_enabled(kafka, names::NODE_POOLS),
            None => lacks_controllers(kafka, pools),
        }
}

fn can_do_without_pools(kafka: &Kafka) -> bool {
    // A faulty value counts too. A mistake must not change the layout, which would wake a hibernating cluster.
    let part = Document::new("spec", kafka.spec.json()).place().field("kafka");
    part.field("replicas").is_present() && part.field("storage").is_present() && !is_enabled(kafka, names::KRAFT)
}

/// Returns whether the manifests leave the metadata to ZooKeeper, even if its section is faulty.
fn lacks_controllers(kafka: &Kafka, pools: &[KafkaNodePool]) -> bool {
    Document::new("spec", kafka.spec.json()).place().field("zookeeper").is_present()
        && !is_enabled(kafka, names::KRAFT)
        && !pools.iter().any(|pool| has_role(pool, Role::Controller) && 0 < replicas_of(pool))
}

/// Returns whether pools define the nodes already, or the claims of a cluster that is being recreated are theirs.
fn are_in_use(kafka: &Kafka, pools: &[KafkaNodePool], world: &World) -> bool {
    let pools_in = |kind| {
        let ours = world.of_kind(kind).filter(|(_, body)| Meta::of(body).has_our_labels(kafka.name()));
        ours.filter_map(|(_, body)| Meta::of(body).label(names::POOL_NAME)).collect::<Vec<_>>()
    };
    let running = [ObjectKind::ConfigMap, ObjectKind::StatefulSet, ObjectKind::Pod].map(pools_in).concat();
    // Beside running nodes, claims may be those of nodes that have left.
    let present = if running.is_empty() { pools_in(ObjectKind::PersistentVolumeClaim) } else { running.clone() };
    // The nodes of a deleted pool move to the pool that replaces it.
    let has_named_pool = running.iter().any(|name| *name != names::VIRTUAL_POOL);
    pools.iter().any(|pool| has_named_pool || (present.contains(&pool.name()) && owns_its_name(kafka, pool, world)))
}

/// Returns whether the nodes with a pool's name are its own. Those of a cluster without pools are named like those of a
/// pool `kafka`, which tells them apart by its status or, if that was lost, by their number.
fn owns_its_name(kafka: &Kafka, pool: &KafkaNodePool, world: &World) -> bool {
    let started = i64::try_from(validate::started_nodes(kafka.name(), pool.name(), world).len()).unwrap_or(i64::MAX);
    let is_larger = kafka.spec.cluster().replicas < Some(started) && started <= replicas_of(pool);
    pool.name() != names::VIRTUAL_POOL || pool.status.node_ids.as_ref().is_some_and(|ids| !ids.is_empty()) || is_larger
}

/// Makes the brokers controllers too, as in a cluster without pools. Separate controllers would need machines of their
/// own wherever the brokers have an anti-affinity.
fn add_controllers(kafka: &Kafka, pools: &mut [KafkaNodePool], world: &World) {
    // A later manifest with a leftover `spec.zookeeper` has no annotation, and its controllers may be applied last.
    let is_asked = kafka.annotation(names::NODE_POOLS).is_some();
    let has_claims = pools.iter().any(is_persistent);
    for pool in pools.iter_mut().filter(|pool| has_role(pool, Role::Broker) && !has_role(pool, Role::Controller)) {
        let is_controller = match validate::present_roles(kafka.name(), pool.name(), world) {
            Some([_, is_controller]) => is_controller,
            None => is_asked && (is_persistent(pool) || !has_claims),
        };
        if is_controller && let Some(roles) = pool.spec.json_mut()["roles"].as_array_mut() {
            roles.insert(0, json!("controller"));
        }
    }
}

fn is_persistent(pool: &KafkaNodePool) -> bool {
    let Some(storage) = &pool.spec.storage else { return false };
    let of_volumes = storage.volumes.iter().flatten().map(|volume| volume.type_);
    of_volumes.chain([storage.type_]).any(|kind| kind == Some(StorageType::PersistentClaim))
}
