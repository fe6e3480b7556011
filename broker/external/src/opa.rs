//! Authorization by Open Policy Agent. The input document and the caching are those of its Kafka plug-in, so policies carry over.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;
use aws_lc_rs::digest::{SHA256, digest};
use ottla_authorization::Code;
use ottla_authorization::policy::{Action, Caller, PendingRuling, Policy, Ruling};
use ottla_config::broker::policy::{OpaConfig, OpaEngine};
use ottla_config::broker::service::ServiceUrl;
use ottla_http_client::service::{Call, CallError, Connector, Http};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The name under which errors of a server's policy are reported. They must not count as an outage of the server, during
/// which calls that wait for their turn give up.
const POLICY: &str = "opa.authorizer.url.policy";

/// The age up to which an expired decision is used while the server is unavailable. The Kafka plug-in caches for as long.
const OUTAGE_AGE_MAX: Duration = Duration::from_secs(60 * 60);

pub(crate) struct Opa {
    engine: Engine,
    allows_on_error: bool,
    outlasts_outage: bool,
    cache: Mutex<Cache>,
    connector: Connector,
    /// True if an error is reported under [`POLICY`].
    is_policy_failing: AtomicBool,
}

/// Why there is no decision.
enum Failure {
    /// The policy fails for this input. A client may cause that by its choice of names, so the action is always denied.
    Policy,
    /// The server is not usable.
    Server,
}

enum Engine {
    Remote(ServiceUrl, Box<Http>),
    #[cfg(feature = "rego")]
    Embedded(Arc<crate::rego::Rego>),
}

/// The hash of a query. Clients choose the names in a query, which can be 32 KiB long.
type Key = [u8; 32];

struct Decision {
    allows: bool,
    decided: Instant,
    /// When the server is asked again.
    expires: Instant,
}

/// Decisions in two generations. When the recent one is full, it replaces the older one.
struct Cache {
    recent: HashMap<Key, Decision>,
    older: HashMap<Key, Decision>,
    generation_max: usize,
    expiry: Duration,
}

impl Opa {
    #[cfg_attr(not(feature = "rego"), expect(unused_variables, reason = "only a policy file is watched by a task"))]
    pub(crate) fn start(config: &OpaConfig, connector: &Connector, tasks: &mut JoinSet<()>) -> Result<Arc<Opa>> {
        let engine = match &config.engine {
            // A proxy that refuses would look like an outage, in which `allow.on.error` allows everything.
            OpaEngine::Remote(url, http) => {
                Engine::Remote(url.clone(), Box::new(connector.client_with(http, ottla_http_client::Proxies::default)?))
            }
            #[cfg(feature = "rego")]
            OpaEngine::Embedded { file, rule } => {
                if config.allows_on_error {
                    tracing::warn!(
                        "opa.authorizer.allow.on.error has no effect with a policy file: an error in a policy denies"
                    );
                }
                Engine::Embedded(crate::rego::Rego::start(file, rule, connector, tasks)?)
            }
            #[cfg(not(feature = "rego"))]
            OpaEngine::Embedded { file, .. } => anyhow::bail!(
                "opa.authorizer.url names the file {file}, and this build cannot evaluate policies itself; build it with \
                 `--features rego`, or name the URL of an OPA server"
            ),
        };
        let cache = Mutex::new(Cache::new(config.cache_max, config.cache_expiry));
        let (connector, is_policy_failing) = (connector.clone(), AtomicBool::new(false));
        let OpaConfig { allows_on_error, outlasts_outage, .. } = *config;
        Ok(Arc::new(Opa { engine, allows_on_error, outlasts_outage, cache, connector, is_policy_failing }))
    }

    fn key(&self, caller: &Caller<'_>, action: &Action) -> Key {
        let revision = match &self.engine {
            Engine::Remote(..) => 0,
            #[cfg(feature = "rego")]
            Engine::Embedded(rego) => rego.revision(),
        };
        let Caller { principal, address, listener, api, .. } = caller;
        // `Debug` quotes the strings, so different queries have different texts.
        let text =
            format!("{:?}", (revision, principal.kind(), principal.name(), address.ip(), listener, api.0, action));
        digest(&SHA256, text.as_bytes()).as_ref().try_into().expect("SHA-256 has 32 bytes")
    }

    /// Returns whether the policy allows. An undefined result denies.
    async fn evaluate(&self, input: Value) -> Result<bool, Failure> {
        match &self.engine {
            Engine::Remote(url, http) => self.query(url, http, input).await,
            #[cfg(feature = "rego")]
            Engine::Embedded(rego) => Arc::clone(rego).evaluate(input).await.ok_or(Failure::Policy),
        }
    }

    async fn query(&self, url: &ServiceUrl, http: &Http, input: Value) -> Result<bool, Failure> {
        let body = Some(("application/json", json!({ "input": input }).to_string().into()));
        // OPA answers with status 500 if the evaluation fails, as it does when two rules give different results.
        let call = Call { authorization: None, body, refusals: &[500] };
        match http.call(url, &call, |response| Ok(response["result"] == true)).await {
            Ok(allows) => {
                if self.is_policy_failing.swap(false, Ordering::Relaxed) {
                    self.connector.record(POLICY, None);
                }
                Ok(allows)
            }
            Err(CallError::Refused(status)) => {
                let error = format!("{url} cannot evaluate its policy for a request (HTTP status {status})");
                self.connector.record(POLICY, Some(error));
                self.is_policy_failing.store(true, Ordering::Relaxed);
                Err(Failure::Policy)
            }
            Err(CallError::Failed(_)) => Err(Failure::Server),
        }
    }
}

impl Policy for Opa {
    fn cached(&self, caller: &Caller<'_>, action: &Action) -> Option<Ruling> {
        let key = self.key(caller, action);
        self.cache.lock().get(&key, Instant::now()).map(|allows| Ruling::of(allows, "OpaPolicy"))
    }

    fn ask<'a>(&'a self, caller: &'a Caller<'a>, action: &'a Action) -> PendingRuling<'a> {
        Box::pin(async move {
            let key = self.key(caller, action);
            match self.evaluate(input(caller, action)).await {
                Ok(allows) => {
                    self.cache.lock().insert(key, allows, Instant::now());
                    Ok(Ruling::of(allows, "OpaPolicy"))
                }
                Err(Failure::Policy) => Ok(Ruling::Deny("OpaPolicyError")),
                // Without the last decision, even a restart of the server would fail clients, which do not retry a denial.
                Err(Failure::Server) => {
                    let last =
                        if self.outlasts_outage { self.cache.lock().prolong(&key, Instant::now()) } else { None };
                    match last {
                        Some(allows) => Ok(Ruling::of(allows, "OpaPolicy")),
                        None => Err(Ruling::of(self.allows_on_error, "OpaUnavailable")),
                    }
                }
            }
        })
    }
}

fn input(caller: &Caller<'_>, action: &Action) -> Value {
    json!({
        "action": {
            "operation": action.operation.constant(),
            "resourcePattern": {
                "resourceType": action.kind.constant(),
                "name": action.name.as_deref().unwrap_or_default(),
                "patternType": if action.name.is_some() { "LITERAL" } else { "PREFIXED" },
                "unknown": false,
            },
        },
        "requestContext": {
            "principal": {"principalType": caller.principal.kind(), "name": caller.principal.name()},
            "clientAddress": format!("/{}", caller.address.ip().to_canonical()),
            "listenerName": caller.listener,
            "securityProtocol": caller.protocol,
            "header": {"name": {"clientId": caller.client_id, "requestApiKey": caller.api.0, "requestApiVersion": caller.api.1}},
        },
    })
}

impl Cache {
    fn new(entries_max: u32, expiry: Duration) -> Cache {
        Cache { recent: HashMap::new(), older: HashMap::new(), generation_max: entries_max as usize / 2, expiry }
    }

    fn get(&self, key: &Key, now: Instant) -> Option<bool> {
        let decision = self.recent.get(key).or_else(|| self.older.get(key))?;
        (now < decision.expires).then_some(decision.allows)
    }

    /// Returns the last decision during an outage, and puts off its expiry so that not every request waits for the server.
    fn prolong(&mut self, key: &Key, now: Instant) -> Option<bool> {
        let decision = self.recent.get_mut(key).or_else(|| self.older.get_mut(key))?;
        decision.expires = (now + self.expiry).min(decision.decided + OUTAGE_AGE_MAX);
        self.get(key, now)
    }

    fn insert(&mut self, key: Key, allows: bool, now: Instant) {
        if self.generation_max <= self.recent.len() {
            self.older = std::mem::take(&mut self.recent);
        }
        if 0 < self.generation_max {
            self.recent.insert(key, Decision { allows, decided: now, expires: now + self.expiry });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_keeps_the_newest_decisions_until_they_expire() {
        let (start, minute) = (Instant::now(), Duration::from_secs(60));
        for (entries_max, expected) in [(4, &[6, 7, 8, 9][..]), (0, &[])] {
            let mut cache = Cache::new(entries_max, minute);
            (0..10).for_each(|number| cache.insert([number; 32], true, start));
            let kept = |now| (0..10).filter(|number| cache.get(&[*number; 32], now).is_some()).collect::<Vec<_>>();
            assert_eq!(kept(start + minute / 2), expected);
            assert!(kept(start + minute).is_empty());
        }
    }
}
