//! Restarts of workers: one at a time, or all at once if old and new workers must not run together.
//!
//! The StatefulSet uses `OnDelete`, so a pod gets the current template only after it is deleted.

use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names as shared};
use ottla_plan::rules::roll::restart_reasons;
use ottla_plan::{Action, Wait, World};
use serde_json::{Value, json};

use crate::model::Workers;
use crate::names::{self, Names};
use crate::workload::Workload;
use crate::{applied, detached, revisions};

/// Returns the pods of the workers by name, including those that are no longer wanted.
pub fn pods<'a>(names: Names<'_>, world: &'a World) -> Vec<(&'a str, &'a Value)> {
    let component = names.component();
    let is_worker = |pod: &Value| names.has_labels(pod) && Meta::of(pod).label(shared::NAME) == Some(&component);
    world.of_kind(ObjectKind::Pod).filter(|(_, pod)| is_worker(pod)).collect()
}

/// Returns whether a pod serves requests.
pub fn is_up(pod: &Value) -> bool {
    Pod::of(pod).is_up()
}

/// Returns whether all pods were created from this template.
pub(crate) fn are_current(workers: &Workers, template: &Value, world: &World) -> bool {
    let revision = Meta::of(template).annotation(shared::REVISION);
    pods(workers.names(), world).into_iter().all(|(_, pod)| Meta::of(pod).annotation(shared::REVISION) == revision)
}

/// Returns whether all wanted workers are up, and were created from this template.
pub(crate) fn is_complete(workers: &Workers, template: &Value, world: &World) -> bool {
    let is_running = |ordinal| world.named(ObjectKind::Pod, &workers.names().pod(ordinal)).is_some_and(is_up);
    are_current(workers, template, world) && (0..workers.replicas).all(is_running)
}

/// Returns the wait during which the StatefulSet must have no replicas, if there is one.
///
/// Workers of different runtimes cannot join one group. Workers of different groups, topics or Kafka clusters would all
/// run the same connectors, and write every record twice. A worker without TLS cannot call a leader that has it.
pub(crate) fn decide_stop(workers: &Workers, template: &Value, world: &World) -> Option<Wait> {
    let mut rules = vec![
        (names::WORKER_RUNTIME, "the runtime has changed"),
        (names::WORKER_GROUP, "the group or its topics have changed"),
        (names::WORKER_REST_TLS, "TLS for the REST API was turned on or off"),
    ];
    rules.extend(workers.templates.recreates.then_some((shared::REVISION, "the deployment strategy is Recreate")));
    let name = workers.names().component();
    let set = world.named(ObjectKind::StatefulSet, &name);
    // The old template counts too, because Kubernetes may create a pod from it at any time.
    let old = pods(workers.names(), world).into_iter().map(|(_, pod)| pod);
    let old: Vec<&Value> = old.chain(set.map(|set| &set["spec"]["template"])).collect();
    let differs = |key: &str| old.iter().any(|pod| Meta::of(pod).annotation(key) != Meta::of(template).annotation(key));
    if let Some((_, why)) = rules.into_iter().find(|(key, _)| differs(key)) {
        return Some(Wait::WorkersStopped(why.to_owned()));
    }
    if old.iter().any(|pod| detached::is_marked(pod) != detached::is_marked(template)) {
        return Some(Wait::WorkersStopped("templated volumes were turned on or off".to_owned()));
    }
    let has_moved = |pod: &&Value| {
        let [old, new] = [*pod, template].map(|pod| Meta::of(pod).annotation(names::WORKER_BROKERS));
        old.zip(new).is_some_and(|(old, new)| !applied::is_same_cluster(old, new, &workers.namespace))
    };
    if old.iter().any(has_moved) {
        return Some(Wait::WorkersStopped("bootstrapServers may name another Kafka cluster".to_owned()));
    }
    set.filter(|set| detached::replicas(set) == 0 && !Meta::of(set).is_observed())
        .map(|_| Wait::StatefulSetObserved(name))
}

/// Decides the next restart, and returns it with the waits. Nothing is restarted while `is_changing`, because the new pod
/// would be created from objects that are about to change.
pub(crate) fn decide_step(
    workers: &Workers,
    template: &Value,
    is_changing: bool,
    world: &World,
) -> (Option<Action>, Vec<Wait>) {
    let names = workers.names();
    let is_seen = world.stateful_set(&names.component()).is_some_and(|set| set.is_observed());
    let (restart, mut waits) = decide_restart(workers, template, is_seen && !is_changing, world);
    if !is_seen && !is_changing {
        waits.insert(0, Wait::StatefulSetObserved(names.component()));
    }
    (restart, waits)
}

/// Decides which of the numbered pods restarts next, if any `may`. Returns the restart with the waits for pods.
pub fn decide_restart(workload: &Workload, template: &Value, may: bool, world: &World) -> (Option<Action>, Vec<Wait>) {
    let names = workload.names();
    let wanted: Vec<String> = (0..workload.replicas).map(|ordinal| names.pod(ordinal)).collect();
    let mut waits = Vec::new();
    let set = json!({"spec": {"template": template}});
    let mut due = Vec::new();
    for name in &wanted {
        let Some(pod) = world.named(ObjectKind::Pod, name) else {
            waits.push(Wait::PodCreated(name.clone()));
            continue;
        };
        if Meta::of(pod).is_terminating() {
            waits.push(Wait::PodGone(name.clone()));
            continue;
        }
        if !Pod::of(pod).is_ready() {
            waits.push(Wait::PodReady(name.clone(), Pod::of(pod).why_not_ready()));
        }
        let reasons = restart_reasons(&set, Pod::of(pod), revisions::is_outdated(pod, template));
        if !reasons.is_empty() {
            due.push((name, pod, reasons));
        }
    }
    let surplus = pods(names, world).into_iter().filter(|(name, _)| wanted.iter().all(|wanted| wanted != name));
    waits.extend(surplus.map(|(name, _)| Wait::PodGone(name.to_owned())));
    // A pod that is not ready comes first: its restart costs nothing, and the change may be what repairs it. A ready pod
    // waits until all others are up, so that a bad change takes down only one worker.
    due.sort_by_key(|(_, pod, _)| Pod::of(pod).is_ready());
    let may_restart = |pod: &Value| may && (!Pod::of(pod).is_ready() || waits.is_empty());
    let Some((name, pod, reasons)) = due.into_iter().next().filter(|(_, pod, _)| may_restart(pod)) else {
        return (None, waits);
    };
    waits.retain(|wait| wait.pod() != Some(name));
    waits.push(Wait::PodGone(name.clone()));
    (Some(Action::RestartPod { pod: name.clone(), uid: Meta::of(pod).uid().to_owned(), reasons }), waits)
}
