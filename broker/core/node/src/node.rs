//! One broker and controller, as a set of parts that request handlers call directly.
//!
//! Each part owns its state: the replicas, the broker with its metadata, the controller, the coordinators, the fetch
//! sessions and the producer ids. The node only holds them together.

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
    /// The controller.
    pub controller: Arc<ControllerThread<F>>,
    /// The local partitions.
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

/// The identity of a node, which is fixed when it opens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster id.
    pub cluster_id: String,
    /// The node id.
    pub node_id: NodeId,
}

/// Returns the size and the free space of a directory's volume, in bytes. May block on the disk.
pub type Volumes = Arc<dyn Fn(&Path) -> Option<(u64, u64)> + Send + Sync>;

impl<F: Files> Node<F> {
    /// Returns this node's identity.
    pub fn identity(&self) -> &Identity {
        &self.broker.identity
    }

    /// Returns the current configuration.
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.broker.config.load_full()
    }

    /// Waits until the configuration differs from `known`, and returns it.
    pub async fn next_config(&self, known: &Arc<BrokerConfig>) -> Arc<BrokerConfig> {
        let changed = |_: &mut Life, _| Some(self.config()).filter(|config| !Arc::ptr_eq(config, known));
        self.broker.life.until(Offset::ZERO, changed).await
    }

    /// Returns the published metadata.
    pub fn image(&self) -> Arc<Image> {
        self.broker.image.load_full()
    }

    /// Returns the client telemetry.
    pub fn telemetry(&self) -> &Telemetry {
        &self.broker.telemetry
    }

    /// Returns the broker's lifecycle state.
    pub fn stage(&self) -> Stage {
        self.broker.stage()
    }

    /// Returns whether the node's controller has yet to become a voter, as `controller.quorum.auto.join.enable` demands.
    pub fn is_joining(&self) -> bool {
        self.broker.life.look(|life| life.is_joining)
    }

    /// Returns the clock and the task executor.
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        self.replicas.disks.runtime()
    }

    /// Sends a request to the active controller and waits until the reply is committed. `decide` handles the request if
    /// this node's controller is active; `read` decodes the response of a remote one.
    ///
    /// # Errors
    /// The controller's error code, or NETWORK_EXCEPTION if the outcome is unknown.
    pub async fn ask_active<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        &self,
        request: Request,
        decide: impl FnOnce(&mut Controller<F>, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, Unanswered>,
    ) -> Result<T, ErrorCode> {
        self.broker.ask_active(request, decide, read).await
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
    pub async fn takes_effect(&self, saw: Result<Saw, ErrorCode>, timeout: Duration) -> Result<(), ErrorCode> {
        let saw = saw?;
        self.controller.committed(saw, timeout).await?;
        if self.broker.shows(saw.until, timeout).await { Ok(()) } else { Err(ErrorCode::RequestTimedOut) }
    }
}
