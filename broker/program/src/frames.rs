//! Reads Kafka's frames from a connection: a four-byte length, followed by that many bytes.
//!
//! Yields one complete frame at a time, in a buffer from which record bytes are written straight to their file.
//! Deliberately not here: decoding (`ottla_api`) and responding (`connection`).
//!
//! While a connection receives small frames (heartbeats, fetches, single records), one system call reads both length
//! and frame into the connection's own small buffer. While it receives large frames, it reads each into a buffer borrowed
//! from a [`Pool`], together with the length of the next. This way record bytes are not copied, and idle connections use
//! little memory.

mod pool;

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::{Instant, Sleep, timeout};

pub(crate) use self::pool::Pool;
use crate::memory::{Caller, LARGE_BYTES, Lane, Share};

/// Frames up to this size are read together with their length. An idle connection keeps a buffer of this size.
const SMALL_BYTES: usize = 2048;
/// The bytes that count as progress, for each MiB of a frame. Otherwise a peer could hold a buffer indefinitely at no cost.
const PROGRESS_BYTES: usize = 4096;
/// How long a frame may make no progress.
const STALL_MAX: Duration = Duration::from_secs(30);
/// The same while other frames wait for memory.
const CONTENDED_STALL_MAX: Duration = Duration::from_secs(10);
/// How long a frame may wait for memory. Its client has usually given up by then, but the unread bytes hide that.
pub(crate) const STARVATION_MAX: Duration = Duration::from_secs(30);

/// A frame that waits for memory comes over a fast link if this much of it arrives within this time. It fits into the
/// first window of a socket.
const PROMPT_BYTES: usize = 48 << 10;
const PROMPT_TIME: Duration = Duration::from_millis(100);

/// A complete frame without its length prefix. Release it with [`Frames::done`].
#[derive(Debug)]
pub(crate) enum Frame {
    /// In the connection's own buffer.
    Small { start: usize, end: usize },
    /// In a buffer of the pool, with its share of the memory.
    Large { buffer: Vec<u8>, share: Share },
}

/// Why no further frame can be read.
#[derive(Debug)]
pub(crate) enum Ended {
    /// The peer closed the connection between two frames.
    Closed,
    /// The peer closed the connection within a frame, or the connection broke.
    Broken(io::Error),
    /// Nothing was received for `connections.max.idle.ms`.
    Idle,
    /// A frame has stopped making progress.
    Slow { length: usize, received: usize },
    /// A frame has waited too long for memory.
    Starved { length: usize },
    /// The length is negative or above the limit. The four bytes may identify another protocol.
    Length([u8; 4]),
}

impl Ended {
    /// Guesses from its first four bytes which protocol a peer speaks instead of Kafka's.
    pub(crate) fn foreign(first: [u8; 4]) -> Option<&'static str> {
        match &first {
            b"GET " | b"POST" | b"HEAD" | b"PUT " | b"DELE" | b"OPTI" | b"PATC" | b"CONN" | b"PRI " => Some("HTTP"),
            [0x16, 0x03, ..] => Some("TLS"),
            b"SSH-" => Some("SSH"),
            _ => None,
        }
    }
}

/// A large frame that is being received.
#[derive(Debug)]
struct Partial {
    buffer: Vec<u8>,
    length: usize,
    share: Share,
    /// The time from which its arrival is measured.
    paced_from: Instant,
}

/// The frames of one connection.
#[derive(Debug)]
pub(crate) struct Frames {
    small: Vec<u8>,
    /// Bytes of `small` that were handed out already.
    consumed: usize,
    /// Whether the last frame was small, which predicts the size of the next one.
    expect_small: bool,
    /// When an incomplete frame began, or last made progress.
    begun: Option<Instant>,
    partial: Option<Partial>,
    /// The time that the last large frame took to arrive.
    pace: Duration,
    length_max: usize,
    idle_max: Duration,
    pool: Arc<Pool>,
    pub(crate) caller: Caller,
    alarm: Pin<Box<Sleep>>,
}

impl Frames {
    pub(crate) fn new(pool: Arc<Pool>, caller: Caller, length_max: usize, idle_max: Duration) -> Frames {
        let alarm = Box::pin(tokio::time::sleep(idle_max));
        Frames {
            small: Vec::new(),
            consumed: 0,
            expect_small: true,
            begun: None,
            partial: None,
            pace: Duration::MAX,
            length_max,
            idle_max,
            pool,
            caller,
            alarm,
        }
    }

    /// Returns the bytes of a frame.
    pub(crate) fn bytes<'a>(&'a self, frame: &'a Frame) -> &'a [u8] {
        match frame {
            Frame::Small { start, end } => &self.small[*start..*end],
            Frame::Large { buffer, .. } => buffer,
        }
    }

    /// Releases a frame's buffer. Returns its share, which can cover a copy of its bytes.
    pub(crate) fn done(&mut self, frame: Frame) -> Option<Share> {
        match frame {
            Frame::Small { end, .. } => {
                self.consumed = end;
                if self.consumed == self.small.len() {
                    self.small.clear();
                    self.consumed = 0;
                }
                None
            }
            Frame::Large { buffer, share } => {
                self.pool.give(buffer);
                Some(share)
            }
        }
    }

    /// Returns whether no bytes are buffered beyond the last released frame.
    pub(crate) fn is_empty(&self) -> bool {
        self.consumed == self.small.len()
    }

    /// Waits for the next frame and reads all of it. If the future is dropped, the next call continues the frame.
    pub(crate) async fn next<S: AsyncRead + Unpin>(&mut self, stream: &mut S) -> Result<Frame, Ended> {
        loop {
            match self.read(stream, false).await? {
                Some(frame) => return Ok(frame),
                None => Box::pin(self.reserve(self.lane())).await?,
            }
        }
    }

    /// Like [`Frames::next`], but returns `None` unless half of the budget stays free. The caller may then
    /// [reserve](Frames::reserve) scarce memory, but not while the frame `is_early`: the connection then owes responses, so
    /// the frame could keep its memory for as long as the peer likes.
    pub(crate) async fn read<S: AsyncRead + Unpin>(
        &mut self,
        stream: &mut S,
        is_early: bool,
    ) -> Result<Option<Frame>, Ended> {
        if self.partial.is_none() {
            let length = self.length(stream).await?;
            self.expect_small = 4 + length <= SMALL_BYTES;
            if self.expect_small {
                self.fill_small(stream, length).await?;
                return Ok(Some(Frame::Small { start: 4, end: 4 + length }));
            }
            // The first such frame takes the slow path, on which the socket is sized before Linux grows it.
            let is_first = !is_early && self.pace == Duration::MAX && LARGE_BYTES <= length;
            // The buffer also takes the next frame's length.
            let spare = if is_first { None } else { self.pool.take_spare(self.caller.at_pace(self.pace), length + 4) };
            let Some(taken) = spare else {
                if !is_early {
                    // A peer that only claims a length gets no scarce memory.
                    self.fill_small(stream, length).await?;
                }
                self.begun = None;
                return Ok(None);
            };
            self.begin_large(length, taken);
        }
        self.rest_of_large(stream).await.map(Some)
    }

    /// Returns the start of the next frame, which remains to be read.
    pub(crate) async fn peek<S: AsyncRead + Unpin>(&mut self, stream: &mut S) -> Result<&[u8], Ended> {
        let length = self.length(stream).await?;
        self.fill_small(stream, length).await?;
        Ok(&self.small[4..])
    }

    /// Gives up the frame that was too long, and returns its start. The caller must read the rest from the stream.
    pub(crate) async fn take_start<S: AsyncRead + Unpin>(&mut self, stream: &mut S) -> Result<Vec<u8>, Ended> {
        let length = self.waiting_length();
        self.fill_small(stream, length).await?;
        let end = self.small.len().min(4 + length);
        Ok(self.small.drain(..end).skip(4).collect())
    }

    /// Returns the length of the frame for which [`Frames::read`] had no memory, or which was too long.
    pub(crate) fn waiting_length(&self) -> usize {
        u32::from_be_bytes(*self.small.first_chunk().expect("a frame has begun")) as usize
    }

    /// Returns the lane that the connection's last large frame has earned.
    pub(crate) fn lane(&self) -> Lane {
        self.caller.at_pace(self.pace).lane
    }

    /// Returns the lane for the frame for which [`Frames::read`] had no memory. `unread_bytes` tells how much more
    /// of it is in the socket.
    ///
    /// A new connection has no pace yet, and a fast one may have been delayed once. Neither belongs behind the slow ones,
    /// so the beginning of the frame gets a moment to arrive.
    pub(crate) async fn choose_lane(&self, unread_bytes: impl Fn() -> usize) -> Lane {
        let (lane, capacity) = (self.lane(), self.waiting_length() + 4);
        if lane == Lane::Fast || self.pool.budget.has_room(self.caller.in_lane(lane), capacity) {
            return lane;
        }
        let deadline = Instant::now() + PROMPT_TIME;
        while self.small.len() + unread_bytes() < PROMPT_BYTES.min(capacity) {
            if deadline <= Instant::now() {
                return Lane::Slow;
            }
            tokio::time::sleep(PROMPT_TIME / 10).await;
        }
        Lane::Prompt
    }

    /// Waits for the memory of that frame.
    pub(crate) async fn reserve(&mut self, lane: Lane) -> Result<(), Ended> {
        let (length, began) = (self.waiting_length(), Instant::now());
        let Ok(taken) = timeout(STARVATION_MAX, self.pool.take(self.caller.in_lane(lane), length + 4)).await else {
            self.pool.budget.usage.count_refusal();
            return Err(Ended::Starved { length });
        };
        let partial = self.begin_large(length, taken);
        // A slow link fills its socket during the wait, and would pass for a fast one if the wait did not count.
        if lane == Lane::Slow {
            partial.paced_from = began;
        }
        Ok(())
    }

    fn begin_large(&mut self, length: usize, (mut buffer, share): (Vec<u8>, Share)) -> &mut Partial {
        // Copies nothing in the steady state, and at most SMALL_BYTES when a connection switches from small frames
        // to large.
        buffer.extend_from_slice(&self.small[4..]);
        self.small.clear();
        let now = *self.begun.insert(Instant::now());
        self.partial.insert(Partial { buffer, length, share, paced_from: now })
    }

    /// Reads until the small buffer begins with a frame's length, and returns that.
    async fn length<S: AsyncRead + Unpin>(&mut self, stream: &mut S) -> Result<usize, Ended> {
        self.small.drain(..self.consumed);
        self.consumed = 0;
        self.small.reserve_exact(SMALL_BYTES.saturating_sub(self.small.len()));
        while self.small.len() < 4 {
            // If a large frame is expected, read only its length, so that its bytes need not be copied out of this
            // buffer.
            let room = if self.expect_small { SMALL_BYTES - self.small.len() } else { 4 - self.small.len() };
            let is_idle = self.small.is_empty();
            let (since, wait_max) = match is_idle {
                true => (Instant::now(), self.idle_max),
                false => (*self.begun.get_or_insert_with(Instant::now), STALL_MAX),
            };
            match read_some(stream, &mut self.small, room, &mut self.alarm, since, wait_max).await {
                Ok(0) if is_idle => return Err(Ended::Closed),
                Err(error) if is_idle && error.kind() == io::ErrorKind::TimedOut => return Err(Ended::Idle),
                read => refuse_short(read, 0, self.small.len())?,
            }
        }
        let first = [self.small[0], self.small[1], self.small[2], self.small[3]];
        let length = usize::try_from(i32::from_be_bytes(first)).ok();
        length.filter(|length| *length <= self.length_max).ok_or(Ended::Length(first))
    }

    /// Reads until the small buffer has the whole frame, or is full.
    async fn fill_small<S: AsyncRead + Unpin>(&mut self, stream: &mut S, length: usize) -> Result<(), Ended> {
        while self.small.len() < SMALL_BYTES.min(4 + length) {
            let (room, since) = (SMALL_BYTES - self.small.len(), *self.begun.get_or_insert_with(Instant::now));
            let read = read_some(stream, &mut self.small, room, &mut self.alarm, since, STALL_MAX).await;
            refuse_short(read, length, self.small.len() - 4)?;
        }
        self.begun = None;
        Ok(())
    }

    async fn rest_of_large<S: AsyncRead + Unpin>(&mut self, stream: &mut S) -> Result<Frame, Ended> {
        let Partial { buffer, length, .. } = self.partial.as_mut().expect("a frame has begun");
        let progress = PROGRESS_BYTES * length.div_ceil(1 << 20);
        let mut wait_max = CONTENDED_STALL_MAX;
        while buffer.len() < *length {
            let since = *self.begun.get_or_insert_with(Instant::now);
            let received = buffer.len();
            // Asking for the next length too saves a system call, whether or not one has arrived.
            let read = read_some(stream, buffer, *length + 4 - received, &mut self.alarm, since, wait_max).await;
            match refuse_short(read, *length, received) {
                Err(Ended::Slow { .. }) if wait_max < STALL_MAX && self.pool.budget.waiting() == 0 => {
                    wait_max += CONTENDED_STALL_MAX;
                }
                read => read?,
            }
            if received / progress < buffer.len() / progress {
                self.begun = None;
                wait_max = CONTENDED_STALL_MAX;
            }
        }
        let Partial { mut buffer, length, share, paced_from } = self.partial.take().expect("a frame has begun");
        if LARGE_BYTES <= length {
            self.pace = paced_from.elapsed();
        }
        self.small.extend(buffer.drain(length..));
        self.begun = None;
        Ok(Frame::Large { buffer, share })
    }
}

fn refuse_short(read: io::Result<usize>, length: usize, received: usize) -> Result<(), Ended> {
    match read {
        Ok(0) => Err(Ended::Broken(io::ErrorKind::UnexpectedEof.into())),
        Ok(_) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::TimedOut => Err(Ended::Slow { length, received }),
        Err(error) => Err(Ended::Broken(error)),
    }
}

/// Appends up to `room` bytes to the buffer without growing it. Fails with `TimedOut` once `wait_max` has passed since
/// `since`.
///
/// The alarm is reset only if it would fire late or has fired early: setting a timer for each read would cost more than
/// reading a small frame.
async fn read_some<S: AsyncRead + Unpin>(
    stream: &mut S,
    buffer: &mut Vec<u8>,
    room: usize,
    alarm: &mut Pin<Box<Sleep>>,
    since: Instant,
    wait_max: Duration,
) -> io::Result<usize> {
    use bytes::BufMut;
    let room = room.min(buffer.capacity() - buffer.len());
    let mut limited = (&mut *buffer).limit(room);
    let read = stream.read_buf(&mut limited);
    tokio::pin!(read);
    let due = since + wait_max;
    if alarm.deadline() > due {
        alarm.as_mut().reset(due);
    }
    loop {
        tokio::select! {
            biased;
            result = &mut read => return result,
            () = alarm.as_mut() => {
                if Instant::now() >= due {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                alarm.as_mut().reset(due);
            }
        }
    }
}

#[cfg(test)]
mod tests;
