//! A member's background task. It joins the group, sends heartbeats while the caller handles records, and in a classic
//! group rejoins for each rebalance. The consumer protocol is in `reconcile`.
//!
//! The task signals the `GroupConsumer` through [`Role`] and receives [`Command`]s from it. Before a rebalance, the
//! `GroupConsumer` stops reading and reports its positions, which are committed.

mod reconcile;

use std::collections::{BTreeMap, BTreeSet};

use ottla_wire::ErrorCode;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior};

use super::coordinator::{Coordinator, is_refused};
use super::{GroupProtocol, GroupSettings, Selection, range};
use crate::admin::members::PartitionName;
use crate::backoff::Backoff;
use crate::consumer::{Offsets, Start};
use crate::error::ClientError;
use crate::metadata::Missing;

/// The number of heartbeats after which the group leader checks for changed partition counts. That is 30 seconds by
/// default. The Java client's five minutes are too long for someone waiting for a new topic.
const HEARTBEATS_PER_REFRESH: u32 = 10;

/// The state of a member, which the `GroupConsumer` follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// It has no partitions yet.
    Joining,
    /// It reads these partitions.
    Reading(BTreeMap<PartitionName, Start>),
    /// It must give up its partitions with [`Command::Release`].
    Releasing,
}

/// A request from the `GroupConsumer` to the task.
#[derive(Debug)]
pub(super) enum Command {
    /// Commit these offsets and report the result.
    Commit(Offsets, oneshot::Sender<Result<(), ClientError>>),
    /// Commit these offsets without retries. A later commit makes up for a failure.
    Note(Offsets),
    /// The partitions are no longer read; these are their final offsets.
    Release(Offsets),
    /// Read the partitions again from their committed offsets.
    Rewind,
    /// Leave the group, report the result, and stop.
    Leave(oneshot::Sender<Result<(), ClientError>>),
}

/// The next step after a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    GoOn,
    Join,
    End,
}

/// The state of the task.
#[derive(Debug)]
pub(super) struct Member {
    coordinator: Coordinator,
    settings: GroupSettings,
    subscription: Selection,
    /// The topics of the subscription, and when they were determined.
    topics: BTreeSet<String>,
    resolved: Option<Instant>,
    role: watch::Sender<Role>,
    failures: mpsc::Sender<ClientError>,
    /// The partition count of each topic at the last assignment, if this member leads the group.
    assigned: Option<BTreeMap<String, usize>>,
}

impl Member {
    pub(super) fn new(
        coordinator: Coordinator,
        settings: GroupSettings,
        subscription: Selection,
        role: watch::Sender<Role>,
        failures: mpsc::Sender<ClientError>,
    ) -> Member {
        let (topics, resolved) = (BTreeSet::new(), None);
        Member { coordinator, settings, subscription, topics, resolved, role, failures, assigned: None }
    }

    /// Runs until the member leaves or the task is aborted.
    pub(super) async fn run(mut self, mut commands: mpsc::Receiver<Command>) {
        if self.settings.protocol == GroupProtocol::Consumer {
            return self.reconcile(commands).await;
        }
        let mut next = Next::Join;
        while next != Next::End {
            // Joining may take as long as the slowest member. A command interrupts it, after which it restarts.
            next = tokio::select! {
                () = self.join_persistently() => self.stay(&mut commands).await,
                Some(command) = commands.recv() => match self.execute(command).await {
                    Next::End => Next::End,
                    Next::GoOn | Next::Join => Next::Join,
                },
            };
        }
    }

    /// Joins the group, retrying on failure. Reports an error if it is permanent or has lasted for `retry_timeout`.
    async fn join_persistently(&mut self) {
        let mut since = Instant::now();
        let mut backoff = Backoff::new();
        while let Err(error) = self.join().await {
            self.coordinator.learn(&error);
            if !may_join_again(&error)
                && (!error.is_retriable() || self.settings.consumer.retry_timeout <= since.elapsed())
            {
                // This fails only if the `GroupConsumer` is gone, and then the task is about to be aborted.
                let _ = self.failures.send(error).await;
                since = Instant::now();
            } else {
                tracing::debug!(%error, "joining again");
            }
            backoff.wait().await;
        }
    }

    async fn join(&mut self) -> Result<(), ClientError> {
        self.resolve_subscription().await?;
        let mut joined = self.coordinator.join(&self.topics).await;
        if is_refused(&joined, ErrorCode::MemberIdRequired) {
            joined = self.coordinator.join(&self.topics).await;
        }
        self.assigned = None;
        let mut assignments = BTreeMap::new();
        if let Some(members) = joined? {
            let topics: BTreeSet<String> = members.values().flatten().cloned().collect();
            let counts = self.partition_counts(topics).await?;
            for (topic, _) in counts.iter().filter(|(_, count)| **count == 0) {
                tracing::warn!(topic, "the group reads a topic that does not exist yet");
            }
            assignments = range::assign(&members, |topic| counts.get(topic).copied().unwrap_or(0));
            self.assigned = Some(counts);
        }
        let partitions = self.coordinator.sync(assignments).await?;
        let committed = self.committed(&partitions).await?;
        self.begin_reading(partitions, &committed);
        Ok(())
    }

    /// Determines the subscribed topics, if that is due. Returns whether they have changed.
    async fn resolve_subscription(&mut self) -> Result<bool, ClientError> {
        // A member without any topic is waiting for one.
        let heartbeats = if self.topics.is_empty() { 1 } else { HEARTBEATS_PER_REFRESH };
        if self.resolved.is_some_and(|time| time.elapsed() < self.settings.heartbeat * heartbeats) {
            return Ok(false);
        }
        let topics = self.subscription.resolve(&self.coordinator.leaders).await?;
        self.resolved = Some(Instant::now());
        Ok(std::mem::replace(&mut self.topics, topics) != self.topics)
    }

    /// Tells the `GroupConsumer` to read these partitions.
    fn begin_reading(&mut self, partitions: BTreeSet<PartitionName>, committed: &Offsets) {
        let starts = partitions.into_iter().map(|name| {
            let start = Start::resuming(committed.get(&name).copied(), self.settings.consumer.reset);
            (name, start)
        });
        self.role.send_replace(Role::Reading(starts.collect()));
    }

    /// Tells the `GroupConsumer` to release its partitions, if it reads any.
    fn request_release(&mut self) {
        self.role.send_if_modified(|role| {
            let is_reading = matches!(role, Role::Reading(_));
            if is_reading {
                *role = Role::Releasing;
            }
            is_reading
        });
    }

    /// Returns the committed offsets. Retries for a while, because rejoining would interrupt all other members.
    async fn committed(&mut self, partitions: &BTreeSet<PartitionName>) -> Result<Offsets, ClientError> {
        let deadline = Instant::now() + self.settings.consumer.connection.timeout;
        let mut backoff = Backoff::new();
        loop {
            match self.coordinator.committed(partitions).await {
                Err(error) if error.is_retriable() && Instant::now() < deadline => self.coordinator.learn(&error),
                done => return done,
            }
            backoff.wait().await;
        }
    }

    /// Sends heartbeats and carries out commands, until the partitions are released or the member leaves.
    async fn stay(&mut self, commands: &mut mpsc::Receiver<Command>) -> Next {
        let mut heartbeats = tokio::time::interval(self.settings.heartbeat);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut heartbeats_since_refresh = 0;
        loop {
            tokio::select! {
                Some(command) = commands.recv() => match self.execute(command).await {
                    Next::GoOn => {}
                    next => return next,
                },
                _ = heartbeats.tick() => {
                    let mut must_join = self.must_join_after_heartbeat().await;
                    must_join |= self.resolve_subscription().await.unwrap_or(false);
                    heartbeats_since_refresh += 1;
                    let awaits_topic = self.assigned.iter().flatten().any(|(_, count)| *count == 0);
                    if awaits_topic || HEARTBEATS_PER_REFRESH <= heartbeats_since_refresh {
                        must_join |= self.has_other_partitions().await;
                        heartbeats_since_refresh = 0;
                    }
                    if must_join {
                        self.request_release();
                    }
                }
            }
        }
    }

    async fn must_join_after_heartbeat(&mut self) -> bool {
        let Err(error) = self.coordinator.heartbeat().await else { return false };
        self.coordinator.learn(&error);
        tracing::debug!(%error, "heartbeat");
        // After a transient error, the next heartbeat shows whether this is still a member. After a permanent one the group will
        // reassign the partitions, so reading has to stop; the attempt to join then reports the error.
        may_join_again(&error) || !error.is_retriable()
    }

    /// Returns whether this member leads the group and a partition count has changed since the assignment.
    async fn has_other_partitions(&mut self) -> bool {
        let Some(assigned) = &self.assigned else { return false };
        let topics = assigned.keys().cloned().collect();
        let counts = self.partition_counts(topics).await;
        counts.is_ok_and(|counts| self.assigned.as_ref() != Some(&counts))
    }

    async fn partition_counts(&mut self, topics: BTreeSet<String>) -> Result<BTreeMap<String, usize>, ClientError> {
        let leaders = &mut self.coordinator.leaders;
        let names: Vec<&str> = topics.iter().map(String::as_str).collect();
        leaders.refresh(&names, Missing::StaysMissing).await?;
        topics.into_iter().map(|topic| leaders.partition_count(&topic).map(|count| (topic, count))).collect()
    }

    async fn execute(&mut self, command: Command) -> Next {
        // A reply is dropped if its receiver is gone.
        match command {
            Command::Commit(offsets, answer) => {
                let _ = answer.send(self.commit(&offsets).await);
                Next::GoOn
            }
            Command::Note(offsets) => {
                if let Err(error) = self.coordinator.commit(&offsets).await {
                    self.coordinator.learn(&error);
                    tracing::debug!(%error, "offsets are committed later");
                }
                Next::GoOn
            }
            Command::Release(offsets) => {
                if let Err(error) = self.commit(&offsets).await {
                    tracing::warn!(%error, "records will be read again: their offsets were not committed");
                }
                Next::Join
            }
            Command::Rewind => {
                self.request_release();
                Next::GoOn
            }
            Command::Leave(answer) => {
                let _ = answer.send(self.coordinator.leave().await);
                Next::End
            }
        }
    }

    /// Commits offsets. Retries for a while if the coordinator is moving.
    async fn commit(&mut self, offsets: &Offsets) -> Result<(), ClientError> {
        let deadline = Instant::now() + self.settings.consumer.connection.timeout;
        let mut backoff = Backoff::new();
        loop {
            match self.coordinator.commit(offsets).await {
                Err(error) if error.is_retriable() && Instant::now() < deadline => self.coordinator.learn(&error),
                done => return done,
            }
            backoff.wait().await;
        }
    }
}

/// Returns whether the error only means that the member must rejoin.
fn may_join_again(error: &ClientError) -> bool {
    use ErrorCode::{IllegalGeneration, RebalanceInProgress, UnknownMemberId};
    matches!(error, ClientError::Refused { code: IllegalGeneration | RebalanceInProgress | UnknownMemberId, .. })
}
