//! The planted bugs in responses to followers, most of which concern pointers into parcels.

use ottla_records::batches;
use ottla_records::crc::crc32c;
use ottla_vocabulary::NodeId;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_wire::fetch_response::ParcelPointer;
use ottla_wire::frame::{request_frame, response_frame};
use ottla_wire::{ApiKey, FetchRequest, FetchResponse, RequestHeader};

use super::{Mutant, api_of, for_each, read};
use crate::asking;
use crate::cluster::member::Member;

/// Returns the header of a fetch that accepts pointers or asks for removals.
pub(in crate::cluster) fn accepting(frame: &[u8]) -> Option<RequestHeader<'static>> {
    let (header, request): (_, FetchRequest<'_>) = (api_of(frame) == ApiKey::Fetch).then(|| read(frame))?;
    let RequestHeader { request_api_key, request_api_version, correlation_id, .. } = header;
    let header = RequestHeader { request_api_key, request_api_version, correlation_id, client_id: None };
    (request.accepts_pointers || request.include_removals).then_some(header)
}

impl Mutant {
    /// Alters the response to such a fetch. Returns a further request that its follower sends.
    pub(in crate::cluster) fn on_response(
        self,
        follower: &Member,
        header: &RequestHeader<'_>,
        frame: &mut Vec<u8>,
    ) -> Option<Vec<u8>> {
        let (version, correlation) = (header.request_api_version, header.correlation_id);
        let mut response: FetchResponse<'_> = asking::read(frame, version, correlation).ok()?;
        match self {
            Mutant::PointersAcknowledged => acknowledgement(follower, &response.pointers.iter().last()?, version),
            Mutant::RangesNotVerified => {
                for_each(&mut response.pointers, |pointer| {
                    pointer.checksum = stored(follower, pointer).map_or(pointer.checksum, |bytes| crc32c(&bytes));
                });
                *frame = response_frame(&response, version, correlation).ok()?.into_bytes();
                None
            }
            Mutant::RemovalsUnreported => {
                for_each(&mut response.responses, |topic| {
                    for_each(&mut topic.partitions, |partition| {
                        partition.removed_before = 0;
                        partition.removal_stamp = 0;
                    });
                });
                *frame = response_frame(&response, version, correlation).ok()?.into_bytes();
                None
            }
            _ => None,
        }
    }
}

/// Builds the fetch that a follower would send after it had appended the batches of a pointer.
fn acknowledgement(follower: &Member, pointer: &ParcelPointer<'_>, version: i16) -> Option<Vec<u8>> {
    let mut bytes = stored(follower, pointer)?;
    bytes.get_mut(..pointer.header.len())?.copy_from_slice(&pointer.header);
    let last = *batches(&bytes).map_while(Result::ok).last()?.header();
    let partition = FetchPartition {
        partition: pointer.partition,
        current_leader_epoch: last.partition_leader_epoch.0,
        last_fetched_epoch: last.partition_leader_epoch.0,
        fetch_offset: last.next_offset().0,
        ..FetchPartition::default()
    };
    let topic = FetchTopic { topic_id: pointer.topic_id, partitions: vec![partition].into(), ..FetchTopic::default() };
    let replica_epoch = follower.apis.as_ref()?.node().image().cluster.broker(NodeId(follower.id))?.epoch.0;
    let replica_state = ReplicaState { replica_id: follower.id, replica_epoch };
    let request = FetchRequest { replica_state, topics: vec![topic].into(), ..FetchRequest::default() };
    Some(request_frame(&request, version, 0, None).ok()?.into_bytes())
}

/// Returns the bytes that the store has in the range of a pointer.
fn stored(follower: &Member, pointer: &ParcelPointer<'_>) -> Option<Vec<u8>> {
    let (bucket, name) = (follower.store.as_ref()?.bucket(), format!("/{}", pointer.parcel_id));
    let (_, parcel) = bucket.objects.iter().find(|(key, _)| key.ends_with(&name))?;
    Some(parcel.get(pointer.position as usize..)?.get(..pointer.length as usize)?.to_vec())
}
