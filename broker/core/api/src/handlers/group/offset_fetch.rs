//! OffsetFetch: returns the committed offsets of groups. Needs Describe on each group and on each topic. A request for
//! all of a group's offsets omits the topics that the client may not describe.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::request::{Fetched, Partition};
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

/// One topic of the response, independent of the version.
struct TopicResult {
    name: String,
    id: Uuid,
    partitions: Vec<(PartitionIndex, Fetched)>,
}

fn answer(context: &Context<'_>, groups: Vec<Group>, replies: Vec<GroupReply>) -> Result<Encoded, Failure> {
    let mut response = OffsetFetchResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    let (mut replies, mut answered) = (replies.into_iter(), Vec::with_capacity(groups.len()));
    for Group { id, refusal, topics } in groups {
        let reply = match refusal.map(Err).or_else(|| replies.next()) {
            Some(Ok(Reply::OffsetFetch(offsets))) => offsets,
            Some(Err(code)) => Err(code),
            _ => Err(ErrorCode::UnknownServerError),
        };
        let (error_code, topics) = match (reply, topics) {
            (Ok(offsets), None) => (0, all_results(context, offsets)),
            (Ok(offsets), Some(asked)) => {
                let mut offsets = offsets.into_iter();
                let mut next = || offsets.next().map_or(Ok(None), |(_, fetched)| fetched);
                (0, results(asked, |refusal| refusal.map_or_else(&mut next, Err)))
            }
            // Without the error in every partition, an old client would conclude that nothing is committed.
            (Err(code), Some(asked)) if context.version() < TOP_LEVEL_ERROR => (0, results(asked, |_| Err(code))),
            (Err(_), None) if context.version() < TOP_LEVEL_ERROR => (0, Vec::new()),
            (Err(code), _) => (code.code(), Vec::new()),
        };
        if MANY_GROUPS <= context.version() {
            let topics = topics.into_iter().map(topic_response).collect();
            answered.push(OffsetFetchResponseGroup { group_id: id.into(), topics, error_code });
        } else {
            (response.error_code, response.topics) = (error_code, topics.into_iter().map(old_topic_response).collect());
        }
    }
    context.head.encode(&OffsetFetchResponse { groups: answered.into(), ..response })
}

/// Returns the requested topics. `fetched` gives the result of each partition, from the refusal of its topic.
fn results(asked: Vec<Topic>, mut fetched: impl FnMut(Option<ErrorCode>) -> Fetched) -> Vec<TopicResult> {
    let topics = asked.into_iter().map(|Topic { name, id, refusal, partitions }| TopicResult {
        name,
        id,
        partitions: partitions.into_iter().map(|index| (index, fetched(refusal))).collect(),
    });
    topics.collect()
}

/// Returns all topics that have offsets.
fn all_results(context: &Context<'_>, offsets: Vec<(Partition, Fetched)>) -> Vec<TopicResult> {
    let mut topics: Vec<TopicResult> = Vec::new();
    for (partition, fetched) in offsets {
        let (name, result) = (partition.topic.as_str(), (partition.partition, fetched));
        if !context.allows_quietly(Operation::Describe, Resource::Topic(name)) {
            continue;
        }
        let id = context.view.image.topics.by_text(name).map(|topic| topic.id.0);
        match topics.last_mut() {
            // A deleted topic has no id to identify it by.
            _ if BY_ID <= context.version() && id.is_none() => {}
            Some(last) if last.name == name => last.partitions.push(result),
            _ => {
                let id = id.unwrap_or_default();
                topics.push(TopicResult { name: name.to_owned(), id, partitions: vec![result] });
            }
        }
    }
    topics
}

fn topic_response<'a>(TopicResult { name, id, partitions }: TopicResult) -> OffsetFetchResponseTopics<'a> {
    let partitions = partitions.into_iter().map(partition_response).collect();
    OffsetFetchResponseTopics { name: name.into(), topic_id: id, partitions }
}

fn old_topic_response<'a>(topic: TopicResult) -> OffsetFetchResponseTopic<'a> {
    let partitions = topic.partitions.into_iter().map(partition_response).map(|one| OffsetFetchResponsePartition {
        partition_index: one.partition_index,
        committed_offset: one.committed_offset,
        committed_leader_epoch: one.committed_leader_epoch,
        metadata: one.metadata,
        error_code: one.error_code,
    });
    OffsetFetchResponseTopic { name: topic.name.into(), partitions: partitions.collect() }
}

fn partition_response<'a>((index, fetched): (PartitionIndex, Fetched)) -> OffsetFetchResponsePartitions<'a> {
    let error_code = fetched.as_ref().map_or_else(|code| code.code(), |_| 0);
    let committed = fetched.unwrap_or_default();
    OffsetFetchResponsePartitions {
        partition_index: index.0,
        committed_offset: committed.as_ref().map_or(NOTHING, |one| one.offset.0),
        committed_leader_epoch: committed.as_ref().map_or(-1, |one| one.leader_epoch.0),
        metadata: Some(committed.map(|one| one.metadata).unwrap_or_default().into()),
        error_code,
    }
}
