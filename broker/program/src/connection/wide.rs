//! Limits how long wide requests wait for memory, and how long they make others wait.
//!
//! Both limits close the connection, because a client retries after that, and the shortage may be over by then.

use std::sync::Arc;
use std::time::Duration;

use ottla_api::{Answer, Close};
use ottla_waiting::MaybeReady;
use tokio::time::{sleep, timeout};

use crate::frames::STARVATION_MAX;
use crate::memory::{Budget, Caller, Lane, Share};

/// How long a waiting request may keep the overdraft while others wait for memory. They give up after twice this time.
const OVERDRAFT_MAX: Duration = Duration::from_secs(15);

/// Waits for the memory of a request's entries. The wait is short, because the frame keeps memory that producers need.
pub(super) async fn reserve(budget: &Arc<Budget>, caller: Caller, bytes: usize) -> Result<Share, String> {
    timeout(STARVATION_MAX, budget.reserve(caller.in_lane(Lane::Slow), bytes)).await.map_err(|_elapsed| {
        budget.usage.count_refusal();
        format!("a wide request waited for {bytes} bytes of memory for {STARVATION_MAX:?}; raise the memory limit")
    })
}

/// Abandons a request that has the overdraft of a budget, if it waits for long while others wait for that budget.
pub(super) fn unless_contended(answer: MaybeReady<Answer>, budget: &Arc<Budget>) -> MaybeReady<Answer> {
    let MaybeReady::Later(mut answer) = answer else { return answer };
    let budget = Arc::clone(budget);
    MaybeReady::Later(Box::pin(async move {
        loop {
            tokio::select! {
                biased;
                answer = &mut answer => return answer,
                () = sleep(OVERDRAFT_MAX) => {}
            }
            if 0 < budget.waiting() {
                budget.usage.count_refusal();
                let reason = "a wide request kept memory that others wait for; raise the memory limit";
                return Answer::Close(Close::TooLarge(reason.to_owned()));
            }
        }
    }))
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::pin::pin;

    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_gives_up_if_its_memory_stays_taken() {
        let (budget, start) = (Budget::new(1 << 20), Instant::now());
        let first = reserve(&budget, Caller::default(), 5 << 20).await.unwrap();
        assert!(first.is_overdraft() && reserve(&budget, Caller::default(), 5 << 20).await.is_err());
        assert_eq!((start.elapsed(), budget.waiting(), budget.usage.refusals()), (STARVATION_MAX, 0, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiting_request_keeps_the_overdraft_only_while_no_other_needs_it() {
        let budget = Budget::new(1 << 20);
        let share = reserve(&budget, Caller::default(), 5 << 20).await.unwrap();
        let mut answer = pin!(unless_contended(MaybeReady::Later(Box::pin(pending())), &budget).get());
        assert!(timeout(Duration::from_secs(100), &mut answer).await.is_err());
        let first = async {
            assert!(matches!(answer.await, Answer::Close(_)));
            drop(share);
        };
        assert!(tokio::join!(first, reserve(&budget, Caller::default(), 5 << 20)).1.is_ok());
    }
}
