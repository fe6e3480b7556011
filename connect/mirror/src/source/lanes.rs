//! Recovers several partitions at a time, and hands each one back as soon as it is done.

use std::collections::VecDeque;
use std::sync::{Arc, LazyLock};

use futures::future::join_all;
use ottla_cgroup::budget;
use ottla_mirroring::progress::Progress;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc};

use super::recover::{Facts, Recoverer, Request};
use crate::opposite::Opposite;
use crate::report::Failure;
use crate::{Context, Endpoint, SettingError};

/// The number of partitions whose logs are compared at a time. Each comparison holds a tail in memory.
const LANES: usize = 4;
/// The memory of a long tail, and of the fetches that read it.
const TAIL_BYTES: usize = 8 << 20;

/// The comparisons of all tasks, which begin together after a worker was killed. With one turn, a silent broker would stall all.
static TAILS: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(budget::slots(20, TAIL_BYTES).max(2)));

/// The result for a partition, with its index in the task.
pub(super) type Recovered = (usize, Result<Progress, Failure>);

/// The recoverers of a task. Each connects when it is first needed.
pub(super) struct Lanes {
    lanes: Vec<Recoverer>,
    /// The channel holds at most one result for each partition.
    results: mpsc::UnboundedSender<Recovered>,
}

impl Lanes {
    pub(super) fn new(
        context: &Context,
        (source, target): (&Endpoint, &Endpoint),
        opposite: Option<&Arc<Opposite>>,
        results: mpsc::UnboundedSender<Recovered>,
    ) -> Result<Lanes, SettingError> {
        let lanes =
            (0..LANES).map(|_| Recoverer::new(context, source, target, opposite.cloned())).collect::<Result<_, _>>()?;
        Ok(Lanes { lanes, results })
    }

    /// Makes one attempt to recover each partition.
    pub(super) async fn recover(&mut self, mut requests: Vec<(usize, Request)>) {
        let facts = match Box::pin(self.lanes[0].gather(&requests)).await {
            Ok(facts) => facts,
            Err(failure) => {
                for (index, _) in requests {
                    // The task may have ended.
                    let _ = self.results.send((index, Err(failure.clone())));
                }
                return;
            }
        };
        // A partition without a tail needs no request, so it does not wait for the others.
        requests.sort_by_key(|(_, request)| facts.has_tail(request));
        let (queue, mut working) = (Mutex::new(VecDeque::from(requests)), Vec::new());
        for (number, lane) in self.lanes.iter_mut().enumerate() {
            working.push(Box::pin(work((lane, number == 0), &queue, &facts, &self.results)));
        }
        join_all(working).await;
    }
}

/// Recovers partitions from the queue until it is empty. Only the lane that has gathered the facts `knows_brokers`.
async fn work(
    (lane, mut knows_brokers): (&mut Recoverer, bool),
    queue: &Mutex<VecDeque<(usize, Request)>>,
    facts: &Facts,
    results: &mpsc::UnboundedSender<Recovered>,
) {
    loop {
        let Some((index, request)) = queue.lock().pop_front() else { return };
        let found = if knows_brokers { Ok(()) } else { lane.find_brokers().await };
        knows_brokers = found.is_ok();
        let _turn = if knows_brokers && facts.has_tail(&request) { TAILS.acquire().await.ok() } else { None };
        let result = match found {
            Ok(()) => Box::pin(lane.recover_one(&request, facts)).await,
            Err(failure) => Err(failure),
        };
        // The task may have ended.
        let _ = results.send((index, result));
    }
}
