//! Opens and closes the listeners that are not advertised, following the current configuration.
//!
//! A listener that cannot be opened is logged and tried again; open listeners and the start of the broker do not wait for it. Deliberately
//! not here: the advertised listeners and the controller's, which `boot` opens for the life of the process.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_api::ListenerRole;
use ottla_config::broker::listeners::Listener;
use ottla_config::{BrokerConfig, Endpoint};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::connection_set::ConnectionSet;
use crate::listener::{Bound, Served, begin_accepting, bind, resolve_blocking};
use crate::security::Security;
use crate::settings::LISTENERS_SETTING;
use crate::shell::Shell;
use crate::tls::Stores;

/// How soon a listener that could not be opened is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The listeners that can be added and removed at run time.
pub(crate) struct DynamicListeners {
    shell: Arc<Shell>,
    stores: Stores,
    /// Their connections count together with those of the advertised listeners.
    connection_set: Arc<ConnectionSet>,
    /// All listeners of the process, for its metrics.
    shown: watch::Sender<Vec<Arc<Served>>>,
    open: Vec<Open>,
    /// Why listeners could not be opened, by name, to log each reason once.
    faults: BTreeMap<String, String>,
}

struct Open {
    listener: Listener,
    served: Arc<Served>,
    /// The task that owns the socket.
    accepting: JoinSet<()>,
}

impl DynamicListeners {
    /// Takes over the sockets that were bound for the static configuration. Closes those of listeners that were removed
    /// dynamically.
    pub(crate) fn take_over(
        shell: Arc<Shell>,
        stores: Stores,
        connection_set: Arc<ConnectionSet>,
        sockets: Vec<Bound>,
        shown: watch::Sender<Vec<Arc<Served>>>,
        file: &BrokerConfig,
    ) -> DynamicListeners {
        let config = shell.node.config();
        let mut listeners =
            DynamicListeners { shell, stores, connection_set, shown, open: Vec::new(), faults: BTreeMap::new() };
        for (served, socket) in sockets {
            let of_file = file.listeners.all.iter().find(|listener| listener.endpoint.name == served.listener.name);
            match of_file.filter(|listener| config.listeners.all.contains(listener)) {
                Some(listener) => listeners.serve(listener, served, socket),
                None => listeners.forget(&served),
            }
        }
        listeners
    }

    /// Applies each configuration change, until the task is dropped.
    pub(crate) async fn follow(mut self) {
        loop {
            let config = self.shell.node.config();
            // Closing comes first, because a new listener may take the port of a removed one.
            self.close_removed(&config).await;
            let shell = Arc::clone(&self.shell);
            // A DNS lookup or a key store may hang, which must not delay closing a listener that is removed meanwhile.
            tokio::select! {
                _ = shell.node.next_config(&config) => continue,
                () = self.open_added(&config) => {}
            }
            tokio::select! {
                _ = shell.node.next_config(&config) => {}
                () = tokio::time::sleep(RETRY_INTERVAL), if !self.faults.is_empty() => {}
            }
        }
    }

    async fn close_removed(&mut self, config: &BrokerConfig) {
        let removed: Vec<Open> =
            self.open.extract_if(.., |open| !config.listeners.all.contains(&open.listener)).collect();
        for Open { served, mut accepting, .. } in removed {
            accepting.shutdown().await;
            served.is_removed.store(true, Ordering::Release);
            self.connection_set.close_listener(&served.listener.name);
            self.forget(&served);
        }
    }

    fn forget(&self, served: &Arc<Served>) {
        self.stores.remove(&served.listener.name);
        self.shown.send_modify(|shown| shown.retain(|other| !Arc::ptr_eq(other, served)));
        tracing::info!(listener = %served.listener.name, "closed a listener that was removed");
    }

    async fn open_added(&mut self, config: &Arc<BrokerConfig>) {
        let known_faults = std::mem::take(&mut self.faults);
        for listener in &config.listeners.all {
            let name = &listener.endpoint.name;
            if config.listeners.is_fixed(name) || self.open.iter().any(|open| open.listener == *listener) {
                continue;
            }
            let (config, stores, added) = (Arc::clone(config), self.stores.clone(), listener.clone());
            let opening = tokio::task::spawn_blocking(move || open(&config, &stores, &added));
            match opening.await.context("open a listener").flatten() {
                Ok((served, socket)) => {
                    self.shown.send_modify(|shown| shown.push(Arc::clone(&served)));
                    self.serve(listener, served, socket);
                }
                Err(error) => {
                    self.stores.remove(name);
                    let why = format!("{error:#}");
                    if known_faults.get(name) != Some(&why) {
                        tracing::error!(listener = %name, "an added listener stays closed and is tried again: {why}");
                    }
                    self.faults.insert(name.clone(), why);
                }
            }
        }
    }

    fn serve(&mut self, listener: &Listener, served: Arc<Served>, socket: TcpListener) {
        let mut accepting = JoinSet::new();
        begin_accepting(&self.shell, (Arc::clone(&served), socket), &self.connection_set, &mut accepting);
        self.open.push(Open { listener: listener.clone(), served, accepting });
    }
}

/// Binds the socket of a listener that is added at run time. Blocks while a name is looked up.
///
/// # Errors
/// If the address cannot be resolved, is in use, or is not local.
pub(crate) fn bind_added(config: &BrokerConfig, endpoint: &Endpoint) -> Result<TcpListener> {
    bind(&endpoint.name, resolve_blocking(endpoint)?, LISTENERS_SETTING, Some(&config.network))
}

/// Binds a listener and reads its stores.
fn open(config: &BrokerConfig, stores: &Stores, listener: &Listener) -> Result<Bound> {
    let (name, socket) = (&listener.endpoint.name, bind_added(config, &listener.endpoint)?);
    if let Some(tls) = config.tls.get(name) {
        stores.add(name, tls)?;
    }
    let described = ottla_api::Listener { name: name.clone(), role: ListenerRole::Broker };
    Ok((Served::new(described, Security::of(listener, stores)?), socket))
}
