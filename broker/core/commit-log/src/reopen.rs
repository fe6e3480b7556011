//! Recovers a failed log while the broker runs, as the next start would.
//!
//! A truncation or a compaction that finds its disk full stops halfway. The files are then as after a kill, but the log's
//! state in memory does not match them.

use std::io::IoSlice;
use std::sync::Arc;

use ottla_vocabulary::{Now, TopicPartition};

use crate::files::{FileError, FileOperation};
use crate::layout::DELETED;
use crate::log::Log;
use crate::positions::RecoveryPoints;
use crate::recover::Checkpointed;

/// The free space that is required before recovery starts. It is enough for the small files that recovery writes.
const ROOM_BYTES: usize = 16 << 10;

impl Log {
    /// Returns whether the log has failed only for lack of space or descriptors, so that recovery can repair it.
    pub fn can_reopen(&self) -> bool {
        self.failure().is_some_and(|error| error.may_be_transient() && error.act != FileOperation::Sync)
    }

    fn check_room(&self) -> Result<(), FileError> {
        let path = self.folder.join(format!("room{DELETED}"));
        let written = self.files.create(&path).and_then(|file| file.write_at(0, &[IoSlice::new(&[0; ROOM_BYTES])]));
        self.files.remove(&path).and(written)
    }
}

impl RecoveryPoints {
    /// Replaces a log that [can be reopened](Log::can_reopen) by the result of its recovery.
    ///
    /// # Errors
    /// On an I/O error. The log stays failed, and the call can be repeated.
    pub fn reopen(&self, partition: &TopicPartition, log: &mut Log, now: Now) -> Result<(), FileError> {
        // The log stays readable until there is room for recovery.
        log.check_room()?;
        log.end_lease()?;
        let failure = Arc::clone(&log.failure);
        let _no_flush_runs = failure.turn();
        (log.unreadable, log.lineage) = (failure.get().cloned(), Arc::default());
        let stored = self.checkpointed(partition);
        let checkpointed = Checkpointed {
            // Recovery cuts the indexes from this offset on. If it then fails, the old log's offset may still be checkpointed.
            recovery_point: stored.recovery_point.max(log.recovery_point),
            log_start: stored.log_start.max(log.partition_start()),
            high_watermark: log.high_watermark,
            ..stored
        };
        (*log, _) = Log::open(log.files.clone(), log.folder.clone(), Arc::clone(&log.settings), checkpointed, now)?;
        Ok(())
    }
}
