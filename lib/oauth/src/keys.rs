//! Keeps a provider's signing keys fresh.
//!
//! One task downloads them periodically, and early when a token names an unknown key. That login waits for the
//! download, so a key rotation rejects nobody. Forged key ids cause at most one download per minimum pause.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use ottla_config::broker::oauth::JwksConfig;
use ottla_http_client::service::{Call, CallError, Http, bearer};
use serde_json::Value;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::jwt::{Jwt, KeySet};
use crate::{RESPONSE_MAX, Rejection};

/// The lower bound of the pause between downloads, regardless of the configuration.
const PAUSE_MIN: Duration = Duration::from_millis(50);

pub(crate) struct SigningKeys {
    config: JwksConfig,
    http: Http,
    state: watch::Sender<State>,
    is_wanted: Notify,
}

#[derive(Clone, Default)]
struct State {
    /// The keys, and when they were downloaded.
    keys: Option<(Arc<KeySet>, Instant)>,
    /// When the last completed download started.
    attempted: Option<Instant>,
    /// The error of that download.
    error: Option<CallError>,
}

impl SigningKeys {
    pub(crate) async fn start(config: &JwksConfig, http: Http, tasks: &mut JoinSet<()>) -> Result<Arc<SigningKeys>> {
        let state = watch::Sender::default();
        let keys = Arc::new(SigningKeys { config: config.clone(), http, state, is_wanted: Notify::new() });
        let mut downloads = keys.state.subscribe();
        tasks.spawn(Arc::clone(&keys).keep_refreshing());
        if config.fails_fast
            && let Some(error) = &downloads.wait_for(|state| state.attempted.is_some()).await?.error
        {
            bail!(
                "{error}; check the URL and its trust store, or start without the keys by the option oauth.fail.fast=false"
            );
        }
        Ok(keys)
    }

    /// Verifies a token's signature, and returns its claims.
    pub(crate) async fn verify(&self, token: &str) -> Result<Value, Rejection> {
        let token = Jwt::parse(token, &self.config.algorithms)?;
        if let Some(keys) = self.current().filter(|keys| keys.has_key_of(&token)) {
            return keys.verify(&token);
        }
        let (asked, mut downloads) = (Some(Instant::now()), self.state.subscribe());
        self.is_wanted.notify_one();
        let is_fresh = timeout(RESPONSE_MAX, downloads.wait_for(|state| asked <= state.attempted)).await.is_ok();
        let error = self.state.borrow().error.clone();
        match (error, self.current()) {
            (Some(error), _) => Err(error.into()),
            (None, Some(keys)) if is_fresh => keys.verify(&token),
            (None, _) => {
                Err(Rejection::Unavailable(format!("{} has not delivered the token's key in time", self.config.url)))
            }
        }
    }

    fn current(&self) -> Option<Arc<KeySet>> {
        let (keys, downloaded) = self.state.borrow().keys.clone()?;
        (downloaded.elapsed() < self.config.expiry).then_some(keys)
    }

    async fn keep_refreshing(self: Arc<Self>) {
        let (first_backoff, backoff_max) = self.config.backoff;
        let (mut backoff, pause) = (first_backoff, self.config.pause_min.max(PAUSE_MIN));
        loop {
            let attempted = Some(Instant::now());
            let result = self.download().await;
            let wait;
            (wait, backoff) = match result {
                Ok(_) => (self.config.refresh, first_backoff),
                Err(_) => (backoff, backoff.saturating_mul(2).min(backoff_max)),
            };
            self.state.send_modify(|state| match result {
                Ok(keys) => *state = State { keys: Some((Arc::new(keys), Instant::now())), attempted, error: None },
                Err(error) => (state.attempted, state.error) = (attempted, Some(error)),
            });
            let wanted = async {
                sleep(pause).await;
                self.is_wanted.notified().await;
            };
            // Both the timeout and a request for keys trigger the next download.
            let _ = timeout(wait.max(PAUSE_MIN), wanted).await;
        }
    }

    async fn download(&self) -> Result<KeySet, CallError> {
        let JwksConfig { url, ignores_use, .. } = &self.config;
        let authorization = match &self.config.bearer {
            Some(own) => bearer(&self.http.secret(url, own).await?),
            None => None,
        };
        let read = |document| KeySet::read(&document, *ignores_use).context("the response is not a JSON Web Key Set");
        self.http.call(url, &Call { authorization, ..Call::default() }, read).await
    }
}
