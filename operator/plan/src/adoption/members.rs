//! The nodes of a cluster as its StrimziPodSets list them.

use ottla_config::Properties;
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::plan::Action;
use crate::world::World;

/// The annotation in which Ottla's entry keeps Strimzi's, so that one write both replaces and saves it.
pub(super) const ORIGINAL: &str = "ottla.io/strimzi-pod";

/// One entry of a StrimziPodSet.
pub(super) struct Member<'a> {
    /// The name of the pod.
    pub(super) name: &'a str,
    pub(super) id: NodeId,
    /// The name of the StrimziPodSet.
    pub(super) set_name: &'a str,
    /// The StrimziPodSet.
    pub(super) set: Meta<'a>,
    /// The pod that Strimzi would create now.
    pub(super) entry: Pod<'a>,
    /// The pod that exists.
    pub(super) pod: Option<Pod<'a>>,
}

/// Returns the nodes in the order of their adoption. Brokers come first, because a faulty one cannot harm the quorum.
pub(super) fn of<'a>(cluster: &str, world: &'a World) -> Vec<Member<'a>> {
    let mut members = Vec::new();
    for (set_name, set) in world.pod_sets(cluster) {
        members.extend(set.body()["spec"]["pods"].as_array().into_iter().flatten().filter_map(|entry| {
            let name = entry["metadata"]["name"].as_str()?;
            let id = NodeId(name.rsplit_once('-')?.1.parse().ok()?);
            Some(Member { name, id, set_name, set, entry: Pod::of(entry), pod: world.pod(name) })
        }));
    }
    members.sort_by_key(|member| (member.is_controller(), member.id));
    members
}

/// Returns the pod and the id of each node.
pub(crate) fn node_ids(cluster: &str, world: &World) -> impl Iterator<Item = (String, i32)> {
    of(cluster, world).into_iter().map(|member| (member.name.to_owned(), member.id.0))
}

/// Returns whether a pod or an entry runs Ottla's broker.
pub(super) fn is_ottla(pod: Pod<'_>) -> bool {
    pod.label(names::MANAGED_BY) == Some(names::OPERATOR)
}

impl Member<'_> {
    pub(super) fn is_controller(&self) -> bool {
        self.entry.is_controller()
    }

    /// Returns whether the node runs Ottla, or would after a restart.
    pub(super) fn involves_ottla(&self) -> bool {
        is_ottla(self.entry) || self.pod.is_some_and(is_ottla)
    }

    /// Returns the entry that Strimzi wrote.
    pub(super) fn original(&self) -> Option<Value> {
        match is_ottla(self.entry) {
            true => serde_json::from_str(self.entry.annotation(ORIGINAL)?).ok(),
            false => Some(self.entry.body().clone()),
        }
    }

    /// Returns the configuration that Strimzi wrote.
    pub(super) fn properties(&self, world: &World) -> Option<Properties> {
        Properties::parse(world.config_map(self.name)?.entry("server.config")?).ok()
    }

    /// Returns the step that replaces this entry.
    pub(super) fn replace(&self, entry: &Value) -> Action {
        let because =
            format!("pod {} will run {}", self.name, if is_ottla(Pod::of(entry)) { "Ottla" } else { "Apache Kafka" });
        replace_entries(self, std::slice::from_ref(entry), because)
    }
}

/// Returns the step that replaces the entries of the same names in a member's StrimziPodSet.
pub(super) fn replace_entries(member: &Member<'_>, entries: &[Value], because: String) -> Action {
    let new = |old: &Value| entries.iter().find(|new| new["metadata"]["name"] == old["metadata"]["name"]);
    let pods = member.set.body()["spec"]["pods"].as_array().into_iter().flatten();
    let pods = Vec::from_iter(pods.map(|old| new(old).unwrap_or(old)));
    let key = ObjectKind::StrimziPodSet.named(member.set_name);
    Action::Patch { key, patch: json!({"spec": {"pods": pods}}), because }
}
