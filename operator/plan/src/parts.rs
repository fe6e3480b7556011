//! Parts of Kubernetes objects that brokers and Kafka Connect workers have in common. `render` assembles them.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{
    Affinity, Capabilities, ConfigMapVolumeSource, ContainerPort, DownwardAPIVolumeFile, DownwardAPIVolumeSource,
    EmptyDirVolumeSource, EnvVar, EnvVarSource, HTTPGetAction, KeyToPath, LocalObjectReference,
    NodeSelectorRequirement, NodeSelectorTerm, ObjectFieldSelector, PodSecurityContext, PodSpec, Probe, SeccompProfile,
    SecretVolumeSource, SecurityContext, ServicePort, ServiceSpec, Volume, VolumeMount,
};
use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{
    LabelSelector, LabelSelectorRequirement, ObjectMeta, OwnerReference,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind, fingerprint};
use serde_json::Value;

use crate::model::ServiceTemplate;
use crate::settings::Settings;

/// The name of the downward API volume through which a scheduled pod learns its rack and its machine's address.
pub const POD_VOLUME: &str = "pod-facts";
/// The volume for `/tmp`. The root file system is read-only.
pub const TMP_VOLUME: &str = "strimzi-tmp";
/// The immutable fields of a StatefulSet.
pub(crate) const FIXED: [&str; 4] = ["serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"];
/// The label with which Kubernetes gives each namespace its own name.
const NAMESPACE_NAME: &str = "kubernetes.io/metadata.name";
/// The user and group that pods run as and that own their volumes. Strimzi's images use the same.
const USER: i64 = 1001;
/// The time that a pod has to hand over its work and flush before it is killed.
const TERMINATION_SECONDS: i64 = 30;

/// Annotates an object with its own fingerprint. Server-side apply removes dropped fields only when the object is
/// applied again, and a changed fingerprint tells the next plan to do so.
///
/// For a Secret the fingerprint covers the entry names but not their values, so that the annotation reveals nothing
/// about a key.
pub fn mark(object: &mut Object) {
    let fingerprint = fingerprint::of_value(&object.shown());
    object.body["metadata"]["annotations"][names::APPLIED] = fingerprint.into();
}

/// Annotates a StatefulSet with the fingerprint of its immutable fields.
pub fn mark_fixed(set: &mut Object) {
    let fixed: Vec<&Value> = FIXED.iter().map(|field| &set.body["spec"][*field]).collect();
    let fixed = fingerprint::of_value(&serde_json::json!(fixed));
    set.body["metadata"]["annotations"][names::FIXED] = Value::String(fixed);
}

/// Returns the metadata of an object that a resource owns.
pub fn metadata(name: &str, namespace: &str, labels: Keys, annotations: Keys, owner: OwnerReference) -> ObjectMeta {
    ObjectMeta {
        name: Some(name.to_owned()),
        namespace: Some(namespace.to_owned()),
        labels: Some(labels),
        annotations: Some(annotations).filter(|annotations| !annotations.is_empty()),
        owner_references: Some(vec![owner]),
        ..ObjectMeta::default()
    }
}

/// Returns the user's pod spec with the operator's defaults for the fields that it does not set.
pub fn pod_spec(laid: &PodSpec, settings: &Settings) -> PodSpec {
    let default_secrets =
        settings.image_pull_secrets.iter().map(|name| LocalObjectReference { name: name.clone() }).collect::<Vec<_>>();
    PodSpec {
        termination_grace_period_seconds: laid.termination_grace_period_seconds.or(Some(TERMINATION_SECONDS)),
        security_context: laid.security_context.clone().or_else(|| Some(pod_security(settings))),
        image_pull_secrets: laid
            .image_pull_secrets
            .clone()
            .or(Some(default_secrets).filter(|secrets| !secrets.is_empty())),
        ..laid.clone()
    }
}

/// Returns the volume for `/tmp`, which is backed by memory.
pub fn tmp_volume(size_limit: &str) -> Volume {
    let source =
        EmptyDirVolumeSource { medium: Some("Memory".to_owned()), size_limit: Some(Quantity(size_limit.to_owned())) };
    Volume { name: TMP_VOLUME.to_owned(), empty_dir: Some(source), ..Volume::default() }
}

/// Returns a volume with these entries of a Secret, each with its path, or with all if there are none.
pub fn secret_volume(name: &str, secret: &str, files: &[(&str, &str)]) -> Volume {
    let item = |(key, path): &(&str, &str)| KeyToPath { key: (*key).to_owned(), path: (*path).to_owned(), mode: None };
    let items = (!files.is_empty()).then(|| files.iter().map(item).collect());
    let source = SecretVolumeSource { secret_name: Some(secret.to_owned()), items, ..SecretVolumeSource::default() };
    Volume { name: name.to_owned(), secret: Some(source), ..Volume::default() }
}

/// Returns a volume with a whole ConfigMap.
pub fn config_volume(name: &str, config_map: String) -> Volume {
    let source = ConfigMapVolumeSource { name: config_map, ..ConfigMapVolumeSource::default() };
    Volume { name: name.to_owned(), config_map: Some(source), ..Volume::default() }
}

/// Returns [`POD_VOLUME`] with these files.
pub fn pod_volume(files: Vec<DownwardAPIVolumeFile>) -> Volume {
    let source = DownwardAPIVolumeSource { items: Some(files), default_mode: None };
    Volume { name: POD_VOLUME.to_owned(), downward_api: Some(source), ..Volume::default() }
}

/// Returns a file of [`POD_VOLUME`] with the value of a pod's label. It is empty until the pod has the label.
pub fn label_file(path: &str, key: &str) -> DownwardAPIVolumeFile {
    field_file(path, format!("metadata.labels['{key}']"))
}

/// Returns a file of [`POD_VOLUME`] with the value of one of the pod's own fields.
pub(crate) fn field_file(path: &str, field_path: String) -> DownwardAPIVolumeFile {
    let field = ObjectFieldSelector { field_path, api_version: None };
    DownwardAPIVolumeFile { path: path.to_owned(), field_ref: Some(field), ..DownwardAPIVolumeFile::default() }
}

/// Returns a variable with the value of one of the pod's own fields, such as `metadata.name`.
pub fn pod_variable(name: &str, field: &str) -> EnvVar {
    let field = ObjectFieldSelector { field_path: field.to_owned(), api_version: None };
    let source = EnvVarSource { field_ref: Some(field), ..EnvVarSource::default() };
    EnvVar { name: name.to_owned(), value: None, value_from: Some(source) }
}

/// Returns the default security context of a pod.
pub(crate) fn pod_security(settings: &Settings) -> PodSecurityContext {
    let user = (!settings.assigned_users).then_some(USER);
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: user,
        run_as_group: user,
        fs_group: user,
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile { type_: "RuntimeDefault".to_owned(), localhost_profile: None }),
        ..PodSecurityContext::default()
    }
}

/// Returns the default security context of a container. It meets the *restricted* Pod Security Standard.
pub fn container_security() -> SecurityContext {
    SecurityContext {
        allow_privilege_escalation: Some(false),
        read_only_root_filesystem: Some(true),
        run_as_non_root: Some(true),
        capabilities: Some(Capabilities { add: None, drop: Some(vec!["ALL".to_owned()]) }),
        seccomp_profile: Some(SeccompProfile { type_: "RuntimeDefault".to_owned(), localhost_profile: None }),
        ..SecurityContext::default()
    }
}

/// Returns a TCP port of a container.
pub fn container_port(name: &str, number: u16) -> ContainerPort {
    ContainerPort {
        name: Some(name.to_owned()),
        container_port: number.into(),
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    }
}

/// Returns an HTTP probe of a named port. The user's values override the defaults.
pub fn probe(laid: &Probe, port: &str, path: &str, timeout_seconds: i32, period_seconds: i32) -> Probe {
    let (path, port) = (Some(path.to_owned()), IntOrString::String(port.to_owned()));
    Probe {
        http_get: Some(HTTPGetAction { path, port, scheme: Some("HTTP".to_owned()), ..HTTPGetAction::default() }),
        initial_delay_seconds: laid.initial_delay_seconds,
        timeout_seconds: laid.timeout_seconds.or(Some(timeout_seconds)),
        period_seconds: laid.period_seconds.or(Some(period_seconds)),
        success_threshold: laid.success_threshold.or(Some(1)),
        failure_threshold: laid.failure_threshold.or(Some(3)),
        ..Probe::default()
    }
}

/// Returns a volume mount.
pub fn mount(name: &str, path: &str, is_read_only: bool) -> VolumeMount {
    VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: is_read_only.then_some(true),
        ..VolumeMount::default()
    }
}

/// Requires a label on the machine, in addition to the user's affinity. Terms are alternatives, so the requirement is
/// added to each.
pub fn require_machine_label(key: &str, affinity: &mut Affinity) {
    let of_machines = affinity.node_affinity.get_or_insert_default();
    let terms = &mut of_machines.required_during_scheduling_ignored_during_execution.get_or_insert_default();
    if terms.node_selector_terms.is_empty() {
        terms.node_selector_terms.push(NodeSelectorTerm::default());
    }
    let exists = NodeSelectorRequirement { key: key.to_owned(), operator: "Exists".to_owned(), values: None };
    for term in &mut terms.node_selector_terms {
        term.match_expressions.get_or_insert_default().push(exists.clone());
    }
}

/// Returns the spec of a ClusterIP Service, without ports and selector.
pub fn service_spec(template: &ServiceTemplate) -> ServiceSpec {
    ServiceSpec {
        type_: Some("ClusterIP".to_owned()),
        ip_family_policy: template.ip_family_policy.clone(),
        ip_families: Some(template.ip_families.clone()).filter(|families| !families.is_empty()),
        ..ServiceSpec::default()
    }
}

/// Returns a Service port that targets the same port on the pods.
pub fn service_port(name: &str, port: u16) -> ServicePort {
    let port = i32::from(port);
    ServicePort {
        name: Some(name.to_owned()),
        port,
        target_port: Some(IntOrString::Int(port)),
        protocol: Some("TCP".to_owned()),
        ..ServicePort::default()
    }
}

/// Returns a NetworkPolicy that admits only `ingress` to the pods with these labels.
pub fn network_policy(metadata: ObjectMeta, pods: Keys, ingress: Vec<NetworkPolicyIngressRule>) -> Object {
    let spec = NetworkPolicySpec {
        pod_selector: Some(selector(pods)),
        policy_types: Some(vec!["Ingress".to_owned()]),
        ingress: Some(ingress),
        egress: None,
    };
    Object::new(ObjectKind::NetworkPolicy, &NetworkPolicy { metadata, spec: Some(spec) })
}

/// Returns a rule that opens a port to the given peers, or to everyone.
pub fn ingress_rule(port: u16, from: Option<Vec<NetworkPolicyPeer>>) -> NetworkPolicyIngressRule {
    let port = NetworkPolicyPort {
        port: Some(IntOrString::Int(port.into())),
        protocol: Some("TCP".to_owned()),
        ..NetworkPolicyPort::default()
    };
    NetworkPolicyIngressRule { from, ports: Some(vec![port]) }
}

/// Returns the pods with these labels, in the policy's namespace or in the namespaces with the given labels.
pub fn peer(pods: Keys, namespaces: Option<Keys>) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: Some(selector(pods)),
        namespace_selector: namespaces.map(selector),
        ..NetworkPolicyPeer::default()
    }
}

/// Returns all pods of the namespaces that are `In` or `NotIn` a list, which must not be empty.
pub fn namespaces_peer<'a>(operator: &str, namespaces: impl IntoIterator<Item = &'a str>) -> NetworkPolicyPeer {
    let requirement = LabelSelectorRequirement {
        key: NAMESPACE_NAME.to_owned(),
        operator: operator.to_owned(),
        values: Some(BTreeSet::from_iter(namespaces).into_iter().map(str::to_owned).collect()),
    };
    let selector = LabelSelector { match_expressions: Some(vec![requirement]), match_labels: None };
    NetworkPolicyPeer { namespace_selector: Some(selector), ..NetworkPolicyPeer::default() }
}

/// Returns a selector that matches all of these labels.
pub fn selector(labels: Keys) -> LabelSelector {
    LabelSelector { match_labels: Some(labels), ..LabelSelector::default() }
}

/// Returns the operator's pods as a peer.
pub fn operator_peer(settings: &Settings) -> NetworkPolicyPeer {
    let namespace = names::keys([(NAMESPACE_NAME, &settings.operator_namespace)]);
    peer(settings.operator_labels.clone(), Some(namespace))
}

/// Returns the pods of the web console as a peer, if it is enabled.
pub fn console_peer(settings: &Settings) -> Option<NetworkPolicyPeer> {
    let pods = selector(names::keys([("app.kubernetes.io/name", "ottla-console")]));
    settings.console.as_ref().map(|_| NetworkPolicyPeer { pod_selector: Some(pods), ..operator_peer(settings) })
}
