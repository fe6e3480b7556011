//! Passes the last offsets of a compacted partition if its broker has no batch for them.
//!
//! When compaction empties the last batch of a log, Ottla keeps its header. Redpanda keeps a placeholder that no fetch
//! returns, and older versions of Apache Kafka may keep nothing. A reader would then never reach the end, so it gets an
//! empty batch in place of the missing one.
//!
//! An empty response alone proves nothing: a quota, a full response, a lack of memory or a slow tier also causes it. So
//! the topic must be compacted and not tiered, and the broker must keep serving the partition's earlier records while it
//! returns nothing for the later offsets. Offsets from the last stable offset on are never passed.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use ottla_records::import;
use ottla_vocabulary::{NodeId, Offset, Timestamp};
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use ottla_wire::{DescribeConfigsResponse, FetchResponse};
use tokio::time::Instant;

use super::batches::Fetched;
use super::fetch::{Found, PARTITION_BYTES_MAX, VERSION_WITH_NAMES, found};
use super::{Isolation, OffsetQuery, offsets};
use crate::admin::configs::ResourceType;
use crate::admin::members::PartitionName;
use crate::admin::{check, unanswered};
use crate::connection::Connection;
use crate::error::ClientError;

/// The version of Fetch that Ottla serves, and Apache Kafka from 4.1 on. Both keep the last batch of a log.
const VERSION_WITH_LAST_BATCH: i16 = 18;
/// How often the broker must serve earlier records between two empty responses.
const ROUNDS: usize = 3;
/// How long a partition waits for an inspection while others fill the responses, and after an inspection without a gap.
const PAUSE: Duration = Duration::from_secs(5);
/// The time after which a fetch begins no further inspection, because the records of other partitions wait.
const INSPECTING_MAX: Duration = Duration::from_secs(1);
/// The keys with which a topic's records may come from an object store.
const TIERING_KEYS: [&str; 3] = ["remote.storage.enable", "confluent.tier.enable", "redpanda.remote.read"];

/// The partitions for which a connection's last fetch had no batch, although they have further offsets.
pub(crate) type Stalls = BTreeMap<PartitionName, Stall>;

/// A position that has stopped advancing.
#[derive(Debug)]
pub(crate) struct Stall {
    offset: Offset,
    /// When it began, or was last inspected.
    since: Instant,
    is_inspected: bool,
}

/// The fetches that examine some offsets of one partition.
struct Inspection<'a> {
    connection: &'a mut Connection,
    name: &'a PartitionName,
    offsets: Range<Offset>,
}

/// The result of one such fetch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sight {
    /// No batch, from a log with this start offset.
    Nothing(Offset),
    /// Only batches before the offsets.
    Earlier,
    /// A batch among the offsets, a throttle time, or another end.
    Doubt,
}

/// Returns an empty batch that stands for the last `offsets` of a partition, if compaction seems to have left no record
/// there. Call it after a fetch of these offsets has returned no batch; their end is the last stable offset.
pub async fn find_empty_tail(
    connection: &mut Connection,
    name: &PartitionName,
    offsets: Range<Offset>,
) -> Option<Vec<u8>> {
    if offsets.is_empty() || offsets.start < Offset::ZERO {
        return None;
    }
    let Range { start, end } = offsets;
    let (topic, partition) = (name.0.as_str(), name.1);
    let is_gap = Box::pin(Inspection { connection, name, offsets }.is_gap()).await;
    let is_gap = is_gap.inspect_err(|error| tracing::debug!(topic, partition, %error, "cannot inspect a log's end"));
    is_gap.unwrap_or(false).then(|| {
        tracing::info!(topic, partition, "compaction has left no record from offset {start} to the end at {end}");
        import::empty(Offset(end.0 - 1), 0).to_bytes().to_vec()
    })
}

/// Adds the batches of [`find_empty_tail`] to the results of a fetch, which come with the offsets that were asked for.
pub(crate) async fn fill(connection: &mut Connection, results: Vec<(&PartitionName, Offset, &mut Fetched)>) {
    if connection.is_muted() || connection.is_serving::<FetchRequest<'_>>(VERSION_WITH_LAST_BATCH) {
        return;
    }
    let has_batches = results.iter().any(|(_, _, fetched)| !fetched.bytes.is_empty());
    let began = Instant::now();
    for (name, offset, fetched) in results {
        let Some(end) = fetched.end.filter(|end| offset < *end && fetched.bytes.is_empty()) else {
            connection.stalls.remove(name);
            continue;
        };
        let known = connection.stalls.remove(name).filter(|stall| stall.offset == offset);
        let mut stall = known.unwrap_or(Stall { offset, since: began, is_inspected: false });
        let is_due = PAUSE <= stall.since.elapsed() || !(has_batches || stall.is_inspected);
        if is_due && began.elapsed() < INSPECTING_MAX && !connection.is_muted() {
            fetched.bytes = find_empty_tail(connection, name, offset..end).await.unwrap_or_default();
            stall = Stall { offset, since: Instant::now(), is_inspected: true };
        }
        if fetched.bytes.is_empty() {
            connection.stalls.insert(name.clone(), stall);
        }
    }
}

impl Inspection<'_> {
    async fn is_gap(&mut self) -> Result<bool, ClientError> {
        let keeps_last_batch = self.connection.socket().await?.serves::<FetchRequest<'_>>(VERSION_WITH_LAST_BATCH);
        if keeps_last_batch || !self.is_compacted_locally().await? {
            return Ok(false);
        }
        let mut distance = 1;
        for round in 0..=ROUNDS {
            let Sight::Nothing(log_start) = self.fetch(self.offsets.start).await? else { return Ok(false) };
            if round < ROUNDS && !self.serves_earlier(log_start, &mut distance).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn is_compacted_locally(&mut self) -> Result<bool, ClientError> {
        let resource = DescribeConfigsResource {
            resource_type: ResourceType::Topic as i8,
            resource_name: self.name.0.as_str().into(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource].into(), ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let result = response.results.iter().next().ok_or_else(|| unanswered("DescribeConfigs"))?;
        check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
        let has = |key: &str, word: &str| {
            result.configs.iter().any(|entry| entry.name == key && entry.value.is_some_and(|text| text.contains(word)))
        };
        Ok(has("cleanup.policy", "compact") && !TIERING_KEYS.iter().any(|key| has(key, "true")))
    }

    /// Returns whether the broker serves the last batch before the offsets, or says that the partition has no record at
    /// all. The gap may begin earlier, so `distance` doubles until a fetch reaches a batch.
    async fn serves_earlier(&mut self, log_start: Offset, distance: &mut i64) -> Result<bool, ClientError> {
        let log_start = log_start.max(Offset::ZERO);
        let mut from = self.offsets.start;
        while log_start < from {
            from = Offset(self.offsets.start.0 - *distance).max(log_start);
            match self.fetch(from).await? {
                Sight::Nothing(_) => *distance = distance.saturating_mul(2),
                sight => return Ok(sight == Sight::Earlier),
            }
        }
        let query = BTreeMap::from([(self.name.clone(), OffsetQuery::Time(Timestamp(0)))]);
        let mut answers = offsets::call(self.connection, &query, Isolation::ReadCommitted).await?;
        let first = answers.remove(self.name).unwrap_or_else(|| Err(unanswered("ListOffsets")))?;
        Ok(first < Offset::ZERO || self.offsets.end <= first)
    }

    /// Fetches only this partition, so that it is owed a batch of any size (KIP-74). The request has no wait time,
    /// because Redpanda would also end a slow read after that time.
    async fn fetch(&mut self, offset: Offset) -> Result<Sight, ClientError> {
        let partition = FetchPartition {
            partition: self.name.1,
            fetch_offset: offset.0,
            partition_max_bytes: PARTITION_BYTES_MAX,
            ..Default::default()
        };
        let topic =
            FetchTopic { topic: self.name.0.as_str().into(), partitions: vec![partition].into(), ..Default::default() };
        let request = FetchRequest {
            replica_id: NodeId::NONE.0,
            max_wait_ms: 0,
            min_bytes: 1,
            max_bytes: PARTITION_BYTES_MAX,
            isolation_level: Isolation::ReadCommitted as i8,
            topics: vec![topic].into(),
            ..Default::default()
        };
        let (throttle_time_ms, sight) = {
            let answer = self.connection.call_up_to_version(VERSION_WITH_NAMES, &request).await?;
            let response: FetchResponse<'_> = answer.read()?;
            (response.throttle_time_ms, judge(&response, &self.offsets))
        };
        self.connection.on_throttle(throttle_time_ms);
        Ok(sight)
    }
}

fn judge(response: &FetchResponse<'_>, offsets: &Range<Offset>) -> Sight {
    let Some(data) = response.responses.iter().find_map(|topic| topic.partitions.iter().next()) else {
        return Sight::Doubt;
    };
    let is_sound = response.throttle_time_ms == 0 && response.error_code == 0 && data.error_code == 0;
    match found(&data) {
        Found::Batches(fetched) if is_sound && fetched.end.is_some() && data.last_stable_offset == offsets.end.0 => {
            match fetched.batches().last() {
                None if fetched.bytes.is_empty() => Sight::Nothing(Offset(data.log_start_offset)),
                Some(last) if last.header().next_offset() <= offsets.start => Sight::Earlier,
                _ => Sight::Doubt,
            }
        }
        _ => Sight::Doubt,
    }
}
