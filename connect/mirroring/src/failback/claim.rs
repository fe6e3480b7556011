//! The record of the runs topic that names a mirror's producer id in a target partition.
//!
//! Runs are saved after their records, and thinned out later. A claim is saved before the first record, and stays.

use ottla_vocabulary::{ProducerId, TopicId, Uuid};

use crate::formats::{self, Fields, KeyValue};
use crate::kind::PartitionName;
use crate::runs::TopicIds;

/// Marks a [`Claim`] in its key and its value. No page has this slot or this version.
const CLAIM: u8 = u8::MAX - 1;

/// A statement that all batches of a producer id are copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The topics of the originals and of the copies.
    pub ids: TopicIds,
    /// The producer id.
    pub producer: ProducerId,
    /// Whether the mirror keeps offsets. Its batches then have no producer id, and `producer` changes with every start.
    pub is_import: bool,
    /// Whether the mirror leaves out the copies of an opposite one.
    pub fails_back: bool,
}

impl Claim {
    /// Encodes the claim for a partition, which is given by its name on the target.
    pub fn encode(&self, partition: &PartitionName) -> KeyValue {
        let key = [&formats::partition(partition)[..], &[CLAIM], &self.slot().0.to_be_bytes()].concat();
        let (ids, producer) = (self.ids, self.producer.0.to_be_bytes());
        (
            key,
            [
                &[CLAIM][..],
                &ids.source.0.0,
                &ids.target.0.0,
                &producer,
                &[self.is_import.into(), self.fails_back.into()],
            ]
            .concat(),
        )
    }

    /// Decodes the value of a record. Returns `None` if it is malformed or no claim.
    pub fn decode(value: &[u8]) -> Option<Claim> {
        let mut fields = Fields(value.strip_prefix(&[CLAIM])?);
        let ids = TopicIds { source: TopicId(Uuid(fields.array()?)), target: TopicId(Uuid(fields.array()?)) };
        let producer = ProducerId(i64::from_be_bytes(fields.array()?));
        let [is_import, fails_back] = fields.array::<2>()?.map(|flag| flag == 1);
        (0 <= producer.0).then_some(Claim { ids, producer, is_import, fails_back })
    }

    /// Returns the part of the key that sets a partition's claims apart. Imports share one, so that restarts add no keys.
    pub(crate) fn slot(&self) -> ProducerId {
        if self.is_import { ProducerId::NONE } else { self.producer }
    }
}
