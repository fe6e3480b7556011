//! Lists the groups of all types, and reads their committed offsets, a thousand groups in one request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_client::admin::check;
use ottla_client::connection::Answer;
use ottla_client::{ClientError, ErrorCode};
use ottla_vocabulary::{NodeId, Offset};
use ottla_wire::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_wire::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_wire::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ListGroupsRequest, ListGroupsResponse,
    OffsetFetchRequest, OffsetFetchResponse,
};

use super::brokers::{Brokers, Failures};
use crate::Problem;
use crate::image::{Group, Image, Reading};

/// The groups in one request for offsets. A coordinator serves nobody else meanwhile.
const GROUPS_AT_ONCE: usize = 1000;

/// The last version of OffsetFetch that names topics.
const FETCH_VERSION: i16 = 9;

/// Reads the groups. Those whose coordinator fails stay as they were in `before`.
pub(super) async fn read(brokers: &mut Brokers, before: &Image, image: &mut Image) {
    let mut failures = list(brokers, before, image).await;
    for is_share in [false, true] {
        let mut waiting: BTreeMap<NodeId, Vec<Arc<str>>> = BTreeMap::new();
        for group in &image.groups {
            if (&*group.kind == "share") == is_share {
                waiting.entry(group.coordinator).or_default().push(Arc::clone(&group.id));
            }
        }
        while !waiting.is_empty() {
            failures.extend(read_some(brokers, &mut waiting, is_share, image).await);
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
    let request = ListGroupsRequest::default();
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

/// Takes some of each coordinator's waiting groups, and reads their offsets.
async fn read_some(
    brokers: &mut Brokers,
    waiting: &mut BTreeMap<NodeId, Vec<Arc<str>>>,
    is_share: bool,
    image: &mut Image,
) -> Failures {
    let (mut of_consumers, mut of_shares) = (BTreeMap::new(), BTreeMap::new());
    for (coordinator, ids) in waiting {
        let ids = ids.drain(ids.len().saturating_sub(GROUPS_AT_ONCE)..).map(|id| id.to_string().into());
        if is_share {
            let groups = ids.map(|group_id| DescribeShareGroupOffsetsRequestGroup { group_id, topics: None });
            of_shares.insert(*coordinator, DescribeShareGroupOffsetsRequest { groups: groups.collect() });
        } else {
            let groups = ids.map(|group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() });
            of_consumers.insert(*coordinator, OffsetFetchRequest { groups: groups.collect(), ..Default::default() });
        }
    }
    let mut failures = brokers.ask_each(FETCH_VERSION, of_consumers, |_, answer| read_commits(answer, image)).await;
    failures.extend(brokers.ask_each(i16::MAX, of_shares, |_, answer| read_shares(answer, image)).await);
    failures
}

fn read_commits(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    let response: OffsetFetchResponse<'_> = answer.read()?;
    let results = response.groups.iter().map(|group| {
        check("OffsetFetch", group.error_code, None)?;
        let readings = group.topics.iter().filter_map(|topic| {
            let commits = topic.partitions.iter().filter(|one| one.error_code == 0);
            reading(image, &topic.name, commits.map(|one| (one.partition_index, Offset(one.committed_offset))))
        });
        let readings = readings.collect();
        store(image, &group.group_id, readings);
        Ok(())
    });
    first_failure(results.collect())
}

fn read_shares(answer: &Answer<'_>, image: &mut Image) -> Result<(), ClientError> {
    let response: DescribeShareGroupOffsetsResponse<'_> = answer.read()?;
    let results = response.groups.iter().map(|group| {
        check("DescribeShareGroupOffsets", group.error_code, group.error_message.as_deref())?;
        let readings = group.topics.iter().filter_map(|topic| {
            let starts = topic.partitions.iter().filter(|one| one.error_code == 0);
            reading(image, &topic.topic_name, starts.map(|one| (one.partition_index, Offset(one.start_offset))))
        });
        let readings = readings.collect();
        store(image, &group.group_id, readings);
        Ok(())
    });
    first_failure(results.collect())
}

/// Returns the first error, except that of a group that was deleted after it was listed.
fn first_failure(results: Vec<Result<(), ClientError>>) -> Result<(), ClientError> {
    let mut errors = results.into_iter().filter_map(Result::err);
    errors.find(|error| error.code() != Some(ErrorCode::GroupIdNotFound)).map_or(Ok(()), Err)
}

/// Returns a reading that has only its commits, or `None` if there are none on existing partitions.
fn reading(image: &Image, topic: &str, commits: impl Iterator<Item = (i32, Offset)>) -> Option<Reading> {
    let topic = image.topic(topic)?;
    let commits = commits.filter(|(number, offset)| 0 <= offset.0 && topic.partition(*number).is_some());
    let mut commits: Box<[(i32, Offset)]> = commits.collect();
    commits.sort_unstable();
    (!commits.is_empty()).then(|| Reading { topic: Arc::clone(&topic.name), commits, ..Reading::default() })
}

fn store(image: &mut Image, id: &str, mut readings: Vec<Reading>) {
    readings.sort_by(|one, other| one.topic.cmp(&other.topic));
    readings.shrink_to_fit();
    if let Ok(place) = image.groups.binary_search_by(|group| (*group.id).cmp(id)) {
        image.groups[place].readings = readings;
    }
}

/// Returns the one copy of a word that many groups have.
fn shared(words: &mut BTreeSet<Arc<str>>, word: &str) -> Arc<str> {
    words.get(word).cloned().unwrap_or_else(|| {
        let new: Arc<str> = word.into();
        words.insert(Arc::clone(&new));
        new
    })
}
