//! Local retention: removing segments from the disk after reading their copies back from the store.

use ottla_commit_log::Log;
use ottla_tiering::{Catalog, Index, Lineage, Piece, Retention};
use ottla_vocabulary::{Offset, Timestamp};
use ottla_waiting::all;

use super::upkeep::committed;
use super::{Failure, Tiered};

/// The most segments that one turn inspects while it holds the log's lock.
const EXPIRED_MAX: usize = 1024;

/// The most segments that one turn reads back, so that a backlog frees space early and holds up no other partition.
pub(super) const SEGMENTS_PER_TURN: usize = 4;

impl Tiered {
    /// Removes the stored segments beyond the local retention, and returns how many.
    pub(super) async fn offload(&self, retention: Retention, wall: Option<Timestamp>) -> Result<usize, Failure> {
        let expired = self.on_disk(move |this| {
            let ends = this.with_log(|log| this.seal_expired(log, retention, wall))?;
            let synced = this.with_log(|log| Ok(log.recovery_point()))?;
            match ends.last().is_some_and(|end| synced < *end).then(|| this.partition.sync_all()) {
                // A full disk can still offload what it has synced before.
                Some(Err(error)) if !error.may_be_transient() => Err(error.into()),
                _ => Ok(ends.into_iter().take(SEGMENTS_PER_TURN).next_back()),
            }
        });
        let Some(expired) = expired.await? else { return Ok(0) };
        let catalog = self.remote.list().await?;
        let listed = catalog.clone();
        let plan = move |this: &Tiered, log: &mut Log| {
            let end = this.decide_offload(log, &listed, expired)?;
            let lineage = committed(log);
            let pieces = listed.pieces(&lineage, log.log_start()).take_while(|one| one.offsets.start < end);
            Ok((pieces.collect::<Vec<_>>(), end))
        };
        let (pieces, end) = self.on_log(plan).await?;
        // A lasting failure must not make every turn download the pieces before it.
        let failed_at = *self.remote.failed_at.lock();
        if let Some(piece) = pieces.iter().skip(1).find(|piece| piece.offsets.contains(&failed_at)) {
            self.ensure_stored(piece, end).await?;
        }
        *self.remote.failed_at.lock() = Offset::NONE;
        let mut stored = None;
        for piece in pieces {
            if let Err(failure) = self.ensure_stored(&piece, end).await {
                self.report("offload to", &failure);
                *self.remote.failed_at.lock() = piece.offsets.start;
                break;
            }
            stored = Some(piece.offsets.end);
        }
        let Some(stored) = stored else { return Ok(0) };
        let offload = move |this: &Tiered, log: &mut Log| {
            if let Some(latest) = catalog.latest(&Lineage::of(log, log.log_start())) {
                log.on_offloaded_latest(latest);
            }
            let end = this.decide_offload(log, &catalog, end.min(stored))?;
            Ok(log.offload(end, this.tier.env.now())?)
        };
        self.on_log(offload).await
    }

    /// Returns the ends of the segments beyond the local retention. Rolls if the active one is among them.
    fn seal_expired(
        &self,
        log: &mut Log,
        retention: Retention,
        wall: Option<Timestamp>,
    ) -> Result<Vec<Offset>, Failure> {
        let end_min = compacted_end(log, &self.remote.catalog());
        let mut ends = Vec::new();
        // Counting from the last write, a timestamp in the future keeps no segment on the disk.
        while (ends.len() < EXPIRED_MAX || ends.last() < Some(&end_min))
            && let Some(segment) = log.local_segment(ends.last().copied().unwrap_or(log.log_start()))?
            && retention.is_exceeded(segment.latest.min(segment.written), segment.bytes_after, wall)
        {
            match segment.is_active.then(|| log.roll(self.tier.env.now())) {
                // A full disk cannot roll until the earlier segments are gone.
                Some(Err(error)) if error.may_be_transient() => break,
                Some(Err(error)) => return Err(error.into()),
                Some(Ok(_)) | None => {}
            }
            ends.push(segment.offsets.end);
        }
        ends.retain(|end| end_min <= *end);
        Ok(ends)
    }

    /// Returns where the local log can start, at most at an offset. Whichever replica leads, a new follower must find a
    /// segment after which it can continue, and then the markers of the transactions that are open there.
    fn decide_offload(&self, log: &mut Log, catalog: &Catalog, end_max: Offset) -> Result<Offset, Failure> {
        let stored = catalog.continuations(&committed(log), log.log_start()).map(|one| one.run.end).max();
        let end = stored.unwrap_or(Offset::NONE).min(end_max).min(log.recovery_point());
        let end = log.local_segment(end)?.map_or(end, |segment| segment.offsets.start.min(end));
        let is_allowed = compacted_end(log, catalog) <= end && self.partition.settings.load().tiering.is_enabled;
        Ok(if is_allowed { end } else { Offset::NONE })
    }

    /// Checks a piece up to an offset, and copies it again if one of its objects is missing or corrupt.
    async fn ensure_stored(&self, piece: &Piece, end: Offset) -> Result<(), Failure> {
        let mut piece = piece.clone();
        let index = match self.inspect(&piece, end).await {
            Err(failure @ Failure::Damaged(_)) => {
                self.report("repeat a copy to", &failure);
                piece.segment = self.replace(piece.clone()).await?.ok_or(Failure::Outdated)?;
                self.inspect(&piece, end).await?
            }
            inspected => inspected?,
        };
        // Older builds join any segments that they see, so they see a chain only once they need it.
        if let Some(alias) = piece.segment.alias() {
            self.tier.mark(self.remote.topic).await?;
            self.tier.put_once(self.remote.folder.index(&alias), index.render()).await?;
        }
        Ok(())
    }

    /// Reads the index of a piece, and its chunks up to an offset. It bypasses the cache, which could hide damage, and the
    /// consumers' quota, which could fill the disk.
    async fn inspect(&self, Piece { segment, offsets }: &Piece, end: Offset) -> Result<Index, Failure> {
        let index = self.remote.read_index(segment).await?;
        let chunks = index.chunks_from(offsets.start);
        let count = chunks.len().min(1 + chunks.partition_point(|chunk| chunk.end < end.min(offsets.end)));
        if let Some(source) = &index.source {
            for chunk in &chunks[..count] {
                let _charge = self.tier.budget.usage.charge(chunk.bytes.into());
                self.read_inherited(segment.run, &index.chunks, source, *chunk).await?;
            }
            return Ok(index);
        }
        for group in chunks[..count].chunks(self.tier.chunks_at_once()) {
            let _charge = self.tier.budget.usage.charge(group.iter().map(|chunk| u64::from(chunk.bytes)).sum());
            let keys: Vec<_> = group.iter().map(|chunk| self.remote.folder.chunk(segment.run, chunk)).collect();
            let gets = keys.iter().map(|key| self.tier.store.get(key)).collect();
            for ((bytes, chunk), key) in all(gets).await.into_iter().zip(group).zip(keys) {
                if !bytes?.is_some_and(|bytes| chunk.matches(&bytes)) {
                    return Err(Failure::Damaged(key));
                }
            }
        }
        Ok(index)
    }
}

/// Returns the end of the part that is compacted in a log or in the store. It leaves the disk as a whole: the rest of the log
/// must have the tombstones of all stored values, and only a replica with all records of a chain can replace it.
fn compacted_end(log: &Log, catalog: &Catalog) -> Offset {
    catalog.chain(&committed(log)).map_or(Offset::ZERO, |(end, _)| end).max(log.markers_start())
}
