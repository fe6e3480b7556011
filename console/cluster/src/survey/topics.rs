//! Reads the topics, and offsets of their partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_client::{ClientError, ErrorCode};
use ottla_observer::{gap, now};
use ottla_vocabulary::{NodeId, Offset, Timestamp, TopicId};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use ottla_wire::metadata_response::MetadataResponseTopic;
use ottla_wire::{ListOffsetsResponse, MetadataResponse};

use super::Interval;
use super::brokers::Brokers;
use crate::image::{Image, Partition, Placement, Topic};

/// The times that stand for the two ends of a partition in ListOffsets.
const LATEST: Timestamp = Timestamp(-1);
const EARLIEST: Timestamp = Timestamp(-2);

/// The offsets in one call of [`look_up`]. It bounds the memory of requests and responses to about 1 MiB.
const LOOKUPS_AT_ONCE: usize = 20_000;

/// A partition, by the place of its topic in the image and its number.
pub(super) type Place = (usize, i32);

/// Reads the running brokers and the topics. Figures that are read later in the round start as those of `before`.
pub(super) async fn read(brokers: &mut Brokers, before: &Image, image: &mut Image) -> Result<(), ClientError> {
    image.operations = brokers.look_up().await?;
    let (topics, failures) = brokers.ask_topics(|response| read_topics(response, before)).await?;
    image.facts.gaps.extend(failures.first().map(|failure| gap("some topics", failure)));
    image.topics = topics;
    Ok(())
}

/// Reads the starts of the logs and the high watermarks, stamps the image with their time, and derives the rates.
pub(super) async fn read_offsets(brokers: &mut Brokers, before: &Image, image: &mut Image) {
    let places = image.topics.iter().enumerate();
    let places =
        places.flat_map(|(place, topic)| (0..topic.partitions.len() as i32).map(move |number| (place, number)));
    let places: Vec<Place> = places.collect();
    let mut grown = vec![0_u64; image.topics.len()];
    for some in places.chunks(LOOKUPS_AT_ONCE) {
        let at = |time: Timestamp| Vec::from_iter(some.iter().map(|place| (*place, time)));
        for ((place, number), start, _) in look_up(brokers, image, &at(EARLIEST)).await {
            image.topics[place].partitions[number as usize].start = start;
        }
        for ((place, number), end, _) in look_up(brokers, image, &at(LATEST)).await {
            let partition = &mut image.topics[place].partitions[number as usize];
            let amount = partition.end().map_or(0, |known| end.0.saturating_sub(known.0).max(0));
            (grown[place], partition.end) = (grown[place].saturating_add(amount as u64), end);
            partition.is_fresh = true;
        }
    }
    image.as_of = now();
    let interval = Interval::between(before, image);
    for (topic, grown) in image.topics.iter_mut().zip(grown) {
        if topic.seen_since == Timestamp::default() {
            topic.seen_since = interval.until;
            continue;
        }
        let average = topic.messages_per_second.unwrap_or(0.0);
        topic.messages_per_second = Some(interval.rate(average, grown as f64, topic.seen_since));
        topic.written_at = (0 < grown).then_some(interval.until).or(topic.written_at);
    }
}

/// Asks the leaders for the first offsets at or after some times, and returns those that were answered with their
/// timestamps. `wanted` must be sorted.
pub(super) async fn look_up(
    brokers: &mut Brokers,
    image: &Image,
    wanted: &[(Place, Timestamp)],
) -> Vec<(Place, Offset, Timestamp)> {
    let mut found = Vec::with_capacity(wanted.len());
    let asking = brokers.ask_each(i16::MAX, requests(image, wanted), |_, answer| {
        let response: ListOffsetsResponse<'_> = answer.read()?;
        for topic in &response.topics {
            let Some(place) = image.topic_place(&topic.name) else { continue };
            let answered = topic.partitions.iter().filter(|one| one.error_code == 0);
            let known = answered.filter(|one| image.topics[place].partition(one.partition_index).is_some());
            found.extend(known.map(|one| ((place, one.partition_index), Offset(one.offset), Timestamp(one.timestamp))));
        }
        Ok(())
    });
    // A leader that fails is reported with its log directories.
    asking.await;
    found
}

fn requests<'a>(image: &'a Image, wanted: &[(Place, Timestamp)]) -> BTreeMap<NodeId, ListOffsetsRequest<'a>> {
    let mut by_leader: BTreeMap<NodeId, Vec<ListOffsetsTopic<'a>>> = BTreeMap::new();
    for of_topic in wanted.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
        let topic = &image.topics[of_topic[0].0.0];
        let mut led: BTreeMap<NodeId, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for &((_, partition_index), time) in of_topic {
            let Some(leader) = topic.partition(partition_index).and_then(|one| one.placement.leader) else { continue };
            let partition = ListOffsetsPartition { partition_index, timestamp: time.0, ..Default::default() };
            led.entry(leader).or_default().push(partition);
        }
        for (leader, partitions) in led {
            let named = ListOffsetsTopic { name: (&*topic.name).into(), partitions: partitions.into() };
            by_leader.entry(leader).or_default().push(named);
        }
    }
    let timeout_ms = super::TIMEOUT.as_millis() as i32 * 3 / 4;
    let request = |topics: Vec<ListOffsetsTopic<'a>>| ListOffsetsRequest {
        replica_id: NodeId::NONE.0,
        topics: topics.into(),
        timeout_ms,
        ..Default::default()
    };
    by_leader.into_iter().map(|(leader, topics)| (leader, request(topics))).collect()
}

/// Returns the topics, and the errors of those that could not be described.
fn read_topics(response: &MetadataResponse<'_>, before: &Image) -> (Vec<Topic>, Vec<&'static str>) {
    let (mut topics, mut failures, mut placements) = (Vec::new(), Vec::new(), BTreeSet::new());
    for topic in &response.topics {
        match ErrorCode::from(topic.error_code) {
            ErrorCode::None => topics.push(read_topic(&topic, before, &mut placements)),
            ErrorCode::UnknownTopicOrPartition => {}
            code => failures.push(code.message()),
        }
    }
    topics.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    topics.shrink_to_fit();
    (topics, failures)
}

fn read_topic(topic: &MetadataResponseTopic<'_>, before: &Image, placements: &mut BTreeSet<Arc<Placement>>) -> Topic {
    let (name, id, fresh) = (topic.name.as_deref().unwrap_or_default(), TopicId(topic.topic_id), Topic::default());
    let earlier = before.topic(name).filter(|earlier| earlier.id == id);
    let mut listed: Vec<_> = topic.partitions.iter().collect();
    listed.sort_by_key(|partition| partition.partition_index);
    let mut read = Placement::default();
    let partitions = listed.iter().map(|one| {
        read.leader = (0 <= one.leader_id).then_some(NodeId(one.leader_id));
        for (nodes, ids) in [(&mut read.replicas, &one.replica_nodes), (&mut read.in_sync, &one.isr_nodes)] {
            nodes.clear();
            nodes.extend(ids.iter().map(NodeId));
        }
        let placement = placements.get(&read).cloned().unwrap_or_else(|| {
            let new = Arc::new(read.clone());
            placements.insert(Arc::clone(&new));
            new
        });
        match earlier.and_then(|earlier| earlier.partition(one.partition_index)) {
            Some(known) => Partition { placement, is_fresh: false, ..*known },
            None => Partition::new(placement),
        }
    });
    Topic {
        name: earlier.map_or_else(|| name.into(), |earlier| Arc::clone(&earlier.name)),
        id,
        is_internal: topic.is_internal,
        partitions: partitions.collect(),
        operations: topic.topic_authorized_operations.into(),
        readers: Vec::new(),
        ..*earlier.unwrap_or(&fresh)
    }
}
