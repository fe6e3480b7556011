//! Key stores and trust stores, whatever their format: reads the bytes, chooses the format, and checks the contents.

use anyhow::{Context, Result, anyhow, bail, ensure};
use aws_lc_rs::digest::{SHA256, digest};
use ottla_config::broker::tls::Store;
use ottla_config::value::Secret;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{InconsistentKeys, RootCertStore};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::x509::X509Version;

use super::{jks, pem, pkcs12};

/// The error for a store whose checksum does not match. Neither format can tell the two causes apart.
pub const WRONG_STORE_PASSWORD: &str = "the password of the store is wrong, or the file is damaged";
/// The error for a private key that cannot be decrypted.
pub const WRONG_KEY_PASSWORD: &str = "its private key cannot be decrypted; check ssl.key.password";
/// The end of a sentence about a certificate that must be verified and is too old for that.
pub const VERSION_1: &str = "is X.509 version 1, which cannot be verified; issue it again with an extension, as with \
    `openssl x509 -req -extfile <(echo subjectAltName=DNS:HOST)`";

/// A private key and its certificate chain, the key's own certificate first.
pub struct Identity {
    /// The certificates.
    pub chain: Vec<CertificateDer<'static>>,
    /// The private key.
    pub key: PrivateKeyDer<'static>,
}

/// The format of a store, with the store's password.
enum Format<'a> {
    Pem,
    Pkcs12(Option<&'a str>),
    Jks(Option<&'a str>),
}

/// Reads the current contents of a store.
pub fn bytes(store: &Store) -> Result<Vec<u8>> {
    match store {
        Store::File(path) | Store::Binary { path, .. } => {
            // Reading a pipe or a device might never end.
            anyhow::ensure!(std::fs::metadata(path).map_or(true, |found| found.is_file()), "it is not a regular file");
            let bytes = std::fs::read(path).context("the file cannot be read")?;
            // No binary store begins like a byte order mark.
            Ok(ottla_text::unmarked(&bytes)?.into_owned())
        }
        Store::Text(text) => Ok(text.reveal().as_bytes().to_vec()),
    }
}

/// Names a store in messages; `kind` is `keystore` or `truststore`.
pub fn name(kind: &str, store: &Option<Store>) -> String {
    match store {
        Some(Store::File(path) | Store::Binary { path, .. }) => format!("ssl.{kind}.location={path}"),
        _ => format!("the inline PEM of ssl.{kind}"),
    }
}

impl Identity {
    /// Reads the contents of a key store.
    pub fn read(store: &Store, bytes: &[u8], key_password: Option<&Secret>) -> Result<Identity> {
        let of_key = key_password.map(Secret::reveal);
        match format("keystore", store, bytes)? {
            Format::Pem => pem::identity(bytes, of_key),
            Format::Pkcs12(password) => {
                pkcs12::read(bytes, password)?.identity(of_key.or(password).unwrap_or_default())
            }
            Format::Jks(password) => jks::read(bytes, password)?.identity(of_key.or(password).unwrap_or_default()),
        }
    }

    /// Returns the key with its chain, for handshakes. Unlike rustls, this takes a certificate of any version, because
    /// judging it is up to the peer.
    ///
    /// # Errors
    /// If the key or the certificate is unusable, or they do not belong together.
    pub fn certified(&self, provider: &CryptoProvider) -> Result<CertifiedKey, rustls::Error> {
        let (chain, key) = (self.chain.clone(), self.key.clone_key());
        let Some(own) = self.chain.first().and_then(version_1) else {
            return CertifiedKey::from_der(chain, key, provider);
        };
        let key = provider.key_provider.load_private_key(key)?;
        if key.public_key().is_some_and(|public| public.as_ref() != own.public_key().raw) {
            return Err(InconsistentKeys::KeyMismatch.into());
        }
        Ok(CertifiedKey::new(chain, key))
    }

    /// Creates an identity from a decrypted key in DER form and its certificates.
    pub(super) fn new(key: Vec<u8>, chain: Vec<CertificateDer<'static>>) -> Result<Identity> {
        ensure!(!chain.is_empty(), "it has no certificate for its private key");
        let key = PrivateKeyDer::try_from(key)
            .map_err(|_| anyhow!("its private key is neither PKCS#8 nor an RSA or EC key"))?;
        Ok(Identity { chain, key })
    }
}

/// Returns whether a certificate is X.509 version 1, which rustls does not verify.
pub fn is_version_1(certificate: &CertificateDer<'_>) -> bool {
    version_1(certificate).is_some()
}

fn version_1<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    (parsed.version() == X509Version::V1).then_some(parsed)
}

/// Returns the one private key of a key store.
pub(super) fn only_key<Key>(mut keys: Vec<Key>) -> Result<Key> {
    ensure!(keys.len() == 1, "it has {} private keys, and exactly one is expected", keys.len());
    Ok(keys.remove(0))
}

/// Reads the contents of a trust store.
pub fn trusted(store: &Store, bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>> {
    let trusted = match format("truststore", store, bytes)? {
        Format::Pem => pem::trusted(bytes)?,
        Format::Pkcs12(password) => pkcs12::read(bytes, password)?.trusted(),
        Format::Jks(password) => jks::read(bytes, password)?.trusted,
    };
    ensure!(!trusted.is_empty(), "it has no trusted certificate; add one with `keytool -importcert`");
    Ok(trusted)
}

/// Builds a root store of the CAs among trusted certificates. It may be empty.
pub fn authorities(trusted: Vec<CertificateDer<'static>>) -> Result<RootCertStore> {
    let mut authorities = RootCertStore::empty();
    for (place, certificate) in (1..).zip(trusted) {
        let unreadable = || format!("its certificate {place} cannot be read");
        if is_authority(&certificate).with_context(unreadable)? {
            authorities.add(certificate).with_context(unreadable)?;
        }
    }
    Ok(authorities)
}

/// Returns the SHA-256 fingerprints of certificates as OpenSSL and keytool print them, separated by commas.
pub fn fingerprints(certificates: &[CertificateDer<'_>]) -> String {
    let fingerprint = |certificate: &CertificateDer<'_>| {
        digest(&SHA256, certificate).as_ref().iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
    };
    certificates.iter().map(fingerprint).collect::<Vec<_>>().join(",")
}

fn format<'a>(kind: &str, store: &'a Store, bytes: &[u8]) -> Result<Format<'a>> {
    let (is_jks, is_pkcs12) = (bytes.starts_with(&jks::MAGIC), pkcs12::is_pkcs12(bytes));
    let Store::Binary { password, .. } = store else {
        ensure!(!is_jks && !is_pkcs12, "it is not a PEM file; set ssl.{kind}.type=PKCS12 and ssl.{kind}.password");
        return Ok(Format::Pem);
    };
    let password = password.as_ref().map(Secret::reveal);
    if is_jks {
        Ok(Format::Jks(password))
    } else if is_pkcs12 {
        Ok(Format::Pkcs12(password))
    } else if pem::is_pem(bytes) {
        bail!("it is a PEM file; set ssl.{kind}.type=PEM")
    } else {
        bail!("it is neither a PKCS#12 nor a JKS file; convert it with `keytool -importkeystore -deststoretype PKCS12`")
    }
}

/// Returns whether a certificate is a CA. rustls does not check, and would let any trusted certificate sign others. Version 1
/// certificates have no such flag and count as CAs, as in Java.
pub(super) fn is_authority(certificate: &CertificateDer<'_>) -> Result<bool> {
    let (_, certificate) = X509Certificate::from_der(certificate)?;
    let may_sign = certificate.key_usage()?.is_none_or(|usage| usage.value.key_cert_sign());
    Ok(certificate.version() != X509Version::V3 || (certificate.is_ca() && may_sign))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pem_file_may_be_in_utf_16() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "\u{feff}-----BEGIN CERTIFICATE-----\r\nAQID\r\n-----END CERTIFICATE-----\r\n";
        std::fs::write(&file, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
        let store = Store::File(file.path().display().to_string());
        assert_eq!(trusted(&store, &bytes(&store).unwrap()).unwrap(), [CertificateDer::from(vec![1, 2, 3])]);
    }
}
