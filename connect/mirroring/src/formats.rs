//! The records of MirrorMaker's offset syncs, checkpoints and heartbeats, byte for byte as Java writes them.
//!
//! Integers are big-endian, and a string has a 16-bit length. Decoding returns `None` for anything malformed.

use ottla_vocabulary::{Offset, Timestamp};

use crate::kind::PartitionName;

/// The key and the value of a record.
pub type KeyValue = (Vec<u8>, Vec<u8>);

/// The version that precedes the values of checkpoints and heartbeats.
const VERSION: [u8; 2] = [0, 0];

/// The offsets of one record on both clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetSync {
    /// The partition, by its name on the source.
    pub partition: PartitionName,
    /// The record's offset on the source.
    pub source: Offset,
    /// The record's offset on the target.
    pub target: Offset,
}

/// A group's committed offset and its translation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The group.
    pub group: String,
    /// The partition, by its name on the target.
    pub partition: PartitionName,
    /// The offset that is committed on the source.
    pub source: Offset,
    /// The offset at which the group continues on the target.
    pub target: Offset,
    /// The metadata that was committed with the offset.
    pub metadata: String,
}

impl OffsetSync {
    /// Encodes the record.
    pub fn encode(&self) -> KeyValue {
        (partition(&self.partition), [self.source.0.to_be_bytes(), self.target.0.to_be_bytes()].concat())
    }

    /// Decodes a record.
    pub fn decode(key: &[u8], value: &[u8]) -> Option<OffsetSync> {
        let mut value = Fields(value);
        Some(OffsetSync { partition: Fields(key).partition()?, source: value.offset()?, target: value.offset()? })
    }
}

impl Checkpoint {
    /// Encodes the record.
    pub fn encode(&self) -> KeyValue {
        let (source, target) = (self.source.0.to_be_bytes(), self.target.0.to_be_bytes());
        let value = [&VERSION[..], &source, &target, &string(&self.metadata)].concat();
        ([string(&self.group), partition(&self.partition)].concat(), value)
    }

    /// Decodes a record.
    pub fn decode(key: &[u8], value: &[u8]) -> Option<Checkpoint> {
        let (mut key, mut value) = (Fields(key), Fields(value.strip_prefix(&VERSION)?));
        let (group, partition) = (key.string()?, key.partition()?);
        Some(Checkpoint {
            group,
            partition,
            source: value.offset()?,
            target: value.offset()?,
            metadata: value.string()?,
        })
    }
}

/// Encodes a heartbeat between two clusters.
pub fn heartbeat(source_alias: &str, target_alias: &str, time: Timestamp) -> KeyValue {
    ([string(source_alias), string(target_alias)].concat(), [&VERSION[..], &time.0.to_be_bytes()].concat())
}

/// Encodes a topic's name and a partition's number.
pub(crate) fn partition((topic, number): &PartitionName) -> Vec<u8> {
    [&string(topic)[..], &number.to_be_bytes()].concat()
}

/// Encodes a string. Kafka's protocol limits names and metadata to the same length.
pub(crate) fn string(text: &str) -> Vec<u8> {
    let text = &text[..text.floor_char_boundary(i16::MAX as usize)];
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

/// The bytes that remain to be decoded.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

impl Fields<'_> {
    pub(crate) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    pub(crate) fn partition(&mut self) -> Option<PartitionName> {
        Some((self.string()?, i32::from_be_bytes(self.array()?)))
    }

    pub(crate) fn offset(&mut self) -> Option<Offset> {
        Some(Offset(i64::from_be_bytes(self.array()?)))
    }

    pub(crate) fn string(&mut self) -> Option<String> {
        let length = usize::try_from(i16::from_be_bytes(self.array()?)).ok()?;
        let (text, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        String::from_utf8(text.to_vec()).ok()
    }
}
