//! The terms that a stand-in and a leader share.

use std::sync::Arc;

use bytes::Bytes;
use ottla_records::BatchHeader;
use ottla_replicas::openings::OpeningBatch;
use ottla_replicas::partition::{Acks, NotWritten, Written};
use ottla_replicas::produce::Relayed;
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, PartitionIndex, TopicId};

/// The result of producing a batch.
pub type Outcome = Result<Written, NotWritten>;

/// The fields that all batches of a client's request share.
#[derive(Clone, Debug)]
pub struct Terms {
    /// Identifies the client's connection. Two connections with one number only wait for each other.
    pub connection: u32,
    /// Set if a batch is transactional.
    pub transactional_id: Option<Arc<str>>,
    /// The version of the request.
    pub version: i16,
    /// When a batch is acknowledged.
    pub acks: Acks,
    /// When the request reached this broker.
    pub arrived: Instant,
    /// How long it may wait from then on.
    pub timeout: Duration,
}

/// The batches of a client's request that have one leader.
#[derive(Clone, Debug)]
pub(crate) struct Produce {
    pub(crate) terms: Terms,
    pub(crate) batches: Vec<Batch>,
}

#[derive(Clone, Debug)]
pub(crate) struct Batch {
    pub(crate) topic: TopicId,
    pub(crate) index: PartitionIndex,
    /// The leader epoch at its arrival. After another leader, it could follow later batches of its producer.
    pub(crate) epoch: LeaderEpoch,
    /// Empty until the leader has downloaded it.
    pub(crate) bytes: Bytes,
    pub(crate) relayed: Relayed,
}

/// Names a stream to one leader. A stand-in's later streams have higher ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StreamId {
    pub(crate) stand_in: NodeId,
    pub(crate) broker_epoch: BrokerEpoch,
    /// Counts from 1.
    pub(crate) serial: i64,
}

/// The outcomes of the produce with a number.
pub(crate) type Receipt = (i64, Vec<Outcome>);

/// Why a leader does not take a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// It could not download a batch.
    NeedsBytes,
    /// It knows a later stream, or has missed a produce of this one.
    Ended,
}

impl Terms {
    /// Returns the rest of the timeout.
    pub(crate) fn remaining(&self, now: Instant) -> Duration {
        self.timeout.saturating_sub(now.since(self.arrived))
    }
}

impl Batch {
    /// Returns `None` unless it is its producer's first for the partition.
    pub(crate) fn opening(&self) -> Option<OpeningBatch> {
        OpeningBatch::of(&BatchHeader::parse(&self.bytes).ok()?, "", self.topic.0, self.index)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a produce of one batch.
    pub(crate) fn produce(connection: u32, text: &'static str) -> Produce {
        let (arrived, timeout) = Default::default();
        let terms = Terms { connection, transactional_id: None, version: 9, acks: Acks::All, arrived, timeout };
        let relayed = Relayed { pointer: None, follows_refusal: false };
        let (topic, index, epoch) = (TopicId::default(), PartitionIndex(0), LeaderEpoch(0));
        Produce { terms, batches: vec![Batch { topic, index, epoch, bytes: text.into(), relayed }] }
    }

    pub(crate) fn text(produce: &Produce) -> &str {
        str::from_utf8(&produce.batches[0].bytes).unwrap()
    }
}
