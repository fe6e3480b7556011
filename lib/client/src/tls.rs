//! The client's TLS configuration: trusted authorities and an optional client certificate, both read from PEM.
//!
//! To use a renewed certificate, create a new [`Tls`] and reconnect, or let [`Tls::renewed_by`] supply it.

use std::fmt;
use std::sync::Arc;

use rustls::client::Resumption;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// A certificate chain and its private key.
pub type Identity = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

/// The authorities that a client trusts, and the certificate that it presents.
#[derive(Clone)]
pub struct Tls {
    config: Arc<ClientConfig>,
    renew: Option<Arc<dyn Fn() -> Tls + Send + Sync>>,
}

/// Why certificates cannot be used. Messages never quote the input, which may contain a private key.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// There is no certificate to trust.
    #[error("the authorities have no certificate in PEM form")]
    NoAuthority,
    /// A PEM section is malformed.
    #[error("the {part} are not valid PEM")]
    Pem {
        /// The input that is malformed.
        part: &'static str,
    },
    /// The client's own certificate or key is missing.
    #[error("the client's identity lacks a {0}")]
    Incomplete(&'static str),
    /// The certificates are well-formed, but rustls rejects them.
    #[error("the certificates cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
}

impl Tls {
    /// Trusts `authorities`, and presents `identity`, a certificate chain with its private key, if one is given.
    ///
    /// # Errors
    /// If an input is not valid PEM or contains nothing usable.
    pub fn new(authorities: &[u8], identity: Option<&[u8]>) -> Result<Tls, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in certificates(authorities, "authorities")? {
            roots.add(certificate)?;
        }
        Tls::trusting(roots, identity.map(read_identity).transpose()?)
    }

    /// Like [`Tls::new`] for inputs in DER. Unusable authorities are skipped, because a system's list may have some.
    ///
    /// # Errors
    /// If no authority is usable, or the identity is not.
    pub fn from_der(authorities: Vec<CertificateDer<'_>>, identity: Option<Identity>) -> Result<Tls, TlsError> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(authorities);
        Tls::trusting(roots, identity)
    }

    fn trusting(roots: RootCertStore, identity: Option<Identity>) -> Result<Tls, TlsError> {
        if roots.is_empty() {
            return Err(TlsError::NoAuthority);
        }
        let builder = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
        let builder = builder.with_safe_default_protocol_versions()?.with_root_certificates(roots);
        let mut config = match identity {
            Some((chain, key)) => builder.with_client_auth_cert(chain, key)?,
            None => builder.with_no_client_auth(),
        };
        // Without resumption, every connection verifies the broker's certificate.
        config.resumption = Resumption::disabled();
        Ok(Tls { config: Arc::new(config), renew: None })
    }

    /// Takes the certificates of each new connection from `renew`, which may block. Open connections are not affected.
    #[must_use]
    pub fn renewed_by(self, renew: impl Fn() -> Tls + Send + Sync + 'static) -> Tls {
        Tls { renew: Some(Arc::new(renew)), ..self }
    }

    /// Returns the configuration without any renewal, for other protocols than Kafka's.
    pub fn config(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.config)
    }

    /// Returns the configuration for a new connection.
    pub async fn current_config(&self) -> Arc<ClientConfig> {
        let Some(renew) = self.renew.clone() else { return self.config() };
        tokio::task::spawn_blocking(move || renew().config).await.unwrap_or_else(|_| self.config())
    }

    /// Performs the handshake with the broker at `host:port`.
    pub(crate) async fn connect(&self, stream: TcpStream, address: &str) -> std::io::Result<TlsStream<TcpStream>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let host = ServerName::try_from(host).map_err(std::io::Error::other)?;
        TlsConnector::from(self.current_config().await).connect(host, stream).await
    }
}

fn read_identity(text: &[u8]) -> Result<Identity, TlsError> {
    let chain = certificates(text, "client's certificates")?;
    if chain.is_empty() {
        return Err(TlsError::Incomplete("certificate"));
    }
    let key = PrivateKeyDer::from_pem_slice(&without_marks(text)).map_err(|error| match error {
        pem::Error::NoItemsFound => TlsError::Incomplete("private key"),
        _ => TlsError::Pem { part: "client's certificates" },
    })?;
    Ok((chain, key))
}

pub(crate) fn certificates(text: &[u8], part: &'static str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    CertificateDer::pem_slice_iter(&without_marks(text)).collect::<Result<_, _>>().map_err(|_| TlsError::Pem { part })
}

/// Drops byte order marks. The PEM parser would silently skip a section that follows one.
fn without_marks(text: &[u8]) -> Vec<u8> {
    String::from_utf8_lossy(text).replace('\u{feff}', "").into_bytes()
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Tls(..)")
    }
}
