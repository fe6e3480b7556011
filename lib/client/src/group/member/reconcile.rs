//! A member's task under the consumer protocol (KIP-848). Heartbeats report the owned partitions and return the
//! assigned ones.
//!
//! When the assignment changes, the `GroupConsumer` releases its partitions, their offsets are committed, and reading
//! restarts with the new set. Other members wait only for the partitions that they take over.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_wire::ErrorCode;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::{Command, Member, Next};
use crate::backoff::Backoff;
use crate::error::ClientError;
use crate::group::coordinator::Assignment;
use crate::metadata::Missing;

/// A member's current and target assignments.
#[derive(Debug, Default)]
struct Reconciliation {
    /// The partitions that the coordinator has assigned; `None` before the member has joined.
    target: Option<Assignment>,
    /// The partitions reported as owned, which the coordinator withholds from other members.
    owned: Assignment,
    /// Whether the `GroupConsumer` was given `owned` and has not released it.
    is_reading: bool,
}

impl Member {
    /// Runs until the member leaves or the task is aborted.
    pub(super) async fn reconcile(mut self, mut commands: mpsc::Receiver<Command>) {
        let mut state = Reconciliation::default();
        let mut backoff = Backoff::new();
        let mut due = Instant::now();
        let mut failing_since = None;
        loop {
            // A member that has lost its partitions joins again only after they are released.
            let may_heartbeat = state.target.is_some() || !state.is_reading;
            tokio::select! {
                Some(command) = commands.recv() => match self.execute(command).await {
                    Next::GoOn => {}
                    Next::Join => {
                        state.is_reading = false;
                        state.owned.retain(|one| state.target.as_ref().is_some_and(|target| target.contains(one)));
                        due = Instant::now();
                    }
                    Next::End => return,
                },
                () = tokio::time::sleep_until(due), if may_heartbeat => {
                    let pause = match self.step(&mut state).await {
                        Ok(pause) => {
                            failing_since = None;
                            pause
                        }
                        Err(error) => {
                            self.on_failure(&mut state, error, &mut failing_since);
                            backoff.next()
                        }
                    };
                    due = Instant::now() + pause;
                }
            }
        }
    }

    /// Sends a heartbeat and moves towards the assignment. Returns the time until the next heartbeat.
    async fn step(&mut self, state: &mut Reconciliation) -> Result<Duration, ClientError> {
        self.resolve_subscription().await?;
        let (assigned, interval) = self.coordinator.send_consumer_heartbeat(&self.topics, &state.owned).await?;
        state.target = assigned.or(state.target.take());
        let Some(target) = &state.target else { return Ok(interval) };
        if state.is_reading {
            if state.owned != *target {
                self.request_release();
            }
            return Ok(interval);
        }
        let partitions = self.names(target).await?;
        let committed = self.coordinator.committed(&partitions).await?;
        self.begin_reading(partitions, &committed);
        let has_changed = state.owned != *target;
        (state.owned, state.is_reading) = (target.clone(), true);
        // Acknowledge a change immediately.
        Ok(if has_changed { Duration::ZERO } else { interval })
    }

    /// Replaces the topic ids of an assignment with names.
    async fn names(&mut self, assignment: &Assignment) -> Result<BTreeSet<(String, i32)>, ClientError> {
        let leaders = &mut self.coordinator.leaders;
        if assignment.iter().any(|(id, _)| leaders.topic_name(*id).is_none()) {
            let topics: Vec<&str> = self.topics.iter().map(String::as_str).collect();
            leaders.refresh(&topics, Missing::StaysMissing).await?;
        }
        let named = assignment.iter().map(|(id, partition)| match leaders.topic_name(*id) {
            Some(name) => Ok((name.to_owned(), *partition)),
            None => {
                let message = format!("the assigned topic {id} is not known yet");
                Err(ClientError::Refused { request: "Metadata", code: ErrorCode::UnknownTopicId, message })
            }
        });
        named.collect()
    }

    /// Gives up the partitions unless the error is transient. Reports it if it is permanent or has lasted for `retry_timeout`.
    fn on_failure(&mut self, state: &mut Reconciliation, error: ClientError, failing_since: &mut Option<Instant>) {
        self.coordinator.learn(&error);
        tracing::debug!(%error, "heartbeat");
        let is_fenced = matches!(error.code(), Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId));
        if !error.is_retriable() {
            self.coordinator.reset_epoch();
            state.target = None;
            state.owned.clear();
            self.request_release();
        }
        let has_lasted =
            self.settings.consumer.retry_timeout <= failing_since.get_or_insert_with(Instant::now).elapsed();
        if !is_fenced && (!error.is_retriable() || has_lasted) {
            *failing_since = None;
            // Dropped if the caller has not received the previous error yet.
            let _ = self.failures.try_send(error);
        }
    }
}
