//! What every API is given besides its request: who asks, and what the broker knows.

use std::sync::Arc;

use ottla_authorization::ResourceType;
use ottla_authorization::policy::{Action, Ruling};
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_node::client_usage::{ClientUsage, Quota};
use ottla_quotas::Kind;
use ottla_vocabulary::{Duration, NodeId, Now};

use crate::answer::Failure;
use crate::audit::{Audit, Judged, Purpose};
use crate::authorizer::{Asker, Authorizer, Grounds, Operation, Resource, Verdict};
use crate::configs::{Loggers, Reports};
use crate::inquiry::Inquiry;
use crate::peer::{ListenerRole, Peer};
use crate::response::Head;

/// What the broker knows, as of one moment.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    /// The cluster's metadata, committed.
    pub(crate) image: &'a Image,
    /// The broker's configuration.
    pub(crate) config: &'a BrokerConfig,
    /// Whom to ask what is allowed.
    pub(crate) authorizer: &'a dyn Authorizer,
    /// Whom to tell of that.
    pub(crate) audit: &'a dyn Audit,
    /// The quota usage of each client.
    pub(crate) usage: &'a ClientUsage,
    /// The least throttle time of every answer.
    pub(crate) throttle_ms_min: u32,
    /// The levels of this process' loggers.
    pub(crate) loggers: &'a dyn Loggers,
    /// The state that the shell reports to administrators.
    pub(crate) reports: Option<&'a dyn Reports>,
    /// The cluster's id.
    pub(crate) cluster_id: &'a str,
    /// This node.
    pub(crate) node_id: NodeId,
    /// Who leads the metadata log, if somebody does.
    pub(crate) controller: Option<NodeId>,
}

/// One request's circumstances.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    /// When it came.
    pub(crate) now: Now,
    /// Its API, version and number.
    pub(crate) head: Head,
    /// Who sent it.
    pub(crate) peer: &'a Peer,
    /// What the client calls itself.
    pub(crate) client_id: Option<&'a str>,
    /// What the broker knows.
    pub(crate) view: View<'a>,
    /// The questions to the policy, if one decides about this peer.
    pub(crate) inquiry: Option<&'a Arc<Inquiry>>,
    /// Why the shell cannot use the configuration that the request sets for this node.
    pub(crate) veto: Option<&'a str>,
}

/// Kafka's "not asked for" in fields of authorized operations.
pub(crate) const OPERATIONS_NOT_ASKED: i32 = i32::MIN;

impl<'a> Context<'a> {
    /// The version that is spoken.
    pub(crate) fn version(&self) -> i16 {
        self.head.version
    }

    /// Whether the request came over a controller's listener.
    pub(crate) fn is_at_controller(&self) -> bool {
        self.peer.listener.role == ListenerRole::Controller
    }

    /// Whether the request came over a listener by which nodes speak to each other.
    pub(crate) fn is_between_nodes(&self) -> bool {
        self.peer.listener.is_between_nodes(self.view.config)
    }

    /// Returns the quota of a kind that applies to the client, if one does. A controller's listener is for nodes, so there
    /// only forwarded requests have quotas: muting a broker's connection would delay everything else that it asks.
    /// Reserved principals have none, so that a default quota for users does not stall the operator.
    pub(crate) fn quota(&self, kind: Kind) -> Option<Quota<'a>> {
        if self.is_at_controller() && !self.peer.is_forwarded {
            return None;
        }
        let principal = &self.peer.principal;
        let quota = self.view.usage.quota(self.view.image, kind, principal.name(), self.client_id.unwrap_or_default());
        quota.filter(|_| !self.view.config.ottla.reserved_principals.contains(principal))
    }

    /// Whether the peer may do this. If not, what it asks for is refused.
    pub(crate) fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.judge(Purpose::Access, operation, resource)
    }

    /// The same where a denial refuses nothing: another right does as well, or something is left out of a list.
    pub(crate) fn allows_quietly(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.judge(Purpose::Choice, operation, resource)
    }

    /// Whether the peer may send a request in the name of a node. It needs ClusterAction on the cluster, and a certificate that names no
    /// other node. Super users are no exception, because all nodes are super users. See decision 0034.
    pub(crate) fn allows_as_node(&self, node: NodeId) -> bool {
        // Listeners for clients may trust other authorities, whose word on the ids and principals of nodes does not count.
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

    /// Whether the peer may do this to some topic.
    pub(crate) fn allows_on_any_topic(&self, operation: Operation) -> bool {
        let by_rules = || self.view.authorizer.judge_any_topic(self.grounds(), &self.asker(), operation);
        let Some(verdict) = self.verdict(operation, None, by_rules) else { return false };
        self.note(Purpose::Access, operation, Resource::Topic("*"), verdict)
    }

    /// The operations that the peer may do on a resource, as the bits of answers.
    pub(crate) fn operations_on(&self, resource: Resource<'_>) -> i32 {
        let allowed = resource.operations().iter();
        let allowed = allowed.filter(|operation| self.judge(Purpose::Description, **operation, resource));
        allowed.fold(0, |bits, operation| bits | 1 << *operation as i32)
    }

    /// Asks for a right that is needed after the first effect, so that the policy rules on it before.
    pub(crate) fn anticipate(&self, operation: Operation, resource: Resource<'_>) {
        self.judge(Purpose::Description, operation, resource);
    }

    /// Stops a request before its first effect if the policy has yet to rule on a right that it asked for.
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
        let by_rules = || self.view.authorizer.judge(self.grounds(), &self.asker(), operation, resource);
        let Some(mut verdict) = self.verdict(operation, Some(resource), by_rules) else { return false };
        // A right that only nodes need is worth nothing where clients connect, be it given by mistake.
        let is_for_nodes = operation == Operation::ClusterAction && purpose != Purpose::Description;
        if is_for_nodes && verdict.is_allowed() && verdict != Verdict::SuperUser && !self.is_between_nodes() {
            verdict = Verdict::NotBetweenNodes;
        }
        self.note(purpose, operation, resource, verdict)
    }

    fn note(&self, purpose: Purpose, operation: Operation, resource: Resource<'_>, verdict: Verdict<'_>) -> bool {
        self.view.audit.note(&Judged { asker: self.asker(), operation, resource, verdict, purpose });
        verdict.is_allowed()
    }

    fn grounds(&self) -> Grounds<'a> {
        Grounds { image: self.view.image, config: self.view.config }
    }

    fn asker(&self) -> Asker<'a> {
        Asker {
            principal: &self.peer.principal,
            host: self.peer.address.ip().to_canonical(),
            listener: &self.peer.listener.name,
            request: self.head.api.name(),
        }
    }
}

/// The context of a request that is answered later, without its frame.
#[derive(Clone, Debug)]
pub(crate) struct Late {
    /// Its API, version and number.
    pub(crate) head: Head,
    /// Who sent it.
    pub(crate) peer: Peer,
    /// What the client calls itself.
    pub(crate) client_id: Option<String>,
    inquiry: Option<Arc<Inquiry>>,
    veto: Option<String>,
}

impl Late {
    /// Keeps what a request that waits needs.
    pub(crate) fn of(context: &Context<'_>) -> Late {
        Late {
            head: context.head,
            peer: context.peer.clone(),
            client_id: context.client_id.map(str::to_owned),
            inquiry: context.inquiry.cloned(),
            veto: context.veto.map(str::to_owned),
        }
    }

    /// The context when the request is answered: with what the broker knows then.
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

/// A time that a request gives in milliseconds; a negative one is none.
pub(crate) fn millis(time: i32) -> Duration {
    Duration::from_millis(u64::try_from(time).unwrap_or(0))
}
