//! Runs a SASL login: reads a client's requests until it is authenticated, within limits on time and size.
//!
//! `ottla_api::sasl` decides on the responses and the outcome.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Result, anyhow};
use ottla_api::sasl::{Unvalidated, Validated};
use ottla_api::{Peer, PendingLogin, Reply, Session, Step};
use ottla_oauth::{Identity, Rejection};
use rustix::net::RecvFlags;

use crate::connection::{End, Limits, unsent, why};
use crate::frames::{Frame, Frames};
use crate::memory::Caller;
use crate::random::random_bytes;
use crate::send::send;
use crate::shell::Shell;
use crate::stream::Stream;

/// The time limit for a login. An unfinished login counts against the connection limits.
const LOGIN_MAX: Duration = Duration::from_secs(10);
/// How long a rejected client may take to read the error.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A client that is logging in or re-authenticating.
pub(crate) struct Client<'a> {
    pub(crate) shell: &'a Shell,
    pub(crate) stream: &'a mut Stream,
    pub(crate) frames: &'a mut Frames,
    pub(crate) limits: Limits,
    pub(crate) peer: &'a Peer,
}

/// Why a login does not succeed.
enum Failure {
    /// The client disconnected, or is disconnected for this reason.
    Gone(End),
    /// The login failed. The client gets this response after a delay.
    Refused(Option<Reply>, String),
}

/// Authenticates the client of a new connection.
///
/// # Errors
/// The reason why the client is rejected, or `None` if it disconnects first.
pub(crate) async fn log_in(shell: &Shell, stream: &mut Stream, peer: &Peer) -> Result<Session, End> {
    let config = shell.node.config();
    let receive_bytes_max = config.sasl.get(&peer.listener.name).map_or(0, |sasl| sasl.receive_bytes_max);
    let frame_bytes_max = receive_bytes_max.min(config.network.request_bytes_max) as usize;
    drop(config);
    // The login's own deadline expires before this idle timeout.
    let limits = Limits { frame_bytes_max, frame_key: "sasl.server.max.receive.size", idle_max: 2 * LOGIN_MAX };
    let mut frames = Frames::new(Arc::clone(&shell.memory.logins), Caller::default(), frame_bytes_max, limits.idle_max);
    Client { shell, stream, frames: &mut frames, limits, peer }.finish(PendingLogin::default(), None).await
}

impl Client<'_> {
    /// Checks that the client's session is still valid before its request is handled. If the request starts a
    /// re-authentication, completes it and returns `None`.
    ///
    /// # Errors
    /// If the connection must be closed. Holds the reason, unless the client disconnected.
    pub(crate) async fn keep(&mut self, session: &mut Session, frame: Frame) -> Result<Option<Frame>, End> {
        let now = self.shell.clocks.now().instant;
        if let Some(login) = session.renewal(now, self.frames.bytes(&frame)) {
            // Boxed, so that connections do not reserve memory for a renewal.
            *session = Box::pin(self.finish(login, Some(frame))).await?;
            return Ok(None);
        }
        if session.has_ended(now) {
            *self.shell.traffic.expired.lock().entry(self.peer.listener.name.clone()).or_default() += 1;
            return Err(Some("its session has ended, and the client did not log in again".to_owned()));
        }
        Ok(Some(frame))
    }

    /// Runs a login to completion. `first` is the frame that started a re-authentication.
    async fn finish(&mut self, login: PendingLogin, first: Option<Frame>) -> Result<Session, End> {
        let shell = self.shell;
        let outcome = tokio::time::timeout(LOGIN_MAX, self.exchange(login, first)).await;
        match outcome.map_err(|_elapsed| "the client did not log in within 10 seconds".to_owned())? {
            Ok(session) => {
                shell.traffic.logins.fetch_add(1, Ordering::Relaxed);
                Ok(session)
            }
            Err(Failure::Gone(why)) => Err(why),
            Err(Failure::Refused(answer, why)) => {
                shell.traffic.failed_logins.fetch_add(1, Ordering::Relaxed);
                let delay = shell.node.config().network.failed_authentication_delay;
                tokio::time::sleep(delay).await;
                if let Some(answer) = answer {
                    // The client may have disconnected already.
                    let _ = tokio::time::timeout(CLOSE_TIMEOUT, send(self.stream, &shell.disks, answer)).await;
                }
                Err(Some(why))
            }
        }
    }

    async fn exchange(&mut self, mut login: PendingLogin, mut first: Option<Frame>) -> Result<Session, Failure> {
        let is_renewal = first.is_some();
        loop {
            let frame = match first.take() {
                Some(frame) => Ok(frame),
                None => self.frames.next(self.stream).await,
            };
            let frame = frame.map_err(|ended| Failure::Gone(why(&ended, self.limits, self.stream.form())))?;
            let step = take_on(self.shell, self.peer, &mut login, self.frames.bytes(&frame));
            let step = step.map_err(|error| Failure::Gone(Some(format!("{error:#}"))))?;
            let (answer, session) = match step {
                Step::Validate(credentials) => {
                    match validate(self.shell, self.peer, &credentials).await {
                        Ok(owner) => login.on_validated(Ok(owner)),
                        Err(Rejection::Invalid(why)) => login.on_validated(Err(why)),
                        // Clients retry after a disconnect, and give up after a failed login.
                        Err(Rejection::Unavailable(why)) => return Err(Failure::Refused(None, why)),
                    }
                    first = Some(frame);
                    continue;
                }
                Step::AwaitToken(id) => {
                    self.shell.apis.await_token(&id).await;
                    first = Some(frame);
                    continue;
                }
                Step::Next(answer) => (answer, None),
                Step::Done(answer, session) => (answer, Some(session)),
                Step::Refused(answer, why) => return Err(Failure::Refused(answer, why)),
            };
            self.frames.done(frame);
            // A request sent before the login completed must not be handled as authenticated.
            if !is_renewal && has_sent_more(self.stream, self.frames) {
                return Err(Failure::Gone(Some("the client sent its next request before it was logged in".to_owned())));
            }
            send(self.stream, &self.shell.disks, answer).await.map_err(|error| Failure::Gone(unsent(&error)))?;
            if let Some(session) = session {
                return Ok(session);
            }
        }
    }
}

async fn validate(shell: &Shell, peer: &Peer, credentials: &Unvalidated) -> Result<Validated, Rejection> {
    let Unvalidated { mechanism, user, secret } = credentials;
    let now = shell.clocks.now().wall;
    let validating = shell.services.authenticate(&peer.listener.name, *mechanism, (user.as_deref(), secret), now);
    // Boxed, so that other logins do not reserve memory for an HTTP call.
    let Identity { user, expires, token } = Box::pin(validating).await?;
    Ok(Validated { user, expires, token: shell.services.needs_tokens().then_some(token) })
}

/// Passes a frame to the login. A panic closes this connection instead of ending the process.
fn take_on(shell: &Shell, peer: &Peer, login: &mut PendingLogin, frame: &[u8]) -> Result<Step> {
    let (now, random) = (shell.clocks.now(), random_bytes()?);
    let step = catch_unwind(AssertUnwindSafe(|| shell.apis.log_in(now, peer, login, frame, random)));
    step.map_err(|_panic| {
        shell.traffic.panics.fetch_add(1, Ordering::Relaxed);
        tracing::error!(frame_bytes = frame.len(), "a login broke an invariant");
        anyhow!("its login broke an invariant")
    })
}

fn has_sent_more(stream: &Stream, frames: &Frames) -> bool {
    let peeked = rustix::net::recv(stream.socket(), &mut [0], RecvFlags::PEEK | RecvFlags::DONTWAIT);
    !frames.is_empty() || matches!(peeked, Ok((_, 1..)))
}
