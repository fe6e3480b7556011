//! The coordinator of one partition of `__transaction_state`: takes requests and the time, and acts through its [`Host`].
//!
//! A request that arrives while a transaction's markers are being written waits here until the transaction is complete.
//! Kafka rejects it with CONCURRENT_TRANSACTIONS instead, and the client's backoff then limits the rate of small
//! transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, Instant, Now, Offset, Principal, ProducerId, Timestamp, TopicPartition};
use ottla_wire::ErrorCode;

use crate::add::decide_add;
use crate::end::{decide_complete, decide_end, decide_end_with_bump, decide_fence};
use crate::init::decide_init;
use crate::record::Record;
use crate::request::{Decision, Inputs, Reply, Request};
use crate::settings::Settings;
use crate::table::{Table, bytes_of_id, bytes_of_partitions};
use crate::transaction::{Outcome, Producer, State, Transaction, TransactionVersion, TransactionalId};

/// The most requests that may wait for one transaction. A producer causes one per broker that it writes to.
const WAITING_MAX: usize = 256;
/// An id that has been idle for less than this is probably about to be used. Only a principal that uses less memory may
/// displace it.
const IDLE_MIN: Duration = Duration::from_secs(60);
/// The size at which a batch of tombstones is closed, well below the default `max.message.bytes`.
const TOMBSTONES_BYTES_MAX: usize = 64 << 10;

/// The environment of a shard during one step. `To` is the address of a reply.
pub trait Host<To> {
    /// Returns the time.
    fn now(&self) -> Now;

    /// Returns the cluster's `transaction.version`.
    fn version(&self) -> TransactionVersion;

    /// Takes an unused producer id, if the broker has one available.
    fn producer_id(&mut self) -> Option<ProducerId>;

    /// Appends records as one batch, and returns the offset of the first.
    ///
    /// # Errors
    /// The error code for the client, if the records were not appended.
    fn append(&mut self, records: &[Record]) -> Result<Offset, ErrorCode>;

    /// Replies as soon as everything that was appended so far is committed.
    fn reply(&mut self, to: To, reply: Reply);

    /// Writes markers as soon as everything that was appended so far is committed, and then calls [`Shard::on_markers_written`].
    fn write_markers(&mut self, ending: Ending);

    /// Reports that there was no memory for a client's new id.
    fn on_refused(&mut self, _client: Option<&Principal>) {}

    /// Reports an event about a producer, for the log.
    fn on_event(&mut self, _id: &TransactionalId, _producer: Producer, _event: ProducerEvent) {}
}

/// An event that fences a producer, or shows that it is fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProducerEvent {
    /// It has taken over a transactional id.
    Initialized,
    /// Its open transaction is aborted by an InitProducerId.
    Interrupted,
    /// Its open transaction is aborted after its timeout.
    TimedOut,
    /// Its request had an outdated epoch.
    Fenced,
}

/// A transaction whose markers must be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ending {
    /// Its transactional id.
    pub id: TransactionalId,
    /// The id and epoch of the markers.
    pub producer: Producer,
    /// The kind of the markers.
    pub outcome: Outcome,
    /// The protocol version with which it ends.
    pub version: TransactionVersion,
    /// The partitions that need a marker.
    pub partitions: Vec<TopicPartition>,
}

/// The coordinator of one partition.
#[derive(Debug)]
pub struct Shard<To> {
    settings: Settings,
    id_bytes_max: usize,
    table: Table,
    waiting: BTreeMap<TransactionalId, Vec<Waiting<To>>>,
    /// A lower bound of the deadlines of waiting requests. It is not updated when a request completes, which saves the
    /// host a timer per transaction.
    waiting_due: Option<Instant>,
    /// The ids of the table whose producers have begun a transaction to which no partition could be added yet.
    begun: BTreeSet<TransactionalId>,
    timeouts_due: Instant,
    expiration_due: Instant,
    is_wall_trusted: bool,
}

#[derive(Debug)]
struct Waiting<To> {
    request: Request,
    client: Option<Principal>,
    to: To,
    until: Instant,
}

impl<To> Shard<To> {
    /// Returns an empty shard. Replay the partition into it, then call [`Shard::on_loaded`].
    pub fn new(settings: Settings) -> Shard<To> {
        Shard {
            settings,
            id_bytes_max: settings.bytes_max,
            table: Table::default(),
            waiting: BTreeMap::new(),
            waiting_due: None,
            begun: BTreeSet::new(),
            timeouts_due: Instant::default(),
            expiration_due: Instant::default(),
            is_wall_trusted: true,
        }
    }

    /// Applies a record of the partition.
    pub fn replay(&mut self, offset: Offset, record: &Record) {
        if record.transaction.as_ref().is_none_or(|next| !matches!(next.state, State::Complete(_))) {
            self.begun.remove(&record.id);
        }
        let Ok(()) = self.table.replay(offset, record);
    }

    /// Returns the state.
    pub fn table(&self) -> &Table {
        &self.table
    }

    /// Lowers the memory for ids below [`Settings::bytes_max`].
    pub fn set_id_bytes_max(&mut self, bytes: usize) {
        self.id_bytes_max = bytes.min(self.settings.bytes_max);
    }

    /// Sets whether the wall clock can be trusted. Idle ids do not expire while it cannot.
    pub fn set_wall_trusted(&mut self, is_trusted: bool) {
        self.is_wall_trusted = is_trusted;
    }

    /// Starts the timers, and resumes the transactions that the previous coordinator had prepared.
    pub fn on_loaded(&mut self, host: &mut impl Host<To>) {
        let now = host.now().instant;
        self.timeouts_due = now + self.settings.timeout_check_interval;
        self.expiration_due = now + self.settings.id_expiration_check_interval;
        self.table
            .iter()
            .filter_map(|(id, transaction)| ending(id, transaction))
            .for_each(|one| host.write_markers(one));
    }

    /// Handles a request. The reply goes to `to`, now or later. `client` is `None` if a broker asks on behalf of a
    /// producer.
    pub fn on_request(
        &mut self,
        host: &mut impl Host<To>,
        id: &TransactionalId,
        request: Request,
        client: Option<Principal>,
        to: To,
    ) {
        let until = host.now().instant + self.settings.marker_wait;
        self.serve(host, id, Waiting { request, client, to, until });
    }

    /// Completes a prepared transaction, and serves the requests that waited for it.
    ///
    /// # Errors
    /// If the record cannot be appended. The caller must retry.
    pub fn on_markers_written(&mut self, host: &mut impl Host<To>, id: &TransactionalId) -> Result<(), ErrorCode> {
        if let Some(complete) = self.table.get(id).and_then(|current| decide_complete(current, host.now().wall)) {
            self.write(host, id, complete, None)?;
        }
        let mut waiting = self.waiting.remove(id).unwrap_or_default();
        // A retry of EndTxn goes first: after a request that begins the next transaction, it could end that one.
        waiting.sort_by_key(|waiting| !matches!(waiting.request, Request::End { .. }));
        waiting.into_iter().for_each(|waiting| self.serve(host, id, waiting));
        Ok(())
    }

    /// Returns when [`Shard::on_time`] must be called next.
    pub fn next_due(&self) -> Instant {
        let periodic = self.timeouts_due.min(self.expiration_due);
        self.waiting_due.map_or(periodic, |due| due.min(periodic))
    }

    /// Times out waiting requests, aborts transactions that timed out, and expires ids. Failures are retried at the
    /// next check.
    pub fn on_time(&mut self, host: &mut impl Host<To>) {
        let now = host.now();
        self.waiting.retain(|_, waiting| {
            let late = waiting.extract_if(.., |waiting| waiting.until <= now.instant);
            late.for_each(|late| host.reply(late.to, Err(ErrorCode::ConcurrentTransactions)));
            !waiting.is_empty()
        });
        self.waiting_due = self.waiting.values().flatten().map(|waiting| waiting.until).min();
        if self.timeouts_due <= now.instant {
            self.timeouts_due = now.instant + self.settings.timeout_check_interval;
            self.abort_timed_out(host);
        }
        if self.expiration_due <= now.instant {
            self.expiration_due = now.instant + self.settings.id_expiration_check_interval;
            let idle = self.table.idle_since(ago(now, self.settings.id_expiration));
            let expired = idle.filter(|_| self.is_wall_trusted).cloned().collect();
            if let Err(code) = self.forget(host, expired) {
                tracing::warn!("cannot expire transactional ids: {}", code.name());
            }
        }
    }

    fn serve(&mut self, host: &mut impl Host<To>, id: &TransactionalId, asked: Waiting<To>) {
        let reply = self.perform(host, id, &asked.request, asked.client.as_ref());
        if let (Request::Add { producer, .. }, Err(_)) = (&asked.request, reply)
            && self.table.get(id).is_some_and(|current| current.producer == *producer)
        {
            self.begun.insert(id.clone());
        }
        if let Err(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch) = reply
            && let Request::Add { producer, .. }
            | Request::End { producer, .. }
            | Request::Init { resumes: Some(producer), .. } = asked.request
        {
            host.on_event(id, producer, ProducerEvent::Fenced);
        }
        let may_wait = host.now().instant < asked.until && self.waiting.get(id).map_or(0, Vec::len) < WAITING_MAX;
        if reply == Err(ErrorCode::ConcurrentTransactions) && may_wait {
            self.waiting_due = Some(self.waiting_due.map_or(asked.until, |due| due.min(asked.until)));
            self.waiting.entry(id.clone()).or_default().push(asked);
        } else {
            host.reply(asked.to, reply);
        }
    }

    fn perform(
        &mut self,
        host: &mut impl Host<To>,
        id: &TransactionalId,
        request: &Request,
        client: Option<&Principal>,
    ) -> Reply {
        let Decision { records, reply } = with_inputs(host, |known| self.decide(id, request, known))?;
        let previous = self.table.get(id).map(|current| current.producer);
        for next in records {
            self.make_room(host, id, &next, client)?;
            self.write(host, id, next, client)?;
        }
        match (request, reply, previous) {
            (Request::Init { .. }, Ok(producer), _) => host.on_event(id, producer, ProducerEvent::Initialized),
            (Request::Init { .. }, Err(_), Some(previous)) => host.on_event(id, previous, ProducerEvent::Interrupted),
            _ => {}
        }
        reply
    }

    fn decide(&self, id: &TransactionalId, request: &Request, inputs: &mut Inputs<'_>) -> Result<Decision, ErrorCode> {
        let (current, now) = (self.table.get(id), inputs.now);
        let known = current.ok_or(ErrorCode::InvalidProducerIdMapping);
        match *request {
            Request::Init { timeout_ms, resumes } => decide_init(current, timeout_ms, resumes, inputs),
            Request::Add { producer, ref partitions, version } => {
                decide_add(known?, producer, partitions, version, now)
            }
            Request::End { producer, outcome, version, .. } if version.bumps_epoch() => {
                decide_end_with_bump(known?, producer, outcome, inputs)
            }
            Request::End { producer, outcome, finishes_commits, .. } => {
                decide_end(known?, producer, outcome, finishes_commits || self.begun.contains(id), now)
            }
        }
    }

    /// Keeps the table within its memory limit. A new id displaces idle ones. The partitions of transactions have a
    /// separate budget of the same size, so a flood of new ids does not block existing producers, and large
    /// transactions do not displace ids.
    fn make_room(
        &mut self,
        host: &mut impl Host<To>,
        id: &TransactionalId,
        next: &Transaction,
        client: Option<&Principal>,
    ) -> Result<(), ErrorCode> {
        if let Some(current) = self.table.get(id) {
            let growth = bytes_of_partitions(next).saturating_sub(bytes_of_partitions(current));
            let fits = growth == 0 || self.table.partition_bytes + growth <= self.settings.bytes_max;
            return if fits { Ok(()) } else { Err(ErrorCode::CoordinatorNotAvailable) };
        }
        // A table that was loaded beyond its limit stops growing, but does not have to shrink.
        let excess = (self.table.id_bytes() + bytes_of_id(id)).saturating_sub(self.id_bytes_max).min(bytes_of_id(id));
        if excess == 0 {
            return Ok(());
        }
        let displaced = self.decide_displaced(id, client, excess, host.now());
        if displaced.is_none() {
            host.on_refused(client);
        }
        self.forget(host, displaced.ok_or(ErrorCode::CoordinatorNotAvailable)?)
    }

    /// Chooses idle ids that free `excess` bytes for a new one: first those of the owner that uses the most memory,
    /// then the client's own. A flood of ids therefore never displaces those of a principal that has fewer.
    fn decide_displaced(
        &self,
        id: &TransactionalId,
        client: Option<&Principal>,
        mut excess: usize,
        now: Now,
    ) -> Option<Vec<TransactionalId>> {
        let (requester, idle_since) = (client.cloned().map(Arc::new), ago(now, IDLE_MIN));
        // A principal must not be able to hold all memory by keeping its ids fresh. Ids without an owner may belong to
        // anyone.
        let heaviest = self.table.owners.donor(&requester, bytes_of_id(id), excess);
        let heaviest =
            heaviest.map(|owner| (owner.clone(), if owner.is_some() { Timestamp(i64::MAX) } else { idle_since }));
        let payers = heaviest.into_iter().chain([(requester, idle_since)]);
        let mut idle = payers.flat_map(|(owner, time)| self.table.idle_of(owner, time));
        let mut displaced = Vec::new();
        while 0 < excess {
            let oldest = idle.next()?;
            excess = excess.saturating_sub(bytes_of_id(oldest));
            displaced.push(oldest.clone());
        }
        Some(displaced)
    }

    fn abort_timed_out(&mut self, host: &mut impl Host<To>) {
        let timed_out: Vec<TransactionalId> = self.table.timed_out(host.now().wall).cloned().collect();
        for id in timed_out {
            let Some(current) = self.table.get(&id) else { continue };
            let producer = current.producer;
            let fenced = with_inputs(host, |known| decide_fence(current, known));
            match fenced.and_then(|fenced| self.write(host, &id, fenced, None)) {
                Ok(()) => host.on_event(&id, producer, ProducerEvent::TimedOut),
                Err(code) => tracing::debug!(transactional_id = ?id.as_str(), "cannot abort yet: {}", code.name()),
            }
        }
    }

    /// Appends and replays the next state of an id.
    fn write(
        &mut self,
        host: &mut impl Host<To>,
        id: &TransactionalId,
        next: Transaction,
        client: Option<&Principal>,
    ) -> Result<(), ErrorCode> {
        // Every record repeats the owner, because compaction keeps only the last one.
        let owner = self.table.owner(id).or(client).cloned();
        let ending = ending(id, &next);
        self.append(host, &[Record { id: id.clone(), transaction: Some(next), owner }])?;
        if let Some(ending) = ending {
            host.write_markers(ending);
        }
        Ok(())
    }

    /// Appends and replays tombstones.
    fn forget(&mut self, host: &mut impl Host<To>, ids: Vec<TransactionalId>) -> Result<(), ErrorCode> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for id in ids {
            bytes += bytes_of_id(&id);
            batch.push(Record { id, transaction: None, owner: None });
            if TOMBSTONES_BYTES_MAX <= bytes {
                self.append(host, &std::mem::take(&mut batch))?;
                bytes = 0;
            }
        }
        if batch.is_empty() { Ok(()) } else { self.append(host, &batch) }
    }

    fn append(&mut self, host: &mut impl Host<To>, records: &[Record]) -> Result<(), ErrorCode> {
        let first = host.append(records)?;
        (first.0..).zip(records).for_each(|(offset, record)| self.replay(Offset(offset), record));
        Ok(())
    }
}

fn with_inputs<To, T>(host: &mut impl Host<To>, decide: impl FnOnce(&mut Inputs<'_>) -> T) -> T {
    let (now, version) = (host.now().wall, host.version());
    decide(&mut Inputs { now, version, producer_ids: &mut || host.producer_id() })
}

/// Returns the markers that a prepared transaction needs.
fn ending(id: &TransactionalId, transaction: &Transaction) -> Option<Ending> {
    let State::Prepare(outcome) = transaction.state else { return None };
    let partitions = transaction.partitions.iter().cloned().collect();
    Some(Ending { id: id.clone(), producer: transaction.producer, outcome, version: transaction.version, partitions })
}

fn ago(now: Now, time: Duration) -> Timestamp {
    Timestamp(now.wall.0.saturating_sub(i64::try_from(time.as_millis()).unwrap_or(i64::MAX)))
}
