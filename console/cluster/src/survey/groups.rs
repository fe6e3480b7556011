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
    ListGroupsResponse, Message, OffsetFetchRequest, OffsetFetchResponse, Reader,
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

/// The things that coordinators are asked, in order. Assignments show the topics in which a group has no commit yet.
#[derive(Clone, Copy)]
enum Question {
    ClassicAssignments,
    Assignments,
    Commits,
    Shares,
}

/// Reads the groups. Those whose coordinator fails stay as they were in `before`.
pub(super) async fn read(brokers: &mut Brokers, before: &Image, image: &mut Image) {
    let mut failures = list(brokers, before, image).await;
    for question in [Question::ClassicAssignments, Question::Assignments, Question::Commits, Question::Shares] {
        let mut waiting: BTreeMap<NodeId, Vec<Arc<str>>> = BTreeMap::new();
        for group in image.groups.iter().filter(|group| question.concerns(group)) {
            waiting.entry(group.coordinator).or_default().push(Arc::clone(&group.id));
        }
        while !waiting.is_empty() {
            failures.extend(question.ask(brokers, &mut waiting, image).await);
            waiting.retain(|_, ids| !ids.is_empty());
        }
    }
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

impl Question {
    fn concerns(self, group: &Group) -> bool {
        let is_due = group.assigned.is_none() && &*group.state == "Stable";
        match self {
            Question::ClassicAssignments => is_due && &*group.kind == "classic" && &*group.protocol == "consumer",
            Question::Assignments => is_due && &*group.kind == "consumer",
            Question::Commits => &*group.kind != "share",
            Question::Shares => &*group.kind == "share",
        }
    }

    /// Takes some of each coordinator's waiting groups, and asks about them.
    async fn ask(
        self,
        brokers: &mut Brokers,
        waiting: &mut BTreeMap<NodeId, Vec<Arc<str>>>,
        image: &mut Image,
    ) -> Failures {
        let some = waiting.iter_mut().map(|(coordinator, ids)| {
            let ids = ids.drain(ids.len().saturating_sub(GROUPS_AT_ONCE)..);
            (*coordinator, ids.map(|id| Cow::from(id.to_string())))
        });
        let read = |_, answer: &Answer<'_>| self.read(answer, image);
        match self {
            Question::ClassicAssignments => {
                let all =
                    some.map(|(at, ids)| (at, DescribeGroupsRequest { groups: ids.collect(), ..Default::default() }));
                brokers.ask_each(i16::MAX, all.collect(), read).await
            }
            Question::Assignments => {
                let request = |group_ids| ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
                brokers.ask_each(i16::MAX, some.map(|(at, ids)| (at, request(ids.collect()))).collect(), read).await
            }
            Question::Commits => {
                let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
                let all = some.map(|(at, ids)| {
                    (at, OffsetFetchRequest { groups: ids.map(group).collect(), ..Default::default() })
                });
                brokers.ask_each(FETCH_VERSION, all.collect(), read).await
            }
            Question::Shares => {
                let group = |group_id| DescribeShareGroupOffsetsRequestGroup { group_id, topics: None };
                let all =
                    some.map(|(at, ids)| (at, DescribeShareGroupOffsetsRequest { groups: ids.map(group).collect() }));
                brokers.ask_each(i16::MAX, all.collect(), read).await
            }
        }
    }

    /// Stores an answer. Returns the first error, except that of a group that was deleted after it was listed.
    fn read(self, answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
        let mut results = Vec::new();
        match self {
            Question::ClassicAssignments => {
                for group in &answer.read::<DescribeGroupsResponse<'_>>()?.groups {
                    let topics = group.members.iter().flat_map(|one| assigned_topics(&one.member_assignment));
                    assign(image, &group.group_id, &topics.collect());
                }
            }
            Question::Assignments => {
                for group in &answer.read::<ConsumerGroupDescribeResponse<'_>>()?.groups {
                    let mut topics = BTreeSet::new();
                    for member in &group.members {
                        topics.extend(member.assignment.topic_partitions.iter().map(|one| one.topic_name.to_string()));
                    }
                    assign(image, &group.group_id, &topics);
                }
            }
            Question::Commits => {
                for group in &answer.read::<OffsetFetchResponse<'_>>()?.groups {
                    let readings = Vec::from_iter(group.topics.iter().filter_map(|topic| {
                        let commits = topic.partitions.iter().filter(|one| one.error_code == 0);
                        reading(image, &topic.name, commits.map(|one| (one.partition_index, one.committed_offset)))
                    }));
                    results.push(
                        check("OffsetFetch", group.error_code, None).map(|()| store(image, &group.group_id, readings)),
                    );
                }
            }
            Question::Shares => {
                for group in &answer.read::<DescribeShareGroupOffsetsResponse<'_>>()?.groups {
                    let readings = Vec::from_iter(group.topics.iter().filter_map(|topic| {
                        let starts = topic.partitions.iter().filter(|one| one.error_code == 0);
                        reading(image, &topic.topic_name, starts.map(|one| (one.partition_index, one.start_offset)))
                    }));
                    let checked = check("DescribeShareGroupOffsets", group.error_code, group.error_message.as_deref());
                    results.push(checked.map(|()| store(image, &group.group_id, readings)));
                }
            }
        }
        let mut errors = results.into_iter().filter_map(Result::err);
        errors.find(|error| error.code() != Some(ErrorCode::GroupIdNotFound)).map_or(Ok(()), Err)
    }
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
