//! Decides the next step towards an image with the plugins of a `build` that has an `output`.
//!
//! A Job pushes the image and reports its digest as the termination message. The digest is recorded on the workers'
//! ConfigMap, together with a fingerprint of the inputs, and then the Job is deleted. Until there is an image for the
//! current inputs, `interim` decides about the workers.

use ottla_crds::raw::WorkerResource;
use ottla_model::condition::Trouble;
use ottla_model::names::{self as shared, Keys};
use ottla_model::view::{Condition, Meta, Pod};
use ottla_model::{Object, ObjectKey, ObjectKind, fingerprint};
use ottla_plan::question::Inquiry;
use ottla_plan::{Action, Settings, Wait, World, parts};
use serde_json::{Value, json};

use crate::model::{Build, Output, Runtime, Workers};
use crate::references::{LOGINS, References};
use crate::trouble;
use crate::{names, render};

/// The image of the workers, or the steps towards it.
#[derive(Default)]
pub(crate) struct Step {
    /// The image, unless it has yet to be built.
    pub(crate) image: Option<String>,
    /// The annotations that record a finished build.
    pub(crate) record: Keys,
    /// The ServiceAccount of the Job, if there is a build.
    pub(crate) account: Option<Object>,
    /// The Job, if it must be created now. Its pod template is immutable, so it is never applied again.
    pub(crate) job: Option<Object>,
    /// The other actions.
    pub(crate) actions: Vec<Action>,
    /// The wait for the Job.
    pub(crate) wait: Option<Wait>,
    /// Why the Job has failed, if it has.
    pub(crate) trouble: Option<Trouble>,
    /// Whether the resource's request for a new build has been carried out, so that its annotation can be removed.
    pub(crate) is_request_answered: bool,
}

/// Decides the next step.
pub(crate) fn decide(
    resource: &WorkerResource,
    workers: &Workers,
    settings: &Settings,
    inquiry: &Inquiry<'_>,
    references: &mut References<'_>,
) -> Step {
    let (names, world) = (workers.names(), inquiry.world);
    let base = workers.image.as_deref().unwrap_or(match workers.runtime {
        Runtime::Java => &settings.connect_image,
        Runtime::Native => &settings.mirror_image,
    });
    let key = ObjectKind::Job.named(names.build());
    let find_job = || inquiry.object(&key).filter(|job| names.has_labels(job));
    let Some((build, output)) = workers.build.as_ref().and_then(|build| Some((build, build.output.as_ref()?))) else {
        // Jobs are not listed, so the ServiceAccount is the only sign of an earlier build.
        let job = world.named(ObjectKind::ServiceAccount, &key.name).and_then(|_| find_job());
        return Step { image: Some(base.to_owned()), actions: delete(&key, job), ..Step::default() };
    };
    let job = find_job();
    let waiting = Step {
        account: Some(render::build_account(workers, output)),
        wait: Some(Wait::Build(key.name.clone(), String::new())),
        ..Step::default()
    };
    if let Some((actions, is_request_answered)) = start_over(resource, workers, job, world) {
        return Step { actions, is_request_answered, ..waiting };
    }
    let revision = fingerprint::of_value(&json!([base, output.image, build.plugins]));
    let is_current = |body: &&Value| Meta::of(body).annotation(names::BUILD_REVISION) == Some(&revision);
    let config = world.named(ObjectKind::ConfigMap, &names.config()).filter(is_current);
    let recorded = config.and_then(|config| Meta::of(config).annotation(names::BUILD_IMAGE));
    let pushed = || pods_of(job.filter(is_current)?, world).find_map(pushed_image);
    if let Some(image) = recorded.or_else(pushed) {
        let record = shared::keys([(names::BUILD_REVISION, &revision), (names::BUILD_IMAGE, image)]);
        let actions = delete(&key, job.filter(|_| recorded.is_some()));
        return Step { image: Some(image.to_owned()), record, actions, wait: None, ..waiting };
    }
    let logins = logins(build, output, settings, references);
    let wanted = render::build_job(workers, (build, output), (base, &revision), &logins, settings);
    let Some(job) = job else { return Step { job: Some(wanted), ..waiting } };
    // Other credentials or resources may be the remedy for a failure. A complete Job without its pod has lost the digest.
    let is_outdated = Meta::of(job).annotation(shared::APPLIED) != Meta::of(&wanted.body).annotation(shared::APPLIED);
    if is_outdated || job_condition(job, "Complete").is_some() {
        return Step { actions: delete(&key, Some(job)), ..waiting };
    }
    let failure = pods_of(job, world).filter_map(trouble::of_download).last();
    if let Some(condition) = job_condition(job, "Failed") {
        let why = failure.unwrap_or_else(|| condition.message().unwrap_or_default().to_owned());
        return Step { trouble: Some(trouble::of_build(&key.name, &why)), ..waiting };
    }
    let why =
        failure.or_else(|| pods_of(job, world).last().map(|pod| Pod::of(pod).why_not_ready())).unwrap_or_default();
    Step { wait: Some(Wait::Build(key.name.clone(), why)), ..waiting }
}

/// Handles [`names::FORCE_REBUILD`], if it is set: forgets the last build, and removes the annotation only after that, so
/// that no request is lost. Returns the actions, and whether the resource's annotation can be removed.
fn start_over(
    resource: &WorkerResource,
    workers: &Workers,
    job: Option<&Value>,
    world: &World,
) -> Option<(Vec<Action>, bool)> {
    let names = workers.names();
    let (set, config) = (ObjectKind::StatefulSet.named(names.component()), ObjectKind::ConfigMap.named(names.config()));
    let annotation = |key: &ObjectKey, name: &str| world.get(key).and_then(|body| Meta::of(body).annotation(name));
    let [of_resource, of_set] = [resource.annotation(names::FORCE_REBUILD), annotation(&set, names::FORCE_REBUILD)]
        .map(ottla_model::names::is_true);
    if !of_resource && !of_set {
        return None;
    }
    let mut actions = delete(&ObjectKind::Job.named(names.build()), job);
    if annotation(&config, names::BUILD_REVISION).is_some() {
        actions.push(Action::Annotate { key: config, annotation: names::BUILD_REVISION, value: None });
    }
    let is_forgotten = actions.is_empty() && job.is_none();
    if is_forgotten && of_set {
        actions.push(Action::Annotate { key: set, annotation: names::FORCE_REBUILD, value: None });
    }
    Some((actions, is_forgotten && of_resource))
}

/// Returns the Secrets with logins for the Job, and checks everything else that its pod refers to.
fn logins(build: &Build, output: &Output, settings: &Settings, references: &mut References<'_>) -> Vec<String> {
    let mut logins = Vec::new();
    let fields = ["spec.build.output.pushSecret", "spec.template.buildConfig.pullSecret"];
    for (secret, field) in [&output.push_secret, &output.pull_secret].into_iter().zip(fields) {
        let Some(secret) = secret else { continue };
        references.entry(&ObjectKind::Secret.named(secret), LOGINS, field);
        logins.push(secret.clone());
    }
    let pod = parts::pod_spec(&output.pod_spec.spec, settings);
    logins.extend(references.logins(&pod.image_pull_secrets.unwrap_or_default()));
    pod.volumes.iter().flatten().for_each(|volume| references.check_volume(volume));
    build.container.environment.iter().for_each(|variable| drop(references.variable(variable)));
    logins
}

fn delete(key: &ObjectKey, job: Option<&Value>) -> Vec<Action> {
    let job = job.filter(|job| !Meta::of(job).is_terminating());
    job.map(|job| Action::Delete { key: key.clone(), uid: Meta::of(job).uid().to_owned() }).into_iter().collect()
}

fn pods_of<'a>(job: &'a Value, world: &'a World) -> impl Iterator<Item = &'a Value> {
    world.of_kind(ObjectKind::Pod).map(|(_, pod)| pod).filter(|pod| Meta::of(pod).is_owned_by(Meta::of(job).uid()))
}

fn job_condition<'a>(job: &'a Value, kind: &str) -> Option<Condition<'a>> {
    Meta::of(job).status().condition(kind).filter(|condition| condition.is_true())
}

/// Returns the image that a pod of the Job has pushed.
fn pushed_image(pod: &Value) -> Option<&str> {
    let exit = &trouble::container(pod, names::PLUGINS_CONTAINER)?["state"]["terminated"];
    let image = exit["message"].as_str().filter(|_| exit["exitCode"] == 0)?.trim();
    (image.contains("@sha256:") && !image.contains(char::is_whitespace)).then_some(image)
}
