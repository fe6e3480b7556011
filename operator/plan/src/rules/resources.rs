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
const WAIT_FOR_DEFERRED: &str = "strimzi.io/in-place-resizing-wait-for-deferred";
/// Annotation of a pod: the fingerprint of its template without CPU and memory.
const BASE: &str = "ottla.io/revision-without-resources";
/// The revision of a pod during a resize. It remains after a failure or a crash, and matches no template.
const UNKNOWN: &str = "resizing";
/// The resources that Kubernetes can change.
const RESIZABLE: [&str; 2] = ["cpu", "memory"];
/// The fields with quantities.
const BOUNDS: [&str; 2] = ["limits", "requests"];

/// The pods whose restarts depend on a resize.
#[derive(Default)]
pub(crate) struct Resizes {
    /// The pods that this plan resizes.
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
        for node in pool.nodes.iter().take(pool.started) {
            let Some(pod) = pass.world.pod(&node.pod).filter(|pod| !pod.is_terminating()) else { continue };
            if pod.annotation(BASE).is_some() && has_failed(pod, is_set(pass, pool, WAIT_FOR_DEFERRED)) {
                resizes.failed.insert(node.pod.clone());
                continue;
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
                actions.extend((!has_base).then(|| annotate(BASE, base)));
            } else if let Some(resources) = new_resources(pool, pod).filter(|_| has_base && present != Some(UNKNOWN)) {
                let resize = Action::Resize { pod: node.pod.clone(), resources };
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

/// Returns the wanted resources of a pod's node, if they take effect without a restart.
fn new_resources(pool: &Pool, pod: Pod<'_>) -> Option<Value> {
    let mut wanted = json!(pool.resources.as_ref().filter(|_| pod.is_ready())?);
    let present = &render::container_of(pod)?["resources"];
    let mut init_containers = pod.body()["spec"]["initContainers"].as_array()?.iter();
    let initial = &init_containers.find(|container| container["name"] == names::INIT_CONTAINER)?["resources"];
    let amount = |value: &Value| value.as_str().and_then(quantity::parse);
    for name in RESIZABLE {
        // A new pod would get this default.
        if wanted["requests"][name].is_null() && !wanted["limits"][name].is_null() {
            wanted["requests"][name] = wanted["limits"][name].clone();
        }
        let is_removed = BOUNDS.iter().any(|bound| wanted[bound][name].is_null() && !present[bound][name].is_null());
        // The init container cannot be resized, and the pod would go on reserving its request.
        if is_removed || amount(&wanted["requests"][name]) < amount(&initial["requests"][name]) {
            return None;
        }
    }
    // A node derives its memory budgets from the limit when it starts, and would outgrow a lower one.
    let [before, after] = [present, &wanted].map(|all| amount(&all["limits"]["memory"]).unwrap_or(f64::INFINITY));
    (before <= after).then_some(wanted)
}

/// Returns whether the kubelet reports that it does not carry out a resize.
fn has_failed(pod: Pod<'_>, waits_for_room: bool) -> bool {
    let mut holding = pod.status().conditions().filter(|condition| condition.is_true());
    holding.any(|condition| match (condition.kind(), condition.reason()) {
        ("PodResizePending", "Deferred") => !waits_for_room,
        ("PodResizePending", "Infeasible") | ("PodResizeInProgress", "Error") => true,
        _ => false,
    })
}
