//! Looks up offsets so that a batch that is slow to decompress holds neither a connection's thread nor the log's lock.

use std::sync::Arc;

use ottla_commit_log::times::Scans;
use ottla_vocabulary::LeaderEpoch;
use ottla_waiting::{Disks, MaybeReady, Work};
use ottla_wire::ErrorCode;

use super::{Isolation, ListedOffset, OffsetSpec, Partition};
use crate::tiered::Tiered;

impl Partition {
    /// Runs [`Partition::list_offset`] on a suitable thread. For a [`Tiered`] partition, it ignores offloaded records.
    pub(crate) fn search(
        self: &Arc<Self>,
        disks: &Disks,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> MaybeReady<Result<ListedOffset, ErrorCode>> {
        let is_tiered = Tiered::of(self).is_some();
        let check = move |this: &Partition, found| {
            if !is_tiered && this.may_be_offloaded(spec) {
                Err(ErrorCode::OffsetMovedToTieredStorage)
            } else {
                Ok(found)
            }
        };
        let quick = self.soon(disks, move |this| {
            let mut scans = Scans::default();
            let found = this.try_local_offset(isolation, known, spec, &mut scans);
            (!scans.has_deferred()).then(|| check(this, found?))
        });
        if let MaybeReady::Now(Some(found)) = quick {
            return MaybeReady::Now(found);
        }
        let this = Arc::clone(self);
        let disks = disks.clone();
        MaybeReady::Later(Box::pin(async move {
            if let Some(found) = quick.get().await {
                return found;
            }
            let disk = this.disk();
            let slow = move || check(&this, this.list_local_offset(isolation, known, spec)?);
            disks.run_cancellable(disk, Work::Decompress, slow).await
        }))
    }

    /// Looks up an offset in the local log, however long that takes.
    pub(super) fn list_local_offset(
        &self,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> Result<ListedOffset, ErrorCode> {
        let mut scans = Scans::default();
        loop {
            let found = self.try_local_offset(isolation, known, spec, &mut scans);
            if !scans.run_deferred() {
                return found;
            }
        }
    }
}
