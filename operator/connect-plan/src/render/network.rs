//! The Services and the NetworkPolicy of a cluster of workers.

use k8s_openapi::api::core::v1::{Service, ServiceSpec};
use k8s_openapi::api::networking::v1::NetworkPolicyIngressRule;
use ottla_mirroring::settings::is_migration;
use ottla_model::names::METRICS_PORT;
use ottla_model::{Object, ObjectKind};
use ottla_plan::model::Metadata;
use ottla_plan::{Settings, parts, scrapers};

use crate::model::Workers;
use crate::names;

/// Renders the Service that gives workers their DNS names.
pub(super) fn headless_service(workers: &Workers) -> Object {
    let template = &workers.templates.headless_service;
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        // Workers forward requests to their leader, which may not be ready yet.
        publish_not_ready_addresses: Some(true),
        selector: Some(workers.names().selector()),
        ports: Some(vec![parts::service_port(names::REST_PORT_NAME, names::REST_PORT)]),
        ..parts::service_spec(template)
    };
    let metadata = workers.metadata(&workers.names().component(), &template.metadata);
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

/// Renders the Service of the REST API.
pub(super) fn api_service(workers: &Workers) -> Object {
    let template = &workers.templates.api_service;
    let mut ports = vec![parts::service_port(names::REST_PORT_NAME, names::REST_PORT)];
    ports.extend(workers.jmx.map(|_| parts::service_port(names::JMX_PORT_NAME, names::JMX_PORT)));
    let spec =
        ServiceSpec { selector: Some(workers.names().selector()), ports: Some(ports), ..parts::service_spec(template) };
    let metadata = workers.metadata(&workers.names().api_service(), &template.metadata);
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

/// Renders the NetworkPolicy. The REST API admits the workers, the operator and the console; metrics and JMX admit
/// [`scrapers`]. The user's callers reach all ports, because connectors may open their own.
pub(super) fn policy(name: &str, workers: &Workers, settings: &Settings) -> Object {
    let mut own = vec![parts::peer(workers.names().selector(), None), parts::operator_peer(settings)];
    own.extend(parts::console_peer(settings));
    let mut ingress = vec![parts::ingress_rule(names::REST_PORT, Some(own))];
    let scraped =
        |port, is_published| parts::ingress_rule(port, scrapers::peers(&workers.namespace, is_published, settings));
    // A migration has a metricsConfig because `ottla migrate plan` has written one.
    let migrates = workers.connectors.iter().any(|connector| is_migration(&connector.config));
    ingress.extend(workers.metrics.as_ref().map(|_| scraped(METRICS_PORT, !migrates)));
    // Like the REST API, JMX lets its callers run code.
    ingress.extend(workers.jmx.map(|jmx| scraped(names::JMX_PORT, jmx.has_password)));
    let from = workers.callers.peers();
    // A rule with an empty list would admit everyone.
    if from.as_ref().is_none_or(|peers| !peers.is_empty()) {
        ingress.push(NetworkPolicyIngressRule { from, ports: None });
    }
    let metadata = workers.metadata(name, &Metadata::default());
    parts::network_policy(metadata, workers.names().selector(), ingress)
}
