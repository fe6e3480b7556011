//! A leader's record of how the recent offsets of one partition travel.
//!
//! It is valid for one leader epoch, during which the log is never truncated. Offsets from its end on wait for the next
//! packing. Those before it travel in a parcel if they have an entry, and otherwise as bytes.

use std::collections::VecDeque;
use std::ops::Range;

use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Offset};

use crate::{ParcelId, Pointer};

/// How long after its upload a parcel is offered. It must end a download's timeout before [`crate::PARCEL_LIFE`].
const POINTER_LIFE: Duration = Duration::from_secs(15);

/// The runs of one partition that are in parcels.
#[derive(Debug)]
pub struct Ledger {
    epoch: LeaderEpoch,
    end: Offset,
    /// Sorted by offset, and without overlaps.
    entries: VecDeque<Entry>,
    /// The next packing will visit the partition.
    is_listed: bool,
}

#[derive(Debug)]
struct Entry {
    offsets: Range<Offset>,
    pointer: Pointer,
    /// `None` during the upload.
    stored_at: Option<Instant>,
}

/// How the records at an offset reach a follower.
#[derive(Debug, PartialEq, Eq)]
pub enum Route {
    /// In the response.
    Bytes,
    /// Not yet. The packing or the upload that they wait for ends within a bounded time.
    Later,
    /// In these consecutive runs, which end at this offset. The first may begin with earlier batches.
    Parcels(Vec<Pointer>, Offset),
}

impl Default for Ledger {
    fn default() -> Ledger {
        Ledger { epoch: LeaderEpoch::NONE, end: Offset::ZERO, entries: VecDeque::new(), is_listed: false }
    }
}

impl Ledger {
    /// Handles a fetch of the offsets that a follower lacks. Returns true if the partition must be added to the list
    /// for the next packing.
    pub fn on_fetch(&mut self, epoch: LeaderEpoch, lacking: Range<Offset>) -> bool {
        self.enter(epoch, lacking.start);
        let must_list = !self.is_listed && self.epoch == epoch && self.end < lacking.end;
        if must_list {
            // The follower has received what is before as bytes.
            (self.end, self.is_listed) = (self.end.max(lacking.start), true);
        }
        must_list
    }

    /// Decides how the records at an offset travel. Call [`Ledger::on_fetch`] first.
    pub fn route(&self, epoch: LeaderEpoch, offset: Offset, now: Instant) -> Route {
        if self.epoch != epoch {
            return Route::Bytes;
        }
        if self.end <= offset {
            return Route::Later;
        }
        let (mut pointers, mut end) = (Vec::new(), offset);
        let first = self.entries.partition_point(|entry| entry.offsets.end <= offset);
        for entry in self.entries.range(first..) {
            if end < entry.offsets.start || entry.has_expired(now) {
                break;
            }
            match entry.stored_at {
                None if pointers.is_empty() => return Route::Later,
                None => break,
                Some(_) => pointers.push(entry.pointer),
            }
            end = entry.offsets.end;
        }
        if pointers.is_empty() { Route::Bytes } else { Route::Parcels(pointers, end) }
    }

    /// Returns the end of the records that travel as bytes from an offset on, if there are any.
    pub fn end_of_bytes(&self, epoch: LeaderEpoch, offset: Offset) -> Option<Offset> {
        let next = self.entries.get(self.entries.partition_point(|entry| entry.offsets.end <= offset));
        Some(next.map_or(self.end, |entry| entry.offsets.start)).filter(|end| self.epoch == epoch && offset < *end)
    }

    /// Returns the first offset that waits for a packing.
    pub fn first_waiting(&mut self, epoch: LeaderEpoch, high_watermark: Offset) -> Offset {
        self.enter(epoch, high_watermark);
        self.end.max(high_watermark)
    }

    /// Begins a packing, and forgets the runs that nobody needs. Returns the epoch and the first offset to pack.
    /// [`Ledger::end_packing`] must follow, before the next packing.
    pub fn begin_packing(&mut self, high_watermark: Offset, now: Instant) -> (LeaderEpoch, Offset) {
        self.is_listed = false;
        self.forget(high_watermark, now);
        (self.epoch, self.end.max(high_watermark))
    }

    /// Adds the next run of a packing, whose upload begins. A batch that was relayed during the packing takes precedence.
    pub fn add(&mut self, epoch: LeaderEpoch, offsets: Range<Offset>, pointer: Pointer) {
        if self.epoch == epoch && self.entries.back().is_none_or(|last| last.offsets.end <= offsets.start) {
            self.end = self.end.max(offsets.end);
            self.entries.push_back(Entry { offsets, pointer, stored_at: None });
        }
    }

    /// Ends a packing. The offsets before `end` that it has not added travel as bytes.
    pub fn end_packing(&mut self, epoch: LeaderEpoch, end: Offset) {
        if self.epoch == epoch {
            self.end = self.end.max(end);
        }
    }

    /// Lets the marker of a transaction travel at once, unless records before it wait for a packing. Returns whether it does.
    pub fn on_marker(&mut self, epoch: LeaderEpoch, offset: Offset, high_watermark: Offset) -> bool {
        let is_next = self.epoch == epoch && offset <= self.end.max(high_watermark);
        if is_next {
            self.end_packing(epoch, offset.next());
        }
        is_next
    }

    /// Lets a batch that a stand-in has relayed travel at once: in the stand-in's parcel, or else as bytes. If records before
    /// it wait for a packing, it is packed with them. Call it before the batch becomes visible.
    pub fn on_relayed(
        &mut self,
        epoch: LeaderEpoch,
        offsets: Range<Offset>,
        pointer: Option<Pointer>,
        high_watermark: Offset,
        now: Instant,
    ) {
        self.enter(epoch, high_watermark);
        self.forget(high_watermark, now);
        if self.epoch == epoch && offsets.start == self.end.max(high_watermark) {
            self.end = offsets.end;
            self.entries.extend(pointer.map(|pointer| Entry { offsets, pointer, stored_at: Some(now) }));
        }
    }

    /// Handles the end of an upload. Without a time it has failed, and its runs travel as bytes.
    pub fn on_uploaded(&mut self, parcel: ParcelId, stored_at: Option<Instant>) {
        self.entries.retain_mut(|entry| {
            if entry.pointer.parcel == parcel {
                entry.stored_at = stored_at;
                return stored_at.is_some();
            }
            true
        });
    }

    /// Starts anew at `end` if the epoch is a later one.
    fn enter(&mut self, epoch: LeaderEpoch, end: Offset) {
        if self.epoch < epoch {
            *self = Ledger { epoch, end, entries: VecDeque::new(), ..*self };
        }
    }

    fn forget(&mut self, high_watermark: Offset, now: Instant) {
        let is_useless = |entry: &mut Entry| entry.offsets.end <= high_watermark || entry.has_expired(now);
        while self.entries.pop_front_if(is_useless).is_some() {}
    }
}

impl Entry {
    fn has_expired(&self, now: Instant) -> bool {
        self.stored_at.is_some_and(|at| POINTER_LIFE < now.since(at))
    }
}

#[cfg(test)]
mod tests;
