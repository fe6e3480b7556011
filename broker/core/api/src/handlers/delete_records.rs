//! DeleteRecords: advances the log start offset of partitions, on all replicas. Needs Delete on each topic.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_vocabulary::Offset;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use ottla_wire::{DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Job, Operation, PartitionWork, Referral, Target, TopicWork, millis,
    topics,
};

pub(crate) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, request: &DeleteRecordsRequest<'a>) -> Answered {
    let mut topics: Vec<TopicWork<'a, Job<Offset>>> = Vec::new();
    let mut targets = Vec::new();
    for topic in &request.topics {
        let known = topics::of_name(context, Operation::Delete, &topic.name);
        let partitions = topic.partitions.iter().map(|one| (one.partition_index, Offset(one.offset)));
        topics.push(TopicWork::of(topic.name, known, partitions, |found, index, offset| {
            // As in Kafka, internal topics are protected, because coordinators still need their records.
            if found.name.is_internal() || found.name.as_str() == ottla_audit::TOPIC {
                return Err(ErrorCode::InvalidTopicException);
            }
            targets.push(Target::partition(None, &found.name, index, Some(offset)));
            Ok(offset)
        }));
    }
    context.ensure_decided()?;
    let (replicas, timeout) = (&apis.node.replicas, millis(request.timeout_ms));
    let delete = |id, index, before| replicas.delete_records(id, index, before, timeout);
    let are_tried: Vec<bool> = topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.work.is_ok()).collect();
    let attempt = context.attempt(Action::DeleteRecords, targets);
    let conclude = move |context: &Context<'_>, topics: Vec<TopicWork<'_, Job<Offset>>>| {
        let tried = topics.iter().flat_map(|topic| &topic.partitions).zip(are_tried).filter(|(_, is_tried)| *is_tried);
        let codes: Vec<ErrorCode> = tried.map(|(one, _)| one.work.err().unwrap_or_default()).collect();
        attempt.finish(|position| codes[position]);
        answer(context, topics)
    };
    apis.run_on_leaders(context, topics, request, delete, conclude)
}

impl Referral for DeleteRecordsRequest<'_> {
    type Question = Offset;
    type Outcome = Job<Offset>;
    type Request = DeleteRecordsRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, Offset>>) -> Self::Request {
        let partition =
            |one: PartitionWork<Offset>| DeleteRecordsPartition { partition_index: one.index.0, offset: one.work.0 };
        let topics = topics.into_iter().map(|topic| DeleteRecordsTopic {
            name: topic.name,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        DeleteRecordsRequest { topics: topics.collect(), timeout_ms: self.timeout_ms }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError> {
        let response: DeleteRecordsResponse<'_> = answer.read()?;
        let outcome = |one: DeleteRecordsPartitionResult| accepted(one.error_code).map(|()| Offset(one.low_watermark));
        Ok(response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).map(outcome).collect())
    }
}

/// Builds the response, with the new log start offset of each partition.
fn answer(context: &Context<'_>, topics: Vec<TopicWork<'_, Job<Offset>>>) -> Result<Encoded, Failure> {
    let topics = topics.into_iter().filter(|topic| !topic.partitions.is_empty()).map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| DeleteRecordsPartitionResult {
            partition_index: partition.index.0,
            low_watermark: partition.work.map_or(-1, |start| start.0),
            error_code: partition.work.err().unwrap_or(ErrorCode::None).code(),
        });
        DeleteRecordsTopicResult { name: topic.name, partitions: partitions.collect() }
    });
    context.head.encode(&DeleteRecordsResponse { throttle_time_ms: context.head.throttle(), topics: topics.collect() })
}
