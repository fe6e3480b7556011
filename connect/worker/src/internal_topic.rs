//! One of the three internal topics: a task replays it continuously, and writes go to the brokers, never to the state.
//!
//! If compaction overtakes the task, it may have missed a tombstone. It then loads the topic again.

use std::time::Duration;

use anyhow::{Context, Result};
use ottla_client::backoff::Backoff;
use ottla_client::{
    ClientError, Consumer, ConsumerSettings, Edge, Isolation, NewRecord, Offsets, Producer, ProducerSettings, Record,
};
use ottla_coordination::{Entry, Malformed, Replay};
use ottla_mirror::Endpoint;
use tokio::sync::{Mutex, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The time limit for a write, and for a read to make progress. Longer than a change of leader takes.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// The longest pause after which a load continues. Longer than a quota's throttling, and far below `delete.retention.ms`.
const PAUSE_MAX: Duration = Duration::from_secs(5 * 60);
/// The records are small, and three of these buffers count against an idle worker's memory.
const FETCH_BYTES_MAX: usize = 512 * 1024;
/// The number of callers that can queue for the end offsets. Further callers wait for a place.
const QUERIES_MAX: usize = 64;

type EndQuery = oneshot::Sender<Result<Offsets, String>>;

/// An internal topic and its replayed state.
#[derive(Debug)]
pub(crate) struct Log<State> {
    /// The state, which may lag behind the topic.
    pub(crate) state: watch::Receiver<State>,
    topic: String,
    endpoint: Endpoint,
    positions: watch::Receiver<Offsets>,
    end_queries: mpsc::Sender<EndQuery>,
    /// Connected at the first write.
    producer: Mutex<Option<Producer>>,
    _reader: JoinSet<()>,
}

/// A read from the topic's beginning. Its state is shared only when it is complete.
struct Load<State> {
    state: State,
    ends: Offsets,
    progressed: Instant,
}

impl<State: Replay + Send + Sync + 'static> Log<State> {
    /// Starts to replay a topic from its beginning.
    pub(crate) async fn open(endpoint: &Endpoint, topic: &str) -> Result<Log<State>> {
        let (consumer, load) = begin(endpoint, topic).await?;
        let (replayed, state) = watch::channel(State::default());
        let (reached, positions) = watch::channel(consumer.positions().clone());
        let (end_queries, queries) = mpsc::channel(QUERIES_MAX);
        let mut reader = JoinSet::new();
        reader.spawn(follow(endpoint.clone(), topic.to_owned(), consumer, load, replayed, reached, queries));
        let (topic, endpoint) = (topic.to_owned(), endpoint.clone());
        Ok(Log { state, topic, endpoint, positions, end_queries, producer: Mutex::new(None), _reader: reader })
    }

    /// Waits until the state includes every record that was acknowledged before this call.
    pub(crate) async fn read_to_end(&self) -> Result<()> {
        let reading = async {
            let (reply, ends) = oneshot::channel();
            let asking = async {
                self.end_queries.send(reply).await?;
                ends.await?.map_err(anyhow::Error::msg)
            };
            let ends = tokio::time::timeout(WAIT_MAX, asking).await??;
            let mut positions = self.positions.clone();
            let has_reached = |reached: &Offsets| ends.iter().all(|(name, end)| Some(end) <= reached.get(name));
            while !has_reached(&positions.borrow_and_update()) {
                tokio::time::timeout(WAIT_MAX, positions.changed()).await??;
            }
            anyhow::Ok(())
        };
        reading.await.with_context(|| format!("cannot read the topic {} to its end", self.topic))
    }

    /// Writes records, and waits until the brokers have acknowledged them.
    pub(crate) async fn write(&self, entries: Vec<Entry>) -> Result<()> {
        if entries.is_empty() {
            return Ok(());
        }
        let record = |Entry { key, value }| NewRecord { key: Some(key), value, ..NewRecord::default() };
        let records: Vec<NewRecord> = entries.into_iter().map(record).collect();
        let writing = Box::pin(async {
            let mut slot = self.producer.lock().await;
            let producer = match &mut *slot {
                Some(producer) => producer,
                empty => {
                    let settings =
                        ProducerSettings { connection: self.endpoint.settings.clone(), ..Default::default() };
                    empty.insert(Producer::connect(&self.endpoint.bootstrap, settings).await?)
                }
            };
            producer.send(&self.topic, &records).await.map(drop)
        });
        let written: Result<Result<(), ClientError>, _> = tokio::time::timeout(WAIT_MAX, writing).await;
        let failed = || format!("cannot write to the topic {}", self.topic);
        written.context("the brokers did not acknowledge in time").with_context(failed)?.with_context(failed)
    }

    /// Writes records, and waits until the state includes them.
    pub(crate) async fn apply(&self, entries: Vec<Entry>) -> Result<()> {
        if entries.is_empty() {
            return Ok(());
        }
        self.write(entries).await?;
        self.read_to_end().await
    }
}

async fn begin<State: Replay>(endpoint: &Endpoint, topic: &str) -> Result<(Consumer, Load<State>)> {
    let settings = ConsumerSettings {
        connection: endpoint.settings.clone(),
        // Apache's worker writes these topics in transactions if exactly-once sources are enabled.
        isolation: Isolation::ReadCommitted,
        fetch_bytes_max: FETCH_BYTES_MAX,
        ..ConsumerSettings::default()
    };
    let failed = || format!("cannot read the topic {topic}");
    let consumer = Box::pin(Consumer::read_topic(&endpoint.bootstrap, settings, topic, Edge::Beginning)).await;
    let mut consumer = consumer.with_context(failed)?;
    let ends = consumer.end_offsets().await.with_context(failed)?;
    Ok((consumer, Load { state: State::default(), ends, progressed: Instant::now() }))
}

async fn begin_again<State: Replay>(endpoint: &Endpoint, topic: &str) -> (Consumer, Load<State>) {
    tracing::info!(topic, "compaction may have removed unread tombstones; reading the topic again");
    let mut backoff = Backoff::new();
    loop {
        match begin(endpoint, topic).await {
            Ok(begun) => return begun,
            Err(error) => tracing::warn!("{error:#}"),
        }
        backoff.wait().await;
    }
}

async fn follow<State: Replay>(
    endpoint: Endpoint,
    topic: String,
    mut consumer: Consumer,
    load: Load<State>,
    state: watch::Sender<State>,
    positions: watch::Sender<Offsets>,
    mut queries: mpsc::Receiver<EndQuery>,
) {
    let mut backoff = Backoff::new();
    let mut load = Some(load);
    loop {
        if let Some(complete) = load.take_if(|load| consumer.has_reached(&load.ends)) {
            state.send_replace(complete.state);
            positions.send_replace(consumer.positions().clone());
        }
        tokio::select! {
            records = consumer.next() => match (records, &mut load) {
                // Gaps are normal during a load, so only a pause shows that compaction may have overtaken it.
                (Ok(records), Some(load)) if load.progressed.elapsed() < PAUSE_MAX => {
                    records.into_iter().for_each(|record| replay(&mut load.state, record));
                    load.progressed = Instant::now();
                    // `read_to_end` waits for as long as there is progress.
                    positions.send_modify(|_| ());
                }
                (Ok(records), None) if !consumer.has_passed_gap() => {
                    state.send_modify(|state| records.into_iter().for_each(|record| replay(state, record)));
                    positions.send_replace(consumer.positions().clone());
                }
                (Ok(_), _) => {
                    let (rewound, begun) = Box::pin(begin_again(&endpoint, &topic)).await;
                    consumer = rewound;
                    load = Some(begun);
                }
                (Err(error), _) => {
                    tracing::warn!("{error}");
                    backoff.wait().await;
                }
            },
            Some(first) = queries.recv() => {
                // One lookup serves all callers that asked before it was sent.
                let waiting: Vec<EndQuery> = std::iter::from_fn(|| queries.try_recv().ok()).chain([first]).collect();
                let ends = consumer.end_offsets().await.map_err(|error| error.to_string());
                // A topic that has lost records may never reach its earlier end.
                if let Some(load) = &mut load && let Ok(ends) = &ends {
                    load.ends.clone_from(ends);
                }
                // A caller that has timed out is gone.
                waiting.into_iter().for_each(|reply| drop(reply.send(ends.clone())));
            }
        }
    }
}

fn replay(state: &mut impl Replay, record: Record) {
    let entry = Entry { key: record.key.unwrap_or_default(), value: record.value };
    if let Err(Malformed(why)) = state.replay(record.offset.0, &entry) {
        tracing::warn!(
            topic = &*record.topic,
            partition = record.partition,
            offset = record.offset.0,
            "skipped a record: {why}"
        );
    }
}
