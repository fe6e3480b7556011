//! Decides what happens to the workers while their next image is being built, or has failed to build.
//!
//! Usually they get every other change with their present image. If the new spec may not work without the new image, they
//! are *frozen*: they keep their pod template and their ConfigMap, and only follow `spec.replicas` and their credentials.

use ottla_model::names::{self as shared, Keys};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind};
use ottla_plan::{World, parts};
use serde_json::{Value, json};

use crate::model::{Properties, Workers};
use crate::{applied, detached, names, roll};

/// Returns the image that the workers have, with the annotations that record its build.
pub(crate) fn present_image(workers: &Workers, world: &World) -> Option<(String, Keys)> {
    let config = world.named(ObjectKind::ConfigMap, &workers.names().config())?;
    let entry = |key: &str| Some((key.to_owned(), Meta::of(config).annotation(key)?.to_owned()));
    let record: Keys = [names::BUILD_REVISION, names::BUILD_IMAGE].into_iter().filter_map(entry).collect();
    let unbuilt = || container(present_template(workers, world)?, workers)?["image"].as_str();
    let image = Meta::of(config).annotation(names::BUILD_IMAGE).or_else(unbuilt)?;
    Some((image.to_owned(), record))
}

/// Returns whether the workers can start from these properties and this template without the new image. They may not if
/// a setting names a new class, or if plugins move from a volume into the image.
pub(crate) fn can_start(workers: &Workers, properties: &Properties, template: &Value, world: &World) -> bool {
    let (Some(present), Some(old)) = (applied::properties(workers.names(), world), present_template(workers, world))
    else {
        return false;
    };
    let known: Vec<&str> = present.iter().flat_map(|(key, value)| foreign_classes(key, value)).collect();
    let mut wanted = properties.iter().flat_map(|(key, value)| foreign_classes(key, value));
    let mounted = plugin_mounts(template, workers);
    wanted.all(|class| known.contains(&class)) && plugin_mounts(old, workers).iter().all(|path| mounted.contains(path))
}

/// Returns the objects of frozen workers that change: the PodDisruptionBudget, the credentials, and the StatefulSet if it
/// must be scaled or a credential is new. `rendered` has all objects of the current spec.
pub(crate) fn frozen_objects(workers: &Workers, rendered: &[Object], world: &World) -> Vec<Object> {
    let Some(wanted) = rendered.iter().find(|object| object.key.kind == ObjectKind::StatefulSet) else {
        return Vec::new();
    };
    let Some(set) = world.get(&wanted.key).filter(|set| !Meta::of(set).is_terminating()) else { return Vec::new() };
    let credentials = ObjectKind::Secret.named(workers.names().credentials());
    let follows = |object: &&Object| object.key.kind == ObjectKind::PodDisruptionBudget || object.key == credentials;
    let mut objects: Vec<Object> = rendered.iter().filter(follows).cloned().collect();
    let mut spec = set["spec"].clone();
    if detached::replicas(set) != 0 || may_resume(workers, &wanted.body, set, world) {
        detached::scale(&mut spec, workers.replicas);
    }
    if let Some(inputs) = Meta::of(&wanted.body["spec"]["template"]).annotation(names::WORKER_INPUTS) {
        spec["template"]["metadata"]["annotations"][names::WORKER_INPUTS] = json!(inputs);
    }
    if spec != set["spec"] {
        // The observed metadata is not copied: applying it could bring back a request that has just been removed.
        let mut changed = wanted.clone();
        let fixed = Meta::of(set).annotation(shared::FIXED).unwrap_or_default();
        changed.body["metadata"]["annotations"][shared::FIXED] = json!(fixed);
        changed.body["spec"] = spec;
        parts::mark(&mut changed);
        objects.push(changed);
    }
    objects
}

/// Returns the pod template of the StatefulSet, if that has the wanted number of replicas.
pub(crate) fn running_template<'a>(workers: &Workers, world: &'a World) -> Option<&'a Value> {
    let set = world.named(ObjectKind::StatefulSet, &workers.names().component())?;
    (detached::replicas(set) == i64::from(workers.replicas)).then_some(&set["spec"]["template"])
}

/// Returns whether a StatefulSet without replicas may start workers from its present template.
///
/// Without pods, only the spec is checked for conflicts. If the template names other brokers or another group, a successor
/// may have taken that group over in the meantime.
fn may_resume(workers: &Workers, wanted: &Value, set: &Value, world: &World) -> bool {
    let (old, new) = (&set["spec"]["template"], &wanted["spec"]["template"]);
    let is_same = |key: &str| Meta::of(old).annotation(key) == Meta::of(new).annotation(key);
    is_same(names::WORKER_GROUP) && is_same(names::WORKER_BROKERS) && roll::decide_stop(workers, old, world).is_none()
}

fn present_template<'a>(workers: &Workers, world: &'a World) -> Option<&'a Value> {
    Some(&world.named(ObjectKind::StatefulSet, &workers.names().component())?["spec"]["template"])
}

fn container<'a>(template: &'a Value, workers: &Workers) -> Option<&'a Value> {
    let name = workers.names().component();
    template["spec"]["containers"].as_array()?.iter().find(|container| container["name"] == name)
}

fn plugin_mounts<'a>(template: &'a Value, workers: &Workers) -> Vec<&'a str> {
    let mounts = container(template, workers).and_then(|container| container["volumeMounts"].as_array());
    let paths = mounts.into_iter().flatten().filter_map(|mount| mount["mountPath"].as_str());
    paths.filter(|path| path.starts_with(names::PLUGINS_PATH)).collect()
}

/// Returns the words of a setting that look like Java classes from outside Kafka. Converters may be named without a package.
fn foreign_classes<'a>(key: &str, value: &'a str) -> Vec<&'a str> {
    let words = value.split(|letter: char| !letter.is_alphanumeric() && !"._$".contains(letter));
    let is_class = |word: &&str| {
        let (package, name) = word.rsplit_once('.').unwrap_or(("", word));
        name.starts_with(char::is_uppercase) && (!package.is_empty() || key.ends_with("converter"))
    };
    let is_built_in = |class: &str| class.starts_with("org.apache.kafka.") || class == names::SECRET_PROVIDER_CLASS;
    words.filter(is_class).filter(|class| !is_built_in(class)).collect()
}
