//! The Job of a backup or a restore, and the NetworkPolicy that admits it to the replication listener.
//!
//! It connects with the operator's certificate. It has the brokers' ServiceAccount, pod metadata, variables and additional
//! volumes, so it reaches a store in the same ways as tiered storage.

use k8s_openapi::api::batch::v1::{Job, JobSpec};
use k8s_openapi::api::core::v1::{Affinity, Container, PodSpec, PodTemplateSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};

use super::annotations::Request;
use crate::model::{Cluster, ContainerTemplate};
use crate::parts;
use crate::settings::Settings;
use crate::surroundings;

/// The entry of the user's Secret.
pub(super) const STORE_KEY: &str = "store.properties";
const STORE: &str = "backup-store";
const CERTIFICATES: &str = "backup-certificates";
/// Retries within a Job, for evictions. Afterwards the failure is reported.
const RETRIES_MAX: i32 = 2;

pub(super) fn name(cluster: &Cluster, task: &str) -> String {
    format!("{}-{task}", cluster.name)
}

pub(super) fn render(cluster: &Cluster, request: &Request, settings: &Settings) -> Object {
    let mut templates =
        cluster.nodes.pools.iter().find(|pool| pool.is_broker).map(|pool| pool.templates.clone()).unwrap_or_default();
    // Templated volumes belong to single nodes.
    let of_nodes = &templates.templated_volumes;
    templates.container.volume_mounts.retain(|mount| of_nodes.iter().all(|volume| volume.name != mount.name));
    let [certificate, key] = ["crt", "key"].map(|kind| format!("{}.{kind}", names::OPERATOR_IDENTITY));
    let files = [(names::TRUSTSTORE, "ca.crt"), (&certificate, "tls.crt"), (&key, "tls.key")];
    let mut volumes = vec![
        parts::secret_volume(STORE, &request.secret, &[(STORE_KEY, STORE_KEY)]),
        parts::secret_volume(CERTIFICATES, &names::operator_certificates(&cluster.name), &files),
    ];
    volumes.extend(templates.pod_spec.spec.volumes.iter().flatten().cloned());
    let node_affinity = templates.pod_spec.spec.affinity.as_ref().and_then(|all| all.node_affinity.clone());
    let pod = PodSpec {
        containers: vec![container(cluster, request, templates.container, settings)],
        volumes: Some(volumes),
        restart_policy: Some("Never".to_owned()),
        service_account_name: Some(names::component(&cluster.name)),
        automount_service_account_token: Some(false),
        // The rules that keep brokers apart might leave no machine for this pod.
        affinity: node_affinity.map(|rules| Affinity { node_affinity: Some(rules), ..Affinity::default() }),
        topology_spread_constraints: None,
        ..parts::pod_spec(&templates.pod_spec.spec, settings)
    };
    let metadata = metadata(cluster, request.task);
    let mut labels = cluster.inherited_labels.clone();
    labels.extend(templates.pod.labels);
    labels.retain(|key, _| !keeps_apart(&templates.pod_spec.spec, key));
    labels.extend(selector(cluster));
    let annotations = Some(templates.pod.annotations).filter(|all| !all.is_empty());
    let of_pod = ObjectMeta { labels: Some(labels), annotations, ..ObjectMeta::default() };
    let template = PodTemplateSpec { metadata: Some(of_pod), spec: Some(surroundings::adapt(pod, settings)) };
    let spec = JobSpec { backoff_limit: Some(RETRIES_MAX), template, ..JobSpec::default() };
    let mut object = Object::new(ObjectKind::Job, &Job { metadata, spec: Some(spec), status: None });
    parts::mark(&mut object);
    object
}

/// Returns whether the rules that keep brokers apart select this label. A pod with it would count as a broker.
fn keeps_apart(pod: &PodSpec, key: &str) -> bool {
    let rules = pod.affinity.iter().filter_map(|all| all.pod_anti_affinity.as_ref());
    let terms = rules.flat_map(|rules| rules.required_during_scheduling_ignored_during_execution.iter().flatten());
    let spread = pod.topology_spread_constraints.iter().flatten().map(|rule| &rule.label_selector);
    terms.map(|term| &term.label_selector).chain(spread).flatten().any(|selector| {
        selector.match_labels.as_ref().is_some_and(|labels| labels.contains_key(key))
            || selector.match_expressions.iter().flatten().any(|expression| expression.key == key)
    })
}

pub(super) fn policy(cluster: &Cluster) -> Object {
    let rule = parts::ingress_rule(names::REPLICATION_PORT, Some(vec![parts::peer(selector(cluster), None)]));
    let mut object = parts::network_policy(metadata(cluster, "backup"), names::selector(&cluster.name), vec![rule]);
    parts::mark(&mut object);
    object
}

fn container(cluster: &Cluster, request: &Request, template: ContainerTemplate, settings: &Settings) -> Container {
    let service = names::bootstrap_service(&cluster.name);
    let arguments = [
        "backup".to_owned(),
        format!("--store=/etc/{STORE}/{STORE_KEY}"),
        format!("--certificates=/etc/{CERTIFICATES}"),
        format!("--bootstrap={service}.{}.svc:{}", cluster.namespace, names::REPLICATION_PORT),
    ];
    let mounts = [STORE, CERTIFICATES].map(|name| parts::mount(name, &format!("/etc/{name}"), true));
    let amounts = |cpu, memory| {
        Some(
            [("cpu", cpu), ("memory", memory)]
                .map(|(name, amount): (&str, &str)| (name.into(), Quantity(amount.into())))
                .into(),
        )
    };
    Container {
        name: request.task.to_owned(),
        image: Some(settings.mirror_image.clone()),
        image_pull_policy: settings.image_pull_policy.clone(),
        args: Some([&arguments[..], &request.arguments].concat()),
        env: Some(template.environment),
        volume_mounts: Some([mounts.into(), template.volume_mounts].concat()),
        // A namespace with a quota rejects containers without limits.
        resources: Some(ResourceRequirements {
            requests: amounts("50m", "256Mi"),
            limits: amounts("1", request.memory.as_str()),
            claims: None,
        }),
        security_context: template.security_context.or_else(|| Some(parts::container_security())),
        ..Container::default()
    }
}

/// Returns labels with a kind of their own, so that no rule takes these pods for nodes.
pub(super) fn selector(cluster: &Cluster) -> Keys {
    names::keys([
        (names::CLUSTER, cluster.name.as_str()),
        (names::KIND, "Backup"),
        (names::MANAGED_BY, names::OPERATOR),
    ])
}

fn metadata(cluster: &Cluster, task: &str) -> ObjectMeta {
    let labels = cluster.inherited_labels.clone().into_iter().chain(selector(cluster)).collect();
    parts::metadata(&name(cluster, task), &cluster.namespace, labels, Keys::new(), cluster.owner.clone())
}
