//! Bounds the memory of all codecs in a process.
//!
//! Half of the budget is divided among the threads: a stream within that allowance starts at once, and its buffers are
//! reused. A larger stream waits for a turn, and frees its buffers afterwards. Streams with a low limit on their output
//! have their own queue, so they never wait for a slow one. A stream that exceeds the room of its queue runs alone.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Condvar, Mutex, PoisonError};

/// The output that takes a few milliseconds to decompress.
pub const QUICK_BYTES_MAX: u64 = 8 << 20;
/// The largest window that writers of Zstandard use up to level 19.
pub const USUAL_BYTES_MAX: u64 = 8 << 20;
/// Batches of the clients' default sizes never wait.
const ALLOWANCE_MIN: u64 = 256 << 10;

/// Zero without a budget.
static BUDGET: AtomicU64 = AtomicU64::new(0);
static ALLOWANCE: AtomicU64 = AtomicU64::new(USUAL_BYTES_MAX);
static RESERVED: AtomicU64 = AtomicU64::new(0);
static QUICK: Queue = Queue::new();
static SLOW: Queue = Queue::new();

/// Sets the budget of a process in which about this many threads decompress. `u64::MAX` is no budget.
pub fn set_budget(bytes: u64, threads: usize) {
    BUDGET.store(if bytes == u64::MAX { 0 } else { bytes }, Relaxed);
    ALLOWANCE.store((bytes / 2 / threads.max(1) as u64).clamp(ALLOWANCE_MIN, USUAL_BYTES_MAX), Relaxed);
}

/// Returns the memory of the running streams, and of the buffers that are kept for reuse.
pub fn reserved_bytes() -> u64 {
    RESERVED.load(Relaxed)
}

pub(super) fn budget() -> Option<u64> {
    Some(BUDGET.load(Relaxed)).filter(|bytes| 0 < *bytes)
}

/// The memory that one decompressor has used since it last freed its buffers.
pub(super) struct Footprint(u64);

impl Footprint {
    pub(super) const NONE: Footprint = Footprint(0);

    /// Returns an empty reservation for a stream that needs at most `bytes_max` of memory.
    pub(super) fn reservation(&mut self, bytes_max: u64, output_bytes_max: u64) -> Reservation<'_> {
        let queue = if output_bytes_max <= QUICK_BYTES_MAX { &QUICK } else { &SLOW };
        Reservation { footprint: self, queue, bytes_max, turn: None }
    }
}

impl Drop for Footprint {
    fn drop(&mut self) {
        if 0 < self.0 {
            RESERVED.fetch_sub(self.0, Relaxed);
        }
    }
}

/// The memory of one stream. If it has a turn, the stream must free its buffers before this is dropped.
pub(super) struct Reservation<'d> {
    footprint: &'d mut Footprint,
    queue: &'static Queue,
    bytes_max: u64,
    turn: Option<Turn>,
}

impl Reservation<'_> {
    /// Counts this much memory. Beyond the allowance, it waits for all that the stream may need, so it waits only once.
    pub(super) fn grow(&mut self, mut bytes: u64) {
        if !self.has_turn() && ALLOWANCE.load(Relaxed) < bytes {
            bytes = self.bytes_max;
            self.turn = Some(self.queue.wait(bytes));
        }
        if self.footprint.0 < bytes {
            RESERVED.fetch_add(bytes - self.footprint.0, Relaxed);
            self.footprint.0 = bytes;
        }
    }

    pub(super) fn has_turn(&self) -> bool {
        self.turn.is_some()
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        if self.has_turn() {
            *self.footprint = Footprint::NONE;
        }
    }
}

/// Admits streams in the order of their arrival.
struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

struct State {
    arrived: u64,
    admitted: u64,
    bytes: u64,
}

/// Memory that returns to its queue when this is dropped. A thread must not wait for a turn while it holds one.
struct Turn {
    queue: &'static Queue,
    bytes: u64,
}

impl Queue {
    const fn new() -> Queue {
        Queue { state: Mutex::new(State { arrived: 0, admitted: 0, bytes: 0 }), changed: Condvar::new() }
    }

    fn wait(&'static self, bytes: u64) -> Turn {
        let room = BUDGET.load(Relaxed) / 4;
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let ticket = state.arrived;
        state.arrived += 1;
        while state.admitted < ticket || (0 < state.bytes && room < state.bytes + bytes) {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        state.admitted += 1;
        state.bytes += bytes;
        self.changed.notify_all();
        Turn { queue: self, bytes }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.queue.state.lock().unwrap_or_else(PoisonError::into_inner).bytes -= self.bytes;
        self.queue.changed.notify_all();
    }
}
