//! The requests of `kafka-topics` that the admin client lacks: replicas on chosen brokers, and eligible leaders.

use std::collections::BTreeMap;
use std::num::ParseIntError;

use ottla_client::admin::check;
use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::{ClientError, NewTopic, Topic};
use ottla_wire::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::describe_topic_partitions_request::{Cursor, TopicRequest};
use ottla_wire::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse,
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
};

use super::joined;
use crate::session::Session;

/// Kafka's word for a list that the broker does not report.
pub(super) const UNKNOWN: &str = "N/A";

/// The brokers of one partition, the preferred leader first.
#[derive(Clone, Debug)]
pub(super) struct Replicas(Vec<i32>);

impl Replicas {
    /// Parses ids such as `1:2:3`.
    pub(super) fn parse(text: &str) -> Result<Replicas, &'static str> {
        let ids: Result<Vec<i32>, ParseIntError> = text.split(':').map(|id| id.trim().parse()).collect();
        ids.map(Replicas).map_err(|_| "must be the ids of each partition's brokers, such as 1:2,2:3")
    }
}

/// Creates a topic. The brokers place the replicas if the assignment is empty.
pub(super) async fn create(session: &mut Session, new: &NewTopic, assignment: &[Replicas]) -> Result<(), ClientError> {
    if assignment.is_empty() {
        return session.admin.create_topic(new).await;
    }
    let assignments = assignment.iter().zip(0..).map(|(replicas, partition_index)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: replicas.0.clone().into(),
    });
    let configs =
        new.config.iter().map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: new.name.as_str().into(),
        num_partitions: new.partitions.unwrap_or(-1),
        replication_factor: new.replication_factor.unwrap_or(-1),
        assignments: assignments.collect(),
        configs: configs.collect(),
    };
    let request =
        CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: timeout_ms(session), validate_only: false };
    // A new connection sends its first request only once.
    let mut connection = session.connection();
    let answer = connection.call_idempotent(session.bounds(i16::MAX), &request).await?;
    let response: CreateTopicsResponse<'_> = answer.read()?;
    for result in &response.topics {
        check("CreateTopics", result.error_code, result.error_message.as_deref())?;
    }
    Ok(())
}

/// Grows a topic to `count` partitions. As in Kafka, an assignment begins with the existing ones, which stay where they are.
pub(super) async fn grow(
    session: &mut Session,
    topic: &Topic,
    count: i32,
    assignment: &[Replicas],
) -> Result<(), ClientError> {
    if assignment.is_empty() {
        return session.admin.create_partitions(&topic.name, count).await;
    }
    let added = assignment.iter().skip(topic.partitions.len());
    let added = added.map(|replicas| CreatePartitionsAssignment { broker_ids: replicas.0.clone().into() });
    let grown = CreatePartitionsTopic { name: topic.name.as_str().into(), count, assignments: Some(added.collect()) };
    let request =
        CreatePartitionsRequest { topics: vec![grown].into(), timeout_ms: timeout_ms(session), validate_only: false };
    let mut connection = session.connection();
    let answer = connection.call_idempotent(session.bounds(i16::MAX), &request).await?;
    let response: CreatePartitionsResponse<'_> = answer.read()?;
    for result in &response.results {
        check("CreatePartitions", result.error_code, result.error_message.as_deref())?;
    }
    Ok(())
}

/// Returns the columns `Elr` and `LastKnownElr` of the partitions for which the broker reports them.
pub(super) async fn eligible(
    connection: &mut Connection,
    bounds: Bounds,
    name: &str,
) -> Result<BTreeMap<i32, [String; 2]>, ClientError> {
    let mut columns = BTreeMap::new();
    let mut next = Some(0);
    while let Some(first) = next {
        let request = DescribeTopicPartitionsRequest {
            topics: vec![TopicRequest { name: name.into() }].into(),
            response_partition_limit: i32::MAX,
            cursor: Some(Cursor { topic_name: name.into(), partition_index: first }),
        };
        let answer = match connection.call_idempotent(bounds, &request).await {
            Err(ClientError::TooOld { .. } | ClientError::NoCommonVersion { .. }) => break,
            answer => answer?,
        };
        let response: DescribeTopicPartitionsResponse<'_> = answer.read()?;
        for topic in &response.topics {
            for partition in &topic.partitions {
                let lists = [partition.eligible_leader_replicas.as_ref(), partition.last_known_elr.as_ref()];
                let texts = lists.map(|ids| ids.map_or_else(|| UNKNOWN.to_owned(), |ids| joined(ids.iter(), ",")));
                columns.insert(partition.partition_index, texts);
            }
        }
        next = response.next_cursor.as_ref().map(|cursor| cursor.partition_index).filter(|index| first < *index);
    }
    Ok(columns)
}

/// Returns a timeout for the broker that ends before the client's.
fn timeout_ms(session: &Session) -> i32 {
    i32::try_from(session.settings.timeout.as_millis() * 3 / 4).unwrap_or(i32::MAX)
}
