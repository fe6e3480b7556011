//! Changes the CPU and memory of running pods, if the annotation [`IN_PLACE_RESIZING`] asks for it.
//!
//! A current pod records the fingerprint of its template without CPU and memory. If a later template has the same one,
//! the pod is resized and gets that template's revision. Any other pod is outdated as usual, and so is restarted.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{Object, ObjectKind, names, quantity};
use serde_json::{Value, json};

use crate::model::{Cluster, Pool};
use crate::plan::Action;
use crate::render;
use crate::rules::{Pass, Steps, roll};
use crate::validate::annotations::IN_PLACE_RESIZING;

/// The annotation that lets a pod wait until its machine has room.
pub const WAIT_FOR_DEFERRED: &str = "strimzi.io/in-place-resizing-wait-for-deferred";
/// Annotation of a pod: the fingerprint of its template without CPU and memory.
pub const BASE: &str = "ottla.io/revision-without-resources";
/// The revision of a pod during a resize. It remains after a failure or a crash, and matches no template.
pub const UNKNOWN: &str = "resizing";
/// The resources that Kubernetes can change.
pub const RESIZABLE: [&str; 2] = ["cpu", "memory"];
/// The fields with quantities.
pub const BOUNDS: [&str; 2] = ["limits", "requests"];

/// The pods whose restarts depend on a resize.
#[derive(Default)]
pub(crate) struct Resizes {
    /// The pods that this plan resizes. They are not restarted, even if an earlier resize has failed.
    pub(crate) begun: BTreeSet<String>,
    /// The pods whose kubelet does not carry out a resize.
    pub(crate) failed: BTreeSet<String>,
}

/// Resizes the pods that differ from their template only in CPU and memory.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, objects: &[Object]) -> (Resizes, Steps) {
    let mut resizes = Resizes::default();
    let mut actions = Vec::new();
    for pool in &cluster.nodes.pools {
        let Some(set) = roll::stateful_set(cluster, pool, objects) else { continue };
        let template = StatefulSet::of(&set.body).template();
        let revision = template.annotation(names::REVISION).unwrap_or_default();
        let base = is_set(pass, pool, IN_PLACE_RESIZING).then(|| base(pass, cluster, pool, template));
        // The template of a held cluster can change and keep its revision, which then says nothing about a pod's base.
        let is_exact =
            base.is_some() && render::template_fingerprint(cluster, pool, template.body(), pass.settings) == revision;
        let wanted = with_default_requests(json!(pool.resources));
        for node in pool.nodes.iter().take(pool.started) {
            let Some(pod) = pass.world.pod(&node.pod).filter(|pod| !pod.is_terminating()) else { continue };
            if pod.annotation(BASE).is_some()
                && has_failed(pod, names::CONTAINER, is_set(pass, pool, WAIT_FOR_DEFERRED))
            {
                resizes.failed.insert(node.pod.clone());
            }
            let Some(base) = base.as_deref() else { continue };
            let annotate = |annotation, value: &str| Action::Annotate {
                key: ObjectKind::Pod.named(&node.pod),
                annotation,
                value: Some(value.to_owned()),
            };
            let has_base = pod.annotation(BASE) == Some(base);
            let present = pod.annotation(names::REVISION);
            if present == Some(revision) {
                actions.extend((is_exact && !has_base).then(|| annotate(BASE, base)));
            } else if has_base && are_same(requested(pod, names::CONTAINER), &wanted) {
                // A refused resize was reverted, or the operator stopped before the last step of one.
                actions.push(annotate(names::REVISION, revision));
                resizes.begun.insert(node.pod.clone());
            } else if has_base && present != Some(UNKNOWN) && can_resize(pod, &wanted) {
                let resize = Action::Resize { pod: node.pod.clone(), resources: wanted.clone() };
                actions.extend([annotate(names::REVISION, UNKNOWN), resize, annotate(names::REVISION, revision)]);
                resizes.begun.insert(node.pod.clone());
            }
        }
    }
    (resizes, Steps::of(actions))
}

/// Returns whether an annotation is true on a pool, or else on its Kafka.
fn is_set(pass: &Pass<'_>, pool: &Pool, key: &str) -> bool {
    let resource = pass.pools.iter().find(|resource| resource.name() == pool.name);
    names::is_true(resource.and_then(|resource| resource.annotation(key)).or(pass.kafka.annotation(key)))
}

/// Returns the value of [`BASE`].
fn base(pass: &Pass<'_>, cluster: &Cluster, pool: &Pool, template: Pod<'_>) -> String {
    let resources = json!(pool.resources);
    let fixed = BOUNDS.map(|bound| {
        let all = resources[bound].as_object().into_iter().flatten();
        BTreeMap::from_iter(all.filter(|(name, _)| !RESIZABLE.contains(&name.as_str())))
    });
    let mut template = template.body().clone();
    for list in ["initContainers", "containers"] {
        template["spec"][list][0]["resources"] = json!([fixed, resources["claims"]]);
    }
    render::template_fingerprint(cluster, pool, &template, pass.settings)
}

/// Returns resources as a new pod would have them. A missing request defaults to its limit.
pub fn with_default_requests(mut wanted: Value) -> Value {
    for name in RESIZABLE {
        if wanted["requests"][name].is_null() && !wanted["limits"][name].is_null() {
            wanted["requests"][name] = wanted["limits"][name].clone();
        }
    }
    wanted
}

/// Returns the resources in the spec of a container.
fn requested<'a>(pod: Pod<'a>, name: &str) -> &'a Value {
    let mut containers = pod.body()["spec"]["containers"].as_array().into_iter().flatten();
    containers.find(|container| container["name"] == name).map_or(&Value::Null, |container| &container["resources"])
}

/// Returns the resources that the container runs with, if its kubelet reports them.
fn actual<'a>(pod: Pod<'a>, name: &str) -> Option<&'a Value> {
    pod.containers().find(|status| status["name"] == name)?.get("resources")
}

fn amount(value: &Value) -> Option<f64> {
    value.as_str().and_then(quantity::parse)
}

/// Returns whether two sets of resources have equal amounts of CPU and memory.
pub fn are_same(one: &Value, other: &Value) -> bool {
    BOUNDS.iter().all(|bound| RESIZABLE.iter().all(|name| amount(&one[bound][name]) == amount(&other[bound][name])))
}

/// Returns whether the wanted resources take effect without a restart.
fn can_resize(pod: Pod<'_>, wanted: &Value) -> bool {
    let present = requested(pod, names::CONTAINER);
    let mut init_containers = pod.body()["spec"]["initContainers"].as_array().into_iter().flatten();
    let Some(init) = init_containers.find(|container| container["name"] == names::INIT_CONTAINER) else { return false };
    if !keeps_bounds(present, wanted) || lowers_request(&init["resources"], wanted) {
        return false;
    }
    // A node derives its memory budgets from the limit when it starts, and would outgrow a lower one.
    pod.is_ready() && memory_limit(actual(pod, names::CONTAINER).unwrap_or(present)) <= memory_limit(wanted)
}

/// Returns whether every present limit and request is still set. A resize cannot remove one.
pub fn keeps_bounds(present: &Value, wanted: &Value) -> bool {
    BOUNDS
        .iter()
        .all(|bound| RESIZABLE.iter().all(|name| present[bound][name].is_null() || !wanted[bound][name].is_null()))
}

/// Returns whether a request falls below that of an init container, which cannot be resized and would go on reserving it.
pub fn lowers_request(init: &Value, wanted: &Value) -> bool {
    RESIZABLE.iter().any(|name| amount(&wanted["requests"][name]) < amount(&init["requests"][name]))
}

/// Returns the memory limit in bytes, which is infinite if none is set.
pub fn memory_limit(resources: &Value) -> f64 {
    amount(&resources["limits"]["memory"]).unwrap_or(f64::INFINITY)
}

/// Returns whether the kubelet reports that it does not carry out the latest resize.
pub fn has_failed(pod: Pod<'_>, container: &str, waits_for_room: bool) -> bool {
    // The conditions may describe a resize that was since corrected or reverted. Kubernetes 1.33 reports no generation.
    let is_behind = pod.body()["status"]["observedGeneration"].is_number() && !pod.is_observed();
    if is_behind || actual(pod, container).is_some_and(|actual| are_same(actual, requested(pod, container))) {
        return false;
    }
    let mut holding = pod.status().conditions().filter(|condition| condition.is_true());
    holding.any(|condition| match (condition.kind(), condition.reason()) {
        ("PodResizePending", "Deferred") => !waits_for_room,
        ("PodResizePending", "Infeasible") | ("PodResizeInProgress", "Error") => true,
        _ => false,
    })
}
