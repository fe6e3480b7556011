//! Reports the events that an earlier process may have taken with it. They were only in its memory.
//!
//! An empty file exists from the start of a process until it stops with nothing queued. A start that finds it queues a gap.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_peers::Trail;
use ottla_vocabulary::Now;

const FILE: &str = ".ottla_audit";

/// The file of this process.
#[derive(Debug)]
pub(crate) struct Marker {
    files: Arc<dyn Files>,
    path: PathBuf,
}

impl Marker {
    /// Creates the file, and queues a gap if it was there. Blocks on the disk.
    pub(crate) fn open(files: &Arc<dyn Files>, directory: &Path, trail: &Trail, now: Now) -> Marker {
        let path = directory.join(FILE);
        if !matches!(files.facts(&path), Ok(None)) {
            trail.report_lost(now);
        }
        // A broker must start on a full disk too.
        if let Err(error) = files.create(&path).and_then(|_| files.sync_folder(directory)) {
            tracing::warn!("a crash of this process may leave no gap in the audit topic: {error}");
        }
        Marker { files: Arc::clone(files), path }
    }

    /// Removes the file unless events are left. Blocks on the disk.
    pub(crate) fn close(&self, trail: &Trail) {
        if trail.is_drained()
            && let Err(error) = self.files.remove(&self.path)
        {
            tracing::warn!("the next start will report a needless gap in the audit topic: {error}");
        }
    }
}
