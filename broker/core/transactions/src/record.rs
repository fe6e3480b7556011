//! The records of `__transaction_state`, in Kafka's format.

use std::collections::BTreeSet;

use ottla_vocabulary::{PartitionIndex, Principal, ProducerId, Timestamp, TopicName, TopicNameError, TopicPartition};
use ottla_wire::transaction_log_value::PartitionsSchema;
use ottla_wire::{TransactionLogKey, TransactionLogValue, TransactionRecordKey, TransactionRecordValue, WireError};

use crate::transaction::{Producer, State, Transaction, TransactionVersion, TransactionalId, by_topic};

/// The only type of key.
const KEY_TYPE: i16 = 0;
/// The version of values that has the tagged fields of KIP-890.
const FLEXIBLE: i16 = 1;
/// A longer principal is not written, so that a client's name cannot make its records exceed `max.message.bytes`.
const OWNER_BYTES_MAX: usize = 1024;

/// The new state of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The key.
    pub id: TransactionalId,
    /// The value; a tombstone has none.
    pub transaction: Option<Transaction>,
    /// The principal that the id's memory is charged to. Records of Kafka and of earlier releases have none.
    pub owner: Option<Principal>,
}

/// Why a record cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The bytes do not match the schema.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// A topic's name is invalid.
    #[error("a transaction has an invalid topic: {0}")]
    Topic(#[from] TopicNameError),
    /// The state is not one that a coordinator writes.
    #[error("a transaction has the unknown state {0}")]
    State(i8),
}

/// Returns the value of the header [`Record::OWNER_HEADER`] for a principal, unless it is too long.
pub fn write_owner(owner: &Principal) -> Option<Vec<u8>> {
    Some(owner.to_string().into_bytes()).filter(|bytes| bytes.len() <= OWNER_BYTES_MAX)
}

/// Parses the value of the header [`Record::OWNER_HEADER`].
pub fn read_owner(header: &[u8]) -> Option<Principal> {
    let (kind, name) = std::str::from_utf8(header).ok()?.split_once(':')?;
    Some(Principal::new(kind, name))
}

impl Record {
    /// The key of the record header that holds the owner. Kafka's value has no field for it, and Kafka ignores headers.
    pub const OWNER_HEADER: &[u8] = b"owner";

    /// Returns the key and the value, in the format for the cluster's `transaction.version`.
    ///
    /// # Errors
    /// If the id is too long to encode, which cannot happen for an id from a request.
    pub fn to_bytes(&self, cluster: TransactionVersion) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
        let key = TransactionRecordKey::from(TransactionLogKey { transactional_id: self.id.as_str().into() });
        let value = self.transaction.as_ref().map(|transaction| write_value(transaction, cluster));
        Ok((key.to_bytes()?, value.transpose()?))
    }

    /// Parses a record. Like Kafka, skips types and versions from a newer release by returning `None`.
    ///
    /// # Errors
    /// If the record is corrupt.
    pub fn from_bytes(key: &[u8], value: Option<&[u8]>) -> Result<Option<Record>, RecordError> {
        let version = value.and_then(<[u8]>::first_chunk).map(|version| i16::from_be_bytes(*version));
        let id = match TransactionRecordKey::from_bytes(key) {
            Ok(_) if version.is_some_and(|version| FLEXIBLE < version) => return Ok(None),
            Ok(TransactionRecordKey::TransactionLog(key)) => TransactionalId::new(&key.transactional_id),
            Err(WireError::UnknownKey { .. }) => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        Ok(Some(Record { id, transaction: value.map(read_value).transpose()?, owner: None }))
    }
}

fn write_value(transaction: &Transaction, cluster: TransactionVersion) -> Result<Vec<u8>, WireError> {
    let topics = by_topic(&transaction.partitions).into_iter();
    let topics =
        topics.map(|(topic, ids)| PartitionsSchema { topic: topic.as_str().into(), partition_ids: ids.into() });
    let status = State::ALL.iter().position(|state| *state == transaction.state).expect("all states are listed");
    let mut value = TransactionLogValue {
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: status as i8,
        transaction_partitions: (transaction.state != State::Empty).then(|| topics.collect()),
        transaction_last_update_timestamp_ms: transaction.updated.0,
        transaction_start_timestamp_ms: transaction.started.0,
        ..TransactionLogValue::default()
    };
    // A client may still speak KIP-890 after a downgrade of the feature, and its transaction needs the tagged fields.
    if cluster.max(transaction.version) == TransactionVersion::ORIGINAL {
        return TransactionRecordValue::from(value).to_bytes(0);
    }
    value.previous_producer_id = transaction.previous_id.0;
    value.next_producer_id = transaction.next_id.unwrap_or(ProducerId::NONE).0;
    value.client_transaction_version = transaction.version.0;
    TransactionRecordValue::from(value).to_bytes(FLEXIBLE)
}

fn read_value(bytes: &[u8]) -> Result<Transaction, RecordError> {
    let TransactionRecordValue::TransactionLog(value) = TransactionRecordValue::from_bytes(KEY_TYPE, bytes)?;
    let status = value.transaction_status;
    let state = usize::try_from(status).ok().and_then(|status| State::ALL.get(status));
    let mut partitions = BTreeSet::new();
    for topic in value.transaction_partitions.iter().flatten() {
        let name = TopicName::new(&topic.topic)?;
        partitions.extend(topic.partition_ids.iter().map(|id| TopicPartition::new(name.clone(), PartitionIndex(id))));
    }
    Ok(Transaction {
        producer: Producer::new(value.producer_id, value.producer_epoch),
        previous_id: ProducerId(value.previous_producer_id),
        next_id: Some(ProducerId(value.next_producer_id)).filter(|id| *id != ProducerId::NONE),
        last_epoch: None,
        timeout_ms: value.transaction_timeout_ms,
        state: *state.ok_or(RecordError::State(status))?,
        partitions,
        started: Timestamp(value.transaction_start_timestamp_ms),
        updated: Timestamp(value.transaction_last_update_timestamp_ms),
        version: TransactionVersion(value.client_transaction_version),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &[u8] = &[0, 0, 0, 1, b'a'];

    #[test]
    fn records_of_a_later_kafka_are_skipped_and_damaged_ones_are_refused() {
        assert_eq!(Record::from_bytes(&[0, 9, 1], None), Ok(None));
        assert_eq!(Record::from_bytes(KEY, Some(&[0, 2, 1])), Ok(None));
        assert!(matches!(Record::from_bytes(KEY, Some(&[0, 1, 1])), Err(RecordError::Wire(_))));
        let dead = TransactionLogValue { transaction_status: 6, ..TransactionLogValue::default() };
        let dead = TransactionRecordValue::from(dead).to_bytes(0).unwrap();
        assert_eq!(Record::from_bytes(KEY, Some(&dead)), Err(RecordError::State(6)));
    }
}
