//! Requests that only a particular broker can answer: the leader of a partition, a broker by its id, or each broker in turn.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;
use ottla_wire::{ErrorCode, Message};
use tokio::time::Instant;

use super::members::PartitionName;
use super::{Admin, ByBroker, Settings};
use crate::backoff::Backoff;
use crate::connection::Answer;
use crate::consumer::numbers_by_topic;
use crate::error::ClientError;
use crate::metadata::Missing;
use crate::socket::Bounds;
use crate::{Consumer, ConsumerSettings, Edge};

impl Admin {
    /// Connects to a specific broker, for operations that apply to the connected broker.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `BrokerNotAvailable` when no such broker is running.
    pub async fn at_broker(&mut self, id: NodeId) -> Result<Admin, ClientError> {
        self.leaders.refresh(&[], Missing::StaysMissing).await?;
        let brokers = self.leaders.brokers();
        let Some(address) = brokers.get(&id) else {
            let running: Vec<String> = brokers.keys().map(NodeId::to_string).collect();
            let message = format!("broker {id} is not running; the running brokers are {}", running.join(", "));
            return Err(ClientError::Refused { request: "Metadata", code: ErrorCode::BrokerNotAvailable, message });
        };
        Admin::connect(std::slice::from_ref(address), self.leaders.settings().clone()).await
    }

    /// Returns the addresses and the settings with which this client was connected, for other clients of the same cluster.
    pub fn endpoint(&self) -> (&[String], &Settings) {
        (self.bootstrap.as_slice(), self.leaders.settings())
    }

    /// Returns a consumer that reads a topic from its beginning. It has this client's brokers and connection settings.
    ///
    /// # Errors
    /// As [`Consumer::read_topic`].
    pub async fn consumer(&mut self, topic: &str, settings: ConsumerSettings) -> Result<Consumer, ClientError> {
        let settings = ConsumerSettings { connection: self.leaders.settings().clone(), ..settings };
        Consumer::read_topic(&self.bootstrap, settings, topic, Edge::Beginning).await
    }

    /// Looks up the running brokers, and returns their ids. From now on, any of them may replace the bootstrap brokers,
    /// so that a long operation outlives the broker that it began with.
    ///
    /// # Errors
    /// If no known broker responds.
    pub async fn discover_brokers(&mut self) -> Result<BTreeSet<NodeId>, ClientError> {
        self.leaders.refresh(&[], Missing::StaysMissing).await?;
        let brokers = self.leaders.brokers();
        let addresses = brokers.values().chain(&self.bootstrap).cloned().collect();
        self.connection.set_addresses(addresses);
        Ok(brokers.keys().copied().collect())
    }

    /// Sends each broker from the last lookup its own idempotent request. The requests run concurrently, so brokers that
    /// hang cost one timeout together.
    pub(super) async fn call_brokers<'a, Request: Message<'a>, T>(
        &mut self,
        requests: Vec<(NodeId, Request)>,
        read: fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> ByBroker<T> {
        let bounds = Bounds { version_max: i16::MAX, timeout: self.leaders.settings().timeout };
        let mut calls = Vec::new();
        for (broker, request) in requests {
            let mut connection = self.leaders.lend(broker);
            calls.push(async move {
                let answer = connection.call_idempotent(bounds, &request).await.and_then(|answer| read(&answer));
                (broker, connection, answer)
            });
        }
        let mut answers = ByBroker::new();
        for (broker, connection, answer) in futures::future::join_all(calls).await {
            self.leaders.take_back(broker, connection);
            answers.insert(broker, answer);
        }
        answers
    }

    /// Sends a request to every running broker. Retries while a broker is still loading its coordinators.
    pub(super) async fn call_all_brokers<'a, Request: Message<'a>, T>(
        &mut self,
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<BTreeMap<NodeId, T>, ClientError> {
        self.leaders.refresh(&[], Missing::StaysMissing).await?;
        let deadline = Instant::now() + self.leaders.settings().timeout;
        let mut backoff = Backoff::new();
        let mut answers = BTreeMap::new();
        for broker in self.leaders.brokers().clone().into_keys() {
            let answer = loop {
                match self.call_broker(broker, request, &read).await {
                    Err(error) if error.is_retriable() && Instant::now() < deadline => backoff.wait().await,
                    settled => break settled?,
                }
            };
            answers.insert(broker, answer);
        }
        Ok(answers)
    }

    /// Sends a request, without retries, to a broker from the last metadata lookup.
    pub(super) async fn call_broker<'a, Request: Message<'a>, T>(
        &mut self,
        broker: NodeId,
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let mut connection = self.leaders.lend(broker);
        let answer = connection.call(request).await.and_then(|answer| read(&answer));
        self.leaders.take_back(broker, connection);
        answer
    }

    /// Looks up the leaders of partitions, and returns the partitions of each leader.
    pub(super) async fn by_leader(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<BTreeMap<NodeId, BTreeSet<PartitionName>>, ClientError> {
        let topics: Vec<&str> = numbers_by_topic(partitions).into_keys().collect();
        self.leaders.refresh(&topics, Missing::StaysMissing).await?;
        let mut led: BTreeMap<NodeId, BTreeSet<PartitionName>> = BTreeMap::new();
        for partition in partitions {
            led.entry(self.leaders.leader(partition)?.node).or_default().insert(partition.clone());
        }
        Ok(led)
    }
}
