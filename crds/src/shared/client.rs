//! The connection of workers and servers to the brokers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{CertificateAndKey, FreeObject, KeyInSecret, PasswordSecret, PlainMap, TrustedCertificate};

/// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClientTls {
    /// entries of Secrets with CA certificates in PEM form
    pub trusted_certificates: Option<Vec<TrustedCertificate>>,
}

/// The authentication of pods to the brokers. The type oauth and its fields were replaced by the type custom in 1.0.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClientAuthentication {
    /// must match the listener's authentication
    #[schemars(required)]
    pub type_: Option<ClientAuthenticationType>,
    /// the client certificate, for the type tls
    pub certificate_and_key: Option<CertificateAndKey>,
    /// the user, for SCRAM, plain, and the password grant of oauth
    pub username: Option<String>,
    /// that user's password
    pub password_secret: Option<PasswordSecret>,
    /// whether the type custom uses SASL
    pub sasl: Option<bool>,
    /// settings that start with sasl. or ssl.keystore., for the type custom
    pub config: Option<FreeObject>,
    /// oauth: where tokens are requested
    pub token_endpoint_uri: Option<String>,
    /// oauth: the client's id at the provider
    pub client_id: Option<String>,
    /// oauth: the client's secret
    pub client_secret: Option<KeyInSecret>,
    /// oauth: a signed assertion, instead of a secret
    pub client_assertion: Option<KeyInSecret>,
    /// oauth: a file with such an assertion
    pub client_assertion_location: Option<String>,
    /// oauth: the type of the assertion
    pub client_assertion_type: Option<String>,
    /// oauth: a fixed access token
    pub access_token: Option<KeyInSecret>,
    /// oauth: a file with an access token
    pub access_token_location: Option<String>,
    /// oauth: false for opaque tokens
    pub access_token_is_jwt: Option<bool>,
    /// oauth: a refresh token
    pub refresh_token: Option<KeyInSecret>,
    /// oauth: the grant type, instead of client_credentials
    pub grant_type: Option<String>,
    /// oauth: the scope to ask for
    pub scope: Option<String>,
    /// oauth: the audience to ask for
    pub audience: Option<String>,
    /// oauth: extensions that are sent with the token
    pub sasl_extensions: Option<PlainMap>,
    /// oauth: the longest use of one token
    pub max_token_expiry_seconds: Option<i64>,
    /// oauth: time limit for connecting to the provider
    pub connect_timeout_seconds: Option<i64>,
    /// oauth: time limit for its answer
    pub read_timeout_seconds: Option<i64>,
    /// oauth: repetitions of a failed call
    pub http_retries: Option<i64>,
    /// oauth: pause between them
    pub http_retry_pause_ms: Option<i64>,
    /// oauth: sends an Accept header; true by default
    pub include_accept_header: Option<bool>,
    /// oauth: metrics about calls to the provider; only Java workers have them
    pub enable_metrics: Option<bool>,
    /// oauth: accepts a provider's certificate for another host
    pub disable_tls_hostname_verification: Option<bool>,
    /// oauth: the provider's CAs, instead of the public ones
    pub tls_trusted_certificates: Option<Vec<TrustedCertificate>>,
}

/// The value of [`ClientAuthentication::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientAuthenticationType {
    Tls,
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    Plain,
    Oauth,
    Custom,
}
