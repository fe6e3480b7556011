//! The pod template of a pool. It meets the *restricted* Pod Security Standard unless the user's template overrides
//! that.
//!
//! A pod finds its configuration file, which contains its node id, by its own name. The init container formats empty
//! log directories with the cluster id and skips formatted ones. The main container runs the node.

use k8s_openapi::api::core::v1::Volume as PodVolume;
use k8s_openapi::api::core::v1::{
    ConfigMapKeySelector, Container, EmptyDirVolumeSource, EnvVar, EnvVarSource, PodSpec, PodTemplateSpec, Probe,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_model::view::Pod;
use ottla_model::{fingerprint, names};
use ottla_vocabulary::Uuid;
use serde_json::Value;

use super::{host, key_password, properties, rack};
use crate::model::{Cluster, ContainerTemplate, Listener, Metadata, Pool, VolumeSource};
use crate::parts::{self, TMP_VOLUME, container_port, container_security, mount};
use crate::platform::{CERTIFICATES_PATH, DATA_PATH};
use crate::recovery::record;
use crate::release;
use crate::rules::relabel;
use crate::settings::Settings;
use crate::surroundings;

/// The option of the init container that precedes the cluster id.
const CLUSTER_ID_OPTION: &str = "--cluster-id";

/// The time that a node has to stop: ten seconds to hand over its partitions, and the rest to write its dirty pages to a
/// slow disk. A kill would make it register as one that may have lost records. A pod whose disk hangs takes all of it.
const TERMINATION_SECONDS: i64 = 60;

/// Where the pool's configuration is mounted.
const CONFIG_PATH: &str = "/etc/ottla";
/// The directory in which Kubernetes mounts the token of a pod's ServiceAccount, and its own CA.
const ACCOUNT_PATH: &str = "/var/run/secrets/kubernetes.io/serviceaccount/";
/// The volume of the certificates.
const CERTIFICATES_VOLUME: &str = "node-certificates";
/// The environment variable with the option for formatting disks.
const QUORUM: &str = "OTTLA_QUORUM";
/// The environment variable with the file that a node keeps on its volume.
const KEEP: &str = "OTTLA_KEEP";
/// The volume of the pool's configuration.
const CONFIG_VOLUME: &str = "kafka-config";
/// The default size limit of `/tmp`, which is backed by memory.
const TMP_SIZE: &str = "5Mi";

/// A node that has not passed its startup probe by then is restarted. This is longer than recovering the largest disks
/// takes.
const STARTUP_SECONDS_MAX: i32 = 3600;

/// Renders the pod template of a pool, without its revision.
pub(super) fn template(cluster: &Cluster, pool: &Pool, settings: &Settings) -> PodTemplateSpec {
    let given = relabel::given(cluster, pool);
    let memory = relabel::memory(&given).map(|memory| (names::GIVEN.to_owned(), memory));
    let Metadata { mut labels, mut annotations } = given;
    annotations.extend(memory);
    // The operator, the StatefulSet and the Services select pods by these labels.
    labels.extend(names::labels(&cluster.name));
    labels.extend(names::keys([
        (names::POOL_NAME, pool.name.as_str()),
        (names::BROKER_ROLE, if pool.is_broker { "true" } else { "false" }),
        (names::CONTROLLER_ROLE, if pool.is_controller { "true" } else { "false" }),
    ]));
    annotations.insert(names::CONFIGURATION_HASH.to_owned(), configuration_hash(cluster, pool));
    let release = &cluster.release.wanted;
    annotations.insert(release::OF_POD.to_owned(), release.annotation());
    PodTemplateSpec {
        metadata: Some(ObjectMeta { labels: Some(labels), annotations: Some(annotations), ..ObjectMeta::default() }),
        spec: Some(spec(cluster, pool, &release.settings(settings))),
    }
}

/// Returns the fingerprint of the parts of a rendered template that take effect only in a new pod.
pub(crate) fn fingerprint(cluster: &Cluster, pool: &Pool, template: &Value, settings: &Settings) -> String {
    let spec = key_password::without_list(&template["spec"]);
    let parts = [&spec, &template["metadata"]["annotations"][names::CONFIGURATION_HASH]];
    surroundings::revision(&parts, &relabel::given(cluster, pool), &cluster.templates.service_account, settings)
}

/// Returns the data volumes of a pod.
pub(crate) fn volumes_of(pod: Pod<'_>) -> Vec<Option<i64>> {
    let mounts = container_of(pod).and_then(|container| container["volumeMounts"].as_array());
    let names = mounts
        .into_iter()
        .flatten()
        .filter_map(|mount| mount["mountPath"].as_str()?.strip_prefix(DATA_PATH)?.strip_prefix('/'));
    let id = |name: &str| match name.strip_prefix("data")? {
        "" => Some(None),
        id => id.strip_prefix('-')?.parse().ok().map(Some),
    };
    names.filter_map(id).collect()
}

fn spec(cluster: &Cluster, pool: &Pool, settings: &Settings) -> PodSpec {
    let laid = &pool.templates.pod_spec.spec;
    let mut volumes = own_volumes(cluster, pool);
    volumes.extend(laid.volumes.iter().flatten().chain(&pool.templates.templated_volumes).cloned());
    let mut spec = PodSpec {
        init_containers: Some(vec![init_container(cluster, pool, settings)]),
        containers: vec![container(cluster, pool, settings)],
        volumes: Some(volumes),
        service_account_name: Some(names::component(&cluster.name)),
        // Nodes need the token only if Kubernetes is their OAuth provider.
        automount_service_account_token: Some(reads_account(cluster, pool)),
        termination_grace_period_seconds: laid.termination_grace_period_seconds.or(Some(TERMINATION_SECONDS)),
        ..parts::pod_spec(laid, settings)
    };
    key_password::mount(cluster, pool, &mut spec);
    rack::place(cluster, pool, &mut spec);
    surroundings::adapt(spec, settings)
}

/// Returns whether a pool's configuration names a file of the pod's ServiceAccount.
fn reads_account(cluster: &Cluster, pool: &Pool) -> bool {
    pool.nodes.first().is_some_and(|node| properties::of_node(cluster, pool, node).contains(ACCOUNT_PATH))
}

fn own_volumes(cluster: &Cluster, pool: &Pool) -> Vec<PodVolume> {
    let named = |name: &str| PodVolume { name: name.to_owned(), ..PodVolume::default() };
    let tmp_size = pool.templates.pod_spec.tmp_size_limit.as_deref().unwrap_or(TMP_SIZE);
    let [plain, _, encrypted] = names::pool_secrets(&cluster.name, &pool.name);
    let mut volumes = vec![
        parts::config_volume(CONFIG_VOLUME, names::pool_config(&cluster.name, &pool.name)),
        parts::secret_volume(CERTIFICATES_VOLUME, if cluster.isolates_keys { &encrypted } else { &plain }, &[]),
        parts::tmp_volume(tmp_size),
    ];
    volumes.extend(downward_api_volume(cluster, pool));
    for volume in &pool.storage.volumes {
        // The StatefulSet controller adds the volumes for claims, named after their templates.
        if let VolumeSource::Ephemeral { size_limit } = &volume.source {
            let source = EmptyDirVolumeSource { size_limit: size_limit.clone().map(Quantity), medium: None };
            volumes.push(PodVolume { empty_dir: Some(source), ..named(&names::volume(volume.id)) });
        }
    }
    volumes
}

/// Returns the downward API volume through which a scheduled pod learns its rack and its machine's address.
fn downward_api_volume(cluster: &Cluster, pool: &Pool) -> Option<PodVolume> {
    let files: Vec<_> = rack::file(cluster, pool).into_iter().chain(host::files(cluster, pool)).collect();
    (!files.is_empty()).then(|| parts::pod_volume(files))
}

fn container(cluster: &Cluster, pool: &Pool, settings: &Settings) -> Container {
    let mut ports = vec![container_port(names::METRICS_PORT_NAME, names::METRICS_PORT)];
    if pool.is_controller {
        ports.push(container_port("tcp-ctrlplane", names::CONTROL_PLANE_PORT));
    }
    if pool.is_broker {
        ports.push(container_port("tcp-replication", names::REPLICATION_PORT));
        let of_listener =
            |listener: &Listener| container_port(&names::listener_port(&listener.name, listener.port), listener.port);
        ports.extend(cluster.listeners.open.iter().map(of_listener));
    }
    let mut common = common(cluster, pool, &pool.templates.container, settings);
    // Formatting needs no certificates.
    let mounts = common.volume_mounts.get_or_insert_default();
    mounts.insert(1, mount(CERTIFICATES_VOLUME, CERTIFICATES_PATH, true));
    mounts.extend(downward_api_volume(cluster, pool).map(|volume| mount(&volume.name, rack::POD_PATH, true)));
    common.env.get_or_insert_default().extend(host::variable(cluster, pool));
    if record::is_kept(cluster, pool) {
        let value = Some(format!("{CERTIFICATES_PATH}/{}", record::ENTRY));
        common.env.get_or_insert_default().push(EnvVar { name: KEEP.to_owned(), value, value_from: None });
    }
    let metrics = format!("0.0.0.0:{}", names::METRICS_PORT);
    let mut arguments = vec!["--config".to_owned(), config_file(pool), "--metrics".to_owned(), metrics];
    arguments.extend(rack::options(cluster, pool));
    arguments.extend(host::options(cluster, pool));
    Container {
        name: names::CONTAINER.to_owned(),
        args: Some(arguments),
        ports: Some(ports),
        resources: pool.resources.clone(),
        startup_probe: Some(startup_probe()),
        liveness_probe: Some(probe("/healthz", &cluster.probes.liveness)),
        readiness_probe: Some(probe("/readyz", &cluster.probes.readiness)),
        ..common
    }
}

fn init_container(cluster: &Cluster, pool: &Pool, settings: &Settings) -> Container {
    let arguments = [
        "format".to_owned(),
        "--config".to_owned(),
        config_file(pool),
        CLUSTER_ID_OPTION.to_owned(),
        cluster.cluster_id.to_string(),
        format!("$({QUORUM})"),
        "--ignore-formatted".to_owned(),
    ];
    // Formatting resolves every placeholder of the configuration, so it needs the same variables and files as the node.
    let (own, node) = (&pool.templates.init_container, &pool.templates.container);
    let mut template = own.clone();
    if cluster.config.contains_key(names::PROVIDERS) {
        let variables = node.environment.iter().filter(|one| own.environment.iter().all(|it| it.name != one.name));
        template.environment.extend(variables.cloned());
        let mounts =
            node.volume_mounts.iter().filter(|one| own.volume_mounts.iter().all(|it| it.mount_path != one.mount_path));
        template.volume_mounts.extend(mounts.cloned());
    }
    let mut container = common(cluster, pool, &template, settings);
    if cluster.has_token_key_file() {
        container.volume_mounts.get_or_insert_default().insert(1, mount(CERTIFICATES_VOLUME, CERTIFICATES_PATH, true));
    }
    // Read at each container start rather than stored in the pod, because only the first pod may found the cluster.
    let quorum = EnvVarSource {
        config_map_key_ref: Some(ConfigMapKeySelector {
            name: names::pool_config(&cluster.name, &pool.name),
            key: names::QUORUM_KEY.to_owned(),
            optional: None,
        }),
        ..EnvVarSource::default()
    };
    let quorum = EnvVar { name: QUORUM.to_owned(), value: None, value_from: Some(quorum) };
    container.env.get_or_insert_default().insert(1, quorum);
    Container {
        name: names::INIT_CONTAINER.to_owned(),
        args: Some(arguments.to_vec()),
        // The same as for the node: a namespace whose quota requires limits rejects containers without them.
        resources: pool.resources.clone(),
        ..container
    }
}

/// Returns the path of a pod's configuration file, with a placeholder for the pod's name.
fn config_file(pool: &Pool) -> String {
    format!("{CONFIG_PATH}/{}", names::pod_config("$(POD_NAME)", &pool.storage.ids()))
}

/// Returns the ConfigMap entry that a running pod reads.
pub(super) fn config_of(pod: Pod<'_>, name: &str) -> Option<String> {
    let arguments = container_of(pod)?["args"].as_array()?;
    let place = arguments.iter().position(|argument| argument == "--config")?;
    let file = arguments.get(place + 1)?.as_str()?.strip_prefix(CONFIG_PATH)?.strip_prefix('/')?;
    Some(file.replace("$(POD_NAME)", name))
}

/// Returns the broker container. Webhooks may have added others.
fn container_of(pod: Pod<'_>) -> Option<&Value> {
    pod.body()["spec"]["containers"].as_array()?.iter().find(|container| container["name"] == names::CONTAINER)
}

/// Returns the settings that both containers share.
fn common(cluster: &Cluster, pool: &Pool, template: &ContainerTemplate, settings: &Settings) -> Container {
    let mut environment = vec![parts::pod_variable("POD_NAME", "metadata.name")];
    // Users cannot override the variables that the pod needs to find its configuration.
    let is_own = |name: &str| ["POD_NAME", QUORUM, KEEP].contains(&name);
    environment.extend(template.environment.iter().filter(|variable| !is_own(&variable.name)).cloned());
    let mut mounts = vec![mount(CONFIG_VOLUME, CONFIG_PATH, true), mount(TMP_VOLUME, "/tmp", false)];
    mounts.extend(
        pool.storage.volumes.iter().map(|volume| {
            mount(&names::volume(volume.id), &format!("{DATA_PATH}/{}", names::volume(volume.id)), false)
        }),
    );
    mounts.extend(template.volume_mounts.clone());
    Container {
        image: Some(cluster.image.clone()),
        image_pull_policy: settings.image_pull_policy.clone(),
        env: Some(environment),
        volume_mounts: Some(mounts),
        security_context: template.security_context.clone().or_else(|| Some(container_security())),
        ..Container::default()
    }
}

/// Returns the startup probe. After a machine crash, a node recovers its logs before it serves, which can take minutes.
/// The startup probe suspends the liveness probe during that time. It runs every second, so it does not delay a fast
/// start.
fn startup_probe() -> Probe {
    let laid = Probe { period_seconds: Some(1), failure_threshold: Some(STARTUP_SECONDS_MAX), ..Probe::default() };
    Probe { success_threshold: None, ..probe("/healthz", &laid) }
}

/// Returns a probe. The user's values override the defaults, which suit a node that starts within a second.
fn probe(path: &str, laid: &Probe) -> Probe {
    parts::probe(laid, names::METRICS_PORT_NAME, path, 5, if path == "/readyz" { 1 } else { 10 })
}

/// Returns the fingerprint of the settings that a pool's nodes read only at startup.
pub(crate) fn configuration_hash(cluster: &Cluster, pool: &Pool) -> String {
    fingerprint::of_text(&properties::of_any_node(cluster, pool))
}

/// Returns the cluster id with which a pod formats its volumes.
pub(crate) fn cluster_id_of(pod: Pod<'_>) -> Option<Uuid> {
    let containers = pod.body()["spec"]["initContainers"].as_array()?;
    let arguments = containers.iter().find(|one| one["name"] == names::INIT_CONTAINER)?["args"].as_array()?;
    arguments.iter().skip_while(|argument| *argument != CLUSTER_ID_OPTION).nth(1)?.as_str()?.parse().ok()
}
