//! Validates the pools of a cluster: their roles, settings and sizes. Node ids are assigned in `ids`.
//!
//! A cluster without pools has one implicit pool named `kafka` with both roles.

use std::collections::BTreeSet;

use ottla_crds::node_pool::Role;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use serde_json::Value;

use super::ids::{self, Ids};
use super::{inherited, scale_down, storage, template, unread};
use crate::layout;
use crate::model::Pool;
use crate::rules::removal::broker_role;
use crate::rules::{Pass, add_volume, detached, growth};
use crate::world::World;

/// Enough for any known cluster, and small enough to keep planning fast.
const NODES_MAX: i64 = 1000;

/// Returns the pools that belong to a cluster, sorted by name.
pub(crate) fn pools_of<'a>(kafka: &Kafka, pools: &'a [KafkaNodePool]) -> Vec<&'a KafkaNodePool> {
    let is_of = |pool: &&KafkaNodePool| {
        pool.label(names::CLUSTER) == Some(kafka.name())
            && pool.namespace() == kafka.namespace()
            && pool.metadata.deletion_timestamp.is_none()
    };
    let mut pools: Vec<&KafkaNodePool> = pools.iter().filter(is_of).collect();
    pools.sort_by_key(|pool| pool.name());
    pools
}

/// Returns the requested number of brokers.
pub(super) fn broker_count(part: &Place<'_>, pools: &[&KafkaNodePool]) -> usize {
    let count = match pools {
        [] => part.field("replicas").peek().and_then(Value::as_i64).unwrap_or(0),
        pools => total(pools.iter().copied().filter(|pool| has_role(pool, Role::Broker))),
    };
    usize::try_from(count).unwrap_or(0)
}

/// Checks the rules without which the nodes cannot be read. Returns whether they all hold.
pub(super) fn check(kafka: &Kafka, pools: &[&KafkaNodePool], part: &Place<'_>, findings: &mut Findings) -> bool {
    check_names(kafka.name(), pools, findings)
        && check_pools(kafka, pools, findings)
        && check_count(part, pools, findings)
}

/// Checks that the names of a cluster and its pools yield valid object names and label values.
fn check_names(cluster: &str, pools: &[&KafkaNodePool], findings: &mut Findings) -> bool {
    /// A Service name has at most 63 characters, and the longest suffix is `-kafka-bootstrap`.
    const CLUSTER_LENGTH_MAX: usize = 63 - "-kafka-bootstrap".len();
    /// A StatefulSet's name plus an 11-character hash must fit into a label value.
    const POOL_LENGTH_MAX: usize = 52;
    let is_inner = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    let mut refuse =
        |subject: Subject, why: String| findings.refuse(&subject, &super::field(&["metadata", "name"]), why);
    let mut is_right = true;
    if CLUSTER_LENGTH_MAX < cluster.len() {
        refuse(Subject::Kafka, format!("must have at most {CLUSTER_LENGTH_MAX} characters (got {cluster})"));
        is_right = false;
    }
    if !cluster.chars().all(is_inner) || !cluster.starts_with(|letter: char| letter.is_ascii_lowercase()) {
        refuse(
            Subject::Kafka,
            format!(
                "must start with a letter and contain only lower-case letters, digits and -, because Service names are derived from it (got {cluster})"
            ),
        );
        is_right = false;
    }
    for pool in pools {
        let name = names::pool(cluster, pool.name());
        if POOL_LENGTH_MAX < name.len() || !name.chars().all(is_inner) {
            let why = format!(
                "of KafkaNodePool {} makes the name {name}, which must consist of at most {POOL_LENGTH_MAX} letters, digits and -",
                pool.name()
            );
            refuse(Subject::Pool(pool.name().to_owned()), why);
            is_right = false;
        }
    }
    is_right
}

/// Checks that a cluster with node pools enabled has at least one. Manifests are applied one by one, and older ones
/// also have `spec.kafka.replicas` and `storage`, which would otherwise create nodes with other names.
fn check_pools(kafka: &Kafka, pools: &[&KafkaNodePool], findings: &mut Findings) -> bool {
    let is_right = !pools.is_empty() || !layout::is_enabled(kafka, names::NODE_POOLS);
    if !is_right {
        let message =
            format!("the annotation {} is enabled, and the cluster has no KafkaNodePool yet", names::NODE_POOLS);
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
    }
    is_right
}

/// Checks that the number of nodes is within [`NODES_MAX`]. Validation must stop otherwise: even a refused cluster is
/// rendered, at a cost that grows with the square of its controllers.
fn check_count(part: &Place<'_>, pools: &[&KafkaNodePool], findings: &mut Findings) -> bool {
    let of_kafka = part.field("replicas");
    let total = match pools {
        [] => of_kafka.peek().and_then(Value::as_i64).unwrap_or(0),
        pools => total(pools.iter().copied()),
    };
    if total <= NODES_MAX {
        return true;
    }
    if pools.is_empty() {
        let why = format!("is {total}, and a cluster has at most {NODES_MAX} nodes");
        findings.refuse(&Subject::Kafka, of_kafka.path(), why);
    }
    for pool in pools.iter().filter(|pool| 0 < replicas_of(pool)) {
        let message = format!(
            "spec.replicas of KafkaNodePool {} is {}, and the cluster has {total} nodes: at most {NODES_MAX} are possible",
            pool.name(),
            replicas_of(pool)
        );
        findings.refuse_as(&Subject::Pool(pool.name().to_owned()), Reason::InvalidResource, message);
    }
    false
}

/// Reads the nodes of a cluster that has passed [`check`].
pub(super) fn read(pass: &Pass<'_>, part: &Place<'_>, findings: &mut Findings) -> Vec<Pool> {
    let Pass { kafka, pools, world, .. } = *pass;
    let mut ids = Ids::of_cluster(kafka, world);
    if pools.is_empty() {
        let pool = read_virtual(pass, part, &mut ids, findings);
        ids::check_adoption(kafka, &pool, &[], world, findings);
        return vec![pool];
    }
    let read = pools.iter().map(|pool| read_pool(pass, pool, part, &mut ids, findings)).collect();
    check_roles(pools, findings);
    layout::warn(kafka, findings);
    read
}

fn read_virtual(pass: &Pass<'_>, part: &Place<'_>, ids: &mut Ids, findings: &mut Findings) -> Pool {
    let Pass { kafka, world, settings, .. } = *pass;
    let subject = Subject::Kafka;
    let (replicas, storage_place) = (part.field("replicas"), part.field("storage"));
    for place in [&replicas, &storage_place] {
        if !place.is_present() {
            findings.refuse(
                &subject,
                place.path(),
                "is missing, and the cluster has no KafkaNodePool: set it, or create a pool",
            );
        }
    }
    let count = replicas.whole().unwrap_or(0);
    let storage = storage::read(&storage_place, &subject, world, kafka.name(), names::VIRTUAL_POOL, findings);
    let template = part.field("template");
    let (storage, leaving) = storage.unwrap_or_else(|| (storage::none(), BTreeSet::new()));
    let mut pool = Pool {
        name: names::VIRTUAL_POOL.to_owned(),
        inherited_labels: inherited(&kafka.metadata, settings),
        is_broker: true,
        drops_broker_role: false,
        is_controller: true,
        nodes: ids.of_pool(kafka.name(), names::VIRTUAL_POOL, count, &[]),
        wanted: 0,
        started: 0,
        storage_now: storage.clone(),
        storage_bytes_max: None,
        storage,
        leaving,
        removed: BTreeSet::new(),
        resources: template::resources(&part.field("resources"), &subject, findings),
        templates: template::of_pool(&template, None, part, &subject, findings),
    };
    complete(&mut pool, kafka.name(), world);
    storage::check_overrides(kafka.name(), &pool, &storage_place, &subject, world, findings);
    pool.storage_bytes_max = growth::read_max(pass, &pool, findings);
    storage::warn_of_others(&pool, &storage_place, &subject, world, findings);
    pool
}

fn read_pool(
    pass: &Pass<'_>,
    resource: &KafkaNodePool,
    part: &Place<'_>,
    ids: &mut Ids,
    findings: &mut Findings,
) -> Pool {
    let Pass { kafka, world, settings, .. } = *pass;
    let name = resource.name();
    let subject = Subject::Pool(name.to_owned());
    let document = Document::new("spec", resource.spec.json());
    let spec = document.place();
    let roles: Vec<&str> = spec.field("roles").elements().iter().filter_map(Place::text).collect();
    if roles.is_empty() {
        findings.refuse(&subject, spec.field("roles").path(), "names no role");
    }
    let count = spec.field("replicas").whole().unwrap_or(0);
    let storage = storage::read(&spec.field("storage"), &subject, world, kafka.name(), name, findings);
    ids.recall(kafka.name(), resource);
    let wanted_ids = ids::next(resource, &subject, findings);
    let staying = scale_down::staying(pass, resource, ids.recorded(kafka.name(), name), findings);
    let mut labels = inherited(&kafka.metadata, settings);
    labels.extend(inherited(&resource.metadata, settings));
    let (storage, leaving) = storage.unwrap_or_else(|| (storage::none(), BTreeSet::new()));
    // As in Strimzi before 1.0, a pool's resources replace those of the Kafka resource as a whole.
    let resources = match spec.field("resources") {
        own if own.is_present() => template::resources(&own, &subject, findings),
        _ => template::resources(&part.field("resources").enter(), &Subject::Kafka, findings),
    };
    let mut pool = Pool {
        name: name.to_owned(),
        inherited_labels: labels,
        is_broker: roles.contains(&"broker"),
        drops_broker_role: false,
        is_controller: roles.contains(&"controller"),
        nodes: staying.unwrap_or_else(|| ids.of_pool(kafka.name(), name, count, &wanted_ids)),
        wanted: 0,
        started: 0,
        storage_now: storage.clone(),
        storage_bytes_max: None,
        storage,
        leaving,
        removed: BTreeSet::new(),
        resources,
        templates: template::of_pool(
            &part.field("template"),
            Some(&spec.field("template").enter()),
            part,
            &subject,
            findings,
        ),
    };
    complete(&mut pool, kafka.name(), world);
    ids::check_adoption(kafka, &pool, resource.status.node_ids.as_deref().unwrap_or_default(), world, findings);
    keep_roles(&mut pool, kafka.name(), &subject, world, findings);
    storage::check_overrides(kafka.name(), &pool, &spec.field("storage"), &subject, world, findings);
    pool.storage_bytes_max = growth::read_max(pass, &pool, findings);
    storage::warn_of_others(&pool, &spec.field("storage"), &subject, world, findings);
    unread::report(&document, &subject, findings);
    pool
}

/// Adds observed state to a pool: the nodes that are no longer wanted, and the storage of pods that are created now.
fn complete(pool: &mut Pool, cluster: &str, world: &World) {
    pool.wanted = pool.nodes.len();
    let mut leaving = ids::started(cluster, &pool.name, world);
    leaving.retain(|node| pool.nodes.iter().all(|wanted| wanted.ordinal != node.ordinal));
    // The outermost nodes stop first, so that no gap opens on the way.
    let first = pool.nodes.first().map_or(0, |node| node.ordinal);
    leaving.sort_by_key(|node| node.ordinal.abs_diff(first));
    pool.nodes.extend(leaving);
    pool.started = pool.nodes.len();
    if detached::has_gap(&pool.nodes) {
        pool.templates.claim.annotations.insert(detached::POOL_ORDINALS.to_owned(), detached::text(&pool.nodes));
    }
    pool.storage_now = add_volume::storage_of_new_pods(pool, world);
}

/// Keeps the roles of existing nodes. [`broker_role`] drops that role once the brokers are empty. Only a node that leaves
/// hands over its vote.
fn keep_roles(pool: &mut Pool, cluster: &str, subject: &Subject, world: &World, findings: &mut Findings) {
    let name = names::pool(cluster, &pool.name);
    if world.stateful_set(&name).is_some_and(|set| ids::made((&name, set)).is_empty()) {
        return;
    }
    let Some([is_broker, is_controller]) = present_roles(cluster, &pool.name, world) else { return };
    let record = world.pool_config(cluster, &pool.name).and_then(|config| config.annotation(broker_role::DROPPING));
    pool.drops_broker_role = !pool.is_broker && (is_broker || record.is_some());
    pool.is_broker |= is_broker;
    if is_controller && !pool.is_controller {
        pool.is_controller = true;
        let message = format!(
            "spec.roles of KafkaNodePool {0} lacks controller, which its nodes keep: to take the role away, create a pool with the roles that \
             you want, then delete {0}, whose nodes hand over what they hold",
            pool.name
        );
        findings.warn(subject, Reason::ScaleDown, message);
    }
}

/// Returns whether a pool's existing nodes are brokers and whether they are controllers. Reads the StatefulSet, or the
/// ConfigMap while the StatefulSet is being recreated.
pub(crate) fn present_roles(cluster: &str, pool: &str, world: &World) -> Option<[bool; 2]> {
    if let Some(set) = world.stateful_set(&names::pool(cluster, pool)).filter(|set| set.has_our_labels(cluster)) {
        return Some([set.template().is_broker(), set.template().is_controller()]);
    }
    let config = world.pool_config(cluster, pool).filter(|config| config.has_our_labels(cluster))?;
    let mut objects = world.pods().map(|(_, pod)| *pod).chain(world.claims().map(|(_, claim)| *claim));
    objects.find(|object| object.has_our_labels(cluster) && object.label(names::POOL_NAME) == Some(pool))?;
    let mut lines = config.entries().flat_map(|(_, text)| text.lines());
    let roles = lines.find_map(|line| line.strip_prefix("process.roles="))?;
    Some(["broker", "controller"].map(|role| roles.split(',').any(|one| one == role)))
}

/// Checks that each role has a node.
fn check_roles(pools: &[&KafkaNodePool], findings: &mut Findings) {
    for (role, name) in [(Role::Broker, "broker"), (Role::Controller, "controller")] {
        if !pools.iter().any(|pool| has_role(pool, role) && 0 < replicas_of(pool)) {
            let message = format!("no KafkaNodePool has a node with the role {name}, by spec.roles and spec.replicas");
            findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
        }
    }
}

/// Returns the total number of requested nodes, saturating on overflow.
fn total<'a>(pools: impl Iterator<Item = &'a KafkaNodePool>) -> i64 {
    pools.map(replicas_of).fold(0, i64::saturating_add)
}

/// Returns the number of nodes that a pool asks for.
pub(crate) fn replicas_of(pool: &KafkaNodePool) -> i64 {
    pool.spec.replicas.unwrap_or(0)
}

/// Returns whether a pool lists a role.
pub(crate) fn has_role(pool: &KafkaNodePool, role: Role) -> bool {
    pool.spec.roles.as_ref().is_some_and(|roles| roles.contains(&role))
}
