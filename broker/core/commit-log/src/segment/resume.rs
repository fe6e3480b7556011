//! A segment's side of [resume points](crate::resume): measuring its files, and cutting its indexes back for recovery.

use super::{INDEXES, Place, Segment};
use crate::files::FileError;
use crate::layout::{TRANSACTION_INDEX, segment_path};
use crate::resume::ResumePoint;
use crate::{offset_index, time_index, transaction_index};

impl Segment {
    /// Returns the number of bytes that a recovery would read, at most.
    pub(crate) fn bytes_since_resume_point(&self) -> u32 {
        self.size - self.resume_position
    }

    /// Records that a point at this position was stored.
    pub(crate) fn on_resume_point(&mut self, position: u32) {
        self.resume_position = position;
    }

    /// Writes the buffered index entries, and returns the lengths of the segment's [files](super::FILES).
    pub(crate) fn write_out(&mut self, place: Place<'_>) -> Result<[u32; 4], FileError> {
        self.write_indexes(place)?;
        let aborted = place.files.facts(&segment_path(place.folder, self.base, TRANSACTION_INDEX))?;
        let (size, indexes) = (self.size, self.load_indexes(place)?);
        Ok([
            size,
            indexes.offset.entries.count() * offset_index::ENTRY_BYTES as u32,
            indexes.time.entries.count() * time_index::ENTRY_BYTES as u32,
            aborted.map_or(0, |metadata| transaction_index::whole(metadata.length) as u32),
        ])
    }

    /// Cuts the indexes back to a point, or empties them. The caller then passes every later batch, in order, to
    /// [`Segment::note_found`].
    pub(crate) fn rewind(&mut self, place: Place<'_>, point: Option<&ResumePoint>) -> Result<(), FileError> {
        let [position, lengths @ ..] = point.map_or([0; 4], |point| point.lengths);
        for (suffix, length) in INDEXES.into_iter().zip(lengths) {
            let path = segment_path(place.folder, self.base, suffix);
            // A file of the right length is cut too, because a failed sync may have lost an earlier truncation.
            if place.files.facts(&path)?.is_some() {
                place.files.file(&path).truncate(length.into())?;
            }
        }
        self.indexes = Some(self.open_indexes(place)?);
        (self.first_timestamp, self.largest, self.aborted) = (None, point.map(|point| point.largest), None);
        (self.size, self.resume_position, self.bytes_since_entry) = (position, position, 0);
        Ok(())
    }
}
