//! Builds the statuses of a Kafka resource and its pools from the findings, actions and waits.
//!
//! Scripts wait for `Ready` with `observedGeneration` equal to the generation, so both hold together only when nothing
//! is left to do.

mod describe;
mod health;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff;
use ottla_crds::resource::Marker;
use ottla_crds::{CustomResource, Kafka, KafkaNodePool};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_model::hibernation::WAKING;
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::{Value, json};

pub(crate) use self::describe::update_certificates;
use self::describe::{describe, describe_pool};
pub use self::health::{for_kstatus, underway};
use crate::hibernation;
use crate::model::Cluster;
use crate::plan::{Action, Wait};
use crate::progress::Failure;
use crate::world::{self, World};

/// The reason for a write that the API server rejected. Strimzi uses the same name.
pub const REFUSED: &str = "KubernetesClientException";

/// The condition of a resource that stays unready until a user changes something.
const STALLED: &str = "Stalled";
/// The condition of a resource that is on its way to being ready.
const RECONCILING: &str = "Reconciling";
/// The condition that announces a planned restart.
pub(crate) const RESTARTING: &str = "Restarting";
/// The phase of a cluster that was ready until a node went down.
const RECOVERING: &str = "Recovering";
/// A restart that takes longer counts as an outage. Most take seconds; recovering large logs takes minutes.
const RESTART_MS_MAX: i64 = 300_000;

/// The inputs of a status.
pub(crate) struct Report<'a> {
    /// The resource, with its last status.
    pub(crate) kafka: &'a Kafka,
    /// The validated cluster, unless the resource is refused.
    pub(crate) cluster: Option<&'a Cluster>,
    /// The refusals and warnings.
    pub(crate) findings: &'a Findings,
    /// The plan's actions, except for those that follow the state of the nodes in the disruption budget.
    pub(crate) actions: Vec<&'a Action>,
    /// The plan's waits.
    pub(crate) waits: &'a [Wait],
    /// How many brokers are ready, and how many there should be.
    pub(crate) brokers: (usize, usize),
    /// The nodes that are or were part of the cluster. The others have yet to join it.
    pub(crate) joined: BTreeSet<NodeId>,
    /// Whether each of those nodes that should run is ready.
    pub(crate) are_nodes_up: bool,
    /// The time of deferred restarts.
    pub(crate) restart_at: Option<Timestamp>,
    /// The cluster's `metadata.version`, if it is known.
    pub(crate) metadata_version: Option<&'a str>,
    /// The operator's version.
    pub(crate) operator_version: &'a str,
    /// The timestamp for conditions that change.
    pub(crate) now: Timestamp,
}

/// The state of a resource, before it is written as a condition.
struct State {
    is_ready: bool,
    /// Whether it stays unready until a user changes something.
    is_stalled: bool,
    reason: String,
    message: String,
}

/// Builds the status of the Kafka resource.
pub(crate) fn of_kafka(report: &Report<'_>) -> Value {
    let old = &report.kafka.status;
    let mut status = old.as_object().cloned().unwrap_or_default();
    let state = state(report);
    let is_settled = report.actions.is_empty() && report.waits.is_empty();
    let mut conditions = state_conditions(&state);
    conditions.extend(restarting(report));
    conditions.extend(postponed(report));
    conditions.extend(scaling(report));
    conditions.extend(report.cluster.and_then(|cluster| cluster.evictions.condition(old, report.now)));
    conditions.extend(updating_certificates(report).filter(|_| state.is_ready));
    let of_warnings = warnings(&report.findings.warnings, &Subject::Kafka);
    let phase = phase(report, &state);
    status.insert("phase".to_owned(), json!(phase));
    let (ready, all) = report.brokers;
    status.insert("readyBrokers".to_owned(), json!(format!("{ready}/{all}")));
    // A warning that is already the reason for `NotReady` is not repeated.
    conditions.extend(of_warnings.into_iter().filter(|warning| warning["reason"] != json!(state.reason)));
    if is_observed(report, &state) {
        status.insert("observedGeneration".to_owned(), json!(report.kafka.metadata.generation.unwrap_or(0)));
    }
    if let Some(cluster) = report.cluster {
        describe(cluster, report, &mut status);
        if state.is_ready && is_settled {
            status.insert("operatorLastSuccessfulVersion".to_owned(), json!(report.operator_version));
        }
    }
    status.insert("conditions".to_owned(), dated(conditions, old, report.now));
    Value::Object(status)
}

/// Returns whether a status may set `observedGeneration`. A recovering or waking cluster may be ready before all work is done.
fn is_observed(report: &Report<'_>, state: &State) -> bool {
    (report.actions.is_empty() && report.waits.is_empty())
        || (!state.is_ready && ![RECOVERING, WAKING].contains(&phase(report, state)))
}

/// Returns a short description of the cluster's state for the `Phase` column.
fn phase(report: &Report<'_>, state: &State) -> &'static str {
    let is_settled = report.actions.is_empty() && report.waits.is_empty();
    let has_been_ready = report.kafka.status["operatorLastSuccessfulVersion"].is_string();
    match state.is_ready {
        _ if !report.findings.refusals.is_empty() => "Rejected",
        true if restarting(report).is_some() => "Restarting",
        true if !is_settled => "Updating",
        true => "Ready",
        false if state.reason == Reason::ListenerNotOpened.name() => "No open listener",
        false if state.reason == WAKING => WAKING,
        false if has_been_ready && was_serving(&report.kafka.status) => RECOVERING,
        false if has_been_ready => "Updating",
        false => "Creating",
    }
}

/// Returns the number of ready brokers and the wanted number. For a refused resource, the latter is the number of
/// existing pods.
pub(crate) fn count_brokers(name: &str, cluster: Option<&Cluster>, world: &World) -> (usize, usize) {
    let is_broker =
        |pod: &Value| world::has_our_labels(pod, name) && world::label(pod, names::BROKER_ROLE) == Some("true");
    let pods: Vec<&Value> = world.of_kind(ObjectKind::Pod).map(|(_, pod)| pod).filter(|pod| is_broker(pod)).collect();
    let ready = pods.iter().filter(|pod| world::is_ready(pod) && !world::is_terminating(pod)).count();
    (ready, cluster.map_or(pods.len(), Cluster::broker_count))
}

/// Returns the current nodes that have been ready at least once since the resource was created.
pub(crate) fn joined(kafka: &Kafka, cluster: Option<&Cluster>, world: &World) -> BTreeSet<NodeId> {
    let known: Vec<i64> =
        kafka.status["registeredNodeIds"].as_array().into_iter().flatten().filter_map(Value::as_i64).collect();
    let nodes = cluster.into_iter().flat_map(|cluster| &cluster.pools).flat_map(|pool| &pool.nodes);
    let is_ready = |pod: &str| world.named(ObjectKind::Pod, pod).is_some_and(world::is_ready);
    nodes.filter(|node| known.contains(&node.id.0.into()) || is_ready(&node.pod)).map(|node| node.id).collect()
}

/// Returns whether every node that has joined the cluster and should run is ready, except for emptied brokers.
pub(crate) fn are_nodes_up(cluster: Option<&Cluster>, joined: &BTreeSet<NodeId>, world: &World) -> bool {
    let pools = cluster.into_iter().flat_map(|cluster| &cluster.pools);
    let mut nodes =
        pools.flat_map(|pool| pool.nodes.iter().take(pool.started)).filter(|node| joined.contains(&node.id));
    let is_up = |pod: &Value| world::is_ready(pod) && !world::is_terminating(pod);
    let is_emptied = |pod: &str| cluster.is_some_and(|cluster| cluster.upkeep.is_emptied(pod));
    nodes.all(|node| world.named(ObjectKind::Pod, &node.pod).is_some_and(is_up) || is_emptied(&node.pod))
}

/// Returns whether a wait is for a node that has yet to join the cluster, and that no client relies on.
fn is_of_joining(report: &Report<'_>, wait: &Wait) -> bool {
    let nodes = report.cluster.into_iter().flat_map(|cluster| &cluster.pools).flat_map(|pool| &pool.nodes);
    let mut awaited = nodes.filter(|node| Some(node.pod.as_str()) == wait.pod()).map(|node| node.id);
    awaited.next().is_some_and(|node| !report.joined.contains(&node))
}

/// Returns the `Scaling` condition while nodes or volumes are joining or leaving.
fn scaling(report: &Report<'_>) -> Option<Value> {
    let leaving = report.waits.iter().filter(|wait| matches!(wait, Wait::Removal(..)));
    let joining = report.waits.iter().filter(|wait| wait.is_outage() && is_of_joining(report, wait));
    let messages = |waits: Vec<&Wait>| waits.into_iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    let volumes = report.waits.iter().filter(|wait| matches!(wait, Wait::Volume(..)));
    let of_reason = [
        ("NodesLeaving", messages(leaving.collect())),
        ("NodesJoining", messages(joining.collect())),
        ("VolumesLeaving", messages(volumes.collect())),
    ];
    let (reason, message) = of_reason.into_iter().find(|(_, message)| !message.is_empty())?;
    was_serving(&report.kafka.status)
        .then(|| json!({"type": "Scaling", "status": "True", "reason": reason, "message": message}))
}

/// Returns the `UpdatingCertificates` condition while certificates are being issued or loaded.
fn updating_certificates(report: &Report<'_>) -> Option<Value> {
    let waits: Vec<&Wait> =
        report.waits.iter().filter(|wait| matches!(wait, Wait::Loaded(..) | Wait::Issued(..))).collect();
    let reason = if matches!(waits.first()?, Wait::Issued(..)) { "NotIssued" } else { "NotLoaded" };
    let message = waits.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    Some(json!({"type": "UpdatingCertificates", "status": "True", "reason": reason, "message": message}))
}

/// Returns the condition for a planned restart that begins now, or whose pod is not back yet. After [`RESTART_MS_MAX`]
/// the restart counts as an ordinary outage.
fn restarting(report: &Report<'_>) -> Option<Value> {
    let begins = report.actions.iter().find_map(|action| match action {
        Action::RestartPod { pod, reasons, .. } => Some((pod, reasons)),
        _ => None,
    });
    if let Some((pod, reasons)) = begins {
        let why = reasons.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        let reason = reasons.first().map_or("", |reason| reason.name());
        return Some(
            json!({"type": RESTARTING, "status": "True", "reason": reason, "message": format!("{pod}: {why}")}),
        );
    }
    let last = condition(&report.kafka.status, RESTARTING)?;
    let is_awaited = report.waits.iter().any(|wait| wait.is_outage() && wait.pod() == restarted_pod(last));
    let is_late = restart_deadline(&report.kafka.status).is_none_or(|deadline| deadline <= report.now);
    (is_awaited && !is_late).then(|| last.clone())
}

/// Returns the condition for a restart that waits for replicas, for another pod to settle, or for the cluster's turn after an operator upgrade.
fn postponed(report: &Report<'_>) -> Option<Value> {
    let wait = report.waits.iter().find_map(|wait| match wait {
        Wait::InSync(..) | Wait::Quorum(..) | Wait::Disks(..) | Wait::Brokers(..) => Some(("ReplicasNeeded", wait)),
        Wait::Settling(..) => Some(("Settling", wait)),
        _ => None,
    });
    let (reason, message) = match (wait, report.restart_at) {
        (Some((reason, wait)), _) => (reason, wait.to_string()),
        (None, Some(time)) => {
            let why = "so that an upgrade of the operator does not restart all clusters at once";
            ("OperatorUpgraded", format!("pods of an older template are restarted at {}, {why}", text_of(time)))
        }
        (None, None) => return None,
    };
    Some(json!({"type": "RestartPending", "status": "True", "reason": reason, "message": message}))
}

/// Formats a time as in conditions.
pub fn text_of(time: Timestamp) -> String {
    let time = jiff::Timestamp::from_millisecond(time.0).unwrap_or_default();
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Returns the time after which the restart in a status has taken too long.
pub(crate) fn restart_deadline(status: &Value) -> Option<Timestamp> {
    Some(Timestamp(since(status, RESTARTING)?.0 + RESTART_MS_MAX))
}

/// Returns since when a status has had a condition.
pub(crate) fn since(status: &Value, kind: &str) -> Option<Timestamp> {
    let begin: jiff::Timestamp = condition(status, kind)?["lastTransitionTime"].as_str()?.parse().ok()?;
    Some(Timestamp(begin.as_millisecond()))
}

pub(crate) fn restarted_pod(condition: &Value) -> Option<&str> {
    condition["message"].as_str()?.split(':').next()
}

/// Returns the first condition of a type.
pub fn condition<'a>(status: &'a Value, kind: &str) -> Option<&'a Value> {
    status["conditions"].as_array()?.iter().find(|condition| condition["type"] == kind)
}

/// Builds the statuses of the pools, by name.
pub(crate) fn of_pools(report: &Report<'_>, pools: &[&KafkaNodePool]) -> BTreeMap<String, Value> {
    let of_pool = |pool: &&KafkaNodePool| {
        let subject = Subject::Pool(pool.name().to_owned());
        let mut status = pool.status.as_object().cloned().unwrap_or_default();
        let refusals: Vec<&Finding> =
            report.findings.refusals.iter().filter(|finding| finding.subject == subject).collect();
        let state = match refusals.first() {
            Some(first) => refused(first, &refusals),
            None => state(report),
        };
        let mut conditions = state_conditions(&state);
        conditions.extend(warnings(&report.findings.warnings, &subject));
        status.insert("conditions".to_owned(), dated(conditions, &pool.status, report.now));
        // A new pool gets 0, because `kubectl wait` ignores a missing field.
        let observed = status.entry("observedGeneration").or_insert_with(|| json!(0));
        if is_observed(report, &state) {
            *observed = json!(pool.metadata.generation.unwrap_or(0));
        }
        let checked = report.cluster.and_then(|cluster| {
            cluster.pools.iter().find(|checked| checked.name == pool.name()).map(|checked| (cluster, checked))
        });
        if let Some((cluster, checked)) = checked {
            describe_pool(cluster, checked, &mut status);
        }
        (pool.name().to_owned(), Value::Object(status))
    };
    pools.iter().map(of_pool).collect()
}

/// Builds the status of a paused resource.
pub(crate) fn paused(kafka: &Kafka, now: Timestamp) -> Value {
    let mut status = with_conditions(kafka, vec![json!({"type": "ReconciliationPaused", "status": "True"})], now);
    status["phase"] = json!("Paused");
    status
}

/// Returns the status of a resource with new conditions, and with its current generation marked as observed.
pub fn with_conditions<K: Marker>(resource: &CustomResource<K>, conditions: Vec<Value>, now: Timestamp) -> Value {
    let mut status = resource.status.as_object().cloned().unwrap_or_default();
    status.insert("conditions".to_owned(), dated(conditions, &resource.status, now));
    status.insert("observedGeneration".to_owned(), json!(resource.metadata.generation.unwrap_or(0)));
    Value::Object(status)
}

/// Adds failed steps to a status. A failure that the cluster can tolerate for a while, such as a claim that cannot
/// grow, is a warning. Any other makes the resource not ready.
pub fn with_failures(planned: &Value, old: &Value, failures: &[Failure], now: Timestamp) -> Value {
    let (mut errors, mut warnings) = (Vec::new(), Vec::new());
    for failure in failures {
        let Some(reason) = &failure.reason else { continue };
        let delayed: Vec<String> = failure.delayed.iter().map(ToString::to_string).collect();
        let delayed = if delayed.is_empty() { String::new() } else { format!("; this delays {}", delayed.join(", ")) };
        let message = format!("{}: {reason}{delayed}", failure.object);
        match failure.object.kind {
            ObjectKind::PersistentVolumeClaim => warnings.push((Reason::Resizing.name(), message)),
            // The pod keeps running unchanged.
            kind if kind.is_optional() || kind == ObjectKind::Pod => warnings.push((REFUSED, message)),
            _ if crate::rules::backup::is_for_backups(&failure.object) => warnings.push((REFUSED, message)),
            _ => errors.push(message),
        }
    }
    let status = match errors.is_empty() {
        true => planned.clone(),
        false => {
            let mut status = not_ready(planned, old, REFUSED, &errors.join("; "), now);
            if status["phase"].is_string() {
                status["phase"] = json!("Blocked");
            }
            status
        }
    };
    if warnings.is_empty() {
        return status;
    }
    let warning = |(reason, message): (&str, String)| json!({"type": "Warning", "status": "True", "reason": reason, "message": message});
    let mut conditions = status["conditions"].as_array().cloned().unwrap_or_default();
    conditions.extend(warnings.into_iter().map(warning));
    let mut status = status;
    status["conditions"] = dated(conditions, old, now);
    status
}

/// Marks a status as not ready, in the form used by clusters, pools and users. Topics use `Ready=False` instead.
pub fn not_ready(planned: &Value, old: &Value, reason: &str, message: &str, now: Timestamp) -> Value {
    let others = planned["conditions"].as_array().into_iter().flatten();
    let is_of_state =
        |other: &&Value| ["Ready", "NotReady", STALLED, RECONCILING].iter().any(|kind| other["type"] == *kind);
    let others = others.filter(|other| !is_of_state(other)).cloned();
    let mut status = planned.clone();
    status["conditions"] = dated(unready(true, reason, message).into_iter().chain(others).collect(), old, now);
    status
}

/// Sets `lastTransitionTime` on conditions. An unchanged condition keeps its time, so that an unchanged status needs no
/// write.
pub fn dated(conditions: Vec<Value>, old: &Value, now: Timestamp) -> Value {
    let now = text_of(now);
    let old: Vec<&Value> = old["conditions"].as_array().into_iter().flatten().collect();
    let same = |old: &Value, new: &Value| {
        ["type", "status", "reason", "message"].iter().all(|field| old[*field] == new[*field])
    };
    let date = |mut condition: Value| {
        let before = old.iter().find(|old| same(old, &condition)).map(|old| old["lastTransitionTime"].clone());
        condition["lastTransitionTime"] = before.filter(Value::is_string).unwrap_or_else(|| json!(now));
        condition
    };
    Value::Array(conditions.into_iter().map(date).collect())
}

fn state(report: &Report<'_>) -> State {
    let refusals: Vec<&Finding> = report.findings.refusals.iter().collect();
    if let Some(first) = refusals.first() {
        return refused(first, &refusals);
    }
    let is_awaited = report.waits.iter().any(|wait| matches!(wait, Wait::Address(..)));
    let has_listener = is_awaited || report.cluster.is_some_and(|cluster| !cluster.listeners.is_empty());
    if !has_listener {
        let closed = report.findings.warnings.iter().filter(|finding| finding.reason == Reason::ListenerNotOpened);
        let message = closed.map(|finding| finding.message.as_str()).collect::<Vec<_>>().join("; ");
        let reason = Reason::ListenerNotOpened.name().to_owned();
        return State { is_ready: false, is_stalled: true, reason, message };
    }
    let old = &report.kafka.status;
    let is_serving = is_ready(old) || (was_serving(old) && report.are_nodes_up);
    let restarting = restarting(report);
    let is_planned = |wait: &Wait| restarting.as_ref().is_some_and(|condition| wait.pod() == restarted_pod(condition));
    // A serving cluster stays ready during changes. A new cluster becomes ready only when it is complete.
    let is_ready = match is_serving {
        true => !report.waits.iter().any(|wait| wait.is_outage() && !is_planned(wait) && !is_of_joining(report, wait)),
        false => report.waits.is_empty() && report.actions.iter().all(|action| action.target().kind.is_optional()),
    };
    if is_ready {
        return State { is_ready: true, is_stalled: false, reason: String::new(), message: String::new() };
    }
    let has_been_ready = report.kafka.status["operatorLastSuccessfulVersion"].is_string();
    let waits: Vec<String> = report.waits.iter().map(ToString::to_string).collect();
    let (reason, what) = match has_been_ready {
        true if hibernation::is_in_phase(old) => (WAKING, "is waking"),
        true => ("Updating", "is being updated"),
        false => ("Creating", "is being deployed"),
    };
    let message = match waits.is_empty() {
        true => format!("Kafka cluster {what}"),
        false => format!("Kafka cluster {what}: {}", waits.join("; ")),
    };
    State { is_ready: false, is_stalled: false, reason: reason.to_owned(), message }
}

fn refused(first: &Finding, refusals: &[&Finding]) -> State {
    let message = refusals.iter().map(|finding| finding.message.as_str()).collect::<Vec<_>>().join("; ");
    State { is_ready: false, is_stalled: true, reason: first.reason.name().to_owned(), message }
}

fn is_ready(status: &Value) -> bool {
    let conditions = status["conditions"].as_array();
    conditions.is_some_and(|conditions| conditions.iter().any(|c| c["type"] == "Ready" && c["status"] == "True"))
}

/// Returns whether a status says that the cluster is ready, or that it was until a node went down or it hibernated.
fn was_serving(status: &Value) -> bool {
    let has_slept = hibernation::is_in_phase(status) && status["operatorLastSuccessfulVersion"].is_string();
    is_ready(status) || status["phase"] == RECOVERING || has_slept
}

fn state_conditions(state: &State) -> Vec<Value> {
    match state.is_ready {
        true => vec![json!({"type": "Ready", "status": "True"})],
        false => unready(state.is_stalled, &state.reason, &state.message),
    }
}

/// Returns the conditions of a resource that is not ready. Strimzi uses `NotReady=True` rather than `Ready=False`.
/// Tools that follow kstatus, such as Flux, understand only `Stalled` and `Reconciling`, so one of those is added.
pub fn unready(is_stalled: bool, reason: &str, message: &str) -> Vec<Value> {
    let unready = json!({"type": "NotReady", "status": "True", "reason": reason, "message": message});
    vec![unready, for_kstatus(is_stalled, reason, message)]
}

/// Returns a condition for each warning about `subject`.
pub fn warnings(warnings: &[Finding], subject: &Subject) -> Vec<Value> {
    let mut conditions = Vec::new();
    for finding in warnings.iter().filter(|finding| finding.subject == *subject) {
        let condition =
            json!({"type": "Warning", "status": "True", "reason": finding.reason.name(), "message": finding.message});
        if !conditions.contains(&condition) {
            conditions.push(condition);
        }
    }
    conditions
}
