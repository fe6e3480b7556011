//! References to Secrets, ConfigMaps and other objects.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

/// An object in the same namespace.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Reference {
    /// in the same namespace
    pub name: Option<String>,
}

/// An entry of a Secret or a ConfigMap.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretKey {
    pub name: Option<String>,
    pub key: Option<String>,
    pub optional: Option<bool>,
}

/// An entry of a Secret.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KeyInSecret {
    /// name of the Secret
    #[schemars(required)]
    pub secret_name: Option<String>,
    /// key of the entry
    #[schemars(required)]
    pub key: Option<String>,
}

/// The entry of a Secret with a password.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PasswordSecret {
    /// name of the Secret
    #[schemars(required)]
    pub secret_name: Option<String>,
    /// key of the entry
    #[schemars(required)]
    pub password: Option<String>,
}

/// A certificate and its private key in a Secret, in PEM form.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CertificateAndKey {
    /// name of the Secret
    #[schemars(required)]
    pub secret_name: Option<String>,
    /// the entry with the certificate chain
    #[schemars(required)]
    pub certificate: Option<String>,
    /// the entry with the private key
    #[schemars(required)]
    pub key: Option<String>,
}

/// CA certificates in a Secret, in PEM form. Strimzi has `pattern` since 0.41.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TrustedCertificate {
    /// name of the Secret
    #[schemars(required)]
    pub secret_name: Option<String>,
    /// one entry, such as ca.crt
    pub certificate: Option<String>,
    /// instead, a pattern for several entries, such as *.crt
    pub pattern: Option<String>,
}

/// An entry of a ConfigMap.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FromConfigMap {
    /// as in Kubernetes
    pub config_map_key_ref: Option<SecretKey>,
}

/// An entry of a Secret.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FromSecret {
    /// as in Kubernetes
    pub secret_key_ref: Option<SecretKey>,
}
