//! Reads a client's key store and trust store, and follows their renewals.

use anyhow::Result;
use ottla_client::Tls;
use ottla_config::Properties;
use ottla_keystores::StoreSettings;
use parking_lot::Mutex;

use crate::{PropertyError, invalid};

/// The last usable state of the stores.
struct Loaded {
    settings: StoreSettings,
    contents: [Vec<u8>; 2],
    tls: Tls,
    /// The error of the last reload, kept so that it is logged only once.
    problem: Option<String>,
}

/// Reads the stores that the keys `ssl.*` name. Without a trust store, the system's authorities are trusted.
///
/// Each new connection reads them again. While they are unusable, as between the renewal of a key and of its certificate,
/// the last usable ones stay in force.
///
/// # Errors
/// If a store cannot be read or used.
pub fn tls(properties: &Properties) -> Result<Tls, PropertyError> {
    let loaded = Loaded::read(properties).map_err(|error| invalid("ssl.*", format!("{error:#}")))?;
    let (tls, loaded) = (loaded.tls.clone(), Mutex::new(loaded));
    Ok(tls.renewed_by(move || loaded.lock().current()))
}

impl Loaded {
    fn read(properties: &Properties) -> Result<Loaded> {
        let settings = StoreSettings::read(properties)?;
        let contents = settings.contents()?;
        Ok(Loaded { tls: parse(&settings, &contents)?, settings, contents, problem: None })
    }

    fn current(&mut self) -> Tls {
        let problem = self.reload().err().map(|error| format!("{error:#}"));
        if let Some(why) = problem.as_ref().filter(|_| problem != self.problem) {
            tracing::warn!("keeping the client's previous certificates: {why}");
        }
        self.problem = problem;
        self.tls.clone()
    }

    fn reload(&mut self) -> Result<()> {
        let contents = self.settings.contents()?;
        if contents != self.contents {
            (self.tls, self.contents) = (parse(&self.settings, &contents)?, contents);
            tracing::info!("loaded the client's changed certificates");
        }
        Ok(())
    }
}

fn parse(settings: &StoreSettings, [own, trusted]: &[Vec<u8>; 2]) -> Result<Tls> {
    let identity = settings.identity(own)?.map(|identity| (identity.chain, identity.key));
    let authorities = settings.trusted(trusted)?.unwrap_or_else(ottla_keystores::services::system_authorities);
    // The message already includes its cause.
    Tls::from_der(authorities, identity).map_err(anyhow::Error::msg)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use ottla_client::{Admin, Settings};
    use tokio_rustls::TlsAcceptor;
    use tokio_rustls::rustls::ServerConfig;

    use super::*;

    #[tokio::test]
    async fn a_new_connection_trusts_a_replaced_authority() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let [old, new] = [(); 2].map(|()| rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap());
        fs::write(&file, old.cert.pem()).unwrap();
        let entries = [("ssl.truststore.type", "PEM"), ("ssl.truststore.location", file.path().to_str().unwrap())];
        let settings = Settings { tls: Some(tls(&entries.into_iter().collect()).unwrap()), ..Settings::default() };
        let key = new.signing_key.serialize_der().try_into().unwrap();
        let server = ServerConfig::builder().with_no_client_auth().with_single_cert(vec![new.cert.der().clone()], key);
        let acceptor = TlsAcceptor::from(Arc::new(server.unwrap()));
        let shakes_hands = async || {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = [listener.local_addr().unwrap().to_string()];
            tokio::select! {
                _ = Admin::connect(&address, settings.clone()) => false,
                accepted = async { acceptor.accept(listener.accept().await?.0).await } => accepted.is_ok(),
            }
        };
        assert!(!shakes_hands().await);
        fs::write(&file, new.cert.pem()).unwrap();
        assert!(shakes_hands().await);
    }

    #[tokio::test]
    async fn a_renewed_certificate_is_presented_once_its_key_fits() {
        let folder = tempfile::tempdir().unwrap();
        let [certificate, key] = ["crt", "key"].map(|name| folder.path().join(name).display().to_string());
        let [old, new] = ["old", "new"].map(|name| rcgen::generate_simple_self_signed([name.to_owned()]).unwrap());
        fs::write(&certificate, old.cert.pem()).unwrap();
        fs::write(&key, old.signing_key.serialize_pem()).unwrap();
        let entries = [
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.location", &certificate),
            ("ssl.keystore.key.location", &key),
        ];
        let tls = tls(&entries.into_iter().collect()).unwrap();
        let presented =
            async || tls.current_config().await.client_auth_cert_resolver.resolve(&[], &[]).unwrap().cert[0].clone();

        fs::write(&certificate, new.cert.pem()).unwrap();
        assert_eq!(&presented().await, old.cert.der());
        fs::write(&key, new.signing_key.serialize_pem()).unwrap();
        assert_eq!(&presented().await, new.cert.der());
        fs::remove_file(&key).unwrap();
        assert_eq!(&presented().await, new.cert.der());
    }
}
