//! Wakes each waiter once for a series of changes.
//!
//! A fetch that is woken by the first batch of a produce would respond with that batch alone, and the others would need
//! another round trip. Only the wake-up is deferred: keys reach their [`Inbox`] at once, so any other thread can still
//! wake its owner while this one is stuck.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use crate::{Inbox, OnDrop};

/// The number of recent inboxes that are searched for a duplicate. One that is missed costs only a lock.
const RECENT_MAX: usize = 8;

thread_local! {
    static IS_DEFERRING: Cell<bool> = const { Cell::new(false) };
    static DEFERRED: RefCell<Vec<Arc<Inbox>>> = const { RefCell::new(Vec::new()) };
}

/// Runs `act`, and wakes the waiters of the values that it changes when it ends or calls [`crate::blocking`].
pub fn wake_together<T>(act: impl FnOnce() -> T) -> T {
    if IS_DEFERRING.replace(true) {
        return act();
    }
    let _even_after_a_panic = OnDrop::new(|| {
        IS_DEFERRING.set(false);
        wake_deferred();
    });
    act()
}

/// Puts a key into an inbox, and wakes its owner now or at the end of [`wake_together`].
pub(crate) fn notify(inbox: Arc<Inbox>, key: u32) {
    if !IS_DEFERRING.get() {
        inbox.put(key);
    } else if inbox.put_quietly(key) {
        DEFERRED.with_borrow_mut(|deferred| {
            if !deferred.iter().rev().take(RECENT_MAX).any(|known| Arc::ptr_eq(known, &inbox)) {
                deferred.push(inbox);
            }
        });
    }
}

/// Performs the wake-ups that this thread has deferred.
pub(crate) fn wake_deferred() {
    for inbox in DEFERRED.take() {
        inbox.wake();
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Offset;

    use super::*;
    use crate::simulation::Simulated;
    use crate::{Rank, Watched, blocking};

    /// Changes three values, with `between` after each. Returns the keys that their waiter finds when it first wakes.
    fn first_keys(between: impl Fn(&Inbox)) -> Option<Vec<u32>> {
        let runtime = Simulated::new(1);
        let inbox = Arc::new(Inbox::default());
        let own = Arc::clone(&inbox);
        let keys = runtime.start(async move {
            own.changed().await;
            own.take()
        });
        runtime.run();
        wake_together(|| {
            for key in 0..3 {
                let value = Watched::new(Rank(1), (), Offset::ZERO);
                value.watch(value.seen(), &inbox, key);
                wake_together(|| drop(value.advance(Offset(1), |()| ())));
                between(&inbox);
                runtime.run();
            }
        });
        runtime.run();
        keys.take()
    }

    #[test]
    fn a_waiter_wakes_after_the_last_change_unless_the_thread_blocks_or_another_wakes_it() {
        assert_eq!(first_keys(|_| ()), Some(vec![0, 1, 2]));
        assert_eq!(first_keys(|_| blocking(|| ())), Some(vec![0]));
        assert_eq!(first_keys(|inbox| inbox.put(9)), Some(vec![0, 9]));
    }
}
