//! Errors in the certificates and keys of a Secret. Users provide many of these, so each message says how to fix the
//! problem.

use thiserror::Error;

/// An entry of a Secret that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("Secret {secret}, entry {entry}: {problem}")]
pub struct Fault {
    /// The Secret's name.
    pub secret: String,
    /// The key within its data.
    pub entry: String,
    /// The problem with the entry.
    pub problem: Problem,
}

/// Why an entry of a Secret cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Problem {
    /// The entry is missing, or has no certificate in it.
    #[error("no certificate found; store it in PEM form, beginning with -----BEGIN CERTIFICATE-----")]
    NoCertificate,
    /// The entry is missing, or has no private key in it.
    #[error("no private key found; store it in PEM form, beginning with -----BEGIN PRIVATE KEY-----")]
    NoKey,
    /// The text between the PEM markers is damaged. The parser's message is omitted, because it quotes lines that may
    /// belong to a private key.
    #[error("not valid PEM; store the file again, unchanged and encoded in base64 only once")]
    InvalidPem,
    /// A certificate is well-formed PEM but not X.509.
    #[error("certificate {position} is not a valid X.509 certificate ({cause}); check it with `openssl x509 -text`")]
    InvalidCertificate {
        /// Its position in the entry, counting from 1.
        position: usize,
        /// The parser's message.
        cause: String,
    },
    /// The certificate is not allowed to sign other certificates.
    #[error(
        "certificate \"{subject}\" is not a CA certificate; create one with basicConstraints CA:TRUE and, if it has a \
         keyUsage, with keyCertSign"
    )]
    NotAnAuthority {
        /// The certificate's subject.
        subject: String,
    },
    /// The key needs a passphrase.
    #[error("the private key is encrypted; store it without a passphrase, as `openssl pkey` writes it")]
    EncryptedKey,
    /// The key is damaged, too short, or of an unsupported type.
    #[error(
        "the private key cannot be used; store an RSA key of 2048 to 8192 bits, or an EC key on curve P-256, P-384 or \
         P-521, in PKCS#8, PKCS#1 or SEC1 form"
    )]
    UnsupportedKey,
    /// The key and the certificate are not a pair.
    #[error(
        "the private key does not belong to certificate \"{subject}\"; store the key that this certificate was created \
         with, or the certificate that belongs to this key"
    )]
    ForeignKey {
        /// The certificate's subject.
        subject: String,
    },
    /// The certificate has expired.
    #[error(
        "certificate \"{subject}\" expired at {expired}; store a renewed one and raise the annotation \
         strimzi.io/ca-cert-generation"
    )]
    Expired {
        /// The certificate's subject.
        subject: String,
        /// When its validity ended.
        expired: String,
    },
    /// The certificate is not valid yet.
    #[error(
        "certificate \"{subject}\" is not valid before {begins}; store one that is valid now, or correct the clock"
    )]
    NotYetValid {
        /// The certificate's subject.
        subject: String,
        /// When its validity begins.
        begins: String,
    },
}

/// A cryptographic operation failed on valid input, for example because the system's random source failed or a
/// replacement key equals the old one.
#[derive(Debug, Error)]
#[error("cannot {attempt}: {cause}")]
pub struct CryptoError {
    /// What was attempted.
    pub(crate) attempt: &'static str,
    /// Why it failed, usually in the library's own words.
    pub(crate) cause: String,
}
