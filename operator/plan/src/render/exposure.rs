//! The objects that expose a listener: a Service per broker and one for bootstrapping and, for listener types that
//! route by TLS server name, a route to each Service.

use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::api::networking::v1::{
    HTTPIngressPath, HTTPIngressRuleValue, Ingress, IngressBackend, IngressRule, IngressServiceBackend, IngressSpec,
    IngressTLS, ServiceBackendPort,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};
use serde_json::json;

use super::metadata;
use crate::model::{Cluster, Entrance, Exposure, Listener, ListenerType, Metadata, Node, Pool};
use crate::parts;

/// The annotations that make Ingress controllers pass TLS through.
const PASSED_THROUGH: [(&str, &str); 3] = [
    ("ingress.kubernetes.io/ssl-passthrough", "true"),
    ("nginx.ingress.kubernetes.io/backend-protocol", "HTTPS"),
    ("nginx.ingress.kubernetes.io/ssl-passthrough", "true"),
];

/// MetalLB (newer and older releases) and Cilium give one address to several services only if these have the same value here.
const SHARING_KEYS: [&str; 3] =
    ["metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip", "lbipam.cilium.io/sharing-key"];

/// A Service and its route, for one broker or for bootstrapping.
struct Way<'a> {
    listener: &'a Listener,
    /// The name of the service.
    service: String,
    /// The name of the route.
    route: String,
    /// The selector of the target pods.
    selector: Keys,
    labels: Keys,
    entrance: Entrance,
    source_ranges: &'a Vec<String>,
    /// The user's templates for the Service, the Ingress and any other kind of route.
    templates: [&'a Metadata; 3],
}

/// Renders the Services and routes of all listeners that need them.
pub(super) fn objects(cluster: &Cluster) -> Vec<Object> {
    let listeners = cluster.listeners.open.iter().chain(&cluster.listeners.awaited);
    let ways = listeners.filter(|listener| listener.kind != ListenerType::Internal).flat_map(|listener| {
        let brokers = cluster.nodes.pools.iter().filter(|pool| pool.may_serve_clients());
        let brokers =
            brokers.flat_map(|pool| pool.nodes.iter().map(move |node| to_broker(cluster, listener, pool, node)));
        let bootstrap = listener.exposure.has_bootstrap.then(|| to_any(cluster, listener));
        bootstrap.into_iter().chain(brokers).collect::<Vec<_>>()
    });
    ways.flat_map(|way| {
        let route = way.listener.kind.route().filter(|_| way.listener.has_routes);
        // OpenShift generates a missing host. Any other route would get the traffic for all hosts.
        let route = route.filter(|kind| *kind == ObjectKind::Route || way.entrance.host.is_some());
        let route = route.map(|kind| render_route(cluster, &way, kind));
        std::iter::once(render_service(cluster, &way)).chain(route)
    })
    .collect()
}

fn to_any<'a>(cluster: &'a Cluster, listener: &'a Listener) -> Way<'a> {
    let mut selector = names::selector(&cluster.name);
    selector.insert(names::BROKER_ROLE.to_owned(), "true".to_owned());
    let templates = &cluster.templates;
    Way {
        listener,
        source_ranges: &listener.exposure.bootstrap_ranges,
        service: names::listener_bootstrap(&cluster.name, &listener.name),
        route: names::bootstrap_route(&cluster.name, &listener.name, listener.port),
        selector,
        labels: Keys::new(),
        entrance: listener.exposure.bootstrap.clone(),
        templates: [&templates.listener_service, &templates.listener_ingress, &templates.listener_route],
    }
}

fn to_broker<'a>(cluster: &'a Cluster, listener: &'a Listener, pool: &'a Pool, node: &Node) -> Way<'a> {
    let name = names::broker_service(&cluster.name, &pool.name, &listener.name, listener.port, node.id);
    let mut selector = names::pool_selector(&cluster.name, &pool.name);
    selector.insert(names::POD_NAME.to_owned(), node.pod.clone());
    let templates = &pool.templates;
    Way {
        listener,
        source_ranges: &listener.exposure.broker_ranges,
        service: name.clone(),
        route: name,
        selector,
        labels: names::keys([(names::POOL_NAME, &pool.name)]),
        entrance: listener.exposure.brokers.get(&node.id).cloned().unwrap_or_default(),
        templates: [&templates.broker_service, &templates.broker_ingress, &templates.broker_route],
    }
}

/// Builds the metadata of a Service or route. The user's settings for this object override the general template.
fn metadata_of(cluster: &Cluster, way: &Way<'_>, name: &str, template: &Metadata, own: &Keys) -> ObjectMeta {
    let Metadata { labels, annotations } = &way.entrance.metadata;
    let merged = |keys: [&Keys; 3]| keys.into_iter().flat_map(Keys::clone).collect();
    let labels = merged([&Keys::new(), &template.labels, labels]);
    let annotations = merged([own, &template.annotations, annotations]);
    metadata(cluster, name, &way.labels, &Metadata { labels, annotations })
}

fn render_service(cluster: &Cluster, way: &Way<'_>) -> Object {
    let Way { listener, entrance, .. } = way;
    let Exposure { class, finalizers, allocates_node_ports, .. } = &listener.exposure;
    let filled = |list: &Vec<String>| Some(list.clone()).filter(|list| !list.is_empty());
    let kind = match listener.kind {
        ListenerType::NodePort => "NodePort",
        ListenerType::LoadBalancer => "LoadBalancer",
        _ => "ClusterIP",
    };
    let is_balanced = listener.kind == ListenerType::LoadBalancer;
    let name = names::listener_port(&listener.name, listener.port);
    let port = ServicePort {
        port: entrance.shared_port.unwrap_or(listener.port).into(),
        node_port: entrance.node_port,
        ..parts::service_port(&name, listener.port)
    };
    let is_outside = kind != "ClusterIP";
    let policy = listener.exposure.traffic_policy.clone().unwrap_or_else(|| "Cluster".to_owned());
    let spec = ServiceSpec {
        type_: Some(kind.to_owned()),
        selector: Some(way.selector.clone()),
        ports: Some(vec![port]),
        external_ips: filled(&entrance.external_ips),
        external_traffic_policy: is_outside.then_some(policy),
        load_balancer_ip: entrance.load_balancer_ip.clone(),
        load_balancer_source_ranges: filled(way.source_ranges),
        load_balancer_class: class.clone().filter(|_| is_balanced),
        allocate_load_balancer_node_ports: *allocates_node_ports,
        publish_not_ready_addresses: listener.exposure.includes_unready,
        ip_family_policy: listener.exposure.ip_family_policy.clone(),
        ip_families: filled(&listener.exposure.ip_families),
        ..ServiceSpec::default()
    };
    let group = format!("{}.{}.{}", cluster.namespace, cluster.name, listener.name);
    let sharing = listener.exposure.is_shared().then(|| names::keys(SHARING_KEYS.map(|key| (key, group.as_str()))));
    let mut metadata = metadata_of(cluster, way, &way.service, way.templates[0], &sharing.unwrap_or_default());
    metadata.finalizers = filled(finalizers);
    Object::new(ObjectKind::Service, &Service { metadata, spec: Some(spec), status: None })
}

fn render_route(cluster: &Cluster, way: &Way<'_>, kind: ObjectKind) -> Object {
    let (host, port) = (way.entrance.host.clone(), way.listener.port);
    if kind == ObjectKind::Ingress {
        let annotations = names::keys(PASSED_THROUGH);
        let metadata = metadata_of(cluster, way, &way.route, way.templates[1], &annotations);
        let spec = Some(ingress(way, host));
        return Object::new(kind, &Ingress { metadata, spec, status: None });
    }
    let mut spec = match kind {
        ObjectKind::Route => json!({
            "to": {"kind": "Service", "name": way.service},
            "port": {"targetPort": port},
            "tls": {"termination": "passthrough"},
        }),
        _ => json!({
            "parentRefs": way.listener.exposure.gateways,
            "hostnames": [&host],
            "rules": [{"backendRefs": [{"name": way.service, "port": port}]}],
        }),
    };
    // OpenShift generates a host if none is given.
    if let Some(host) = host.filter(|_| kind == ObjectKind::Route) {
        spec["host"] = host.into();
    }
    let metadata = metadata_of(cluster, way, &way.route, way.templates[2], &Keys::new());
    Object::new(kind, &json!({"metadata": metadata, "spec": spec}))
}

fn ingress(way: &Way<'_>, host: Option<String>) -> IngressSpec {
    let service = IngressServiceBackend {
        name: way.service.clone(),
        port: Some(ServiceBackendPort { name: None, number: Some(way.listener.port.into()) }),
    };
    let path = HTTPIngressPath {
        path: Some("/".to_owned()),
        path_type: "Prefix".to_owned(),
        backend: IngressBackend { service: Some(service), resource: None },
    };
    IngressSpec {
        ingress_class_name: way.listener.exposure.class.clone(),
        rules: Some(vec![IngressRule { host: host.clone(), http: Some(HTTPIngressRuleValue { paths: vec![path] }) }]),
        tls: Some(vec![IngressTLS { hosts: Some(host.into_iter().collect()), secret_name: None }]),
        default_backend: None,
    }
}
