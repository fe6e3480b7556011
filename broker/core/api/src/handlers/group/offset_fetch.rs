//! OffsetFetch: returns the committed offsets of groups. Needs Describe on each group and on each topic. A request for
//! all of a group's offsets omits the topics that the client may not describe.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::request::{Committed, Fetched, Partition};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, MemberId, PartitionIndex, TopicId, TopicName, Uuid};
use ottla_wire::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use ottla_wire::{Array, ErrorCode, OffsetFetchRequest, OffsetFetchResponse};

use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now, topics};

/// The first version with a top-level error code.
const TOP_LEVEL_ERROR: i16 = 2;
/// The first version with several groups per request.
const MANY_GROUPS: i16 = 8;
/// The first version that identifies topics by id.
const BY_ID: i16 = 10;
/// Kafka's offset for "nothing is committed".
const NOTHING: i64 = -1;

/// The query for one coordinator. It is kept small, because a request can name very many groups with a few bytes each.
struct Question {
    group: GroupId,
    /// `None` for everything that the group has committed.
    partitions: Option<Box<[Partition]>>,
    /// `None` for an administrator.
    requester: Option<Box<Requester>>,
}

/// The member id and the member epoch of a request.
type Requester = (Option<MemberId>, i32);

const ADMINISTRATOR: Requester = (None, -1);

/// A group of the request, with the errors that are known without its coordinator.
#[derive(Clone, Debug)]
struct Group {
    id: String,
    /// Why the group was refused; `None` if the coordinator will reply.
    refusal: Option<ErrorCode>,
    /// The requested topics; `None` for all.
    topics: Option<Vec<Topic>>,
}

#[derive(Clone, Debug)]
struct Topic {
    name: String,
    id: Uuid,
    refusal: Option<ErrorCode>,
    partitions: Vec<PartitionIndex>,
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &OffsetFetchRequest<'_>) -> Answered {
    let (groups, questions) = read(context, request);
    if questions.is_empty() {
        return answer(context, groups, Vec::new()).map(now);
    }
    let require_stable = request.require_stable;
    let questions = questions.into_iter().map(move |Question { group, partitions, requester }| {
        let (partitions, (member, epoch)) =
            (partitions.map(Vec::from), requester.map_or(ADMINISTRATOR, |requester| *requester));
        (group.clone(), Request::OffsetFetch { group, partitions, require_stable, member, epoch })
    });
    apis.call_groups(context, questions, |context, replies| answer(context, groups, replies))
}

/// Returns the groups of the request, and the queries for those that the peer may describe.
fn read(context: &Context<'_>, request: &OffsetFetchRequest<'_>) -> (Vec<Group>, Vec<Question>) {
    let (mut groups, mut questions) = (Vec::new(), Vec::new());
    if context.version() < MANY_GROUPS {
        let named = request.topics.as_ref();
        let named = named.map(|named| named.iter().map(|topic| ((topic.name, Uuid::ZERO), topic.partition_indexes)));
        groups.push(ask(context, &request.group_id, ADMINISTRATOR, named, &mut questions));
    } else {
        // A repeated group is answered once, because it can have many offsets.
        let mut seen = BTreeSet::new();
        for group in request.groups.iter().filter(|group| seen.insert(group.group_id.clone())) {
            let named = group.topics.as_ref();
            let named =
                named.map(|named| named.iter().map(|topic| ((topic.name, topic.topic_id), topic.partition_indexes)));
            let requester = (group.member_id.as_deref().map(MemberId::new), group.member_epoch);
            groups.push(ask(context, &group.group_id, requester, named, &mut questions));
        }
    }
    (groups, questions)
}

/// Reads the part of the request for one group, and adds its query to `questions`.
fn ask<'a>(
    context: &Context<'_>,
    id: &str,
    requester: Requester,
    named: Option<impl Iterator<Item = ((Cow<'a, str>, Uuid), Array<'a, i32>)>>,
    questions: &mut Vec<Question>,
) -> Group {
    let refusal = may(context, Operation::Describe, id).err();
    let (is_everything, mut topics, mut wanted) = (named.is_none(), Vec::new(), Vec::new());
    // A committed offset with its metadata can be a thousand times larger than its request, so each is returned once.
    for ((name, id), partitions) in topics::distinct_partitions(named.into_iter().flatten()) {
        let found = refusal.map_or_else(|| find(context, &name, id), Err);
        if let Ok((topic, topic_id)) = &found {
            let topic_id = *topic_id;
            wanted.extend(partitions.iter().map(|&partition| Partition { topic: topic.clone(), topic_id, partition }));
        }
        topics.push(Topic { name: name.into_owned(), id, refusal: found.err(), partitions });
    }
    if refusal.is_none() {
        let requester = (requester != ADMINISTRATOR).then(|| Box::new(requester));
        let partitions = (!is_everything).then(|| wanted.into());
        questions.push(Question { group: GroupId::new(id), partitions, requester });
    }
    Group { id: id.to_owned(), refusal, topics: (!is_everything).then_some(topics) }
}

/// Resolves a requested topic. A named topic need not exist, because offsets can outlive their topic.
fn find(context: &Context<'_>, name: &str, id: Uuid) -> Result<(TopicName, TopicId), ErrorCode> {
    if BY_ID <= context.version() {
        let topic = topics::of_id(context, Operation::Describe, TopicId(id))?;
        return Ok((topic.name.clone(), topic.id));
    }
    if !context.allows(Operation::Describe, Resource::Topic(name)) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    // No offset can exist under an invalid name, and Kafka does not treat that as an error.
    let name = TopicName::new(name).map_err(|_| ErrorCode::None)?;
    Ok((name, TopicId::default()))
}

/// One partition of the response, independent of the version.
struct PartitionResult {
    index: PartitionIndex,
    committed: Option<Committed>,
    code: ErrorCode,
}

impl PartitionResult {
    fn of(index: PartitionIndex, fetched: Fetched) -> PartitionResult {
        let code = fetched.as_ref().err().copied().unwrap_or(ErrorCode::None);
        PartitionResult { index, committed: fetched.unwrap_or_default(), code }
    }
}

/// One topic of the response.
struct TopicResult {
    name: String,
    id: Uuid,
    partitions: Vec<PartitionResult>,
}

fn answer(context: &Context<'_>, groups: Vec<Group>, replies: Vec<GroupReply>) -> Result<Encoded, Failure> {
    let mut replies = replies.into_iter();
    let mut answers = Vec::with_capacity(groups.len());
    for group in groups {
        let reply = match group.refusal {
            Some(code) => Err(code),
            None => match replies.next() {
                Some(Ok(Reply::OffsetFetch(offsets))) => offsets,
                Some(Err(code)) => Err(code),
                _ => Err(ErrorCode::UnknownServerError),
            },
        };
        let result = match reply {
            Err(code) if context.version() < TOP_LEVEL_ERROR => Ok(refuse_each(group.topics, code)),
            reply => topic_results(context, group.topics, reply),
        };
        answers.push((group.id, result));
    }
    let throttle_time_ms = context.head.throttle();
    if MANY_GROUPS <= context.version() {
        let groups = answers.into_iter().map(|(id, result)| group_response(id, result));
        let groups = groups.collect();
        return context.head.encode(&OffsetFetchResponse { throttle_time_ms, groups, ..Default::default() });
    }
    let (code, topics) = match answers.pop() {
        Some((_, Ok(topics))) => (ErrorCode::None, topics),
        Some((_, Err(code))) => (code, Vec::new()),
        None => (ErrorCode::UnknownServerError, Vec::new()),
    };
    let topics = topics.into_iter().map(topic_response).collect();
    context.head.encode(&OffsetFetchResponse {
        throttle_time_ms,
        topics,
        error_code: code.code(),
        ..Default::default()
    })
}

/// Returns the response topics of one group: the requested ones, or all that have offsets.
fn topic_results(
    context: &Context<'_>,
    asked: Option<Vec<Topic>>,
    reply: Result<Vec<(Partition, Fetched)>, ErrorCode>,
) -> Result<Vec<TopicResult>, ErrorCode> {
    let offsets = reply?;
    let Some(asked) = asked else { return Ok(all_topic_results(context, offsets)) };
    let mut offsets = offsets.into_iter();
    let topics = asked.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|index| match topic.refusal {
            Some(code) => PartitionResult { index, committed: None, code },
            None => PartitionResult::of(index, offsets.next().map_or(Ok(None), |(_, fetched)| fetched)),
        });
        TopicResult { name: topic.name, id: topic.id, partitions: partitions.collect() }
    });
    Ok(topics.collect())
}

/// Repeats a top-level error for every partition. Otherwise an old client would conclude that nothing is committed.
fn refuse_each(asked: Option<Vec<Topic>>, code: ErrorCode) -> Vec<TopicResult> {
    let topics = asked.into_iter().flatten().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|index| PartitionResult { index, committed: None, code });
        TopicResult { name: topic.name, id: topic.id, partitions: partitions.collect() }
    });
    topics.collect()
}

fn all_topic_results(context: &Context<'_>, offsets: Vec<(Partition, Fetched)>) -> Vec<TopicResult> {
    let mut topics: Vec<TopicResult> = Vec::new();
    for (partition, committed) in offsets {
        let name = partition.topic.as_str();
        if !context.allows_quietly(Operation::Describe, Resource::Topic(name)) {
            continue;
        }
        let known = context.view.image.topics.by_text(name).map(|topic| topic.id.0);
        // A deleted topic has no id to identify it by.
        if BY_ID <= context.version() && known.is_none() {
            continue;
        }
        if topics.last().is_none_or(|last| last.name != name) {
            topics.push(TopicResult { name: name.to_owned(), id: known.unwrap_or_default(), partitions: Vec::new() });
        }
        if let Some(topic) = topics.last_mut() {
            topic.partitions.push(PartitionResult::of(partition.partition, committed));
        }
    }
    topics
}

fn group_response<'a>(id: String, result: Result<Vec<TopicResult>, ErrorCode>) -> OffsetFetchResponseGroup<'a> {
    let (error_code, topics) = match result {
        Ok(topics) => (ErrorCode::None.code(), topics),
        Err(code) => (code.code(), Vec::new()),
    };
    let topics = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            let (offset, epoch, metadata) = parts(partition.committed);
            OffsetFetchResponsePartitions {
                partition_index: partition.index.0,
                committed_offset: offset,
                committed_leader_epoch: epoch,
                metadata: Some(metadata.into()),
                error_code: partition.code.code(),
            }
        });
        OffsetFetchResponseTopics { name: topic.name.into(), topic_id: topic.id, partitions: partitions.collect() }
    });
    OffsetFetchResponseGroup { group_id: id.into(), topics: topics.collect(), error_code }
}

fn topic_response<'a>(topic: TopicResult) -> OffsetFetchResponseTopic<'a> {
    let partitions = topic.partitions.into_iter().map(|partition| {
        let (offset, epoch, metadata) = parts(partition.committed);
        OffsetFetchResponsePartition {
            partition_index: partition.index.0,
            committed_offset: offset,
            committed_leader_epoch: epoch,
            metadata: Some(metadata.into()),
            error_code: partition.code.code(),
        }
    });
    OffsetFetchResponseTopic { name: topic.name.into(), partitions: partitions.collect() }
}

fn parts(committed: Option<Committed>) -> (i64, i32, String) {
    committed.map_or((NOTHING, -1, String::new()), |one| (one.offset.0, one.leader_epoch.0, one.metadata))
}
