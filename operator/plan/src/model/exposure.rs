//! The Services and routes that expose a listener.

use std::collections::BTreeMap;

use ottla_model::ObjectKind;
use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::Metadata;

/// How clients reach a listener.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListenerType {
    /// By pod DNS names. On one machine, every listener has this type.
    #[default]
    Internal,
    /// By a ClusterIP Service per broker.
    ClusterIp,
    /// By a node port per broker.
    NodePort,
    /// By a load balancer per broker.
    LoadBalancer,
    /// By Ingresses, which select the broker by the TLS server name (SNI).
    Ingress,
    /// By OpenShift Routes, also using SNI.
    Route,
    /// By TLSRoutes of the Gateway API, also using SNI.
    TlsRoute,
}

/// The user's settings for the Services and routes of a listener.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Exposure {
    /// The class of Ingresses or load balancers.
    pub class: Option<String>,
    /// The `externalTrafficPolicy`: whether traffic may pass through other machines than the broker's.
    pub traffic_policy: Option<String>,
    /// The source ranges that the bootstrap load balancer admits.
    pub bootstrap_ranges: Vec<String>,
    /// The source ranges that the brokers' load balancers admit.
    pub broker_ranges: Vec<String>,
    /// The finalizers of the Services.
    pub finalizers: Vec<String>,
    /// Whether there is a separate bootstrap load balancer. Otherwise clients bootstrap from those of the brokers.
    pub has_bootstrap: bool,
    /// Whether load balancers get node ports.
    pub allocates_node_ports: Option<bool>,
    /// Whether Services include brokers that are not ready.
    pub includes_unready: Option<bool>,
    /// The IP family policy: single-stack or dual-stack.
    pub ip_family_policy: Option<String>,
    /// The IP families, the preferred one first.
    pub ip_families: Vec<String>,
    /// The type of machine address to advertise. Without it, the first available type is used.
    pub machine_address: Option<String>,
    /// The `parentRefs` of TLSRoutes.
    pub gateways: Vec<Value>,
    /// The settings for bootstrapping.
    pub bootstrap: Entrance,
    /// The settings for individual brokers.
    pub brokers: BTreeMap<NodeId, Entrance>,
}

/// The user's settings for one Service and its route.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Entrance {
    /// The host of the route.
    pub host: Option<String>,
    /// The Service port if brokers share an address. Otherwise the listener's port is used.
    pub shared_port: Option<u16>,
    /// The node port.
    pub node_port: Option<i32>,
    /// The address to request from the load balancer.
    pub load_balancer_ip: Option<String>,
    /// The `externalIPs` of the Service.
    pub external_ips: Vec<String>,
    /// Labels and annotations.
    pub metadata: Metadata,
}

/// A host and port that clients connect to. An empty host means the address of the pod's machine.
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

    /// Returns the name used in the resource.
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

    /// Parses the name used in the resource.
    pub fn from_name(name: &str) -> Option<ListenerType> {
        ListenerType::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Returns the kind of route that this type uses, if any.
    pub const fn route(self) -> Option<ObjectKind> {
        match self {
            ListenerType::Ingress => Some(ObjectKind::Ingress),
            ListenerType::Route => Some(ObjectKind::Route),
            ListenerType::TlsRoute => Some(ObjectKind::TlsRoute),
            _ => None,
        }
    }
}
