//! The settings that every kind with pods has for its process.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{FromConfigMap, PlainMap};

const HEAP_SIZE: &str = "[0-9]+[mMgG]?";

/// CPU and memory requests and limits, as in Kubernetes. Quantities were untyped in older versions: `cpu: 0.5` is a
/// number there.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Resources {
    /// limits, such as `memory: 4Gi`
    pub limits: Option<PlainMap>,
    /// requests, such as `cpu: 500m`
    pub requests: Option<PlainMap>,
    pub claims: Option<Vec<ResourceClaim>>,
}

/// An element of [`Resources::claims`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ResourceClaim {
    pub name: Option<String>,
    pub request: Option<String>,
}

/// Timing of the probe, as in Kubernetes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Probe {
    #[schemars(range(min = 0))]
    pub initial_delay_seconds: Option<i64>,
    #[schemars(range(min = 0))]
    pub timeout_seconds: Option<i64>,
    pub period_seconds: Option<i64>,
    pub success_threshold: Option<i64>,
    pub failure_threshold: Option<i64>,
}

/// Options of the Java virtual machine.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JvmOptions {
    /// advanced options
    #[serde(rename = "-XX")]
    pub xx: Option<PlainMap>,
    /// initial heap
    #[schemars(pattern(HEAP_SIZE))]
    #[serde(rename = "-Xms")]
    pub xms: Option<String>,
    /// largest heap; 75% of the memory by default
    #[schemars(pattern(HEAP_SIZE))]
    #[serde(rename = "-Xmx")]
    pub xmx: Option<String>,
    /// logs garbage collections
    pub gc_logging_enabled: Option<bool>,
    /// system properties
    pub java_system_properties: Option<Vec<SystemProperty>>,
}

/// An element of [`JvmOptions::java_system_properties`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SystemProperty {
    /// its key
    pub name: Option<String>,
    /// its value
    pub value: Option<String>,
}

/// The JMX port of a Java worker.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxOptions {
    /// requires a login
    pub authentication: Option<JmxAuthentication>,
}

/// The value of [`JmxOptions::authentication`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxAuthentication {
    /// a generated password in a Secret
    #[schemars(required)]
    pub type_: Option<JmxAuthenticationType>,
}

/// The value of [`JmxAuthentication::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum JmxAuthenticationType {
    Password,
}

/// Log levels, here or in a ConfigMap. `valueFrom` replaced `name` in Strimzi 0.22.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Logging {
    /// inline reads loggers, and external reads valueFrom
    #[schemars(required)]
    pub type_: Option<LoggingType>,
    /// levels, by Log4j's keys
    pub loggers: Option<PlainMap>,
    /// the ConfigMap, until 0.22
    pub name: Option<String>,
    /// a Log4j configuration
    pub value_from: Option<FromConfigMap>,
}

/// The value of [`Logging::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LoggingType {
    Inline,
    External,
}

/// The metrics that are served, and their names.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MetricsConfig {
    /// the exporter reads valueFrom, and the reporter reads values
    #[schemars(required)]
    pub type_: Option<MetricsType>,
    /// rules of the JMX exporter
    pub value_from: Option<FromConfigMap>,
    /// settings of the reporter
    pub values: Option<ReporterValues>,
}

/// The value of [`MetricsConfig::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum MetricsType {
    JmxPrometheusExporter,
    StrimziMetricsReporter,
}

/// The value of [`MetricsConfig::values`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReporterValues {
    /// regular expressions for the names to serve
    pub allow_list: Option<Vec<String>>,
}

/// The way in which a pod learns its rack.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Rack {
    /// topology-label by default
    pub type_: Option<RackType>,
    /// label of the Kubernetes node that names the rack
    pub topology_key: Option<String>,
    /// the variable with the rack, for the type environment-variable
    pub env_var_name: Option<String>,
}

/// The value of [`Rack::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RackType {
    TopologyLabel,
    EnvironmentVariable,
}

/// Distributed tracing.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Tracing {
    /// opentelemetry; jaeger has no effect
    #[schemars(required)]
    pub type_: Option<TracingType>,
}

/// The value of [`Tracing::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum TracingType {
    OpenTelemetry,
    Jaeger,
}
