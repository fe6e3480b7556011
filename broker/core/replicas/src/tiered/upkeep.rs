//! The periodic work on tiered partitions: retention in the store, copying, and retention on the disk.
//!
//! An idle partition causes no request to the store.

use ottla_commit_log::Log;
use ottla_tiering::{Deletion, Lineage, Retention, Run};
use ottla_vocabulary::{LeaderEpoch, Timestamp};

use super::offload::SEGMENTS_PER_TURN;
use super::{Failure, Tiered};
use crate::counts::RemoteCount;
use crate::partition::Phase;

impl Tiered {
    /// Does the work that is due, and returns whether more may be waiting. The steps fail separately, so a store
    /// that forbids deletions can still be filled.
    pub(super) async fn take_turn(&self, wall: Option<Timestamp>) -> bool {
        let (status, tiering) = (self.partition.status(), self.partition.settings.load().tiering);
        if status.phase != Phase::Open || self.partition.directory().health.failure().is_some() {
            return false;
        }
        let succeeds = |attempted, result: Result<(), Failure>| {
            result.inspect_err(|failure| self.report(attempted, failure)).is_ok()
        };
        let (epoch, mut has_more) = (status.role.epoch, false);
        if !tiering.is_enabled && !tiering.deletes_on_disable {
            succeeds("list", self.verify_offloaded().await);
        }
        let leads = status.role.is_leader && succeeds("list", self.list_once_in(epoch).await);
        let mut is_complete = false;
        if leads && (tiering.is_enabled || !tiering.deletes_on_disable) {
            let inherited = self.inherit(epoch).await;
            is_complete = matches!(
                inherited,
                Ok(false) | Err(Failure::Absent(..) | Failure::Damaged(_) | Failure::Unreadable(..))
            );
            succeeds("find the records in", inherited.map(|more| has_more = more));
        }
        let retained = self.on_log(move |this, log| {
            this.measure_copy_lag(log);
            this.advance_start(log, wall, is_complete)
        });
        succeeds("apply retention to", retained.await);
        if leads {
            let count = |failure: &Failure| self.count_failure(RemoteCount::FailedDeletions, failure);
            succeeds("delete from", self.delete_before_start().await.inspect_err(count));
            succeeds("save the state in", self.share_state(epoch).await);
        }
        if !tiering.is_enabled || tiering.is_copy_disabled {
            return has_more;
        }
        // A leader that cannot list the store does not get as far as a copy.
        if status.role.is_leader && !leads && 0 < self.remote.copy_lag.lock().0 {
            self.count(RemoteCount::Copies, 1);
            self.count(RemoteCount::FailedCopies, 1);
        }
        if (leads || !status.role.is_leader) && !has_more {
            succeeds("copy to", self.copy_next(epoch, leads).await.map(|copied| has_more = copied));
        }
        match self.offload(Retention { ms: tiering.local_ms, bytes: tiering.local_bytes }, wall).await {
            Ok(0) => {}
            Ok(segments) => {
                has_more |= SEGMENTS_PER_TURN <= segments;
                tracing::info!(partition = %self.partition.name, segments, "removed local segments that are in tiered storage");
            }
            Err(failure) => self.report("offload to", &failure),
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
    fn advance_start(&self, log: &mut Log, wall: Option<Timestamp>, is_complete: bool) -> Result<(), Failure> {
        if !self.partition.may_remove(&self.tier.env.view, self.tier.env.now().instant) {
            return Ok(log.advance_log_start(self.remote.catalog().deleted_end(&committed(log)))?);
        }
        let (catalog, settings) = (self.remote.catalog(), self.partition.settings.load());
        // A replica that was elected from outside the ISR may not know what its predecessor deleted.
        let mut start = catalog.deleted_end(&committed(log));
        if !settings.tiering.is_enabled && settings.tiering.deletes_on_disable {
            start = log.log_start();
        }
        let advanced = log.advance_log_start(start);
        Ok(advanced.and(self.partition.retain_offloaded(log, wall, is_complete))?)
    }

    /// Deletes the objects whose records all in-sync replicas have given up. A deposed leader cannot make them do that.
    async fn delete_before_start(&self) -> Result<(), Failure> {
        let (store, folder) = (&self.tier.store, &self.remote.folder);
        let status = self.partition.status();
        let deletion = Deletion { epoch: status.role.epoch, before: status.start_in_sync };
        let has_index = self.remote.catalog().segments().iter().any(|segment| deletion.covers(segment.run));
        if !status.role.is_leader || !(has_index || *self.remote.deleted_end.lock() < deletion.before) {
            return Ok(());
        }
        // This includes the chunks of interrupted copies and of lost indexes.
        let mut runs = store.list(&folder.runs()).await?;
        runs.retain(|name| Run::parse(name).is_some_and(|run| deletion.covers(run)));
        let inherited = store.list(&self.plugin_folder()).await?;
        if has_index || !runs.is_empty() || !inherited.is_empty() {
            self.delete(deletion, &runs, &inherited).await?;
        }
        *self.remote.deleted_end.lock() = deletion.before;
        Ok(())
    }

    /// Leaves a notice, and deletes some folders of chunks, the plug-in's objects that it covers, and last the indexes.
    async fn delete(&self, deletion: Deletion, runs: &[String], inherited: &[String]) -> Result<(), Failure> {
        let store = &self.tier.store;
        let folder = &self.remote.folder;
        self.tier.mark(self.remote.topic).await?;
        store.put(&folder.deletion(deletion), Vec::new()).await?;
        let catalog = self.remote.list().await?;
        for name in runs {
            store.delete_folder(&format!("{}/{name}", folder.runs())).await?;
        }
        self.delete_inherited(inherited, deletion).await?;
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
                self.count(RemoteCount::Deletions, 1);
                self.remote.delete_index(*segment).await?;
            }
        }
        self.remote.change_catalog(|catalog| catalog.remove(|segment| deletion.covers(segment.run)));
        Ok(())
    }
}

pub(super) fn committed(log: &Log) -> Lineage {
    Lineage::of(log, log.high_watermark())
}
