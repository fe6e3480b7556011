//! Looks up the start offset, the end offset or the offset for a time at partition leaders (ListOffsets).

use std::collections::BTreeMap;

use ottla_vocabulary::{NodeId, Offset};
use ottla_wire::ListOffsetsResponse;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use tokio::time::Instant;

use super::{ConsumerSettings, Edge, Isolation, OffsetQuery, by_topic};
use crate::admin::members::PartitionName;
use crate::admin::{check, unanswered};
use crate::backoff::Backoff;
use crate::connection::Connection;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;

/// The result for each partition.
pub(crate) type Answers = BTreeMap<PartitionName, Result<Offset, ClientError>>;

/// Queries one broker about partitions that it leads.
pub(super) async fn call(
    connection: &mut Connection,
    partitions: &BTreeMap<PartitionName, OffsetQuery>,
    isolation: Isolation,
) -> Result<Answers, ClientError> {
    let topics = by_topic(partitions).into_iter().map(|(topic, partitions)| {
        let partitions = partitions.into_iter().map(|(partition_index, query)| {
            let timestamp = match query {
                // Kafka's special timestamps for the earliest and latest offsets.
                OffsetQuery::Edge(Edge::Beginning) => -2,
                OffsetQuery::Edge(Edge::End) => -1,
                OffsetQuery::Time(time) => time.0.max(0),
            };
            ListOffsetsPartition { partition_index, timestamp, ..ListOffsetsPartition::default() }
        });
        ListOffsetsTopic { name: topic.into(), partitions: partitions.collect() }
    });
    let request = ListOffsetsRequest {
        replica_id: NodeId::NONE.0,
        isolation_level: isolation as i8,
        topics: topics.collect(),
        timeout_ms: connection.server_timeout(),
        ..Default::default()
    };
    let answer = connection.call(&request).await?;
    let response: ListOffsetsResponse<'_> = answer.read()?;
    let mut offsets = Answers::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            let offset = check("ListOffsets", partition.error_code, None).map(|()| Offset(partition.offset));
            offsets.insert((topic.name.to_string(), partition.partition_index), offset);
        }
    }
    Ok(offsets)
}

/// Looks up these offsets at the current leaders. Retries failures for `retry_timeout`.
pub(crate) async fn find(
    leaders: &mut Leaders,
    mut wanted: BTreeMap<PartitionName, OffsetQuery>,
    settings: &ConsumerSettings,
) -> Result<BTreeMap<PartitionName, Offset>, ClientError> {
    for (topic, partition) in wanted.keys() {
        leaders.partitions(topic, *partition, Missing::StaysMissing).await?;
    }
    let started = Instant::now();
    let mut backoff = Backoff::new();
    let mut found = BTreeMap::new();
    loop {
        let mut failure = None;
        for (name, answer) in find_once(leaders, &wanted, settings.isolation).await {
            match answer {
                Ok(offset) => {
                    wanted.remove(&name);
                    found.insert(name, offset);
                }
                Err(error) => failure = Some((name, error)),
            }
        }
        let Some((name, error)) = failure else { return Ok(found) };
        if !error.is_retriable() || settings.retry_timeout <= started.elapsed() {
            return Err(ClientError::of_partition("read", &name, Some(started), error));
        }
        backoff.wait().await;
        let topics: Vec<&str> = by_topic(&wanted).into_keys().collect();
        if let Err(error) = leaders.refresh(&topics, Missing::StaysMissing).await {
            tracing::debug!(%error, "cannot look up leaders");
        }
    }
}

/// Queries each leader once.
pub(crate) async fn find_once(
    leaders: &mut Leaders,
    wanted: &BTreeMap<PartitionName, OffsetQuery>,
    isolation: Isolation,
) -> Answers {
    let mut offsets = Answers::new();
    let mut requests: BTreeMap<NodeId, BTreeMap<PartitionName, OffsetQuery>> = BTreeMap::new();
    for (name, query) in wanted {
        match leaders.leader(name) {
            Ok(leader) => {
                requests.entry(leader.node).or_default().insert(name.clone(), *query);
            }
            Err(error) => {
                offsets.insert(name.clone(), Err(error));
            }
        }
    }
    for (leader, partitions) in requests {
        let mut connection = leaders.lend(leader);
        let answered = call(&mut connection, &partitions, isolation).await;
        leaders.take_back(leader, connection);
        match answered {
            Ok(mut answers) => offsets.extend(partitions.into_keys().map(|name| {
                let answer = answers.remove(&name).unwrap_or_else(|| Err(unanswered("ListOffsets")));
                (name, answer)
            })),
            // One error is enough: this broker's other partitions stay wanted and are retried too.
            Err(error) => offsets.extend(partitions.into_keys().next().map(|name| (name, Err(error)))),
        }
    }
    offsets
}
