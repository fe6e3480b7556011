//! Generates private keys, and reads those that users provide.

use std::fmt;
use std::sync::Arc;

use rcgen::{
    KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_ECDSA_P521_SHA512, PKCS_RSA_SHA512, PublicKeyData,
    RsaKeySize,
};

use crate::fault::{CryptoError, Problem};

/// The key of [`PrivateKey::fixed_sample`].
const FIXED_SAMPLE: &str = "-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgZo902MUd4WAsmvbk
wc36BnVXMRftdop/4qoyrpZS8IehRANCAATR38HhrdA+9NcFqqBxSX9hCzrRKy7v
9Zy3yMUmDNRnVgQnZwcc5FaeizWfifXIhnaGwC0InBjytjG89K/ok316
-----END PRIVATE KEY-----
";

/// The kind and size of a new key. The sizes of RSA keys are Strimzi's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeySize {
    /// 4096 bits: an authority's key may stay for the life of a cluster.
    Authority,
    /// 2048 bits: each TLS handshake signs with it, and it is replaced with each certificate.
    Node,
    /// Curve P-256, for authorities and nodes of a cluster that asks for ECDSA.
    Elliptic,
}

/// A private key that can sign. Its `Debug` form does not show it.
#[derive(Clone)]
pub struct PrivateKey {
    pair: Arc<KeyPair>,
    pem: String,
}

impl PrivateKey {
    /// Generates a key from the system's random source.
    ///
    /// # Errors
    /// When the system's random source fails.
    pub fn generate(size: KeySize) -> Result<PrivateKey, CryptoError> {
        let size = match size {
            KeySize::Authority => RsaKeySize::_4096,
            KeySize::Node => RsaKeySize::_2048,
            KeySize::Elliptic => return PrivateKey::elliptic(),
        };
        let pair = KeyPair::generate_rsa_for(&PKCS_RSA_SHA512, size)
            .map_err(|cause| CryptoError { attempt: "generate an RSA key", cause: cause.to_string() })?;
        let pem = encode(&pem::Pem::new("PRIVATE KEY", pair.serialized_der()));
        Ok(PrivateKey { pair: Arc::new(pair), pem })
    }

    /// Generates an EC key on curve P-256, which takes no noticeable time.
    ///
    /// # Errors
    /// When the system's random source fails.
    pub fn elliptic() -> Result<PrivateKey, CryptoError> {
        let pair = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
            .map_err(|cause| CryptoError { attempt: "generate an EC key", cause: cause.to_string() })?;
        let pem = encode(&pem::Pem::new("PRIVATE KEY", pair.serialized_der()));
        Ok(PrivateKey { pair: Arc::new(pair), pem })
    }

    /// Generates a cheap key for dry runs and tests.
    ///
    /// # Errors
    /// When the system's random source fails.
    pub fn sample() -> Result<PrivateKey, CryptoError> {
        PrivateKey::elliptic()
    }

    /// Returns the same key every time. It protects nothing, and makes the results of dry runs and tests repeatable.
    #[must_use]
    pub fn fixed_sample() -> PrivateKey {
        PrivateKey::read(FIXED_SAMPLE.as_bytes()).unwrap_or_else(|_| unreachable!("the constant is a key"))
    }

    /// Reads the first private key of a PEM file; other sections, such as `EC PARAMETERS`, are skipped.
    ///
    /// # Errors
    /// When there is none, or it is encrypted or of an unsupported kind.
    pub fn read(text: &[u8]) -> Result<PrivateKey, Problem> {
        let sections = pem::parse_many(text).map_err(|_| Problem::InvalidPem)?;
        let section = sections.iter().find(|section| section.tag().ends_with("PRIVATE KEY")).ok_or(Problem::NoKey)?;
        // PKCS#8 indicates encryption in the PEM label, the older formats in a header.
        if section.tag().starts_with("ENCRYPTED") || section.headers().iter().next().is_some() {
            return Err(Problem::EncryptedKey);
        }
        let pem = encode(section);
        let pair = [&PKCS_RSA_SHA512, &PKCS_ECDSA_P256_SHA256, &PKCS_ECDSA_P384_SHA384, &PKCS_ECDSA_P521_SHA512]
            .into_iter()
            .find_map(|algorithm| KeyPair::from_pem_and_sign_algo(&pem, algorithm).ok())
            .ok_or(Problem::UnsupportedKey)?;
        Ok(PrivateKey { pair: Arc::new(pair), pem })
    }

    /// Returns the key in PEM form: PKCS#8 if this crate generated it, otherwise the format in which it was read.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Returns whether this is an RSA key, which some TLS 1.2 cipher suites need.
    pub fn is_rsa(&self) -> bool {
        *self.pair.algorithm() == PKCS_RSA_SHA512
    }

    /// Returns the key as PKCS#8 DER, if it was generated or read in that format.
    pub(crate) fn pkcs8(&self) -> Option<Vec<u8>> {
        pem::parse(&self.pem).ok().filter(|section| section.tag() == "PRIVATE KEY").map(pem::Pem::into_contents)
    }

    pub(crate) fn pair(&self) -> &KeyPair {
        &self.pair
    }

    /// Returns the public key as it appears in a certificate's bit string.
    pub(crate) fn public(&self) -> &[u8] {
        self.pair.der_bytes()
    }
}

impl PartialEq for PrivateKey {
    fn eq(&self, other: &PrivateKey) -> bool {
        self.public() == other.public()
    }
}

impl Eq for PrivateKey {}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PrivateKey(..)")
    }
}

/// Encodes a PEM section with LF line endings, like OpenSSL and Java on Linux.
pub(crate) fn encode(section: &pem::Pem) -> String {
    pem::encode_config(section, pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF))
}
