//! What an administrator asks of a cluster: its topics and their configurations, and changes to both; in modules of their own the nodes,
//! users, groups, transactions, quotas and features. Any broker answers; one that is asked for a change passes it on to the controller.
//!
//! One [`Admin`] holds one connection and uses it for one operation at a time. When the connection breaks, the next
//! operation opens another: an operation that failed is never repeated behind the caller's back, since it may have been
//! carried out. Operations on groups, transactions and logs open further connections to coordinators and leaders, and are repeated
//! while a coordinator moves.

pub mod acls;
pub mod brokers;
pub mod configs;
pub mod credentials;
pub mod directories;
pub mod features;
pub mod groups;
pub mod members;
mod partitions;
pub mod quotas;
mod routing;
pub mod transactions;

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_vocabulary::{Login, NodeId, TopicId};
use ottla_wire::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use ottla_wire::{DeleteTopicsResponse, DescribeClusterRequest, DescribeClusterResponse, ErrorCode};

use crate::connection::Connection;
use crate::coordinators::Coordinators;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::tls::Tls;

/// How a client speaks to brokers.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Told to brokers, for their logs and quotas.
    pub client_id: String,
    /// The longest wait for a connection, and for each answer.
    pub patience: Duration,
    /// The largest answer that is read. A broker that announces more is refused, so this is what one connection can cost.
    pub answer_bytes_max: usize,
    /// TLS, where the brokers' listener speaks it.
    pub tls: Option<Tls>,
    /// The account to log in with, where the brokers' listener asks for that.
    pub login: Option<Login>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            client_id: "ottla-admin".to_owned(),
            patience: Duration::from_secs(10),
            // As much as a broker takes for a request: the metadata of hundreds of thousands of partitions.
            answer_bytes_max: 100 * 1024 * 1024,
            tls: None,
            login: None,
        }
    }
}

/// A cluster as DescribeCluster tells it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// The cluster's id.
    pub id: String,
    /// The node to which changes go; [`NodeId::NONE`] while there is none.
    pub controller: NodeId,
    /// Brokers that take clients.
    pub brokers: Vec<NodeId>,
}

/// A topic as it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: TopicId,
    /// One of the brokers' own.
    pub is_internal: bool,
    /// By their numbers, from 0.
    pub partitions: Vec<Partition>,
}

/// A partition as it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Its leader; [`NodeId::NONE`] while it has none.
    pub leader: NodeId,
    /// Who holds it, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// Who of them is in sync.
    pub in_sync: Vec<NodeId>,
}

/// A topic to be made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewTopic {
    /// Its name.
    pub name: String,
    /// How many partitions; none for the brokers' default.
    pub partitions: Option<i32>,
    /// How many replicas; none for the brokers' default.
    pub replication_factor: Option<i16>,
    /// Its own configuration.
    pub config: BTreeMap<String, String>,
}

/// Where a configuration's value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// Set on the topic itself.
    Topic,
    /// From a broker's configuration or Kafka's default.
    Inherited,
}

/// A configuration of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// Its value; none for one that is kept secret.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
}

/// One change of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigChange {
    /// To this value.
    Set(String),
    /// Back to what the topic inherits.
    Delete,
}

/// Whether a change is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The change is made.
    Apply,
    /// The brokers only check whether they would accept the change.
    ValidateOnly,
}

/// An administrator's connection to a cluster.
#[derive(Debug)]
pub struct Admin {
    pub(crate) connection: Connection,
    leaders: Box<Leaders>,
    coordinators: Coordinators,
}

impl Admin {
    /// Connects to the first of these addresses (`host:port`) that answers.
    ///
    /// # Errors
    /// When none does.
    pub async fn connect(bootstrap: &[String], settings: Settings) -> Result<Admin, ClientError> {
        let leaders = Box::new(Leaders::new(bootstrap, settings.clone()));
        let coordinators = Coordinators::new(settings.patience);
        let mut connection = Connection::new(bootstrap.to_vec(), settings);
        connection.socket().await?;
        Ok(Admin { connection, leaders, coordinators })
    }

    /// Who is in the cluster.
    ///
    /// # Errors
    /// As for every operation: see [`ClientError`].
    pub async fn cluster(&mut self) -> Result<Cluster, ClientError> {
        let answer = self.connection.ask(&DescribeClusterRequest::default()).await?;
        let response: DescribeClusterResponse<'_> = answer.read()?;
        check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
        Ok(Cluster {
            id: response.cluster_id.to_string(),
            controller: NodeId(response.controller_id),
            brokers: response.brokers.iter().map(|broker| NodeId(broker.broker_id)).collect(),
        })
    }

    /// Every topic that there is.
    ///
    /// # Errors
    /// Also when one topic cannot be described: a list without it would be taken for complete.
    pub async fn topics(&mut self) -> Result<Vec<Topic>, ClientError> {
        let topics = self.metadata(None).await?.into_values();
        topics.filter(|topic| !topic.as_ref().is_err_and(ClientError::is_unknown_topic)).collect()
    }

    /// One topic; none when there is no such topic.
    ///
    /// # Errors
    /// As for every operation: see [`ClientError`].
    pub async fn topic(&mut self, name: &str) -> Result<Option<Topic>, ClientError> {
        match self.topics_named(&[name]).await?.remove(name) {
            Some(Ok(topic)) => Ok(Some(topic)),
            Some(Err(error)) if !error.is_unknown_topic() => Err(error),
            _ => Ok(None),
        }
    }

    /// Creates a topic.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `TopicAlreadyExists` among them.
    pub async fn create_topic(&mut self, topic: &NewTopic) -> Result<(), ClientError> {
        self.create_topics(std::slice::from_ref(topic)).await?.remove(&topic.name).unwrap_or(Ok(()))
    }

    /// Deletes a topic with all its records.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `UnknownTopicOrPartition` among them.
    pub async fn delete_topic(&mut self, name: &str) -> Result<(), ClientError> {
        // Which of the two fields the broker's version reads is known only here: brokers before 2.8 know no ids.
        let by_state = self.connection.socket().await?.serves::<DeleteTopicsRequest<'_>>(6);
        let timeout_ms = self.connection.server_patience();
        let request = if by_state {
            let state = DeleteTopicState { name: Some(name.into()), ..Default::default() };
            DeleteTopicsRequest { topics: vec![state].into(), timeout_ms, ..Default::default() }
        } else {
            DeleteTopicsRequest { topic_names: vec![name.into()].into(), timeout_ms, ..Default::default() }
        };
        let answer = self.connection.ask(&request).await?;
        let response: DeleteTopicsResponse<'_> = answer.read()?;
        for result in &response.responses {
            check("DeleteTopics", result.error_code, result.error_message.as_deref())?;
        }
        Ok(())
    }

    /// Grows a topic to this many partitions.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `InvalidPartitions` when it has as many already.
    pub async fn create_partitions(&mut self, name: &str, count: i32) -> Result<(), ClientError> {
        self.create_partitions_of(&[(name, count)]).await?.remove(name).unwrap_or(Ok(()))
    }

    /// A topic's configuration, with what it inherits.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `UnknownTopicOrPartition` among them.
    pub async fn topic_config(&mut self, name: &str) -> Result<BTreeMap<String, ConfigEntry>, ClientError> {
        self.topic_configs(&[name]).await?.remove(name).unwrap_or_else(|| Ok(BTreeMap::new()))
    }

    /// Changes some of a topic's configuration and leaves the rest as it is.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `InvalidConfig` among them.
    pub async fn alter_topic_config(
        &mut self,
        name: &str,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<(), ClientError> {
        self.alter_topic_configs(&[(name, changes)]).await?.remove(name).unwrap_or(Ok(()))
    }
}

pub(crate) fn check(request: &'static str, code: i16, message: Option<&str>) -> Result<(), ClientError> {
    if code == 0 {
        return Ok(());
    }
    let code = ErrorCode::from(code);
    let message = message.map_or_else(|| code.message().to_owned(), str::to_owned);
    Err(ClientError::Refused { request, code, message })
}

/// Returns a duration as requests have it.
pub(crate) fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// The error for something that a request named and the answer does not.
pub(crate) fn unanswered(request: &'static str) -> ClientError {
    let message = "the answer leaves out what was asked for".to_owned();
    ClientError::Refused { request, code: ErrorCode::UnknownServerError, message }
}
