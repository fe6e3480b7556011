//! The timers of a shard. Obsolete timers are cancelled, so their number is bounded: one per member, one per pending
//! member id, and one per rebalancing group.

use std::collections::BTreeMap;

use ottla_vocabulary::{GroupId, Instant, MemberId};

/// The event that a timer triggers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Timer {
    /// A classic member's session may have expired.
    Heartbeat(GroupId, MemberId),
    /// A pending member id expires.
    Pending(GroupId, MemberId),
    /// The wait for joins ends.
    Join(GroupId),
    /// The wait for syncs ends.
    Sync(GroupId),
    /// A member of a consumer group may have missed a deadline.
    Consumer(GroupId, MemberId),
    /// The session of a member of a share group has expired.
    Share(GroupId, MemberId),
    /// A member of a streams group may have missed a deadline.
    Streams(GroupId, MemberId),
    /// The periodic check for expired offsets.
    ExpireOffsets,
    /// Offsets without a topic id were loaded.
    BindOffsets,
    /// Offsets have yet to be stored with the later times that make up for downtime.
    PostponeExpiry,
}

impl Timer {
    /// Returns the memory that a pending member id holds: the group id and the member id.
    fn pending_bytes(&self) -> usize {
        match self {
            Timer::Pending(group, member) => group.as_str().len() + member.as_str().len(),
            _ => 0,
        }
    }
}

/// The id of a running or past timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimerId {
    pub(crate) due: Instant,
    /// The sequence number of the timer.
    order: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Timers {
    by_time: BTreeMap<TimerId, Timer>,
    /// The number of timers ever set.
    count: u64,
    pending_bytes: usize,
}

impl Timers {
    pub(crate) fn at(&mut self, due: Instant, timer: Timer) -> TimerId {
        let id = TimerId { due, order: self.count };
        self.count += 1;
        self.pending_bytes += timer.pending_bytes();
        self.by_time.insert(id, timer);
        id
    }

    /// Cancels a timer. Does nothing if there is none, or if it has already fired.
    pub(crate) fn cancel(&mut self, id: impl Into<Option<TimerId>>) {
        if let Some(timer) = id.into().and_then(|id| self.by_time.remove(&id)) {
            self.pending_bytes -= timer.pending_bytes();
        }
    }

    /// Makes the timer in `slot` fire no later than `due`. An earlier one keeps running and finds the new deadline when
    /// it fires, so heartbeats set no timers.
    pub(crate) fn wake_by(&mut self, slot: &mut Option<TimerId>, due: Instant, timer: impl FnOnce() -> Timer) {
        if slot.is_none_or(|running| due < running.due) {
            self.cancel(*slot);
            *slot = Some(self.at(due, timer()));
        }
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.by_time.first_key_value().map(|(id, _)| id.due)
    }

    /// Returns the memory held by pending member ids.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.pending_bytes
    }

    /// Returns the cutoff for a round of [`Timers::pop`] calls that begins now.
    pub(crate) fn cutoff(&self) -> TimerCutoff {
        TimerCutoff(self.count)
    }

    /// Removes and returns the first timer, if it is due and was set before the cutoff. Timers set during a round wait
    /// for the next one, so that a timer that is always due cannot starve everything else.
    pub(crate) fn pop(&mut self, now: Instant, set: TimerCutoff) -> Option<Timer> {
        let first = self.by_time.first_entry().filter(|entry| entry.key().due <= now && entry.key().order < set.0)?;
        let timer = first.remove();
        self.pending_bytes -= timer.pending_bytes();
        Some(timer)
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.by_time.len()
    }
}

/// A point in the order in which timers were set.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimerCutoff(u64);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_that_is_set_anew_while_it_fires_waits_for_the_next_time() {
        let now = Instant::from_millis(7);
        let mut timers = Timers::default();
        timers.at(now, Timer::ExpireOffsets);
        timers.at(Instant::from_millis(3), Timer::Join(GroupId::new("g")));
        for _ in 0..3 {
            let set = timers.cutoff();
            let mut fired = 0;
            while let Some(timer) = timers.pop(now, set) {
                timers.at(now, timer);
                fired += 1;
            }
            assert_eq!(fired, 2, "each once");
        }
    }

    #[test]
    fn a_cancelled_timer_does_not_fire_and_one_that_fired_is_not_missed() {
        let now = Instant::from_millis(7);
        let mut timers = Timers::default();
        let pending = Timer::Pending(GroupId::new("g"), MemberId::new("m-1"));
        let (first, second) = (timers.at(now, pending.clone()), timers.at(now, pending));
        assert_eq!(timers.pending_bytes(), 8);
        timers.cancel(first);
        timers.cancel(first);
        assert!(timers.pop(now, timers.cutoff()).is_some());
        timers.cancel(second);
        assert_eq!((timers.pop(now, timers.cutoff()), timers.pending_bytes()), (None, 0));
    }
}
