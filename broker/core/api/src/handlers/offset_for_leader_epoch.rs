//! OffsetForLeaderEpoch: returns the end offset of an epoch. Consumers and followers use it to detect log truncation.
//!
//! Needs ClusterAction on the cluster, or Describe on each topic.

use std::sync::Arc;

use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_wire::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_wire::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use ottla_wire::{ErrorCode, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Job, Operation, PartitionWork, Referral, Resource, TopicWork, topics,
};

/// The query for one partition: the client's current leader epoch, and the epoch whose end to look up.
type Question = (LeaderEpoch, LeaderEpoch);

pub(crate) fn handle<'a>(
    apis: &Arc<Apis>,
    context: &Context<'a>,
    request: &OffsetForLeaderEpochRequest<'a>,
) -> Answered {
    let is_broker = context.allows_quietly(Operation::ClusterAction, Resource::Cluster);
    let mut topics = Vec::new();
    for topic in &request.topics {
        let known = if is_broker {
            topics::find(context, &topic.topic)
        } else {
            topics::of_name(context, Operation::Describe, &topic.topic)
        };
        let partitions = topic.partitions.iter().map(|one| (one.partition, one));
        topics.push(TopicWork::of(topic.topic, known, partitions, |_, _, one| {
            Ok((LeaderEpoch(one.current_leader_epoch), LeaderEpoch(one.leader_epoch)))
        }));
    }
    let look_up = |id, index, (known, epoch): Question| {
        apis.node.replicas.with_partition(id, index, move |partition| partition.epoch_end(known, epoch))
    };
    apis.run_on_leaders(context, topics, request, look_up, answer)
}

impl Referral for OffsetForLeaderEpochRequest<'_> {
    type Question = Question;
    type Outcome = Job<EpochEnd>;
    type Request = OffsetForLeaderEpochRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, Question>>) -> Self::Request {
        let partition = |PartitionWork { index, work: (known, epoch) }: PartitionWork<Question>| {
            OffsetForLeaderPartition { partition: index.0, current_leader_epoch: known.0, leader_epoch: epoch.0 }
        };
        let topics = topics.into_iter().map(|topic| OffsetForLeaderTopic {
            topic: topic.name,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        OffsetForLeaderEpochRequest { replica_id: -1, topics: topics.collect() }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError> {
        let response: OffsetForLeaderEpochResponse<'_> = answer.read()?;
        let outcome = |one: EpochEndOffset| {
            accepted(one.error_code).map(|()| Some((LeaderEpoch(one.leader_epoch), Offset(one.end_offset))))
        };
        Ok(response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).map(outcome).collect())
    }
}

/// The largest epoch up to the requested one, and its end offset; `None` if the requested epoch precedes all known
/// ones.
type EpochEnd = Option<(LeaderEpoch, Offset)>;

fn answer(context: &Context<'_>, topics: Vec<TopicWork<'_, Job<EpochEnd>>>) -> Result<Encoded, Failure> {
    let topics = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            let error_code = partition.work.err().unwrap_or(ErrorCode::None).code();
            let (epoch, offset) = partition.work.ok().flatten().unwrap_or((LeaderEpoch::NONE, Offset::NONE));
            EpochEndOffset { error_code, partition: partition.index.0, leader_epoch: epoch.0, end_offset: offset.0 }
        });
        OffsetForLeaderTopicResult { topic: topic.name, partitions: partitions.collect() }
    });
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&OffsetForLeaderEpochResponse { throttle_time_ms, topics: topics.collect() })
}
