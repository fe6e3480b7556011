//! How workers reach a Kafka cluster. Credentials are references to Secrets; `client` turns them into settings.

use super::Properties;

/// The address, encryption and credentials for one Kafka cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Connection {
    /// The addresses of the brokers, separated by commas.
    pub bootstrap_servers: String,
    /// The certificates to trust, if the connection uses TLS. An empty list means the public authorities.
    pub tls: Option<Vec<TrustedCertificate>>,
    /// The credentials, if any.
    pub authentication: Option<Authentication>,
}

/// CA certificates in a Secret, in PEM form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustedCertificate {
    /// The name of the Secret.
    pub secret: String,
    /// Its entries that have certificates.
    pub entries: Certificates,
}

/// The entries of a Secret that have certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Certificates {
    /// The entry with this key.
    Key(String),
    /// All entries whose keys match this glob, such as `*.crt`.
    Pattern(String),
}

/// One entry of a Secret.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretEntry {
    /// The name of the Secret.
    pub secret: String,
    /// The key of the entry.
    pub key: String,
}

/// How a client authenticates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Authentication {
    /// With a client certificate.
    Tls {
        /// The certificate chain.
        certificate: SecretEntry,
        /// The private key.
        key: SecretEntry,
    },
    /// With PLAIN or SCRAM.
    Password {
        /// The value of `sasl.mechanism`.
        mechanism: &'static str,
        /// The user's name.
        username: String,
        /// The password.
        password: SecretEntry,
    },
    /// With OAUTHBEARER, through Strimzi's login handler.
    OAuth(OAuth),
    /// With the user's own settings.
    Custom {
        /// Whether the connection uses SASL.
        uses_sasl: bool,
        /// Settings that start with `sasl.` or `ssl.keystore.`.
        config: Properties,
    },
}

/// The options of Strimzi's OAuth login handler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OAuth {
    /// The options with literal values, by their JAAS names.
    pub options: Properties,
    /// The options whose values are in Secrets, by their JAAS names.
    pub secrets: Vec<(&'static str, SecretEntry)>,
    /// The certificates to trust for the token endpoint. An empty list means the public authorities.
    pub trusted: Vec<TrustedCertificate>,
}

impl Connection {
    /// Returns the certificates to trust for the brokers.
    pub fn trusted(&self) -> &[TrustedCertificate] {
        self.tls.as_deref().unwrap_or_default()
    }

    /// Returns the certificates to trust for the token endpoint.
    pub fn trusted_for_oauth(&self) -> &[TrustedCertificate] {
        match &self.authentication {
            Some(Authentication::OAuth(oauth)) => &oauth.trusted,
            _ => &[],
        }
    }
}
