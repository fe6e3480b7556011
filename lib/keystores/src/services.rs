//! TLS for calls to identity providers, policy engines and trace collectors.

use std::sync::{Arc, LazyLock};

use anyhow::{Context, Result};
use ottla_config::broker::service::HttpConfig;
use ottla_config::broker::tls::Store;
use rustls::client::WebPkiServerVerifier;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};

use crate::{TrustRule, store};

static PUBLIC: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut authorities = RootCertStore::empty();
    authorities.add_parsable_certificates(public_authorities());
    Arc::new(authorities)
});

/// The variables that replace the system's CAs.
const VARIABLES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

/// Returns the system's root CAs or those that the environment names, or Mozilla's if there are none, as in our images.
pub fn system_authorities() -> Vec<CertificateDer<'static>> {
    let found = rustls_native_certs::load_native_certs();
    if let Some(variables) = set_variables() {
        for error in &found.errors {
            tracing::warn!("{variables}: cannot read the CA certificates: {error}");
        }
        if found.certs.is_empty() && found.errors.is_empty() {
            tracing::warn!("{variables}: must name CA certificates in PEM format, but none were found");
        }
    }
    if found.certs.is_empty() { webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec() } else { found.certs }
}

/// Returns the CAs for services and stores. The environment usually names a private one for a single service, so all others
/// still need Mozilla's.
pub fn public_authorities() -> Vec<CertificateDer<'static>> {
    let mut authorities = system_authorities();
    if set_variables().is_some() {
        authorities.extend_from_slice(webpki_root_certs::TLS_SERVER_ROOT_CERTS);
        authorities.sort_unstable_by(|a, b| a.as_ref().cmp(b.as_ref()));
        authorities.dedup();
    }
    authorities
}

/// Returns the names of the [`VARIABLES`] that are set, for messages.
fn set_variables() -> Option<String> {
    let set = VARIABLES.into_iter().filter(|name| std::env::var_os(name).is_some_and(|it| !it.is_empty()));
    Some(set.collect::<Vec<_>>().join(" or ")).filter(|names| !names.is_empty())
}

/// Builds the TLS settings for a service.
///
/// # Errors
/// If its trust store cannot be used.
pub fn for_service(config: &HttpConfig) -> Result<ClientConfig> {
    let authorities = config.truststore.as_ref().map_or_else(|| Ok(Arc::clone(&PUBLIC)), read);
    let authorities = authorities.with_context(|| store::name("truststore", &config.truststore))?;
    // This also rejects an empty trust store.
    let verifier = WebPkiServerVerifier::builder(Arc::clone(&authorities)).build()?;
    let builder = match config.verifies_host {
        true => ClientConfig::builder().with_webpki_verifier(verifier),
        false => TrustRule::AnyHost(authorities).apply(ClientConfig::builder()),
    };
    Ok(builder.with_no_client_auth())
}

/// Reads a service's trust store. It may hold the service's own self-signed certificate.
fn read(truststore: &Store) -> Result<Arc<RootCertStore>> {
    let mut authorities = RootCertStore::empty();
    for certificate in store::trusted(truststore, &store::bytes(truststore)?)? {
        authorities.add(certificate)?;
    }
    Ok(Arc::new(authorities))
}

#[cfg(test)]
mod tests {
    use ottla_test_provider::{is_rerun, rerun_with};
    use rustls::pki_types::pem::PemObject;

    use super::*;

    #[test]
    fn a_private_ca_joins_the_public_ones_and_a_useless_file_is_logged() {
        if is_rerun() {
            tracing_subscriber::fmt().init();
            let private = CertificateDer::from_pem_file(std::env::var("SSL_CERT_FILE").unwrap());
            let authorities = public_authorities();
            assert!(webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter().chain(&private).all(|ca| authorities.contains(ca)));
            assert!(private.is_err() || system_authorities().len() == 1, "Kafka clients trust only the private CA");
            return;
        }
        let folder = tempfile::tempdir().unwrap();
        let private = rcgen::generate_simple_self_signed(["store".to_owned()]).unwrap();
        std::fs::write(folder.path().join("valid"), private.cert.pem()).unwrap();
        std::fs::write(folder.path().join("binary"), private.cert.der()).unwrap();
        for (name, is_logged) in [("valid", false), ("binary", true), ("missing", true)] {
            let test = "services::tests::a_private_ca_joins_the_public_ones_and_a_useless_file_is_logged";
            let output = rerun_with(test, &[("SSL_CERT_FILE", folder.path().join(name).to_str().unwrap())]);
            assert_eq!(output.contains("SSL_CERT_FILE: "), is_logged, "{output}");
        }
    }
}
