//! A fake broker for tests of the topic controller. It keeps topics in memory and records the requests.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_vocabulary::Uuid;
use ottla_wire::create_topics_response::CreatableTopicResult;
use ottla_wire::delete_topics_response::DeletableTopicResult;
use ottla_wire::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use ottla_wire::frame::response_frame;
use ottla_wire::incremental_alter_configs_response::AlterConfigsResourceResponse;
use ottla_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_wire::list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};
use ottla_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use ottla_wire::{
    ApiKey, CreateTopicsRequest, CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
    DescribeClusterResponse, DescribeConfigsRequest, DescribeConfigsResponse, ErrorCode,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListPartitionReassignmentsResponse, Message, MetadataRequest, MetadataResponse, Reader, RequestHeader,
};

use crate::fake_broker::{Answers, FakeBroker, api_versions};

const KEYS: [ApiKey; 8] = [
    ApiKey::DescribeCluster,
    ApiKey::ListOffsets,
    ApiKey::Metadata,
    ApiKey::DescribeConfigs,
    ApiKey::IncrementalAlterConfigs,
    ApiKey::CreateTopics,
    ApiKey::DeleteTopics,
    ApiKey::ListPartitionReassignments,
];

/// A running fake broker.
pub(super) type Broker = FakeBroker<State>;

/// The broker's contents.
#[derive(Default)]
pub(super) struct State {
    /// Topics by name.
    pub(super) topics: BTreeMap<String, Topic>,
    /// The requests, in their order.
    pub(super) requests: Vec<ApiKey>,
    /// The client ids of the requests, by API key.
    pub(super) senders: BTreeMap<i16, BTreeSet<String>>,
    /// Whether it acknowledges configuration changes without applying them.
    pub(super) ignores_config_changes: bool,
    /// The topic that is being reassigned before and after the next Metadata response.
    pub(super) moving: [Option<&'static str>; 2],
    /// The number of further Metadata responses that know no topic, as from a broker that lags behind the controller.
    pub(super) outdated_responses: usize,
    /// The port that it advertises. Without one, no partition has a leader that can be asked.
    pub(super) port: Option<i32>,
    /// The topics without records.
    pub(super) empty: BTreeSet<String>,
    /// The number of partitions that each topic has besides its first.
    pub(super) more_partitions: usize,
    created: u8,
}

/// A topic.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Topic {
    pub(super) id: Uuid,
    pub(super) config: BTreeMap<String, String>,
}

impl Answers for State {
    fn answer(&mut self, frame: &[u8]) -> Vec<u8> {
        let mut reader = Reader::new(frame);
        let (api, header) = RequestHeader::read_frame(&mut reader).unwrap();
        let (version, correlation) = (header.request_api_version, header.correlation_id);
        self.requests.push(api);
        self.senders.entry(api.key()).or_default().insert(header.client_id.unwrap_or_default().into_owned());
        let framed = match api {
            ApiKey::ApiVersions => response_frame(&api_versions(&KEYS), version, correlation),
            ApiKey::Metadata => response_frame(
                &self.metadata(&MetadataRequest::read(&mut reader, version).unwrap()),
                version,
                correlation,
            ),
            ApiKey::DescribeCluster => response_frame(&DescribeClusterResponse::default(), version, correlation),
            ApiKey::ListOffsets => {
                let request = ListOffsetsRequest::read(&mut reader, version).unwrap();
                response_frame(&self.first_records(&request), version, correlation)
            }
            ApiKey::ListPartitionReassignments => response_frame(&self.reassignments(), version, correlation),
            ApiKey::DescribeConfigs => {
                let request = DescribeConfigsRequest::read(&mut reader, version).unwrap();
                let names = request.resources.iter().map(|resource| resource.resource_name.into_owned());
                let results = names.map(|name| self.configuration(name)).collect();
                response_frame(&DescribeConfigsResponse { results, ..Default::default() }, version, correlation)
            }
            ApiKey::CreateTopics => {
                let request = CreateTopicsRequest::read(&mut reader, version).unwrap();
                let topics = request.topics.iter().map(|topic| {
                    let config = topic.configs.iter();
                    let config =
                        config.map(|each| (each.name.into_owned(), each.value.unwrap_or_default().into_owned()));
                    let name = topic.name.into_owned();
                    let error_code = self.create(&name, config.collect()).into();
                    CreatableTopicResult { name: name.into(), error_code, ..Default::default() }
                });
                let topics = topics.collect();
                response_frame(&CreateTopicsResponse { topics, ..Default::default() }, version, correlation)
            }
            ApiKey::DeleteTopics => {
                let request = DeleteTopicsRequest::read(&mut reader, version).unwrap();
                let responses = request.topics.iter().map(|topic| {
                    let error_code = self.delete(topic.topic_id).into();
                    DeletableTopicResult { topic_id: topic.topic_id, error_code, ..Default::default() }
                });
                let responses = responses.collect();
                response_frame(&DeleteTopicsResponse { responses, ..Default::default() }, version, correlation)
            }
            ApiKey::IncrementalAlterConfigs => {
                let request = IncrementalAlterConfigsRequest::read(&mut reader, version).unwrap();
                response_frame(&self.alter_configs(&request), version, correlation)
            }
            other => panic!("{other:?} is not asked of brokers here"),
        };
        framed.unwrap().into_bytes()
    }
}

impl State {
    /// Creates a topic, as a client does.
    pub(super) fn create(&mut self, name: &str, config: BTreeMap<String, String>) -> ErrorCode {
        if self.topics.contains_key(name) {
            return ErrorCode::TopicAlreadyExists;
        }
        self.created = self.created.wrapping_add(1);
        let mut id = [self.created; 16];
        id[..8].copy_from_slice(&(self.topics.len() as u64).to_be_bytes());
        self.topics.insert(name.to_owned(), Topic { id: Uuid(id), config });
        ErrorCode::None
    }

    fn delete(&mut self, id: Uuid) -> ErrorCode {
        let Some(topic) = self.topics.values().find(|topic| topic.id == id) else { return ErrorCode::UnknownTopicId };
        if topic.config.get(DELETION_PROTECTION_KEY).is_some_and(|value| value == "true") {
            return ErrorCode::PolicyViolation;
        }
        self.topics.retain(|_, topic| topic.id != id);
        ErrorCode::None
    }

    fn alter_configs(
        &mut self,
        request: &IncrementalAlterConfigsRequest<'_>,
    ) -> IncrementalAlterConfigsResponse<'static> {
        let responses = request.resources.iter().map(|resource| {
            let name = resource.resource_name.into_owned();
            let config = &mut self.topics.get_mut(&name).unwrap().config;
            for change in resource.configs.iter().filter(|_| !self.ignores_config_changes) {
                match change.value {
                    Some(value) => drop(config.insert(change.name.into_owned(), value.into_owned())),
                    None => drop(config.remove(&*change.name)),
                }
            }
            AlterConfigsResourceResponse { resource_name: name.into(), resource_type: 2, ..Default::default() }
        });
        IncrementalAlterConfigsResponse { responses: responses.collect(), ..Default::default() }
    }

    fn metadata(&mut self, request: &MetadataRequest<'_>) -> MetadataResponse<'static> {
        self.moving[0] = self.moving[1];
        let names: Vec<String> = match &request.topics {
            Some(topics) => topics.iter().map(|topic| topic.name.unwrap().into_owned()).collect(),
            None => self.topics.keys().cloned().collect(),
        };
        let topics = names.into_iter().map(|name| self.describe(name)).collect();
        self.outdated_responses = self.outdated_responses.saturating_sub(1);
        let broker = |port| MetadataResponseBroker { node_id: 0, host: "127.0.0.1".into(), port, rack: None };
        MetadataResponse { topics, brokers: self.port.into_iter().map(broker).collect(), ..Default::default() }
    }

    fn first_records(&self, request: &ListOffsetsRequest<'_>) -> ListOffsetsResponse<'static> {
        let topics = request.topics.iter().map(|topic| {
            let offset = if self.empty.contains(&*topic.name) { -1 } else { 0 };
            let partition = ListOffsetsPartitionResponse { offset, timestamp: offset, ..Default::default() };
            ListOffsetsTopicResponse { name: topic.name.into_owned().into(), partitions: vec![partition].into() }
        });
        ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
    }

    fn reassignments(&self) -> ListPartitionReassignmentsResponse<'static> {
        let topics = self.moving[0].into_iter().map(|name| OngoingTopicReassignment {
            name: name.into(),
            partitions: vec![OngoingPartitionReassignment::default()].into(),
        });
        ListPartitionReassignmentsResponse { topics: topics.collect(), ..Default::default() }
    }

    fn describe(&self, name: String) -> MetadataResponseTopic<'static> {
        let Some(topic) = self.topics.get(&name).filter(|_| self.outdated_responses == 0) else {
            let error_code = ErrorCode::UnknownTopicOrPartition.into();
            return MetadataResponseTopic { name: Some(name.into()), error_code, ..Default::default() };
        };
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            replica_nodes: vec![0].into(),
            ..Default::default()
        };
        let partitions = (0..).take(1 + self.more_partitions).map(partition).collect();
        MetadataResponseTopic { name: Some(name.into()), topic_id: topic.id, partitions, ..Default::default() }
    }

    fn configuration(&self, name: String) -> DescribeConfigsResult<'static> {
        // The brokers' defaults have no name.
        if name.is_empty() {
            return DescribeConfigsResult::default();
        }
        let config = self.topics.get(&name).into_iter().flat_map(|topic| &topic.config).map(|(key, value)| {
            DescribeConfigsResourceResult {
                name: key.clone().into(),
                value: Some(value.clone().into()),
                config_source: 1,
                ..Default::default()
            }
        });
        DescribeConfigsResult {
            resource_name: name.into(),
            resource_type: 2,
            configs: config.collect(),
            ..Default::default()
        }
    }
}
