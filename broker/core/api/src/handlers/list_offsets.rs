//! ListOffsets: looks up the offset for a timestamp, or the start or end of a log.
//!
//! Needs Describe on each topic. With our tagged field `PreviewsRetention`, the request is for `retention`.

mod retention;

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_replicas::partition::{Isolation, ListedOffset, OffsetSpec};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Offset, PartitionIndex, Timestamp};
use ottla_waiting::{MaybeReady, before};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Job, Operation, PartitionWork, Referral, TopicWork, topics,
};

/// The first version whose responses include the leader epoch.
const EPOCHS: i16 = 4;
/// The least time that a disk gets. Kafka applies the timeout only to tiered storage, so clients may send a tiny one.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// The query for one partition: the client's current leader epoch, the offset to look up, and the timestamp that
/// stands for it in a request.
type Question = (LeaderEpoch, OffsetSpec, i64);

pub(crate) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, request: &ListOffsetsRequest<'a>) -> Answered {
    if request.previews_retention {
        return retention::handle(apis, context, request);
    }
    let mut topics = Vec::new();
    // A search by time reads and decompresses a batch, so repeating a topic must not repeat the search.
    let mut searched = BTreeSet::new();
    for topic in &request.topics {
        let known = topics::of_name(context, Operation::Describe, &topic.name);
        let mut seen = BTreeSet::new();
        let duplicates: BTreeSet<i32> =
            topic.partitions.iter().map(|one| one.partition_index).filter(|index| !seen.insert(*index)).collect();
        let partitions = topic.partitions.iter().map(|partition| {
            let index = PartitionIndex(partition.partition_index);
            let question = if duplicates.contains(&partition.partition_index) {
                Err(ErrorCode::InvalidRequest)
            } else {
                known.and_then(|found| {
                    topics::has_partition(found, index)?;
                    let spec = spec_of(context.version(), partition.timestamp)?;
                    let is_search = matches!(spec, OffsetSpec::Time(_) | OffsetSpec::MaxTimestamp);
                    if is_search && !searched.insert((found.id, index)) {
                        return Err(ErrorCode::InvalidRequest);
                    }
                    Ok((LeaderEpoch(partition.current_leader_epoch), spec, partition.timestamp))
                })
            };
            PartitionWork { index, work: question }
        });
        let partitions = partitions.collect();
        topics.push(TopicWork {
            name: topic.name.clone(),
            id: known.map(|found| found.id).unwrap_or_default(),
            partitions,
        });
    }
    // Kafka's followers need the log's end, and the high watermark may wait for them. As in Kafka, it takes no further right.
    let is_consumer = NodeId(request.replica_id) == NodeId::NONE;
    let isolation = if is_consumer { Isolation::of(request.isolation_level) } else { Isolation::Replicate };
    // Versions before 10 have no timeout.
    let timeout = u64::try_from(request.timeout_ms).ok().filter(|millis| 0 < *millis).map(Duration::from_millis);
    let deadline = timeout.map(|timeout| context.now.instant + timeout.max(TIMEOUT_MIN));
    let look_up = |id, index, (known, spec, _): Question| match (
        apis.node.replicas.list_offset((id, index), isolation, known, spec),
        deadline,
    ) {
        (MaybeReady::Later(found), Some(deadline)) => {
            let found = before(apis.node.runtime().sleep_until(deadline), found);
            MaybeReady::Later(Box::pin(async { found.await.unwrap_or(Err(ErrorCode::RequestTimedOut)) }))
        }
        (found, _) => found,
    };
    apis.run_on_leaders(context, topics, request, look_up, answer)
}

impl Referral for ListOffsetsRequest<'_> {
    type Question = Question;
    type Outcome = Job<ListedOffset>;
    type Request = ListOffsetsRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, Question>>) -> Self::Request {
        let partition = |PartitionWork { index, work: (known, _, timestamp) }: PartitionWork<Question>| {
            ListOffsetsPartition { partition_index: index.0, current_leader_epoch: known.0, timestamp }
        };
        let topics = topics.into_iter().map(|topic| ListOffsetsTopic {
            name: topic.name,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        let ListOffsetsRequest { replica_id, isolation_level, timeout_ms, .. } = *self;
        ListOffsetsRequest { replica_id, isolation_level, topics: topics.collect(), timeout_ms, ..Default::default() }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError> {
        let response: ListOffsetsResponse<'_> = answer.read()?;
        let outcome = |one: ListOffsetsPartitionResponse| {
            let (offset, epoch) = (Offset(one.offset), LeaderEpoch(one.leader_epoch));
            accepted(one.error_code).map(|()| ListedOffset { offset, timestamp: Timestamp(one.timestamp), epoch })
        };
        Ok(response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).map(outcome).collect())
    }
}

/// Interprets a requested timestamp. Negative values have special meanings, each from a certain version on; any other
/// negative value is refused.
fn spec_of(version: i16, timestamp: i64) -> Result<OffsetSpec, ErrorCode> {
    let (spec, since) = match timestamp {
        -1 => (OffsetSpec::Latest, 0),
        -2 => (OffsetSpec::Earliest, 0),
        -3 => (OffsetSpec::MaxTimestamp, 7),
        -4 => (OffsetSpec::EarliestLocal, 8),
        -5 => (OffsetSpec::LatestTiered, 9),
        -6 => (OffsetSpec::EarliestPendingUpload, 11),
        time if 0 <= time => (OffsetSpec::Time(Timestamp(time)), 0),
        _ => return Err(ErrorCode::UnsupportedVersion),
    };
    if since <= version { Ok(spec) } else { Err(ErrorCode::UnsupportedVersion) }
}

fn answer(context: &Context<'_>, topics: Vec<TopicWork<'_, Job<ListedOffset>>>) -> Result<Encoded, Failure> {
    let topics = topics.into_iter().filter(|topic| !topic.partitions.is_empty()).map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            let code = partition.work.as_ref().err().copied().unwrap_or(ErrorCode::None);
            let found = partition.work.unwrap_or(ListedOffset::NOTHING);
            ListOffsetsPartitionResponse {
                partition_index: partition.index.0,
                error_code: code.code(),
                timestamp: found.timestamp.0,
                offset: found.offset.0,
                leader_epoch: if EPOCHS <= context.version() { found.epoch.0 } else { LeaderEpoch::NONE.0 },
                ..Default::default()
            }
        });
        ListOffsetsTopicResponse { name: topic.name, partitions: partitions.collect() }
    });
    context.head.encode(&ListOffsetsResponse { throttle_time_ms: context.head.throttle(), topics: topics.collect() })
}
