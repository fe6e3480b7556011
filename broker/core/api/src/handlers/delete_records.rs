//! DeleteRecords: advances the log start offset of partitions, on all replicas. Needs Delete on each topic.

use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_vocabulary::{Offset, PartitionIndex};
use ottla_waiting::MaybeReady;
use ottla_wire::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use ottla_wire::{Budget, DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Job, Operation, PartitionWork, TopicWork, millis, topics,
};

pub(crate) fn handle<'a, F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'a>,
    request: &DeleteRecordsRequest<'a>,
    budget: &mut Budget,
) -> Answered<F> {
    let mut topics = Vec::new();
    for topic in &request.topics {
        budget.charge::<TopicWork<'_, ()>>(1)?;
        budget.charge::<PartitionWork<Job<Offset>>>(topic.partitions.len())?;
        let known = topics::of_name(context, Operation::Delete, &topic.name);
        let partitions = topic.partitions.iter().map(|partition| {
            let index = PartitionIndex(partition.partition_index);
            let work = known.and_then(|found| {
                topics::has_partition(found, index)?;
                // As in Kafka, internal topics are protected, because coordinators still need their records.
                if found.name.is_internal() {
                    Err(ErrorCode::InvalidTopicException)
                } else {
                    Ok(Offset(partition.offset))
                }
            });
            PartitionWork { index, work }
        });
        let partitions = partitions.collect();
        topics.push(TopicWork {
            name: topic.name.clone(),
            id: known.map(|found| found.id).unwrap_or_default(),
            partitions,
        });
    }
    context.ensure_decided()?;
    let (replicas, timeout) = (&apis.node.replicas, millis(request.timeout_ms));
    let deleted = topics.into_iter().map(|topic| {
        topic.map(|id, index, work| match work {
            Ok(before) => replicas.delete_records(id, index, before, timeout),
            Err(code) => MaybeReady::Now(Err(code)),
        })
    });
    apis.answer_partitions(context, deleted.collect(), answer)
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
