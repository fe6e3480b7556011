//! The open connections of a listener, and the two things that they compete for: places and memory.
//!
//! When either runs out, the connections that have waited longest for their clients are closed. A connection whose
//! request is being handled is closed only to admit one from an address with fewer connections. Requests only update
//! their own link and atomics; the table is locked when a connection opens or closes, and under pressure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::process::{Resource, getrlimit};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{AbortHandle, JoinHandle};
use tokio::time::Instant;

use crate::counters::{Counters, Limit};
use crate::fair::{Caller, Shares};
use crate::limits::Limits;

/// A client that has held memory for less time than this is not slow, and is not disconnected to free it.
const SLOW_MICROS: u64 = 1_000_000;
/// The time between two searches for slow clients, each of which visits all connections.
const SEARCH_INTERVAL_MICROS: u64 = 50_000;
/// The time for closed connections to give up their places, which takes one turn of the scheduler.
const CLOSE_WAIT_MAX: Duration = Duration::from_millis(100);
/// How often a stopping server looks for connections that have become idle.
const DRAIN_INTERVAL: Duration = Duration::from_millis(10);
/// The value of [`Link::waiting_since`] while the server is at work.
const NOT_WAITING: u64 = u64::MAX;

/// All connections of a listener.
#[derive(Debug)]
pub(crate) struct ConnectionSet {
    pub(crate) limits: Limits,
    pub(crate) counters: Arc<Counters>,
    links: Mutex<BTreeMap<u64, Arc<Link>>>,
    /// The number of connections from each address.
    addresses: Mutex<Shares>,
    /// The bytes that each caller held at the last search.
    holders: Mutex<Shares>,
    next_id: AtomicU64,
    places: Arc<Semaphore>,
    held_bytes: AtomicUsize,
    started: Instant,
    next_search: AtomicU64,
}

/// The part of a connection that the set can see.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) set: Arc<ConnectionSet>,
    /// Whether a request has begun whose response is not written yet.
    pub(crate) is_serving: AtomicBool,
    /// The sender of the latest request. A proxy uses one connection for many.
    pub(crate) caller: Mutex<Caller>,
    address: Caller,
    /// When the connection began to wait for its client, in microseconds since the start of the set.
    waiting_since: AtomicU64,
    held_bytes: AtomicUsize,
    task: OnceLock<AbortHandle>,
}

/// A connection's place in the set, which is given up when this is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    pub(crate) link: Arc<Link>,
    id: u64,
    _permit: OwnedSemaphorePermit,
}

impl ConnectionSet {
    /// Creates an empty set. A quarter of the file descriptors is left for connections to brokers and peers.
    pub(crate) fn new(mut limits: Limits, counters: Arc<Counters>) -> ConnectionSet {
        let descriptors = getrlimit(Resource::Nofile).current.and_then(|limit| usize::try_from(limit).ok());
        limits.connections_max = limits.connections_max.min(descriptors.unwrap_or(usize::MAX) / 4 * 3);
        ConnectionSet {
            limits,
            counters,
            links: Mutex::default(),
            addresses: Mutex::default(),
            holders: Mutex::default(),
            next_id: AtomicU64::new(0),
            places: Arc::new(Semaphore::new(limits.connections_max)),
            held_bytes: AtomicUsize::new(0),
            started: Instant::now(),
            next_search: AtomicU64::new(0),
        }
    }

    /// Returns a place for a new connection, or `None` if no other connection has to give way.
    pub(crate) async fn admit(self: &Arc<Self>, address: IpAddr) -> Option<Place> {
        let address = Caller::at(address);
        let mut permit = Arc::clone(&self.places).try_acquire_owned().ok();
        if permit.is_none() && (self.close_longest_waiting(Some(address)) || self.close_busy(address)) {
            let freed = tokio::time::timeout(CLOSE_WAIT_MAX, Arc::clone(&self.places).acquire_owned()).await;
            permit = freed.ok().and_then(Result::ok);
        }
        let Some(permit) = permit else {
            self.on_limit(Limit::Connections);
            return None;
        };
        let link = Arc::new(Link {
            set: Arc::clone(self),
            is_serving: AtomicBool::new(false),
            caller: Mutex::new(address),
            address,
            waiting_since: AtomicU64::new(self.now()),
            held_bytes: AtomicUsize::new(0),
            task: OnceLock::new(),
        });
        let id = self.next_id.fetch_add(1, Relaxed);
        self.links.lock().insert(id, Arc::clone(&link));
        self.addresses.lock().add(address, 1);
        self.counters.connections.fetch_add(1, Relaxed);
        Some(Place { link, id, _permit: permit })
    }

    /// Closes the connections that have waited longest, first those of the address with the most. It closes a hundredth of
    /// all, so that a flood does not cause a search for each new connection. Returns whether there was any.
    pub(crate) fn close_longest_waiting(&self, newcomer: Option<Caller>) -> bool {
        let (mut waiting, now) = (self.waiting(|_| true), self.now());
        {
            let addresses = self.addresses.lock();
            // A flood must not close the connections of others before they have sent their requests.
            let is_spared = |link: &Link| newcomer.is_some_and(|newcomer| addresses.is_richer(newcomer, link.address));
            waiting.retain(|(since, link)| since + SLOW_MICROS <= now || !is_spared(link));
            waiting.sort_by_cached_key(|(_, link)| Reverse(addresses.of(link.address)));
        }
        for (_, link) in waiting.iter().take(self.limits.connections_max.div_ceil(100)) {
            link.close();
            self.on_limit(Limit::Connections);
        }
        !waiting.is_empty()
    }

    /// Closes the newest connection of the address with the most, if the newcomer has fewer. Returns whether it did.
    fn close_busy(&self, newcomer: Caller) -> bool {
        let loser = {
            let links = self.links.lock();
            let id = self.addresses.lock().displace(newcomer, links.iter().map(|(id, link)| (link.address, *id)));
            id.map(|id| Arc::clone(&links[&id]))
        };
        let Some(link) = loser else { return false };
        link.close();
        self.on_limit(Limit::Connections);
        true
    }

    /// Returns whether there is memory for a connection's caller, after disconnecting slow clients if there is too little.
    pub(crate) fn has_room(&self, asking: &Link) -> bool {
        let fits = |bytes_max| self.held_bytes.load(Relaxed) <= bytes_max;
        let bytes_max = self.limits.buffered_bytes_max;
        if fits(bytes_max) {
            return true;
        }
        let now = self.now();
        let schedule = |next| (next <= now).then_some(now + SEARCH_INTERVAL_MICROS);
        if self.next_search.fetch_update(Relaxed, Relaxed, schedule).is_ok() {
            let holders = self.waiting(|link| 0 < link.held_bytes.load(Relaxed));
            // Free more than is needed now, for the requests that come before the next search.
            let slow = holders.iter().take_while(|(since, _)| since + SLOW_MICROS <= now && !fits(bytes_max / 4 * 3));
            for (_, link) in slow {
                link.close();
                self.on_limit(Limit::BufferedBytes);
            }
            let mut shares = Shares::default();
            self.links.lock().values().for_each(|link| shares.add(*link.caller.lock(), link.held_bytes.load(Relaxed)));
            *self.holders.lock() = shares;
        }
        let caller = *asking.caller.lock();
        fits(bytes_max) || self.holders.lock().is_crowded_out(caller, self.held_bytes.load(Relaxed), bytes_max)
    }

    /// Closes each connection as soon as it has no request in progress, and returns when none is left.
    pub(crate) async fn drain(&self) {
        while !self.links.lock().is_empty() {
            self.waiting(|link| !link.is_serving.load(Relaxed)).iter().for_each(|(_, link)| link.close());
            tokio::time::sleep(DRAIN_INTERVAL).await;
        }
    }

    /// Closes all connections.
    pub(crate) fn close_all(&self) {
        let links = std::mem::take(&mut *self.links.lock());
        links.values().for_each(|link| link.close());
    }

    /// Counts a request or a connection that has hit a limit.
    pub(crate) fn on_limit(&self, limit: Limit) {
        // Logs the first, the second, the fourth and so on, so that a flood cannot fill the log.
        let count = self.counters.on_limit(limit);
        if count.is_power_of_two() && limit != Limit::IdleTime {
            tracing::warn!("an HTTP client has hit a limit ({count} so far): {}", limit.describe(&self.limits));
        }
    }

    /// Returns the chosen connections that wait for their clients, the longest wait first.
    fn waiting(&self, is_chosen: impl Fn(&Link) -> bool) -> Vec<(u64, Arc<Link>)> {
        let with_time = |link: &Arc<Link>| {
            let since = link.waiting_since.load(Relaxed);
            (since != NOT_WAITING && is_chosen(link)).then(|| (since, Arc::clone(link)))
        };
        let mut waiting: Vec<_> = self.links.lock().values().filter_map(with_time).collect();
        waiting.sort_by_key(|(since, _)| *since);
        waiting
    }

    fn now(&self) -> u64 {
        self.started.elapsed().as_micros() as u64
    }
}

impl Link {
    /// Records the task that serves the connection.
    pub(crate) fn set_task(&self, task: &JoinHandle<()>) {
        self.task.get_or_init(|| task.abort_handle());
    }

    /// Records that the connection waits for its client from now on.
    pub(crate) fn wait(&self) {
        self.waiting_since.store(self.set.now(), Relaxed);
    }

    /// Records that the connection no longer waits for its client.
    pub(crate) fn work(&self) {
        self.waiting_since.store(NOT_WAITING, Relaxed);
    }

    /// Replaces the number of bytes that the connection holds.
    pub(crate) fn hold(&self, bytes: usize) {
        let before = self.held_bytes.swap(bytes, Relaxed);
        if before < bytes {
            self.set.held_bytes.fetch_add(bytes - before, Relaxed);
        } else if bytes < before {
            self.set.held_bytes.fetch_sub(before - bytes, Relaxed);
        }
    }

    /// Raises the number of bytes that the connection holds.
    pub(crate) fn hold_at_least(&self, bytes: usize) {
        self.hold(self.held_bytes.load(Relaxed).max(bytes));
    }

    fn close(&self) {
        self.work();
        self.hold(0);
        self.task.get().into_iter().for_each(AbortHandle::abort);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.link.hold(0);
        self.link.set.links.lock().remove(&self.id);
        self.link.set.addresses.lock().remove(self.link.address, 1);
        self.link.set.counters.connections.fetch_sub(1, Relaxed);
    }
}
