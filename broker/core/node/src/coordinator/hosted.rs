//! One coordinator: a shard with the partition that makes its state last.
//!
//! It carries out what the shard asks for. A reply says up to where the log must be committed before it is true, and the
//! request that gets it waits for that.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_commit_log::{Files, NewBatch};
use ottla_groups::{Action, Record, Reply, Request, Settings, Shard};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::{Duration, LeaderEpoch, Now, Offset, TopicName};
use ottla_waiting::{Disks, Lock, Watched, Work, before};
use ottla_wire::ErrorCode;

use super::load::{LoadError, load};
use crate::due::Due;
use crate::partition::{Partition, Phase};
use crate::ranks;

/// When a partition that could not be read is read again. Clients look for another coordinator meanwhile.
const READ_AGAIN: Duration = Duration::from_secs(10);

/// How long a request waits for the groups to be read, before its client is told to come again. A client comes again
/// after 100 ms, so most are served sooner by waiting.
const READ_WAIT: Duration = Duration::from_secs(1);

/// Whom a shard replies to: a request that waits.
pub(super) type To = oneshot::Sender<Answered>;

/// A reply, and up to where the log must be committed before it is true.
#[derive(Debug)]
pub(super) struct Answered {
    reply: Reply,
    until: Offset,
}

/// A coordinator of one partition.
#[derive(Debug)]
pub(crate) struct Coordinator<F: Files> {
    partition: Arc<Partition<F>>,
    /// Since when this node has led the partition without a break.
    led_since: LeaderEpoch,
    settings: Settings,
    load_bytes: u32,
    disks: Disks,
    groups: Lock<Groups>,
    knowledge: Watched<Knowledge>,
    /// When the shard next has something to do by itself.
    due: Due,
}

#[derive(Debug)]
struct Groups {
    /// Absent until the partition was read, and after it is led elsewhere.
    shard: Option<Shard<To>>,
    /// Topics that were deleted while the groups were not known: what is committed for them is removed as soon as they are.
    deleted: BTreeSet<TopicName>,
}

/// Whether the coordinator knows its groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Knowledge {
    Reading,
    Complete,
    /// The partition could not be read.
    Failed,
    /// The partition is led elsewhere.
    Resigned,
}

impl<F: Files> Coordinator<F> {
    pub(super) fn new(
        settings: Settings,
        load_bytes: u32,
        partition: Arc<Partition<F>>,
        led_since: LeaderEpoch,
        disks: Disks,
    ) -> Coordinator<F> {
        Coordinator {
            partition,
            led_since,
            settings,
            load_bytes,
            disks,
            groups: Lock::new(ranks::COORDINATOR, Groups { shard: None, deleted: BTreeSet::new() }),
            knowledge: Watched::new(ranks::STANDING, Knowledge::Reading, Offset::ZERO),
            due: Due::new(None),
        }
    }

    pub(super) fn is_of(&self, partition: &Arc<Partition<F>>, led_since: LeaderEpoch) -> bool {
        Arc::ptr_eq(&self.partition, partition) && self.led_since == led_since
    }

    /// Reads the groups and then keeps their deadlines, until the coordinator resigns.
    pub(super) async fn run(self: Arc<Self>) {
        loop {
            self.partition.opened().await;
            let this = Arc::clone(&self);
            self.disks.later(self.partition.disk(), Work::Serve, move || this.read()).await;
            match self.knowledge.look(|knowledge| *knowledge) {
                Knowledge::Complete => break,
                Knowledge::Resigned => return,
                Knowledge::Reading | Knowledge::Failed => self.disks.sleep(READ_AGAIN).await,
            }
        }
        while self.knowledge.look(|knowledge| *knowledge) == Knowledge::Complete {
            if self.due.has_come(&self.disks).await {
                let this = Arc::clone(&self);
                let ticked = self.disks.soon(self.partition.disk(), move || this.step(Shard::on_time));
                ticked.get().await;
            }
        }
    }

    /// Reads the partition. May take as long as a disk does; nobody waits for a lock meanwhile.
    fn read(self: &Arc<Self>) {
        let mut shard = Shard::new(self.settings.clone());
        let name = &self.partition.name;
        let knowledge = match load(&self.partition, &mut shard, self.load_bytes) {
            Ok(loaded) => {
                tracing::debug!(partition = %name, records = loaded.records, "groups are read");
                if 0 < loaded.unknown {
                    let records = loaded.unknown;
                    tracing::warn!(partition = %name, records, "records of unknown kinds are among the groups'");
                }
                Knowledge::Complete
            }
            // A log that the disk refused to open is opened later, and then read.
            Err(LoadError::NotOpen) if self.partition.standing().phase == Phase::Closed => Knowledge::Resigned,
            Err(error) => {
                tracing::error!(partition = %name, "read the groups: {error}");
                Knowledge::Failed
            }
        };
        let deleted = self.groups.with(|groups| {
            if knowledge == Knowledge::Complete {
                // Members' silence counts from now: reading may have taken long.
                shard.on_loaded(self.disks.runtime().now());
                groups.shard = Some(shard);
            }
            std::mem::take(&mut groups.deleted)
        });
        if !deleted.is_empty() && knowledge == Knowledge::Complete {
            let deleted: Vec<TopicName> = deleted.into_iter().collect();
            self.step(|shard, _| shard.on_topics_deleted(&deleted));
        }
        self.step(|_, _| Vec::new());
        let ((), woken) = self.knowledge.turn(|known| {
            if *known != Knowledge::Resigned {
                *known = knowledge;
            }
        });
        drop(woken);
    }

    /// Asks the shard; ends when the reply is committed.
    pub(super) async fn ask(self: Arc<Self>, request: Request) -> Result<Reply, ErrorCode> {
        self.knows().await?;
        let (to, answer) = oneshot::channel();
        let this = Arc::clone(&self);
        let asked = self.disks.soon(self.partition.disk(), move || {
            this.step(|shard, now| {
                shard.set_record_bytes_max(this.record_bytes_max());
                shard.on_request(now, request, to)
            });
        });
        asked.get().await;
        // The shard drops whom it can no longer answer.
        let Answered { reply, until } = answer.await.map_err(|oneshot::Canceled| ErrorCode::NotCoordinator)?;
        let last_offset = Offset(until.0 - 1);
        if !self.partition.is_committed(last_offset, self.led_since) {
            let committed = self.partition.committed(last_offset, self.led_since);
            let committed = before(self.disks.sleep(self.settings.commit_timeout), committed).await;
            committed.unwrap_or(Err(ErrorCode::CoordinatorNotAvailable)).map_err(coordinator_code)?;
        }
        Ok(reply)
    }

    /// Waits until the groups are known, but not for long.
    async fn knows(&self) -> Result<(), ErrorCode> {
        let is_decided = |knowledge: &mut Knowledge, _| match knowledge {
            Knowledge::Complete => Some(Ok(())),
            Knowledge::Failed | Knowledge::Resigned => Some(Err(ErrorCode::NotCoordinator)),
            Knowledge::Reading => None,
        };
        let known = before(self.disks.sleep(READ_WAIT), self.knowledge.until(Offset::ZERO, is_decided)).await;
        known.unwrap_or(Err(ErrorCode::CoordinatorLoadInProgress))
    }

    pub(super) fn on_topics_deleted(self: &Arc<Self>, topics: &[TopicName]) {
        let (this, topics) = (Arc::clone(self), topics.to_vec());
        self.disks.queue(self.partition.disk(), Work::Serve, move || {
            let is_known = this.groups.with(|groups| {
                if groups.shard.is_none() {
                    groups.deleted.extend(topics.iter().cloned()); // a topic's deletion is told once
                }
                groups.shard.is_some()
            });
            if is_known {
                this.step(|shard, _| shard.on_topics_deleted(&topics));
            }
        });
    }

    /// The partition is led elsewhere: whoever waits is sent away.
    pub(super) fn resign(self: &Arc<Self>) {
        let ((), woken) = self.knowledge.turn(|knowledge| *knowledge = Knowledge::Resigned);
        drop(woken);
        drop(self.due.set(None));
        let this = Arc::clone(self);
        // Whom the shard would have answered is dropped with it.
        self.disks.queue(self.partition.disk(), Work::Serve, move || {
            drop(this.groups.with(|groups| groups.shard.take()));
        });
    }

    /// Lets the shard do something, and does what it asks for.
    fn step(self: &Arc<Self>, act: impl FnOnce(&mut Shard<To>, Now) -> Vec<Action<To>>) {
        let now = self.disks.runtime().now();
        let due = self.groups.with(|groups| {
            let shard = groups.shard.as_mut()?;
            let actions = act(shard, now);
            self.carry_out(shard, now, actions);
            shard.next_due()
        });
        drop(self.due.set(due));
    }

    /// Does what the shard asks for, and what comes of that, in order.
    fn carry_out(&self, shard: &mut Shard<To>, now: Now, actions: Vec<Action<To>>) {
        let mut actions = VecDeque::from(actions);
        while let Some(action) = actions.pop_front() {
            match action {
                Action::Reply { to, reply } => {
                    let until = self.partition.standing().log_end;
                    let _nobody_waits = to.send(Answered { reply, until });
                }
                Action::Append { records, then } => {
                    let more = match self.append(now, &records, self.record_bytes_max()) {
                        Ok(offset) => shard.on_appended(now, offset, &records, then),
                        Err(code) => shard.on_append_failed(now, coordinator_code(code), then),
                    };
                    // What comes of an append comes before whatever was asked for after it.
                    for action in more.into_iter().rev() {
                        actions.push_front(action);
                    }
                }
            }
        }
    }

    /// `max.message.bytes` of `__consumer_offsets`, as it is now.
    fn record_bytes_max(&self) -> usize {
        usize::try_from(self.partition.settings.load().rules.max_message_bytes).unwrap_or(0)
    }

    /// Appends records as one batch of at most `bytes_max` and returns the first one's offset.
    fn append(&self, now: Now, records: &[Record], bytes_max: usize) -> Result<Offset, ErrorCode> {
        let bytes = build_batch(now, records.iter(), bytes_max).inspect_err(|code| {
            if *code == ErrorCode::MessageTooLarge {
                tracing::warn!(
                    partition = %self.partition.name, records = records.len(),
                    "records are not written, because they exceed the topic's max.message.bytes of {bytes_max}",
                );
            }
        })?;
        let batch = batches(&bytes).next().and_then(Result::ok).ok_or(ErrorCode::UnknownServerError)?;
        let new = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        Ok(self.partition.append_own(&self.disks, new, self.led_since, now)?.written.base_offset)
    }
}

/// Builds a batch of at most `bytes_max`. Stops as soon as that is exceeded: every record repeats a group id of up to 32 KiB, so a small
/// request can stand for gigabytes.
fn build_batch<'a>(
    now: Now,
    records: impl Iterator<Item = &'a Record>,
    bytes_max: usize,
) -> Result<Vec<u8>, ErrorCode> {
    let (mut builder, mut left) = (BatchBuilder::new(BatchOptions::default()), bytes_max);
    for record in records {
        let (key, value) = record.to_bytes().map_err(|_| ErrorCode::InvalidRequest)?;
        let length = key.len() + value.as_deref().unwrap_or_default().len();
        left = left.checked_sub(length).ok_or(ErrorCode::MessageTooLarge)?;
        builder.push(now.wall, Some(&key), value.as_deref(), &[]);
    }
    builder.finish().ok().filter(|bytes| bytes.len() <= bytes_max).ok_or(ErrorCode::MessageTooLarge)
}

/// Kafka's code for what a coordinator could not do because of its log: what a client shall make of the error is to look
/// for the coordinator again, or to wait.
fn coordinator_code(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::GroupId;

    use super::*;

    #[test]
    fn an_oversized_batch_is_refused_before_it_is_built() {
        let records = vec![Record::Group { group: GroupId::new(&"g".repeat(32_000)), generation: None }; 100];
        let mut unread = records.iter();
        assert_eq!(build_batch(Now::default(), &mut unread, 100_000), Err(ErrorCode::MessageTooLarge));
        assert_eq!(unread.len(), 96);
        assert!(build_batch(Now::default(), records.iter().take(3), 100_000).is_ok());
    }
}
