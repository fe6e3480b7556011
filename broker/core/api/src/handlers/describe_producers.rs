//! DescribeProducers: lists the idempotent and transactional producers of partitions. Needs Read on each topic.
//!
//! A repeated partition is described once. Otherwise a few request bytes would return all of its producers each time.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_commit_log::producer_state::ProducerEntry;
use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_vocabulary::{ProducerId, TopicName};
use ottla_wire::describe_producers_request::TopicRequest;
use ottla_wire::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use ottla_wire::{DescribeProducersRequest, DescribeProducersResponse, ErrorCode};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Job, Operation, Referral, TopicWork, topics};

pub(crate) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, request: &DescribeProducersRequest<'a>) -> Answered {
    let named = request.topics.iter().map(|topic| (topic.name, topic.partition_indexes));
    let mut topics = Vec::new();
    for (name, partitions) in topics::distinct_partitions(named) {
        let known = match TopicName::new(&name) {
            Ok(_) => topics::of_name(context, Operation::Read, &name),
            Err(_) => Err(ErrorCode::InvalidTopicException),
        };
        topics.push(TopicWork::of(name, known, partitions.iter().map(|index| (index.0, ())), |_, _, ()| Ok(())));
    }
    let list = |id, index, ()| apis.node.replicas.with_partition(id, index, |partition| partition.producers(describe));
    apis.run_on_leaders(context, topics, request, list, answer)
}

impl Referral for DescribeProducersRequest<'_> {
    type Question = ();
    type Outcome = Job<Vec<ProducerState>>;
    type Request = DescribeProducersRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, ()>>) -> Self::Request {
        let topics = topics.into_iter().map(|topic| TopicRequest {
            name: topic.name,
            partition_indexes: topic.partitions.iter().map(|one| one.index.0).collect(),
        });
        DescribeProducersRequest { topics: topics.collect() }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError> {
        let response: DescribeProducersResponse<'_> = answer.read()?;
        let outcome =
            |one: PartitionResponse<'_>| accepted(one.error_code).map(|()| Vec::from_iter(&one.active_producers));
        Ok(response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).map(outcome).collect())
    }
}

fn describe(id: ProducerId, entry: &ProducerEntry) -> ProducerState {
    ProducerState {
        producer_id: id.0,
        producer_epoch: i32::from(entry.epoch.0),
        last_sequence: entry.last_sequence().0,
        last_timestamp: entry.last_timestamp.0,
        coordinator_epoch: entry.coordinator_epoch,
        current_txn_start_offset: entry.transaction_start.map_or(-1, |start| start.0),
    }
}

fn answer(context: &Context<'_>, topics: Vec<TopicWork<'_, Job<Vec<ProducerState>>>>) -> Result<Encoded, Failure> {
    let topics = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            let code = partition.work.as_ref().err().copied().unwrap_or(ErrorCode::None);
            PartitionResponse {
                partition_index: partition.index.0,
                error_code: code.code(),
                error_message: (code != ErrorCode::None).then(|| Cow::Borrowed(code.message())),
                active_producers: partition.work.unwrap_or_default().into(),
            }
        });
        TopicResponse { name: topic.name, partitions: partitions.collect() }
    });
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&DescribeProducersResponse { throttle_time_ms, topics: topics.collect() })
}
