//! A number of bytes that callers share. When it runs short, the heaviest caller and the largest requests wait first.
//!
//! A reservation must leave room in proportion to its own size and to all that its caller has reserved. So lighter callers and smaller
//! requests always find some (the dynamic thresholds of a switch's packet buffer). One reservation at a time may overdraw
//! the budget, so that even the largest gets its turn.
//!
//! Without logins, all clients are one user. So a user's connections are divided into [`Lane`]s by how long they keep their
//! memory, and each lane leaves room for the others in the same way.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use ottla_vocabulary::Principal;
use ottla_waiting::{Charge, OnDrop, Usage};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// A request that has waited this long lets newer ones pass. Under lasting overload, a plain queue would admit each
/// request just before its client gives up.
const STALE_AFTER: Duration = Duration::from_secs(10);

/// A connection that moves a large message within this time is fast.
const FAST_TIME_MAX: Duration = Duration::from_millis(250);

/// A caller that has reserved nothing gets this much even if the responses of others have exceeded the budget.
pub(crate) const GUARANTEED_BYTES: usize = 32 << 10;

/// A user, and the kind of its reservation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Caller {
    /// The hash of a principal.
    user: u64,
    pub(crate) lane: Lane,
}

/// The kinds of one user's reservations. Each but the first leaves room for the others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    #[default]
    Any,
    /// Kept for seconds, by a slow link or a long poll.
    Slow,
    /// A frame whose beginning has arrived quickly, on a connection that is not known to be fast. Also a wide
    /// request that is no long poll.
    Prompt,
    /// A connection whose last large message was fast.
    Fast,
    /// The requests that wait in a socket.
    Unread,
    /// The same on a fast connection, which must not be closed because slow ones have filled their sockets.
    UnreadFast,
}

impl Caller {
    pub(crate) fn of(principal: &Principal) -> Caller {
        static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        Caller { user: HASHER.hash_one(principal), lane: Lane::Any }
    }

    /// Returns the caller of the nodes that have the same principal.
    pub(crate) fn of_nodes(self) -> Caller {
        Caller { user: !self.user, ..self }
    }

    pub(crate) fn user(self) -> u64 {
        self.user
    }

    pub(crate) fn in_lane(self, lane: Lane) -> Caller {
        Caller { lane, ..self }
    }

    /// Returns the caller for a connection's next large message, given the duration of its last one.
    pub(crate) fn at_pace(self, last: Duration) -> Caller {
        self.in_lane(if last < FAST_TIME_MAX { Lane::Fast } else { Lane::Slow })
    }
}

/// A budget whose memory is soon free again, so that callers can wait for it. Stored state has [`ottla_waiting::Budget`].
#[derive(Debug)]
pub(crate) struct TransientBudget {
    state: Mutex<State>,
    pub(crate) usage: Arc<Usage>,
}

/// Each class has its own queue, so that nothing waits behind a heavier request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Class {
    caller: Caller,
    /// The logarithm of the size, to the base 4.
    magnitude: u32,
}

/// The arrival of a waiter, and a number that breaks ties.
type Ticket = (Instant, u64);

/// Where the bytes of a share come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Budget,
    Overdraft,
}

#[derive(Debug, Default)]
struct State {
    total: usize,
    /// The sum of `reserved`, which excludes the overdraft.
    used: usize,
    reserved: BTreeMap<Caller, usize>,
    is_overdrawn: bool,
    queues: BTreeMap<Class, BTreeMap<Ticket, Waiter>>,
    tickets: u64,
}

#[derive(Debug)]
struct Waiter {
    bytes: usize,
    grant: oneshot::Sender<Share>,
}

/// Reserved bytes. Dropping the share releases them.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Arc<TransientBudget>,
    caller: Caller,
    bytes: usize,
    source: Source,
    charge: Charge,
}

impl TransientBudget {
    pub(crate) fn new(total: usize) -> Arc<TransientBudget> {
        TransientBudget::counted_in(&Arc::new(Usage::within(total as u64)))
    }

    pub(crate) fn counted_in(usage: &Arc<Usage>) -> Arc<TransientBudget> {
        let total = usage.budget() as usize;
        Arc::new(TransientBudget { state: Mutex::new(State { total, ..State::default() }), usage: Arc::clone(usage) })
    }

    pub(crate) fn total(&self) -> usize {
        self.usage.budget() as usize
    }

    /// Takes over the current budget of its counter, and grants what fits now. Existing shares stay.
    pub(super) fn resize(self: &Arc<Self>) {
        self.change(|state| state.total = self.total());
    }

    /// Reserves bytes if half of the budget then remains.
    pub(crate) fn reserve_spare(self: &Arc<Self>, caller: Caller, bytes: usize) -> Option<Share> {
        let mut state = self.state.lock();
        if state.total / 2 < state.used + bytes {
            return None;
        }
        Some(self.take(&mut state, caller, bytes, Source::Budget))
    }

    /// Returns whether the bytes could be reserved now, without the overdraft.
    pub(crate) fn has_room(&self, caller: Caller, bytes: usize) -> bool {
        self.state.lock().fits(caller, bytes)
    }

    /// Counts bytes that are already allocated.
    pub(crate) fn charge(self: &Arc<Self>, caller: Caller, bytes: usize) -> Share {
        self.take(&mut self.state.lock(), caller, bytes, Source::Budget)
    }

    /// Waits until the bytes can be reserved.
    pub(crate) async fn reserve(self: &Arc<Self>, caller: Caller, bytes: usize) -> Share {
        if let Some(share) = self.reserve_spare(caller, bytes) {
            return share;
        }
        let class = Class { caller, magnitude: bytes.max(1).ilog2() / 2 };
        let (grant, granted) = oneshot::channel();
        let ticket = self.change(|state| {
            state.tickets += 1;
            let ticket = (Instant::now(), state.tickets);
            state.queues.entry(class).or_default().insert(ticket, Waiter { bytes, grant });
            ticket
        });
        let _queued = OnDrop::new(|| drop(self.change(|state| state.dequeue(class, ticket))));
        granted.await.expect("a waiter stays in its queue until it has its share")
    }

    #[cfg(test)]
    pub(crate) fn used(&self) -> usize {
        self.usage.bytes() as usize
    }

    pub(crate) fn reserved_by(&self, caller: Caller) -> usize {
        self.state.lock().reserved_by(caller)
    }

    /// Returns the number of waiters.
    pub(crate) fn waiting(&self) -> usize {
        self.state.lock().queues.values().map(BTreeMap::len).sum()
    }

    fn take(self: &Arc<Self>, state: &mut State, caller: Caller, bytes: usize, source: Source) -> Share {
        let share = Share { budget: Arc::clone(self), caller, bytes, source, charge: self.usage.charge(bytes as u64) };
        state.add(&share);
        share
    }

    /// Changes the state, and then serves the waiters that fit.
    fn change<T>(self: &Arc<Self>, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock();
        let result = change(&mut state);
        let mut grants = Vec::new();
        while let Some((class, ticket, source)) = state.next_waiter() {
            let waiter = state.dequeue(class, ticket).expect("it was just found");
            grants.push((waiter.grant, self.take(&mut state, class.caller, waiter.bytes, source)));
        }
        // If a waiter has just been cancelled, dropping its share takes the lock.
        drop(state);
        for (grant, share) in grants {
            drop(grant.send(share));
        }
        result
    }
}

impl State {
    fn reserved_by(&self, caller: Caller) -> usize {
        self.reserved.get(&caller).copied().unwrap_or(0)
    }

    fn reserved_by_user(&self, caller: Caller) -> usize {
        self.reserved.range(caller.in_lane(Lane::Any)..=caller.in_lane(Lane::UnreadFast)).map(|(_, bytes)| bytes).sum()
    }

    fn fits(&self, caller: Caller, bytes: usize) -> bool {
        let for_other_users = (self.reserved_by_user(caller) + bytes) / 4;
        let for_other_lanes = if caller.lane == Lane::Any { 0 } else { self.reserved_by(caller) / 4 };
        let for_smaller_requests = (2 * bytes).min(self.total / 16);
        self.used + bytes + for_other_users + for_other_lanes + for_smaller_requests <= self.total
    }

    /// Returns the waiter to serve. One that fits comes before an overdraft, and a lighter caller before a heavier one.
    fn next_waiter(&self) -> Option<(Class, Ticket, Source)> {
        let candidates = self.queues.keys().filter_map(|class| self.candidate(*class));
        candidates.min_by_key(|&(Class { caller, .. }, ticket, source)| {
            (source, self.reserved_by_user(caller), self.reserved_by(caller), ticket)
        })
    }

    /// Returns the waiter of a class that can be served now.
    fn candidate(&self, class: Class) -> Option<(Class, Ticket, Source)> {
        let (caller, queue, now) = (class.caller, &self.queues[&class], Instant::now());
        let is_first = self.reserved_by(caller) == 0;
        let fresh = (now.checked_sub(STALE_AFTER).unwrap_or(now), 0);
        let (ticket, next) = queue.range(fresh..).next().or(queue.last_key_value())?;
        if (is_first && next.bytes <= GUARANTEED_BYTES) || self.fits(caller, next.bytes) {
            return Some((class, *ticket, Source::Budget));
        }
        let (ticket, oldest) = queue.first_key_value()?;
        // Any other request fits once its caller has released enough, unless smaller ones keep passing it.
        let is_passed = self.queues.range(Class { caller, magnitude: 0 }..class).next().is_some();
        if !self.is_overdrawn && (is_first || is_passed || self.total / 16 < oldest.bytes) {
            return Some((class, *ticket, Source::Overdraft));
        }
        None
    }

    fn dequeue(&mut self, class: Class, ticket: Ticket) -> Option<Waiter> {
        let queue = self.queues.get_mut(&class)?;
        let waiter = queue.remove(&ticket);
        if queue.is_empty() {
            self.queues.remove(&class);
        }
        waiter
    }

    fn add(&mut self, share: &Share) {
        if share.source == Source::Overdraft {
            self.is_overdrawn = true;
            return;
        }
        self.used += share.bytes;
        *self.reserved.entry(share.caller).or_default() += share.bytes;
    }

    fn remove(&mut self, share: &Share) {
        if share.source == Source::Overdraft {
            self.is_overdrawn = false;
            return;
        }
        self.used -= share.bytes;
        match self.reserved_by(share.caller) - share.bytes {
            0 => self.reserved.remove(&share.caller),
            rest => self.reserved.insert(share.caller, rest),
        };
    }
}

impl Share {
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_overdraft(&self) -> bool {
        self.source == Source::Overdraft
    }

    /// Replaces an estimate by the real size, without waiting. A share that fits by then gives up the overdraft.
    pub(crate) fn resize(&mut self, bytes: usize) {
        Arc::clone(&self.budget).change(|state| {
            state.remove(self);
            self.bytes = bytes;
            if self.source == Source::Overdraft && state.fits(self.caller, bytes) {
                self.source = Source::Budget;
            }
            state.add(self);
        });
        self.charge.resize(bytes as u64);
    }

    /// Grows the share to at least this size if that fits, without waiting. Returns whether it fits.
    pub(crate) fn try_grow(&mut self, bytes: usize) -> bool {
        if bytes <= self.bytes {
            return true;
        }
        let state = self.budget.state.lock();
        // However many users have filled the budget, some further ones get their first share.
        let is_first = state.reserved_by_user(self.caller) == 0 && (state.used + bytes) / 9 <= state.total / 8;
        let fits = is_first || state.fits(self.caller, bytes - self.bytes);
        drop(state);
        if fits {
            self.resize(bytes);
        }
        fits
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.change(|state| state.remove(self));
    }
}

#[cfg(test)]
mod tests {
    use std::pin::{Pin, pin};
    use std::task::{Context, Poll, Waker};

    use super::*;

    const MIB: usize = 1 << 20;

    fn user(hash: u64) -> Caller {
        Caller { user: hash, lane: Lane::Any }
    }

    fn poll(reservation: Pin<&mut impl Future<Output = Share>>) -> Option<Share> {
        match reservation.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(share) => Some(share),
            Poll::Pending => None,
        }
    }

    /// Takes all that a caller can get.
    fn fill(budget: &Arc<TransientBudget>, caller: u64, bytes: usize) -> Vec<Share> {
        std::iter::from_fn(|| poll(pin!(budget.reserve(user(caller), bytes)))).collect()
    }

    #[test]
    fn a_heavy_caller_leaves_room_for_its_smaller_requests_and_for_other_callers() {
        let budget = TransientBudget::new(32 * MIB);
        let shares =
            [(1, MIB), (1, 10_000), (2, MIB), (3, 100_000)].map(|(caller, bytes)| fill(&budget, caller, bytes));
        assert!(shares.iter().all(|some| 2 < some.len()));
        assert!((30 * MIB..=33 * MIB).contains(&budget.used()));
        drop(shares);
        let state = budget.state.lock();
        assert!(state.used == 0 && !state.is_overdrawn && state.reserved.is_empty() && state.queues.is_empty());
    }

    #[test]
    fn requests_beyond_the_budget_run_one_at_a_time_and_the_lightest_caller_goes_first() {
        let budget = TransientBudget::new(MIB);
        let _shares = budget.charge(user(1), 1000);
        let mut first = fill(&budget, 1, 5 * MIB);
        let mut heavy = pin!(budget.reserve(user(1), 5 * MIB));
        let mut light = pin!(budget.reserve(user(2), 5 * MIB));
        first[0].resize(2 * MIB);
        assert!(poll(heavy.as_mut()).is_none() && poll(light.as_mut()).is_none());
        assert_eq!([budget.used(), budget.waiting()], [2 * MIB + 1000, 2]);
        drop(first);
        assert!(poll(heavy.as_mut()).is_none());
        drop(poll(light).unwrap());
        assert!(poll(heavy).is_some());
    }

    #[test]
    fn a_wide_request_does_not_keep_the_overdraft_for_a_small_response() {
        let budget = TransientBudget::new(MIB);
        let mut first = fill(&budget, 1, 5 * MIB);
        let mut second = pin!(budget.reserve(user(2), 5 * MIB));
        assert!(poll(second.as_mut()).is_none());
        first[0].resize(100_000);
        assert!(poll(second).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stale_waiter_lets_fresh_ones_pass_in_their_order() {
        let budget = TransientBudget::new(32 * MIB);
        let mut shares = fill(&budget, 1, MIB);
        let mut waiters = [(); 3].map(|()| Box::pin(budget.reserve(user(1), MIB)));
        for waiter in &mut waiters {
            tokio::time::advance(STALE_AFTER * 2 / 3).await;
            assert!(poll(waiter.as_mut()).is_none());
        }
        for next in [1, 2, 0] {
            shares.remove(0);
            shares.push(poll(waiters[next].as_mut()).unwrap());
        }
    }

    #[test]
    fn a_caller_without_a_share_is_served_beyond_the_budget() {
        let budget = TransientBudget::new(MIB);
        let _shares = (budget.charge(user(1), 2 * MIB), fill(&budget, 1, MIB));
        assert_eq!([1, 2].map(|caller| fill(&budget, caller, GUARANTEED_BYTES).len()), [0, 1]);
    }

    #[test]
    fn all_lanes_of_a_user_leave_a_fifth_to_others() {
        let budget = TransientBudget::new(32 * MIB);
        let shares = [Lane::Slow, Lane::Fast, Lane::UnreadFast].map(|lane| {
            let mut share = budget.charge(user(1).in_lane(lane), 0);
            while share.try_grow(share.bytes + 1000) {}
            share
        });
        assert!(shares.iter().all(|share| MIB / 2 < share.bytes) && budget.used() <= 32 * MIB * 4 / 5);
    }

    #[test]
    fn smaller_requests_do_not_starve_a_larger_one() {
        let budget = TransientBudget::new(32 * MIB);
        let _shares = fill(&budget, 1, 100_000);
        let mut small = pin!(budget.reserve(user(1), 100_000));
        assert!(poll(small.as_mut()).is_none() && poll(pin!(budget.reserve(user(1), MIB))).is_some());
    }

    #[test]
    fn a_waiter_that_is_cancelled_after_its_grant_releases_it() {
        let budget = TransientBudget::new(0);
        let shares = fill(&budget, 1, MIB);
        let mut waiter = Box::pin(budget.reserve(user(1), MIB));
        assert!(poll(waiter.as_mut()).is_none());
        drop(shares);
        assert_eq!(budget.used(), MIB);
        drop(waiter);
        assert_eq!(budget.used(), 0);
    }
}
