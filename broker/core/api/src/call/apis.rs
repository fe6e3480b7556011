//! The state that all requests to a node share. The entry point, [`Apis::handle`], is in `dispatch`.
//!
//! A request that has to wait becomes a future, which owns its data and takes a fresh view of the broker's state after
//! waiting.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_node::Node;
use ottla_stand_ins::StandIns;
use ottla_vocabulary::Now;
use ottla_waiting::backlog::Backlog;
use ottla_waiting::{LogLimit, MaybeReady};

use super::answer::Answer;
use super::context::{Context, OwnedContext, View};
use super::creations::{CreationFailures, InFlight};
use super::held_groups::HeldGroups;
use super::hooks::Hooks;
use super::metadata_cache::MetadataCache;
use super::peer::{ListenerRole, Peer};
use super::response::{Encoded, Failure};
use super::routing::{self, Leaders};
use super::zones::ZoneTraffic;

/// Serves requests with a node.
pub struct Apis {
    pub(crate) node: Arc<Node>,
    pub(crate) hooks: Hooks,
    /// The requests that may have to be handled again once the policy has ruled, and unconfirmed audit events.
    pub(crate) undecided: Arc<Backlog>,
    pub(crate) metadata_cache: MetadataCache,
    /// The topics that are being created automatically.
    pub(crate) creating: Arc<InFlight>,
    /// The internal topics of streams groups that could not be created.
    pub(crate) creation_failures: CreationFailures,
    pub(crate) held_groups: HeldGroups,
    /// The limit for the lines about requests that were refused for their size.
    pub(crate) refusal_log: LogLimit<10>,
    /// The bytes of records that were received and sent.
    pub zone_traffic: ZoneTraffic,
}

/// The entry point, as an argument of the handlers that send a request in a client's name. Such a request is authorized
/// and charged like the client's own.
pub(crate) trait Submit: FnOnce(&Arc<Apis>, Now, &Peer, &[u8]) -> MaybeReady<Answer> + Send + 'static {}

impl<T> Submit for T where T: FnOnce(&Arc<Apis>, Now, &Peer, &[u8]) -> MaybeReady<Answer> + Send + 'static {}

impl core::fmt::Debug for Apis {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Apis").field("node", &self.node).finish_non_exhaustive()
    }
}

/// A snapshot of the broker's metadata and configuration. A request sees newer state only after it has waited.
pub(crate) struct BrokerState {
    pub(crate) image: Arc<Image>,
    config: Arc<BrokerConfig>,
}

impl BrokerState {
    pub(crate) fn view<'a>(&'a self, apis: &'a Apis) -> View<'a> {
        let identity = apis.node.identity();
        View {
            image: &self.image,
            config: &self.config,
            hooks: &apis.hooks,
            trail: &apis.node.view().audit,
            usage: &apis.node.usage,
            cluster_id: &identity.cluster_id,
            node_id: identity.node_id,
        }
    }
}

impl Apis {
    /// Creates the APIs of a node.
    pub fn new(node: Arc<Node>, hooks: Hooks) -> Arc<Apis> {
        Arc::new(Apis {
            undecided: Backlog::new(node.view().usage(Part::Backlog)),
            node,
            hooks,
            metadata_cache: MetadataCache::new(),
            creating: Arc::default(),
            creation_failures: CreationFailures::default(),
            held_groups: HeldGroups::default(),
            refusal_log: LogLimit::default(),
            zone_traffic: ZoneTraffic::default(),
        })
    }

    /// Returns the node.
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    pub(crate) fn known(&self) -> BrokerState {
        BrokerState { image: self.node.image(), config: self.node.config() }
    }

    /// Continues a request that has waited, with the current time and state of the broker.
    pub(crate) fn resume<T>(&self, late: &OwnedContext, act: impl FnOnce(&Context<'_>) -> T) -> T {
        act(&late.context(self.node.runtime().now(), self.known().view(self)))
    }

    /// Logs and counts a request that is refused for its size, as a whole or in part.
    pub(crate) fn log_refusal(&self, context: &Context<'_>, reason: &str) {
        self.node.view().usage(Part::Responses).count_refusal();
        self.refusal_log.write(context.now.instant, |omitted_before| {
            let (api, Peer { address, principal, .. }) = (context.head.api.name(), context.peer);
            tracing::warn!(api, peer = %address, %principal, omitted_before, "refused a request: {reason}");
        });
    }

    /// Returns the stand-ins if the client is routed.
    pub(crate) fn stand_ins(&self, context: &Context<'_>) -> Option<&Arc<StandIns>> {
        self.node.stand_ins.as_ref().filter(|_| routing::is_routed(context))
    }

    /// Returns the leaders that Metadata names to a client.
    pub(crate) fn leaders<'a>(&self, context: &Context<'a>) -> Leaders<'a> {
        let (address, id) = (context.peer.address.ip(), context.client_id.unwrap_or_default());
        let stand_ins =
            self.stand_ins(context).filter(|all| !all.share_clients.contains(address, id, context.now.instant));
        stand_ins.map(|all| Leaders { zone: routing::zone(context), silent: all.silent_leaders() }).unwrap_or_default()
    }

    /// Notes that a client is a member of a share group, and needs the real leaders.
    pub(crate) fn on_share_client(&self, context: &Context<'_>) {
        if let Some(stand_ins) = self.stand_ins(context) {
            let id = context.client_id.unwrap_or_default();
            stand_ins.share_clients.insert(context.peer.address.ip(), id, context.now.instant);
        }
    }

    /// Handles a closed connection. A broker that sent heartbeats over it may have died, and its share sessions end.
    pub fn on_closed(&self, peer: &Peer) {
        if peer.listener.role == ListenerRole::Controller {
            let way = peer.address;
            drop(self.node.controller.submit(move |controller, _, now| controller.on_connection_closed(way, now)));
        } else {
            self.node.queues.on_closed(&peer.connection());
        }
    }

    /// Builds the response once `result` completes. `answer` sees the broker's state at that time.
    pub(crate) fn answer_later<T: Send + 'static>(
        self: &Arc<Self>,
        context: &Context<'_>,
        result: impl Future<Output = T> + Send + 'static,
        answer: impl FnOnce(&Context<'_>, T) -> Result<Encoded, Failure> + Send + 'static,
    ) -> MaybeReady<Answer> {
        let (this, late) = (Arc::clone(self), OwnedContext::of(context));
        MaybeReady::Later(Box::pin(async move {
            let result = result.await;
            late.head.conclude(this.resume(&late, |context| answer(context, result)))
        }))
    }
}
