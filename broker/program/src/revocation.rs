//! Closes the connections of deleted users, and of delegation tokens that are no longer valid.
//!
//! Connections are registered under their user or token, and one task checks those. So a request costs nothing, and a check
//! grows with the number of users, not of connections. `ottla_api::sasl` decides what is revoked.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_api::Session;
use ottla_api::sasl::Basis;
use parking_lot::Mutex;

use crate::connection_set::Activity;
use crate::shell::Shell;

/// The time between two checks, and so the longest time for which a connection outlives its user.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The open connections by the user or token that they have logged in with, and then by the address of their state.
#[derive(Debug, Default)]
pub(crate) struct Revocable(Mutex<BTreeMap<Basis, HashMap<usize, Arc<Activity>>>>);

/// A connection's entry in [`Revocable`], removed on drop.
pub(crate) struct Registration<'a> {
    all: &'a Revocable,
    basis: Box<Basis>,
    key: usize,
}

impl Revocable {
    /// Registers the connection of a session, if that can be revoked. A connection has one registration at a time.
    pub(crate) fn register(&self, session: &Session, activity: &Arc<Activity>) -> Option<Registration<'_>> {
        let (basis, key) = (session.basis()?, Arc::as_ptr(activity).addr());
        self.0.lock().entry(basis.clone()).or_default().insert(key, Arc::clone(activity));
        Some(Registration { all: self, basis: Box::new(basis.clone()), key })
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        let mut all = self.all.0.lock();
        let Some(connections) = all.get_mut(&self.basis) else { return };
        connections.remove(&self.key);
        if connections.is_empty() {
            all.remove(&self.basis);
        }
    }
}

/// Closes revoked connections, until the task is dropped.
pub(crate) async fn keep_revoking(shell: Arc<Shell>) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let all = shell.revocable.0.lock();
        let now = shell.clocks.now();
        let revoked = all.iter().filter(|(basis, _)| shell.apis.is_revoked(now, basis));
        for activity in revoked.flat_map(|(_, connections)| connections.values()) {
            activity.is_revoked.store(true, Ordering::Release);
            activity.evicted.notify_one();
        }
    }
}
