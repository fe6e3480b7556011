//! Outages: why a cluster does not serve as it should, and the events for their beginning and their end.
//!
//! A pod's status also shows the loss of its machine, so this needs neither the permission to read Nodes nor a watch on
//! them. If a pod is missing, the reason comes from the events of its StatefulSet.

use std::collections::BTreeMap;

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Condition, Status};
use ottla_model::condition;
use ottla_model::view::{Pod, StatefulSet};
use ottla_vocabulary::{NodeId, Timestamp};

use crate::model::Pool;
use crate::plan::{Event, Wait};
use crate::question::{Answer, Health, Question};
use crate::rules::Pass;
use crate::rules::roll::crashes;
use crate::validate;

const MACHINE_LOST: &str = "MachineLost";
const POD_STUCK: &str = "PodStuck";
pub(super) const POD_DOWN: &str = "PodDown";
const NO_QUORUM_LEADER: &str = "NoQuorumLeader";
pub(super) const PARTITIONS_OFFLINE: &str = "PartitionsOffline";

/// The reasons of outages. Causes come before their effects, and the first that applies is reported.
pub const OUTAGES: [&str; 5] = [MACHINE_LOST, POD_STUCK, POD_DOWN, NO_QUORUM_LEADER, PARTITIONS_OFFLINE];

/// How long a pod may be unschedulable in an ordinary roll, until its claims are bound or its predecessor's resources are
/// free. With more, the status would lag by over 15 seconds.
const SCHEDULING_MS_MAX: i64 = 10_000;
/// The time by which a pod may outlast its termination grace period. A kubelet that runs removes it within seconds.
const STOPPING_MS_MAX: i64 = 30_000;

/// One cause of an outage.
#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) reason: &'static str,
    pub(super) message: String,
}

/// Returns the events for a change of a Kafka's status. A shell publishes them once it has written that status.
pub fn outage_events(old: &KafkaStatus, new: &KafkaStatus) -> Vec<Event> {
    let (before, now) = (reported(old), reported(new));
    let event = |reason, is_warning, note| Event { reason, is_warning, note, after: None };
    // A pod that is down after it was stuck or lost is on its way back.
    let is_new = |reason: &str| !before.contains_key(reason) && (reason != POD_DOWN || before.is_empty());
    let begun = now.iter().filter(|(reason, _)| is_new(reason));
    let mut events = Vec::from_iter(begun.map(|(reason, message)| event(*reason, true, (*message).to_owned())));
    let is_working = new.holds("Ready") || new.condition("NotReady").is_some_and(|one| one.reason() == "Updating");
    // The warning about a pod that the cluster does not need comes and goes with that pod's crashes.
    if let Some(reason) = before.keys().next().filter(|_| is_working && now.is_empty() && !old.holds("Ready")) {
        events.push(event("Recovered", false, format!("the outage with the reason {reason} has ended")));
    }
    events
}

/// Returns the outage that the brokers report, unless the planned restart of the `restarting` nodes explains it. Their
/// silence does not end an outage that they have reported.
pub(super) fn of_brokers(health: &Health, old: &KafkaStatus, restarting: &[(&Pool, NodeId)]) -> Option<Fault> {
    let last = old.condition("NotReady").map(Condition::reason);
    let last = [NO_QUORUM_LEADER, PARTITIONS_OFFLINE].into_iter().find(|reason| Some(*reason) == last);
    // A restart explains no outage that began before it.
    let restarting = if last.is_some() { &[] } else { restarting };
    match health {
        Health::Unknown => {
            let message = "no broker answers, so it is unknown whether the outage has ended".to_owned();
            Some(Fault { reason: last?, message })
        }
        Health::NoQuorumLeader if restarting.iter().any(|(pool, _)| pool.is_controller) => None,
        Health::NoQuorumLeader => {
            let message = "the metadata quorum has no leader that the brokers can reach. Check that a majority of the \
                           controllers runs, and that the nodes reach each other";
            Some(Fault { reason: NO_QUORUM_LEADER, message: message.to_owned() })
        }
        Health::Known(figures) => {
            let is_restarting = |replica: &NodeId| restarting.iter().any(|(_, node)| node == replica);
            let (name, _) = figures.offline.iter().find(|(_, replicas)| !replicas.iter().all(is_restarting))?;
            let which = match figures.offline.len() {
                1 => format!("partition {name} has no leader"),
                count => format!("{count} partitions have no leader, such as {name}"),
            };
            let message = format!("{which}. `ottla status` names the brokers that are needed");
            Some(Fault { reason: PARTITIONS_OFFLINE, message })
        }
    }
}

/// Returns the pods of a cluster that are stuck, cannot be created or are on a lost machine.
pub(super) fn of_pods(pass: &Pass<'_>) -> BTreeMap<String, Fault> {
    let fault = |name, pod| lost(name, pod, pass.now).or_else(|| stuck(name, pod, pass.now));
    let pods = pass.world.pods_of(pass.kafka.name());
    let mut faults = BTreeMap::from_iter(pods.filter_map(|(name, pod)| Some((name.to_owned(), fault(name, pod)?))));
    faults.extend(pass.world.stateful_sets_of(pass.kafka.name()).flat_map(|set| refused(pass, set)));
    faults
}

/// Returns when the next pod counts as stuck, if nothing changes.
pub(super) fn next_deadline(pass: &Pass<'_>) -> Option<Timestamp> {
    let deadlines = pass.world.pods_of(pass.kafka.name()).filter_map(|(_, pod)| scheduling_deadline(pod));
    deadlines.filter(|deadline| pass.now < *deadline).min()
}

/// Returns the messages of the outages that a status reports, by reason.
fn reported(status: &KafkaStatus) -> BTreeMap<&'static str, &str> {
    let conditions = || status.conditions().iter().filter(|one| matches!(one.kind(), "NotReady" | "Warning"));
    let message = |reason| conditions().find(|one| one.reason() == reason)?.message();
    OUTAGES.into_iter().filter_map(|reason| Some((reason, message(reason)?))).collect()
}

/// Returns the fault of a pod whose kubelet has fallen silent. The pod is not forced out, because it may still write to its
/// volumes.
fn lost(name: &str, pod: Pod<'_>, now: Timestamp) -> Option<Fault> {
    let (machine, status) = (pod.machine()?, pod.status());
    // When a Node stops being ready, Kubernetes turns off `Ready` on its pods and changes nothing else. A kubelet would give
    // a reason.
    let is_unexplained = status.condition("Ready").is_some_and(|ready| ready.is_false() && ready.reason().is_empty());
    let what = if is_unexplained && status.holds("ContainersReady") {
        format!("pod {name} is down, because node {machine} is unreachable or not ready")
    } else if !pod.has_ended() && pod.grace_ends_at().is_some_and(|end| end.0 + STOPPING_MS_MAX <= now.0) {
        format!("pod {name} does not stop, so node {machine} is most likely unreachable")
    } else {
        return None;
    };
    let message = format!(
        "{what}. Bring that machine back. If it is off, let the pod move: delete the Node, or run `kubectl taint node \
         {machine} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`"
    );
    Some(Fault { reason: MACHINE_LOST, message })
}

/// Returns the fault of a pod that cannot be scheduled, cannot start, or keeps crashing.
fn stuck(name: &str, pod: Pod<'_>, now: Timestamp) -> Option<Fault> {
    if pod.is_ready() || pod.is_terminating() || scheduling_deadline(pod).is_some_and(|deadline| now < deadline) {
        return None;
    }
    let why = pod.why_not_ready();
    let is_starting = why.is_empty() || why.starts_with("PodInitializing") || why.starts_with("ContainerCreating");
    let why = if is_starting { repeated_exit(pod)? } else { crashes::explain(pod, why) };
    Some(Fault { reason: POD_STUCK, message: Wait::PodReady(name.to_owned(), why).to_string() })
}

/// Returns the pods of a StatefulSet that a quota or an admission policy keeps from being created.
fn refused(pass: &Pass<'_>, (name, set): (&str, StatefulSet<'_>)) -> Vec<(String, Fault)> {
    // Kubernetes drops events in a burst, so the success that has ended an earlier outage may be missing.
    let ready = pass.kafka.status.condition("Ready").filter(|_| pass.kafka.status.holds("Ready"));
    let ready_since = ready.and_then(condition::since).unwrap_or_default();
    let fault = |pod: String| {
        let Answer::PodRefusals(all) = pass.inquiry.answer(Question::PodRefusals(set.uid().to_owned()))? else {
            return None;
        };
        let (_, why) = all.get(&pod).filter(|(time, _)| ready_since <= *time)?;
        let message = format!("{}: {why}", Wait::PodCreated(pod.clone()));
        Some((pod, Fault { reason: POD_STUCK, message }))
    };
    let wanted = validate::pods_made((name, set)).into_iter().map(|(pod, _)| pod);
    wanted.filter(|pod| set.is_observed() && pass.world.pod(pod).is_none()).filter_map(fault).collect()
}

fn scheduling_deadline(pod: Pod<'_>) -> Option<Timestamp> {
    let unscheduled = pod.status().condition("PodScheduled").filter(|scheduled| scheduled.is_false())?;
    Some(Timestamp(unscheduled.since().unwrap_or_default().0 + SCHEDULING_MS_MAX))
}

/// Describes a container that has failed again after a restart. A kubelet may show that for long before it shows its back-off.
fn repeated_exit(pod: Pod<'_>) -> Option<String> {
    let restarted =
        pod.init_containers().chain(pod.containers()).filter(|one| 0 < one["restartCount"].as_i64().unwrap_or(0));
    let mut exits = restarted.map(|one| (&one["name"], &one["state"]["terminated"]));
    let (container, exit) = exits.find(|(_, exit)| exit["exitCode"].as_i64().is_some_and(|code| code != 0))?;
    let details = Vec::from_iter(["reason", "message"].into_iter().filter_map(|field| exit[field].as_str()));
    Some(format!("container {container} keeps exiting with code {}: {}", exit["exitCode"], details.join(": ")))
}
