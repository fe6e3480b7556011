//! The pipeline from a resource that runs workers, and the observed world, to a [`WorkersPlan`]: validate, read the
//! references, find the image, render, inspect, compare, decide the next restart, report.
//!
//! The plan never calls the REST API, so a worker that hangs cannot delay the changes that would repair it.

use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::{CommonStatus, Part, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::console::{Publication, Publishing};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind, names as shared};
use ottla_pki::CryptoError;
use ottla_plan::platform::LOOPBACK;
use ottla_plan::question::Inquiry;
use ottla_plan::rules::{pod_identity, racks, relabel};
use ottla_plan::status::with_failures;
use ottla_plan::{Action, Plan, Progress, Settings, Wait, World, difference};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::connector::Sources;
use crate::model::{Connector, Workers};
use crate::names::{self, Names};
use crate::references::{self, Entries, References};
use crate::render::{self, Wanted, WantedWorker};
use crate::status::{self, Report};
use crate::trouble;
use crate::{
    adoption, applied, configuration, detached, image, inspect, interim, resize, rest_tls, revisions, roll, start_list,
    validate,
};

/// The interval between plans while something is awaited that no watch reports: a Secret, a Job, a deadline, or the
/// end of another resource's workers.
const POLL_MS: i64 = 10_000;

/// The inputs of [`plan_workers`].
#[derive(Clone, Copy)]
pub struct Inputs<'a> {
    /// The resource.
    pub resource: &'a WorkerResource,
    /// The resources of all namespaces that run workers, to find conflicts. They may include `resource`.
    pub others: &'a [&'a WorkerResource],
    /// The KafkaConnectors of the resource's namespace, if they are known.
    pub connectors: Option<&'a [KafkaConnector]>,
    /// The observed objects of the resource's namespace, and the answers to questions.
    pub world: &'a World,
    /// The operator's settings.
    pub settings: &'a Settings,
    /// The current time.
    pub now: Timestamp,
    /// Generates the user name and the password for JMX.
    pub password: fn() -> Result<String, CryptoError>,
}

/// The plan for one resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkersPlan {
    /// The questions, objects, actions, waits and notes, when to plan again, and the status. The status keeps the plugins
    /// and connectors of the last one, because they come from the REST API.
    pub plan: Plan,
    /// The REST API, also while the resource is refused. `None` while it is paused or has no StatefulSet.
    pub api: Option<Api>,
    /// The wanted connectors of a mirror. `None` means that none may be created, reconfigured or deleted: the resource is
    /// refused, or some workers lack the files that the connectors refer to.
    pub connectors: Option<Vec<Connector>>,
    /// The connectors of a mirror that are still checked, restarted and stopped while `connectors` is `None`. Their
    /// configurations are incomplete; see [`Context::is_held`](crate::connector::Context::is_held).
    pub held: Option<Vec<Connector>>,
    /// The workers that should run as local processes. `None` on Kubernetes, and if they must be left as they are.
    pub processes: Option<Vec<WantedWorker>>,
    /// The annotations of the resource whose requests have been carried out, with their values. The shell removes them.
    pub answered: Vec<(String, String)>,
}

/// The REST API of a cluster of workers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Api {
    /// Its address.
    pub url: String,
    /// The CAs of its certificate in PEM form, if it has TLS.
    pub authorities: Option<String>,
    /// True if the owner has set [`names::SHOW_PLUGIN_TEXT`].
    pub shows_plugin_text: bool,
    /// The selector of the workers' pods.
    pub label_selector: String,
    /// The number of workers that there should be.
    pub replicas: usize,
    /// The number of workers that are ready.
    pub ready: usize,
    /// Whether the operator manages the connectors, and deletes all others.
    pub manages_connectors: bool,
    /// A text that changes once the workers have restarted with other settings, plugins or credentials.
    pub revision: String,
}

/// Plans for one KafkaConnect, KafkaConnectS2I, KafkaMirrorMaker2 or KafkaMirrorMaker.
///
/// A plan with questions has no actions: answer them with [`World::learn`] and plan again.
pub fn plan_workers(inputs: &Inputs<'_>) -> WorkersPlan {
    let inquiry = Inquiry::new(inputs.world);
    let policy = adoption::policy_name(inputs.resource, inputs.world);
    let own = |resource: &WorkerResource| plan(&Inputs { resource, ..*inputs }, policy.as_deref(), &inquiry);
    let mut planned = adoption::plan(inputs.resource, &inquiry, inputs.settings, inputs.now, own);
    planned.plan.questions = inquiry.questions();
    if !planned.plan.questions.is_empty() {
        planned.plan.actions.clear();
        (planned.connectors, planned.held, planned.processes, planned.answered) = (None, None, None, Vec::new());
    }
    planned
}

impl WorkersPlan {
    /// Returns whether the resource is refused because of another one. Unless they are `held`, its connectors must then be
    /// left alone: workers that share a group see each other's connectors, and would delete them.
    pub fn is_conflicting(&self) -> bool {
        let status = CommonStatus::decode(&self.plan.status);
        status.condition("NotReady").is_some_and(|unready| unready.reason() == Reason::ResourceConflict.name())
    }

    /// Updates the status with the outcome of the actions.
    pub fn conclude(&mut self, resource: &WorkerResource, progress: &Progress, now: Timestamp) {
        self.plan.adoption.iter_mut().for_each(|report| report.conclude(progress));
        let Plan { status, objects, .. } = &mut self.plan;
        *status = with_failures(status, &resource.status, &progress.failures, now);
        if let Some(why) = progress.failures.iter().find_map(|failure| inspect::refused_image_volumes(failure, objects))
        {
            *status = condition::not_ready(status, &resource.status, trouble::NO_IMAGE_VOLUMES, &why, now);
        }
        status::observe_rejection(&mut self.plan, resource.metadata.generation, progress);
    }
}

impl AsMut<Plan> for WorkersPlan {
    fn as_mut(&mut self) -> &mut Plan {
        &mut self.plan
    }
}

fn plan(inputs: &Inputs<'_>, policy: Option<&str>, inquiry: &Inquiry<'_>) -> WorkersPlan {
    let Inputs { resource, world, now, .. } = *inputs;
    let names = Names { kind: resource.kind, resource: resource.name() };
    // Pods of a paused or refused resource can still be evicted, and their successors need their labels.
    let (mut labels, without_rack) = racks::decide_labels(|pod| names.has_labels(pod), inquiry);
    let pods = roll::pods(names, world).into_iter();
    labels.extend(pods.filter_map(|(name, _)| pod_identity::decide_for_pod(name, None, world)));
    if shared::is_true(resource.annotation(shared::PAUSE)) {
        let mut plan = Plan { actions: labels, status: status::paused(resource, now), ..Plan::default() };
        detached::add_to(&mut plan, resource, world);
        plan.actions.extend(start_list::decide_removal(names, &plan, world));
        applied::record(&mut plan.status, names, None, world);
        return WorkersPlan { plan, ..WorkersPlan::default() };
    }
    let (workers, mut findings) = validate::workers(resource, inputs.others, &world.platform, inputs.settings);
    let (mut planned, mut obstacle) = match &workers {
        Some(workers) => decide(inputs, workers, policy, inquiry, &mut findings),
        None => Default::default(),
    };
    if !findings.refusals.is_empty() {
        // The running workers are left as they are.
        (planned, obstacle) = Default::default();
    }
    let workers = workers.filter(|_| findings.refusals.is_empty());
    for racks::Unknown { pod, key, why } in without_rack {
        let message = format!("spec.rack.topologyKey is {key}, and {why}; the worker of pod {pod} runs without a rack");
        findings.warn(&Subject::Workers, Reason::Rack, message);
    }
    let plan = &mut planned.plan;
    let targets: Vec<_> = plan.actions.iter().map(Action::target).collect();
    plan.actions.extend(labels.into_iter().filter(|action| !targets.contains(&action.target())));
    detached::add_to(plan, resource, world);
    plan.actions.extend(start_list::decide_removal(names, plan, world));
    plan.notes = findings.notes.iter().map(|note| note.message.clone()).collect();
    let unwatched = [Reason::MissingResource, Reason::ForeignObject, Reason::ResourceConflict];
    let is_polled = findings.refusals.iter().any(|one| unwatched.contains(&one.reason));
    plan.again_at = (is_polled || !plan.waits.is_empty()).then_some(Timestamp(now.0 + POLL_MS));
    planned.api = api(resource, workers.as_ref(), inquiry);
    if let Some(authorities) = planned.api.as_ref().and_then(|api| api.authorities.as_ref()) {
        let properties = shared::keys([("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", authorities)]);
        let uid = resource.metadata.uid.clone().unwrap_or_default();
        plan.console = Publishing::Set(Box::new(Publication { uid, properties, ..Publication::default() }));
    } else if planned.api.is_some() {
        plan.console = Publishing::Remove;
    }
    let (workers, api) = (workers.as_ref(), planned.api.as_ref());
    plan.status =
        status::of_workers(&Report { resource, workers, findings: &findings, plan, obstacle, api, world, now });
    applied::record(&mut plan.status, names, planned.connectors.as_deref(), world);
    // Another refusal may hide a conflict, so the status does not tell whether the workers see another's connectors.
    if resource.kind.is_mirror() && planned.connectors.is_none() && !validate::shares_storage(resource, inputs.others) {
        planned.held = Some(validate::held_connectors(resource));
    }
    planned
}

/// Builds the plan, except for the status. Also returns any problem that keeps it from changing the workers.
fn decide(
    inputs: &Inputs<'_>,
    workers: &Workers,
    policy: Option<&str>,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> (WorkersPlan, Option<Trouble>) {
    let Inputs { resource, world, settings, .. } = *inputs;
    if let Some(machine) = world.platform.machine() {
        inquiry.need_ports(render::missing_ports(workers, machine));
    }
    let mut references = References::new(inquiry);
    let mut configuration =
        configuration::build(workers, &Sources::of(resource), &world.platform, &mut references, findings);
    let start_list = start_list::render(workers, inputs.connectors, world);
    configuration.files.extend(start_list.map(|list| (names::START_LIST_FILE.to_owned(), list)));
    let build = image::decide(resource, workers, settings, inquiry, &mut references);
    let downloads = workers.build.as_ref().is_some_and(|build| build.output.is_none());
    let pull_secrets = workers.templates.pod_spec.spec.image_pull_secrets.as_deref().filter(|_| downloads);
    let logins = references.logins(pull_secrets.unwrap_or_default());
    detached::check(workers, inquiry, &mut references, findings);
    references.report(findings);
    let jmx = jmx_login(inputs, workers, inquiry, findings);
    let is_building = build.image.is_none();
    let image = build.image.map(|image| (image, build.record)).or_else(|| interim::present_image(workers, world));
    let (image, build_record) = image.unwrap_or_default();
    let mut wanted = Wanted { workers, settings, policy, configuration, image, build_record, logins, jmx };
    let template = render::pod_template(&wanted);
    let is_frozen = is_building && !interim::can_start(workers, &wanted.configuration.properties, &template, world);
    if is_frozen || (workers.kind.is_mirror() && !roll::is_complete(workers, &template, world)) {
        // Frozen workers name the files of the previous spec. So do connectors, which are updated after the workers.
        let mut files = references::stored(workers.names().credentials(), inquiry);
        files.append(&mut wanted.configuration.credentials);
        wanted.configuration.credentials = files;
    }
    let stop = roll::decide_stop(workers, &template, world);
    let started = if stop.is_some() { 0 } else { workers.replicas };
    let mut objects = Vec::from_iter(build.account.clone());
    objects.extend(render::objects(&wanted, template.clone(), started));
    inspect::check(resource, workers, &objects, build.job.as_ref(), inquiry, findings);

    let (mut planned, obstacle) = if is_frozen {
        let objects = build.account.into_iter().chain(interim::frozen_objects(workers, &objects, world));
        (decide_frozen(workers, objects.collect(), world), None)
    } else {
        decide_changes(wanted, &template, objects, (stop, started), world)
    };
    let plan = &mut planned.plan;
    plan.actions.extend(build.actions.into_iter().chain(build.job.clone().map(Action::Apply)));
    plan.objects.extend(build.job);
    plan.waits.splice(..0, build.wait);
    let answered = resource.annotation(names::FORCE_REBUILD).filter(|_| build.is_request_answered);
    planned.answered.extend(answered.map(|value| (names::FORCE_REBUILD.to_owned(), value.to_owned())));
    (planned, build.trouble.or(obstacle))
}

/// Plans for workers that get all changes. `started` is the number of replicas, which is 0 during a `stop`.
fn decide_changes(
    wanted: Wanted<'_>,
    template: &Value,
    objects: Vec<Object>,
    (stop, started): (Option<Wait>, i32),
    world: &World,
) -> (WorkersPlan, Option<Trouble>) {
    let workers = wanted.workers;
    let difference::Changes { mut actions, mut waits } = difference::changes(&objects, world);
    let obstacle = inspect::dropped_image_volumes(&objects, world);
    let is_changing = actions.iter().any(is_needed_by_pods) || !waits.is_empty() || obstacle.is_some();
    let is_ours = |body: &Value| workers.names().has_labels(body) && Meta::of(body).is_owned_by(&workers.owner.uid);
    // `image` deletes Jobs.
    let unwanted = difference::prune(&objects, is_ours, world).into_iter();
    actions.extend(unwanted.filter(|action| action.target().kind != ObjectKind::Job));
    let is_current = stop.is_none() && !is_changing && roll::are_current(workers, template, world);
    match stop {
        Some(wait) => waits.push(wait),
        None => decide_for_pods(workers, template, is_changing, world, (&mut actions, &mut waits)),
    }
    let planned = WorkersPlan {
        processes: render::processes(&wanted, template, started, &world.platform),
        connectors: (workers.kind.is_mirror() && is_current).then_some(wanted.configuration.connectors),
        plan: Plan { objects, actions, waits, ..Plan::default() },
        ..WorkersPlan::default()
    };
    (planned, obstacle)
}

/// Plans for workers that keep their pod template until their next image is built.
fn decide_frozen(workers: &Workers, objects: Vec<Object>, world: &World) -> WorkersPlan {
    let difference::Changes { mut actions, mut waits } = difference::changes(&objects, world);
    if let Some(template) = interim::running_template(workers, world) {
        let is_changing = actions.iter().any(is_needed_by_pods) || !waits.is_empty();
        decide_for_pods(workers, template, is_changing, world, (&mut actions, &mut waits));
    }
    WorkersPlan { plan: Plan { objects, actions, waits, ..Plan::default() }, ..WorkersPlan::default() }
}

fn is_needed_by_pods(action: &Action) -> bool {
    action.target().kind != ObjectKind::PodDisruptionBudget
}

/// Adds the steps for running pods: requested restarts, resizes, labels, and the next restart.
fn decide_for_pods(
    workers: &Workers,
    template: &Value,
    is_changing: bool,
    world: &World,
    (actions, waits): (&mut Vec<Action>, &mut Vec<Wait>),
) {
    let pods: Vec<&str> = roll::pods(workers.names(), world).into_iter().map(|(name, _)| name).collect();
    let requests =
        ottla_plan::rules::roll::propagate_request(&workers.names().component(), pods.iter().copied(), world);
    let resizes = if is_changing { Vec::new() } else { resize::decide(workers, template, world) };
    let is_changing = is_changing || !resizes.is_empty();
    // A pod that restarted while the StatefulSet still had the request would be asked again.
    let (restart, awaited) = roll::decide_step(workers, template, is_changing || !requests.is_empty(), world);
    let (given, restarted) = (workers.given_metadata(), restart.as_ref().map(Action::target));
    let labels = pods.iter().filter_map(|pod| relabel::decide_for_pod(pod, &given, world));
    let baselines = roll::pods(workers.names(), world).into_iter();
    let baselines = baselines.filter_map(|(name, pod)| revisions::decide_baseline(name, pod, template));
    actions.extend(requests);
    actions.extend(resizes);
    actions.extend(labels.chain(baselines).filter(|action| Some(action.target()) != restarted));
    actions.extend(restart);
    waits.extend(awaited);
}

/// Returns the user name and password for JMX, if it needs them. They are generated once.
fn jmx_login(
    inputs: &Inputs<'_>,
    workers: &Workers,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> Option<Entries> {
    workers.jmx.filter(|jmx| jmx.has_password)?;
    let mut stored = references::stored(workers.names().jmx_secret(), inquiry);
    let entry = |key: &str| {
        let value = stored.remove(key).map_or_else(|| (inputs.password)().map(String::into_bytes), Ok)?;
        Ok((key.to_owned(), value))
    };
    let login: Result<Entries, CryptoError> = render::JMX_ENTRIES.into_iter().map(entry).collect();
    let refuse = |error| {
        let message = format!("spec.jmxOptions.authentication: no password could be generated: {error}");
        findings.refuse_as(&Subject::Workers, Reason::MissingResource, message);
    };
    login.map_err(refuse).ok()
}

/// Describes the REST API from the observed objects, so that connectors are served even while the resource is refused.
fn api(resource: &WorkerResource, workers: Option<&Workers>, inquiry: &Inquiry<'_>) -> Option<Api> {
    let world = inquiry.world;
    let names = Names { kind: resource.kind, resource: resource.name() };
    let set = world.named(ObjectKind::StatefulSet, &names.component()).filter(|set| names.has_labels(set))?;
    let ready: Vec<&str> =
        roll::pods(names, world).into_iter().filter(|(_, pod)| roll::is_up(pod)).map(|(name, _)| name).collect();
    let authorities = rest_tls::authorities(names, set, inquiry);
    let scheme = if authorities.is_some() { "https" } else { "http" };
    let url = match world.platform.machine() {
        None => format!("{scheme}://{}:{}", names.api_host(resource.namespace()), names::REST_PORT),
        Some(_) => {
            let pod = ready.first().map_or_else(|| names.pod(0), |name| (*name).to_owned());
            format!("http://{LOOPBACK}:{}", world.platform.port(&pod, names::REST_PORT))
        }
    };
    let replicas = workers.map_or_else(|| detached::replicas(set), |workers| workers.replicas.into());
    let annotation = resource.annotation(validate::USE_CONNECTOR_RESOURCES).unwrap_or_default();
    // The last pod restarts last.
    let last = roll::pods(names, world).pop().map(|(_, pod)| pod);
    let marks = [shared::REVISION, names::WORKER_INPUTS].map(|key| Meta::of(last?).annotation(key));
    Some(Api {
        authorities,
        shows_plugin_text: shared::is_true(resource.annotation(names::SHOW_PLUGIN_TEXT)),
        revision: marks.into_iter().flatten().collect(),
        url,
        label_selector: shared::selector_text(&names.selector()),
        replicas: usize::try_from(replicas).unwrap_or(0),
        ready: ready.len(),
        manages_connectors: resource.kind.is_mirror() || annotation.eq_ignore_ascii_case("true"),
    })
}
