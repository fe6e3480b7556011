//! The seam to a service that decides in place of access rules, such as Open Policy Agent or Keycloak.

use std::net::SocketAddr;
use std::pin::Pin;

use ottla_vocabulary::{Principal, Secret};

use crate::codes::{Operation, ResourceType};

/// A service outside the cluster that authorizes requests.
pub trait Policy: Send + Sync {
    /// Returns the ruling if it is known without waiting.
    fn cached(&self, caller: &Caller<'_>, action: &Action) -> Option<Ruling>;

    /// Asks the service. The future completes within the service's time limits.
    fn ask<'a>(&'a self, caller: &'a Caller<'a>, action: &'a Action) -> PendingRuling<'a>;
}

/// A pending ruling. The error is the ruling that applies when the service fails.
pub type PendingRuling<'a> = Pin<Box<dyn Future<Output = Result<Ruling, Ruling>> + Send + 'a>>;

/// The sender of a request.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    /// The authenticated principal.
    pub principal: &'a Principal,
    /// The access token that the principal logged in with.
    pub token: Option<&'a Secret>,
    /// The client's address.
    pub address: SocketAddr,
    /// The name of the listener.
    pub listener: &'a str,
    /// The listener's security protocol.
    pub protocol: &'static str,
    /// The client id in the request's header.
    pub client_id: Option<&'a str>,
    /// The request's API key and version.
    pub api: (i16, i16),
}

/// An operation on a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Action {
    /// The operation.
    pub operation: Operation,
    /// The type of the resource.
    pub kind: ResourceType,
    /// The name of the resource; `None` asks about any resource of the type.
    pub name: Option<String>,
}

/// The decision of a policy. The text names the deciding rule in the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ruling {
    /// The action is allowed.
    Allow(&'static str),
    /// The action is denied.
    Deny(&'static str),
    /// The access rules decide.
    Abstain,
}

impl Ruling {
    /// Returns a ruling that allows or denies, with the name of the deciding rule.
    pub const fn of(allows: bool, rule: &'static str) -> Ruling {
        if allows { Ruling::Allow(rule) } else { Ruling::Deny(rule) }
    }
}
