//! Verifies the certificates of clients against a trust store that holds CAs, clients' own certificates, or both.
//!
//! A certificate that is in the store needs no issuer, as in Java. Unless it is a CA, it vouches for no other certificate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{self, CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use x509_parser::parse_x509_certificate;

use crate::{distinguished_name, store};

/// Java refuses a handshake message above 32 KiB. A longer list of issuers is left out, which lets a client offer any certificate.
const HINT_BYTES_MAX: usize = 32_000;

/// Accepts the certificates in a trust store, and those that its CAs have issued.
#[derive(Debug)]
pub struct TrustedClients {
    certificates: BTreeSet<Vec<u8>>,
    /// `None` if the store has no CA.
    by_issuer: Option<Arc<dyn ClientCertVerifier>>,
    /// The public keys of the CAs, each with a flag that is set once a client has logged in with it.
    authority_keys: BTreeMap<Vec<u8>, AtomicBool>,
    /// The issuers by which a client chooses its certificate.
    hints: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
    is_mandatory: bool,
}

impl TrustedClients {
    /// Builds the verifier. Unless `is_mandatory`, a client may also present no certificate.
    ///
    /// # Errors
    /// If a certificate cannot be read.
    pub fn new(
        trusted: &[CertificateDer<'static>],
        provider: &CryptoProvider,
        is_mandatory: bool,
    ) -> Result<TrustedClients> {
        let authorities = store::authorities(trusted.to_vec())?;
        let by_issuer = (!authorities.is_empty())
            .then(|| WebPkiClientVerifier::builder_with_provider(authorities.into(), provider.clone().into()).build());
        let mut hints = BTreeSet::new();
        let mut authority_keys = BTreeMap::new();
        for certificate in trusted {
            let (_, parsed) = parse_x509_certificate(certificate)?;
            let is_authority = store::is_authority(certificate)?;
            if is_authority {
                authority_keys.insert(parsed.public_key().raw.to_vec(), AtomicBool::new(false));
            }
            let issuer = if is_authority { parsed.subject() } else { parsed.issuer() };
            hints.insert(issuer.as_raw().to_vec());
        }
        if HINT_BYTES_MAX < hints.iter().map(|name| 2 + name.len()).sum::<usize>() {
            hints.clear();
        }
        Ok(TrustedClients {
            certificates: trusted.iter().map(|certificate| certificate.to_vec()).collect(),
            by_issuer: by_issuer.transpose()?,
            authority_keys,
            hints: hints.into_iter().map(DistinguishedName::from).collect(),
            algorithms: provider.signature_verification_algorithms,
            is_mandatory,
        })
    }

    /// Returns whether exactly this certificate is in the trust store.
    pub fn holds(&self, certificate: &[u8]) -> bool {
        self.certificates.contains(certificate)
    }

    /// Warns of a client that has proved to own a CA's key. Its certificate alone proves nothing, because that is public.
    fn on_key_proved(&self, own: &CertificateDer<'_>) {
        if let Some(subject) = self.first_login_as_authority(own) {
            tracing::warn!(
                subject = subject.as_str(),
                "a client has logged in with the key of a CA in the trust store, so it can issue certificates for any user; \
                 replace its certificate with one that has basicConstraints=CA:FALSE"
            );
        }
    }

    /// Returns the subject of a certificate that has the key of a trusted CA, once for each key.
    fn first_login_as_authority(&self, own: &CertificateDer<'_>) -> Option<String> {
        let (_, parsed) = parse_x509_certificate(own).ok()?;
        let was_seen = self.authority_keys.get(parsed.public_key().raw)?.swap(true, Ordering::Relaxed);
        (!was_seen).then(|| distinguished_name(parsed.subject()))
    }
}

impl ClientCertVerifier for TrustedClients {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.holds(own) {
            check_usable(own, now)?;
            return Ok(ClientCertVerified::assertion());
        }
        self.by_issuer.as_ref().ok_or(CertificateError::UnknownIssuer)?.verify_client_cert(own, issuers, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, own, signature, &self.algorithms).inspect(|_| self.on_key_proved(own))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, own, signature, &self.algorithms).inspect(|_| self.on_key_proved(own))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Checks that a certificate is valid now, and that its key may authenticate a client.
fn check_usable(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let (_, certificate) = parse_x509_certificate(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    if now < certificate.validity().not_before.timestamp() {
        return Err(CertificateError::NotValidYet);
    }
    if certificate.validity().not_after.timestamp() < now {
        return Err(CertificateError::Expired);
    }
    let usage = certificate.key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let purposes = certificate.extended_key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let may_sign = usage.is_none_or(|usage| usage.value.digital_signature());
    let is_for_clients = purposes.is_none_or(|purposes| purposes.value.client_auth || purposes.value.any);
    if may_sign && is_for_clients { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};

    use super::*;

    #[test]
    fn a_client_that_can_sign_for_others_is_reported_once() {
        let trusted = [IsCa::ExplicitNoCa, IsCa::Ca(BasicConstraints::Unconstrained)].map(|is_ca| {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(DnType::CommonName, "alice");
            params.is_ca = is_ca;
            params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().clone()
        });
        let clients = TrustedClients::new(&trusted, &crypto::aws_lc_rs::default_provider(), true).unwrap();
        assert_eq!(clients.first_login_as_authority(&trusted[0]), None);
        assert_eq!(clients.first_login_as_authority(&trusted[1]).as_deref(), Some("CN=alice"));
        assert_eq!(clients.first_login_as_authority(&trusted[1]), None);
    }
}
