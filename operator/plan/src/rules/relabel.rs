//! Updates the user's labels and annotations on running pods. A restart would interrupt clients and erase ephemeral
//! storage just for a label. The few that work only in a new pod are part of its [revision](crate::surroundings::revision).
//!
//! Each pod records the keys that it was given. This distinguishes a key that is no longer wanted from one that someone
//! else added.

use std::collections::BTreeMap;

use ottla_model::names::{self, Keys};

use crate::model::{Cluster, Metadata, Pool};
use crate::plan::Action;
use crate::rules::{Pass, Steps};
use crate::world::World;

/// Returns the user's metadata for a pool's pods, from the resources' labels and the pod template.
pub(crate) fn given(cluster: &Cluster, pool: &Pool) -> Metadata {
    let mut labels = cluster.inherited_labels.clone();
    labels.extend(pool.inherited_labels.clone());
    labels.extend(pool.templates.pod.labels.clone());
    let own = names::labels(&cluster.name);
    labels.retain(|key, _| !own.contains_key(key));
    Metadata { labels, annotations: pool.templates.pod.annotations.clone() }
}

/// Returns the value of the annotation that records this metadata, or `None` if it is empty.
pub fn memory(given: &Metadata) -> Option<String> {
    (*given != Metadata::default()).then(|| serde_json::json!(given).to_string())
}

/// Updates the running pods of all pools.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster) -> Steps {
    let mut actions = Vec::new();
    for pool in &cluster.nodes.pools {
        let wanted = given(cluster, pool);
        actions.extend(pool.nodes.iter().filter_map(|node| decide_for_pod(&node.pod, &wanted, pass.world)));
    }
    Steps::of(actions)
}

/// Adds missing keys to a running pod, and removes recorded keys that are no longer wanted.
pub fn decide_for_pod(name: &str, wanted: &Metadata, world: &World) -> Option<Action> {
    let memory = memory(wanted);
    let pod = world.pod(name).filter(|pod| !pod.is_terminating());
    let pod = pod.filter(|pod| pod.annotation(names::GIVEN) != memory.as_deref())?;
    let before = pod.annotation(names::GIVEN).and_then(|text| serde_json::from_str(text).ok());
    let before: Metadata = before.unwrap_or_default();
    let labels = changes(before.labels, &wanted.labels);
    let mut annotations = changes(before.annotations, &wanted.annotations);
    annotations.insert(names::GIVEN.to_owned(), memory);
    Some(Action::Relabel { pod: name.to_owned(), labels, annotations })
}

fn changes(before: Keys, wanted: &Keys) -> BTreeMap<String, Option<String>> {
    let mut changes: BTreeMap<String, Option<String>> = before.into_keys().map(|key| (key, None)).collect();
    changes.extend(wanted.iter().map(|(key, value)| (key.clone(), Some(value.clone()))));
    changes
}
