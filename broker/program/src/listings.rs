//! Makes callers take turns with costly listings, such as the Metadata of a large cluster.
//!
//! A listing of a few bytes can take milliseconds and megabytes. Thousands of them in the runtime's queues would delay heartbeats and
//! replication for seconds. So after a costly one, its caller's listings queue here, and run on threads that serve no connection.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::memory::{Caller, GUARANTEED_BYTES, Share, TransientBudget};
use crate::threads::step_back;

/// The number of costly listings that run at once. Each builds its response before that is counted.
const TURNS: usize = 4;
/// A listing reserves this much for its response, and is costly if it needs more.
const USUAL_BYTES: usize = GUARANTEED_BYTES;
/// A listing is also costly if it takes longer, for example because it checks many rights.
const USUAL_TIME: Duration = Duration::from_millis(2);
/// How long a caller keeps taking turns after a costly listing.
const REMEMBERED: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Listings {
    turns: Semaphore,
    callers: Mutex<BTreeMap<Caller, Queue>>,
}

/// The listings of one caller. Only a few of them compete with other callers for the turns.
#[derive(Debug)]
struct Queue {
    places: Arc<Semaphore>,
    until: Instant,
}

impl Queue {
    fn is_in_use(&self, now: Instant) -> bool {
        now < self.until || 1 < Arc::strong_count(&self.places)
    }
}

impl Listings {
    pub(crate) fn new() -> Listings {
        Listings { turns: Semaphore::new(TURNS), callers: Mutex::default() }
    }

    /// Runs a listing once it has its turn and memory. `list` returns its result and the size of its response, which the
    /// returned share covers.
    pub(crate) async fn run<T>(
        &self,
        budget: &Arc<TransientBudget>,
        caller: Caller,
        list: impl FnOnce() -> (T, usize),
    ) -> (T, Share) {
        let measured = |mut share: Share| {
            let start = Instant::now();
            let (result, bytes) = list();
            share.resize(bytes);
            if USUAL_BYTES < bytes || USUAL_TIME < start.elapsed() {
                self.queue(caller, REMEMBERED);
            }
            (result, share)
        };
        let takes_turns = self.callers.lock().get(&caller).is_some_and(|queue| queue.is_in_use(Instant::now()));
        if !takes_turns && let Some(share) = budget.reserve_spare(caller, USUAL_BYTES) {
            return measured(share);
        }
        let places = self.queue(caller, Duration::ZERO);
        let _place = places.acquire().await;
        let share = budget.reserve(caller, USUAL_BYTES).await;
        self.in_turn(|| measured(share)).await
    }

    /// Runs a wide request, which has its memory already, as a costly listing of its caller.
    pub(crate) async fn run_wide<T>(&self, caller: Caller, work: impl FnOnce() -> T) -> T {
        let places = self.queue(caller, Duration::ZERO);
        let _place = places.acquire().await;
        self.in_turn(work).await
    }

    /// Runs costly work once it has a turn, on a thread that serves no connection.
    async fn in_turn<T>(&self, work: impl FnOnce() -> T) -> T {
        let _turn = self.turns.acquire().await;
        step_back().await;
        ottla_waiting::blocking(work)
    }

    /// Returns a caller's places, and keeps its queue for at least this time.
    fn queue(&self, caller: Caller, time: Duration) -> Arc<Semaphore> {
        let now = Instant::now();
        let mut callers = self.callers.lock();
        if !callers.contains_key(&caller) {
            callers.retain(|_, queue| queue.is_in_use(now));
        }
        let queue =
            callers.entry(caller).or_insert_with(|| Queue { places: Arc::new(Semaphore::new(TURNS / 2)), until: now });
        queue.until = queue.until.max(now + time);
        Arc::clone(&queue.places)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use ottla_vocabulary::Principal;
    use tokio::task::JoinSet;

    use super::*;

    /// Starts a thousand costly listings, and then three of another caller. Returns how many ran before the last of those.
    async fn storm(budget: &Arc<TransientBudget>, listings: &mut JoinSet<Share>) -> usize {
        let shared = Arc::new((Listings::new(), Arc::clone(budget), AtomicUsize::new(0)));
        let list = |user: &str| {
            let shared = Arc::clone(&shared);
            let caller = Caller::of(&Principal::new("User", user));
            async move { shared.0.run(&shared.1, caller, || (shared.2.fetch_add(1, Ordering::Relaxed), 500_000)).await }
        };
        for listing in (0..1000).map(|_| list("heavy")) {
            listings.spawn(async { listing.await.1 });
        }
        let [first, second, third] = ["modest"; 3].map(list);
        tokio::spawn(async { tokio::join!(first, second, third).2.0 }).await.unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn another_caller_overtakes_a_storm() {
        let ahead = storm(&TransientBudget::new(usize::MAX), &mut JoinSet::new()).await;
        assert!(ahead < 5 * TURNS, "{ahead} listings ran first");
    }

    #[tokio::test(start_paused = true)]
    async fn unsent_responses_hold_back_further_listings_until_they_are_sent() {
        let budget = TransientBudget::new(16 << 20);
        let mut listings = JoinSet::new();
        storm(&budget, &mut listings).await;
        tokio::time::sleep(2 * REMEMBERED).await;
        assert!((12 << 20..16 << 20).contains(&budget.used()), "{} bytes", budget.used());
        while listings.join_next().await.is_some() {}
        assert_eq!(budget.used(), 0);
    }
}
