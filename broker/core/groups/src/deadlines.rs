//! The deadlines of a member of a consumer or streams group: its session timeout, and the rebalance timeout for a
//! pending step.

use ottla_vocabulary::{Duration, Instant};

use crate::consumer::change::MemberState;
use crate::events::Cause;
use crate::timers::{Timer, TimerId, Timers};

/// The delay before retrying the removal of a member whose records could not be appended.
pub(crate) const REMOVE_AGAIN: Duration = Duration::from_secs(1);

/// A member is removed when one of its deadlines passes.
#[derive(Debug, Default)]
pub(crate) struct Deadlines {
    session: Instant,
    /// By when the member must confirm its assignment or, in the classic protocol, join or sync.
    step: Option<Instant>,
    /// Fires no later than the first deadline.
    pub(crate) timer: Option<TimerId>,
}

/// The effect of a request on the member's rebalance timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// No step is pending.
    Done,
    /// A new step is pending, which restarts the timeout.
    Begun,
    /// A step is pending. An existing deadline is kept.
    Owed,
    /// The request does not affect the timeout.
    Unchanged,
}

impl Step {
    /// Returns the step of a member that this coordinator has not heard from yet.
    pub(crate) fn initial(state: MemberState, epoch: i32) -> Step {
        if state == MemberState::Unrevoked && 0 < epoch { Step::Begun } else { Step::Done }
    }
}

impl Deadlines {
    /// Restarts the session and updates the rebalance deadline. `ends` is the end of the session and of a new step.
    pub(crate) fn restart(&mut self, step: Step, ends: [Instant; 2], timers: &mut Timers, timer: impl Fn() -> Timer) {
        let [session, step_end] = ends;
        self.session = session;
        self.step = match step {
            Step::Done => None,
            Step::Begun => Some(step_end),
            Step::Owed => self.step.or(Some(step_end)),
            Step::Unchanged => self.step,
        };
        let first = self.first();
        timers.wake_by(&mut self.timer, first, timer);
    }

    /// Sets a timer again that has fired, and returns the timeout that has passed, if any. The replay of the member's
    /// removal cancels the new timer.
    pub(crate) fn on_timer(&mut self, now: Instant, timers: &mut Timers, timer: Timer) -> Option<Cause> {
        if now < self.first() {
            self.timer = Some(timers.at(self.first(), timer));
            return None;
        }
        self.timer = Some(timers.at(now + REMOVE_AGAIN, timer));
        Some(if self.session <= now { Cause::SessionTimeout } else { Cause::RebalanceTimeout })
    }

    fn first(&self) -> Instant {
        self.step.map_or(self.session, |step| step.min(self.session))
    }
}

/// Converts a stored timeout.
pub(crate) fn millis(timeout_ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}
