//! Looking up records by time: ListOffsets.

use std::cmp::Reverse;

use ottla_records::compression::memory::QUICK_BYTES_MAX;
use ottla_records::{BatchError, BatchHeader, BatchView, Decompressor, TimestampType};
use ottla_vocabulary::{Offset, Timestamp};

use crate::log::Log;
use crate::read::ReadError;
use crate::time_index::TimestampOffset;
use crate::walk::{FoundBatch, WalkError};

/// After this many scans, a lookup keeps the log's lock. Otherwise new batches could defer it forever.
const DEFERRALS_MAX: usize = 4;

/// The slow scans of one lookup, which run without the log's lock.
#[derive(Debug, Default)]
pub struct Scans {
    keeps_lock: bool,
    deferred: Option<(Scan, Vec<u8>)>,
    done: Vec<(Scan, Scanned)>,
}

type Scanned = Result<Option<TimestampOffset>, BatchError>;

/// A search in one batch, from the log start on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Scan {
    header: BatchHeader,
    /// The lowest timestamp to find, or `None` for the maximum.
    from: Option<Timestamp>,
    log_start: Offset,
    record_bytes_max: i32,
}

impl Scans {
    /// Returns whether the lookup has failed with [`ReadError::Deferred`].
    pub fn has_deferred(&self) -> bool {
        self.deferred.is_some()
    }

    /// Runs the deferred scan. Returns whether there was one.
    pub fn run_deferred(&mut self) -> bool {
        let Some((scan, bytes)) = self.deferred.take() else { return false };
        self.done.push((scan, scan.run(&bytes, &mut Decompressor::new())));
        self.keeps_lock = DEFERRALS_MAX <= self.done.len();
        true
    }

    fn run_or_defer(&mut self, scan: Scan, bytes: Vec<u8>) -> Option<Scanned> {
        if let Some((_, scanned)) = self.done.iter().find(|(done, _)| *done == scan) {
            return Some(scanned.clone());
        }
        let mut decompressor = Decompressor::new();
        let cutoff = if self.keeps_lock { u64::MAX } else { QUICK_BYTES_MAX };
        decompressor.set_cutoff(cutoff);
        let is_slow = BatchView::parse(&bytes).is_ok_and(|batch| cutoff < batch.cost().output_bytes);
        let scanned = (!is_slow).then(|| scan.run(&bytes, &mut decompressor)).filter(|_| !decompressor.is_cut_off());
        self.deferred = scanned.is_none().then_some((scan, bytes));
        scanned
    }
}

impl Scan {
    fn accepts(&self, record: &TimestampOffset) -> bool {
        self.log_start <= record.offset && self.from.is_none_or(|from| from <= record.timestamp)
    }

    fn run(&self, bytes: &[u8], decompressor: &mut Decompressor) -> Scanned {
        let mut best = None;
        first_in(bytes, decompressor, self.record_bytes_max, |one| {
            best = best.into_iter().chain(self.accepts(one).then_some(*one)).min_by_key(rank);
            best.is_some() && self.from.is_some()
        })?;
        Ok(best)
    }
}

impl Log {
    /// Returns the leader epoch of a record, which ListOffsets reports with its offset.
    pub fn epoch_of(&self, offset: Offset) -> Option<ottla_vocabulary::LeaderEpoch> {
        self.epochs.epoch_of(offset).or_else(|| self.offloaded.as_ref()?.epochs.epoch_of(offset))
    }

    /// Finds the first record with this or a later timestamp.
    ///
    /// # Errors
    /// On an I/O error, or if a batch cannot be decompressed.
    pub fn offset_for_time(&mut self, timestamp: Timestamp) -> Result<Option<TimestampOffset>, ReadError> {
        self.search_time(timestamp, &mut Scans { keeps_lock: true, ..Scans::default() })
    }

    /// Like [`Log::offset_for_time`], but defers slow scans.
    ///
    /// # Errors
    /// Also [`ReadError::Deferred`].
    pub fn search_time(
        &mut self,
        timestamp: Timestamp,
        scans: &mut Scans,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        for index in 0..self.segments.len() {
            let (place, segment) = self.segment(index);
            if segment.largest(place)?.timestamp < timestamp {
                continue;
            }
            let log_start = self.log_start;
            let (place, segment) = self.segment(index);
            let mut walk = {
                let from = segment.position_for_time(place, timestamp);
                segment.walk(place, from)
            };
            while let Some(batch) = self.in_segment(index, |_, _| walk.next())? {
                if batch.header.last_offset() < log_start || batch.header.max_timestamp < timestamp {
                    continue;
                }
                let found = self.first_record(index, &batch, Some(timestamp), scans)?;
                if found.is_some() {
                    return Ok(found);
                }
            }
        }
        Ok(None)
    }

    /// Finds the first record with the maximum timestamp at or after the log start. Returns `None` if no record has a
    /// timestamp.
    ///
    /// # Errors
    /// On an I/O error, or if a batch cannot be decompressed.
    pub fn offset_of_max_timestamp(&mut self) -> Result<Option<TimestampOffset>, ReadError> {
        self.search_max_timestamp(&mut Scans { keeps_lock: true, ..Scans::default() })
    }

    /// Like [`Log::offset_of_max_timestamp`], but defers slow scans.
    ///
    /// # Errors
    /// Also [`ReadError::Deferred`].
    pub fn search_max_timestamp(&mut self, scans: &mut Scans) -> Result<Option<TimestampOffset>, ReadError> {
        let mut segments = Vec::new();
        for index in self.segment_of(self.log_start)..self.segments.len() {
            let (place, segment) = self.segment(index);
            segments.push((index, segment.largest(place)?));
        }
        segments.sort_by_key(|(_, largest)| rank(largest));
        let mut latest = None;
        for (index, largest) in segments {
            // No record of this segment or of the remaining ones can rank before the one that was found.
            let bound = TimestampOffset { offset: self.segments[index].base(), ..largest };
            if largest.timestamp <= Timestamp::NONE || latest.is_some_and(|latest| rank(&latest) < rank(&bound)) {
                break;
            }
            latest = latest.into_iter().chain(self.latest_in(index, largest, scans)?).min_by_key(rank);
        }
        Ok(latest.filter(|latest| Timestamp::NONE < latest.timestamp))
    }

    /// Finds the first record with the maximum timestamp of a segment. Uses the indexes, unless DeleteRecords or
    /// compaction has removed the indexed record: then it scans the segment's headers.
    fn latest_in(
        &mut self,
        index: usize,
        largest: TimestampOffset,
        scans: &mut Scans,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let start = self.log_start;
        if let Some(batch) = self.in_segment(index, |place, segment| segment.find(place, largest.offset))?
            && let Some(found) = self.first_record(index, &batch, Some(largest.timestamp), scans)?
        {
            return Ok(Some(found));
        }
        let Some(first) = self.in_segment(index, |place, segment| segment.find(place, start))? else { return Ok(None) };
        let (place, segment) = self.segment(index);
        let mut walk = segment.walk(place, first.end() as u32);
        let mut later: Option<FoundBatch> = None;
        while let Some(batch) = self.in_segment(index, |_, _| walk.next())? {
            let is_later = later.is_none_or(|later| later.header.max_timestamp < batch.header.max_timestamp);
            if is_later && 0 < batch.header.records_count {
                later = Some(batch);
            }
        }
        // The maximum timestamp of the first batch may belong to a record before the log start.
        let mut latest: Option<TimestampOffset> = None;
        for batch in [first].into_iter().chain(later) {
            latest = latest.into_iter().chain(self.first_record(index, &batch, None, scans)?).min_by_key(rank);
        }
        Ok(latest)
    }

    /// Finds the first record of a batch with a timestamp of at least `from`, or with its maximum timestamp.
    fn first_record(
        &mut self,
        index: usize,
        batch: &FoundBatch,
        from: Option<Timestamp>,
        scans: &mut Scans,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let header = &batch.header;
        if header.last_offset() < self.log_start {
            return Ok(None);
        }
        let record_bytes_max = self.settings.decompressed_record_bytes_max;
        let scan = Scan { header: *header, from, log_start: self.log_start, record_bytes_max };
        let has_gaps = i64::from(header.records_count) <= i64::from(header.last_offset_delta);
        if header.attributes.timestamp_type() == TimestampType::LogAppendTime && !has_gaps {
            // All records have the batch's timestamp, so there is no need to decompress them.
            let offset = header.base_offset.max(self.log_start);
            let found = TimestampOffset { timestamp: batch.header.max_timestamp, offset };
            return Ok(scan.accepts(&found).then_some(found));
        }
        let found = self.in_segment(index, |place, segment| {
            let mut bytes = vec![0; batch.header.batch_bytes()];
            let read = segment.log(place).read_at(batch.position.into(), &mut bytes)?;
            bytes.truncate(read);
            let scanned = scans.run_or_defer(scan, bytes).transpose();
            scanned.map_err(|error| WalkError::Batch { position: batch.position.into(), error })
        });
        found?.ok_or(ReadError::Deferred)
    }
}

/// The most bytes of a batch that a lookup decompresses, as a stream. It is not a setting, because the batch may be
/// older than the setting. Without a limit, a decompression bomb could hold the log's lock indefinitely.
const UNPACKED_BYTES_MAX: u64 = 2 << 30;

/// Orders records by descending timestamp, then by ascending offset.
fn rank(record: &TimestampOffset) -> (Reverse<Timestamp>, Offset) {
    (Reverse(record.timestamp), record.offset)
}

/// Finds the first record of a batch that satisfies `wanted`.
///
/// # Errors
/// If the batch is corrupt, or a record is too large.
pub fn first_in(
    bytes: &[u8],
    decompressor: &mut Decompressor,
    record_bytes_max: i32,
    mut wanted: impl FnMut(&TimestampOffset) -> bool,
) -> Result<Option<TimestampOffset>, BatchError> {
    let view = BatchView::parse_stored(bytes)?;
    let wanted = |offset, timestamp| wanted(&TimestampOffset { timestamp, offset });
    let found = view.find_record(decompressor, record_bytes_max, UNPACKED_BYTES_MAX, wanted)?;
    Ok(found.map(|(offset, timestamp)| TimestampOffset { timestamp, offset }))
}
