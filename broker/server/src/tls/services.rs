//! TLS for calls to identity providers and policy engines.

use std::sync::{Arc, LazyLock};

use anyhow::{Context, Result};
use ottla_config::broker::service::HttpConfig;
use ottla_config::broker::tls::Store;
use ottla_keystores::store;
use rustls::client::WebPkiServerVerifier;
use rustls::{ClientConfig, RootCertStore};

use super::listener::AnyHost;

/// The system's root CAs, or Mozilla's if it has none, as in our image.
static PUBLIC: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut authorities = RootCertStore::empty();
    authorities.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if authorities.is_empty() {
        authorities.add_parsable_certificates(webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter().cloned());
    }
    Arc::new(authorities)
});

/// Builds the TLS settings for a service.
///
/// # Errors
/// If its trust store cannot be used.
pub(crate) fn for_service(config: &HttpConfig) -> Result<ClientConfig> {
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
