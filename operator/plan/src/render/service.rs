//! The two main Services of a cluster: the headless Service, which gives nodes DNS names before they are ready, and the
//! bootstrap Service, which selects only brokers.

use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};
use serde_json::json;

use super::metadata;
use crate::model::{Cluster, Listener, ListenerType};
use crate::parts::{service_port, service_spec};

/// Renders the headless Service.
pub(super) fn brokers(cluster: &Cluster) -> Object {
    let mut ports = vec![
        service_port("tcp-ctrlplane", names::CONTROL_PLANE_PORT),
        service_port("tcp-replication", names::REPLICATION_PORT),
    ];
    ports.extend(for_pods(cluster).map(of_listener));
    let template = &cluster.templates.brokers_service;
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        // Nodes must resolve each other's names to become ready.
        publish_not_ready_addresses: Some(true),
        selector: Some(names::selector(&cluster.name)),
        ports: Some(ports),
        ..service_spec(template)
    };
    let metadata = metadata(cluster, &names::brokers_service(&cluster.name), &Keys::new(), &template.metadata);
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

/// Renders the bootstrap Service.
pub(super) fn bootstrap(cluster: &Cluster) -> Object {
    let mut ports = vec![service_port("tcp-replication", names::REPLICATION_PORT)];
    ports.extend(for_pods(cluster).map(of_listener));
    // No listener's name has a hyphen.
    ports.extend(cluster.console_listener().map(|listener| service_port("tcp-web-console", listener.port)));
    let mut selector = names::selector(&cluster.name);
    selector.insert(names::BROKER_ROLE.to_owned(), "true".to_owned());
    let mut template = cluster.templates.bootstrap_service.clone();
    let found: Vec<_> = for_pods(cluster)
        .map(|listener| {
            let auth = listener.authentication.name();
            json!({"port": listener.port, "tls": listener.has_tls, "protocol": "kafka", "auth": auth})
        })
        .collect();
    template.metadata.annotations.insert(names::DISCOVERY.to_owned(), json!(found).to_string());
    if !cluster.listeners.routes.is_empty() {
        let routes: Vec<String> = cluster.listeners.routes.iter().map(ToString::to_string).collect();
        template.metadata.annotations.insert(names::ROUTES.to_owned(), json!(routes).to_string());
    }
    let labels = names::keys([(names::DISCOVERY, "true")]);
    let metadata = metadata(cluster, &names::bootstrap_service(&cluster.name), &labels, &template.metadata);
    let spec = ServiceSpec { selector: Some(selector), ports: Some(ports), ..service_spec(&template) };
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

/// Returns the internal listeners. The others have their own Services.
fn for_pods(cluster: &Cluster) -> impl Iterator<Item = &Listener> {
    cluster.listeners.open.iter().filter(|listener| listener.kind == ListenerType::Internal)
}

fn of_listener(listener: &Listener) -> ServicePort {
    service_port(&names::listener_port(&listener.name, listener.port), listener.port)
}
