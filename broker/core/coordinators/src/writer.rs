//! The operations available to a shard during one step of its coordinator: appending records and replying.

use std::sync::Arc;

use futures_channel::oneshot;
use ottla_commit_log::NewBatch;
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions, Header, batches, import};
use ottla_replicas::partition::{Marker, Verification};
use ottla_transactions::Producer;
use ottla_vocabulary::{Now, Offset, Sequence};
use ottla_wire::{ErrorCode, WireError};

use crate::hosted::{Coordinator, Hosted};

/// The channel to a request that waits for its reply.
pub(crate) type To<T> = oneshot::Sender<Answered<T>>;

/// A record to append.
pub(crate) struct NewRecord {
    pub(crate) key: Vec<u8>,
    /// `None` for a tombstone.
    pub(crate) value: Option<Vec<u8>>,
    /// The key and the value of its only header.
    pub(crate) header: Option<(&'static [u8], Vec<u8>)>,
}

/// A record to append, or why it cannot be encoded.
pub(crate) type Encoded = Result<NewRecord, WireError>;

/// A reply, and the offset up to which the log must be committed before it is sent.
#[derive(Debug)]
pub(crate) struct Answered<T> {
    pub(crate) reply: T,
    pub(crate) until: Offset,
}

/// A shard's access to its partition.
pub(crate) struct Writer<'c, S: Hosted> {
    pub(crate) coordinator: &'c Arc<Coordinator<S>>,
    /// The time of the step.
    pub(crate) now: Now,
}

impl<'c, S: Hosted> Writer<'c, S> {
    pub(crate) fn new(coordinator: &'c Arc<Coordinator<S>>) -> Writer<'c, S> {
        Writer { coordinator, now: coordinator.disks.runtime().now() }
    }

    /// Returns the offset of the next record.
    pub(crate) fn end(&self) -> Offset {
        self.coordinator.partition.log_end()
    }

    /// Replies as soon as everything that was appended so far is committed.
    pub(crate) fn reply<T>(&self, to: To<T>, reply: T) {
        let _nobody_waits = to.send(Answered { reply, until: self.end() });
    }

    /// Returns the size of the largest batch that the topic allows now.
    pub(crate) fn batch_bytes_max(&self) -> usize {
        self.coordinator.partition.batch_bytes_max()
    }

    /// Appends records as one batch of at most `bytes_max`, and returns the offset of the first.
    pub(crate) fn append(&self, records: impl Iterator<Item = Encoded>, bytes_max: usize) -> Result<Offset, ErrorCode> {
        self.append_batch(BatchOptions::default(), records, bytes_max, Verification::Unchecked)
    }

    /// Appends records as one batch of a producer's transaction.
    pub(crate) fn append_in_transaction(
        &self,
        records: impl Iterator<Item = Encoded>,
        producer: Producer,
        verification: Verification,
    ) -> Result<Offset, ErrorCode> {
        let options = BatchOptions {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            base_sequence: Sequence(0),
            is_transactional: true,
            ..BatchOptions::default()
        };
        self.append_batch(options, records, self.batch_bytes_max(), verification)
    }

    /// Appends a transaction marker. Errors are returned untranslated, as the transaction coordinator expects them from
    /// any partition.
    pub(crate) fn append_marker(&self, marker: Marker) -> Result<(), ErrorCode> {
        let Coordinator { partition, disks, led_since, .. } = self.coordinator.as_ref();
        partition.append_marker(disks, marker, Some(*led_since), self.now).map(drop)
    }

    /// Appends a batch without records. A deposed leader cannot commit it, and so sends none of the replies after it.
    pub(crate) fn append_barrier(&self) -> Result<(), ErrorCode> {
        let Coordinator { partition, disks, led_since, .. } = self.coordinator.as_ref();
        let mut header = BatchHeader { max_timestamp: self.now.wall, ..import::empty(Offset::ZERO, 0) };
        header.seal(&[]);
        let batch = NewBatch { header, records: &[] };
        partition
            .append_own(disks, batch, *led_since, Verification::Unchecked, self.now)
            .map(drop)
            .map_err(coordinator_code)
    }

    fn append_batch(
        &self,
        options: BatchOptions,
        records: impl Iterator<Item = Encoded>,
        bytes_max: usize,
        verification: Verification,
    ) -> Result<Offset, ErrorCode> {
        let Coordinator { partition, disks, led_since, .. } = self.coordinator.as_ref();
        let bytes = build_batch(options, self.now, records, bytes_max).map_err(|code| {
            if code == ErrorCode::MessageTooLarge {
                tracing::warn!(
                    partition = %partition.name,
                    "records are not written, because they exceed {bytes_max} bytes; raise the topic's max.message.bytes",
                );
            }
            coordinator_code(code)
        })?;
        let batch = batches(&bytes).next().and_then(Result::ok).ok_or(ErrorCode::UnknownServerError)?;
        let new = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        let began = disks.runtime().now().instant;
        let appended =
            partition.append_own(disks, new, *led_since, verification, self.now).map_err(coordinator_code)?;
        self.coordinator.timers.appending.record(began, disks.runtime().now().instant);
        Ok(appended.written.base_offset)
    }
}

/// Builds a batch of at most `bytes_max`. Stops as soon as that is exceeded: every record repeats a group id of up to 32 KiB, so a small
/// request can stand for gigabytes.
fn build_batch(
    options: BatchOptions,
    now: Now,
    records: impl Iterator<Item = Encoded>,
    mut bytes_max: usize,
) -> Result<Vec<u8>, ErrorCode> {
    let (mut builder, mut left) = (BatchBuilder::new(options), bytes_max);
    for record in records {
        let NewRecord { key, value, header } = record.map_err(|_| ErrorCode::InvalidRequest)?;
        let length = key.len() + value.as_deref().unwrap_or_default().len();
        left = left.checked_sub(length).ok_or(ErrorCode::MessageTooLarge)?;
        // The owner must not make a batch too large. Its lengths take up to 4 bytes.
        bytes_max = bytes_max.saturating_add(header.as_ref().map_or(0, |(key, value)| key.len() + value.len() + 4));
        let header = header.as_ref().map(|(key, value)| Header { key, value: Some(value) });
        builder.push(now.wall, Some(&key), value.as_deref(), header.as_slice());
    }
    builder.finish().ok().filter(|bytes| bytes.len() <= bytes_max).ok_or(ErrorCode::MessageTooLarge)
}

/// Translates an error of the coordinator's log into one that makes clients wait, or look for the coordinator again.
pub(crate) fn coordinator_code(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_batch_is_refused_before_it_is_built() {
        let records = || (0..100).map(|_| Ok(NewRecord { key: vec![0; 32_000], value: None, header: None }));
        let (options, now, mut unread) = (BatchOptions::default(), Now::default(), records());
        assert_eq!(build_batch(options, now, &mut unread, 100_000), Err(ErrorCode::MessageTooLarge));
        assert_eq!(unread.len(), 96);
        assert!(build_batch(options, now, records().take(3), 100_000).is_ok());
    }

    #[test]
    fn a_header_is_written_with_its_record() {
        let record = NewRecord { key: vec![1], value: None, header: Some((b"owner", b"User:alice".to_vec())) };
        let bytes = build_batch(BatchOptions::default(), Now::default(), [Ok(record)].into_iter(), 1000).unwrap();
        let (batch, mut decompressor) = (batches(&bytes).next().unwrap().unwrap(), ottla_records::Decompressor::new());
        let record = batch.records(&mut decompressor, 1000).unwrap().next().unwrap().unwrap();
        assert_eq!(record.headers.last(b"owner").unwrap().value, Some(b"User:alice".as_slice()));
    }
}
