//! Reads password-protected PKCS#12 stores (RFC 7292), as keytool and OpenSSL write them.

use anyhow::{Context, Result, bail, ensure};
use rustls::pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

use super::der::{Der, EXPLICIT, IMPLICIT, SEQUENCE, SET};
use super::encryption;
use super::store::{Identity, WRONG_STORE_PASSWORD, only_key};

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE: &str = "1.2.840.113549.1.12.10.1.3";
const LOCAL_KEY_ID: &str = "1.2.840.113549.1.9.21";
/// The attribute by which Java marks a trusted certificate.
const TRUSTED_USAGE: &str = "2.16.840.1.113894.746875.1.1";

/// The keys and certificates of a store.
#[derive(Default)]
pub(super) struct Contents {
    keys: Vec<Bag>,
    certificates: Vec<Bag>,
}

/// A key or a certificate with its attributes.
#[derive(Default)]
struct Bag {
    der: Vec<u8>,
    /// Links a key to its certificate.
    key_id: Option<Vec<u8>>,
    is_encrypted: bool,
    is_trusted: bool,
}

/// Returns whether a file begins like a store: with a long sequence, which no text does.
pub(super) fn is_pkcs12(bytes: &[u8]) -> bool {
    matches!(bytes, [SEQUENCE, 0x80..=0x84, ..])
}

/// Reads a store. Without a password its checksum is not verified, as in Java.
pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<Contents> {
    let mut file = Der(bytes).take(SEQUENCE)?;
    file.number()?; // the version
    let (kind, mut content) = file.identified()?;
    ensure!(kind == DATA, "it is signed, which is not supported; protect it with a password instead");
    let content = content.take(EXPLICIT)?.octets()?;
    if let Some(password) = password.filter(|_| !file.is_empty()) {
        encryption::verify(file.take(SEQUENCE)?, content, password)?;
    }
    let (mut parts, mut contents) = (Der(content).take(SEQUENCE)?, Contents::default());
    while !parts.is_empty() {
        let (kind, mut part) = parts.identified()?;
        let mut part = part.take(EXPLICIT)?;
        match kind.as_str() {
            DATA => contents.add(part.octets()?)?,
            ENCRYPTED_DATA => contents.add(&decrypt(part.take(SEQUENCE)?, password)?)?,
            _ => bail!("it is encrypted for a public key, which is not supported; protect it with a password instead"),
        }
    }
    Ok(contents)
}

fn decrypt(mut part: Der<'_>, password: Option<&str>) -> Result<Vec<u8>> {
    part.number()?; // the version
    let (_, mut info) = part.identified()?;
    let (scheme, parameters) = info.identified()?;
    let plain = encryption::decrypt(&scheme, parameters, info.take(IMPLICIT)?.0, password.unwrap_or_default())?;
    plain.context(match password {
        Some(_) => WRONG_STORE_PASSWORD,
        None => "its certificates are encrypted; set ssl.truststore.password",
    })
}

impl Contents {
    /// Returns the private key with its chain. A store has its certificates in any order.
    pub(super) fn identity(mut self, password: &str) -> Result<Identity> {
        let key = only_key(self.keys)?;
        let mut chain = Vec::new();
        let mut next = self.certificates.iter().position(|bag| bag.key_id == key.key_id && !bag.is_trusted);
        while let Some(place) = next {
            let der = self.certificates.remove(place).der;
            let (subject, issuer) = names(&der).context("one of its certificates cannot be read")?;
            let is_issuer = |bag: &Bag| names(&bag.der).is_some_and(|(subject, _)| subject == issuer);
            next = self.certificates.iter().position(is_issuer).filter(|_| subject != issuer);
            chain.push(CertificateDer::from(der));
        }
        Identity::new(if key.is_encrypted { encryption::decrypt_key(&key.der, password)? } else { key.der }, chain)
    }

    /// Returns the certificates that are marked as trusted. OpenSSL marks none, so all are trusted in a store without
    /// keys or marks.
    pub(super) fn trusted(self) -> Vec<CertificateDer<'static>> {
        let is_plain_list = self.keys.is_empty() && !self.certificates.iter().any(|bag| bag.is_trusted);
        self.certificates.into_iter().filter(|bag| bag.is_trusted || is_plain_list).map(|bag| bag.der.into()).collect()
    }

    /// Adds the bags of a SafeContents.
    fn add(&mut self, bags: &[u8]) -> Result<()> {
        let mut bags = Der(bags).take(SEQUENCE)?;
        while !bags.is_empty() {
            let (kind, mut fields) = bags.identified()?;
            let mut value = fields.take(EXPLICIT)?;
            let mut attributes = if fields.is_empty() { fields } else { fields.take(SET)? };
            let mut bag = Bag::default();
            while !attributes.is_empty() {
                let (name, mut values) = attributes.identified()?;
                bag.is_trusted |= name == TRUSTED_USAGE;
                if name == LOCAL_KEY_ID {
                    bag.key_id = Some(values.take(SET)?.octets()?.to_vec());
                }
            }
            match kind.as_str() {
                KEY | ENCRYPTED_KEY => {
                    self.keys.push(Bag { der: value.0.to_vec(), is_encrypted: kind == ENCRYPTED_KEY, ..bag });
                }
                CERTIFICATE => {
                    let der = value.identified()?.1.take(EXPLICIT)?.octets()?.to_vec();
                    self.certificates.push(Bag { der, ..bag });
                }
                // Secret keys and revocation lists, which Kafka does not use either.
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns the subject and the issuer of a certificate, as encoded.
fn names(der: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    Some((certificate.subject().as_raw().to_vec(), certificate.issuer().as_raw().to_vec()))
}
