//! The state that persists between runs: the objects, nodes and ports of each namespace, and for each resource the
//! fields that an API server would keep (uid, creation time, generation and status).

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, Time};
use ottla_connect_plan::WantedWorker;
use ottla_connect_plan::connector::still_answered;
use ottla_crds::raw::{KafkaRebalance, RawResource, WorkerResource};
use ottla_crds::{Kind, Marker};
use ottla_model::names::{self, Keys};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::platform::Socket;
use ottla_plan::{WantedNode, World};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::objects::Objects;
use crate::random;

/// The whole persistent state.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct State {
    pub(crate) namespaces: BTreeMap<String, Namespace>,
    /// By kind, namespace and name.
    resources: BTreeMap<String, Record>,
    /// The KafkaRebalances that balancers have generated. No manifest has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) rebalances: Vec<KafkaRebalance>,
    /// The requests for them that the manifests had when they were last read, by namespace and name.
    #[serde(default, skip_serializing_if = "Keys::is_empty")]
    pub(crate) requests: Keys,
    /// The creation time of new resources.
    #[serde(skip)]
    read_at: Option<Time>,
}

/// The state of one namespace.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Namespace {
    pub(crate) objects: Objects,
    /// The nodes that should run. Missing ones are recreated until a plan removes them, even while their Kafka resource
    /// is paused or invalid, and across restarts of this program.
    pub(crate) nodes: BTreeMap<String, WantedNode>,
    /// The Connect workers and HTTP servers that should run, under the same rules.
    #[serde(default)]
    pub(crate) workers: BTreeMap<String, WantedWorker>,
    ports: Vec<(String, u16, u16)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Record {
    uid: String,
    /// Missing in the state of older releases.
    #[serde(default)]
    created: Option<Time>,
    generation: i64,
    spec: Value,
    status: Value,
    /// The annotations whose requests were carried out. They are still in the file, where nobody but the user writes.
    #[serde(default, skip_serializing_if = "Keys::is_empty")]
    answered: Keys,
}

/// A resource of any kind.
pub(crate) trait Resource {
    /// Returns its key in the state, its metadata, its spec and its status.
    fn parts(&mut self) -> (String, &mut ObjectMeta, &Value, &mut Value);
}

impl<K: Marker> Resource for RawResource<K> {
    fn parts(&mut self) -> (String, &mut ObjectMeta, &Value, &mut Value) {
        (key(K::NAME, self.namespace(), self.name()), &mut self.metadata, self.spec.json(), self.status.json_mut())
    }
}

impl Resource for WorkerResource {
    fn parts(&mut self) -> (String, &mut ObjectMeta, &Value, &mut Value) {
        (key(self.kind.name(), self.namespace(), self.name()), &mut self.metadata, &self.spec, &mut self.status)
    }
}

impl State {
    /// Begins a reading of the manifests. Its new resources have one age, and are younger than all others, whatever the clock says.
    pub(crate) fn begin_reading(&mut self, now: Timestamp) {
        let time = |second| k8s_openapi::jiff::Timestamp::from_second(second).ok().map(Time);
        let mut second = now.0 / 1000;
        for record in self.resources.values_mut() {
            record.created = record.created.take().or(time(now.0 / 1000 - 1));
            second = second.max(record.created.as_ref().map_or(0, |created| created.0.as_second() + 1));
        }
        self.read_at = time(second);
    }

    /// Adds the uid, creation time, generation and status to a resource that was read from a file, as an API server would, and
    /// removes the annotations that were answered.
    pub(crate) fn identify(&mut self, resource: &mut impl Resource) -> Result<(), random::Unavailable> {
        let (key, metadata, spec, status) = resource.parts();
        let record = self.resources.entry(key).or_default();
        if record.uid.is_empty() {
            record.uid = random::uid()?;
            record.created.clone_from(&self.read_at);
        }
        if record.generation == 0 || record.spec != *spec {
            record.generation += 1;
            record.spec = spec.clone();
        }
        metadata.uid = Some(record.uid.clone());
        metadata.creation_timestamp.clone_from(&record.created);
        metadata.generation = Some(record.generation);
        *status = record.status.clone();
        record.answered = still_answered(&record.answered, &metadata.annotations.clone().unwrap_or_default());
        metadata.annotations.iter_mut().for_each(|all| all.retain(|key, _| !record.answered.contains_key(key)));
        Ok(())
    }

    /// Removes annotations whose requests were carried out, unless they have changed since.
    pub(crate) fn answer(&mut self, resource: &mut impl Resource, answered: &[(String, String)]) {
        let (key, metadata, ..) = resource.parts();
        let Some((record, annotations)) = self.resources.get_mut(&key).zip(metadata.annotations.as_mut()) else {
            return;
        };
        let answered = still_answered(&answered.iter().cloned().collect(), annotations);
        annotations.retain(|key, _| !answered.contains_key(key));
        record.answered.extend(answered);
    }

    /// Imports the Secrets and ConfigMaps of the manifests, each with its namespace, and removes those that are no
    /// longer in the manifests.
    pub(crate) fn import(&mut self, objects: &[(String, Object)]) -> Result<(), random::Unavailable> {
        for (home, object) in objects {
            self.namespaces.entry(home.clone()).or_default().objects.bring(&object.key, object.body.clone())?;
        }
        let listed: BTreeSet<_> = objects.iter().map(|(home, object)| (home, &object.key)).collect();
        for (name, namespace) in &mut self.namespaces {
            namespace.objects.remove_unlisted(|key| listed.contains(&(name, key)));
        }
        Ok(())
    }

    /// Writes the status of a resource.
    pub(crate) fn report(&mut self, resource: &mut impl Resource, status: Value) {
        let (key, .., present) = resource.parts();
        if let Some(record) = self.resources.get_mut(&key) {
            record.status = status.clone();
        }
        *present = status;
    }

    /// Returns an object of a namespace.
    pub(crate) fn object(&self, namespace: &str, key: &ObjectKey) -> Option<Object> {
        Some(Object { key: key.clone(), body: self.namespaces.get(namespace)?.objects.get(key)? })
    }

    /// Forgets a resource.
    pub(crate) fn forget(&mut self, kind: &str, namespace: &str, name: &str) {
        self.resources.remove(&key(kind, namespace, name));
    }

    /// Returns whether any resource is recorded.
    pub(crate) fn has_resources(&self) -> bool {
        !self.resources.is_empty()
    }

    /// Forgets all resources.
    pub(crate) fn forget_resources(&mut self) {
        self.resources.clear();
        self.rebalances.clear();
    }

    /// Returns the namespaces and names of the recorded resources of a kind that are not among those `present`.
    pub(crate) fn removed<K: Marker>(&self, present: &[RawResource<K>]) -> Vec<(String, String)> {
        let present: BTreeSet<_> = present.iter().map(|resource| (resource.namespace(), resource.name())).collect();
        let mut removed = self.known(K::NAME);
        removed.retain(|(home, name)| !present.contains(&(home.as_str(), name.as_str())));
        removed
    }

    /// Deletes the Secrets of resources of a kind, and forgets the resources.
    pub(crate) fn forget_with_secrets(&mut self, kind: Kind, resources: &[(String, String)]) {
        let mut by_namespace: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (home, name) in resources {
            self.forget(kind.name(), home, name);
            by_namespace.entry(home).or_default().insert(name);
        }
        for (home, names) in by_namespace {
            if let Some(namespace) = self.namespaces.get_mut(home) {
                namespace.objects.remove_owned(ObjectKind::Secret, kind, &names);
            }
        }
    }

    /// Returns the namespaces and names of all recorded resources of a kind.
    pub(crate) fn known(&self, kind: &str) -> Vec<(String, String)> {
        let of_kind = self.resources.keys().filter_map(|key| key.strip_prefix(kind)?.strip_prefix(' '));
        of_kind.filter_map(|name| name.split_once('/')).map(|(home, name)| (home.to_owned(), name.to_owned())).collect()
    }
}

impl Namespace {
    /// Returns the ports assigned to the namespace's nodes.
    pub(crate) fn ports(&self) -> BTreeMap<Socket, u16> {
        let port = |(pod, port, given): &(String, u16, u16)| (Socket { pod: pod.clone(), port: *port }, *given);
        self.ports.iter().map(port).collect()
    }

    /// Records newly assigned ports.
    pub(crate) fn record_ports(&mut self, ports: &BTreeMap<Socket, u16>) {
        self.ports.extend(ports.iter().map(|(socket, given)| (socket.pod.clone(), socket.port, *given)));
    }

    /// Releases all ports except those that `is_kept` accepts.
    pub(crate) fn keep_ports(&mut self, mut is_kept: impl FnMut(&Socket, u16) -> bool) {
        self.ports.retain(|(pod, port, given)| is_kept(&Socket { pod: pod.clone(), port: *port }, *given));
    }

    /// Drops everything except the claims that outlive their cluster, and returns their names.
    pub(crate) fn release(&mut self) -> Vec<String> {
        let claims = self.objects.of_kind(ObjectKind::PersistentVolumeClaim).into_iter();
        let kept = claims.filter(|claim| Meta::of(&claim.body).annotation(names::DELETE_CLAIM) != Some("true"));
        let kept: Vec<String> = kept.map(|claim| claim.key.name).collect();
        self.objects.retain(|key| key.kind == ObjectKind::PersistentVolumeClaim && kept.contains(&key.name));
        (self.nodes, self.workers, self.ports) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
        kept
    }

    /// Returns the objects as the input of a plan.
    pub(crate) fn world(&self) -> World {
        let mut world = World::default();
        self.objects.iter().for_each(|object| world.insert(object));
        world
    }
}

fn key(kind: &str, namespace: &str, name: &str) -> String {
    format!("{kind} {namespace}/{name}")
}

#[cfg(test)]
mod tests {
    use ottla_plan::Action;
    use serde_json::json;

    use super::*;

    fn secret(name: &str) -> Object {
        Object { key: ObjectKind::Secret.named(name), body: json!({"metadata": {"name": name}}) }
    }

    fn stored(state: &State, namespace: &str) -> Vec<String> {
        state.namespaces[namespace].objects.iter().map(|object| object.key.name).collect()
    }

    #[test]
    fn resources_keep_the_order_of_their_creation_across_runs_and_changes_of_the_clock() {
        let record = json!({"uid": "u", "generation": 1, "spec": null, "status": null});
        let mut stored = json!({"namespaces": {}, "resources": {"KafkaRebalance a/z": record}});
        let mut run = |second: i64, names: &[&str]| {
            let mut state: State = serde_json::from_value(stored.take()).unwrap();
            state.begin_reading(Timestamp(1000 * second));
            let seconds = Vec::from_iter(names.iter().map(|name| {
                let mut resource = KafkaRebalance::new("a", name, json!({"edited": second}));
                state.identify(&mut resource).unwrap();
                resource.metadata.creation_timestamp.unwrap().0.as_second()
            }));
            stored = json!(state);
            seconds
        };
        assert_eq!(run(100, &["x", "y", "z"]), [100, 100, 99]);
        assert_eq!(run(50, &["w", "x", "z"]), [101, 100, 99]);
        assert_eq!(run(200, &["v", "w"]), [200, 101]);
    }

    #[test]
    fn a_secret_that_leaves_the_manifests_is_removed_unless_a_plan_wrote_it() {
        let listed = |home: &str, name: &str| (home.to_owned(), secret(name));
        let mut state = State::default();
        let objects = &mut state.namespaces.entry("a".to_owned()).or_default().objects;
        objects.create(secret("created").key, json!({})).unwrap();
        for name in ["annotated", "generated"] {
            objects.execute(&Action::Apply(secret(name))).unwrap();
        }
        state
            .import(&[listed("a", "annotated"), listed("a", "kept"), listed("a", "removed"), listed("b", "kept")])
            .unwrap();
        assert_eq!(stored(&state, "b"), ["kept"]);

        // The manifests may also change between two runs.
        let mut state: State = serde_json::from_str(&serde_json::to_string(&state).unwrap()).unwrap();
        state.import(&[listed("a", "kept")]).unwrap();
        assert_eq!(stored(&state, "a"), ["annotated", "created", "generated", "kept"]);
        assert!(stored(&state, "b").is_empty());
    }
}
