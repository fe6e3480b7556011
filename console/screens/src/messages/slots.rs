//! Bounds how many searches, tails and exports run at once: in a cluster for the load on its brokers, and in all clusters for memory.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use ottla_console_cluster::{Call, Problem};
use ottla_http::{StatusCode, budget};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

const SEARCHES_OF_USER_MAX: usize = 2;
const SEARCHES_MAX: usize = 4;
/// The requests that read a few messages. Each has one reader.
const GLANCES_MAX: usize = 8;
const GLANCES_OF_USER_MAX: usize = 4;
/// The topics that are followed. Each keeps its readers between rounds.
const TAILS_MAX: usize = 16;
pub(super) const TAILS_OF_USER_MAX: usize = 4;
/// A search that the page has just replaced gives up its slot a moment after the new one arrives.
const SLOT_WAIT: Duration = Duration::from_secs(2);
/// The time for a request that reads a few messages, including its wait for a turn.
const GLANCE_TIME_MAX: Duration = Duration::from_secs(15);

static SEARCHES: LazyLock<Memory> = LazyLock::new(|| Memory::new(budget::slots(25, 16 << 20)));
static GLANCES: LazyLock<Memory> = LazyLock::new(|| Memory::new(budget::slots(15, 8 << 20)));
static TAILS: LazyLock<Memory> = LazyLock::new(|| Memory::new(budget::slots(10, 3 << 20)));

/// The slots for one kind of work that the memory limit allows, in all clusters together.
struct Memory {
    slots: usize,
    free: Arc<Semaphore>,
}

struct Slots {
    searches: Pool,
    tails: Pool,
    glances: Pool,
}

/// Slots for one kind of work, of which one user cannot take all.
struct Pool {
    /// The work, in the plural.
    name: &'static str,
    all_max: usize,
    of_user_max: usize,
    shared: Arc<Semaphore>,
    memory: Arc<Semaphore>,
    of_users: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

/// The right to run one search or tail, until it is dropped.
pub(super) type Slot = [OwnedSemaphorePermit; 3];

impl Default for Slots {
    fn default() -> Slots {
        Slots {
            searches: Pool::new("searches or exports", SEARCHES_MAX, SEARCHES_OF_USER_MAX, &SEARCHES),
            tails: Pool::new("live searches", TAILS_MAX, TAILS_OF_USER_MAX, &TAILS),
            glances: Pool::new("reads", GLANCES_MAX, GLANCES_OF_USER_MAX, &GLANCES),
        }
    }
}

impl Memory {
    fn new(slots: usize) -> Memory {
        Memory { slots, free: Arc::new(Semaphore::new(slots)) }
    }
}

impl Pool {
    fn new(name: &'static str, all_max: usize, of_user_max: usize, memory: &Memory) -> Pool {
        let of_user_max = of_user_max.min(memory.slots.div_ceil(2));
        let (shared, memory) = (Arc::new(Semaphore::new(all_max)), Arc::clone(&memory.free));
        Pool { name, all_max, of_user_max, shared, memory, of_users: Mutex::default() }
    }

    fn of_user(&self, principal: &str) -> Arc<Semaphore> {
        let mut of_users = self.of_users.lock();
        of_users.retain(|_, one| 0 < one.strong_count());
        let known = of_users.entry(principal.to_owned()).or_default();
        let own = known.upgrade().unwrap_or_else(|| Arc::new(Semaphore::new(self.of_user_max)));
        *known = Arc::downgrade(&own);
        own
    }

    async fn take(&self, principal: &str, wait: Duration) -> Result<Slot, Problem> {
        let acquire = async |semaphore: Arc<Semaphore>, answer: String, remedy: &'static str| {
            let permit = timeout(wait, semaphore.acquire_owned()).await.ok().and_then(Result::ok);
            permit.ok_or_else(|| Problem::new(StatusCode::TOO_MANY_REQUESTS, "start the search", answer, remedy))
        };
        let answer = format!("You already run {} {}.", self.of_user_max, self.name);
        let remedy = "Stop one in your other tabs, or wait for it to end.";
        let own = acquire(self.of_user(principal), answer, remedy).await?;
        let answer = format!("The console already runs {} {} in this cluster.", self.all_max, self.name);
        let shared = acquire(Arc::clone(&self.shared), answer, "Try again in a minute.").await?;
        let answer = format!("The console has no memory for more {}.", self.name);
        let remedy = "Try again in a minute, or raise the console's memory limit.";
        let memory = acquire(Arc::clone(&self.memory), answer, remedy).await?;
        Ok([own, shared, memory])
    }
}

/// Takes the slot of a search, an export, or one round of a tail.
pub(super) async fn take(call: &Call) -> Result<Slot, Problem> {
    call.cluster.part::<Slots>().searches.take(call.visitor.principal(), SLOT_WAIT).await
}

/// Takes the slot that a tail holds for each topic while it is open.
pub(super) async fn take_for_tail(call: &Call) -> Result<Slot, Problem> {
    call.cluster.part::<Slots>().tails.take(call.visitor.principal(), SLOT_WAIT).await
}

/// Runs work that reads a few messages, in its turn and with a deadline.
pub(super) async fn glance<T>(call: &Call, work: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
    let slots = call.cluster.part::<Slots>();
    let in_turn = async {
        let _turn = slots.glances.take(call.visitor.principal(), GLANCE_TIME_MAX).await?;
        work.await
    };
    timeout(GLANCE_TIME_MAX, in_turn).await.unwrap_or_else(|_| {
        let (answer, remedy) = ("The brokers have not answered in time.", "Today shows which brokers are down.");
        Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, "read the messages", answer, remedy))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_user_cannot_take_all_slots_and_all_users_no_more_than_there_are() {
        let memory = Memory::new(2);
        let pool = Pool::new("tails", 2, 1, &memory);
        let take = async |user: &str| pool.take(user, Duration::ZERO).await.map_err(|problem| problem.answer);
        let first = take("alice").await.unwrap();
        assert_eq!(take("alice").await.err().unwrap(), "You already run 1 tails.");
        let _second = take("bob").await.unwrap();
        assert_eq!(take("carol").await.err().unwrap(), "The console already runs 2 tails in this cluster.");
        let elsewhere = Pool::new("tails", 2, 1, &memory).take("carol", Duration::ZERO).await;
        assert_eq!(elsewhere.err().unwrap().answer, "The console has no memory for more tails.");
        drop(first);
        assert!(take("carol").await.is_ok());
    }
}
