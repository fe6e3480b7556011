//! Builds a Fetch request for one broker and parses its response.

use std::collections::BTreeMap;

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, ProducerId};
use ottla_wire::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::{FetchResponse, Records};

use super::batches::Fetched;
use super::memory::Memory;
use super::{ConsumerSettings, Start, by_topic, tail};
use crate::admin::members::PartitionName;
use crate::admin::{check, millis};
use crate::connection::Connection;
use crate::error::ClientError;

/// The maximum bytes per partition, so that one response has room for several: Kafka's `max.partition.fetch.bytes`.
pub(super) const PARTITION_BYTES_MAX: i32 = 1024 * 1024;
/// The last version that names topics; later ones have ids. Every broker serves it.
pub(super) const VERSION_WITH_NAMES: i16 = 12;

/// Where to continue in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The next offset.
    pub offset: Offset,
    /// The epoch of the preceding batch, if it was read. The leader uses it to detect log truncation (KIP-320).
    pub last_epoch: LeaderEpoch,
}

/// The result for one partition.
#[derive(Debug)]
pub enum Found {
    /// Its batches.
    Batches(Fetched),
    /// The log was truncated, and matches the records read so far only up to this position at most.
    Truncated(Position),
}

/// A broker's answer for one partition.
#[derive(Debug)]
pub(super) enum Answer {
    /// It has read the partition.
    Found(Found),
    /// It is the leader, and this replica is nearer to the consumer.
    Nearer(NodeId),
}

impl Answer {
    /// Returns whether the answer has batches.
    pub(super) fn has_records(&self) -> bool {
        matches!(self, Answer::Found(Found::Batches(fetched)) if !fetched.bytes.is_empty())
    }

    /// Returns whether the answer has no batches, although the partition ends after this position.
    pub(super) fn leaves_out(&self, position: Start) -> bool {
        let (Answer::Found(Found::Batches(fetched)), Start::At(offset)) = (self, position) else { return false };
        fetched.bytes.is_empty() && Some(offset) < fetched.end
    }
}

/// The result for each partition.
pub(super) type Answers = BTreeMap<PartitionName, Result<Answer, ClientError>>;

/// Fetches from these positions, each paired with its current leader epoch. `turn` counts the requests to this broker.
pub(super) async fn call(
    connection: &mut Connection,
    positions: &BTreeMap<PartitionName, (Position, LeaderEpoch)>,
    settings: &ConsumerSettings,
    turn: usize,
    memory: &Memory,
) -> Result<Answers, ClientError> {
    /// The first version that has the epoch of the last fetched batch, from Kafka 2.7.
    const VERSION_WITH_EPOCHS: i16 = 12;
    // Without a reservation, all consumers that wait for room would fetch at once.
    let mut reserved = memory.hold(connection.expected_bytes);
    let has_epochs = connection.socket().await?.serves::<FetchRequest<'_>>(VERSION_WITH_EPOCHS);
    let request = FetchRequest {
        replica_id: NodeId::NONE.0,
        max_wait_ms: millis(settings.fetch_wait_max),
        min_bytes: i32::try_from(settings.fetch_bytes_min).unwrap_or(i32::MAX),
        max_bytes: i32::try_from(settings.fetch_bytes_max).unwrap_or(i32::MAX),
        isolation_level: settings.isolation as i8,
        topics: topics(positions, turn, has_epochs).into(),
        rack_id: settings.rack.as_deref().unwrap_or_default().into(),
        ..FetchRequest::default()
    };
    let (throttle_time_ms, answers) = {
        let admit = |bytes| memory.try_resize(&mut reserved, bytes);
        let Some(answer) = connection.call_if(VERSION_WITH_NAMES, &request, admit).await? else {
            return Ok(empty_answers(positions.keys()));
        };
        let response: FetchResponse<'_> = answer.read()?;
        (response.throttle_time_ms, answers(&response, positions.keys()))
    };
    connection.on_throttle(throttle_time_ms);
    let mut answers = answers?;
    let results = answers.iter_mut().filter_map(|(name, answer)| match answer {
        Ok(Answer::Found(Found::Batches(fetched))) => Some((name, positions.get(name)?.0.offset, fetched)),
        _ => None,
    });
    let results = results.collect();
    tail::fill(connection, results).await;
    Ok(answers)
}

fn answers<'a>(
    response: &FetchResponse<'_>,
    asked: impl Iterator<Item = &'a PartitionName>,
) -> Result<Answers, ClientError> {
    check("Fetch", response.error_code, None)?;
    // A consumer over its quota gets only a throttle time.
    if 0 < response.throttle_time_ms && response.responses.is_empty() {
        return Ok(empty_answers(asked));
    }
    let mut answers = Answers::new();
    for topic in &response.responses {
        for partition in &topic.partitions {
            let fetched = check("Fetch", partition.error_code, None).map(|()| {
                let nearer = NodeId(partition.preferred_read_replica);
                if nearer == NodeId::NONE { Answer::Found(found(&partition)) } else { Answer::Nearer(nearer) }
            });
            answers.insert((topic.topic.to_string(), partition.partition_index), fetched);
        }
    }
    Ok(answers)
}

fn empty_answers<'a>(asked: impl Iterator<Item = &'a PartitionName>) -> Answers {
    asked.map(|name| (name.clone(), Ok(Answer::Found(Found::Batches(Fetched::default()))))).collect()
}

/// Lists the partitions, rotated by `turn`. A broker fills its response in request order, so without rotation busy
/// partitions would starve the last ones.
pub fn topics(
    positions: &BTreeMap<PartitionName, (Position, LeaderEpoch)>,
    turn: usize,
    has_epochs: bool,
) -> Vec<FetchTopic<'_>> {
    let mut topics: Vec<_> = by_topic(positions).into_iter().collect();
    let count = topics.len().max(1);
    topics.rotate_left(turn % count);
    let topics = topics.into_iter().map(|(topic, mut partitions)| {
        let first = turn / count % partitions.len();
        partitions.rotate_left(first);
        let partitions = partitions.into_iter().map(|(partition, (position, leader_epoch))| FetchPartition {
            partition,
            current_leader_epoch: leader_epoch.0,
            fetch_offset: position.offset.0,
            last_fetched_epoch: if has_epochs { position.last_epoch.0 } else { -1 },
            partition_max_bytes: PARTITION_BYTES_MAX,
            ..FetchPartition::default()
        });
        FetchTopic { topic: topic.into(), partitions: partitions.collect(), ..FetchTopic::default() }
    });
    topics.collect()
}

pub(crate) fn found(partition: &PartitionData<'_>) -> Found {
    let cut = &partition.diverging_epoch;
    if 0 <= cut.end_offset {
        return Found::Truncated(Position { offset: Offset(cut.end_offset), last_epoch: LeaderEpoch(cut.epoch) });
    }
    if 0 <= partition.preferred_read_replica {
        let preferred_replica = Some(NodeId(partition.preferred_read_replica));
        return Found::Batches(Fetched { preferred_replica, ..Fetched::default() });
    }
    let mut bytes = match partition.records {
        Some(Records::Bytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    };
    super::legacy::upgrade(&mut bytes);
    let aborted = partition.aborted_transactions.iter().flatten();
    let aborted = aborted.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset)));
    // Only a response for `read_committed` has a list of aborted transactions.
    let end =
        if partition.aborted_transactions.is_some() { partition.last_stable_offset } else { partition.high_watermark };
    let removed_before = partition.removed_before;
    let removals = (0 <= removed_before).then_some((Offset(removed_before), partition.removal_stamp));
    let end = (0 <= end).then_some(Offset(end));
    Found::Batches(Fetched { bytes, aborted: aborted.collect(), end, removals, preferred_replica: None })
}
