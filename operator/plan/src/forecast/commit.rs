//! Applies and prunes manifests in memory, as a GitOps tool and the API server would.

use std::collections::BTreeMap;

use ottla_crds::Marker;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, RawResource};
use ottla_model::time::text_of;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, names, tenancy};
use ottla_vocabulary::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{Effects, Kind};
use crate::question::{Answer, Question};
use crate::world::World;

/// The uid of every resource that does not exist yet.
const NEW_UID: &str = "5f0c9e52-7d1b-4a36-9c48-2b6e1d7a3f90";
/// The fields of `metadata` that a manifest sets.
const KEYS: [&str; 2] = ["labels", "annotations"];
/// The beginnings of further keys that tools add to every manifest.
const OF_TOOLS: [&str; 3] = ["kubectl.kubernetes.io/", "meta.helm.sh/", names::MANAGED_BY];

/// Resources of any kind, by their [titles](title_of).
#[derive(Clone, Default, PartialEq)]
pub struct Resources(pub BTreeMap<String, Value>);

/// The resources before and after a commit.
#[derive(Clone, Default)]
pub struct Commit {
    /// The resources that exist.
    pub present: Resources,
    /// The resources afterwards, with their present statuses.
    pub wanted: Resources,
    /// The Secrets and ConfigMaps of the manifests, by namespace and key. `None` stands for one that is pruned.
    pub objects: BTreeMap<(String, ObjectKey), Option<Value>>,
}

/// Returns the kind, namespace and name of a resource.
pub fn title_of(resource: &Value) -> String {
    let [kind, namespace, name] = identity(resource);
    format!("{kind} {namespace}/{name}")
}

/// Returns whether a resource is a Kafka, or one of its pools, topics or users.
pub fn is_member(kafka: &Kafka, resource: &Value) -> bool {
    let ([kind, namespace, name], meta) = (identity(resource), Meta::of(resource));
    let entities = match ottla_crds::Kind::from_name(kind) {
        Some(ottla_crds::Kind::Kafka) => return (namespace, name) == (kafka.namespace(), kafka.name()),
        Some(ottla_crds::Kind::KafkaNodePool) => None,
        Some(kind @ ottla_crds::Kind::KafkaTopic) => Some((kind, Entities::Topics)),
        Some(kind @ ottla_crds::Kind::KafkaUser) => Some((kind, Entities::Users)),
        _ => return false,
    };
    let home =
        entities.and_then(|(kind, _)| tenancy::foreign_home(kind, namespace, meta.label(names::CLUSTER_NAMESPACE)));
    let watched = entities.and_then(|(_, entities)| kafka.spec.watched_namespace(entities, kafka.namespace()));
    meta.label(names::CLUSTER) == Some(kafka.name())
        && (home.unwrap_or(namespace) == kafka.namespace() || (home.is_none() && watched == Some(namespace)))
}

impl Resources {
    /// Returns the resources of one kind.
    pub fn all<K: Marker>(&self) -> Vec<RawResource<K>> {
        let of_kind = self.0.values().filter(|resource| resource["kind"] == K::NAME);
        of_kind.filter_map(|resource| RawResource::deserialize(resource).ok()).collect()
    }

    /// Returns the [members](is_member) of a Kafka.
    pub fn of_cluster(&self, kafka: &Kafka) -> Resources {
        Resources(
            self.0
                .iter()
                .filter(|(_, one)| is_member(kafka, one))
                .map(|(key, one)| (key.clone(), one.clone()))
                .collect(),
        )
    }
}

impl Commit {
    /// Applies `manifests` to the `present` resources, and prunes those of the others that `is_pruned` accepts. A resource
    /// with an owner is never pruned, because no manifest has created it.
    pub fn new(present: Vec<Value>, manifests: Vec<Value>, is_pruned: impl Fn(&str) -> bool, now: Timestamp) -> Commit {
        let present = Resources(present.into_iter().map(|resource| (title_of(&resource), resource)).collect());
        let mut wanted = present.clone();
        wanted.0.retain(|title, resource| !is_pruned(title) || resource["metadata"]["ownerReferences"][0].is_object());
        for mut manifest in manifests {
            let title = title_of(&manifest);
            let resource = match present.0.get(&title) {
                Some(resource) => applied(resource, &manifest, &["spec"]),
                None => {
                    manifest["status"] = Value::Null;
                    manifest["metadata"]["uid"] = json!(NEW_UID);
                    manifest["metadata"]["creationTimestamp"] = json!(text_of(now));
                    manifest
                }
            };
            wanted.0.insert(title, resource);
        }
        Commit { present, wanted, objects: BTreeMap::new() }
    }

    /// Iterates over the resources that differ, each as it is and as it will be.
    pub fn changes(&self) -> impl Iterator<Item = [Option<&Value>; 2]> {
        let (present, wanted) = (&self.present.0, &self.wanted.0);
        let titles = present.keys().chain(wanted.keys().filter(|title| !present.contains_key(*title)));
        titles.map(|title| [present.get(title), wanted.get(title)]).filter(|[before, after]| before != after)
    }

    /// Returns the clusters that the commit may affect. One that it deletes is returned as it is now.
    pub fn clusters(&self) -> Vec<Kafka> {
        let mut kafkas: Vec<Kafka> = self.wanted.all();
        kafkas.extend(self.present.all().into_iter().filter(|kafka| !self.wanted.0.contains_key(&super::title(kafka))));
        kafkas.retain(|kafka| {
            self.has_objects(kafka) || self.changes().flatten().flatten().any(|resource| is_member(kafka, resource))
        });
        kafkas
    }

    /// Returns whether the commit changes nothing in a cluster but its KafkaTopics.
    pub fn changes_only_topics(&self, kafka: &Kafka) -> bool {
        let mut changed = self.changes().flatten().flatten().filter(|resource| is_member(kafka, resource));
        changed.all(|resource| resource["kind"] == "KafkaTopic") && !self.has_objects(kafka)
    }

    /// Lists the resources that change, and says which of them no prediction covers.
    pub fn effects(&self) -> Effects {
        let (mut effects, clusters) = (Effects::default(), self.clusters());
        for [before, after] in self.changes() {
            let Some(resource) = after.or(before) else { continue };
            let (title, [kind, ..]) = (title_of(resource), identity(resource));
            match (before, after) {
                (None, _) => effects.add(Kind::Apply, &title, "is created"),
                (_, None) => effects.add(Kind::Prune, &title, "is deleted"),
                _ => effects.add(Kind::Apply, &title, "is changed"),
            }
            if clusters.iter().any(|kafka| is_member(kafka, resource)) {
                continue;
            }
            let label = Meta::of(resource).label(names::CLUSTER).unwrap_or_default();
            let why = format!("the label {} must name a Kafka (got {label:?}), and none was found", names::CLUSTER);
            match kind {
                "KafkaNodePool" | "KafkaTopic" | "KafkaUser" if after.is_some() => {
                    effects.add(Kind::Refuse, title, why);
                }
                "KafkaNodePool" | "KafkaTopic" | "KafkaUser" => effects.add(Kind::Unchecked, title, why),
                _ => effects.add(Kind::Unchecked, title, format!("the effects of a {kind} are not predicted")),
            }
        }
        effects
    }

    /// Returns an object of a namespace as it will be, given its present state.
    pub fn object(&self, namespace: &str, key: &ObjectKey, present: Option<&Value>) -> Option<Object> {
        let body = match (self.objects.get(&(namespace.to_owned(), key.clone())), present) {
            (Some(Some(manifest)), Some(present)) => {
                // A manifest may only annotate a Secret that the operator fills.
                let fields = Vec::from_iter(["data", "binaryData"].into_iter().filter(|key| !manifest[key].is_null()));
                let mut body = applied(present, manifest, &fields);
                for field in KEYS {
                    let mut keys = entries(present, field);
                    keys.extend(entries(manifest, field));
                    body["metadata"][field] = keys.into();
                }
                body
            }
            (Some(manifest), _) => manifest.clone()?,
            (None, _) => present?.clone(),
        };
        Some(Object { key: key.clone(), body })
    }

    /// Changes the objects that a world knows, as the commit does.
    pub fn apply_objects(&self, namespace: &str, world: &mut World) {
        for (_, key) in self.objects.keys().filter(|(home, _)| home == namespace) {
            if world.knows(key) {
                let object = self.object(namespace, key, world.remove(key).as_ref());
                world.learn(Question::Object(key.clone()), Answer::Object(object));
            }
        }
    }

    fn has_objects(&self, kafka: &Kafka) -> bool {
        self.objects.keys().any(|(namespace, _)| namespace == kafka.namespace())
    }
}

fn identity(resource: &Value) -> [&str; 3] {
    [&resource["kind"], &resource["metadata"]["namespace"], &resource["metadata"]["name"]]
        .map(|text| text.as_str().unwrap_or_default())
}

/// Returns a resource with these fields of a manifest, and with its labels and annotations.
fn applied(present: &Value, manifest: &Value, fields: &[&str]) -> Value {
    let mut resource = present.clone();
    for field in fields.iter().filter(|field| present[field] != manifest[field]) {
        resource[field] = manifest[field].clone();
    }
    for field in KEYS {
        let mut keys = entries(present, field);
        keys.retain(|key, _| is_of_others(present, field, key));
        keys.extend(entries(manifest, field));
        if keys != entries(present, field) {
            resource["metadata"][field] = keys.into();
        }
    }
    resource
}

fn entries(resource: &Value, field: &str) -> Map<String, Value> {
    resource["metadata"][field].as_object().cloned().unwrap_or_default()
}

/// Returns whether a label or an annotation stays although the manifest lacks it: the tool adds it itself, or somebody who
/// does not write the spec has set it, for example with `kubectl annotate`.
fn is_of_others(resource: &Value, field: &str, key: &str) -> bool {
    let managers = resource["metadata"]["managedFields"].as_array().into_iter().flatten();
    let mut of_others = managers.map(|manager| &manager["fieldsV1"]).filter(|fields| fields["f:spec"].is_null());
    names::is_tracking(key)
        || OF_TOOLS.iter().any(|prefix| key.starts_with(prefix))
        || of_others.any(|fields| !fields["f:metadata"][format!("f:{field}")][format!("f:{key}")].is_null())
}
