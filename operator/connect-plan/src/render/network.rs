//! The Services and the NetworkPolicy of a cluster of workers.

use k8s_openapi::api::core::v1::{Service, ServiceSpec};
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
/// [`scrapers`].
pub(super) fn policy(name: &str, workers: &Workers, settings: &Settings) -> Object {
    let mut callers = vec![parts::peer(workers.names().selector(), None), parts::operator_peer(settings)];
    callers.extend(parts::console_peer(settings));
    let mut ingress = vec![parts::ingress_rule(names::REST_PORT, Some(callers))];
    let scraped = [workers.metrics.as_ref().map(|_| METRICS_PORT), workers.jmx.map(|_| names::JMX_PORT)];
    // Tenants are not listed, because the policy may be in the namespace of one of them.
    ingress.extend(scraped.into_iter().flatten().map(|port| parts::ingress_rule(port, scrapers::peers(settings, []))));
    let metadata = workers.metadata(name, &Metadata::default());
    parts::network_policy(metadata, workers.names().selector(), ingress)
}
