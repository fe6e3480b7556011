//! Reads the user's templates for generated objects, and their legacy predecessors `spec.kafka.affinity` and
//! `tolerations`.
//!
//! Embedded Kubernetes structures are parsed into the Kubernetes types, and an invalid one refuses the resource with
//! its path. A template section in a pool replaces the same section of the Kafka resource.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1 as core;
use ottla_model::document::{Place, plain_text};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_model::quantity;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::listeners;
use crate::model::{
    ContainerTemplate, ListenerType, Metadata, PodTemplate, PoolTemplates, Probes, ServiceTemplate, Templates,
};
use crate::rules::detached;

/// The directory under which users may mount volumes, as in Strimzi. Elsewhere they could hide the broker's files.
const MOUNTS: &str = "/mnt";

/// Reads the templates for cluster-wide objects.
pub(super) fn of_cluster(template: &Place<'_>, types: &BTreeSet<ListenerType>, findings: &mut Findings) -> Templates {
    let subject = Subject::Kafka;
    let mut if_any = |applies: bool, name: &str| match applies {
        true => metadata(&template.field(name), &subject, findings),
        false => Metadata::default(),
    };
    let [services, ingresses, routes] = exposed(types);
    let listener_service = if_any(services, "externalBootstrapService");
    let listener_ingress = if_any(ingresses, "externalBootstrapIngress");
    let listener_route = if_any(routes, "externalBootstrapRoute");
    Templates {
        bootstrap_service: service(&template.field("bootstrapService"), &subject, findings),
        brokers_service: service(&template.field("brokersService"), &subject, findings),
        listener_service,
        listener_ingress,
        listener_route,
        service_account: metadata(&template.field("serviceAccount"), &subject, findings),
        disruption_budget: metadata(&template.field("podDisruptionBudget"), &subject, findings),
        cluster_ca_cert: metadata(&template.field("clusterCaCert"), &subject, findings),
    }
}

/// Reads how many nodes may be down for maintenance at once.
pub fn nodes_down_max(template: &Place<'_>) -> i32 {
    let most = template.field("podDisruptionBudget").field("maxUnavailable").whole();
    most.and_then(|most| i32::try_from(most).ok()).unwrap_or(1)
}

/// Reads the templates for a pool's objects. Each section comes from the pool if it has one, and otherwise from the
/// Kafka resource.
pub(super) fn of_pool(
    of_kafka: &Place<'_>,
    of_pool: Option<&Place<'_>>,
    part: &Place<'_>,
    subject: &Subject,
    findings: &mut Findings,
) -> PoolTemplates {
    let choose = |name: &str| match of_pool.map(|template| template.field(name)).filter(Place::is_present) {
        Some(own) => (own.enter(), subject.clone()),
        None => (of_kafka.field(name).enter(), Subject::Kafka),
    };
    let mut stateful_set = Metadata::default();
    for name in ["statefulset", "podSet"] {
        let (place, subject) = choose(name);
        let Metadata { labels, annotations } = metadata(&place, &subject, findings);
        stateful_set.labels.extend(labels);
        stateful_set.annotations.extend(annotations);
    }
    let (pod, pod_subject) = choose("pod");
    let (container_place, container_subject) = choose("kafkaContainer");
    let (init_place, init_subject) = choose("initContainer");
    let (claim_place, claim_subject) = choose("persistentVolumeClaim");
    let [services, ingresses, routes] = exposed(&listeners::types(part));
    let mut if_any = |applies: bool, name: &str| match applies {
        true => {
            let (place, subject) = choose(name);
            metadata(&place, &subject, findings)
        }
        false => Metadata::default(),
    };
    let broker_service = if_any(services, "perPodService");
    let broker_ingress = if_any(ingresses, "perPodIngress");
    let broker_route = if_any(routes, "perPodRoute");
    let mut templates = PoolTemplates {
        stateful_set,
        pod: metadata(&pod, &pod_subject, findings),
        pod_spec: pod_spec(&pod, part, &pod_subject, findings),
        templated_volumes: Vec::new(),
        container: container(&container_place, &container_subject, findings),
        init_container: container(&init_place, &init_subject, findings),
        claim: metadata(&claim_place, &claim_subject, findings),
        broker_service,
        broker_ingress,
        broker_route,
    };
    let containers = [&templates.container, &templates.init_container];
    templates.templated_volumes = templated_volumes(&pod, containers, &mut templates.pod_spec, &pod_subject, findings);
    templates
}

/// Reads the templated volumes that a container mounts. Returns the ones with a placeholder, which make the pods
/// [`detached`], and adds the others to `common`.
pub fn templated_volumes(
    pod: &Place<'_>,
    containers: [&ContainerTemplate; 2],
    common: &mut PodTemplate,
    subject: &Subject,
    findings: &mut Findings,
) -> Vec<core::Volume> {
    let mut templated = Vec::new();
    for element in pod.field("templatedVolumes").elements() {
        let Some(value) = element.take() else { continue };
        let mut mounts = containers.iter().flat_map(|container| &container.volume_mounts);
        if !mounts.any(|mount| value["name"] == mount.name) {
            let message = format!("{} has no effect: no container mounts it", element.path());
            findings.warn(subject, Reason::UnsupportedFields, message);
            continue;
        }
        let text = value.to_string();
        let volumes = match text.contains(detached::NODE_ID) || text.contains(detached::NODE_POD) {
            true => &mut templated,
            false => common.spec.volumes.get_or_insert_default(),
        };
        volumes.extend(typed::<core::Volume>(value, &element, subject, findings));
    }
    templated
}

/// Reads CPU and memory. Quantities are strings, or numbers in older manifests.
pub fn resources(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<core::ResourceRequirements> {
    let mut value = Map::new();
    for name in ["limits", "requests"] {
        let place = place.field(name);
        let mut quantities = Map::new();
        for (resource, place) in place.fields() {
            match place.take().and_then(quantity::text).filter(|text| quantity::parse(text) >= Some(0.0)) {
                Some(text) => {
                    quantities.insert(resource.to_owned(), Value::String(quantity::rounded(resource, &text)));
                }
                None => findings.refuse(subject, place.path(), "must be a quantity such as 500m or 2Gi"),
            }
        }
        if place.is_present() {
            place.take();
            value.insert(name.to_owned(), Value::Object(quantities));
        }
    }
    if let Some(claims) = place.field("claims").take() {
        value.insert("claims".to_owned(), claims.clone());
    }
    place.is_present().then(|| typed(&Value::Object(value), place, subject, findings)).flatten()
}

/// Reads the liveness and readiness probes.
pub fn probes(part: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Probes {
    let mut probe = |name: &str| {
        let place = part.field(name);
        let mut value = Map::new();
        for (field, place) in place.fields() {
            // Older versions allowed zero, which Kubernetes treats as unset.
            let number = place.whole().filter(|number| *number != 0 || field == "initialDelaySeconds");
            value.extend(number.map(|number| (field.to_owned(), json!(number))));
        }
        typed(&Value::Object(value), &place, subject, findings).unwrap_or_default()
    };
    Probes { liveness: probe("livenessProbe"), readiness: probe("readinessProbe") }
}

/// Reads the template of a Service.
pub fn service(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> ServiceTemplate {
    let families = place.field("ipFamilies").elements();
    ServiceTemplate {
        metadata: metadata(place, subject, findings),
        ip_family_policy: place.field("ipFamilyPolicy").text().map(str::to_owned),
        ip_families: families.iter().filter_map(|family| family.text().map(str::to_owned)).collect(),
    }
}

/// Reads the labels and annotations that a template adds.
pub fn metadata(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Metadata {
    let place = place.field("metadata").enter();
    Metadata {
        labels: keys(&place.field("labels"), true, subject, findings),
        annotations: keys(&place.field("annotations"), false, subject, findings),
    }
}

/// Reads the user's labels or annotations for an object. The keys by which the operator identifies its objects cannot
/// be set.
pub(super) fn keys(place: &Place<'_>, are_labels: bool, subject: &Subject, findings: &mut Findings) -> Keys {
    let mut keys = place.keys();
    keys.retain(|key, _| {
        let path = place.path().field(key);
        if key.starts_with(names::STRIMZI) || key.starts_with(names::OTTLA) {
            findings.refuse(subject, &path, "is reserved for the operator");
            return false;
        }
        let is_own = are_labels && names::labels("").contains_key(key);
        if is_own {
            let message = format!("{path} has no effect: the operator identifies its objects by this label");
            findings.warn(subject, Reason::UnsupportedFields, message);
        }
        !is_own
    });
    keys
}

/// Returns whether the cluster has per-listener Services, Ingresses, and other routes. Templates for absent kinds stay
/// unread, so that they are reported.
fn exposed(types: &BTreeSet<ListenerType>) -> [bool; 3] {
    [
        types.iter().any(|kind| *kind != ListenerType::Internal),
        types.contains(&ListenerType::Ingress),
        types.contains(&ListenerType::Route) || types.contains(&ListenerType::TlsRoute),
    ]
}

/// The template fields that map to pod spec fields of the same name.
const POD_FIELDS: [&str; 12] = [
    "imagePullSecrets",
    "securityContext",
    "terminationGracePeriodSeconds",
    "topologySpreadConstraints",
    "priorityClassName",
    "schedulerName",
    "hostAliases",
    "dnsPolicy",
    "dnsConfig",
    "enableServiceLinks",
    "hostUsers",
    "volumes",
];

/// Reads the template of a pod's spec. `part` is the section that has the template.
pub fn pod_spec(template: &Place<'_>, part: &Place<'_>, subject: &Subject, findings: &mut Findings) -> PodTemplate {
    let mut spec = core::PodSpec::default();
    for name in POD_FIELDS {
        lay(&template.field(name), name, subject, &mut spec, findings);
    }
    for name in ["affinity", "tolerations"] {
        // The oldest versions have these next to the template. The template takes precedence.
        let (older, newer) = (part.field(name), template.field(name));
        lay(if newer.is_present() { &newer } else { &older }, name, subject, &mut spec, findings);
    }
    PodTemplate { spec, tmp_size_limit: template.field("tmpDirSizeLimit").text().map(str::to_owned) }
}

/// Sets one field of the pod spec from the template.
fn lay(place: &Place<'_>, name: &str, subject: &Subject, spec: &mut core::PodSpec, findings: &mut Findings) {
    let Some(value) = place.take() else { return };
    let mut value = value.clone();
    if name == "volumes" {
        value.as_array_mut().into_iter().flatten().for_each(convert_size_limit);
    }
    let part: Option<core::PodSpec> = typed(&json!({"containers": [], name: value}), place, subject, findings);
    let Some(part) = part else { return };
    match name {
        "imagePullSecrets" => spec.image_pull_secrets = part.image_pull_secrets,
        "securityContext" => spec.security_context = part.security_context,
        "terminationGracePeriodSeconds" => {
            spec.termination_grace_period_seconds = part.termination_grace_period_seconds;
        }
        "topologySpreadConstraints" => spec.topology_spread_constraints = part.topology_spread_constraints,
        "priorityClassName" => spec.priority_class_name = part.priority_class_name,
        "schedulerName" => spec.scheduler_name = part.scheduler_name,
        "hostAliases" => spec.host_aliases = part.host_aliases,
        "dnsPolicy" => spec.dns_policy = part.dns_policy,
        "dnsConfig" => spec.dns_config = part.dns_config,
        "enableServiceLinks" => spec.enable_service_links = part.enable_service_links,
        "hostUsers" => spec.host_users = part.host_users,
        "volumes" => spec.volumes = part.volumes,
        "affinity" => spec.affinity = part.affinity,
        "tolerations" => spec.tolerations = part.tolerations,
        other => unreachable!("{other} is not among the fields that are laid over a pod"),
    }
}

/// Converts an `emptyDir` size limit to a string. In Strimzi 0.43 to 0.48 it was an object with `amount` and `format`.
fn convert_size_limit(volume: &mut Value) {
    let Some(limit) = volume.get_mut("emptyDir").and_then(|directory| directory.get_mut("sizeLimit")) else { return };
    let part = |name: &str| limit.get(name).and_then(plain_text).unwrap_or_default();
    let text = if limit.is_object() { Some(part("amount") + &part("format")) } else { plain_text(limit) };
    *limit = text.map_or(Value::Null, Value::String);
}

/// Reads the template of a container.
pub fn container(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> ContainerTemplate {
    let mounts = place.field("volumeMounts");
    for mount in mounts.elements() {
        let path = mount.field("mountPath");
        let inside = path.peek().and_then(Value::as_str).is_some_and(|text| text.starts_with(MOUNTS));
        if !inside {
            findings.refuse(subject, path.path(), format!("must be under {MOUNTS}"));
        }
    }
    ContainerTemplate {
        environment: taken(&place.field("env"), subject, findings).unwrap_or_default(),
        security_context: taken(&place.field("securityContext"), subject, findings),
        volume_mounts: taken(&mounts, subject, findings).unwrap_or_default(),
    }
}

/// Takes a value and parses it into a Kubernetes type.
pub fn taken<T: DeserializeOwned>(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<T> {
    typed(place.take()?, place, subject, findings)
}

fn typed<T: DeserializeOwned>(
    value: &Value,
    place: &Place<'_>,
    subject: &Subject,
    findings: &mut Findings,
) -> Option<T> {
    match serde_json::from_value(value.clone()) {
        Ok(typed) => Some(typed),
        Err(error) => {
            findings.refuse(subject, place.path(), format!("is not valid in Kubernetes: {error}"));
            None
        }
    }
}
