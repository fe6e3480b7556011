//! Polls and streams. Both wait for records without taking them, and take them in one step, so a reader can be dropped at any time.
//!
//! A poll's records are confirmed once its response is written and the client is back. A stream's are confirmed by a commit, by the
//! id of the last event, or, with automatic commits, by a sign that the client has them: a WebSocket answers pings, and the server
//! closes a stream of events that TCP does not acknowledge in time.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use ottla_bridge_api::call::names_media_type;
use ottla_bridge_api::cursor::Limits;
use ottla_bridge_api::{EVENT_STREAM, Failure, Offsets, events};
use ottla_client::ClientError;
use ottla_http::header::{ACCEPT, CACHE_CONTROL};
use ottla_http::login::LoginFailure;
use ottla_http::{Body, Bytes, HeaderValue, Request, Response, StatusCode, Stop, response, when_written};
use tokio::sync::{Notify, OwnedMutexGuard};
use tokio::time::{Instant, sleep_until};

use super::{Instance, PARK_AFTER, PARK_AFTER_EMPTY_POLL, State};
use crate::kafka::{Session, failure, is_refused_login};
use crate::replicas::{self, Hop};
use crate::{Bridge, websocket};

/// How long a response waits for a further batch of records. The batches of one fetch arrive faster.
const GAP_MAX: Duration = Duration::from_millis(1);
/// How long a response collects batches.
const FILL_TIME_MAX: Duration = Duration::from_millis(20);
/// The interval at which a stream shows a sign of life, and confirms older events.
const STREAM_INTERVAL: Duration = Duration::from_secs(5);

/// An item of a stream.
pub(crate) enum Event {
    /// A JSON array of records, which for server-sent events is framed as an event.
    Records(Bytes),
    /// It is time for a sign of life.
    Silence,
    /// The last item of a stream that has failed.
    Failure(Failure),
}

/// A poll or a stream.
struct Reader {
    consumer: Arc<Instance>,
    number: u64,
    limits: Limits,
    stop: Stop,
}

/// The client of a stream.
struct Listener {
    bridge: Arc<Bridge>,
    /// The request without its body. The stream ends when its credentials are no longer good.
    request: Request,
    /// The session that the request last had. That of a certificate is replaced before its delegation token expires.
    session: Weak<Session>,
    /// Whether a WebSocket has answered its last ping. Server-sent events have no answers.
    has_answered: Option<Arc<AtomicBool>>,
    /// The end of the current interval.
    due: Instant,
}

/// Responds to a request for records.
pub(crate) async fn respond(
    bridge: &Arc<Bridge>,
    consumer: Arc<Instance>,
    session: &Arc<Session>,
    request: &Request,
    wait: Duration,
    bytes_max: usize,
) -> Result<Response, Failure> {
    let accepts = |media_type| names_media_type(request.header(ACCEPT), media_type);
    let handshake = websocket::handshake(request, bridge.cors_guards_sockets)?;
    let (media_type, is_stream) = (consumer.format.media_type(), handshake.is_some() || accepts(EVENT_STREAM));
    let last_event = request.header("last-event-id").filter(|_| is_stream).map(events::read_id).transpose()?;
    let number = {
        let mut state = consumer.begin(Some(session)).await?;
        state.source.check_chosen()?;
        if !is_stream && !accepts(media_type) {
            let message = format!("Accept: must be {media_type}, the consumer's format, or {EVENT_STREAM}");
            return Err(Failure::new(406, message));
        }
        state.resume(&Offsets::new());
        (state.reader, state.last_event) = (state.reader + 1, last_event);
        state.reader
    };
    let limits = Limits { records_max: consumer.records_max, bytes_max };
    let reader = Reader { consumer: Arc::clone(&consumer), number, limits, stop: bridge.stop.clone() };
    let listener = |has_answered| Listener {
        bridge: Arc::clone(bridge),
        request: Request { body: Bytes::new(), ..request.clone() },
        session: Arc::downgrade(session),
        has_answered,
        due: Instant::now() + STREAM_INTERVAL,
    };
    Ok(match handshake {
        Some(response) => {
            let has_answered = Arc::new(AtomicBool::new(true));
            let events = reader.stream(listener(Some(Arc::clone(&has_answered))));
            websocket::open(response, bridge, consumer, has_answered, events)
        }
        None if is_stream => send_events(reader.stream(listener(None)), bridge.is_precise),
        None => reader.poll(bridge, request, wait).await?,
    })
}

/// Returns the current session of a request that has had one before.
async fn log_in(bridge: &Bridge, request: &Request) -> Result<Arc<Session>, Failure> {
    bridge.logins.session(request).await.map_err(|failure| match failure {
        LoginFailure::Refused(why) => Failure::new(401, why),
        LoginFailure::Unavailable(why) => Failure::new(503, why),
    })
}

fn send_events(stream: BoxStream<'static, Event>, is_precise: bool) -> Response {
    let chunks = futures::stream::iter([Event::Silence]).chain(stream).map(move |event| match event {
        Event::Records(event) => event,
        Event::Silence => Bytes::from_static(events::KEEP_ALIVE),
        Event::Failure(failure) => Bytes::from(events::failure(&failure, is_precise)),
    });
    let mut response = response(StatusCode::OK, EVENT_STREAM, Body::stream(chunks));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    // Otherwise nginx holds events back.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

impl Reader {
    async fn poll(self, bridge: &Bridge, request: &Request, wait: Duration) -> Result<Response, Failure> {
        let media_type = self.consumer.format.media_type();
        let Some(mut state) = self.wait(Instant::now() + wait).await?.filter(|state| state.cursor.has_records()) else {
            return Ok(response(StatusCode::OK, media_type, "[]"));
        };
        // The caller's user may have been deleted during a long wait.
        Box::pin(log_in(bridge, request)).await?;
        let array = self.take(&mut state)?;
        let mut response = response(StatusCode::OK, media_type, state.source.memory.charge(array));
        state.written = Some(if Hop::of(request) == Hop::Client {
            when_written(&mut response)
        } else {
            // The other replica may be killed before it has passed the response on.
            let (secret, written) = self.consumer.issue_receipt();
            response.headers_mut().insert(replicas::RECEIPT, HeaderValue::try_from(secret).expect("it is hexadecimal"));
            written
        });
        Ok(response)
    }

    fn stream(self, listener: Listener) -> BoxStream<'static, Event> {
        let step = |going: Option<(Reader, Listener)>| async move {
            let (reader, mut listener) = going?;
            match Box::pin(reader.next_event(&mut listener)).await {
                Ok(event) => Some((event?, Some((reader, listener)))),
                Err(failure) => Some((Event::Failure(failure), None)),
            }
        };
        futures::stream::unfold(Some((self, listener)), step).boxed()
    }

    /// Returns a stream's next event, or `None` if the bridge stops.
    async fn next_event(&self, listener: &mut Listener) -> Result<Option<Event>, Failure> {
        let Listener { bridge, request, session, has_answered, due } = listener;
        let current = log_in(bridge, request).await?;
        let replaced = || Failure::new(409, "a newer poll or stream of the consumer has replaced this one");
        let mut state = self.wait(*due).await?.ok_or_else(replaced)?;
        if self.stop.is_requested() {
            return Ok(None);
        }
        // The stream passes on only a changed session, or it would undo a renewal by another request.
        if !std::ptr::eq(session.as_ptr(), Arc::as_ptr(&current)) {
            *session = Arc::downgrade(&current);
            state.follow(&current);
        }
        if *due <= Instant::now() {
            *due = Instant::now() + STREAM_INTERVAL;
            // A socket still takes bytes after its client has vanished.
            match has_answered {
                _ if !state.config.auto_commit => {}
                Some(answered) if answered.load(Relaxed) => state.cursor.confirm_older(1),
                Some(_) => {}
                None => state
                    .cursor
                    .confirm_older(bridge.acknowledgement_max.div_duration_f64(STREAM_INTERVAL) as usize + 1),
            }
            if has_answered.is_some() {
                return Ok(Some(Event::Silence));
            }
        }
        if !state.cursor.has_records() {
            return Ok(Some(Event::Silence));
        }
        let array = self.take(&mut state)?;
        let message = match has_answered {
            Some(_) => array,
            None => events::records(&array, &state.cursor.sent(state.source.fetched())),
        };
        Ok(Some(Event::Records(state.source.memory.charge(message))))
    }

    fn take(&self, state: &mut State) -> Result<Vec<u8>, Failure> {
        let offer = state.cursor.offer(self.consumer.format, self.limits)?;
        state.sought.clear();
        state.count_backlog();
        offer.topics.iter().for_each(|(topic, count, bytes)| self.consumer.meter.on_records(topic, *count, *bytes));
        Ok(offer.body)
    }

    /// Waits until the cursor has records or the deadline has passed. Returns `None` if a newer reader has begun.
    async fn wait(&self, deadline: Instant) -> Result<Option<OwnedMutexGuard<State>>, Failure> {
        loop {
            let mut state = Arc::clone(&self.consumer.state).lock_owned().await;
            if state.is_closed {
                return Err(Failure::unknown_consumer());
            } else if state.reader != self.number {
                return Ok(None);
            }
            let started = Instant::now();
            (state.last_read, state.is_expelled) = (started, false);
            // This applies if the client disconnects during the wait.
            state.park_after = PARK_AFTER;
            state.source.memory.set_parked(false);
            let filled = state.fill(self, deadline, &self.consumer.interrupt).await;
            state.last_read = Instant::now();
            state.park_after = if state.cursor.has_records() { PARK_AFTER } else { PARK_AFTER_EMPTY_POLL };
            self.consumer.on_request();
            self.consumer.meter.polling_micros.fetch_add(started.elapsed().as_micros() as u64, Relaxed);
            if filled? {
                // The first commit of a partition is due at once: without one, a successor might start at the end.
                let is_new = state.config.auto_commit && state.committed_partitions < state.source.fetched().len();
                if is_new || state.commit_due <= state.last_read {
                    state.auto_commit().await;
                }
                state.count_partitions();
                return Ok(Some(state));
            }
        }
    }
}

impl State {
    /// Follows the group and fetches records into the cursor. Returns false if another request needs the lock.
    async fn fill(&mut self, reader: &Reader, deadline: Instant, interrupt: &Notify) -> Result<bool, Failure> {
        let mut filled_at = None;
        loop {
            self.source.open().await?;
            if self.source.is_rebalancing() {
                self.auto_commit().await;
                self.source.release().await;
                self.forget_positions();
            }
            if self.last_event.is_some() && !self.source.assignment().is_empty() {
                let mut offsets = self.last_event.take().unwrap_or_default();
                offsets.extend(self.sought.clone());
                self.resume(&offsets);
            }
            let now = Instant::now();
            // Batches without records must not keep a poll from its deadline either.
            if self.cursor.has_records() || deadline <= now {
                filled_at.get_or_insert(now + FILL_TIME_MAX);
            }
            if self.cursor.is_full(reader.limits) || filled_at.is_some_and(|filled_at| filled_at <= now) {
                return Ok(true);
            }
            let fetched = tokio::select! {
                biased;
                () = interrupt.notified() => return Ok(false),
                fetched = self.source.next() => fetched,
                () = sleep_until(if filled_at.is_some() { now + GAP_MAX } else { deadline }) => return Ok(true),
                () = reader.stop.requested() => return Ok(true),
            };
            match fetched {
                Ok(records) => {
                    self.cursor.receive(records);
                    self.count_backlog();
                }
                Err(ClientError::Rebalancing) => {}
                Err(error) if is_refused_login(&error) && self.source.is_renewed => Box::pin(self.suspend()).await,
                // As in Java's client, a poll is only empty while brokers are down or a topic is missing.
                Err(error) if error.is_retriable() => tracing::warn!(group = self.source.group, %error, "cannot read"),
                Err(error) => return Err(failure(&error)),
            }
        }
    }
}
