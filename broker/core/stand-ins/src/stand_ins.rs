//! The state of a broker as a stand-in, and as the leader of others.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_coordinators::Transactions;
use ottla_metadata::Image;
use ottla_peers::{ClusterView, PeerAnswer, PeerError, Peers};
use ottla_replicas::{Courier, Replicas};
use ottla_vocabulary::{Duration, Instant, NodeId, Offset, PartitionIndex, TopicId};
use ottla_waiting::{Disks, Lock, Watched, before, ranks};
use ottla_wire::{ErrorCode, Message};

use crate::choice;
use crate::intake::Intake;
use crate::outbox::Outbox;
use crate::pace::Paces;
use crate::share_clients::ShareClients;

/// Both ends of a broker's streams.
pub struct StandIns {
    pub(crate) view: Arc<ClusterView>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) courier: Arc<Courier>,
    pub(crate) transactions: Transactions,
    pub(crate) peers: Peers,
    pub(crate) disks: Disks,
    pub(crate) outbox: Watched<Outbox>,
    pub(crate) paces: Lock<Paces>,
    pub(crate) intakes: Lock<BTreeMap<NodeId, Arc<Watched<Intake>>>>,
    /// The clients that need the real leaders.
    pub share_clients: ShareClients,
}

impl StandIns {
    /// Returns `None` for a broker without a store.
    pub fn new(
        view: Arc<ClusterView>,
        replicas: Arc<Replicas>,
        transactions: Transactions,
        peers: Peers,
        disks: Disks,
    ) -> Option<Arc<StandIns>> {
        Some(Arc::new(StandIns {
            courier: Arc::clone(replicas.courier()?),
            view,
            replicas,
            transactions,
            peers,
            disks,
            outbox: Watched::new(ranks::TABLE, Outbox::default(), Offset::ZERO),
            paces: Lock::new(ranks::TABLE, Paces::default()),
            intakes: Lock::new(ranks::TABLE, BTreeMap::new()),
            share_clients: ShareClients::new(),
        }))
    }

    /// Returns the leader of a partition, if this broker stands in for it.
    pub fn leader_if_standing_in(&self, image: &Image, topic: TopicId, index: PartitionIndex) -> Option<NodeId> {
        let partition = image.topics.get(topic).filter(|topic| choice::is_diskless(image, topic))?.partition(index)?;
        let is_candidate = choice::candidates(image, partition).any(|(node, _)| node == self.own());
        partition.leader.filter(|leader| is_candidate && !self.silent_leaders().contains(leader))
    }

    /// Returns the leaders for which this broker cannot stand in, because they do not answer it.
    pub fn silent_leaders(&self) -> Vec<NodeId> {
        self.courier.silent_leaders()
    }

    /// Sends a request to another broker.
    ///
    /// # Errors
    /// When no response arrives within the timeout, or before that broker is fenced.
    pub async fn ask<'a>(
        &self,
        node: NodeId,
        request: &impl Message<'a>,
        timeout: Duration,
    ) -> Result<PeerAnswer, PeerError> {
        self.ask_over(&self.peers, node, request, timeout).await
    }

    /// Like [`StandIns::ask`], over these connections.
    pub(crate) async fn ask_over<'a>(
        &self,
        peers: &Peers,
        node: NodeId,
        request: &impl Message<'a>,
        timeout: Duration,
    ) -> Result<PeerAnswer, PeerError> {
        let gone = || PeerError::Refused(ErrorCode::BrokerNotAvailable);
        let address = self.view.address_of(node).ok_or_else(gone)?;
        let fenced = self.view.image_satisfies(|image| image.cluster.broker(node).is_none_or(|one| one.fenced));
        before(fenced, peers.send(&address, request, timeout)).await.ok_or_else(gone)?
    }

    pub(crate) fn own(&self) -> NodeId {
        self.view.identity.node_id
    }

    pub(crate) fn now(&self) -> Instant {
        self.disks.runtime().now().instant
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.disks.runtime().spawn(Box::pin(task));
    }
}
