//! The state that all tasks of the server share: the node and its APIs, the clocks, the buffers and the connection
//! counters.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_api::{Apis, Reports};
use ottla_config::broker::tiered::STORE_FAILURES;
use ottla_external::Services;
use ottla_node::Node;
use ottla_objects::Monitored;
use ottla_vocabulary::{Instant, Now, Timestamp};
use ottla_waiting::Disks;
use parking_lot::Mutex;

use crate::audit::AuditLog;
use crate::listings::Listings;
use crate::memory::Memory;
use crate::metrics::{Exposition, RequestTimes};
use crate::request_trace::Tracer;
use crate::reserve::BusyTime;
use crate::revocation::Revocable;
use crate::scheduler::Scheduler;
use crate::threads::Threads;
use crate::tls::Stores;

/// Both clocks of this process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clocks {
    start: std::time::Instant,
}

impl Clocks {
    pub(crate) fn start() -> Clocks {
        Clocks { start: std::time::Instant::now() }
    }

    pub(crate) fn now(&self) -> Now {
        self.at(std::time::Instant::now())
    }

    /// Like [`Clocks::now`], for a caller that has just read the monotonic clock.
    pub(crate) fn at(&self, now: std::time::Instant) -> Now {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let instant = Instant { nanos: (now - self.start).as_nanos() as u64 };
        Now { instant, wall: Timestamp(wall.as_millis() as i64) }
    }

    /// Converts an instant of the node's clock to the runtime's clock.
    pub(crate) fn point(&self, at: Instant) -> Option<tokio::time::Instant> {
        self.start.checked_add(Duration::from_nanos(at.nanos)).map(tokio::time::Instant::from_std)
    }
}

/// The state that all tasks share.
#[derive(Debug)]
pub(crate) struct Shell {
    pub(crate) apis: Arc<Apis>,
    pub(crate) node: Arc<Node>,
    pub(crate) disks: Disks,
    pub(crate) clocks: Clocks,
    pub(crate) memory: Memory,
    pub(crate) listings: Listings,
    pub(crate) scheduler: Arc<Scheduler>,
    pub(crate) busy_time: BusyTime,
    pub(crate) traffic: Traffic,
    pub(crate) revocable: Revocable,
    pub(crate) audit: AuditLog,
    pub(crate) tracer: Tracer,
    pub(crate) services: Arc<Services>,
}

/// The parts of the shell whose state the operator and `ottla status` read.
pub(crate) struct Reporters(
    pub(crate) Stores,
    pub(crate) Arc<Services>,
    pub(crate) Option<Arc<Monitored>>,
    pub(crate) Weak<Exposition>,
);

impl Reports for Reporters {
    fn entries(&self) -> Vec<(String, String)> {
        let of_store = self.2.as_ref().and_then(|store| Some((STORE_FAILURES.to_owned(), store.failure()?)));
        let slow =
            self.3.upgrade().and_then(|metrics| Some(("ottla.slow.requests".to_owned(), metrics.slow_requests()?)));
        self.0.fingerprints().into_iter().chain(self.1.failures()).chain(of_store).chain(slow).collect()
    }
}

/// Counters about connections, which the node does not see.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    /// Connections that were refused, or closed because of an error.
    pub(crate) refused: AtomicU64,
    /// Successful SASL logins, including re-authentications.
    pub(crate) logins: AtomicU64,
    /// Failed SASL logins.
    pub(crate) failed_logins: AtomicU64,
    /// Connections closed because their session had ended, by listener.
    pub(crate) expired: Mutex<BTreeMap<String, u64>>,
    /// Requests whose handling panicked; anything but 0 is a defect.
    pub(crate) panics: AtomicU64,
    /// Answered requests, by API.
    pub(crate) requests: RequestTimes,
}

impl Shell {
    pub(crate) fn new(
        apis: Arc<Apis>,
        threads: Arc<Threads>,
        clocks: Clocks,
        audit: AuditLog,
        services: Arc<Services>,
    ) -> Arc<Shell> {
        let node = Arc::clone(apis.node());
        let memory = Memory::new(node.view());
        Arc::new(Shell {
            apis,
            node,
            clocks,
            memory,
            listings: Listings::new(),
            scheduler: Arc::clone(&threads.scheduler),
            busy_time: threads.busy_time.clone(),
            disks: Disks::new(threads),
            traffic: Traffic::default(),
            revocable: Revocable::default(),
            tracer: Tracer::default(),
            audit,
            services,
        })
    }
}

/// The retry interval for fetching the provider's keys for a new listener.
const PREPARE_INTERVAL: Duration = Duration::from_secs(5);

/// Keeps the validators of access tokens in line with the current configuration, until the task is dropped.
pub(crate) async fn keep_validators(shell: Arc<Shell>) {
    loop {
        let config = shell.node.config();
        let prepared = tokio::select! {
            prepared = shell.services.reconfigure(&config) => prepared,
            // A provider that hangs must not delay the next change.
            _ = shell.node.next_config(&config) => continue,
        };
        if let Err(error) = &prepared {
            tracing::error!("access tokens are not accepted yet: {error:#}");
        }
        tokio::select! {
            _ = shell.node.next_config(&config) => {}
            () = tokio::time::sleep(PREPARE_INTERVAL), if prepared.is_err() => {}
        }
    }
}
