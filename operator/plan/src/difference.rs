//! Compares wanted and observed objects, and decides which to apply, which to recreate because of immutable fields, and
//! which to prune.
//!
//! The API server adds defaults and normalizes quantities, and policies and webhooks add labels, environment variables,
//! containers and volumes. So an object is up to date if it contains everything that is wanted, and its fingerprint
//! annotation shows that nothing more was applied.

use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, fingerprint, names, quantity};
use serde_json::Value;

use crate::parts::FIXED;
use crate::plan::{Action, Wait};
use crate::world::World;

/// The steps that bring the wanted objects up to date, in the order of the objects.
#[derive(Debug, Default, PartialEq)]
pub struct Changes {
    /// The actions.
    pub actions: Vec<Action>,
    /// The waits for objects that are being deleted.
    pub waits: Vec<Wait>,
}

/// Compares wanted and observed objects.
pub fn changes(objects: &[Object], world: &World) -> Changes {
    let mut changes = Changes::default();
    for object in objects {
        let observed = world.get(&object.key);
        match observed {
            // Changes to a terminating object would be lost with it.
            Some(observed) if Meta::of(observed).is_terminating() => changes.waits.push(Wait::Gone(object.key.clone())),
            Some(observed) => match fixed_difference(object, observed) {
                Some(because) => {
                    let uid = Meta::of(observed).uid().to_owned();
                    changes.actions.push(Action::Replace { key: object.key.clone(), uid, because });
                }
                None if is_up_to_date(object, observed) => {}
                None => changes.actions.push(Action::Apply(object.clone())),
            },
            None => changes.actions.push(Action::Apply(object.clone())),
        }
    }
    changes
}

/// Deletes the objects that the operator created for this resource and no longer wants. Claims hold data and Secrets
/// hold keys, so neither is ever pruned: the garbage collector deletes them with the cluster. Pods are deleted with
/// their StatefulSets.
pub fn prune(objects: &[Object], is_ours: impl Fn(&Value) -> bool, world: &World) -> Vec<Action> {
    let is_pruned = |kind: ObjectKind| {
        !matches!(
            kind,
            ObjectKind::PersistentVolumeClaim | ObjectKind::Pod | ObjectKind::StrimziPodSet | ObjectKind::Secret
        )
    };
    let observed = world.iter().filter(|(key, body)| {
        is_pruned(key.kind)
            && is_ours(body)
            && !Meta::of(body).is_terminating()
            && objects.iter().all(|object| object.key != **key)
    });
    observed.map(|(key, body)| Action::Delete { key: key.clone(), uid: Meta::of(body).uid().to_owned() }).collect()
}

/// Returns why a StatefulSet must be recreated: an immutable field lacks something, or contains something that is no
/// longer wanted.
///
/// Unwanted content looks like a default of the API server, so it is detected by a fingerprint.
fn fixed_difference(object: &Object, observed: &Value) -> Option<String> {
    if object.key.kind != ObjectKind::StatefulSet {
        return None;
    }
    let differs = |field: &&&str| {
        let (wanted, present) = (&object.body["spec"][**field], &observed["spec"][**field]);
        !contains(present, wanted) || (wanted.is_null() && !present.is_null())
    };
    let fields: Vec<&str> = FIXED.iter().filter(differs).copied().collect();
    if !fields.is_empty() {
        return Some(format!("spec.{} cannot be changed", fields.join(", spec.")));
    }
    let made_with = Meta::of(observed).annotation(names::FIXED);
    (made_with != Meta::of(&object.body).annotation(names::FIXED))
        .then(|| format!("one of spec.{} has outdated content and cannot be changed", FIXED.join(", spec.")))
}

/// Returns whether an observed object is up to date, or as close to that as admission control allows.
pub fn is_up_to_date(object: &Object, observed: &Value) -> bool {
    let remembered = Meta::of(observed).annotation(names::ADMITTED);
    Meta::of(&object.body).annotation(names::APPLIED) == Meta::of(observed).annotation(names::APPLIED)
        && (contains(observed, &object.body)
            || remembered.is_some_and(|remembered| admitted(object, observed).as_deref() == Some(remembered)))
}

/// Returns the annotation that records how webhooks or policies changed the pod spec of a StatefulSet or Deployment.
///
/// Platforms raise resource requests or redirect images to their own registry. Applying the object again would change
/// nothing, and waiting for it would block every later change. Returns `None` if anything outside the pod spec differs,
/// because the plan relies on those fields.
pub fn admitted(object: &Object, written: &Value) -> Option<String> {
    let pod = &written["spec"]["template"]["spec"];
    if !object.key.kind.has_pods() || !pod.is_object() {
        return None;
    }
    let mut wanted = object.body.clone();
    wanted["spec"]["template"]["spec"] = pod.clone();
    let applied = Meta::of(&object.body).annotation(names::APPLIED)?;
    contains(written, &wanted).then(|| format!("{applied} {}", fingerprint::of_value(pod)))
}

/// Returns the objects that admission control has changed, each with the first changed field.
pub fn changed_on_admission<'a>(objects: &'a [Object], world: &World) -> Vec<(&'a ObjectKey, String)> {
    let changed = |object: &'a Object| {
        let observed = world.get(&object.key)?;
        (is_up_to_date(object, observed) && !contains(observed, &object.body))
            .then(|| (&object.key, first_difference(&object.body, observed)))
    };
    objects.iter().filter_map(changed).collect()
}

/// Returns the path of the first field that differs from the wanted value.
pub fn first_difference(wanted: &Value, present: &Value) -> String {
    let (mut path, mut wanted, mut present) = (String::new(), wanted, present);
    while let Some((step, inner, other)) = difference_below(wanted, present) {
        path += &step;
        (wanted, present) = (inner, other);
    }
    path.trim_start_matches('.').to_owned()
}

/// Returns the first differing field or element, if both documents are objects or both are lists.
fn difference_below<'a>(wanted: &'a Value, present: &'a Value) -> Option<(String, &'a Value, &'a Value)> {
    match (wanted, present) {
        (Value::Object(fields), Value::Object(_)) => {
            let (name, wanted) = fields.iter().find(|(name, wanted)| !contains_field(name, &present[*name], wanted))?;
            Some((format!(".{name}"), wanted, &present[name]))
        }
        (Value::Array(elements), Value::Array(others)) => elements.iter().enumerate().find_map(|(index, wanted)| {
            let same = others.iter().find(|other| identity(other) == identity(wanted));
            let present = same.or_else(|| others.get(index).filter(|_| others.len() == elements.len()))?;
            (!contains(present, wanted)).then(|| (format!("[{index}]"), wanted, present))
        }),
        _ => None,
    }
}

/// Lists to which other controllers may add elements. In any other list an extra element is a difference: an extra
/// Service port or NetworkPolicy rule would grant access.
const OPEN_LISTS: [&str; 10] = [
    "ownerReferences",
    "finalizers",
    "initContainers",
    "containers",
    "env",
    "volumes",
    "volumeMounts",
    "imagePullSecrets",
    "tolerations",
    "hostAliases",
];

/// Merges the list elements that others have added into a wanted document, for writes that replace whole lists.
pub fn with_additions(wanted: &Value, present: &Value) -> Value {
    let Value::Object(fields) = wanted else { return wanted.clone() };
    let merge = |(key, wanted): (&String, &Value)| {
        let present = &present[key];
        let merged = match (wanted, present) {
            (Value::Array(ours), Value::Array(theirs)) if OPEN_LISTS.contains(&key.as_str()) => {
                let same = |one: &Value, other: &Value| identity(one) == identity(other);
                let counterpart = |element: &Value| theirs.iter().find(|other| same(element, other));
                let own =
                    ours.iter().map(|element| with_additions(element, counterpart(element).unwrap_or(&Value::Null)));
                let added = theirs.iter().filter(|other| !ours.iter().any(|element| same(element, other)));
                own.chain(added.cloned()).collect()
            }
            _ => with_additions(wanted, present),
        };
        (key.clone(), merged)
    };
    Value::Object(fields.iter().map(merge).collect())
}

/// Returns the key by which Kubernetes merges the elements of an open list.
fn identity(element: &Value) -> &Value {
    ["mountPath", "uid", "name"].iter().filter_map(|key| element.get(*key)).next().unwrap_or(element)
}

/// Returns whether `present` contains everything in `wanted`. Empty values may be absent, because Kubernetes drops
/// them.
pub(crate) fn contains(present: &Value, wanted: &Value) -> bool {
    match (present, wanted) {
        (Value::Object(present), Value::Object(wanted)) => {
            wanted.iter().all(|(key, wanted)| contains_field(key, present.get(key).unwrap_or(&Value::Null), wanted))
        }
        (Value::Array(present), Value::Array(wanted)) => {
            present.len() == wanted.len()
                && present.iter().zip(wanted).all(|(present, wanted)| contains(present, wanted))
        }
        (Value::Null, wanted) => is_empty(wanted),
        (Value::String(present), Value::String(wanted)) => present == wanted || quantity::same(present, wanted),
        (present, wanted) => present == wanted,
    }
}

fn contains_field(name: &str, present: &Value, wanted: &Value) -> bool {
    match OPEN_LISTS.contains(&name) {
        true => contains_each(present, wanted),
        false => contains(present, wanted),
    }
}

/// Returns whether every wanted element is among the present ones.
fn contains_each(present: &Value, wanted: &Value) -> bool {
    let present = || present.as_array().into_iter().flatten();
    wanted.as_array().into_iter().flatten().all(|wanted| present().any(|present| contains(present, wanted)))
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        // Some types drop an object that has only empty fields, and others keep it.
        Value::Object(fields) => fields.values().all(is_empty),
    }
}
