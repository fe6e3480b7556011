//! One consumer, and all its actions other than reading, which is in [`reader`].
//!
//! Its requests take turns on one lock, which a waiting reader gives up on demand. As in Kafka's Java client, the consumer follows
//! its group only while it is polled, so a client can commit what it has handled before its partitions move.

mod login;
mod memory;
mod pattern;
pub(crate) mod reader;
mod source;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ottla_bridge_api::call::{Action, ConsumerId, NewConsumer};
use ottla_bridge_api::config::ConsumerConfig;
use ottla_bridge_api::cursor::Cursor;
use ottla_bridge_api::format::Format;
use ottla_bridge_api::{Failure, Offsets, PartitionName, response};
use ottla_client::Edge;
use ottla_http::fair::{Caller, Turns};
use ottla_http::{Response, StatusCode, empty};
use tokio::sync::{Mutex, Notify, OwnedMutexGuard, oneshot};
use tokio::time::{Instant, timeout};

use self::memory::Account;
use self::pattern::Pattern;
use self::source::{Choice, Source};
use crate::consumers::Consumers;
use crate::handler::{joined, ok};
use crate::kafka::{Session, failure};
use crate::metrics::Meter;
use crate::{Bridge, random};

/// How long a request waits to learn whether the previous poll's response was written. After that its records are delivered again.
const RECEIPT_TIME_MAX: Duration = Duration::from_secs(5);
/// The time for an automatic commit, and for leaving the group. A failure only causes duplicates.
const GROUP_TIME_MAX: Duration = Duration::from_secs(5);
/// The time without a poll after which a consumer may be parked. A client that is catching up comes back sooner.
const PARK_AFTER: Duration = Duration::from_secs(1);
/// The same time after an empty poll. Fetching again can take longer than a poll waits, so a client that pauses between
/// polls would never get records if they were dropped each time.
const PARK_AFTER_EMPTY_POLL: Duration = Duration::from_secs(60);

/// A consumer.
pub(crate) struct Instance {
    pub(crate) id: ConsumerId,
    /// The principal that has created it.
    pub(crate) owner: String,
    /// The caller against whose shares it counts.
    pub(crate) caller: Caller,
    pub(crate) meter: Arc<Meter>,
    format: Format,
    records_max: usize,
    state: Arc<Mutex<State>>,
    /// Asks a waiting reader to give up the lock.
    interrupt: Notify,
    last_request: parking_lot::Mutex<Instant>,
    /// The secret with which a forwarding replica reports that it has written the last response.
    receipt: parking_lot::Mutex<Option<(String, oneshot::Sender<()>)>>,
}

/// What only one request may use at a time.
struct State {
    config: ConsumerConfig,
    meter: Arc<Meter>,
    /// The session whose credentials `source` has.
    session: Weak<Session>,
    source: Source,
    cursor: Cursor,
    /// Succeeds once the last poll's response is written.
    written: Option<oneshot::Receiver<()>>,
    /// The number of the latest poll or stream. An earlier one ends, because its client has probably given up.
    reader: u64,
    /// The position of a stream's client, which applies once there are partitions.
    last_event: Option<Offsets>,
    /// The seeks since records were last sent. They override `last_event`, which a browser resends when it reconnects.
    sought: Offsets,
    last_read: Instant,
    /// The time after `last_read` from which the consumer may be parked.
    park_after: Duration,
    /// The number of partitions in the last automatic commit, and when the next is due.
    committed_partitions: usize,
    commit_due: Instant,
    /// Whether the consumer has left its group because it was not polled.
    is_expelled: bool,
    is_closed: bool,
}

impl Instance {
    pub(crate) fn new(
        id: ConsumerId,
        new: NewConsumer,
        session: &Arc<Session>,
        caller: Caller,
        consumers: &Consumers,
    ) -> Instance {
        let (NewConsumer { format, config, .. }, memory) = (new, Account::new(&consumers.memory, caller));
        let (meter, now, records_max) = (Arc::new(Meter::new()), Instant::now(), config.records_max);
        let state = State {
            source: Source::new(&id, &config, &session.endpoint, &meter.traffic, memory),
            config,
            meter: Arc::clone(&meter),
            session: Arc::downgrade(session),
            cursor: Cursor::default(),
            written: None,
            reader: 0,
            last_event: None,
            sought: Offsets::new(),
            last_read: now,
            park_after: PARK_AFTER,
            committed_partitions: 0,
            commit_due: now,
            is_expelled: false,
            is_closed: false,
        };
        Instance {
            id,
            owner: session.principal.clone(),
            caller,
            meter,
            format,
            records_max,
            state: Arc::new(Mutex::new(state)),
            interrupt: Notify::new(),
            last_request: parking_lot::Mutex::new(now),
            receipt: parking_lot::Mutex::default(),
        }
    }

    pub(crate) fn on_request(&self) {
        *self.last_request.lock() = Instant::now();
    }

    pub(crate) fn last_request(&self) -> Instant {
        *self.last_request.lock()
    }

    /// Returns whether the consumer has no request in progress, and has had none for `max.poll.interval.ms`.
    pub(crate) fn is_idle(&self) -> bool {
        self.state.try_lock().is_ok_and(|state| state.config.poll_interval_max <= self.last_request().elapsed())
    }

    /// Takes another replica's report that it has written a response.
    pub(crate) fn on_delivered(&self, receipt: &str) {
        if let Some((_, written)) = self.receipt.lock().take_if(|(secret, _)| secret == receipt) {
            // The report may be too late.
            let _ = written.send(());
        }
    }

    /// Returns the secret for such a report, and the receiver that it will complete.
    fn issue_receipt(&self) -> (String, oneshot::Receiver<()>) {
        let (secret, (sender, receiver)) = (format!("{:032x}", random()), oneshot::channel());
        *self.receipt.lock() = Some((secret.clone(), sender));
        (secret, receiver)
    }

    /// Carries out an action other than a poll. Once it has begun, it is completed even if the client disconnects.
    /// A message on a WebSocket has no session, because the stream keeps the credentials current.
    pub(crate) async fn act(
        self: Arc<Self>,
        bridge: &Arc<Bridge>,
        session: Option<&Arc<Session>>,
        action: Action,
    ) -> Result<Response, Failure> {
        let mut state = self.begin(session).await?;
        if let Action::Delete = action {
            bridge.consumers.remove(&self);
        }
        let (matching, caller) = (bridge.consumers.matching.clone(), self.caller);
        joined(tokio::spawn(async move { Box::pin(state.act(action, matching, caller)).await }).await)
    }

    /// Takes the lock for a request. That the client is back confirms the last poll, if its response was written.
    async fn begin(&self, session: Option<&Arc<Session>>) -> Result<OwnedMutexGuard<State>, Failure> {
        let mut state = self.lock().await;
        if state.is_closed {
            return Err(Failure::unknown_consumer());
        }
        if let Some(session) = session {
            state.follow(session);
        }
        if let Some(written) = &mut state.written {
            match timeout(RECEIPT_TIME_MAX, written).await {
                Ok(Ok(())) => state.cursor.confirm(),
                Ok(Err(_)) | Err(_) => state.resume(&Offsets::new()),
            }
            state.written = None;
        }
        Ok(state)
    }

    async fn lock(&self) -> OwnedMutexGuard<State> {
        let mut locking = std::pin::pin!(Arc::clone(&self.state).lock_owned());
        // Queue up first, so that the reader does not get the lock again.
        if let Some(state) = futures::FutureExt::now_or_never(tokio::task::unconstrained(&mut locking)) {
            return state;
        }
        self.interrupt.notify_one();
        locking.await
    }

    /// Ends the consumer if it has had no request for `idle_max`, or its membership if it has not been polled in time.
    pub(crate) fn sweep(&self, consumers: &Consumers, idle_max: Option<Duration>) {
        let Ok(mut state) = Arc::clone(&self.state).try_lock_owned() else { return };
        let (group, client_id) = (&self.id.group, &self.id.name);
        if state.is_closed {
            return;
        } else if idle_max.is_some_and(|idle_max| idle_max <= self.last_request.lock().elapsed()) {
            tracing::info!(group, client_id, "deleting a consumer that had no request within http.timeoutSeconds");
            state.is_closed = true;
            consumers.remove(self);
        } else if state.source.is_member() && state.config.poll_interval_max <= state.last_read.elapsed() {
            tracing::info!(
                group,
                client_id,
                "a consumer leaves its group: it was not polled within max.poll.interval.ms"
            );
            state.is_expelled = true;
        } else {
            return;
        }
        tokio::spawn(async move { Box::pin(state.suspend()).await });
    }

    /// Drops the records that the consumer has fetched ahead, unless it is being polled. Returns their size.
    pub(crate) fn park(&self) -> usize {
        let Ok(mut state) = self.state.try_lock() else { return 0 };
        let bytes = state.source.memory.held_bytes();
        if bytes == 0 || state.last_read.elapsed() < state.park_after {
            return 0;
        }
        state.source.memory.set_parked(true);
        let fetched = state.source.fetched();
        let positions = state.cursor.drop_backlog(fetched);
        state.source.refetch(&positions);
        state.count_backlog();
        bytes
    }

    /// Ends the consumer because the bridge stops, or another caller gets its place.
    pub(crate) async fn close(&self) {
        let mut state = self.lock().await;
        state.is_closed = true;
        state.suspend().await;
    }
}

impl State {
    /// Takes the credentials of a session of the owner.
    fn follow(&mut self, session: &Arc<Session>) {
        if !std::ptr::eq(self.session.as_ptr(), Arc::as_ptr(session)) {
            self.session = Arc::downgrade(session);
            self.source.renew(&session.endpoint);
        }
    }

    fn count_backlog(&self) {
        self.source.memory.set_backlog(self.cursor.memory_bytes());
    }

    async fn act(&mut self, action: Action, matching: Turns, caller: Caller) -> Result<Response, Failure> {
        match action {
            Action::ListSubscriptions => return Ok(ok(&response::subscriptions(&self.source.assignment()))),
            Action::Delete => {
                self.is_closed = true;
                self.choose(Choice::Nothing).await?;
            }
            Action::Unsubscribe => self.choose(Choice::Nothing).await?,
            Action::Subscribe(topics) => self.choose(Choice::Topics(topics)).await?,
            Action::SubscribeToPattern(pattern) => {
                let pattern = Pattern::new(move |name| pattern.is_match(name), matching, caller);
                self.choose(Choice::Pattern(Arc::new(pattern))).await?;
            }
            Action::Assign(partitions) => {
                // Partitions that stay keep their positions.
                let positions = self.confirmed();
                let starts = partitions.into_iter().map(|name| (positions.get(&name).copied(), name));
                self.choose(Choice::Partitions(starts.map(|(start, name)| (name, start)).collect())).await?;
            }
            Action::Commit(offsets) => self.commit(offsets).await?,
            Action::Seek(offsets) => {
                self.check_assigned(&offsets.keys().cloned().collect())?;
                self.seek(offsets);
            }
            Action::SeekToBeginning(partitions) => self.seek_to(Edge::Beginning, partitions).await?,
            Action::SeekToEnd(partitions) => self.seek_to(Edge::End, partitions).await?,
            Action::Poll { .. } => unreachable!("a reader handles polls"),
        }
        self.count_partitions();
        Ok(empty(StatusCode::NO_CONTENT))
    }

    /// Replaces what the consumer reads.
    async fn choose(&mut self, choice: Choice) -> Result<(), Failure> {
        if self.source.needs_change(&choice)? {
            self.suspend().await;
            self.source.choose(choice);
            self.is_expelled = false;
        }
        Ok(())
    }

    /// Stops reading until the next poll, and commits if that is automatic. Records that are not confirmed are read again.
    async fn suspend(&mut self) {
        self.auto_commit().await;
        let leaving = self.source.suspend(&self.confirmed());
        self.forget_positions();
        if let Some(member) = leaving
            && !matches!(timeout(GROUP_TIME_MAX, member.leave()).await, Ok(Ok(())))
        {
            tracing::debug!("a consumer could not leave its group, and will be removed when its session expires");
        }
    }

    /// Forgets all about partitions that the source has just given up.
    fn forget_positions(&mut self) {
        self.sought.clear();
        (self.cursor, self.written, self.committed_partitions) = (Cursor::default(), None, 0);
        self.count_backlog();
        self.count_partitions();
    }

    fn count_partitions(&self) {
        self.meter.partitions.store(self.source.assignment().len() as u64, Relaxed);
    }

    async fn commit(&mut self, offsets: Option<Offsets>) -> Result<(), Failure> {
        if self.is_expelled && offsets.is_none() {
            let why = "the consumer has lost its partitions, because it was not polled within max.poll.interval.ms";
            return Err(Failure::imprecise(409, format!("{why}; poll again")));
        }
        let offsets = offsets.unwrap_or_else(|| self.confirmed());
        self.source.commit(&offsets).await.map_err(|error| failure(&error))?;
        self.cursor.confirm_before(&offsets, self.source.fetched());
        Ok(())
    }

    /// Commits the confirmed positions, if commits are automatic. Unchanged ones are included, or they would expire.
    async fn auto_commit(&mut self) {
        if !self.config.auto_commit {
            return;
        }
        let offsets = self.confirmed();
        self.committed_partitions = offsets.len();
        match timeout(GROUP_TIME_MAX, self.source.commit(&offsets)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(group = self.source.group, %error, "an automatic commit failed"),
            Err(_) => tracing::warn!(group = self.source.group, "an automatic commit took over {GROUP_TIME_MAX:?}"),
        }
        self.commit_due = Instant::now() + self.config.commit_interval;
    }

    fn confirmed(&self) -> Offsets {
        self.cursor.confirmed(self.source.fetched())
    }

    /// Looks the edges up at once, so that a record written after a seek to the end is not missed.
    async fn seek_to(&mut self, edge: Edge, partitions: BTreeSet<PartitionName>) -> Result<(), Failure> {
        self.check_assigned(&partitions)?;
        let partitions = if partitions.is_empty() { self.source.assignment() } else { partitions };
        let offsets = self.source.edges(&partitions, edge).await.map_err(|error| failure(&error))?;
        self.seek(offsets);
        Ok(())
    }

    fn check_assigned(&self, partitions: &BTreeSet<PartitionName>) -> Result<(), Failure> {
        match partitions.difference(&self.source.assignment()).next() {
            Some((topic, partition)) => Err(Failure::new(
                404,
                format!("partition {partition} of topic {topic} is not assigned to the consumer"),
            )),
            None => Ok(()),
        }
    }

    fn seek(&mut self, offsets: Offsets) {
        self.sought.extend(offsets.clone());
        let seeks = self.cursor.seek(offsets, self.source.fetched());
        self.source.seek(&seeks);
        self.count_backlog();
    }

    /// Moves to these offsets, and other partitions back to their confirmed positions.
    fn resume(&mut self, offsets: &Offsets) {
        let seeks = self.cursor.resume(offsets, self.source.fetched());
        self.source.seek(&seeks);
        self.count_backlog();
    }
}

#[cfg(test)]
pub(crate) mod tests;
