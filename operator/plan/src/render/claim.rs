//! The claim templates of a StatefulSet, and patches for existing claims. A StatefulSet never updates its claims, so
//! the operator resizes and labels them.
//!
//! Claim templates are immutable, so they hold nothing that can change while the storage stays the same. The user's
//! labels and annotations are applied to the claims once these exist, and so is the owner reference for `deleteClaim`.
//! The owner is the Kafka resource, because data must survive the accidental deletion of a StatefulSet.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimSpec, VolumeResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};

use crate::model::{Cluster, Node, Pool, Restore, Spec, Volume, VolumeSource};
use crate::rules::{backup, detached, founding, leftovers, reconfigure, resizing};
use crate::world::World;

/// Renders the claim templates of a pool.
pub(crate) fn templates(spec: &Spec, pool: &Pool) -> Vec<PersistentVolumeClaim> {
    let of_volume = |volume: &Volume| {
        let name = names::volume(volume.id);
        let VolumeSource::Claim { size, class, attributes_class, selector, .. } = &volume.source else {
            return None;
        };
        let wanted = PersistentVolumeClaimSpec {
            access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
            volume_mode: Some("Filesystem".to_owned()),
            storage_class_name: class.clone(),
            volume_attributes_class_name: attributes_class.clone(),
            selector: Some(selector.clone())
                .filter(|selector| !selector.is_empty())
                .map(|labels| LabelSelector { match_labels: Some(labels), ..LabelSelector::default() }),
            resources: Some(requests(size)),
            ..PersistentVolumeClaimSpec::default()
        };
        let annotations = names::keys([(names::CLUSTER_ID, &spec.cluster_id.to_string())]);
        let metadata = metadata(name, own_labels(spec, pool), annotations);
        Some(PersistentVolumeClaim { metadata, spec: Some(wanted), status: None })
    };
    pool.storage.volumes.iter().filter_map(of_volume).collect()
}

/// Renders the patches for existing claims: labels, annotations, size, and attributes class.
pub(super) fn existing(cluster: &Cluster, pool: &Pool, restore: Restore, world: &World) -> Vec<Object> {
    let mut objects = Vec::new();
    let keys_set = reconfigure::keys_set(cluster, pool, world);
    for node in &pool.nodes {
        for volume in &pool.storage.volumes {
            let VolumeSource::Claim { size, attributes_class, delete_claim, .. } = &volume.source else { continue };
            let name = names::claim(&names::volume(volume.id), &node.pod);
            let Some(present) = world.claim(&name) else { continue };
            let size = resizing::request(size, present);
            let (mut labels, mut annotations) =
                (all_labels(cluster, pool), all_annotations(cluster, pool, node, *delete_claim));
            if pool.is_controller && volume.id == pool.storage.metadata_volume() {
                annotations.insert(names::FOUNDED.to_owned(), founding::mark(&cluster.founding).to_owned());
            }
            if restore == Restore::Ended {
                annotations.insert(backup::RESTORE_ENDED.to_owned(), "true".to_owned());
            }
            if !keys_set.is_empty() {
                annotations.insert(names::SET_AT_RUN_TIME.to_owned(), serde_json::json!(keys_set).to_string());
            }
            for key in [names::EMPTIED, leftovers::LEFT].into_iter().filter(|key| present.annotation(key).is_some()) {
                annotations.insert(key.to_owned(), "false".to_owned());
            }
            // The gap may have closed, and apply cannot remove what a recovery has written.
            if detached::has_gap(&pool.nodes) || present.annotation(detached::POOL_ORDINALS).is_some() {
                // A node that stops for good is left out, which marks its own claims as unused.
                let members = pool.nodes.iter().take(pool.started.max(pool.wanted));
                annotations.insert(detached::POOL_ORDINALS.to_owned(), detached::text(members));
            }
            if present.label(names::INSTANCE).is_some() {
                // Strimzi sets this label. Apply cannot remove another manager's label, but it can blank it.
                labels.insert(names::INSTANCE.to_owned(), String::new());
            }
            let mut metadata = metadata(name, labels, annotations);
            metadata.namespace = Some(cluster.namespace.clone());
            metadata.owner_references = delete_claim.then(|| vec![cluster.owner.clone()]);
            let spec = PersistentVolumeClaimSpec {
                volume_attributes_class_name: attributes_class.clone(),
                resources: Some(requests(size)),
                ..PersistentVolumeClaimSpec::default()
            };
            let claim = PersistentVolumeClaim { metadata, spec: Some(spec), status: None };
            objects.push(Object::new(ObjectKind::PersistentVolumeClaim, &claim));
        }
    }
    objects
}

/// Returns the labels that identify a claim as ours.
fn own_labels(spec: &Spec, pool: &Pool) -> Keys {
    let mut labels = names::labels(&spec.name);
    labels.insert(names::POOL_NAME.to_owned(), pool.name.clone());
    untracked(labels)
}

/// Removes the tracking keys of GitOps tools. Claims usually have no owner, so a tool that tracked one would find it in
/// no manifest and delete it with its data.
fn untracked(mut keys: Keys) -> Keys {
    keys.retain(|key, _| !names::is_tracking(key));
    keys
}

fn all_labels(cluster: &Cluster, pool: &Pool) -> Keys {
    let mut labels = pool.inherited_labels.clone();
    labels.extend(pool.templates.claim.labels.clone());
    labels = untracked(labels);
    labels.extend(own_labels(cluster, pool));
    labels
}

fn all_annotations(cluster: &Cluster, pool: &Pool, node: &Node, delete_claim: bool) -> Keys {
    let mut annotations = untracked(pool.templates.claim.annotations.clone());
    annotations.insert(names::DELETE_CLAIM.to_owned(), delete_claim.to_string());
    annotations.insert(names::CLUSTER_ID.to_owned(), cluster.cluster_id.to_string());
    annotations.insert(names::NODE_ID.to_owned(), node.id.to_string());
    annotations
}

fn metadata(name: String, labels: Keys, annotations: Keys) -> ObjectMeta {
    ObjectMeta { name: Some(name), labels: Some(labels), annotations: Some(annotations), ..ObjectMeta::default() }
}

fn requests(size: &str) -> VolumeResourceRequirements {
    VolumeResourceRequirements {
        requests: Some(BTreeMap::from([("storage".to_owned(), Quantity(size.to_owned()))])),
        ..VolumeResourceRequirements::default()
    }
}
