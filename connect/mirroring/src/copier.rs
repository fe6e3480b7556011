//! The queue of one partition between a fetch from the source and the target's acknowledgement.
//!
//! A batch gets its sequence number when it is queued, and is resent unchanged until it is acknowledged. Nothing is sent
//! before the cursor from which the copier started is saved, because a successor could not recognize those records.

use std::collections::VecDeque;
use std::ops::Range;

use ottla_records::{BatchView, Codec, Decompressor};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use crate::batches::{CopyError, Outgoing, Packer, SMALL_BYTES_MAX, records};
use crate::progress::{Cursor, Progress};
use crate::runs::{Page, Run};
use crate::sharing::Gap;

/// The number of unacknowledged batches. A broker recognizes duplicates of a producer's last five batches.
pub const IN_FLIGHT_MAX: usize = 5;
/// The number of acknowledged records after the saved cursor at which sending pauses. It bounds the tail that a
/// successor holds in memory.
pub const UNSAVED_RECORDS_MAX: u64 = 200_000;
/// The time between two batches after which the target may have forgotten the producer. Brokers wait a day by default.
const IDLE_MILLIS_MAX: i64 = 60_000;

/// The queue of one partition.
#[derive(Debug)]
pub struct Copier {
    progress: Progress,
    /// The codec that all batches must have on the target.
    codec: Option<Codec>,
    /// Whether records keep their offsets.
    keeps_offsets: bool,
    queue: VecDeque<Outgoing>,
    queued_bytes: usize,
    /// The source offset to fetch next.
    fetch_offset: Offset,
    /// The number of acknowledged records.
    written: u64,
    /// The value of `written` at the saved cursor; `None` until a cursor of this copier is saved.
    saved: Option<u64>,
    /// The cursor of the last snapshot, or the stored one.
    latest: Option<Cursor>,
    /// The latest timestamp of the last acknowledged batch; `None` before the first, and after a failed request.
    acknowledged: Option<Timestamp>,
    /// The source's leader epochs in the offsets that are queued, ascending.
    epochs: VecDeque<(Range<Offset>, LeaderEpoch)>,
    /// Forces an immediate save of the start position, even for an empty partition.
    must_save_start: bool,
}

/// What must be saved of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The pages, which are written before the cursor.
    pub pages: Vec<Page>,
    /// The gap in the pages, which is inspected before they are written.
    pub gap: Option<Gap>,
    /// The cursor, if it has changed.
    pub cursor: Option<Cursor>,
    /// The number of records that the copier has written up to the cursor.
    pub written: u64,
}

impl Copier {
    /// Starts from a recovered progress. `saved` is the partition's cursor in Connect's offset topic, if it has one.
    pub fn new(progress: Progress, saved: Option<Cursor>, codec: Option<Codec>) -> Copier {
        let cursor = progress.cursor();
        let (queue, fetch_offset, latest) = (VecDeque::new(), cursor.position, saved);
        let saved = (saved == Some(cursor)).then_some(0);
        Copier {
            progress,
            codec,
            keeps_offsets: false,
            queue,
            queued_bytes: 0,
            fetch_offset,
            written: 0,
            saved,
            latest,
            acknowledged: None,
            epochs: VecDeque::new(),
            must_save_start: false,
        }
    }

    /// Like [`Copier::new`], for [identical offsets](crate::identical).
    pub fn identical(progress: Progress, saved: Option<Cursor>, codec: Option<Codec>) -> Copier {
        let mut copier = Copier { keeps_offsets: true, ..Copier::new(progress, saved, codec) };
        // The target must reach the start of the source even if no record follows.
        copier.accept((&[], copier.fetch_offset), 0, &mut Decompressor::new()).expect("there is no batch to rebuild");
        copier
    }

    /// Requests an immediate save of the first position. A successor that found none would start wherever the source
    /// starts or ends by then, and would not notice the records in between.
    pub fn save_start(&mut self) {
        self.must_save_start = true;
    }

    /// Sets [`Cursor::needs_audit`]. Sending waits until that is saved, because a successor may not fetch the holes again.
    pub fn request_audit(&mut self) {
        if !std::mem::replace(&mut self.progress.cursor.needs_audit, true) {
            self.saved = None;
            self.latest = None;
        }
    }

    /// Records that an audit has found no missed tombstone.
    pub fn on_audited(&mut self) {
        self.progress.cursor.needs_audit = false;
    }

    /// Notes the source's leader epoch in some offsets that follow all that were noted before.
    pub fn note_epoch(&mut self, offsets: Range<Offset>, epoch: LeaderEpoch) {
        match self.epochs.back_mut() {
            Some((known, last)) if *last == epoch => known.end = known.end.max(offsets.end),
            _ => self.epochs.push_back((offsets, epoch)),
        }
    }

    /// Returns the cursor after the acknowledged records.
    pub fn cursor(&self) -> Cursor {
        let mut cursor = self.progress.cursor();
        if self.queue.is_empty() && cursor.position < self.fetch_offset {
            cursor.examined = cursor.examined.max(self.fetch_offset);
        }
        cursor
    }

    /// Returns the source offset to fetch next.
    pub fn fetch_offset(&self) -> Offset {
        self.fetch_offset
    }

    /// Returns the size of the queued batches.
    pub fn queued_bytes(&self) -> usize {
        self.queued_bytes
    }

    /// Returns the number of queued records.
    pub fn queued_records(&self) -> u64 {
        self.queue.iter().map(|batch| batch.count as u64).sum()
    }

    /// Returns whether more should be fetched. While many small batches wait, the source accumulates further ones,
    /// which can then be merged.
    pub fn has_room(&self, bytes_max: usize) -> bool {
        let has_small_backlog =
            2 * IN_FLIGHT_MAX <= self.queue.len() && self.queued_bytes < self.queue.len() * SMALL_BYTES_MAX;
        self.queued_bytes < bytes_max && !has_small_backlog
    }

    /// Queues the visible batches of a fetch that has reached the offset `next`. Stops early once `bytes_max` are queued.
    ///
    /// # Errors
    /// If a batch cannot be rebuilt. Nothing is queued then.
    pub fn accept(
        &mut self,
        (batches, mut next): (&[BatchView<'_>], Offset),
        bytes_max: usize,
        decompressor: &mut Decompressor,
    ) -> Result<(), CopyError> {
        let cursor = &self.progress.cursor;
        let sequence = self.queue.back().map_or(cursor.sequence, |last| last.sequence.plus(last.count));
        let follows = self.keeps_offsets.then(|| self.queue.back().map_or(cursor.target_end, Outgoing::source_end));
        let mut packer = Packer::new((cursor.producer, cursor.epoch), sequence, follows);
        let is_small = |index: usize| batches.get(index).is_some_and(|batch| batch.bytes().len() < SMALL_BYTES_MAX);
        let (mut bytes, mut counted) = (self.queued_bytes, 0);
        for (index, batch) in batches.iter().enumerate() {
            let header = batch.header();
            bytes += packer.packed[counted..].iter().map(|batch| batch.bytes.len()).sum::<usize>();
            counted = packer.packed.len();
            if 0 < counted && bytes_max <= bytes {
                next = header.base_offset;
                break;
            }
            let own_codec = header.attributes.codec()?;
            let codec = self.codec.unwrap_or(own_codec);
            let is_merged = is_small(index) && (is_small(index + 1) || index.checked_sub(1).is_some_and(is_small));
            if packer.can_forward(header) && self.fetch_offset <= header.base_offset && codec == own_codec && !is_merged
            {
                packer.forward(batch)?;
                continue;
            }
            for record in records(batch, decompressor)? {
                let record = record?;
                if self.fetch_offset <= record.offset {
                    packer.add(&record, header, codec)?;
                }
            }
        }
        packer.close_at(next)?;
        self.queued_bytes += packer.packed.iter().map(|batch| batch.bytes.len()).sum::<usize>();
        self.queue.extend(packer.packed);
        for header in batches.iter().map(BatchView::header).filter(|header| header.base_offset < next) {
            self.note_epoch(header.base_offset..header.next_offset(), header.partition_leader_epoch);
        }
        self.fetch_offset = self.fetch_offset.max(next);
        Ok(())
    }

    /// Moves the cursor to the end of the last fetch, unless records are queued. After a fetch of the opposite mirror's
    /// copies, no acknowledgement would move it.
    pub fn pass_copies(&mut self) {
        if self.queue.is_empty() && self.progress.cursor.position < self.fetch_offset {
            let epoch = self.take_epoch(Offset(self.fetch_offset.0 - 1));
            (self.progress.cursor.position, self.progress.cursor.source_epoch) = (self.fetch_offset, epoch);
        }
    }

    /// Returns the batches that may be sent now, in order.
    pub fn sendable(&self) -> impl Iterator<Item = &Outgoing> {
        let times = self.acknowledged.zip(self.queue.front().map(|first| first.max_timestamp));
        let is_flowing = times.is_some_and(|(last, next)| next.0.saturating_sub(last.0) < IDLE_MILLIS_MAX);
        let count = match self.saved {
            Some(saved) if UNSAVED_RECORDS_MAX <= self.written - saved => 0,
            // A broker accepts any sequence number from a producer that it does not know. If it rejected the first
            // batch, it would accept the second in its place.
            Some(_) if !is_flowing => 1,
            Some(_) => IN_FLIGHT_MAX,
            None => 0,
        };
        self.queue.iter().take(count)
    }

    /// Returns the oldest batch that is not acknowledged.
    pub fn first(&self) -> Option<&Outgoing> {
        self.queue.front()
    }

    /// Records that the oldest batch is on the target at this offset, and returns the batch.
    pub fn acknowledge(&mut self, mut target: Offset) -> Outgoing {
        let batch = self.queue.pop_front().expect("only a queued batch is sent");
        for (source, count) in &batch.sources {
            // With identical offsets, the gap before the batch is part of the run.
            let gap = if self.keeps_offsets { source.0 - self.progress.cursor.target_end.0 } else { 0 };
            let run =
                Run { source: Offset(source.0 - gap), target: Offset(target.0 - gap), count: gap + i64::from(*count) };
            let epoch = self.take_epoch(Offset(run.source_end().0 - 1));
            self.progress.advance(run, epoch);
            target = run.target_end();
        }
        self.progress.cursor.sequence = batch.sequence.plus(batch.count);
        self.queued_bytes -= batch.bytes.len();
        self.written += batch.count as u64;
        self.acknowledged = Some(batch.max_timestamp);
        batch
    }

    /// Returns the source's leader epoch at an offset, and forgets the earlier ones.
    fn take_epoch(&mut self, offset: Offset) -> LeaderEpoch {
        while self.epochs.pop_front_if(|(offsets, _)| offsets.end <= offset).is_some() {}
        self.epochs
            .front()
            .filter(|(offsets, _)| offsets.contains(&offset))
            .map_or(LeaderEpoch::NONE, |(_, epoch)| *epoch)
    }

    /// Records that a request has failed, so that the next one has a single batch. Under a quota, a whole burst may take
    /// longer than its timeout every time.
    pub fn on_failed(&mut self) {
        self.acknowledged = None;
    }

    /// Splits the oldest batch, which the target has rejected as too large. Returns `false` if it has only one record.
    ///
    /// # Errors
    /// If the batch cannot be rebuilt.
    pub fn split_first(&mut self, decompressor: &mut Decompressor) -> Result<bool, CopyError> {
        let Some(first) = self.queue.front().filter(|first| 1 < first.count) else { return Ok(false) };
        let parts = first.split(decompressor)?;
        self.queued_bytes -= first.bytes.len();
        self.queue.pop_front();
        for part in parts.into_iter().rev() {
            self.queued_bytes += part.bytes.len();
            self.queue.push_front(part);
        }
        Ok(true)
    }

    /// Returns whether sending waits for a save, or soon will.
    pub fn needs_save(&self) -> bool {
        let is_urgent = !self.queue.is_empty() || (self.must_save_start && self.latest.is_none());
        self.saved.map_or(is_urgent, |saved| UNSAVED_RECORDS_MAX / 4 <= self.written - saved)
    }

    /// Returns what has changed since the last snapshot, if anything. Snapshots must be saved in order.
    pub fn snapshot(&mut self) -> Option<Snapshot> {
        let cursor = self.cursor();
        let is_empty = cursor.position == Offset::ZERO && self.queue.is_empty();
        let is_untouched = self.latest.is_none() && is_empty && !self.must_save_start;
        let cursor = (self.latest != Some(cursor) && !is_untouched).then_some(cursor);
        self.latest = cursor.or(self.latest);
        let (pages, gap) = (self.progress.take_pages(), self.progress.take_gap());
        (cursor.is_some() || !pages.is_empty()).then_some(Snapshot { pages, gap, cursor, written: self.written })
    }

    /// Records that a snapshot of this copier has been saved.
    pub fn on_saved(&mut self, snapshot: &Snapshot) {
        if snapshot.cursor.is_some_and(|saved| saved.needs_audit || !self.progress.cursor.needs_audit) {
            self.saved = Some(snapshot.written);
        }
    }
}
