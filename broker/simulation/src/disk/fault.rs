//! What goes wrong on a simulated disk, and when.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use ottla_commit_log::{Act, FileError};
use ottla_records::{BatchView, HEADER_BYTES};
use ottla_vocabulary::{Instant, ProducerId};

/// Something that goes wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The power goes: the operation is done in part or not at all, and everything after it fails until a restart.
    PowerLoss,
    /// The operation fails with an error of the disk. A write may have been done in part; of a sync, what it should have
    /// made durable is lost, and no later sync says so.
    Io,
    /// The disk is full: a write is done in part.
    Full,
}

/// Which operation meets which fault, and how large the disk is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Faults {
    /// By the number of the operation, from 0.
    pub(crate) planned: BTreeMap<u64, Fault>,
    /// No more bytes than these fit.
    pub(crate) capacity: Option<u64>,
    /// Reads fail.
    pub(crate) reads_fail: bool,
    /// This stretch of this file cannot be read, and whether somebody has found out.
    pub(crate) spoiled: Option<(PathBuf, Range<u64>, bool)>,
    /// What has a path that ends in this cannot be opened, and so neither be written nor synced.
    pub(crate) unopenable: Option<&'static str>,
    /// Nothing below this folder can be changed or synced.
    pub(crate) broken: Option<PathBuf>,
    /// Syncs fail.
    pub(crate) syncs_fail: bool,
    /// Syncs do not do what they say.
    pub(crate) dishonest: Option<DishonestSyncs>,
    /// What compaction writes loses its markers.
    pub(crate) drops_markers: bool,
}

/// An operation that the disk refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// When.
    pub at: Instant,
    /// The operation, its file or folder, and the reason.
    pub error: FileError,
}

impl Refusal {
    /// Whether a log that met this refusal while it was written takes no more records. Lack of room and of descriptors pass,
    /// except for a sync, which loses what it should have written, and for cutting off a part of a batch, which stays.
    pub fn is_for_good(&self) -> bool {
        !self.error.may_pass() || matches!(self.error.act, Act::Sync | Act::Truncate)
    }
}

impl Faults {
    /// Takes the producer from each marker that is written to a compacted segment, so that it ends nothing and the file keeps its size.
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

/// A disk, or what stands between it and the log, that lies about syncs: to see that the checkers of a world notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DishonestSyncs {
    /// They do nothing and say that they did: those of paths that contain this.
    Skipped(&'static str),
    /// Those of folders do nothing: new names are not durable.
    OfFoldersSkipped,
    /// Those that fail are asked again, and then report success, as Linux does.
    FailuresHidden,
}
