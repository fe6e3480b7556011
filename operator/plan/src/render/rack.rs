//! The rack-related parts of a pod: how a broker learns its rack, and how pods spread over racks.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{DownwardAPIVolumeFile, PodSpec, TopologySpreadConstraint};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use ottla_model::names;
use ottla_model::view::Pod;

use crate::model::{Cluster, Pool, Rack};
use crate::parts::{self, POD_VOLUME};

/// The mount path of the downward API volume.
pub(super) const POD_PATH: &str = "/etc/ottla-pod";
/// The file with the pod's rack.
const FILE: &str = "rack";

/// Returns the options by which a broker learns its rack.
pub(super) fn options(cluster: &Cluster, pool: &Pool) -> Vec<String> {
    match cluster.rack.as_ref().filter(|_| pool.is_broker) {
        None => Vec::new(),
        Some(Rack::Label(_)) => vec!["--rack-file".to_owned(), format!("{POD_PATH}/{FILE}")],
        // Kubernetes expands the variable.
        Some(Rack::Variable(name)) => vec!["--override".to_owned(), format!("broker.rack=$({name})")],
    }
}

/// Returns the file with the pod's rack. It is empty until the pod has the label.
pub(super) fn file(cluster: &Cluster, pool: &Pool) -> Option<DownwardAPIVolumeFile> {
    let Some(Rack::Label(key)) = cluster.rack.as_ref().filter(|_| pool.is_broker) else { return None };
    Some(parts::label_file(FILE, key))
}

/// Returns the label that a running pod waits for to learn its rack.
pub(crate) fn awaited(pod: Pod<'_>) -> Option<&str> {
    let volume = pod.volumes().find(|volume| volume["name"] == POD_VOLUME)?;
    let mut paths =
        volume["downwardAPI"]["items"].as_array()?.iter().filter_map(|file| file["fieldRef"]["fieldPath"].as_str());
    paths.find_map(|path| path.strip_prefix("metadata.labels['")?.strip_suffix("']"))
}

/// Restricts brokers to machines with a rack label, and spreads pods over racks unless the user has set spread
/// constraints.
pub(super) fn place(cluster: &Cluster, pool: &Pool, spec: &mut PodSpec) {
    let Some(Rack::Label(key)) = &cluster.rack else { return };
    if pool.is_broker {
        parts::require_machine_label(key, spec.affinity.get_or_insert_default());
    }
    if spec.topology_spread_constraints.is_none() {
        let role = if pool.is_broker { names::BROKER_ROLE } else { names::CONTROLLER_ROLE };
        let mut labels = names::selector(&cluster.name);
        labels.insert(role.to_owned(), "true".to_owned());
        // Explicit constraints replace the scheduler's default spreading over machines, so that is added again.
        let keys = BTreeSet::from([key.as_str(), "kubernetes.io/hostname"]);
        let spread = |key: &str| TopologySpreadConstraint {
            max_skew: 1,
            topology_key: key.to_owned(),
            // A full or failed rack must not keep a broker from running in another.
            when_unsatisfiable: "ScheduleAnyway".to_owned(),
            label_selector: Some(LabelSelector { match_labels: Some(labels.clone()), ..LabelSelector::default() }),
            ..TopologySpreadConstraint::default()
        };
        spec.topology_spread_constraints = Some(keys.into_iter().map(spread).collect());
    }
}
