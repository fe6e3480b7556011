//! Describes, creates, changes and deletes many topics per request, for callers that manage thousands of them.
//!
//! A connection error fails the whole request. Errors for individual topics are in the [`Answers`].

use std::collections::BTreeMap;

use ottla_vocabulary::{LeaderEpoch, NodeId, TopicId};
use ottla_wire::create_partitions_request::{CreatePartitionsRequest, CreatePartitionsTopic};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use ottla_wire::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, IncrementalAlterConfigsRequest};
use ottla_wire::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_wire::{
    CreatePartitionsResponse, CreateTopicsResponse, DeleteTopicsResponse, DescribeConfigsResponse,
    IncrementalAlterConfigsResponse, MetadataResponse,
};

use crate::admin::configs::{ResourceType, alterable};
use crate::admin::{Admin, ConfigChange, ConfigEntry, ConfigSource, NewTopic, Partition, Topic, check};
use crate::error::ClientError;

/// The resource type of a topic in config requests.
const TOPIC: i8 = ResourceType::Topic as i8;

/// The topics in one DescribeConfigs. Each takes kilobytes, and a broker's memory limit bounds its responses.
pub(crate) const DESCRIBED_MAX: usize = 500;

/// The result for each topic of a request, by topic name.
pub type Answers<T> = BTreeMap<String, Result<T, ClientError>>;

impl Admin {
    /// Describes these topics in one request. A missing topic gets `UnknownTopicOrPartition`.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn topics_named(&mut self, names: &[&str]) -> Result<Answers<Topic>, ClientError> {
        self.metadata(Some(names)).await
    }

    pub(crate) async fn metadata(&mut self, names: Option<&[&str]>) -> Result<Answers<Topic>, ClientError> {
        let topics = names.map(|names| {
            let named =
                names.iter().map(|name| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() });
            named.collect()
        });
        let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: MetadataResponse<'_> = answer.read()?;
        check("Metadata", response.error_code, None)?;
        let described = response.topics.iter().map(|topic| {
            let name = topic.name.unwrap_or_default().into_owned();
            if let Err(error) = check("Metadata", topic.error_code, None) {
                return (name, Err(error));
            }
            let nodes = |ids: &ottla_wire::Array<'_, i32>| ids.iter().map(NodeId).collect();
            let mut partitions: Vec<_> = topic.partitions.iter().collect();
            partitions.sort_by_key(|partition| partition.partition_index);
            let partitions = partitions.into_iter().map(|partition| Partition {
                leader: NodeId(partition.leader_id),
                leader_epoch: LeaderEpoch(partition.leader_epoch),
                replicas: nodes(&partition.replica_nodes),
                in_sync: nodes(&partition.isr_nodes),
                offline: nodes(&partition.offline_replicas),
            });
            let topic = Topic {
                name: name.clone(),
                id: TopicId(topic.topic_id),
                is_internal: topic.is_internal,
                partitions: partitions.collect(),
            };
            (name, Ok(topic))
        });
        Ok(described.collect())
    }

    /// Creates topics in one request.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual topics are in the returned map.
    pub async fn create_topics(&mut self, topics: &[NewTopic]) -> Result<Answers<()>, ClientError> {
        self.request_topics(topics, false).await
    }

    /// Checks whether the brokers would create a topic now.
    ///
    /// # Errors
    /// See [`Admin::create_topic`].
    pub async fn check_new_topic(&mut self, topic: &NewTopic) -> Result<(), ClientError> {
        let mut answers = self.request_topics(std::slice::from_ref(topic), true).await?;
        answers.remove(&topic.name).ok_or_else(|| crate::admin::unanswered("CreateTopics"))?
    }

    async fn request_topics(&mut self, topics: &[NewTopic], validate_only: bool) -> Result<Answers<()>, ClientError> {
        let creatable = topics.iter().map(|topic| {
            let configs = topic.config.iter();
            let configs =
                configs.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
            CreatableTopic {
                name: (&topic.name).into(),
                num_partitions: topic.partitions.unwrap_or(-1),
                replication_factor: topic.replication_factor.unwrap_or(-1),
                configs: configs.collect(),
                ..Default::default()
            }
        });
        let request = CreateTopicsRequest {
            topics: creatable.collect(),
            timeout_ms: self.connection.server_timeout(),
            validate_only,
        };
        let answer = self.connection.call(&request).await?;
        let response: CreateTopicsResponse<'_> = answer.read()?;
        let answers = response.topics.iter().map(|result| {
            let answer = check("CreateTopics", result.error_code, result.error_message.as_deref());
            (result.name.into_owned(), answer)
        });
        Ok(answers.collect())
    }

    /// Deletes topics by id in one request, so that a newer topic with the same name is never deleted. A topic that is
    /// already gone gets `UnknownTopicId`.
    ///
    /// # Errors
    /// See [`ClientError`]. Brokers before 2.8 do not support topic ids.
    pub async fn delete_topics_by_id(
        &mut self,
        ids: &[TopicId],
    ) -> Result<BTreeMap<TopicId, Result<(), ClientError>>, ClientError> {
        let state = |id: &TopicId| DeleteTopicState { name: None, topic_id: id.0 };
        let request = DeleteTopicsRequest {
            topics: ids.iter().map(state).collect(),
            timeout_ms: self.connection.server_timeout(),
            ..Default::default()
        };
        let answer = self.connection.call(&request).await?;
        let response: DeleteTopicsResponse<'_> = answer.read()?;
        let answers = response.responses.iter().map(|result| {
            let answer = check("DeleteTopics", result.error_code, result.error_message.as_deref());
            (TopicId(result.topic_id), answer)
        });
        Ok(answers.collect())
    }

    /// Increases the partition counts of topics in one request.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual topics are in the returned map.
    pub async fn create_partitions_of(&mut self, topics: &[(&str, i32)]) -> Result<Answers<()>, ClientError> {
        self.request_partitions(topics, false).await
    }

    /// Checks whether the brokers would grow a topic to this many partitions now.
    ///
    /// # Errors
    /// See [`Admin::create_partitions`].
    pub async fn check_partitions(&mut self, name: &str, count: i32) -> Result<(), ClientError> {
        let mut answers = self.request_partitions(&[(name, count)], true).await?;
        answers.remove(name).ok_or_else(|| crate::admin::unanswered("CreatePartitions"))?
    }

    async fn request_partitions(
        &mut self,
        topics: &[(&str, i32)],
        validate_only: bool,
    ) -> Result<Answers<()>, ClientError> {
        let topics = topics.iter().map(|(name, count)| CreatePartitionsTopic {
            name: (*name).into(),
            count: *count,
            assignments: None,
        });
        let request = CreatePartitionsRequest {
            topics: topics.collect(),
            timeout_ms: self.connection.server_timeout(),
            validate_only,
        };
        let answer = self.connection.call(&request).await?;
        let response: CreatePartitionsResponse<'_> = answer.read()?;
        let answers = response.results.iter().map(|result| {
            let answer = check("CreatePartitions", result.error_code, result.error_message.as_deref());
            (result.name.into_owned(), answer)
        });
        Ok(answers.collect())
    }

    /// Returns the configurations of topics, including inherited values.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual topics are in the returned map.
    pub async fn topic_configs(
        &mut self,
        names: &[&str],
    ) -> Result<Answers<BTreeMap<String, ConfigEntry>>, ClientError> {
        let mut answers = Answers::new();
        for some in names.chunks(DESCRIBED_MAX) {
            answers.extend(self.topic_configs_at_once(some).await?);
        }
        Ok(answers)
    }

    async fn topic_configs_at_once(
        &mut self,
        names: &[&str],
    ) -> Result<Answers<BTreeMap<String, ConfigEntry>>, ClientError> {
        /// Kafka's config source for a value set on the topic.
        const DYNAMIC_TOPIC_CONFIG: i8 = 1;
        let resources = names.iter().map(|name| DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: (*name).into(),
            configuration_keys: None,
        });
        let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let answers = response.results.iter().map(|result| {
            let name = result.resource_name.into_owned();
            if let Err(error) = check("DescribeConfigs", result.error_code, result.error_message.as_deref()) {
                return (name, Err(error));
            }
            let entries = result.configs.iter().map(|config| {
                let own = config.config_source == DYNAMIC_TOPIC_CONFIG;
                let source = if own { ConfigSource::Topic } else { ConfigSource::Inherited };
                let value = config.value.map(|value| value.into_owned());
                (config.name.into_owned(), ConfigEntry { value, source })
            });
            (name, Ok(entries.collect()))
        });
        Ok(answers.collect())
    }

    /// Changes the given configuration keys of these topics in one request.
    ///
    /// # Errors
    /// See [`ClientError`]. Errors for individual topics are in the returned map.
    pub async fn alter_topic_configs(
        &mut self,
        changes: &[(&str, &BTreeMap<String, ConfigChange>)],
    ) -> Result<Answers<()>, ClientError> {
        self.alter_configs(ResourceType::Topic, changes).await
    }

    pub(crate) async fn alter_configs(
        &mut self,
        kind: ResourceType,
        changes: &[(&str, &BTreeMap<String, ConfigChange>)],
    ) -> Result<Answers<()>, ClientError> {
        let resources = changes.iter().map(|(name, changes)| AlterConfigsResource {
            resource_type: kind as i8,
            resource_name: (*name).into(),
            configs: alterable(changes),
        });
        let request = IncrementalAlterConfigsRequest { resources: resources.collect(), validate_only: false };
        let answer = self.connection.call(&request).await?;
        let response: IncrementalAlterConfigsResponse<'_> = answer.read()?;
        let answers = response.responses.iter().map(|result| {
            let answer = check("IncrementalAlterConfigs", result.error_code, result.error_message.as_deref());
            (result.resource_name.into_owned(), answer)
        });
        Ok(answers.collect())
    }
}
