//! Replays the topic continuously, and shares the resulting state.
//!
//! A quick read borrows the state under a read lock. A slow one takes a snapshot, and replay then continues on a copy. So
//! neither a long comparison nor a large record makes a read by id wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_client::backoff::Backoff;
use ottla_client::{ClientError, Consumer, ConsumerSettings, Edge, Isolation, Offsets, Record};
use ottla_http::Endpoint;
use ottla_schema_log::{Skipped, State};
use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;

/// The buffer of a fetch counts against the memory of an idle registry. A larger batch is still read.
const FETCH_BYTES_MAX: usize = 512 * 1024;
/// How long a lookup of the log's end is retried. Replay pauses meanwhile.
const RETRY_TIME_MAX: Duration = Duration::from_secs(5);
/// The time limit for reading the whole topic again, which may lose records meanwhile.
pub(crate) const READ_TIME_MAX: Duration = Duration::from_secs(5 * 60);
/// The number of callers that can queue for the end of the log. Further callers wait for a place.
const QUERIES_MAX: usize = 256;
/// The most bytes that are replayed under the write lock, which takes a fraction of a millisecond.
const LOCKED_BYTES_MAX: usize = 32 * 1024;

type EndQuery = oneshot::Sender<Result<i64, String>>;

/// The state after a number of records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Snapshot {
    pub(crate) state: State,
    /// The offset of the next record.
    pub(crate) position: i64,
    /// The number of records that had no effect.
    pub(crate) skipped: u64,
    /// The number of times that the topic has lost records which were already replayed.
    pub(crate) losses: u64,
    /// An upper bound of the state's memory, so that a small state need not be weighed.
    pub(crate) memory_max: usize,
}

/// The topic and its replayed state.
#[derive(Debug)]
pub(crate) struct Log {
    /// The number of [losses](Snapshot::losses) that have been mended without a conflict.
    pub(crate) mended_losses: Arc<AtomicU64>,
    current: Arc<RwLock<Arc<Snapshot>>>,
    position: watch::Receiver<i64>,
    end_queries: mpsc::Sender<EndQuery>,
    _reader: JoinSet<()>,
}

/// The topic and connection from which the reader reloads its state after it may have missed a tombstone.
struct Source {
    endpoint: Endpoint,
    topic: String,
    mended_losses: Arc<AtomicU64>,
}

impl Log {
    /// Reads the topic to its end, and keeps following it.
    pub(crate) async fn open(endpoint: &Endpoint, topic: &str) -> Result<Log, ClientError> {
        let (consumer, snapshot) = read(endpoint, topic).await?;
        let (reached, position) = watch::channel(snapshot.position);
        let (end_queries, queries) = mpsc::channel(QUERIES_MAX);
        let current = Arc::new(RwLock::new(Arc::new(snapshot)));
        let mended_losses = Arc::default();
        let source =
            Source { endpoint: endpoint.clone(), topic: topic.to_owned(), mended_losses: Arc::clone(&mended_losses) };
        let mut reader = JoinSet::new();
        reader.spawn(Box::pin(follow(source, consumer, Arc::clone(&current), reached, queries)));
        Ok(Log { mended_losses, current, position, end_queries, _reader: reader })
    }

    /// Borrows the state, which may lag behind the topic. Replay waits meanwhile, and so do all other reads.
    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, Arc<Snapshot>> {
        self.current.read()
    }

    /// Returns the state for any length of time.
    pub(crate) fn snapshot(&self) -> Arc<Snapshot> {
        Arc::clone(&self.current.read())
    }

    /// Waits until the state includes every record that was acknowledged before this call. The caller bounds the wait.
    pub(crate) async fn read_to_end(&self) -> Result<(), String> {
        const STOPPED: &str = "the reader has stopped";
        let (reply, end) = oneshot::channel();
        self.end_queries.send(reply).await.map_err(|_| STOPPED)?;
        self.reach(end.await.map_err(|_| STOPPED)??).await;
        Ok(())
    }

    /// Returns a channel that changes whenever records have been replayed.
    pub(crate) fn watch(&self) -> watch::Receiver<i64> {
        self.position.clone()
    }

    /// Waits until the state includes all records before this offset. The caller bounds the wait.
    pub(crate) async fn reach(&self, end: i64) {
        // The reader lives as long as this log.
        let _ = self.position.clone().wait_for(|position| end <= *position).await;
    }
}

impl Snapshot {
    fn replay(&mut self, records: &[Record], position: i64) {
        for record in records {
            let key = record.key.as_deref().unwrap_or_default();
            self.memory_max += ottla_registry_api::record_memory_max(record.payload_bytes());
            if let Err(Skipped(why)) = self.state.replay(key, record.value.as_deref()) {
                self.skipped += 1;
                tracing::warn!(topic = &*record.topic, offset = record.offset.0, "skipped a record: {why}");
            }
        }
        if position < self.position {
            // Forgetting them would assign their ids again, while records with these ids may exist.
            tracing::error!(offset = position, "the topic has lost schemas; writing them again");
            self.losses += 1;
        }
        self.position = position;
    }
}

impl Source {
    /// Replaces the state by that of the whole topic, and returns the consumer that continues from there. Returns `None`
    /// if the topic has lost records, because the state may then have the only copy of a schema.
    async fn reload(&self, current: &RwLock<Arc<Snapshot>>) -> Option<Consumer> {
        let previous = Arc::clone(&current.read());
        if self.mended_losses.load(Ordering::Relaxed) < previous.losses {
            return None;
        }
        tracing::info!(topic = self.topic, "compaction has removed unread records; reading the topic again");
        let mut backoff = Backoff::new();
        loop {
            match tokio::time::timeout(READ_TIME_MAX, Box::pin(read(&self.endpoint, &self.topic))).await {
                Ok(Ok((_, stored))) if stored.position < previous.position => return None,
                Ok(Ok((consumer, stored))) => {
                    *current.write() = Arc::new(Snapshot { losses: previous.losses, ..stored });
                    return Some(consumer);
                }
                Ok(Err(error)) => tracing::warn!("{error}"),
                Err(_) => tracing::warn!(topic = self.topic, "cannot read the topic to its end in time"),
            }
            backoff.wait().await;
        }
    }
}

/// Reads the topic from its beginning to its end.
pub(crate) async fn read(endpoint: &Endpoint, topic: &str) -> Result<(Consumer, Snapshot), ClientError> {
    let settings = ConsumerSettings {
        connection: endpoint.settings.clone(),
        // No registry writes transactions, but a tool that has copied the topic may have.
        isolation: Isolation::ReadCommitted,
        fetch_bytes_max: FETCH_BYTES_MAX,
        retry_timeout: RETRY_TIME_MAX,
        ..ConsumerSettings::default()
    };
    let mut consumer = Consumer::read_topic(&endpoint.bootstrap, settings, topic, Edge::Beginning).await?;
    let ends = consumer.end_offsets().await?;
    let mut snapshot = Snapshot { position: only(consumer.positions()), ..Snapshot::default() };
    while !consumer.has_reached(&ends) {
        let records = consumer.next().await?;
        snapshot.replay(&records, only(consumer.positions()));
    }
    Ok((consumer, snapshot))
}

async fn follow(
    source: Source,
    mut consumer: Consumer,
    current: Arc<RwLock<Arc<Snapshot>>>,
    reached: watch::Sender<i64>,
    mut queries: mpsc::Receiver<EndQuery>,
) {
    let mut backoff = Backoff::new();
    loop {
        tokio::select! {
            records = consumer.next() => match records {
                Ok(records) => {
                    let position = only(consumer.positions());
                    if consumer.has_passed_gap() && let Some(reloaded) = source.reload(&current).await {
                        consumer = reloaded;
                    } else if !replay_in_place(&current, &records, position) {
                        replay_on_copy(&current, records, position).await;
                    }
                    reached.send_replace(only(consumer.positions()));
                }
                Err(error) => {
                    tracing::warn!("{error}");
                    backoff.wait().await;
                }
            },
            Some(first) = queries.recv() => {
                // One lookup serves all callers that asked before it was sent.
                let waiting: Vec<EndQuery> = (0..queries.len()).filter_map(|_| queries.try_recv().ok()).chain([first]).collect();
                let end = consumer.end_offsets().await.map(|ends| only(&ends)).map_err(|error| error.to_string());
                // A caller that has timed out is gone.
                waiting.into_iter().for_each(|reply| drop(reply.send(end.clone())));
            }
        }
    }
}

/// Replays records if they are small and nobody has a snapshot. Returns whether it did.
fn replay_in_place(current: &RwLock<Arc<Snapshot>>, records: &[Record], position: i64) -> bool {
    let bytes = records.iter().flat_map(|record| [&record.key, &record.value]).flatten().map(Vec::len);
    bytes.sum::<usize>() <= LOCKED_BYTES_MAX
        && Arc::get_mut(&mut current.write()).map(|snapshot| snapshot.replay(records, position)).is_some()
}

/// Copies the state's index, which shares the schemas' texts, and replays records on the copy.
async fn replay_on_copy(current: &Arc<RwLock<Arc<Snapshot>>>, records: Vec<Record>, position: i64) {
    let current = Arc::clone(current);
    let replaying = tokio::task::spawn_blocking(move || {
        let previous = Arc::clone(&current.read());
        let mut next = Snapshot::clone(&previous);
        next.replay(&records, position);
        // `previous` is freed after the lock is released.
        *current.write() = Arc::new(next);
    });
    if let Err(error) = replaying.await {
        assert!(error.is_cancelled(), "replay does not panic: {error}");
    }
}

/// Returns the offset of the topic's only partition.
fn only(offsets: &Offsets) -> i64 {
    offsets.values().next().map_or(0, |offset| offset.0)
}
