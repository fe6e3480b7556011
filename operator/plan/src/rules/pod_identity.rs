//! Gives running pods the labels and annotations by which other programs recognize them.
//!
//! A pod template cannot hold a pod's name or its own hash, and that of a held cluster must not change at all. The rule
//! reads only observed objects, so a pod that is recreated while its resource is paused or refused gets its labels too.

use std::collections::BTreeMap;

use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{ObjectKey, names};

use crate::plan::{Action, Plan};
use crate::rules::{Pass, detached};
use crate::validate::KAFKA_VERSION;
use crate::world::World;

/// Label with the pod's name, by which users' Services select a single pod.
const POD_NAME: &str = "strimzi.io/pod-name";
/// Label with the name of the pod's StatefulSet.
const CONTROLLER_NAME: &str = "strimzi.io/controller-name";
/// Label by which Kubernetes counts a StatefulSet's `updatedReplicas`.
const REVISION_HASH: &str = "controller-revision-hash";
/// Annotation with the version of Kafka that a node implements.
const VERSION: &str = "strimzi.io/kafka-version";

/// Adds the steps for a cluster's pods to a plan. They come first, so that no failed step keeps clients from a pod.
pub(crate) fn add_to(plan: &mut Plan, pass: &Pass<'_>) {
    // A Strimzi that sees this Kafka would replace pods whose version it can parse, and the prefix prevents that. Until an
    // adoption is over, it decides the annotation itself.
    let version = plan.adoption.is_none().then(|| format!("v{KAFKA_VERSION}"));
    // These actions fail if their pod has changed since it was observed.
    let is_conditional =
        |action: &&Action| matches!(action, Action::RestartPod { .. } | Action::Delete { .. } | Action::Patch { .. });
    let busy: Vec<ObjectKey> = plan.actions.iter().filter(is_conditional).map(Action::target).collect();
    let pods = pass.world.pods_of(pass.kafka.name());
    let actions = pods.filter_map(|(name, _)| decide_for_pod(name, version.as_deref(), pass.world));
    plan.actions.splice(..0, actions.filter(|action| !busy.contains(&action.target())));
}

/// Returns the step that sets the missing or outdated keys of a StatefulSet's pod. Only nodes have a `version`.
pub fn decide_for_pod(name: &str, version: Option<&str>, world: &World) -> Option<Action> {
    let pod = world.pod(name).filter(|pod| !pod.is_terminating())?;
    let (set_name, _) = name.rsplit_once('-')?;
    let set = world.stateful_set(set_name)?;
    let change = |key: &str, wanted: Option<&str>, present: Option<&str>| {
        wanted.filter(|_| wanted != present).map(|value| (key.to_owned(), Some(value.to_owned())))
    };
    let wanted = [(POD_NAME, Some(name)), (CONTROLLER_NAME, Some(set_name)), (REVISION_HASH, revision_hash(pod, set))];
    let labels = BTreeMap::from_iter(wanted.into_iter().filter_map(|(key, value)| change(key, value, pod.label(key))));
    let annotations = BTreeMap::from_iter(change(VERSION, version, pod.annotation(VERSION)));
    (!labels.is_empty() || !annotations.is_empty()).then(|| Action::Relabel {
        pod: name.to_owned(),
        labels,
        annotations,
    })
}

/// Returns whether an action comes from this rule, and so changes nothing in a broker.
pub(crate) fn is_own(action: &Action) -> bool {
    let Action::Relabel { labels, annotations, .. } = action else { return false };
    let mut keys = labels.keys().chain(annotations.keys());
    keys.all(|key| [POD_NAME, CONTROLLER_NAME, REVISION_HASH, VERSION].contains(&key.as_str()))
}

/// Returns Kubernetes' hash of the pod template, if the pod has the template's revision. A change in place alters the hash
/// too, and would otherwise look like a rollout that never ends.
fn revision_hash<'a>(pod: Pod<'_>, set: StatefulSet<'a>) -> Option<&'a str> {
    let is_current = set.is_observed()
        && pod.label(detached::LABEL).is_none()
        && pod.annotation(names::REVISION) == set.template().annotation(names::REVISION);
    set.body()["status"]["updateRevision"].as_str().filter(|_| is_current)
}
