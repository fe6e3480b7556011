//! Labels pods with their rack. Brokers wait for this label before they register, see `render/rack.rs`.
//!
//! Since version 1.35, Kubernetes copies a machine's zone and region to its pods. The operator does this for other
//! labels and for older versions, because brokers have no access to the API server. It also does so for paused and
//! refused clusters, whose pods can still be evicted and would otherwise not come back.

use std::collections::BTreeMap;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Meta, Pod};
use serde_json::Value;

use crate::plan::Action;
use crate::question::Inquiry;
use crate::render;
use crate::rules::{Pass, Steps};

/// A pod that cannot learn its rack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// The pod.
    pub pod: String,
    /// The label that names the rack.
    pub key: String,
    /// Why the label's value is unknown.
    pub why: String,
}

/// Decides which pods of a cluster get the label of their machine.
pub(crate) fn decide(pass: &Pass<'_>, findings: &mut Findings) -> Steps {
    let (actions, unknown) = decide_labels(|pod| Meta::of(pod).has_our_labels(pass.kafka.name()), pass.inquiry);
    for Unknown { pod, key, why } in unknown {
        let message =
            format!("the broker of pod {pod} waits for its rack: spec.kafka.rack.topologyKey is {key}, and {why}");
        findings.warn(&Subject::Kafka, Reason::Rack, message);
    }
    Steps::of(actions)
}

/// Labels the pods that `is_ours` accepts and that wait for their rack. Also returns the pods that cannot be labelled.
pub fn decide_labels(is_ours: impl Fn(&Value) -> bool, inquiry: &Inquiry<'_>) -> (Vec<Action>, Vec<Unknown>) {
    let (mut actions, mut unknown) = (Vec::new(), Vec::new());
    let pods = inquiry.world.pods();
    for (name, pod) in pods.filter(|(_, pod)| is_ours(pod.body())) {
        let Some(key) = render::awaited_rack(pod) else { continue };
        match decide_label(name, pod, key, inquiry) {
            None => {}
            Some(Ok(action)) => actions.push(action),
            Some(Err(why)) => unknown.push(Unknown { pod: name.to_owned(), key: key.to_owned(), why }),
        }
    }
    (actions, unknown)
}

/// Returns the step that copies a label from its machine to a pod that lacks it, or why its value is unknown.
pub(crate) fn decide_label(
    name: &str,
    pod: Pod<'_>,
    key: &str,
    inquiry: &Inquiry<'_>,
) -> Option<Result<Action, String>> {
    let is_lacking = pod.label(key).is_none() && !pod.is_terminating();
    let machine = pod.machine().filter(|_| is_lacking)?;
    Some(of_machine(machine, key, inquiry)?.map(|rack| {
        let labels = BTreeMap::from([(key.to_owned(), Some(rack))]);
        Action::Relabel { pod: name.to_owned(), labels, annotations: BTreeMap::new() }
    }))
}

/// Returns a machine's rack, or why it is unknown. Returns `None` while the question is open.
pub(crate) fn of_machine(machine: &str, key: &str, inquiry: &Inquiry<'_>) -> Option<Result<String, String>> {
    Some(match inquiry.machine_label(machine, key)? {
        Ok(Some(rack)) => Ok(rack.to_owned()),
        Ok(None) => Err(format!("node {machine} has no such label")),
        Err(why) => Err(format!("node {machine} cannot be read: {why}")),
    })
}
