//! KafkaAccess: one Secret with all that an application needs to connect, in the format of servicebinding.io.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::ObjectTemplate;

/// The cluster and the user that an application connects with.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "access.strimzi.io", version = "v1alpha1", kind = "KafkaAccess", shortname = "ka", namespaced)]
#[kube(doc = "The connection details of an application.", status = "KafkaAccessStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaAccessSpec {
    /// the cluster
    #[schemars(required)]
    pub kafka: Option<KafkaReference>,
    /// the user whose credentials are copied
    pub user: Option<UserReference>,
    /// name of the Secret; by default the name of this resource
    pub secret_name: Option<String>,
    /// templates for the generated objects
    pub template: Option<AccessTemplate>,
}

/// The value of [`KafkaAccessSpec::kafka`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaReference {
    /// name of the Kafka resource
    #[schemars(required)]
    pub name: Option<String>,
    /// its namespace; a Kafka in another one must allow this with the annotation ottla.io/allow-access-from
    pub namespace: Option<String>,
    /// name of the listener; by default one that accepts the user, preferably of type internal
    pub listener: Option<String>,
}

/// The value of [`KafkaAccessSpec::user`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserReference {
    /// KafkaUser
    #[schemars(required)]
    pub kind: Option<String>,
    /// kafka.strimzi.io
    #[schemars(required)]
    pub api_group: Option<String>,
    /// name of the KafkaUser
    #[schemars(required)]
    pub name: Option<String>,
    /// its namespace; a KafkaUser in another one must allow this with the annotation ottla.io/allow-access-from
    pub namespace: Option<String>,
}

/// The value of [`KafkaAccessSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AccessTemplate {
    /// metadata of the Secret
    pub secret: Option<ObjectTemplate>,
}

/// The state of the Secret.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaAccessStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// the Secret, for servicebinding.io
    pub binding: Option<Binding>,
}

/// The value of [`KafkaAccessStatus::binding`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Binding {
    /// name of the Secret
    pub name: Option<String>,
}
