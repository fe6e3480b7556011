//! One broker and controller, as a set of parts that request handlers call directly.
//!
//! Each part owns its state: the replicas, the broker with its metadata, the controller, the coordinators, the fetch
//! sessions and the producer ids. The node only holds them together.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_controller::{CommitPoint, ControllerThread};
use ottla_coordinators::{GroupCoordinators, ProducerIds, ShareGroups, ShareStates, Transactions};
use ottla_metadata::Image;
use ottla_peers::{ClusterView, Identity, Peers};
use ottla_queues::Queues;
use ottla_replicas::Replicas;
use ottla_replicas::fetch_sessions::FetchSessions;
use ottla_stand_ins::StandIns;
use ottla_vocabulary::{Duration, Offset};
use ottla_waiting::{Runtime, before};
use ottla_wire::ErrorCode;

use crate::broker::{Broker, Life, Stage};
use crate::client_usage::ClientUsage;
use crate::telemetry::Telemetry;

/// A broker, a controller, or both.
pub struct Node {
    pub(crate) broker: Arc<Broker>,
    /// The controller.
    pub controller: Arc<ControllerThread>,
    /// The local partitions.
    pub replicas: Arc<Replicas>,
    /// The coordinators of groups.
    pub groups: Arc<GroupCoordinators>,
    /// The coordinators of transactions, and the writes that depend on them.
    pub transactions: Transactions,
    /// The members and offsets of share groups.
    pub share_groups: Arc<ShareGroups>,
    /// The state of share partitions.
    pub share_states: ShareStates,
    /// The source of producer ids.
    pub producer_ids: Arc<ProducerIds>,
    /// The fetch sessions of clients.
    pub fetch_sessions: Arc<FetchSessions>,
    /// The records that share groups have in flight.
    pub queues: Arc<Queues>,
    /// The produces that travel from the zones of clients to leaders. Set if the broker has a store.
    pub stand_ins: Option<Arc<StandIns>>,
    /// The quota usage of each client.
    pub usage: ClientUsage,
    pub(crate) requests: AtomicU64,
}

impl core::fmt::Debug for Node {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Node").field("identity", &self.broker.view.identity).finish_non_exhaustive()
    }
}

impl Node {
    /// Creates the node that hands out the components of a broker.
    pub(crate) fn around(broker: Arc<Broker>, fetch_sessions: FetchSessions, peers: &Peers) -> Node {
        let queues = Queues::new(
            Arc::clone(&broker.view),
            Arc::clone(&broker.replicas),
            Arc::clone(&broker.controller),
            broker.coordinators.share_states.clone(),
            peers.another(),
            broker.disks.clone(),
        );
        let stand_ins = StandIns::new(
            Arc::clone(&broker.view),
            Arc::clone(&broker.replicas),
            broker.coordinators.transactions.clone(),
            peers.another(),
            broker.disks.clone(),
        );
        broker.telemetry.set_budget(&broker.view);
        Node {
            controller: Arc::clone(&broker.controller),
            replicas: Arc::clone(&broker.replicas),
            groups: Arc::clone(&broker.coordinators.groups),
            transactions: broker.coordinators.transactions.clone(),
            share_groups: Arc::clone(&broker.coordinators.share_groups),
            share_states: broker.coordinators.share_states.clone(),
            producer_ids: Arc::clone(&broker.coordinators.producer_ids),
            fetch_sessions: Arc::new(fetch_sessions),
            queues: Arc::new(queues),
            stand_ins,
            usage: ClientUsage::new(&broker.view.config(), broker.view.usage(Part::Meters)),
            requests: AtomicU64::new(0),
            broker,
        }
    }

    /// Returns this node's identity.
    pub fn identity(&self) -> &Identity {
        &self.broker.view.identity
    }

    /// Returns the node's view of the cluster.
    pub fn view(&self) -> &ClusterView {
        &self.broker.view
    }

    /// Returns the current configuration.
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.broker.view.config()
    }

    /// Waits until the configuration differs from `known`, and returns it.
    pub async fn next_config(&self, known: &Arc<BrokerConfig>) -> Arc<BrokerConfig> {
        let changed = |_: &mut Life, _| Some(self.config()).filter(|config| !Arc::ptr_eq(config, known));
        self.broker.life.until(Offset::ZERO, changed).await
    }

    /// Returns the published metadata.
    pub fn image(&self) -> Arc<Image> {
        self.broker.view.image()
    }

    /// Returns the client telemetry.
    pub fn telemetry(&self) -> &Telemetry {
        &self.broker.telemetry
    }

    /// Returns the broker's lifecycle state.
    pub fn stage(&self) -> Stage {
        self.broker.stage()
    }

    /// Returns the clock and the task executor.
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        self.broker.disks.runtime()
    }

    /// Counts a request. The request handler calls this once for each.
    pub fn count_request(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of requests handled since startup.
    pub fn requests_handled(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    /// Waits until a decision of the controller is committed and published in the local image, so that a client that
    /// created a topic can find it.
    ///
    /// # Errors
    /// Kafka's error code if the decision was not appended, the timeout expires, or this node loses leadership.
    pub async fn wait_until_visible(
        &self,
        commit_point: Result<CommitPoint, ErrorCode>,
        timeout: Duration,
    ) -> Result<(), ErrorCode> {
        let commit_point = commit_point?;
        self.controller.committed(commit_point, timeout).await?;
        let published = self.broker.view.image_reaches(commit_point.until);
        before(self.broker.disks.sleep(timeout), published).await.ok_or(ErrorCode::RequestTimedOut)
    }
}
