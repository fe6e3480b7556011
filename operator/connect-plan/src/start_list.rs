//! Renders the start list: the connectors that may run when workers return. A starting worker pauses all others.
//!
//! The list exists only while no worker is up. Otherwise changes reach the workers through their REST API, and a list would
//! go out of date whenever the resource is paused or refused.

use std::collections::BTreeSet;

use ottla_crds::raw::KafkaConnector;
use ottla_model::{ObjectKind, names};
use ottla_plan::{Action, Plan, World};
use serde_json::json;

use crate::model::{State, Workers};
use crate::names::{Names, START_LIST_FILE};
use crate::{roll, validate};

/// Returns the content of the file, if there should be one.
pub(crate) fn render(workers: &Workers, resources: Option<&[KafkaConnector]>, world: &World) -> Option<String> {
    if !workers.manages_connectors || is_any_up(workers.names(), world) {
        return None;
    }
    let listed: BTreeSet<&str> = if workers.kind.is_mirror() {
        workers.connectors.iter().filter(|one| one.state == State::Running).map(|one| one.name.as_str()).collect()
    } else {
        resources?.iter().filter(|one| may_run(one, &workers.name)).map(KafkaConnector::name).collect()
    };
    Some(json!(listed).to_string())
}

/// Removes a used list from a ConfigMap that the plan leaves alone, because the workers are paused, refused or frozen.
/// Local workers read no ConfigMap; their supervisor removes the file.
pub(crate) fn decide_removal(names: Names<'_>, plan: &Plan, world: &World) -> Option<Action> {
    let key = ObjectKind::ConfigMap.named(names.config());
    if world.platform.machine().is_some() || plan.objects.iter().any(|object| object.key == key) {
        return None;
    }
    let config = world.get(&key).filter(|config| names.has_labels(config))?;
    let is_used = config["data"][START_LIST_FILE].is_string() && is_any_up(names, world);
    let patch = json!({"data": {START_LIST_FILE: null}});
    is_used.then(|| Action::Patch { key, patch, because: "the workers have read their start list".to_owned() })
}

fn is_any_up(names: Names<'_>, world: &World) -> bool {
    roll::pods(names, world).iter().any(|(_, pod)| roll::is_up(pod))
}

/// Returns whether the operator would leave a connector running. It leaves a paused, invalid or unlabeled resource alone.
fn may_run(resource: &KafkaConnector, cluster: &str) -> bool {
    let label = resource.metadata.labels.as_ref().and_then(|labels| labels.get(names::CLUSTER));
    let Some(named) = label.filter(|name| !name.is_empty()) else { return true };
    let is_paused = names::is_true(resource.annotation(names::PAUSE));
    named == cluster && (is_paused || validate::connector(resource).0.is_none_or(|one| one.state == State::Running))
}
