//! Receives the records of partitions that the caller names. For readers that share partitions, see [`crate::group`].
//!
//! Each consumer has a task that fetches ahead. So the caller may stop waiting for [`Consumer::next`] at any time, as in
//! `tokio::select!`, and no record is lost. The task ends when the consumer is dropped.
//!
//! Memory is bounded: it holds the answer to one fetch for each broker, and the records of two batches.

mod batches;
mod fetch;
pub(crate) mod offsets;
mod reader;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_vocabulary::{Offset, Timestamp};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::admin::Settings;
use crate::admin::members::PartitionName;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::record::Record;
use reader::{Progress, Reader};

/// How a [`Consumer`] works.
#[derive(Clone, Debug)]
pub struct ConsumerSettings {
    /// How its connections speak.
    pub connection: Settings,
    /// Which records are read.
    pub isolation: Isolation,
    /// Where to continue when the position is not in the log any more, or the group has no committed offset. None makes it an
    /// error.
    pub reset: Option<Edge>,
    /// The size of a broker's answer to one fetch. Only a single larger batch may exceed it.
    pub fetch_bytes_max: usize,
    /// The most that one batch may decompress to. A larger one is an error and holds up its partition, until a consumer with a
    /// higher bound reads it.
    pub batch_bytes_max: usize,
    /// How long a partition may be unreadable before [`Consumer::next`] returns an error. Longer than a change of leaders takes.
    pub trouble_max: Duration,
}

impl Default for ConsumerSettings {
    fn default() -> ConsumerSettings {
        ConsumerSettings {
            connection: Settings { client_id: "ottla-consumer".to_owned(), ..Settings::default() },
            isolation: Isolation::ReadUncommitted,
            // Reads some records twice where the alternative leaves some out.
            reset: Some(Edge::Beginning),
            fetch_bytes_max: 8 * 1024 * 1024,
            // A batch has at most 1 MiB by default, but a few bytes of it can claim gigabytes.
            batch_bytes_max: 100 * 1024 * 1024,
            trouble_max: Duration::from_secs(30),
        }
    }
}

/// Which records of transactions are read. Records outside of transactions always are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// All, those of open and aborted transactions too.
    ReadUncommitted = 0,
    /// Those of committed transactions. Reading waits at the first transaction that is still open.
    ReadCommitted = 1,
}

/// One of the ends of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edge {
    /// The first record that can still be read.
    Beginning,
    /// Behind the last record.
    End,
}

/// Where to begin with a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// At one of its ends.
    Edge(Edge),
    /// At this offset.
    At(Offset),
}

/// An offset that the leader of a partition is asked for.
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
    leaders: Leaders,
    settings: ConsumerSettings,
    positions: Offsets,
    progress: mpsc::Receiver<Result<Progress, ClientError>>,
    /// The reader's task, which ends when this is dropped.
    _reader: JoinSet<()>,
}

impl Consumer {
    /// Reads all partitions that a topic has now, from one of their ends.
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

    /// Reads these partitions. Their ends are found before this returns, so a record that is written later is behind them.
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

    /// Begins to read without waiting for anything.
    pub(crate) fn start(
        bootstrap: &[String],
        settings: &ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
    ) -> Consumer {
        // One batch waits here while the caller handles another.
        let (sender, progress) = mpsc::channel(1);
        let known = starts.iter().filter_map(|(name, start)| match start {
            Start::At(offset) => Some((name.clone(), *offset)),
            Start::Edge(_) => None,
        });
        let positions = known.collect();
        let mut reader = JoinSet::new();
        reader.spawn(Reader::new(bootstrap, settings.clone(), starts, sender).run());
        let leaders = Leaders::new(bootstrap, settings.connection.clone());
        Consumer { leaders, settings: settings.clone(), positions, progress, _reader: reader }
    }

    /// Waits for the next records. They are of one partition and in order. There may be none: then a position has moved
    /// over records that are not for applications, such as the end of a transaction.
    ///
    /// Nothing is lost when the caller stops waiting.
    ///
    /// # Errors
    /// [`ClientError::Partition`] with a partition that cannot be read. Reading goes on: the next call waits for what comes
    /// after that, from the other partitions and, once it can be read again, from this one.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        let progress = self.progress.recv().await.expect("the reader runs for as long as the consumer lives")?;
        self.positions.insert(progress.partition, progress.next);
        Ok(progress.records)
    }

    /// The offset from which [`Consumer::next`] goes on in each partition.
    pub fn positions(&self) -> &Offsets {
        &self.positions
    }

    /// Where the partitions end now.
    ///
    /// # Errors
    /// [`ClientError::Partition`] with a partition whose leader does not answer.
    pub async fn end_offsets(&mut self) -> Result<Offsets, ClientError> {
        let edges = self.positions.keys().map(|name| (name.clone(), OffsetQuery::Edge(Edge::End))).collect();
        offsets::find(&mut self.leaders, edges, &self.settings).await
    }

    /// Whether everything before these offsets was received.
    pub fn has_reached(&self, ends: &Offsets) -> bool {
        ends.iter().all(|(name, end)| self.positions.get(name).is_some_and(|position| end <= position))
    }
}

/// The partition numbers of each topic, as requests list them.
pub(crate) fn numbers_by_topic(partitions: &BTreeSet<PartitionName>) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    topics
}

/// The partitions of each topic with their values, as requests list them.
pub(crate) fn by_topic<T: Clone>(partitions: &BTreeMap<PartitionName, T>) -> BTreeMap<&str, Vec<(i32, T)>> {
    let mut topics: BTreeMap<&str, Vec<(i32, T)>> = BTreeMap::new();
    for ((topic, partition), value) in partitions {
        topics.entry(topic).or_default().push((*partition, value.clone()));
    }
    topics
}
