//! Listeners until Strimzi 0.22: at most one of each of three kinds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{ListenerAuthentication, NodeAddressType};
use crate::shared::{CertificateAndKey, Peer, PlainMap};

/// The form of listeners until Strimzi 0.22.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenersByKind {
    /// port 9092, without TLS
    pub plain: Option<PlainListener>,
    /// port 9093, with TLS
    pub tls: Option<TlsListener>,
    /// port 9094, for clients outside Kubernetes
    pub external: Option<ExternalListener>,
}

/// The value of [`ListenersByKind::plain`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PlainListener {
    /// how clients authenticate
    pub authentication: Option<Box<ListenerAuthentication>>,
    /// who may connect, as in Kubernetes
    pub network_policy_peers: Option<Vec<Peer>>,
}

/// The value of [`ListenersByKind::tls`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TlsListener {
    /// how clients authenticate
    pub authentication: Option<Box<ListenerAuthentication>>,
    /// who may connect, as in Kubernetes
    pub network_policy_peers: Option<Vec<Peer>>,
    /// a certificate of your own
    pub configuration: Option<TlsListenerConfiguration>,
}

/// The value of [`TlsListener::configuration`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TlsListenerConfiguration {
    /// a certificate and its private key in a Secret, in PEM form
    pub broker_cert_chain_and_key: Option<CertificateAndKey>,
}

/// The value of [`ListenersByKind::external`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalListener {
    /// how clients reach it
    #[schemars(required)]
    pub type_: Option<ExternalListenerType>,
    /// true by default
    pub tls: Option<bool>,
    /// how clients authenticate
    pub authentication: Option<Box<ListenerAuthentication>>,
    /// class of the Ingresses
    pub class: Option<String>,
    /// who may connect, as in Kubernetes
    pub network_policy_peers: Option<Vec<Peer>>,
    /// certificates and addresses
    pub configuration: Option<ExternalListenerConfiguration>,
    /// more addresses
    pub overrides: Option<ExternalOverrides>,
}

/// The value of [`ExternalListener::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ExternalListenerType {
    Route,
    LoadBalancer,
    NodePort,
    Ingress,
}

/// The value of [`ExternalListener::configuration`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalListenerConfiguration {
    /// the address that clients start with
    pub bootstrap: Option<ExternalBootstrap>,
    /// the addresses of single brokers
    pub brokers: Option<Vec<ExternalBroker>>,
    /// a certificate and its private key in a Secret, in PEM form
    pub broker_cert_chain_and_key: Option<CertificateAndKey>,
    /// nodeport: the address of the machine to advertise
    pub preferred_address_type: Option<NodeAddressType>,
}

/// The value of [`ExternalListenerConfiguration::bootstrap`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalBootstrap {
    /// another name for the brokers' certificates
    pub address: Option<String>,
    /// annotations of the Service and its route
    pub dns_annotations: Option<PlainMap>,
    /// host of the Ingress or route
    pub host: Option<String>,
}

/// An element of [`ExternalListenerConfiguration::brokers`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalBroker {
    /// id of the broker
    pub broker: Option<i64>,
    /// the host that the broker tells clients
    pub advertised_host: Option<String>,
    /// the port that the broker tells clients
    #[schemars(range(min = 1, max = 65535))]
    pub advertised_port: Option<i64>,
    /// host of the Ingress or route
    pub host: Option<String>,
    /// annotations of the Service and its route
    pub dns_annotations: Option<PlainMap>,
}

/// The value of [`ExternalListener::overrides`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalOverrides {
    /// the address that clients start with
    pub bootstrap: Option<BootstrapOverride>,
    /// the addresses of single brokers
    pub brokers: Option<Vec<BrokerOverride>>,
}

/// The value of [`ExternalOverrides::bootstrap`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BootstrapOverride {
    /// another name for the brokers' certificates
    pub address: Option<String>,
    /// annotations of the Service and its route
    pub dns_annotations: Option<PlainMap>,
    /// nodeport, loadbalancer: a fixed node port
    pub node_port: Option<i64>,
    /// host of the Ingress or route
    pub host: Option<String>,
    /// loadbalancer: the address to ask for
    #[serde(rename = "loadBalancerIP")]
    pub load_balancer_ip: Option<String>,
}

/// An element of [`ExternalOverrides::brokers`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerOverride {
    /// id of the broker
    pub broker: Option<i64>,
    /// the host that the broker tells clients
    pub advertised_host: Option<String>,
    /// the port that the broker tells clients
    #[schemars(range(min = 1, max = 65535))]
    pub advertised_port: Option<i64>,
    /// nodeport, loadbalancer: a fixed node port
    pub node_port: Option<i64>,
    /// host of the Ingress or route
    pub host: Option<String>,
    /// loadbalancer: the address to ask for
    #[serde(rename = "loadBalancerIP")]
    pub load_balancer_ip: Option<String>,
    /// annotations of the Service and its route
    pub dns_annotations: Option<PlainMap>,
}
