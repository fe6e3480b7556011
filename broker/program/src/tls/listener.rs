//! The TLS of one listener: builds the configurations of rustls from its stores, and rebuilds them when the stores change.
//!
//! Each handshake uses one immutable snapshot, so it never combines a new certificate with an old trust store. Sessions
//! are not resumed, so every connection has its certificate verified against the current trust store.

use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_config::PrincipalRules;
use ottla_config::broker::tls::{
    ClientAuth, KEYSTORE_FINGERPRINT, Store, TRUSTSTORE_FINGERPRINTS, TlsConfig, TlsVersion,
};
use ottla_keystores::distinguished_name;
use ottla_keystores::store::{self, Identity};
use parking_lot::Mutex;
use rustls::client::{Resumption, WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConfig, RootCertStore, ServerConfig, SignatureAlgorithm, SupportedProtocolVersion, version};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

use super::version_1::ClientVerifier;
use crate::host;

/// The TLS of one listener.
#[derive(Debug)]
pub(crate) struct Tls {
    listener: String,
    in_force: Mutex<Arc<ActiveTls>>,
    /// Why the last change was rejected, to log each reason once.
    refusal: Mutex<Option<String>>,
}

/// An immutable snapshot of everything that a handshake needs.
pub(crate) struct ActiveTls {
    made_of: TlsInputs,
    /// For accepted connections; `None` without a key store.
    pub(crate) server: Option<Arc<ServerConfig>>,
    /// For connections to other nodes; `None` if this listener is not used for them.
    pub(crate) client: Option<Arc<ClientConfig>>,
    /// Maps the name in a client's certificate to its principal.
    pub(crate) principals: PrincipalRules,
    /// Why no client can complete a handshake, if the key fits none of the cipher suites.
    suite_mismatch: Option<String>,
    /// The listener's own certificate.
    certificate: Option<CertificateDer<'static>>,
    /// The fingerprints of that certificate and of the trusted ones, by the keys under which they are reported.
    pub(super) fingerprints: Vec<(&'static str, String)>,
}

/// The input of a snapshot. As long as it is unchanged, so is the snapshot.
#[derive(PartialEq)]
struct TlsInputs {
    tls: TlsConfig,
    keystore: Option<Vec<u8>>,
    truststore: Option<Vec<u8>>,
}

impl std::fmt::Debug for ActiveTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ActiveTls").field("tls", &self.made_of.tls).finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the stores of a listener.
    ///
    /// # Errors
    /// If a store cannot be read, or the stores do not match.
    pub(crate) fn load(listener: &str, tls: &TlsConfig) -> Result<Tls> {
        let in_force = ActiveTls::new(TlsInputs::read(tls)?)?;
        in_force.announce(listener, "the listener uses");
        let in_force = Mutex::new(Arc::new(in_force));
        Ok(Tls { listener: listener.to_owned(), in_force, refusal: Mutex::new(None) })
    }

    /// Returns the snapshot for the next handshake.
    pub(crate) fn in_force(&self) -> Arc<ActiveTls> {
        Arc::clone(&self.in_force.lock())
    }

    /// Applies changed stores and settings. If they cannot be used, logs why and keeps the previous ones.
    pub(crate) fn refresh(&self, tls: &TlsConfig) {
        let listener = &self.listener;
        let (changed, refusal) = match self.changed(tls) {
            Ok(changed) => (changed, None),
            // Even if the key store is unusable, a CA that was removed must no longer be trusted.
            Err(error) => (self.with_present_identity(tls).unwrap_or_default(), Some(format!("{error:#}"))),
        };
        if let Some(changed) = changed {
            changed.announce(listener, "new connections now use");
            *self.in_force.lock() = Arc::new(changed);
        }
        let mut last = self.refusal.lock();
        if let Some(why) = refusal.as_ref().filter(|_| *last != refusal) {
            tracing::error!(%listener, "changed certificates cannot be used, the previous ones stay in force: {why}");
        }
        *last = refusal;
    }

    /// Checks that a new listener could use these settings.
    ///
    /// # Errors
    /// As [`Tls::load`], and when the key fits none of the cipher suites.
    pub(crate) fn check_new(tls: &TlsConfig) -> Result<()> {
        ActiveTls::new(TlsInputs::read(tls)?)?.check_suites(host::is_pod())
    }

    /// Returns the snapshot that [`Tls::refresh`] would apply, if it differs, or else why it would keep the previous one.
    pub(super) fn changed(&self, tls: &TlsConfig) -> Result<Option<ActiveTls>> {
        let made_of = TlsInputs::read(tls)?;
        let before = self.in_force();
        if before.made_of == made_of {
            return Ok(None);
        }
        let after = ActiveTls::new(made_of)?;
        if let (Some(old), Some(new)) = (&before.certificate, &after.certificate) {
            check_succession(old, new, tls)?;
            if !store::is_version_1(old) {
                after.check_verifiable()?;
            }
        }
        if before.suite_mismatch.is_none() {
            after.check_suites(host::is_pod())?;
        }
        Ok(Some(after))
    }

    /// Combines the changed trust store and settings with the current key store. Returns `None` if that changes
    /// nothing.
    fn with_present_identity(&self, tls: &TlsConfig) -> Result<Option<ActiveTls>> {
        let before = self.in_force();
        let truststore = tls.truststore.as_ref().map(store::bytes).transpose()?;
        let TlsConfig { keystore, key_password, .. } = before.made_of.tls.clone();
        let tls = TlsConfig { keystore, key_password, ..tls.clone() };
        let made_of = TlsInputs { tls, truststore, keystore: before.made_of.keystore.clone() };
        if before.made_of == made_of { Ok(None) } else { ActiveTls::new(made_of).map(Some) }
    }
}

impl TlsInputs {
    fn read(tls: &TlsConfig) -> Result<TlsInputs> {
        let read = |store: &Option<Store>| store.as_ref().map(store::bytes).transpose();
        Ok(TlsInputs {
            tls: tls.clone(),
            keystore: read(&tls.keystore).with_context(|| keystore(tls))?,
            truststore: read(&tls.truststore).with_context(|| truststore(tls))?,
        })
    }
}

impl ActiveTls {
    fn new(made_of: TlsInputs) -> Result<ActiveTls> {
        let tls = &made_of.tls;
        let identity = tls.keystore.as_ref().zip(made_of.keystore.as_deref());
        let identity = identity.map(|(store, bytes)| Identity::read(store, bytes, tls.key_password.as_ref()));
        let identity = identity.transpose().with_context(|| keystore(tls))?;
        let trusted = tls.truststore.as_ref().zip(made_of.truststore.as_deref());
        let trusted = trusted.map(|(store, bytes)| store::trusted(store, bytes));
        let trusted = trusted.transpose().with_context(|| truststore(tls))?;
        let own = identity.iter().map(|identity| (KEYSTORE_FINGERPRINT, store::fingerprints(&identity.chain[..1])));
        let others = trusted.iter().map(|trusted| (TRUSTSTORE_FINGERPRINTS, store::fingerprints(trusted)));
        let fingerprints = own.chain(others).collect();
        let authorities = trusted.clone().map(store::authorities).transpose().with_context(|| truststore(tls))?;
        ensure!(
            !tls.reaches_nodes || !authorities.as_ref().is_some_and(RootCertStore::is_empty),
            "{}: a listener between nodes needs a CA, and a node's own certificate is not a CA certificate; add that of its issuer",
            truststore(tls)
        );
        let authorities = authorities.map(Arc::new);
        if let (true, Some(identity), Some(authorities)) = (tls.mutual_trust, &identity, &authorities) {
            check_trust(identity, authorities, tls).with_context(|| {
                format!(
                    "brokers would refuse each other, because the certificate of {} is not trusted by {}",
                    keystore(tls),
                    truststore(tls)
                )
            })?;
        }
        let provider = Arc::new(provider(tls));
        let client = match &authorities {
            Some(authorities) if tls.reaches_nodes => Some(client(tls, &provider, identity.as_ref(), authorities)?),
            _ => None,
        };
        let certificate = identity.as_ref().and_then(|identity| identity.chain.first().cloned());
        let suite_mismatch = identity.as_ref().and_then(|identity| suite_mismatch(tls, &provider, identity));
        let server = identity.map(|identity| server(tls, &provider, &identity, trusted.as_deref())).transpose()?;
        let principals = tls.principal_rules.clone();
        Ok(ActiveTls { server, client, principals, suite_mismatch, certificate, fingerprints, made_of })
    }

    /// Refuses a key that fits none of the cipher suites. In a pod this is only logged: Secrets change independently of the
    /// configuration, and the Secret of one listener must not take the others down.
    pub(crate) fn check_suites(&self, is_pod: bool) -> Result<()> {
        match &self.suite_mismatch {
            Some(why) if is_pod => tracing::error!("{why}"),
            Some(why) => bail!("{why}"),
            None => {}
        }
        Ok(())
    }

    /// Refuses a certificate of version 1 if other nodes connect to this listener, because they cannot verify it.
    pub(super) fn check_verifiable(&self) -> Result<()> {
        let tls = &self.made_of.tls;
        ensure!(
            !tls.reaches_nodes || !self.certificate.as_ref().is_some_and(store::is_version_1),
            "nodes would refuse each other, because the certificate of {} {}",
            keystore(tls),
            store::VERSION_1
        );
        Ok(())
    }

    /// Logs which certificate the listener uses.
    fn announce(&self, listener: &str, who: &str) {
        let parsed = self.certificate.as_ref().and_then(|certificate| X509Certificate::from_der(certificate).ok());
        let Some((_, certificate)) = parsed else { return };
        let (subject, validity) = (distinguished_name(certificate.subject()), certificate.validity());
        let (begin, end) = (validity.not_before, validity.not_after);
        if validity.is_valid() {
            tracing::info!(%listener, "{who} the certificate of {subject}, valid until {end}");
        } else {
            tracing::error!(%listener, "{who} the certificate of {subject}, which is valid only from {begin} to {end}");
        }
    }
}

fn keystore(tls: &TlsConfig) -> String {
    store::name("keystore", &tls.keystore)
}

fn truststore(tls: &TlsConfig) -> String {
    store::name("truststore", &tls.truststore)
}

fn provider(tls: &TlsConfig) -> CryptoProvider {
    let mut provider = aws_lc_rs::default_provider();
    if !tls.cipher_suites.is_empty() {
        let rank = |code: u16| tls.cipher_suites.iter().position(|allowed| allowed.code == code);
        provider.cipher_suites.retain(|suite| rank(suite.suite().into()).is_some());
        provider.cipher_suites.sort_by_key(|suite| rank(suite.suite().into()));
    }
    provider
}

fn versions(tls: &TlsConfig, newest: TlsVersion) -> Vec<&'static SupportedProtocolVersion> {
    let supported = tls.versions.iter().filter(|version| **version <= newest);
    supported
        .map(|version| match version {
            TlsVersion::V1_2 => &version::TLS12,
            TlsVersion::V1_3 => &version::TLS13,
        })
        .collect()
}

/// Explains why a key fits no enabled cipher suite. Each suite of TLS 1.2 needs one type of key; those of TLS 1.3 take any.
fn suite_mismatch(tls: &TlsConfig, provider: &CryptoProvider, identity: &Identity) -> Option<String> {
    if tls.cipher_suites.is_empty() {
        return None;
    }
    // `server` reports a key that cannot be loaded.
    let algorithm = provider.key_provider.load_private_key(identity.key.clone_key()).ok()?.algorithm();
    let versions = versions(tls, TlsVersion::V1_3);
    let mut enabled = provider.cipher_suites.iter().filter(|suite| versions.contains(&suite.version()));
    if enabled.any(|suite| suite.usable_for_signature_algorithm(algorithm)) {
        return None;
    }
    let (found, needed) = if algorithm == SignatureAlgorithm::RSA { ("RSA", "ECDSA") } else { ("ECDSA", "RSA") };
    Some(format!(
        "ssl.cipher.suites: all suites of the enabled protocols need an {needed} key, but the key of {} is {algorithm:?}; add \
         TLS_ECDHE_{found}_WITH_AES_256_GCM_SHA384, or replace the key",
        keystore(tls)
    ))
}

fn server(
    tls: &TlsConfig,
    provider: &Arc<CryptoProvider>,
    identity: &Identity,
    trusted: Option<&[CertificateDer<'static>]>,
) -> Result<Arc<ServerConfig>> {
    let builder = ServerConfig::builder_with_provider(Arc::clone(provider));
    let builder = builder.with_protocol_versions(&versions(tls, TlsVersion::V1_3))?;
    let builder = match tls.client_auth {
        ClientAuth::None => builder.with_no_client_auth(),
        asked => {
            // The configuration was validated to have a trust store. If it is missing anyway, fail closed.
            let trusted = trusted.context("clients are asked for certificates, and there is no trust store")?;
            let verifier = ClientVerifier::new(trusted, provider, asked != ClientAuth::Requested);
            builder.with_client_cert_verifier(Arc::new(verifier.context("use the trust store for clients")?))
        }
    };
    let mut config = builder.with_cert_resolver(resolver(tls, provider, identity)?);
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    // The server chooses the cipher suite, as in Java. Scanners report a server that leaves the choice to clients.
    config.ignore_client_order = true;
    Ok(Arc::new(config))
}

fn client(
    tls: &TlsConfig,
    provider: &Arc<CryptoProvider>,
    identity: Option<&Identity>,
    authorities: &Arc<RootCertStore>,
) -> Result<Arc<ClientConfig>> {
    let builder = ClientConfig::builder_with_provider(Arc::clone(provider));
    let builder = builder.with_protocol_versions(&versions(tls, tls.newest_version))?;
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::clone(authorities), Arc::clone(provider)).build();
    let verifier = verifier.context("use the trust store for other nodes")?;
    let builder = if tls.host_verification {
        builder.with_webpki_verifier(verifier)
    } else {
        ottla_keystores::TrustRule::AnyHost(Arc::clone(authorities)).apply(builder)
    };
    let mut config = match identity {
        Some(identity) => builder.with_client_cert_resolver(resolver(tls, provider, identity)?),
        None => builder.with_no_client_auth(),
    };
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

fn resolver(tls: &TlsConfig, provider: &CryptoProvider, identity: &Identity) -> Result<Arc<SingleCertAndKey>> {
    Ok(Arc::new(identity.certified(provider).map_err(|error| unusable_error(&error, tls))?.into()))
}

fn unusable_error(error: &rustls::Error, tls: &TlsConfig) -> anyhow::Error {
    let store = keystore(tls);
    match error {
        rustls::Error::InconsistentKeys(_) => anyhow!(
            "{store}: the private key does not belong to the first certificate; put the key's own certificate before those \
             of its authorities"
        ),
        other => anyhow!("{store}: the private key or certificate cannot be used: {other}"),
    }
}

/// Checks that two brokers with these stores would accept each other, as Kafka does at startup.
fn check_trust(identity: &Identity, authorities: &Arc<RootCertStore>, tls: &TlsConfig) -> Result<()> {
    let (own, issuers) = identity.chain.split_first().context("a key store has a certificate")?;
    // `ActiveTls::check_verifiable` has refused such a certificate, unless there are no other nodes.
    if store::is_version_1(own) {
        return Ok(());
    }
    let (now, provider) = (UnixTime::now(), aws_lc_rs::default_provider());
    let algorithms = provider.signature_verification_algorithms.all;
    verify_server_cert_signed_by_trust_anchor(&own.try_into()?, authorities, issuers, now, algorithms)?;
    if tls.client_auth != ClientAuth::None {
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(authorities), Arc::new(provider));
        verifier.build()?.verify_client_cert(own, issuers, now)?;
    }
    Ok(())
}

/// Checks that a new certificate can replace the old one. It must be valid if the old one is. Unless the configuration
/// allows changes, it must also keep the subject, which ACLs refer to, and all alternative names, which clients verify.
fn check_succession(old: &CertificateDer<'_>, new: &CertificateDer<'_>, tls: &TlsConfig) -> Result<()> {
    let ((_, old), (_, new)) = (X509Certificate::from_der(old)?, X509Certificate::from_der(new)?);
    let validity = new.validity();
    ensure!(
        validity.is_valid() || !old.validity().is_valid(),
        "the new certificate is valid only from {} to {}, and the present one is valid now",
        validity.not_before,
        validity.not_after
    );
    let (was, is) = (distinguished_name(old.subject()), distinguished_name(new.subject()));
    ensure!(
        tls.subject_changes || was.eq_ignore_ascii_case(&is),
        "the new certificate is for {is}, the present one for {was}; restart the broker to use it, or set \
         ssl.allow.dn.changes=true"
    );
    let (had, has) = (alternative_names(&old)?, alternative_names(&new)?);
    let missing: Vec<&String> = had.iter().filter(|name| !has.contains(name)).collect();
    ensure!(
        tls.name_removals || missing.is_empty(),
        "the new certificate lacks names that the present one has: {missing:?}; restart the broker to use it, or set \
         ssl.allow.san.changes=true"
    );
    Ok(())
}

fn alternative_names(certificate: &X509Certificate<'_>) -> Result<Vec<String>> {
    let extension = certificate.subject_alternative_name()?;
    Ok(extension.iter().flat_map(|names| &names.value.general_names).map(ToString::to_string).collect())
}
