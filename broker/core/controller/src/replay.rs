//! Replays the committed part of the metadata log for this node's broker.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::Span;
use ottla_metadata::Metadata;
use ottla_peers::Trail;
use ottla_vocabulary::Offset;

use crate::audit::replay_logged;
use crate::metadata_log::{METADATA_TOPIC, replay_span};
use crate::thread::Term;
use crate::{ControllerThread, MetadataLogError};

/// The size of one read of the metadata log.
const FETCH_BYTES: u32 = 1 << 20;

impl ControllerThread {
    /// Waits until there are committed records to replay from `end`.
    pub async fn committed_beyond(&self, end: Offset) {
        // The first image must be up to date: a snapshot alone may contain deleted topics and lack their successors
        // of the same name.
        let is_ready =
            |term: &mut Term, committed| (end < committed && (end != Offset::ZERO || term.has_caught_up)).then_some(());
        self.term.until(end, is_ready).await;
    }

    /// Brings `metadata` up to the high watermark. May block on the disk.
    ///
    /// # Errors
    /// When the log or a snapshot cannot be read.
    pub fn replay_committed(self: &Arc<Self>, metadata: &mut Metadata) -> Result<(), MetadataLogError> {
        // Every controller logs a change, because the active one may end before the commit. A start repeats no lines.
        let logs = self.view.config().roles.controller && metadata.image().end != Offset::ZERO && Trail::is_logged();
        // A new process has replayed nothing, and one that was paused may need records that are now only in a snapshot.
        let log_start = self.act(|controller, _, _| controller.log.start_offset());
        if metadata.image().end == Offset::ZERO || log_start.is_some_and(|start| metadata.image().end < start) {
            self.load_snapshot(metadata)?;
        }
        metadata.collect_removals();
        let folder = Path::new(METADATA_TOPIC);
        while let Some(read) = self.read_metadata(metadata.image().end) {
            let Some(span) = read else { return Err(MetadataLogError::Unreadable(folder.to_owned())) };
            if logs {
                replay_logged(metadata, &span.read()?)?;
            } else {
                replay_span(metadata, &span.read()?, folder)?;
            }
        }
        Ok(())
    }

    /// Reads committed records from an offset. Returns `None` if there are none, and `Some(None)` if the read fails.
    pub(crate) fn read_metadata(self: &Arc<Self>, from: Offset) -> Option<Option<Span>> {
        let read = self.act(|controller, _, _| {
            let committed = controller.log.high_watermark();
            (from < committed).then(|| controller.log.read(from, committed, FETCH_BYTES).ok().flatten())
        });
        read.flatten()
    }

    fn load_snapshot(self: &Arc<Self>, metadata: &mut Metadata) -> Result<(), MetadataLogError> {
        let Some(snapshot) = self.act(|controller, _, _| controller.snapshot()) else { return Ok(()) };
        if let Some((id, bytes)) = snapshot? {
            let read = ottla_metadata::snapshot::read_snapshot(id, &bytes);
            *metadata = read.map_err(|error| MetadataLogError::Damaged(id.file_name().into(), error.to_string()))?.0;
            self.meters.loaded_snapshots.fetch_add(1, Ordering::Relaxed);
            self.meters.snapshot_bytes.store(bytes.len() as u64, Ordering::Relaxed);
        }
        Ok(())
    }
}
