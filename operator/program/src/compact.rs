//! A compact form of the custom resources that watches deliver, cheap enough to cache by the thousand.
//!
//! Specs and statuses are cached as JSON text, so that no resource has to be fetched again.
//!
//! A resource may hold almost anything. One that is nested too deeply for the parser would break the list that contains
//! it, and with it the watch of all others. So values beyond a depth limit are dropped, which [`CompactResource::is_within_depth_limit`]
//! reports. Managed fields are skipped for the same reason, except for the name of another operator that writes the status.

use core::marker::PhantomData;
use std::borrow::Cow;
use std::collections::BTreeMap;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta, Time};
use kube::Resource;
use kube::core::DynamicResourceScope;
use ottla_crds::raw::shallow::Content;
use ottla_crds::raw::{RawResource, WorkerResource};
use ottla_crds::topic::{KafkaTopicSpec, KafkaTopicStatus};
use ottla_crds::{Kind, Marker, Part};
use ottla_model::{names, tenancy};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::kubernetes::FIELD_MANAGER;
use crate::owner::{self, Reference};

/// A cached Kafka.
pub(crate) type CompactKafka = CompactResource<ottla_crds::Kafka>;
/// A cached KafkaNodePool.
pub(crate) type CompactPool = CompactResource<ottla_crds::KafkaNodePool>;
/// A cached KafkaTopic.
pub(crate) type CompactTopic = CompactResource<ottla_crds::KafkaTopic>;
/// A cached KafkaUser.
pub(crate) type CompactUser = CompactResource<ottla_crds::KafkaUser>;
/// A cached KafkaAccess.
pub(crate) type CompactAccess = CompactResource<ottla_crds::KafkaAccess>;

/// A custom resource as a watch delivered it.
#[derive(Clone, Debug, Deserialize)]
#[serde(bound = "", from = "Delivered")]
pub(crate) struct CompactResource<K: Marker> {
    /// Omits the annotations of topics and users, and the labels of topics. `marks` has the relevant ones. Has managed
    /// fields only for a topic or user whose conditions another operator has written last.
    metadata: ObjectMeta,
    marks: Marks,
    /// JSON text, which takes a fraction of the memory of a parsed value; `None` for null.
    spec: Option<Box<str>>,
    status: Option<Box<str>>,
    /// The topic that a KafkaTopic claims, unless it has the name of the resource.
    topic: Option<Box<str>>,
    is_within_depth_limit: bool,
    marker: PhantomData<K>,
}

/// A custom resource of a kind that is known only at run time. Each type that a watch or a request is compiled for adds
/// to the size of the program, so the kinds of Connect and MirrorMaker share this one, and so do all patches.
#[derive(Clone, Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct CompactAny(pub(crate) CompactResource<ottla_crds::KafkaConnector>);

/// The labels and annotations of topics and users that the operator acts on. The full maps would more than double a
/// resource's size. Users keep their labels anyway, because these are copied to their Secrets.
#[derive(Clone, Debug, Default, PartialEq)]
struct Marks {
    cluster: Option<Box<str>>,
    is_paused: bool,
    is_unmanaged: bool,
}

#[derive(Deserialize)]
struct Delivered {
    #[serde(deserialize_with = "metadata")]
    metadata: ObjectMeta,
    #[serde(default)]
    spec: Content,
    #[serde(default)]
    status: Content,
}

impl<K: Marker> From<Delivered> for CompactResource<K> {
    fn from(delivered: Delivered) -> Self {
        let Delivered { mut metadata, spec, status } = delivered;
        let mut marks = Marks::default();
        if matches!(K::KIND, Kind::KafkaTopic | Kind::KafkaUser) {
            let (labels, annotations) = (metadata.labels.take(), metadata.annotations.take());
            let annotation = |key: &str| annotations.as_ref()?.get(key).map(String::as_str);
            let mut labels = labels.unwrap_or_default();
            let (label, namespace) = (labels.remove(names::CLUSTER_NAMESPACE), metadata.namespace.as_deref());
            let home = tenancy::foreign_home(K::KIND, namespace.unwrap_or_default(), label.as_deref());
            marks = Marks {
                cluster: labels.remove(names::CLUSTER).map(|name| tenancy::qualify(home, &name).into()),
                is_paused: names::is_true(annotation(names::PAUSE)),
                is_unmanaged: names::is_false(annotation(names::MANAGED)),
            };
            metadata.labels = Some(labels).filter(|labels| K::KIND == Kind::KafkaUser && !labels.is_empty());
        } else {
            metadata.managed_fields = None;
        }
        let text = |value: &Value| (!value.is_null()).then(|| value.to_string().into_boxed_str());
        let claimed = || {
            KafkaTopicStatus::decode(&status.value)
                .topic_name
                .or_else(|| KafkaTopicSpec::decode(&spec.value).topic_name)
        };
        let topic =
            (K::KIND == Kind::KafkaTopic).then(claimed).flatten().filter(|topic| Some(topic) != metadata.name.as_ref());
        CompactResource {
            metadata,
            marks,
            topic: topic.map(Box::from),
            spec: text(&spec.value),
            status: text(&status.value),
            is_within_depth_limit: !spec.is_cut,
            marker: PhantomData,
        }
    }
}

impl<K: Marker> CompactResource<K> {
    /// Returns the resource's name.
    pub(crate) fn name(&self) -> &str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    /// Returns the resource's namespace.
    pub(crate) fn namespace(&self) -> &str {
        self.metadata.namespace.as_deref().unwrap_or_default()
    }

    /// Returns the resource's kind, namespace and name.
    pub(crate) fn id(&self) -> Reference {
        owner::reference(K::KIND, self.namespace(), self.name())
    }

    /// Returns an annotation. Always `None` for topics and users.
    pub(crate) fn annotation(&self, key: &str) -> Option<&str> {
        self.metadata.annotations.as_ref()?.get(key).map(String::as_str)
    }

    /// Returns the cluster that a topic or a user belongs to, as in a [key](crate::clusters::Key).
    pub(crate) fn cluster(&self) -> Option<&str> {
        self.marks.cluster.as_deref()
    }

    /// Returns whether the reconciliation of a topic or a user is paused.
    pub(crate) fn is_paused(&self) -> bool {
        self.marks.is_paused
    }

    /// Returns the status as JSON, if there is one.
    pub(crate) fn status_text(&self) -> Option<&str> {
        self.status.as_deref()
    }

    /// Returns the parsed resource. Topics and users have only the labels and annotations that were kept.
    pub(crate) fn resource(&self) -> RawResource<K> {
        let parse = |text: &Option<Box<str>>| {
            let value = text.as_ref().map(|text| serde_json::from_str(text));
            value.map_or(Value::Null, |value| value.expect("it was written from a value that a parser follows"))
        };
        let mut resource = RawResource::new(self.namespace(), self.name(), parse(&self.spec));
        resource.metadata = self.metadata.clone();
        resource.status = parse(&self.status).into();
        if let Some(cluster) = &self.marks.cluster {
            let ((home, name), labels) = (tenancy::split(cluster), resource.metadata.labels.get_or_insert_default());
            labels.insert(names::CLUSTER.to_owned(), name.to_owned());
            labels.extend(home.map(|home| (names::CLUSTER_NAMESPACE.to_owned(), home.to_owned())));
        }
        let marks = [(self.marks.is_paused, names::PAUSE, "true"), (self.marks.is_unmanaged, names::MANAGED, "false")];
        for (_, key, value) in marks.into_iter().filter(|(is_set, _, _)| *is_set) {
            resource.metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
        }
        resource
    }

    /// Returns the topic that a KafkaTopic [claims](ottla_plan::topics::claimed_topic), or `None` for other kinds.
    pub(crate) fn topic(&self) -> Option<&str> {
        (K::KIND == Kind::KafkaTopic).then(|| self.topic.as_deref().unwrap_or(self.name()))
    }

    /// Returns whether the spec was within the depth limit.
    pub(crate) fn is_within_depth_limit(&self) -> bool {
        self.is_within_depth_limit
    }

    /// Returns whether both have the same desired state. Ignores irrelevant fields, such as the status.
    pub(crate) fn has_same_desired_state(&self, other: &CompactResource<K>) -> bool {
        let (ours, theirs) = (&self.metadata, &other.metadata);
        self.spec == other.spec
            && self.topic == other.topic
            && self.marks == other.marks
            && ours.uid == theirs.uid
            && ours.labels == theirs.labels
            && ours.annotations == theirs.annotations
            && ours.finalizers == theirs.finalizers
            && ours.deletion_timestamp == theirs.deletion_timestamp
    }
}

impl CompactAny {
    /// Returns the parsed resource, whose kind [runs clients](Kind::runs_clients).
    pub(crate) fn workers(&self, kind: Kind) -> WorkerResource {
        let RawResource { metadata, spec, status, .. } = self.0.resource();
        WorkerResource {
            api_version: kind.api_version().to_owned(),
            kind,
            metadata,
            spec: spec.into_json(),
            status: status.into_json(),
        }
    }

    /// Returns the parsed resource, whose kind the caller knows.
    pub(crate) fn typed<K: Marker>(&self) -> RawResource<K> {
        let RawResource { metadata, spec, status, .. } = self.0.resource();
        RawResource {
            metadata,
            spec: spec.into_json().into(),
            status: status.into_json().into(),
            ..RawResource::default()
        }
    }

    /// Returns a label.
    pub(crate) fn label(&self, key: &str) -> Option<&str> {
        self.0.metadata.labels.as_ref()?.get(key).map(String::as_str)
    }
}

impl<K: Marker> Resource for CompactResource<K> {
    type DynamicType = ();
    type Scope = NamespaceResourceScope;

    fn kind((): &()) -> Cow<'_, str> {
        K::NAME.into()
    }

    fn group((): &()) -> Cow<'_, str> {
        K::KIND.group().into()
    }

    fn version((): &()) -> Cow<'_, str> {
        K::KIND.stored_version().into()
    }

    fn plural((): &()) -> Cow<'_, str> {
        K::KIND.plural().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl Resource for CompactAny {
    type DynamicType = Kind;
    type Scope = DynamicResourceScope;

    fn kind(kind: &Kind) -> Cow<'_, str> {
        kind.name().into()
    }

    fn group(kind: &Kind) -> Cow<'_, str> {
        kind.group().into()
    }

    fn version(kind: &Kind) -> Cow<'_, str> {
        kind.stored_version().into()
    }

    fn plural(kind: &Kind) -> Cow<'_, str> {
        kind.plural().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.0.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.0.metadata
    }
}

/// The part of an entry of the managed fields that shows who has written the conditions.
#[derive(Deserialize)]
struct Manager {
    manager: Option<String>,
    #[serde(default, rename = "fieldsV1")]
    fields: ManagedFields,
}

#[derive(Default, Deserialize)]
struct ManagedFields {
    #[serde(default, rename = "f:status")]
    status: ManagedStatus,
}

#[derive(Default, Deserialize)]
struct ManagedStatus {
    #[serde(rename = "f:conditions")]
    conditions: Option<IgnoredAny>,
}

fn metadata<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ObjectMeta, D::Error> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Metadata {
        name: Option<String>,
        namespace: Option<String>,
        uid: Option<String>,
        resource_version: Option<String>,
        generation: Option<i64>,
        labels: Option<BTreeMap<String, String>>,
        annotations: Option<BTreeMap<String, String>>,
        finalizers: Option<Vec<String>>,
        creation_timestamp: Option<Time>,
        deletion_timestamp: Option<Time>,
        managed_fields: Option<Vec<Manager>>,
    }
    let metadata = Metadata::deserialize(deserializer)?;
    let mut annotations = metadata.annotations;
    // This is a second copy of the whole resource, and the operator never reads it.
    annotations.iter_mut().for_each(|all| drop(all.remove("kubectl.kubernetes.io/last-applied-configuration")));
    let mut managers = metadata.managed_fields.into_iter().flatten();
    let other =
        managers.find(|one| one.fields.status.conditions.is_some() && one.manager.as_deref() != Some(FIELD_MANAGER));
    Ok(ObjectMeta {
        managed_fields: other
            .map(|one| vec![ManagedFieldsEntry { manager: one.manager, ..ManagedFieldsEntry::default() }]),
        name: metadata.name,
        namespace: metadata.namespace,
        uid: metadata.uid,
        resource_version: metadata.resource_version,
        generation: metadata.generation,
        labels: metadata.labels,
        annotations,
        finalizers: metadata.finalizers,
        creation_timestamp: metadata.creation_timestamp,
        deletion_timestamp: metadata.deletion_timestamp,
        ..ObjectMeta::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_is_nested_too_deeply_is_left_out_and_everything_else_is_read() {
        let deep = format!("{}1{}", r#"{"a":"#.repeat(300), "}".repeat(300));
        let text = format!(
            r#"{{"metadata": {{"name": "a", "namespace": "b", "uid": "u", "labels": {{"strimzi.io/cluster": "y"}}, "managedFields":
            [{{"fieldsV1": {deep}}}], "annotations": {{"kubectl.kubernetes.io/last-applied-configuration": "z"}}}},
            "spec": {{"config": {deep}, "topicName": "t"}}, "status": {{"topicName": "s", "more": {deep}}}}}"#
        );
        assert!(serde_json::from_str::<Value>(&text).is_err(), "it is nested too deeply to be read whole");
        let topic: CompactTopic = serde_json::from_str(&text).unwrap();
        assert_eq!((topic.name(), topic.namespace(), topic.cluster()), ("a", "b", Some("y")));
        assert!(topic.metadata.managed_fields.is_none() && topic.metadata.annotations.is_none());
        assert_eq!((topic.topic(), &topic.resource().spec.json()["topicName"]), (Some("s"), &json!("t")));
        assert!(!topic.is_within_depth_limit());
        let bare: CompactTopic = serde_json::from_str(r#"{"metadata": {"name": "a"}, "spec": null}"#).unwrap();
        assert!(bare.topic() == Some("a") && bare.is_within_depth_limit());
    }

    #[test]
    fn a_resource_is_kept_as_far_as_it_means_something() {
        let metadata = json!({"name": "a", "labels": {names::CLUSTER: "b", "c": "d"},
            "annotations": {names::PAUSE: "True", names::MANAGED: "true", "e": "f"}});
        let spec = json!({"partitions": 3, "config": {"a": [1, -1, 1.5, true, null, "x\n\"y\""], "b": {}}});
        let text = json!({"metadata": metadata, "spec": spec, "status": {"observedGeneration": 1}}).to_string();
        let topic: CompactTopic = serde_json::from_str(&text).unwrap();
        let resource = topic.resource();
        assert_eq!((resource.spec.json(), resource.status.json()), (&spec, &json!({"observedGeneration": 1})));
        assert_eq!(resource.metadata.labels, Some([(names::CLUSTER.to_owned(), "b".to_owned())].into()));
        assert_eq!(resource.metadata.annotations, Some([(names::PAUSE.to_owned(), "true".to_owned())].into()));
    }
}
