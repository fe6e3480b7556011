//! Copying closed segments to the store: first the chunks, then the index that makes them count.
//!
//! An interrupted copy needs no cleaning up. The next attempt writes the same objects again.
//!
//! Followers copy only what the leader has passed: a segment that is lost, or corrupt on the leader, or a gap from
//! compaction that has another epoch in their logs.

use ottla_commit_log::offload::LocalSegment;
use ottla_commit_log::{Log, ReadLimits};
use ottla_config::broker::tiered::TieredConfig;
use ottla_records::crc::crc32c;
use ottla_records::{BatchBuilder, BatchOptions, stored_batches};
use ottla_tiering::{Catalog, Chunk, Index, Lineage, Piece, Retention, Run, Segment, Stamp};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};
use ottla_waiting::all;

use super::upkeep::committed;
use super::{Failure, Tiered};
use crate::counts::RemoteCount;

impl Tiered {
    /// Copies the next segment in a leader epoch, and returns whether there was one.
    pub(super) async fn copy_next(&self, epoch: LeaderEpoch, leads: bool) -> Result<bool, Failure> {
        let next = self.on_log(move |this, log| this.decide_copy(log, leads)).await?;
        let Some((run, written, index)) = next else { return Ok(false) };
        let copied = self.copy(run, written, index, epoch).await;
        if leads && matches!(copied, Err(Failure::DamagedLog(_) | Failure::Log(_))) {
            self.pass_damage(run.end, epoch).await?;
        }
        copied.inspect_err(|failure| self.count_failure(RemoteCount::FailedCopies, failure))?;
        self.on_copied(run);
        Ok(true)
    }

    /// Makes sure that a segment after an unreadable one is stored, so that followers see a hole and fill it.
    async fn pass_damage(&self, mut end: Offset, epoch: LeaderEpoch) -> Result<(), Failure> {
        loop {
            let decide = move |this: &Tiered, log: &mut Log| {
                // A stamped segment would be useless after a hole.
                let from = end.max(log.removals().end);
                let is_passed = this.remote.catalog().next_stored(&committed(log), from).is_some();
                if is_passed { Ok(None) } else { this.decide_copy_from(log, from) }
            };
            let next = self.on_log(decide).await?;
            let Some((run, written, index)) = next else { return Ok(()) };
            match self.copy(run, written, index, epoch).await {
                Err(Failure::DamagedLog(_) | Failure::Log(_)) => end = run.end,
                copied => return copied.map(drop),
            }
        }
    }

    /// Copies the records of a damaged piece again, and returns the new segment if there is just one.
    pub(super) async fn replace(&self, Piece { segment, offsets }: Piece) -> Result<Option<Segment>, Failure> {
        let epoch = self.partition.status().role.epoch;
        let run = Run { base: offsets.start, end: offsets.end, ..segment.run };
        if self.stamp_from(run.base).await? != segment.stamp {
            return self.bypass(segment, epoch).await.map(|()| None);
        }
        let index = self.on_log(move |_, log| begin_index(log, run)).await?;
        let copied = self.copy(run, segment.latest, index.ok_or(Failure::Outdated)?, epoch).await?;
        if run == segment.run && copied.stamp == segment.stamp && copied != segment {
            self.remote.delete_index(segment).await?;
        }
        Ok(Some(copied))
    }

    /// Copies until readers need neither a damaged segment nor the rest of its chain, and then deletes its index.
    async fn bypass(&self, damaged: Segment, epoch: LeaderEpoch) -> Result<(), Failure> {
        let decide = move |this: &Tiered, log: &mut Log| {
            let mut others = Catalog::clone(&this.remote.catalog());
            others.remove(|one| *one == damaged);
            let chain = damaged.stamp.iter().flat_map(|stamp| others.with_stamp(Some(*stamp)));
            let needed = chain.fold(damaged.run.end, |end, one| end.max(one.run.end));
            let stored = others.stored_end(&committed(log), log.partition_start());
            if needed <= stored {
                return Ok(None);
            }
            if stored < log.log_start() {
                return Err(Failure::Outdated);
            }
            let from = this.copy_start(log, &others, stored);
            this.decide_copy_from(log, from)?.ok_or(Failure::Outdated).map(Some)
        };
        while let Some((run, written, index)) = self.on_log(decide).await? {
            if self.copy(run, written, index, epoch).await? == damaged {
                return Ok(());
            }
        }
        self.remote.delete_index(damaged).await
    }

    async fn copy(
        &self,
        run: Run,
        written: Timestamp,
        mut index: Index,
        epoch: LeaderEpoch,
    ) -> Result<Segment, Failure> {
        self.count(RemoteCount::Copies, 1);
        self.tier.mark(self.remote.topic).await?;
        let stamp = self.stamp_from(run.base).await?;
        index.chunks = self.copy_chunks(run, epoch).await?;
        if self.stamp_from(run.base).await? != stamp {
            return Err(Failure::Outdated);
        }
        let latest = index.chunks.iter().map(|chunk| chunk.latest).max().filter(|time| Timestamp::NONE < *time);
        let bytes = index.chunks.iter().map(|chunk| u64::from(chunk.bytes)).sum();
        let has_producers = !index.state.producers.is_empty();
        let segment = Segment { stamp, run, bytes, latest: latest.unwrap_or(written), has_producers };
        self.put_index(segment, &index).await?;
        self.count(RemoteCount::CopiedBytes, bytes);
        tracing::info!(partition = %self.partition.name, from = run.base.0, to = run.end.0, bytes, "copied a segment to tiered storage");
        Ok(segment)
    }

    async fn stamp_from(&self, from: Offset) -> Result<Option<Stamp>, Failure> {
        self.on_log(move |this, log| Ok(Stamp::of(log, this.tier.env.node_id(), from))).await
    }

    /// Makes a segment count.
    async fn put_index(&self, segment: Segment, index: &Index) -> Result<(), Failure> {
        let folder = &self.remote.folder;
        // An immutable bucket refuses to replace an index, although only its log end may differ.
        if let Err(error) = self.tier.store.put(&folder.index(&segment), index.render()).await
            && !self.remote.read_index(&segment).await.is_ok_and(|stored| stored.chunks == index.chunks)
        {
            return Err(error.into());
        }
        self.remote.change_catalog(|catalog| catalog.insert(segment));
        Ok(())
    }

    /// Returns the next run that is due, the time of its segment, and its index without the chunks.
    fn decide_copy(&self, log: &mut Log, leads: bool) -> Result<Option<(Run, Timestamp, Index)>, Failure> {
        let Some(from) = self.partition.first_unstored(log) else { return Ok(None) };
        let is_half_copied = log.log_end() < log.compacted_end();
        if !leads && (is_half_copied || self.remote.catalog().next_stored(&committed(log), from).is_none()) {
            return Ok(None);
        }
        let from = self.copy_start(log, &self.remote.catalog(), from);
        self.decide_copy_from(log, from)
    }

    /// Returns where to copy in order to get past the stored records. A log that lacks later tombstones needs its own chain.
    fn copy_start(&self, log: &Log, catalog: &Catalog, stored: Offset) -> Offset {
        let stamp = Stamp::of(log, self.tier.env.node_id(), stored);
        stamp.map_or(stored, |stamp| catalog.chain_end(&committed(log), stamp))
    }

    fn decide_copy_from(&self, log: &mut Log, from: Offset) -> Result<Option<(Run, Timestamp, Index)>, Failure> {
        let Some(segment) = log.local_segment(from)? else { return Ok(None) };
        if segment.is_active || settled_end(log) < segment.offsets.end || !self.is_due(&segment) {
            return Ok(None);
        }
        let run = Lineage::of(log, segment.offsets.end).run_from(from);
        let run = run.ok_or_else(|| Failure::Damaged(format!("the leader epoch of offset {from}")))?;
        Ok(begin_index(log, run)?.map(|index| (run, segment.latest, index)))
    }

    fn is_due(&self, segment: &LocalSegment) -> bool {
        let (tiering, wall) = (self.partition.settings.load().tiering, self.tier.env.now().wall);
        let lag = Retention { ms: tiering.lag_ms, bytes: tiering.lag_bytes };
        // As in Kafka, a timestamp in the future does not delay the copy.
        lag.ms == 0
            || (0 < lag.ms && wall < segment.latest)
            || lag.is_exceeded(segment.latest, segment.bytes_after, Some(wall))
    }

    async fn copy_chunks(&self, run: Run, epoch: LeaderEpoch) -> Result<Vec<Chunk>, Failure> {
        let (tier, mut chunks, mut puts, mut base) = (&self.tier, Vec::new(), Vec::new(), run.base);
        let mut charges = Vec::new();
        while base < run.end {
            let (chunk, bytes) = self.on_disk(move |this| this.read_chunk(Run { base, ..run }, epoch)).await?;
            charges.push(tier.budget.usage.charge(chunk.bytes.into()));
            let rate = |config: &TieredConfig| config.copy_rate_max.min(config.store.upload_rate_max);
            tier.pace(&tier.copying, &tier.copy_throttles, rate, chunk.bytes).await;
            puts.push(tier.store.put(&self.remote.folder.chunk(run, &chunk), bytes));
            chunks.push(chunk);
            base = chunk.end;
            if puts.len() == tier.chunks_at_once() || run.end <= base {
                all(std::mem::take(&mut puts)).await.into_iter().collect::<Result<(), _>>()?;
                charges.clear();
            }
        }
        Ok(chunks)
    }

    /// Reads and verifies the first chunk of a run. Its copy will replace those of all replicas.
    fn read_chunk(&self, run: Run, epoch: LeaderEpoch) -> Result<(Chunk, Vec<u8>), Failure> {
        let damaged = || Failure::DamagedLog(run.base);
        let bytes_max = self.tier.config(|config| config.store.chunk_bytes);
        let limits = ReadLimits { upper_bound: run.end, bytes_max, at_least_one: true };
        let (span, may_be_gap) =
            self.with_log(|log| Ok((log.read(run.base, limits)?, log.explains_gap(run.base..run.end)?)))?;
        let bytes = span.map(|span| span.read()).transpose().map_err(|error| Failure::Log(error.into()));
        // Within one leader epoch, a log never gets the records back that it has truncated.
        let has_run = self.with_log(|log| {
            Ok(run.end <= log.log_end() && Lineage::of(log, run.end).run_from(run.base) == Some(run))
        })?;
        if !has_run || self.partition.status().role.epoch != epoch || self.partition.is_closed() {
            return Err(Failure::Outdated);
        }
        let bytes = match bytes? {
            Some(bytes) => bytes,
            None => empty_batch(run).filter(|_| may_be_gap).ok_or_else(damaged)?,
        };
        let mut chunk =
            Chunk { end: Offset::NONE, bytes: bytes.len() as u32, latest: Timestamp::NONE, crc: crc32c(&bytes) };
        for batch in stored_batches(&bytes) {
            let batch = batch.ok().filter(|batch| batch.check_crc().is_ok() && chunk.end <= batch.header().base_offset);
            let header = *batch.ok_or_else(damaged)?.header();
            (chunk.end, chunk.latest) = (header.next_offset(), chunk.latest.max(header.max_timestamp));
        }
        if run.base < chunk.end && chunk.end <= run.end { Ok((chunk, bytes)) } else { Err(damaged()) }
    }
}

/// Returns the offset before which all transactions have ended, and no power failure lets other records take an offset.
fn settled_end(log: &Log) -> Offset {
    log.last_stable_offset().min(log.recovery_point())
}

/// Returns the index of a run without its chunks, if the run can be copied.
fn begin_index(log: &mut Log, run: Run) -> Result<Option<Index>, Failure> {
    if settled_end(log) < run.end {
        return Ok(None);
    }
    Ok(Some(Index {
        chunks: Vec::new(),
        aborted: log.aborted_transactions(run.base, run.end)?,
        log_end: log.last_epoch().map(|epoch| (epoch, log.log_end())),
        source: None,
        state: log.state_at(run.end)?,
    }))
}

/// Returns a batch that leads readers to the end of a run that ends in a gap.
pub(super) fn empty_batch(run: Run) -> Option<Vec<u8>> {
    let options = BatchOptions {
        base_offset: Offset(run.end.0 - 1),
        partition_leader_epoch: run.epoch,
        ..BatchOptions::default()
    };
    BatchBuilder::new(options).finish().ok()
}
