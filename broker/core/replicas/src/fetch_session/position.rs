//! Reads one partition of a session, and watches it for further records.

use std::sync::Arc;

use ottla_commit_log::Span;
use ottla_vocabulary::{Duration, NodeId, Offset};
use ottla_waiting::{Disks, Inbox};
use ottla_wire::ErrorCode;

use super::{Limits, Position, Progress};
use crate::partition::{Fetched, Follower, Isolation, Partition, PartitionRequest, Place, Read, Scope};
use crate::replicas::Replicas;

/// The end that is offered to a follower from which no records are held back.
const WHOLE_LOG: Offset = Offset(i64::MAX);

/// The space that remains in a response for one partition.
#[derive(Clone, Copy)]
struct Room {
    bytes_max: u32,
    at_least_one: bool,
    /// False if the reads that already wait for the partition's disk can fill the response.
    may_load: bool,
}

impl Position {
    /// Creates a queued position.
    pub(super) fn new(asked: PartitionRequest) -> Position {
        Position {
            asked,
            partition: None,
            is_queued: true,
            is_held: false,
            watch: None,
            watch_committed: None,
            reading: None,
            waited: Duration::ZERO,
            found: None,
            counted_bytes: 0,
            start: None,
            last_sent: None,
            first_high_watermark: None,
        }
    }

    /// Replaces the request, and marks the position as queued. A successful lookup stays.
    pub(super) fn update(&mut self, asked: PartitionRequest) {
        self.unwatch();
        // A follower that has seen a new leader epoch may have discarded the last response.
        let is_same_epoch = self.asked.current_epoch == asked.current_epoch;
        let last_sent = self.last_sent.filter(|_| is_same_epoch);
        let partition = self.partition.take().filter(|found| is_same_epoch && found.is_ok());
        *self = Position { partition, last_sent, ..Position::new(asked) };
    }

    pub(super) fn unwatch(&mut self) {
        let watches = [self.watch.take(), self.watch_committed.take()];
        if let Some(Ok(partition)) = &self.partition {
            watches.into_iter().flatten().for_each(|watch| partition.unwatch(watch));
        }
    }

    /// Forgets the partition; the next read looks it up again.
    pub(super) fn let_go(&mut self) {
        self.unwatch();
        (self.partition, self.reading) = (None, None);
    }

    /// Reads the partition. Returns whether it stays queued, as when it has records.
    pub(super) fn read(
        &mut self,
        replicas: &Replicas,
        (limits, near): (Limits, &[NodeId]),
        find: impl Fn(&Place) -> Result<Arc<Partition>, ErrorCode>,
        progress: &mut Progress,
        (inbox, of_committed, key): (&Arc<Inbox>, &Arc<Inbox>, u32),
    ) -> bool {
        self.found = None;
        self.counted_bytes = 0;
        self.start = None;
        let found = self.partition.get_or_insert_with(|| find(&self.asked.place)).clone();
        let partition = match found {
            Ok(partition) => partition,
            // Kafka returns an empty list of aborted transactions for a partition that it did not read.
            Err(code) => return self.fail(Read { aborted: Some(Vec::new()), ..Read::failed(code) }, progress),
        };
        if let Some(preferred) = partition.nearest(near, &self.asked) {
            progress.is_urgent = true;
            self.found = Some(Box::new((Read { preferred: Some(preferred), ..partition.unread() }, None)));
            return true;
        }
        if let Some(stays) = self.read_pointers(replicas, &partition, limits, progress, (inbox, of_committed, key)) {
            return stays;
        }
        let allowance = replicas.allowance(&partition, limits.follower, self.asked.offset, progress.bytes);
        let (disks, must_wait, notify) = (&replicas.env.disks, allowance.pause.is_some(), (inbox, key));
        progress.pause = progress.pause.into_iter().chain(allowance.pause).min();
        let left = u64::from(limits.bytes_max).saturating_sub(progress.bytes).min(allowance.bytes);
        let left = u32::try_from(left).unwrap_or(u32::MAX);
        // The first batch is sent regardless of its size, or a large batch would block its reader forever.
        let at_least_one = progress.bytes == 0 && !must_wait;
        let queued = &mut progress.queued_bytes[usize::from(partition.disk().0) % 16];
        let room = Room { bytes_max: left, at_least_one, may_load: *queued <= left };
        let Some(Fetched { mut read, span, seen }) = self.fetch(disks, &partition, limits.scope, room, notify) else {
            *queued = queued.saturating_add(self.reading.as_ref().map_or(0, |_| self.asked.bytes_max));
            progress.is_reading = true;
            return true; // the inbox signals the result
        };
        if read.code != ErrorCode::None {
            return self.fail(read, progress);
        }
        let span = if self.restart_follower(&partition, limits, &mut read) { None } else { span };
        // Records that were appended since the look for pointers would cross zones.
        if span.is_some()
            && let Some(stays) = self.read_pointers(replicas, &partition, limits, progress, (inbox, of_committed, key))
        {
            return stays;
        }
        let length = u64::from(read.length);
        // With enough records the fetch ends now, and the next one reads this partition in any case.
        let may_wait = span.is_none() || progress.bytes + length < limits.bytes_min;
        if may_wait && self.watch.is_none() {
            self.watch = Some(partition.watch(limits.scope.isolation, seen, inbox, key));
        }
        if let Some(follower) = limits.follower.filter(|_| read.diverging.is_none()) {
            let notify = may_wait.then_some((of_committed, key));
            let is_new = self.on_follower(disks, &partition, (follower, WHOLE_LOG), &mut read, notify);
            progress.is_urgent |= limits.reports_committed && is_new;
        }
        self.add(&partition, (read, span), limits, must_wait, progress)
    }

    /// Ends [`Position::read`] by adding its result to the response.
    fn add(
        &mut self,
        partition: &Partition,
        (read, span): (Read, Option<Span>),
        limits: Limits,
        must_wait: bool,
        progress: &mut Progress,
    ) -> bool {
        let length = u64::from(read.length);
        if 0 < progress.bytes && u64::from(limits.bytes_max) < progress.bytes + length {
            progress.is_urgent = true;
            return true; // it was read before the other partitions used up the limit
        }
        let has_records = span.is_some() || self.asked.offset < partition.upper_bound(&read, limits.scope.isolation);
        // A span consists of whole batches of one segment, so a full response may be below the reader's minimum size.
        // Waiting would only delay the records that did not fit.
        let is_cut_short = span.as_ref().map_or(has_records && 0 < progress.bytes, |span| span.has_more);
        progress.is_urgent |= read.diverging.is_some() || (is_cut_short && !must_wait);
        if limits.gathers() {
            self.start = span.as_ref().map(Span::start).or_else(|| partition.position_at_end(self.asked.offset));
        }
        self.counted_bytes = read.length;
        progress.bytes += length;
        progress.spans += usize::from(span.is_some());
        self.found = Some(Box::new((read, span.map(|span| (partition.disk(), span)))));
        has_records || must_wait
    }

    /// Reports a divergence at the log start of a follower that has missed a removal and cannot tell. Returns whether it did.
    fn restart_follower(&self, partition: &Partition, limits: Limits, read: &mut Read) -> bool {
        let follower = limits.follower.filter(|_| !limits.reports_removals && read.diverging.is_none());
        let has_missed = follower.is_some_and(|one| partition.has_missed_removals(one.node, &self.asked, read));
        if has_missed {
            read.diverging = Some((self.asked.last_fetched_epoch, self.asked.log_start));
            read.length = 0;
        }
        has_missed
    }

    /// Ends [`Position::read`] with an error.
    fn fail(&mut self, read: Read, progress: &mut Progress) -> bool {
        progress.is_urgent = true;
        self.let_go();
        self.found = Some(Box::new((read, None)));
        true
    }

    /// Records a follower's progress, which may raise the high watermark of `read`. Returns whether that is higher than
    /// the one last sent.
    pub(super) fn on_follower(
        &mut self,
        disks: &Disks,
        partition: &Arc<Partition>,
        follower: (Follower, Offset),
        read: &mut Read,
        notify: Option<(&Arc<Inbox>, u32)>,
    ) -> bool {
        let first = *self.first_high_watermark.get_or_insert(read.high_watermark);
        let last_sent = self.last_sent.map_or(first, |(high_watermark, _)| high_watermark);
        let (log_start, seen) = partition.on_follower(disks, follower, &self.asked);
        read.high_watermark = seen.mark;
        // The watch begins at `seen`, so it would miss a log start that has moved since the read.
        read.log_start = read.log_start.max(log_start.min(self.asked.offset));
        if let Some((inbox, key)) = notify.filter(|_| self.watch_committed.is_none()) {
            self.watch_committed = Some(partition.watch_committed(seen, inbox, key));
        }
        last_sent < read.high_watermark
    }

    /// Reads the partition, or returns `None` while the read waits for a disk or for tiered storage.
    fn fetch(
        &mut self,
        disks: &Disks,
        partition: &Arc<Partition>,
        scope: Scope,
        room: Room,
        notify: (&Arc<Inbox>, u32),
    ) -> Option<Fetched> {
        if !partition.reads_offloaded(&self.asked, scope) {
            let fetched = self.fetch_local(disks, partition, scope, room, notify)?;
            if fetched.read.code != ErrorCode::OffsetMovedToTieredStorage || scope.isolation == Isolation::Replicate {
                return Some(fetched);
            }
        }
        self.reading = None;
        partition.fetch_offloaded(&self.asked, scope.isolation, room.bytes_max, room.at_least_one, notify)
    }

    fn fetch_local(
        &mut self,
        disks: &Disks,
        partition: &Arc<Partition>,
        scope: Scope,
        Room { bytes_max, at_least_one, may_load }: Room,
        (inbox, key): (&Arc<Inbox>, u32),
    ) -> Option<Fetched> {
        if let Some(reading) = &self.reading {
            let (fetched, waited) = reading.take()?;
            self.waited = waited;
            // The limit that it was queued with has ended. Nothing else would make the fetch read again.
            let is_outdated = at_least_one && !reading.at_least_one && fetched.span.is_none();
            self.reading = None;
            // Other partitions may have used up the response or a throttle meanwhile.
            if !is_outdated && (at_least_one || fetched.read.length <= bytes_max) {
                return Some(fetched);
            }
        }
        let asked = &self.asked;
        if let Some(idle) = partition.idle(asked, scope) {
            return Some(idle);
        }
        let fetched = partition.now(disks, |one| one.fetch_cached(asked, scope, bytes_max, at_least_one));
        if fetched.as_ref().is_none_or(|cached| cached.is_none() && may_load) {
            let notify = (Arc::clone(inbox), key);
            self.reading = Some(partition.fetch_later(disks, asked.clone(), scope, bytes_max, at_least_one, notify));
        }
        fetched?
    }

    /// Returns the response for a partition that an earlier request found idle, if it still is.
    pub(super) fn still_idle(&self, scope: Scope) -> Option<Read> {
        let partition = self.partition.as_ref().filter(|_| !self.is_queued)?.as_ref().ok()?;
        Some(partition.idle(&self.asked, scope)?.read)
    }

    /// Returns the response for a partition that was not read in time.
    pub(super) fn unread(&self, is_of_follower: bool) -> Read {
        match &self.partition {
            Some(Ok(partition)) if is_of_follower => partition.unread_by_follower(self.asked.log_start),
            Some(Ok(partition)) => partition.unread(),
            Some(Err(code)) => Read::failed(*code),
            None => Read::failed(ErrorCode::NotLeaderOrFollower),
        }
    }
}
