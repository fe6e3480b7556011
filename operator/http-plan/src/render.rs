//! Renders the objects of a bridge or a registry and, without Kubernetes, its processes. Those of a bridge have Strimzi's
//! names, labels and ports.
//!
//! The result is complete: any other object of the resource is pruned, except for the KafkaUser of `cluster`.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::ByteString;
use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec, DeploymentStrategy, RollingUpdateDeployment};
use k8s_openapi::api::core::v1::{
    Container, Lifecycle, LifecycleHandler, Service, ServicePort, ServiceSpec, SleepAction,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_connect_plan::credentials::LOCAL_DIRECTORY;
use ottla_connect_plan::model::Runtime;
use ottla_connect_plan::workload::{Extras, Health};
use ottla_connect_plan::{WantedWorker, names};
use ottla_model::names::{self as shared, Keys};
use ottla_model::{Object, ObjectKind};
use ottla_plan::model::Metadata;
use ottla_plan::platform::{Machine, Platform, Socket};
use ottla_plan::{Settings, World, parts, scrapers, surroundings};
use serde_json::{Value, json};

use crate::configuration::{self, Configuration, POD_IP, PROPERTIES_FILE};
use crate::model::{MANAGEMENT_PORT_NAME, Servers};
use crate::slot::Slot;

const HEALTH: Health = Health { port: MANAGEMENT_PORT_NAME, liveness: "/healthy", readiness: "/ready" };
/// How long a deleted pod goes on accepting connections, because Services and proxies learn of its end only afterwards.
/// With the 25 s that a bridge may need to stop, it fits the default grace period.
const DRAIN_SECONDS: i64 = 3;
/// Kubernetes' default for the time in which a Deployment must make progress.
const PROGRESS_SECONDS: i32 = 600;

/// Renders the pod template, with the fingerprints by which outdated pods are recognized.
pub(crate) fn pod_template(servers: &Servers, configuration: &Configuration, slot: Slot, settings: &Settings) -> Value {
    let base = servers.container(servers.image.as_ref().unwrap_or(&settings.http_image), HEALTH, settings);
    let mut variables = Vec::from_iter((!servers.is_bridge()).then(|| parts::pod_variable(POD_IP, "status.podIP")));
    let is_free = |name: &str| servers.is_bridge() || name != POD_IP;
    variables
        .extend(servers.templates.container.environment.iter().filter(|variable| is_free(&variable.name)).cloned());
    let file = format!("{}/{PROPERTIES_FILE}", names::CONFIG_PATH);
    let container = Container {
        command: Some(vec![format!("/ottla-{}", program(servers)), "--config-file".to_owned(), file]),
        env: Some(variables).filter(|variables| !variables.is_empty()),
        ports: Some(ports(servers).map(|(name, port)| parts::container_port(name, port)).into()),
        lifecycle: drain(servers),
        ..base
    };
    let mut spec = json!(servers.pod_spec(container, Extras::default(), settings));
    slot.mount(servers.names(), &mut spec);
    let given = servers.given_metadata();
    let parts = [&spec, &json!(configuration.fingerprint), &json!(given)];
    let revision = surroundings::revision(&parts, &Metadata::default(), &servers.templates.service_account, settings);
    let Metadata { mut labels, mut annotations } = given;
    labels.extend(servers.names().labels());
    annotations.extend(shared::keys([
        (shared::CONFIGURATION_HASH, &configuration.fingerprint),
        (shared::REVISION, &revision),
    ]));
    let storage = servers.role.storage.iter();
    annotations.extend(storage.map(|(topic, group)| (names::WORKER_GROUP.to_owned(), format!("{group} {topic}"))));
    json!({"metadata": {"labels": labels, "annotations": annotations}, "spec": spec})
}

/// Renders all objects, in the order in which they are applied. The Deployment gets `started` replicas.
pub(crate) fn objects(
    servers: &Servers,
    configuration: &Configuration,
    template: &Value,
    started: i32,
    world: &World,
    settings: &Settings,
) -> Vec<Object> {
    let inputs = servers.pod_inputs(&configuration.files, &Keys::new(), &configuration.credentials);
    let mut objects = Slot::of_pod(servers.names(), template).fill(servers.names(), inputs, world);
    objects.push(api_service(servers));
    objects.extend(servers.is_bridge().then(|| peers_service(servers)));
    objects.extend(policy(servers, settings));
    objects.extend(settings.disruption_budgets.then(|| servers.disruption_budget()));
    objects.push(deployment(servers, template, started, settings));
    objects.iter_mut().for_each(parts::mark);
    objects
}

/// Returns the ports of the servers that the machine has not assigned yet.
pub(crate) fn missing_ports(servers: &Servers, machine: &Machine) -> BTreeSet<Socket> {
    let of_server = |ordinal| ports(servers).map(|(_, port)| Socket { pod: servers.names().pod(ordinal), port });
    (0..servers.replicas).flat_map(of_server).filter(|socket| !machine.ports.contains_key(socket)).collect()
}

/// Returns the first `started` servers as local processes, or `None` on Kubernetes.
pub(crate) fn processes(
    servers: &Servers,
    configuration: &Configuration,
    template: &Value,
    started: i32,
    platform: &Platform,
) -> Option<Vec<WantedWorker>> {
    let machine = platform.machine()?;
    let process = |ordinal| {
        let pod = servers.names().pod(ordinal);
        let folder = format!("{}/workers/{pod}", machine.folder);
        let addresses = configuration::addresses(servers, ordinal, machine.host, platform);
        let mut texts = configuration.files.clone();
        texts.insert(
            PROPERTIES_FILE.to_owned(),
            configuration::properties_file(servers, &configuration.properties, addresses),
        );
        let mut files: BTreeMap<_, _> =
            texts.into_iter().map(|(name, text)| (name, ByteString(text.into_bytes()))).collect();
        for (name, content) in &configuration.credentials {
            files.insert(format!("{LOCAL_DIRECTORY}/{name}"), ByteString(content.clone()));
        }
        let mut document = template.clone();
        document["metadata"]["name"] = json!(pod);
        WantedWorker {
            pod,
            kind: servers.kind.name().to_owned(),
            resource: servers.name.clone(),
            stateful_set: servers.names().component(),
            runtime: Runtime::Native,
            files,
            arguments: vec![
                program(servers).to_owned(),
                "--config-file".to_owned(),
                format!("{folder}/{PROPERTIES_FILE}"),
            ],
            folder,
            environment: configuration.variables.clone(),
            address: addresses[1].to_string(),
            metrics: Some(addresses[1].to_string()),
            plugins: json!([]),
            plugins_folder: String::new(),
            document,
        }
    };
    Some((0..started).map(process).collect())
}

/// Returns the hook that delays the signal to stop. It takes at most a tenth of the user's grace period.
fn drain(servers: &Servers) -> Option<Lifecycle> {
    let grace = servers.templates.pod_spec.spec.termination_grace_period_seconds;
    let seconds = grace.map_or(DRAIN_SECONDS, |grace| DRAIN_SECONDS.min(grace / 10));
    let hook = LifecycleHandler { sleep: Some(SleepAction { seconds }), ..LifecycleHandler::default() };
    (0 < seconds).then(|| Lifecycle { pre_stop: Some(hook), ..Lifecycle::default() })
}

/// Returns the subcommand of `ottla` that runs a server. In the image, the program has it as a suffix.
fn program(servers: &Servers) -> &'static str {
    if servers.is_bridge() { "bridge" } else { "registry" }
}

/// Returns the ports of the API and for management, with their names.
fn ports(servers: &Servers) -> [(&'static str, u16); 2] {
    [(names::REST_PORT_NAME, servers.role.port), (MANAGEMENT_PORT_NAME, servers.management_port())]
}

/// Returns a port of a Service. It targets the pods' port by name, so that old pods serve while the number changes.
fn service_port((name, port): (&str, u16)) -> ServicePort {
    ServicePort { target_port: Some(IntOrString::String(name.to_owned())), ..parts::service_port(name, port) }
}

fn api_service(servers: &Servers) -> Object {
    let (role, mut template) = (&servers.role, servers.templates.api_service.clone());
    let [api, management] = ports(servers);
    let mut ports = vec![service_port(api)];
    if servers.is_bridge() {
        let login = role.properties.get("bridge.http.authentication").map_or("none", String::as_str);
        let mut discovered =
            vec![json!({"port": api.1, "tls": role.https.is_some(), "auth": login, "protocol": servers.scheme()})];
        // Metrics name topics and clients, and the management port has no login.
        if !role.has_login {
            ports.push(service_port(management));
            discovered.push(json!({"port": management.1, "tls": false, "auth": "none", "protocol": "http"}));
        }
        template.metadata.labels.insert(shared::DISCOVERY.to_owned(), "true".to_owned());
        template.metadata.annotations.insert(shared::DISCOVERY.to_owned(), json!(discovered).to_string());
    }
    let spec = ServiceSpec {
        selector: Some(servers.names().selector()),
        ports: Some(ports),
        ..parts::service_spec(&template)
    };
    let metadata = servers.metadata(&servers.service(), &template.metadata);
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

fn peers_service(servers: &Servers) -> Object {
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        // A server that is not ready still has its consumers.
        publish_not_ready_addresses: Some(true),
        selector: Some(servers.names().selector()),
        ports: Some(vec![service_port(ports(servers)[0])]),
        ..ServiceSpec::default()
    };
    let metadata = servers.metadata(&servers.peers_service(), &Metadata::default());
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

/// Renders the NetworkPolicy. The API also admits the other servers, the operator and the console; the management
/// port admits [`scrapers`]. The ports are numbers, because some networks take a named port for all ports.
///
/// Policies add up, so none is rendered that would keep nobody from anything.
fn policy(servers: &Servers, settings: &Settings) -> Option<Object> {
    let scrapers = scrapers::peers(&servers.namespace, servers.role.publishes_metrics, settings);
    // An API that is open to all shows more than the metrics do.
    let is_needed = servers.role.peers.is_some() || (servers.role.has_login && scrapers.is_some());
    if !is_needed || !settings.network_policies {
        return None;
    }
    let mut callers = servers.role.peers.clone();
    if let Some(callers) = &mut callers {
        callers.extend([parts::peer(servers.names().selector(), None), parts::operator_peer(settings)]);
        callers.extend(parts::console_peer(settings).filter(|_| !servers.is_bridge()));
    }
    let rule = |((_, number), from)| parts::ingress_rule(number, from);
    let ingress = ports(servers).into_iter().zip([callers, scrapers]).map(rule).collect();
    let metadata = servers.metadata(&servers.names().component(), &Metadata::default());
    Some(parts::network_policy(metadata, servers.names().selector(), ingress))
}

fn deployment(servers: &Servers, template: &Value, started: i32, settings: &Settings) -> Object {
    // An old server stops only once a new one is ready, so a bad change takes nothing down.
    let rolling =
        RollingUpdateDeployment { max_surge: Some(IntOrString::Int(1)), max_unavailable: Some(IntOrString::Int(0)) };
    let (kind, rolling_update) =
        if servers.templates.recreates { ("Recreate", None) } else { ("RollingUpdate", Some(rolling)) };
    // A load balancer must have found the new server before an old one stops.
    let settling_seconds = i32::try_from(settings.settling_ms / 1000).ok().filter(|seconds| 0 < *seconds);
    let spec = DeploymentSpec {
        replicas: Some(started),
        selector: parts::selector(servers.names().selector()),
        strategy: Some(DeploymentStrategy { type_: Some(kind.to_owned()), rolling_update }),
        min_ready_seconds: settling_seconds,
        // It must be the longer of the two.
        progress_deadline_seconds: settling_seconds.map(|seconds| seconds + PROGRESS_SECONDS),
        ..DeploymentSpec::default()
    };
    let metadata = servers.metadata(&servers.names().component(), &servers.templates.stateful_set);
    let mut object = Object::new(ObjectKind::Deployment, &Deployment { metadata, spec: Some(spec), status: None });
    object.body["spec"]["template"] = template.clone();
    object
}
