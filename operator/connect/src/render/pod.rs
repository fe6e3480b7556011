//! The pod template of the workers. It keeps Strimzi's command, paths and ports, and meets the *restricted* Pod Security
//! Standard unless the user's template overrides that.

use k8s_openapi::api::core::v1::{
    ConfigMapVolumeSource, Container, DownwardAPIVolumeSource, HTTPGetAction, PodSpec, Probe, SecretVolumeSource,
    Volume,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_plan::model::{ContainerTemplate, Metadata, Rack};
use ottla_plan::names as shared;
use ottla_plan::parts::{self, container_port, mount};
use ottla_plan::{Settings, fingerprint, relabel};
use serde_json::{Value, json};

use super::{Wanted, environment, plugins};
use crate::model::{Runtime, Workers};
use crate::names;

/// The volume of the ConfigMap.
const CONFIG_VOLUME: &str = "kafka-connect-configurations";
/// The volume of the credentials.
const CREDENTIALS_VOLUME: &str = "credentials";
/// The default size limit of `/tmp`. Compression codecs and JDBC drivers unpack native libraries there.
const TMP_SIZE: &str = "64Mi";
/// A worker that is not healthy after this many probes is restarted. Scanning a hundred plugins takes minutes.
const STARTUP_PROBES_MAX: i32 = 600;
/// `/health` of a busy worker answers only after 10 s.
const PROBE_TIMEOUT_SECONDS: i32 = 15;
/// A worker starts without a rack after this time. That costs traffic between zones, whereas waiting costs an outage.
const RACK_SECONDS_MAX: u32 = 120;

/// Renders the pod template, with the fingerprints by which outdated pods are recognized.
pub(crate) fn template(wanted: &Wanted<'_>) -> Value {
    let workers = wanted.workers;
    let (spec, configuration) = (json!(spec(wanted)), &wanted.configuration.fingerprint);
    let given = given_metadata(workers);
    let memory = relabel::memory(&given).map(|memory| (shared::GIVEN.to_owned(), memory));
    let Metadata { mut labels, mut annotations } = given;
    labels.extend(workers.names().labels());
    annotations.extend(memory);
    annotations.extend(shared::keys([
        (shared::CONFIGURATION_HASH, configuration),
        // Labels and annotations change without a restart.
        (shared::REVISION, &fingerprint::of_value(&json!([spec, configuration]))),
        (names::WORKER_RUNTIME, workers.runtime.name()),
        (names::WORKER_GROUP, &format!("{} {}", workers.group_id, workers.topics.all().join(" "))),
    ]));
    json!({"metadata": {"labels": labels, "annotations": annotations}, "spec": spec})
}

/// Returns the user's labels and annotations for pods.
pub(crate) fn given_metadata(workers: &Workers) -> Metadata {
    let mut labels = workers.inherited_labels.clone();
    labels.extend(workers.templates.pod.labels.clone());
    let own = workers.names().labels();
    labels.retain(|key, _| !own.contains_key(key));
    Metadata { labels, annotations: workers.templates.pod.annotations.clone() }
}

/// Returns a container with the settings that all containers share.
pub(super) fn base_container(name: &str, image: &str, template: &ContainerTemplate, settings: &Settings) -> Container {
    Container {
        name: name.to_owned(),
        image: Some(image.to_owned()),
        image_pull_policy: settings.image_pull_policy.clone(),
        env: Some(template.environment.clone()).filter(|variables| !variables.is_empty()),
        volume_mounts: Some(template.volume_mounts.clone()),
        security_context: template.security_context.clone().or_else(|| Some(parts::container_security())),
        // The end of the log tells the status why a container has failed.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        ..Container::default()
    }
}

/// Returns a volume with a whole Secret.
pub(super) fn secret_volume(name: &str, secret: &str) -> Volume {
    let source = SecretVolumeSource { secret_name: Some(secret.to_owned()), ..SecretVolumeSource::default() };
    Volume { name: name.to_owned(), secret: Some(source), ..Volume::default() }
}

fn spec(wanted: &Wanted<'_>) -> PodSpec {
    let Wanted { workers, settings, .. } = wanted;
    let laid = &workers.templates.pod_spec;
    let config = ConfigMapVolumeSource { name: workers.names().config(), ..ConfigMapVolumeSource::default() };
    let mut volumes = vec![
        Volume { name: CONFIG_VOLUME.to_owned(), config_map: Some(config), ..Volume::default() },
        secret_volume(CREDENTIALS_VOLUME, &workers.names().credentials()),
        parts::tmp_volume(laid.tmp_size_limit.as_deref().unwrap_or(TMP_SIZE)),
    ];
    let mut mounts = vec![
        mount(CONFIG_VOLUME, names::CONFIG_PATH, true),
        mount(CREDENTIALS_VOLUME, names::CREDENTIALS_PATH, true),
        mount(parts::TMP_VOLUME, "/tmp", false),
    ];
    for volume in &workers.external_volumes {
        // The user's name is that of a directory, which need not be a valid name for a volume.
        let name = format!("ext-conf-{}", &fingerprint::of_text(&volume.name)[24..]);
        mounts.push(mount(&name, &format!("{}/{}", names::EXTERNAL_PATH, volume.name), true));
        volumes.push(Volume { name, ..volume.clone() });
    }
    plugins::mount_images(workers, &mut volumes, &mut mounts);
    let mut init_containers = Vec::from_iter(plugins::download(wanted, &mut volumes, &mut mounts));
    let mut spec = parts::pod_spec(&laid.spec, settings);
    if let Some(Rack::Label(key)) = &workers.rack {
        let items = Some(vec![parts::label_file(names::RACK_FILE, key)]);
        let source = DownwardAPIVolumeSource { items, default_mode: None };
        volumes.push(Volume { name: parts::POD_VOLUME.to_owned(), downward_api: Some(source), ..Volume::default() });
        mounts.push(mount(parts::POD_VOLUME, names::RACK_PATH, true));
        init_containers.push(rack_container(wanted));
        parts::require_machine_label(key, spec.affinity.get_or_insert_default());
    }
    volumes.extend(laid.spec.volumes.iter().flatten().cloned());
    mounts.extend(workers.templates.container.volume_mounts.clone());
    PodSpec {
        init_containers: Some(init_containers).filter(|containers| !containers.is_empty()),
        containers: vec![Container { volume_mounts: Some(mounts), ..container(wanted) }],
        volumes: Some(volumes),
        // Its token stays mounted: users grant it rights for config providers, and cloud identities build on it.
        service_account_name: Some(workers.names().component()),
        ..spec
    }
}

fn container(wanted: &Wanted<'_>) -> Container {
    let workers = wanted.workers;
    let command = match workers.runtime {
        Runtime::Java => vec!["/opt/kafka/kafka_connect_run.sh".to_owned()],
        Runtime::Native => {
            let file = format!("{}/{}", names::CONFIG_PATH, names::PROPERTIES_FILE);
            vec![names::PROGRAM.to_owned(), "mirror".to_owned(), file]
        }
    };
    let mut ports = vec![container_port(names::REST_PORT_NAME, names::REST_PORT)];
    ports.extend(workers.metrics.as_ref().map(|_| container_port(shared::METRICS_PORT_NAME, shared::METRICS_PORT)));
    ports.extend(workers.jmx.map(|_| container_port(names::JMX_PORT_NAME, names::JMX_PORT)));
    // The startup probe runs every second and suspends the other two, so that no probe needs an initial delay.
    let startup = Probe { failure_threshold: Some(STARTUP_PROBES_MAX), ..Probe::default() };
    Container {
        command: Some(command),
        env: Some(environment::of_container(wanted)),
        ports: Some(ports),
        resources: workers.resources.clone(),
        startup_probe: Some(probe(&startup, 1)),
        liveness_probe: Some(probe(&workers.probes.liveness, 20)),
        readiness_probe: Some(probe(&workers.probes.readiness, 2)),
        ..base_container(&workers.names().component(), &wanted.image, &workers.templates.container, wanted.settings)
    }
}

/// Returns the init container that waits until the operator has copied the rack from the machine to the pod. It uses the
/// operator's Java image, which is known to have a shell.
fn rack_container(wanted: &Wanted<'_>) -> Container {
    let Wanted { workers, settings, .. } = wanted;
    let file = format!("{}/{}", names::RACK_PATH, names::RACK_FILE);
    // Kubernetes turns `$$` into `$`.
    let script = format!("i=0; while [ ! -s {file} ] && [ $$i -lt {RACK_SECONDS_MAX} ]; do sleep 1; i=$$((i+1)); done");
    let template = &workers.templates.init_container;
    let mut container = base_container(names::RACK_CONTAINER, &settings.connect_image, template, settings);
    container.volume_mounts.get_or_insert_default().insert(0, mount(parts::POD_VOLUME, names::RACK_PATH, true));
    Container {
        command: Some(vec!["/bin/sh".to_owned(), "-c".to_owned(), script]),
        // A namespace whose quota requires limits rejects containers without them.
        resources: workers.resources.clone(),
        ..container
    }
}

/// Returns a probe of `/health`. The user's values override the defaults.
fn probe(laid: &Probe, period_seconds: i32) -> Probe {
    let request = HTTPGetAction {
        path: Some("/health".to_owned()),
        port: IntOrString::String(names::REST_PORT_NAME.to_owned()),
        scheme: Some("HTTP".to_owned()),
        ..HTTPGetAction::default()
    };
    Probe {
        http_get: Some(request),
        initial_delay_seconds: laid.initial_delay_seconds,
        timeout_seconds: laid.timeout_seconds.or(Some(PROBE_TIMEOUT_SECONDS)),
        period_seconds: laid.period_seconds.or(Some(period_seconds)),
        success_threshold: laid.success_threshold.or(Some(1)),
        failure_threshold: laid.failure_threshold.or(Some(3)),
        ..Probe::default()
    }
}
