//! Services outside the cluster that authenticate and authorize clients: OAuth providers, Open Policy Agent and Keycloak.
//!
//! Given a node's configuration, [`Services`] validates access tokens and provides the [`Policy`] that requests are authorized by.
//! Everything fails closed, and no thread waits for a service. Deliberately not here: SASL's messages (`sasl`), which rights a
//! request needs (`api`), the checks of a token (`oauth`), and the calls themselves (`http-client`).
//!
//! The modules `opa`, `rego` and `keycloak` are the policies.

mod keycloak;
mod opa;
#[cfg(feature = "rego")]
mod rego;

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result};
use ottla_authorization::policy::Policy;
use ottla_config::BrokerConfig;
use ottla_config::broker::oauth::{Method, OAuthConfig};
use ottla_config::broker::policy::PolicyConfig;
use ottla_config::broker::service::FAILURES;
use ottla_http_client::service::{Connector, HealthTable};
pub use ottla_http_client::service::{Health, Timing};
use ottla_oauth::{Identity, Rejection, Validator};
use ottla_vocabulary::{SaslMechanism, Secret, Timestamp};
use parking_lot::Mutex;
use tokio::task::JoinSet;

use crate::keycloak::Keycloak;
use crate::opa::Opa;

/// The services of one node. Dropping this ends their background tasks.
#[derive(Default)]
pub struct Services {
    validators: Mutex<BTreeMap<(String, SaslMechanism), Arc<Prepared>>>,
    policy: Option<Arc<dyn Policy>>,
    keycloak: Option<Arc<Keycloak>>,
    health: HealthTable,
    tasks: JoinSet<()>,
}

/// A validator with the settings that it was made from.
struct Prepared {
    config: OAuthConfig,
    validator: Validator,
    /// The tasks that download its keys. They end when the validator is dropped.
    _tasks: JoinSet<()>,
    /// The accepted and the rejected validations.
    timings: Mutex<[Timing; 2]>,
}

/// The validations of one mechanism of a listener.
#[derive(Clone, Debug)]
pub struct Validations {
    /// The listener.
    pub listener: String,
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// The URL of the provider's keys or of its introspection.
    pub url: String,
    /// The validations that accepted the credentials.
    pub accepted: Timing,
    /// All others.
    pub rejected: Timing,
}

impl Services {
    /// Prepares the configured services.
    ///
    /// # Errors
    /// If a trust store or policy cannot be read, or signing keys that are required at startup cannot be downloaded.
    pub async fn start(config: &BrokerConfig) -> Result<Services> {
        let mut services = Services::default();
        services.reconfigure(config).await?;
        let connector = Connector { listener: None, health: Arc::clone(&services.health) };
        match config.authorization.as_ref().and_then(|authorization| authorization.policy.as_ref()) {
            Some(PolicyConfig::Opa(opa)) => services.policy = Some(Opa::start(opa, &connector, &mut services.tasks)?),
            Some(PolicyConfig::Keycloak(keycloak)) => {
                let keycloak = Keycloak::start(keycloak, config.ottla.memory_limit, &connector, &mut services.tasks)?;
                services.keycloak = Some(Arc::clone(&keycloak));
                services.policy = Some(keycloak);
            }
            None => {}
        }
        Ok(services)
    }

    /// Updates the validators of access tokens to match a configuration. Validators with unchanged settings keep their
    /// keys.
    ///
    /// # Errors
    /// The first reason why a validator could not be prepared. Its listener accepts no tokens until a later call succeeds.
    pub async fn reconfigure(&self, config: &BrokerConfig) -> Result<()> {
        let wanted: Vec<_> = config.oauth().collect();
        self.validators.lock().retain(|(listener, mechanism), prepared| {
            wanted.contains(&(listener.as_str(), *mechanism, &prepared.config))
        });
        let is_wanted = |name: &String| wanted.iter().any(|(listener, ..)| *listener == name.as_str());
        self.health.lock().retain(|(listener, _), _| listener.as_ref().is_none_or(is_wanted));
        let mut result = Ok(());
        for (listener, mechanism, oauth) in wanted {
            if !self.validators.lock().contains_key(&(listener.to_owned(), mechanism)) {
                let prepared = self.prepare(listener, mechanism, oauth).await;
                result = result.and(prepared.with_context(|| format!("prepare {mechanism} on listener {listener}")));
            }
        }
        result
    }

    async fn prepare(&self, listener: &str, mechanism: SaslMechanism, oauth: &OAuthConfig) -> Result<()> {
        let connector = Connector { listener: Some(listener.to_owned()), health: Arc::clone(&self.health) };
        let mut tasks = JoinSet::new();
        let validator = Validator::start(oauth, &connector, &mut tasks).await?;
        let prepared = Prepared { config: oauth.clone(), validator, _tasks: tasks, timings: Mutex::default() };
        self.validators.lock().insert((listener.to_owned(), mechanism), Arc::new(prepared));
        Ok(())
    }

    /// Returns the policy that authorizes requests, if one is configured.
    pub fn policy(&self) -> Option<Arc<dyn Policy>> {
        self.policy.clone()
    }

    /// Returns whether the policy needs the access tokens of clients.
    pub fn needs_tokens(&self) -> bool {
        self.keycloak.is_some()
    }

    /// Validates the credentials of a login: a token with an optional user name, or PLAIN's user name and password.
    ///
    /// # Errors
    /// If the credentials are invalid or cannot be checked.
    pub async fn authenticate(
        &self,
        listener: &str,
        mechanism: SaslMechanism,
        (user, secret): (Option<&str>, &Secret),
        now: Timestamp,
    ) -> Result<Identity, Rejection> {
        let prepared = self.validators.lock().get(&(listener.to_owned(), mechanism)).cloned();
        let unprepared = || Rejection::Unavailable("the listener does not accept access tokens yet".to_owned());
        let prepared = prepared.ok_or_else(unprepared)?;
        let (validator, start) = (&prepared.validator, tokio::time::Instant::now());
        let identity = match (mechanism, user) {
            (SaslMechanism::Plain, Some(user)) => validator.by_password(user, secret, now).await,
            _ => validator.by_token(user, secret.reveal(), now).await,
        };
        prepared.timings.lock()[usize::from(identity.is_err())].add(Timing::since(start));
        let identity = identity?;
        if let Some(keycloak) = &self.keycloak {
            keycloak.on_login(&identity.token);
        }
        Ok(identity)
    }

    /// Returns the state of each endpoint that has been called, by its listener (`None` for the authorizer) and its setting.
    pub fn health(&self) -> BTreeMap<(Option<String>, String), Health> {
        self.health.lock().clone()
    }

    /// Returns the validations of each mechanism that accepts tokens.
    pub fn validations(&self) -> Vec<Validations> {
        let validators = self.validators.lock();
        let all = validators.iter().map(|((listener, mechanism), prepared)| {
            let url = match &prepared.config.method {
                Method::Jwks(jwks) => jwks.url.url.clone(),
                Method::Introspection(introspection) => introspection.url.url.clone(),
                Method::Unsigned(_) => String::new(),
            };
            let [accepted, rejected] = *prepared.timings.lock();
            Validations { listener: listener.clone(), mechanism: *mechanism, url, accepted, rejected }
        });
        all.collect()
    }

    /// Returns the current errors as read-only configuration entries, which the operator turns into conditions.
    pub fn failures(&self) -> BTreeMap<String, String> {
        let prefix = |listener: String| format!("listener.name.{}.", listener.to_lowercase());
        let endpoints = self.health().into_iter();
        endpoints
            .filter_map(|((listener, _), health)| {
                Some((listener.map(prefix).unwrap_or_default() + FAILURES, health.error?))
            })
            .collect()
    }
}

impl std::fmt::Debug for Services {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Services").field("health", &self.health).finish_non_exhaustive()
    }
}
