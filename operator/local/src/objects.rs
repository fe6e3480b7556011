//! The object store of a namespace, in place of the API server: the fields that plans have applied, and those that
//! Kubernetes would have added. Only the metadata of objects is interpreted here.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::Kind;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::Action;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::random;

/// The objects, by their keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Vec<Stored>", into = "Vec<Stored>")]
pub(crate) struct Objects(BTreeMap<ObjectKey, Entry>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Entry {
    /// The fields that the plan does not own.
    own: Value,
    /// The fields that the plan applied last. The next apply replaces all of them.
    applied: Value,
    /// The object as last read from a manifest; null if it was never in one.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    manifest: Value,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    kind: String,
    name: String,
    #[serde(flatten)]
    entry: Entry,
}

impl Objects {
    /// Returns all objects.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Object> {
        self.0.iter().map(|(key, entry)| Object { key: key.clone(), body: entry.body() })
    }

    /// Returns the objects of one kind.
    pub(crate) fn of_kind(&self, kind: ObjectKind) -> Vec<Object> {
        let entries = self.0.iter().filter(|(key, _)| key.kind == kind);
        entries.map(|(key, entry)| Object { key: key.clone(), body: entry.body() }).collect()
    }

    /// Returns an object.
    pub(crate) fn get(&self, key: &ObjectKey) -> Option<Value> {
        self.0.get(key).map(Entry::body)
    }

    /// Creates an object that no plan owns, with a new uid.
    pub(crate) fn create(&mut self, key: ObjectKey, mut body: Value) -> Result<(), random::Unavailable> {
        identify(&mut body)?;
        self.0.insert(key, Entry { own: body, ..Entry::default() });
        Ok(())
    }

    /// Imports an object from a manifest, unless the manifest is unchanged since the last import.
    pub(crate) fn bring(&mut self, key: &ObjectKey, body: Value) -> Result<(), random::Unavailable> {
        if self.0.get(key).is_some_and(|entry| entry.manifest == body) {
            return Ok(());
        }
        let old = self.0.remove(key);
        self.create(key.clone(), body.clone())?;
        let Some(entry) = self.0.get_mut(key) else { return Ok(()) };
        entry.manifest = body;
        if let Some(old) = old {
            entry.own["metadata"]["uid"] = old.own["metadata"]["uid"].clone();
            entry.applied = old.applied;
        }
        Ok(())
    }

    /// Removes the objects that came from a manifest and are no longer listed. Keeps those that a plan has applied: a
    /// manifest may only have annotated a generated Secret, whose keys exist nowhere else.
    pub(crate) fn remove_unlisted(&mut self, is_listed: impl Fn(&ObjectKey) -> bool) {
        self.0.retain(|key, entry| entry.manifest.is_null() || !entry.applied.is_null() || is_listed(key));
    }

    /// Changes the fields that the plan does not own.
    pub(crate) fn update(&mut self, key: &ObjectKey, change: impl FnOnce(&mut Value)) {
        if let Some(entry) = self.0.get_mut(key) {
            change(&mut entry.own);
        }
    }

    /// Sets one entry of a ConfigMap, which is created if it does not exist.
    pub(crate) fn set_entry(
        &mut self,
        home: &str,
        name: &str,
        entry: &str,
        text: &str,
    ) -> Result<(), random::Unavailable> {
        let key = ObjectKind::ConfigMap.named(name);
        if !self.0.contains_key(&key) {
            let metadata = json!({"name": name, "namespace": home});
            self.create(key.clone(), json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}))?;
        }
        self.update(&key, |own| merge(own, &json!({"data": {entry: text}})));
        Ok(())
    }

    /// Marks an object as being deleted.
    pub(crate) fn terminate(&mut self, key: &ObjectKey) {
        // Only the presence of the timestamp matters.
        self.update(key, |own| own["metadata"]["deletionTimestamp"] = json!(""));
    }

    /// Removes all objects except those that `is_kept` accepts.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(&ObjectKey) -> bool) {
        self.0.retain(|key, _| is_kept(key));
    }

    /// Deletes the objects of one kind that the named resources own, as the garbage collector of Kubernetes would.
    pub(crate) fn remove_owned(&mut self, owned: ObjectKind, kind: Kind, names: &BTreeSet<&str>) {
        for object in self.of_kind(owned) {
            let owners = object.body["metadata"]["ownerReferences"].as_array().into_iter().flatten();
            let mut owners =
                owners.filter(|owner| owner["kind"] == kind.name()).filter_map(|owner| owner["name"].as_str());
            if owners.any(|name| names.contains(name)) {
                self.remove(&object.key);
            }
        }
    }

    /// Removes an object.
    pub(crate) fn remove(&mut self, key: &ObjectKey) {
        self.0.remove(key);
    }

    /// Carries out an action on the stored objects. Claims and pods have folders and processes behind them, so deleting
    /// one only marks it as terminating.
    pub(crate) fn execute(&mut self, action: &Action) -> Result<(), random::Unavailable> {
        match action {
            Action::Apply(object) => {
                if !self.0.contains_key(&object.key) {
                    self.create(object.key.clone(), json!({}))?;
                }
                if let Some(entry) = self.0.get_mut(&object.key) {
                    // The plan takes ownership of these fields, so they disappear once it stops applying them.
                    withdraw(&mut entry.own, &object.body);
                    entry.applied = object.body.clone();
                }
            }
            Action::Delete { key, .. } if [ObjectKind::PersistentVolumeClaim, ObjectKind::Pod].contains(&key.kind) => {
                self.terminate(key);
            }
            Action::RestartPod { pod, .. } => self.terminate(&ObjectKind::Pod.named(pod)),
            Action::Delete { key, .. } | Action::Replace { key, .. } => self.remove(key),
            Action::Scale { scaling, .. } => {
                let (key, patch) = (action.target(), scaling.patch());
                let annotations = serde_json::from_value(patch["metadata"]["annotations"].clone());
                self.patch(&key, "annotations", &annotations.expect("annotations are texts"));
                if let Some(entry) = self.0.get_mut(&key) {
                    merge(&mut entry.applied["spec"], &patch["spec"]);
                }
            }
            Action::Annotate { key, annotation, value } => {
                self.patch(key, "annotations", &BTreeMap::from([((*annotation).to_owned(), value.clone())]));
            }
            Action::Relabel { pod, labels, annotations } => {
                let key = ObjectKind::Pod.named(pod);
                self.patch(&key, "labels", labels);
                self.patch(&key, "annotations", annotations);
            }
            _ => {}
        }
        Ok(())
    }

    fn patch(&mut self, key: &ObjectKey, field: &str, changes: &BTreeMap<String, Option<String>>) {
        let Some(entry) = self.0.get_mut(key) else { return };
        for (name, value) in changes {
            if let Some(applied) = entry.applied["metadata"][field].as_object_mut() {
                applied.remove(name);
            }
            match value {
                Some(value) => entry.own["metadata"][field][name] = json!(value),
                None => drop(entry.own["metadata"][field].as_object_mut().map(|all| all.remove(name))),
            }
        }
    }
}

/// Adds the fields that Kubernetes would set on a new object: a uid, a generation and an observed generation.
fn identify(body: &mut Value) -> Result<(), random::Unavailable> {
    body["metadata"]["uid"] = json!(random::uid()?);
    body["metadata"]["generation"] = json!(1);
    if body["status"].is_null() {
        body["status"] = json!({"observedGeneration": 1});
    }
    Ok(())
}

impl Entry {
    fn body(&self) -> Value {
        let mut body = self.own.clone();
        merge(&mut body, &self.applied);
        body
    }
}

/// Removes from `own` the fields that `applied` also has.
fn withdraw(own: &mut Value, applied: &Value) {
    let (Value::Object(own), Value::Object(applied)) = (own, applied) else { return };
    for (name, applied) in applied {
        match own.get_mut(name) {
            Some(inner) if inner.is_object() && applied.is_object() => withdraw(inner, applied),
            _ => drop(own.remove(name)),
        }
    }
}

fn merge(body: &mut Value, applied: &Value) {
    let Value::Object(fields) = applied else {
        if !applied.is_null() {
            *body = applied.clone();
        }
        return;
    };
    if !body.is_object() {
        *body = Value::Object(Map::new());
    }
    fields.iter().for_each(|(name, value)| merge(&mut body[name], value));
}

impl From<Vec<Stored>> for Objects {
    fn from(stored: Vec<Stored>) -> Objects {
        let entry = |stored: Stored| Some((ObjectKind::from_name(&stored.kind)?.named(stored.name), stored.entry));
        Objects(stored.into_iter().filter_map(entry).collect())
    }
}

impl From<Objects> for Vec<Stored> {
    fn from(objects: Objects) -> Vec<Stored> {
        let stored =
            |(key, entry): (ObjectKey, Entry)| Stored { kind: key.kind.name().to_owned(), name: key.name, entry };
        objects.0.into_iter().map(stored).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A manifest sets an annotation such as `force-renew`. The plan acts on it and then drops it.
    #[test]
    fn a_request_in_a_manifest_is_answered_once() {
        let (mut objects, key) = (Objects::default(), ObjectKind::Secret.named("ca"));
        let with = |value: Value| json!({"metadata": {"name": "ca", "annotations": value}});
        let asked = with(json!({"force": "true"}));
        let apply = |body| Action::Apply(Object { key: key.clone(), body });
        objects.bring(&key, asked.clone()).unwrap();
        objects.execute(&apply(with(json!({"force": "false"})))).unwrap();
        objects.execute(&apply(with(json!({})))).unwrap();
        objects.bring(&key, asked).unwrap();
        assert_eq!(objects.get(&key).unwrap()["metadata"]["annotations"], json!({}));
        objects.bring(&key, with(json!({"force": "again"}))).unwrap();
        assert_eq!(objects.get(&key).unwrap()["metadata"]["annotations"]["force"], "again");
    }

    #[test]
    fn what_is_no_longer_applied_goes_and_what_others_have_set_stays() {
        let mut objects = Objects::default();
        let key = ObjectKind::PersistentVolumeClaim.named("data");
        objects.create(key.clone(), json!({"spec": {"volumeName": "data"}})).unwrap();
        let apply = |objects: &mut Objects, labels: Value| {
            let body = json!({"metadata": {"labels": labels}, "spec": {"size": 1}});
            objects.execute(&Action::Apply(Object { key: key.clone(), body })).unwrap();
        };
        apply(&mut objects, json!({"a": "1", "b": "1"}));
        let annotation = "ottla.io/emptied";
        let annotate = Action::Annotate { key: key.clone(), annotation, value: Some("true".to_owned()) };
        objects.execute(&annotate).unwrap();
        apply(&mut objects, json!({"b": "2"}));
        let body = objects.get(&key).unwrap();
        assert_eq!(body["metadata"]["labels"], json!({"b": "2"}));
        assert_eq!(body["metadata"]["annotations"], json!({annotation: "true"}));
        assert_eq!(body["spec"], json!({"volumeName": "data", "size": 1}));
        let text = serde_json::to_string(&objects).unwrap();
        assert_eq!(serde_json::from_str::<Objects>(&text).unwrap(), objects);
    }
}
