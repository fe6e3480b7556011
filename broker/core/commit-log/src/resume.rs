//! Resume points: places inside a segment from which recovery continues, so that it reads only what was written later.
//!
//! [`Log::begin_resumable_flush`] syncs the active segment together with its indexes, and then stores a point in a
//! file of its own. That file is never synced: a torn one fails its checksum, and the previous point takes its place.
//! A truncation removes the points after it, and reloads the producers from the latest one before it.
//!
//! A point counts only at or below the checkpointed recovery point. A truncation lowers that first, and the flush that
//! raises it again syncs the folder, so a power failure cannot bring a removed point back into use.

mod format;

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_records::crc::crc32c;
use ottla_vocabulary::Offset;

use crate::files::{FileError, Files, read_whole};
use crate::flush::FlushWork;
use crate::layout::{RESUME_POINT, segment_path};
use crate::log::Log;
use crate::producer_state::ProducerState;
use crate::segment::FILES;
use crate::settings::LogSettings;
use crate::time_index::TimestampOffset;

/// A busy log gets a new point after this many bytes. A point costs three more syncs, and rereading less is cheaper.
const GROWTH_MIN: u32 = 1 << 20;

/// A log that has come to rest needs only this fraction of that growth, because it pays for the point once.
const AT_REST_DIVISOR: u32 = 16;

/// The latest point may be torn, not checkpointed yet, or beyond a truncation, so the one before it is kept too.
const KEPT_MAX: usize = 2;

/// The number of bytes that identify the end of a file.
const TAIL_BYTES: usize = 256;

/// The state of a log at an offset inside a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ResumePoint {
    /// The base offset of the segment.
    base: Offset,
    /// The durable lengths of the segment's [`FILES`].
    pub(crate) lengths: [u32; 4],
    /// The checksums of the last bytes within those lengths. They reveal a file that was cut or rebuilt.
    tails: [u32; 4],
    /// The maximum timestamp in the segment so far.
    pub(crate) largest: TimestampOffset,
    /// The producers. Their end is the offset of the point.
    pub(crate) producers: ProducerState,
}

impl ResumePoint {
    /// Completes a new point once its files are synced. Returns `None` if they cannot be read.
    pub(crate) fn seal(mut self, files: &dyn Files, folder: &Path) -> Option<ResumePoint> {
        self.tails = self.read_tails(files, folder)?;
        Some(self)
    }

    /// Returns `None` if a file is too short or cannot be read.
    fn read_tails(&self, files: &dyn Files, folder: &Path) -> Option<[u32; 4]> {
        let mut tails = [0; 4];
        for (index, length) in self.lengths.into_iter().enumerate().filter(|(_, length)| 0 < *length) {
            let bytes = &mut [0; TAIL_BYTES][..TAIL_BYTES.min(length as usize)];
            let file = files.file(&segment_path(folder, self.base, FILES[index]));
            let read = file.read_at(u64::from(length) - bytes.len() as u64, bytes).ok()?;
            tails[index] = (read == bytes.len()).then(|| crc32c(bytes))?;
        }
        Some(tails)
    }
}

impl Log {
    /// Like [`Log::begin_flush`], and also takes a resume point if the log has grown enough. Call it once before each
    /// checkpoint of the recovery points.
    ///
    /// # Errors
    /// As [`Log::begin_flush`].
    pub fn begin_resumable_flush(&mut self) -> Result<Option<FlushWork>, FileError> {
        self.check_writable()?;
        // The records must be synced even if a full disk has no room for the indexes.
        let point = self.is_resume_point_due().then(|| self.draft_resume_point().map_err(|error| self.noted(error)));
        Ok(self.begin_flush()?.map(|work| work.with_resume_point(point.and_then(Result::ok))))
    }

    /// Returns whether [`Log::begin_resumable_flush`] has nothing to do.
    pub fn is_settled(&mut self) -> bool {
        self.is_durable(self.log_end) && !self.is_resume_point_due()
    }

    fn is_resume_point_due(&mut self) -> bool {
        if self.are_stored_producers_stale() && 0 < self.active().1.size() {
            return true;
        }
        // A log with small segments or a dense index gets denser points too.
        let LogSettings { segment_bytes, index_interval_bytes, .. } = *self.settings;
        let growth_min = GROWTH_MIN.min(segment_bytes / 16).min(index_interval_bytes.saturating_mul(256));
        let growth_min = if self.unflushed_bytes == 0 { growth_min / AT_REST_DIVISOR } else { growth_min };
        // A point must not be larger than the records that it saves reading.
        let point_bytes = self.producers.producers().len() * format::PRODUCER_BYTES_MIN;
        let growth = self.active().1.bytes_since_resume_point();
        growth_min < growth && point_bytes < growth as usize && self.resume_points.last() < Some(&self.log_end)
    }

    fn draft_resume_point(&mut self) -> Result<ResumePoint, FileError> {
        let (place, active) = self.active();
        let (base, largest, lengths) = (active.base(), active.largest(place)?, active.write_out(place)?);
        self.note_indexes_unsynced(self.segments.len() - 1);
        // A point at the same offset has producers that were forgotten since.
        self.forget_resume_points_after(Offset(self.log_end.0 - 1))?;
        self.forgotten_producers = 0;
        Ok(ResumePoint { base, lengths, tails: [0; 4], largest, producers: self.producers.clone() })
    }

    /// Stores the point of a flush that has succeeded. Without the file, the next recovery merely reads more.
    pub(crate) fn store_resume_point(&mut self, point: &ResumePoint) -> Result<(), FileError> {
        let offset = point.producers.end();
        if self.active().1.base() != point.base || Some(&offset) <= self.resume_points.last() {
            return Ok(());
        }
        while KEPT_MAX <= self.resume_points.len() {
            self.files.remove(&self.resume_path(self.resume_points[0]))?;
            self.resume_points.remove(0);
        }
        let file = self.files.create(&self.resume_path(offset))?;
        self.resume_points.push(offset);
        if let Err(error) = file.write_at(0, &[IoSlice::new(&format::render(point))]) {
            return self.forget_resume_points_after(Offset(offset.0 - 1)).and(Err(error));
        }
        self.active().1.on_resume_point(point.lengths[0]);
        Ok(())
    }

    /// Returns the point from which to recover the segment at `base`, and removes all later points.
    pub(crate) fn choose_resume_point(
        &mut self,
        base: Offset,
        synced: Offset,
    ) -> Result<Option<ResumePoint>, FileError> {
        let chosen = self.latest_resume_point(base, synced).filter(|point| point.base == base);
        let offset = chosen.as_ref().map_or(base, |point| point.producers.end());
        if Some(&offset) < self.resume_points.last() {
            self.forget_resume_points_after(offset)?;
            // Recovery now rewrites the index entries that those points declare durable.
            self.files.sync_folder(&self.folder)?;
        }
        Ok(chosen)
    }

    /// Returns the latest point after one offset and at or before another that is intact and matches its segment.
    pub(crate) fn latest_resume_point(&self, after: Offset, up_to: Offset) -> Option<ResumePoint> {
        let mut candidates = self.resume_points.iter().rev().filter(|offset| after < **offset && **offset <= up_to);
        candidates.find_map(|offset| {
            let bytes = read_whole(&*self.files, &self.resume_path(*offset), format::BYTES_MAX).ok()??;
            let point = format::parse(&bytes).filter(|point| point.producers.end() == *offset)?;
            (point.read_tails(&*self.files, &self.folder)? == point.tails).then_some(point)
        })
    }

    pub(crate) fn forget_resume_points_after(&mut self, offset: Offset) -> Result<(), FileError> {
        while let Some(last) = self.resume_points.last().copied().filter(|last| offset < *last) {
            self.files.remove(&self.resume_path(last))?;
            self.resume_points.pop();
            self.note_folder_unsynced();
        }
        Ok(())
    }

    fn resume_path(&self, offset: Offset) -> PathBuf {
        segment_path(&self.folder, offset, RESUME_POINT)
    }
}
