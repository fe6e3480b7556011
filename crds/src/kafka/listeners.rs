//! Listeners, which are a list since Strimzi 0.20.

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_with_macros::skip_serializing_none;

use super::ListenersByKind;
use crate::shared::{
    CertificateAndKey, ExternalTrafficPolicy, FreeObject, IpFamily, IpFamilyPolicy, KeyInSecret, Peer, PlainMap,
    TrustedCertificate,
};

/// The listeners of a cluster, in either form. The API server checks only the list.
#[derive(JsonSchema, Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Listeners {
    List(Vec<Listener>),
    ByKind(Box<ListenersByKind>),
}

// The derived decoder would only say that no variant matches, and would take a faulty list of three for the three kinds.
impl<'de> Deserialize<'de> for Listeners {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Listeners, D::Error> {
        let listeners = match Value::deserialize(deserializer)? {
            list @ Value::Array(_) => serde_json::from_value(list).map(Listeners::List),
            object => serde_json::from_value(object).map(Listeners::ByKind),
        };
        listeners.map_err(D::Error::custom)
    }
}

/// A port for clients.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Listener {
    /// 1 to 11 lower-case letters and digits
    #[schemars(required, pattern("^[a-z0-9]{1,11}$"))]
    pub name: Option<String>,
    /// port inside Kubernetes; 9404 and 9999 are reserved
    #[schemars(required, range(min = 9092, max = 65535))]
    pub port: Option<i64>,
    /// how clients reach it; internal is for clients in the same Kubernetes
    #[schemars(required)]
    pub type_: Option<ListenerType>,
    /// whether connections are encrypted
    #[schemars(required)]
    pub tls: Option<bool>,
    /// how clients authenticate; without it, everyone may connect
    pub authentication: Option<Box<ListenerAuthentication>>,
    /// who may connect, as in Kubernetes; everybody when absent
    pub network_policy_peers: Option<Vec<Peer>>,
    /// certificates, addresses and limits
    pub configuration: Option<Box<ListenerConfiguration>>,
}

/// The value of [`Listener::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ListenerType {
    Internal,
    #[serde(rename = "cluster-ip")]
    ClusterIp,
    NodePort,
    LoadBalancer,
    Route,
    Ingress,
    TlsRoute,
}

/// The value of [`Listener::configuration`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerConfiguration {
    /// a certificate of your own
    pub broker_cert_chain_and_key: Option<CertificateAndKey>,
    /// the address that clients start with
    pub bootstrap: Option<BootstrapAddress>,
    /// the addresses of single brokers
    pub brokers: Option<Vec<BrokerAddress>>,
    /// host of each broker's Ingress or route, with {nodeId} or {nodePodName}
    pub host_template: Option<String>,
    /// the host that each broker tells clients, in the same form
    pub advertised_host_template: Option<String>,
    /// the port that each broker tells clients, such as 9000 + {nodeId}
    pub advertised_port_template: Option<String>,
    /// puts all brokers behind one load balancer address, each at its own port, such as 9100 + {nodeId}
    pub shared_address_port_template: Option<String>,
    /// annotations of each broker's Service and route
    pub per_broker_annotations_template: Option<PlainMap>,
    /// labels of each broker's Service and route
    pub per_broker_labels_template: Option<PlainMap>,
    /// class of the Ingresses or load balancers
    pub class: Option<String>,
    /// nodeport, loadbalancer: as in Kubernetes
    pub external_traffic_policy: Option<ExternalTrafficPolicy>,
    /// loadbalancer: as in Kubernetes
    pub load_balancer_source_ranges: Option<Vec<String>>,
    /// loadbalancer: finalizers of the Services
    pub finalizers: Option<Vec<String>>,
    /// loadbalancer: true by default
    pub create_bootstrap_service: Option<bool>,
    /// loadbalancer: as in Kubernetes
    pub allocate_load_balancer_node_ports: Option<bool>,
    /// of the listener's own Services, as in Kubernetes
    pub publish_not_ready_addresses: Option<bool>,
    /// internal, cluster-ip: advertises names with the cluster's DNS domain
    pub use_service_dns_domain: Option<bool>,
    /// of the listener's own Services, as in Kubernetes
    pub ip_family_policy: Option<IpFamilyPolicy>,
    /// of the listener's own Services, as in Kubernetes
    pub ip_families: Option<Vec<IpFamily>>,
    /// maximum connections per broker
    pub max_connections: Option<i64>,
    /// maximum new connections per broker and second
    pub max_connection_creation_rate: Option<i64>,
    /// nodeport: the address of the machine to advertise
    pub preferred_node_port_address_type: Option<NodeAddressType>,
    /// tlsroute: the Gateways, as in Kubernetes
    pub parent_refs: Option<Vec<ParentReference>>,
}

/// The value of [`ListenerConfiguration::preferred_node_port_address_type`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum NodeAddressType {
    #[serde(rename = "ExternalDNS")]
    ExternalDns,
    #[serde(rename = "ExternalIP")]
    ExternalIp,
    #[serde(rename = "InternalDNS")]
    InternalDns,
    #[serde(rename = "InternalIP")]
    InternalIp,
    Hostname,
}

/// An element of [`ListenerConfiguration::parent_refs`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ParentReference {
    pub kind: Option<String>,
    pub group: Option<String>,
    pub name: Option<String>,
    pub namespace: Option<String>,
    pub port: Option<i64>,
    pub section_name: Option<String>,
}

/// The address that clients start with.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BootstrapAddress {
    /// more names for the brokers' certificates
    pub alternative_names: Option<Vec<String>>,
    /// host of the Ingress or route
    pub host: Option<String>,
    /// nodeport, loadbalancer: a fixed node port
    pub node_port: Option<i64>,
    /// loadbalancer: the address to ask for
    #[serde(rename = "loadBalancerIP")]
    pub load_balancer_ip: Option<String>,
    /// nodeport: external addresses of the Service
    #[serde(rename = "externalIPs")]
    pub external_ips: Option<Vec<String>>,
    /// annotations of the Service and its route
    pub annotations: Option<PlainMap>,
    /// labels of the Service and its route
    pub labels: Option<PlainMap>,
}

/// The address of one broker.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerAddress {
    /// id of the broker
    #[schemars(required)]
    pub broker: Option<i64>,
    /// the host that the broker tells clients
    pub advertised_host: Option<String>,
    /// the port that the broker tells clients
    #[schemars(range(min = 1, max = 65535))]
    pub advertised_port: Option<i64>,
    /// host of the Ingress or route
    pub host: Option<String>,
    /// nodeport, loadbalancer: a fixed node port
    pub node_port: Option<i64>,
    /// loadbalancer: the address to ask for
    #[serde(rename = "loadBalancerIP")]
    pub load_balancer_ip: Option<String>,
    /// nodeport: external addresses of the Service
    #[serde(rename = "externalIPs")]
    pub external_ips: Option<Vec<String>>,
    /// replaces perBrokerAnnotationsTemplate for this broker, except for the keys that keep it private
    pub annotations: Option<PlainMap>,
    /// replaces perBrokerLabelsTemplate for this broker
    pub labels: Option<PlainMap>,
}

/// The authentication of clients. Strimzi had the type oauth from 0.14 to 0.51, and has custom since 0.28.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerAuthentication {
    /// client certificates, passwords, access tokens, or listenerConfig
    #[schemars(required)]
    pub type_: Option<ListenerAuthenticationType>,
    /// custom: uses SASL
    pub sasl: Option<bool>,
    /// custom: the listener's settings, by Kafka's keys without their prefix
    pub listener_config: Option<FreeObject>,
    /// custom: mounted below /opt/kafka/custom-authn-secrets
    pub secrets: Option<Vec<KeyInSecret>>,
    /// oauth: false for opaque tokens, which need introspection
    pub access_token_is_jwt: Option<bool>,
    /// oauth: requires the token type Bearer; true by default
    pub check_access_token_type: Option<bool>,
    /// oauth: requires clientId among the audiences
    pub check_audience: Option<bool>,
    /// oauth: requires validIssuerUri; true by default
    pub check_issuer: Option<bool>,
    /// oauth: audience of tokens for PLAIN clients
    pub client_audience: Option<String>,
    /// oauth: grant type of tokens for PLAIN clients
    pub client_grant_type: Option<String>,
    /// oauth: the brokers' id at the provider
    pub client_id: Option<String>,
    /// oauth: scope of tokens for PLAIN clients
    pub client_scope: Option<String>,
    /// oauth: the brokers' secret, for introspection
    pub client_secret: Option<KeyInSecret>,
    /// oauth: 60 by default
    pub connect_timeout_seconds: Option<i64>,
    /// oauth: a JsonPath filter that tokens must match
    pub custom_claim_check: Option<String>,
    /// oauth: accepts a provider's certificate for another host
    pub disable_tls_hostname_verification: Option<bool>,
    /// no effect: always enabled
    #[serde(rename = "enableECDSA")]
    pub enable_ecdsa: Option<bool>,
    /// no effect: calls are always counted
    pub enable_metrics: Option<bool>,
    /// oauth: offers OAUTHBEARER; true by default
    pub enable_oauth_bearer: Option<bool>,
    /// oauth: offers PLAIN
    pub enable_plain: Option<bool>,
    /// oauth: a broker does not start without the provider's keys
    pub fail_fast: Option<bool>,
    /// oauth: used if userNameClaim is missing
    pub fallback_user_name_claim: Option<String>,
    /// oauth: prefix of such names
    pub fallback_user_name_prefix: Option<String>,
    /// no effect: no authorizer uses groups
    pub groups_claim: Option<String>,
    /// no effect: no authorizer uses groups
    pub groups_claim_delimiter: Option<String>,
    /// oauth: repetitions of a failed call; 0 by default
    pub http_retries: Option<i64>,
    /// oauth: pause between them
    pub http_retry_pause_ms: Option<i64>,
    /// oauth: sends an Accept header; true by default
    pub include_accept_header: Option<bool>,
    /// oauth: asks the provider about each token
    pub introspection_endpoint_uri: Option<String>,
    /// oauth: the keys that verify tokens on the broker
    pub jwks_endpoint_uri: Option<String>,
    /// oauth: how long keys stay valid; 360 by default
    #[schemars(range(min = 1))]
    pub jwks_expiry_seconds: Option<i64>,
    /// oauth: also uses keys not marked for signing
    pub jwks_ignore_key_use: Option<bool>,
    /// oauth: least time between downloads; 1 by default
    #[schemars(range(min = 0))]
    pub jwks_min_refresh_pause_seconds: Option<i64>,
    /// oauth: time between downloads; 300 by default
    #[schemars(range(min = 1))]
    pub jwks_refresh_seconds: Option<i64>,
    /// oauth: longest session
    pub max_seconds_without_reauthentication: Option<i64>,
    /// oauth: 60 by default
    pub read_timeout_seconds: Option<i64>,
    /// oauth: a file with a token for calling the provider
    pub server_bearer_token_location: Option<String>,
    /// oauth: the provider's CAs, instead of the public ones
    pub tls_trusted_certificates: Option<Vec<TrustedCertificate>>,
    /// oauth: exchanges the id and secret of PLAIN clients for tokens
    pub token_endpoint_uri: Option<String>,
    /// oauth: asked for the name if introspection has none
    pub user_info_endpoint_uri: Option<String>,
    /// oauth: the claim with the user's name
    pub user_name_claim: Option<String>,
    /// oauth: prefix of user names
    pub user_name_prefix: Option<String>,
    /// oauth: the required issuer
    pub valid_issuer_uri: Option<String>,
    /// oauth: the token type that introspection must report
    pub valid_token_type: Option<String>,
}

/// The value of [`ListenerAuthentication::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ListenerAuthenticationType {
    Tls,
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    Oauth,
    Custom,
}
