//! A consumer's part of the memory for fetched records: what its client holds, its backlog, and its unsent responses.
//!
//! A consumer fetches ahead only while its caller has room in the budget. Consumers that are not polled would keep that
//! room for ever, so they are parked when it runs out: they drop their records, and fetch nothing until the next poll.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::BoxFuture;
use ottla_client::MemoryPool;
use ottla_http::Bytes;
use ottla_http::fair::{Budget, Caller};
use tokio::sync::watch;

/// How often a consumer without room looks again. Waking all of them whenever bytes are freed would cost more.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(super) struct Account {
    budget: Arc<Budget>,
    caller: Caller,
    /// All bytes, including those of the backlog.
    held_bytes: AtomicUsize,
    backlog_bytes: AtomicUsize,
    is_parked: watch::Sender<bool>,
}

impl Account {
    pub(super) fn new(budget: &Arc<Budget>, caller: Caller) -> Arc<Account> {
        let (held_bytes, backlog_bytes, is_parked) = Default::default();
        Arc::new(Account { budget: Arc::clone(budget), caller, held_bytes, backlog_bytes, is_parked })
    }

    pub(super) fn held_bytes(&self) -> usize {
        self.held_bytes.load(Relaxed)
    }

    pub(super) fn set_backlog(&self, bytes: usize) {
        let before = self.backlog_bytes.swap(bytes, Relaxed);
        if before < bytes {
            self.hold(bytes - before);
        } else if bytes < before {
            self.release(before - bytes);
        }
    }

    /// Counts a response until it is written. Parking cannot free it, so it is not among the held bytes.
    pub(super) fn charge(&self, body: Vec<u8>) -> Bytes {
        self.budget.charge(self.caller, body)
    }

    pub(super) fn set_parked(&self, is_parked: bool) {
        self.is_parked.send_if_modified(|old| std::mem::replace(old, is_parked) != is_parked);
    }
}

impl MemoryPool for Account {
    fn has_room(&self, ignored_bytes: usize) -> bool {
        self.budget.has_room(self.caller, ignored_bytes)
    }

    fn room(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            // This account is the sender, so the channel cannot close.
            drop(self.is_parked.subscribe().wait_for(|is_parked| !is_parked).await);
            while !self.has_room(0) {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        })
    }

    fn hold(&self, bytes: usize) {
        self.held_bytes.fetch_add(bytes, Relaxed);
        self.budget.add(self.caller, bytes);
    }

    fn release(&self, bytes: usize) {
        self.held_bytes.fetch_sub(bytes, Relaxed);
        self.budget.remove(self.caller, bytes);
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.set_backlog(0);
    }
}
