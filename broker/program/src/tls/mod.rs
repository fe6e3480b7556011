//! Certificates and trust of the listeners that use TLS, reloaded when their files change.
//!
//! Provides each handshake with the current certificates, both for accepted connections and for connections to other
//! nodes. Deliberately not here: validating the configuration (`ottla_config`), accepting a connection (`security`) and
//! connecting to other nodes (`peers`).
//!
//! Reading order: [`Stores`] holds all listeners, and `listener` is one of them. `explain` turns TLS errors into advice.
//! `version_1` verifies old client certificates. The stores themselves are read by `ottla_keystores`.

mod explain;
mod listener;
mod node_ids;
#[cfg(test)]
mod store_tests;
#[cfg(test)]
pub(crate) mod tests;
#[cfg(test)]
mod trust_tests;
mod turns;
mod version_1;
#[cfg(test)]
mod version_tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use ottla_config::BrokerConfig;
use ottla_config::broker::tls::TlsConfig;
use ottla_node::format::only_voter;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;

pub(crate) use self::turns::Turns;
pub(crate) use explain::{explain, is_departure};
pub(crate) use listener::{ActiveTls, Tls};
pub(crate) use node_ids::node_ids;
pub use ottla_keystores::distinguished_name;

/// Interval between checks for changed stores. Kubernetes itself takes up to a minute to update a mounted Secret.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// The TLS of all listeners that use it, by listener name.
#[derive(Clone, Debug, Default)]
pub struct Stores(Arc<Mutex<BTreeMap<String, Arc<Tls>>>>);

impl Stores {
    /// Reads the stores of all listeners.
    ///
    /// # Errors
    /// If a store cannot be read or used. The message lists the problems of all listeners.
    pub fn load(config: &BrokerConfig) -> Result<Stores> {
        let (mut found, mut refusals) = (BTreeMap::new(), Vec::new());
        let is_alone = config.roles.broker && config.roles.controller && only_voter(config).is_ok();
        for (name, tls) in &config.tls {
            let check =
                |loaded: Tls| if is_alone { Ok(loaded) } else { loaded.in_force().check_verifiable().map(|()| loaded) };
            match Tls::load(name, tls).and_then(check) {
                Ok(loaded) => drop(found.insert(name.clone(), Arc::new(loaded))),
                Err(error) => refusals.push(format!("listener {name}: {error:#}")),
            }
        }
        anyhow::ensure!(refusals.is_empty(), "{}", refusals.join("\n"));
        Ok(Stores(Arc::new(Mutex::new(found))))
    }

    /// Returns the TLS of a listener, if it uses TLS.
    pub(crate) fn of(&self, listener: &str) -> Option<Arc<Tls>> {
        self.0.lock().get(listener).cloned()
    }

    /// Reads the stores of a listener that is added at run time.
    ///
    /// # Errors
    /// If a store cannot be read or used.
    pub(crate) fn add(&self, listener: &str, tls: &TlsConfig) -> Result<()> {
        let loaded = Arc::new(Tls::load(listener, tls)?);
        self.0.lock().insert(listener.to_owned(), loaded);
        Ok(())
    }

    /// Forgets the stores of a listener that was removed.
    pub(crate) fn remove(&self, listener: &str) {
        self.0.lock().remove(listener);
    }

    /// Checks that the TLS settings that differ from the current ones could be applied. Blocks on reading files.
    ///
    /// # Errors
    /// The reason why a listener could not use its settings.
    pub(crate) fn check(&self, current: &BrokerConfig, changed: &BrokerConfig) -> Result<(), String> {
        for (name, tls) in changed.tls.iter().filter(|(name, tls)| current.tls.get(*name) != Some(tls)) {
            let checked = self.of(name).map_or_else(|| Tls::check_new(tls), |loaded| loaded.changed(tls).map(drop));
            checked.map_err(|error| format!("listener {name} cannot use the new TLS settings: {error:#}"))?;
        }
        Ok(())
    }

    /// Applies changes of files and of the configuration until the task is dropped. Open connections are not affected. If
    /// changed stores cannot be used, the previous ones stay in force.
    pub async fn keep_refreshing(self, mut config: watch::Receiver<Arc<BrokerConfig>>) {
        let mut ticks = tokio::time::interval(RELOAD_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                Ok(()) = config.changed() => {}
            }
            let (stores, config) = (self.clone(), Arc::clone(&config.borrow_and_update()));
            if config.tls.is_empty() {
                continue;
            }
            // The files may be on a hanging disk.
            let looking = tokio::task::spawn_blocking(move || stores.refresh(&config));
            if let Err(error) = looking.await {
                tracing::error!("checking for changed certificates broke an invariant: {error}");
            }
        }
    }

    fn refresh(&self, config: &BrokerConfig) {
        for (name, tls) in &config.tls {
            if let Some(loaded) = self.of(name) {
                loaded.refresh(tls);
            }
        }
    }

    /// Returns the fingerprints of the loaded certificates as configuration entries.
    pub(crate) fn fingerprints(&self) -> Vec<(String, String)> {
        let mut entries = Vec::new();
        for (listener, tls) in self.0.lock().iter() {
            for (key, value) in &tls.in_force().fingerprints {
                entries.push((format!("listener.name.{}.{key}", listener.to_lowercase()), value.clone()));
            }
        }
        entries
    }
}
