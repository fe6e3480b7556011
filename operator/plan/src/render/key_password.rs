//! Gives each node of a cluster with isolated keys the password of its own key.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{PodSpec, VolumeMount};
use ottla_model::names::{self, PROVIDERS};
use ottla_model::view::Pod;
use serde_json::Value;

use crate::model::{Cluster, Pool};
use crate::parts;

const VOLUME: &str = "node-key-passwords";
const FOLDER: &str = "/etc/ottla-key";
const FILE: &str = "password";
const PROVIDER: &str = "ottla-key";
const SETTING: &str = "ssl.key.password";

/// Mounts the password in the node's container. The setting is an option, because pods without the mount share the
/// configuration file during a roll.
pub(super) fn mount(cluster: &Cluster, pool: &Pool, spec: &mut PodSpec) {
    let Some(id) = cluster.listeners.password_ids.get(&pool.name).filter(|_| cluster.isolates_keys) else { return };
    let [_, secret, _] = names::pool_secrets(&cluster.name, &pool.name);
    // A kubelet waits for a listed entry. For any other that its copy of the Secret lacks, it would mount a directory.
    let paths: Vec<String> = pool.nodes.iter().map(|node| format!("{}.{id}", node.pod)).collect();
    let files: Vec<_> = pool.nodes.iter().zip(&paths).map(|(node, path)| (node.pod.as_str(), path.as_str())).collect();
    spec.volumes.get_or_insert_default().push(parts::secret_volume(VOLUME, &secret, &files));
    let container = &mut spec.containers[0];
    container.volume_mounts.get_or_insert_default().push(VolumeMount {
        // Such a mount is never updated, so new passwords must change the revision.
        sub_path_expr: Some(format!("$(POD_NAME).{id}")),
        ..parts::mount(VOLUME, &format!("{FOLDER}/{FILE}"), true)
    });
    let option = ["--override".to_owned(), format!("{SETTING}=${{{PROVIDER}:{FOLDER}:{FILE}}}")];
    container.args.get_or_insert_default().extend(option);
}

/// Declares the provider that reads the password, for as long as any pod of the pool needs it.
pub(super) fn declare(cluster: &Cluster, pool: &Pool, entries: &mut BTreeMap<String, String>) {
    if !cluster.listeners.password_ids.contains_key(&pool.name) {
        return;
    }
    let others = entries.get(PROVIDERS).map(String::as_str).filter(|list| !list.trim().is_empty());
    let all = others.into_iter().chain([PROVIDER]).collect::<Vec<_>>().join(",");
    entries.insert(PROVIDERS.to_owned(), all);
    entries.insert(format!("{PROVIDERS}.{PROVIDER}.class"), names::DIRECTORY_PROVIDER.to_owned());
    // A custom listener's password would take precedence, although the operator provides its key.
    for listener in &cluster.listeners.open {
        entries.remove(&(listener.prefix() + SETTING));
    }
}

/// Returns a pod's spec without the list of passwords, so that scaling a pool restarts no pod.
pub(super) fn without_list(spec: &Value) -> Value {
    let mut spec = spec.clone();
    if let Some(volume) = spec["volumes"].as_array_mut().into_iter().flatten().find(|volume| volume["name"] == VOLUME) {
        volume["secret"]["items"] = Value::Null;
    }
    spec
}

/// Returns whether a pod mounts a password.
pub(crate) fn is_mounted(pod: Pod<'_>) -> bool {
    pod.has_volume(VOLUME)
}
