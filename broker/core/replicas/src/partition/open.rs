//! Gives a partition its log, and takes it away again.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{FileError, Log};
use ottla_vocabulary::Offset;

use super::{Guards, LogState, Partition, Phase, ProducerMemory};

impl Partition {
    /// Returns whether the partition is neither open nor closed.
    pub(crate) fn needs_log(&self) -> bool {
        matches!(self.status().phase, Phase::Opening | Phase::Refused)
    }

    /// Opens the log with a function, unless the partition was opened or closed meanwhile.
    pub(crate) fn open_with(&self, open: impl FnOnce() -> Result<Log, FileError>) {
        self.opening.with(|()| match self.needs_log().then(open) {
            Some(Ok(log)) => {
                self.report_recovery(&log);
                self.open(log);
            }
            Some(Err(error)) => {
                // Opening is retried every second, but logged only once.
                if self.status().phase != Phase::Refused {
                    tracing::error!(partition = %self.name, "open the partition's log: {error}");
                }
                self.directory().health.on_refusal(&error);
                self.enter(Phase::Refused);
                self.directory().has_refused.store(true, Ordering::Release);
            }
            None => {}
        });
    }

    /// Closes the partition and returns its log, for a deletion or a shutdown.
    pub(crate) fn close(&self) -> Option<Log> {
        self.opening.with(|()| self.enter(Phase::Closed));
        self.log.with(Option::take).map(|state| state.log)
    }

    /// Installs the opened log. If records must be synced before they are read, those found after an unclean stop are
    /// synced first.
    pub(crate) fn open(&self, mut log: Log) {
        let found_end = log.log_end();
        let mut is_due = self.log.with(|slot| {
            // The settings may have changed while the log was recovered.
            self.apply_settings(&mut log);
            let state = slot.insert(LogState {
                log,
                found_end: Offset::ZERO,
                unsynced_since: None,
                rolled: false,
                guards: Guards::default(),
                producers: ProducerMemory::new(&self.directory().producers),
                readers: Arc::default(),
                is_copy_stale: false,
            });
            self.show_cut(state).0
        });
        while is_due {
            is_due = self.sync();
        }
        self.log.with(|slot| {
            if let Some(state) = slot {
                state.found_end = found_end;
            }
        });
        self.refresh();
        self.enter(Phase::Open);
    }
}
