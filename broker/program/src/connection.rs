//! The request loop of one connection: reads a request, handles it, and writes the response.
//!
//! Requests take effect and are answered in their order, as Kafka guarantees. The next request is normally read only after
//! the response, so a peer that sends too fast is held back by TCP. Produces are the exception: a few of them may wait for
//! their commits together (docs/internals/design/broker.md#produces-overlap).

use std::convert::Infallible;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_api::{Answer, Close, Cost, Handled, Peer, Reply, Session, expects_no_response, is_produce};
use ottla_config::broker::sections::NetworkConfig;
use ottla_waiting::MaybeReady;
use tokio::io::Interest;
use tokio::time::timeout;

use crate::connection_set::Activity;
use crate::frames::{Ended, Frames};
use crate::listener::is_for_clients;
use crate::login::Client;
use crate::memory::{Caller, Share, SocketBuffers};
use crate::metrics::Started;
use crate::responses::Responses;
use crate::send::send_within;
use crate::shell::Shell;
use crate::stream::Stream;
use crate::tls::explain;

/// Limits of a listener's connections.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// `socket.request.max.bytes`.
    pub(crate) frame_bytes_max: usize,
    /// `connections.max.idle.ms`.
    pub(crate) idle_max: Duration,
}

impl Limits {
    pub(crate) fn of(network: &NetworkConfig) -> Limits {
        Limits {
            frame_bytes_max: network.request_bytes_max as usize,
            idle_max: network.connection_idle_max.unwrap_or(Duration::from_secs(u64::from(u32::MAX))),
        }
    }
}

/// Serves a connection until it ends, and logs an abnormal end. `session` is set if the login can expire.
pub(crate) async fn serve(
    shell: &Shell,
    stream: &mut Stream,
    peer: &Peer,
    session: Option<Session>,
    limits: Limits,
    activity: &Activity,
) {
    if let Err(Some(reason)) = requests(shell, stream, peer, session, limits, activity).await {
        shell.traffic.refused.fetch_add(1, Ordering::Relaxed);
        shell.audit.on_closed(peer.address, &peer.listener.name, &reason);
    }
}

/// Counts a refused connection and records it in the audit log.
pub(crate) fn refused(shell: &Shell, peer: SocketAddr, listener: &str, reason: &str) {
    shell.traffic.refused.fetch_add(1, Ordering::Relaxed);
    shell.audit.on_refused(peer, listener, reason);
}

/// Why a connection ends: a reason to log, or `None` if the peer disconnected or was idle.
type End = Option<String>;

/// Serves requests until the connection ends.
async fn requests(
    shell: &Shell,
    stream: &mut Stream,
    peer: &Peer,
    mut session: Option<Session>,
    limits: Limits,
    activity: &Activity,
) -> Result<Infallible, End> {
    // A re-authentication brings a new token.
    let peer = &mut peer.clone();
    let mut out = Output::new(shell, peer, limits);
    let pool = if out.client.is_some() { &shell.memory.requests } else { &shell.memory.node_requests };
    let mut frames = Frames::new(Arc::clone(pool), out.caller, limits.frame_bytes_max, limits.idle_max);
    loop {
        let is_early = !out.owed.is_empty();
        if !is_early && let Some(buffers) = &mut out.client {
            buffers.on_all_answered();
        }
        let frame = tokio::select! {
            // Requests that have already arrived come first, so that their responses are sent together.
            biased;
            frame = frames.read(stream, is_early) => frame,
            answer = out.owed.next() => {
                out.deliver(stream, answer).await?;
                continue;
            }
        };
        let Some(frame) = frame.transpose() else {
            out.flush(stream).await?;
            continue;
        };
        if !frame.as_ref().is_ok_and(|frame| is_produce(frames.bytes(frame))) {
            out.flush(stream).await?;
        }
        let frame = frame.map_err(|ended| why(&ended, limits, stream.form()))?;
        let frame = match &mut session {
            Some(session) => {
                let mut client = Client { shell, stream, frames: &mut frames, limits, peer };
                match client.keep(session, frame).await {
                    Ok(Some(frame)) => frame,
                    Ok(None) => {
                        peer.proof = session.proof();
                        continue;
                    }
                    Err(reason) => {
                        let reason = format!("re-authentication of {}: {}", peer.principal, reason.ok_or(None)?);
                        refused(shell, peer.address, &peer.listener.name, &reason);
                        return out.flush(stream).await.and(Err(None));
                    }
                }
            }
            None => frame,
        };
        activity.last_request.store(shell.node.requests_handled(), Ordering::Relaxed);
        let started = Started::now(frames.bytes(&frame));
        let bytes = frames.bytes(&frame);
        let Handled { answer, may_overlap, weight } =
            out.admit(stream, bytes, frames.is_memory_short, || traced(shell, peer, bytes, started)).await?;
        let may_wait = is_early || matches!(answer, MaybeReady::Later(_));
        out.outlives_peer = may_wait && expects_no_response(frames.bytes(&frame));
        frames.done(frame);
        out.owed.push(answer, started, weight);
        while out.owed.is_full() || !(may_overlap || out.owed.is_empty()) {
            out.send_oldest(stream).await?;
        }
    }
}

/// The sending side of a connection.
struct Output<'a> {
    shell: &'a Shell,
    owed: Responses<'a>,
    idle_max: Duration,
    /// The last request has acks=0. Its peer may disconnect while further records are still in the socket.
    outlives_peer: bool,
    caller: Caller,
    /// `None` on a listener between nodes, whose requests never wait for those of clients.
    client: Option<SocketBuffers<'a>>,
    /// The memory of the next response. Requests that reserve some do not overlap.
    share: Option<Share>,
}

/// A response that has reserved no memory is counted from this size on.
const COUNTED_BYTES_MIN: usize = 16 << 10;

impl<'a> Output<'a> {
    fn new(shell: &'a Shell, peer: &Peer, limits: Limits) -> Output<'a> {
        let buffers = || SocketBuffers::new(&shell.memory.receive_buffers, &shell.memory.send_buffers);
        Output {
            shell,
            owed: Responses::new(&shell.traffic.requests),
            idle_max: limits.idle_max,
            outlives_peer: false,
            caller: Caller::of(&peer.principal),
            client: is_for_clients(&shell.node.config(), &peer.listener.name).then(buffers),
            share: None,
        }
    }

    /// Handles a request once there is room for its response.
    async fn admit(
        &mut self,
        stream: &Stream,
        frame: &[u8],
        is_memory_short: bool,
        handle: impl FnOnce() -> Result<Handled, String>,
    ) -> Result<Handled, End> {
        let Some(buffers) = &mut self.client else { return Ok(handle()?) };
        buffers.on_request(stream.socket(), frame.len(), is_memory_short);
        let budget = &self.shell.memory.responses;
        // The waits are boxed, so that they add nothing to the size of an idle connection.
        match Cost::of(frame) {
            Cost::Usual => Ok(handle()?),
            Cost::Fetch(bytes) => {
                let reserved = Box::pin(wait(stream, budget.reserve(self.caller, bytes), self.idle_max));
                self.share = Some(reserved.await.ok_or(None)?);
                Ok(handle()?)
            }
            Cost::Listing => {
                let listing = self.shell.listings.run(budget, self.caller, || {
                    let handled = handle();
                    let bytes = match &handled {
                        Ok(Handled { answer: MaybeReady::Now(Answer::Reply(reply)), .. }) => reply.memory(),
                        _ => COUNTED_BYTES_MIN,
                    };
                    (handled, bytes)
                });
                let (handled, share) = Box::pin(wait(stream, listing, self.idle_max)).await.ok_or(None)?;
                self.share = Some(share);
                Ok(handled?)
            }
        }
    }

    /// Counts a reply, and returns how many of its bytes may wait in the socket.
    fn count(&mut self, stream: &Stream, reply: &Reply) -> usize {
        let Some(buffers) = &mut self.client else { return usize::MAX };
        if let Some(share) = &mut self.share {
            share.resize(reply.memory());
        } else if COUNTED_BYTES_MIN <= reply.memory() {
            self.share = Some(self.shell.memory.responses.charge(self.caller, reply.memory()));
        }
        buffers.on_response(stream.socket(), reply.length() as usize)
    }

    /// Waits for all responses, and sends them.
    async fn flush(&mut self, stream: &mut Stream) -> Result<(), End> {
        while !self.owed.is_empty() {
            self.send_oldest(stream).await?;
        }
        Ok(())
    }

    async fn send_oldest(&mut self, stream: &mut Stream) -> Result<(), End> {
        let answer = if self.outlives_peer {
            timeout(self.idle_max, self.owed.next()).await.ok()
        } else {
            wait(stream, self.owed.next(), self.idle_max).await
        };
        self.deliver(stream, answer.ok_or(None)?).await
    }

    /// Sends an answer, and then waits for its throttle time.
    async fn deliver(&mut self, stream: &mut Stream, answer: Answer) -> Result<(), End> {
        let reply = match answer {
            Answer::Reply(reply) => reply,
            Answer::Silent { mute_ms } => return hold_back(mute_ms, self.idle_max).await.ok_or(None),
            Answer::Close(Close::UnacknowledgedProduce) => return Err(None),
            Answer::Close(reason) => return Err(Some(reason.to_string())),
        };
        let muted = hold_back(reply.mute_ms, self.idle_max);
        let unsent_max = self.count(stream, &reply);
        send_within(stream, &self.shell.disks, reply, unsent_max).await.map_err(|error| unsent(&error))?;
        self.share = None;
        muted.await.ok_or(None)
    }
}

/// Describes why a response could not be sent. Returns `None` if the peer disconnected.
pub(crate) fn unsent(error: &std::io::Error) -> Option<String> {
    let has_gone = matches!(error.kind(), std::io::ErrorKind::BrokenPipe | std::io::ErrorKind::ConnectionReset);
    (!has_gone).then(|| format!("send an answer: {error}"))
}

/// Completes when the throttle time, counted from this call, is over (KIP-219). Returns `None` if the idle timeout
/// expires first: a throttle time can be days, and the peer may be gone by then.
fn hold_back(mute_ms: u32, idle_max: Duration) -> impl Future<Output = Option<()>> {
    let mute = Duration::from_millis(u64::from(mute_ms));
    let end = (!mute.is_zero()).then(|| tokio::time::Instant::now() + mute.min(idle_max));
    async move {
        if let Some(end) = end {
            tokio::time::sleep_until(end).await;
        }
        (mute <= idle_max).then_some(())
    }
}

/// Handles a request, and reports it if the request log or tracing asks for it.
fn traced(shell: &Shell, peer: &Peer, frame: &[u8], started: Started) -> Result<Handled, String> {
    let Some(traced) = shell.tracer.begin(peer, frame, started.at) else { return guarded(shell, peer, frame) };
    guarded(shell, peer, frame).map(|handled| Handled { answer: traced.until(handled.answer), ..handled })
}

/// Handles a request. A panic closes this connection instead of ending the process, except in builds that abort on
/// panic.
fn guarded(shell: &Shell, peer: &Peer, frame: &[u8]) -> Result<Handled, String> {
    catch_unwind(AssertUnwindSafe(|| shell.apis.handle_pipelined(shell.clocks.now(), peer, frame))).map_err(|_panic| {
        shell.traffic.panics.fetch_add(1, Ordering::Relaxed);
        let key = frame.first_chunk().map_or(-1, |key| i16::from_be_bytes(*key));
        tracing::error!(api_key = key, frame_bytes = frame.len(), "a request's handling broke an invariant");
        "its request's handling broke an invariant".to_owned()
    })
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
    if stream.has_read_ahead() {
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

/// Describes why no further request can be read. Returns `None` if the peer disconnected or was idle.
pub(crate) fn why(ended: &Ended, limits: Limits, form: &str) -> Option<String> {
    match ended {
        Ended::Closed | Ended::Idle => None,
        Ended::Broken(error) if error.kind() == std::io::ErrorKind::ConnectionReset => None,
        Ended::Broken(error) => Some(format!("read a request: {}", explain(error))),
        Ended::Slow { length, received } => {
            Some(format!("a request of {length} bytes stopped arriving (got {received} bytes)"))
        }
        Ended::Starved { length } => {
            Some(format!("a request of {length} bytes waited for memory for 30 seconds; raise the memory limit"))
        }
        Ended::Length(first) => Some(match Ended::foreign(*first) {
            Some(protocol) => format!("the peer speaks {protocol}, this listener speaks Kafka's protocol {form}"),
            None => {
                let length = i32::from_be_bytes(*first);
                format!("a request must have 0 to {} bytes (got {length})", limits.frame_bytes_max)
            }
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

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
            let is_open = hold_back(mute_ms, Duration::from_secs(600)).await.is_some();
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
