//! Consumes as a member of a group. The members share the partitions of their topics, and the group stores their
//! offsets.
//!
//! A member uses one of [two protocols](GroupProtocol), and can share its group with other client libraries. A
//! background task sends heartbeats, so the caller may process records slowly.
//!
//! Records returned by [`GroupConsumer::next`] count as handled at the next call of any method. Their offsets are
//! committed every few seconds, before partitions move to another member, when the member leaves, and on
//! [`GroupConsumer::commit`]. Delivery is therefore at least once. A caller that stops calling keeps its partitions
//! until the next rebalance.
//!
//! To handle each record exactly once, turn [`GroupSettings::auto_commit`] off and give [`GroupConsumer::membership`] and
//! [`GroupConsumer::positions`] to [`crate::TransactionalProducer::send_offsets`]. After an abort, call [`GroupConsumer::rewind`].
//!
//! Deliberately not here: static members.

pub mod classic;
mod coordinator;
mod member;
pub(crate) mod offsets;
pub(crate) mod range;
mod subscription;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_vocabulary::Offset;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::admin::members::PartitionName;
use crate::consumer::memory::Memory;
use crate::consumer::{Consumer, ConsumerSettings, MemoryPool, Offsets};
use crate::error::ClientError;
use crate::record::Record;
use crate::task;
use coordinator::Coordinator;
use member::{Command, Member, Role};
use subscription::Selection;
pub use subscription::{Subscription, TopicSelector};

/// The settings of a [`GroupConsumer`].
#[derive(Clone, Debug)]
pub struct GroupSettings {
    /// The settings for reading records.
    pub consumer: ConsumerSettings,
    /// The group protocol.
    pub protocol: GroupProtocol,
    /// The session timeout in a classic group, after which a silent member loses its partitions.
    pub session: Duration,
    /// The heartbeat interval in a classic group. A member learns of a rebalance at its next heartbeat.
    pub heartbeat: Duration,
    /// How long a rebalance waits for a member that still handles records. A member that takes longer loses its partitions, and
    /// others read its uncommitted records again.
    pub rebalance_max: Duration,
    /// The interval at which [`GroupConsumer::next`] commits. Records handled since the last commit are redelivered
    /// after a crash.
    pub commit_interval: Duration,
    /// Commits the offsets of handled records automatically. If false, [`GroupConsumer::next`] announces each rebalance with
    /// [`ClientError::Rebalancing`], and afterwards reads from the committed offsets.
    pub auto_commit: bool,
}

/// How the members of a group get their partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupProtocol {
    /// All members join again for each rebalance, and one of them assigns the partitions with the assignor `range`.
    Classic,
    /// The coordinator assigns the partitions and sets the timeouts (KIP-848).
    Consumer,
}

/// The identity with which offsets are committed. The coordinator rejects it once the member has lost its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The group's id.
    pub group: String,
    /// The member's id.
    pub member_id: String,
    /// The generation of a classic group, or the member epoch.
    pub generation: i32,
}

impl Membership {
    /// Returns the identity of a client that keeps offsets in a group without being a member.
    pub fn outside(group: &str) -> Membership {
        Membership { group: group.to_owned(), member_id: String::new(), generation: -1 }
    }
}

impl Default for GroupSettings {
    /// Returns Kafka's defaults.
    fn default() -> GroupSettings {
        GroupSettings {
            consumer: ConsumerSettings::default(),
            protocol: GroupProtocol::Classic,
            auto_commit: true,
            session: Duration::from_secs(45),
            heartbeat: Duration::from_secs(3),
            rebalance_max: Duration::from_secs(300),
            commit_interval: Duration::from_secs(5),
        }
    }
}

/// A member of a consumer group. If it is dropped without [`GroupConsumer::leave`], nothing is committed, and its
/// partitions are reassigned when its session expires.
#[derive(Debug)]
pub struct GroupConsumer {
    bootstrap: Vec<String>,
    settings: ConsumerSettings,
    memory: Memory,
    /// Reads the assigned partitions.
    consumer: Option<Consumer>,
    /// The first unhandled record of the last batch, as set by `stop_before`.
    unhandled: Option<(PartitionName, Offset)>,
    commit_interval: Duration,
    auto_commit: bool,
    membership: watch::Receiver<Membership>,
    /// When the next automatic commit is due, if there are handled records.
    commit_due: Option<Instant>,
    must_release: bool,
    role: watch::Receiver<Role>,
    failures: mpsc::Receiver<ClientError>,
    commands: mpsc::Sender<Command>,
    /// The member's task, which ends when this is dropped.
    _member: JoinSet<()>,
}

impl GroupConsumer {
    /// Starts joining a group to read these topics. Errors are reported by [`GroupConsumer::next`].
    pub fn join(bootstrap: &[String], settings: GroupSettings, group: &str, topics: &[&str]) -> GroupConsumer {
        let topics = Subscription::Topics(topics.iter().map(|topic| (*topic).to_owned()).collect());
        GroupConsumer::subscribe(bootstrap, settings, group, topics)
    }

    /// Like [`GroupConsumer::join`], with any subscription.
    pub fn subscribe(
        bootstrap: &[String],
        settings: GroupSettings,
        group: &str,
        topics: Subscription,
    ) -> GroupConsumer {
        GroupConsumer::start(bootstrap, settings, group, Selection::Given(topics))
    }

    /// Like [`GroupConsumer::join`], with the topics that a selector chooses.
    pub fn select(
        bootstrap: &[String],
        settings: GroupSettings,
        group: &str,
        selector: Arc<dyn TopicSelector>,
    ) -> GroupConsumer {
        GroupConsumer::start(bootstrap, settings, group, Selection::By(selector))
    }

    /// Makes the member read within a pool of memory, from its next assignment on.
    #[must_use]
    pub fn in_pool(self, pool: Arc<dyn MemoryPool>) -> GroupConsumer {
        GroupConsumer { memory: Memory(Some(pool)), ..self }
    }

    fn start(bootstrap: &[String], settings: GroupSettings, group: &str, topics: Selection) -> GroupConsumer {
        let (role, role_seen) = watch::channel(Role::Joining);
        // With a capacity of one, a sender waits until the previous message has been received.
        let (failures, failures_seen) = mpsc::channel(1);
        let (commands, commands_seen) = mpsc::channel(1);
        let coordinator = Coordinator::new(bootstrap, settings.clone(), group);
        let (consuming, commit_interval) = (settings.consumer.clone(), settings.commit_interval);
        let (auto_commit, membership) = (settings.auto_commit, coordinator.membership.subscribe());
        let mut member = JoinSet::new();
        member.spawn(Member::new(coordinator, settings, topics, role, failures).run(commands_seen));
        GroupConsumer {
            bootstrap: bootstrap.to_vec(),
            settings: consuming,
            memory: Memory::default(),
            consumer: None,
            unhandled: None,
            commit_interval,
            auto_commit,
            membership,
            commit_due: None,
            must_release: false,
            role: role_seen,
            failures: failures_seen,
            commands,
            _member: member,
        }
    }

    /// Waits for the next records of the assigned partitions, like [`Consumer::next`].
    ///
    /// This method is cancel-safe.
    ///
    /// # Errors
    /// [`ClientError::Partition`] if a partition cannot be read, or the reason why the group cannot be joined. The next
    /// call retries.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        self.unhandled = None;
        loop {
            if self.must_release {
                self.release().await;
            }
            tokio::select! {
                // Assignment changes take priority over records.
                biased;
                changed = self.role.changed() => {
                    changed.map_err(|_| task::cancelled("read records"))?;
                    self.take_role();
                    if self.must_release && !self.auto_commit && self.consumer.is_some() {
                        return Err(ClientError::Rebalancing);
                    }
                }
                Some(error) = self.failures.recv() => return Err(error),
                () = sleep_until(self.commit_due) => {
                    // If another command is queued, postpone this commit.
                    let is_noted = self.commands.try_send(Command::Note(self.positions())).is_ok();
                    self.commit_due = if is_noted { None } else { Some(Instant::now() + self.commit_interval) };
                }
                records = read(&mut self.consumer) => {
                    if self.auto_commit {
                        self.commit_due.get_or_insert_with(|| Instant::now() + self.commit_interval);
                    }
                    return records;
                }
            }
        }
    }

    /// Gives up the partitions if the group [is rebalancing](GroupConsumer::is_rebalancing), as [`GroupConsumer::next`] would.
    ///
    /// This method is cancel-safe.
    pub async fn release(&mut self) {
        if !self.must_release && !self.is_rebalancing() {
            return;
        }
        let Ok(permit) = self.commands.reserve().await else { return };
        // The role changes again only after the command.
        self.role.mark_unchanged();
        permit.send(Command::Release(if self.auto_commit { self.positions() } else { Offsets::new() }));
        (self.commit_due, self.consumer, self.must_release) = (None, None, false);
    }

    fn take_role(&mut self) {
        match &*self.role.borrow_and_update() {
            Role::Joining => {}
            Role::Reading(starts) => {
                let (memory, topic_ids) = (self.memory.clone(), BTreeMap::new());
                self.consumer =
                    Some(Consumer::start_with(&self.bootstrap, &self.settings, starts.clone(), memory, topic_ids));
            }
            Role::Releasing => self.must_release = true,
        }
    }

    /// Excludes this record of the last batch, and those after it, from what [`GroupConsumer::commit`] and
    /// [`GroupConsumer::leave`] commit. For a caller that stops within a batch; [`GroupConsumer::next`] continues after the
    /// batch, and the whole batch then counts as handled.
    pub fn stop_before(&mut self, record: &Record) {
        self.unhandled = Some(((record.topic.to_string(), record.partition), record.offset));
    }

    /// Returns the offset up to which records count as handled, for each assigned partition whose position is known.
    pub fn positions(&self) -> Offsets {
        let positions = self.consumer.iter().flat_map(Consumer::positions);
        // A negative position means that the group has no committed offset.
        let known = positions.filter(|(_, offset)| 0 <= offset.0);
        let mut positions: Offsets = known.map(|(name, offset)| (name.clone(), *offset)).collect();
        if let Some((name, offset)) = &self.unhandled {
            positions.entry(name.clone()).and_modify(|position| *position = *offset);
        }
        positions
    }

    /// Returns whether the assigned partitions have been read up to these offsets, or `None` if no partition is assigned.
    /// [`GroupConsumer::stop_before`] does not affect the result.
    pub fn has_reached(&self, ends: &Offsets) -> Option<bool> {
        self.consumer.as_ref()?.has_reached_own(ends)
    }

    /// Returns the assigned partitions, as of the last call of [`GroupConsumer::next`].
    pub fn assignment(&self) -> BTreeSet<PartitionName> {
        self.consumer.as_ref().map(|consumer| consumer.assignment().into_keys().collect()).unwrap_or_default()
    }

    /// Returns whether the group waits for this member to call [`GroupConsumer::next`] and release its partitions.
    pub fn is_rebalancing(&self) -> bool {
        self.consumer.is_some() && *self.role.borrow() == Role::Releasing
    }

    /// Continues at these offsets until the next rebalance, like [`Consumer::seek`].
    pub fn seek(&mut self, offsets: &Offsets) {
        self.unhandled.take_if(|(name, _)| offsets.contains_key(name));
        if let Some(consumer) = &mut self.consumer {
            consumer.seek(offsets);
        }
    }

    /// Continues at offsets that were read before, like [`Consumer::refetch`].
    pub fn refetch(&mut self, offsets: &Offsets) {
        self.unhandled.take_if(|(name, _)| offsets.contains_key(name));
        if let Some(consumer) = &mut self.consumer {
            consumer.refetch(offsets);
        }
    }

    /// Returns the identity with which this member commits now.
    pub fn membership(&self) -> Membership {
        self.membership.borrow().clone()
    }

    /// Reads the partitions again from their committed offsets, as after an aborted transaction. In a classic group this may
    /// cause a rebalance.
    pub async fn rewind(&mut self) {
        let Ok(permit) = self.commands.reserve().await else { return };
        if self.consumer.take().is_some() {
            permit.send(Command::Rewind);
        }
    }

    /// Commits the offsets of all records that were returned so far, up to [`GroupConsumer::stop_before`].
    ///
    /// # Errors
    /// If the coordinator does not respond, or the partitions were reassigned because this member was too slow.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        self.commit_offsets(self.positions()).await
    }

    /// Commits these offsets, whatever the positions are.
    ///
    /// # Errors
    /// See [`GroupConsumer::commit`].
    pub async fn commit_offsets(&mut self, offsets: Offsets) -> Result<(), ClientError> {
        if offsets.is_empty() {
            return Ok(());
        }
        let (answer, answered) = oneshot::channel();
        self.send_command(Command::Commit(offsets, answer), answered).await
    }

    /// Commits if [`GroupSettings::auto_commit`] is on, and leaves the group, so that its partitions are reassigned
    /// immediately.
    ///
    /// # Errors
    /// If either step fails. A member that could not leave is removed when its session expires.
    pub async fn leave(mut self) -> Result<(), ClientError> {
        let committed = if self.auto_commit { self.commit().await } else { Ok(()) };
        let (answer, answered) = oneshot::channel();
        let left = self.send_command(Command::Leave(answer), answered).await;
        committed.and(left)
    }

    async fn send_command(
        &mut self,
        command: Command,
        answered: oneshot::Receiver<Result<(), ClientError>>,
    ) -> Result<(), ClientError> {
        self.commands.send(command).await.map_err(|_| task::cancelled("reach the group"))?;
        answered.await.map_err(|_| task::cancelled("reach the group"))?
    }
}

/// Sleeps until `time`, or forever if it is `None`.
async fn sleep_until(time: Option<Instant>) {
    match time {
        Some(time) => tokio::time::sleep_until(time).await,
        None => std::future::pending().await,
    }
}

/// Waits for records, or forever if there is no consumer.
async fn read(consumer: &mut Option<Consumer>) -> Result<Vec<Record>, ClientError> {
    match consumer {
        Some(consumer) => consumer.next().await,
        None => std::future::pending().await,
    }
}
