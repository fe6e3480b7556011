//! The three ways in which plugins reach a worker: image volumes, an init container that downloads them, and a Job that
//! pushes an image with them. When the Job runs is decided in `image`.

use k8s_openapi::api::batch::v1::{Job, JobSpec};
use k8s_openapi::api::core::v1::{
    Container, EmptyDirVolumeSource, ImageVolumeSource, PodSpec, PodTemplateSpec, ServiceAccount, Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_model::{Object, ObjectKind, fingerprint};
use ottla_plan::Settings;
use ottla_plan::model::Metadata;
use ottla_plan::parts::{self, mount};
use serde_json::json;

use super::{Wanted, environment};
use crate::model::{Build, Output, Workers};
use crate::names;
use crate::references::LOGINS;
use crate::workload::base_container;

/// The volume into which plugins are downloaded.
const VOLUME: &str = "plugins";
/// Its mount path in the container that downloads.
const DIRECTORY: &str = "/plugins";
/// A build fails after this many repetitions. They cover a server that is briefly unavailable.
const BUILD_RETRIES_MAX: i32 = 2;
/// A build fails after this time, which allows for gigabytes of plugins.
const BUILD_SECONDS_MAX: i64 = 1800;
/// Kubernetes deletes a failed Job after this time, and the plan then tries again.
const BUILD_KEPT_SECONDS: i32 = 600;

/// Adds a volume and a mount for each image of `spec.plugins`.
pub(super) fn mount_images(workers: &Workers, volumes: &mut Vec<Volume>, mounts: &mut Vec<VolumeMount>) {
    for plugin in &workers.mounted_plugins {
        for image in &plugin.images {
            let hash = &fingerprint::of_text(&format!("{} {}/", image.reference, plugin.name))[24..];
            let name = format!("plugin-{hash}");
            let source =
                ImageVolumeSource { reference: Some(image.reference.clone()), pull_policy: image.pull_policy.clone() };
            mounts.push(mount(&name, &format!("{}/{}/{hash}", names::PLUGINS_PATH, plugin.name), true));
            volumes.push(Volume { name, image: Some(source), ..Volume::default() });
        }
    }
}

/// Returns the init container for a `build` without `output`, and adds its volumes and the worker's mounts.
pub(super) fn download(
    wanted: &Wanted<'_>,
    volumes: &mut Vec<Volume>,
    mounts: &mut Vec<VolumeMount>,
) -> Option<Container> {
    let workers = wanted.workers;
    let build = workers.build.as_ref().filter(|build| build.output.is_none())?;
    // One mount for each plugin, because a mount over the whole directory would hide the plugins of the image.
    for plugin in &build.plugins {
        let path = format!("{}/{}", names::PLUGINS_PATH, plugin.name);
        mounts.push(VolumeMount { sub_path: Some(plugin.name.clone()), ..mount(VOLUME, &path, true) });
    }
    let container = downloader(build, &["fetch"], &wanted.logins, wanted.settings, volumes);
    // A namespace whose quota requires limits rejects containers without them.
    Some(Container { resources: build.resources.clone().or_else(|| workers.resources.clone()), ..container })
}

/// Renders the ServiceAccount of the build.
pub(crate) fn build_account(workers: &Workers, output: &Output) -> Object {
    let account = ServiceAccount { metadata: build_metadata(workers, &output.service_account), ..Default::default() };
    let mut object = Object::new(ObjectKind::ServiceAccount, &account);
    parts::mark(&mut object);
    object
}

/// Renders the Job that appends the plugins to the image `base` and pushes the result. `logins` names Secrets.
pub(crate) fn build_job(
    workers: &Workers,
    (build, output): (&Build, &Output),
    (base, revision): (&str, &str),
    logins: &[String],
    settings: &Settings,
) -> Object {
    let mut arguments = vec!["push", "--base", base, "--image", &output.image];
    arguments.extend(output.is_insecure.then_some("--insecure"));
    let mut volumes = Vec::new();
    let container = downloader(build, &arguments, logins, settings, &mut volumes);
    volumes.extend(output.pod_spec.spec.volumes.iter().flatten().cloned());
    let pod = PodSpec {
        containers: vec![container],
        volumes: Some(volumes),
        restart_policy: Some("Never".to_owned()),
        service_account_name: Some(workers.names().build()),
        automount_service_account_token: Some(false),
        ..parts::pod_spec(&output.pod_spec.spec, settings)
    };
    let ObjectMeta { labels, annotations, .. } = build_metadata(workers, &output.pod);
    let spec = JobSpec {
        backoff_limit: Some(BUILD_RETRIES_MAX),
        active_deadline_seconds: Some(BUILD_SECONDS_MAX),
        ttl_seconds_after_finished: Some(BUILD_KEPT_SECONDS),
        template: PodTemplateSpec {
            metadata: Some(ObjectMeta { labels, annotations, ..ObjectMeta::default() }),
            spec: Some(ottla_plan::surroundings::adapt(pod, settings)),
        },
        ..JobSpec::default()
    };
    let job = Job { metadata: build_metadata(workers, &output.job), spec: Some(spec), status: None };
    let mut object = Object::new(ObjectKind::Job, &job);
    object.body["metadata"]["annotations"][names::BUILD_REVISION] = json!(revision);
    parts::mark(&mut object);
    object
}

/// Returns the container that runs `ottla-connect plugins`, and adds its volumes.
fn downloader(
    build: &Build,
    arguments: &[&str],
    logins: &[String],
    settings: &Settings,
    volumes: &mut Vec<Volume>,
) -> Container {
    let command = [names::PROGRAM, "plugins"].iter().chain(arguments).chain(&["--directory", DIRECTORY]);
    let mut command: Vec<String> = command.map(|word| (*word).to_owned()).collect();
    let mut mounts = vec![mount(VOLUME, DIRECTORY, false)];
    volumes.push(Volume {
        name: VOLUME.to_owned(),
        empty_dir: Some(EmptyDirVolumeSource::default()),
        ..Volume::default()
    });
    for (index, secret) in logins.iter().enumerate() {
        let (name, path) = (format!("logins-{index}"), format!("/etc/ottla-logins/{index}"));
        command.extend(["--credentials".to_owned(), format!("{path}/{LOGINS}")]);
        mounts.push(mount(&name, &path, true));
        volumes.push(parts::secret_volume(&name, secret, &[]));
    }
    mounts.extend(build.container.volume_mounts.clone());
    // Kubernetes turns `$$` into `$`, and would otherwise expand `$(NAME)` in a URL.
    let plugins = environment::literal("OTTLA_PLUGINS", &json!(build.plugins).to_string().replace('$', "$$"));
    let others = build.container.environment.iter().filter(|variable| variable.name != plugins.name).cloned();
    Container {
        command: Some(command),
        env: Some([plugins.clone()].into_iter().chain(others).collect()),
        volume_mounts: Some(mounts),
        resources: build.resources.clone(),
        ..base_container(names::PLUGINS_CONTAINER, &settings.connect_image, &build.container, settings)
    }
}

fn build_metadata(workers: &Workers, template: &Metadata) -> ObjectMeta {
    let mut metadata = workers.metadata(&workers.names().build(), template);
    metadata.labels.get_or_insert_default().extend(workers.names().build_labels());
    metadata
}
