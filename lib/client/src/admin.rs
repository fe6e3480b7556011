//! The admin client. This module covers topics and their configurations; submodules cover nodes, users, groups,
//! transactions, quotas and features. Any broker can serve these requests, and forwards changes to the controller.
//!
//! An [`Admin`] holds one connection and runs one operation at a time. If the connection breaks, the next operation
//! opens a new one. A failed operation is not retried, because it may have taken effect. The exceptions are operations
//! on groups, transactions and logs: they open further connections to coordinators and leaders, and are retried while a
//! coordinator moves.

pub mod acls;
pub mod brokers;
pub mod configs;
pub mod credentials;
pub mod delegation;
pub mod directories;
mod elections;
pub mod features;
pub mod groups;
pub mod members;
mod migration;
pub mod partitions;
pub mod quotas;
pub mod reset;
pub mod retention;
mod routing;
mod share;
pub mod transactions;

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_vocabulary::{LeaderEpoch, Login, NodeId, TopicId};
use ottla_wire::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use ottla_wire::{DeleteTopicsResponse, DescribeClusterRequest, DescribeClusterResponse, ErrorCode};

use crate::connection::Connection;
use crate::coordinators::Coordinators;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::tls::Tls;

/// Connection settings shared by all clients.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The client id, which brokers use for logs and quotas.
    pub client_id: String,
    /// The timeout for connecting, and for each response.
    pub timeout: Duration,
    /// The maximum size of a response. It bounds the memory of one connection; a larger response is an error.
    pub answer_bytes_max: usize,
    /// The TLS configuration, if the listener uses TLS.
    pub tls: Option<Tls>,
    /// The SASL credentials, if the listener requires them.
    pub login: Option<Login>,
    /// Whether the SCRAM credentials in `login` are the id and password of a delegation token.
    pub is_token_login: bool,
    /// The source of access tokens for OAUTHBEARER. It is used if there is no `login`.
    pub tokens: Option<std::sync::Arc<dyn crate::TokenSource>>,
    /// The counters of all connections with these settings.
    pub traffic: std::sync::Arc<crate::traffic::Traffic>,
    /// The way to brokers whose advertised addresses cannot be reached from here.
    pub resolver: Option<std::sync::Arc<dyn crate::Resolver>>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            client_id: "ottla-admin".to_owned(),
            timeout: Duration::from_secs(10),
            // Equal to a broker's request limit, and enough for the metadata of hundreds of thousands of partitions.
            answer_bytes_max: 100 * 1024 * 1024,
            tls: None,
            login: None,
            is_token_login: false,
            tokens: None,
            traffic: std::sync::Arc::default(),
            resolver: None,
        }
    }
}

/// The result of DescribeCluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// The cluster's id.
    pub id: String,
    /// The node that accepts changes; [`NodeId::NONE`] while there is none.
    pub controller: NodeId,
    /// The brokers that accept clients.
    pub brokers: Vec<NodeId>,
}

/// The current state of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: TopicId,
    /// Whether it is an internal topic.
    pub is_internal: bool,
    /// Its partitions, indexed by partition number.
    pub partitions: Vec<Partition>,
}

/// The current state of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Its leader; [`NodeId::NONE`] while it has none.
    pub leader: NodeId,
    /// Its leader epoch, which rises with each change of the leader.
    pub leader_epoch: LeaderEpoch,
    /// Its replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// Its in-sync replicas.
    pub in_sync: Vec<NodeId>,
    /// Its replicas whose broker is down or whose directory has failed.
    pub offline: Vec<NodeId>,
}

/// A topic to create.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewTopic {
    /// Its name.
    pub name: String,
    /// The number of partitions; `None` for the brokers' default.
    pub partitions: Option<i32>,
    /// The replication factor; `None` for the brokers' default.
    pub replication_factor: Option<i16>,
    /// Its configuration overrides.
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

/// One entry of a topic's configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The value; `None` if it is sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
}

/// A change to one configuration key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigChange {
    /// Sets the key to this value.
    Set(String),
    /// Removes the override, so that the inherited value applies.
    Delete,
}

/// Whether a change is applied or only validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The change is applied.
    Apply,
    /// The brokers only check whether they would accept the change.
    ValidateOnly,
}

/// The result of a request for each broker that it was sent to.
pub type ByBroker<T> = BTreeMap<NodeId, Result<T, ClientError>>;

/// An administrator's connection to a cluster.
#[derive(Debug)]
pub struct Admin {
    pub(crate) connection: Connection,
    bootstrap: Vec<String>,
    leaders: Box<Leaders>,
    coordinators: Coordinators,
}

impl Admin {
    /// Connects to the first of these addresses (`host:port`) that answers.
    ///
    /// # Errors
    /// If no address accepts a connection.
    pub async fn connect(bootstrap: &[String], settings: Settings) -> Result<Admin, ClientError> {
        let leaders = Box::new(Leaders::new(bootstrap, settings.clone()));
        let coordinators = Coordinators::new(settings.timeout);
        let mut connection = Connection::new(bootstrap.to_vec(), settings);
        connection.socket().await?;
        Ok(Admin { connection, bootstrap: bootstrap.to_vec(), leaders, coordinators })
    }

    /// Returns the cluster's id, controller and brokers.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn cluster(&mut self) -> Result<Cluster, ClientError> {
        let answer = self.connection.call(&DescribeClusterRequest::default()).await?;
        let response: DescribeClusterResponse<'_> = answer.read()?;
        check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
        Ok(Cluster {
            id: response.cluster_id.to_string(),
            controller: NodeId(response.controller_id),
            brokers: response.brokers.iter().map(|broker| NodeId(broker.broker_id)).collect(),
        })
    }

    /// Changes the client id of later requests to the connected broker, such as those that change topics. Requests to
    /// leaders and coordinators keep the first one.
    pub fn set_client_id(&mut self, client_id: &str) {
        self.connection.set_client_id(client_id);
    }

    /// Returns the certificates that the connected broker presented, in DER and its own first; none without TLS.
    ///
    /// # Errors
    /// If the broker cannot be reached.
    pub async fn certificates(&mut self) -> Result<Vec<Vec<u8>>, ClientError> {
        Ok(self.connection.socket().await?.certificates().to_vec())
    }

    /// Returns all topics.
    ///
    /// # Errors
    /// Also fails if a single topic cannot be described, because a partial list would look complete.
    pub async fn topics(&mut self) -> Result<Vec<Topic>, ClientError> {
        let topics = self.metadata(None).await?.into_values();
        topics.filter(|topic| !topic.as_ref().is_err_and(ClientError::is_unknown_topic)).collect()
    }

    /// Returns a topic, or `None` if it does not exist.
    ///
    /// # Errors
    /// See [`ClientError`].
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
    /// [`ClientError::Refused`] with a code such as `TopicAlreadyExists`.
    pub async fn create_topic(&mut self, topic: &NewTopic) -> Result<(), ClientError> {
        self.create_topics(std::slice::from_ref(topic))
            .await?
            .remove(&topic.name)
            .ok_or_else(|| unanswered("CreateTopics"))?
    }

    /// Deletes a topic with all its records.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `UnknownTopicOrPartition`.
    pub async fn delete_topic(&mut self, name: &str) -> Result<(), ClientError> {
        // The request version decides which field names the topic: brokers before 2.8 have no topic ids.
        let by_state = self.connection.socket().await?.serves::<DeleteTopicsRequest<'_>>(6);
        let timeout_ms = self.connection.server_timeout();
        let request = if by_state {
            let state = DeleteTopicState { name: Some(name.into()), ..Default::default() };
            DeleteTopicsRequest { topics: vec![state].into(), timeout_ms, ..Default::default() }
        } else {
            DeleteTopicsRequest { topic_names: vec![name.into()].into(), timeout_ms, ..Default::default() }
        };
        let answer = self.connection.call(&request).await?;
        let response: DeleteTopicsResponse<'_> = answer.read()?;
        let result = response.responses.iter().next().ok_or_else(|| unanswered("DeleteTopics"))?;
        check("DeleteTopics", result.error_code, result.error_message.as_deref())
    }

    /// Grows a topic to this many partitions.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `InvalidPartitions` if it already has at least that many.
    pub async fn create_partitions(&mut self, name: &str, count: i32) -> Result<(), ClientError> {
        self.create_partitions_of(&[(name, count)]).await?.remove(name).ok_or_else(|| unanswered("CreatePartitions"))?
    }

    /// Returns a topic's configuration, including inherited values.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `UnknownTopicOrPartition`.
    pub async fn topic_config(&mut self, name: &str) -> Result<BTreeMap<String, ConfigEntry>, ClientError> {
        self.topic_configs(&[name]).await?.remove(name).ok_or_else(|| unanswered("DescribeConfigs"))?
    }

    /// Changes the given keys of a topic's configuration.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `InvalidConfig`.
    pub async fn alter_topic_config(
        &mut self,
        name: &str,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<(), ClientError> {
        self.alter_topic_configs(&[(name, changes)])
            .await?
            .remove(name)
            .ok_or_else(|| unanswered("IncrementalAlterConfigs"))?
    }
}

/// Turns the error code of a response into a result.
///
/// # Errors
/// [`ClientError::Refused`] unless the code is 0.
pub fn check(request: &'static str, code: i16, message: Option<&str>) -> Result<(), ClientError> {
    if code == 0 {
        return Ok(());
    }
    let code = ErrorCode::from(code);
    let message = message.map_or_else(|| code.message().to_owned(), str::to_owned);
    Err(ClientError::Refused { request, code, message })
}

/// Converts a duration to the milliseconds used in requests, saturating.
pub(crate) fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// Returns the error for an item that was requested but is missing from the response.
pub(crate) fn unanswered(request: &'static str) -> ClientError {
    let message = "the response omits a requested item".to_owned();
    ClientError::Refused { request, code: ErrorCode::UnknownServerError, message }
}
