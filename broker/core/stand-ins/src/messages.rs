//! The messages between a stand-in and other brokers. They are tagged fields of a follower's Fetch, so they have its
//! authorization and its freedom from quotas, and the list of APIs stays Kafka's.

use std::borrow::Cow;

use bytes::Bytes;
use ottla_parcels::{ParcelId, Pointer};
use ottla_peers::{PeerError, accepted};
use ottla_replicas::admission::NotWritten;
use ottla_replicas::partition::{Acks, Written};
use ottla_replicas::produce::Relayed;
use ottla_vocabulary::{
    BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, Principal, Timestamp, TopicId,
};
use ottla_wire::fetch_request::{Delivery, ParcelRange, RelayedBatch, RelayedProduce, ReplicaState};
use ottla_wire::fetch_response::{self, BatchReceipt, RecordError};
use ottla_wire::{FetchRequest, FetchResponse};

use crate::produce::{Batch, Outcome, Produce, Receipt, Refusal, RequestFields, StreamId};

/// The values of `DeliveryState`. A broker that does not know the field sends 0.
const ACCEPTED: i8 = 1;
const NEEDS_BYTES: i8 = 2;
const ENDED: i8 = 3;

/// The most errors of single records in one response, at about 200 bytes each. Without them, a client applies the error
/// of a batch to all its records.
const RECORD_ERRORS_MAX: usize = 10_000;

pub(crate) fn announcement(stand_in: NodeId, pointers: &[Pointer]) -> FetchRequest<'static> {
    let replica_state = ReplicaState { replica_id: stand_in.0, ..ReplicaState::default() };
    FetchRequest { replica_state, announced: pointers.iter().map(range).collect(), ..FetchRequest::default() }
}

pub(crate) fn delivery(stream: StreamId, first_number: i64, produces: &[Produce], now: Instant) -> FetchRequest<'_> {
    let produces = produces.iter().map(|Produce { fields, batches, .. }| RelayedProduce {
        connection: fields.connection,
        transactional_id: fields.transactional_id.as_deref().map(Cow::Borrowed),
        produce_version: fields.version,
        acks: fields.acks.code(),
        timeout_ms: i32::try_from(fields.deadline.since(now).as_millis()).unwrap_or(i32::MAX),
        batches: batches.iter().map(relayed_batch).collect(),
        principal: fields.principal.as_ref().map(Principal::to_string).unwrap_or_default().into(),
    });
    request(stream, Delivery { first_number, produces: produces.collect(), ..Delivery::default() })
}

/// Builds the request that waits for receipts.
pub(crate) fn poll(stream: StreamId, delivered: i64, receipts_seen: i64) -> FetchRequest<'static> {
    request(stream, Delivery { first_number: delivered, receipts_seen, ..Delivery::default() })
}

/// Copies a delivery out of its frame. The result takes at most four times the memory of the frame.
pub(crate) fn read_delivery(request: &FetchRequest<'_>, arrived: Instant) -> (StreamId, Vec<Produce>) {
    let batch = |batch: RelayedBatch<'_>| Batch {
        topic: TopicId(batch.topic_id),
        index: PartitionIndex(batch.partition),
        epoch: LeaderEpoch(batch.leader_epoch),
        bytes: Bytes::copy_from_slice(&batch.bytes),
        relayed: Relayed { pointer: pointer(&batch.range), follows_refusal: batch.follows_refusal },
    };
    let produces = request.delivery.produces.iter().filter(|one| !one.batches.is_empty()).map(|produce| Produce {
        fields: RequestFields {
            connection: produce.connection,
            principal: produce.principal.split_once(':').map(|(kind, name)| Principal::new(kind, name)),
            transactional_id: produce.transactional_id.map(Into::into),
            version: produce.produce_version,
            acks: Acks::of(produce.acks).unwrap_or(Acks::All),
            deadline: arrived + Duration::from_millis(u64::try_from(produce.timeout_ms).unwrap_or(0)),
            is_routed: true,
        },
        batches: produce.batches.iter().map(batch).collect(),
        // A delivery does not say it. This also takes in a batch that has waited, and was too small for an upload.
        is_urgent: produce.batches.len() == 1 && produce.batches.iter().all(|one| pointer(&one.range).is_none()),
    });
    let ReplicaState { replica_id, replica_epoch } = request.replica_state;
    let (stand_in, broker_epoch) = (NodeId(replica_id), BrokerEpoch(replica_epoch));
    (StreamId { stand_in, broker_epoch, serial: request.delivery.stream }, produces.collect())
}

pub(crate) fn response(result: Result<Vec<Receipt>, Refusal>) -> FetchResponse<'static> {
    let delivery_state = match result {
        Ok(_) => ACCEPTED,
        Err(Refusal::NeedsBytes) => NEEDS_BYTES,
        Err(Refusal::Ended) => ENDED,
    };
    let mut errors_left = RECORD_ERRORS_MAX;
    let receipts =
        result.unwrap_or_default().into_iter().map(|Receipt { number, outcomes, busy }| fetch_response::Receipt {
            number,
            busy_micros: u32::try_from(busy.as_micros()).unwrap_or(u32::MAX),
            batches: outcomes.into_iter().map(|outcome| batch_receipt(outcome, &mut errors_left)).collect(),
        });
    FetchResponse { delivery_state, receipts: receipts.collect(), ..FetchResponse::default() }
}

pub(crate) fn read_response(response: &FetchResponse<'_>) -> Result<Result<Vec<Receipt>, Refusal>, PeerError> {
    accepted(response.error_code).map_err(PeerError::Refused)?;
    let receipts = response.receipts.iter().map(|one| Receipt {
        number: one.number,
        outcomes: one.batches.iter().map(outcome).collect(),
        busy: Duration::from_micros(one.busy_micros.into()),
    });
    Ok(match response.delivery_state {
        ACCEPTED => Ok(receipts.collect()),
        NEEDS_BYTES => Err(Refusal::NeedsBytes),
        _ => Err(Refusal::Ended),
    })
}

/// Returns `None` for the empty range of a batch that travels as bytes.
pub(crate) fn pointer(range: &ParcelRange) -> Option<Pointer> {
    let &ParcelRange { parcel_hour: hour, parcel_id: id, position, length, checksum } = range;
    (0 < length).then_some(Pointer { parcel: ParcelId { hour, id }, position, length, checksum, header: None })
}

fn range(&Pointer { parcel, position, length, checksum, .. }: &Pointer) -> ParcelRange {
    ParcelRange { parcel_hour: parcel.hour, parcel_id: parcel.id, position, length, checksum }
}

fn request(stream: StreamId, delivery: Delivery<'_>) -> FetchRequest<'_> {
    let replica_state = ReplicaState { replica_id: stream.stand_in.0, replica_epoch: stream.broker_epoch.0 };
    FetchRequest { replica_state, delivery: Delivery { stream: stream.serial, ..delivery }, ..FetchRequest::default() }
}

fn relayed_batch(batch: &Batch) -> RelayedBatch<'_> {
    RelayedBatch {
        topic_id: batch.topic.0,
        partition: batch.index.0,
        leader_epoch: batch.epoch.0,
        follows_refusal: batch.relayed.follows_refusal,
        range: batch.relayed.pointer.as_ref().map(range).unwrap_or_default(),
        bytes: Cow::Borrowed(if batch.relayed.pointer.is_some() { &[] } else { &batch.bytes[..] }),
    }
}

fn batch_receipt(outcome: Outcome, errors_left: &mut usize) -> BatchReceipt<'static> {
    match outcome {
        Ok(written) => BatchReceipt {
            base_offset: written.base_offset.0,
            log_append_time_ms: written.append_time.0,
            log_start_offset: written.log_start.0,
            ..BatchReceipt::default()
        },
        Err(NotWritten { code, message, mut records, log_start, .. }) => {
            records.truncate(*errors_left);
            *errors_left -= records.len();
            let records = records.into_iter().map(|(batch_index, why)| RecordError { batch_index, reason: why.into() });
            BatchReceipt {
                error_code: code.code(),
                log_start_offset: log_start.unwrap_or(Offset::NONE).0,
                error_message: message.map(Cow::Owned),
                record_errors: records.collect(),
                ..BatchReceipt::default()
            }
        }
    }
}

fn outcome(receipt: BatchReceipt<'_>) -> Outcome {
    let log_start = Offset(receipt.log_start_offset);
    accepted(receipt.error_code).map_err(|code| NotWritten {
        message: receipt.error_message.map(Cow::into_owned),
        records: receipt.record_errors.iter().map(|one| (one.batch_index, one.reason.into_owned())).collect(),
        log_start: (log_start != Offset::NONE).then_some(log_start),
        ..code.into()
    })?;
    Ok(Written {
        base_offset: Offset(receipt.base_offset),
        append_time: Timestamp(receipt.log_append_time_ms),
        log_start,
    })
}

#[cfg(test)]
mod tests {
    use ottla_wire::{ErrorCode, Message};

    use super::*;

    #[test]
    fn a_delivery_names_the_user_of_each_produce_if_its_sender_knows_it() {
        let mut produces = ["a", "b"].map(|text| crate::produce::tests::produce(1, text));
        produces[1].fields.principal = None;
        let stream = StreamId { stand_in: NodeId(2), broker_epoch: BrokerEpoch(3), serial: 1 };
        let bytes = delivery(stream, 0, &produces, Instant::default()).to_bytes(FetchRequest::VERSION_MAX).unwrap();
        let request = Message::from_bytes(&bytes, FetchRequest::VERSION_MAX).unwrap();
        let users = read_delivery(&request, Instant::default()).1.into_iter().map(|produce| produce.fields.principal);
        assert_eq!(Vec::from_iter(users), [Some(Principal::new("User", "CN=a:b")), None]);
    }

    #[test]
    fn outcomes_survive_their_encoding_and_an_older_broker_ends_the_stream() {
        let written = Written { base_offset: Offset(7), append_time: Timestamp(8), log_start: Offset(2) };
        let (message, records, log_start) = (Some("bad".into()), vec![(3, "no key".into())], Some(Offset(0)));
        let invalid = NotWritten { message, records, log_start, ..ErrorCode::InvalidRecord.into() };
        let outcomes = vec![Ok(written), Err(invalid), Err(ErrorCode::RequestTimedOut.into())];
        let receipts = vec![Receipt { number: 5, outcomes, busy: Duration::from_micros(9) }];
        for result in [Ok(receipts), Err(Refusal::NeedsBytes), Err(Refusal::Ended)] {
            let bytes = response(result.clone()).to_bytes(FetchResponse::VERSION_MAX).unwrap();
            assert_eq!(read_response(&Message::from_bytes(&bytes, FetchResponse::VERSION_MAX).unwrap()), Ok(result));
        }
        assert_eq!(read_response(&FetchResponse::default()), Ok(Err(Refusal::Ended)));
    }
}
