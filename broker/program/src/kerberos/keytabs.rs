//! Keeps the keytabs of all listeners in memory and up to date, so that a login never waits for a disk and new keys need no restart.

use std::fs::File;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use ottla_api::gssapi::{Acceptor, Negotiated, Negotiation};
use ottla_config::BrokerConfig;
use ottla_config::broker::kerberos::KerberosConfig;
use ottla_kerberos::{Keytab, Login, ReplayCache, Step};
use ottla_vocabulary::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::listeners;

/// The KDC uses a new key at once, so logins fail until the new keytab is read.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Enough for ten thousand keys. A wrong path must not exhaust the memory.
const KEYTAB_BYTES_MAX: u64 = 1 << 20;

/// The keytabs of all listeners. They share a replay cache, because they may share a principal.
#[derive(Clone, Default)]
pub(super) struct Keytabs {
    loaded: Arc<Mutex<Vec<Loaded>>>,
    replays: Arc<ReplayCache>,
}

#[derive(Clone)]
struct Loaded {
    config: Arc<KerberosConfig>,
    /// The last keytab that was usable.
    keytab: Option<Arc<Keytab>>,
    /// Why the file is unusable now.
    fault: Option<String>,
}

#[derive(Debug)]
struct PendingLogin {
    login: Login,
    config: Arc<KerberosConfig>,
    keytab: Arc<Keytab>,
    replays: Arc<ReplayCache>,
}

impl Keytabs {
    pub(super) async fn keep_refreshing(self, mut config: watch::Receiver<Arc<BrokerConfig>>) {
        loop {
            tokio::select! {
                () = tokio::time::sleep(REFRESH_INTERVAL) => {}
                Ok(()) = config.changed() => {}
            }
            let (keytabs, config) = (self.clone(), Arc::clone(&config.borrow_and_update()));
            let is_used = listeners(&config).next().is_some();
            if is_used && let Err(error) = tokio::task::spawn_blocking(move || keytabs.refresh(&config)).await {
                tracing::error!("checking for changed keytabs broke an invariant: {error}");
            }
        }
    }

    pub(super) fn refresh(&self, config: &BrokerConfig) {
        let loaded = listeners(config).map(|listener| self.load(listener)).collect();
        *self.loaded.lock() = loaded;
    }

    fn load(&self, config: &KerberosConfig) -> Loaded {
        let new = || Loaded { config: Arc::new(config.clone()), keytab: None, fault: None };
        let before = self.find(config).unwrap_or_else(new);
        match read(config) {
            Ok(keytab) => {
                if before.keytab.as_deref().is_some_and(|before| *before != keytab) {
                    tracing::info!(file = %config.keytab.display(), "loaded a changed keytab");
                }
                Loaded { keytab: Some(Arc::new(keytab)), fault: None, ..before }
            }
            Err(fault) => {
                if before.keytab.is_some() && before.fault.as_ref() != Some(&fault) {
                    tracing::warn!("{fault}; the previous keys stay in use");
                }
                Loaded { fault: Some(fault), ..before }
            }
        }
    }

    fn find(&self, config: &KerberosConfig) -> Option<Loaded> {
        self.loaded.lock().iter().find(|loaded| *loaded.config == *config).cloned()
    }
}

impl Acceptor for Keytabs {
    fn begin(&self, config: &KerberosConfig) -> Result<Box<dyn Negotiation>, String> {
        // After a dynamic change, the listener's previous settings apply until its keytab has been read.
        let loaded = self.loaded.lock().iter().find(|loaded| loaded.config.jaas_key == config.jaas_key).cloned();
        let Loaded { config, keytab, fault } = loaded.ok_or("the listener's keytab has not been read yet")?;
        let keytab = keytab.ok_or_else(|| fault.unwrap_or_default())?;
        Ok(Box::new(PendingLogin { login: Login::default(), config, keytab, replays: Arc::clone(&self.replays) }))
    }
}

impl Negotiation for PendingLogin {
    fn step(&mut self, message: &[u8], now: Timestamp, random: [u8; 16]) -> Result<Negotiated, String> {
        match self.login.step(message, &self.keytab, &self.replays, now, random).map_err(|error| error.to_string())? {
            Step::Challenge(challenge) => Ok(Negotiated::Challenge(challenge)),
            Step::Done(client) => {
                let user = self.config.rules.apply(&client.components, &client.realm, &self.config.realm);
                let unmapped = || format!("sasl.kerberos.principal.to.local.rules gives no short name for {client}");
                user.map(Negotiated::User).ok_or_else(unmapped)
            }
        }
    }
}

fn read(config: &KerberosConfig) -> Result<Keytab, String> {
    let KerberosConfig { jaas_key, keytab, service, host, realm, .. } = config;
    let mut bytes = Vec::new();
    File::open(keytab)
        .and_then(|file| file.take(KEYTAB_BYTES_MAX).read_to_end(&mut bytes))
        .map_err(|error| format!("cannot be read: {error}"))
        .and_then(|_| Keytab::read(&bytes, |name| config.serves(&name.components, &name.realm)))
        .map_err(|why| {
            let file = keytab.display();
            format!("{jaas_key} needs the keys of {service}/{host}@{realm}, but {file} {why}; export them with kadmin's ktadd")
        })
}
