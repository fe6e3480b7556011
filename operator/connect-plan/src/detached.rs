//! Runs workers with templated volumes, which a StatefulSet cannot give to its pods.
//!
//! Their StatefulSet has no replicas, and only stores the template with the number of pods. The operator creates the pods
//! from that stored template, so they also return while the resource is paused or refused.

use ottla_crds::raw::WorkerResource;
use ottla_model::ObjectKind;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Meta, Pod};
use ottla_plan::question::Inquiry;
use ottla_plan::rules::detached::{LABEL, fill_in, render_pod};
use ottla_plan::{Action, Answer, Plan, Question, World, validate};
use serde_json::{Value, json};

use crate::model::Workers;
use crate::names::{DETACHED_REPLICAS, Names};
use crate::references::References;
use crate::roll;

/// Returns whether a pod or a pod template has templated volumes.
pub(crate) fn is_marked(pod: &Value) -> bool {
    Meta::of(pod).label(LABEL).is_some()
}

/// Returns the number of pods that are run from a StatefulSet, by Kubernetes or by the operator.
pub(crate) fn replicas(set: &Value) -> i64 {
    own_replicas(set).map(i64::from).or(set["spec"]["replicas"].as_i64()).unwrap_or(1)
}

fn own_replicas(set: &Value) -> Option<i32> {
    Meta::of(&set["spec"]["template"]).annotation(DETACHED_REPLICAS)?.parse().ok()
}

/// Sets the number of pods in the spec of a StatefulSet.
pub(crate) fn scale(spec: &mut Value, replicas: i32) {
    if is_marked(&spec["template"]) {
        spec["template"]["metadata"]["annotations"][DETACHED_REPLICAS] = json!(replicas.to_string());
        spec["replicas"] = json!(0);
    } else {
        spec["replicas"] = json!(replicas);
    }
}

/// Refuses the resource unless each of its pods can be created and can mount its Secrets and ConfigMaps.
pub(crate) fn check(
    workers: &Workers,
    inquiry: &Inquiry<'_>,
    references: &mut References<'_>,
    findings: &mut Findings,
) {
    let volumes = &workers.templates.templated_volumes;
    if !volumes.is_empty() && inquiry.answer(Question::MayCreate(ObjectKind::Pod)) == Some(&Answer::MayCreate(false)) {
        let message = "spec.template.pod.templatedVolumes: the operator must be allowed to create pods; set \
                       rbac.createPods in the chart";
        findings.refuse_as(&Subject::Workers, Reason::MissingResource, message.to_owned());
    }
    for volume in volumes {
        for ordinal in 0..workers.replicas {
            let mut filled = json!(volume);
            fill_in(&mut filled, &workers.names().pod(ordinal), &ordinal.to_string());
            references.check_volume(&serde_json::from_value(filled).expect("only strings of the volume have changed"));
        }
    }
}

/// Adds the steps that the StatefulSet controller takes for other workers.
pub(crate) fn add_to(plan: &mut Plan, resource: &WorkerResource, world: &World) {
    let names = Names { kind: resource.kind, resource: resource.name() };
    let set = world.stateful_set(&names.component());
    let Some(set) = set.filter(|set| names.has_labels(set.body()) && !set.is_terminating()) else { return };
    let wanted = Vec::from_iter((0..own_replicas(set.body()).unwrap_or(0)).map(|ordinal| names.pod(ordinal)));
    // The StatefulSet would adopt and delete a pod without a controller, and `kubectl drain` would refuse to evict it.
    let mut owner = validate::owner(&resource.metadata, resource.kind);
    owner.controller = Some(true);
    let mut actions = Vec::new();
    for (ordinal, name) in wanted.iter().enumerate().filter(|(_, name)| world.pod(name).is_none()) {
        let mut pod = render_pod(set, name, true);
        fill_in(&mut pod.body["spec"]["volumes"], name, &ordinal.to_string());
        pod.body["metadata"]["ownerReferences"] = json!([owner]);
        actions.push(Action::Create(pod));
    }
    for (name, body) in roll::pods(names, world) {
        let pod = Pod::of(body);
        let is_unwanted = match is_marked(body) {
            true => pod.has_ended() || wanted.iter().all(|one| one != name),
            // The first templated volume replaces the StatefulSet, which orphans its pods.
            false => is_marked(set.template().body()),
        };
        if is_unwanted && !pod.is_terminating() {
            actions.push(Action::Delete { key: ObjectKind::Pod.named(name), uid: pod.uid().to_owned() });
        }
    }
    // These steps come first, so that no failed step keeps a worker down.
    plan.actions.retain(|later| actions.iter().all(|action| action.target() != later.target()));
    plan.actions.splice(..0, actions);
}

/// Stops or orphans a pod for a return to Strimzi. The deletion of the StatefulSet does that only for its own pods.
pub(crate) fn release(name: &str, pod: Pod<'_>, must_stop: bool) -> Option<Action> {
    if !is_marked(pod.body()) || pod.is_terminating() {
        return None;
    }
    let key = ObjectKind::Pod.named(name);
    if must_stop {
        return Some(Action::Delete { key, uid: pod.uid().to_owned() });
    }
    let patch = json!({"metadata": {"labels": {LABEL: null}, "ownerReferences": []}});
    Some(Action::Patch { key, patch, because: "the other operator takes it over".to_owned() })
}
