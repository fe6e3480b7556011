//! Labels pods with their rack. Brokers wait for this label before they register, see `render/rack.rs`.
//!
//! Since version 1.35, Kubernetes copies a machine's zone and region to its pods. The operator does this for other
//! labels and for older versions, because brokers have no access to the API server. It also does so for paused and
//! refused clusters, whose pods can still be evicted and would otherwise not come back.

use std::collections::BTreeMap;

use crate::finding::{Findings, Reason, Subject};
use crate::object::ObjectKind;
use crate::plan::Action;
use crate::question::Inquiry;
use crate::render;
use crate::world;

/// Decides which pods get the label of their machine.
pub(crate) fn decide(cluster: &str, inquiry: &Inquiry<'_>, findings: &mut Findings) -> Vec<Action> {
    let mut actions = Vec::new();
    let pods = inquiry.world.of_kind(ObjectKind::Pod);
    for (name, pod) in pods.filter(|(_, pod)| world::has_our_labels(pod, cluster) && !world::is_terminating(pod)) {
        let Some(key) = render::awaited_rack(pod).filter(|key| world::label(pod, key).is_none()) else { continue };
        let Some(machine) = pod["spec"]["nodeName"].as_str() else { continue };
        let why = match inquiry.machine_label(machine, key) {
            None => continue,
            Some(Ok(Some(rack))) => {
                let labels = BTreeMap::from([(key.to_owned(), Some(rack.to_owned()))]);
                actions.push(Action::Relabel { pod: name.to_owned(), labels, annotations: BTreeMap::new() });
                continue;
            }
            Some(Ok(None)) => format!("node {machine} has no such label"),
            Some(Err(why)) => format!("node {machine} cannot be read: {why}"),
        };
        let message =
            format!("the broker of pod {name} waits for its rack: spec.kafka.rack.topologyKey is {key}, and {why}");
        findings.warn(&Subject::Kafka, Reason::Rack, message);
    }
    actions
}
