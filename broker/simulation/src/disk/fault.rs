//! The faults of a simulated disk.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use ottla_commit_log::{FileError, FileOperation};
use ottla_records::{BatchView, HEADER_BYTES};
use ottla_vocabulary::{Instant, ProducerId};

/// A fault in one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The power fails. The operation may be partly done, and all later ones fail until a restart.
    PowerLoss,
    /// An I/O error. A write may be partly done. A sync may lose its data, and later syncs do not report that.
    Io,
    /// The disk is full. A write may be partly done.
    Full,
}

/// The active and planned faults of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Faults {
    /// The planned faults by operation number, counted from 0.
    pub(crate) planned: BTreeMap<u64, Fault>,
    /// The capacity in bytes.
    pub(crate) capacity: Option<u64>,
    /// Reads fail.
    pub(crate) reads_fail: bool,
    /// No page stays in the page cache.
    pub(crate) is_cold: bool,
    /// An unreadable range of a file, and whether a read has hit it.
    pub(crate) spoiled: Option<(PathBuf, Range<u64>, bool)>,
    /// Paths with this suffix cannot be opened, and so cannot be written or synced.
    pub(crate) unopenable: Option<&'static str>,
    /// Nothing below this folder can be changed or synced.
    pub(crate) broken: Option<PathBuf>,
    /// Syncs fail.
    pub(crate) syncs_fail: bool,
    /// Syncs falsely report success.
    pub(crate) dishonest: Option<DishonestSyncs>,
    /// Compaction output loses its markers.
    pub(crate) drops_markers: bool,
}

/// A failed disk operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The time of the failure.
    pub at: Instant,
    /// The operation, its file or folder, and the reason.
    pub error: FileError,
}

impl Refusal {
    /// Returns whether a log that gets this error on a write fails permanently. A lack of space or descriptors is
    /// transient, except in a sync, which loses its data, and in a truncation, which leaves a partial batch behind.
    pub fn is_for_good(&self) -> bool {
        !self.error.may_be_transient() || matches!(self.error.act, FileOperation::Sync | FileOperation::Truncate)
    }
}

impl Faults {
    /// Clears the producer id of each marker written to a compacted segment, so that it ends no transaction and the
    /// file keeps its size.
    pub(crate) fn tamper(&self, path: &Path, bytes: &mut [u8]) {
        if !self.drops_markers || !path.to_string_lossy().ends_with(".log.cleaned") {
            return;
        }
        let mut position = 0;
        while let Ok(batch) = BatchView::parse(&bytes[position..]) {
            let mut header = *batch.header();
            if header.attributes.is_control() {
                header.producer_id = ProducerId::NONE;
                header.seal(batch.records_bytes());
                bytes[position..][..HEADER_BYTES].copy_from_slice(&header.to_bytes());
            }
            position += header.batch_bytes();
        }
    }

    pub(crate) fn is_unopenable(&self, path: &Path) -> bool {
        self.unopenable.is_some_and(|end| path.to_string_lossy().ends_with(end))
    }
}

/// Ways in which syncs falsely report success. They verify that the checks notice lost data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DishonestSyncs {
    /// Syncs of paths that contain this text do nothing.
    Skipped(&'static str),
    /// Syncs of folders do nothing, so new names are not durable.
    OfFoldersSkipped,
    /// A failed sync reports success, as a retried one does on Linux.
    FailuresHidden,
}
