//! TLS for calls to identity providers, policy engines and trace collectors.

use std::sync::{Arc, LazyLock};

use anyhow::{Context, Result};
use ottla_config::broker::service::HttpConfig;
use ottla_config::broker::tls::Store;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

use crate::store;

static PUBLIC: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut authorities = RootCertStore::empty();
    authorities.add_parsable_certificates(public_authorities());
    Arc::new(authorities)
});

/// Returns the system's root CAs, or Mozilla's if it has none, as in our images.
pub fn public_authorities() -> Vec<CertificateDer<'static>> {
    let system = rustls_native_certs::load_native_certs().certs;
    if system.is_empty() { webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec() } else { system }
}

/// Builds the TLS settings for a service.
///
/// # Errors
/// If its trust store cannot be used.
pub fn for_service(config: &HttpConfig) -> Result<ClientConfig> {
    let authorities = config.truststore.as_ref().map_or_else(|| Ok(Arc::clone(&PUBLIC)), read);
    let authorities = authorities.with_context(|| store::name("truststore", &config.truststore))?;
    let signatures = WebPkiServerVerifier::builder(Arc::clone(&authorities)).build()?;
    let builder = match config.verifies_host {
        true => ClientConfig::builder().with_webpki_verifier(signatures),
        false => ClientConfig::builder()
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyHost { authorities, signatures })),
    };
    Ok(builder.with_no_client_auth())
}

/// Reads a service's trust store. Unlike a listener's, it may hold the service's own self-signed certificate.
fn read(truststore: &Store) -> Result<Arc<RootCertStore>> {
    let mut authorities = RootCertStore::empty();
    for certificate in store::trusted(truststore, &store::bytes(truststore)?)? {
        authorities.add(certificate)?;
    }
    Ok(Arc::new(authorities))
}

/// Verifies certificates but not host names, for an empty `ssl.endpoint.identification.algorithm`.
#[derive(Debug)]
pub struct AnyHost {
    /// The trusted authorities.
    pub authorities: Arc<RootCertStore>,
    /// The verifier of the handshake's signatures.
    pub signatures: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for AnyHost {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        _host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let own = ParsedCertificate::try_from(own)?;
        let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&own, &self.authorities, issuers, now, algorithms)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.signatures.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.signatures.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.signatures.supported_verify_schemes()
    }
}
