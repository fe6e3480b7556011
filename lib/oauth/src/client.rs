//! Gets the access tokens of a Kafka client from its provider, and shares each among the client's connections.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_config::broker::oauth_client::{Grant, OAuthClientConfig};
use ottla_config::broker::service::ServiceUrl;
use ottla_http_client::service::{Call, CallError, Connector, Http, form};
use ottla_vocabulary::Secret;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::basic;

/// The part of its lifetime after which a token is replaced, as in Java's clients. Connections re-authenticate later
/// than that, so they get the new one.
const RENEWAL: f64 = 0.8;
/// How long a login waits for a new token while the previous one is still good.
const RENEWAL_WAIT_MAX: Duration = Duration::from_secs(3);
/// The least time between two requests to the provider, however many connections fail.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The assumed lifetime if the provider names none, which RFC 6749 allows.
const LIFETIME_UNKNOWN: Duration = Duration::from_secs(60);
/// Bounds the arithmetic on a provider's figure.
const LIFETIME_MAX: Duration = Duration::from_secs(86_400);

/// The tokens of one client.
pub struct Tokens {
    config: OAuthClientConfig,
    http: Http,
    /// Held during a request, so that the other connections wait for its result.
    turn: Mutex<()>,
    state: parking_lot::Mutex<State>,
}

#[derive(Default)]
struct State {
    held: Option<Held>,
    /// When the last request ended, and its error.
    last: Option<(Instant, Option<String>)>,
}

impl State {
    fn valid(&self) -> Option<Secret> {
        Some(self.held.as_ref().filter(|held| Instant::now() < held.expires)?.token.clone())
    }
}

struct Held {
    token: Secret,
    renew_at: Instant,
    expires: Instant,
}

impl Tokens {
    /// Prepares the client without contacting the provider.
    ///
    /// # Errors
    /// If the trust store cannot be read.
    pub fn new(config: OAuthClientConfig) -> Result<Tokens> {
        let http = Connector::default().client(&config.http)?.without_logged_paths();
        Ok(Tokens { config, http, turn: Mutex::default(), state: parking_lot::Mutex::default() })
    }

    /// Returns the extensions of the SASL message.
    pub fn extensions(&self) -> &[(String, String)] {
        &self.config.extensions
    }

    /// Returns a token. While the provider fails, that is the previous one until it expires.
    ///
    /// # Errors
    /// Why there is none. The text contains no credentials.
    pub async fn token(self: &Arc<Self>) -> Result<Secret, String> {
        // The request goes on if this login gives up or takes the previous token, so that the next one gets its result.
        let this = Arc::clone(self);
        let mut renewal = tokio::spawn(async move { this.renew_if_due().await });
        let ended = match tokio::time::timeout(RENEWAL_WAIT_MAX, &mut renewal).await {
            Ok(ended) => ended,
            Err(_late) => {
                let previous = self.state.lock().valid();
                match previous {
                    Some(previous) => return Ok(previous),
                    None => renewal.await,
                }
            }
        };
        ended.unwrap_or_else(|error| Err(error.to_string()))
    }

    async fn renew_if_due(&self) -> Result<Secret, String> {
        let previous = self.state.lock().valid();
        let _turn = match (self.turn.try_lock(), previous) {
            (Ok(turn), _) => turn,
            (Err(_), Some(previous)) => return Ok(previous),
            (Err(_), None) => self.turn.lock().await,
        };
        let is_due = {
            let state = self.state.lock();
            let is_paused = state.last.as_ref().is_some_and(|(ended, _)| ended.elapsed() < PAUSE_MIN);
            !is_paused && state.held.as_ref().is_none_or(|held| held.renew_at <= Instant::now())
        };
        if is_due {
            let late = |_| Err(CallError::Failed("the identity provider does not respond".to_owned()));
            let fetched = tokio::time::timeout(LIFETIME_MAX, self.fetch()).await.unwrap_or_else(late);
            let mut state = self.state.lock();
            let error = fetched.map(|held| state.held = Some(held)).err();
            state.last = Some((Instant::now(), error.map(|error| error.to_string())));
        }
        let state = self.state.lock();
        let error = || state.last.as_ref().and_then(|(_, error)| error.clone());
        state.valid().ok_or_else(|| error().unwrap_or_else(|| "the provider's token has already expired".to_owned()))
    }

    /// Has a token replaced that a broker has refused: it may have been revoked, or the provider may have new keys.
    pub fn on_refused(&self, token: &Secret) {
        if let Some(held) = self.state.lock().held.as_mut().filter(|held| held.token == *token) {
            held.renew_at = Instant::now();
        }
    }

    async fn fetch(&self) -> Result<Held, CallError> {
        let begun = Instant::now();
        let (url, client, fields) = match &self.config.grant {
            Grant::Requested { url, basic, form } => (url, basic, form),
            Grant::Given(source) => {
                let name = ServiceUrl { url: "not requested".to_owned(), setting: "the access token".to_owned() };
                let token = Secret::new(self.http.secret(&name, source).await?);
                // Its file may change at any time.
                return Ok(Held { token, renew_at: begun, expires: begun + LIFETIME_UNKNOWN });
            }
        };
        let mut pairs = Vec::new();
        for (name, source) in fields {
            pairs.push((*name, self.http.secret(url, source).await?));
        }
        let authorization = match client {
            Some((id, secret)) => basic(id, &self.http.secret(url, secret).await?),
            None => None,
        };
        let call = Call { authorization, body: form(&pairs), refusals: &[] };
        let (token, lifetime) = self.http.call(url, &call, read).await?;
        let lifetime = lifetime.min(self.config.lifetime_max.unwrap_or(LIFETIME_MAX));
        Ok(Held { token, renew_at: begun + lifetime.mul_f64(RENEWAL), expires: begun + lifetime })
    }
}

fn read(mut response: Value) -> Result<(Secret, Duration)> {
    let lifetime = response["expires_in"].take();
    // Microsoft's older endpoint sends the number as a string.
    let seconds = lifetime.as_u64().or_else(|| lifetime.as_str()?.parse().ok());
    let token = response["access_token"].as_str().filter(|token| token.bytes().all(|byte| byte.is_ascii_graphic()));
    let token = token.context("the response has no access_token")?;
    Ok((Secret::new(token), seconds.map_or(LIFETIME_UNKNOWN, Duration::from_secs).min(LIFETIME_MAX)))
}

impl std::fmt::Debug for Tokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tokens").finish_non_exhaustive()
    }
}
