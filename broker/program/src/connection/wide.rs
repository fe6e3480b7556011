//! Chooses the budget of a wide request, and limits how long it waits for memory and how long it makes others wait.
//!
//! Both limits close the connection, because a client retries after that, and the shortage may be over by then.

use std::sync::Arc;
use std::time::Duration;

use ottla_api::{Answer, Close, Purpose};
use ottla_waiting::MaybeReady;
use tokio::time::{sleep, timeout};

use crate::frames::STARVATION_MAX;
use crate::memory::{Caller, Lane, Share, TransientBudget};

/// How long a waiting request may keep the overdraft while others wait for memory. They give up after twice this time.
const OVERDRAFT_MAX: Duration = Duration::from_secs(15);

/// Returns whether a request takes the nodes' budget. On a listener for clients, only a node's replication does.
pub(super) fn is_from_node(purpose: Purpose, is_for_clients: bool, claims_node: bool) -> bool {
    if is_for_clients { claims_node && purpose == Purpose::Replication } else { purpose != Purpose::Forwarding }
}

/// Waits for the memory of a request's entries. The wait is short, because the frame keeps memory that producers need.
pub(super) async fn reserve(
    budget: &Arc<TransientBudget>,
    caller: Caller,
    purpose: Purpose,
    bytes: usize,
) -> Result<Share, String> {
    // A commit must not queue behind all long polls of its user.
    let lane = if matches!(purpose, Purpose::Consumption | Purpose::Replication) { Lane::Slow } else { Lane::Prompt };
    timeout(STARVATION_MAX, budget.reserve(caller.in_lane(lane), bytes)).await.map_err(|_elapsed| {
        budget.usage.count_refusal();
        format!("a wide request waited for {bytes} bytes of memory for {STARVATION_MAX:?}; raise the memory limit")
    })
}

/// Abandons a request that has the overdraft of a budget, if it waits for long while others wait for that budget.
pub(super) fn unless_contended(answer: MaybeReady<Answer>, budget: &Arc<TransientBudget>) -> MaybeReady<Answer> {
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

    #[test]
    fn only_the_own_requests_of_nodes_take_their_budget() {
        // On a listener between nodes, from a node on a listener for clients, and from a client.
        for (purpose, expected) in [
            (Purpose::Replication, [true, true, false]),
            (Purpose::Consumption, [true, false, false]),
            (Purpose::Other, [true, false, false]),
            (Purpose::Forwarding, [false, false, false]),
        ] {
            let senders = [(false, false), (true, true), (true, false)];
            let found = senders.map(|(is_for_clients, claims_node)| is_from_node(purpose, is_for_clients, claims_node));
            assert_eq!(found, expected, "{purpose:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_passes_the_waiting_polls_of_its_user() {
        let (budget, moment) = (TransientBudget::new(5 << 20), Duration::from_millis(1));
        let poll = || reserve(&budget, Caller::default(), Purpose::Consumption, 3 << 20);
        let (_first, second) = (poll().await.unwrap(), poll().await.unwrap());
        let mut third = pin!(poll());
        let mut commit = pin!(reserve(&budget, Caller::default(), Purpose::Other, 3 << 19));
        assert!(timeout(moment, &mut third).await.is_err() && timeout(moment, &mut commit).await.is_err());
        drop(second);
        assert!(matches!(timeout(moment, commit).await, Ok(Ok(_))));
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_gives_up_if_its_memory_stays_taken() {
        let (budget, start) = (TransientBudget::new(1 << 20), Instant::now());
        let first = reserve(&budget, Caller::default(), Purpose::Other, 5 << 20).await.unwrap();
        assert!(first.is_overdraft() && reserve(&budget, Caller::default(), Purpose::Other, 5 << 20).await.is_err());
        assert_eq!((start.elapsed(), budget.waiting(), budget.usage.refusals()), (STARVATION_MAX, 0, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiting_request_keeps_the_overdraft_only_while_no_other_needs_it() {
        let budget = TransientBudget::new(1 << 20);
        let share = reserve(&budget, Caller::default(), Purpose::Other, 5 << 20).await.unwrap();
        let mut answer = pin!(unless_contended(MaybeReady::Later(Box::pin(pending())), &budget).get());
        assert!(timeout(Duration::from_secs(100), &mut answer).await.is_err());
        let first = async {
            assert!(matches!(answer.await, Answer::Close(_)));
            drop(share);
        };
        assert!(tokio::join!(first, reserve(&budget, Caller::default(), Purpose::Other, 5 << 20)).1.is_ok());
    }
}
