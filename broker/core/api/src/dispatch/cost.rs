//! Tells the shell which requests cost far more than their size, before they are handled.

use ottla_config::memory::FETCHED_PARTITION_BYTES;
use ottla_wire::{ApiKey, FetchRequest, Message, Reader, RequestHeader};

use super::wide::split;
use crate::call::is_node_client_id;
use crate::handlers::fetch::replica_id;

/// The APIs that list parts of the metadata image. None of them waits for a disk, so one can wait for another.
const LISTINGS: [ApiKey; 6] = [
    ApiKey::Metadata,
    ApiKey::DescribeAcls,
    ApiKey::DescribeClientQuotas,
    ApiKey::DescribeConfigs,
    ApiKey::DescribeTopicPartitions,
    ApiKey::DescribeUserScramCredentials,
];

/// The other APIs whose responses can be far larger than their requests. These may wait for a disk.
pub const REPORTS: [ApiKey; 11] = [
    ApiKey::ConsumerGroupDescribe,
    ApiKey::DescribeGroups,
    ApiKey::DescribeLogDirs,
    ApiKey::DescribeProducers,
    ApiKey::DescribeShareGroupOffsets,
    ApiKey::DescribeTransactions,
    ApiKey::ListGroups,
    ApiKey::ListTransactions,
    ApiKey::OffsetFetch,
    ApiKey::ShareGroupDescribe,
    ApiKey::StreamsGroupDescribe,
];

/// A smaller fetch has only a few partitions, and is not worth decoding twice.
const SMALL_FETCH_BYTES: usize = 320;

/// The cost of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    /// Nothing is known beyond its size.
    Usual,
    /// Its work and its response grow with the cluster.
    Listing,
    /// Its response may be large. Holds its place in [`REPORTS`].
    Report(usize),
    /// A consumer's fetch, which holds about this many bytes until it is answered.
    Fetch(usize),
}

impl Cost {
    /// Returns the cost of a frame. A malformed one is left to its handler.
    pub fn of(frame: &[u8], has_memory_limit: bool) -> Cost {
        let is = |api: ApiKey| frame.starts_with(&api.key().to_be_bytes());
        if has_memory_limit && is(ApiKey::Fetch) && SMALL_FETCH_BYTES < frame.len() {
            consumed_partitions(frame)
                .map_or(Cost::Usual, |count| Cost::Fetch(count * FETCHED_PARTITION_BYTES as usize))
        } else if LISTINGS.into_iter().any(is) {
            Cost::Listing
        } else if has_memory_limit && let Some(place) = REPORTS.into_iter().position(is) {
            Cost::Report(place)
        } else {
            Cost::Usual
        }
    }
}

/// Returns whether a request has the client id of one of our nodes or of Kafka's. Any client can claim that.
pub fn has_node_client_id(frame: &[u8]) -> bool {
    let Ok((_, RequestHeader { client_id: Some(id), .. })) = RequestHeader::read_frame(&mut Reader::new(frame)) else {
        return false;
    };
    is_node_client_id(&id)
}

/// Returns `None` for a follower, which may share a listener with clients and must not wait for them.
fn consumed_partitions(frame: &[u8]) -> Option<usize> {
    let (_, version, mut reader) = split(frame)?;
    let request = FetchRequest::read(&mut reader, version).ok()?;
    (replica_id(version, &request) < 0).then(|| request.topics.iter().map(|topic| topic.partitions.len()).sum())
}
