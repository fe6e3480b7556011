//! The types that a stand-in and a leader share.

use std::sync::Arc;

use bytes::Bytes;
use ottla_records::BatchHeader;
use ottla_replicas::admission::{NotWritten, OpeningBatch};
use ottla_replicas::partition::{Acks, Written};
use ottla_replicas::produce::{OWN_WORK_MIN, Relayed};
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, PartitionIndex, Principal, TopicId};

/// The longest time that a batch is queued: the default of `delivery.timeout.ms`.
const TIMEOUT_MAX: Duration = Duration::from_secs(120);

/// About the memory of a queued batch besides its bytes. Its fields in a delivery take less.
const BATCH_OVERHEAD: usize = 512;

/// The result of producing a batch.
pub type Outcome = Result<Written, NotWritten>;

/// The fields that all batches of a client's request share.
#[derive(Clone, Debug)]
pub struct RequestFields {
    /// Identifies the client's connection. Two connections with one number only wait for each other.
    pub connection: u32,
    /// The client's user, whose share of memory a new producer takes. A stand-in of release 1.0 does not name it.
    pub principal: Option<Principal>,
    /// Set if a batch is transactional.
    pub transactional_id: Option<Arc<str>>,
    /// The version of the request.
    pub version: i16,
    /// When a batch is acknowledged.
    pub acks: Acks,
    /// When it times out. It is not appended later than that, because its client may have sent it another way by then.
    pub deadline: Instant,
    /// False if the client is not routed, and its leader only queues the request so that the next one can overlap.
    pub is_routed: bool,
}

/// The batches of a client's request that have one leader.
#[derive(Clone, Debug)]
pub(crate) struct Produce {
    pub(crate) fields: RequestFields,
    pub(crate) batches: Vec<Batch>,
    /// Its producer is blocked, so it skips the window as far as the allowance covers it.
    pub(crate) is_urgent: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Batch {
    pub(crate) topic: TopicId,
    pub(crate) index: PartitionIndex,
    /// The leader epoch at its arrival. The leader refuses the batch if another broker has led since.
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

/// The result of the produce with a number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Receipt {
    pub(crate) number: i64,
    pub(crate) outcomes: Vec<Outcome>,
    /// The time that it has kept the leader busy, for the client's request quota.
    pub(crate) busy: Duration,
}

/// Why a leader does not take a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// It could not download a batch.
    NeedsBytes,
    /// It knows a later stream, or has missed a produce of this one.
    Ended,
}

impl RequestFields {
    /// Returns the deadline of a request that arrives now. Clients may send a timeout of zero, or one of days.
    pub fn deadline(now: Instant, timeout: Duration) -> Instant {
        now + timeout.clamp(OWN_WORK_MIN, TIMEOUT_MAX)
    }

    /// Returns an upper bound for what a batch of this length takes in memory and in a delivery.
    pub(crate) fn size_of(&self, batch_bytes: usize) -> usize {
        let principal_bytes = self.principal.as_ref().map_or(0, |one| one.kind().len() + one.name().len());
        BATCH_OVERHEAD + principal_bytes + self.transactional_id.as_ref().map_or(0, |id| id.len()) + batch_bytes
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
        let (acks, deadline) = (Acks::All, Instant::default());
        let fields = RequestFields {
            connection,
            principal: Some(Principal::new("User", "CN=a:b")),
            transactional_id: None,
            version: 9,
            acks,
            deadline,
            is_routed: true,
        };
        let relayed = Relayed { pointer: None, follows_refusal: false };
        let (topic, index, epoch) = (TopicId::default(), PartitionIndex(0), LeaderEpoch(0));
        Produce { fields, batches: vec![Batch { topic, index, epoch, bytes: text.into(), relayed }], is_urgent: false }
    }

    pub(crate) fn text(produce: &Produce) -> &str {
        str::from_utf8(&produce.batches[0].bytes).unwrap()
    }
}
