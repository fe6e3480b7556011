//! Counts and times requests, by API and by Kafka's phases.
//!
//! A request updates nine histograms. One lock for all responses that are sent together costs less than that many atomic
//! counters, and threads rarely share a lock.

mod totals;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use ottla_api::ErrorCounts;
use ottla_waiting::{OnDrop, Shards};
use ottla_wire::{ApiKey, Reader, RequestHeader};

pub(super) use self::totals::{Totals, add_histogram};

/// Each shard takes about 3.5 KiB for each API in use.
const SHARDS: usize = 8;

/// The properties of a request that metrics record.
#[derive(Clone, Copy, Debug)]
struct RequestClass {
    api: ApiKey,
    version: i16,
    /// Known once the request is handled, so that its body is decoded only once.
    is_internal: bool,
    body_bytes: u32,
}

/// The times of a request until its handler returns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    /// `None` for a malformed request, which is not counted.
    class: Option<RequestClass>,
    /// The request log and traces measure from this time too.
    pub(crate) read_at: Instant,
    /// The time that the connection waited for a processor before it could read the request.
    queued_micros: u32,
    /// When the handler was called, counted from `read_at`.
    begun_micros: u32,
    /// When the handler returned, likewise.
    handled_micros: u32,
    /// True if the handler returned before it had the answer.
    pub(crate) is_deferred: bool,
}

/// A request whose answer is being sent.
#[derive(Debug)]
pub(crate) struct Answered {
    pub(crate) timing: Timing,
    pub(crate) throttle_ms: u32,
    pub(crate) errors: ErrorCounts,
}

/// The times of the answers that are sent together.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sending {
    /// When the connection took the answers from its queue.
    pub(crate) taken_at: Instant,
    /// The time that it waited for a processor before that.
    pub(crate) queued: Duration,
    /// The time that it waited for memory after that.
    pub(crate) held: Duration,
    /// The time from `taken_at` until the last byte was written.
    pub(crate) elapsed: Duration,
}

/// The metrics of all requests.
#[derive(Debug)]
pub(crate) struct RequestTimes {
    shards: Shards<Totals>,
    /// Requests that wait for a turn, or for the memory of their responses.
    pub(crate) waiting_requests: QueueSize,
    /// Responses that wait for memory.
    pub(crate) waiting_responses: QueueSize,
}

/// The number of tasks that wait for something.
#[derive(Debug, Default)]
pub(crate) struct QueueSize(AtomicUsize);

impl RequestClass {
    /// Returns `None` if the header is malformed.
    fn of(frame: &[u8]) -> Option<RequestClass> {
        let mut reader = Reader::new(frame);
        let (api, header) = RequestHeader::read_frame(&mut reader).ok()?;
        let body_bytes = reader.remaining() as u32;
        Some(RequestClass { api, version: header.request_api_version, is_internal: false, body_bytes })
    }
}

impl Timing {
    /// Starts timing the request in a frame, whose connection was `queued` for a processor.
    pub(crate) fn start(frame: &[u8], queued: Duration) -> Timing {
        Timing {
            read_at: Instant::now(),
            class: RequestClass::of(frame),
            queued_micros: micros(queued),
            begun_micros: 0,
            handled_micros: 0,
            is_deferred: false,
        }
    }

    /// Ends the wait for admission, and returns the current time.
    pub(crate) fn on_admitted(&mut self) -> Instant {
        let now = Instant::now();
        self.begun_micros = micros(now - self.read_at);
        now
    }

    pub(crate) fn on_handled(&mut self, is_internal: bool) {
        if let Some(class) = &mut self.class {
            class.is_internal = is_internal;
        }
        self.handled_micros = micros(self.read_at.elapsed());
    }

    /// Returns the microseconds of each phase, and those from reading the request until its answer was taken.
    fn phases(&self, sending: &Sending) -> ([u64; totals::PHASES.len()], u64) {
        let taken = micros(sending.taken_at - self.read_at);
        let waited = taken.saturating_sub(self.handled_micros);
        // A wait for a processor that is longer than the request's own wait came before the request was read.
        let remote = if self.is_deferred { waited.checked_sub(micros(sending.queued)).unwrap_or(waited) } else { 0 };
        let phases = [
            self.queued_micros.saturating_add(self.begun_micros),
            self.handled_micros.saturating_sub(self.begun_micros),
            remote,
            (waited - remote).saturating_add(micros(sending.held)),
            micros(sending.elapsed.saturating_sub(sending.held)),
        ];
        (phases.map(u64::from), taken.into())
    }
}

impl Sending {
    /// Starts timing the answers of a connection that was `queued` for a processor.
    pub(crate) fn start(queued: Duration) -> Sending {
        Sending { taken_at: Instant::now(), queued, held: Duration::ZERO, elapsed: Duration::ZERO }
    }
}

impl Default for RequestTimes {
    fn default() -> RequestTimes {
        RequestTimes {
            shards: Shards::new(SHARDS),
            waiting_requests: QueueSize::default(),
            waiting_responses: QueueSize::default(),
        }
    }
}

impl RequestTimes {
    /// Counts the requests whose answers were sent together.
    pub(crate) fn record(&self, requests: &[Answered], sending: &Sending) {
        let mut totals = self.shards.lock();
        for request in requests {
            totals.record(request, sending);
        }
    }

    pub(super) fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        self.shards.each().for_each(|shard| totals.merge(&shard));
        totals
    }
}

impl QueueSize {
    /// Counts a task until the guard is dropped.
    pub(crate) fn enter(&self) -> OnDrop<impl FnOnce()> {
        self.0.fetch_add(1, Ordering::Relaxed);
        OnDrop::new(|| _ = self.0.fetch_sub(1, Ordering::Relaxed))
    }

    pub(super) fn get(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }
}

/// Saturates at 71 minutes.
fn micros(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests;
