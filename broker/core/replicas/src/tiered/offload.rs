//! Local retention: removing segments from the disk after checking that the store has all their objects.

use std::collections::BTreeSet;

use ottla_commit_log::Log;
use ottla_tiering::plugin::LOG;
use ottla_tiering::{Catalog, Lineage, Piece, Retention};
use ottla_vocabulary::{Offset, Timestamp};

use super::upkeep::committed;
use super::{Failure, Tiered};

/// The most segments that one turn inspects while it holds the log's lock.
const EXPIRED_MAX: usize = 1024;

impl Tiered {
    /// Removes the stored segments beyond the local retention, and returns how many.
    pub(super) async fn offload(&self, retention: Retention, wall: Option<Timestamp>) -> Result<usize, Failure> {
        let expired = self.on_disk(move |this| {
            let (end, synced) =
                this.with_log(|log| Ok((this.seal_expired(log, retention, wall)?, log.recovery_point())))?;
            match end.is_some_and(|end| synced < end).then(|| this.partition.sync_all()) {
                // A full disk can still offload what it has synced before.
                Some(Err(error)) if !error.may_be_transient() => Err(error.into()),
                _ => Ok(end),
            }
        });
        let Some(expired) = expired.await? else { return Ok(0) };
        let catalog = self.remote.list().await?;
        let listed = catalog.clone();
        let plan = move |this: &Tiered, log: &mut Log| {
            let end = this.decide_offload(log, &listed, expired)?;
            let lineage = committed(log);
            Ok(listed.pieces(&lineage, log.log_start()).take_while(|one| one.offsets.start < end).collect())
        };
        let pieces: Vec<Piece> = self.on_disk(move |this| this.with_log(|log| plan(this, log))).await?;
        let mut stored = None;
        for piece in pieces {
            if let Err(failure) = self.ensure_stored(&piece).await {
                self.report("offload to", &failure);
                break;
            }
            stored = Some(piece.offsets.end);
        }
        let Some(stored) = stored else { return Ok(0) };
        let offload = move |this: &Tiered, log: &mut Log| {
            if let Some(latest) = catalog.latest(&Lineage::of(log, log.log_start())) {
                log.on_offloaded_latest(latest);
            }
            let end = this.decide_offload(log, &catalog, expired.min(stored))?;
            Ok(log.offload(end, this.tier.now())?)
        };
        self.on_disk(move |this| this.with_log(|log| offload(this, log))).await
    }

    /// Returns the end of the segments beyond the local retention. Rolls if the active one is among them.
    fn seal_expired(
        &self,
        log: &mut Log,
        retention: Retention,
        wall: Option<Timestamp>,
    ) -> Result<Option<Offset>, Failure> {
        let mut end = None;
        let mut turns = 0..EXPIRED_MAX;
        // Counting from the last write, a timestamp in the future keeps no segment on the disk.
        while (turns.next().is_some() || end < Some(log.markers_start()))
            && let Some(segment) = log.local_segment(end.unwrap_or(log.log_start()))?
            && retention.is_exceeded(segment.latest.min(segment.written), segment.bytes_after, wall)
        {
            match segment.is_active.then(|| log.roll(self.tier.now())) {
                // A full disk cannot roll until the earlier segments are gone.
                Some(Err(error)) if error.may_be_transient() => break,
                Some(Err(error)) => return Err(error.into()),
                Some(Ok(_)) | None => {}
            }
            end = Some(segment.offsets.end);
        }
        Ok(end.filter(|end| log.markers_start() <= *end))
    }

    /// Returns where the local log can start, at most at an offset. Whichever replica leads, a new follower must find a
    /// segment after which it can continue, and then the markers of the transactions that are open there.
    fn decide_offload(&self, log: &mut Log, catalog: &Catalog, end_max: Offset) -> Result<Offset, Failure> {
        let stored = catalog.continuations(&committed(log), log.log_start()).next_back().map(|one| one.run.end);
        let end = stored.unwrap_or(Offset::NONE).min(end_max).min(catalog.copied_end(log)).min(log.recovery_point());
        let end = log.local_segment(end)?.map_or(end, |segment| segment.offsets.start.min(end));
        let is_allowed = log.markers_start() <= end && self.partition.settings.load().tiering.is_enabled;
        Ok(if is_allowed { end } else { Offset::NONE })
    }

    /// Copies a piece again if the store has lost one of its objects.
    async fn ensure_stored(&self, piece: &Piece) -> Result<(), Failure> {
        match self.inspect(piece).await {
            Err(failure @ Failure::Damaged(_)) => {
                self.report("repeat a copy to", &failure);
                self.replace(piece.clone()).await
            }
            inspected => inspected,
        }
    }

    /// Checks that the index of a piece is intact, and that its records exist. Reading them would double the traffic.
    async fn inspect(&self, Piece { segment, offsets }: &Piece) -> Result<(), Failure> {
        let index = self.remote.read_index(segment).await?;
        if let Some(source) = &index.source {
            let key = self.plugin_key(&source.name, LOG);
            let is_empty = index.chunks.iter().all(|chunk| chunk.bytes == 0);
            let exists = is_empty || self.tier.store.get_range(&key, 0..1).await?.is_some();
            return if exists { Ok(()) } else { Err(Failure::Damaged(key)) };
        }
        let folder = format!("{}/{}", self.remote.folder.runs(), segment.run);
        let names = self.tier.store.list(&folder).await?;
        let stored: BTreeSet<_> = names.iter().map(|name| format!("{folder}/{name}")).collect();
        let mut keys = index.chunks_from(offsets.start).iter().map(|one| self.remote.folder.chunk(segment.run, one));
        keys.find(|key| !stored.contains(key)).map_or(Ok(()), |key| Err(Failure::Damaged(key)))
    }
}
