//! The tail of a log in memory: where its last batches end, and the bytes of small ones.
//!
//! A log has a tail only while fetches read at its end, so other logs copy nothing. A tail repeats what is in the file of
//! the active segment, and may vanish at any time: a span then reads that file, and so a slow reader pins no memory.

use std::collections::VecDeque;
use std::io::IoSlice;
use std::os::fd::BorrowedFd;
use std::sync::{Arc, Weak};

use ottla_vocabulary::{Duration, Instant, Offset};
use ottla_waiting::{Charge, Usage};
use parking_lot::Mutex;

use crate::files::{Descriptor, FileError};
use crate::log::{Log, Reached};
use crate::read::{ReadLimits, Span};
use crate::segment::BatchSummary;

/// The memory of all tails, whatever the budget. It is enough for 1,500 logs with batches of 1 KiB.
const TOTAL_BYTES_MAX: u64 = 16 << 20;
/// A reader that is more batches behind shares one lookup in the file among them.
const BOUNDARIES_MAX: usize = 64;
/// The memory of a tail without the bytes of batches.
const EMPTY_BYTES: usize = BOUNDARIES_MAX * size_of::<Boundary>() + 256;
/// A larger append is not copied, because that would cost about as much as the read that it saves.
const COPIED_BYTES_MAX: usize = 8 << 10;
/// A tail has room for this many appends, because consumers are a round of replication behind.
const COPIED_APPENDS: usize = 8;
/// Longer spans are sent from the file in any case.
const KEPT_BYTES_MAX: usize = 32 << 10;
/// A tail is dropped when nobody has read it for one such period.
const IDLE_PERIOD: Duration = Duration::from_secs(5);

/// The owner of the tails of a node's logs.
#[derive(Debug)]
pub struct Tails {
    budgets: Budgets,
    all: Mutex<Vec<Arc<Mutex<Tail>>>>,
    swept_at: Mutex<Option<Instant>>,
}

#[derive(Clone, Debug)]
struct Budgets {
    own: Arc<Usage>,
    shared: Arc<Usage>,
}

/// A segment's reference to its tail.
#[derive(Debug, Default)]
pub(crate) struct TailLink(Weak<Mutex<Tail>>);

#[derive(Debug)]
struct Tail {
    /// The last one is the end of the segment. None is left once the tail is closed.
    boundaries: VecDeque<Boundary>,
    /// The bytes before the last boundary.
    bytes: VecDeque<u8>,
    was_read: bool,
    budgets: Budgets,
    charges: [Charge; 2],
}

/// The offset and the position after a batch.
#[derive(Clone, Copy, Debug)]
struct Boundary {
    offset: Offset,
    position: u32,
}

/// A segment's file, whose reads are served by its tail where possible.
#[derive(Debug)]
struct TailedFile {
    tail: Weak<Mutex<Tail>>,
    file: Arc<dyn Descriptor>,
}

impl Tails {
    /// Creates an owner whose tails use the spare room of a budget.
    pub fn new(usage: &Arc<Usage>) -> Tails {
        let budgets = Budgets { own: Arc::new(Usage::within(TOTAL_BYTES_MAX)), shared: Arc::clone(usage) };
        Tails { budgets, all: Mutex::default(), swept_at: Mutex::default() }
    }

    /// Drops idle tails, or all if the budget has run out. Call it periodically.
    pub fn sweep(&self, now: Instant) {
        let is_short = self.budgets.shared.free_bytes() == 0;
        let mut swept_at = self.swept_at.lock();
        if is_short || swept_at.is_none_or(|at| at + IDLE_PERIOD <= now) {
            *swept_at = Some(now);
            let mut all = self.all.lock();
            all.retain(|tail| !is_short && std::mem::take(&mut tail.lock().was_read));
            all.shrink_to_fit();
        }
    }
}

impl Budgets {
    fn admit(&self, bytes: usize) -> bool {
        bytes as u64 <= self.own.free_bytes() && self.shared.can_spare(bytes as u64)
    }
}

impl Log {
    /// Keeps the batches that are appended from now on in memory, if there is room.
    pub fn keep_tail(&mut self, tails: &Tails) {
        let offset = self.log_end;
        let (_, segment) = self.active();
        if let Some(tail) = segment.tail.0.upgrade() {
            tail.lock().was_read = true;
        } else if tails.budgets.admit(EMPTY_BYTES) {
            let mut boundaries = VecDeque::with_capacity(BOUNDARIES_MAX);
            boundaries.push_back(Boundary { offset, position: segment.size() });
            let budgets = tails.budgets.clone();
            let charges = [&budgets.own, &budgets.shared].map(|usage| usage.charge(EMPTY_BYTES as u64));
            let tail = Tail { boundaries, bytes: VecDeque::new(), was_read: true, budgets, charges };
            let tail = Arc::new(Mutex::new(tail));
            segment.tail = TailLink(Arc::downgrade(&tail));
            tails.all.lock().push(tail);
        }
    }

    /// Returns the span that [`Log::read`] would, and the offset after it, without reading the file. Returns `None` if
    /// the tail has no such span or anything is wrong; [`Log::read`] then decides.
    pub fn read_tail(&mut self, offset: Offset, limits: ReadLimits) -> Option<(Span, Offset)> {
        if self.failure().is_some() || self.unreadable.is_some() || offset < self.log_start {
            return None;
        }
        let (place, segment) = self.active();
        let shared = segment.tail.0.upgrade()?;
        let mut tail = shared.lock();
        let (start, end, has_more) = tail.locate(offset, limits)?;
        let is_copied = tail.index_of(start.into()).is_some();
        tail.was_read = true;
        drop(tail); // opening the file may block, and senders take this lock
        let log = segment.log(place);
        let mut file = log.descriptor().ok().filter(|_| log.unreadable().is_none())?;
        if is_copied {
            file = Arc::new(TailedFile { tail: Arc::downgrade(&shared), file });
        }
        let base = segment.base();
        if !has_more {
            self.note_reached(Reached { offset: end.offset, base, position: end.position });
        }
        Some((Span { file, segment: base, position: start.into(), length: end.position - start, has_more }, end.offset))
    }
}

impl TailLink {
    /// Adds batches that were written at this position.
    pub(crate) fn on_written(&mut self, position: u32, slices: &[IoSlice<'_>], batches: &[BatchSummary]) {
        let Some(tail) = self.0.upgrade() else { return };
        let is_added = tail.lock().add(position, slices, batches);
        if !is_added {
            self.close();
        }
    }

    /// Gives the tail up, also for the spans that were read from it.
    pub(crate) fn close(&mut self) {
        if let Some(tail) = std::mem::take(&mut self.0).upgrade() {
            tail.lock().boundaries.clear();
        }
    }
}

impl Tail {
    /// Returns false if the batches do not continue the tail.
    fn add(&mut self, mut position: u32, slices: &[IoSlice<'_>], batches: &[BatchSummary]) -> bool {
        let Some((end, first)) = self.boundaries.back().zip(batches.first()) else { return false };
        if end.position != position || first.last_offset < end.offset {
            return false;
        }
        for batch in batches {
            if self.boundaries.len() == BOUNDARIES_MAX {
                self.boundaries.pop_front();
            }
            position += batch.bytes;
            self.boundaries.push_back(Boundary { offset: Offset(batch.last_offset.0.saturating_add(1)), position });
        }
        if self.make_room(slices.iter().map(|slice| slice.len()).sum()) {
            slices.iter().for_each(|slice| self.bytes.extend(slice.iter()));
        } else {
            self.bytes.clear();
        }
        true
    }

    /// Grows or drops the oldest bytes. Returns false if an append of this length is not to be copied.
    fn make_room(&mut self, length: usize) -> bool {
        if COPIED_BYTES_MAX < length {
            return false;
        }
        let wanted = (COPIED_APPENDS * length).next_multiple_of(1024).min(KEPT_BYTES_MAX);
        if self.bytes.capacity() < wanted && self.budgets.admit(wanted - self.bytes.capacity()) {
            self.bytes.reserve_exact(wanted - self.bytes.len());
            let held = (EMPTY_BYTES + self.bytes.capacity()) as u64;
            self.charges.iter_mut().for_each(|charge| charge.resize(held));
        }
        let Some(kept_max) = self.bytes.capacity().checked_sub(length) else { return false };
        let excess = self.bytes.len().saturating_sub(kept_max);
        self.bytes.drain(..excess);
        true
    }

    /// Returns the start and the end of a read, and whether its byte limit leaves batches out.
    fn locate(&self, offset: Offset, limits: ReadLimits) -> Option<(u32, Boundary, bool)> {
        let boundaries = &self.boundaries;
        let first = boundaries.partition_point(|one| one.offset <= offset);
        let start = boundaries[first.checked_sub(1)?].position;
        let visible = boundaries.partition_point(|one| one.offset <= limits.upper_bound);
        let fitting = boundaries.partition_point(|one| one.position <= start.saturating_add(limits.bytes_max));
        let end = visible.min(fitting.max(first + usize::from(limits.at_least_one)));
        (first < end).then(|| (start, boundaries[end - 1], end < visible))
    }

    /// Converts a position in the file into an index of `bytes`.
    fn index_of(&self, position: u64) -> Option<usize> {
        let behind = u64::from(self.boundaries.back()?.position).checked_sub(position)?;
        self.bytes.len().checked_sub(behind as usize)
    }
}

impl TailedFile {
    /// Fills the whole buffer from the tail, if that still has the bytes.
    fn copy(&self, position: u64, buffer: &mut [u8]) -> Option<usize> {
        let shared = self.tail.upgrade()?;
        let tail = shared.lock();
        let from = tail.index_of(position).filter(|from| from + buffer.len() <= tail.bytes.len())?;
        let (front, back) = tail.bytes.as_slices();
        let back = &back[from.saturating_sub(front.len())..];
        let front = &front[from.min(front.len())..];
        let length = buffer.len();
        let split = front.len().min(length);
        buffer[..split].copy_from_slice(&front[..split]);
        buffer[split..].copy_from_slice(&back[..length - split]);
        Some(length)
    }
}

impl Descriptor for TailedFile {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.copy(position, buffer).map_or_else(|| self.file.read_at(position, buffer), Ok)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        match self.copy(position, buffer) {
            None => self.file.read_cached(position, buffer),
            copied => Ok(copied),
        }
    }

    fn sync(&self) -> Result<(), FileError> {
        self.file.sync()
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.fd()
    }
}
