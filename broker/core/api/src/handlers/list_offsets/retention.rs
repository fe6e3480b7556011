//! ListOffsets with our field `PreviewsRetention`: says where each log would start under other limits of retention. Only the
//! leader can know that, because no request tells the bounds of segments.
//!
//! Needs DescribeConfigs on each topic, which the right to change its retention includes.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_commit_log::retain::RetentionPreview;
use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_vocabulary::Offset;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Job, Operation, PartitionWork, Referral, TopicWork, topics,
};

/// The values of `retention.ms` and `retention.bytes` to try.
struct Limits(i64, i64);

/// The result for one partition; `None` if records are in tiered storage.
type Outcome = Job<Option<RetentionPreview>>;

pub(super) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, request: &ListOffsetsRequest<'a>) -> Answered {
    let mut topics = Vec::new();
    // A preview visits all segments of a log, so repeating a partition must not repeat it.
    let mut seen = BTreeSet::new();
    for topic in &request.topics {
        let known = topics::of_name(context, Operation::DescribeConfigs, &topic.name);
        let partitions = topic.partitions.iter().map(|one| (one.partition_index, ()));
        topics.push(TopicWork::of(topic.name, known, partitions, |found, index, ()| {
            if seen.insert((found.id, index)) { Ok(()) } else { Err(ErrorCode::InvalidRequest) }
        }));
    }
    let (ms, bytes, wall) = (request.retention_ms, request.retention_bytes, context.now.wall);
    let preview = |id, index, ()| {
        apis.node.replicas.with_partition(id, index, move |partition| partition.preview_retention((ms, bytes), wall))
    };
    apis.run_on_leaders(context, topics, &Limits(ms, bytes), preview, answer)
}

impl Referral for Limits {
    type Question = ();
    type Outcome = Outcome;
    type Request = ListOffsetsRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, ()>>) -> Self::Request {
        let partition =
            |one: &PartitionWork<()>| ListOffsetsPartition { partition_index: one.index.0, ..Default::default() };
        let topics = topics.into_iter().map(|topic| ListOffsetsTopic {
            partitions: topic.partitions.iter().map(partition).collect(),
            name: topic.name,
        });
        ListOffsetsRequest {
            topics: topics.collect(),
            previews_retention: true,
            retention_ms: self.0,
            retention_bytes: self.1,
            ..Default::default()
        }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Outcome>, PeerError> {
        let response: ListOffsetsResponse<'_> = answer.read()?;
        let preview = |one: &ListOffsetsPartitionResponse| {
            let (removed_bytes, log_bytes) = (one.removed_bytes.try_into().ok()?, one.log_bytes.try_into().ok()?);
            Some(RetentionPreview { start: Offset(one.offset), removed_bytes, log_bytes })
        };
        let partitions = response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions));
        Ok(partitions.map(|one| accepted(one.error_code).map(|()| preview(&one))).collect())
    }
}

fn answer(context: &Context<'_>, topics: Vec<TopicWork<'_, Outcome>>) -> Result<Encoded, Failure> {
    let signed = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
    let topics = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            let preview = partition.work.ok().flatten();
            ListOffsetsPartitionResponse {
                partition_index: partition.index.0,
                error_code: partition.work.err().unwrap_or(ErrorCode::None).code(),
                offset: preview.map_or(-1, |preview| preview.start.0),
                removed_bytes: preview.map_or(-1, |preview| signed(preview.removed_bytes)),
                log_bytes: preview.map_or(-1, |preview| signed(preview.log_bytes)),
                ..Default::default()
            }
        });
        ListOffsetsTopicResponse { name: topic.name, partitions: partitions.collect() }
    });
    context.head.encode(&ListOffsetsResponse { throttle_time_ms: context.head.throttle(), topics: topics.collect() })
}
