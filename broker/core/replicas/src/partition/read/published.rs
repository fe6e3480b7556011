//! Answers to fetches that need only a partition's standing, and so neither its log nor its disk.

use ottla_commit_log::SegmentPosition;
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::Seen;
use ottla_wire::ErrorCode;

use super::{Fetched, Isolation, PartitionRequest, Read, Scope};
use crate::partition::{Partition, Phase};

impl Partition {
    /// Serves a fetch that is already at the end of the log. This is the most common case.
    pub(crate) fn idle(&self, asked: &PartitionRequest, scope: Scope) -> Option<Fetched> {
        let isolation = scope.isolation;
        // This is taken first, so that no later append is missed.
        let appended = (isolation == Isolation::Replicate).then(|| self.appended.seen());
        let (status, seen) = self.read_and_mark();
        let (end, last_epoch) = match isolation {
            Isolation::Replicate => (status.log_end, status.last_epoch),
            Isolation::ReadUncommitted | Isolation::ReadCommitted => (seen.mark, LeaderEpoch::NONE),
        };
        let is_at_end = status.phase == Phase::Open
            && !status.awaits_refresh()
            && self.check_reader(&status, asked.current_epoch, scope).is_ok()
            && asked.last_fetched_epoch == last_epoch
            // A consumer that comes from the leader may know more than a follower's high watermark.
            && (end..=status.log_end).contains(&asked.offset)
            && status.log_start <= asked.offset;
        let aborted = (isolation == Isolation::ReadCommitted).then(Vec::new);
        let read = || Read { aborted, ..status.empty(seen.mark) };
        is_at_end.then(|| Fetched { read: read(), span: None, seen: appended.unwrap_or(seen) })
    }

    /// Returns the response for a partition that was not read in time.
    pub(crate) fn unread(&self) -> Read {
        let (status, seen) = self.read_and_mark();
        match status.phase {
            // An empty response would report a stale high watermark. Clients retry this error.
            Phase::Open if status.awaits_refresh() => Read::failed(ErrorCode::NotLeaderOrFollower),
            Phase::Open | Phase::Opening => status.empty(seen.mark),
            Phase::Refused | Phase::Closed => Read::failed(status.absence()),
        }
    }

    /// Returns the same for a follower whose log begins at `start`, and has not been checked for divergence. Given the
    /// real high watermark or log start, it would treat its own records below them as committed.
    pub(crate) fn unread_by_follower(&self, start: Offset) -> Read {
        let read = self.unread();
        Read { high_watermark: read.high_watermark.min(start), log_start: read.log_start.min(start), ..read }
    }

    /// Returns the position of an offset, if that is the log end.
    pub(crate) fn position_at_end(&self, offset: Offset) -> Option<SegmentPosition> {
        self.status.read(|status| (status.log_end == offset).then_some(status.end_position))
    }

    /// Returns an upper bound of the bytes for a consumer whose records begin at `start`, and the state to watch from.
    /// Returns `None` if only a read can tell.
    pub(crate) fn estimate(
        &self,
        asked: &PartitionRequest,
        scope: Scope,
        start: Option<SegmentPosition>,
    ) -> Option<(u32, Seen)> {
        let (status, seen) = self.read_and_mark();
        self.check_reader(&status, asked.current_epoch, scope).ok()?;
        if status.phase != Phase::Open || !(status.local_start..=status.log_end).contains(&asked.offset) {
            return None;
        }
        let end = if scope.isolation == Isolation::ReadCommitted { status.last_stable } else { seen.mark };
        Some((if end <= asked.offset { 0 } else { status.end_position.bytes_since(start?)? }, seen))
    }
}
