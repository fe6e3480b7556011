//! `spec.kafka`: the brokers and controllers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};
use serde_with_macros::skip_serializing_none;

use super::{Listeners, TlsSidecar};
use crate::schema::derive::shallow;
use crate::shared::{
    Affinity, BudgetTemplate, ContainerTemplate, ExternalServiceTemplate, FreeObject, JmxOptions, JvmOptions, Logging,
    MetricsConfig, ObjectTemplate, PlainMap, PodTemplate, Probe, Rack, Resources, ServiceTemplate, StatefulSetTemplate,
    Storage, Toleration, TrustedCertificate,
};

/// The value of [`super::KafkaSpec::kafka`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterSpec {
    /// version of Kafka; Ottla's brokers speak 4.4 whatever it says
    pub version: Option<String>,
    /// version of the metadata log's format; only compared with the cluster's, and a difference gets a warning
    pub metadata_version: Option<String>,
    /// number of nodes of a cluster without node pools
    #[schemars(range(min = 1))]
    pub replicas: Option<i64>,
    /// image of the pods; the operator's default when absent
    pub image: Option<String>,
    /// no effect: the operator tells the brokers their racks
    pub broker_rack_init_image: Option<String>,
    /// where clients connect: an array, or an object in the oldest versions
    #[schemars(required)]
    pub listeners: Option<Listeners>,
    /// configuration of the brokers, by Kafka's own keys, such as `default.replication.factor: 3`
    pub config: Option<FreeObject>,
    /// storage of the nodes of a cluster without node pools
    pub storage: Option<Storage>,
    /// authorization of clients
    pub authorization: Option<Authorization>,
    /// how a broker learns its rack
    pub rack: Option<Rack>,
    /// as in Kubernetes; template.pod.affinity takes precedence
    #[schemars(transform = shallow)]
    pub affinity: Option<Affinity>,
    /// as in Kubernetes; template.pod.tolerations takes precedence
    pub tolerations: Option<Vec<Toleration>>,
    /// timing of the probe, as in Kubernetes
    pub liveness_probe: Option<Probe>,
    /// timing of the probe, as in Kubernetes
    pub readiness_probe: Option<Probe>,
    /// no effect: the brokers have no Java virtual machine
    pub jvm_options: Option<JvmOptions>,
    /// no effect: the brokers have no Java virtual machine
    pub jmx_options: Option<JmxOptions>,
    /// CPU and memory of nodes whose pool sets none, as in Kubernetes
    pub resources: Option<Resources>,
    /// rules of the JMX exporter, until 0.22; metricsConfig takes precedence
    pub metrics: Option<FreeObject>,
    /// which metrics are served, under which names
    pub metrics_config: Option<MetricsConfig>,
    /// log levels, here or in a ConfigMap
    pub logging: Option<Logging>,
    /// no effect: no sidecar is needed
    #[schemars(transform = shallow)]
    pub tls_sidecar: Option<TlsSidecar>,
    /// older segments in a remote store
    pub tiered_storage: Option<TieredStorage>,
    /// quotas of clients
    pub quotas: Option<Quotas>,
    /// templates for the generated objects
    pub template: Option<Box<ClusterTemplate>>,
}

impl ClusterSpec {
    /// Returns an entry of `config`, unless it is absent or null.
    pub fn setting(&self, key: &str) -> Option<&Value> {
        self.config.as_ref()?.get(key).filter(|value| !value.is_null())
    }
}

/// The value of [`ClusterSpec::authorization`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Authorization {
    /// simple uses ACLs; opa and keycloak ask those services; custom names a built-in class
    #[schemars(required)]
    pub type_: Option<AuthorizationType>,
    /// principals that may do everything
    pub super_users: Option<Vec<String>>,
    /// custom: Kafka's StandardAuthorizer, OpaAuthorizer or KeycloakAuthorizer
    pub authorizer_class: Option<String>,
    /// custom: lets the operator manage the ACLs of KafkaUsers
    pub supports_admin_api: Option<bool>,
    /// keycloak: the client that owns the permissions
    pub client_id: Option<String>,
    /// keycloak: where grants are requested
    pub token_endpoint_uri: Option<String>,
    /// keycloak: ACLs decide what Keycloak does not grant
    pub delegate_to_kafka_acls: Option<bool>,
    /// keycloak: accepts a certificate for another host
    pub disable_tls_hostname_verification: Option<bool>,
    /// opa, keycloak: the CAs of the service, instead of the public ones
    pub tls_trusted_certificates: Option<Vec<TrustedCertificate>>,
    /// keycloak: 60 by default
    #[schemars(range(min = 1))]
    pub connect_timeout_seconds: Option<i64>,
    /// keycloak: 60 by default
    #[schemars(range(min = 1))]
    pub read_timeout_seconds: Option<i64>,
    /// keycloak: repetitions of a failed call; 0 by default
    #[schemars(range(min = 0))]
    pub http_retries: Option<i64>,
    /// no effect: calls to the service are always counted
    pub enable_metrics: Option<bool>,
    /// keycloak: sends an Accept header; true by default
    pub include_accept_header: Option<bool>,
    /// keycloak: time between refreshes of grants; 20 by default
    #[schemars(range(min = 0))]
    pub grants_refresh_period_seconds: Option<i64>,
    /// keycloak: refreshes at a time; 5 by default
    #[schemars(range(min = 1))]
    pub grants_refresh_pool_size: Option<i64>,
    /// keycloak: how long unused grants are kept; 300 by default
    #[schemars(range(min = 1))]
    pub grants_max_idle_time_seconds: Option<i64>,
    /// keycloak: time between removals of unused grants; 300 by default
    #[schemars(range(min = 1))]
    pub grants_gc_period_seconds: Option<i64>,
    /// keycloak: fetches grants for each new session
    pub grants_always_latest: Option<bool>,
    /// opa: the deciding rule, on a server or in a file
    pub url: Option<String>,
    /// opa: allows a request if the policy cannot be asked
    pub allow_on_error: Option<bool>,
    /// no effect: the cache grows as needed
    pub initial_cache_capacity: Option<i64>,
    /// opa: cached decisions; 50000 by default
    pub maximum_cache_size: Option<i64>,
    /// opa: how long a decision is cached; 20 seconds by default
    pub expire_after_ms: Option<i64>,
}

/// The value of [`Authorization::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AuthorizationType {
    Simple,
    Opa,
    Keycloak,
    Custom,
}

/// The value of [`ClusterSpec::tiered_storage`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TieredStorage {
    /// always custom, although the store is built in
    #[schemars(required)]
    pub type_: Option<TieredStorageType>,
    /// the store
    pub remote_storage_manager: Option<RemoteStorageManager>,
}

/// The value of [`TieredStorage::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum TieredStorageType {
    Custom,
}

/// The value of [`TieredStorage::remote_storage_manager`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RemoteStorageManager {
    /// the class of Aiven's plug-in, or absent; any other leaves tiering off
    pub class_name: Option<String>,
    /// no effect: tiered storage is built in
    pub class_path: Option<String>,
    /// settings of the store, by the keys of Aiven's plug-in
    pub config: Option<PlainMap>,
}

/// The value of [`ClusterSpec::quotas`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Quotas {
    /// kafka limits each user, strimzi all clients together
    #[schemars(required)]
    pub type_: Option<QuotasType>,
    /// bytes per second written to each broker
    #[schemars(range(min = 0))]
    pub producer_byte_rate: Option<i64>,
    /// bytes per second read from each broker
    #[schemars(range(min = 0))]
    pub consumer_byte_rate: Option<i64>,
    /// kafka: share of one thread's time on each broker
    #[schemars(range(min = 0))]
    pub request_percentage: Option<i64>,
    /// kafka: partitions created or deleted per second
    #[schemars(range(min = 0))]
    pub controller_mutation_rate: Option<Number>,
    /// strimzi: producers stop at this much free space on any volume
    #[schemars(range(min = 0))]
    pub min_available_bytes_per_volume: Option<i64>,
    /// strimzi: the same, as a share of its size
    #[schemars(range(min = 0, max = 1))]
    pub min_available_ratio_per_volume: Option<Number>,
    /// strimzi: exempt principals, each as User:name
    pub excluded_principals: Option<Vec<String>>,
}

/// The value of [`Quotas::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum QuotasType {
    Kafka,
    Strimzi,
}

/// The value of [`ClusterSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterTemplate {
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// metadata of the StatefulSets
    pub pod_set: Option<ObjectTemplate>,
    /// the older name of podSet
    pub statefulset: Option<StatefulSetTemplate>,
    /// template for the node's container
    pub kafka_container: Option<Box<ContainerTemplate>>,
    /// template for the container that formats the volumes
    pub init_container: Option<Box<ContainerTemplate>>,
    /// no effect: no sidecar is needed
    pub tls_sidecar_container: Option<Box<ContainerTemplate>>,
    /// the Service that pods bootstrap from
    pub bootstrap_service: Option<ServiceTemplate>,
    /// the headless Service of the nodes
    pub brokers_service: Option<ServiceTemplate>,
    /// the bootstrap Service of each listener that is not internal
    pub external_bootstrap_service: Option<ExternalServiceTemplate>,
    /// each broker's Service for such a listener
    pub per_pod_service: Option<ExternalServiceTemplate>,
    /// metadata of the bootstrap Routes and TLSRoutes
    pub external_bootstrap_route: Option<ObjectTemplate>,
    /// metadata of each broker's Routes and TLSRoutes
    pub per_pod_route: Option<ObjectTemplate>,
    /// metadata of the bootstrap Ingresses
    pub external_bootstrap_ingress: Option<ObjectTemplate>,
    /// metadata of each broker's Ingresses
    pub per_pod_ingress: Option<ObjectTemplate>,
    /// metadata of the claims
    pub persistent_volume_claim: Option<ObjectTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// metadata of the nodes' ServiceAccount
    pub service_account: Option<ObjectTemplate>,
    /// metadata of the Secret with the cluster CA's certificate
    pub cluster_ca_cert: Option<ObjectTemplate>,
    /// no effect: the brokers need no rights in Kubernetes
    pub cluster_role_binding: Option<ObjectTemplate>,
    /// no effect: the brokers have no Java virtual machine
    pub jmx_secret: Option<ObjectTemplate>,
}
