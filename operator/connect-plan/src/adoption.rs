//! Takes over a KafkaConnect, a KafkaMirrorMaker2 or a KafkaBridge from Strimzi, and gives it back. It follows the
//! adoption of its Kafka, or an annotation of its own (`request`), unless its connectors would fail (`obstacles`).
//!
//! Their state is in Kafka, so both directions are alike: one operator stands back, its *workload* (a StrimziPodSet, a
//! StatefulSet or a Deployment) is deleted, and the other's ordinary reconciliation replaces the pods (`handover`). As
//! with a Kafka, the stage and the progress are annotations, because Strimzi overwrites the status.

mod handover;
mod obstacles;
mod request;

use ottla_crds::raw::WorkerResource;
use ottla_crds::{CommonStatus, Condition, Kind, Part, Status};
use ottla_model::condition::PAUSED;
use ottla_model::names::{self as shared, PAUSE};
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind};
use ottla_plan::adoption::{
    ADOPT, BLOCKED_MS, CONFIRMED, MIXED, POLL_MS, PROGRESS, Report, STAGE, unmaintained_policy,
};
use ottla_plan::question::Inquiry;
use ottla_plan::{Action, Plan, Settings, World};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use self::handover::Operator;
pub use self::obstacles::Candidate;
use self::request::Request;
pub use self::request::kafka_of;
use crate::model::Runtime;
use crate::names::{Names, WORKER_RUNTIME};

/// The kinds that can be adopted.
pub const KINDS: [Kind; 3] = [Kind::KafkaConnect, Kind::KafkaMirrorMaker2, Kind::KafkaBridge];
/// The stage in which Strimzi has resumed. Without it, the ordinary plan would create its workload again.
const RETURNING: &str = "returning";
const LEFT_BEHIND: &str =
    "Blocked: it has not followed its Kafka; set ottla.io/adopt to true, or to confirm if Strimzi is gone";

/// The inputs of the rules in this module.
struct Adoption<'a> {
    resource: &'a WorkerResource,
    names: Names<'a>,
    inquiry: &'a Inquiry<'a>,
    settings: &'a Settings,
    now: Timestamp,
}

/// Plans for a resource, whichever operator runs it. `own` returns the ordinary plan.
pub fn plan<P: Default + AsMut<Plan>>(
    resource: &WorkerResource,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
    own: impl Fn(&WorkerResource) -> P,
) -> P {
    let adoption =
        Adoption { resource, names: Names { kind: resource.kind, resource: resource.name() }, inquiry, settings, now };
    let is_possible = KINDS.contains(&resource.kind) && inquiry.world.platform.machine().is_none();
    let (stage, is_strimzis) =
        (resource.annotation(STAGE), is_possible && adoption.workload(Operator::Strimzi).is_some());
    if !is_possible || (stage.is_none() && !is_strimzis) {
        return own(resource);
    }
    let step = match (stage, request::read(resource, inquiry)) {
        (_, Err(why)) => adoption.blocked(&why),
        (None, Ok(request @ (Request::Stay | Request::Return))) => {
            let mut refused = own(resource);
            let plan = refused.as_mut();
            // A resource that was blocked must not look as if it had followed.
            let is_behind = matches!(request, Request::Stay) && resource.annotation(PROGRESS).is_some();
            plan.adoption = adoption.annotate([(PROGRESS, is_behind.then_some(LEFT_BEHIND))]).adoption;
            plan.again_at.get_or_insert(Timestamp(now.0 + BLOCKED_MS));
            return refused;
        }
        (None | Some(RETURNING), Ok(Request::Adopt | Request::Confirm)) => {
            adoption.begin(own(&adoption.as_adopted()).as_mut())
        }
        (Some(RETURNING), _) | (_, Ok(Request::Return)) => adoption.give_back(),
        (Some(MIXED), Ok(Request::Confirm)) => match adoption.unmaintained_policy() {
            Some(why) => adoption.blocked(&why),
            None => adoption.annotate([(STAGE, Some(CONFIRMED))]),
        },
        _ if !is_paused(resource) && (is_strimzis || stage != Some(CONFIRMED)) => adoption.without_pause(),
        _ => {
            let mut planned = own(&adoption.as_adopted());
            let Some(step) = adoption.make_room(planned.as_mut()) else {
                adoption.report(planned.as_mut());
                return planned;
            };
            step
        }
    };
    let mut planned = P::default();
    *planned.as_mut() = step;
    planned
}

/// Returns whether Strimzi's objects of a resource may be taken over.
pub fn has_begun(resource: &WorkerResource) -> bool {
    resource.annotation(STAGE).is_some()
}

/// Returns whether an adoption includes the connectors while Strimzi still watches. Strimzi acts on every change to a
/// KafkaConnector, even during a pause of its KafkaConnect, so each operator would answer the other's status.
pub fn takes_connectors(resource: &WorkerResource) -> bool {
    has_begun(resource) && resource.kind.is_mirror()
}

/// Returns whether Ottla runs the workers while Strimzi serves their KafkaConnectors.
pub fn shares_workers(resource: &WorkerResource) -> bool {
    has_begun(resource) && !resource.kind.is_mirror() && is_paused(resource)
}

/// Returns the name for the workers' NetworkPolicy. [Shared workers](shares_workers) get a second policy beside Strimzi's,
/// and none if Strimzi has none, because ours alone would lock Strimzi out.
pub(crate) fn policy_name(resource: &WorkerResource, world: &World) -> Option<String> {
    let names = Names { kind: resource.kind, resource: resource.name() };
    let name = names.component();
    // The pause may be set again after the policy was taken over.
    if shares_workers(resource) && !names.has_labels(world.named(ObjectKind::NetworkPolicy, &name)?) {
        return Some(format!("{name}-adoption"));
    }
    Some(name)
}

/// Adds the connectors that have failed on [shared workers](shares_workers) to the progress, because their statuses do not
/// show it. `None` means that the workers do not answer.
pub fn report_failed(plan: &mut Plan, connectors: Option<&[String]>) {
    let warning = match connectors {
        None => "the connectors cannot be checked, because the operator does not reach the REST API".to_owned(),
        Some([]) => return,
        Some([one]) => format!("the connector {one:?} has failed; see the workers' logs"),
        Some([one, more @ ..]) => {
            format!("the connector {one:?} and {} more have failed; see the workers' logs", more.len())
        }
    };
    if let Some(progress) = plan.adoption.as_mut().and_then(|report| report.annotations.get_mut(PROGRESS)?.as_mut()) {
        *progress += &format!("; warning: {warning}");
    }
}

/// Shows in the progress that the connectors of a mirror are not ready, although its workers are. `status` covers both.
pub fn report_connectors(plan: &mut Plan, status: &Value) {
    let is_held_up = !plan.objects.is_empty() && is_ready(plan) && !CommonStatus::decode(status).holds("Ready");
    if let Some(report) = plan.adoption.as_mut().filter(|report| is_held_up && report.leaves_status) {
        report.annotations.insert(PROGRESS, Some(format!("Adopting: {}", explain(status))));
    }
}

impl Adoption<'_> {
    /// Pauses Strimzi, unless the ordinary plan refuses the resource, or there is an obstacle.
    fn begin(&self, trial: &Plan) -> Plan {
        if is_paused(self.resource) {
            return self.blocked(&format!("annotation {PAUSE} is set; remove it, so that the adoption can begin"));
        }
        if trial.objects.is_empty() {
            return self.blocked(&explain(&trial.status));
        }
        let connectors = if self.resource.kind == Kind::KafkaConnect { self.inquiry.connectors() } else { &[] };
        let candidate =
            Candidate { resource: self.resource, world: self.inquiry.world, connectors, is_java: runs_java(trial) };
        if let Some(why) = candidate.obstacle().or_else(|| self.unmaintained_policy()) {
            return self.blocked(&why);
        }
        // The report of an earlier pause would pass for the answer to this one, while Strimzi still replaces pods.
        if let Some(wait) = self.await_strimzi("finish its work").filter(|_| self.is_pause_reported()) {
            return wait;
        }
        self.annotate([(PAUSE, Some("true")), (STAGE, Some(MIXED)), (PROGRESS, Some("Adopting: pausing Strimzi"))])
    }

    /// Returns Strimzi's NetworkPolicy. That of a bridge does not matter, because the operator never connects to one.
    fn policy(&self) -> Option<ObjectKey> {
        let key = ObjectKind::NetworkPolicy.named(self.names.component());
        (self.resource.kind != Kind::KafkaBridge && Meta::of(self.inquiry.world.get(&key)?).is_strimzis())
            .then_some(key)
    }

    fn unmaintained_policy(&self) -> Option<String> {
        unmaintained_policy(&self.policy()?.name, self.inquiry.world, self.settings)
    }

    /// Returns the step that must precede the ordinary plan, if there is one.
    fn make_room(&self, own: &Plan) -> Option<Plan> {
        if let Some(wait) = self.await_strimzi("report that it has paused").filter(|_| !self.is_pause_reported()) {
            return Some(wait);
        }
        // While an image is being built, Strimzi's pods stay as they are.
        own.objects.iter().find(|object| object.key.kind.has_pods())?;
        let (text, action) = self.release(Operator::Strimzi)?;
        // With the objects, the shell checks the new Deployment before it deletes the old one.
        Some(Plan { objects: own.objects.clone(), ..self.moving(&format!("Adopting: {text}"), Vec::from_iter(action)) })
    }

    /// Returns the plan that waits for Strimzi, unless it has no workload, or the resource's own confirmation says not to.
    fn await_strimzi(&self, what: &str) -> Option<Plan> {
        self.workload(Operator::Strimzi).filter(|_| self.resource.annotation(ADOPT) != Some("confirm"))?;
        let text = format!(
            "Adopting: waiting for Strimzi's operator to {what}; if it is gone, set {ADOPT} of this resource to confirm"
        );
        Some(self.moving(&text, Vec::new()))
    }

    /// Adds the progress to the ordinary plan, and ends the adoption once Strimzi is dismissed.
    fn report(&self, own: &mut Plan) {
        let leaves_status = is_paused(self.resource);
        let progress = if !is_ready(own) {
            Some(format!("Adopting: {}", explain(&own.status)))
        } else if let Some(pod) = self.pod(Operator::Strimzi) {
            Some(format!("Adopting: waiting for pod {pod} to stop"))
        } else if self.resource.annotation(STAGE) != Some(CONFIRMED) {
            let holder = if self.resource.annotation(ADOPT).is_some() { "this resource" } else { "its Kafka" };
            Some(format!("Adopted; set {ADOPT} of {holder} to confirm to finish, or to false to return"))
        } else if leaves_status {
            Some(format!("Confirmed; stop Strimzi from watching this resource, and only then remove {PAUSE}"))
        } else {
            let left = self.policy().filter(|key| own.objects.iter().all(|object| object.key != *key));
            left.map(|key| format!("Confirmed; delete or replace Strimzi's {key}, which Ottla does not take over"))
        };
        let stage = progress.is_none().then_some((STAGE, None));
        own.adoption =
            Some(Report { annotations: stage.into_iter().chain([(PROGRESS, progress)]).collect(), leaves_status });
        // Neither the Kafka nor Strimzi's pods are watched.
        own.again_at.get_or_insert(Timestamp(self.now.0 + BLOCKED_MS));
    }

    /// Plans the next step of a return. It does not read the spec, which may be invalid.
    fn give_back(&self) -> Plan {
        if let Some((text, action)) = self.release(Operator::Ottla) {
            return self.moving(&format!("Returning: {text}"), Vec::from_iter(action));
        }
        if self.resource.annotation(STAGE) != Some(RETURNING) {
            return self.annotate([(STAGE, Some(RETURNING)), (PAUSE, None)]);
        }
        if self.is_pause_reported() || self.workload(Operator::Strimzi).is_none() || self.pod(Operator::Ottla).is_some()
        {
            return self.moving(
                "Returning: waiting for Strimzi's operator to replace the pods; it must be running",
                Vec::new(),
            );
        }
        match self.delete_rendered() {
            deletions if deletions.is_empty() => self.annotate([(STAGE, None), (PROGRESS, None)]),
            deletions => self.moving("Returning: deleting Ottla's objects", deletions),
        }
    }

    /// Yields to Strimzi. Pausing it again would move the pods back and forth for as long as a GitOps tool removes the pause.
    fn without_pause(&self) -> Plan {
        let action = self.workload(Operator::Strimzi).and_then(|_| self.release(Operator::Ottla)?.1);
        let why = format!(
            "{PAUSE} was removed, so Strimzi takes the pods back; set it to true to go on, or {ADOPT} to false to return"
        );
        Plan { actions: Vec::from_iter(action), ..self.blocked(&why) }
    }

    /// Returns the resource as the ordinary plan must see it: not paused, and entitled to Strimzi's objects.
    fn as_adopted(&self) -> WorkerResource {
        let mut resource = self.resource.clone();
        let annotations = resource.metadata.annotations.get_or_insert_default();
        annotations.remove(PAUSE);
        annotations.entry(STAGE.to_owned()).or_insert_with(|| MIXED.to_owned());
        resource
    }

    fn is_pause_reported(&self) -> bool {
        CommonStatus::decode(&self.resource.status).condition(PAUSED).is_some()
    }

    fn annotate<const N: usize>(&self, annotations: [(&'static str, Option<&str>); N]) -> Plan {
        let annotations = annotations.map(|(key, value)| (key, value.map(str::to_owned))).into();
        Plan {
            adoption: Some(Report { annotations, leaves_status: true }),
            status: self.resource.status.clone(),
            again_at: Some(Timestamp(self.now.0 + POLL_MS)),
            ..Plan::default()
        }
    }

    fn moving(&self, text: &str, actions: Vec<Action>) -> Plan {
        Plan { actions, ..self.annotate([(PROGRESS, Some(text))]) }
    }

    fn blocked(&self, why: &str) -> Plan {
        Plan {
            again_at: Some(Timestamp(self.now.0 + BLOCKED_MS)),
            ..self.moving(&format!("Blocked: {why}"), Vec::new())
        }
    }
}

fn is_paused(resource: &WorkerResource) -> bool {
    shared::is_true(resource.annotation(PAUSE))
}

fn runs_java(plan: &Plan) -> bool {
    let mut templates = plan.objects.iter().map(|object| Meta::of(&object.body["spec"]["template"]));
    templates.any(|template| template.annotation(WORKER_RUNTIME) == Some(Runtime::Java.name()))
}

fn is_ready(plan: &Plan) -> bool {
    plan.is_settled() && CommonStatus::decode(&plan.status).holds("Ready")
}

/// Returns what a status says about unfinished work.
fn explain(status: &Value) -> String {
    let status = CommonStatus::decode(status);
    let condition = ["NotReady", crate::status::UPDATING].into_iter().find_map(|kind| status.condition(kind));
    condition.and_then(Condition::message).unwrap_or("taking over Strimzi's objects").to_owned()
}
