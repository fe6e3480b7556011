//! Turns a resource of any kind and API version into the [model](crate::model) and a list of findings.
//!
//! As in `ottla-plan`, the schema is checked first, and fields that no rule has read become warnings with their paths.
//! Older shapes are converted while they are read; the user's resource is never rewritten.
//!
//! Each kind first yields a `Role`: what its workers connect to and what they run. The role decides the runtime and
//! the conflicts with other resources. The remaining sections are the same for all kinds.

mod aliases;
mod conflict;
mod connect;
pub mod connection;
mod connector;
mod mirror;
mod mirror_connectors;
mod mirror_maker;
mod oauth;
mod plugins;
pub mod process;
mod runtime;
pub mod settings;
mod storage_topics;
pub mod templates;
pub mod unread;

use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::is_true;
use ottla_plan::Settings;
use ottla_plan::model::Probes;
use ottla_plan::platform::Platform;
use ottla_plan::rules::resources::WAIT_FOR_DEFERRED;
use ottla_plan::validate::{self as shared, annotations, rack, template};

pub(crate) use conflict::shares_storage;
pub use conflict::{Address, precedes};
pub use connector::connector;
pub use runtime::RUNTIME;

use crate::applied::{Applied, Storage};
use crate::callers::Callers;
use crate::model::{Connection, Connector, JvmOptions, Properties, Runtime, Source, StorageTopics, Workers};
use crate::names::Names;
use crate::rest_tls;
use crate::workload::Workload;

/// The annotation with which a KafkaConnect asks the operator to manage its connectors.
pub const USE_CONNECTOR_RESOURCES: &str = "strimzi.io/use-connector-resources";

/// The subject of all findings about a resource that runs clients.
pub const WORKERS: &Subject = &Subject::Workers;

/// The number of workers if the resource gives none, as in Strimzi.
const REPLICAS: i32 = 3;
/// Every pass builds the name of each pod, so one resource with an absurd number could exhaust the operator's memory.
const REPLICAS_MAX: i32 = 1000;
/// The longest name of a StatefulSet. Kubernetes appends 11 characters to it in a label value, which may have 63.
const COMPONENT_LENGTH_MAX: usize = 52;

/// What the workers of a resource connect to and what they run.
struct Role {
    replicas: i32,
    connection: Connection,
    group_id: String,
    topics: StorageTopics,
    config: Properties,
    sources: Vec<Source>,
    connectors: Vec<Connector>,
}

/// Validates a resource that runs workers. Returns no model if the resource is refused.
///
/// `others` are the resources with which it could conflict: those of all [`Kind::WORKERS`] in all namespaces. They may
/// include the resource itself.
pub fn workers(
    resource: &WorkerResource,
    others: &[&WorkerResource],
    platform: &Platform,
    settings: &Settings,
) -> (Option<Workers>, Findings) {
    let mut findings = Findings::default();
    shared::check_spec(&resource.spec, resource.kind, WORKERS, &mut findings);
    check_name(resource, &mut findings);
    if !findings.refusals.is_empty() {
        return (None, findings);
    }
    let document = Document::new("spec", &resource.spec);
    let spec = document.place();
    let Some(mut role) = role(resource, &spec, &mut findings) else { return (None, findings) };
    aliases::check(resource, &role, &mut findings);
    storage_topics::exclude(resource, &mut role, others, &mut findings);
    conflict::check(resource, &role, others, &mut findings);
    let has_pods = platform.machine().is_none();
    if !has_pods {
        annotations::warn_of_resizing(resource.annotation(annotations::IN_PLACE_RESIZING), WORKERS, &mut findings);
    }
    let workers = read(resource, role, &spec, has_pods, settings, &mut findings);
    if !findings.refusals.is_empty() {
        return (None, findings);
    }
    unread::report(&document, &workers, has_pods, &mut findings);
    (Some(workers), findings)
}

/// Returns the connectors of a mirror whose spec cannot be applied. They have the recorded settings, if any, and the
/// state and the options that can be read from the spec.
pub(crate) fn held_connectors(resource: &WorkerResource) -> Vec<Connector> {
    let mut held = Applied::of(&resource.status).connectors();
    for wanted in unchecked_role(resource).map(|role| role.connectors).unwrap_or_default() {
        match held.iter_mut().find(|known| known.name == wanted.name) {
            Some(known) => *known = Connector { config: std::mem::take(&mut known.config), ..wanted },
            None => held.push(Connector { config: Properties::new(), ..wanted }),
        }
    }
    held
}

impl Role {
    fn storage(&self) -> Storage {
        let (bootstrap_servers, group_id) = (self.connection.bootstrap_servers.clone(), self.group_id.clone());
        Storage { bootstrap_servers, group_id, topics: self.topics.all().map(str::to_owned).into() }
    }
}

/// Reads a role despite the errors in its spec, which the resource reports elsewhere.
fn unchecked_role(resource: &WorkerResource) -> Option<Role> {
    let document = Document::new("spec", &resource.spec);
    role(resource, &document.place(), &mut Findings::default())
}

/// Reads the fields that differ between kinds. Returns `None`, after a refusal, if the workers' own cluster is unknown.
fn role(resource: &WorkerResource, spec: &Place<'_>, findings: &mut Findings) -> Option<Role> {
    let replicas = replicas(&spec.field("replicas"), REPLICAS, findings);
    match resource.kind {
        Kind::KafkaMirrorMaker2 => mirror::read(spec, replicas, findings),
        Kind::KafkaMirrorMaker => Some(mirror_maker::read(resource, spec, replicas, findings)),
        _ => Some(connect::read(resource, spec, replicas, findings)),
    }
}

/// Reads the sections that all kinds share. Those that need pods stay unread on a machine, and are reported.
fn read(
    resource: &WorkerResource,
    mut role: Role,
    spec: &Place<'_>,
    has_pods: bool,
    settings: &Settings,
    findings: &mut Findings,
) -> Workers {
    let kind = resource.kind;
    let image = has_pods.then(|| process::image(kind, spec, findings)).flatten();
    let has_tracing = process::tracing(&spec.field("tracing"), findings);
    let metrics = process::metrics(spec, findings);
    let rack = (has_pods && kind != Kind::KafkaMirrorMaker)
        .then(|| rack::read(&spec.field("rack"), WORKERS, findings))
        .flatten();
    let jmx = (has_pods && kind != Kind::KafkaMirrorMaker).then(|| process::jmx(&spec.field("jmxOptions"))).flatten();
    let rest_tls_secret = rest_tls::read(resource, has_pods, findings);
    let needs = runtime::Needs {
        has_image: image.is_some(),
        has_tracing,
        has_jmx: jmx.is_some(),
        has_rest_tls: rest_tls_secret.is_some(),
    };
    let (runtime, runtime_reason) = runtime::decide(resource, &role, &needs, findings);
    let is_java = runtime == Runtime::Java;
    if is_java {
        mirror_connectors::adapt_to_java(&mut role.connectors);
    } else {
        runtime::remove_unknown(&mut role, findings);
    }
    if kind == Kind::KafkaMirrorMaker && is_java {
        mirror_maker::warn_of_java(spec, &runtime_reason, findings);
    }
    let reporter = metrics.as_ref().filter(|_| is_java);
    mirror_connectors::add_instruments(&mut role.connectors, rack.is_some(), has_tracing, reporter);
    let (mounted_plugins, build) = plugins::read(kind, spec, has_pods, findings);
    let (external_environment, external_volumes) = process::external(kind, spec, findings);
    let templates = templates::read(kind, spec, has_pods, jmx, rack.as_ref(), findings);
    let manages_connectors = kind.is_mirror() || uses_connector_resources(resource, findings);
    let common = workload(resource, spec, has_pods, settings, findings);
    Workers {
        workload: Workload { replicas: role.replicas, rack, templates, ..common },
        runtime,
        runtime_reason,
        image,
        connection: role.connection,
        group_id: role.group_id,
        topics: role.topics,
        config: role.config,
        manages_connectors,
        sources: role.sources,
        connectors: role.connectors,
        mounted_plugins,
        build,
        resizes_in_place: has_pods && is_true(resource.annotation(annotations::IN_PLACE_RESIZING)),
        waits_for_room: is_true(resource.annotation(WAIT_FOR_DEFERRED)),
        jvm: if is_java { process::jvm(&spec.field("jvmOptions"), findings) } else { JvmOptions::default() },
        jmx,
        rest_tls_secret,
        logging: process::logging(&spec.field("logging"), findings),
        metrics,
        has_tracing,
        external_environment,
        external_volumes,
    }
}

/// Reads the parts of a workload that all kinds read alike. The caller sets the replicas, the rack and the templates.
pub fn workload(
    resource: &WorkerResource,
    spec: &Place<'_>,
    has_pods: bool,
    settings: &Settings,
    findings: &mut Findings,
) -> Workload {
    Workload {
        kind: resource.kind,
        name: resource.name().to_owned(),
        namespace: resource.namespace().to_owned(),
        owner: shared::owner(&resource.metadata, resource.kind),
        inherited_labels: shared::inherited(&resource.metadata, settings),
        resources: has_pods.then(|| template::resources(&spec.field("resources").enter(), WORKERS, findings)).flatten(),
        probes: if has_pods { template::probes(spec, WORKERS, findings) } else { Probes::default() },
        down_max: if has_pods { template::nodes_down_max(&spec.field("template")) } else { 1 },
        callers: Callers::read(resource, has_pods, settings, findings),
        replicas: 0,
        rack: None,
        templates: Default::default(),
    }
}

/// Refuses a name from which those of Services and pods cannot be derived.
pub fn check_name(resource: &WorkerResource, findings: &mut Findings) {
    let name = resource.name();
    let suffix_length = Names { kind: resource.kind, resource: "" }.component().len();
    let length_max = COMPONENT_LENGTH_MAX - suffix_length;
    let is_label = ottla_model::names::is_valid(name)
        && !name.contains('.')
        && name.starts_with(|letter: char| letter.is_ascii_lowercase());
    if !is_label || length_max < name.len() {
        let rule = format!(
            "must start with a letter and have at most {length_max} lowercase letters, digits and hyphens, because the \
             names of Services and pods are derived from it (got {name:?})"
        );
        findings.refuse(WORKERS, &shared::field(&["metadata", "name"]), rule);
    }
}

/// Reads the number of pods.
pub fn replicas(place: &Place<'_>, default: i32, findings: &mut Findings) -> i32 {
    let Some(number) = place.whole() else { return default };
    i32::try_from(number).ok().filter(|number| *number <= REPLICAS_MAX).unwrap_or_else(|| {
        findings.refuse(WORKERS, place.path(), format!("must be at most {REPLICAS_MAX} (got {number})"));
        REPLICAS_MAX
    })
}

fn uses_connector_resources(resource: &WorkerResource, findings: &mut Findings) -> bool {
    match resource.annotation(USE_CONNECTOR_RESOURCES) {
        Some(text) if text.eq_ignore_ascii_case("true") => true,
        Some(text) if !text.eq_ignore_ascii_case("false") => {
            let message = format!(
                "the annotation {USE_CONNECTOR_RESOURCES} must be \"true\" or \"false\" (got {text:?}); KafkaConnector \
                 resources are not used"
            );
            findings.warn(WORKERS, Reason::InvalidAnnotation, message);
            false
        }
        _ => false,
    }
}

/// Takes a string that the other fields make necessary, and refuses the resource if it is absent or blank.
fn required(place: &Place<'_>, why: &str, subject: &Subject, findings: &mut Findings) -> String {
    let text = place.text().unwrap_or_default();
    if text.trim().is_empty() {
        findings.refuse(subject, place.path(), format!("is missing: {why}"));
    }
    text.to_owned()
}

/// Takes an optional string.
fn optional(place: &Place<'_>) -> Option<String> {
    place.text().map(str::to_owned)
}

/// Reads the name of an object of this kind.
fn object_name(place: &Place<'_>, kind: &str, subject: &Subject, findings: &mut Findings) -> String {
    let name = optional(place).unwrap_or_default();
    if !ottla_model::names::is_valid(&name) {
        findings.refuse(
            subject,
            place.path(),
            format!("must be the name of a {kind} in this namespace (got {name:?})"),
        );
    }
    name
}
