//! What leads clients to a listener that is not only for pods: services, and the routes to them.

use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::Metadata;
use crate::object::ObjectKind;

/// How clients reach a listener.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListenerType {
    /// By the names of pods. On one machine every listener is of this type.
    #[default]
    Internal,
    /// By a service for each broker.
    ClusterIp,
    /// By a port of every machine for each broker.
    NodePort,
    /// By a load balancer for each broker.
    LoadBalancer,
    /// By Ingresses, which tell brokers apart by the name that clients ask for in TLS.
    Ingress,
    /// The same by the routes of OpenShift.
    Route,
    /// The same by the gateways of Kubernetes.
    TlsRoute,
}

/// What the user says of services and routes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Exposure {
    /// The class of Ingresses or load balancers.
    pub class: Option<String>,
    /// Whether requests may go by other machines than the broker's own.
    pub traffic_policy: Option<String>,
    /// The networks that the load balancer for bootstrapping admits.
    pub bootstrap_ranges: Vec<String>,
    /// The networks that the load balancers of brokers admit.
    pub broker_ranges: Vec<String>,
    /// Finalizers of the services: Kubernetes deletes a service once all of them are removed.
    pub finalizers: Vec<String>,
    /// Whether clients begin at a load balancer of its own, and not at those of the brokers.
    pub has_bootstrap: bool,
    /// Whether load balancers need ports of the machines.
    pub allocates_node_ports: Option<bool>,
    /// Whether services lead to brokers that are not ready.
    pub includes_unready: Option<bool>,
    /// Whether services have one IP family or two.
    pub ip_family_policy: Option<String>,
    /// The IP families, the preferred one first.
    pub ip_families: Vec<String>,
    /// The type of the machines' address that clients are told; the first of the usual order without.
    pub machine_address: Option<String>,
    /// The gateways that routes belong to.
    pub gateways: Vec<Value>,
    /// Where clients begin.
    pub bootstrap: Entrance,
    /// The way to single brokers.
    pub brokers: BTreeMap<NodeId, Entrance>,
}

/// What the user says of one service, and of the route to it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Entrance {
    /// The host by which a route is chosen.
    pub host: Option<String>,
    /// The port of the service where brokers share an address; otherwise it is the port of the listener.
    pub shared_port: Option<u16>,
    /// The port of every machine.
    pub node_port: Option<i32>,
    /// The address that is asked of the load balancer.
    pub load_balancer_ip: Option<String>,
    /// Further addresses of machines.
    pub external_ips: Vec<String>,
    /// Labels and annotations.
    pub metadata: Metadata,
}

/// A host and port that clients connect to. The host is empty where it is that of the machine which a pod runs on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// The host.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl Exposure {
    /// Returns whether all services ask for the same load balancer address.
    pub fn is_shared(&self) -> bool {
        self.brokers.values().any(|entrance| entrance.shared_port.is_some())
    }
}

impl ListenerType {
    const ALL: [ListenerType; 7] = [
        ListenerType::Internal,
        ListenerType::ClusterIp,
        ListenerType::NodePort,
        ListenerType::LoadBalancer,
        ListenerType::Ingress,
        ListenerType::Route,
        ListenerType::TlsRoute,
    ];

    /// Its name in the resource.
    pub const fn name(self) -> &'static str {
        match self {
            ListenerType::Internal => "internal",
            ListenerType::ClusterIp => "cluster-ip",
            ListenerType::NodePort => "nodeport",
            ListenerType::LoadBalancer => "loadbalancer",
            ListenerType::Ingress => "ingress",
            ListenerType::Route => "route",
            ListenerType::TlsRoute => "tlsroute",
        }
    }

    /// The type of a name.
    pub fn from_name(name: &str) -> Option<ListenerType> {
        ListenerType::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// The kind of the routes that lead to its services, where they need any.
    pub const fn route(self) -> Option<ObjectKind> {
        match self {
            ListenerType::Ingress => Some(ObjectKind::Ingress),
            ListenerType::Route => Some(ObjectKind::Route),
            ListenerType::TlsRoute => Some(ObjectKind::TlsRoute),
            _ => None,
        }
    }
}
