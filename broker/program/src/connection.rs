//! The request loop of one connection: reads a request, handles it, and writes the response.
//!
//! Requests take effect and are answered in their order, as Kafka guarantees. The next request is normally read only after
//! the response, so a peer that sends too fast is held back by TCP. Produces are the exception: a few of them may wait for
//! their commits together (docs/internals/design/broker.md#produces-overlap).

mod output;
mod oversized;
mod wide;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_api::{Handled, Peer, Session, expects_no_response, has_node_client_id, is_produce};
use ottla_config::BrokerConfig;
use ottla_vocabulary::Now;
use ottla_waiting::MaybeReady;

use self::output::{Output, held_back};
use crate::connection_set::Activity;
use crate::frames::{Ended, Frame, Frames};
use crate::listener::is_for_clients;
use crate::login::Client;
use crate::memory::{Caller, ClientMemory, unread_bytes};
use crate::metrics::Timing;
use crate::revocation::Registration;
use crate::scheduler::{has_had_its_turn, queue_time};
use crate::shell::Shell;
use crate::stream::Stream;
use crate::threads::step_back;
use crate::tls::explain;

/// A node sends its first request at once.
const NODE_SILENCE_MAX: Duration = Duration::from_secs(5);

/// Limits of a listener's connections.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// `socket.request.max.bytes`. Unless that is set, a request may take an eighth of the memory limit at most.
    pub(crate) frame_bytes_max: usize,
    /// The key that raises that limit.
    pub(crate) frame_key: &'static str,
    /// `connections.max.idle.ms`.
    pub(crate) idle_max: Duration,
}

impl Limits {
    pub(crate) fn of(config: &BrokerConfig) -> Limits {
        let network = &config.network;
        let memory_limit = config.ottla.memory_limit.filter(|_| !config.values.is_set("socket.request.max.bytes"));
        let (frame_bytes_max, frame_key) = (u64::from(network.request_bytes_max), "socket.request.max.bytes").min((
            memory_limit.unwrap_or(u64::MAX) / 8,
            "socket.request.max.bytes, which defaults to an eighth of the memory limit",
        ));
        Limits {
            frame_bytes_max: frame_bytes_max as usize,
            frame_key,
            idle_max: network.connection_idle_max.unwrap_or(Duration::from_secs(u64::from(u32::MAX))),
        }
    }
}

/// Serves a connection until it ends, and logs an abnormal end. `session` is set after a SASL login.
pub(crate) async fn serve(
    shell: &Shell,
    stream: &mut Stream,
    peer: &Peer,
    session: Option<Session>,
    limits: Limits,
    activity: &Arc<Activity>,
) {
    let report = |end: End| {
        let Some(reason) = end else { return };
        shell.traffic.refused.fetch_add(1, Ordering::Relaxed);
        shell.audit.on_closed(peer.address, &peer.listener.name, &reason);
    };
    // This comes first, because opening may wait for the first request.
    let registration = session.as_ref().and_then(|session| shell.revocable.register(session, activity));
    let (mut frames, mut out) = match Box::pin(open(shell, stream, peer, limits, activity)).await {
        Ok(opened) => opened,
        Err(end) => return report(end),
    };
    let Err(end) =
        requests(shell, stream, (&mut frames, &mut out), peer, (session, registration), limits, activity).await;
    report(end);
    drop(frames);
    let _ends_anyway = out.take_leave(stream).await;
}

/// Counts a refused connection and records it in the audit log.
pub(crate) fn refused(shell: &Shell, peer: SocketAddr, listener: &str, reason: &str) {
    shell.traffic.refused.fetch_add(1, Ordering::Relaxed);
    shell.audit.on_refused(peer, listener, reason);
}

/// Why a connection ends: a reason to log, or `None` if the peer disconnected or was idle.
pub(crate) type End = Option<String>;

/// Serves requests until the connection ends.
async fn requests<'a>(
    shell: &'a Shell,
    stream: &mut Stream,
    (frames, out): (&mut Frames, &mut Output<'_>),
    peer: &Peer,
    (mut session, mut registration): (Option<Session>, Option<Registration<'a>>),
    limits: Limits,
    activity: &Arc<Activity>,
) -> Result<Infallible, End> {
    // A re-authentication brings a new token.
    let peer = &mut peer.clone();
    // Only a session that expires is checked for each request.
    session.take_if(|session| !session.is_limited());
    loop {
        let frame = next_frame(stream, frames, out).await?;
        let is_early = !out.owed.is_empty();
        if !frame.as_ref().is_ok_and(|frame| is_produce(frames.bytes(frame))) {
            out.flush(stream).await?;
        }
        let frame = match frame {
            Ok(frame) => frame,
            Err(ended) => {
                Box::pin(oversized::answer(stream, (&mut *frames, &mut *out), peer, limits, &ended)).await?;
                continue;
            }
        };
        let frame = match &mut session {
            Some(session) => {
                let mut client = Client { shell, stream, frames, limits, peer };
                match client.keep(session, frame).await {
                    Ok(Some(frame)) => frame,
                    Ok(None) => {
                        peer.proof = session.proof();
                        drop(registration);
                        registration = shell.revocable.register(session, activity);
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
        if let Some(client) = &mut out.client {
            client.set_lane(frames.lane());
        }
        let bytes = frames.bytes(&frame);
        let mut timing = Timing::start(bytes, queue_time());
        let Handled { answer, overlap, weight, .. } =
            out.admit(stream, bytes, || traced(shell, peer, bytes, &mut timing)).await?;
        let may_wait = is_early || matches!(answer, MaybeReady::Later(_));
        out.outlives_peer = may_wait && expects_no_response(frames.bytes(&frame));
        // A batch that waits beyond the backlog's budget keeps its request's memory, which holds further requests back.
        let is_copied = may_wait && !overlap.is_allowed() && is_produce(frames.bytes(&frame));
        out.request = frames.done(frame).filter(|_| is_copied && shell.node.replicas.has_backlog_overflow());
        let overlap = overlap.only_if(out.request.is_none());
        out.owed.push(answer, timing, weight);
        while out.owed.is_full() || !(overlap.is_allowed() || out.owed.is_empty()) {
            out.send_oldest(stream, &overlap).await?;
        }
        if has_had_its_turn(timing.read_at) {
            step_back().await;
        }
    }
}

/// Reserves a connection's memory. If nodes share the listener with clients, the client id of the first request
/// tells them apart. Nodes then count as a user of their own, which is all that a client can gain by posing as one.
async fn open<'a>(
    shell: &'a Shell,
    stream: &mut Stream,
    peer: &Peer,
    limits: Limits,
    activity: &Activity,
) -> Result<(Frames, Output<'a>), End> {
    let user = Caller::of(&peer.principal);
    let is_client = is_for_clients(&shell.node.config(), &peer.listener.name);
    let pool = if is_client { &shell.memory.requests } else { &shell.memory.node_requests };
    let mut frames = Frames::new(Arc::clone(pool), user, limits.frame_bytes_max, limits.idle_max);
    let reserve = |caller, stream: &Stream| ClientMemory::new(shell, &peer.listener.name, caller, stream);
    let refuse = || {
        shell.memory.connections.usage.count_refusal();
        "its user has as many connections as the memory limit allows; raise that limit".to_owned()
    };
    if is_client && shell.node.config().listeners.inter_broker == peer.listener.name {
        let (_meanwhile, silence_max) = match reserve(user, stream) {
            Some(memory) => (memory, limits.idle_max),
            None => (reserve(user.of_nodes(), stream).ok_or_else(refuse)?, NODE_SILENCE_MAX),
        };
        let start = tokio::time::timeout(silence_max, frames.peek(stream)).await.map_err(|_elapsed| None)?;
        let start = start.map_err(|ended| why(&ended, limits, stream.form()))?;
        activity.is_node.store(has_node_client_id(start), Ordering::Relaxed);
    }
    frames.caller = activity.caller(user);
    let client = is_client.then(|| reserve(frames.caller, stream).ok_or_else(refuse)).transpose()?;
    let mut out = Output::new(shell, frames.caller, client, limits);
    out.claims_node = activity.is_node.load(Ordering::Relaxed);
    Ok((frames, out))
}

/// Reads the next frame, and meanwhile sends the responses that become ready.
async fn next_frame(
    stream: &mut Stream,
    frames: &mut Frames,
    out: &mut Output<'_>,
) -> Result<Result<Frame, Ended>, End> {
    loop {
        let is_early = !out.owed.is_empty();
        if !is_early
            && frames.is_empty()
            && let Some(client) = &mut out.client
        {
            client.on_idle(stream);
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
        if let Some(frame) = frame.transpose() {
            return Ok(frame);
        }
        if is_early {
            out.flush(stream).await?;
            continue;
        }
        if let Some(client) = &mut out.client {
            client.size_socket(stream, frames.waiting_length());
        }
        let lane = frames.choose_lane(|| unread_bytes(stream)).await;
        if let Some(client) = &mut out.client {
            client.set_lane(lane);
        }
        if let Err(ended) = Box::pin(held_back(&mut out.client, stream, frames.reserve(lane))).await? {
            return Ok(Err(ended));
        }
    }
}

/// Describes why a response could not be sent. Returns `None` if the peer disconnected.
pub(crate) fn unsent(error: &std::io::Error) -> Option<String> {
    let has_gone = matches!(error.kind(), std::io::ErrorKind::BrokenPipe | std::io::ErrorKind::ConnectionReset);
    (!has_gone).then(|| format!("send an answer: {error}"))
}

/// Handles and times a request, and reports it if the request log or tracing asks for it.
fn traced(shell: &Shell, peer: &Peer, frame: &[u8], timing: &mut Timing) -> Result<Handled, String> {
    // A produce never waits for admission, which saves a reading of the clock.
    let now = shell.clocks.at(if is_produce(frame) { timing.read_at } else { timing.on_admitted() });
    let traced = shell.tracer.begin(peer, frame, timing.read_at);
    let handled = guarded(shell, now, peer, frame)?;
    timing.on_handled(handled.is_internal);
    let Some(traced) = traced else { return Ok(handled) };
    Ok(Handled { answer: traced.until(handled.answer), ..handled })
}

/// Handles a request. A panic closes this connection instead of ending the process, except in builds that abort on
/// panic.
fn guarded(shell: &Shell, now: Now, peer: &Peer, frame: &[u8]) -> Result<Handled, String> {
    catch_unwind(AssertUnwindSafe(|| shell.apis.handle_pipelined(now, peer, frame))).map_err(|_panic| {
        shell.traffic.panics.fetch_add(1, Ordering::Relaxed);
        let key = frame.first_chunk().map_or(-1, |key| i16::from_be_bytes(*key));
        tracing::error!(api_key = key, frame_bytes = frame.len(), "a request's handling broke an invariant");
        "its request's handling broke an invariant".to_owned()
    })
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
                format!(
                    "a request must have 0 to {} bytes (got {length}); see {}",
                    limits.frame_bytes_max, limits.frame_key
                )
            }
        }),
    }
}
