//! Authorization by Keycloak's permissions, named as Strimzi's plug-in names them: `kafka-cluster:prod,Topic:orders-*`.
//!
//! The permissions of a token are fetched for its first request and refreshed in the background. They are cached by token, not by
//! user: two tokens of one user can have different scopes. While Keycloak is down, cached permissions stay in force.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::{Context, Result};
use futures::StreamExt;
use ottla_authorization::policy::{Action, Caller, PendingRuling, Policy, Ruling};
use ottla_authorization::{Code, Operation, ResourceType};
use ottla_config::broker::policy::KeycloakConfig;
use ottla_http_client::service::{Call, CallError, Connector, Http, bearer, form};
use ottla_vocabulary::Secret;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The number of cached tokens. With a few kilobytes for each, this bounds the cache to about 100 MiB.
const TOKENS_MAX: u64 = 20_000;
/// Under a memory limit, one token is cached for this many of its bytes. That takes about 3 % of the limit.
const LIMIT_BYTES_PER_TOKEN: u64 = 128 << 10;

pub(crate) struct Keycloak {
    config: KeycloakConfig,
    http: Http,
    tokens_max: usize,
    /// The grants of each token, and when they were last used.
    cache: Mutex<HashMap<Arc<str>, (Grants, Instant)>>,
}

/// The permissions of a token on this cluster; `None` if Keycloak no longer accepts the token.
type Grants = Option<Arc<[Grant]>>;

#[derive(Debug)]
struct Grant {
    kind: ResourceType,
    /// A name, or a prefix followed by `*`.
    pattern: String,
    /// All operations if `None`.
    operations: Option<Vec<Operation>>,
}

impl Keycloak {
    pub(crate) fn start(
        config: &KeycloakConfig,
        memory_limit: Option<u64>,
        connector: &Connector,
        tasks: &mut JoinSet<()>,
    ) -> Result<Arc<Keycloak>> {
        let http = connector.client(&config.http)?;
        let tokens_max = TOKENS_MAX.min(memory_limit.unwrap_or(u64::MAX) / LIMIT_BYTES_PER_TOKEN) as usize;
        let keycloak = Arc::new(Keycloak { config: config.clone(), http, tokens_max, cache: Mutex::default() });
        tasks.spawn(Arc::clone(&keycloak).keep_sweeping());
        if !config.refresh.is_zero() {
            tasks.spawn(Arc::clone(&keycloak).keep_refreshing());
        }
        Ok(keycloak)
    }

    pub(crate) fn on_login(&self, token: &Secret) {
        if !self.config.reuses_grants {
            self.cache.lock().remove(token.reveal());
        }
    }

    fn decide(&self, grants: Option<&[Grant]>, action: &Action) -> Ruling {
        match grants {
            None => Ruling::Deny("KeycloakTokenRevoked"),
            Some(grants) if grants.iter().any(|grant| grant.allows(action)) => Ruling::Allow("KeycloakGrant"),
            Some(_) if self.config.delegates => Ruling::Abstain,
            Some(_) => Ruling::Deny("NoKeycloakGrant"),
        }
    }

    async fn fetch(&self, token: &str) -> Result<Grants, CallError> {
        let body = form(&[
            ("audience", self.config.client_id.as_str()),
            ("grant_type", "urn:ietf:params:oauth:grant-type:uma-ticket"),
            ("response_mode", "permissions"),
        ]);
        let read = |response: Value| {
            let permissions = response.as_array().context("the response is not a list of permissions")?;
            Ok(permissions.iter().filter_map(|one| Grant::read(one, &self.config.cluster_name)).collect())
        };
        let call = Call { authorization: bearer(token), body, refusals: &[401, 403] };
        match self.http.call(&self.config.url, &call, read).await {
            Ok(grants) => Ok(Some(grants)),
            Err(CallError::Refused(403)) => Ok(Some(Arc::default())),
            Err(CallError::Refused(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn keep_refreshing(self: Arc<Self>) {
        loop {
            sleep(self.config.refresh).await;
            let tokens: Vec<Arc<str>> = self.cache.lock().keys().cloned().collect();
            let at_once = self.config.refreshes_max as usize;
            futures::stream::iter(tokens).for_each_concurrent(at_once, |token| self.refresh(token)).await;
        }
    }

    async fn refresh(&self, token: Arc<str>) {
        if let Ok(fresh) = self.fetch(&token).await
            && let Some((grants, _)) = self.cache.lock().get_mut(&token)
        {
            *grants = fresh;
        }
    }

    async fn keep_sweeping(self: Arc<Self>) {
        loop {
            sleep(self.config.sweep).await;
            self.cache.lock().retain(|_, (_, used)| used.elapsed() < self.config.idle_max);
        }
    }
}

impl Policy for Keycloak {
    fn cached(&self, caller: &Caller<'_>, action: &Action) -> Option<Ruling> {
        let Some(token) = caller.token else { return Some(self.decide(Some(&[]), action)) };
        let grants = self.cache.lock().get_mut(token.reveal()).map(|(grants, used)| {
            *used = Instant::now();
            grants.clone()
        });
        Some(self.decide(grants?.as_deref(), action))
    }

    fn ask<'a>(&'a self, caller: &'a Caller<'a>, action: &'a Action) -> PendingRuling<'a> {
        Box::pin(async move {
            let Some(token) = caller.token.map(Secret::reveal) else { return Ok(self.decide(Some(&[]), action)) };
            let without = if self.config.delegates { Ruling::Abstain } else { Ruling::Deny("KeycloakUnavailable") };
            let grants = self.fetch(token).await.map_err(|_| without)?;
            let ruling = self.decide(grants.as_deref(), action);
            let mut cache = self.cache.lock();
            if self.tokens_max <= cache.len() {
                let oldest = cache.values().map(|(_, used)| *used).min();
                cache.retain(|_, (_, used)| Some(*used) != oldest);
            }
            cache.insert(token.into(), (grants, Instant::now()));
            Ok(ruling)
        })
    }
}

impl Grant {
    /// Parses a permission. Returns `None` if it is for another cluster or not for Kafka, like the "Default Resource".
    fn read(permission: &Value, cluster: &str) -> Option<Grant> {
        let mut resource = None;
        for part in permission["rsname"].as_str()?.split(',') {
            match part.split_once(':')? {
                (kind, pattern) if kind.eq_ignore_ascii_case("kafka-cluster") => {
                    matches(pattern, cluster).then_some(())?;
                }
                (kind, pattern) if resource.is_none() => resource = Some((named(kind)?, pattern.to_owned())),
                _ => return None,
            }
        }
        let operations = match permission.get("scopes") {
            Some(scopes) => Some(scopes.as_array()?.iter().filter_map(|scope| named(scope.as_str()?)).collect()),
            None => None,
        };
        resource.map(|(kind, pattern)| Grant { kind, pattern, operations })
    }

    /// Returns whether the grant covers an action. As in Strimzi, no operation implies another.
    fn allows(&self, action: &Action) -> bool {
        self.kind == action.kind
            && action.name.as_ref().is_none_or(|name| matches(&self.pattern, name))
            && self.operations.as_ref().is_none_or(|operations| operations.contains(&action.operation))
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}

/// Looks up a name such as `AlterConfigs` or `ALTER_CONFIGS`, ignoring case.
fn named<C: Code>(name: &str) -> Option<C> {
    let name = name.replace('_', "");
    C::ALL.iter().copied().find(|word| format!("{word:?}").eq_ignore_ascii_case(&name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_permission_covers_its_cluster_resources_and_scopes() {
        let action =
            Action { operation: Operation::AlterConfigs, kind: ResourceType::Topic, name: Some("orders".to_owned()) };
        for (permission, expected) in [
            (json!({"rsname": "Topic:orders"}), true),
            (json!({"rsname": "topic:ord*", "scopes": ["Fly", "AlterConfigs"]}), true),
            (json!({"rsname": "kafka-cluster:pro*,Topic:*", "scopes": ["alter_configs"]}), true),
            (json!({"rsname": "Topic:*,kafka-cluster:prod"}), true),
            (json!({"rsname": "Topic:*,kafka-cluster:pro"}), false),
            (json!({"rsname": "Topic:ord"}), false),
            (json!({"rsname": "Topic:Orders"}), false),
            (json!({"rsname": "Group:orders"}), false),
            (json!({"rsname": "Group:a,Topic:orders"}), false),
            (json!({"rsname": "kafka-cluster:prod"}), false),
            (json!({"rsname": "Default Resource"}), false),
            (json!({"rsname": "Topic:orders", "scopes": ["Alter", "All"]}), false),
            (json!({"rsname": "Topic:orders", "scopes": []}), false),
            (json!({"rsname": "Topic:orders", "scopes": null}), false),
        ] {
            assert_eq!(
                Grant::read(&permission, "prod").is_some_and(|grant| grant.allows(&action)),
                expected,
                "{permission}"
            );
        }
    }
}
