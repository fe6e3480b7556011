//! Builds the statuses of a Kafka resource and its pools from the findings, actions and waits.
//!
//! Scripts wait for `Ready` with `observedGeneration` equal to the generation, so both hold together only when nothing
//! is left to do.

mod describe;
mod figures;
mod outage;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::node_pool::KafkaNodePoolStatus;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_crds::{CommonStatus, Condition, Part, Status};
use ottla_model::ObjectKind;
use ottla_model::condition::{self, Trouble};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::hibernation::WAKING;
use ottla_model::time::text_of;
use ottla_model::view::Pod;
use ottla_pki::Role;
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::Value;

pub(crate) use self::describe::update_certificates;
use self::describe::{describe, describe_pool};
pub(crate) use self::figures::{ask_health, set_figures};
use self::outage::{Fault, PARTITIONS_OFFLINE, POD_DOWN};
pub use self::outage::{OUTAGES, outage_events};
pub(crate) use self::upkeep::with_upkeep;
use crate::hibernation;
use crate::model::Cluster;
use crate::plan::{Action, Plan, Wait};
use crate::progress::Failure;
use crate::question::Health;
use crate::rules::evictions::Evictions;
use crate::rules::upgrade::Upgrading;
use crate::rules::{Pass, metadata_version, metrics};
use crate::running::Decided;
use crate::world::World;

/// The reason for a write that the API server rejected. Strimzi uses the same name.
pub const REFUSED: &str = "KubernetesClientException";

/// The condition that announces a planned restart.
const RESTARTING: &str = "Restarting";
/// The phase of a cluster that was ready until an outage began.
const RECOVERING: &str = "Recovering";
/// A restart that takes longer counts as an outage. Most take seconds; recovering large logs takes minutes.
const RESTART_MS_MAX: i64 = 300_000;

/// The inputs of a status.
struct Report<'a> {
    /// The resource, with its last status.
    kafka: &'a Kafka,
    /// The validated cluster, unless the resource is refused.
    cluster: Option<&'a Cluster>,
    /// The evictions that it allows.
    evictions: Option<&'a Evictions>,
    /// The state of its upgrade.
    upgrading: Option<&'a Upgrading>,
    /// The refusals and warnings.
    findings: &'a Findings,
    /// The plan's actions, except for those that follow the state of the nodes in the disruption budget.
    actions: Vec<&'a Action>,
    /// The plan's waits.
    waits: &'a [Wait],
    /// How many brokers are ready, and how many there should be.
    brokers: (usize, usize),
    /// The nodes that are or were part of the cluster. The others have yet to join it.
    joined: BTreeSet<NodeId>,
    /// The pods of those nodes that should run and are not ready.
    down: Vec<&'a str>,
    /// The pods that are stuck, cannot be created or are on a lost machine.
    faults: BTreeMap<String, Fault>,
    /// The health of the cluster, if a broker was asked.
    health: Option<&'a Health>,
    /// The expiry of each CA that is known.
    expiries: Vec<(Role, Timestamp)>,
    /// The time of deferred restarts.
    restart_at: Option<Timestamp>,
    /// The cluster's `metadata.version`, if it is known.
    metadata_version: Option<&'a str>,
    /// The operator's version.
    operator_version: &'a str,
    /// The timestamp for conditions that change.
    now: Timestamp,
}

/// Adds the statuses and the notes to a plan. `decided` is absent if the resource is refused.
pub(crate) fn report(pass: &Pass<'_>, decided: Option<&Decided>, plan: Plan, mut findings: Findings) -> Plan {
    let (Pass { kafka, world, .. }, cluster) = (*pass, decided.map(|decided| &decided.cluster));
    let metadata_version = metadata_version::decide(pass, decided.is_some() && plan.is_at_rest(), &mut findings);
    let joined = joined(kafka, cluster, world);
    let health = ask_health(pass);
    let report = Report {
        kafka,
        cluster,
        evictions: decided.map(|decided| &decided.evictions),
        upgrading: decided.map(|decided| &decided.upgrading),
        findings: &findings,
        actions: plan.actions.iter().filter(|action| !action.is_for_budget()).collect(),
        waits: &plan.waits,
        restart_at: plan.restart_at,
        brokers: count_brokers(kafka.name(), cluster, world),
        down: decided.map(|decided| down(decided, &joined, world)).unwrap_or_default(),
        faults: outage::of_pods(pass),
        health: health.as_ref().map(|(_, health)| health),
        expiries: metrics::expiries(kafka.name(), world),
        joined,
        metadata_version,
        operator_version: &pass.settings.operator_version,
        now: pass.now,
    };
    let (status, pool_statuses) = (of_kafka(&report), of_pools(&report, pass.pools));
    let notes = findings.notes.into_iter().map(|note| note.message).collect();
    let again_at = plan.again_at.into_iter().chain(outage::next_deadline(pass)).min();
    Plan { notes, refusals: findings.refusals, status, pool_statuses, health, again_at, ..plan }
}

/// Builds the status of the Kafka resource.
fn of_kafka(report: &Report<'_>) -> Value {
    let old = &report.kafka.status;
    let mut status = KafkaStatus::clone(old);
    let trouble = trouble(report);
    let (trouble, is_ready) = (trouble.as_ref(), trouble.is_none());
    let is_settled = report.actions.is_empty() && report.waits.is_empty();
    let mut conditions = condition::readiness(trouble);
    conditions.extend(restarting(report));
    conditions.extend(postponed(report));
    conditions.extend(report.upgrading.and_then(|upgrading| upgrading.condition.clone()));
    conditions.extend(scaling(report));
    conditions.extend(report.evictions.and_then(|evictions| evictions.condition(old, report.now)));
    conditions.extend(updating_certificates(report).filter(|_| is_ready));
    let of_warnings = condition::warnings(&report.findings.warnings, &Subject::Kafka);
    let phase = phase(report, trouble);
    status.phase = Some(phase.to_owned());
    let (ready, all) = report.brokers;
    status.ready_brokers = Some(format!("{ready}/{all}"));
    set_figures(&mut status, report.health, &report.expiries);
    let is_told = |fault: &&Fault| trouble.is_some_and(|trouble| trouble.message.contains(&fault.message));
    let untold = report.faults.values().filter(|fault| !is_told(fault));
    conditions.extend(untold.map(|fault| condition::warning(fault.reason, &fault.message)));
    // A warning that is already the reason for `NotReady` is not repeated.
    conditions.extend(
        of_warnings.into_iter().filter(|warning| trouble.is_none_or(|trouble| warning.reason() != trouble.reason)),
    );
    if is_observed(report, trouble) {
        status.observed_generation = Some(report.kafka.metadata.generation.unwrap_or(0));
    }
    if let Some(cluster) = report.cluster {
        describe(cluster, report, &mut status);
        // An offline partition must not keep a recreated cluster from its healing and its backups.
        if is_settled && trouble.is_none_or(|trouble| trouble.reason == PARTITIONS_OFFLINE) {
            status.operator_last_successful_version = Some(report.operator_version.to_owned());
        }
    }
    status.conditions = Some(condition::dated(conditions, old.conditions(), report.now));
    status.encode_over(old.json())
}

/// Returns whether a status may set `observedGeneration`. A recovering or waking cluster may be ready before all work is done.
fn is_observed(report: &Report<'_>, trouble: Option<&Trouble>) -> bool {
    (report.actions.is_empty() && report.waits.is_empty())
        || (trouble.is_some() && ![RECOVERING, WAKING].contains(&phase(report, trouble)))
}

/// Returns a short description of the cluster's state for the `Phase` column.
fn phase(report: &Report<'_>, trouble: Option<&Trouble>) -> &'static str {
    let is_settled = report.actions.is_empty() && report.waits.is_empty();
    let has_been_ready = report.kafka.status.has_been_ready();
    match trouble.map(|trouble| trouble.reason) {
        _ if !report.findings.refusals.is_empty() => "Rejected",
        None if restarting(report).is_some() => "Restarting",
        None if !is_settled => "Updating",
        None => "Ready",
        Some(reason) if reason == Reason::ListenerNotOpened.name() => "No open listener",
        Some(WAKING) => WAKING,
        Some(_) if has_been_ready && was_serving(&report.kafka.status) => RECOVERING,
        Some(_) if has_been_ready => "Updating",
        Some(_) => "Creating",
    }
}

/// Returns the number of ready brokers and the wanted number. For a refused resource, the latter is the number of
/// existing pods.
pub(crate) fn count_brokers(name: &str, cluster: Option<&Cluster>, world: &World) -> (usize, usize) {
    let pods = Vec::from_iter(world.pods_of(name).map(|(_, pod)| pod).filter(|pod| pod.is_broker()));
    let ready = pods.iter().filter(|pod| pod.is_up()).count();
    (ready, cluster.map_or(pods.len(), |cluster| cluster.nodes.broker_count()))
}

/// Returns the current nodes that have been ready at least once since the resource was created.
fn joined(kafka: &Kafka, cluster: Option<&Cluster>, world: &World) -> BTreeSet<NodeId> {
    let known = kafka.status.registered_node_ids.as_deref().unwrap_or_default();
    let nodes = cluster.into_iter().flat_map(|cluster| cluster.nodes.iter());
    let is_ready = |pod: &str| world.pod(pod).is_some_and(Pod::is_ready);
    nodes.filter(|node| known.contains(&node.id.0.into()) || is_ready(&node.pod)).map(|node| node.id).collect()
}

/// Returns the pods of the nodes that have joined the cluster, should run and are not ready, except for emptied brokers.
fn down<'a>(decided: &'a Decided, joined: &BTreeSet<NodeId>, world: &World) -> Vec<&'a str> {
    let pools = decided.cluster.nodes.pools.iter();
    let nodes = pools.flat_map(|pool| pool.nodes.iter().take(pool.started)).filter(|node| joined.contains(&node.id));
    let pods = nodes.map(|node| node.pod.as_str());
    pods.filter(|pod| !world.pod(pod).is_some_and(Pod::is_up) && !decided.upkeep.is_emptied(pod)).collect()
}

/// Returns whether a wait is for a node that has yet to join the cluster, and that no client relies on.
fn is_of_joining(report: &Report<'_>, wait: &Wait) -> bool {
    let nodes = report.cluster.into_iter().flat_map(|cluster| cluster.nodes.iter());
    let mut awaited = nodes.filter(|node| Some(node.pod.as_str()) == wait.pod()).map(|node| node.id);
    awaited.next().is_some_and(|node| !report.joined.contains(&node))
}

/// Returns the `Scaling` condition while nodes or volumes are joining or leaving.
fn scaling(report: &Report<'_>) -> Option<Condition> {
    let leaving = report.waits.iter().filter(|wait| matches!(wait, Wait::Removal(..) | Wait::BrokerRole(..)));
    let joining = report.waits.iter().filter(|wait| wait.is_outage() && is_of_joining(report, wait));
    let messages = |waits: Vec<&Wait>| waits.into_iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    let volumes = report.waits.iter().filter(|wait| matches!(wait, Wait::Volume(..)));
    let of_reason = [
        ("NodesLeaving", messages(leaving.collect())),
        ("NodesJoining", messages(joining.collect())),
        ("VolumesLeaving", messages(volumes.collect())),
    ];
    let (reason, message) = of_reason.into_iter().find(|(_, message)| !message.is_empty())?;
    was_serving(&report.kafka.status).then(|| condition::holding("Scaling", reason, &message))
}

/// Returns the `UpdatingCertificates` condition while certificates are being issued or loaded.
fn updating_certificates(report: &Report<'_>) -> Option<Condition> {
    let waits: Vec<&Wait> =
        report.waits.iter().filter(|wait| matches!(wait, Wait::Loaded(..) | Wait::Issued(..))).collect();
    let reason = if matches!(waits.first()?, Wait::Issued(..)) { "NotIssued" } else { "NotLoaded" };
    let message = waits.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    Some(condition::holding("UpdatingCertificates", reason, &message))
}

/// Returns the condition for a planned restart that begins now, or whose pod is not back yet. After [`RESTART_MS_MAX`]
/// the restart counts as an ordinary outage.
fn restarting(report: &Report<'_>) -> Option<Condition> {
    let begins = report.actions.iter().filter_map(|action| match action {
        Action::RestartPod { pod, reasons, .. } => Some((pod.as_str(), reasons)),
        _ => None,
    });
    let (pods, reasons): (Vec<_>, Vec<_>) = begins.unzip();
    let reasons = BTreeSet::from_iter(reasons.into_iter().flatten());
    if let Some(reason) = reasons.first() {
        let why = reasons.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        return Some(condition::holding(RESTARTING, reason.name(), &format!("{}: {why}", pods.join(", "))));
    }
    let last = report.kafka.status.condition(RESTARTING)?;
    let mut awaited = report.waits.iter().filter(|wait| wait.is_outage()).map(Wait::pod);
    let is_awaited = awaited.any(|pod| names_pod(last.message(), pod))
        || report.down.iter().any(|pod| names_pod(last.message(), Some(pod)));
    let is_late = restart_deadline(&report.kafka.status).is_none_or(|deadline| deadline <= report.now);
    (is_awaited && !is_late).then(|| last.clone())
}

/// Returns the condition for a restart that waits for replicas, for another pod to settle, or for the cluster's turn after an operator upgrade.
fn postponed(report: &Report<'_>) -> Option<Condition> {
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
    Some(condition::holding("RestartPending", reason, &message))
}

/// Returns the time after which the restart in a status has taken too long.
pub(crate) fn restart_deadline(status: &KafkaStatus) -> Option<Timestamp> {
    Some(Timestamp(condition::since(status.condition(RESTARTING)?)?.0 + RESTART_MS_MAX))
}

/// Returns whether the message of a [`RESTARTING`] condition names a pod.
fn names_pod(message: Option<&str>, pod: Option<&str>) -> bool {
    let pods = message.and_then(|message| message.split(':').next());
    pods.is_some_and(|pods| pods.split(", ").any(|named| Some(named) == pod))
}

/// Builds the statuses of the pools, by name.
fn of_pools(report: &Report<'_>, pools: &[&KafkaNodePool]) -> BTreeMap<String, Value> {
    let of_pool = |pool: &&KafkaNodePool| {
        let subject = Subject::Pool(pool.name().to_owned());
        let mut status = KafkaNodePoolStatus::clone(&pool.status);
        let refusals = report.findings.refusals.iter().filter(|finding| finding.subject == subject);
        let trouble = Trouble::of_refusals(refusals).or_else(|| trouble(report));
        let mut conditions = condition::readiness(trouble.as_ref());
        conditions.extend(condition::warnings(&report.findings.warnings, &subject));
        status.conditions = Some(condition::dated(conditions, pool.status.conditions(), report.now));
        // A new pool gets 0, because `kubectl wait` ignores a missing field.
        let observed = status.observed_generation.get_or_insert(0);
        if is_observed(report, trouble.as_ref()) {
            *observed = pool.metadata.generation.unwrap_or(0);
        }
        let checked = report.cluster.and_then(|cluster| {
            cluster.nodes.pools.iter().find(|checked| checked.name == pool.name()).map(|checked| (cluster, checked))
        });
        if let Some((cluster, checked)) = checked {
            describe_pool(cluster, checked, &mut status);
        }
        (pool.name().to_owned(), status.encode_over(pool.status.json()))
    };
    pools.iter().map(of_pool).collect()
}

/// Builds the status of a paused resource.
pub(crate) fn paused(kafka: &Kafka, now: Timestamp) -> Value {
    let mut status = condition::observed(kafka, vec![condition::paused()], now);
    status.phase = Some("Paused".to_owned());
    set_figures(&mut status, None, &[]);
    status.encode_over(kafka.status.json())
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
    let mut status = match errors.is_empty() {
        true => planned.clone(),
        false => {
            let mut status = condition::not_ready(planned, old, REFUSED, &errors.join("; "), now);
            // Only a Kafka has a phase.
            if KafkaStatus::decode(&status).phase.is_some() {
                KafkaStatus::edit(&mut status, |status| status.phase = Some("Blocked".to_owned()));
            }
            status
        }
    };
    if warnings.is_empty() {
        return status;
    }
    let warnings = warnings.iter().map(|(reason, message)| condition::warning(reason, message));
    let old = CommonStatus::decode(old);
    CommonStatus::edit(&mut status, |status| condition::append(status, warnings, old.conditions(), now));
    status
}

/// Returns why the cluster is not ready. Strimzi's health checks know `NotReady=True` on a Kafka that only needs time,
/// so it is never [underway](condition::underway).
fn trouble(report: &Report<'_>) -> Option<Trouble> {
    if let Some(refused) = Trouble::of_refusals(&report.findings.refusals) {
        return Some(refused);
    }
    let is_awaited = report.waits.iter().any(|wait| matches!(wait, Wait::Address(..)));
    let has_listener = is_awaited || report.cluster.is_some_and(|cluster| !cluster.listeners.open.is_empty());
    if !has_listener {
        let closed = report.findings.warnings.iter().filter(|finding| finding.reason == Reason::ListenerNotOpened);
        let message = closed.map(|finding| finding.message.as_str()).collect::<Vec<_>>().join("; ");
        return Some(Trouble::stalled(Reason::ListenerNotOpened.name(), message));
    }
    unreadiness(report)
}

/// Returns why a cluster with an accepted spec and a listener is not ready.
fn unreadiness(report: &Report<'_>) -> Option<Trouble> {
    let old = &report.kafka.status;
    let is_serving = old.holds("Ready") || (was_serving(old) && report.down.is_empty());
    let restarting = restarting(report);
    let is_planned = |pod: &str| {
        !report.faults.contains_key(pod) && restarting.as_ref().is_some_and(|new| names_pod(new.message(), Some(pod)))
    };
    // An upgrade may pause for days, and has a condition of its own.
    let waits = Vec::from_iter(report.waits.iter().filter(|wait| !matches!(wait, Wait::Upgrade(_))));
    let outages = Vec::from_iter(waits.iter().filter(|wait| wait.is_outage() && !is_of_joining(report, wait)));
    let pools = report.cluster.into_iter().flat_map(|cluster| &cluster.nodes.pools);
    let nodes = pools.flat_map(|pool| pool.nodes.iter().map(move |node| (pool, node)));
    let planned = nodes.filter(|(_, node)| is_planned(&node.pod)).map(|(pool, node)| (pool, node.id));
    let of_brokers = report.health.and_then(|health| outage::of_brokers(health, old, &Vec::from_iter(planned)));
    // A serving cluster stays ready during changes. A new cluster becomes ready only when it is complete.
    let is_ready = match is_serving {
        // No wait names a missing pod while its StatefulSet is being changed.
        true => {
            outages.iter().all(|wait| wait.pod().is_some_and(is_planned))
                && report.down.iter().all(|pod| is_planned(pod))
        }
        false => waits.is_empty() && report.actions.iter().all(|action| action.target().kind.is_optional()),
    };
    if is_ready && of_brokers.is_none() {
        return None;
    }
    let explain = |wait: &&Wait| match wait.pod().and_then(|pod| report.faults.get(pod)) {
        Some(fault) if wait.is_outage() => fault.message.clone(),
        _ => wait.to_string(),
    };
    let mut details = Vec::from_iter(waits.iter().map(explain));
    details.extend(of_brokers.as_ref().map(|fault| fault.message.clone()));
    let down = Vec::from_iter(outages.iter().filter_map(|wait| wait.pod()).chain(report.down.iter().copied()));
    let unplanned = down.iter().filter(|pod| !is_planned(pod));
    let mut causes =
        Vec::from_iter(unplanned.map(|pod| report.faults.get(*pod).map_or(POD_DOWN, |fault| fault.reason)));
    causes.extend(of_brokers.map(|fault| fault.reason));
    if causes.is_empty() && !down.is_empty() && old.phase() == RECOVERING {
        // The restart that is to end an outage is part of it.
        causes.push(POD_DOWN);
    }
    let (reason, what) = match OUTAGES.into_iter().find(|reason| causes.contains(reason)) {
        Some(PARTITIONS_OFFLINE) if is_ready => (PARTITIONS_OFFLINE, "has an outage"),
        _ if !old.has_been_ready() => ("Creating", "is being deployed"),
        _ if hibernation::is_phase(old.phase()) => (WAKING, "is waking"),
        Some(reason) => (reason, "has an outage"),
        None => ("Updating", "is being updated"),
    };
    let message = match details.is_empty() {
        true => format!("Kafka cluster {what}"),
        false => format!("Kafka cluster {what}: {}", details.join("; ")),
    };
    Some(Trouble::passing(reason, message))
}

/// Returns whether a status says that the cluster is ready, or that it was until a node went down or it hibernated.
fn was_serving(status: &KafkaStatus) -> bool {
    let has_slept = hibernation::is_phase(status.phase()) && status.has_been_ready();
    status.holds("Ready") || status.phase() == RECOVERING || has_slept
}
