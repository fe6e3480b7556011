//! How long a worker may run its tasks without hearing from the group's coordinator.
//!
//! The coordinator removes a member one session timeout after its last request, or one rebalance timeout after the start
//! of a rebalance that the member has not completed. Both are counted here from when a request was *sent*, which is
//! before the coordinator can have started either timer. Times are durations since any fixed moment.

use std::time::Duration;

/// What a member knows about the coordinator's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    session: Duration,
    rebalance: Duration,
    /// When the last request that renewed the session was sent.
    alive: Duration,
    /// When the last request that found no rebalance in progress was sent.
    stable: Duration,
}

impl Lease {
    /// Starts a lease with a successful SyncGroup that was sent at this time.
    pub fn new(session: Duration, rebalance: Duration, sent: Duration) -> Lease {
        Lease { session, rebalance, alive: sent, stable: sent }
    }

    /// Extends the lease with a heartbeat that the coordinator accepted.
    pub fn on_heartbeat(&mut self, sent: Duration, is_rebalancing: bool) {
        self.alive = self.alive.max(sent);
        if !is_rebalancing {
            self.stable = self.stable.max(sent);
        }
    }

    /// Returns when tasks are asked to stop.
    pub fn stop_at(&self) -> Duration {
        self.after_tenths(8)
    }

    /// Returns when tasks that have not stopped are aborted. The last tenth allows for scheduling delays and clock drift.
    pub fn abort_at(&self) -> Duration {
        self.after_tenths(9)
    }

    fn after_tenths(&self, tenths: u32) -> Duration {
        (self.alive + self.session * tenths / 10).min(self.stable + self.rebalance * tenths / 10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_end_before_either_timer_of_the_coordinator() {
        let seconds = Duration::from_secs;
        let mut lease = Lease::new(seconds(10), seconds(60), seconds(100));
        assert_eq!((lease.stop_at(), lease.abort_at()), (seconds(108), seconds(109)));
        for (sent, is_rebalancing, stop_at, abort_at) in
            [(105, false, 113, 114), (140, true, 148, 149), (152, true, 153, 159), (170, true, 153, 159)]
        {
            lease.on_heartbeat(seconds(sent), is_rebalancing);
            assert_eq!((lease.stop_at(), lease.abort_at()), (seconds(stop_at), seconds(abort_at)), "{sent}");
        }
    }
}
