//! The task of one queue. It alone talks to the share coordinator, one request at a time, so changes are saved in order,
//! and all that happen during one write share the next.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::broker::delivery::{DeliveryRules, OffsetReset};
use ottla_delivery::{Changes, SavedRun};
use ottla_replicas::partition::{Isolation, OffsetSpec};
use ottla_share_state::{ShareKey, ShareState, StateBatch};
use ottla_vocabulary::{Duration, GroupId, LeaderEpoch, Offset, Timestamp};
use ottla_waiting::before;
use ottla_wire::ErrorCode;

use crate::queue::Queue;
use crate::queues::Queues;

/// A queue without locks is dropped when no fetch has used it for this long.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// How long one request to the share coordinator is tried, and the pause before the next.
const REQUEST_MAX: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

struct Upkeep {
    queues: Arc<Queues>,
    queue: Arc<Queue>,
    key: ShareKey,
    /// The epoch of the saved state, once that is loaded.
    state_epoch: Option<i32>,
}

impl Drop for Upkeep {
    fn drop(&mut self) {
        if self.state_epoch.is_none() {
            self.queues.loading_bytes.fetch_sub(self.queue.bytes(), Ordering::Relaxed);
        }
    }
}

impl Queues {
    /// Looks after a queue until it is idle, fenced, or no longer led here.
    pub(crate) async fn keep(self: Arc<Self>, queue: Arc<Queue>) {
        let key = ShareKey { group: GroupId::new(&queue.group), topic_id: queue.place.0, partition: queue.place.1 };
        let mut upkeep = Upkeep { queues: self, queue, key, state_epoch: None };
        while !upkeep.retire() {
            let code = match upkeep.step().await {
                Ok(()) => continue,
                Err(ErrorCode::CoordinatorNotAvailable | ErrorCode::OffsetNotAvailable) => {
                    upkeep.queues.disks.sleep(PAUSE).await;
                    continue;
                }
                Err(ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch) => ErrorCode::NotLeaderOrFollower,
                // The group has no state for this partition. Clients retry this code without a pause.
                Err(ErrorCode::InvalidRequest) => {
                    upkeep.queues.disks.sleep(PAUSE).await;
                    ErrorCode::UnknownTopicOrPartition
                }
                Err(
                    code @ (ErrorCode::NotLeaderOrFollower
                    | ErrorCode::UnknownTopicOrPartition
                    | ErrorCode::KafkaStorageError),
                ) => code,
                Err(code) => {
                    let (group, partition) = (&*upkeep.queue.group, &upkeep.queue.partition.name);
                    tracing::error!(group, %partition, "cannot load or save the state of a share group: {}", code.name());
                    upkeep.queues.disks.sleep(PAUSE).await;
                    ErrorCode::UnknownServerError
                }
            };
            upkeep.queue.close(code);
            upkeep.queues.remove_if(&upkeep.queue, || true);
            return;
        }
    }
}

impl Upkeep {
    /// Removes the queue if it is idle, and returns whether it did.
    fn retire(&self) -> bool {
        let (queue, now) = (&self.queue, self.queues.now());
        let is_idle = || queue.state.read(|state| state.used_at + IDLE_MAX <= now && state.window.is_idle());
        // Any reference besides those of the table and this task belongs to a request.
        is_idle() && self.queues.remove_if(queue, || Arc::strong_count(queue) <= 2 && is_idle())
    }

    /// Does the next piece of work, or waits for one.
    async fn step(&mut self) -> Result<(), ErrorCode> {
        let (queues, queue) = (&self.queues, &self.queue);
        queue.work.take();
        queue.check()?;
        let (rules, now) = (queues.rules(&queue.group), queues.now());
        let expired = queue.change(&rules, |window| window.expire(&rules, now));
        if 0 < expired {
            queues.counts.with(|counts| counts.expired += expired);
            if let Some(meters) = &queue.meters {
                meters.expired.fetch_add(expired, Ordering::Relaxed);
            }
        }
        let (changes, expiry, must_archive) = queue.state.update(|state| {
            let must_archive = !state.is_archiving && !state.window.dead_letters().is_empty();
            state.is_archiving |= must_archive;
            (state.window.changes(), state.window.next_expiry(), must_archive)
        });
        if must_archive {
            queues.disks.runtime().spawn(Box::pin(Arc::clone(queues).archive(Arc::clone(queue))));
        }
        match (changes, self.state_epoch) {
            (_, None) => self.load(&rules).await,
            (Some(changes), Some(state_epoch)) => self.save(state_epoch, changes).await,
            (None, Some(_)) => {
                before(queues.disks.runtime().sleep_until(expiry.unwrap_or(now + IDLE_MAX)), queue.work.changed())
                    .await;
                Ok(())
            }
        }
    }

    async fn save(&self, state_epoch: i32, changes: Changes) -> Result<(), ErrorCode> {
        let batches = changes.runs.iter().map(|run| StateBatch {
            first: Offset(run.offsets.start),
            last: Offset(run.offsets.end - 1),
            state: run.state,
            delivery_count: run.deliveries,
        });
        let change = ShareState {
            state_epoch,
            leader_epoch: self.queue.epoch,
            log_epoch: self.queue.log_epoch()?,
            start_offset: changes.start,
            delivery_complete_count: changes.complete,
            batches: batches.collect(),
        };
        self.queues.states.write(&self.key, change, self.queues.now() + REQUEST_MAX).await?;
        self.queue.state.update(|state| state.window.on_saved(changes.revision));
        drop(self.queue.saved.advance(Offset(changes.revision.0), |_| ()));
        Ok(())
    }

    async fn load(&mut self, rules: &DeliveryRules) -> Result<(), ErrorCode> {
        let (queues, queue) = (&self.queues, &self.queue);
        let began = queues.now();
        let mut saved = queues.states.read(&self.key, queue.epoch, queues.now() + REQUEST_MAX).await?;
        queue.partition.opened().await;
        if saved.start_offset < Offset::ZERO {
            // Saved before the first delivery. The next leader would otherwise choose a later start, and skip records.
            (saved.start_offset, saved.delivery_complete_count) = (self.first_offset(rules).await?, 0);
            saved.log_epoch = queue.log_epoch()?;
            queues.states.write(&self.key, saved.clone(), queues.now() + REQUEST_MAX).await?;
        } else if let Some(end) = self.lost_from(&saved).await? {
            let (group, partition, reached) = (&*queue.group, &queue.partition.name, saved.end());
            tracing::warn!(group, %partition, "the log has lost records; moving the share group back from offset {reached} to {end}");
            saved.truncate(end);
            saved.log_epoch = queue.log_epoch()?;
            queues.states.rewind(&self.key, saved.clone(), queues.now() + REQUEST_MAX).await?;
        }
        let runs = saved.batches.iter().map(|batch| SavedRun {
            offsets: batch.first.0.max(0)..batch.last.0.saturating_add(1),
            state: batch.state,
            deliveries: batch.delivery_count,
        });
        let runs: Vec<SavedRun> = runs.collect();
        let (revision, woken) = queue.state.update_and_wake(|state| {
            state.window.restore(saved.start_offset, &runs, rules);
            state.is_loaded = true;
            state.window.revision()
        });
        drop(woken.and(queue.saved.advance(Offset(revision.0), |_| ())));
        queues.loading_bytes.fetch_sub(queue.bytes(), Ordering::Relaxed);
        queues.loads.record(began, queues.now());
        self.state_epoch = Some(saved.state_epoch);
        Ok(())
    }

    /// Returns the offset from which the log no longer has the records that a saved state describes, if there is one. An
    /// unclean election or a power loss can take the end of a log, and new records then reuse those offsets.
    async fn lost_from(&self, saved: &ShareState) -> Result<Option<Offset>, ErrorCode> {
        let (queue, is_known) = (&self.queue, saved.log_epoch != LeaderEpoch::NONE);
        // Without its epoch, a state shows a loss only while it is ahead of the log.
        let epoch = if is_known { saved.log_epoch } else { LeaderEpoch(queue.led_since.0 - 1) };
        if queue.led_since <= epoch || (!is_known && saved.end() <= queue.partition.log_end()) {
            return Ok(None);
        }
        let found =
            queue.partition.soon(&self.queues.disks, move |partition| partition.epoch_end(LeaderEpoch::NONE, epoch));
        Ok(found.get().await?.map(|(_, end)| end).filter(|end| *end < saved.end()))
    }

    /// Applies `share.auto.offset.reset`.
    async fn first_offset(&self, rules: &DeliveryRules) -> Result<Offset, ErrorCode> {
        let replicas = &self.queues.replicas;
        let find =
            |spec| replicas.list_offset(self.queue.place, Isolation::ReadUncommitted, LeaderEpoch::NONE, spec).get();
        match rules.offset_reset {
            OffsetReset::Earliest => Ok(find(OffsetSpec::Earliest).await?.offset),
            OffsetReset::Latest => Ok(find(OffsetSpec::Latest).await?.offset),
            OffsetReset::ByDuration(age) => {
                let age = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
                let time = Timestamp(self.queues.disks.runtime().now().wall.0.saturating_sub(age).max(0));
                // The end comes first, so that a record appended between the lookups is not skipped.
                let end = find(OffsetSpec::Latest).await?.offset;
                let found = find(OffsetSpec::Time(time)).await?.offset;
                Ok(if found == Offset::NONE { end } else { found })
            }
        }
    }
}
