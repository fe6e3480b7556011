//! A value that requests wait for: a rising offset (the *mark*) with associated state.
//!
//! A waiter specifies the offset that the mark must pass before it is woken. A change that affects every waiter, such
//! as a partition losing its leader, is a *turn* and wakes them all. The code that makes a change only puts a key into
//! the waiter's [`Inbox`]; the waiter's own task then inspects the value. One request can thus watch thousands of
//! values and learn which of them changed, and a producer does no work for the consumers that it wakes.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::task::{Poll, Waker};

use ottla_vocabulary::Offset;

use crate::OnDrop;
use crate::lock::{Lock, Rank};
use crate::together::notify;

/// Inboxes are notified while other locks may be held, so they come last in the lock order.
const INBOX: Rank = Rank(u8::MAX);

/// Collects the keys of the values that have changed since the owner last checked.
#[derive(Debug)]
pub struct Inbox {
    state: Lock<(Vec<u32>, Option<Waker>)>,
}

impl Default for Inbox {
    fn default() -> Inbox {
        Inbox { state: Lock::new(INBOX, (Vec::new(), None)) }
    }
}

impl Inbox {
    /// Adds a key and wakes the owner.
    pub fn put(&self, key: u32) {
        let waker = self.state.with(|(keys, waker)| {
            keys.push(key);
            waker.take()
        });
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Adds a key, and returns whether the owner needs [`Inbox::wake`].
    pub(crate) fn put_quietly(&self, key: u32) -> bool {
        self.state.with(|(keys, waker)| {
            keys.push(key);
            waker.is_some()
        })
    }

    /// Wakes the owner, unless it has taken all keys.
    pub(crate) fn wake(&self) {
        if let Some(waker) = self.state.with(|(keys, waker)| waker.take_if(|_| !keys.is_empty())) {
            waker.wake();
        }
    }

    /// Removes and returns all keys.
    pub fn take(&self) -> Vec<u32> {
        self.state.with(|(keys, _)| std::mem::take(keys))
    }

    /// Completes when the inbox is not empty. Keys stay until they are taken, so none is missed between two calls.
    pub fn changed(&self) -> impl Future<Output = ()> + Send {
        poll_fn(|context| {
            self.state.with(|(keys, waker)| {
                if !keys.is_empty() {
                    return Poll::Ready(());
                }
                if !waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
                    *waker = Some(context.waker().clone());
                }
                Poll::Pending
            })
        })
    }
}

#[derive(Debug)]
struct Waiter {
    beyond: Offset,
    inbox: Arc<Inbox>,
    key: u32,
}

/// The waiters affected by a change, which are woken when this is dropped. Drop it after releasing other locks, because
/// waking thousands of tasks takes a while.
#[derive(Debug, Default)]
#[must_use = "drop it after the locks that are held"]
pub struct Woken(Vec<Waiter>);

impl Woken {
    /// Merges two sets of waiters.
    pub fn and(mut self, mut others: Woken) -> Woken {
        if self.0.is_empty() {
            return others;
        }
        self.0.append(&mut others.0);
        self
    }
}

impl Drop for Woken {
    fn drop(&mut self) {
        for waiter in self.0.drain(..) {
            notify(waiter.inbox, waiter.key);
        }
    }
}

/// Identifies a registration with a [`Watched`], so that it can be cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket(u64);

/// The mark and turn of a [`Watched`] at the time it was observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// The mark.
    pub mark: Offset,
    turn: u64,
}

/// A value with a rising mark.
#[derive(Debug)]
pub struct Watched<T> {
    state: Lock<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    value: T,
    seen: Seen,
    /// Keyed by ticket, so that a finished fetch can remove its entry from among thousands.
    waiters: BTreeMap<u64, Waiter>,
    tickets: u64,
}

impl<T> State<T> {
    fn register(&mut self, beyond: Offset, inbox: &Arc<Inbox>, key: u32) -> Ticket {
        self.tickets += 1;
        self.waiters.insert(self.tickets, Waiter { beyond, inbox: Arc::clone(inbox), key });
        Ticket(self.tickets)
    }
}

impl<T> Watched<T> {
    /// Creates a value whose lock has this rank.
    pub const fn new(rank: Rank, value: T, mark: Offset) -> Watched<T> {
        let seen = Seen { mark, turn: 0 };
        Watched { state: Lock::new(rank, State { value, seen, waiters: BTreeMap::new(), tickets: 0 }) }
    }

    /// Reads the value.
    pub fn read<R>(&self, look: impl FnOnce(&T) -> R) -> R {
        self.state.with(|state| look(&state.value))
    }

    /// Changes the value without waking any waiter.
    pub fn update<R>(&self, act: impl FnOnce(&mut T) -> R) -> R {
        self.state.with(|state| act(&mut state.value))
    }

    /// Returns the current mark and turn, for use with [`Watched::watch`].
    pub fn seen(&self) -> Seen {
        self.state.with(|state| state.seen)
    }

    /// Reads the value, and returns the mark and turn of the same moment.
    pub fn read_and_mark<R>(&self, look: impl FnOnce(&T, Offset) -> R) -> (R, Seen) {
        self.state.with(|state| (look(&state.value, state.seen.mark), state.seen))
    }

    /// Changes the value and raises the mark, which never falls. Returns the waiters whose offset has been passed.
    pub fn advance(&self, mark: Offset, act: impl FnOnce(&mut T)) -> Woken {
        self.state.with(|state| {
            act(&mut state.value);
            if mark <= state.seen.mark {
                return Woken::default();
            }
            state.seen.mark = mark;
            if state.waiters.is_empty() {
                return Woken::default();
            }
            let reached = state.waiters.extract_if(.., |_, waiter| waiter.beyond < mark);
            Woken(reached.map(|(_, waiter)| waiter).collect())
        })
    }

    /// Changes the value, and returns all waiters.
    pub fn update_and_wake<R>(&self, act: impl FnOnce(&mut T) -> R) -> (R, Woken) {
        self.state.with(|state| {
            let done = act(&mut state.value);
            state.seen.turn += 1;
            (done, Woken(std::mem::take(&mut state.waiters).into_values().collect()))
        })
    }

    /// Like [`Watched::update_and_wake`], but also resets the mark, whose old value is no longer valid.
    pub fn reset_and_wake<R>(&self, mark: Offset, act: impl FnOnce(&mut T) -> R) -> (R, Woken) {
        self.state.with(|state| {
            let done = act(&mut state.value);
            state.seen = Seen { mark, turn: state.seen.turn + 1 };
            (done, Woken(std::mem::take(&mut state.waiters).into_values().collect()))
        })
    }

    /// Puts `key` into `inbox` when the mark passes `seen` or at the next turn; immediately if either has already
    /// happened.
    ///
    /// The comparison and the registration happen under one lock, so no change since `seen` is missed.
    pub fn watch(&self, seen: Seen, inbox: &Arc<Inbox>, key: u32) -> Ticket {
        let ticket = self.state.with(|state| {
            let must_wait = state.seen.mark <= seen.mark && state.seen.turn == seen.turn;
            must_wait.then(|| state.register(seen.mark, inbox, key))
        });
        if ticket.is_none() {
            inbox.put(key);
        }
        ticket.unwrap_or(Ticket(0))
    }

    /// Calls `test` with the value and the mark, and returns its result.
    ///
    /// # Errors
    /// If there is none. `key` is then put into `inbox` when the mark rises past `beyond`, or at the next turn.
    pub fn test_or_watch<R>(
        &self,
        beyond: Offset,
        inbox: &Arc<Inbox>,
        key: u32,
        test: impl FnOnce(&T, Offset) -> Option<R>,
    ) -> Result<R, Ticket> {
        self.state.with(|state| test(&state.value, state.seen.mark).ok_or_else(|| state.register(beyond, inbox, key)))
    }

    /// Cancels a registration, unless it has already fired.
    pub fn unwatch(&self, ticket: Ticket) {
        self.state.with(|state| drop(state.waiters.remove(&ticket.0)));
    }

    /// Returns the number of waiters.
    pub fn waiters(&self) -> usize {
        self.state.with(|state| state.waiters.len())
    }

    /// Waits until `test` returns `Some`. It is called immediately, whenever the mark rises past `beyond`, and at every
    /// turn. Dropping the future cancels the wait.
    pub async fn until<R>(&self, beyond: Offset, mut test: impl FnMut(&mut T, Offset) -> Option<R>) -> R {
        let mut look = || {
            self.state.with(|state| {
                let found = test(&mut state.value, state.seen.mark);
                found.ok_or(Seen { mark: state.seen.mark.max(beyond), turn: state.seen.turn })
            })
        };
        let mut seen = match look() {
            Ok(found) => return found, // the usual case, without an allocation
            Err(seen) => seen,
        };
        let inbox = Arc::new(Inbox::default());
        loop {
            let ticket = self.watch(seen, &inbox, 0);
            let _watch = OnDrop::new(move || self.unwatch(ticket));
            inbox.changed().await;
            inbox.take();
            match look() {
                Ok(found) => return found,
                Err(again) => seen = again,
            }
        }
    }
}
