//! Counts the connections of a group of listeners, and decides which are admitted, delayed or evicted.
//!
//! A connection is *pending* until its peer is authenticated. At a limit, the oldest pending connection makes room for a new one,
//! so peers without credentials cannot lock clients out by holding connections. An authenticated client makes room only for an
//! authenticated broker. Deliberately not here: reading the limits from the configuration (`listener`).

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::connection_rate::ConnectionRate;
use crate::memory::Caller;

/// Pending connections of one listener. Bounds their memory where the process may open a million descriptors.
const PENDING_MAX: usize = 12_000;
/// How long a pending connection is safe from eviction. Without this, clients of a full broker would evict each other forever.
const GRACE: Duration = Duration::from_secs(1);
/// The oldest pending connections among which a new one looks for a heavier address.
const CONTESTED_MAX: usize = 16;
/// Connections beyond the limit, of each of two kinds: evicted ones that are still closing, and brokers that are still pending.
/// They use the process's spare descriptors.
const EXCESS_MAX: usize = 16;
/// How soon a waiting listener notices that a limit was raised or that enough time has passed.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The connections of a group of listeners.
#[derive(Debug)]
pub(crate) struct ConnectionSet {
    /// The number of connections that the process has file descriptors for, regardless of `max.connections`.
    descriptors: usize,
    counts: Mutex<Counts>,
    /// Signals that there may be room now.
    changed: Notify,
    pub(crate) rate: ConnectionRate,
}

/// The limits for a new connection. They are read for each arrival, because they change while the broker runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Admission {
    /// Whether client connections are evicted to admit it, as on the inter-broker listener.
    pub(crate) is_protected: bool,
    pub(crate) all_max: usize,
    pub(crate) of_listener_max: usize,
    pub(crate) of_address_max: usize,
    /// The pending connections that the memory limit allows.
    pub(crate) pending_max: usize,
}

/// The state that a connection's task shares with the set.
#[derive(Debug, Default)]
pub(crate) struct Activity {
    /// The broker's request count when this connection sent its last request.
    pub(crate) last_request: AtomicU64,
    /// Set for a node on a listener that it shares with clients.
    pub(crate) is_node: AtomicBool,
    /// Set if its user was deleted, or its delegation token is no longer valid.
    pub(crate) is_revoked: AtomicBool,
    /// Signals that the connection was evicted or revoked, or that its listener was removed.
    pub(crate) evicted: Notify,
}

/// A connection's place in the set, released on drop.
#[derive(Debug)]
pub(crate) struct Counted {
    connection_set: Arc<ConnectionSet>,
    number: u64,
    pub(crate) activity: Arc<Activity>,
}

#[derive(Debug, Default)]
struct Counts {
    /// Connections by the order of their arrival, without evicted ones.
    open: BTreeMap<u64, Open>,
    by_address: HashMap<IpAddr, usize>,
    by_listener: HashMap<String, OfListener>,
    /// Evicted connections that are still closing.
    closing: usize,
    arrivals: u64,
}

#[derive(Debug)]
struct Open {
    listener: String,
    address: IpAddr,
    admission: Admission,
    activity: Arc<Activity>,
}

#[derive(Debug, Default)]
struct OfListener {
    is_protected: bool,
    open: usize,
    /// When each pending connection arrived, oldest first.
    pending: BTreeMap<u64, Instant>,
}

/// Whether one more connection fits.
#[derive(Debug, PartialEq, Eq)]
enum Room {
    Free,
    InPlaceOf(u64),
    /// In place of this one if its address has more connections. An honest storm reaches the memory limit too, and no login would
    /// finish if each made room for the next.
    Contested(u64),
    Full,
}

impl ConnectionSet {
    pub(crate) fn new(descriptors: usize) -> ConnectionSet {
        ConnectionSet { descriptors, counts: Mutex::default(), changed: Notify::new(), rate: ConnectionRate::default() }
    }

    /// Waits until a listener may accept one more connection.
    pub(crate) async fn room(&self, listener: &str, admission: impl Fn() -> Admission) {
        loop {
            let (changed, admission) = (self.changed.notified(), self.within_descriptors(admission()));
            {
                let counts = self.counts.lock();
                if counts.closing < EXCESS_MAX && counts.decide_room(listener, admission) != Room::Full {
                    return;
                }
            }
            let _ = tokio::time::timeout(RECHECK_INTERVAL, changed).await;
        }
    }

    /// Counts an accepted connection as pending. Returns `None` if its address has too many.
    pub(crate) fn enter(self: &Arc<Self>, listener: &str, address: IpAddr, admission: Admission) -> Option<Counted> {
        let (mut counts, admission) = (self.counts.lock(), self.within_descriptors(admission));
        if admission.of_address_max <= counts.by_address.get(&address).copied().unwrap_or(0) {
            return None;
        }
        // If another listener took the last place since `room` returned, the limit is exceeded by this one connection.
        let room = counts.decide_room(listener, admission);
        let activity = Arc::<Activity>::default();
        let number =
            counts.add(Open { listener: listener.to_owned(), address, admission, activity: Arc::clone(&activity) });
        match room {
            Room::Contested(oldest) if counts.crowd(oldest) <= counts.crowd(number) => counts.evict(number),
            Room::Contested(oldest) | Room::InPlaceOf(oldest) => counts.evict(oldest),
            Room::Free | Room::Full => {}
        }
        Some(Counted { connection_set: Arc::clone(self), number, activity })
    }

    /// Closes all connections of a listener.
    pub(crate) fn close_listener(&self, listener: &str) {
        for open in self.counts.lock().open.values().filter(|open| open.listener == listener) {
            open.activity.evicted.notify_one();
        }
    }

    fn within_descriptors(&self, admission: Admission) -> Admission {
        Admission { all_max: admission.all_max.min(self.descriptors), ..admission }
    }
}

impl Activity {
    /// Returns the connection's caller, given that of its principal.
    pub(crate) fn caller(&self, user: Caller) -> Caller {
        if self.is_node.load(Ordering::Relaxed) { user.of_nodes() } else { user }
    }
}

impl Counted {
    /// Ends the connection's pending state. If it belongs to a broker and exceeds the limit, evicts the least recently
    /// active client.
    pub(crate) fn on_authenticated(&self) {
        let counts = &mut *self.connection_set.counts.lock();
        let Some(open) = counts.open.get(&self.number) else { return };
        if let Some(listener) = counts.by_listener.get_mut(&open.listener) {
            listener.pending.remove(&self.number);
        }
        if open.admission.is_protected && open.admission.all_max < counts.open.len() {
            let clients = counts.open.iter().filter(|(_, open)| !open.admission.is_protected);
            let silent = clients.min_by_key(|(_, open)| open.activity.last_request.load(Ordering::Relaxed));
            if let Some((&number, _)) = silent {
                counts.evict(number);
            }
        }
        self.connection_set.changed.notify_waiters();
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let mut counts = self.connection_set.counts.lock();
        if counts.remove(self.number).is_none() {
            counts.closing -= 1;
        }
        drop(counts);
        self.connection_set.changed.notify_waiters();
    }
}

impl Counts {
    fn decide_room(&self, listener: &str, admission: Admission) -> Room {
        let unused = OfListener::default();
        let own = self.by_listener.get(listener).unwrap_or(&unused);
        if admission.of_listener_max <= own.open || PENDING_MAX <= own.pending.len() {
            return own.evictable().map_or(Room::Full, Room::InPlaceOf);
        }
        if admission.pending_max <= own.pending.len() {
            let overdue = own.pending.iter().take_while(|(_, since)| GRACE <= since.elapsed()).take(CONTESTED_MAX);
            let heaviest = overdue.map(|(number, _)| *number).min_by_key(|number| Reverse(self.crowd(*number)));
            return heaviest.map_or(Room::Full, Room::Contested);
        }
        if self.open.len() < admission.all_max {
            return Room::Free;
        }
        let for_clients = || self.by_listener.values().filter(|listener| !listener.is_protected);
        if let Some(oldest) = for_clients().chain([own]).filter_map(OfListener::evictable).min() {
            return Room::InPlaceOf(oldest);
        }
        let clients: usize = for_clients().map(|listener| listener.open).sum();
        if admission.is_protected && own.pending.len() < clients.min(EXCESS_MAX) { Room::Free } else { Room::Full }
    }

    /// Returns the number of connections from a connection's address.
    fn crowd(&self, number: u64) -> usize {
        self.by_address[&self.open[&number].address]
    }

    fn add(&mut self, open: Open) -> u64 {
        self.arrivals += 1;
        *self.by_address.entry(open.address).or_default() += 1;
        let listener = self.by_listener.entry(open.listener.clone()).or_default();
        listener.is_protected = open.admission.is_protected;
        listener.open += 1;
        listener.pending.insert(self.arrivals, Instant::now());
        self.open.insert(self.arrivals, open);
        self.arrivals
    }

    fn evict(&mut self, number: u64) {
        if let Some(open) = self.remove(number) {
            self.closing += 1;
            open.activity.evicted.notify_one();
        }
    }

    fn remove(&mut self, number: u64) -> Option<Open> {
        let open = self.open.remove(&number)?;
        if let Some(listener) = self.by_listener.get_mut(&open.listener) {
            listener.open -= 1;
            listener.pending.remove(&number);
        }
        if let Some(count) = self.by_address.get_mut(&open.address) {
            *count -= 1;
            if *count == 0 {
                self.by_address.remove(&open.address);
            }
        }
        Some(open)
    }
}

impl OfListener {
    /// Returns the oldest pending connection, if its grace period is over.
    fn evictable(&self) -> Option<u64> {
        self.pending.first_key_value().filter(|(_, since)| GRACE <= since.elapsed()).map(|(number, _)| *number)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    /// Returns an admission with an overall limit and a limit per listener.
    fn up_to(all_max: usize, of_listener_max: usize) -> Admission {
        Admission { is_protected: false, all_max, of_listener_max, of_address_max: usize::MAX, pending_max: usize::MAX }
    }

    async fn is_full(connection_set: &ConnectionSet, listener: &str, admission: Admission) -> bool {
        tokio::time::timeout(Duration::from_secs(9), connection_set.room(listener, || admission)).await.is_err()
    }

    fn logged_in(connection_set: &Arc<ConnectionSet>, listener: &str, admission: Admission) -> Counted {
        let counted = connection_set.enter(listener, HERE, admission).unwrap();
        counted.on_authenticated();
        counted
    }

    fn is_evicted(counted: &Counted) -> bool {
        std::pin::pin!(counted.activity.evicted.notified()).enable()
    }

    #[tokio::test(start_paused = true)]
    async fn at_the_memory_limit_only_a_lighter_address_displaces_a_pending_login() {
        let connection_set = Arc::new(ConnectionSet::new(9));
        let enter = |address| connection_set.enter("A", address, Admission { pending_max: 2, ..up_to(9, 9) }).unwrap();
        let storm = [HERE; 2].map(enter);
        tokio::time::sleep(GRACE).await;
        let later = [HERE, IpAddr::from([127, 0, 0, 2])].map(enter);
        assert_eq!([storm, later].map(|some| some.each_ref().map(is_evicted)), [[true, false]; 2]);
    }

    #[test]
    fn an_address_gets_its_places_back() {
        let connection_set = Arc::new(ConnectionSet::new(2));
        let one = Admission { of_address_max: 1, ..up_to(9, 9) };
        let first = connection_set.enter("A", HERE, one);
        assert!(first.is_some() && connection_set.enter("A", HERE, one).is_none());
        assert!(connection_set.enter("A", IpAddr::from([127, 0, 0, 2]), one).is_some(), "another address has its own");
        drop(first);
        assert!(connection_set.enter("A", HERE, one).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_client_of_a_full_broker_waits_until_another_leaves_or_the_limit_is_raised() {
        let connection_set = Arc::new(ConnectionSet::new(2));
        assert!(!is_full(&connection_set, "A", up_to(1, 2)).await);
        let first = logged_in(&connection_set, "A", up_to(1, 2));
        assert!(is_full(&connection_set, "A", up_to(1, 2)).await);
        let limit = AtomicUsize::new(1);
        let raise = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            limit.store(2, Ordering::Relaxed);
        };
        tokio::join!(connection_set.room("A", || up_to(limit.load(Ordering::Relaxed), 2)), raise);
        drop(first);
        assert!(!is_full(&connection_set, "A", up_to(1, 2)).await);
        let _both = [(); 2].map(|()| logged_in(&connection_set, "B", up_to(9, 9)));
        assert!(is_full(&connection_set, "A", up_to(usize::MAX, 2)).await, "there is no third descriptor");
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_listener_keeps_no_other_waiting() {
        let connection_set = Arc::new(ConnectionSet::new(9));
        let held = logged_in(&connection_set, "A", up_to(9, 1));
        assert!(is_full(&connection_set, "A", up_to(9, 1)).await);
        assert!(!is_full(&connection_set, "B", up_to(9, 1)).await);
        drop(held);
        assert!(!is_full(&connection_set, "A", up_to(9, 1)).await);
    }

    #[tokio::test(start_paused = true)]
    async fn the_most_silent_client_makes_room_for_a_broker_once_that_is_authenticated() {
        let connection_set = Arc::new(ConnectionSet::new(9));
        let clients = [4, 2, 3].map(|last| {
            let client = logged_in(&connection_set, "A", up_to(3, 9));
            client.activity.last_request.store(last, Ordering::Relaxed);
            client
        });
        let broker = Admission { is_protected: true, ..up_to(3, 9) };
        assert!(is_full(&connection_set, "A", up_to(3, 9)).await && !is_full(&connection_set, "B", broker).await);
        let brokers = [(); 2].map(|()| connection_set.enter("B", HERE, broker).unwrap());
        assert_eq!(clients.each_ref().map(is_evicted), [false; 3]);
        assert!(is_full(&connection_set, "A", up_to(3, 9)).await, "clients do not evict pending brokers");
        brokers.iter().for_each(Counted::on_authenticated);
        assert_eq!(clients.each_ref().map(is_evicted), [false, true, true]);
        drop(clients);
        let _third = logged_in(&connection_set, "B", broker);
        assert!(is_full(&connection_set, "B", broker).await, "brokers do not evict each other");
    }

    #[tokio::test(start_paused = true)]
    async fn at_every_limit_the_oldest_pending_connection_makes_room_after_its_grace_period() {
        const MANY: usize = usize::MAX;
        for (descriptors, admission, pending, listener) in [
            (3, up_to(MANY, MANY), 2, "B"),
            (MANY, up_to(3, MANY), 2, "B"),
            (MANY, up_to(MANY, 3), 2, "A"),
            (MANY, up_to(MANY, MANY), PENDING_MAX, "A"),
        ] {
            let (connection_set, start) = (Arc::new(ConnectionSet::new(descriptors)), Instant::now());
            let client = logged_in(&connection_set, "A", admission);
            let pending: Vec<_> = (0..pending).map(|_| connection_set.enter("A", HERE, admission).unwrap()).collect();
            assert!(!is_full(&connection_set, listener, admission).await && GRACE <= start.elapsed());
            let _new = logged_in(&connection_set, listener, admission);
            assert_eq!([&client, &pending[0], &pending[1]].map(is_evicted), [false, true, false]);
        }
    }
}
