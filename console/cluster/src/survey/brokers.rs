//! A connection to each running broker, for requests that go to all of them at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ottla_advice::{ClusterFacts, Observed};
use ottla_client::admin::check;
use ottla_client::any_broker::AnyBroker;
use ottla_client::connection::{Answer, Connection};
use ottla_client::socket::Bounds;
use ottla_client::{ClientError, Settings, address};
use ottla_vocabulary::NodeId;
use ottla_wire::{
    ApiVersionsRequest, DescribeClusterRequest, DescribeClusterResponse, Message, MetadataRequest, MetadataResponse,
};

use crate::Operations;

/// The errors by broker.
pub(crate) type Failures = BTreeMap<NodeId, Arc<ClientError>>;

/// The running brokers.
pub(crate) struct Brokers {
    pub(crate) any: AnyBroker,
    settings: Settings,
    connections: BTreeMap<NodeId, Connection>,
    /// The brokers that have not answered in this round. They are not asked again before the next.
    silent: Failures,
}

impl Brokers {
    pub(crate) fn new(bootstrap: &[String], settings: Settings) -> Brokers {
        let any = AnyBroker::new(bootstrap, settings.clone());
        Brokers { any, settings, connections: BTreeMap::new(), silent: Failures::new() }
    }

    /// Looks up the running brokers. Returns the operations that this user may perform on the cluster.
    pub(crate) async fn look_up(&mut self) -> Result<Operations, ClientError> {
        let request = DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
        let (operations, addresses) = self.any.call(i16::MAX, &request, read_cluster).await?;
        self.any.learn(&Vec::from_iter(addresses.values().cloned()));
        self.connections.retain(|id, kept| addresses.get(id).is_some_and(|one| kept.addresses() == [&**one]));
        for (id, address) in addresses {
            self.connections.entry(id).or_insert_with(|| Connection::new(vec![address], self.settings.clone()));
        }
        Ok(operations)
    }

    /// Returns the addresses of the running brokers, first those that answer.
    pub(super) async fn discover(&mut self) -> Result<Vec<String>, ClientError> {
        self.look_up().await?;
        let failures = self.ask_all(&ApiVersionsRequest::default(), |_, _| Ok(())).await;
        let mut ids = self.ids();
        ids.sort_by_key(|id| failures.contains_key(id));
        Ok(ids.into_iter().filter_map(|id| self.address(id)).collect())
    }

    /// Notes the brokers that have not answered in this round, and returns the others.
    pub(super) fn end_round(&mut self, facts: &mut ClusterFacts) -> BTreeSet<NodeId> {
        let silent = std::mem::take(&mut self.silent);
        if let Observed::Known(brokers) = &mut facts.brokers {
            for (id, broker) in brokers.value.iter_mut().filter(|(_, broker)| !broker.is_fenced) {
                broker.silence = silent.get(id).map(ToString::to_string);
            }
        }
        self.connections.keys().copied().filter(|id| !silent.contains_key(id)).collect()
    }

    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.connections.keys().copied().collect()
    }

    pub(crate) fn address(&self, id: NodeId) -> Option<String> {
        self.connections.get(&id)?.addresses().first().cloned()
    }

    /// Asks any broker for all topics that this user may describe, with the user's operations on each.
    pub(crate) async fn ask_topics<T>(&mut self, read: impl Fn(&MetadataResponse<'_>) -> T) -> Result<T, ClientError> {
        let request = MetadataRequest {
            topics: None,
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        let asking = self.any.call(i16::MAX, &request, |answer| {
            let response: MetadataResponse<'_> = answer.read()?;
            check("Metadata", response.error_code, None)?;
            Ok(read(&response))
        });
        asking.await
    }

    /// Sends all brokers the same request.
    pub(crate) async fn ask_all<'a, Request: Message<'a> + Clone>(
        &mut self,
        request: &Request,
        read: impl FnMut(NodeId, &Answer<'_>) -> Result<(), ClientError>,
    ) -> Failures {
        let requests = self.connections.keys().map(|id| (*id, request.clone())).collect();
        self.ask_each(i16::MAX, requests, read).await
    }

    /// Sends brokers their own idempotent requests, all at once, and reads each response as it arrives.
    pub(crate) async fn ask_each<'a, Request: Message<'a>>(
        &mut self,
        version_max: i16,
        mut requests: BTreeMap<NodeId, Request>,
        mut read: impl FnMut(NodeId, &Answer<'_>) -> Result<(), ClientError>,
    ) -> Failures {
        let bounds = Bounds { version_max, timeout: self.settings.timeout };
        let (mut failures, mut calls) = (Failures::new(), FuturesUnordered::new());
        for (&id, connection) in &mut self.connections {
            match (requests.remove(&id), self.silent.get(&id)) {
                (Some(_), Some(error)) => drop(failures.insert(id, Arc::clone(error))),
                (Some(request), None) => {
                    calls.push(async move { (id, connection.call_idempotent(bounds, &request).await) });
                }
                (None, _) => {}
            }
        }
        while let Some((id, answer)) = calls.next().await {
            let Err(error) = answer.and_then(|answer| read(id, &answer)).map_err(Arc::new) else { continue };
            if error.is_retriable() && error.code().is_none() {
                self.silent.insert(id, Arc::clone(&error));
            }
            failures.insert(id, error);
        }
        failures
    }
}

fn read_cluster(answer: &Answer<'_>) -> Result<(Operations, BTreeMap<NodeId, String>), ClientError> {
    let response: DescribeClusterResponse<'_> = answer.read()?;
    check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
    let addresses = response.brokers.iter().map(|one| (NodeId(one.broker_id), address(&one.host, one.port))).collect();
    Ok((response.cluster_authorized_operations.into(), addresses))
}
