//! KafkaUser: a principal of one cluster, with its credentials, rights and quotas.

use core::fmt;

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Number;
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::{FromSecret, ObjectTemplate};

/// The desired state of the user.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaUser", shortname = "ku", namespaced)]
#[kube(doc = "A user.", status = "KafkaUserStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserSpec {
    /// how the user authenticates
    pub authentication: Option<UserAuthentication>,
    /// access rules of the user
    pub authorization: Option<UserAuthorization>,
    /// quotas of the user
    pub quotas: Option<UserQuotas>,
    /// templates for the generated objects
    pub template: Option<UserTemplate>,
}

impl KafkaUserSpec {
    /// Returns how the user authenticates.
    pub fn authentication_type(&self) -> Option<UserAuthenticationType> {
        self.authentication.as_ref()?.type_
    }

    /// Returns the name of the Secret with a user-provided password.
    pub fn password_secret(&self) -> Option<&str> {
        let password = self.authentication.as_ref()?.password.as_ref()?;
        password.value_from.as_ref()?.secret_key_ref.as_ref()?.name.as_deref()
    }

    /// Returns the access rules.
    pub fn acls(&self) -> &[AclRule] {
        self.authorization.as_ref().and_then(|authorization| authorization.acls.as_deref()).unwrap_or_default()
    }
}

/// The value of [`KafkaUserSpec::authentication`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserAuthentication {
    /// a certificate from the clients CA, a certificate from elsewhere, or a password
    #[schemars(required)]
    pub type_: Option<UserAuthenticationType>,
    /// scram-sha-512: your own password, instead of a generated one
    pub password: Option<Password>,
    /// tls: validity of the certificate; by default that of spec.clientsCa of the Kafka
    #[schemars(range(min = 1))]
    pub validity_days: Option<i64>,
    /// tls: how long before its expiry it is renewed; by default that of spec.clientsCa
    #[schemars(range(min = 1))]
    pub renewal_days: Option<i64>,
}

/// The value of [`UserAuthentication::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum UserAuthenticationType {
    Tls,
    TlsExternal,
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
}

impl fmt::Display for UserAuthenticationType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The value of [`UserAuthentication::password`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Password {
    /// an entry of a Secret
    #[schemars(required)]
    pub value_from: Option<FromSecret>,
}

/// The value of [`KafkaUserSpec::authorization`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserAuthorization {
    /// always simple
    #[schemars(required)]
    pub type_: Option<UserAuthorizationType>,
    /// the rules
    #[schemars(required)]
    pub acls: Option<Vec<AclRule>>,
}

/// The value of [`UserAuthorization::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum UserAuthorizationType {
    Simple,
}

/// An element of [`UserAuthorization::acls`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AclRule {
    /// allow by default
    pub type_: Option<AclType>,
    /// the client's IP address or range; all by default
    pub host: Option<String>,
    /// the only form until 0.31
    pub operation: Option<AclOperation>,
    /// what the rule allows or denies
    pub operations: Option<Vec<AclOperation>>,
    /// what the rule applies to
    #[schemars(required)]
    pub resource: Option<AclResource>,
}

impl AclRule {
    /// Returns the operations, in either form. A rule with both forms is refused, so it has none.
    pub fn operations(&self) -> &[AclOperation] {
        match (&self.operation, &self.operations) {
            (one, None) => one.as_slice(),
            (None, Some(several)) => several,
            (Some(_), Some(_)) => &[],
        }
    }
}

/// The value of [`AclRule::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AclType {
    Allow,
    Deny,
}

/// The value of [`AclRule::operation`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum AclOperation {
    Read,
    Write,
    Create,
    Delete,
    Alter,
    Describe,
    ClusterAction,
    AlterConfigs,
    DescribeConfigs,
    IdempotentWrite,
    All,
}

/// The value of [`AclRule::resource`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AclResource {
    /// the kind of resource
    #[schemars(required)]
    pub type_: Option<AclResourceType>,
    /// its name, or * for all; a cluster needs none
    pub name: Option<String>,
    /// literal by default
    pub pattern_type: Option<PatternType>,
}

/// The value of [`AclResource::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum AclResourceType {
    Topic,
    Group,
    Cluster,
    TransactionalId,
}

/// The value of [`AclResource::pattern_type`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PatternType {
    Literal,
    Prefix,
}

/// The value of [`KafkaUserSpec::quotas`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserQuotas {
    /// bytes per second that the user may write to each broker
    #[schemars(range(min = 0))]
    pub producer_byte_rate: Option<i64>,
    /// bytes per second that the user may read from each broker
    #[schemars(range(min = 0))]
    pub consumer_byte_rate: Option<i64>,
    /// share of one thread's time on each broker
    #[schemars(range(min = 0))]
    pub request_percentage: Option<i64>,
    /// partitions created or deleted per second
    #[schemars(range(min = 0))]
    pub controller_mutation_rate: Option<Number>,
}

/// The value of [`KafkaUserSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserTemplate {
    /// metadata of the user's Secret
    pub secret: Option<ObjectTemplate>,
}

/// The observed state of the user.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// the user's name on the brokers
    pub username: Option<String>,
    /// name of the Secret with the credentials
    pub secret: Option<String>,
    /// the denials that this resource has given the user, and that are deleted if it omits them
    pub applied_denials: Option<Vec<String>>,
}
