//! The input of every handler besides the request: the client's identity and the broker's current state.

use std::sync::Arc;

use ottla_authorization::ResourceType;
use ottla_authorization::policy::{Action, Ruling};
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_node::client_usage::{ClientUsage, Quota};
use ottla_peers::Trail;
use ottla_quotas::Kind;
use ottla_vocabulary::{Duration, NodeId, Now};

use super::audit::{AuditEvent, Purpose};
use super::authorizer::{AuthorizerState, Operation, Requester, Resource, Verdict};
use super::hooks::Hooks;
use super::inquiry::Inquiry;
use super::peer::{ListenerRole, Peer};
use super::response::{Failure, Head};

/// The broker's state at one point in time.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    /// The committed cluster metadata.
    pub(crate) image: &'a Image,
    /// The broker's configuration.
    pub(crate) config: &'a BrokerConfig,
    /// The parts that the shell provides.
    pub(crate) hooks: &'a Hooks,
    /// Takes the events of the audit trail.
    pub(crate) trail: &'a Arc<Trail>,
    /// The quota usage of each client.
    pub(crate) usage: &'a ClientUsage,
    /// The cluster's id.
    pub(crate) cluster_id: &'a str,
    /// This node.
    pub(crate) node_id: NodeId,
}

/// The context of one request.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    /// The arrival time.
    pub(crate) now: Now,
    /// The API, version and correlation id.
    pub(crate) head: Head,
    /// The sender.
    pub(crate) peer: &'a Peer,
    /// The client id from the request header.
    pub(crate) client_id: Option<&'a str>,
    /// The broker's state.
    pub(crate) view: View<'a>,
    /// The questions to the external policy, if a policy authorizes this peer.
    pub(crate) inquiry: Option<&'a Arc<Inquiry>>,
    /// Why the shell cannot use the configuration that the request sets for this node.
    pub(crate) veto: Option<&'a str>,
}

/// Kafka's value for an authorized-operations field that was not requested.
pub(crate) const OPERATIONS_OMITTED: i32 = i32::MIN;

impl<'a> Context<'a> {
    /// Returns the API version of the request.
    pub(crate) fn version(&self) -> i16 {
        self.head.version
    }

    /// Returns whether the request arrived on a controller listener.
    pub(crate) fn is_at_controller(&self) -> bool {
        self.peer.listener.role == ListenerRole::Controller
    }

    /// Returns whether the request arrived on a controller or inter-broker listener.
    pub(crate) fn is_between_nodes(&self) -> bool {
        self.peer.listener.is_between_nodes(self.view.config)
    }

    /// Returns the client's quota of this kind, if it has one. On a controller listener only forwarded requests have
    /// quotas, because muting a broker's connection would delay all of its other requests. Reserved principals have
    /// none, so that a default user quota does not stall the operator.
    pub(crate) fn quota(&self, kind: Kind) -> Option<Quota<'a>> {
        if self.is_at_controller() && !self.peer.is_forwarded {
            return None;
        }
        let principal = &self.peer.principal;
        let quota = self.view.usage.quota(self.view.image, kind, principal.name(), self.client_id.unwrap_or_default());
        quota.filter(|_| !self.view.config.ottla.reserved_principals.contains(principal))
    }

    /// Returns whether the client may not produce, because the cluster lacks free space.
    pub(crate) fn is_out_of_space(&self) -> bool {
        let principal = &self.peer.principal;
        self.view.usage.is_out_of_space(principal.name())
            && !self.view.config.ottla.reserved_principals.contains(principal)
    }

    /// Returns whether the peer is authorized, for checks where a denial fails the operation.
    pub(crate) fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.judge(Purpose::Access, operation, resource)
    }

    /// Like [`Context::allows`], for checks where a denial is not an error: another right may suffice, or an entry is
    /// omitted from a list.
    pub(crate) fn allows_quietly(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.judge(Purpose::Choice, operation, resource)
    }

    /// Returns whether the peer may send a request on behalf of a node. It needs ClusterAction on the cluster, and a
    /// certificate that names no other node. Super users are no exception, because all nodes are super users. See
    /// docs/internals/design/security.md#node-ids-in-certificates.
    pub(crate) fn allows_as_node(&self, node: NodeId) -> bool {
        // Client listeners may trust other CAs, which must not be able to vouch for node ids or node principals.
        let is_this_node = if self.is_between_nodes() && !self.peer.node_ids.is_empty() {
            self.peer.node_ids.contains(&node)
        } else {
            let unbound = self.view.config.ottla.unbound_nodes.as_ref();
            unbound.is_none_or(|unbound| self.is_between_nodes() && unbound.contains(&self.peer.principal))
        };
        if !is_this_node {
            return self.note(Purpose::Access, Operation::ClusterAction, Resource::Cluster, Verdict::NotThisNode(node));
        }
        self.allows(Operation::ClusterAction, Resource::Cluster)
    }

    /// Returns whether the peer may perform the operation on at least one topic.
    pub(crate) fn allows_on_any_topic(&self, operation: Operation) -> bool {
        let by_rules =
            || self.view.hooks.authorizer.judge_any_topic(self.authorizer_state(), &self.requester(), operation);
        let Some(verdict) = self.verdict(operation, None, by_rules) else { return false };
        self.note(Purpose::Access, operation, Resource::Topic("*"), verdict)
    }

    /// Returns the operations that the peer may perform on a resource, as the bit field used in responses.
    pub(crate) fn operations_on(&self, resource: Resource<'_>) -> i32 {
        let allowed = resource.operations().iter();
        let allowed = allowed.filter(|operation| self.judge(Purpose::Description, **operation, resource));
        allowed.fold(0, |bits, operation| bits | 1 << *operation as i32)
    }

    /// Like [`Context::operations_on`], for a field that the request must ask for.
    pub(crate) fn operations_if(&self, is_requested: bool, resource: Resource<'_>) -> i32 {
        if is_requested { self.operations_on(resource) } else { OPERATIONS_OMITTED }
    }

    /// Checks a right that will be needed after the first side effect, so that the policy rules on it in advance.
    pub(crate) fn prefetch_ruling(&self, operation: Operation, resource: Resource<'_>) {
        self.judge(Purpose::Description, operation, resource);
    }

    /// Stops a request before its first side effect if one of its checks still awaits a ruling from the policy.
    pub(crate) fn ensure_decided(&self) -> Result<(), Failure> {
        if self.inquiry.is_some_and(|inquiry| inquiry.has_open_questions()) { Err(Failure::Undecided) } else { Ok(()) }
    }

    /// Returns the verdict on a resource, or on any topic; `None` while the policy has not ruled.
    fn verdict(
        &self,
        operation: Operation,
        resource: Option<Resource<'_>>,
        by_rules: impl FnOnce() -> Verdict<'a>,
    ) -> Option<Verdict<'a>> {
        let Some(inquiry) = self.inquiry else { return Some(by_rules()) };
        let kind = resource.map_or(ResourceType::Topic, Resource::kind);
        let action = Action { operation, kind, name: resource.map(|resource| resource.name().to_owned()) };
        Some(match inquiry.ruling(&self.peer.caller(self.view.config, self.head, self.client_id), action)? {
            Ruling::Allow(rule) => Verdict::Policy { allows: true, rule },
            Ruling::Deny(rule) => Verdict::Policy { allows: false, rule },
            Ruling::Abstain => by_rules(),
        })
    }

    fn judge(&self, purpose: Purpose, operation: Operation, resource: Resource<'_>) -> bool {
        let by_rules =
            || self.view.hooks.authorizer.judge(self.authorizer_state(), &self.requester(), operation, resource);
        let Some(mut verdict) = self.verdict(operation, Some(resource), by_rules) else { return false };
        // ClusterAction is not honoured on client listeners, even if it was granted by mistake.
        let is_for_nodes = operation == Operation::ClusterAction && purpose != Purpose::Description;
        if is_for_nodes && verdict.is_allowed() && verdict != Verdict::SuperUser && !self.is_between_nodes() {
            verdict = Verdict::NotBetweenNodes;
        }
        if self.view.config.ottla.audit.records_access && purpose == Purpose::Access && verdict.is_allowed() {
            self.record_access(operation, resource);
        }
        self.note(purpose, operation, resource, verdict)
    }

    fn note(&self, purpose: Purpose, operation: Operation, resource: Resource<'_>, verdict: Verdict<'_>) -> bool {
        self.view.hooks.audit.note(&AuditEvent { requester: self.requester(), operation, resource, verdict, purpose });
        verdict.is_allowed()
    }

    fn authorizer_state(&self) -> AuthorizerState<'a> {
        AuthorizerState { image: self.view.image, config: self.view.config }
    }

    fn requester(&self) -> Requester<'a> {
        Requester {
            principal: &self.peer.principal,
            host: self.peer.address.ip().to_canonical(),
            listener: &self.peer.listener.name,
            request: self.head.api.name(),
        }
    }
}

/// An owned copy of a request's context, for a response that is built later. Does not include the frame.
#[derive(Clone, Debug)]
pub(crate) struct OwnedContext {
    /// The API, version and correlation id.
    pub(crate) head: Head,
    /// The sender.
    pub(crate) peer: Peer,
    /// The client id from the request header.
    pub(crate) client_id: Option<String>,
    inquiry: Option<Arc<Inquiry>>,
    veto: Option<String>,
}

impl OwnedContext {
    /// Copies the parts of the context that a waiting request needs.
    pub(crate) fn of(context: &Context<'_>) -> OwnedContext {
        OwnedContext {
            head: context.head,
            peer: context.peer.clone(),
            client_id: context.client_id.map(str::to_owned),
            inquiry: context.inquiry.cloned(),
            veto: context.veto.map(str::to_owned),
        }
    }

    /// Rebuilds the context with the current time and broker state.
    pub(crate) fn context<'a>(&'a self, now: Now, view: View<'a>) -> Context<'a> {
        Context {
            now,
            head: self.head,
            peer: &self.peer,
            client_id: self.client_id.as_deref(),
            view,
            inquiry: self.inquiry.as_ref(),
            veto: self.veto.as_deref(),
        }
    }
}

/// Converts a request's milliseconds to a duration. A negative value becomes zero.
pub(crate) fn millis(time: i32) -> Duration {
    Duration::from_millis(u64::try_from(time).unwrap_or(0))
}
