//! Builds the status of a cluster of workers. The status of connectors is in `connector`.
//!
//! Scripts wait for `Ready` with `observedGeneration` equal to the generation, so both hold together only when nothing
//! is left to do.

use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::WorkerResource;
use ottla_crds::{CommonStatus, Condition, Part, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names as shared};
use ottla_plan::{Action, Plan, Progress, Wait, World};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::model::{Runtime, Workers};
use crate::plan::Api;
use crate::{revisions, roll, trouble};

/// The condition that says which program a mirror runs, and why.
pub(crate) const RUNTIME: &str = "Runtime";
/// The reason of workers, servers or a connector that have never been ready.
pub const CREATING: &str = "Creating";
/// The condition of a ready cluster that is being changed, and the reason of anything else that is.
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
    // The status of a mirror has all fields of the other kinds' workers.
    let old = &MirrorStatus::decode(&resource.status);
    let mut status = old.clone();
    let (down, recalled) = troubles(report);
    let is_settled = plan.actions.is_empty() && plan.waits.is_empty();
    let trouble = Trouble::of_refusals(&report.findings.refusals).or_else(|| report.obstacle.clone()).or(down);
    let unfinished = || unfinished("workers", old, report.api.is_some(), &plan.waits);
    let trouble = trouble.or_else(|| (!is_settled && !keeps_serving(report, old)).then(unfinished));
    let mut conditions = condition::readiness(trouble.as_ref());
    conditions.extend(updating(plan).filter(|_| trouble.is_none()));
    conditions.extend(match report.workers {
        Some(workers) => runtime(workers),
        None => old.condition(RUNTIME).cloned(),
    });
    conditions.extend(condition::warnings(&report.findings.warnings, &Subject::Workers));
    conditions.extend(recalled.into_iter().map(|one| condition::warning(one.reason, &one.message)));
    status.set_conditions(condition::dated(conditions, old.conditions(), now));
    if is_settled || trouble.is_some() {
        status.set_observed_generation(resource.metadata.generation.unwrap_or(0));
    }
    if let Some(workers) = report.workers {
        // Pods that are no longer wanted count until they are gone, because they still hold their group.
        let present = i32::try_from(roll::pods(workers.names(), report.world).len()).unwrap_or(i32::MAX);
        status.replicas = Some(workers.replicas.max(present).into());
        status.label_selector = Some(shared::selector_text(&workers.names().selector()));
        if workers.kind.is_mirror() {
            status.runtime = Some(workers.runtime.name().to_owned());
        }
    }
    status.url = report.api.filter(|api| 0 < api.replicas).map(|api| api.url.clone());
    if status.url.is_none() {
        status.connector_plugins = None;
    }
    status.encode_over(&resource.status)
}

/// Builds the status of a paused resource.
pub fn paused(resource: &WorkerResource, now: Timestamp) -> Value {
    let mut status = CommonStatus::decode(&resource.status);
    let mut conditions = vec![condition::paused()];
    // This condition is the only record of which resource has lost a conflict.
    let lost = status.condition("NotReady").filter(|one| one.reason() == Reason::ResourceConflict.name());
    conditions.extend(lost.cloned());
    status.conditions = Some(condition::dated(conditions, status.conditions(), now));
    status.set_observed_generation(resource.metadata.generation.unwrap_or(0));
    status.encode_over(&resource.status)
}

/// Returns the trouble of the first worker that is down, and warnings about workers that are up again. A worker that
/// failed with an earlier template says nothing about the present one, which may be the correction.
fn troubles(report: &Report<'_>) -> (Option<Trouble>, Vec<Trouble>) {
    let (mut down, mut recalled) = (None, Vec::new());
    let Some(workers) = report.workers else { return (down, recalled) };
    let set = report.plan.objects.iter().find(|object| object.key.kind == ObjectKind::StatefulSet);
    let template = set.map(|set| &set.body["spec"]["template"]);
    for (name, pod) in roll::pods(workers.names(), report.world) {
        let is_outdated = template.is_some_and(|template| {
            Meta::of(pod).annotation(shared::REVISION) != Meta::of(template).annotation(shared::REVISION)
                || revisions::is_outdated(pod, template)
        });
        let is_leaving = Meta::of(pod).is_terminating() || report.plan.waits.contains(&Wait::PodGone(name.to_owned()));
        if Pod::of(pod).is_ready() {
            recalled.extend(trouble::recalled(workers, name, pod, report.now));
        } else if !is_leaving && !is_outdated {
            down = down.or_else(|| trouble::of_pod(workers, name, pod, report.now));
        }
    }
    (down, recalled)
}

/// Returns whether a cluster that was ready still is, during a change: a worker is up, and no step takes too long.
fn keeps_serving(report: &Report<'_>, old: &MirrorStatus) -> bool {
    // The connectors of a mirror may have replaced `Ready` with a condition of their own, which is not about the workers.
    let is_own = |condition: &Condition| [CREATING, UPDATING].contains(&condition.reason());
    let was_serving = match report.resource.kind.is_mirror() {
        true => old.url.is_some() && !old.condition("NotReady").is_some_and(is_own),
        false => old.holds("Ready"),
    };
    let is_same = |last: &&Condition| updating(report.plan).is_some_and(|step| step.message() == last.message());
    let since = old.condition(UPDATING).filter(is_same).and_then(condition::since);
    let is_late = since.is_some_and(|since| since.0 + STEP_MS_MAX <= report.now.0);
    let is_stopping = report.plan.waits.iter().any(|wait| matches!(wait, Wait::WorkersStopped(_)));
    let is_down = report.plan.waits.iter().any(Wait::is_outage);
    let is_last = |api: &Api| {
        api.ready == 1 && report.plan.actions.iter().any(|action| matches!(action, Action::RestartPod { .. }))
    };
    was_serving && report.api.is_some_and(|api| 0 < api.ready && !is_last(api)) && !is_stopping && !(is_down && is_late)
}

/// Returns the state of workers or servers, as `noun` calls them, that a plan has yet to deploy or to update.
pub fn unfinished(noun: &str, old: &impl Status, is_deployed: bool, waits: &[Wait]) -> Trouble {
    let was_new =
        old.conditions().is_empty() || old.condition("NotReady").is_some_and(|last| last.reason() == CREATING);
    let (reason, what) = if was_new || !is_deployed { (CREATING, "deployed") } else { (UPDATING, "updated") };
    let waits = if waits.is_empty() { String::new() } else { format!(": {}", listed(waits)) };
    Trouble::underway(reason, format!("the {noun} are being {what}{waits}"))
}

/// Marks the generation as observed if the API server has rejected a step, so that scripts stop waiting for it. A ready
/// resource is marked only once all other steps are done.
pub fn observe_rejection(plan: &mut Plan, generation: Option<i64>, progress: &Progress) {
    let is_refused = progress.failures.iter().any(|failure| failure.reason.is_some());
    let is_rest_done = plan.actions.len() <= progress.missing() && plan.waits.is_empty();
    if is_refused && (is_rest_done || CommonStatus::decode(&plan.status).condition("NotReady").is_some()) {
        CommonStatus::edit(&mut plan.status, |status| status.set_observed_generation(generation.unwrap_or(0)));
    }
}

/// Returns the condition that tells what a ready cluster is waiting for.
fn updating(plan: &Plan) -> Option<Condition> {
    let reason = if matches!(plan.waits.first()?, Wait::Build(..)) { "Building" } else { "WaitingForWorkers" };
    Some(condition::holding(UPDATING, reason, &listed(&plan.waits)))
}

fn runtime(workers: &Workers) -> Option<Condition> {
    let reason = match workers.runtime {
        Runtime::Java => "Java",
        Runtime::Native => "Native",
    };
    workers.kind.is_mirror().then(|| condition::holding(RUNTIME, reason, &workers.runtime_reason))
}

/// Formats the first waits. A cluster with hundreds of workers has as many.
pub fn listed(waits: &[Wait]) -> String {
    const WAITS_MAX: usize = 5;
    waits.iter().take(WAITS_MAX).map(ToString::to_string).collect::<Vec<_>>().join("; ")
}
