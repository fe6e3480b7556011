//! The settings for certificate authorities and keys.

use ottla_pki::{Policy, Term};

/// The settings of a certificate authority.
#[derive(Clone, Debug)]
pub struct Authority {
    /// Whether the operator creates and renews it. Otherwise the user or cert-manager does.
    pub is_kept: bool,
    /// Whether its Secrets are deleted with the cluster.
    pub is_owned: bool,
    /// Whether the operator may keep a copy of the CA's Secrets until the cluster's claims are deleted.
    pub is_retained: bool,
    /// The validity of its certificates and of those that it issues.
    pub term: Term,
    /// How it is renewed before it expires.
    pub policy: Policy,
    /// The issuer that signs in place of the operator.
    pub cert_manager: Option<CertManager>,
}

/// A cert-manager issuer.
#[derive(Clone, Debug)]
pub struct CertManager {
    /// The `issuerRef` of each Certificate.
    pub issuer: serde_json::Value,
    /// The Secret with the issuer's CA certificates.
    pub secret: String,
    /// Their entry in that Secret.
    pub entry: String,
}

/// The algorithm of the keys of authorities and nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyAlgorithm {
    /// RSA, the default.
    Rsa,
    /// ECDSA on curve P-256.
    Ecdsa,
}

impl KeyAlgorithm {
    /// Both algorithms.
    pub const ALL: [KeyAlgorithm; 2] = [KeyAlgorithm::Rsa, KeyAlgorithm::Ecdsa];

    /// Returns the name used in the annotation, in cipher suites and in cert-manager's resources.
    pub const fn name(self) -> &'static str {
        match self {
            KeyAlgorithm::Rsa => "RSA",
            KeyAlgorithm::Ecdsa => "ECDSA",
        }
    }
}
