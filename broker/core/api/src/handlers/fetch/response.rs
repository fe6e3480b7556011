//! Encodes the response to a fetch from the results of its partitions.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_peers::network::Address;
use ottla_quotas::Kind;
use ottla_replicas::fetch_sessions::PartitionAnswer;
use ottla_replicas::partition::{Read, TopicKey};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, PartitionIndex, Uuid};
use ottla_wire::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
    SnapshotId,
};
use ottla_wire::{ErrorCode, FetchResponse, Records};

use crate::call::{Answer, Context, Encoded, Failure, topics};

/// The first version whose responses include the current leader, the diverging epoch and the snapshot id.
const LEADERS: i16 = 12;
/// The first version whose responses include the endpoints of leaders.
const ENDPOINTS: i16 = 16;

/// The records that a stand-in has read from leaders, by the place of their partition in the response.
pub(super) type Copied = BTreeMap<usize, Vec<u8>>;

/// Builds a response with a top-level error.
pub(super) fn refuse(context: &Context<'_>, code: ErrorCode) -> Result<Encoded, Failure> {
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&FetchResponse { throttle_time_ms, error_code: code.code(), ..FetchResponse::default() })
}

/// Builds a consumer's response. The records in files are already charged to its quota, and this charges all other bytes.
pub(super) fn answer_consumer(
    context: &Context<'_>,
    session_id: i32,
    answers: Vec<PartitionAnswer>,
    copied: &Copied,
) -> Answer {
    let answer = answer(context, FetchResponse { session_id, ..FetchResponse::default() }, answers, copied, None);
    if let (Answer::Reply(reply), Some(quota)) = (&answer, context.quota(Kind::Fetch)) {
        quota.add(reply.bytes.len() as f64, context.now.instant);
    }
    answer
}

/// Builds the response, with consecutive partitions of a topic grouped. `head` has the fields that do not depend on
/// them. `controller` is the leader of the metadata log, for fetches of that log.
pub(super) fn answer(
    context: &Context<'_>,
    head: FetchResponse<'static>,
    answers: Vec<PartitionAnswer>,
    copied: &Copied,
    controller: Option<(NodeId, Address)>,
) -> Answer {
    let mut leaders: Vec<NodeId> = Vec::new();
    let mut responses: Vec<(TopicKey, Vec<PartitionData<'_>>)> = Vec::new();
    let mut spans = Vec::new();
    let pointers = answers.iter().flat_map(PartitionAnswer::pointers).collect();
    for (position, PartitionAnswer { place, read, span }) in answers.into_iter().enumerate() {
        if let Some((leader, _)) = read.leader
            && !leaders.contains(&leader)
        {
            leaders.push(leader);
        }
        let mut data = partition_data(context.version(), place.partition, read, spans.len() as u32);
        if let Some(records) = copied.get(&position) {
            data.records = Some(Records::Bytes(records));
        }
        spans.extend(span);
        match responses.last_mut() {
            Some((topic, partitions)) if *topic == place.topic => partitions.push(data),
            _ => responses.push((place.topic, vec![data])),
        }
    }
    let responses = responses.into_iter().map(|(topic, partitions)| {
        let (topic, topic_id) = match topic {
            TopicKey::Id(id) => (String::new(), id),
            TopicKey::Name(name) => (name.as_ref().to_owned(), Uuid::ZERO),
        };
        FetchableTopicResponse { topic: topic.into(), topic_id, partitions: partitions.into() }
    });
    let leaders = leaders.into_iter().filter(|_| ENDPOINTS <= context.version());
    let endpoints = leaders.filter_map(|leader| topics::endpoint(context, leader));
    let node_endpoints = endpoints.map(|endpoint| NodeEndpoint {
        node_id: endpoint.node.0,
        host: Cow::Borrowed(endpoint.host),
        port: endpoint.port,
        rack: endpoint.rack.map(Cow::Borrowed),
    });
    let controller = controller.filter(|_| ENDPOINTS <= context.version()).map(|(node, address)| NodeEndpoint {
        node_id: node.0,
        host: address.host.into(),
        port: i32::from(address.port),
        rack: None,
    });
    let node_endpoints = node_endpoints.filter(|_| !context.is_at_controller()).chain(controller);
    let encoded = context.head.encode(&FetchResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: ErrorCode::None.code(),
        responses: responses.collect(),
        node_endpoints: node_endpoints.collect(),
        pointers,
        ..head
    });
    match encoded {
        Ok(encoded) => Answer::Reply(encoded.with_spans(spans)),
        Err(failure) => Answer::Close(failure.close(context.head)),
    }
}

/// Builds one partition of the response. `tag` identifies the span of its records for [`Encoded::with_spans`].
fn partition_data(version: i16, index: PartitionIndex, read: Read, tag: u32) -> PartitionData<'static> {
    let epoch_end = |(epoch, offset): (LeaderEpoch, Offset)| EpochEndOffset { epoch: epoch.0, end_offset: offset.0 };
    let knows_leaders = LEADERS <= version;
    let leader = read.leader.filter(|_| knows_leaders);
    let (diverging, snapshot) = (read.diverging.filter(|_| knows_leaders), read.snapshot.filter(|_| knows_leaders));
    let aborted = read.aborted.map(|aborted| {
        let transactions =
            aborted.into_iter().map(|(producer_id, first)| AbortedTransaction { producer_id, first_offset: first.0 });
        transactions.collect()
    });
    PartitionData {
        partition_index: index.0,
        error_code: read.code.code(),
        high_watermark: read.high_watermark.0,
        last_stable_offset: read.last_stable.0,
        log_start_offset: read.log_start.0,
        diverging_epoch: diverging.map_or_else(EpochEndOffset::default, epoch_end),
        current_leader: leader.map_or_else(LeaderIdAndEpoch::default, |(node, epoch)| LeaderIdAndEpoch {
            leader_id: node.0,
            leader_epoch: epoch.0,
        }),
        snapshot_id: snapshot
            .map_or_else(SnapshotId::default, |(epoch, offset)| SnapshotId { end_offset: offset.0, epoch: epoch.0 }),
        aborted_transactions: aborted,
        preferred_read_replica: read.preferred.unwrap_or(NodeId::NONE).0,
        // Empty, never null: librdkafka treats null as an error.
        records: Some(match read.length {
            0 => Records::Bytes(&[]),
            length => Records::Elsewhere { length, tag },
        }),
        removed_before: read.removals.map_or(-1, |removals| removals.end.0),
        removal_stamp: read.removals.map_or(0, |removals| removals.stamp),
    }
}
