//! The parts of a pod that node port listeners need: a file with the machine's address, filled from an annotation that
//! the operator sets.

use k8s_openapi::api::core::v1::{DownwardAPIVolumeFile, EnvVar};
use ottla_model::names;
use ottla_model::view::Pod;

use super::rack::POD_PATH;
use crate::model::{Cluster, Listener, ListenerType, Node, Pool};
use crate::parts::{self, POD_VOLUME};
use crate::rules::hosts;

/// The environment variable with the pod's `status.hostIP`.
const HOST: &str = "OTTLA_MACHINE_ADDRESS";

/// Returns the listeners that advertise the machine's address.
fn listeners<'a>(cluster: &'a Cluster, pool: &'a Pool) -> impl Iterator<Item = &'a Listener> {
    let needs_host = |listener: &&Listener| {
        let is_advertised =
            |node: &Node| listener.advertised.get(&node.id).is_some_and(|announced| announced.host.is_some());
        listener.kind == ListenerType::NodePort && pool.is_broker && !pool.nodes.iter().all(is_advertised)
    };
    cluster.listeners.open.iter().filter(needs_host)
}

/// Returns the options from which a broker learns its machine's address. Without the annotation it falls back to the
/// host IP.
pub(super) fn options(cluster: &Cluster, pool: &Pool) -> Vec<String> {
    let of_listener = |listener: &Listener| {
        let file = format!("{}={POD_PATH}/{}", listener.identifier(), file(&hosts::annotation(listener)));
        ["--host-file".to_owned(), file]
    };
    let mut options: Vec<String> = listeners(cluster, pool).flat_map(of_listener).collect();
    if !options.is_empty() {
        options.extend(["--host-default".to_owned(), format!("$({HOST})")]);
    }
    options
}

/// Returns the environment variable that the options refer to.
pub(super) fn variable(cluster: &Cluster, pool: &Pool) -> Option<EnvVar> {
    listeners(cluster, pool).next()?;
    Some(parts::pod_variable(HOST, "status.hostIP"))
}

/// Returns the address files. They are empty until the pod has the annotations.
pub(super) fn files(cluster: &Cluster, pool: &Pool) -> Vec<DownwardAPIVolumeFile> {
    let mut annotations: Vec<String> = listeners(cluster, pool).map(hosts::annotation).collect();
    annotations.sort();
    annotations.dedup();
    let file =
        |annotation: String| parts::field_file(file(&annotation), format!("metadata.annotations['{annotation}']"));
    annotations.into_iter().map(file).collect()
}

fn file(annotation: &str) -> &str {
    annotation.strip_prefix(names::OTTLA).unwrap_or(annotation)
}

/// Returns the address annotations that a pod waits for.
pub(crate) fn awaited(pod: Pod<'_>) -> impl Iterator<Item = &str> {
    let files = pod.volumes().filter(|volume| volume["name"] == POD_VOLUME);
    let files = files.filter_map(|volume| volume["downwardAPI"]["items"].as_array()).flatten();
    let paths = files.filter_map(|file| file["fieldRef"]["fieldPath"].as_str());
    paths.filter_map(|path| path.strip_prefix("metadata.annotations['")?.strip_suffix("']"))
}
