//! Charges the time of a job on another thread to the client that queued it.
//!
//! Requests queue work from deep inside the node, where the client is unknown. The account is therefore thread-local
//! while the request runs, and [`Disks`](crate::Disks) attaches it to the jobs that are queued in that time.

use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

use ottla_vocabulary::Instant;

use crate::OnDrop;

thread_local! {
    static CURRENT: RefCell<Option<Account>> = const { RefCell::new(None) };
}

/// The recipient of charges for the running time of jobs.
#[derive(Clone)]
pub struct Account(Arc<dyn Fn(Instant) + Send + Sync>);

impl Account {
    /// Creates an account. `charge` is called after each job, with the time at which the job started running.
    pub fn new(charge: impl Fn(Instant) + Send + Sync + 'static) -> Account {
        Account(Arc::new(charge))
    }

    /// Returns the account of the code that runs on this thread.
    pub fn current() -> Option<Account> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Runs `act`, and charges the jobs that it queues to `account`.
    pub fn within<T>(account: Option<&Account>, act: impl FnOnce() -> T) -> T {
        let before = CURRENT.replace(account.cloned());
        let _even_after_a_panic = OnDrop::new(|| CURRENT.set(before));
        act()
    }

    /// Charges the time since `start`.
    pub fn charge(&self, start: Instant) {
        (self.0)(start);
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Account")
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Duration;
    use parking_lot::Mutex;

    use super::*;
    use crate::simulation::Simulated;
    use crate::{Disk, Disks, Runtime, Work};

    #[test]
    fn an_account_pays_for_running_its_own_jobs_but_not_for_queueing_or_syncs() {
        let (runtime, charged) = (Simulated::new(1), Arc::new(Mutex::new(Vec::new())));
        let disks = Disks::new(Arc::new(runtime.clone()));
        let (clock, charges) = (runtime.clone(), Arc::clone(&charged));
        let account = Account::new(move |start| charges.lock().push(clock.now().instant.since(start).as_millis()));
        let queue = |work, millis| {
            let clock = runtime.clone();
            disks.queue(Disk(1), work, move || clock.pause(clock.now().instant + Duration::from_millis(millis)));
        };
        queue(Work::Serve, 1);
        Account::within(Some(&account), || {
            queue(Work::Serve, 20);
            queue(Work::Sync, 300);
        });
        queue(Work::Serve, 4000);
        runtime.run();
        assert_eq!(*charged.lock(), [20]);
    }
}
