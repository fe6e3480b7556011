//! Consumes explicitly assigned partitions. For consumers that share partitions, see [`crate::group`].
//!
//! Each consumer has a task that fetches ahead, so [`Consumer::next`] is cancel-safe: it can be used in
//! `tokio::select!` without losing records. The task ends when the consumer is dropped.
//!
//! Memory is bounded by one fetch response per broker, plus the records of two batches. A [`MemoryPool`] bounds it for
//! many consumers together.

pub(crate) mod batches;
mod edges;
pub(crate) mod fetch;
pub(crate) mod legacy;
pub(crate) mod memory;
pub(crate) mod offsets;
mod reader;
mod round;
pub(crate) mod tail;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_vocabulary::{Offset, Timestamp, TopicId};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::admin::Settings;
use crate::admin::members::PartitionName;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::record::Record;
use crate::task;
use edges::FoundEdges;
use memory::Memory;
pub use memory::MemoryPool;
use reader::{Progress, Reader};

/// The settings of a [`Consumer`].
#[derive(Clone, Debug)]
pub struct ConsumerSettings {
    /// The connection settings.
    pub connection: Settings,
    /// The isolation level.
    pub isolation: Isolation,
    /// Where to continue if the position is out of range or the group has no committed offset. `None` makes that an
    /// error.
    pub reset: Option<Edge>,
    /// The consumer's rack. Brokers with a replica selector then name the nearest replica to read from (KIP-392).
    pub rack: Option<String>,
    /// The bytes for which a broker waits before it answers a fetch.
    pub fetch_bytes_min: usize,
    /// How long it waits for them. A partition that moves to another leader waits up to this long for the fetch in flight there.
    pub fetch_wait_max: Duration,
    /// The maximum size of a fetch response. Only a single larger batch may exceed it.
    pub fetch_bytes_max: usize,
    /// The maximum decompressed size of a batch. A larger batch is an error and blocks its partition until a consumer
    /// with a higher limit reads it.
    pub batch_bytes_max: usize,
    /// How long a partition may be unreadable before [`Consumer::next`] returns an error. It should exceed the duration
    /// of a leader change.
    pub retry_timeout: Duration,
}

impl Default for ConsumerSettings {
    fn default() -> ConsumerSettings {
        ConsumerSettings {
            connection: Settings { client_id: "ottla-consumer".to_owned(), ..Settings::default() },
            isolation: Isolation::ReadUncommitted,
            // Prefers reading records twice to skipping them.
            reset: Some(Edge::Beginning),
            rack: None,
            fetch_bytes_min: 1,
            fetch_wait_max: Duration::from_millis(500),
            fetch_bytes_max: 8 * 1024 * 1024,
            // By default a batch is at most 1 MiB, but a few compressed bytes can expand to gigabytes.
            batch_bytes_max: 100 * 1024 * 1024,
            retry_timeout: Duration::from_secs(30),
        }
    }
}

/// Which transactional records are read. Non-transactional records are always read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// All records, including those of open and aborted transactions.
    ReadUncommitted = 0,
    /// Only records of committed transactions. Reading waits at the first open transaction.
    ReadCommitted = 1,
}

/// One of the ends of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edge {
    /// The first record that can still be read.
    Beginning,
    /// After the last record.
    End,
}

/// Where to start reading a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// At one of its ends.
    Edge(Edge),
    /// At this offset.
    At(Offset),
}

impl Start {
    /// Returns where a group continues in a partition with this committed offset. Without one and without a reset policy,
    /// the start is out of range, so that reading reports an error.
    pub fn resuming(committed: Option<Offset>, reset: Option<Edge>) -> Start {
        committed.map(Start::At).or(reset.map(Start::Edge)).unwrap_or(Start::At(Offset(-1)))
    }
}

/// An offset to look up at a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetQuery {
    /// One of the ends.
    Edge(Edge),
    /// The first record whose timestamp is this or later.
    Time(Timestamp),
}

/// Offsets of partitions.
pub type Offsets = BTreeMap<PartitionName, Offset>;

/// Receives records.
#[derive(Debug)]
pub struct Consumer {
    bootstrap: Vec<String>,
    leaders: Leaders,
    settings: ConsumerSettings,
    starts: BTreeMap<PartitionName, Start>,
    positions: Offsets,
    /// The topic to which each position belongs.
    topic_ids: BTreeMap<PartitionName, TopicId>,
    /// The partition that was read last.
    latest: PartitionName,
    has_gap: bool,
    edges: FoundEdges,
    memory: Memory,
    progress: mpsc::Receiver<Result<Progress, ClientError>>,
    /// The reader's task, which ends when this is dropped.
    _reader: JoinSet<()>,
}

impl Consumer {
    /// Reads all current partitions of a topic from their beginning or end.
    ///
    /// # Errors
    /// When no broker answers, or with `UnknownTopicOrPartition` when there is no such topic.
    pub async fn read_topic(
        bootstrap: &[String],
        settings: ConsumerSettings,
        topic: &str,
        edge: Edge,
    ) -> Result<Consumer, ClientError> {
        let mut leaders = Leaders::new(bootstrap, settings.connection.clone());
        let partitions = leaders.partitions(topic, 0, Missing::StaysMissing).await?.keys();
        let starts = partitions.map(|partition| ((topic.to_owned(), *partition), Start::Edge(edge))).collect();
        Consumer::read(bootstrap, settings, starts).await
    }

    /// Reads these partitions. Start offsets are resolved before this returns, so no record written later is missed.
    ///
    /// # Errors
    /// When no broker answers, or with `UnknownTopicOrPartition` when there is no such partition.
    pub async fn read(
        bootstrap: &[String],
        settings: ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
    ) -> Result<Consumer, ClientError> {
        let mut leaders = Leaders::new(bootstrap, settings.connection.clone());
        let mut edges = BTreeMap::new();
        let mut positions = Offsets::new();
        for (name, start) in starts {
            match start {
                Start::Edge(edge) => {
                    edges.insert(name, OffsetQuery::Edge(edge));
                }
                Start::At(offset) => {
                    leaders.partitions(&name.0, name.1, Missing::StaysMissing).await?;
                    positions.insert(name, offset);
                }
            }
        }
        positions.extend(offsets::find(&mut leaders, edges, &settings).await?);
        let starts = positions.into_iter().map(|(name, offset)| (name, Start::At(offset))).collect();
        Ok(Consumer::start(bootstrap, &settings, starts))
    }

    /// Reads these partitions, and resolves their start offsets in the background. Errors are reported by [`Consumer::next`].
    pub fn start(
        bootstrap: &[String],
        settings: &ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
    ) -> Consumer {
        Consumer::start_with(bootstrap, settings, starts, Memory::default(), BTreeMap::new())
    }

    /// Like [`Consumer::start`], within a pool of memory.
    pub fn start_in_pool(
        bootstrap: &[String],
        settings: &ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
        pool: Arc<dyn MemoryPool>,
    ) -> Consumer {
        Consumer::start_with(bootstrap, settings, starts, Memory(Some(pool)), BTreeMap::new())
    }

    pub(crate) fn start_with(
        bootstrap: &[String],
        settings: &ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
        memory: Memory,
        topic_ids: BTreeMap<PartitionName, TopicId>,
    ) -> Consumer {
        // One batch waits here while the caller handles another.
        let (sender, progress) = mpsc::channel(1);
        let known = starts.iter().filter_map(|(name, start)| match start {
            Start::At(offset) => Some((name.clone(), *offset)),
            Start::Edge(_) => None,
        });
        let positions = known.collect();
        let (mut reader, edges) = (JoinSet::new(), FoundEdges::default());
        reader.spawn(
            Reader::new(bootstrap, settings.clone(), starts.clone(), sender, memory.clone(), edges.clone())
                .of_topics(&topic_ids)
                .run(),
        );
        let leaders = Leaders::new(bootstrap, settings.connection.clone());
        let (bootstrap, settings) = (bootstrap.to_vec(), settings.clone());
        Consumer {
            bootstrap,
            leaders,
            settings,
            starts,
            positions,
            topic_ids,
            latest: PartitionName::default(),
            has_gap: false,
            edges,
            memory,
            progress,
            _reader: reader,
        }
    }

    /// Waits for the next records, which belong to one partition and are in order. The result is empty if the position
    /// only moved past records that applications do not see, such as a transaction marker.
    ///
    /// This method is cancel-safe.
    ///
    /// # Errors
    /// [`ClientError::Partition`] if a partition cannot be read. The consumer remains usable: later calls return
    /// records of the other partitions, and of this one once it recovers.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        let progress = self.progress.recv().await.ok_or_else(|| task::cancelled("read records"))??;
        self.has_gap = progress.has_gap;
        if let Some(id) = progress.topic_id
            && self.topic_ids.get(&progress.partition) != Some(&id)
        {
            self.topic_ids.insert(progress.partition.clone(), id);
        }
        self.latest.clone_from(&progress.partition);
        self.positions.insert(progress.partition, progress.next);
        Ok(progress.records)
    }

    /// Returns whether compaction has removed records just before or within the batch that [`Consumer::next`] last read.
    /// Transaction markers and aborted records that are still in the log are not gaps.
    ///
    /// A gap may have held a tombstone. A caller that keeps the last value of each key, and has been at the end of the
    /// topic, must then read it again from the beginning.
    pub fn has_passed_gap(&self) -> bool {
        self.has_gap
    }

    /// Returns the offset from which [`Consumer::next`] continues in each partition.
    pub fn positions(&self) -> &Offsets {
        &self.positions
    }

    /// Returns the partitions that are read, each with the place from which [`Consumer::next`] continues.
    pub fn assignment(&self) -> BTreeMap<PartitionName, Start> {
        let place = |name, start: &Start| self.positions.get(name).map_or(*start, |offset| Start::At(*offset));
        self.starts.iter().map(|(name, start)| (name.clone(), place(name, start))).collect()
    }

    /// Continues at these offsets. Partitions that are not read are ignored. A seek discards what was fetched ahead, and
    /// reconnects.
    pub fn seek(&mut self, offsets: &Offsets) {
        self.topic_ids.retain(|name, _| !offsets.contains_key(name));
        self.refetch(offsets);
    }

    /// Like [`Consumer::seek`], to offsets that this consumer has read. They do not apply to a topic that was recreated since.
    pub fn refetch(&mut self, offsets: &Offsets) {
        let mut starts = self.assignment();
        for (name, start) in &mut starts {
            *start = offsets.get(name).map_or(*start, |offset| Start::At(*offset));
            if let Start::Edge(_) = start
                && let Some((offset, topic_id)) = self.edges.get(name)
            {
                *start = Start::At(offset);
                self.topic_ids.extend(topic_id.map(|id| (name.clone(), id)));
            }
        }
        let topic_ids = std::mem::take(&mut self.topic_ids);
        *self = Consumer::start_with(&self.bootstrap, &self.settings, starts, self.memory.clone(), topic_ids);
    }

    /// Returns the current end offsets of the partitions.
    ///
    /// # Errors
    /// [`ClientError::Partition`] if the leader of a partition does not respond.
    pub async fn end_offsets(&mut self) -> Result<Offsets, ClientError> {
        let edges = self.positions.keys().map(|name| (name.clone(), OffsetQuery::Edge(Edge::End))).collect();
        offsets::find(&mut self.leaders, edges, &self.settings).await
    }

    /// Returns whether all records before these offsets have been received.
    pub fn has_reached(&self, ends: &Offsets) -> bool {
        self.behind(ends).next().is_none()
    }

    /// Like [`Consumer::has_reached`], but ignores the partitions that this consumer does not read. Returns `None` if it
    /// reads none.
    pub(crate) fn has_reached_own(&self, ends: &Offsets) -> Option<bool> {
        (!self.starts.is_empty()).then(|| !self.behind(ends).any(|name| self.starts.contains_key(name)))
    }

    /// Returns the partitions that have not reached these offsets. Callers ask after each batch, and partitions arrive in
    /// order, so the search begins at the latest one.
    fn behind<'a>(&'a self, ends: &'a Offsets) -> impl Iterator<Item = &'a PartitionName> {
        let ends = ends.range(self.latest.clone()..).chain(ends.range(..self.latest.clone()));
        ends.filter(|(name, end)| self.positions.get(*name) < Some(*end)).map(|(name, _)| name)
    }
}

/// Groups partition numbers by topic, as requests list them.
pub(crate) fn numbers_by_topic(partitions: &BTreeSet<PartitionName>) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    topics
}

/// Groups partitions and their values by topic, as requests list them.
pub(crate) fn by_topic<T: Clone>(partitions: &BTreeMap<PartitionName, T>) -> BTreeMap<&str, Vec<(i32, T)>> {
    let mut topics: BTreeMap<&str, Vec<(i32, T)>> = BTreeMap::new();
    for ((topic, partition), value) in partitions {
        topics.entry(topic).or_default().push((*partition, value.clone()));
    }
    topics
}
