//! The rules by which an outgoing connection may accept a certificate that rustls' own verifier would reject.
//!
//! A rule only decides about the certificate. Under each of them, the server must prove that it has the certificate's key.

use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WantsClientCert, WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{self, WebPkiSupportedAlgorithms, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, RootCertStore, SignatureScheme, WantsVerifier,
};

static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| aws_lc_rs::default_provider().signature_verification_algorithms);

/// A rule for the certificates of servers.
#[derive(Debug)]
pub enum TrustRule {
    /// Accepts a certificate of these authorities under any host name, for an empty `ssl.endpoint.identification.algorithm`.
    AnyHost(Arc<RootCertStore>),
    /// Accepts known certificates under any host name, for replicas that share one and reach each other by address.
    Pinned {
        /// The known certificates.
        certificates: Vec<CertificateDer<'static>>,
        /// The verifier of all other certificates. Without one, they are rejected.
        others: Option<Arc<WebPkiServerVerifier>>,
    },
    /// Accepts every certificate, for a download or an image registry that its user has marked as `insecure`.
    AnyCertificate,
}

impl TrustRule {
    /// Continues the configuration of a client with this rule.
    pub fn apply(
        self,
        builder: ConfigBuilder<ClientConfig, WantsVerifier>,
    ) -> ConfigBuilder<ClientConfig, WantsClientCert> {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(self))
    }
}

impl ServerCertVerifier for TrustRule {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match self {
            TrustRule::AnyHost(authorities) => {
                let own = ParsedCertificate::try_from(own)?;
                verify_server_cert_signed_by_trust_anchor(&own, authorities, issuers, now, ALGORITHMS.all)?;
                Ok(ServerCertVerified::assertion())
            }
            TrustRule::Pinned { certificates, .. } if certificates.iter().any(|pinned| pinned[..] == own[..]) => {
                Ok(ServerCertVerified::assertion())
            }
            TrustRule::Pinned { others, .. } => others
                .as_ref()
                .ok_or(CertificateError::UnknownIssuer)?
                .verify_server_cert(own, issuers, host, ocsp, now),
            TrustRule::AnyCertificate => Ok(ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::KeyPair;
    use rustls::pki_types::PrivateKeyDer;
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    use rustls::{ClientConnection, Connection, ServerConfig, ServerConnection, SupportedProtocolVersion};

    use super::*;

    /// Returns whether a client completes a handshake with the host `asked`, which shows `certificate` and signs with `key`.
    fn connects(
        rule: TrustRule,
        version: &'static SupportedProtocolVersion,
        certificate: &CertificateDer<'static>,
        key: &KeyPair,
    ) -> bool {
        let key = aws_lc_rs::sign::any_supported_type(&PrivateKeyDer::Pkcs8(key.serialize_der().into())).unwrap();
        let identity = SingleCertAndKey::from(CertifiedKey::new(vec![certificate.clone()], key));
        let server = ServerConfig::builder().with_no_client_auth().with_cert_resolver(Arc::new(identity));
        let client = rule.apply(ClientConfig::builder_with_protocol_versions(&[version])).with_no_client_auth();
        let mut from = Connection::from(ClientConnection::new(Arc::new(client), "asked".try_into().unwrap()).unwrap());
        let mut to = Connection::from(ServerConnection::new(Arc::new(server)).unwrap());
        while from.is_handshaking() || to.is_handshaking() {
            let mut sent = Vec::new();
            while from.wants_write() {
                from.write_tls(&mut sent).unwrap();
            }
            let mut unread = &sent[..];
            while !unread.is_empty() {
                to.read_tls(&mut unread).unwrap();
                if to.process_new_packets().is_err() {
                    return false;
                }
            }
            std::mem::swap(&mut from, &mut to);
        }
        true
    }

    #[test]
    fn each_rule_accepts_its_certificates_and_only_from_the_owner_of_the_key() {
        let [known, vouched, stranger] =
            ["other", "asked", "asked"].map(|host| rcgen::generate_simple_self_signed([host.to_owned()]).unwrap());
        let roots = |certificate: &rcgen::Certificate| {
            let mut roots = RootCertStore::empty();
            roots.add(certificate.der().clone()).unwrap();
            Arc::new(roots)
        };
        let pinned = |others| TrustRule::Pinned { certificates: vec![known.cert.der().clone()], others };
        let rules: [(&dyn Fn() -> TrustRule, _); 4] = [
            (&|| TrustRule::AnyHost(roots(&known.cert)), [true, false, false]),
            (&|| pinned(None), [true, false, false]),
            (&|| pinned(WebPkiServerVerifier::builder(roots(&vouched.cert)).build().ok()), [true, true, false]),
            (&|| TrustRule::AnyCertificate, [true, true, true]),
        ];
        for (rule, expected) in rules {
            for version in rustls::ALL_VERSIONS {
                let servers = [&known, &vouched, &stranger];
                let accepted = servers.map(|server| connects(rule(), version, server.cert.der(), &server.signing_key));
                assert_eq!(accepted, expected, "{:?} in {version:?}", rule());
                assert!(!connects(rule(), version, known.cert.der(), &stranger.signing_key), "{:?}", rule());
            }
        }
    }
}
