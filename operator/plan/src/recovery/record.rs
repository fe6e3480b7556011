//! The description of a cluster that each node keeps on its volume. It reaches the nodes in their pool's Secret, because a
//! spec may contain passwords.
//!
//! It lists the nodes and volumes that exist, rather than those that are wanted: one that is leaving may still hold data.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use ottla_crds::Marker;
use ottla_crds::raw::{Kafka, KafkaNodePool, RawResource};
use ottla_model::hibernation::HIBERNATE;
use ottla_model::names::{self, Keys};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::{Nodes, Pool, Spec, Storage};
use crate::render;
use crate::rules::{detached, founding, retention};

/// The entry of the Secret.
pub(crate) const ENTRY: &str = "recovery.json";
/// A larger record leaves out the manifests: a Secret holds 1 MiB, and the certificates of a whole pool have to fit.
const BYTES_MAX: usize = 128 * 1024;
/// Annotations that ask for a single operation, which a recovery must not repeat.
const TRANSIENT: [&str; 9] = [
    crate::adoption::ADOPT,
    crate::adoption::PROGRESS,
    crate::adoption::STAGE,
    names::FOUND_ANEW,
    names::SKIP_SCALE_DOWN_CHECK,
    names::ADOPT_CLAIMS,
    names::REMOVE_NODE_IDS,
    names::PAUSE,
    HIBERNATE,
];

/// Later releases read this, so a new field needs a default.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Record {
    pub(super) cluster: String,
    pub(super) namespace: String,
    pub(super) manifest: Option<Kafka>,
    /// Whether the pools are resources. Otherwise the only pool is the virtual one.
    pub(super) has_pools: bool,
    pub(super) pools: BTreeMap<String, PoolRecord>,
    /// The pods of deleted pools.
    pub(super) departing: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PoolRecord {
    pub(super) manifest: Option<KafkaNodePool>,
    /// The node ids, by pod.
    pub(super) nodes: BTreeMap<String, i32>,
    /// The claim templates.
    pub(super) claims: Vec<PersistentVolumeClaim>,
}

impl Record {
    /// Returns whether all manifests are this cluster's. They are applied with an administrator's rights, so a node must
    /// not be able to slip in another object.
    pub(super) fn describes(&self, cluster: &str) -> bool {
        let is_own = |pool: &KafkaNodePool| has_own_kind(pool) && pool.label(names::CLUSTER) == Some(cluster);
        self.cluster == cluster
            && self.manifest.iter().all(|kafka| has_own_kind(kafka) && kafka.name() == cluster)
            && self.pools.values().flat_map(|pool| &pool.manifest).all(is_own)
    }
}

/// Returns whether the nodes of a pool keep a record.
pub(crate) fn is_kept(spec: &Spec, pool: &Pool) -> bool {
    spec.platform.machine().is_none() && founding::has_disk(pool)
}

/// Serializes the record of a cluster.
pub(crate) fn render(kafka: &Kafka, resources: &[&KafkaNodePool], spec: &Spec, nodes: &Nodes) -> String {
    let of_pool = |pool: &Pool| {
        let resource = resources.iter().find(|resource| resource.name() == pool.name);
        let mut manifest = match resource {
            Some(resource) => manifest(resource),
            None => KafkaNodePool::new(&spec.namespace, &pool.name, json!({})),
        };
        manifest.metadata.labels.get_or_insert_default().insert(names::CLUSTER.to_owned(), spec.name.clone());
        let roles = [pool.is_controller.then_some("controller"), pool.is_broker.then_some("broker")];
        manifest.spec.json_mut()["roles"] = roles.into_iter().flatten().collect();
        manifest.spec.json_mut()["replicas"] = json!(pool.nodes.len());
        manifest.spec.json_mut()["storage"] = storage(&pool.storage);
        let mut claims = render::claim_templates(spec, pool);
        let kept = [crate::adoption::FROM_STRIMZI, detached::POOL_ORDINALS, retention::RECORD];
        for (key, value) in kept.into_iter().filter_map(|key| pool.templates.claim.annotations.get_key_value(key)) {
            for claim in &mut claims {
                claim.metadata.annotations.get_or_insert_default().insert(key.clone(), value.clone());
            }
        }
        PoolRecord {
            manifest: Some(manifest),
            nodes: pool.nodes.iter().map(|node| (node.pod.clone(), node.id.0)).collect(),
            claims,
        }
    };
    let mut record = Record {
        cluster: spec.name.clone(),
        namespace: spec.namespace.clone(),
        manifest: Some(manifest(kafka)),
        has_pools: !resources.is_empty(),
        pools: nodes.pools.iter().map(|pool| (pool.name.clone(), of_pool(pool))).collect(),
        departing: nodes.departing.iter().map(|node| node.pod.clone()).collect(),
    };
    let text = json!(record).to_string();
    if text.len() <= BYTES_MAX {
        return text;
    }
    record.manifest = None;
    record.pools.values_mut().for_each(|pool| pool.manifest = None);
    json!(record).to_string()
}

fn has_own_kind<K: Marker>(resource: &RawResource<K>) -> bool {
    resource.kind == K::NAME && resource.api_version.split('/').next() == Some(K::KIND.group())
}

/// Returns a resource without its status, and without the metadata of Kubernetes and of other tools.
fn manifest<K: Marker>(resource: &RawResource<K>) -> RawResource<K> {
    let only = |keys: &Option<Keys>, is_kept: fn(&str) -> bool| {
        let kept: Keys = keys.clone().into_iter().flatten().filter(|(key, _)| is_kept(key)).collect();
        (!kept.is_empty()).then_some(kept)
    };
    let mut manifest = RawResource::new(resource.namespace(), resource.name(), resource.spec.json().clone());
    manifest.metadata.labels = only(&resource.metadata.labels, |key| !names::is_tracking(key));
    manifest.metadata.annotations = only(&resource.metadata.annotations, |key| {
        (key.starts_with(names::STRIMZI) || key.starts_with(names::OTTLA))
            && !TRANSIENT.contains(&key)
            && !key.starts_with(crate::rules::backup::RESTORE_PREFIX)
    });
    manifest
}

/// Returns the storage as a manifest describes it.
fn storage(storage: &Storage) -> Value {
    let mut volumes = storage.to_value()["volumes"].take();
    for volume in volumes.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        volume.retain(|_, value| !value.is_null() && *value != json!({}));
    }
    if storage.metadata_volume().is_none() {
        return volumes[0].take();
    }
    volumes[storage.metadata]["kraftMetadata"] = json!("shared");
    json!({"type": "jbod", "volumes": volumes})
}
