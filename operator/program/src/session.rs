//! The connections and caches that the passes of a cluster's owner and of all its tenants share. With their own, each
//! tenant would read, and hold in memory, the users of all others.

use std::fmt;
use std::time::{Duration, Instant};

use ottla_administration::topics::KnownTopics;
use ottla_administration::users::KnownUsers;
use ottla_plan::prune::Prune;
use tokio::sync::{Mutex, MutexGuard, Semaphore};

use crate::clusters::Link;
use crate::connection::{Connection, Unreachable};

/// How long a list from the brokers is cached; our own changes update the cache. Thousands of new resources thus cost
/// only a few reads, and a manual change is still seen when its resource is next due.
pub(crate) const KNOWN_MAX: Duration = Duration::from_secs(15);
/// The most passes of one cluster's tenants that run at once. That keeps the brokers and the API server busy, and the
/// owner's passes never wait behind more.
pub(crate) const TENANT_PASSES_MAX: usize = 4;

/// The shared state of one cluster. It outlives the cluster's links.
pub(crate) struct Sessions {
    pub(crate) topics: Session<KnownTopics>,
    pub(crate) users: Session<KnownUsers>,
    /// Permits for the passes of tenants, in the order of their arrival.
    pub(crate) turns: Semaphore,
    pub(crate) departures: std::sync::Mutex<Departures>,
}

/// The recent deletions of a cluster's KafkaTopics, in all namespaces. Only the topics that wait outlive the process.
#[derive(Default)]
pub(crate) struct Departures {
    /// No topic is deleted before this time, so that a prune is seen whole before its first topic goes.
    pub(crate) quiet_at: Option<tokio::time::Instant>,
    /// The latest prune.
    pub(crate) prune: Option<Prune>,
    /// The name under which that prune waits, unless more KafkaTopics have left since.
    pub(crate) name: Option<String>,
}

impl Departures {
    /// Notes that a KafkaTopic has left or returned, and postpones all deletions.
    pub(crate) fn postpone(&mut self, until: tokio::time::Instant) {
        (self.quiet_at, self.name) = (Some(until), None);
    }
}

/// A connection with a cache, which one pass uses at a time.
pub(crate) struct Session<T>(Mutex<State<T>>);

/// The contents of a session.
pub(crate) struct State<T> {
    pub(crate) connection: Connection,
    pub(crate) known: Option<T>,
    read_at: Instant,
}

impl<T> Session<T> {
    fn new() -> Session<T> {
        Session(Mutex::new(State { connection: Connection::default(), known: None, read_at: Instant::now() }))
    }

    /// Waits for the session, and empties its cache if that is outdated.
    ///
    /// # Errors
    /// When the cluster has changed meanwhile. The pass could otherwise give back rights that were just withdrawn.
    pub(crate) async fn lock(&self, link: &Link) -> Result<MutexGuard<'_, State<T>>, Unreachable> {
        let mut state = self.0.lock().await;
        if link.is_replaced() {
            let why = "the cluster has changed".to_owned();
            return Err(Unreachable { wait: Duration::from_secs(1), why, is_lasting: false });
        }
        // With a new link, the brokers may have restarted, and those without persistent storage have lost everything.
        if state.known.is_none() || state.read_at < link.since || KNOWN_MAX <= state.read_at.elapsed() {
            (state.known, state.read_at) = (None, Instant::now());
        }
        Ok(state)
    }
}

impl Default for Sessions {
    fn default() -> Sessions {
        let turns = Semaphore::new(TENANT_PASSES_MAX);
        Sessions { topics: Session::new(), users: Session::new(), turns, departures: Default::default() }
    }
}

impl fmt::Debug for Sessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use ottla_plan::Access;

    use super::*;
    use crate::clusters::{Clusters, Part};

    #[tokio::test]
    async fn a_pass_that_waited_through_a_change_of_its_cluster_does_not_reach_the_brokers() {
        let clusters = Clusters::default();
        let [old, new] = ["a:1", "b:1"].map(|address| {
            clusters.learn("a", "one", Link::new(Access::plaintext(address), None, true));
            clusters.of(Part::Users, "a", "one").unwrap()
        });
        assert!(old.sessions.users.lock(&old).await.is_err());
        let _held = new.sessions.users.lock(&new).await.unwrap();
        assert!(old.sessions.users.0.try_lock().is_err(), "the passes of both links take turns");
    }
}
