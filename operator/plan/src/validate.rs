//! Turns the user's resources into a validated `Spec` and a list of findings.
//!
//! The schema is checked first, so the later rules find each field absent or of the right type. After a refusal nothing
//! is written, and a running cluster is left as it is. Fields that no rule has read become warnings with their paths,
//! so nothing is silently ignored.
//!
//! The public items read the sections that other kinds have too.

pub mod annotations;
pub(crate) mod authority;
mod authorization;
mod config;
mod configured;
mod cruise_control;
mod entity_variables;
mod exporter;
mod ids;
mod listeners;
mod machine;
mod memory;
mod nodes;
mod providers;
pub mod rack;
pub(crate) mod scale_down;
mod services;
mod storage;
pub mod template;
pub mod tiered;
pub(crate) mod trash;
pub mod unread;
mod upkeep;
mod users;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use ottla_crds::kafka::{Entities, KafkaStatus};
use ottla_crds::raw::{Kafka, KafkaNodePool, RawResource};
use ottla_crds::{Fault, Kind, Part, Path, Problem};
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::fingerprint;
use ottla_model::names::{self, Keys};
use ottla_model::view::Claim;
use ottla_vocabulary::Uuid;
use serde_json::{Value, json};

pub(crate) use config::{is_forbidden, judge};
pub use ids::made as pods_made;
pub(crate) use ids::{configured as configured_pods, started as started_nodes};
pub(crate) use listeners::declared as declared_listeners;
pub use listeners::{port_template, read_peer};
pub(crate) use nodes::{has_role, pools_of, present_roles, replicas_of};
pub(crate) use template::metadata;
pub(crate) use users::read as users;

use crate::accepted;
use crate::image::Image;
use crate::model::{Draft, Listener, Spec, TopicController};
use crate::release::{self, Release};
use crate::rules::{Pass, founding, metadata_version, ownership};
use crate::settings::{Settings, WATCHED_NAMESPACES};
use crate::tenancy::{self, Tenants};
use crate::world::World;

/// The default reconciliation interval for topics and users, as in Strimzi.
const INTERVAL_MS: i64 = 120_000;
/// The Kafka release whose protocol our brokers implement. `spec.kafka.version` may name it without a warning.
pub const KAFKA_VERSION: &str = "4.4.0";
/// The metadata version that clusters are created with.
pub(crate) const METADATA_VERSION: &str = "4.4";

/// Validates a Kafka resource and its pools against each other and against the world.
///
/// A spec may be returned despite refusals, so that later checks can report further errors. It must not be acted on
/// then.
pub(crate) fn validate(pass: &Pass<'_>) -> (Option<Spec>, Findings) {
    let Pass { kafka, pools, world, settings, .. } = *pass;
    let mut findings = Findings::default();
    check_schema(kafka, Kind::Kafka, &Subject::Kafka, &mut findings);
    for pool in pools {
        check_schema(pool, Kind::KafkaNodePool, &Subject::Pool(pool.name().to_owned()), &mut findings);
    }
    if !findings.refusals.is_empty() {
        return (None, findings);
    }
    let document = Document::new("spec", kafka.spec.json());
    let mut spec = read(pass, &document.place(), &mut findings);
    // If reading ended early, unread fields mean nothing.
    if let Some(spec) = &mut spec {
        crate::adoption::keep_user(&mut spec.draft.pools, world, settings);
        providers::declare(&mut spec.draft, &mut findings);
        trash::adjust_default(pass, spec);
        crate::rules::copies::complete(pass, spec, &mut findings);
        spec.console = crate::rules::console::read(kafka, spec, settings, &mut findings);
        tenancy::inspect(kafka, &document.place(), settings, &mut findings);
        annotations::warn(kafka, world, &mut findings);
        unread::report(&document, &Subject::Kafka, &mut findings);
        if !settings.network_policies {
            listeners::warn_of_ignored_peers(&spec.draft.listeners, &mut findings);
        }
        if world.platform.machine().is_some() {
            machine::warn(kafka, pools, &mut findings);
        } else {
            memory::warn(spec, pools, &mut findings);
        }
    }
    (spec, findings)
}

/// Returns the number of listeners that a resource declares, whether or not they can be opened.
pub(crate) fn listener_count(kafka: &Kafka) -> usize {
    let document = Document::new("spec", kafka.spec.json());
    listeners::declared(&document.place().field("kafka").field("listeners"), &mut Findings::default()).len()
}

/// Reports where a resource violates its schema.
pub(crate) fn check_schema<K: ottla_crds::Marker>(
    resource: &RawResource<K>,
    kind: Kind,
    subject: &Subject,
    findings: &mut Findings,
) {
    check_spec(resource.spec.json(), kind, subject, findings);
}

/// Reports where a spec violates the schema of its kind.
pub fn check_spec(spec: &Value, kind: Kind, subject: &Subject, findings: &mut Findings) {
    let spec = if spec.is_null() { Value::Object(serde_json::Map::new()) } else { spec.clone() };
    let problems = kind.schema().check(&json!({ "spec": spec }));
    for Problem { path, fault } in problems {
        match fault {
            Fault::Unknown { nearest } => {
                let nearest = nearest.as_deref();
                let meant = nearest.map(|name| format!(": did you mean {name}?")).unwrap_or_default();
                let unknown = format!("{path} is not a field of {}", kind.name());
                match is_about_access(kind, &path, nearest) {
                    true => {
                        let message = format!("{unknown}, and may be meant to restrict access{meant}");
                        findings.refuse_as(subject, Reason::InvalidResource, message);
                    }
                    false => findings.warn(subject, Reason::UnknownFields, unknown + &meant),
                }
            }
            Fault::Missing => findings.refuse(subject, &path, "is missing"),
            Fault::Wrong { expected, found } => {
                findings.refuse(subject, &path, format!("must be {expected}, and is {found}"));
            }
        }
    }
}

/// Returns whether an unknown field may have been meant to restrict access, so that ignoring it could leave the cluster
/// open. This includes everything under a listener, which the API server does not validate.
fn is_about_access(kind: Kind, path: &Path, nearest: Option<&str>) -> bool {
    let part = field(&["spec", "kafka"]);
    match kind {
        Kind::Kafka => {
            // These variables name the users that the operator must not remove.
            let container = field(&["spec", "entityOperator", "template", "userOperatorContainer"]);
            let is_of_variables = container.contains(path) && matches!(nearest, Some("env" | "name" | "value"));
            is_of_variables
                || field(&["spec", "tenants"]).contains(path)
                || part.field("listeners").contains(path)
                || (part.contains(path) && nearest == Some("authorization"))
        }
        // Without its type and its host, an ACL allows access from everywhere.
        Kind::KafkaUser => field(&["spec", "authorization", "acls"]).contains(path),
        Kind::SchemaRegistry => field(&["spec", "http"]).contains(path),
        _ => false,
    }
}

fn read(pass: &Pass<'_>, spec: &Place<'_>, findings: &mut Findings) -> Option<Spec> {
    let Pass { kafka, pools, world, settings, .. } = *pass;
    let (name, part) = (kafka.name().to_owned(), kafka_part(spec, findings)?);
    let template = part.field("template").enter();
    nodes::check(kafka, pools, &part, findings).then_some(())?;
    let broker_count = nodes::broker_count(&part, pools);
    let (asked_for, record) = (fingerprint_of_specs(kafka, pools), accepted::record(kafka, pools));
    let mut pools = nodes::read(pass, &part, findings);
    let founding = founding::decide(kafka, &mut pools, world, findings);
    founding::await_withdrawal(kafka, &mut pools, world);
    let maintenance = authority::maintenance(&spec.field("maintenanceTimeWindows"), findings);
    let release = release::read(pass, &pools, &maintenance, findings);
    let mut listeners = listeners::read(&part, &mut pools, world, findings);
    let authorization = authorization::read(&name, &part.field("authorization"), world, &mut listeners, findings);
    let config = shared_config(&name, spec, broker_count, &mut listeners, world, findings);
    check_versions(kafka, &part, world, findings);
    let isolates_keys = authority::isolates_keys(pass, &release.wanted, findings);
    Some(Spec {
        namespace: kafka.namespace().to_owned(),
        owner: owner(&kafka.metadata, Kind::Kafka),
        inherited_labels: inherited(&kafka.metadata, settings),
        cluster_id: cluster_id(kafka, world, findings),
        adopts_claims: kafka.annotation(names::ADOPT_CLAIMS).is_some(),
        platform: world.platform.clone(),
        service_domain: settings.service_domain.clone(),
        derived: config::derived(&part.field("config")),
        default_quotas: crate::quotas::read_defaults(&part.field("quotas"), findings),
        console: None,
        image: image(&part, &release.wanted, findings),
        release,
        templates: template::of_cluster(&template, &listeners::types(&part), findings),
        rack: rack::read(&part.field("rack"), &Subject::Kafka, findings),
        nodes_down_max: template::nodes_down_max(&template),
        settling_ms: crate::rules::settling::read_ms(kafka, world, settings, findings),
        probes: template::probes(&part, &Subject::Kafka, findings),
        cluster_ca: authority::read(&spec.field("clusterCa"), findings),
        clients_ca: authority::read(&spec.field("clientsCa"), findings),
        key_algorithm: authority::key_algorithm(kafka, findings),
        isolates_keys,
        maintenance,
        topics: topics(kafka, spec, settings, findings),
        users: users(kafka, spec, settings, findings),
        logging: crate::rules::logging::read(spec),
        metrics: crate::rules::metrics::read(&part),
        draft: Draft {
            pools,
            listeners,
            authorization,
            config,
            upkeep: upkeep::read(kafka, spec, findings),
            balancing: cruise_control::read(&spec.field("cruiseControl"), findings),
        },
        asked_for,
        record,
        skips_scale_down_check: kafka.annotation(names::SKIP_SCALE_DOWN_CHECK) == Some("true"),
        founding,
        name,
    })
}

/// Reads the configuration that all nodes share, and moves the keys for single listeners to those.
fn shared_config(
    name: &str,
    spec: &Place<'_>,
    broker_count: usize,
    listeners: &mut [Listener],
    world: &World,
    findings: &mut Findings,
) -> BTreeMap<String, String> {
    let part = spec.field("kafka");
    let mut config = config::read(&part, broker_count, listeners, findings);
    config::move_to_listeners(&part.field("config"), &mut config, listeners, findings);
    exporter::read(&spec.field("kafkaExporter"), name, world, &mut config, findings);
    crate::quotas::read_shared(&part.field("quotas"), &mut config, findings);
    tiered::read(&part.field("tieredStorage"), &mut config, findings);
    config
}

/// Enters `spec.kafka`, which is required.
fn kafka_part<'a>(spec: &Place<'a>, findings: &mut Findings) -> Option<Place<'a>> {
    let part = spec.field("kafka").enter();
    if !part.is_present() {
        findings.refuse(&Subject::Kafka, part.path(), "is missing");
        return None;
    }
    Some(part)
}

/// Returns the fingerprint of the specs and labels of a cluster's resources.
fn fingerprint_of_specs(kafka: &Kafka, pools: &[&KafkaNodePool]) -> String {
    let of_pools: Vec<Value> = pools.iter().map(|pool| json!([pool.spec, pool.metadata.labels])).collect();
    let mut parts = vec![json!(kafka.spec), json!(kafka.metadata.labels), json!(of_pools)];
    // This annotation changes the pods of a cluster that is held at 1.0.
    parts.extend(names::is_true(kafka.annotation(names::ISOLATE_KEYS)).then(|| json!(names::ISOLATE_KEYS)));
    fingerprint::of_value(&Value::Array(parts))
}

/// Returns the owner reference that makes Kubernetes delete an object together with its resource.
pub fn owner(metadata: &ObjectMeta, kind: Kind) -> OwnerReference {
    OwnerReference {
        api_version: kind.api_version().to_owned(),
        kind: kind.name().to_owned(),
        name: metadata.name.clone().unwrap_or_default(),
        uid: metadata.uid.clone().unwrap_or_default(),
        controller: Some(false),
        block_owner_deletion: Some(false),
    }
}

/// Returns the labels that objects inherit from a resource: all except the operator's own and those by which other
/// tools track their objects.
pub fn inherited(metadata: &ObjectMeta, settings: &Settings) -> Keys {
    let passes = |key: &str| match &settings.labels_exclusion {
        Some(pattern) => !pattern.matches(key),
        None if key.starts_with("app.kubernetes.io/") => key == "app.kubernetes.io/part-of",
        None => !key.starts_with("kustomize.toolkit.fluxcd.io"),
    };
    let labels = metadata.labels.iter().flatten();
    labels
        .filter(|(key, _)| !key.starts_with(names::STRIMZI) && passes(key))
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect()
}

/// Returns the cluster id: from the claims, else from the status, else from the pods, else from the resource's uid, which is
/// a random UUID like Kafka's own ids. A cluster that is recreated over retained claims or running ephemeral nodes thus finds
/// its data. Strimzi's claims do not record the id, so the user may have to provide it.
fn cluster_id(kafka: &Kafka, world: &World, findings: &mut Findings) -> Uuid {
    let adopted = kafka.annotation(names::ADOPT_CLAIMS);
    let claims = world.claims().map(|(_, claim)| claim);
    let claims: Vec<Claim<'_>> =
        claims.filter(|claim| ownership::is_claim_of(kafka.name(), adopted.is_some(), *claim)).collect();
    let of_claims = claims.iter().find_map(|claim| claim.annotation(names::CLUSTER_ID)?.parse().ok());
    let of_status = || kafka.status.cluster_id.as_deref().and_then(|text| text.parse().ok());
    let of_user = || adopted.and_then(|text| text.parse().ok());
    let of_pods = || {
        let templates = world.stateful_sets_of(kafka.name()).filter(|(_, set)| !set.is_terminating());
        let pods = world.pods_of(kafka.name()).map(|(_, pod)| pod).filter(|pod| !pod.is_terminating());
        templates.map(|(_, set)| set.template()).chain(pods).find_map(crate::render::cluster_id_of)
    };
    let known = of_claims.or_else(of_status).or_else(of_user).or_else(of_pods);
    if known.is_none() && adopted.is_some() && !claims.is_empty() {
        let message = format!(
            "the annotation {} asks for the claims of Strimzi, and neither they nor the status say the cluster's id: set the \
             annotation to the cluster.id in the file meta.properties of one of their volumes",
            names::ADOPT_CLAIMS
        );
        findings.refuse_as(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
    known.unwrap_or_else(|| {
        let uid = kafka.metadata.uid.as_deref().unwrap_or_default();
        let digits: String = uid.chars().filter(char::is_ascii_hexdigit).collect();
        // Only a dry run has no uid. It still gets a plan, and the same one each time.
        let fallback = || fingerprint::number(&format!("{}/{}", kafka.namespace(), kafka.name()));
        let bits = u128::from_str_radix(&digits, 16).ok().filter(|_| digits.len() == 32).unwrap_or_else(fallback);
        // Kafka would generate another id here. Flipping a bit does as well.
        let draw = |bits: u128| Uuid::from_random(bits.to_be_bytes());
        draw(bits).or_else(|| draw(bits ^ (1 << 127))).unwrap_or(Uuid(bits.to_be_bytes()))
    })
}

/// Returns the broker image. A Strimzi image that a manifest has pinned is ignored, because it contains Apache Kafka
/// and cannot run in an Ottla pod.
fn image(part: &Place<'_>, release: &Release, findings: &mut Findings) -> String {
    let place = part.field("image");
    match place.text() {
        Some(image) if Image::parse(image).is_strimzis() => {
            let message = format!(
                "{} names an image of Strimzi, which holds no Ottla broker: {} is used",
                place.path(),
                release.image
            );
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
            release.image.clone()
        }
        Some(image) => image.to_owned(),
        None => release.image.clone(),
    }
}

fn check_versions(kafka: &Kafka, part: &Place<'_>, world: &World, findings: &mut Findings) {
    let version = part.field("version");
    if let Some(text) = version.text()
        && !is_kafka_version(text)
    {
        let message = format!(
            "{} is {text}, which is no version of Kafka up to {KAFKA_VERSION}: the brokers speak {KAFKA_VERSION}",
            version.path()
        );
        findings.warn(&Subject::Kafka, Reason::KafkaVersion, message);
    } else if let Some(text) = version.text().filter(|text| text.starts_with(['2', '3'])) {
        let message = format!(
            "{} is {text}, but the brokers speak {KAFKA_VERSION}, which refuses old clients (Java before 2.1, and some \
             later libraries); test yours, and remove the field once Ottla runs the cluster",
            version.path()
        );
        // The warning helps before clients move. The manifest is correct, so a running cluster must not keep it.
        let has_run = KafkaStatus::decode(kafka.status.json()).kafka_version.is_some()
            || world.pods_of(kafka.name()).any(|(_, pod)| pod.is_ready());
        if has_run {
            findings.note(&Subject::Kafka, message);
        } else {
            findings.warn(&Subject::Kafka, Reason::KafkaVersion, message);
        }
    }
    metadata_version::check(kafka, &part.field("metadataVersion"), world, findings);
}

/// Returns whether a string names an Apache Kafka release from 2.0 to 4.4, with an optional patch number.
pub fn is_kafka_version(text: &str) -> bool {
    let numbers: Option<Vec<u32>> = text.split('.').map(|part| part.parse().ok()).collect();
    match numbers.as_deref() {
        Some([2, minor] | [2, minor, _]) => *minor <= 8,
        Some([3, minor] | [3, minor, _]) => *minor <= 9,
        Some([4, minor] | [4, minor, _]) => *minor <= 4,
        _ => false,
    }
}

/// Returns the place of the section that [`ottla_crds::kafka::KafkaSpec::watched_namespace`] reads, even if it is malformed.
pub fn entity_section<'a>(spec: &Place<'a>, entities: Entities) -> Place<'a> {
    let section = spec.field("entityOperator").field(entities.section());
    if section.is_present() || entities == Entities::Users { section } else { spec.field(entities.section()) }
}

/// Reads the topic controller.
pub(crate) fn topics(
    kafka: &Kafka,
    spec: &Place<'_>,
    settings: &Settings,
    findings: &mut Findings,
) -> Option<TopicController> {
    let section = Some(entity_section(spec, Entities::Topics)).filter(Place::is_present)?.enter();
    let namespace = watched_namespace(kafka, &section, Entities::Topics, settings, findings)?;
    let mut variables = entity_variables::Variables::of(spec, "topicOperatorContainer");
    let alterable = variables.alterable_settings(findings);
    variables.warn_of_rest(findings);
    let tenants = Tenants::of(kafka).unwrap_or_default();
    Some(TopicController { namespace, interval_ms: interval_ms(&section), alterable, tenants, ..Default::default() })
}

/// Returns the namespace whose topics or users a controller serves, or `None` if the spec asks for no controller.
fn watched_namespace(
    kafka: &Kafka,
    section: &Place<'_>,
    entities: Entities,
    settings: &Settings,
    findings: &mut Findings,
) -> Option<String> {
    let served = entities.noun();
    let watched = section.field("watchedNamespace");
    watched.take();
    let namespace = match kafka.spec.watched_namespace(entities, kafka.namespace())? {
        other if other != kafka.namespace() && !settings.watched_namespaces => {
            let message = format!(
                "{} has no effect: {served} of other namespaces are served only where the operator's \
                 {WATCHED_NAMESPACES} is true",
                watched.path()
            );
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
            kafka.namespace()
        }
        other if other != kafka.namespace() && !settings.serves(other) => {
            let message = format!(
                "{} must be a namespace that the operator watches (got {other}); no {served} are served until you add \
                 it to the chart's watchNamespaces",
                watched.path()
            );
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
            other
        }
        namespace => namespace,
    };
    Some(namespace.to_owned())
}

/// Returns the interval of a controller's periodic reconciliation.
fn interval_ms(section: &Place<'_>) -> i64 {
    let seconds = section.field("reconciliationIntervalSeconds").whole().map(|seconds| seconds.saturating_mul(1000));
    section.field("reconciliationIntervalMs").whole().or(seconds).unwrap_or(INTERVAL_MS)
}

/// Builds a path from field names.
pub fn field(path: &[&str]) -> Path {
    path.iter().fold(Path::root(), |path, name| path.field(name))
}
