//! An X.509 certificate: its DER encoding, and the parsed fields that decisions need.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use aws_lc_rs::digest::{SHA256, digest};
use ottla_vocabulary::time::Timestamp;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};

use crate::der::{element, is_sequence};
use crate::fault::Problem;
use crate::key::{PrivateKey, encode};
use crate::name::Name;
use crate::term;

/// An X.509 certificate that is known to be well-formed.
#[derive(Clone, PartialEq, Eq)]
pub struct Certificate {
    der: Vec<u8>,
    /// The subject as text, such as `O=io.strimzi, CN=cluster-ca v0`.
    pub subject: String,
    /// The start of its validity.
    pub begins: Timestamp,
    /// The end of its validity.
    pub expires: Timestamp,
    /// The names and addresses it is valid for.
    pub names: BTreeSet<Name>,
}

impl Certificate {
    /// Reads all certificates of a PEM file, in their order; other sections are skipped.
    ///
    /// # Errors
    /// When there is none, or one of them cannot be read.
    pub fn read_all(text: &[u8]) -> Result<Vec<Certificate>, Problem> {
        let sections = pem::parse_many(text).map_err(|_| Problem::InvalidPem)?;
        let certificates: Vec<Certificate> = sections
            .into_iter()
            .filter(|section| section.tag() == "CERTIFICATE")
            .enumerate()
            .map(|(index, section)| {
                Certificate::from_der(section.into_contents())
                    .map_err(|cause| Problem::InvalidCertificate { position: index + 1, cause })
            })
            .collect::<Result<_, _>>()?;
        if certificates.is_empty() { Err(Problem::NoCertificate) } else { Ok(certificates) }
    }

    /// Reads one certificate in DER.
    ///
    /// # Errors
    /// Why it cannot be read.
    pub fn from_der(der: Vec<u8>) -> Result<Certificate, String> {
        let (rest, parsed) = x509_parser::parse_x509_certificate(&der).map_err(|error| error.to_string())?;
        if !rest.is_empty() {
            return Err(format!("{} bytes follow it", rest.len()));
        }
        // The parser stops at the first error in a name and ignores the rest, but issued certificates copy the raw
        // name.
        if ![parsed.subject(), parsed.issuer()].iter().all(|name| is_sequence(name.as_raw())) {
            return Err("its subject or issuer is damaged".to_owned());
        }
        let alternatives = parsed.subject_alternative_name().map_err(|error| error.to_string())?;
        let names = alternatives.iter().flat_map(|extension| &extension.value.general_names).filter_map(name).collect();
        let subject = parsed.subject().to_string();
        let begins = term::timestamp(parsed.validity().not_before);
        let expires = term::timestamp(parsed.validity().not_after);
        Ok(Certificate { der, subject, begins, expires, names })
    }

    /// Returns the certificate in PEM form.
    pub fn pem(&self) -> String {
        encode(&pem::Pem::new("CERTIFICATE", self.der.as_slice()))
    }

    /// Returns the certificate in DER form.
    pub fn der(&self) -> &[u8] {
        &self.der
    }

    /// Returns the SHA-256 fingerprint, in the format that nodes report and OpenSSL prints.
    pub fn fingerprint(&self) -> String {
        digest(&SHA256, &self.der).as_ref().iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
    }

    /// Returns whether both have the same subject and key, so that trusting one means trusting the other.
    pub(crate) fn is_same_authority(&self, other: &Certificate) -> bool {
        self.subject_der() == other.subject_der() && self.parsed().public_key().raw == other.parsed().public_key().raw
    }

    /// Returns whether `issuer` signed this certificate with an algorithm that rustls accepts.
    pub fn is_signed_by(&self, issuer: &Certificate) -> bool {
        let (own, issuer) = (self.parsed(), issuer.parsed());
        let key = &issuer.public_key().subject_public_key.data;
        let (key_algorithm, _) = element(element(issuer.public_key().raw).0);
        let (signature_algorithm, _) = element(element(element(&self.der).0).1);
        own.issuer().as_raw() == issuer.subject().as_raw()
            && webpki::ALL_VERIFICATION_ALGS.iter().any(|algorithm| {
                algorithm.public_key_alg_id().as_ref() == key_algorithm
                    && algorithm.signature_alg_id().as_ref() == signature_algorithm
                    && algorithm.verify_signature(key, own.tbs_certificate.as_ref(), &own.signature_value.data).is_ok()
            })
    }

    /// Returns whether this is a root certificate, which clients must already have and servers need not send.
    pub(crate) fn is_self_issued(&self) -> bool {
        let own = self.parsed();
        own.issuer().as_raw() == own.subject().as_raw()
    }

    /// Returns whether `key` is the private key of this certificate.
    pub fn belongs_to(&self, key: &PrivateKey) -> bool {
        *self.parsed().public_key().subject_public_key.data == *key.public()
    }

    /// Checks that the certificate is a CA certificate and valid now.
    pub(crate) fn check_authority(&self, now: Timestamp) -> Result<(), Problem> {
        let subject = self.subject.clone();
        let own = self.parsed();
        let may_sign = own.key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
        if !own.is_ca() || !may_sign {
            return Err(Problem::NotAnAuthority { subject });
        }
        if self.expires <= now {
            return Err(Problem::Expired { subject, expired: term::text(self.expires) });
        }
        if now < self.begins {
            return Err(Problem::NotYetValid { subject, begins: term::text(self.begins) });
        }
        Ok(())
    }

    /// Returns the encoded subject. Names are compared byte by byte, so issued certificates must copy it exactly.
    pub(crate) fn subject_der(&self) -> Vec<u8> {
        self.parsed().subject().as_raw().to_vec()
    }

    /// Returns the subject key identifier, which issued certificates repeat as their authority key identifier.
    pub(crate) fn key_identifier(&self) -> Option<Vec<u8>> {
        self.parsed().iter_extensions().find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(identifier) => Some(identifier.0.to_vec()),
            _ => None,
        })
    }

    fn parsed(&self) -> X509Certificate<'_> {
        x509_parser::parse_x509_certificate(&self.der).expect("it was parsed when it was read").1
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Certificate({}, expires {})", self.subject, term::text(self.expires))
    }
}

/// Converts a DNS name or IP address. Returns `None` for e-mail addresses and URIs, which TLS clients ignore.
fn name(general: &GeneralName<'_>) -> Option<Name> {
    match general {
        GeneralName::DNSName(name) => Some(Name::Dns(name.to_ascii_lowercase())),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            v4.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from)).ok().map(Name::Address)
        }
        _ => None,
    }
}
