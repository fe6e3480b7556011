//! Reads one topic as the visitor: looks up offsets, and fetches windows into a scan. It reads only committed messages, so
//! that an export or a copy cannot revive an aborted one.
//!
//! Scanning runs on the blocking threads, so that it never delays other requests. It stops at the next record when its
//! future is dropped.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use ottla_client::backoff::Backoff;
use ottla_client::relay::{FetchLimits, Fetched, Found, Position, Relay};
use ottla_client::{ClientError, Edge, ErrorCode, Isolation, LeaderEpoch, Offset, OffsetQuery};
use ottla_console_cluster::services::{Registry, Resolved};
use ottla_console_cluster::{Call, Connection, Problem, Tried};
use ottla_http::StatusCode;
use ottla_records::Decompressor;
use ottla_search::{Decoder, Filter, Format, Lookup, Masks, Match, Merge, Pause, Scan, SchemaId, Window};
use tokio::time::{Instant, timeout};

use crate::schemas::rights::may_read_schema;

/// How long a partition is tried again. An election takes less, and the other partitions need not wait.
const RETRY_MAX: Duration = Duration::from_secs(3);
/// The fetches in a row that may return nothing, as they do under a quota.
const EMPTY_FETCHES_MAX: usize = 20;
/// The wait for a schema. Its messages are then shown as bytes.
pub(super) const SCHEMA_WAIT: Duration = Duration::from_secs(3);

pub(super) const START: (OffsetQuery, Isolation) = (OffsetQuery::Edge(Edge::Beginning), Isolation::ReadCommitted);
pub(super) const END: (OffsetQuery, Isolation) = (OffsetQuery::Edge(Edge::End), Isolation::ReadCommitted);

/// The secret of hashed masks. Hashes change when the console restarts.
static SECRET: LazyLock<[u8; 32]> = LazyLock::new(|| {
    let mut secret = [0; 32];
    aws_lc_rs::rand::fill(&mut secret).expect("the system has a source of randomness");
    secret
});

/// A topic, and how a visitor reads it.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) topic: String,
    pub(super) masks: Masks,
    pub(super) format: Option<Format>,
    pub(super) registry: Option<Arc<Registry>>,
    call: Arc<Call>,
}

/// The messages that a scan looks for, and what it keeps of each.
pub(super) struct Job<T> {
    filter: Arc<Filter>,
    keep: Arc<Keep<T>>,
    /// See [`Scan::new`].
    pub(super) weigh: fn(&T) -> usize,
}

type Keep<T> = dyn Fn(&Match<'_>) -> Result<T, Lookup> + Send + Sync;

/// One worker's connections and buffers.
pub(super) struct Reader {
    pub(super) source: Source,
    relay: Relay,
    /// Absent while a blocking thread has them.
    tools: Option<Box<(Decoder, Decompressor)>>,
    /// The registry has not answered, and is not asked again.
    pub(super) registry_failure: Option<String>,
    /// True if offsets were deleted before they could be read.
    pub(super) has_missed_offsets: bool,
}

/// Tells a scan on another thread that nobody waits for it.
#[derive(Default)]
struct CancelOnDrop(Arc<AtomicBool>);

impl Source {
    pub(super) fn new(call: &Call, topic: &str) -> Source {
        Source {
            topic: topic.to_owned(),
            masks: Masks::of_topic(&call.cluster.settings().masks, topic, &*SECRET),
            format: None,
            registry: call.cluster.services().registry,
            call: Arc::new(call.clone()),
        }
    }

    pub(super) fn reader(&self) -> Reader {
        let Connection { bootstrap, settings } = self.call.visitor.connection();
        let relay = Relay::new(&bootstrap, settings);
        Reader { source: self.clone(), relay, tools: None, registry_failure: None, has_missed_offsets: false }
    }
}

impl<T> Job<T> {
    pub(super) fn new(
        filter: Filter,
        keep: impl Fn(&Match<'_>) -> Result<T, Lookup> + Send + Sync + 'static,
    ) -> Job<T> {
        Job { filter: Arc::new(filter), keep: Arc::new(keep), weigh: |_| 0 }
    }
}

impl<T> Clone for Job<T> {
    fn clone(&self) -> Job<T> {
        Job { filter: Arc::clone(&self.filter), keep: Arc::clone(&self.keep), weigh: self.weigh }
    }
}

impl Reader {
    /// Returns the topic's id and its number of partitions.
    pub(super) async fn describe(&mut self) -> Result<(u128, usize), Problem> {
        let topic = self.source.topic.as_str();
        self.relay.refresh(&[topic]).await.tried(format!("find topic {topic}"))?;
        let (id, count) = self.relay.topic(topic).map_err(|error| match error.code() {
            Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed) => {
                Problem::not_found("topic", topic)
            }
            _ => Problem::of_client(format!("find topic {topic}"), &error),
        })?;
        Ok((u128::from_be_bytes(id.0.0), count))
    }

    /// Looks up an offset in each partition. Those that stay without an answer are added to `failures`, and those that
    /// are already there are not asked.
    pub(super) async fn locate(
        &mut self,
        partitions: &[i32],
        (query, isolation): (OffsetQuery, Isolation),
        failures: &mut BTreeMap<i32, Problem>,
    ) -> BTreeMap<i32, i64> {
        let open = partitions.iter().filter(|partition| !failures.contains_key(partition));
        let mut wanted: BTreeMap<_, _> =
            open.map(|partition| ((self.source.topic.clone(), *partition), query)).collect();
        let (mut found, mut backoff, deadline) = (BTreeMap::new(), Backoff::new(), Instant::now() + RETRY_MAX);
        loop {
            let mut failure = None;
            for (name, answer) in self.relay.offsets(&wanted, isolation).await {
                match answer {
                    Ok(offset) => drop((wanted.remove(&name), found.insert(name.1, offset.0))),
                    Err(error) => failure = Some(error),
                }
            }
            let Some(error) = failure else { return found };
            if !error.is_retriable() || deadline <= Instant::now() {
                failures.extend(wanted.keys().map(|(_, one)| (*one, Problem::of_client(self.attempt(*one), &error))));
                return found;
            }
            self.find_leaders(&mut backoff).await;
        }
    }

    /// Reads a window to its end.
    pub(super) async fn read<T: Send + 'static>(&mut self, window: Window, job: &Job<T>) -> Result<Scan<T>, Problem> {
        let (partition, mut scan, mut empty_fetches) = (window.partition, Scan::new(window, job.weigh), 0);
        let mut backoff = Backoff::new();
        while let Some((offset, bytes_max)) = scan.wanted() {
            match self.fetch(partition, offset, bytes_max).await {
                Ok(fetched) => {
                    let is_at_end = fetched.end.is_some_and(|end| end <= offset);
                    scan = self.feed(scan, fetched, job).await.tried(self.attempt(partition))?;
                    // The log has become shorter than the window.
                    self.has_missed_offsets |= is_at_end;
                    scan.skip_to(if is_at_end { Offset(i64::MAX) } else { offset });
                }
                // Retention has deleted the offset meanwhile, or it lies beyond the end.
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                    self.has_missed_offsets = true;
                    let mut failures = BTreeMap::new();
                    let starts = self.locate(&[partition], START, &mut failures).await;
                    failures.into_values().try_for_each(Err)?;
                    let start = starts.get(&partition).filter(|start| offset.0 < **start);
                    scan.skip_to(Offset(start.copied().unwrap_or(i64::MAX)));
                }
                Err(error) => return Err(error).tried(self.attempt(partition)),
            }
            empty_fetches = if scan.wanted().is_some_and(|(next, _)| next == offset) { empty_fetches + 1 } else { 0 };
            if EMPTY_FETCHES_MAX < empty_fetches {
                let answer = format!("Its leader returns nothing at offset {}.", offset.0);
                let remedy = "Try again. If a quota throttles the client id ottla-console, raise it.";
                return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, self.attempt(partition), answer, remedy));
            } else if 0 < empty_fetches {
                backoff.wait().await;
            }
        }
        Ok(scan)
    }

    /// Reads until a merge releases hits, and returns them. Returns none once it is over.
    pub(super) async fn next_hits<T: Send + 'static>(
        &mut self,
        merge: &mut Merge<T>,
        job: &Job<T>,
    ) -> Result<Vec<T>, Problem> {
        while let Some(window) = merge.next_window() {
            merge.on_scanned(self.read(window, job).await?);
            let hits: Vec<T> = std::iter::from_fn(|| merge.next_hit()).collect();
            if !hits.is_empty() {
                return Ok(hits);
            }
        }
        Ok(Vec::new())
    }

    /// Returns all hits of a merge.
    pub(super) async fn collect<T: Send + 'static>(
        &mut self,
        mut merge: Merge<T>,
        job: &Job<T>,
    ) -> Result<Vec<T>, Problem> {
        let mut hits = Vec::new();
        while !merge.is_over() {
            hits.extend(self.next_hits(&mut merge, job).await?);
        }
        Ok(hits)
    }

    /// Returns a schema, or why it is not available. The console asks with its own credentials, so the visitor must have
    /// read a message that names it. Rights are checked here, because even a decoding error reveals field names.
    pub(super) async fn schema(&mut self, lookup: Lookup) -> Result<Arc<Resolved>, String> {
        let registry = self.source.registry.as_ref().ok_or("the console knows no registry for this cluster")?;
        self.registry_failure.clone().map_or(Ok(()), Err)?;
        let Source { call, topic, .. } = &self.source;
        let answer = timeout(SCHEMA_WAIT, async {
            let schema = match Box::pin(registry.look_up(topic, lookup)).await {
                Err(error) if error.is_not_found() => return Ok(Err("the registry does not have it")),
                found => found.map_err(|error| error.to_string())?,
            };
            // A GUID is a digest of its schema, and cannot be guessed.
            let SchemaId::Number(_) = lookup.id else { return Ok(Ok(schema)) };
            let may_read =
                Box::pin(may_read_schema(call, registry, topic, &schema)).await.map_err(|problem| problem.answer)?;
            Ok::<_, String>(may_read.then_some(schema).ok_or("you may read none of its subjects"))
        });
        let failure = match answer.await {
            Ok(Ok(settled)) => return settled.map_err(str::to_owned),
            Ok(Err(failure)) => failure,
            Err(_) => "the registry has not answered in time".to_owned(),
        };
        Err(self.registry_failure.insert(failure).clone())
    }

    async fn fetch(&mut self, partition: i32, offset: Offset, bytes_max: usize) -> Result<Fetched, ClientError> {
        let (name, isolation) = ((self.source.topic.clone(), partition), Isolation::ReadCommitted);
        let limits = FetchLimits { isolation, wait: Duration::ZERO, bytes_max, partition_bytes_max: bytes_max };
        let (mut backoff, deadline) = (Backoff::new(), Instant::now() + RETRY_MAX);
        if self.relay.topic(&name.0).is_err() {
            self.relay.refresh(&[&name.0]).await?;
        }
        loop {
            let fetch = async {
                let route = self.relay.route(&name)?;
                let mut link = self.relay.lend(route.leader);
                let answers = link.fetch(&[(route, Position { offset, last_epoch: LeaderEpoch::NONE })], limits).await;
                self.relay.take_back(link);
                answers?.remove(0)
            };
            match fetch.await {
                Ok(Found::Batches(fetched)) => return Ok(fetched),
                // Only a fetch that names an epoch is told of truncation.
                Ok(Found::Truncated(_)) => return Ok(Fetched::default()),
                Err(error) if error.is_retriable() && Instant::now() < deadline => {
                    self.find_leaders(&mut backoff).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn feed<T: Send + 'static>(
        &mut self,
        mut scan: Scan<T>,
        mut fetched: Fetched,
        job: &Job<T>,
    ) -> Result<Scan<T>, ClientError> {
        let waiting = CancelOnDrop::default();
        loop {
            let Source { topic, masks, format, .. } = &self.source;
            let fresh = || Box::new((Decoder::new(topic, masks.clone(), *format), Decompressor::new()));
            let mut tools = self.tools.take().unwrap_or_else(fresh);
            let (job, is_cancelled) = (job.clone(), Arc::clone(&waiting.0));
            let scanning = tokio::task::spawn_blocking(move || {
                let (decoder, decompressor) = &mut *tools;
                let fed = fetched.visible(decompressor).map(|visible| {
                    let batches = (visible.batches.as_slice(), visible.next.map_or(Offset::NONE, |next| next.offset));
                    scan.feed(batches, (&job.filter, decoder, decompressor), &*job.keep, &|| is_cancelled.load(Relaxed))
                });
                (scan, fetched, tools, fed)
            });
            let fed;
            (scan, fetched, tools, fed) = match scanning.await {
                Ok(parts) => parts,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                // The runtime is shutting down.
                Err(_) => return std::future::pending().await,
            };
            if let Ok(Err(Pause::Schema(lookup))) = fed {
                let schema = self.schema(lookup).await;
                tools.0.schemas.insert(lookup, schema.and_then(|schema| schema.parse()));
                self.tools = Some(tools);
                continue;
            }
            self.tools = Some(tools);
            return Ok(fed.map(|_| scan)?);
        }
    }

    async fn find_leaders(&mut self, backoff: &mut Backoff) {
        backoff.wait().await;
        if let Err(error) = self.relay.refresh(&[&self.source.topic]).await {
            tracing::debug!(%error, "cannot look up leaders");
        }
    }

    fn attempt(&self, partition: i32) -> String {
        format!("read partition {partition} of topic {}", self.source.topic)
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

#[cfg(test)]
mod tests;
