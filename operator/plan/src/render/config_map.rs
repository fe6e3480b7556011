//! The ConfigMap of a pool: each pod's configuration and node id, the storage that the pods were created with, and the
//! option for formatting disks. It is mounted whole, so adding an entry for a new node restarts no other node.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use ottla_model::names::{self, Keys};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind};
use serde_json::{Value, json};

use super::{Records, mark, metadata, pod, properties};
use crate::model::{Cluster, Metadata, Node, Pool};
use crate::rules::removal::broker_role;
use crate::rules::upgrade::origin::Origin;
use crate::rules::{add_volume, client_zones, growth, reconfigure, retention};
use crate::validate::{METADATA_VERSION, scale_down, trash};
use crate::world::World;

/// Renders the ConfigMap of a pool.
pub(super) fn render(cluster: &Cluster, pool: &Pool, origin: &Origin, records: &Records, world: &World) -> Object {
    let bound = node_ids(pool);
    let storage = pool.storage.to_value().to_string();
    let origin = json!(origin).to_string();
    let annotations = [(names::NODE_IDS, bound.as_str()), (names::STORAGE, &storage), (names::ORIGIN, &origin)];
    let mut annotations = names::keys(annotations);
    annotations.extend(scale_down::record(pool).map(|ids| (scale_down::LEAVING.to_owned(), ids)));
    annotations.extend(pool.drops_broker_role.then(|| (broker_role::DROPPING.to_owned(), "true".to_owned())));
    let is_of_founder = pool.nodes.iter().any(|node| node.pod == cluster.founding.founder);
    if let Some(claim) = cluster.founding.founded_on.as_ref().filter(|_| is_of_founder) {
        annotations.insert(names::FOUNDED_ON.to_owned(), claim.clone());
    }
    if let Some(pod) = cluster.founding.outdated.as_ref().filter(|_| is_of_founder) {
        annotations.insert(names::OUTDATED_FOUNDER.to_owned(), pod.clone());
    }
    if pool.is_broker {
        let [offsets, transactions, share] = records.copies;
        annotations.insert(names::OFFSETS_COPIES.to_owned(), offsets.to_string());
        let others = [(names::TRANSACTIONS_COPIES, transactions), (names::SHARE_COPIES, share)];
        for (name, copies) in others.into_iter().filter(|(_, copies)| *copies != offsets) {
            annotations.insert(name.to_owned(), copies.to_string());
        }
    }
    if records.may_have_default_quotas {
        annotations.insert(names::DEFAULT_QUOTAS.to_owned(), "true".to_owned());
    }
    if let Some(record) = records.console_user {
        annotations.insert(names::CONSOLE_USER.to_owned(), record.to_owned());
    }
    if !pool.removed.is_empty() {
        annotations.insert(names::REMOVED_VOLUMES.to_owned(), json!(pool.removed).to_string());
    }
    annotations.extend(records.grown.get(&pool.name).map(|sizes| (growth::GROWN.to_owned(), sizes.clone())));
    let trash_record = pool.templates.claim.annotations.get(trash::RECORD);
    annotations.extend(trash_record.map(|value| (trash::RECORD.to_owned(), value.clone())));
    if !cluster.inherited_retention.is_empty() {
        annotations.insert(retention::INHERITED.to_owned(), reconfigure::text(&cluster.inherited_retention));
    }
    let keys_set = retention::keys_to_check(cluster, pool, world);
    if !keys_set.is_empty() {
        annotations.insert(names::SET_AT_RUN_TIME.to_owned(), json!(keys_set).to_string());
    }
    let template = Metadata { labels: Keys::new(), annotations };
    let labels = names::keys([(names::POOL_NAME, &pool.name)]);
    let mut data: BTreeMap<String, String> =
        pool.nodes.iter().flat_map(|node| entries(cluster, pool, node, world)).collect();
    let quorum = match &cluster.founding {
        founding if is_of_founder && founding.is_allowed => names::STANDALONE.to_owned(),
        // With static voters, the format command accepts none of its controller options, but the pod passes exactly one
        // option.
        founding if (is_of_founder && founding.has_static_voter) || founding.inherited_voters.is_some() => {
            format!("--release-version={METADATA_VERSION}")
        }
        _ => names::NO_INITIAL_CONTROLLERS.to_owned(),
    };
    data.insert(names::QUORUM_KEY.to_owned(), quorum);
    data.extend(cluster.metrics_rules.clone().map(|rules| (crate::rules::metrics::RULES_FILE.to_owned(), rules)));
    let address_zones = cluster.address_zones.clone().filter(|_| pool.is_broker);
    data.extend(address_zones.map(|text| (client_zones::MAP_FILE.to_owned(), text)));
    let map = ConfigMap {
        metadata: metadata(cluster, &names::pool_config(&cluster.name, &pool.name), &labels, &template),
        data: Some(data),
        ..ConfigMap::default()
    };
    Object::new(ObjectKind::ConfigMap, &map)
}

/// Returns the value of [`names::NODE_IDS`].
pub(super) fn node_ids(pool: &Pool) -> String {
    Value::Object(pool.nodes.iter().map(|node| (node.pod.clone(), node.id.0.into())).collect()).to_string()
}

/// Returns the `observed` ConfigMap of a deleted pool without the permission to found the cluster. It records
/// `founded_on` unless it has a record already.
pub(crate) fn without_founding(observed: &Value, founded_on: Option<String>) -> Object {
    let mut body = json!({"data": observed["data"]});
    for field in ["name", "namespace", "labels", "annotations", "ownerReferences"] {
        if let Some(value) = observed["metadata"].get(field) {
            body["metadata"][field] = value.clone();
        }
    }
    body["data"][names::QUORUM_KEY] = names::NO_INITIAL_CONTROLLERS.into();
    if let Some(record) = founded_on.filter(|_| Meta::of(observed).annotation(names::FOUNDED_ON).is_none()) {
        body["metadata"]["annotations"][names::FOUNDED_ON] = record.into();
    }
    let mut object = Object::new(ObjectKind::ConfigMap, &body);
    mark(&mut object);
    object
}

/// Returns the configuration files of a node: for the wanted storage, for the storage of a pod created now, and for the
/// storage of the running pod, whose container can restart at any time.
fn entries(cluster: &Cluster, pool: &Pool, node: &Node, world: &World) -> BTreeMap<String, String> {
    let running = world.pod(&node.pod);
    let running =
        running.and_then(|pod| Some((pod::config_of(pod, &node.pod)?, add_volume::storage_of_pod(pool, pod))));
    let named =
        [&pool.storage, &pool.storage_now].map(|storage| (names::pod_config(&node.pod, &storage.ids()), storage));
    let running = running.iter().map(|(file, storage)| (file.clone(), storage));
    // The files named after their volumes come last and win. If a pod was given the wrong file, that file stays correct
    // for other pods.
    // Usually all three are the same file, which is rendered once.
    let all: BTreeMap<_, _> = running.chain(named).collect();
    all.into_iter()
        .map(|(file, storage)| {
            let other = (*storage != pool.storage).then(|| Pool { storage: storage.clone(), ..pool.clone() });
            (file, properties::of_node(cluster, other.as_ref().unwrap_or(pool), node))
        })
        .collect()
}
