//! Writes snapshots of the metadata image next to the log, so that startup need not replay everything and old segments
//! can be deleted.
//!
//! A snapshot is written from the published image without holding a lock, in the format defined by `metadata`. Two are
//! kept, because a replica may be fetching the older one while the newer one is written. The audit trail needs more.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::FileError;
use ottla_metadata::SnapshotId;
use ottla_metadata::snapshot::{image_records, write_snapshot};
use ottla_records::BuildError;
use ottla_vocabulary::{Duration, Offset};
use ottla_waiting::Work;

use crate::snapshot_file::SnapshotFile;
use crate::{ControllerThread, METADATA_DISK};

/// Why no snapshot was made.
#[derive(Debug, thiserror::Error)]
enum SnapshotFailure {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Build(#[from] BuildError),
}

/// How often to check whether a snapshot is due.
const INTERVAL: Duration = Duration::from_secs(1);

impl ControllerThread {
    /// Makes snapshots when they are due, until the task is dropped.
    pub async fn keep_snapshots(self: Arc<Self>) {
        let runtime = self.disks.runtime();
        let mut last = runtime.now().instant;
        loop {
            self.disks.sleep(INTERVAL).await;
            let (now, interval) = (runtime.now().instant, self.view.config().quorum.snapshot_interval);
            let is_time = interval.is_some_and(|interval| interval <= now.since(last));
            if is_time {
                last = now;
            }
            let this = Arc::clone(&self);
            self.disks.later(METADATA_DISK, Work::Upkeep, move || this.snapshot_if_due(is_time)).await;
        }
    }

    /// Makes a snapshot when `metadata.log.max.record.bytes.between.snapshots` or the time between snapshots has passed.
    fn snapshot_if_due(self: &Arc<Self>, is_time: bool) {
        let (config, image, now) = (self.view.config(), self.view.image(), self.disks.runtime().now());
        let id = SnapshotId { end: image.end, epoch: image.epoch };
        let due = self.act(|controller, _, _| {
            let log = &controller.log;
            let is_large = config.quorum.snapshot_bytes <= log.bytes_since_snapshot;
            // A node that has not learned the high watermark yet has an empty image, which must not overwrite the
            // bootstrap snapshot 0-0.
            let is_new = log.latest_snapshot_id().map_or(Offset::ZERO, |latest| latest.end) < id.end;
            let is_due = is_new && (is_large || is_time);
            is_due.then(|| (log.files.clone(), log.folder.clone(), controller.snapshot_quorum(id.end, now.wall)))
        });
        let Some((files, folder, quorum)) = due.flatten() else { return };
        let mut file = match SnapshotFile::create(&files, folder, id) {
            Ok(file) => file,
            Err(error) => return tracing::error!("make a snapshot of the metadata: {error}"),
        };
        let put = &mut |batch: &[u8]| file.append(batch).map_err(SnapshotFailure::from);
        let written = write_snapshot(id, image_records(&image), &image, &quorum, now.wall, put);
        match written.and_then(|()| Ok(file.finish()?)) {
            Ok(()) => {
                tracing::info!(end = id.end.0, epoch = id.epoch.0, "made a snapshot of the metadata");
                self.meters.snapshot_bytes.store(file.length(), Ordering::Relaxed);
                self.meters.snapshot_nanos.store(now.instant.nanos, Ordering::Relaxed);
                self.act(|controller, _, now| controller.on_snapshot(id, now));
            }
            Err(error) => {
                tracing::error!("make a snapshot of the metadata: {error}");
                file.remove();
            }
        }
    }
}
