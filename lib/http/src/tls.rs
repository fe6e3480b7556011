//! The certificates of a listener, reloaded when their files change, and the trust between the replicas of one program.
//!
//! Replicas reach each other by addresses that no certificate names. They share one certificate, so a replica trusts a
//! peer that proves to have it. Other peers, such as a foreign registry, are verified with the trust store.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use ottla_config::Properties;
use ottla_config::broker::tls::{CIPHER_SUITES, ClientAuth};
use ottla_keystores::{STORE_KEYS, StoreSettings, TrustRule, TrustedClients, store};
use parking_lot::Mutex;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::CertificateDer;
use rustls::server::NoServerSessionStorage;
use rustls::{ClientConfig, ServerConfig};
use tokio_rustls::TlsAcceptor;

/// The time between two checks for changed files. Kubernetes itself takes up to a minute to update a mounted Secret.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);
const PROTOCOLS: &str = "ssl.enabled.protocols";
const SUITES: &str = "ssl.cipher.suites";

/// The TLS settings of a listener.
#[derive(Clone, Debug)]
pub struct TlsSettings {
    stores: StoreSettings,
    client_auth: ClientAuth,
    versions: Vec<&'static rustls::SupportedProtocolVersion>,
    provider: Arc<CryptoProvider>,
}

/// The current certificates of a listener.
#[derive(Debug)]
pub struct Tls {
    settings: TlsSettings,
    loaded: Mutex<Arc<Loaded>>,
}

struct Loaded {
    contents: [Vec<u8>; 2],
    certificate: CertificateDer<'static>,
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

impl TlsSettings {
    /// Reads Java's keys: `ssl.enabled.protocols`, `ssl.cipher.suites` and [those of the stores](STORE_KEYS).
    ///
    /// # Errors
    /// If a store that is needed is not set, or no supported protocol or cipher suite is enabled.
    pub fn read(properties: &Properties, client_auth: ClientAuth) -> Result<TlsSettings> {
        let stores = StoreSettings::read(properties)?;
        ensure!(!stores.keystore.is_empty(), "ssl.keystore.location: must be set for a listener with TLS");
        let has_trust = client_auth == ClientAuth::None || stores.truststore.is_some();
        ensure!(has_trust, "ssl.truststore.location: must be set to verify the certificates of clients");
        let listed = |key: &str| properties.get(key).unwrap_or_default().trim();
        let allows =
            |key: &str, name: &str| listed(key).is_empty() || listed(key).split(',').any(|one| one.trim() == name);
        let versions = [("TLSv1.2", &rustls::version::TLS12), ("TLSv1.3", &rustls::version::TLS13)];
        let versions: Vec<_> =
            versions.into_iter().filter(|(name, _)| allows(PROTOCOLS, name)).map(|(_, version)| version).collect();
        ensure!(!versions.is_empty(), "{PROTOCOLS}: must list TLSv1.2 or TLSv1.3 (got {:?})", listed(PROTOCOLS));
        let mut provider = aws_lc_rs::default_provider();
        provider.cipher_suites.retain(|suite| {
            let known = CIPHER_SUITES.iter().find(|known| known.code == u16::from(suite.suite()));
            versions.contains(&suite.version()) && known.is_some_and(|known| allows(SUITES, known.name))
        });
        ensure!(
            !provider.cipher_suites.is_empty(),
            "{SUITES}: must list a suite of an enabled protocol, such as TLS_AES_256_GCM_SHA384 (got {:?})",
            listed(SUITES)
        );
        Ok(TlsSettings { stores, client_auth, versions, provider: Arc::new(provider) })
    }

    /// Returns whether [`TlsSettings::read`] reads a key.
    pub fn honors(key: &str) -> bool {
        key == PROTOCOLS || key == SUITES || STORE_KEYS.contains(&key)
    }

    /// Builds the configurations. `previous` stays trusted, because replicas see a new certificate at different times.
    fn load(&self, contents: [Vec<u8>; 2], previous: Option<CertificateDer<'static>>) -> Result<Loaded> {
        let identity = self.stores.identity(&contents[0])?.context("there is no key store")?;
        // Replicas verify each other by this certificate.
        ensure!(!store::is_version_1(&identity.chain[0]), "the certificate of the key store {}", store::VERSION_1);
        let trusted = self.stores.trusted(&contents[1])?;
        let authorities = trusted.clone().map(store::authorities).transpose();
        let authorities = authorities.context("the trust store cannot be used")?;
        let authorities = authorities.filter(|roots| !roots.is_empty()).map(Arc::new);
        let provider = || Arc::clone(&self.provider);
        let unusable = |error| anyhow!("the private key or the certificate cannot be used: {error}");

        let builder = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&self.versions)?;
        let builder = match self.client_auth {
            ClientAuth::None => builder.with_no_client_auth(),
            asked => {
                let trusted = trusted.context("there is no trust store")?;
                let verifier = TrustedClients::new(&trusted, &self.provider, asked != ClientAuth::Requested)?;
                builder.with_client_cert_verifier(Arc::new(verifier))
            }
        };
        let mut server =
            builder.with_single_cert(identity.chain.clone(), identity.key.clone_key()).map_err(unusable)?;
        server.ignore_client_order = true;
        if self.client_auth != ClientAuth::None {
            // Without resumption, every connection has its certificate verified against the current trust store.
            server.session_storage = Arc::new(NoServerSessionStorage {});
            server.send_tls13_tickets = 0;
        }

        let certificate = identity.chain[0].clone();
        let others = authorities.map(|roots| WebPkiServerVerifier::builder_with_provider(roots, provider()).build());
        let certificates = [certificate.clone()].into_iter().chain(previous).collect();
        let builder = TrustRule::Pinned { certificates, others: others.transpose()? }.apply(ClientConfig::builder());
        let mut client = match self.client_auth {
            ClientAuth::Required => builder.with_client_auth_cert(identity.chain, identity.key).map_err(unusable)?,
            ClientAuth::None | ClientAuth::Requested => builder.with_no_client_auth(),
        };
        client.resumption = Resumption::disabled();
        Ok(Loaded { contents, certificate, server: Arc::new(server), client: Arc::new(client) })
    }
}

impl Tls {
    /// Reads the stores.
    ///
    /// # Errors
    /// If a store cannot be read or used.
    pub fn load(settings: TlsSettings) -> Result<Arc<Tls>> {
        let loaded = Mutex::new(Arc::new(settings.load(settings.stores.contents()?, None)?));
        Ok(Arc::new(Tls { settings, loaded }))
    }

    /// Reads the stores again, and returns whether they have changed. Open connections are not affected.
    ///
    /// # Errors
    /// If the new contents cannot be used. The previous ones then stay in force.
    pub fn reload(&self) -> Result<bool> {
        let (current, contents) = (self.current(), self.settings.stores.contents()?);
        if contents == current.contents {
            return Ok(false);
        }
        *self.loaded.lock() = Arc::new(self.settings.load(contents, Some(current.certificate.clone()))?);
        Ok(true)
    }

    /// Reloads the stores periodically, and never returns.
    pub(crate) async fn keep_reloading(self: &Arc<Self>) {
        let mut reported = String::new();
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let tls = Arc::clone(self);
            // The files may be on a hanging disk.
            let Ok(reloaded) = tokio::task::spawn_blocking(move || tls.reload()).await else { continue };
            let problem = reloaded.as_ref().err().map(|error| format!("{error:#}")).unwrap_or_default();
            match reloaded {
                Ok(true) => tracing::info!("loaded the changed certificates"),
                Err(_) if problem != reported => tracing::warn!("keeping the previous certificates: {problem}"),
                _ => {}
            }
            reported = problem;
        }
    }

    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::clone(&self.current().server))
    }

    pub(crate) fn for_peers(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.current().client)
    }

    fn current(&self) -> Arc<Loaded> {
        Arc::clone(&self.loaded.lock())
    }
}

/// Omits the contents, which include the private key.
impl std::fmt::Debug for Loaded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Loaded(..)")
    }
}
