//! Checks who owns the objects whose names the cluster needs. Another operator, usually Strimzi, may run a cluster of
//! the same name. Nothing is written then, because two operators managing the same nodes would be worse than none.

use ottla_model::view::{Claim, Meta};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::Role;
use serde_json::Value;

use crate::model::{Nodes, Spec};
use crate::question::Inquiry;
use crate::world::World;

/// Returns the keys at which a foreign object would conflict, whether or not it has the cluster's label.
fn expected(cluster: &str, pools: &[&str]) -> Vec<ObjectKey> {
    let mut keys = vec![
        ObjectKind::ServiceAccount.named(names::component(cluster)),
        ObjectKind::Service.named(names::brokers_service(cluster)),
        ObjectKind::Service.named(names::bootstrap_service(cluster)),
        ObjectKind::NetworkPolicy.named(names::network_policy(cluster)),
        ObjectKind::PodDisruptionBudget.named(names::component(cluster)),
    ];
    keys.extend(names::authority_secrets(cluster).into_iter().map(|secret| ObjectKind::Secret.named(secret)));
    // Older Strimzi releases use these names, whatever the pools are called.
    let mut sets: Vec<String> = ["kafka", "zookeeper"].map(|part| names::pool(cluster, part)).to_vec();
    sets.extend(pools.iter().map(|pool| names::pool(cluster, pool)));
    sets.sort();
    sets.dedup();
    for set in sets {
        keys.push(ObjectKind::StatefulSet.named(&set));
        keys.push(ObjectKind::StrimziPodSet.named(set));
    }
    keys.extend(pools.iter().map(|pool| ObjectKind::ConfigMap.named(names::pool_config(cluster, pool))));
    keys.extend(pools.iter().map(|pool| ObjectKind::Secret.named(names::pool_certificates(cluster, pool))));
    keys
}

/// Returns the keys of the nodes' pods and claims, which are known once their ids are.
fn of_nodes(nodes: &Nodes) -> Vec<ObjectKey> {
    let mut keys = Vec::new();
    for pool in &nodes.pools {
        for node in &pool.nodes {
            keys.push(ObjectKind::Pod.named(&node.pod));
            let claims = pool.storage.volumes.iter().map(|volume| names::claim(&names::volume(volume.id), &node.pod));
            keys.extend(claims.map(|claim| ObjectKind::PersistentVolumeClaim.named(claim)));
        }
    }
    keys
}

/// Returns the foreign objects that conflict with the cluster.
///
/// Objects without the cluster's label are looked up only while something is about to be created, because an existing
/// object cannot conflict with another. Secrets are looked up in every pass, so a Secret that has not been read yet
/// does not count as missing.
pub(crate) fn foreign(spec: &Spec, nodes: &Nodes, objects: &[Object], inquiry: &Inquiry<'_>) -> Vec<ObjectKey> {
    let is_missing =
        |key: &ObjectKey| inquiry.world.get(key).is_none() && (!key.kind.is_asked_for() || inquiry.world.knows(key));
    let is_creating = objects.iter().any(|object| is_missing(&object.key));
    // Users who provide a CA create its Secrets themselves.
    let brought = [Role::Cluster, Role::Clients].into_iter().filter(|role| !spec.authority(*role).is_kept);
    let brought: Vec<String> = brought.flat_map(|role| names::authority(&spec.name, role)).collect();
    let find = |key: &ObjectKey| if is_creating { inquiry.object(key) } else { inquiry.world.get(key) };
    let pools: Vec<&str> = nodes.pools.iter().map(|pool| pool.name.as_str()).collect();
    let mut keys = expected(&spec.name, &pools);
    keys.extend(of_nodes(nodes));
    // The names of Services and routes depend on the listeners.
    let is_way = |object: &&Object| object.key.kind == ObjectKind::Service || object.key.kind.is_route();
    keys.extend(objects.iter().filter(is_way).map(|object| object.key.clone()));
    keys.extend(objects.iter().map(|object| &object.key).filter(|key| key.kind == ObjectKind::Certificate).cloned());
    let of_pools = objects.iter().filter(|object| Meta::of(&object.body).label(names::POOL_NAME).is_some());
    keys.extend(of_pools.map(|object| &object.key).filter(|key| key.kind == ObjectKind::Secret).cloned());
    // Any StrimziPodSet with this cluster's label shows that Strimzi runs it, whatever its name.
    let pod_sets = inquiry.world.pod_sets(&spec.name).into_iter();
    keys.extend(pod_sets.map(|(name, _)| ObjectKind::StrimziPodSet.named(name)));
    keys.sort();
    keys.dedup();
    let succeeds_strimzi = spec.adopts_claims || has_begun(spec, inquiry.world);
    keys.retain(|key| {
        let is_brought = key.kind == ObjectKind::Secret && brought.contains(&key.name);
        !is_brought && find(key).is_some_and(|body| !is_ours(spec, succeeds_strimzi, key, body))
    });
    keys
}

/// Returns whether this operator has already created an object for the Kafka resource. Strimzi's earlier objects, such
/// as the CA Secrets, are leftovers then.
fn has_begun(spec: &Spec, world: &World) -> bool {
    world.iter().any(|(_, body)| spec.owns(Meta::of(body)))
}

fn is_ours(spec: &Spec, succeeds_strimzi: bool, key: &ObjectKey, body: &Value) -> bool {
    match key.kind {
        // These are created by a StatefulSet, which may be gone for a while, so they are recognized by their labels.
        ObjectKind::Pod => Meta::of(body).has_our_labels(&spec.name),
        ObjectKind::PersistentVolumeClaim => is_claim_of(&spec.name, spec.adopts_claims, Claim::of(body)),
        ObjectKind::StrimziPodSet => false,
        ObjectKind::Secret if is_owned_by_pool(&spec.name, body) => true,
        // Strimzi's objects are owned by the same Kafka resource as ours.
        _ => {
            let is_strimzis = Meta::of(body).is_strimzis();
            // CA Secrets may have no owner, so that they outlive the resource. A broker's Service belongs to a pool.
            let is_of_cluster = (key.kind == ObjectKind::Secret || spec.adopts_claims)
                && Meta::of(body).label(names::CLUSTER) == Some(&spec.name);
            let is_owned = Meta::of(body).is_owned_by(&spec.owner.uid) || (is_strimzis && is_of_cluster);
            (is_owned && (!is_strimzis || succeeds_strimzi)) || is_left_behind(&spec.name, body)
        }
    }
}

/// Returns whether one of our Secrets is owned by another object of its pool, as release 1.0 leaves the plain keys of a
/// pool with isolated keys. Applying the Secret gives it back to the Kafka.
fn is_owned_by_pool(cluster: &str, secret: &Value) -> bool {
    let Some(pool) = Meta::of(secret).label(names::POOL_NAME) else { return false };
    let [_, passwords, keys] = names::pool_secrets(cluster, pool);
    let of_pool = [passwords, keys, names::pool_config(cluster, pool)];
    let mut owners = secret["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    Meta::of(secret).has_our_labels(cluster) && owners.any(|owner| of_pool.iter().any(|name| owner["name"] == *name))
}

/// Returns whether a claim holds data of this cluster.
pub(crate) fn is_claim_of(cluster: &str, adopts_claims: bool, claim: Claim<'_>) -> bool {
    let is_of_strimzi = || claim.is_strimzis() && claim.label(names::CLUSTER) == Some(cluster);
    claim.has_our_labels(cluster) || (adopts_claims && is_of_strimzi())
}

/// Returns whether one of our objects has no owner, or is owned by a deleted Kafka resource of this name. The current
/// resource adopts it. If the garbage collector is faster, the object is recreated.
fn is_left_behind(cluster: &str, body: &Value) -> bool {
    let mut owners = body["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    Meta::of(body).has_our_labels(cluster) && owners.all(|owner| owner["kind"] == "Kafka" && owner["name"] == cluster)
}
