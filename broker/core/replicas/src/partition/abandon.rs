//! Ends the unfinished copy of a replica that has won an unclean election.
//!
//! Its log may lack older values that the other replicas have, so they must start afresh before they join the ISR. An
//! empty batch puts even those that end at the same offset behind its removals.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::NewBatch;
use ottla_records::{BatchHeader, import};
use ottla_vocabulary::Offset;
use ottla_waiting::{Disks, Work};

use super::{Acks, Partition, Role, Source, Verification};
use crate::admission::NotWritten;

impl Partition {
    /// Queues the work on a disk thread, once a follower has shown that this node really leads. A failure is logged, and
    /// the next check of the ISR tries again.
    pub(super) fn abandon_copy_later(self: &Arc<Self>, disks: &Disks, role: Role) {
        if self.followers.with(|followers| followers.has_any_fetched())
            && !self.is_abandoning.swap(true, Ordering::AcqRel)
        {
            let this = Arc::clone(self);
            let later = disks.clone();
            disks.queue(self.disk(), Work::Sync, move || {
                let _logged = this.abandon_copy(&later, role);
                this.refresh();
                this.is_abandoning.store(false, Ordering::Release);
            });
        }
    }

    fn abandon_copy(self: &Arc<Self>, disks: &Disks, role: Role) -> Result<(), NotWritten> {
        if self.settings.load().imports {
            return self.serve(role.epoch, |state, _| {
                if let Err(error) = state.log.abandon_copy(role.epoch, true) {
                    tracing::error!(partition = %self.name, "give up an unfinished copy: {error}");
                    self.directory().health.on_refusal(&error);
                }
                Ok(())
            });
        }
        let now = disks.runtime().now();
        let mut header = BatchHeader { max_timestamp: now.wall, ..import::empty(Offset::ZERO, 0) };
        header.seal(&[]);
        let source =
            Source::Broker { acks: Acks::None, led_since: Some(role.led_since), verification: Verification::Unchecked };
        self.append(disks, NewBatch { header, records: &[] }, source, now).map(drop)
    }
}
