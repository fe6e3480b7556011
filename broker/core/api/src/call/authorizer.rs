//! The [`Authorizer`], which decides the authorization checks of every API.
//!
//! Each API's file lists the rights that it needs. The `authorization` crate interprets the access rules.

use std::net::IpAddr;

pub use ottla_authorization::{Operation, Resource, Verdict};
use ottla_authorization::{ResourceType, Settings};
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_vocabulary::{Offset, Principal};

/// The subject of an authorization check.
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    /// The authenticated principal.
    pub principal: &'a Principal,
    /// The client's address.
    pub host: IpAddr,
    /// The name of the listener.
    pub listener: &'a str,
    /// The name of the API.
    pub request: &'static str,
}

/// The node's state on which a verdict is based.
#[derive(Clone, Copy, Debug)]
pub struct AuthorizerState<'a> {
    /// The cluster metadata, including the access rules.
    pub image: &'a Image,
    /// The node's configuration.
    pub config: &'a BrokerConfig,
}

/// Decides authorization checks.
pub trait Authorizer: Send + Sync {
    /// Decides whether the asker may perform the operation on the resource.
    fn judge<'g>(
        &self,
        state: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Verdict<'g>;

    /// Decides whether the asker may perform the operation on at least one topic.
    fn judge_any_topic<'g>(
        &self,
        state: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
    ) -> Verdict<'g>;
}

/// Kafka's StandardAuthorizer, which decides by the cluster's access rules. A node without `authorizer.class.name`
/// allows everything.
#[derive(Clone, Copy, Debug, Default)]
pub struct StandardAuthorizer;

impl Authorizer for StandardAuthorizer {
    fn judge<'g>(
        &self,
        state: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Verdict<'g> {
        by_rules(state, requester, |settings| {
            state.image.access_rules.judge(settings, requester.principal, requester.host, operation, resource)
        })
    }

    fn judge_any_topic<'g>(
        &self,
        state: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
    ) -> Verdict<'g> {
        by_rules(state, requester, |settings| {
            let rules = &state.image.access_rules;
            rules.judge_any(settings, requester.principal, requester.host, operation, ResourceType::Topic)
        })
    }
}

fn by_rules<'g>(
    state: AuthorizerState<'g>,
    requester: &Requester<'_>,
    judge: impl FnOnce(Settings<'g>) -> Verdict<'g>,
) -> Verdict<'g> {
    let Some(config) = &state.config.authorization else { return Verdict::Open };
    // A controller receives requests, such as votes, before it has replayed any rule.
    if state.image.end == Offset::ZERO && !config.super_users.contains(requester.principal) {
        return Verdict::NotReady;
    }
    judge(Settings { super_users: &config.super_users, allows_unmentioned: config.allows_unmentioned })
}
