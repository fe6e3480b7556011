//! Scales the workers while their next image is being built, or has failed to build. They keep their pod template, and
//! with it their image and their ConfigMap.

use ottla_plan::names as shared;
use ottla_plan::{Object, ObjectKind, World, parts, world};
use serde_json::{Value, json};

use crate::model::Workers;
use crate::{names, roll};

/// Returns the objects that follow `spec.replicas` without the new image: the PodDisruptionBudget, and the StatefulSet if
/// it must be scaled now. `rendered` has all objects of the current spec.
pub(crate) fn objects(workers: &Workers, rendered: &[Object], world: &World) -> Vec<Object> {
    let of_kind = |kind: ObjectKind| rendered.iter().find(|object| object.key.kind == kind);
    let Some(wanted) = of_kind(ObjectKind::StatefulSet) else { return Vec::new() };
    let Some(set) = world.get(&wanted.key).filter(|set| !world::is_terminating(set)) else { return Vec::new() };
    let mut objects = Vec::from_iter(of_kind(ObjectKind::PodDisruptionBudget).cloned());
    let present = set["spec"]["replicas"].as_i64().unwrap_or(0);
    if present != i64::from(workers.replicas) && (0 < present || may_start(workers, &wanted.body, set, world)) {
        // The observed metadata is not copied: applying it could bring back a request that has just been removed.
        let mut scaled = wanted.clone();
        let fixed = world::annotation(set, shared::FIXED).unwrap_or_default();
        scaled.body["metadata"]["annotations"][shared::FIXED] = json!(fixed);
        scaled.body["spec"] = set["spec"].clone();
        scaled.body["spec"]["replicas"] = json!(workers.replicas);
        parts::mark(&mut scaled);
        objects.push(scaled);
    }
    objects
}

/// Returns whether a StatefulSet without replicas may start workers from its present template.
///
/// Conflicts are found from the spec. If the template names other brokers or another group, a successor may have taken
/// that group over in the meantime.
fn may_start(workers: &Workers, wanted: &Value, set: &Value, world: &World) -> bool {
    let (old, new) = (&set["spec"]["template"], &wanted["spec"]["template"]);
    let is_same = |key: &str| world::annotation(old, key) == world::annotation(new, key);
    is_same(shared::CONFIGURATION_HASH)
        && is_same(names::WORKER_GROUP)
        && roll::decide_stop(workers, old, world).is_none()
}
