//! Names the differences between the pod template and the configuration that a pool has, and those that it is to get. The
//! names explain restarts; only fingerprints decide them.

use std::collections::BTreeSet;

use ottla_model::names;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{key_password, pod, properties};
use crate::difference::contains;
use crate::model::{Cluster, Node, Pool};
use crate::world::World;

/// The fields that the API server adds to a pod template that lacks them.
const DEFAULTED: [&str; 15] = [
    "apiVersion",
    "defaultMode",
    "dnsPolicy",
    "failureThreshold",
    "imagePullPolicy",
    "periodSeconds",
    "protocol",
    "restartPolicy",
    "schedulerName",
    "scheme",
    "serviceAccount",
    "successThreshold",
    "terminationMessagePath",
    "terminationMessagePolicy",
    "timeoutSeconds",
];

/// The changes that take effect only in a new pod. Values are left out, because they may be secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Changes {
    /// The keys of the nodes' configuration.
    pub(crate) keys: BTreeSet<String>,
    /// The paths in the pod template, such as `spec.containers[kafka].image`.
    pub(crate) fields: BTreeSet<String>,
}

/// The paths at which two documents differ.
#[derive(Default)]
struct Differences {
    /// The present document lacks the wanted value.
    changed: BTreeSet<String>,
    /// Only the present document has a value.
    surplus: BTreeSet<String>,
}

/// Compares the observed StatefulSet and ConfigMap of a pool with the `wanted` pod template and configuration.
pub(crate) fn changes(cluster: &Cluster, pool: &Pool, wanted: &Value, world: &World) -> Changes {
    let Some(set) = world.stateful_set(&names::pool(&cluster.name, &pool.name)) else { return Changes::default() };
    let (template, config) = (set.template(), world.pool_config(&cluster.name, &pool.name));
    let of_node = |node: &Node| {
        let file = config?.entry(&pod::config_of(template, &node.pod)?)?;
        properties::changed_keys(cluster, pool, node, file)
    };
    let keys = pool.nodes.iter().find_map(of_node).unwrap_or_default();
    let (present, mut found) = (template.body(), Differences::default());
    let [wanted_spec, present_spec] = [wanted, present].map(|template| key_password::without_list(&template["spec"]));
    found.compare("spec", &wanted_spec, &present_spec);
    // A webhook may have added a surplus field, and most metadata changes without a restart. So those are named only if
    // nothing else explains the new revision.
    if keys.is_empty() && found.changed.is_empty() {
        found.changed = std::mem::take(&mut found.surplus);
    }
    if keys.is_empty() && found.changed.is_empty() {
        found.compare("metadata", &wanted["metadata"], &present["metadata"]);
        found.changed.retain(|path| !path.contains("ottla.io/") && !path.contains("strimzi.io/"));
    }
    Changes { keys, fields: found.changed }
}

impl Differences {
    fn compare(&mut self, path: &str, wanted: &Value, present: &Value) {
        let (Some(wanted_parts), Some(present_parts)) = (parts(wanted), parts(present)) else {
            if !contains(present, wanted) {
                self.changed.insert(path.to_owned());
            }
            return;
        };
        for (step, wanted) in &wanted_parts {
            let present =
                present_parts.iter().find(|(other, _)| other == step).map_or(&Value::Null, |(_, value)| value);
            self.compare(&format!("{path}{step}"), wanted, present);
        }
        for (step, present) in &present_parts {
            let is_expected = contains(&Value::Null, present) || DEFAULTED.contains(&&step[1..]);
            if !is_expected && wanted_parts.iter().all(|(other, _)| other != step) {
                self.surplus.insert(format!("{path}{step}"));
            }
        }
    }
}

/// Returns the fields of an object, or the elements of a list if all have a name. Each comes with its step of a path.
fn parts(value: &Value) -> Option<Vec<(String, &Value)>> {
    match value {
        Value::Object(fields) => Some(fields.iter().map(|(name, field)| (format!(".{name}"), field)).collect()),
        Value::Array(elements) => {
            // One volume may be mounted at several paths.
            let name = |element: &Value| element["mountPath"].as_str().or(element["name"].as_str()).map(str::to_owned);
            elements.iter().map(|element| Some((format!("[{}]", name(element)?), element))).collect()
        }
        _ => None,
    }
}
