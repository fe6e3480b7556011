//! The Metadata request: the partitions of topics and their leaders.

use std::collections::BTreeMap;

use ottla_vocabulary::{LeaderEpoch, NodeId, TopicId};
use ottla_wire::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_wire::{ErrorCode, MetadataResponse};

use crate::admin::check;
use crate::any_broker::AnyBroker;
use crate::connection::Answer;
use crate::error::ClientError;

/// Whether a lookup may create a missing topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// Brokers that are configured to create topics do so.
    MayBeCreated,
    /// The topic stays missing.
    StaysMissing,
}

/// The leader of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The broker; [`NodeId::NONE`] while the partition has no leader.
    pub node: NodeId,
    /// Its epoch, one higher for each new leader.
    pub epoch: LeaderEpoch,
}

/// The partitions of a topic.
pub(crate) type Partitions = BTreeMap<i32, Leader>;

/// A topic that exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Distinguishes a topic from an earlier one with the same name.
    pub id: TopicId,
    /// The leader of each partition.
    pub partitions: Partitions,
}

impl Topic {
    /// Keeps each known leader whose epoch is newer. A broker that is cut off or has just started reports stale
    /// leaders.
    pub fn keep_newer_leaders(&mut self, known: &Topic) {
        if self.id != known.id {
            return;
        }
        for (partition, leader) in &mut self.partitions {
            if let Some(known) = known.partitions.get(partition).filter(|known| leader.epoch < known.epoch) {
                *leader = *known;
            }
        }
    }
}

/// A parsed Metadata response.
#[derive(Debug)]
pub(crate) struct Metadata {
    /// The address of each broker.
    pub(crate) brokers: BTreeMap<NodeId, String>,
    /// The requested topics, by name.
    pub(crate) topics: BTreeMap<String, Result<Topic, ErrorCode>>,
}

/// Asks any broker for the metadata of these topics.
pub(crate) async fn look_up(any: &mut AnyBroker, topics: &[String], missing: Missing) -> Result<Metadata, ClientError> {
    let named = topics.iter().map(|name| MetadataRequestTopic { name: Some(name.into()), ..Default::default() });
    let request = MetadataRequest {
        topics: Some(named.collect()),
        allow_auto_topic_creation: missing == Missing::MayBeCreated,
        ..Default::default()
    };
    let metadata = any.call(i16::MAX, &request, read).await?;
    any.learn(&metadata.brokers.values().cloned().collect::<Vec<_>>());
    Ok(metadata)
}

fn read(answer: &Answer<'_>) -> Result<Metadata, ClientError> {
    let response: MetadataResponse<'_> = answer.read()?;
    check("Metadata", response.error_code, None)?;
    let brokers = response.brokers.iter();
    let brokers = brokers.map(|broker| (NodeId(broker.node_id), address(&broker.host, broker.port))).collect();
    let topics = response.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|one| {
            let leader = Leader { node: NodeId(one.leader_id), epoch: LeaderEpoch(one.leader_epoch) };
            (one.partition_index, leader)
        });
        let found = match ErrorCode::from(topic.error_code) {
            ErrorCode::None => Ok(Topic { id: TopicId(topic.topic_id), partitions: partitions.collect() }),
            code => Err(code),
        };
        (topic.name.unwrap_or_default().into_owned(), found)
    });
    Ok(Metadata { brokers, topics: topics.collect() })
}

/// Formats an advertised address as `host:port`.
pub fn address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
