//! Keeps a storm of TLS handshakes from delaying established connections, heartbeats and replication.
//!
//! A handshake computes for a millisecond or more. Thousands of them in the runtime's queues would hold every other task
//! up for seconds, so they queue here instead. Only the answer to the client's hello, with its signature, needs a turn. So
//! a handshake never holds one while it waits for its peer, and one that was signed is not lost in the queue.

use std::future::poll_fn;
use std::pin::pin;

use tokio::sync::Semaphore;

use crate::threads::step_back;

/// The turns of the handshakes on one listener. A storm there does not keep nodes from connecting to another.
#[derive(Debug)]
pub(crate) struct Turns(Semaphore);

impl Turns {
    /// Allows handshakes to use half of this many processors.
    pub(crate) fn new(processors: usize) -> Turns {
        Turns(Semaphore::new(processors.div_ceil(2)))
    }

    /// Runs a handshake whose hello has arrived, and takes a turn for its first step.
    pub(crate) async fn run<T>(&self, handshake: impl Future<Output = T>) -> T {
        let mut turn = Some(self.0.acquire().await);
        // The other handshakes that are ready then find the turn taken.
        step_back().await;
        let mut handshake = pin!(handshake);
        poll_fn(|task| {
            let _turn = turn.take();
            handshake.as_mut().poll(task)
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn a_heartbeat_overtakes_a_storm_and_silent_peers_hold_no_turn() {
        let (turns, computed) = (Arc::new(Turns::new(1)), Arc::new(AtomicUsize::new(0)));
        let mut storm = tokio::task::JoinSet::new();
        for _ in 0..5000 {
            let (turns, computed) = (Arc::clone(&turns), Arc::clone(&computed));
            let silent = async move {
                computed.fetch_add(1, Ordering::Relaxed);
                std::future::pending::<()>().await;
            };
            storm.spawn(async move { turns.run(silent).await });
        }
        let ahead = tokio::spawn(async move { computed.load(Ordering::Relaxed) }).await.unwrap();
        assert!(ahead < 10, "{ahead} handshakes ran before the heartbeat");
        turns.run(tokio::task::yield_now()).await;
    }
}
