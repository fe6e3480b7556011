//! Tries out a change to this node's configuration before it is accepted: reads its stores and keytabs, and binds its addresses.
//!
//! All of that may block, so it runs on a thread that serves no connections. Deliberately not here: applying a change (`tls`,
//! `kerberos`, `dynamic_listeners`).

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Error, Result, ensure};
use ottla_api::Preflight;
use ottla_config::{BrokerConfig, Endpoint};
use ottla_waiting::BoxFuture;
use tokio::sync::Semaphore;

use crate::dynamic_listeners::bind_added;
use crate::kerberos::{self, Kerberos};
use crate::tls::Stores;

/// How long a request waits for its trial. It is below the 30 seconds that clients wait by default, so that they learn the reason.
const TRIAL_MAX: Duration = Duration::from_secs(20);
/// Listeners cannot be added beyond this number. Each takes one of the process's spare file descriptors.
const LISTENERS_MAX: usize = 32;

/// The trials of one node.
pub(crate) struct Trials {
    stores: Stores,
    /// One trial runs at a time, so that a hanging disk blocks only one thread and trials do not compete for a port.
    turn: Arc<Semaphore>,
}

impl Trials {
    pub(crate) fn new(stores: Stores) -> Trials {
        Trials { stores, turn: Arc::new(Semaphore::new(1)) }
    }
}

impl Preflight for Trials {
    fn check(&self, current: Arc<BrokerConfig>, changed: BrokerConfig) -> BoxFuture<Result<(), String>> {
        if current.tls == changed.tls && current.sasl == changed.sasl && current.listeners == changed.listeners {
            return Box::pin(ready(Ok(())));
        }
        let (turn, stores) = (Arc::clone(&self.turn), self.stores.clone());
        let trial = async move {
            let turn = turn.acquire_owned().await?;
            let trial = tokio::task::spawn_blocking(move || {
                let _turn = turn;
                try_out(&stores, &current, &changed)
            });
            trial.await?
        };
        Box::pin(async move {
            let tried = tokio::time::timeout(TRIAL_MAX, trial).await;
            let tried = tried.context("the files or hosts that the new settings name did not respond");
            tried.flatten().map_err(|error| format!("{error:#}"))
        })
    }
}

fn try_out(stores: &Stores, current: &BrokerConfig, changed: &BrokerConfig) -> Result<()> {
    stores.check(current, changed).map_err(Error::msg)?;
    if kerberos::listeners(changed).any(|new| !kerberos::listeners(current).any(|known| known == new)) {
        Kerberos::load(changed)?;
    }
    let (before, after) = (&current.listeners.all, &changed.listeners.all);
    // The sockets stay bound until all are tried, because two listeners may name one address in different ways.
    let mut sockets = Vec::new();
    for added in after.iter().filter(|listener| !before.contains(listener)) {
        ensure!(after.len() <= LISTENERS_MAX, "listeners: at most {LISTENERS_MAX} are allowed (got {})", after.len());
        // A port that this change frees is still taken, so only the host can be tried.
        let is_freed = before.iter().any(|old| old.endpoint.port == added.endpoint.port && !after.contains(old));
        let port = if is_freed { 0 } else { added.endpoint.port };
        sockets.push(bind_added(changed, &Endpoint { port, ..added.endpoint.clone() })?);
    }
    Ok(())
}
