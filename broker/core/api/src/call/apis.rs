//! The entry point for all Kafka requests to a node.
//!
//! [`Apis::handle`] parses the header (`request`) and calls the API's handler. A request that has to wait becomes a
//! future, which owns its data and takes a fresh view of the broker's state after waiting.

use std::sync::Arc;

use ottla_authorization::policy::Policy;
use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_node::Node;
use ottla_vocabulary::Now;
use ottla_waiting::MaybeReady;
use ottla_waiting::backlog::Backlog;

use crate::call::answer::{Answer, Answered, DescriptorOf, Failure, Handled, now};
use crate::call::audit::{Audit, NoAudit};
use crate::call::authorizer::{Authorizer, StandardAuthorizer};
use crate::call::context::{Context, OwnedContext, View};
use crate::call::gssapi::{Acceptor, NoKerberos};
use crate::call::peer::{ListenerRole, Peer};
use crate::call::response::Encoded;
use crate::dispatch::request::{self, Body, receive};
use crate::handlers::auto_create::InFlight;
use crate::handlers::configs::{FixedLoggers, Loggers, Preflight, Reports};
use crate::handlers::group::streams::CreationFailures;

/// Serves requests with a node.
pub struct Apis<F: Files> {
    pub(crate) node: Arc<Node<F>>,
    pub(crate) hooks: Hooks,
    /// The requests that may have to be handled again once the policy has ruled.
    pub(crate) undecided: Arc<Backlog>,
    /// The topics that are being created automatically.
    pub(crate) creating: Arc<InFlight>,
    /// The internal topics of streams groups that could not be created.
    pub(crate) creation_failures: CreationFailures,
}

/// The parts of request handling that the shell provides.
pub struct Hooks {
    /// Decides authorization checks.
    pub authorizer: Box<dyn Authorizer>,
    /// An external service that is consulted before the authorizer, except for super users.
    pub policy: Option<Arc<dyn Policy>>,
    /// Receives the result of every authorization check.
    pub audit: Box<dyn Audit>,
    /// Checks Kerberos tickets.
    pub kerberos: Box<dyn Acceptor>,
    /// The minimum throttle time of every response. Tests use it to check that no API drops the throttle time.
    pub throttle_ms_min: u32,
    /// The levels of this process' loggers.
    pub loggers: Box<dyn Loggers>,
    /// The state that the shell reports to administrators.
    pub reports: Option<Box<dyn Reports>>,
    /// The shell's check of a change to this node's configuration.
    pub preflight: Option<Box<dyn Preflight>>,
}

impl Default for Hooks {
    /// Returns hooks that authorize requests as configured and keep no audit log.
    fn default() -> Hooks {
        Hooks {
            authorizer: Box::new(StandardAuthorizer),
            policy: None,
            audit: Box::new(NoAudit),
            kerberos: Box::new(NoKerberos),
            throttle_ms_min: 0,
            loggers: Box::new(FixedLoggers),
            reports: None,
            preflight: None,
        }
    }
}

impl<F: Files> core::fmt::Debug for Apis<F> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Apis").field("node", &self.node).finish_non_exhaustive()
    }
}

/// A snapshot of the broker's metadata and configuration. A request sees newer state only after it has waited.
pub(crate) struct BrokerState {
    image: Arc<Image>,
    config: Arc<BrokerConfig>,
}

impl BrokerState {
    pub(crate) fn view<'a, F: Files>(&'a self, apis: &'a Apis<F>) -> View<'a> {
        let identity = apis.node.identity();
        View {
            image: &self.image,
            config: &self.config,
            authorizer: apis.hooks.authorizer.as_ref(),
            audit: apis.hooks.audit.as_ref(),
            usage: &apis.node.usage,
            throttle_ms_min: apis.hooks.throttle_ms_min,
            loggers: apis.hooks.loggers.as_ref(),
            reports: apis.hooks.reports.as_deref(),
            cluster_id: &identity.cluster_id,
            node_id: identity.node_id,
        }
    }
}

impl<F: Files> Apis<F> {
    /// Creates the APIs of a node.
    pub fn new(node: Arc<Node<F>>, hooks: Hooks) -> Arc<Apis<F>> {
        Arc::new(Apis {
            node,
            hooks,
            undecided: Arc::default(),
            creating: Arc::default(),
            creation_failures: CreationFailures::default(),
        })
    }

    /// Returns the node.
    pub fn node(&self) -> &Arc<Node<F>> {
        &self.node
    }

    pub(crate) fn known(&self) -> BrokerState {
        BrokerState { image: self.node.image(), config: self.node.config() }
    }

    /// Handles one request. Returns a future if the request has to wait; dropping the future cancels the request.
    pub fn handle(self: &Arc<Self>, now: Now, peer: &Peer, frame: &[u8]) -> MaybeReady<Answer<DescriptorOf<F>>> {
        self.handle_pipelined(now, peer, frame).answer
    }

    /// Like [`Apis::handle`], for a shell that can work on several requests of a connection at once.
    pub fn handle_pipelined(self: &Arc<Self>, now: Now, peer: &Peer, frame: &[u8]) -> Handled<DescriptorOf<F>> {
        self.node.count_request();
        let known = self.known();
        match receive(now, peer, known.view(self), frame) {
            Ok((context, body)) if known.image.quotas.is_empty() => self.dispatch(&context, body),
            Ok((context, body)) => self.handle_throttled(context, body),
            Err(close) => MaybeReady::Now(Answer::Close(close)).into(),
        }
    }

    /// Answers a request, consulting the policy if one applies to the peer.
    pub(crate) fn dispatch<'a>(self: &Arc<Self>, context: &Context<'a>, body: Body<'a>) -> Handled<DescriptorOf<F>> {
        let authorization = &context.view.config.authorization;
        let is_super_user = || authorization.iter().any(|config| config.super_users.contains(&context.peer.principal));
        match &self.hooks.policy {
            Some(policy) if !is_super_user() => self.handle_by_policy(policy, context, &body),
            _ => self.answer(context, body),
        }
    }

    pub(crate) fn answer<'a>(self: &Arc<Self>, context: &Context<'a>, body: Body<'a>) -> Handled<DescriptorOf<F>> {
        request::answer(self, context, body)
            .unwrap_or_else(|failure| MaybeReady::Now(Answer::Close(failure.close(context.head))).into())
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

    /// Builds the response from `result`, immediately if the result is available.
    pub(crate) fn answer_with<T: Send + 'static>(
        self: &Arc<Self>,
        context: &Context<'_>,
        result: MaybeReady<T>,
        answer: impl FnOnce(&Context<'_>, T) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Answered<F> {
        match result {
            MaybeReady::Now(result) => answer(context, result).map(now::<F>),
            MaybeReady::Later(result) => Ok(self.answer_later(context, result, answer)),
        }
    }

    /// Builds the response once `result` completes. `answer` sees the broker's state at that time.
    pub(crate) fn answer_later<T: Send + 'static>(
        self: &Arc<Self>,
        context: &Context<'_>,
        result: impl Future<Output = T> + Send + 'static,
        answer: impl FnOnce(&Context<'_>, T) -> Result<Encoded, Failure> + Send + 'static,
    ) -> MaybeReady<Answer<DescriptorOf<F>>> {
        let (this, late) = (Arc::clone(self), OwnedContext::of(context));
        MaybeReady::Later(Box::pin(async move {
            let result = result.await;
            let known = this.known();
            let context = late.context(this.node.runtime().now(), known.view(&this));
            answer(&context, result).map_or_else(|failure| Answer::Close(failure.close(late.head)), Answer::from)
        }))
    }
}
