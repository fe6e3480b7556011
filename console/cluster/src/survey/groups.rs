//! Lists the groups of all types, and reads their assigned topics and committed offsets, a thousand groups in one request.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_client::admin::check;
use ottla_client::connection::Answer;
use ottla_client::{ClientError, ErrorCode};
use ottla_vocabulary::{NodeId, Offset};
use ottla_wire::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_wire::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_wire::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerProtocolAssignment, DescribeGroupsRequest,
    DescribeGroupsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ListGroupsRequest,
    ListGroupsResponse, Message, OffsetFetchRequest, OffsetFetchResponse, Reader, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};

use super::brokers::{Brokers, Failures};
use crate::image::{Group, Image, Reading};
use crate::{Problem, now};

/// The groups in one request for offsets. A coordinator serves nobody else meanwhile.
const GROUPS_AT_ONCE: usize = 1000;

/// The last version of OffsetFetch that names topics.
const FETCH_VERSION: i16 = 9;

/// The milliseconds after which assignments are read again. A short rebalance may fall between two rounds.
const ASSIGNMENTS_MS: i64 = 30_000;

/// The ids of the groups in one request.
type Ids = std::vec::IntoIter<Cow<'static, str>>;

/// Reads the groups. Those whose coordinator fails stay as they were in `before`.
pub(super) async fn read(brokers: &mut Brokers, before: &Image, image: &mut Image) {
    let mut failures = list(brokers, before, image).await;
    // Only its assignment shows a topic in which a group has no commit yet.
    let is_due =
        |group: &Group, kind: &str| group.assigned.is_none() && &*group.state == "Stable" && *group.kind == *kind;
    let is_classic = |group: &Group| is_due(group, "classic") && &*group.protocol == "consumer";
    let request = |ids: Ids| DescribeGroupsRequest { groups: ids.collect(), ..Default::default() };
    failures.extend(ask(brokers, image, is_classic, (request, i16::MAX), read_classic).await);
    let request = |ids: Ids| ConsumerGroupDescribeRequest { group_ids: ids.collect(), ..Default::default() };
    failures.extend(ask(brokers, image, |group| is_due(group, "consumer"), (request, i16::MAX), read_members).await);
    let request = |ids: Ids| ShareGroupDescribeRequest { group_ids: ids.collect(), ..Default::default() };
    failures.extend(ask(brokers, image, |group| is_due(group, "share"), (request, i16::MAX), read_sharers).await);
    let request = |ids: Ids| StreamsGroupDescribeRequest { group_ids: ids.collect(), ..Default::default() };
    failures.extend(ask(brokers, image, |group| is_due(group, "streams"), (request, i16::MAX), read_topologies).await);
    let one = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let request = |ids: Ids| OffsetFetchRequest { groups: ids.map(one).collect(), ..Default::default() };
    failures.extend(ask(brokers, image, |group| &*group.kind != "share", (request, FETCH_VERSION), read_commits).await);
    let one = |group_id| DescribeShareGroupOffsetsRequestGroup { group_id, topics: None };
    let request = |ids: Ids| DescribeShareGroupOffsetsRequest { groups: ids.map(one).collect() };
    failures.extend(ask(brokers, image, |group| &*group.kind == "share", (request, i16::MAX), read_shares).await);
    if let Some((broker, error)) = failures.first_key_value() {
        image.groups_gap = Some(Problem::of_client(format_args!("read the groups of broker {broker}"), error));
    }
    let Image { groups, topics, .. } = image;
    for (place, group) in (0..).zip(groups) {
        group.readings.retain(|reading| {
            let found = topics.binary_search_by(|topic| topic.name.cmp(&reading.topic));
            found.map(|topic| topics[topic].readers.push(place)).is_ok()
        });
    }
}

/// Fills the image with the groups, each with its earlier readings.
async fn list(brokers: &mut Brokers, before: &Image, image: &mut Image) -> Failures {
    let (mut groups, mut words, mut answered) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    let (request, is_due) = (ListGroupsRequest::default(), before.as_of.0 / ASSIGNMENTS_MS != now().0 / ASSIGNMENTS_MS);
    let listing = brokers.ask_all(&request, |coordinator, answer| {
        let response: ListGroupsResponse<'_> = answer.read()?;
        check("ListGroups", response.error_code, None)?;
        answered.insert(coordinator);
        groups.extend(response.groups.iter().map(|listed| {
            let earlier = before.group(&listed.group_id);
            // Brokers before 3.8 have only classic groups, and do not say so.
            let kind =
                if listed.group_type.is_empty() { "classic".to_owned() } else { listed.group_type.to_lowercase() };
            Group {
                id: earlier.map_or_else(|| Arc::from(&*listed.group_id), |earlier| Arc::clone(&earlier.id)),
                kind: shared(&mut words, &kind),
                protocol: shared(&mut words, &listed.protocol_type),
                state: shared(&mut words, &listed.group_state),
                coordinator,
                had_members_at: earlier
                    .and_then(|one| one.has_members().then_some(before.as_of).or(one.had_members_at)),
                assigned: earlier
                    .filter(|one| !is_due && *one.state == *listed.group_state)
                    .and_then(|one| one.assigned.clone()),
                readings: earlier.map(|earlier| earlier.readings.clone()).unwrap_or_default(),
            }
        }));
        Ok(())
    });
    let failures = listing.await;
    let shards = image.topic("__consumer_offsets").map_or(&[][..], |topic| &topic.partitions[..]);
    if shards.iter().any(|shard| shard.placement.leader.is_none()) {
        let message = "some partitions of __consumer_offsets have no leader".to_owned();
        let error = ClientError::Refused { request: "ListGroups", code: ErrorCode::CoordinatorNotAvailable, message };
        image.groups_gap = Some(Problem::of_client("read all groups", &error));
    }
    if image.groups_gap.is_some() || !failures.is_empty() {
        groups.extend(before.groups.iter().filter(|group| !answered.contains(&group.coordinator)).cloned());
    }
    // The sort is stable, so a group that has moved keeps its new coordinator.
    groups.sort_by(|one, other| one.id.cmp(&other.id));
    groups.dedup_by(|one, other| one.id == other.id);
    groups.shrink_to_fit();
    image.groups = groups;
    failures
}

/// Asks the coordinators about some of their groups.
async fn ask<'a, Request: Message<'a>>(
    brokers: &mut Brokers,
    image: &mut Image,
    is_meant: impl Fn(&Group) -> bool,
    (request, version_max): (impl Fn(Ids) -> Request, i16),
    read: fn(&Answer<'_>, &mut Image) -> Result<(), ClientError>,
) -> Failures {
    let (mut waiting, mut failures) = (BTreeMap::<NodeId, Vec<Cow<'static, str>>>::new(), Failures::new());
    for group in image.groups.iter().filter(|group| is_meant(group)) {
        waiting.entry(group.coordinator).or_default().push(group.id.to_string().into());
    }
    while !waiting.is_empty() {
        let mut requests = BTreeMap::new();
        waiting.retain(|at, ids| {
            requests.insert(*at, request(ids.split_off(ids.len().saturating_sub(GROUPS_AT_ONCE)).into_iter()));
            !ids.is_empty()
        });
        failures.extend(brokers.ask_each(version_max, requests, |_, answer| read(answer, image)).await);
    }
    failures
}

fn read_classic(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    for group in &answer.read::<DescribeGroupsResponse<'_>>()?.groups {
        let topics = group.members.iter().flat_map(|one| assigned_topics(&one.member_assignment));
        assign(image, &group.group_id, &topics.collect());
    }
    Ok(())
}

fn read_members(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    for group in &answer.read::<ConsumerGroupDescribeResponse<'_>>()?.groups {
        let mut topics = BTreeSet::new();
        for member in &group.members {
            topics.extend(member.assignment.topic_partitions.iter().map(|one| one.topic_name.to_string()));
        }
        assign(image, &group.group_id, &topics);
    }
    Ok(())
}

fn read_sharers(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    for group in &answer.read::<ShareGroupDescribeResponse<'_>>()?.groups {
        let mut topics = BTreeSet::new();
        for member in &group.members {
            topics.extend(member.assignment.topic_partitions.iter().map(|one| one.topic_name.to_string()));
        }
        assign(image, &group.group_id, &topics);
    }
    Ok(())
}

fn read_topologies(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    for group in &answer.read::<StreamsGroupDescribeResponse<'_>>()?.groups {
        let mut topics = BTreeSet::new();
        for part in group.topology.iter().flat_map(|one| &one.subtopologies).flatten() {
            topics.extend(part.source_topics.iter().map(|name| name.to_string()));
            topics.extend(part.repartition_source_topics.iter().map(|topic| topic.name.to_string()));
        }
        assign(image, &group.group_id, &topics);
    }
    Ok(())
}

fn read_commits(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    first_failure(answer.read::<OffsetFetchResponse<'_>>()?.groups.iter().map(|group| {
        check("OffsetFetch", group.error_code, None)?;
        let readings = Vec::from_iter(group.topics.iter().filter_map(|topic| {
            let commits = topic.partitions.iter().filter(|one| one.error_code == 0);
            reading(image, &topic.name, commits.map(|one| (one.partition_index, one.committed_offset)))
        }));
        store(image, &group.group_id, readings);
        Ok(())
    }))
}

fn read_shares(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    first_failure(answer.read::<DescribeShareGroupOffsetsResponse<'_>>()?.groups.iter().map(|group| {
        check("DescribeShareGroupOffsets", group.error_code, group.error_message.as_deref())?;
        let readings = Vec::from_iter(group.topics.iter().filter_map(|topic| {
            let starts = topic.partitions.iter().filter(|one| one.error_code == 0);
            reading(image, &topic.topic_name, starts.map(|one| (one.partition_index, one.start_offset)))
        }));
        store(image, &group.group_id, readings);
        Ok(())
    }))
}

/// Consumes all results, and returns the first error, except that of a group that was deleted after it was listed.
fn first_failure(results: impl Iterator<Item = Result<(), ClientError>>) -> Result<(), ClientError> {
    let errors = results.filter_map(Result::err).filter(|error| error.code() != Some(ErrorCode::GroupIdNotFound));
    errors.reduce(|first, _| first).map_or(Ok(()), Err)
}

/// Decodes the assignment of a classic member. It begins with its version, and later versions only append fields.
fn assigned_topics(bytes: &[u8]) -> Vec<String> {
    let assignment = ConsumerProtocolAssignment::read(&mut Reader::new(bytes.get(2..).unwrap_or_default()), 0);
    assignment.map_or(Vec::new(), |all| all.assigned_partitions.iter().map(|one| one.topic.to_string()).collect())
}

fn assign(image: &mut Image, id: &str, topics: &BTreeSet<String>) {
    let topics = topics.iter().filter_map(|name| Some(Arc::clone(&image.topic(name)?.name))).collect();
    if let Ok(place) = image.groups.binary_search_by(|group| (*group.id).cmp(id)) {
        image.groups[place].assigned = Some(topics);
    }
}

/// Returns a reading that has only its commits, or `None` if the topic does not exist.
fn reading(image: &Image, topic: &str, known: impl IntoIterator<Item = (i32, i64)>) -> Option<Reading> {
    let (topic, known) = (image.topic(topic)?, BTreeMap::from_iter(known));
    let commits = (0..topic.partitions.len() as i32).map(|number| (number, Offset(*known.get(&number).unwrap_or(&-1))));
    Some(Reading { topic: Arc::clone(&topic.name), commits: commits.collect(), is_fresh: true, ..Reading::default() })
}

fn store(image: &mut Image, id: &str, mut readings: Vec<Reading>) {
    let Ok(place) = image.groups.binary_search_by(|group| (*group.id).cmp(id)) else { return };
    readings.retain(|reading| reading.commits.iter().any(|(_, offset)| 0 <= offset.0));
    readings.extend(image.groups[place].assigned.iter().flatten().filter_map(|topic| reading(image, topic, [])));
    // The sort is stable, so a topic keeps the reading that has commits.
    readings.sort_by(|one, other| one.topic.cmp(&other.topic));
    readings.dedup_by(|one, other| one.topic == other.topic);
    readings.shrink_to_fit();
    image.groups[place].readings = readings;
}

/// Returns the one copy of a word that many groups have.
fn shared(words: &mut BTreeSet<Arc<str>>, word: &str) -> Arc<str> {
    words.get(word).cloned().unwrap_or_else(|| {
        let new: Arc<str> = word.into();
        words.insert(Arc::clone(&new));
        new
    })
}
