//! The periodic work on tiered partitions: retention in the store, copying, and retention on the disk.
//!
//! An idle partition causes no request to the store.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::Log;
use ottla_tiering::{Deletion, Lineage, Retention, Run};
use ottla_vocabulary::{Instant, LeaderEpoch, Offset, Timestamp};
use ottla_waiting::{BoxFuture, all};
use parking_lot::Mutex;

use super::{Failure, Tiered};
use crate::partition::Phase;
use crate::replicas::Replicas;

/// The most segments that one turn inspects while it holds the log's lock.
const EXPIRED_MAX: usize = 1024;

impl Replicas {
    /// Starts the tasks of tiered storage, if the broker has it.
    pub fn start_tiering(self: &Arc<Self>) {
        let Some(tier) = self.tier.clone() else { return };
        let (this, interval) = (Arc::clone(self), tier.config(|config| config.interval));
        let sweeping = Arc::clone(&tier);
        self.disks.runtime().spawn(Box::pin(async move {
            loop {
                sweeping.disks.sleep(interval).await;
                let now = sweeping.now().instant;
                sweeping.cache.lock().expire(now);
                if let Err(error) = sweeping.sweep().await {
                    sweeping.failures.fetch_add(1, Ordering::Relaxed);
                    tracing::warn!("look for deleted topics in tiered storage: {error}");
                }
            }
        }));
        self.disks.runtime().spawn(Box::pin(async move {
            loop {
                let next = tier.now().instant + interval;
                // Until then, the image may be from before a topic's tiering was enabled.
                if this.view.is_registered(&this.view.image()) {
                    this.tiering_round(tier.config(|config| config.copies_max), next).await;
                }
                this.disks.runtime().sleep_until(next).await;
            }
        }));
    }

    /// Gives each partition a turn, and those with a backlog further ones until the next round is due.
    async fn tiering_round(self: &Arc<Self>, workers_max: usize, until: Instant) {
        let turns: VecDeque<_> = self.all().iter().filter_map(Tiered::of).collect();
        let (workers, turns) = (workers_max.min(turns.len()), Arc::new(Mutex::new(turns)));
        let workers = (0..workers).map(|_| {
            let (this, turns) = (Arc::clone(self), Arc::clone(&turns));
            Box::pin(async move {
                let next = || turns.lock().pop_front();
                while let Some(tiered) = next() {
                    let now = tiered.tier.now();
                    let has_more = tiered.take_turn(this.wall_clock.is_trusted(now).then_some(now.wall)).await;
                    if has_more && tiered.tier.now().instant < until {
                        turns.lock().push_back(tiered);
                    }
                }
            }) as BoxFuture<()>
        });
        all(workers.collect()).await;
    }
}

impl Tiered {
    /// Does the work that is due, and returns whether more may be waiting. The steps fail separately, so a store
    /// that forbids deletions can still be filled.
    async fn take_turn(&self, wall: Option<Timestamp>) -> bool {
        let (status, tiering) = (self.partition.status(), self.partition.settings.load().tiering);
        if status.phase != Phase::Open || self.partition.directory().health.failure().is_some() {
            return false;
        }
        let succeeds = |attempted, result: Result<(), Failure>| {
            result.inspect_err(|failure| self.report(attempted, failure)).is_ok()
        };
        let (epoch, mut has_more) = (status.role.epoch, false);
        let leads = status.role.is_leader && succeeds("list", self.list_once_in(epoch).await);
        if leads && (tiering.is_enabled || !tiering.deletes_on_disable) {
            succeeds("find the records in", self.inherit(epoch).await.map(|more| has_more = more));
        }
        succeeds(
            "apply retention to",
            self.on_disk(move |this| this.with_log(|log| this.advance_start(log, wall))).await,
        );
        if leads {
            succeeds("delete from", self.delete_before_start().await);
            if tiering.is_enabled && !tiering.is_copy_disabled && !has_more {
                succeeds("copy to", self.copy_next(epoch).await.map(|copied| has_more = copied));
            }
        }
        if tiering.is_enabled && !tiering.is_copy_disabled {
            succeeds(
                "offload to",
                self.offload(Retention { ms: tiering.local_ms, bytes: tiering.local_bytes }, wall).await,
            );
        }
        has_more
    }

    async fn list_once_in(&self, epoch: LeaderEpoch) -> Result<(), Failure> {
        if *self.remote.listed_in.lock() != Some(epoch) {
            self.remote.list().await?;
            *self.remote.listed_in.lock() = Some(epoch);
        }
        Ok(())
    }

    /// Gives up the offloaded records that have expired or were deleted. Followers learn of retention from their leader.
    fn advance_start(&self, log: &mut Log, wall: Option<Timestamp>) -> Result<(), Failure> {
        let (catalog, settings) = (self.remote.catalog(), self.partition.settings.load());
        // A replica that was elected from outside the ISR may not know what its predecessor deleted.
        let mut start = catalog.deleted_end(&committed(log));
        if !settings.tiering.is_enabled && settings.tiering.deletes_on_disable {
            start = log.log_start();
        } else if self.partition.is_leader() && settings.log.cleanup_deletes {
            let retention = Retention { ms: settings.log.retention_ms, bytes: settings.log.retention_bytes };
            start = start.max(catalog.decide_start(&self.remote.offloaded(), log.bytes(), retention, wall));
        }
        Ok(log.advance_log_start(start)?)
    }

    /// Deletes the objects whose records all in-sync replicas have given up. A deposed leader cannot make them do that.
    async fn delete_before_start(&self) -> Result<(), Failure> {
        let (store, folder) = (&self.tier.store, &self.remote.folder);
        let status = self.partition.status();
        let deletion = Deletion { epoch: status.role.epoch, before: status.start_in_sync };
        if !status.role.is_leader
            || !self.remote.catalog().segments().iter().any(|segment| deletion.covers(segment.run))
        {
            return Ok(());
        }
        store.put(&folder.deletion(deletion), Vec::new()).await?;
        let catalog = self.remote.list().await?;
        // This includes the chunks of interrupted copies. The indexes go last, so that a failure leads to another attempt.
        for name in store.list(&folder.runs()).await? {
            if Run::parse(&name).is_some_and(|run| deletion.covers(run)) {
                store.delete_folder(&format!("{}/{name}", folder.runs())).await?;
            }
        }
        self.delete_inherited(deletion.before).await?;
        let mut notices = catalog.deletions().to_vec();
        notices.sort_unstable();
        for earlier in notices.into_iter().filter(|earlier| *earlier < deletion && earlier.before <= deletion.before) {
            // An immutable bucket keeps young notices. They do no harm, and the next deletion tries again.
            if store.delete(&folder.deletion(earlier)).await.is_err() {
                break;
            }
        }
        for segment in catalog.segments() {
            if deletion.covers(segment.run) {
                store.delete(&folder.index(segment)).await?;
            }
        }
        self.remote.change_catalog(|catalog| catalog.remove(deletion));
        Ok(())
    }

    /// Removes the local segments beyond the local retention, as far as a new listing shows their records in the store.
    async fn offload(&self, retention: Retention, wall: Option<Timestamp>) -> Result<(), Failure> {
        let expired = self.on_disk(move |this| {
            let (end, synced) =
                this.with_log(|log| Ok((this.seal_expired(log, retention, wall)?, log.recovery_point())))?;
            if end.is_some_and(|end| synced < end) {
                this.partition.sync_all()?;
            }
            Ok(end)
        });
        let Some(expired) = expired.await? else { return Ok(()) };
        let catalog = self.remote.list().await?;
        let offload = move |this: &Tiered, log: &mut Log| {
            // Whichever replica leads, a new follower must find a segment after which it can continue.
            let stored =
                catalog.continuations(&committed(log), log.log_start()).next_back().map(|segment| segment.run.end);
            let stored = stored.filter(|_| this.partition.settings.load().tiering.is_enabled);
            Ok(log.offload(expired.min(stored.unwrap_or(Offset::NONE)), this.tier.now())?)
        };
        let segments = self.on_disk(move |this| this.with_log(|log| offload(this, log))).await?;
        if 0 < segments {
            tracing::info!(partition = %self.partition.name, segments, "removed local segments that are in tiered storage");
        }
        Ok(())
    }

    /// Returns the end of the segments beyond the local retention. Rolls if the active one is among them.
    fn seal_expired(
        &self,
        log: &mut Log,
        retention: Retention,
        wall: Option<Timestamp>,
    ) -> Result<Option<Offset>, Failure> {
        let (mut end, mut turns) = (None, 0..EXPIRED_MAX);
        while turns.next().is_some()
            && let Some(segment) = log.local_segment(end.unwrap_or(log.log_start()))?
            && retention.is_exceeded(segment.latest, segment.bytes_after, wall)
        {
            match segment.is_active.then(|| log.roll(self.tier.now())) {
                // A full disk cannot roll until the earlier segments are gone.
                Some(Err(error)) if error.may_be_transient() => break,
                Some(Err(error)) => return Err(error.into()),
                Some(Ok(_)) | None => {}
            }
            end = Some(segment.offsets.end);
        }
        Ok(end)
    }
}

pub(super) fn committed(log: &Log) -> Lineage {
    Lineage { epochs: log.epochs_before(log.high_watermark()), end: log.high_watermark() }
}
