//! TLS settings: the public CAs together with private ones, or no verification for servers marked as insecure.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use ottla_keystores::TrustRule;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

/// Returns the public CAs, followed by those in the PEM `files`.
pub(crate) fn authorities(files: &[PathBuf]) -> Result<Vec<CertificateDer<'static>>> {
    let mut authorities = ottla_keystores::services::public_authorities();
    for file in files {
        let failed = || format!("read the CA certificates in {}", file.display());
        let text = ottla_text::read(file).with_context(failed)?;
        let found: Vec<_> =
            CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().with_context(failed)?;
        ensure!(!found.is_empty(), "{} must hold CA certificates in PEM format, but has none", file.display());
        authorities.extend(found);
    }
    Ok(authorities)
}

pub(super) fn verified(authorities: Vec<CertificateDer<'static>>) -> Arc<ClientConfig> {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(authorities);
    Arc::new(ClientConfig::builder().with_root_certificates(store).with_no_client_auth())
}

pub(super) fn unverified() -> Arc<ClientConfig> {
    Arc::new(TrustRule::AnyCertificate.apply(ClientConfig::builder()).with_no_client_auth())
}
