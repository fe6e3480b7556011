//! The fields of all kinds that run HTTP servers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{
    BudgetTemplate, ClientAuthentication, ClientTls, DeploymentTemplate, Logging, ObjectTemplate, PodTemplate, Probe,
    Resources, ServiceTemplate,
};
use crate::Condition;

/// The fields in the spec of every kind that runs HTTP servers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Servers {
    /// number of servers; 1 by default
    #[schemars(range(min = 0))]
    pub replicas: Option<i64>,
    /// image of the servers; the operator's default when absent
    pub image: Option<String>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the servers authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// CPU and memory of each server, as in Kubernetes
    pub resources: Option<Resources>,
    /// timing of the probe, as in Kubernetes
    pub liveness_probe: Option<Probe>,
    /// timing of the probe, as in Kubernetes
    pub readiness_probe: Option<Probe>,
    /// log levels, here or in a ConfigMap
    pub logging: Option<Logging>,
}

/// Templates for the generated objects.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServerTemplate {
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// the Service of the API
    pub api_service: Option<ServiceTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// metadata of the servers' ServiceAccount
    pub service_account: Option<ObjectTemplate>,
}

/// The observed state of the servers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServerStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// address of the API
    pub url: Option<String>,
    /// number of servers
    pub replicas: Option<i64>,
    /// selects the pods, for autoscalers
    pub label_selector: Option<String>,
}
