//! One broker and controller: the parts of a node, which requests ask directly.
//!
//! Each part owns its state: the replicas of partitions, the broker with the metadata that it knows, the controller, the
//! coordinators, the fetch sessions, the producer ids. The node only holds them together.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_vocabulary::{Duration, NodeId, Now, Offset};
use ottla_waiting::Runtime;
use ottla_wire::{ErrorCode, Message};

use crate::broker::{Broker, Life, Stage};
use crate::client_usage::ClientUsage;
use crate::controller::{Controller, ControllerThread, Replied, Saw};
use crate::coordinator::Coordinators;
use crate::fetch_sessions::FetchSessions;
use crate::peers::{PeerAnswer, Unanswered};
use crate::replicas::Replicas;
use crate::telemetry::Telemetry;
use crate::transactions::Transactions;

/// A node over some [`Files`].
pub struct Node<F: Files> {
    pub(crate) broker: Arc<Broker<F>>,
    /// Decides about the cluster.
    pub controller: Arc<ControllerThread<F>>,
    /// The partitions that lie here.
    pub replicas: Arc<Replicas<F>>,
    /// The coordinators of groups.
    pub groups: Arc<Coordinators<F>>,
    /// The coordinators of transactions, and the writes that depend on them.
    pub transactions: Transactions<F>,
    /// The fetch sessions of clients.
    pub fetch_sessions: Arc<FetchSessions<F>>,
    /// The quota usage of each client.
    pub usage: ClientUsage,
    pub(crate) requests: AtomicU64,
}

impl<F: Files> core::fmt::Debug for Node<F> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Node").field("identity", &self.broker.identity).finish_non_exhaustive()
    }
}

/// Who this node is; fixed when it opens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster.
    pub cluster_id: String,
    /// The node in it.
    pub node_id: NodeId,
}

/// Returns the size of the volume of a directory and its free space, in bytes. May take as long as the disk does.
pub type Volumes = Arc<dyn Fn(&Path) -> Option<(u64, u64)> + Send + Sync>;

impl<F: Files> Node<F> {
    /// Who this node is.
    pub fn identity(&self) -> &Identity {
        &self.broker.identity
    }

    /// The configuration in force.
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.broker.config.load_full()
    }

    /// Waits until another configuration than `known` is in force, and returns it.
    pub async fn next_config(&self, known: &Arc<BrokerConfig>) -> Arc<BrokerConfig> {
        let changed = |_: &mut Life, _| Some(self.config()).filter(|config| !Arc::ptr_eq(config, known));
        self.broker.life.until(Offset::ZERO, changed).await
    }

    /// The cluster as this broker knows it.
    pub fn image(&self) -> Arc<Image> {
        self.broker.image.load_full()
    }

    /// The metrics of clients.
    pub fn telemetry(&self) -> &Telemetry {
        &self.broker.telemetry
    }

    /// Where the broker is in its life.
    pub fn stage(&self) -> Stage {
        self.broker.stage()
    }

    /// Returns whether the node's controller has yet to become a voter, as `controller.quorum.auto.join.enable` demands.
    pub fn is_joining(&self) -> bool {
        self.broker.life.look(|life| life.is_joining)
    }

    /// Time and tasks.
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        self.replicas.disks.runtime()
    }

    /// Asks whoever decides about the cluster, and waits until the reply is committed. `decide` asks this node's controller,
    /// `read` reads another's answer.
    ///
    /// # Errors
    /// Kafka's code: what was refused, or NETWORK_EXCEPTION when it is not known what became of the request.
    pub async fn ask_active<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        &self,
        request: Request,
        decide: impl FnOnce(&mut Controller<F>, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, Unanswered>,
    ) -> Result<T, ErrorCode> {
        self.broker.ask_active(request, decide, read).await
    }

    /// Counts a request. Whoever serves requests calls this for each.
    pub fn count_request(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Number of requests handled since the start.
    pub fn requests_handled(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    /// Waits until a decision of the controller is committed and part of the image here: a client that is told of its new
    /// topic finds it.
    ///
    /// # Errors
    /// Kafka's code, when nothing came of the decision, the time is over, or this node stopped leading.
    pub async fn takes_effect(&self, saw: Result<Saw, ErrorCode>, timeout: Duration) -> Result<(), ErrorCode> {
        let saw = saw?;
        self.controller.committed(saw, timeout).await?;
        if self.broker.shows(saw.until, timeout).await { Ok(()) } else { Err(ErrorCode::RequestTimedOut) }
    }
}
