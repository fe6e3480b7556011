//! Verifies client certificates of X.509 version 1, which Java accepts and rustls cannot parse.
//!
//! Such a certificate is one of version 3 without extensions and without the field `version`. So rustls gets a copy with
//! that field, and applies all of its rules for chains, times and handshakes. Only the issuer's signature is checked
//! against the original bytes. The copy lacks `basicConstraints`, so it can never act as a CA.

use std::borrow::Cow;
use std::sync::LazyLock;

use ottla_keystores::TrustedClients;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm, UnixTime,
};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use x509_parser::asn1_rs::{Any, FromDer};

/// The field `version` of a certificate of version 3, in DER.
const VERSION_3: [u8; 5] = [0xa0, 3, 2, 1, 2];
/// The tags of the signed fields of version 1: serial number, algorithm, issuer, validity, subject and key.
const FIELDS: [u8; 6] = [INTEGER, SEQUENCE, SEQUENCE, SEQUENCE, SEQUENCE, SEQUENCE];
const INTEGER: u8 = 0x02;
const SEQUENCE: u8 = 0x30;

static OVER_ORIGINAL: LazyLock<Vec<OverOriginal>> = LazyLock::new(|| {
    aws_lc_rs::default_provider().signature_verification_algorithms.all.iter().copied().map(OverOriginal).collect()
});
static ALGORITHMS: LazyLock<Vec<&dyn SignatureVerificationAlgorithm>> =
    LazyLock::new(|| OVER_ORIGINAL.iter().map(|algorithm| algorithm as _).collect());

/// Verifies clients' certificates of versions 1 and 3.
#[derive(Debug)]
pub(super) struct ClientVerifier {
    of_version_3: TrustedClients,
    of_copies: TrustedClients,
}

impl ClientVerifier {
    pub(super) fn new(
        trusted: &[CertificateDer<'static>],
        provider: &CryptoProvider,
        is_mandatory: bool,
    ) -> anyhow::Result<ClientVerifier> {
        let mut for_copies = provider.clone();
        for_copies.signature_verification_algorithms.all = ALGORITHMS.as_slice();
        Ok(ClientVerifier {
            of_version_3: TrustedClients::new(trusted, provider, is_mandatory)?,
            of_copies: TrustedClients::new(trusted, &for_copies, is_mandatory)?,
        })
    }

    /// Returns the verifier for a certificate, and the form in which that can read it.
    fn choose<'a>(&self, own: &'a CertificateDer<'a>) -> (&TrustedClients, Cow<'a, CertificateDer<'a>>) {
        match with_version(own) {
            Some(copy) => (&self.of_copies, Cow::Owned(copy.into())),
            None => (&self.of_version_3, Cow::Borrowed(own)),
        }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.of_version_3.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.of_version_3.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.of_version_3.holds(own) {
            return self.of_version_3.verify_client_cert(own, issuers, now);
        }
        let (verifier, own) = self.choose(own);
        verifier.verify_client_cert(&own, issuers, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.of_version_3.verify_tls12_signature(message, &self.choose(own).1, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.of_version_3.verify_tls13_signature(message, &self.choose(own).1, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.of_version_3.supported_verify_schemes()
    }
}

/// An algorithm that checks the signature of a copy against the original, and that of an issuer as usual.
#[derive(Debug)]
struct OverOriginal(&'static dyn SignatureVerificationAlgorithm);

impl SignatureVerificationAlgorithm for OverOriginal {
    fn verify_signature(&self, key: &[u8], signed: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let fields = split(signed, SEQUENCE).and_then(|(fields, _)| fields.strip_prefix(&VERSION_3));
        let original = fields.filter(|fields| are_of_version_1(fields)).map(sequence);
        self.0.verify_signature(key, original.as_deref().unwrap_or(signed), signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.0.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.0.signature_alg_id()
    }
}

/// Returns a copy of a certificate of version 1 that claims version 3, or `None` for any other input.
fn with_version(certificate: &[u8]) -> Option<Vec<u8>> {
    let (content, _) = split(certificate, SEQUENCE).filter(|(_, rest)| rest.is_empty())?;
    let (fields, signature) = split(content, SEQUENCE).filter(|(fields, _)| are_of_version_1(fields))?;
    Some(sequence(&[&sequence(&[&VERSION_3, fields].concat()), signature].concat()))
}

fn are_of_version_1(fields: &[u8]) -> bool {
    FIELDS.into_iter().try_fold(fields, |rest, tag| Some(split(rest, tag)?.1)).is_some_and(<[u8]>::is_empty)
}

/// Returns the content of the first element, which must have this tag, and the bytes after it.
fn split(bytes: &[u8], tag: u8) -> Option<(&[u8], &[u8])> {
    let (rest, element) = Any::from_der(bytes).ok().filter(|_| bytes.first() == Some(&tag))?;
    Some((element.data, rest))
}

/// Encodes a sequence in DER.
pub(super) fn sequence(content: &[u8]) -> Vec<u8> {
    yasna::construct_der(|writer| writer.write_sequence(|fields| fields.next().write_der(content)))
}
