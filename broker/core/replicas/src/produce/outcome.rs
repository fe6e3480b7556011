//! Waits for the outcomes of a request's batches.
//!
//! Nearly all batches are appended at once and wait only for their commit. They share one timer and one inbox, because a
//! producer with keys sends a batch for every record or two.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_vocabulary::Instant;
use ottla_waiting::{BoxFuture, Inbox, all, before};
use ottla_wire::ErrorCode;

use crate::admission::NotWritten;
use crate::partition::{CommitWatch, Written};
use crate::replicas::Replicas;

type Outcome = Result<Written, NotWritten>;

/// The state of a batch when [`Replicas::produce`] returns.
pub struct Produced {
    /// True if the batch is already in the log. False if it was rejected, or if it is appended later.
    pub is_appended: bool,
    /// Set if the wait for the outcome appends the batch. It becomes true before the wait for the commit.
    pub(super) is_appended_later: Option<Arc<AtomicBool>>,
    pub(super) stage: Stage,
}

/// The remaining work before a batch is acknowledged.
pub(super) enum Stage {
    Decided(Outcome),
    Uncommitted(Uncommitted),
    Other(BoxFuture<Outcome>),
}

/// A batch that lacks only its commit.
pub(super) struct Uncommitted {
    pub(super) replicas: Arc<Replicas>,
    pub(super) watch: CommitWatch,
    pub(super) arrived: Instant,
    pub(super) deadline: Instant,
}

impl Produced {
    /// Wraps an outcome that is known at once.
    pub(crate) fn now(outcome: Outcome) -> Produced {
        Produced { is_appended: outcome.is_ok(), is_appended_later: None, stage: Stage::Decided(outcome) }
    }

    /// Wraps the outcome of a batch that is not appended yet.
    pub(crate) fn later(outcome: impl Future<Output = Outcome> + Send + 'static) -> Produced {
        Produced { is_appended: false, is_appended_later: None, stage: Stage::Other(Box::pin(outcome)) }
    }

    /// Returns whether the outcome is known.
    pub fn is_decided(&self) -> bool {
        matches!(self.stage, Stage::Decided(_))
    }

    /// Returns a test of whether all batches are in their logs. Its result changes only while their outcomes are polled.
    pub fn watch_appends(batches: &[Produced]) -> impl Fn() -> bool + Send + Sync + use<> {
        let missing = batches.iter().filter(|batch| !batch.is_appended);
        let flags = Vec::from_iter(missing.map(|batch| batch.is_appended_later.clone().unwrap_or_default()));
        move || flags.iter().all(|flag| flag.load(Ordering::Relaxed))
    }

    /// Returns the outcome without waiting.
    ///
    /// # Errors
    /// If the batch was refused, and REQUEST_TIMED_OUT if it is not [decided](Produced::is_decided).
    pub fn conclude(self) -> Outcome {
        match self.stage {
            Stage::Decided(outcome) => outcome,
            Stage::Uncommitted(_) | Stage::Other(_) => Err(ErrorCode::RequestTimedOut.into()),
        }
    }

    /// Waits until the batch can be acknowledged.
    ///
    /// # Errors
    /// If the batch was refused, or its time is up.
    pub async fn outcome(mut self) -> Outcome {
        if let Stage::Other(outcome) = &mut self.stage {
            return outcome.await;
        }
        wait_for_commits(std::slice::from_mut(&mut self)).await;
        self.conclude()
    }

    /// Waits for the outcomes of the batches of one request.
    pub async fn outcomes(mut batches: Vec<Produced>) -> Vec<Outcome> {
        if batches.iter().any(|batch| matches!(batch.stage, Stage::Other(_))) {
            let each: Vec<_> = batches.into_iter().map(|batch| Box::pin(batch.outcome()) as BoxFuture<_>).collect();
            return all(each).await;
        }
        wait_for_commits(&mut batches).await;
        batches.into_iter().map(Produced::conclude).collect()
    }

    fn uncommitted(&self) -> Option<&Uncommitted> {
        match &self.stage {
            Stage::Uncommitted(batch) => Some(batch),
            Stage::Decided(_) | Stage::Other(_) => None,
        }
    }
}

/// Decides the uncommitted batches, until their common deadline.
async fn wait_for_commits(batches: &mut [Produced]) {
    let first = batches.iter().find_map(Produced::uncommitted);
    let Some((replicas, deadline)) = first.map(|batch| (Arc::clone(&batch.replicas), batch.deadline)) else { return };
    let runtime = replicas.env.disks.runtime();
    let inbox = Arc::new(Inbox::default());
    let mut timer = runtime.sleep_until(deadline);
    let mut left = batches.iter().filter_map(Produced::uncommitted).count();
    let mut changed: Vec<u32> = (0..batches.len() as u32).collect();
    loop {
        let now = runtime.now().instant;
        for key in changed {
            let stage = &mut batches[key as usize].stage;
            let Stage::Uncommitted(batch) = &mut *stage else { continue };
            let Some(result) = batch.watch.check(&inbox, key) else { continue };
            replicas.moves.produces.record(now.since(batch.arrived));
            let written = batch.watch.appended.written;
            *stage = Stage::Decided(result.map(|()| written).map_err(NotWritten::from));
            left -= 1;
        }
        if left == 0 {
            return;
        }
        if before(&mut timer, inbox.changed()).await.is_none() {
            break;
        }
        changed = inbox.take();
    }
    for batch in batches.iter().filter_map(Produced::uncommitted) {
        replicas.moves.produces.record(deadline.since(batch.arrived));
    }
}
