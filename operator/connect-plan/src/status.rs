//! Builds the status of a cluster of workers. The status of connectors is in `connector`.
//!
//! Scripts wait for `Ready` with `observedGeneration` equal to the generation, so both hold together only when nothing
//! is left to do.

use k8s_openapi::jiff;
use ottla_crds::WorkerResource;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_plan::status::{condition, dated, underway, unready, warnings};
use ottla_plan::{Action, Plan, Wait, World, world};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::model::{Runtime, Workers};
use crate::plan::Api;
use crate::roll;
use crate::trouble::{self, Trouble};

/// The condition that says which program a mirror runs, and why.
const RUNTIME: &str = "Runtime";
/// The condition of a ready cluster that is being changed.
pub const UPDATING: &str = "Updating";
/// A cluster stays ready for this long while one step keeps a worker down.
const STEP_MS_MAX: i64 = 300_000;

/// The inputs of a status.
pub(crate) struct Report<'a> {
    /// The resource, with its last status.
    pub(crate) resource: &'a WorkerResource,
    /// The validated resource, unless it is refused.
    pub(crate) workers: Option<&'a Workers>,
    /// The refusals and warnings.
    pub(crate) findings: &'a Findings,
    /// The actions and waits.
    pub(crate) plan: &'a Plan,
    /// A problem that keeps the plan from changing the workers.
    pub(crate) obstacle: Option<Trouble>,
    /// The REST API, if there are workers.
    pub(crate) api: Option<&'a Api>,
    /// The observed state.
    pub(crate) world: &'a World,
    /// The timestamp for conditions that change.
    pub(crate) now: Timestamp,
}

/// Builds the status of a resource that is not paused.
pub(crate) fn of_workers(report: &Report<'_>) -> Value {
    let Report { resource, plan, now, .. } = *report;
    let (old, mut status) = (&resource.status, fields(resource));
    let (down, recalled) = troubles(report);
    let is_settled = plan.actions.is_empty() && plan.waits.is_empty();
    let trouble = refusal(report.findings).or_else(|| report.obstacle.clone()).or(down);
    let trouble = trouble.or_else(|| (!is_settled && !keeps_serving(report)).then(|| unfinished(report)));
    let mut conditions = match &trouble {
        Some(trouble) => conditions_of(trouble.is_stalled, trouble.reason, &trouble.message),
        None => vec![json!({"type": "Ready", "status": "True"})],
    };
    conditions.extend(updating(plan).filter(|_| trouble.is_none()));
    conditions.extend(match report.workers {
        Some(workers) => runtime(workers),
        None => condition(old, RUNTIME).cloned(),
    });
    conditions.extend(warnings(&report.findings.warnings, &Subject::Workers));
    conditions.extend(recalled.into_iter().map(|one| holding("Warning", one.reason, &one.message)));
    status["conditions"] = dated(conditions, old, now);
    if is_settled || trouble.is_some() {
        status["observedGeneration"] = json!(resource.metadata.generation.unwrap_or(0));
    }
    if let Some(workers) = report.workers {
        // Pods that are no longer wanted count until they are gone, because they still hold their group.
        let present = i32::try_from(roll::pods(workers.names(), report.world).len()).unwrap_or(i32::MAX);
        status["replicas"] = json!(workers.replicas.max(present));
        status["labelSelector"] = json!(ottla_model::names::selector_text(&workers.names().selector()));
        if workers.kind.is_mirror() {
            status["runtime"] = json!(workers.runtime.name());
        }
    }
    match (report.api.filter(|api| 0 < api.replicas), status.as_object_mut()) {
        (Some(api), Some(fields)) => drop(fields.insert("url".to_owned(), json!(api.url))),
        (None, Some(fields)) => fields.retain(|field, _| field != "url" && field != "connectorPlugins"),
        (_, None) => unreachable!("a status is an object"),
    }
    status
}

/// Builds the status of a paused resource.
pub fn paused(resource: &WorkerResource, now: Timestamp) -> Value {
    let mut status = fields(resource);
    let mut conditions = vec![json!({"type": "ReconciliationPaused", "status": "True"})];
    // This condition is the only record of which resource has lost a conflict.
    let lost = condition(&resource.status, "NotReady").filter(|one| one["reason"] == Reason::ResourceConflict.name());
    conditions.extend(lost.cloned());
    status["conditions"] = dated(conditions, &resource.status, now);
    status["observedGeneration"] = json!(resource.metadata.generation.unwrap_or(0));
    status
}

/// Returns the fields of the last status.
pub fn fields(resource: &WorkerResource) -> Value {
    Value::Object(resource.status.as_object().cloned().unwrap_or_default())
}

/// Returns the conditions of workers, servers or a connector that are not ready.
pub fn conditions_of(is_stalled: bool, reason: &str, message: &str) -> Vec<Value> {
    match !is_stalled && ["Creating", UPDATING, "WorkersNotReady", "NoSuchResourceException"].contains(&reason) {
        true => underway(reason, message),
        false => unready(is_stalled, reason, message),
    }
}

/// Returns all refusals as one problem.
pub fn refusal(findings: &Findings) -> Option<Trouble> {
    let messages: Vec<&str> = findings.refusals.iter().map(|finding| finding.message.as_str()).collect();
    Some(Trouble { reason: findings.refusals.first()?.reason.name(), is_stalled: true, message: messages.join("; ") })
}

/// Returns the trouble of the first worker that is down, and warnings about workers that are up again.
fn troubles(report: &Report<'_>) -> (Option<Trouble>, Vec<Trouble>) {
    let (mut down, mut recalled) = (None, Vec::new());
    let Some(workers) = report.workers else { return (down, recalled) };
    for (name, pod) in roll::pods(workers.names(), report.world) {
        let is_leaving = world::is_terminating(pod) || report.plan.waits.contains(&Wait::PodGone(name.to_owned()));
        if world::is_ready(pod) {
            recalled.extend(trouble::recalled(workers, name, pod, report.now));
        } else if !is_leaving {
            down = down.or_else(|| trouble::of_pod(workers, name, pod, report.now));
        }
    }
    (down, recalled)
}

/// Returns whether a cluster that was ready still is, during a change: a worker is up, and no step takes too long.
fn keeps_serving(report: &Report<'_>) -> bool {
    let old = &report.resource.status;
    // The connectors of a mirror may have replaced `Ready` with a condition of their own, which is not about the workers.
    let is_own = |condition: &Value| ["Creating", UPDATING].iter().any(|reason| condition["reason"] == *reason);
    let was_serving = match report.resource.kind.is_mirror() {
        true => old["url"].is_string() && !condition(old, "NotReady").is_some_and(is_own),
        false => condition(old, "Ready").is_some(),
    };
    let is_same = |last: &&Value| updating(report.plan).is_some_and(|step| step["message"] == last["message"]);
    let since =
        condition(old, UPDATING).filter(is_same).and_then(|last| last["lastTransitionTime"].as_str()?.parse().ok());
    let is_late = since.is_some_and(|since: jiff::Timestamp| since.as_millisecond() + STEP_MS_MAX <= report.now.0);
    let is_stopping = report.plan.waits.iter().any(|wait| matches!(wait, Wait::WorkersStopped(_)));
    let is_down = report.plan.waits.iter().any(Wait::is_outage);
    let is_last = |api: &Api| {
        api.ready == 1 && report.plan.actions.iter().any(|action| matches!(action, Action::RestartPod { .. }))
    };
    was_serving && report.api.is_some_and(|api| 0 < api.ready && !is_last(api)) && !is_stopping && !(is_down && is_late)
}

fn unfinished(report: &Report<'_>) -> Trouble {
    let old = &report.resource.status;
    let is_new =
        old["conditions"].is_null() || condition(old, "NotReady").is_some_and(|last| last["reason"] == "Creating");
    let (reason, what) = if is_new || report.api.is_none() { ("Creating", "deployed") } else { (UPDATING, "updated") };
    let waits = if report.plan.waits.is_empty() { String::new() } else { format!(": {}", listed(&report.plan.waits)) };
    Trouble { reason, is_stalled: false, message: format!("the workers are being {what}{waits}") }
}

/// Returns the condition that tells what a ready cluster is waiting for.
fn updating(plan: &Plan) -> Option<Value> {
    let reason = if matches!(plan.waits.first()?, Wait::Build(..)) { "Building" } else { "WaitingForWorkers" };
    Some(holding(UPDATING, reason, &listed(&plan.waits)))
}

fn runtime(workers: &Workers) -> Option<Value> {
    let reason = match workers.runtime {
        Runtime::Java => "Java",
        Runtime::Native => "Native",
    };
    workers.kind.is_mirror().then(|| holding(RUNTIME, reason, &workers.runtime_reason))
}

/// Formats the first waits. A cluster with hundreds of workers has as many.
pub fn listed(waits: &[Wait]) -> String {
    const WAITS_MAX: usize = 5;
    waits.iter().take(WAITS_MAX).map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

/// Returns a condition that is true.
pub fn holding(kind: &str, reason: &str, message: &str) -> Value {
    json!({"type": kind, "status": "True", "reason": reason, "message": message})
}
