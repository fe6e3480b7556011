//! Renders the start list: the connectors that may run when workers return. A starting worker pauses all others.
//!
//! The list exists only while no worker is up. Otherwise changes reach the workers through their REST API, and a list would
//! go out of date whenever the resource is paused or refused.

use std::collections::BTreeSet;

use ottla_crds::raw::KafkaConnector;
use ottla_model::names;
use ottla_plan::World;
use serde_json::json;

use crate::model::{State, Workers};
use crate::{roll, validate};

/// Returns the content of the file, if there should be one.
pub(crate) fn render(workers: &Workers, resources: Option<&[KafkaConnector]>, world: &World) -> Option<String> {
    if !workers.manages_connectors || roll::pods(workers.names(), world).iter().any(|(_, pod)| roll::is_up(pod)) {
        return None;
    }
    let listed: BTreeSet<&str> = if workers.kind.is_mirror() {
        workers.connectors.iter().filter(|one| one.state == State::Running).map(|one| one.name.as_str()).collect()
    } else {
        resources?.iter().filter(|one| may_run(one, &workers.name)).map(KafkaConnector::name).collect()
    };
    Some(json!(listed).to_string())
}

/// Returns whether the operator would leave a connector running. It leaves a paused, invalid or unlabeled resource alone.
fn may_run(resource: &KafkaConnector, cluster: &str) -> bool {
    let label = resource.metadata.labels.as_ref().and_then(|labels| labels.get(names::CLUSTER));
    let Some(named) = label.filter(|name| !name.is_empty()) else { return true };
    let is_paused = names::is_true(resource.annotation(names::PAUSE));
    named == cluster && (is_paused || validate::connector(resource).0.is_none_or(|one| one.state == State::Running))
}
