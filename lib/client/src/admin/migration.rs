//! The batched requests with which a migration hands topics and groups over. An empty input sends nothing.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use ottla_wire::{
    DescribeConfigsResponse, ErrorCode, ListGroupsRequest, ListGroupsResponse, ListOffsetsResponse, OffsetFetchRequest,
};

use super::configs::{Origin, ResourceType, origin};
use super::groups::Commits;
use super::members::PartitionName;
use super::{Admin, ConfigChange, check};
use crate::batch::Answers;
use crate::connection::Answer;
use crate::consumer::{Offsets, by_topic, numbers_by_topic};
use crate::error::ClientError;
use crate::metadata::Missing;

/// The state under which Ottla lists the held groups that a member is trying to join.
const WAITING: &str = "OttlaWaiting";
/// The replica id to which Apache Kafka tells a log's end instead of its high watermark.
const DEBUGGING_REPLICA: i32 = -2;
/// The timestamp that asks for the end.
const LATEST: i64 = -1;

/// The error code and the offset of each partition that a broker has answered for.
type Ends = Vec<(PartitionName, ErrorCode, Offset)>;

impl Admin {
    /// Returns the groups with `ottla.hold` that a member has tried to join in the last 15 seconds. Skips the brokers
    /// that fail.
    ///
    /// # Errors
    /// If the brokers cannot be looked up.
    pub async fn waiting_groups(&mut self) -> Result<BTreeSet<String>, ClientError> {
        self.leaders.refresh(&[], Missing::StaysMissing).await?;
        let request = || ListGroupsRequest { states_filter: vec![WAITING.into()].into(), ..Default::default() };
        let requests = Vec::from_iter(self.leaders.brokers().keys().map(|broker| (*broker, request())));
        Ok(self.call_brokers(requests, read_waiting).await.into_values().flatten().flatten().collect())
    }

    /// Returns the value of a key for each of these groups that overrides it, in one request.
    ///
    /// # Errors
    /// Also fails if a single group cannot be described, because it would seem to have no override.
    pub async fn group_values(&mut self, ids: &[&str], key: &str) -> Result<BTreeMap<String, String>, ClientError> {
        let mut values = BTreeMap::new();
        if ids.is_empty() {
            return Ok(values);
        }
        let resources = ids.iter().map(|id| DescribeConfigsResource {
            resource_type: ResourceType::Group as i8,
            resource_name: (*id).into(),
            configuration_keys: Some(vec![key.into()].into()),
        });
        let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        for result in &response.results {
            check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
            if let Some(config) = result.configs.iter().find(|config| config.name == key)
                && origin(config.config_source) == Origin::Dynamic(ResourceType::Group)
                && let Some(value) = config.value
            {
                values.insert(result.resource_name.to_string(), value.into_owned());
            }
        }
        Ok(values)
    }

    /// Changes the given configuration keys of these groups in one request. The groups need not exist.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual groups are in the returned map.
    pub async fn alter_group_configs(
        &mut self,
        changes: &[(&str, &BTreeMap<String, ConfigChange>)],
    ) -> Result<Answers<()>, ClientError> {
        if changes.is_empty() {
            return Ok(Answers::new());
        }
        self.alter_configs(ResourceType::Group, changes).await
    }

    /// Like [`Admin::commits_of_groups`], but a group's result is `UnstableOffsetCommit` while an open transaction may
    /// change one of its commits. Brokers before Kafka 2.5 cannot tell, and return the commits.
    ///
    /// # Errors
    /// See [`Admin::commits_of_groups`].
    pub async fn stable_commits_of_groups(&mut self, ids: &[String]) -> Result<Answers<Commits>, ClientError> {
        if ids.is_empty() {
            return Ok(Answers::new());
        }
        let require_stable = self.connection.socket().await?.serves::<OffsetFetchRequest<'_>>(7);
        self.fetch_commits(ids, require_stable).await
    }

    /// Returns the end of each leader's log. Apache Kafka and Ottla include the records that are not replicated yet,
    /// unless they are imports. Nothing is retried, and partitions without an answer are omitted.
    ///
    /// # Errors
    /// If the leaders cannot be looked up.
    pub async fn log_ends(&mut self, partitions: &BTreeSet<PartitionName>) -> Result<Offsets, ClientError> {
        if partitions.is_empty() {
            return Ok(Offsets::new());
        }
        let topics: Vec<&str> = numbers_by_topic(partitions).into_keys().collect();
        self.leaders.refresh(&topics, Missing::StaysMissing).await?;
        let mut ends = self.list_ends(partitions, DEBUGGING_REPLICA).await;
        // A vendor may refuse that replica id.
        let refused: BTreeSet<PartitionName> = ends
            .iter()
            .filter(|(_, code, _)| *code != ErrorCode::None && !code.is_retriable())
            .map(|(name, ..)| name.clone())
            .collect();
        ends.extend(self.list_ends(&refused, NodeId::NONE.0).await);
        ends.retain(|(_, code, end)| *code == ErrorCode::None && 0 <= end.0);
        Ok(ends.into_iter().map(|(name, _, end)| (name, end)).collect())
    }

    async fn list_ends(&mut self, partitions: &BTreeSet<PartitionName>, replica_id: i32) -> Ends {
        let mut led: BTreeMap<NodeId, BTreeMap<PartitionName, LeaderEpoch>> = BTreeMap::new();
        for partition in partitions {
            if let Ok(leader) = self.leaders.leader(partition) {
                led.entry(leader.node).or_default().insert(partition.clone(), leader.epoch);
            }
        }
        let timeout_ms = self.connection.server_timeout();
        // Followers answer the debugging id too. The epoch keeps a former leader from reporting its shorter log.
        let query = |(partition_index, epoch): (i32, LeaderEpoch)| ListOffsetsPartition {
            partition_index,
            current_leader_epoch: epoch.0,
            timestamp: LATEST,
        };
        let requests = Vec::from_iter(led.iter().map(|(leader, epochs)| {
            let topics = by_topic(epochs).into_iter().map(|(name, epochs)| ListOffsetsTopic {
                name: name.into(),
                partitions: epochs.into_iter().map(query).collect(),
            });
            (*leader, ListOffsetsRequest { replica_id, topics: topics.collect(), timeout_ms, ..Default::default() })
        }));
        self.call_brokers(requests, read_ends).await.into_values().flatten().flatten().collect()
    }
}

fn read_waiting(answer: &Answer<'_>) -> Result<Vec<String>, ClientError> {
    let response: ListGroupsResponse<'_> = answer.read()?;
    let waiting = response.groups.iter().filter(|group| group.group_state == WAITING);
    Ok(waiting.map(|group| group.group_id.into_owned()).collect())
}

fn read_ends(answer: &Answer<'_>) -> Result<Ends, ClientError> {
    let response: ListOffsetsResponse<'_> = answer.read()?;
    let mut ends = Ends::new();
    for topic in &response.topics {
        for one in &topic.partitions {
            let name = (topic.name.to_string(), one.partition_index);
            ends.push((name, ErrorCode::from(one.error_code), Offset(one.offset)));
        }
    }
    Ok(ends)
}
