//! Changes the CPU and memory of running workers, with the same annotations on pods as for Kafka's nodes.
//!
//! A pod whose resize fails keeps a revision that matches no template, and so is restarted like any outdated pod.

use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::rules::resources::{
    BASE, BOUNDS, RESIZABLE, UNKNOWN, are_same, has_failed, keeps_bounds, lowers_request, memory_limit,
    with_default_requests,
};
use ottla_plan::{Action, World};
use serde_json::{Value, json};

use crate::model::{Runtime, Workers};

/// Returns the part of a pod's spec that only a restart can change.
pub(crate) fn fixed_part(workers: &Workers, spec: &Value) -> Value {
    let mut fixed = spec.clone();
    for list in ["initContainers", "containers"] {
        for container in fixed[list].as_array_mut().into_iter().flatten() {
            for bound in BOUNDS {
                for name in RESIZABLE {
                    container["resources"][bound][name] = Value::Null;
                }
            }
        }
    }
    // A running JVM cannot change its maximum heap.
    let heap_follows_limit = workers.runtime == Runtime::Java && workers.jvm.heap_max.is_none();
    let limit = heap_follows_limit.then(|| &spec["containers"][0]["resources"]["limits"]["memory"]);
    json!([fixed, limit])
}

/// Resizes the pods that differ from the template only in CPU and memory.
pub(crate) fn decide(workers: &Workers, template: &Value, world: &World) -> Vec<Action> {
    let revision = Meta::of(template).annotation(names::REVISION).unwrap_or_default();
    let base = Meta::of(template).annotation(BASE);
    let mut actions = Vec::new();
    for name in (0..workers.replicas).map(|ordinal| workers.names().pod(ordinal)) {
        let Some(pod) = world.pod(&name).filter(|pod| !pod.is_terminating()) else { continue };
        let annotate = |annotation, value: &str| Action::Annotate {
            key: ObjectKind::Pod.named(&name),
            annotation,
            value: Some(value.to_owned()),
        };
        let has_base = base.is_some() && pod.annotation(BASE) == base;
        let is_settled = pod.annotation(names::REVISION) != Some(UNKNOWN);
        if pod.annotation(BASE).is_some() && has_failed(pod, &workers.names().component(), workers.waits_for_room) {
            actions.extend(is_settled.then(|| annotate(names::REVISION, UNKNOWN)));
        } else if pod.annotation(names::REVISION) == Some(revision) {
            actions.extend(base.filter(|_| !has_base).map(|base| annotate(BASE, base)));
        } else if has_base
            && pod.is_ready()
            && let Some([present, wanted]) = possible_change(template, pod.body())
        {
            if are_same(&present, &wanted) {
                // A refused resize was reverted, or the operator stopped before the last step of one.
                actions.push(annotate(names::REVISION, revision));
            } else if is_settled {
                let resize = Action::Resize { pod: name.clone(), resources: wanted };
                actions.extend([annotate(names::REVISION, UNKNOWN), resize, annotate(names::REVISION, revision)]);
            }
        }
    }
    actions
}

/// Returns the present and the wanted resources of a pod's worker, if the change takes effect without a restart.
fn possible_change(template: &Value, pod: &Value) -> Option<[Value; 2]> {
    // Webhooks may have added containers.
    let both = |list: &str, wanted: &Value| {
        let present = pod["spec"][list].as_array()?.iter().find(|container| container["name"] == wanted["name"])?;
        Some([present, wanted].map(|container| with_default_requests(container["resources"].clone())))
    };
    for container in template["spec"]["initContainers"].as_array().into_iter().flatten() {
        let [present, wanted] = both("initContainers", container)?;
        if lowers_request(&present, &wanted) {
            return None;
        }
    }
    let [present, wanted] = both("containers", &template["spec"]["containers"][0])?;
    // A worker may already hold more memory than a lower limit allows.
    let is_possible =
        wanted.is_object() && memory_limit(&present) <= memory_limit(&wanted) && keeps_bounds(&present, &wanted);
    is_possible.then_some([present, wanted])
}
