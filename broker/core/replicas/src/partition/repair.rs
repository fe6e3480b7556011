//! Deals with a log that has failed, so that no replica stays broken in a directory that counts as healthy.

use std::sync::Arc;

use ottla_commit_log::{FileError, Log};
use ottla_vocabulary::Now;
use ottla_waiting::{Disks, Woken};

use super::{LogState, Partition};
use crate::agenda::Chore;

impl Partition {
    pub(super) fn schedule_repair(&self, log: &Log) {
        if log.failure().is_some() {
            self.schedule(Chore::Repair);
        }
    }

    /// Recovers a log that has failed for lack of space. After any other failure, the directory goes offline so that
    /// the cluster learns of the missing copy, unless no other replica has all records.
    pub(crate) fn repair(self: &Arc<Self>, disks: &Disks, now: Now) {
        let directory = self.directory();
        let repaired = self.log.with(|slot| {
            let Some(state) = slot else { return Ok(None) };
            let Some(failure) = state.log.failure().cloned() else { return Ok(None) };
            if state.log.can_reopen() { self.reopen(state, now).map(Some) } else { Err(failure) }
        });
        let role = self.status().role;
        let is_only_copy = role.is_in_sync && role.in_sync <= 1;
        match repaired {
            Ok(Some(woken)) => {
                drop(woken);
                tracing::info!(partition = %self.name, "recovered a log that had failed for lack of space or descriptors");
                self.queue_sync(disks);
            }
            Ok(None) => {}
            Err(error) if error.may_be_transient() => {
                directory.health.on_refusal(&error);
                self.schedule(Chore::Repair);
            }
            Err(error) if !is_only_copy => directory.health.fail(&error),
            Err(error) => directory.health.on_refusal(&error),
        }
    }

    fn reopen(&self, state: &mut LogState, now: Now) -> Result<Woken, FileError> {
        let directory = self.directory();
        let recovery_points = directory.recovery_points.as_ref().expect("the directory of an open log was opened");
        recovery_points.reopen(&self.name, &mut state.log, now)?;
        // The recovery may have completed a truncation.
        Ok(self.show_cut(state).1)
    }
}
