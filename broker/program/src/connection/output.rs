//! The sending side of a connection, with all the waits during which it is not read.

use std::future::pending;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use ottla_api::{Answer, Close, Cost, Handled, Overlap, Purpose, Reply};
use ottla_waiting::MaybeReady;
use tokio::io::Interest;
use tokio::time::timeout;

use super::{End, Limits, unsent, wide};
use crate::memory::{Caller, ClientMemory, GUARANTEED_BYTES, Lane, Share};
use crate::metrics::{QueueSize, Sending};
use crate::responses::Responses;
use crate::scheduler::queue_time;
use crate::send::send_within;
use crate::shell::Shell;
use crate::stream::Stream;

/// A response that has reserved no memory is counted from this size on.
const COUNTED_BYTES_MIN: usize = 16 << 10;
/// The longest wait for the last responses: the default timeout of clients.
const LEAVE_MAX: Duration = Duration::from_secs(30);
/// The time in which a client can read its last response. Closing a socket with unread bytes resets the connection.
const LINGER: Duration = Duration::from_millis(250);

pub(super) struct Output<'a> {
    shell: &'a Shell,
    pub(super) owed: Responses<'a>,
    idle_max: Duration,
    /// The last request has acks=0. Its peer may disconnect while further records are still in the socket.
    pub(super) outlives_peer: bool,
    /// The memory of the last request, if its bytes still wait.
    pub(super) request: Option<Share>,
    caller: Caller,
    /// `None` on a listener between nodes, whose requests never wait for those of clients.
    pub(super) client: Option<ClientMemory<'a>>,
    /// The peer has the client id of a node, on a listener that nodes share with clients.
    pub(super) claims_node: bool,
    /// The memory of the next response. Requests that reserve some do not overlap.
    share: Option<Share>,
    /// The estimate that the next response corrects.
    report_bytes: Option<&'a AtomicUsize>,
    /// The time that the last large response took to send.
    pace: Duration,
}

impl<'a> Output<'a> {
    pub(super) fn new(
        shell: &'a Shell,
        caller: Caller,
        client: Option<ClientMemory<'a>>,
        limits: Limits,
    ) -> Output<'a> {
        Output {
            shell,
            owed: Responses::new(&shell.traffic.requests),
            idle_max: limits.idle_max,
            outlives_peer: false,
            request: None,
            caller,
            client,
            claims_node: false,
            share: None,
            report_bytes: None,
            pace: Duration::MAX,
        }
    }

    /// Handles a request once there is room for its response.
    pub(super) async fn admit(
        &mut self,
        stream: &mut Stream,
        frame: &[u8],
        handle: impl FnOnce() -> Result<Handled, String>,
    ) -> Result<Handled, End> {
        if let Some(client) = &mut self.client {
            client.on_request(stream, frame.len())?;
        }
        let Shell { apis, memory, listings, traffic, .. } = self.shell;
        let queue = &traffic.requests.waiting_requests;
        // The waits are boxed, so that they add nothing to the size of an idle connection.
        if let Some(width) = apis.width(frame) {
            return Box::pin(self.admit_wide(stream, frame, width, handle)).await;
        }
        if self.client.is_none() {
            return Ok(handle()?);
        }
        let (caller, bytes) = match Cost::of(frame, memory.is_limited) {
            Cost::Usual => return Ok(handle()?),
            Cost::Fetch(bytes) => (self.caller.in_lane(Lane::Slow), bytes),
            Cost::Report(place) => (self.caller, self.expect_report(place)),
            Cost::Listing => {
                let listing = listings.run(&memory.responses, self.caller, || {
                    let handled = handle();
                    let bytes = match &handled {
                        Ok(Handled { answer: MaybeReady::Now(Answer::Reply(reply)), .. }) => reply.memory(),
                        _ => COUNTED_BYTES_MIN,
                    };
                    (handled, bytes)
                });
                let (handled, share) = Box::pin(self.wait(stream, queue, listing)).await?;
                self.share = Some(share);
                return Ok(handled?);
            }
        };
        self.share = Some(Box::pin(self.wait(stream, queue, memory.responses.reserve(caller, bytes))).await?);
        Ok(handle()?)
    }

    /// Returns the memory to reserve for a report. Its response will correct the estimate.
    fn expect_report(&mut self, place: usize) -> usize {
        let memory = &self.shell.memory;
        let bytes = self.report_bytes.insert(&memory.report_bytes[place]).load(Ordering::Relaxed);
        // The estimate may come from another user.
        if memory.responses.reserved_by(self.caller) == 0 { GUARANTEED_BYTES } else { bytes.max(GUARANTEED_BYTES) }
    }

    /// Handles a request with very many entries once there is room for them.
    async fn admit_wide(
        &mut self,
        stream: &Stream,
        frame: &[u8],
        (purpose, mut bytes): (Purpose, usize),
        handle: impl FnOnce() -> Result<Handled, String>,
    ) -> Result<Handled, End> {
        let Shell { memory, listings, traffic, .. } = self.shell;
        let (caller, queue) = (self.caller, &traffic.requests.waiting_requests);
        if wide::is_from_node(purpose, self.client.is_some(), self.claims_node) {
            // The share ends before the request waits, because it may wait for another request of a node.
            let _share =
                self.wait(stream, queue, wide::reserve(&memory.node_entries, caller, purpose, bytes)).await??;
            return Ok(ottla_waiting::blocking(handle)?);
        }
        if purpose == Purpose::Other
            && let Cost::Report(place) = Cost::of(frame, memory.is_limited)
        {
            bytes = bytes.max(self.expect_report(place));
        }
        let share = self.wait(stream, queue, wide::reserve(&memory.responses, caller, purpose, bytes)).await??;
        let mut handled = match purpose {
            Purpose::Consumption => handle()?,
            _ => self.wait(stream, queue, listings.run_wide(caller, handle)).await??,
        };
        if share.is_overdraft() {
            handled.answer = wide::unless_contended(handled.answer, &memory.responses);
        }
        self.share = Some(share);
        Ok(handled)
    }

    /// Returns an empty share of the memory for responses.
    pub(super) fn empty_share(&self) -> Share {
        self.shell.memory.responses.charge(self.caller.in_lane(Lane::Slow), 0)
    }

    /// Waits for memory or for a turn.
    async fn wait<T>(
        &mut self,
        stream: &Stream,
        queue: &QueueSize,
        granted: impl Future<Output = T>,
    ) -> Result<T, End> {
        let _waiting = queue.enter();
        held_back(&mut self.client, stream, wait(stream, granted, self.idle_max)).await?.ok_or(None)
    }

    /// Waits for all responses, and sends them.
    pub(super) async fn flush(&mut self, stream: &mut Stream) -> Result<(), End> {
        while !self.owed.is_empty() {
            self.send_oldest(stream, &Overlap::Never).await?;
        }
        Ok(())
    }

    /// Sends the oldest response, unless the `overlap` of the newest request becomes allowed first.
    pub(super) async fn send_oldest(&mut self, stream: &mut Stream, overlap: &Overlap) -> Result<(), End> {
        let answer = async {
            match self.outlives_peer {
                true => timeout(self.idle_max, self.owed.next_before(overlap)).await.ok(),
                false => wait(stream, self.owed.next_before(overlap), self.idle_max).await,
            }
        };
        let answer = held_back(&mut self.client, stream, std::pin::pin!(answer)).await?;
        let Some(answer) = answer.ok_or(None)? else { return Ok(()) };
        self.deliver(stream, answer).await
    }

    /// Sends the remaining responses if the connection ends for lack of memory. A producer would otherwise repeat their batches.
    pub(super) async fn take_leave(&mut self, stream: &mut Stream) -> Result<(), End> {
        let Some(client) = self.client.as_mut().filter(|client| client.has_overflowed) else { return Ok(()) };
        stream.stop_reading();
        client.count_or_discard_unread(stream)?;
        timeout(LEAVE_MAX, self.flush(stream)).await.map_err(|_elapsed| None)??;
        Ok(held_back(&mut self.client, stream, tokio::time::sleep(LINGER)).await?)
    }

    /// Sends an answer, and then waits for its throttle time.
    pub(super) async fn deliver(&mut self, stream: &mut Stream, answer: Answer) -> Result<(), End> {
        if self.owed.is_empty() {
            self.request = None;
        }
        let mut sending = Sending::start(queue_time());
        let mute_ms = match answer {
            Answer::Reply(Reply { mute_ms, .. }) | Answer::Silent { mute_ms } => mute_ms,
            Answer::Close(_) => 0,
        };
        let is_leaving = self.client.as_ref().is_some_and(|client| client.has_overflowed);
        let muted = (0 < mute_ms && !is_leaving).then(|| Box::pin(mute(mute_ms, self.idle_max)));
        let sent = match answer {
            Answer::Reply(reply) => {
                let sent = self.send(stream, reply, &mut sending).await;
                sending.elapsed = sending.taken_at.elapsed();
                sent
            }
            Answer::Silent { .. } => Ok(()),
            Answer::Close(Close::UnacknowledgedProduce(_)) => Err(None),
            Answer::Close(reason) => Err(Some(reason.to_string())),
        };
        self.owed.on_sent(&sending);
        sent?;
        self.share = None;
        let Some(muted) = muted else { return Ok(()) };
        held_back(&mut self.client, stream, muted).await?.ok_or(None)
    }

    async fn send(&mut self, stream: &mut Stream, reply: Reply, sending: &mut Sending) -> Result<(), End> {
        let length = reply.length() as usize;
        if let Some(estimate) = self.report_bytes.take() {
            estimate.store(reply.memory().max(estimate.load(Ordering::Relaxed) / 2), Ordering::Relaxed);
        }
        if let Some(share) = &mut self.share {
            share.resize(reply.memory());
        } else if self.client.is_some() && COUNTED_BYTES_MIN <= reply.memory() {
            self.share = Some(self.shell.memory.responses.charge(self.caller, reply.memory()));
        }
        let caller = self.caller.at_pace(self.pace);
        let buffers = match self.client.as_ref().and_then(|client| client.reserve_sending(caller, length)) {
            Some(reserved) => {
                let queue = &self.shell.traffic.requests.waiting_responses;
                // No later response may take the place of this one.
                let share = Box::pin(self.wait(stream, queue, reserved)).await.inspect_err(|_| self.owed.clear())?;
                let start = Instant::now();
                sending.held = start - sending.taken_at;
                Some((share, start))
            }
            None => None,
        };
        let unsent_max =
            self.client.as_mut().map_or(usize::MAX, |client| client.buffers.on_response(stream.socket(), length));
        send_within(stream, &self.shell.disks, reply, unsent_max).await.map_err(|error| unsent(&error))?;
        if let Some((_share, start)) = buffers {
            self.pace = start.elapsed();
        }
        Ok(())
    }
}

/// Waits for `work` without reading the connection. Fails if a client's further requests take too much memory meanwhile.
pub(super) async fn held_back<T>(
    client: &mut Option<ClientMemory<'_>>,
    stream: &Stream,
    work: impl Future<Output = T>,
) -> Result<T, String> {
    let overflow = async {
        let Some(client) = client else { return pending().await };
        client.overflow(stream).await
    };
    tokio::select! {
        biased;
        done = work => Ok(done),
        reason = overflow => Err(reason),
    }
}

/// Completes when the throttle time, counted from this call, is over (KIP-219). Returns `None` if the idle timeout
/// expires first: a throttle time can be days, and the peer may be gone by then.
fn mute(mute_ms: u32, idle_max: Duration) -> impl Future<Output = Option<()>> {
    let time = Duration::from_millis(u64::from(mute_ms));
    let end = (!time.is_zero()).then(|| tokio::time::Instant::now() + time.min(idle_max));
    async move {
        if let Some(end) = end {
            tokio::time::sleep_until(end).await;
        }
        (time <= idle_max).then_some(())
    }
}

/// Waits for a response. Abandons the request and returns `None` if the peer disconnects or, as in Kafka, the
/// idle timeout expires.
async fn wait<T>(stream: &Stream, answer: impl Future<Output = T>, idle_max: Duration) -> Option<T> {
    tokio::select! {
        biased;
        answer = answer => Some(answer),
        () = hang_up(stream) => None,
        // In a block, so that a response that is ready does not even read the clock.
        () = async { tokio::time::sleep(idle_max).await } => None,
    }
}

/// The polling interval for detecting the disconnect of a peer that has already sent its next request.
const DISCONNECT_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Completes when the peer disconnects.
///
/// Readiness alone is not enough: after reading exactly one frame, the socket is still marked as readable.
async fn hang_up(stream: &Stream) {
    if 0 < stream.read_ahead_bytes() {
        // Requests that were read ahead get the same time as those that are still in the socket.
        tokio::time::sleep(DISCONNECT_POLL_INTERVAL).await;
    }
    let stream = stream.socket();
    while let Ok(1..) = stream.peek(&mut [0]).await {
        // The next request hides the end of the stream, so check the state of the socket instead.
        tokio::time::sleep(DISCONNECT_POLL_INTERVAL).await;
        if stream.ready(Interest::READABLE).await.map_or(true, |ready| ready.is_read_closed()) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    async fn pair() -> (TcpStream, Stream) {
        let socket = tokio::net::TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let near = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        (near, Stream::Plain(socket.accept().await.unwrap().0.into()))
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_for_a_response_ends_at_the_idle_timeout() {
        let (mut near, far) = pair().await;
        // The peer sends its next request and is then cut off.
        near.write_all(&[0]).await.unwrap();
        far.socket().readable().await.unwrap();
        let waited = wait(&far, pending::<()>(), Duration::from_secs(600));
        let waited = timeout(Duration::from_secs(601), waited).await;
        assert!(matches!(waited, Ok(None)), "it ends as idle");
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_muted_for_its_throttle_time_but_not_beyond_the_idle_limit() {
        for (mute_ms, seconds, stays) in [(0, 0, true), (5000, 5, true), (u32::MAX, 600, false)] {
            let start = tokio::time::Instant::now();
            let is_open = mute(mute_ms, Duration::from_secs(600)).await.is_some();
            assert_eq!((start.elapsed().as_secs(), is_open), (seconds, stays));
        }
    }

    #[tokio::test]
    async fn a_disconnect_during_a_wait_is_noticed_whatever_was_sent_before() {
        for (frame_bytes, sends_next) in [(1, false), (10_000, false), (10_000, true)] {
            let (mut near, mut far) = pair().await;
            near.write_all(&vec![7; frame_bytes]).await.unwrap();
            far.read_exact(&mut vec![0; frame_bytes]).await.unwrap();
            if sends_next {
                near.write_all(&[7]).await.unwrap();
            }
            drop(near);
            let waited = wait(&far, pending::<()>(), Duration::from_secs(600));
            let waited = timeout(Duration::from_secs(60), waited).await;
            assert!(matches!(waited, Ok(None)), "after {frame_bytes} bytes, next: {sends_next}");
        }
    }
}
