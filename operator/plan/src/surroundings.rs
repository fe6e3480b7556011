//! The parts of any pod that depend on the Kubernetes cluster around it: the architecture of its machines, its proxies,
//! and its webhooks.

use k8s_openapi::api::core::v1::{Container, EnvVar, PodSpec};
use ottla_model::fingerprint;
use serde_json::{Value, json};

use crate::model::Metadata;
use crate::settings::Settings;

/// The label with a machine's architecture.
pub const ARCHITECTURE: &str = "kubernetes.io/arch";

/// The prefixes of the labels and annotations by which webhooks give a pod a cloud identity or a sidecar. Webhooks see
/// only new pods.
const READ_ON_CREATION: [&str; 7] = [
    "azure.workload.identity/",
    "eks.amazonaws.com/",
    "sidecar.istio.io/",
    "istio.io/rev",
    "linkerd.io/inject",
    "vault.hashicorp.com/",
    "instrumentation.opentelemetry.io/",
];

/// The ends of the domains of such keys. The other keys of `istio.io` itself are for the ambient mode, which needs no new pod.
const MESH_SUBDOMAINS: [&str; 2] = [".istio.io", ".linkerd.io"];

/// Completes a pod that has all of its containers.
pub fn adapt(mut spec: PodSpec, settings: &Settings) -> PodSpec {
    let images = [&settings.image, &settings.connect_image, &settings.mirror_image, &settings.http_image];
    let mut has_default_image = false;
    for container in spec.containers.iter_mut().chain(spec.init_containers.iter_mut().flatten()) {
        has_default_image |= container.image.as_ref().is_some_and(|image| images.contains(&image));
        add_proxies(container, settings);
    }
    // Only the user knows where another image runs.
    if let Some(architecture) =
        settings.architecture.as_ref().filter(|_| has_default_image && !selects_architecture(&spec))
    {
        spec.node_selector.get_or_insert_default().insert(ARCHITECTURE.to_owned(), architecture.clone());
    }
    spec
}

/// Returns the revision of a pod template: the fingerprint of `parts`, and of the user's metadata that takes effect only
/// in a new pod. All other metadata changes without a restart; see [`crate::rules::relabel`].
pub fn revision(parts: &[&Value], pod: &Metadata, account: &Metadata, settings: &Settings) -> String {
    let read = [&pod.labels, &pod.annotations, &account.labels, &account.annotations].into_iter().enumerate();
    let read = read.flat_map(|(place, keys)| keys.iter().map(move |(key, value)| (place, key, value)));
    // Meshes read their settings from the pod, which has the first two places, and not from its account.
    let read = read.filter(|(place, key, _)| is_read_on_creation(key, settings) || (*place < 2 && is_of_mesh(key)));
    fingerprint::of_value(&parts.iter().map(|part| (*part).clone()).chain(read.map(|entry| json!(entry))).collect())
}

fn is_read_on_creation(key: &str, settings: &Settings) -> bool {
    let mut prefixes = settings.restart_key_prefixes.iter().map(String::as_str).chain(READ_ON_CREATION);
    prefixes.any(|prefix| key.starts_with(prefix))
}

fn is_of_mesh(key: &str) -> bool {
    key.split_once('/').is_some_and(|(domain, _)| MESH_SUBDOMAINS.iter().any(|end| domain.ends_with(end)))
}

/// Adds the proxy variables that a container does not set itself, in either case.
fn add_proxies(container: &mut Container, settings: &Settings) {
    let is_set = |name: &str| container.env.iter().flatten().any(|own| own.name.eq_ignore_ascii_case(name));
    // Kubernetes turns `$$` into `$`, and would otherwise expand `$(NAME)` in a password.
    let variable = |(name, value): (&String, &String)| EnvVar {
        name: name.clone(),
        value: Some(value.replace('$', "$$")),
        value_from: None,
    };
    let added: Vec<EnvVar> = settings.proxies.iter().filter(|(name, _)| !is_set(name)).map(variable).collect();
    if !added.is_empty() {
        container.env.get_or_insert_default().extend(added);
    }
}

fn selects_architecture(spec: &PodSpec) -> bool {
    let of_machines = spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let required = of_machines.and_then(|rules| rules.required_during_scheduling_ignored_during_execution.as_ref());
    let terms = required.into_iter().flat_map(|required| &required.node_selector_terms);
    terms.flat_map(|term| term.match_expressions.iter().flatten()).any(|expression| expression.key == ARCHITECTURE)
}
