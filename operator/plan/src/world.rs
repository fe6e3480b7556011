//! The observed state: the objects that the shell read from a cluster's namespace, and its answers to questions.
//!
//! The shell lists objects by the label `strimzi.io/cluster`, which yields a [`World::partial`]. Rules request anything
//! else through [`crate::question`]. A plan made from a slightly stale world is still safe.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use ottla_model::view::{Claim, ConfigMap, Meta, Pod, StatefulSet};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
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

    /// Returns a pod.
    pub fn pod(&self, name: &str) -> Option<Pod<'_>> {
        self.named(ObjectKind::Pod, name).map(Pod::of)
    }

    /// Iterates over all pods.
    pub fn pods(&self) -> impl Iterator<Item = (&str, Pod<'_>)> {
        self.of_kind(ObjectKind::Pod).map(|(name, body)| (name, Pod::of(body)))
    }

    /// Iterates over the pods that [have the labels](Meta::has_our_labels) of a Kafka.
    pub(crate) fn pods_of(&self, cluster: &str) -> impl Iterator<Item = (&str, Pod<'_>)> {
        self.pods().filter(move |(_, pod)| pod.has_our_labels(cluster))
    }

    /// Returns a claim.
    pub(crate) fn claim(&self, name: &str) -> Option<Claim<'_>> {
        self.named(ObjectKind::PersistentVolumeClaim, name).map(Claim::of)
    }

    /// Iterates over all claims.
    pub(crate) fn claims(&self) -> impl Iterator<Item = (&str, Claim<'_>)> {
        self.of_kind(ObjectKind::PersistentVolumeClaim).map(|(name, body)| (name, Claim::of(body)))
    }

    /// Returns a StatefulSet.
    pub fn stateful_set(&self, name: &str) -> Option<StatefulSet<'_>> {
        self.named(ObjectKind::StatefulSet, name).map(StatefulSet::of)
    }

    /// Iterates over the StatefulSets that have the labels of a Kafka.
    pub(crate) fn stateful_sets_of(&self, cluster: &str) -> impl Iterator<Item = (&str, StatefulSet<'_>)> {
        let all = self.of_kind(ObjectKind::StatefulSet).map(|(name, body)| (name, StatefulSet::of(body)));
        all.filter(move |(_, set)| set.has_our_labels(cluster))
    }

    /// Returns a ConfigMap.
    pub(crate) fn config_map(&self, name: &str) -> Option<ConfigMap<'_>> {
        self.named(ObjectKind::ConfigMap, name).map(ConfigMap::of)
    }

    /// Returns the ConfigMap of a pool.
    pub(crate) fn pool_config(&self, cluster: &str, pool: &str) -> Option<ConfigMap<'_>> {
        self.config_map(&names::pool_config(cluster, pool))
    }

    /// Iterates over the ConfigMaps that have the labels of a Kafka.
    pub(crate) fn config_maps_of(&self, cluster: &str) -> impl Iterator<Item = (&str, ConfigMap<'_>)> {
        let all = self.of_kind(ObjectKind::ConfigMap).map(|(name, body)| (name, ConfigMap::of(body)));
        // The controller of topics writes its own, which `prune` reads.
        all.filter(move |(_, config)| config.has_our_labels(cluster) && config.label(names::TOPICS_OF).is_none())
    }

    /// Returns the StrimziPodSets of a Kafka.
    pub(crate) fn pod_sets(&self, cluster: &str) -> Vec<(&str, Meta<'_>)> {
        let all = self.of_kind(ObjectKind::StrimziPodSet).map(|(name, body)| (name, Meta::of(body)));
        all.filter(|(_, set)| set.label(names::CLUSTER) == Some(cluster) && !set.is_of_other_kind()).collect()
    }
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let objects: Vec<String> = self.objects.keys().map(ToString::to_string).collect();
        f.debug_struct("World").field("objects", &objects).field("answers", &self.answers).finish_non_exhaustive()
    }
}
