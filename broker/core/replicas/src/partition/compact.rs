//! Compacts a partition's log, on leaders and followers alike. The log is locked only between the steps of a pass.

use std::sync::Arc;

use ottla_commit_log::{Compaction, CompactionBacklog, CompactionError, CompactionLimits, FileError};
use ottla_vocabulary::{Duration, Instant, Now, Offset, Timestamp};

use super::Partition;

impl Partition {
    /// Keeps all tombstones and markers until the result is dropped, for a reader of the whole log. Returns `None` if the
    /// log is not open. May block on the disk.
    pub fn keep_tombstones(&self) -> Option<Arc<()>> {
        self.log.with(|slot| Some(Arc::clone(&slot.as_ref()?.readers)))
    }

    /// Returns the log's backlog, after rolling the active segment if it is due for compaction.
    pub(crate) fn compaction_backlog(&self, wall: Option<Timestamp>, now: Now) -> Result<CompactionBacklog, FileError> {
        let (backlog, _woken) = self.log.with(|slot| {
            let Some(state) = slot else { return (Ok(CompactionBacklog::default()), None) };
            let rolled = state.log.decide_compaction_roll(wall).and_then(|is_due| Ok(is_due && state.log.roll(now)?));
            state.rolled |= rolled == Ok(true);
            // The error may have failed the log.
            let woken = rolled.is_err().then(|| self.show(state).1);
            (rolled.and_then(|_| state.log.compaction_backlog(wall)), woken)
        });
        backlog
    }

    /// Begins a pass if one is due.
    pub(crate) fn begin_compaction(
        &self,
        limits: CompactionLimits,
        wall: Option<Timestamp>,
    ) -> Result<Option<Compaction>, FileError> {
        let begun = self.with_log(|log| {
            self.apply_settings(log);
            let directory = self.directory();
            let Some(recovery_points) = &directory.recovery_points else { return Ok(None) };
            recovery_points.begin_compaction(&self.name, log, limits, wall)
        });
        begun.unwrap_or(Ok(None))
    }

    /// Runs the next step of a pass, given the free space of the volume if that is known. Returns whether there are
    /// more steps.
    pub(crate) fn compact(
        &self,
        pass: &mut Compaction,
        free_bytes: Option<u64>,
        lag_max: Duration,
        now: Instant,
    ) -> Result<bool, CompactionError> {
        let mut step = || {
            if self.directory().health.failure().is_some() {
                return Err(CompactionError::Interrupted);
            }
            let has_more = self.log.with(|slot| {
                let state = slot.as_mut().ok_or(CompactionError::Interrupted)?;
                self.apply_settings(&mut state.log);
                let reader = (1 < Arc::strong_count(&state.readers)).then_some(Offset::ZERO);
                let retention_ms = state.log.settings().compaction.map_or(0, |settings| settings.delete_retention_ms);
                let retention = Duration::from_millis(retention_ms.unsigned_abs());
                pass.keep_from(reader.or(self.followers.with(|followers| followers.slowest(lag_max, retention, now))));
                state.log.advance_compaction(pass)
            })?;
            if has_more {
                free_bytes.map_or(Ok(()), |bytes| pass.check_room(bytes))?;
                pass.work()?;
            }
            Ok(has_more)
        };
        let stepped = step().map_err(|error| {
            self.with_log(|log| log.abandon_compaction(pass, error)).unwrap_or(CompactionError::Interrupted)
        });
        self.refresh();
        stepped
    }
}
