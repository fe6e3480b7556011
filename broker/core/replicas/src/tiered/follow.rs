//! A follower that needs records which its leader has offloaded. It continues at the end of a remote segment instead,
//! with the leader epochs and the producers from that segment's index.
//!
//! That index may be lost, or an unclean election may have cut its segment. So while a replica is out of sync, the leader
//! also stores the state at the start of its local log.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::offload::Offloaded;
use ottla_tiering::{Lineage, Segment};
use ottla_vocabulary::{LeaderEpoch, Offset};

use super::{Failure, RETRY, Tiered};
use crate::counts::RemoteCount;
use crate::fetcher::ask_leader;
use crate::partition::{Partition, Wanted};

/// Special timestamps of ListOffsets.
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;

impl Tiered {
    /// Handles OFFSET_MOVED_TO_TIERED_STORAGE in the background. `start` is the leader's log start offset.
    pub(crate) fn skip_offloaded(partition: &Arc<Partition>, asked: Wanted, start: Offset) {
        let Some(tiered) = Tiered::of(partition) else { return };
        // With metadata that lags behind the leader's, the next round would take the topic for disabled.
        if !partition.settings.load().tiering.is_enabled || tiered.remote.is_skipping.swap(true, Ordering::AcqRel) {
            return;
        }
        Arc::clone(tiered.tier.env.disks.runtime()).spawn(Box::pin(async move {
            tiered.count(RemoteCount::Skips, 1);
            if let Err(failure) = tiered.try_skip(asked, start).await {
                tiered.count_failure(RemoteCount::FailedSkips, &failure);
                tiered.report("continue after the records in", &failure);
            }
            tiered.tier.env.disks.sleep(RETRY).await;
            tiered.remote.is_skipping.store(false, Ordering::Release);
        }));
    }

    async fn try_skip(&self, asked: Wanted, start: Offset) -> Result<(), Failure> {
        let (remote, partition) = (&self.remote, &self.partition);
        let (local_start, _) = ask_leader(&self.tier.env, partition, asked.leader_epoch, EARLIEST_LOCAL).await?;
        let (last, epoch) = ask_leader(&self.tier.env, partition, asked.leader_epoch, LATEST_TIERED).await?;
        let mut part = match self.find_continuation(start, local_start, last, epoch).await {
            Err(failure @ Failure::Damaged(_)) => {
                let state = self.tier.store.get(&remote.folder.state(asked.leader_epoch, local_start)).await?;
                state.and_then(|bytes| Offloaded::parse(&bytes)).ok_or(failure)?
            }
            found => found?,
        };
        if part.end <= start {
            return Err(Failure::Outdated);
        }
        part.epochs.truncate_from_start(start);
        part.latest = part.latest.or(remote.catalog().latest(&Lineage { epochs: part.epochs.clone(), end: part.end }));
        remote.skipped_in.store(asked.leader_epoch.0, Ordering::Release);
        self.on_disk(move |this| Ok(this.partition.continue_after(&asked, part, this.tier.env.now())?)).await
    }

    /// Returns the state at the end of a segment in the leader's local log, given the leader's last stored record.
    async fn find_continuation(
        &self,
        start: Offset,
        local_start: Offset,
        last: Offset,
        epoch: LeaderEpoch,
    ) -> Result<Offloaded, Failure> {
        let remote = &self.remote;
        let catalog = remote.list().await?;
        let missing = || Failure::Damaged(format!("a segment up to offset {last} in {}", remote.folder.segments()));
        // Logs that share a record share all before it, so this segment has the leader's epochs.
        let has_last = |one: &&Segment| one.run.epoch == epoch && (one.run.base..one.run.end).contains(&last);
        let latest = catalog.segments().iter().find(has_last).ok_or_else(missing)?;
        let mut lineage = Lineage { epochs: remote.read_index(latest).await?.state.epochs, end: last.next() };
        lineage.epochs.truncate_from_start(start);
        let segment = match self.tier.config(|config| config.follows_from_last_tiered) {
            true => catalog.continuations(&lineage, local_start).max_by_key(|one| one.run.end),
            false => catalog.continuations(&lineage, local_start).min_by_key(|one| one.run.end),
        };
        Ok(remote.read_index(segment.ok_or_else(missing)?).await?.state)
    }

    /// Stores the state at the local start as the leader of an epoch, if a follower may need it.
    pub(super) async fn share_state(&self, epoch: LeaderEpoch) -> Result<(), Failure> {
        let status = self.partition.status();
        let is_needed = status.role.in_sync < status.role.replicas && status.log_start < status.local_start;
        if !is_needed || *self.remote.shared_at.lock() == Some((epoch, status.local_start)) {
            return Ok(());
        }
        let state = self.on_log(|_, log| Ok(log.state_at_start()?)).await?;
        let Some(state) = state else { return Ok(()) };
        self.check_leads(epoch)?;
        self.tier.mark(self.remote.topic).await?;
        self.tier.store.put(&self.remote.folder.state(epoch, state.end), state.render()).await?;
        *self.remote.shared_at.lock() = Some((epoch, state.end));
        Ok(())
    }
}
