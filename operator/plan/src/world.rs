//! The observed state: the objects that the shell read from a cluster's namespace, and its answers to questions.
//!
//! The shell lists objects by the label `strimzi.io/cluster`, which yields a [`World::partial`]. Rules request anything
//! else through [`crate::question`]. A plan made from a slightly stale world is still safe.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::platform::Platform;
use crate::question::{Answer, Question};

/// The observed objects and answers. The default is a complete, empty world. Its `Debug` output lists only the keys of
/// objects, because they include Secrets.
#[derive(Clone, Default, PartialEq)]
pub struct World {
    objects: BTreeMap<ObjectKey, Value>,
    answers: BTreeMap<Question, Answer>,
    is_partial: bool,
    /// Objects that a partial world knows to be absent.
    absent: BTreeSet<ObjectKey>,
    /// Objects that cannot be read, with the reasons.
    unreadable: BTreeMap<ObjectKey, String>,
    /// Where nodes run.
    pub platform: Platform,
}

impl World {
    /// Returns an incomplete world, in which a missing object must be asked for.
    pub fn partial() -> World {
        World { is_partial: true, ..World::default() }
    }

    /// Records the answer to a question.
    pub fn learn(&mut self, question: Question, answer: Answer) {
        match (question, answer) {
            (Question::Object(_), Answer::Object(Some(object))) => self.insert(object),
            (Question::Object(key), Answer::Object(None)) => drop(self.absent.insert(key)),
            (Question::Object(key), Answer::Unreadable(why)) => drop(self.unreadable.insert(key, why)),
            (Question::Ports(_), Answer::Ports(ports)) => {
                if let Platform::Machine(machine) = &mut self.platform {
                    machine.ports.extend(ports);
                }
            }
            (question, answer) => drop(self.answers.insert(question, answer)),
        }
    }

    /// Returns the answer to a question about something other than an object.
    pub(crate) fn answer(&self, question: &Question) -> Option<&Answer> {
        self.answers.get(question)
    }

    /// Returns whether the object has been looked up, so that no question is needed.
    pub fn knows(&self, key: &ObjectKey) -> bool {
        !self.is_partial
            || self.objects.contains_key(key)
            || self.absent.contains(key)
            || self.unreadable.contains_key(key)
    }

    /// Returns why an object cannot be read, if that is the case.
    pub fn why_unreadable(&self, key: &ObjectKey) -> Option<&str> {
        self.unreadable.get(key).map(String::as_str)
    }

    /// Adds or replaces an object.
    pub fn insert(&mut self, object: Object) {
        self.objects.insert(object.key, object.body);
    }

    /// Removes an object.
    pub fn remove(&mut self, key: &ObjectKey) -> Option<Value> {
        self.objects.remove(key)
    }

    /// Returns an object by key.
    pub fn get(&self, key: &ObjectKey) -> Option<&Value> {
        self.objects.get(key)
    }

    /// Returns an object by kind and name.
    pub fn named(&self, kind: ObjectKind, name: &str) -> Option<&Value> {
        self.objects.get(&kind.named(name))
    }

    /// Iterates over all objects in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&ObjectKey, &Value)> {
        self.objects.iter()
    }

    /// Iterates over the objects of one kind.
    pub fn of_kind(&self, kind: ObjectKind) -> impl Iterator<Item = (&str, &Value)> {
        self.objects.iter().filter(move |(key, _)| key.kind == kind).map(|(key, body)| (key.name.as_str(), body))
    }
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let objects: Vec<String> = self.objects.keys().map(ToString::to_string).collect();
        f.debug_struct("World").field("objects", &objects).field("answers", &self.answers).finish_non_exhaustive()
    }
}

/// Returns the uid of an observed object.
pub fn uid(body: &Value) -> &str {
    body["metadata"]["uid"].as_str().unwrap_or_default()
}

/// Returns a label of an observed object.
pub fn label<'a>(body: &'a Value, key: &str) -> Option<&'a str> {
    body["metadata"]["labels"][key].as_str()
}

/// Returns an annotation of an observed object.
pub fn annotation<'a>(body: &'a Value, key: &str) -> Option<&'a str> {
    body["metadata"]["annotations"][key].as_str()
}

/// Returns the storage request of a claim.
pub fn claimed(claim: &Value) -> Option<&str> {
    claim["spec"]["resources"]["requests"]["storage"].as_str()
}

/// Returns whether a claim is bound to a volume.
pub(crate) fn is_bound(claim: &Value) -> bool {
    claim["spec"]["volumeName"].is_string()
}

/// Returns whether an object is being deleted.
pub fn is_terminating(body: &Value) -> bool {
    body["metadata"]["deletionTimestamp"].is_string()
}

/// Returns whether an object has an owner with this uid.
pub fn is_owned_by(body: &Value, owner: &str) -> bool {
    let owners = body["metadata"]["ownerReferences"].as_array();
    !owner.is_empty() && owners.is_some_and(|owners| owners.iter().any(|reference| reference["uid"] == owner))
}

/// Returns whether an object's labels say that this operator manages it for this cluster. Owners are not checked:
/// claims have none, and neither do pods while their StatefulSet is being replaced.
pub fn has_our_labels(body: &Value, cluster: &str) -> bool {
    label(body, names::MANAGED_BY) == Some(names::OPERATOR)
        && label(body, names::CLUSTER) == Some(cluster)
        && !is_of_other_kind(body)
}

/// Returns whether Strimzi's operator manages an object.
pub(crate) fn is_strimzis(body: &Value) -> bool {
    label(body, names::MANAGED_BY) == Some(names::STRIMZI_OPERATOR)
}

/// Returns the StrimziPodSets of a Kafka cluster, with their names.
pub(crate) fn pod_sets<'a>(cluster: &str, world: &'a World) -> Vec<(&'a str, &'a Value)> {
    let is_its = |set| label(set, names::CLUSTER) == Some(cluster) && !is_of_other_kind(set);
    world.of_kind(ObjectKind::StrimziPodSet).filter(|(_, set)| is_its(set)).collect()
}

/// Returns whether an object was created for a resource other than a Kafka. A KafkaConnect may have the same name as a
/// Kafka, and then their objects have the same cluster label.
pub fn is_of_other_kind(body: &Value) -> bool {
    label(body, names::KIND).is_some_and(|kind| kind != "Kafka")
}

/// Returns the claims that a pod uses.
pub fn claims_of(pod: &Value) -> impl Iterator<Item = &str> {
    let volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
    volumes.filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str())
}

/// Returns whether a pod is ready.
pub fn is_ready(pod: &Value) -> bool {
    readiness(pod).is_some_and(|condition| condition["status"] == "True")
}

/// Returns when a pod's readiness last changed.
pub fn ready_since(pod: &Value) -> Timestamp {
    let since = readiness(pod).and_then(|condition| condition["lastTransitionTime"].as_str());
    let since = since.and_then(|text| text.parse::<jiff::Timestamp>().ok());
    Timestamp(since.map_or(0, |since| since.as_millisecond()))
}

/// Returns since when a pod has been unready. A pod without a machine reports no readiness.
pub(crate) fn down_since(pod: &Value) -> Timestamp {
    ready_since(pod).max(created(pod))
}

/// Returns the creation time of an object, or the epoch if it has none.
pub(crate) fn created(body: &Value) -> Timestamp {
    let time = body["metadata"]["creationTimestamp"].as_str().and_then(|text| text.parse::<jiff::Timestamp>().ok());
    Timestamp(time.map_or(0, jiff::Timestamp::as_millisecond))
}

fn readiness(pod: &Value) -> Option<&Value> {
    pod["status"]["conditions"].as_array()?.iter().find(|condition| condition["type"] == "Ready")
}
