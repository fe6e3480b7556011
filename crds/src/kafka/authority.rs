//! `spec.clusterCa` and `spec.clientsCa`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

/// A certificate authority.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Authority {
    /// false if you provide the CA, or cert-manager does
    pub generate_certificate_authority: Option<bool>,
    /// false keeps the CA's Secrets when the cluster is deleted; true deletes them, and keeps no copy with the claims
    pub generate_secret_owner_reference: Option<bool>,
    /// validity of new certificates; 365 by default
    #[schemars(range(min = 1))]
    pub validity_days: Option<i64>,
    /// how long before its expiry a certificate is renewed; 30 by default
    #[schemars(range(min = 1))]
    pub renewal_days: Option<i64>,
    /// whether a renewal keeps the CA's key (the default) or replaces it
    pub certificate_expiration_policy: Option<ExpirationPolicy>,
    /// who issues the certificates: the operator (the default) or cert-manager
    pub type_: Option<AuthorityType>,
    /// the issuer, for the type cert-manager
    pub cert_manager: Option<CertManager>,
}

/// The value of [`Authority::certificate_expiration_policy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpirationPolicy {
    RenewCertificate,
    ReplaceKey,
}

/// The value of [`Authority::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum AuthorityType {
    Strimzi,
    CertManager,
    // Strimzi's sources have had both values with and without `.io`.
    #[serde(rename = "strimzi.io")]
    StrimziIo,
    #[serde(rename = "cert-manager.io")]
    CertManagerIo,
}

/// The value of [`Authority::cert_manager`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CertManager {
    /// copied into each Certificate
    pub issuer_ref: Option<IssuerReference>,
    /// the entry of a Secret with the CA certificates of the issuer, in PEM form
    pub ca_cert: Option<IssuerCertificate>,
}

/// The value of [`CertManager::issuer_ref`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IssuerReference {
    /// name of the issuer
    pub name: Option<String>,
    /// Issuer by default
    pub kind: Option<String>,
    /// cert-manager.io by default
    pub group: Option<String>,
}

/// The value of [`CertManager::ca_cert`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IssuerCertificate {
    /// name of the Secret
    pub secret_name: Option<String>,
    /// key of the entry
    pub certificate: Option<String>,
}
