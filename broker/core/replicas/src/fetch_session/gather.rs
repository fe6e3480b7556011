//! Counts the bytes that arrive while a consumer waits for `fetch.min.bytes`, as far as possible without reading them.
//!
//! The count is never too low, and decides only when the session is read. Responses come from [`Session::read`] alone.

use std::sync::Arc;

use ottla_waiting::Inbox;
use ottla_wire::ErrorCode;

use super::{Limits, Position, Progress, SPANS_MAX, Session};
use crate::partition::Place;
use crate::replicas::Replicas;

impl Limits {
    /// Returns whether the reader is a consumer that may go on waiting although there are records.
    pub(super) fn gathers(&self) -> bool {
        self.follower.is_none() && 1 < self.bytes_min
    }
}

impl Session {
    /// Adds the changed partitions to the progress of the last read. Returns whether a response is surely not due yet.
    pub(crate) fn gather(&mut self, replicas: &Replicas, limits: Limits, progress: &mut Progress) -> bool {
        if !limits.gathers() || progress.is_reading {
            return false;
        }
        let must_wait = |so_far: &Progress| {
            so_far.bytes < limits.bytes_min && so_far.spans <= SPANS_MAX && !so_far.is_urgent && !so_far.is_reading
        };
        for key in self.inbox.take() {
            let Some(position) = self.positions.get_mut(&key) else { continue };
            position.unwatch();
            position.enqueue(key, &mut self.to_read);
            if must_wait(progress) {
                position.recount(replicas, limits, progress, (&self.inbox, key));
            }
        }
        must_wait(progress)
    }
}

impl Position {
    /// Replaces this partition's part of the progress, and watches it again.
    fn recount(&mut self, replicas: &Replicas, limits: Limits, progress: &mut Progress, notify: (&Arc<Inbox>, u32)) {
        let (inbox, key) = notify;
        progress.bytes = progress.bytes.saturating_sub(self.counted_bytes.into());
        progress.spans = progress.spans.saturating_sub(usize::from(0 < self.counted_bytes));
        if let Some(Ok(partition)) = &self.partition
            && let Some((bytes, seen)) = partition.estimate(&self.asked, limits.scope, self.start)
            && bytes <= self.asked.bytes_max
            && progress.bytes + u64::from(bytes) < limits.bytes_min
        {
            self.watch = Some(partition.watch_committed(seen, inbox, key));
            self.counted_bytes = bytes;
            progress.bytes += u64::from(bytes);
            progress.spans += usize::from(0 < bytes);
        } else {
            // An estimate includes records that the consumer may not see yet. If it ended the wait, an open transaction
            // could make each append cost a read of all partitions.
            let unknown = |_: &Place| Err(ErrorCode::NotLeaderOrFollower);
            self.read(replicas, (limits, &[]), unknown, progress, (inbox, inbox, key));
        }
        self.found = None;
    }
}
