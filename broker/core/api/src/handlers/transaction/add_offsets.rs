//! AddOffsetsToTxn: adds a group's partition of `__consumer_offsets` to a transaction. Needs Write on the transactional
//! id and Read on the group.

use std::sync::Arc;

use ottla_coordinators::OFFSETS_TOPIC;
use ottla_transactions::{Producer, Reply, Request, TransactionVersion};
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{TopicName, TopicPartition};
use ottla_wire::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, ErrorCode};

use super::{code_for, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation};
use crate::handlers::group;

/// The first version that knows PRODUCER_FENCED.
const PRODUCER_FENCED: i16 = 2;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &AddOffsetsToTxnRequest<'_>) -> Answered {
    let allowed = may(context, Operation::Write, &request.transactional_id)
        .and_then(|()| group::may(context, Operation::Read, &request.group_id));
    let add = allowed.map(|()| Request::Add {
        producer: Producer::new(request.producer_id, request.producer_epoch),
        partitions: vec![partition_of(context, &request.group_id)],
        version: TransactionVersion::ORIGINAL,
    });
    apis.call_transaction(context, &request.transactional_id, add, answer)
}

/// Returns the group's partition of `__consumer_offsets`. The topic may not exist until the producer looks up the
/// group's coordinator.
fn partition_of(context: &Context<'_>, group: &str) -> TopicPartition {
    let existing = context.view.image.topics.by_text(OFFSETS_TOPIC).map(|topic| topic.partitions.len());
    let count = existing.unwrap_or(context.view.config.offsets.partitions as usize);
    let index = coordinator_partition(group, i32::try_from(count).unwrap_or(i32::MAX).max(1));
    TopicPartition::new(TopicName::new(OFFSETS_TOPIC).expect("the name of an internal topic is valid"), index)
}

fn answer(context: &Context<'_>, reply: Reply) -> Result<Encoded, Failure> {
    let error_code = code_for(context, reply.err().unwrap_or(ErrorCode::None), PRODUCER_FENCED);
    context.head.encode(&AddOffsetsToTxnResponse { throttle_time_ms: context.head.throttle(), error_code })
}
